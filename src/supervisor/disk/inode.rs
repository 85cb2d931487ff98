//! Handles of files and directories, which stay valid when these are renamed or removed.

use std::collections::BTreeMap;
use std::fs::{self, File, Metadata, Permissions};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::rc::{Rc, Weak};

use nix::libc;

use super::file_system::FileSystem;
pub(crate) use crate::identity::Identity;

/// A path in `/proc` that leads to `descriptor` in the tracer thread, which has its own table of
/// descriptors.
pub(crate) fn path_of(descriptor: &impl AsRawFd) -> PathBuf {
    format!("/proc/thread-self/fd/{}", descriptor.as_raw_fd()).into()
}

/// An open handle of a file or a directory. While the handle exists, no other file gets its
/// identity.
pub(super) struct Inode {
    /// A descriptor with `O_PATH`, which neither holds a lock nor keeps the file from being
    /// executed.
    handle: File,
    pub identity: Identity,
    pub is_directory: bool,
    /// The file system of the machine that has the file. Only [`Inodes::share`] finds that out.
    pub file_system: FileSystem,
}

impl Inode {
    pub fn at(path: &Path) -> io::Result<Self> {
        Self::with_flags(path, 0)
    }

    /// A handle of the directory entry at `path` itself. A symbolic link is not followed.
    pub fn of_entry(path: &Path) -> io::Result<Self> {
        Self::with_flags(path, libc::O_NOFOLLOW)
    }

    fn with_flags(path: &Path, flags: i32) -> io::Result<Self> {
        let handle = File::options().read(true).custom_flags(libc::O_PATH | flags).open(path)?;
        let metadata = handle.metadata()?;
        Ok(Self {
            handle,
            identity: Identity::of(&metadata),
            is_directory: metadata.is_dir(),
            file_system: FileSystem::Root,
        })
    }

    pub fn path(&self) -> PathBuf {
        path_of(&self.handle)
    }

    pub fn metadata(&self) -> io::Result<Metadata> {
        self.handle.metadata()
    }

    pub fn has_name(&self) -> bool {
        self.metadata().is_ok_and(|metadata| metadata.nlink() > 0)
    }

    pub fn link_target(&self) -> io::Result<PathBuf> {
        Ok(nix::fcntl::readlinkat(&self.handle, "")?.into())
    }

    /// Opens this regular file for reading, and with `may_write` for writing, whatever its
    /// permissions are.
    pub fn open(&self, may_write: bool) -> io::Result<File> {
        let open = || File::options().read(true).write(may_write).open(self.path());
        match open() {
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
                let permissions = self.metadata()?.permissions();
                fs::set_permissions(self.path(), Permissions::from_mode(0o600))?;
                let file = open();
                fs::set_permissions(self.path(), permissions).and(file)
            }
            file => file,
        }
    }
}

/// A table of the `Inode` handles that are in use, with one for each file.
#[derive(Default)]
pub(super) struct Inodes {
    handles: BTreeMap<Identity, Weak<Inode>>,
    /// The real path of the machine's `/tmp`, if that is a separate file system.
    pub separate_tmp: Option<PathBuf>,
}

impl Inodes {
    pub fn get(&self, identity: Identity) -> Option<Rc<Inode>> {
        self.handles.get(&identity)?.upgrade()
    }

    pub fn share(&mut self, inode: Inode) -> Rc<Inode> {
        self.get(inode.identity).unwrap_or_else(|| {
            let inode = Rc::new(Inode { file_system: self.file_system_of(&inode), ..inode });
            self.handles.insert(inode.identity, Rc::downgrade(&inode));
            inode
        })
    }

    fn file_system_of(&self, inode: &Inode) -> FileSystem {
        let has_file = |tmp| fs::read_link(inode.path()).is_ok_and(|real| real.starts_with(tmp));
        if self.separate_tmp.as_ref().is_some_and(has_file) {
            FileSystem::Tmp
        } else {
            FileSystem::Root
        }
    }

    pub fn are_more_than(&mut self, most: usize) -> bool {
        if self.handles.len() > most {
            self.handles.retain(|_, inode| inode.strong_count() > 0);
        }
        self.handles.len() > most
    }
}
