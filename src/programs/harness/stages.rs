//! The stages in which a test is covered whose run has only one schedule, such as a single closure.
//! Only a test with many seeds pays for the coverage of many schedules.
//!
//! The runs of the later stages have preemptions themselves. So they also find code that runs only
//! under contention, or only if a woken thread runs first. A seed's stage depends only on its
//! number, so a seed has the same run alone as within a range.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::OnceLock;

use seedbed_supervisor::local::Coverage;
use seedbed_supervisor::{Preemption, Site};
use seedbed_support::small::by_insertion;

use super::preemptions::{PlannedPreemption, PreemptionPoints};

/// The number of stages.
pub const STAGES: usize = 4;
/// The most stops of the coverage of one program.
pub const STOPS_MAX: u32 = 400_000;
/// The number of stops after which a stage makes no further run.
const STAGE_STOPS: u32 = 60_000;

/// One in `WAKE_UP_PERIOD` runs of the later stages has only one preemption, after a wake-up. Under
/// further ones, the woken thread seldom gets ahead of the one that has woken it.
const WAKE_UP_PERIOD: u64 = 3;

/// A stage of the coverage.
struct Stage {
    /// The seeds whose runs are covered, with preemptions at the points of the stage before.
    covered: Range<u64>,
    /// The first seed that draws from this stage.
    first_seed: u64,
}

static ALL_STAGES: [Stage; STAGES] = [
    Stage { covered: 0..3, first_seed: 0 },
    Stage { covered: 3..18, first_seed: 20 },
    Stage { covered: 18..42, first_seed: 50 },
    Stage { covered: 42..78, first_seed: 130 },
];

/// The number of the stage from which `seed` draws its preemptions.
pub fn of_seed(seed: u64) -> usize {
    ALL_STAGES.partition_point(|stage| stage.first_seed <= seed) - 1
}

/// The most coverage runs of `stage`.
pub fn runs_of(stage: usize) -> u32 {
    ALL_STAGES[stage].covered.clone().count() as u32
}

/// The only preemption of the coverage run of `seed`, if that run is to have just one.
pub fn only_preemption(points: &PreemptionPoints, seed: u64) -> Option<Preemption> {
    if !seed.is_multiple_of(WAKE_UP_PERIOD) {
        return None;
    }
    let turn = seed / WAKE_UP_PERIOD;
    points.after_wake_up(turn as usize)
}

/// What the coverage runs up to one stage have found. `P` is the type of their plans.
pub struct Covered<P> {
    /// The preemption points of each program, by a number that the kind of test gives it.
    pub points: BTreeMap<usize, PreemptionPoints>,
    /// The plans of this stage's runs that have failed.
    pub failing: Vec<P>,
    /// Whether a limit has kept the runs from following all code.
    pub is_partial: bool,
    coverage: BTreeMap<usize, Coverage>,
    busy_loops: Vec<Site>,
}

/// A stage whose runs are being made. Each run extends it.
pub struct Covering<'a, P> {
    /// The stage before this one, at whose points the runs preempt threads.
    pub earlier: Option<&'a Covered<P>>,
    /// The coverage of each program.
    pub coverage: BTreeMap<usize, Coverage>,
    pub busy_loops: Vec<Site>,
    pub failing: Vec<P>,
    /// Whether a limit has ended a run of this stage or of an earlier one.
    pub is_cut: bool,
    /// What this stage's runs have cost, if the kind of test limits that.
    pub work: u64,
}

/// Makes the coverage run of a seed, and returns whether its stage may have a further one.
type Run<'a, P> = &'a dyn Fn(&mut Covering<'_, P>, u64) -> Result<bool, String>;

/// How a kind of test makes its coverage runs.
pub struct Runs<'a, P> {
    /// The empty coverage of each program.
    pub empty: &'a dyn Fn() -> BTreeMap<usize, Coverage>,
    /// The busy loops that are known before the first run.
    pub busy_loops: &'a [Site],
    pub run: Run<'a, P>,
}

/// What each stage of a test's coverage has found, once a seed has needed it.
pub struct Stages<P>([OnceLock<Result<Covered<P>, String>>; STAGES]);

impl<P> Default for Stages<P> {
    fn default() -> Stages<P> {
        Stages(Default::default())
    }
}

fn stops(coverage: &BTreeMap<usize, Coverage>) -> u32 {
    coverage.values().map(Coverage::stops).sum()
}

impl<P> Stages<P> {
    /// What the runs up to `stage` have found. The first call makes these runs.
    pub fn up_to(&self, stage: usize, runs: &Runs<'_, P>) -> Result<&Covered<P>, String> {
        Ok(self.0[stage].get_or_init(|| self.cover(stage, runs)).as_ref()?)
    }

    /// The stages up to `last` whose runs have been made.
    pub fn finished(&self, last: usize) -> impl Iterator<Item = &Covered<P>> {
        self.0[..=last].iter().filter_map(OnceLock::get).flatten()
    }

    fn cover(&self, stage: usize, runs: &Runs<'_, P>) -> Result<Covered<P>, String> {
        let earlier = stage.checked_sub(1).map(|it| self.up_to(it, runs)).transpose()?;
        let mut covering = Covering {
            earlier,
            coverage: earlier.map_or_else(runs.empty, |it| it.coverage.clone()),
            busy_loops: earlier.map_or(runs.busy_loops, |it| &it.busy_loops).to_vec(),
            failing: Vec::new(),
            is_cut: earlier.is_some_and(|it| it.is_partial),
            work: 0,
        };
        let stops_max = stops(&covering.coverage) + STAGE_STOPS;
        for seed in ALL_STAGES[stage].covered.clone() {
            if !(runs.run)(&mut covering, seed)? || stops(&covering.coverage) > stops_max {
                break;
            }
        }
        let Covering { coverage, busy_loops, failing, is_cut, .. } = covering;
        let points = coverage.iter().map(|(key, it)| (*key, PreemptionPoints::of(it, &busy_loops)));
        let is_partial = is_cut || coverage.values().any(Coverage::is_exhausted);
        Ok(Covered { points: by_insertion(points), failing, is_partial, coverage, busy_loops })
    }
}

/// The first of the stages up to `last` that has all points of these `preemptions`, or else the
/// last. `covered` gives a stage, and `program_of` the number of a node's program.
pub fn first_with_points<'a, P>(
    preemptions: &[PlannedPreemption],
    last: usize,
    covered: &dyn Fn(usize) -> Result<&'a Covered<P>, String>,
    program_of: &dyn Fn(usize) -> usize,
) -> Result<&'a Covered<P>, String> {
    for stage in 0..last {
        let covered = covered(stage)?;
        let is_lost = |planned: &PlannedPreemption| {
            let points = covered.points.get(&program_of(planned.node));
            points.zip(planned.preemption.site.as_ref()).is_some_and(|(all, it)| !all.contains(it))
        };
        if !preemptions.iter().any(is_lost) {
            return Ok(covered);
        }
    }
    covered(last)
}
