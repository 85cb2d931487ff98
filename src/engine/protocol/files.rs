//! Files with a page cache, `fsync` and power loss.
//!
//! A protocol declares `types!(Disk = Files<Record>)`, and calls the methods of [`FileSystem`] on
//! its context. Its scenario calls `Scenario::files`. Each node
//! has one directory, and a file is a sequence of records with checksums.
//!
//! A crash of the process keeps the page cache. A crash that the budget `power_losses` pays for is
//! a power loss: each operation that was not synced is kept or lost, and a write may be torn.
//! `docs/designs/files.md` has an example, and `docs/internals/semantics.md` has the rules.

mod image;
mod operations;
mod real;
mod recovery;
mod writeback;

use serde::{Deserialize, Serialize};

use super::{Marker, NamedFault};

pub use image::Files;
#[doc(hidden)]
pub use operations::Operation;
#[doc(hidden)]
pub use real::{RealFiles, RecordCodec};
pub use recovery::FileDisk;

/// An `fsync` fails, and marks the file's pages as clean, whichever of them it has written. A
/// second `fsync` then succeeds, and writes nothing. The pages may be evicted at any time.
pub const FSYNC_FAILURES: NamedFault = NamedFault::new("fsync_failures", "a failed fsync");

/// A write that extends a file or fills a hole finds the disk full, and leaves nothing or a partial
/// record.
pub const FULL_DISKS: NamedFault = NamedFault::new("full_disks", "a full disk");

/// A read finds that a durable record has become corrupt.
pub const CORRUPTIONS: NamedFault = NamedFault::new("corruptions", "a corrupted record");

/// A node restarts with a new, empty disk.
pub const REPLACED_DISKS: NamedFault = NamedFault::new("replaced_disks", "a replaced disk");

/// The faults that every scenario with files has. Their budgets are 0 by default.
#[doc(hidden)]
pub const FAULTS: [NamedFault; 4] = [FSYNC_FAILURES, FULL_DISKS, CORRUPTIONS, REPLACED_DISKS];

/// The mark of a power loss, in a scenario that has files or reports power losses.
pub const POWER_LOSS: Marker<()> = Marker::new("power loss");

/// Which of the operations that were not synced can survive a power loss.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum WriteOrder {
    /// Any subset of the unsynced operations can survive, and any write may be torn.
    #[default]
    Any,
    /// A prefix of the unsynced operations survives, as with a journal that has all data. The next
    /// write may be torn.
    Prefix,
}

/// A record whose checksum is wrong: it is torn, corrupted, or was never written. A reader can't
/// tell which.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Corrupt;

impl Corrupt {
    /// The only value, which other packages can't write as a literal.
    #[doc(hidden)]
    pub const RECORD: Corrupt = Corrupt;
}

/// The error of a file operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, thiserror::Error)]
#[non_exhaustive]
pub enum FileError {
    /// There is no file with this name: `ENOENT`.
    #[error("no such file")]
    NotFound,
    /// The disk is full: `ENOSPC`. The file may end in a partial record.
    #[error("no space left on the disk")]
    NoSpace,
    /// Any other error, such as `EIO`. The operation may have taken effect.
    #[error("input/output error")]
    Io,
}

/// The file operations of a step. Each change is one effect, so a torn step may end between any
/// two of them.
///
/// # Errors
/// [`FileError::NotFound`] if a file must exist and does not. The other errors come from the
/// scenario's faults, and on a real file system from any operation.
///
/// # Panics
/// If the scenario does not call `Scenario::files`, or if a name is
/// empty, is `.` or `..`, or has a slash, a backslash or a NUL character.
#[doc(alias("fs", "filesystem"))]
#[allow(clippy::missing_errors_doc, reason = "the trait documents them")]
pub trait FileSystem<R> {
    /// The names of the files, in ascending order.
    fn list(&self) -> Vec<String>;

    /// Whether there is a file with this name.
    fn exists(&self, name: &str) -> bool {
        self.list().iter().any(|other| other == name)
    }

    /// Reads the records of a file, through the page cache.
    fn read(&mut self, name: &str) -> Result<Vec<Result<R, Corrupt>>, FileError>;

    /// Creates an empty file, or truncates an existing one to no records.
    fn create(&mut self, name: &str) -> Result<(), FileError>;

    /// Writes a record at the end of a file.
    fn append(&mut self, name: &str, record: R) -> Result<(), FileError>;

    /// Writes the record with this index. Records between the end of the file and the index read
    /// as corrupt.
    #[doc(alias = "pwrite")]
    fn overwrite(&mut self, name: &str, index: usize, record: R) -> Result<(), FileError>;

    /// Sets the number of records of a file. Records that this adds read as corrupt, and no space
    /// is reserved for them.
    fn truncate(&mut self, name: &str, records: usize) -> Result<(), FileError>;

    /// Renames a file atomically, and replaces the file that has the new name.
    fn rename(&mut self, from: &str, to: &str) -> Result<(), FileError>;

    /// Removes a file.
    #[doc(alias = "unlink")]
    fn remove(&mut self, name: &str) -> Result<(), FileError>;

    /// Makes the records of a file durable, but not its name.
    fn fsync(&mut self, name: &str) -> Result<(), FileError>;

    /// Makes all creations, renames and removals durable, but no records.
    fn fsync_dir(&mut self) -> Result<(), FileError>;
}

/// What decides the outcome of a file operation. The operations don't depend on the protocol's
/// type, so they are compiled once for each type of record.
#[doc(hidden)]
pub trait Hardware {
    /// Which unsynced operations can survive a power loss.
    fn write_order(&self) -> WriteOrder;
    /// Whether a fault happens here.
    fn fails(&mut self, fault: NamedFault) -> bool;
    /// Whether `fault` happens at a write into a hole.
    fn fails_at_hole(&mut self, fault: NamedFault) -> bool {
        self.fails(fault)
    }
    /// Chooses one of `n` outcomes.
    fn choose(&mut self, n: u32) -> u32;
    /// Says what has happened to this node, in a sentence that follows its name.
    fn explain(&mut self, predicate: &dyn Fn() -> String);
}
