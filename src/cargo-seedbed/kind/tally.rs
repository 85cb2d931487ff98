//! What the seeds of one test have shown, and how many it needs.

use std::collections::BTreeSet;
use std::ops::AddAssign;
use std::path::PathBuf;
use std::time::Instant;

use seedbed_programs::harness::options::DEFAULT_SEEDS;
use seedbed_programs::harness::preemptions::SHORT_DELAY;
use seedbed_programs::harness::time::Time;
use seedbed_programs::harness::verdict::{Skip, Verdict};
use seedbed_supervisor::Preemption;
use serde::{Deserialize, Serialize};

use super::Trace;
use crate::case::Id;
use crate::simulation::plan::Plan;

/// The seeds that run whatever the time.
const SEEDS_MIN: u64 = 2;
/// The seeds that run whatever the time, as long as none has preempted a thread.
const VACUOUS_SEEDS_MAX: u64 = 20;

/// The test that a summary is about.
#[derive(Serialize, Deserialize)]
pub struct Subject {
    pub id: Id,
    /// Whether the test starts a thread or a process under seed 0.
    pub has_threads: bool,
}

#[derive(Default, Serialize, Deserialize)]
pub struct Tally {
    pub passes: u64,
    pub failures: u64,
    /// The passes and the failures of the seeds without a delay, a long preemption or a fault of
    /// the clock. Only these seeds are like a native run on an idle machine.
    plain_passes: u64,
    plain_failures: u64,
    /// When the first failure was found.
    #[serde(skip)]
    pub found: Option<Instant>,
    /// Why the last seed has no verdict, if it has none.
    pub gap: Option<String>,
    /// The plan of that seed, if its run was given up.
    #[serde(skip)]
    pub given_up: Option<Plan>,
    /// Whether a run has exited with 0 without running the test to its end.
    lacks_evidence: bool,
    /// The number of seeds that have run fewer tests at a time, for lack of memory.
    pub with_fewer_threads: u64,
    /// The number of preemptions that have happened.
    pub preemptions: usize,
    /// The number of delays that have happened.
    pub delays: usize,
    /// The files that runs have written outside their private folders.
    pub outside_writes: BTreeSet<PathBuf>,
    /// The files that runs have written in the user's folders, where a native run writes them too.
    pub writes: BTreeSet<PathBuf>,
}

/// The verdict on a test of which a `run`, such as a `native run`, has not got to the end.
pub fn without_passed_test(run: &str) -> Verdict {
    let reason = format!(
        "a {run} exits with 0, but libtest reports no passed test: the process has exited early, \
         has run no test, or has redirected its output"
    );
    Verdict::vacuous(Skip::TestDoesNotEnd, reason)
}

impl Tally {
    /// The tally of one run.
    pub fn of(trace: &Trace) -> Tally {
        let mut tally = Tally {
            lacks_evidence: trace.run.lacks_evidence,
            preemptions: trace.run.preemptions.len() - trace.run.delays(),
            delays: trace.run.delays(),
            with_fewer_threads: trace.run.has_fewer_threads.into(),
            outside_writes: trace.outside_writes.clone(),
            writes: trace.run.writes.clone(),
            ..Tally::default()
        };
        match &trace.verdict {
            Verdict::Holds => tally.passes = 1,
            Verdict::Violated(_) => {
                tally.failures = 1;
                tally.found = Some(Instant::now());
            }
            Verdict::Incomplete { reason } | Verdict::Vacuous { reason, .. } => {
                tally.gap = Some(format!("{}: {reason}", trace.from));
                if trace.run.is_given_up {
                    tally.given_up = Some(trace.plan.clone());
                }
            }
        }
        let is_short =
            |it: &Preemption| it.delay_point.is_none() && Time::from(it.delay) <= SHORT_DELAY;
        if trace.plan.faults.is_empty() && trace.run.preempted_by().all(is_short) {
            tally.plain_passes = tally.passes;
            tally.plain_failures = tally.failures;
        }
        tally
    }

    pub fn seeds(&self) -> u64 {
        self.passes + self.failures
    }

    /// Whether at least so many `percent` of all seeds fail, or of the plain ones.
    pub fn fails_in(&self, percent: u64) -> bool {
        let is_enough = |failures: u64, passes: u64| {
            failures > 0 && 100 * failures >= percent * (failures + passes)
        };
        is_enough(self.failures, self.passes) || is_enough(self.plain_failures, self.plain_passes)
    }

    /// Whether all seeds have passed without a preemption, although the test has threads.
    fn lacks_preemptions(&self, subject: &Subject) -> bool {
        self.preemptions == 0 && self.failures == 0 && subject.has_threads
    }

    /// Seeds run up to one without a verdict. After a failure, only so many run as its rate needs.
    pub fn needs_further_seed(&self, subject: &Subject, is_late: bool) -> bool {
        let seeds_min = if self.lacks_preemptions(subject) { VACUOUS_SEEDS_MAX } else { SEEDS_MIN };
        self.gap.is_none()
            && (self.failures == 0 || self.seeds() < DEFAULT_SEEDS.end)
            && (self.seeds() < seeds_min || !is_late)
    }

    pub fn missing_evidence(&self, subject: &Subject) -> Option<Verdict> {
        if self.lacks_evidence {
            Some(without_passed_test("run"))
        } else if self.lacks_preemptions(subject) {
            let reason = "no thread has been preempted: it needs more seeds";
            Some(Verdict::vacuous(Skip::NoPreemption, reason))
        } else {
            None
        }
    }
}

impl AddAssign for Tally {
    fn add_assign(&mut self, next: Tally) {
        self.passes += next.passes;
        self.failures += next.failures;
        self.plain_passes += next.plain_passes;
        self.plain_failures += next.plain_failures;
        self.found = self.found.or(next.found);
        self.gap = self.gap.take().or(next.gap);
        self.given_up = self.given_up.take().or(next.given_up);
        self.lacks_evidence = self.lacks_evidence || next.lacks_evidence;
        self.preemptions += next.preemptions;
        self.delays += next.delays;
        self.with_fewer_threads += next.with_fewer_threads;
        self.outside_writes.extend(next.outside_writes);
        self.writes.extend(next.writes);
    }
}
