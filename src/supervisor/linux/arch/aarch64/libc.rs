//! The crate `libc`, with a constant for each system call that any processor has.
//!
//! arm64 lacks the calls that a newer one can replace. They have negative numbers here, which match
//! no call of a program.
#![allow(non_upper_case_globals, reason = "libc names system calls so")]

pub use nix::libc::*;
use syscalls::Sysno;

// The crate `libc` lacks these for arm64.
pub const SYS_fchmodat2: i64 = Sysno::fchmodat2.id() as i64;
pub const SYS_sendfile: i64 = Sysno::sendfile.id() as i64;

/// Defines a constant for each name, from the number `first` downwards.
macro_rules! missing_calls {
    ($first:expr;) => {};
    ($first:expr; $name:ident $($rest:ident)*) => {
        pub const $name: i64 = $first;
        missing_calls!($name - 1; $($rest)*);
    };
}

missing_calls! {
    -2;
    SYS_access SYS_chmod SYS_chown SYS_creat SYS_dup2 SYS_epoll_wait SYS_fork SYS_futimesat
    SYS_getpgrp SYS_lchown SYS_link SYS_lstat SYS_mkdir SYS_mknod SYS_open SYS_pause SYS_poll
    SYS_readlink SYS_rename SYS_rmdir SYS_select SYS_signalfd SYS_stat SYS_symlink SYS_time
    SYS_unlink SYS_utime SYS_utimes SYS_vfork
}
