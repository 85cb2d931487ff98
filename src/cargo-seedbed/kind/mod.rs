//! An existing test as a kind of test of the harness: how it runs, and how its traces are stored
//! and shown.

mod show;
mod store;
mod tally;

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::time::Instant;

use seedbed_programs::harness::failure_rate::SCHEDULES_MAX;
use seedbed_programs::harness::preemptions::PreemptionPoints;
use seedbed_programs::harness::settings::Settings;
use seedbed_programs::harness::size::{Cost, Effort, Measure, Size, Unshrunk};
use seedbed_programs::harness::stages::{self, STAGES};
use seedbed_programs::harness::test::{self, Execution};
use seedbed_programs::harness::totals::Totals;
use seedbed_programs::harness::verdict::{Skip, Stop, Verdict};
use seedbed_supervisor::{Preemption, Switch};

use crate::case::{Case, Id};
use crate::host_files;
use crate::options::Limits;
use crate::simulation::coverage::{PROGRAM, plan_of_seed};
use crate::simulation::machine::Record;
use crate::simulation::plan::{self, Plan, StoredPlan};
use crate::simulation::revision::Revision;
use crate::simulation::run::Run;
use crate::simulation::{Baseline, Simulation, verdict_of};
pub use show::{COLUMNS_MAX, output};
pub use tally::{Subject, Tally, without_passed_test};

/// What the start of a process costs, in system calls.
const START_WORK: u64 = 500;
/// The most preemptions that a replay must reach. Few bugs need more, and most preemptions of a run
/// that is not shrunk don't matter.
const NEEDED_PREEMPTIONS_MAX: usize = 3;

pub type Trace = test::Trace<Test>;
pub type Summary = test::Summary<Test>;

/// One existing test.
pub struct Test {
    pub(crate) id: Id,
    /// The command that has the test: that of `stress`, or `cargo test` with its arguments. A trace
    /// of version 1 has none.
    command: Vec<String>,
    /// How the test starts. That of a saved trace can't start before the user allows its command.
    case: Option<Case>,
    limits: Limits,
    /// The defaults, since the test gets no calls and no faults.
    settings: Settings,
}

impl Test {
    pub(crate) fn new(case: &Case, limits: Limits) -> Test {
        let Case { id, command, .. } = case.clone();
        Test { id, command, case: Some(case.clone()), limits, settings: Settings::default() }
    }

    fn draw_and_run(&self, simulation: &Simulation, seed: u64) -> Result<Trace, String> {
        let with_preemptions = || {
            let plan = plan_of_seed(simulation.covered(stages::of_seed(seed))?, seed);
            Trace::record(self, simulation, &plan)
        };
        let Baseline { verdict, plan, run, outside_writes, .. } = &simulation.baseline;
        if seed == 0 {
            let copy =
                Trace::stored("seed 0".to_owned(), verdict.clone(), plan.clone(), run.clone());
            return Ok(Trace { outside_writes: outside_writes.clone(), ..copy });
        }
        let trace = if simulation.has_threads(run) {
            with_preemptions()?
        } else {
            Trace::record(self, simulation, &Plan { seed, ..plan.clone() })?
        };
        // The test may start its threads only with some random bytes.
        if !trace.has_failed()
            && trace.plan.preemptions.is_empty()
            && simulation.has_threads(&trace.run)
        {
            return with_preemptions();
        }
        Ok(trace)
    }
}

impl test::Test for Test {
    type Request = Infallible;
    type Fault = Infallible;
    type Extra = Revision;
    type StoredPlan = StoredPlan;
    type Run = Run;
    type Programs = Simulation;
    type Subject = Subject;
    type Statistics = Tally;

    /// A plan has no times. A run is cheap, and a trace may be of a very rare failure.
    const EFFORT: Effort = Effort {
        gap_min: 0,
        quarters_max: 0,
        tries_further_seeds: false,
        replay_schedules: SCHEDULES_MAX,
    };

    fn settings(&self) -> &Settings {
        &self.settings
    }

    fn now() -> Instant {
        host_files::now()
    }

    /// Runs the baseline.
    fn find_programs(&self) -> Result<Simulation, String> {
        Simulation::new(self.case.as_ref().ok_or("the test has no command")?, self.limits)
    }

    /// A seed that can't run is incomplete, so that the results of the earlier ones stay.
    fn run_seed(&self, simulation: &Simulation, seed: u64) -> Result<Trace, String> {
        Ok(self.draw_and_run(simulation, seed).unwrap_or_else(|reason| {
            let plan = plan::new(seed, Vec::new(), &[]);
            Trace::stored(format!("seed {seed}"), Verdict::incomplete(reason), plan, Run::default())
        }))
    }

    fn is_valid(&self, _: &Plan) -> bool {
        true
    }

    fn execute(&self, simulation: &Simulation, plan: &Plan) -> Result<Execution<Test>, String> {
        let Record { plan, run, stop, outside, .. } = simulation.machine().run(plan)?;
        let work = START_WORK + run.usage.calls;
        Ok(Execution { plan, run, stop, inputs: BTreeSet::new(), outside, work })
    }

    fn judge(&self, _: &Run, stop: Option<Stop>) -> Result<Verdict, String> {
        verdict_of(stop)
    }

    fn refutes(&self, simulation: &Simulation, failure: &Trace) -> Result<bool, String> {
        simulation.refutes_hang(&failure.plan, &failure.run)
    }

    /// After an interrupt, the failure stays as it is.
    fn add_stacks(&self, simulation: &Simulation, failure: &mut Trace) -> bool {
        let mut machine = simulation.machine();
        machine.takes_stacks = true;
        let Ok(Record { run, stop, .. }) = machine.run(&failure.plan) else { return true };
        match verdict_of(stop) {
            Ok(verdict) if verdict == failure.verdict => failure.run = run,
            Ok(_) => return false,
            Err(_) => {}
        }
        true
    }

    fn difference(&self, first: &Run, second: &Run) -> Option<Vec<String>> {
        if (&first.preemptions, first.end) == (&second.preemptions, second.end) {
            return None;
        }
        Some(vec!["the run differs from the recorded one".to_owned()])
    }

    fn preemptions(run: &Run) -> Vec<Preemption> {
        let preemption = |switch: &Switch| match switch {
            Switch::Preempted { by, .. } => Some(by.clone()),
            _ => None,
        };
        run.preemptions.iter().filter_map(preemption).collect()
    }

    fn subject(&self, simulation: &Simulation) -> Subject {
        Subject {
            id: self.id.clone(),
            has_threads: simulation.has_threads(&simulation.baseline.run),
        }
    }

    fn totals(&self, _: &Simulation, trace: &Trace) -> Totals<Tally> {
        Totals {
            statistics: Tally::of(trace),
            ..Totals::of_verdict(trace.plan.seed, &trace.verdict)
        }
    }

    fn goes_on(summary: &Summary, is_late: bool) -> bool {
        summary.totals.statistics.needs_further_seed(&summary.subject, is_late)
    }

    /// The failure must repeat without coverage.
    fn failure_of_coverage(&self, simulation: &Simulation, last: u64) -> Option<Trace> {
        let plans = simulation.failing_coverage_plans(last);
        let mut traces = plans.flat_map(|plan| Trace::record(self, simulation, plan));
        let failure = traces.find(|it| it.property().is_some())?;
        Some(Trace { from: format!("coverage run {}", failure.plan.seed), ..failure })
    }

    fn missing_evidence(summary: &Summary) -> Option<Verdict> {
        summary.totals.statistics.missing_evidence(&summary.subject)
    }

    fn points_for<'a>(
        &self,
        simulation: &'a Simulation,
        plan: &Plan,
        _: usize,
    ) -> Result<Option<&'a PreemptionPoints>, String> {
        let covered = |stage| simulation.covered(stage);
        let stage =
            stages::first_with_points(&plan.preemptions, STAGES - 1, &covered, &|_| PROGRAM)?;
        Ok(stage.points.get(&PROGRAM))
    }

    fn missing_in_replay(&self, replay: &Trace, recorded: &Trace) -> Option<Verdict> {
        let needed = recorded.run.preemptions.len().min(NEEDED_PREEMPTIONS_MAX);
        if replay.run.lacks_evidence {
            Some(without_passed_test("run"))
        } else if replay.run.preemptions.len() < needed {
            Some(Verdict::vacuous(Skip::NoPreemption, "no run gets to all its preemptions"))
        } else {
            None
        }
    }

    fn size(trace: &Trace) -> Size {
        Size::from([(Measure::Preemptions, trace.run.preemptions.len())])
    }

    fn cost(trace: &Trace) -> Cost {
        Cost { parts: trace.plan.preemptions.len(), steps: 0 }
    }

    fn finish_shrinking(&self, _: &Simulation, best: &mut Trace, old: &Unshrunk) {
        let had_preemptions = old.size[&Measure::Preemptions] > 0;
        best.from =
            if had_preemptions { format!("{}, shrunk", old.from) } else { old.from.clone() };
    }
}
