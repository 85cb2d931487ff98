//! The file systems of a machine.

/// A file system of a machine. Each has a journal of its own, and no file moves between them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum FileSystem {
    /// The file system of `/` and of the working folder.
    #[default]
    Root,
    /// The file system of `/tmp`, on a machine where that is a separate one.
    Tmp,
}
