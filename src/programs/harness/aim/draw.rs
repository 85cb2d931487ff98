//! How the run of a seed chooses the points of its aimed faults. It counts visits only within the
//! run, so a seed does not depend on any other.
//!
//! - **In the first boot**, one node may be hit. Each 32 consecutive seeds try its first 32 points.
//! - **In a recovery**, a node is hit at any of its points, after every third restart. The
//!   calls that open or read a file are counted apart, so that they take no crashes from others.
//! - **During the load**, faults become available at even intervals. A point that the run has
//!   seldom visited, and has not hit yet, is the most likely to take one. Besides, the seeds
//!   take turns at the rarer kinds of call, and give one such call a disk error.

use seedbed_supervisor::point::{CallKind, DiskError};
use seedbed_support::small::SmallMap;

use super::scope::Scope;
use super::{Effect, SHORT_OUTAGE};
use crate::harness::nemesis;
use crate::harness::period::Period;
use crate::harness::points::Stage;
use crate::harness::random::Random;
use crate::harness::settings::{Nemesis, Settings};
use crate::harness::time::{self, Time};

/// The number of consecutive seeds that each hit another point of the first boot.
const BOOT_POINTS: u64 = 32;
/// On average, a fault is aimed at the recovery after one in `RECOVERY_ONE_IN` restarts.
const RECOVERY_ONE_IN: u64 = 3;
/// A point that is new in a run takes an available fault once in so many visits. Each seed draws
/// one of these numbers. A large one lets a fault get deep into a sequence of new points.
const NEW_POINT_ONE_IN: [u64; 3] = [2, 4, 10];
/// The number of visits after which the chance of a point falls with each further one.
const NEW_VISITS: u64 = 3;
/// The factor by which the chance of a point falls when it has been hit.
const HIT_FACTOR: u64 = 16;
/// The fewest faults that become available during the load, in even and in odd seeds.
const FAULTS_MIN: [u64; 2] = [2, 6];
/// One in `LARGE_ONE_IN` faults lasts as long as a random one, and one in so many hits as many
/// nodes.
const LARGE_ONE_IN: u64 = 4;

/// The kinds of call that can fail, and that are rare among writes and syncs.
const RARE_CALLS: [CallKind; 4] =
    [CallKind::Create, CallKind::Rename, CallKind::Open, CallKind::Read];

/// A node's visit to a point.
pub(super) struct Visit {
    pub node: usize,
    pub stage: Stage,
    pub call: CallKind,
    /// The time since the beginning of the load, if that has begun.
    pub time: Option<Time>,
    /// The number of the node's earlier visits to the point.
    pub earlier: u64,
    /// Whether a fault has hit the point in this run.
    pub is_hit: bool,
    /// The kinds of fault that can strike now.
    pub kinds: Vec<Nemesis>,
}

/// The fault that is to strike at a visit.
pub(super) struct Choice {
    pub effect: Effect,
    pub length: Time,
    /// The further nodes that the fault hits.
    pub others: Vec<usize>,
}

/// The progress of a node's boot or recovery, in points.
#[derive(Default)]
struct Start {
    /// The number of points that have counted so far.
    counted: u64,
    /// The number of counted points after which a fault strikes, if one does.
    target: Option<u64>,
}

impl Start {
    /// Whether the fault of this start strikes at `visit`, which has been counted.
    fn takes_fault(&mut self, visit: &Visit) -> bool {
        self.target.take_if(|target| *target < self.counted && !visit.kinds.is_empty()).is_some()
    }
}

/// The state by which a run draws the disk errors at the reads of recoveries.
struct Reads {
    random: Random,
    /// The latest recovery of each node.
    recoveries: SmallMap<usize, Start>,
    /// The most reads that any recovery has counted.
    longest: u64,
    /// The number of disk errors that may still strike.
    left: u64,
}

impl Reads {
    fn note_restart(&mut self, node: usize) {
        let is_hit = self.random.one_in(RECOVERY_ONE_IN);
        // Before the first recovery, nothing tells how much a recovery reads.
        let bound = self.longest.max(1 << self.random.below(BOOT_POINTS.ilog2().into()));
        let target = self.random.below(bound);
        self.recoveries.insert(node, Start { counted: 0, target: is_hit.then_some(target) });
    }

    fn is_due(&mut self, visit: &Visit) -> bool {
        let start = self.recoveries.entry(visit.node).or_default();
        start.counted += 1;
        self.longest = self.longest.max(start.counted);
        let is_due = self.left > 0 && start.takes_fault(visit);
        self.left -= u64::from(is_due);
        is_due
    }
}

/// The state by which a run draws its aimed faults.
pub(super) struct Draw {
    random: Random,
    /// The part of the load in which no fault becomes available.
    inserted: Period,
    /// The latest boot or recovery of each node.
    starts: SmallMap<usize, Start>,
    /// The most points that any boot or recovery has counted.
    longest_start: u64,
    /// The number of faults that become available during the load.
    faults: u64,
    /// The time by which those become available earlier, times their number. In most seeds the
    /// first calls of the load have no fault, so that later ones are reached.
    head_start: Time,
    /// The number of the available faults that have struck.
    used: u64,
    /// The number of faults that may still strike in a recovery.
    recoveries_left: u64,
    new_point_one_in: u64,
    reads: Reads,
    /// The time of the load from which a call of the seed's rare kind fails, until one has.
    rare_error_from: Option<Time>,
}

/// The number of the point of the first boot at which the fault of `seed` strikes. Any few
/// consecutive seeds are spread evenly, and now and then 32 of them go on to later points.
fn target_in_boot(seed: u64) -> u64 {
    let spread = seed.reverse_bits() >> (u64::BITS - BOOT_POINTS.ilog2());
    let round = u64::from((seed / BOOT_POINTS).trailing_ones());
    round * BOOT_POINTS + (BOOT_POINTS - 1 - spread)
}

impl Draw {
    pub fn new(scope: &Scope, inserted: &Period) -> Draw {
        let duration = inserted.moved(scope.duration);
        let mut random = Random::new(scope.seed, "points");
        let booting = scope.nodes.get(random.index(scope.nodes.len()));
        let boot = || Start { counted: 0, target: Some(target_in_boot(scope.seed)) };
        let kinds = scope.later_kinds.iter().filter(|kind| super::KINDS.contains(kind));
        // The random faults of one kind come once in two intervals.
        let usual = kinds.count() as u64 * duration
            / (2 * time::from_seconds(scope.settings.nemesis_interval));
        let parity = scope.seed % 2;
        let faults = FAULTS_MIN[parity as usize].max(usual * (1 + parity) / 2);
        Draw {
            starts: booting.map(|node| (*node, boot())).into_iter().collect(),
            longest_start: 0,
            faults,
            inserted: inserted.clone(),
            head_start: random.below(duration + duration / 4 + 1),
            used: 0,
            recoveries_left: faults / 2,
            rare_error_from: Some(Random::new(scope.seed, "rare call").below(duration / 2 + 1)),
            reads: Reads {
                random: Random::new(scope.seed, "reads"),
                recoveries: SmallMap::new(),
                longest: 0,
                left: faults / 2,
            },
            new_point_one_in: NEW_POINT_ONE_IN[random.index(NEW_POINT_ONE_IN.len())],
            random,
        }
    }

    pub fn note_restart(&mut self, node: usize) {
        let is_hit = self.random.one_in(RECOVERY_ONE_IN);
        // A recovery may be longer than any start so far.
        let target = self.random.below(self.longest_start + self.longest_start / 4 + 1);
        let target = if is_hit { Some(target) } else { None };
        self.starts.insert(node, Start { counted: 0, target });
        self.reads.note_restart(node);
    }

    /// Whether a fault is due at a `visit` in a boot or a recovery. A point that is repeated counts
    /// ever less often.
    fn is_due_in_start(&mut self, visit: &Visit) -> bool {
        let start = self.starts.entry(visit.node).or_default();
        let counts = visit.stage == Stage::Recovery && start.counted < BOOT_POINTS
            || self.random.one_in(visit.earlier + 1);
        start.counted += u64::from(counts);
        self.longest_start = self.longest_start.max(start.counted);
        let is_allowed = visit.stage == Stage::FirstBoot || self.recoveries_left > 0;
        let is_due = is_allowed && start.takes_fault(visit);
        self.recoveries_left -= u64::from(is_due && visit.stage == Stage::Recovery);
        is_due
    }

    fn is_due_in_load(&mut self, scope: &Scope, visit: &Visit) -> bool {
        let duration = self.inserted.moved(scope.duration).max(1);
        let available_at =
            |time| (self.inserted.moved(time) * self.faults + self.head_start) / duration;
        let available = visit.time.map_or(0, available_at);
        let odds = self.new_point_one_in
            * (visit.earlier + 1).max(NEW_VISITS)
            * if visit.is_hit { HIT_FACTOR } else { 1 };
        let is_due = self.used < available
            && !visit.kinds.is_empty()
            && self.random.below(odds) < NEW_VISITS;
        self.used += u64::from(is_due);
        is_due
    }

    /// The nodes that crash or lose power together with `node`.
    fn companions(&mut self, scope: &Scope, node: usize) -> Vec<usize> {
        let settings = Settings { node_count: scope.nodes.len(), ..scope.settings.clone() };
        if settings.nemesis_targets.is_empty() && !self.random.one_in(LARGE_ONE_IN) {
            return Vec::new();
        }
        let size = nemesis::number_of_targets(&settings, &mut self.random);
        let mut others = Vec::from_iter(scope.nodes.iter().copied().filter(|other| *other != node));
        while others.len() >= size {
            others.remove(self.random.index(others.len()));
        }
        others
    }

    /// Whether `visit` gets the disk error at the seed's rare kind of call.
    fn is_due_at_rare_call(&mut self, scope: &Scope, visit: &Visit) -> bool {
        // The seeds without restarts are eight apart, and take turns among themselves.
        let turn = scope.seed % 4 + if scope.restarts_survivors { 0 } else { scope.seed / 8 };
        visit.stage == Stage::Running
            && visit.call == RARE_CALLS[(turn % 4) as usize]
            && visit.kinds.contains(&Nemesis::DiskError)
            && self.rare_error_from.take_if(|from| Some(*from) <= visit.time).is_some()
    }

    fn disk_error(&mut self, scope: &Scope, visit: &Visit, may_last: bool) -> Effect {
        let is_eio = self.random.one_in(2) || visit.call.only_reads();
        Effect::DiskError {
            error: if is_eio { DiskError::Eio } else { DiskError::Enospc },
            is_lasting: may_last && self.random.one_in(2),
            has_no_restart: scope.surviving_nodes.contains(&visit.node)
                && (!scope.restarts_survivors || self.random.one_in(2)),
        }
    }

    /// The fault that strikes at `visit`, if any does.
    pub fn choose(&mut self, scope: &Scope, visit: &Visit) -> Option<Choice> {
        let interval = time::from_seconds(scope.settings.nemesis_interval);
        let short = SHORT_OUTAGE.min(interval);
        if self.is_due_at_rare_call(scope, visit) {
            // The restart comes soon, since a later call might store what this one has lost.
            let effect = self.disk_error(scope, visit, false);
            return Some(Choice { effect, length: short, others: Vec::new() });
        }
        let is_due = match visit.stage {
            Stage::Recovery if visit.call.only_reads() => self.reads.is_due(visit),
            Stage::FirstBoot | Stage::Recovery => self.is_due_in_start(visit),
            Stage::Running => self.is_due_in_load(scope, visit),
        };
        if !is_due {
            return None;
        }
        let long = 1 + self.random.below(2 * interval);
        let effect = match visit.kinds[self.random.index(visit.kinds.len())] {
            Nemesis::Crash => Effect::Crash,
            Nemesis::PowerLoss => Effect::PowerLoss,
            _ => {
                let effect = self.disk_error(scope, visit, true);
                return Some(Choice { effect, length: long.max(short), others: Vec::new() });
            }
        };
        if visit.stage != Stage::Running || visit.time.is_none() {
            return Some(Choice { effect, length: short, others: Vec::new() });
        }
        let is_long = scope.nodes.len() > 1 && self.random.one_in(LARGE_ONE_IN);
        let others = self.companions(scope, visit.node);
        Some(Choice { effect, length: if is_long { long } else { short }, others })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn consecutive_seeds_try_each_point_of_a_boot() {
        let targets = |seeds: std::ops::Range<u64>| BTreeSet::from_iter(seeds.map(target_in_boot));
        assert_eq!(targets(0..4), [7, 15, 23, 31].into());
        assert_eq!(targets(0..32), (0..32).collect());
        assert_eq!(targets(0..256), (0..128).collect());
    }
}
