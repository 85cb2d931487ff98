//! Finds out how often threads pass each preemption point, and at which points they use the same
//! memory.
//!
//! An atomic load or store is often an ordinary instruction. In optimised code it then shows only
//! by such a conflict: another thread later writes what it has read, or uses that memory
//! atomically.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use seedbed_support::small::by_insertion;

use crate::linux::callers::{Callers, Context};
use crate::preemption::{Preemption, Sample, Site, SyncPoint};

/// The most earlier accesses to one word that are compared with a new one.
const ACCESSES_MAX: usize = 32;
/// The most samples of one point, apart from passes that are later than any before.
const SAMPLES_MAX: usize = 24;
/// The most preemptions that a sample names as its causes.
const CAUSES_MAX: usize = 4;

/// How an instruction uses memory.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct Use {
    pub writes: bool,
    /// Whether the instruction is known to synchronise.
    pub is_synchronising: bool,
}

#[derive(Clone, Copy, PartialEq)]
struct Access {
    thread: usize,
    /// The index of the point in `Sharing::points`.
    point: usize,
    writes: bool,
}

/// What has happened in one process.
#[derive(Default)]
pub struct History {
    /// The recent accesses to memory, by the number of each aligned word of four bytes.
    accesses: BTreeMap<u64, Vec<Access>>,
    /// The number of the round that the other fields are about.
    round: u32,
    /// The number of passes of each site, by its index.
    passes: BTreeMap<usize, u32>,
    /// The last preemptions, the latest first.
    causes: Arc<[Preemption]>,
}

impl History {
    pub fn note_preemption(&mut self, preemption: &Preemption) {
        self.causes =
            [preemption].into_iter().chain(&*self.causes).take(CAUSES_MAX).cloned().collect();
    }
}

/// An instruction together with its callers.
#[derive(Clone, Default)]
struct Point {
    is_synchronising: bool,
    follows_wake_up: bool,
    callers: Callers,
    /// The index of its site. Points share one if they differ only in the lines of their callers.
    site: usize,
    samples: Vec<Sample>,
    /// The number of rounds with a pass.
    rounds: u32,
    passes_in_round: u32,
    /// The most passes in any round.
    passes: u32,
    /// The indices of the points at which another thread has made a conflicting access.
    conflicts: BTreeSet<usize>,
}

/// One pass of a thread through a preemption point.
pub(super) struct Pass {
    /// The number that [`Sharing::add_thread`] has given to the thread.
    pub thread: usize,
    pub address: u64,
    pub callers: Context,
    pub how: Use,
    pub follows_wake_up: bool,
    /// The address of the memory that the instruction uses, if it uses any.
    pub operand: Option<u64>,
}

/// What the observed passes of all processes have shown.
#[derive(Clone, Default)]
pub(super) struct Sharing {
    /// The index in `points` for each address of an instruction, and each list of return addresses.
    indices: BTreeMap<(u64, Vec<u64>), usize>,
    /// An index for each address of an instruction, and each list of callers.
    sites: BTreeMap<(u64, Callers), usize>,
    /// The number of the current round.
    round: u32,
    points: Vec<Point>,
    /// For each thread, the indices of the points that it has passed, in their order.
    paths: Vec<Vec<usize>>,
}

impl Sharing {
    /// Returns the number of a further thread.
    pub fn add_thread(&mut self) -> usize {
        self.paths.push(Vec::new());
        self.paths.len() - 1
    }

    pub fn begin_round(&mut self) {
        self.round += 1;
        self.points.iter_mut().for_each(|point| point.passes_in_round = 0);
    }

    /// Notes a pass in the process with `history`. Returns whether its point is new.
    pub fn note(&mut self, history: &mut History, pass: Pass) -> bool {
        let Pass {
            thread, address, callers, how: Use { writes, is_synchronising }, operand, ..
        } = pass;
        let index = *self.indices.entry((address, callers.addresses)).or_insert(self.points.len());
        let is_new = index == self.points.len();
        if is_new {
            let site = *self.sites.entry((address, callers.names.clone())).or_insert(index);
            self.points.push(Point {
                is_synchronising,
                callers: callers.names,
                site,
                ..Point::default()
            });
        }
        if std::mem::replace(&mut history.round, self.round) != self.round {
            (history.passes, history.causes) = Default::default();
        }
        let point = &mut self.points[index];
        point.rounds += u32::from(point.passes_in_round == 0);
        point.passes_in_round += 1;
        point.follows_wake_up |= pass.follows_wake_up;
        let skips = history.passes.entry(point.site).or_default();
        // Late passes are sampled ever more rarely, since each costs the stops of all earlier ones.
        let is_sampled = point.passes_in_round <= 8 || point.passes_in_round.is_power_of_two();
        if is_sampled && (point.samples.len() < SAMPLES_MAX || point.passes_in_round > point.passes)
        {
            point.samples.push(Sample { skips: *skips, causes: history.causes.clone() });
        }
        *skips += 1;
        point.passes = point.passes.max(point.passes_in_round);
        self.paths[thread].push(index);
        let Some(operand) = operand else { return is_new };
        let earlier = history.accesses.entry(operand / 4).or_default();
        for other in earlier.iter().filter(|it| it.thread != thread && (it.writes || writes)) {
            self.points[index].conflicts.insert(other.point);
            self.points[other.point].conflicts.insert(index);
        }
        let access = Access { thread, point: index, writes };
        if writes && !is_synchronising {
            // Most plain stores initialise memory, which another thread gets only afterwards.
            earlier.clear();
        } else if !earlier.contains(&access) {
            earlier.truncate(ACCESSES_MAX - 1);
            earlier.insert(0, access);
        }
        is_new
    }

    /// The points that synchronise or have a conflict. `site` describes an instruction.
    pub fn points(&self, site: &dyn Fn(u64) -> Site) -> Vec<SyncPoint> {
        let (mut kept, mut positions) = (Vec::new(), vec![None; self.points.len()]);
        for ((address, _), index) in &self.indices {
            let Point { is_synchronising, passes, rounds, ref conflicts, ref callers, .. } =
                self.points[*index];
            if is_synchronising || !conflicts.is_empty() {
                positions[*index] = Some(kept.len());
                let callers = callers.iter().map(|name| name.to_string()).collect();
                let (site, conflicts) = (Site { callers, ..site(*address) }, conflicts.clone());
                let (neighbours, samples) = (BTreeSet::new(), self.points[*index].samples.clone());
                kept.push(SyncPoint {
                    follows_wake_up: self.points[*index].follows_wake_up,
                    site,
                    is_synchronising,
                    passes,
                    rounds,
                    samples,
                    conflicts,
                    neighbours,
                });
            }
        }
        for point in &mut kept {
            point.conflicts =
                by_insertion(point.conflicts.iter().filter_map(|index| positions[*index]));
        }
        for path in &self.paths {
            let (mut last, mut last_with_conflict) = (None::<usize>, None);
            for position in path.iter().filter_map(|index| positions[*index]) {
                let has_conflict = !kept[position].conflicts.is_empty();
                let other = if has_conflict { last_with_conflict.replace(position) } else { None };
                for earlier in last.replace(position).into_iter().chain(other) {
                    kept[position].neighbours.insert(earlier);
                    kept[earlier].neighbours.insert(position);
                }
            }
        }
        kept
    }
}
