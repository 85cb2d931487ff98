//! An existing test as a kind of test of the harness: how it runs, and how its traces are stored
//! and shown.

mod margin;
mod output;
mod show;
mod store;
mod tally;

use std::collections::BTreeSet;
use std::sync::OnceLock;
use std::time::{Duration, Instant};

use seedbed_programs::harness::failure_rate::SCHEDULES_MAX;
use seedbed_programs::harness::preemptions::PreemptionPoints;
use seedbed_programs::harness::settings::Settings;
use seedbed_programs::harness::size::{Cost, Effort, Measure, OwnPass, Size, Unshrunk};
use seedbed_programs::harness::stages::{self, STAGES};
use seedbed_programs::harness::test::{self, Execution, SEEDS_OF_RACE};
use seedbed_programs::harness::time::Time;
use seedbed_programs::harness::totals::Totals;
use seedbed_programs::harness::verdict::{Skip, Stop, Verdict};
use seedbed_supervisor::Preemption;

use crate::case::{Case, Id, passed_tests};
use crate::host_files;
use crate::options::{Limits, Variation};
use crate::simulation::clock::{ClockFault, Unit};
use crate::simulation::coverage::PROGRAM;
use crate::simulation::draws::FEW_THREADS;
use crate::simulation::machine::Record;
use crate::simulation::plan::{self, Extra, Plan, StoredPlan};
use crate::simulation::run::Run;
use crate::simulation::{Baseline, Simulation, verdict_of};
pub use output::output;
pub use show::{COLUMNS_MAX, margin, threads};
pub use tally::{Subject, Tally, without_passed_test};

/// What the start of a process costs, in system calls.
const START_WORK: u64 = 500;
/// The most preemptions that a replay must reach. Few bugs need more, and most preemptions of a run
/// that is not shrunk don't matter.
const NEEDED_PREEMPTIONS_MAX: usize = 3;
/// The further seeds with which shrinking tries a smaller group of tests. Their order is random,
/// and changes with each test that is left out.
const SEEDS_OF_CLASH: u64 = 9;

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
    variation: Variation,
    /// A run that fails under a delay beyond the bound, if the seeds pass and a probe finds one.
    pub(crate) margin: OnceLock<Run>,
    /// The defaults, since none of these settings applies to an existing test.
    settings: Settings,
}

impl Test {
    pub(crate) fn new(case: &Case, limits: Limits, variation: Variation) -> Test {
        let saved = Test::saved(case.id.clone(), case.command.clone(), limits);
        Test { case: Some(case.clone()), variation, ..saved }
    }

    /// The test of a trace's file, which can't start yet.
    fn saved(id: Id, command: Vec<String>, limits: Limits) -> Test {
        Test {
            id,
            command,
            case: None,
            limits,
            variation: Variation::default(),
            margin: OnceLock::new(),
            settings: Settings::default(),
        }
    }

    fn draw_and_run(&self, simulation: &Simulation, seed: u64) -> Result<Trace, String> {
        let Baseline { verdict, plan, run, outside_writes, .. } = &simulation.baseline;
        if seed == 0 {
            let copy =
                Trace::stored("seed 0".to_owned(), verdict.clone(), plan.clone(), run.clone());
            return Ok(Trace { outside_writes: outside_writes.clone(), ..copy });
        }
        let record = |preempts: bool| {
            let mut points = None;
            if preempts {
                points = simulation.covered(simulation.stage_of(seed))?.points.get(&PROGRAM);
            }
            let mut plan = simulation.plan_of_seed(seed, points);
            let trace = Trace::record(self, simulation, &plan)?;
            // Many sound tests together may need more memory than a run may have.
            if let Some(sharing) = &mut plan.extra.sharing
                && trace.run.exceeds_memory
                && sharing.threads > FEW_THREADS
            {
                sharing.threads = FEW_THREADS;
                let mut smaller = Trace::record(self, simulation, &plan)?;
                smaller.run.has_fewer_threads = true;
                return Ok(smaller);
            }
            Ok(trace)
        };
        let preempts = simulation.preempts(seed, simulation.has_threads(run));
        let trace = record(preempts)?;
        // The test may start its threads only with some random bytes.
        if !preempts && !trace.has_failed() && simulation.has_threads(&trace.run) {
            return record(true);
        }
        Ok(trace)
    }

    /// A failure of a coverage run that the seeds up to `last` have needed. It must repeat without
    /// coverage.
    fn failure_of_coverage(&self, simulation: &Simulation, last: u64) -> Option<Trace> {
        let plans = simulation.failing_coverage_plans(last);
        let mut traces = plans.flat_map(|plan| Trace::record(self, simulation, plan));
        let failure = traces.find(|it| it.property().is_some())?;
        Some(Trace { from: format!("coverage run {}", failure.plan.seed), ..failure })
    }

    /// The failure of a probe whose delay is within the bound. One beyond it becomes the `margin`.
    fn failure_of_probes(&self, simulation: &Simulation, seeds: u64) -> Option<Trace> {
        let record = |plan: &Plan| Trace::record(self, simulation, plan).ok();
        let mut failure = margin::probe(simulation, seeds, &record)?;
        // A long delay may only have made the run look endless.
        if failure.run.is_given_up {
            return None;
        } else if failure.run.preempted_by().all(|it| Time::from(it.delay) <= simulation.max_delay)
        {
            return Some(Trace { from: "seed 0 with a delay".to_owned(), ..failure });
        } else if test::Test::add_stacks(self, simulation, &mut failure) {
            self.margin.get_or_init(|| failure.run);
        }
        None
    }
}

impl test::Test for Test {
    type Request = String;
    type Fault = ClockFault;
    type Extra = Extra;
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
    const BISECTS_PREEMPTIONS: bool = true;

    fn settings(&self) -> &Settings {
        &self.settings
    }

    fn now() -> Instant {
        host_files::now()
    }

    /// Runs the baseline.
    fn find_programs(&self) -> Result<Simulation, String> {
        Simulation::new(
            self.case.as_ref().ok_or("the test has no command")?,
            self.limits,
            self.variation,
        )
    }

    /// A seed that can't run is incomplete, so that the results of the earlier ones stay.
    fn run_seed(&self, simulation: &Simulation, seed: u64) -> Result<Trace, String> {
        Ok(self.draw_and_run(simulation, seed).unwrap_or_else(|reason| {
            let plan = simulation.plain_plan(seed);
            Trace::stored(format!("seed {seed}"), Verdict::incomplete(reason), plan, Run::default())
        }))
    }

    /// libtest would take an empty list of tests for all of them.
    fn is_valid(&self, plan: &Plan) -> bool {
        plan.extra.sharing.is_none_or(|sharing| sharing.threads > 0 && !plan.calls.is_empty())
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
        run.preempted_by().cloned().collect()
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

    fn time_to_begin(&self, simulation: &Simulation, seed: u64) -> Duration {
        simulation.time_to_begin(seed)
    }

    fn failure_beside_seeds(&self, simulation: &Simulation, summary: &Summary) -> Option<Trace> {
        let Totals { seeds, statistics, .. } = &summary.totals;
        let of_coverage = self.failure_of_coverage(simulation, seeds.end.saturating_sub(1));
        if of_coverage.is_some() || statistics.gap.is_some() || self.id.is_together {
            return of_coverage;
        }
        self.failure_of_probes(simulation, statistics.seeds())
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
        } else if passed_tests(&replay.run.stdout.text) < recorded.plan.calls.len() {
            Some(Verdict::vacuous(Skip::TestDoesNotEnd, "one of its tests no longer exists"))
        } else if replay.run.preemptions.len() < needed {
            Some(Verdict::vacuous(Skip::NoPreemption, "no run gets to all its preemptions"))
        } else {
            None
        }
    }

    fn size(trace: &Trace) -> Size {
        let mut size = Size::from([(Measure::Preemptions, trace.run.preemptions.len())]);
        if !trace.plan.faults.is_empty() {
            size.insert(Measure::Faults, trace.plan.faults.len());
        }
        if !trace.plan.calls.is_empty() {
            size.insert(Measure::Tests, trace.plan.calls.len());
        }
        size
    }

    fn cost(Trace { plan, .. }: &Trace) -> Cost {
        Cost { parts: plan.preemptions.len() + plan.faults.len() + plan.calls.len(), steps: 0 }
    }

    fn further_seeds(plan: &Plan) -> u64 {
        match plan.extra.sharing {
            Some(sharing) if sharing.threads > 1 => SEEDS_OF_CLASH,
            _ if plan.preemptions.is_empty() => 0,
            _ => SEEDS_OF_RACE,
        }
    }

    fn neighbours(&self, simulation: &Simulation, plan: &Plan) -> Vec<Plan> {
        simulation.neighbours_of(plan)
    }

    /// A boundary of the clock may do with a smaller unit.
    fn candidates(&self, pass: OwnPass, Trace { plan, .. }: &Trace) -> Vec<Plan> {
        let (OwnPass::Milder, Some(ClockFault::Boundary { unit, reading })) =
            (pass, plan::clock_faults(plan).next())
        else {
            return Vec::new();
        };
        let smaller = Unit::ALL.into_iter().filter(|smaller| *smaller < unit);
        let faults = smaller.map(|unit| ClockFault::Boundary { unit, reading });
        faults.map(|fault| plan.with(|plan| plan.faults[0].fault = fault)).collect()
    }

    fn finish_shrinking(&self, _: &Simulation, best: &mut Trace, old: &Unshrunk) {
        let had_parts = old.size.values().any(|count| *count > 0);
        best.from = if had_parts { format!("{}, shrunk", old.from) } else { old.from.clone() };
    }
}
