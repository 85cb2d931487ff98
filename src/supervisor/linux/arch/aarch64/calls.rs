//! The numbers of the system calls, and the arguments whose layouts depend on the processor.

use syscalls::Sysno;

use crate::linux::abi::{IpcPerm, Timespec, plain_structs};

/// The flag of `mmap` for an address that has 32 bits.
pub const LOW_MAPPING: Option<i32> = None;

/// The number of the system call `name`, if this processor has that call.
pub fn number_of_call(name: &str) -> Option<i64> {
    let call = if name == "newfstatat" { Sysno::fstatat } else { name.parse().ok()? };
    Some(call.id().into())
}

/// Converts the arguments of `clone` to the order flags, stack, parent's id, child's id and TLS, or
/// back from that order.
pub fn reorder_clone_arguments([flags, stack, parent, fourth, fifth]: [u64; 5]) -> [u64; 5] {
    [flags, stack, parent, fifth, fourth]
}

/// The bytes of an `epoll_event`.
pub fn epoll_event(events: u32, data: u64) -> Vec<u8> {
    [u64::from(events).to_le_bytes(), data.to_le_bytes()].concat()
}

/// The type of a file's number of links in its [`Stat`].
pub type LinkCount = u32;

plain_structs! {
    /// The `stat` of a file.
    pub(in crate::linux) struct Stat {
        pub dev: u64,
        pub ino: u64,
        pub mode: u32,
        pub nlink: LinkCount,
        pub uid: u32,
        pub gid: u32,
        pub rdev: u64,
        pub padding: u64,
        pub size: u64,
        pub blksize: u32,
        pub padding_of_blksize: u32,
        pub blocks: u64,
        pub atime: Timespec,
        pub mtime: Timespec,
        pub ctime: Timespec,
        pub unused: [u32; 2],
    }

    /// The status of a set of semaphores.
    pub(in crate::linux) struct SemidDs {
        pub perm: IpcPerm,
        /// The time of the last `semop`, or 0 before the first.
        pub otime: i64,
        pub ctime: i64,
        pub rest: [u64; 3],
    }
}

const _: () = assert!(size_of::<Stat>() == size_of::<nix::libc::stat>());
const _: () = assert!(size_of::<SemidDs>() == size_of::<nix::libc::semid_ds>());
