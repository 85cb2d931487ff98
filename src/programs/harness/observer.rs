//! What a front end hears of a test while it runs.

use super::options::Jobs;
use super::verdict::Verdict;

/// A front end, as a running test sees it. No verdict depends on it.
pub trait Observer: Sync {
    /// The number of runs at a time, which may grow as other tests end.
    fn jobs(&self) -> usize;

    /// Whether the test may show a progress line of its own.
    fn shows_progress(&self) -> bool {
        false
    }

    fn seed_has_run(&self) {}

    /// Shrinking begins for the run that comes `from` a seed or a schedule, and has this `verdict`.
    fn shrinking_begins(&self, _from: &str, _verdict: &Verdict) {}
}

/// An observer that wants to hear nothing.
impl Observer for Jobs {
    fn jobs(&self) -> usize {
        self.count()
    }
}
