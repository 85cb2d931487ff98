//! Follows the symbolic links that lead into or out of a mount which hides its original. Mounts are
//! only simulated, so Linux would reach the original, or leave the mount's source. In the same way,
//! a link to a file of an overlay would lead Linux past the machine's copy of that file.
#![allow(non_upper_case_globals, reason = "libc names system calls so")]

use std::ffi::OsString;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use nix::Result;
use nix::errno::Errno;

use super::is_generated;
use crate::linux::arch::libc::*;
use crate::linux::kernel::Kernel;
use crate::linux::kernel::path_requests::{Access, LINKS_MAX, own_link};
use crate::linux::kernel::thread::Syscall;
use crate::namespace::Mount;

/// Whether `call` follows a symbolic link that is the last name of its `path`.
pub(super) fn follows_last_link(call: &Syscall, path: &Path, access: Access) -> bool {
    let lacks = |index: usize, flags: i32| call.arguments()[index] as i32 & flags == 0;
    let ends_with = |end: &[u8]| path.as_os_str().as_bytes().ends_with(end);
    match call.number() {
        _ if ends_with(b"/.") || ends_with(b"/./") => true,
        _ if access == Access::Remove => false,
        SYS_mkdir | SYS_mkdirat | SYS_mknod | SYS_mknodat | SYS_symlink | SYS_symlinkat
        | SYS_link | SYS_bind => false,
        _ if ends_with(b"/") => true,
        SYS_lstat | SYS_readlink | SYS_readlinkat | SYS_lchown | SYS_lgetxattr | SYS_llistxattr
        | SYS_lsetxattr | SYS_lremovexattr => false,
        SYS_linkat => !lacks(4, AT_SYMLINK_FOLLOW),
        SYS_open => lacks(1, O_NOFOLLOW | O_EXCL),
        SYS_openat => lacks(2, O_NOFOLLOW | O_EXCL),
        SYS_statx => lacks(2, AT_SYMLINK_NOFOLLOW),
        SYS_newfstatat | SYS_utimensat | SYS_faccessat2 | SYS_fchmodat2 => {
            lacks(3, AT_SYMLINK_NOFOLLOW)
        }
        SYS_inotify_add_watch => lacks(2, IN_DONT_FOLLOW as i32),
        SYS_fchownat => lacks(4, AT_SYMLINK_NOFOLLOW),
        _ => true,
    }
}

/// The components of `path`, from the last to the first.
pub(super) fn reversed_names(path: &Path) -> impl Iterator<Item = OsString> {
    path.iter().rev().filter(|name| *name != ".").map(OsString::from)
}

/// Where the links of a path lead.
struct Walk {
    /// The path without links.
    walked: PathBuf,
    /// Whether a link leads into or out of the directory that the walk was given.
    crosses: bool,
    /// Whether any step is in an overlay.
    meets_overlay: bool,
}

impl Kernel {
    /// The target of the link that the program sees at `shown`, as the program sees it.
    fn link_target(&self, call: &Syscall, shown: &Path) -> Option<PathBuf> {
        self.record_lookup(shown);
        let real = match is_generated(shown) {
            true => own_link(call.tracee, shown.strip_prefix("/proc/self").ok()?).ok()?,
            false => self.namespace().readable(shown).read_link().ok()?,
        };
        self.devices.outside.iter().for_each(|outside| outside.note_lookup(shown));
        Some(self.namespace().shown(real))
    }

    /// The absolute path `shown` with its links resolved, if they would lead Linux to the wrong
    /// file, and otherwise as it is. A link that is the last name counts only if `follows_last`.
    pub(super) fn follow_links(
        &self,
        call: &Syscall,
        shown: PathBuf,
        access: Access,
        follows_last: bool,
    ) -> Result<PathBuf> {
        let namespace = self.namespace();
        if let Some(Mount { point, .. }) = namespace.mounts.iter().find(|it| it.hides_original) {
            let Walk { walked, crosses, .. } = self.walk(call, &shown, point, follows_last)?;
            return Ok(if crosses { walked } else { shown });
        }
        match self.private_files().filter(|it| it.follows_links) {
            // This call restricts the lookup, and its callers do without it on an older Linux.
            Some(_) if call.number() == SYS_openat2 => return Err(Errno::ENOSYS),
            Some(private) if access != Access::Read || !private.is_unchanged() => {}
            _ => return Ok(shown),
        }
        let Walk { walked, meets_overlay, .. } =
            self.walk(call, &shown, "/".as_ref(), follows_last)?;
        // A script gets the path by which it is executed, and may act on the name of its link.
        let keeps_name = call.number() == SYS_execve
            && namespace.readable(&shown).canonicalize().ok() == Some(namespace.readable(&walked));
        Ok(if meets_overlay && !keeps_name { walked } else { shown })
    }

    /// Resolves the links of the absolute path `shown`, and watches the border of `point`.
    fn walk(&self, call: &Syscall, shown: &Path, point: &Path, follows_last: bool) -> Result<Walk> {
        let namespace = self.namespace();
        let (mut walked, rest) = match shown.strip_prefix(point) {
            Ok(rest) => (point.to_owned(), rest),
            Err(_) => (PathBuf::new(), shown),
        };
        let (mut names, mut links, mut crosses) = (Vec::from_iter(reversed_names(rest)), 0, false);
        let mut meets_overlay = false;
        while let Some(name) = names.pop() {
            let was_inside = walked.starts_with(point);
            if name != ".." {
                walked.push(name);
            } else if !was_inside || namespace.readable(&walked).is_dir() {
                walked.pop();
            } else {
                return Err(Errno::ENOENT);
            }
            crosses |= links > 0 && walked.starts_with(point) != was_inside;
            meets_overlay |= self.is_overlaid(&walked);
            // A last name in `/proc` stands for an open file, which Linux finds.
            let is_followed = !names.is_empty() || follows_last && !is_generated(&walked);
            if let Some(target) = is_followed.then(|| self.link_target(call, &walked)).flatten() {
                links += 1;
                if links > LINKS_MAX {
                    return Err(Errno::ELOOP);
                }
                walked.pop();
                names.extend(reversed_names(&target));
            }
        }
        Ok(Walk { walked, crosses, meets_overlay })
    }
}
