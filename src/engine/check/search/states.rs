//! Goes through the stored states of a search, on all threads and in each process, and combines
//! what these find.

use std::collections::HashSet;

use crate::check::Stop;
use crate::check::bfs::{Bfs, Scan, Worker as _};
use crate::check::liveness::on_the_fly::{Halt, Room};
use crate::check::scale::link::Scale;
use crate::check::state::shared::Shared;
use crate::check::threads::on_threads;
use crate::check::worker::Worker;

use super::Search;

type PackedStates = HashSet<Vec<u8>>;

/// A level, and those of its states that pass a test.
type Passing = (usize, PackedStates);

/// What one thread does with its share of the states.
type Work<'f, 'a, T> = &'f (dyn Fn(&mut Worker<'a>, &Share<'_>) -> Result<T, Halt> + Sync);

/// The stored states of all processes, and the workers of this one.
pub(super) struct States<'s, 'a> {
    shared: &'a Shared,
    bfs: &'s Bfs,
    scale: &'s Scale,
    workers: &'s mut [Worker<'a>],
}

/// The states that one thread gets in a scan.
pub(super) struct Share<'s> {
    shared: &'s Shared,
    scan: &'s Scan<'s>,
    /// The memory of this thread's depth-first searches.
    pub room: Room,
}

impl Share<'_> {
    /// Whether a state passes a test, which gets the packed state and its level. If one does, the
    /// other threads stop, too.
    pub fn any(
        &self,
        mut test: impl FnMut(&[u8], usize) -> Result<bool, Halt>,
    ) -> Result<bool, Halt> {
        while let Some((level, packed_states)) = self.scan.claim() {
            self.shared.within_budget(0)?;
            for packed in self.shared.layout.each(&packed_states) {
                if test(packed, level)? {
                    self.scan.end_before(0);
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// Visits each state.
    pub fn each(&self, mut visit: impl FnMut(&[u8])) -> Result<(), Halt> {
        let visited = self.any(|packed, _| {
            visit(packed);
            Ok(false)
        });
        visited.map(drop)
    }

    /// The first level in which a state passes a test. No thread goes beyond that level.
    pub fn first(
        &self,
        mut test: impl FnMut(&[u8]) -> Result<bool, Halt>,
    ) -> Result<Option<Passing>, Halt> {
        let mut first: Option<Passing> = None;
        self.any(|packed, level| {
            if test(packed)? {
                self.scan.end_before(level + 1);
                first.get_or_insert_with(|| (level, HashSet::new())).1.insert(packed.to_vec());
            }
            Ok(false)
        })?;
        Ok(first)
    }
}

impl<'a> Search<'a> {
    pub(super) fn states(&mut self) -> States<'_, 'a> {
        let (bfs, workers) = (&self.bfs, &mut self.workers[..]);
        States { shared: self.shared, bfs, scale: self.peers.scale, workers }
    }
}

impl<'a> States<'_, 'a> {
    /// Whether `work` returns true on any thread of any process.
    pub fn any(&mut self, work: Work<'_, 'a, bool>) -> Result<bool, Stop> {
        let own = self.own_results(0..self.bfs.depth(), work);
        self.in_any_process(own.map(|results| results.contains(&true)))
    }

    /// The result of `work` on each thread of this process.
    pub fn each<T: Send>(&mut self, work: Work<'_, 'a, T>) -> Result<Vec<T>, Stop> {
        self.each_in(0..self.bfs.depth(), work)
    }

    /// The result of `work` for the states of some levels, on each thread of this process.
    pub fn each_in<T: Send>(
        &mut self,
        levels: std::ops::Range<usize>,
        work: Work<'_, 'a, T>,
    ) -> Result<Vec<T>, Stop> {
        let own = self.own_results(levels, work);
        self.in_any_process(own.as_ref().map(|_| false).map_err(Stop::clone))?;
        own
    }

    /// The first level that `work` finds in any process, and this process's states there.
    pub fn first(&mut self, work: Work<'_, 'a, Option<Passing>>) -> Result<Option<Passing>, Stop> {
        let own = Vec::from_iter(self.each(work)?.into_iter().flatten());
        let levels = self.scale.all(own.iter().map(|(level, _)| *level).min());
        Ok(levels.into_iter().flatten().min().map(|first| {
            let passing = own.into_iter().filter(|(level, _)| *level == first);
            (first, passing.flat_map(|(_, states)| states).collect())
        }))
    }

    /// If the searches of several threads grow too large, each repeats much of the others' work.
    /// Then one thread starts again.
    fn own_results<T: Send>(
        &mut self,
        levels: std::ops::Range<usize>,
        work: Work<'_, 'a, T>,
    ) -> Result<Vec<T>, Stop> {
        let (shared, mut threads_max) = (self.shared, self.workers.len());
        loop {
            let scan = self.bfs.scan(levels.clone());
            let workers = scan.workers(&mut self.workers[..threads_max]);
            let room = Room::of_one_thread(workers.len(), self.bfs.store.states());
            let share = Share { shared, scan: &scan, room };
            let results = on_threads(workers, |_, worker| {
                worker.refresh();
                work(worker, &share).inspect_err(|_| scan.end_before(0))
            });
            match results.into_iter().collect() {
                Err(Halt::NoRoom) => threads_max = 1,
                Err(Halt::Stopped(stop)) => return Err(stop),
                // States that could not be read from the disk were not tested.
                Ok(all) => return self.bfs.store.failure().map(Stop::Io).map_or(Ok(all), Err),
            }
        }
    }

    /// Combines the answers of all processes. The first error counts before any answer.
    fn in_any_process(&self, own: Result<bool, Stop>) -> Result<bool, Stop> {
        self.scale.all(own).into_iter().try_fold(false, |any, answer| Ok(any | answer?))
    }
}
