//! Goes through the stored states of a search, in each process, and combines what these find.

use std::collections::HashSet;

use crate::check::Stop;
use crate::check::bfs::Bfs;
use crate::check::scale::link::Scale;
use crate::check::state::shared::Shared;

type PackedStates = HashSet<Vec<u8>>;

/// The stored states of all processes.
#[derive(Clone, Copy)]
pub(super) struct States<'s> {
    pub shared: &'s Shared,
    pub bfs: &'s Bfs,
    pub scale: &'s Scale,
}

impl States<'_> {
    /// Whether any state passes a test, which gets the packed state and its level.
    pub fn any(
        self,
        mut test: impl FnMut(&[u8], usize) -> Result<bool, Stop>,
    ) -> Result<bool, Stop> {
        let mut own = Ok(false);
        for level in 0..self.bfs.depth() {
            own = self.any_own(level, |packed| test(packed, level));
            if own != Ok(false) {
                break;
            }
        }
        self.in_any_process(own)
    }

    /// Visits each of this process's states.
    pub fn each(self, mut visit: impl FnMut(&[u8])) -> Result<(), Stop> {
        let visited = self.any(|packed, _| {
            visit(packed);
            Ok(false)
        });
        visited.map(drop)
    }

    /// The first level in which a state passes a test, and those of this process's states there.
    pub fn first(
        self,
        mut test: impl FnMut(&[u8]) -> Result<bool, Stop>,
    ) -> Result<Option<(usize, PackedStates)>, Stop> {
        for level in 0..self.bfs.depth() {
            let mut passing = HashSet::new();
            let scanned = self.any_own(level, |packed| {
                if test(packed)? {
                    passing.insert(packed.to_vec());
                }
                Ok(false)
            });
            if self.in_any_process(scanned.map(|_| !passing.is_empty()))? {
                return Ok(Some((level, passing)));
            }
        }
        Ok(None)
    }

    /// Whether any of this process's states of one level passes a test.
    pub fn any_own(
        self,
        level: usize,
        mut test: impl FnMut(&[u8]) -> Result<bool, Stop>,
    ) -> Result<bool, Stop> {
        self.shared.within_budget(0)?;
        for packed_states in self.bfs.level(level) {
            for packed in self.shared.layout.each(&packed_states) {
                if test(packed)? {
                    return Ok(true);
                }
            }
        }
        // States that could not be read from the disk were not tested.
        self.bfs.store.failure().map(Stop::Io).map_or(Ok(false), Err)
    }

    /// Combines the answers of all processes. The first error counts before any answer.
    pub fn in_any_process(self, own: Result<bool, Stop>) -> Result<bool, Stop> {
        self.scale.all(own).into_iter().try_fold(false, |any, answer| Ok(any | answer?))
    }
}
