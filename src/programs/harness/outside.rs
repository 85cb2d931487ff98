//! The files that nodes write outside their folders. All nodes and runs share such a file, so a run
//! may depend on what an earlier one has left in it.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};

use seedbed_supervisor::local::OutsideFiles;

use super::verdict::Verdict;

/// The most paths that are remembered of the earlier runs.
const REMEMBERED_MAX: usize = 1_000;

/// The files that the runs of this process have written outside their folders. That includes runs
/// which no report shows, such as the coverage run and those of shrinking.
static WRITTEN: Mutex<BTreeSet<PathBuf>> = Mutex::new(BTreeSet::new());

/// What one run has done outside its folders.
#[derive(Default)]
pub struct Outside {
    /// The files and directories that the run has created, written or removed.
    pub written: BTreeSet<PathBuf>,
    /// The files in which the run has read what an earlier run has left.
    pub leftovers: BTreeSet<PathBuf>,
}

impl Outside {
    /// Evaluates the record of a run that has ended, and remembers its files for later runs.
    pub fn of(files: &OutsideFiles) -> Outside {
        let mut earlier = WRITTEN.lock().unwrap_or_else(PoisonError::into_inner);
        let outside = Outside { written: files.written(), leftovers: files.leftovers(&earlier) };
        let room = REMEMBERED_MAX.saturating_sub(earlier.len());
        let new = Vec::from_iter(outside.written.difference(&earlier).take(room).cloned());
        earlier.extend(new);
        outside
    }

    /// The run's `verdict`, unless that is a violation which may rest on an earlier run.
    pub fn qualify(&self, verdict: Verdict) -> Verdict {
        let Some((violation, file)) = verdict.violation().zip(self.leftovers.first()) else {
            return verdict;
        };
        Verdict::incomplete(format!(
            "\"{}\" seems violated, but a node has read {}, which an earlier run has left. Let \
             each node keep its files in its working folder",
            violation.property,
            file.display()
        ))
    }
}
