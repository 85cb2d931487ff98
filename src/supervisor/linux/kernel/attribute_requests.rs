//! Decodes the calls that change the permissions, the owner, the times or an extended attribute of
//! a file.
#![allow(non_upper_case_globals, reason = "libc names system calls so")]

use std::fs::Metadata;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use super::path_requests::{Named, WORKING_DIRECTORY, followed, path, real_file, real_path};
use super::thread::Syscall;
use crate::linux::arch::libc::*;
use crate::point::CallKind;

/// What a call changes about its file.
#[derive(Clone, Copy)]
pub(super) enum Attribute {
    Mode(u64),
    /// The ids of the user and the group. An id of -1 stays as it is.
    Owner([u64; 2]),
    Times,
    Extended,
    /// What an `ioctl` of a file system sets, such as the flags of `chattr`.
    Flags,
}

impl Attribute {
    /// The kind of the call's point; `None` if the call would change nothing about `file`.
    pub fn kind_for(self, file: &Metadata) -> Option<CallKind> {
        let differs = |new: u64, old: u32| ![u32::MAX, old].contains(&(new as u32));
        match self {
            Attribute::Mode(mode) => {
                ((mode as u32 ^ file.mode()) & !S_IFMT != 0).then_some(CallKind::Chmod)
            }
            Attribute::Owner([user, group]) => {
                (differs(user, file.uid()) || differs(group, file.gid())).then_some(CallKind::Chown)
            }
            Attribute::Times => Some(CallKind::Touch),
            Attribute::Extended => Some(CallKind::Setxattr),
            Attribute::Flags => None,
        }
    }
}

/// The bits of an `ioctl`'s request that name its group, and the groups of the file systems.
pub(super) const REQUEST_GROUP: i32 = 0xff00;
pub(super) const FILE_SYSTEM_GROUPS: [i32; 4] = [0x5800, 0x6600, 0x7600, 0x9400];

/// Like [`request`], but also for an `ioctl` that passes a setting to a file system.
pub(super) fn any_request(call: &Syscall) -> Option<(Attribute, PathBuf)> {
    if call.number() != SYS_ioctl {
        return resolved_request(call, real_file);
    }
    let [fd, number, ..] = call.arguments();
    // The two highest bits say that Linux reads the argument, and does not write it.
    let is_setting = number as u32 >> 30 == 1;
    if !is_setting || !FILE_SYSTEM_GROUPS.contains(&(number as i32 & REQUEST_GROUP)) {
        return None;
    }
    Some((Attribute::Flags, real_file(&call.tracee.descriptor_path(fd as i32))?))
}

/// The attribute that `call` changes, and the real path of its file; `None` for any other call.
pub(super) fn request(call: &Syscall) -> Option<(Attribute, PathBuf)> {
    resolved_request(call, |path| path.canonicalize().ok())
}

/// The result of [`request`], if `resolve` gives the real path of the file that a path leads to.
fn resolved_request(
    call: &Syscall,
    resolve: fn(&Path) -> Option<PathBuf>,
) -> Option<(Attribute, PathBuf)> {
    use Attribute::{Extended, Mode, Owner, Times};
    const FOLLOWS: u64 = 0;
    const NO_FOLLOW: u64 = AT_SYMLINK_NOFOLLOW as u64;
    let [a, b, c, d, e, _] = call.arguments();
    // The address 0 stands for the file of the descriptor itself.
    let (by_path, by_descriptor): (Named, Named) = ((WORKING_DIRECTORY, a), (a, 0));
    let (attribute, named, flags) = match call.number() {
        SYS_chmod => (Mode(b), by_path, FOLLOWS),
        SYS_fchmod => (Mode(b), by_descriptor, FOLLOWS),
        SYS_fchmodat => (Mode(c), (a, b), FOLLOWS),
        SYS_fchmodat2 => (Mode(c), (a, b), d),
        SYS_chown => (Owner([b, c]), by_path, FOLLOWS),
        SYS_lchown => (Owner([b, c]), by_path, NO_FOLLOW),
        SYS_fchown => (Owner([b, c]), by_descriptor, FOLLOWS),
        SYS_fchownat => (Owner([c, d]), (a, b), e),
        SYS_utime | SYS_utimes => (Times, by_path, FOLLOWS),
        SYS_futimesat => (Times, (a, b), FOLLOWS),
        SYS_utimensat => (Times, (a, b), d),
        SYS_setxattr | SYS_removexattr => (Extended, by_path, FOLLOWS),
        SYS_lsetxattr | SYS_lremovexattr => (Extended, by_path, NO_FOLLOW),
        SYS_fsetxattr | SYS_fremovexattr => (Extended, by_descriptor, FOLLOWS),
        _ => return None,
    };
    let (descriptor, address) = named;
    let real = if address == 0 || call.tracee.read_path(address).ok()?.is_empty() {
        resolve(&call.tracee.descriptor_path(descriptor as i32))?
    } else if flags & NO_FOLLOW == 0 {
        resolve(&followed(call, path(call, named).ok()?))?
    } else {
        real_path(&path(call, named).ok()?)?
    };
    Some((attribute, real))
}
