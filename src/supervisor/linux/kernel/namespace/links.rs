//! Follows the symbolic links that lead into or out of a mount which hides its original. Linux
//! knows no mounts, so it would reach the original, or leave the mount's source.
#![allow(non_upper_case_globals, reason = "libc names system calls so")]

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use nix::libc::*;

use super::is_generated;
use crate::linux::kernel::Kernel;
use crate::linux::kernel::path_requests::{Access, LINKS_MAX, own_link};
use crate::linux::kernel::thread::Syscall;

/// Whether `call` follows a symbolic link that is the last name of its path.
pub(super) fn follows_last_link(call: &Syscall, access: Access) -> bool {
    let lacks = |index: usize, flags: i32| call.arguments()[index] as i32 & flags == 0;
    match call.number() {
        SYS_lstat | SYS_readlink | SYS_readlinkat | SYS_lchown | SYS_lgetxattr | SYS_llistxattr
        | SYS_lsetxattr | SYS_lremovexattr | SYS_mkdir | SYS_mkdirat | SYS_mknod | SYS_mknodat
        | SYS_symlink | SYS_symlinkat | SYS_link | SYS_bind => false,
        SYS_linkat => !lacks(4, AT_SYMLINK_FOLLOW),
        SYS_open => lacks(1, O_NOFOLLOW | O_EXCL),
        SYS_openat => lacks(2, O_NOFOLLOW | O_EXCL),
        SYS_statx => lacks(2, AT_SYMLINK_NOFOLLOW),
        SYS_newfstatat | SYS_utimensat | SYS_faccessat2 | SYS_fchmodat2 => {
            lacks(3, AT_SYMLINK_NOFOLLOW)
        }
        SYS_fchownat => lacks(4, AT_SYMLINK_NOFOLLOW),
        _ => access != Access::Remove,
    }
}

/// The components of `path`, from the last to the first.
fn reversed_names(path: &Path) -> impl Iterator<Item = OsString> {
    path.iter().rev().filter(|name| *name != ".").map(OsString::from)
}

impl Kernel {
    /// The target of the link that the program sees at `shown`, as the program sees it.
    fn link_target(&self, call: &Syscall, shown: &Path) -> Option<PathBuf> {
        let real = match is_generated(shown) {
            true => own_link(call.tracee, shown.strip_prefix("/proc/self").ok()?).ok()?,
            false => self.namespace().readable(shown).read_link().ok()?,
        };
        Some(self.namespace().shown(real))
    }

    /// The absolute path `shown` with its links resolved, if one of them crosses the border of a
    /// mount that hides its original. A link that is the last name counts only if `follows_last`.
    pub(super) fn across_mount(
        &self,
        call: &Syscall,
        shown: &Path,
        follows_last: bool,
    ) -> Option<PathBuf> {
        let point = &self.namespace().mounts.iter().find(|mount| mount.hides_original)?.point;
        let (mut walked, rest) = match shown.strip_prefix(point) {
            Ok(rest) => (point.clone(), rest),
            Err(_) => (PathBuf::new(), shown),
        };
        let (mut names, mut links, mut crosses) = (Vec::from_iter(reversed_names(rest)), 0, false);
        while let Some(name) = names.pop() {
            let was_inside = walked.starts_with(point);
            if name == ".." {
                walked.pop();
            } else {
                walked.push(name);
            }
            crosses |= links > 0 && walked.starts_with(point) != was_inside;
            // A last name in `/proc` stands for an open file, which Linux finds.
            let is_followed = !names.is_empty() || follows_last && !is_generated(&walked);
            if let Some(target) = is_followed.then(|| self.link_target(call, &walked)).flatten() {
                links += 1;
                if links > LINKS_MAX {
                    return None;
                }
                walked.pop();
                names.extend(reversed_names(&target));
            }
        }
        crosses.then_some(walked)
    }
}
