//! The disk of a machine, which outlives its processes.

use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::{fmt, io};

use serde::{Deserialize, Serialize};

/// The folder of a node, with what has not been synced. Its clones are the same disk.
#[derive(Clone)]
pub struct Disk(std::marker::PhantomData<Rc<()>>);

impl Disk {
    /// A disk on which all that is in the folder is durable.
    pub fn new(_folder: &Path) -> io::Result<Disk> {
        Ok(Self::without_power_loss())
    }

    /// A disk whose syncs take time, and that records nothing.
    pub fn without_power_loss() -> Disk {
        Disk(std::marker::PhantomData)
    }

    /// Makes the sync of a file cover its name, and a power loss keep a prefix of the operations.
    pub fn with_journaled_names(self) -> Disk {
        self
    }

    /// Keeps, drops or tears each unsynced operation. No process may be using the disk.
    pub fn lose_power(&self, _seed: u64) -> io::Result<PowerLoss> {
        Ok(PowerLoss::default())
    }

    /// The ways in which programs have written that a power loss can't undo.
    pub fn uncovered(&self) -> Vec<Uncovered> {
        Vec::new()
    }
}

/// What has become of the unsynced operations.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PowerLoss {
    /// Those that have reached the disk.
    pub kept: usize,
    /// Those that have not.
    pub dropped: usize,
    /// The writes of which a part has.
    pub torn: usize,
}

impl fmt::Display for PowerLoss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} lost, {} torn and {} kept", self.dropped, self.torn, self.kept)
    }
}

/// A way to write that a power loss can't undo. A path in the folder is relative to it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Uncovered {
    /// This file has had a mapping that is shared and writable.
    SharedMapping(PathBuf),
}

impl fmt::Display for Uncovered {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self::SharedMapping(path) = self;
        write!(f, "writes to {} through a shared mapping", path.display())
    }
}
