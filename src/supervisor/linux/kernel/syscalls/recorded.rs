//! What each system call means for the record of a run's [inputs](crate::linux::inputs).
#![allow(non_upper_case_globals, reason = "libc names system calls so")]

use std::sync::LazyLock;

use super::filters::{Condition, has, has_none, is};
use super::notes::Note;
use super::{numbered_rows, row_of};
use crate::linux::arch::libc::*;
use crate::linux::kernel::thread::Syscall;
use crate::linux::kernel::user_ids;
use crate::linux::seccomp::Trapped;

/// The bits of an `ioctl`'s request that name its group.
const GROUP: i32 = 0xff00;
/// The group of the requests about terminals, and about the flags and the queue of any descriptor.
const TERMINAL_GROUP: i32 = 0x5400;
const SOCKET_GROUP: i32 = 0x8900;
const SYS_cachestat: i64 = 451;

/// What the threads of a clone share.
pub const THREAD_FLAGS: i32 =
    CLONE_VM | CLONE_FS | CLONE_FILES | CLONE_SIGHAND | CLONE_THREAD | CLONE_SYSVSEM;

/// The calls that a recorded run must stop at, beyond those that its private files trap.
pub static WATCHED: LazyLock<Trapped> = LazyLock::new(|| {
    let differs = |mask| Condition::Masked { argument: 1, mask, value: !TERMINAL_GROUP & mask };
    let other_groups = (8..16).map(|bit| differs(1 << bit));
    let mut all = Trapped::new();
    for (number, conditions) in [
        (SYS_mmap, vec![has_none(3, MAP_ANONYMOUS), has(3, MAP_SHARED)]),
        (SYS_lseek, vec![is(2, SEEK_DATA), is(2, SEEK_HOLE)]),
        (SYS_fcntl, vec![is(1, F_SETLEASE), is(1, F_NOTIFY), is(1, F_SETPIPE_SZ)]),
        (SYS_ioctl, other_groups.chain([is(1, FIONREAD as i32)]).collect()),
    ] {
        all.insert(number, conditions.into_iter().map(Condition::seccomp_rule).collect());
    }
    // These change one thread in a way that its clone would lack.
    let settings =
        [SYS_prctl, SYS_seccomp, SYS_landlock_restrict_self, SYS_setgroups, SYS_personality];
    let opaque = numbered_rows().map(|(number, _)| number).filter(|number| is_opaque(*number));
    for number in opaque.chain(settings).chain(user_ids::SETTERS) {
        all.insert(number, Vec::new());
    }
    all
});

/// Whether the call `number` may reach files, or the host, in a way that the tracer can't follow.
fn is_opaque(number: i64) -> bool {
    use Note::{Administration, HostObjects, Notifications, OwnRoot, PageFaults};
    use Note::{ProcessDescriptors, RealIds, UntranslatedPaths};
    let note = row_of(number).note;
    matches!(note, Administration | HostObjects | Notifications | OwnRoot | PageFaults)
        || matches!(note, ProcessDescriptors | RealIds | UntranslatedPaths)
        || matches!(number, SYS_mincore | SYS_cachestat)
}

/// Whether the trapped `call` may have an input that no query describes, such as a file's holes.
pub fn is_unrecordable(call: &Syscall) -> bool {
    match call.number() {
        SYS_lseek => true,
        SYS_ioctl => !matches!(call.arguments()[1] as i32 & GROUP, TERMINAL_GROUP | SOCKET_GROUP),
        number => is_opaque(number),
    }
}

/// The trapped calls whose effects a zygote either keeps, or notices when it is made. An `open` for
/// writing ends the pure start when its path is translated, so no `write` here changes a file.
#[rustfmt::skip]
const PURE_CALLS: &[i64] = &[
    SYS_access, SYS_capget, SYS_chdir, SYS_clock_getres, SYS_clock_gettime, SYS_clock_nanosleep,
    SYS_clone3, SYS_close, SYS_close_range, SYS_connect, SYS_dup2, SYS_dup3, SYS_epoll_pwait,
    SYS_epoll_wait, SYS_execve, SYS_exit, SYS_exit_group, SYS_faccessat, SYS_faccessat2, SYS_fork,
    SYS_fstat, SYS_fstatfs, SYS_futex, SYS_getcpu, SYS_getcwd, SYS_getdents64, SYS_getgid,
    SYS_getpeername, SYS_getpgid, SYS_getpgrp, SYS_getpid, SYS_getppid, SYS_getpriority,
    SYS_getrandom, SYS_getresgid, SYS_getresuid, SYS_getrlimit, SYS_getrusage, SYS_getsockname,
    SYS_getsockopt, SYS_gettid, SYS_gettimeofday, SYS_getuid, SYS_io_uring_setup, SYS_lstat,
    SYS_nanosleep, SYS_newfstatat, SYS_open, SYS_openat, SYS_poll, SYS_ppoll, SYS_pread64,
    SYS_preadv, SYS_prlimit64, SYS_read, SYS_readlink, SYS_readlinkat, SYS_readv, SYS_rseq,
    SYS_rt_sigaction, SYS_sched_getaffinity, SYS_sched_getparam, SYS_sched_getscheduler,
    SYS_sched_yield, SYS_set_tid_address, SYS_stat, SYS_statfs, SYS_statx, SYS_sysinfo, SYS_tgkill,
    SYS_time, SYS_times, SYS_uname, SYS_vfork, SYS_wait4, SYS_write, SYS_writev,
];

/// Whether the trapped `call` may be a part of the pure start.
pub fn is_pure(call: &Syscall) -> bool {
    const SETUP: i32 =
        0xff | CLONE_SETTLS | CLONE_PARENT_SETTID | CLONE_CHILD_SETTID | CLONE_CHILD_CLEARTID;
    let [first, second, third, fourth, ..] = call.arguments().map(|argument| argument as i32);
    match call.number() {
        SYS_clone => [0, CLONE_VM | CLONE_VFORK, THREAD_FLAGS].contains(&(first & !SETUP)),
        SYS_mmap => fourth & MAP_SHARED == 0 || third & PROT_WRITE == 0,
        SYS_eventfd2 => second & EFD_SEMAPHORE == 0,
        // The C library looks for a local daemon whenever it needs a user's name.
        SYS_socket => first == AF_UNIX,
        SYS_prctl => matches!(first, PR_SET_NAME | PR_GET_NAME | PR_SET_VMA | PR_CAPBSET_READ),
        number => PURE_CALLS.contains(&number),
    }
}
