//! Finds the real file for a path of a machine that holds only copies.
//!
//! The tracer resolves the whole path, with its symbolic links and those of `/proc`, as Linux would
//! among the files that the program sees. So a link needs no translated target, and none can lead
//! Linux past a copy to the host's file.
#![allow(non_upper_case_globals, reason = "libc names system calls so")]

use std::ffi::OsString;
use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use nix::Result;
use nix::errno::Errno;

use super::copies::Purpose;
use super::is_generated;
use super::links::reversed_names;
use crate::identity::Identity;
use crate::linux::arch::libc::*;
use crate::linux::kernel::Kernel;
use crate::linux::kernel::changes::open_flags;
use crate::linux::kernel::path_requests::{Access, LINKS_MAX};
use crate::linux::kernel::thread::Syscall;
use crate::namespace::PrivateFiles;
use crate::resources::Resource;

fn errno_of(error: io::Error) -> Errno {
    Errno::try_from(error).unwrap_or(Errno::ENOENT)
}

/// Whether `call` follows a link that is the last name of `path`, its argument `index`, where
/// [`follows_last_link`](super::links::follows_last_link) does not say what Linux does.
pub(super) fn corrected_following(call: &Syscall, index: usize, path: &Path) -> Option<bool> {
    let has_slash = path.as_os_str().as_encoded_bytes().ends_with(b"/");
    let flags = call.arguments()[index + 1] as i32;
    match call.number() {
        SYS_chroot => Some(true),
        SYS_linkat if index == 3 => Some(false),
        SYS_open | SYS_openat if flags & O_CREAT != 0 && has_slash => Some(false),
        // `O_EXCL` means nothing without `O_CREAT`.
        SYS_open | SYS_openat if flags & (O_CREAT | O_NOFOLLOW) == 0 => Some(true),
        _ => None,
    }
}

/// Whether the host has nothing at the absolute `path`, which means the same to each process.
fn is_missing_on_host(path: &Path) -> bool {
    !is_generated(path)
        && !path.starts_with("/dev")
        && path.iter().all(|name| name != "..")
        && path.symlink_metadata().is_err_and(|error| error.kind() == ErrorKind::NotFound)
}

/// A lookup of a path, name by name.
struct Lookup {
    /// The program's path of the file that the lookup has reached, without links.
    reached: PathBuf,
    /// The names that are left, from the last to the first.
    names: Vec<OsString>,
    /// The tracer's path for `reached` that begins at the last open directory on the way. It needs
    /// no permission for the directories above that one.
    direct: PathBuf,
    /// Whether any step was among files that the program does not see as they are on the host.
    is_translated: bool,
}

impl Lookup {
    fn new(path: &Path) -> Lookup {
        let names = reversed_names(path).collect();
        Lookup { reached: "/".into(), names, direct: "/".into(), is_translated: false }
    }
}

impl Kernel {
    /// Goes on at the directory for which the tracer's `link` in `/proc` stands. Returns `false` if
    /// that is removed, and the lookup ends in it.
    fn enter_open_directory(&self, lookup: &mut Lookup, link: &Path) -> Result<bool> {
        let metadata = link.metadata().map_err(errno_of)?;
        if !metadata.is_dir() {
            return Err(Errno::ENOTDIR);
        }
        lookup.reached = self.shown_path(&link.read_link().map_err(errno_of)?);
        lookup.direct = link.to_owned();
        lookup.is_translated |= self.namespace().resolve(&lookup.reached).is_some();
        // A removed directory has no entries, but still has its parent.
        if metadata.nlink() == 0 {
            if lookup.names.pop_if(|name| name == "..").is_none() {
                return Ok(false);
            }
            lookup.reached.pop();
            lookup.direct.push("..");
        }
        Ok(true)
    }

    /// The name in an overlay of the file for which the tracer's `link` in `/proc` stands. Linux
    /// finds any other file by that link.
    fn overlaid_name(
        &self,
        private: &PrivateFiles,
        call: &Syscall,
        link: &Path,
    ) -> Result<Option<PathBuf>> {
        let (Ok(real), Ok(metadata)) = (link.read_link(), link.metadata()) else { return Ok(None) };
        let file = Identity::of(&metadata);
        if call.number() == SYS_inotify_add_watch {
            private.copy_links(file)?;
        }
        let has_name = Identity::at(&real) == Some(file) && !metadata.is_symlink();
        // A process keeps its executable, whatever has become of that file's name.
        if has_name && call.number() != SYS_execve {
            return Ok(Some(self.shown_path(&real)).filter(|shown| private.is_overlaid(shown)));
        }
        private.fill(file).map(|()| None)
    }

    /// Goes on at the parent of the directory that `lookup` has reached.
    fn leave_directory(&self, lookup: &mut Lookup) -> Result<()> {
        if !is_generated(&lookup.reached) {
            self.namespace().readable(&lookup.reached).join(".").metadata().map_err(errno_of)?;
        }
        lookup.reached.pop();
        lookup.direct.push("..");
        Ok(())
    }

    /// The target of the file that `lookup` has reached, if that is an ordinary symbolic link.
    fn target_at(&self, lookup: &Lookup) -> Option<PathBuf> {
        if is_generated(&lookup.reached) {
            return None;
        }
        let target = match self.namespace().readable(&lookup.reached).read_link() {
            Err(error) if error.kind() == ErrorKind::PermissionDenied => lookup.direct.read_link(),
            target => target,
        };
        target.ok().map(|real| self.namespace().shown(real))
    }

    /// Resolves the names that `lookup` has left.
    fn finish_lookup(
        &self,
        private: &PrivateFiles,
        call: &Syscall,
        lookup: &mut Lookup,
        follows_last: bool,
    ) -> Result<()> {
        let mut links = 0;
        while let Some(name) = lookup.names.pop() {
            if name == ".." {
                self.leave_directory(lookup)?;
                continue;
            }
            lookup.reached.push(&name);
            lookup.direct.push(&name);
            lookup.is_translated |= self.namespace().resolve(&lookup.reached).is_some();
            if lookup.names.is_empty() && !follows_last {
                break;
            } else if let Some(link) = self.task_link(call, &lookup.reached) {
                if !lookup.names.is_empty() {
                    self.enter_open_directory(lookup, &link)?.then_some(()).ok_or(Errno::ENOENT)?;
                } else if let Some(name) = self.overlaid_name(private, call, &link)? {
                    lookup.reached = name;
                }
            } else if let Some(target) = self.target_at(lookup) {
                links += 1;
                if links > LINKS_MAX {
                    return Err(Errno::ELOOP);
                }
                lookup.reached.pop();
                lookup.direct.pop();
                lookup.names.extend(reversed_names(&target));
            }
        }
        Ok(())
    }

    /// The program's path without links for `path`, which starts at the descriptor `start` if it is
    /// relative; `None` if Linux can take `path` as it is.
    pub(super) fn look_up(
        &self,
        call: &Syscall,
        start: i32,
        path: &Path,
        access: Access,
        follows_last: bool,
    ) -> Result<Option<PathBuf>> {
        let Some(private) = self.copying_files() else { return Ok(None) };
        let mut lookup = Lookup::new(path);
        if call.number() == SYS_openat2 {
            // This call restricts the lookup, and its callers do without it on an older Linux.
            return Err(Errno::ENOSYS);
        } else if path.is_relative() {
            let link = call.tracee.descriptor_path(start);
            if !self.enter_open_directory(&mut lookup, &link)? {
                return Ok(None);
            }
        } else if access == Access::Read && private.is_unchanged() && is_missing_on_host(path) {
            // A loader looks for many missing files.
            return Ok(None);
        }
        self.finish_lookup(private, call, &mut lookup, follows_last)?;
        // A replaced path would cost a further stop.
        let is_plain = access == Access::Read && call.number() != SYS_inotify_add_watch;
        Ok((lookup.is_translated || !is_plain).then_some(lookup.reached))
    }

    /// Makes the copies that `call` needs for this `access` to `shown`, a path without links, and
    /// returns the real path of that file.
    pub(super) fn place_copy(
        &mut self,
        call: &Syscall,
        shown: &Path,
        access: Access,
    ) -> Result<PathBuf> {
        if let Some(private) = self.copying_files().filter(|_| access == Access::Change)
            && let Some(real) = self.task_link(call, shown).and_then(|it| it.read_link().ok())
            && !real.starts_with(&private.directory)
        {
            private.refuse_link_to_workspace(&real)?;
        }
        let Some(private) = self.copying_files().filter(|_| !is_generated(shown)) else {
            return self.generate(call, shown);
        };
        // The program `flock` asks to create a file that it only reads.
        let is_read = open_flags(call).is_some_and(|flags| flags & (O_ACCMODE | O_TRUNC) == 0)
            && access == Access::Change
            && self.namespace().readable(shown).symlink_metadata().is_ok();
        let access = if is_read { Access::Read } else { access };
        private.note_access(shown, access);
        if self.devices.resources.is_some() && !shown.starts_with("/dev/null") {
            self.note_use(call.thread, Resource::File(shown.to_owned()), access.may_change(shown));
        }
        let real = private.prepare(shown, Purpose::of(call, access))?;
        Ok(real.or_else(|| self.namespace().resolve(shown)).unwrap_or(shown.to_owned()))
    }
}
