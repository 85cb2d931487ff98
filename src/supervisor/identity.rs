//! How the supervisor recognises a real file, whatever its names are.

use std::fs::Metadata;
use std::path::Path;

/// A file's device and inode number. The order of identities differs between runs, so it must
/// decide nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Identity(pub u64, pub u64);

impl Identity {
    #[cfg(unix)]
    pub fn of(metadata: &Metadata) -> Self {
        use std::os::unix::fs::MetadataExt;
        Self(metadata.dev(), metadata.ino())
    }

    /// The same identity for all files, on a platform where no program is supervised.
    #[cfg(not(unix))]
    pub fn of(_: &Metadata) -> Self {
        Self(0, 0)
    }

    /// The identity of the directory entry at `path`, if there is one. A symbolic link is not
    /// followed.
    pub fn at(path: &Path) -> Option<Self> {
        path.symlink_metadata().ok().as_ref().map(Self::of)
    }
}
