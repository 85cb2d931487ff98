//! The border between `/tmp` and the root file system, on a machine that has both.
//!
//! The private files of a machine are all on one file system of the host. So the tracer itself
//! refuses the calls that cross this border, and shows another device for `/tmp`.

use std::fs;
use std::path::{Path, PathBuf};

use nix::Result;
use nix::errno::Errno;

use super::paths::link_source;
use crate::disk::FileSystem;
use crate::linux::arch::libc::*;
use crate::linux::kernel::Kernel;
use crate::linux::kernel::path_requests::{
    Named, Request, described_file, path, real_path, request,
};
use crate::linux::kernel::thread::Syscall;
use crate::namespace::TMP;

/// The lines of a separate `/tmp` in `/proc/mounts` and in `/proc/self/mountinfo`.
const MOUNT: &str = "/dev/sda2 /tmp ext4 rw,noatime 0 0\n";
const MOUNT_INFO: &str = "5 1 8:2 / /tmp rw,noatime - ext4 /dev/sda2 rw\n";

impl FileSystem {
    /// The major and the minor number of the device.
    pub(in crate::linux::kernel) fn device(self) -> [u32; 2] {
        match self {
            FileSystem::Root => [8, 1],
            FileSystem::Tmp => [8, 2],
        }
    }

    /// The id of the mount, which is also the id of the file system in `statfs`.
    pub(in crate::linux::kernel) fn id(self) -> u64 {
        match self {
            FileSystem::Root => 1,
            FileSystem::Tmp => 5,
        }
    }
}

/// The real paths of the two files that `call` needs on one file system. `None` if the call has no
/// such files, or if Linux would find another error first.
fn joined_files(call: &Syscall) -> Option<[PathBuf; 2]> {
    if call.number() == SYS_copy_file_range {
        let [from, _, to, ..] = call.arguments();
        let file = |fd: u64| {
            let link = call.tracee.descriptor_path(fd as i32);
            fs::read_link(&link).ok().filter(|_| link.is_file())
        };
        return Some([file(from)?, file(to)?]);
    }
    let entry = |named: Named| real_path(&path(call, named).ok()?);
    match request(call).ok()?? {
        Request::Rename(from, to, _) => Some([entry(from)?, entry(to)?]),
        Request::Create(named) => {
            let from = real_path(&link_source(call)?)?;
            let to = entry(named)?;
            let exists = |real: &Path| real.symlink_metadata().is_ok();
            let is_unnamed = from.as_os_str().as_encoded_bytes().ends_with(b" (deleted)");
            ((is_unnamed || exists(&from)) && !exists(&to)).then_some([from, to])
        }
        _ => None,
    }
}

impl Kernel {
    fn has_separate_tmp(&self) -> bool {
        self.devices.namespace.as_ref().is_some_and(|namespace| namespace.has_separate_tmp)
    }

    /// The file system on which the program sees the file with the real path `real`.
    pub(in crate::linux::kernel) fn file_system_at(&self, real: &Path) -> FileSystem {
        let Some(private) = self.private_files().filter(|_| self.has_separate_tmp()) else {
            return FileSystem::Root;
        };
        let is_in_tmp = match real.strip_prefix(&private.directory) {
            Ok(own) => Path::new("/").join(own).starts_with(TMP),
            // The host's files in `/tmp` show through the machine's, unless a mount has them.
            Err(_) => {
                let mounts = &self.namespace().mounts;
                real.starts_with(TMP) && !mounts.iter().any(|it| real.starts_with(&it.source))
            }
        };
        if is_in_tmp { FileSystem::Tmp } else { FileSystem::Root }
    }

    /// The file system of the file that a call such as `stat` or `statfs` asks about.
    pub(in crate::linux::kernel) fn described_file_system(&self, call: &Syscall) -> FileSystem {
        if !self.has_separate_tmp() {
            return FileSystem::Root;
        }
        described_file(call).map_or(FileSystem::Root, |real| self.file_system_at(&real))
    }

    /// Fails with `EXDEV` if `call` renames, links or copies a file from one file system to the
    /// other. The call's paths are translated already.
    pub(in crate::linux::kernel) fn refuse_crossing(&self, call: &Syscall) -> Result<()> {
        let may_cross = matches!(
            call.number(),
            SYS_rename | SYS_renameat | SYS_renameat2 | SYS_link | SYS_linkat | SYS_copy_file_range
        );
        if may_cross
            && self.has_separate_tmp()
            && let Some([from, to]) = joined_files(call)
            && self.file_system_at(&from) != self.file_system_at(&to)
        {
            return Err(Errno::EXDEV);
        }
        Ok(())
    }

    /// The text of `/proc/mounts`, of which `usual` has the lines that all machines have.
    pub(in crate::linux::kernel) fn mounts(&self, usual: &str) -> String {
        [usual, if self.has_separate_tmp() { MOUNT } else { "" }].concat()
    }

    /// The text of `/proc/self/mountinfo`, of which `usual` has the lines that all machines have.
    pub(in crate::linux::kernel) fn mount_info(&self, usual: &str) -> String {
        [usual, if self.has_separate_tmp() { MOUNT_INFO } else { "" }].concat()
    }
}
