//! The counts of a range of seeds. The totals of adjacent ranges add up, as those of shards do.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{AddAssign, Range};

use seedbed_supervisor::disk::Uncovered;
use seedbed_support::plural::counted;
use serde::{Deserialize, Serialize};

use super::points::Reached;
use super::settings::{Nemesis, name_of};
use super::time::Time;
use super::verdict::{Outcome, Skip, Verdict};

/// The most paths that the note on writes outside the nodes' folders lists.
const OUTSIDE_WRITES_MAX: usize = 8;

/// Adds `more` to `sum` without overflow: the numbers in the file of a shard may be anything.
pub fn add(sum: &mut u64, more: u64) {
    *sum = sum.saturating_add(more);
}

/// The number of calls with each outcome, under Jepsen's names: `info` is an unknown outcome.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub struct Outcomes {
    pub ok: u64,
    pub fail: u64,
    pub info: u64,
}

/// The runs that are vacuous for one kind of reason.
#[derive(Serialize, Deserialize)]
pub struct Skipped {
    /// The number of vacuous runs of this kind.
    pub runs: u64,
    /// The seed of the first vacuous run of this kind.
    pub seed: u64,
    /// Why the first run of this kind is vacuous.
    pub reason: String,
}

/// What the runs of some consecutive seeds have shown. `S` has the counts that only one kind of
/// test has.
#[derive(Default, Serialize, Deserialize)]
pub struct Totals<S> {
    /// The seeds that have run.
    pub seeds: Range<u64>,
    /// The first verdict that decides the test, if there is one: a violation, or *incomplete*.
    pub ending: Option<Verdict>,
    /// The number of runs that hold or are violated.
    pub evaluated: u64,
    /// The vacuous runs, by the kind of their reason.
    pub skips: BTreeMap<Skip, Skipped>,
    /// The outcomes of the calls, by their operation.
    pub calls: BTreeMap<String, Outcomes>,
    /// The faults that have hit something in the evaluated runs, by the name of their kind.
    pub faults: BTreeMap<String, u64>,
    /// The crash points that the evaluated runs have reached.
    #[serde(default, skip_serializing_if = "Reached::is_empty")]
    pub points: Reached,
    /// The ways in which nodes have written that no power loss can undo.
    pub uncovered: BTreeSet<Uncovered>,
    /// The number of runs whose disks write sectors back in any order. Those of an older shard
    /// don't.
    #[serde(default)]
    pub runs_with_writeback: u64,
    /// The first paths outside the nodes' folders that runs have written. There is one more than
    /// `OUTSIDE_WRITES_MAX` if there are further ones.
    #[serde(default)]
    pub outside_writes: BTreeSet<String>,
    /// The lines that show how two runs of the last seed differ, if they do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub difference: Option<Vec<String>>,
    /// The seeds that have run, if they were given as a list. Only the end of `seeds` is then used.
    #[serde(skip)]
    pub listed_seeds: Option<Vec<u64>>,
    /// The simulated time of all runs.
    pub microseconds: Time,
    /// The sum of the digests of the runs.
    pub digest: u64,
    #[serde(flatten)]
    pub statistics: S,
}

impl<S: Default + AddAssign> Totals<S> {
    /// The totals of one run, with nothing counted yet but its verdict.
    pub fn of_verdict(seed: u64, verdict: &Verdict) -> Totals<S> {
        let mut totals =
            Totals { seeds: seed..seed + 1, runs_with_writeback: 1, ..Totals::default() };
        match verdict {
            Verdict::Holds => totals.evaluated = 1,
            Verdict::Violated(_) => {
                totals.evaluated = 1;
                totals.ending = Some(verdict.clone());
            }
            Verdict::Vacuous { kind, reason } => {
                totals.skips.insert(*kind, Skipped { runs: 1, seed, reason: reason.clone() });
            }
            Verdict::Incomplete { .. } => totals.ending = Some(verdict.clone()),
        }
        totals
    }

    pub fn count_call(&mut self, operation: &str, outcome: Outcome) {
        let outcomes = self.calls.entry(operation.to_owned()).or_default();
        match outcome {
            Outcome::Ok => outcomes.ok += 1,
            Outcome::Failed => outcomes.fail += 1,
            Outcome::Unknown => outcomes.info += 1,
        }
    }

    /// Counts a fault that has hit something, in the totals of one run. A run without a verdict
    /// counts no faults.
    pub fn count_fault(&mut self, kind: Nemesis) {
        if self.evaluated > 0 {
            *self.faults.entry(name_of(&kind)).or_default() += 1;
        }
    }

    /// Counts the crash points of one run, if it has a verdict.
    pub fn count_points(&mut self, points: &Reached) {
        if self.evaluated > 0 {
            self.points.add(points.clone());
        }
    }

    /// Whether a fault of this kind has hit something in a run with a verdict.
    pub fn has_tested(&self, kind: Nemesis) -> bool {
        self.faults.contains_key(&name_of(&kind))
    }

    /// Adds the totals of the seeds that follow.
    pub fn add(&mut self, next: Totals<S>) {
        self.seeds.end = next.seeds.end;
        self.ending = self.ending.take().or(next.ending);
        self.difference = next.difference;
        self.listed_seeds.iter_mut().for_each(|seeds| seeds.extend(next.seeds.clone()));
        self.add_outside_writes(next.outside_writes);
        for (kind, skipped) in next.skips {
            let runs = skipped.runs;
            self.skips.entry(kind).and_modify(|sum| add(&mut sum.runs, runs)).or_insert(skipped);
        }
        for (operation, Outcomes { ok, fail, info }) in next.calls {
            let sum = self.calls.entry(operation).or_default();
            add(&mut sum.ok, ok);
            add(&mut sum.fail, fail);
            add(&mut sum.info, info);
        }
        for (kind, count) in next.faults {
            add(self.faults.entry(kind).or_default(), count);
        }
        next.uncovered.into_iter().for_each(|way| way.add_to(&mut self.uncovered));
        self.points.add(next.points);
        add(&mut self.runs_with_writeback, next.runs_with_writeback);
        add(&mut self.evaluated, next.evaluated);
        add(&mut self.microseconds, next.microseconds);
        self.digest = self.digest.wrapping_add(next.digest);
        self.statistics += next.statistics;
    }

    pub fn add_outside_writes(&mut self, paths: impl IntoIterator<Item = String>) {
        self.outside_writes.extend(paths);
        while self.outside_writes.len() > OUTSIDE_WRITES_MAX + 1 {
            self.outside_writes.pop_last();
        }
    }

    /// The note that names what nodes have written outside their folders, if they have.
    pub fn note_on_outside_writes(&self) -> Option<String> {
        let paths = self.outside_writes.iter().take(OUTSIDE_WRITES_MAX).map(String::as_str);
        let mut paths = Vec::from_iter(paths);
        if self.outside_writes.len() > OUTSIDE_WRITES_MAX {
            paths.push("and more");
        }
        let paths = paths.join(", ");
        (!paths.is_empty()).then(|| {
            format!("all nodes and runs share what is written outside the nodes' folders: {paths}")
        })
    }

    /// The note on shards that have run with an older model of the disk, if some have.
    pub fn note_on_stale_disks(&self) -> Option<String> {
        let stale = self.runs().saturating_sub(self.runs_with_writeback);
        let runs = counted(stale, "run");
        (stale > 0).then(|| format!("{runs} had an older disk, which loses less: run those again"))
    }

    pub fn runs(&self) -> u64 {
        match &self.listed_seeds {
            Some(seeds) => seeds.len() as u64,
            None => self.seeds.end.saturating_sub(self.seeds.start),
        }
    }

    /// The number of vacuous runs.
    pub fn skipped(&self) -> u64 {
        self.skips.values().map(|skipped| skipped.runs).fold(0, u64::saturating_add)
    }

    /// One note for each kind of vacuous run.
    pub fn notes_on_skips(&self) -> impl Iterator<Item = String> {
        self.skips.values().map(|Skipped { runs, seed, reason }| {
            format!("no verdict for {}, first for seed {seed}: {reason}", counted(*runs, "run"))
        })
    }

    /// The notes on what a pass does not show about files. `is_all_synced` says that there were
    /// power losses, and that none has found anything to undo.
    pub fn notes_on_disks(&self, is_all_synced: bool) -> Vec<String> {
        let only_crashes = "no power loss has found anything unsynced, so each was only a crash";
        let ways = self.uncovered.iter().map(|way| format!("no power loss undoes {way}"));
        let mut notes = Vec::from_iter(ways);
        if is_all_synced {
            notes.push(only_crashes.to_owned());
        }
        notes
    }
}
