//! Points: the system calls that change a file, sync or send, before which a fault can strike. An
//! observer can also ask for those that open or read a file.
//!
//! This is the interface for `seedbed-programs`, and it is not stable.

use std::fmt::{self, Display};

use serde::{Deserialize, Serialize};

/// What the system call at a point does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CallKind {
    /// The call creates a file, a directory or a link.
    Create,
    /// The call writes to a file.
    Write,
    /// The call sets the length of a file.
    Truncate,
    /// The call is `fallocate`.
    Allocate,
    /// The call renames a file or a directory.
    Rename,
    /// The call removes a file or a directory.
    Remove,
    /// The call changes the permissions of a file.
    Chmod,
    /// The call changes the owner or the group of a file.
    Chown,
    /// The call sets the times of a file.
    Touch,
    /// The call sets or removes an extended attribute.
    Setxattr,
    /// The call makes changes durable. Its point is at the end of its wait for the disk.
    Sync,
    /// The call writes to an Internet socket, or to the standard output of a program that has no
    /// network.
    Send,
    /// The call is `sync_file_range`, which makes nothing durable. Only crash tests list it.
    SyncFileRange,
    /// The call opens a regular file that exists.
    Open,
    /// The call reads from a regular file.
    Read,
}

impl CallKind {
    /// The kinds of call at which a fault can strike a server.
    pub const ALL: [CallKind; 14] = [
        CallKind::Create,
        CallKind::Write,
        CallKind::Truncate,
        CallKind::Allocate,
        CallKind::Rename,
        CallKind::Remove,
        CallKind::Chmod,
        CallKind::Chown,
        CallKind::Touch,
        CallKind::Setxattr,
        CallKind::Sync,
        CallKind::Send,
        CallKind::Open,
        CallKind::Read,
    ];

    /// Whether the call changes nothing. Only a disk error strikes at such a call.
    pub fn only_reads(self) -> bool {
        matches!(self, CallKind::Open | CallKind::Read)
    }

    /// Whether the call changes only an attribute of a file, which no power loss undoes.
    pub fn changes_attribute(self) -> bool {
        matches!(self, CallKind::Chmod | CallKind::Chown | CallKind::Touch | CallKind::Setxattr)
    }

    /// Whether calls of this kind store data: a write, an `fallocate` or a sync.
    pub fn stores_data(self) -> bool {
        matches!(self, CallKind::Write | CallKind::Allocate | CallKind::Sync)
    }

    /// The verb by which listings name the kind.
    pub fn verb(self) -> &'static str {
        match self {
            CallKind::Create => "create",
            CallKind::Write => "write",
            CallKind::Truncate => "truncate",
            CallKind::Allocate => "allocate",
            CallKind::Rename => "rename",
            CallKind::Remove => "remove",
            CallKind::Chmod => "chmod",
            CallKind::Chown => "chown",
            CallKind::Touch => "touch",
            CallKind::Setxattr => "setxattr",
            CallKind::Sync => "sync",
            CallKind::Send => "send",
            CallKind::SyncFileRange => "sync_file_range",
            CallKind::Open => "open",
            CallKind::Read => "read",
        }
    }
}

/// A system call that is about to change a file on the program's disk, to sync, or to send.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Point {
    /// What the call does.
    pub kind: CallKind,
    /// The path of the file, from the program's first working directory or else absolute. A send
    /// has none, and nor has `sync`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// The new path of a rename.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<String>,
}

impl Point {
    /// Whether the call stores data, and can report that it has failed. `sync` has no result.
    pub fn can_fail_to_store(&self) -> bool {
        self.kind.stores_data() && self.path.is_some()
    }
}

/// The call in words, such as `rename log.tmp to log`.
impl Display for Point {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.kind.verb())?;
        self.path.iter().try_for_each(|path| write!(f, " {path}"))?;
        self.to.iter().try_for_each(|path| write!(f, " to {path}"))
    }
}

/// The part of its file that the call at a point concerns.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Extent {
    /// The offset of the first byte; `None` for a truncation.
    pub offset: Option<u64>,
    /// The number of bytes, or the length of the file after a truncation.
    pub length: u64,
    /// The number of bytes that a write stores if the disk fills up within it, if that can happen.
    #[serde(skip)]
    pub short_length: Option<u64>,
}

/// The error with which a disk fails a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DiskError {
    /// An error of input or output.
    Eio,
    /// The disk is full.
    Enospc,
}

impl Display for DiskError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if *self == DiskError::Eio { "EIO" } else { "ENOSPC" })
    }
}

/// What happens at a point.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Decision {
    /// The call is made.
    Proceed,
    /// The step ends before the call. A further step would begin with that call.
    Stop,
    /// The call fails, and changes nothing. But after a sync, the pages that it was to write count
    /// as clean, although some or all of them have not reached the disk.
    Fail(DiskError),
    /// The write stores only so many bytes, and returns that number.
    Shorten(u64),
}

/// The part of a simulation that decides what happens at the points of one program.
pub trait Observer {
    /// Decides what happens at `point`, which the program has reached. `extent` looks up the bytes
    /// of the call, which takes some system calls.
    fn decide(&self, point: &Point, extent: &dyn Fn() -> Option<Extent>) -> Decision;

    /// Whether the calls that [only read](CallKind::only_reads) are points too.
    fn observes_reads(&self) -> bool {
        false
    }
}
