//! Runs the seeds of one test, and counts those that fail.

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::PathBuf;
use std::time::Instant;

use seedbed_programs::harness::verdict::Verdict;
use seedbed_support::in_order::in_order;
use seedbed_support::interrupt::interrupted;
use seedbed_support::progress::Progress;

use crate::host_files;
use crate::options::SEEDS;
use crate::simulation::run::Plan;
use crate::simulation::{Simulation, Trace};

/// The seeds that run whatever the time.
const SEEDS_MIN: u64 = 2;
/// The seeds that run whatever the time, as long as none has preempted a thread.
const VACUOUS_SEEDS_MAX: u64 = 20;

/// How seeds are run.
#[derive(Clone, Copy)]
pub struct Pace<'a> {
    /// The number of runs at a time, which grows as the last other tests end.
    pub jobs: &'a (dyn Fn() -> usize + Sync),
    /// When no further seed is started.
    pub deadline: Option<Instant>,
    /// What is told of each seed that has run.
    pub count_seed: &'a (dyn Fn() + Sync),
}

/// What the seeds of a test have shown.
#[derive(Default)]
pub struct Tally {
    pub passes: u64,
    pub first_failure: Option<Trace>,
    failed_plans: Vec<Plan>,
    /// When the first failure was found.
    pub found: Option<Instant>,
    /// Why the last seed has no verdict, if it has none.
    pub gap: Option<String>,
    /// The plan of that seed, if its run was given up.
    pub given_up: Option<Plan>,
    /// Whether a run has exited with 0 without running the test to its end.
    pub lacks_evidence: bool,
    /// The number of preemptions that have happened.
    pub preemptions: usize,
    /// The files that runs have written outside their private folders.
    pub outside_writes: BTreeSet<PathBuf>,
    /// The files that runs have written in the user's folders, where a native run writes them too.
    pub writes: BTreeSet<PathBuf>,
}

impl Tally {
    pub fn seeds(&self) -> u64 {
        self.passes + self.failures()
    }

    pub fn failures(&self) -> u64 {
        self.failed_plans.len() as u64
    }

    /// Whether all seeds have passed without a preemption, although the test has threads.
    pub fn is_vacuous(&self, simulation: &Simulation) -> bool {
        self.preemptions == 0
            && self.failed_plans.is_empty()
            && simulation.has_threads(&simulation.baseline.run)
    }

    /// Runs `seeds`, up to one without a verdict. After a failure, only so many run as the share of
    /// failures needs. The result does not depend on the number of jobs. Returns the other seeds.
    pub fn run(
        &mut self,
        simulation: &Simulation,
        seeds: Range<u64>,
        pace: Pace<'_>,
    ) -> Range<u64> {
        let goes_on = |tally: &Tally| {
            let seeds_min =
                if tally.is_vacuous(simulation) { VACUOUS_SEEDS_MAX } else { SEEDS_MIN };
            tally.gap.is_none()
                && (tally.failures() == 0 || tally.seeds() < SEEDS.end)
                && (tally.seeds() < seeds_min
                    || pace.deadline.is_none_or(|end| host_files::now() < end))
        };
        // A pool runs ahead of its results, and a further seed may take long.
        let mut seeds = seeds;
        while !seeds.is_empty() && goes_on(self) && !interrupted() {
            let jobs = (pace.jobs)();
            let batch = if jobs == 1 { 1 } else { self.seeds().max(jobs as u64) };
            let count = batch.min(seeds.end - seeds.start);
            let first = seeds.start;
            let run = |index| simulation.run_seed(first + index as u64);
            in_order(jobs, count as usize, &Progress::hidden(), run, |result| {
                (pace.count_seed)();
                seeds.start += 1;
                match result {
                    Ok(trace) => self.add(trace),
                    Err(reason) => self.gap = Some(reason),
                }
                goes_on(self)
            });
        }
        seeds
    }

    /// Runs the plans that have failed again, and counts their new verdicts instead.
    pub fn repeat_failures(&mut self, simulation: &Simulation) -> Result<(), String> {
        (self.first_failure, self.found) = (None, None);
        for plan in std::mem::take(&mut self.failed_plans) {
            self.add(Trace::record(simulation, &(), &plan)?);
        }
        Ok(())
    }

    pub fn add(&mut self, mut trace: Trace) {
        self.outside_writes.append(&mut trace.outside_writes);
        self.writes.append(&mut trace.run.writes);
        self.preemptions += trace.run.preemptions.len();
        self.lacks_evidence |= trace.run.lacks_evidence;
        match &trace.verdict {
            Verdict::Holds => self.passes += 1,
            Verdict::Violated(_) => {
                self.failed_plans.push(trace.plan.clone());
                self.first_failure.get_or_insert(trace);
                self.found.get_or_insert_with(Instant::now);
            }
            Verdict::Incomplete { reason } | Verdict::Vacuous { reason, .. } => {
                self.gap = Some(format!("{}: {reason}", trace.from));
                self.given_up = trace.run.is_given_up.then_some(trace.plan);
            }
        }
    }
}
