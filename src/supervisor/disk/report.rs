//! What a disk tells its user.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::{fmt, mem};

use serde::{Deserialize, Serialize};

use crate::identity::Identity;
use crate::point::Point;

/// The most files that are listed for each variant of `Uncovered`.
const UNCOVERED_MAX: usize = 8;

/// The most files that the words on a power loss name.
const NAMED_FILES_MAX: usize = 4;
/// The seconds after which Linux has by default begun to write a change back: the sum of
/// `vm.dirty_expire_centisecs` and `vm.dirty_writeback_centisecs`.
const WRITEBACK_SECONDS: u64 = 35;

/// The removed files that a power loss has brought back, each with its identity from then on.
pub(crate) type Revived = BTreeMap<Identity, Identity>;

/// The identity of the original of each file in an image, by that file's own identity.
pub(crate) type Originals = BTreeMap<Identity, Identity>;

/// The number of unsynced operations that a power loss has kept, dropped and torn.
#[derive(Clone, Debug, Default, Eq, Serialize, Deserialize)]
pub struct PowerLoss {
    /// The number of unsynced operations that have reached the disk.
    pub kept: usize,
    /// The number of unsynced operations that are lost.
    pub dropped: usize,
    /// The number of unsynced writes of which only a part has reached the disk.
    pub torn: usize,
    /// The files of the operations that are dropped or torn, from the oldest operation on.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub files: Vec<LostFile>,
}

/// A power loss equals that of an older trace, which lacks its files.
impl PartialEq for PowerLoss {
    fn eq(&self, other: &PowerLoss) -> bool {
        (self.kept, self.dropped, self.torn) == (other.kept, other.dropped, other.torn)
    }
}

/// A file with operations that a power loss has dropped or torn.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LostFile {
    /// The path of the file, as in [`Uncovered`].
    pub path: PathBuf,
    /// The microseconds from each of these operations to the power loss, from the oldest on.
    pub ages: Vec<u64>,
}

/// The file and its ages, such as `log, 1.250 s and 0.004 s old`.
impl fmt::Display for LostFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let shown = |age: &u64| format!("{:.3} s", *age as f64 / 1e6);
        let ages = match &self.ages[..] {
            [oldest, _, _, .., newest] => format!("{} to {}", shown(oldest), shown(newest)),
            few => Vec::from_iter(few.iter().map(shown)).join(" and "),
        };
        write!(f, "{}, {ages} old", self.path.to_string_lossy().escape_debug())
    }
}

impl fmt::Display for PowerLoss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let all = [(self.dropped, "lost"), (self.torn, "torn"), (self.kept, "kept")];
        let outcomes = Vec::from_iter(all.into_iter().filter(|(count, _)| *count > 0));
        for (index, &(count, outcome)) in outcomes.iter().enumerate() {
            let verb = if count == 1 { "is" } else { "are" };
            match index {
                0 if count == 1 => write!(f, "1 unsynced operation is {outcome}")?,
                0 => write!(f, "{count} unsynced operations are {outcome}")?,
                _ if index + 1 == outcomes.len() => write!(f, " and {count} {verb} {outcome}")?,
                _ => write!(f, ", {count} {verb} {outcome}")?,
            }
        }
        if outcomes.is_empty() {
            return f.write_str("nothing is unsynced");
        }
        let Some(oldest) = self.files.first().and_then(|file| file.ages.first()) else {
            return Ok(());
        };
        let mut named =
            Vec::from_iter(self.files.iter().take(NAMED_FILES_MAX).map(|it| it.to_string()));
        if self.files.len() > NAMED_FILES_MAX {
            named.push(format!("{} more", self.files.len() - NAMED_FILES_MAX));
        }
        write!(f, " ({})", named.join("; "))?;
        if *oldest > WRITEBACK_SECONDS * 1_000_000 {
            write!(f, ". By default, Linux writes a change back within {WRITEBACK_SECONDS} s")?;
        }
        Ok(())
    }
}

/// What has made an operation on a disk.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Origin {
    /// The system call at a point.
    Call {
        /// The position of the point among those at the disk's files, from 1.
        number: usize,
        /// What the call does.
        point: Arc<Point>,
    },
    /// A write to one page through a shared mapping.
    Mapping {
        /// The path of the file.
        path: Arc<str>,
        /// The offset of the page.
        offset: u64,
    },
    /// A system call that was not observed, or that is at no point.
    #[default]
    Unknown,
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Origin::Call { point, .. } => point.fmt(f),
            Origin::Mapping { path, .. } => write!(f, "write a mapped page of {path}"),
            Origin::Unknown => f.write_str("change a file that had no name"),
        }
    }
}

/// A write that a simulated power loss can't undo.
///
/// A path in the disk's directory or beside it is relative to that directory, and any other is
/// absolute.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Uncovered {
    /// This file has had a mapping that is shared and writable, and the disk has not watched it.
    SharedMapping(PathBuf),
    /// This file or directory is outside the disk's directory, and was written, created or removed.
    OutsideFolder(PathBuf),
    /// A rename or a hard link has joined this path on the disk with one outside.
    CrossesBorder(PathBuf),
    /// The supervisor could not look at a file, for example for lack of descriptors.
    Unrecorded,
    /// A limit of the disk's log has made unsynced operations durable.
    Overflow,
    /// There are more files with uncovered writes than are listed.
    More,
}

impl Uncovered {
    /// Adds this write to `set`, or adds [`Uncovered::More`] if the set has enough writes of this
    /// variant.
    pub fn add_to(self, set: &mut BTreeSet<Uncovered>) {
        let is_alike = |other: &&Uncovered| mem::discriminant(*other) == mem::discriminant(&self);
        if !set.contains(&self) {
            let has_room = set.iter().filter(is_alike).count() < UNCOVERED_MAX;
            set.insert(if has_room { self } else { Uncovered::More });
        }
    }
}

impl fmt::Display for Uncovered {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::SharedMapping(path) => {
                write!(f, "writes to {} through a shared mapping", path.display())
            }
            Self::OutsideFolder(path) => {
                write!(f, "writes to {} outside the node's folder", path.display())
            }
            Self::CrossesBorder(path) => write!(
                f,
                "writes before {} is moved or linked into or out of the folder",
                path.display()
            ),
            Self::Unrecorded => f.write_str("writes that the supervisor has failed to record"),
            Self::Overflow => f.write_str(
                "the oldest unsynced writes beyond 4,096 operations, 64 MiB or 256 files",
            ),
            Self::More => f.write_str("such writes to further files"),
        }
    }
}
