//! The released result of shrinking a trace file.

use crate::run::ShrunkTrace;
use crate::trace::TraceFile;
use crate::trace::shrink::Size;

/// The result of shrinking a trace.
#[derive(Clone, Debug)]
pub struct Shrinking {
    /// The size of the original trace.
    pub before: Size,
    /// The smallest trace that was found.
    pub smallest: TraceFile,
    /// The size of the smallest trace.
    pub after: Size,
    /// A shortest counterexample with the same parameters, found by the model checker; `None` if
    /// the world is too large.
    pub shortest: Option<TraceFile>,
    /// The number of candidate traces that were replayed.
    pub tried: u64,
    /// Whether the budget ran out before the trace was minimal.
    pub gave_up: bool,
}

impl Shrinking {
    /// The best trace: the shortest one, if the checker found it.
    pub fn best(&self) -> &TraceFile {
        self.shortest.as_ref().unwrap_or(&self.smallest)
    }
}

impl From<ShrunkTrace> for Shrinking {
    #[inline]
    fn from(shrunk: ShrunkTrace) -> Self {
        Shrinking {
            before: shrunk.before,
            smallest: shrunk.smallest.into(),
            after: shrunk.after,
            shortest: shrunk.shortest.map(TraceFile::from),
            tried: shrunk.tried,
            gave_up: shrunk.gave_up,
        }
    }
}
