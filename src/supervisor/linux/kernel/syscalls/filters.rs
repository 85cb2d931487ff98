//! The conditions on a system call's arguments under which seccomp stops the thread.

use nix::libc::*;
use seccompiler::{SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompRule};

use crate::devices::Devices;
use crate::linux::arch::number_of_call;
use crate::linux::behaviours::Behaviours;
use crate::linux::kernel::attribute_requests::{FILE_SYSTEM_GROUPS, REQUEST_GROUP};
use crate::linux::kernel::disk::CLONES;
use crate::linux::kernel::locks::NEVER_WAITS;

/// The seccomp rule of a system call: a condition on its arguments, under which the call traps to
/// the supervisor.
#[derive(Clone, Copy)]
pub(super) enum Filter {
    /// The call stops with any arguments.
    Always,
    /// Only a call that meets one of the conditions stops.
    AnyOf(&'static [Condition]),
    /// Only a call that meets the condition stops, as far as `skips_instant_polls` and
    /// `traps_polls_without_network` allow that. Otherwise every call does.
    ForServers(Condition),
}

/// A condition on the low 32 bits of a system call's argument, which has the index `argument`.
#[derive(Clone, Copy)]
pub(in crate::linux::kernel) enum Condition {
    /// The argument's bits in `mask` equal `value`.
    Masked {
        argument: u8,
        mask: i32,
        value: i32,
    },
    IsNotZero {
        argument: u8,
    },
}

pub(in crate::linux::kernel) const fn is(argument: u8, value: i32) -> Condition {
    Condition::Masked { argument, mask: !0, value }
}

pub(in crate::linux::kernel) const fn has(argument: u8, flag: i32) -> Condition {
    Condition::Masked { argument, mask: flag, value: flag }
}

pub(super) const fn has_none(argument: u8, flags: i32) -> Condition {
    Condition::Masked { argument, mask: flags, value: 0 }
}

const fn is_in_group(group: i32) -> Condition {
    Condition::Masked { argument: 1, mask: REQUEST_GROUP, value: group }
}

/// An `open` that would wait if its file is a named pipe.
pub(super) const OPEN_MAY_WAIT: Filter = Filter::AnyOf(&[has_none(1, NEVER_WAITS)]);
/// An `openat` that would wait if its file is a named pipe.
pub(super) const OPENAT_MAY_WAIT: Filter = Filter::AnyOf(&[has_none(2, NEVER_WAITS)]);
/// An `open` that may create or truncate its file.
pub(super) const OPEN_CHANGES: Filter = Filter::AnyOf(&[has(1, O_CREAT), has(1, O_TRUNC)]);
/// An `openat` that may create or truncate its file.
pub(super) const OPENAT_CHANGES: Filter = Filter::AnyOf(&[has(2, O_CREAT), has(2, O_TRUNC)]);
/// An `fcntl` that takes or releases a lock, or names the receiver of `SIGIO`.
pub(super) const LOCKS_OR_SETS_OWNER: Filter = Filter::AnyOf(&[
    is(1, F_SETLK),
    is(1, F_SETLKW),
    is(1, F_OFD_SETLK),
    is(1, F_OFD_SETLKW),
    is(1, F_SETOWN),
]);
/// An `epoll_pwait` that may wait.
pub(super) const HAS_TIMEOUT: Filter = Filter::ForServers(Condition::IsNotZero { argument: 3 });
/// A `newfstatat` without `AT_EMPTY_PATH`. The C library makes the call with that flag for `fstat`.
pub(super) const HAS_PATH: Filter = Filter::AnyOf(&[has_none(3, AT_EMPTY_PATH)]);
/// A `shmctl` that removes its segment.
pub(super) const IS_REMOVAL: Filter = Filter::AnyOf(&[is(1, IPC_RMID)]);
/// An `mmap` through which the program could write a file.
pub(super) const SHARES_FILE: Filter = Filter::AnyOf(&[Condition::Masked {
    argument: 3,
    mask: MAP_SHARED | MAP_ANONYMOUS,
    value: MAP_SHARED,
}]);
/// An `mmap` of a file.
pub(super) const MAPS_FILE: Filter = Filter::AnyOf(&[has_none(3, MAP_ANONYMOUS)]);
/// An `lseek` whose result depends on the holes of its file.
pub(super) const SEEKS_HOLES: Filter = Filter::AnyOf(&[is(2, SEEK_DATA), is(2, SEEK_HOLE)]);
/// An `ioctl` that a file system handles.
pub(super) const FILE_SYSTEM_REQUESTS: Filter = Filter::AnyOf(&[
    is_in_group(FILE_SYSTEM_GROUPS[0]),
    is_in_group(FILE_SYSTEM_GROUPS[1]),
    is_in_group(FILE_SYSTEM_GROUPS[2]),
    is_in_group(FILE_SYSTEM_GROUPS[3]),
]);
/// An `mmap` of code.
pub(super) const MAPS_CODE: Filter = Filter::AnyOf(&[has(2, PROT_EXEC)]);
/// A `prctl` about the signal for the end of the parent.
pub(super) const DEATH_SIGNAL: Filter =
    Filter::AnyOf(&[is(0, PR_SET_PDEATHSIG), is(0, PR_GET_PDEATHSIG)]);
/// An `mprotect` or a `pkey_mprotect` that allows writes.
pub(super) const MAKES_WRITABLE: Filter = Filter::AnyOf(&[has(2, PROT_WRITE)]);
/// An `ioctl` that lets one file share the blocks of another.
pub(super) const CLONE_REQUESTS: Filter =
    Filter::AnyOf(&[is(1, CLONES[0] as i32), is(1, CLONES[1] as i32)]);
/// An `ioctl` about a socket's queues, or about network devices, whose requests are 0x89xx.
pub(super) const SOCKET_REQUESTS: Filter = Filter::AnyOf(&[
    is(1, FIONREAD as i32),
    is(1, TIOCOUTQ as i32),
    Condition::Masked { argument: 1, mask: !0xff, value: 0x8900 },
]);

impl Filter {
    /// The conditions of which a call must meet one to stop, with these `behaviours` and
    /// `devices`; `None` if every call stops.
    pub fn conditions(&self, behaviours: &Behaviours, devices: &Devices) -> Option<&[Condition]> {
        let is_server = behaviours.skips_instant_polls
            && (devices.interface.is_some() || !behaviours.traps_polls_without_network);
        // Without `epoll_wait`, an event loop that polls would make no trapped call.
        let is_server = is_server && number_of_call("epoll_wait").is_some();
        match self {
            Filter::AnyOf(conditions) => Some(conditions),
            Filter::ForServers(condition) if is_server => Some(std::slice::from_ref(condition)),
            Filter::Always | Filter::ForServers(_) => None,
        }
    }
}

impl Condition {
    pub fn seccomp_rule(self) -> SeccompRule {
        let (argument, comparison, value) = match self {
            Condition::Masked { argument, mask, value } => {
                (argument, SeccompCmpOp::MaskedEq(mask.cast_unsigned().into()), value)
            }
            Condition::IsNotZero { argument } => (argument, SeccompCmpOp::Ne, 0),
        };
        let value = value.cast_unsigned().into();
        SeccompCondition::new(argument, SeccompCmpArgLen::Dword, comparison, value)
            .and_then(|condition| SeccompRule::new(vec![condition]))
            .expect("a call has this argument")
    }
}
