//! The operations on output files that differ between Unix and Windows.

#[cfg(unix)]
pub(super) use unix::*;
#[cfg(windows)]
pub(super) use windows::*;

#[cfg(unix)]
mod unix {
    use std::fs::{File, FileType, Metadata};
    use std::io;
    use std::os::fd::AsFd;
    use std::os::unix::fs::{FileTypeExt, MetadataExt, fchown};

    /// The reason why a special file of this type is never written, if there is one.
    pub fn refusal(kind: FileType) -> Option<&'static str> {
        if kind.is_block_device() {
            Some("it is a block device, whose contents would be lost")
        } else if kind.is_socket() {
            Some("it is a socket")
        } else {
            None
        }
    }

    /// A second handle of an open stream, which shares its position.
    pub fn duplicate(stream: impl AsFd) -> io::Result<File> {
        stream.as_fd().try_clone_to_owned().map(File::from)
    }

    pub fn has_hard_links(file: &Metadata) -> bool {
        file.nlink() > 1
    }

    /// Gives a new file the owner and the group of the file that it replaces.
    pub fn copy_owner(old: &Metadata, new: &File) -> io::Result<()> {
        let created = new.metadata()?;
        if (created.uid(), created.gid()) == (old.uid(), old.gid()) {
            return Ok(());
        }
        fchown(new, Some(old.uid()), Some(old.gid()))
    }
}

/// On Windows, the standard library reports neither the owner of a file nor its hard links.
#[cfg(windows)]
mod windows {
    use std::fs::{File, FileType, Metadata};
    use std::io;
    use std::os::windows::io::AsHandle;

    pub fn refusal(_: FileType) -> Option<&'static str> {
        None
    }

    pub fn duplicate(stream: impl AsHandle) -> io::Result<File> {
        stream.as_handle().try_clone_to_owned().map(File::from)
    }

    pub fn has_hard_links(_: &Metadata) -> bool {
        false
    }

    pub fn copy_owner(_: &Metadata, _: &File) -> io::Result<()> {
        Ok(())
    }
}
