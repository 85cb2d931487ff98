//! The rules of the driver, on a kind of test that runs no program. They hold for all kinds.

use std::collections::BTreeSet;

use seedbed_supervisor::Preemption;
use serde::{Deserialize, Serialize};
use tempfile::TempDir;

use super::*;
use crate::harness::failure_rate::{FailureRate, MEASURED};
use crate::harness::options::Jobs;
use crate::harness::plan::Plan;
use crate::harness::preemptions::{PlannedPreemption, PreemptionPoints, SHORT_DELAY};
use crate::harness::settings::Settings;
use crate::harness::show::{Form, Selection};
use crate::harness::size::{Cost, Effort, Measure, Size, Unshrunk};
use crate::harness::store::{Format, Saved, Store};
use crate::harness::test::{Execution, Test, Trace};
use crate::harness::totals::Totals;
use crate::harness::verdict::{Skip, Stop, Violation};

type ToyPlan = Plan<(), (), ()>;

/// A plan as its seed and the skips of its preemptions.
#[derive(Clone, Serialize, Deserialize)]
struct Skips(u64, Vec<u32>);

impl From<ToyPlan> for Skips {
    fn from(plan: ToyPlan) -> Skips {
        Skips(plan.seed, plan.preemptions.iter().map(|it| it.preemption.skips).collect())
    }
}

impl From<Skips> for ToyPlan {
    fn from(Skips(seed, skips): Skips) -> ToyPlan {
        let preemptions = skips.into_iter().map(|skips| PlannedPreemption {
            time: 0,
            node: 0,
            preemption: Preemption::new(None, skips, SHORT_DELAY as u32),
        });
        Plan { preemptions: preemptions.collect(), ..Plan::empty(seed, ()) }
    }
}

/// A test in which each seed has three preemptions, and each run costs 10 steps.
struct Toy {
    /// Whether the run of a plan fails; `None` if it can't be made.
    fails: fn(&Skips) -> Option<bool>,
    /// Whether a replay could show a bug.
    has_evidence: bool,
    settings: Settings,
}

impl Test for Toy {
    type Request = ();
    type Fault = ();
    type Extra = ();
    type StoredPlan = Skips;
    type Run = Skips;
    type Programs = ();
    type Subject = ();
    type Statistics = u64;

    const EFFORT: Effort = Effort {
        gap_min: 0,
        quarters_max: 0,
        tries_further_seeds: false,
        replay_schedules: MEASURED,
    };

    fn settings(&self) -> &Settings {
        &self.settings
    }

    fn find_programs(&self) -> Result<(), String> {
        Ok(())
    }

    fn run_seed(&self, (): &(), seed: u64) -> Result<Trace<Toy>, String> {
        Trace::record(self, &(), &Skips(seed, vec![0, 1, 2]).into())
    }

    fn is_valid(&self, _: &ToyPlan) -> bool {
        true
    }

    fn execute(&self, (): &(), plan: &ToyPlan) -> Result<Execution<Toy>, String> {
        let fails = (self.fails)(&plan.clone().into()).ok_or("it can't run")?;
        let violation = Stop::Violated(Violation::new("any", String::new(), None));
        Ok(Execution {
            plan: plan.clone(),
            run: plan.clone().into(),
            stop: if fails { Some(violation) } else { None },
            inputs: BTreeSet::new(),
            outside: Default::default(),
            work: 10,
        })
    }

    fn judge(&self, _: &Skips, stop: Option<Stop>) -> Result<Verdict, String> {
        match stop {
            Some(Stop::Violated(violation)) => Ok(Verdict::Violated(violation)),
            _ => Ok(Verdict::Holds),
        }
    }

    fn add_stacks(&self, (): &(), _: &mut Trace<Toy>) -> bool {
        true
    }

    fn difference(&self, _: &Skips, _: &Skips) -> Option<Vec<String>> {
        None
    }

    fn preemptions(run: &Skips) -> Vec<Preemption> {
        ToyPlan::from(run.clone()).preemptions.into_iter().map(|it| it.preemption).collect()
    }

    fn subject(&self, (): &()) {}

    fn totals(&self, (): &(), trace: &Trace<Toy>) -> Totals<u64> {
        Totals::of_verdict(trace.plan.seed, &trace.verdict)
    }

    fn missing_evidence(_: &Summary<Toy>) -> Option<Verdict> {
        None
    }

    fn points_for<'a>(
        &self,
        (): &'a (),
        _: &ToyPlan,
        _: usize,
    ) -> Result<Option<&'a PreemptionPoints>, String> {
        Ok(None)
    }

    fn missing_in_replay(&self, _: &Trace<Toy>, _: &Trace<Toy>) -> Option<Verdict> {
        if self.has_evidence { None } else { Some(Verdict::vacuous(Skip::NoPreemption, "none")) }
    }

    fn size(trace: &Trace<Toy>) -> Size {
        Size::from([(Measure::Preemptions, trace.plan.preemptions.len())])
    }

    fn cost(trace: &Trace<Toy>) -> Cost {
        Cost { parts: trace.plan.preemptions.len(), steps: 0 }
    }

    fn finish_shrinking(&self, (): &(), _: &mut Trace<Toy>, _: &Unshrunk) {}
}

impl Store for Toy {
    const FORMAT: Format = Format { key: "toy_version", version: 1 };

    type File = Trace<Toy>;
    type Build = ();

    fn store(
        &self,
        (): &(),
        trace: &Trace<Toy>,
        _: Option<FailureRate>,
    ) -> serde_json::Result<String> {
        serde_json::to_string(trace)
    }

    fn load(trace: Trace<Toy>) -> Result<Saved<Toy>, String> {
        Ok(Saved { test: toy(|_| None), build: (), trace, failure_rate: None })
    }

    fn file_name(&self, _: &Trace<Toy>) -> String {
        "toy.json".to_owned()
    }

    fn command(&self) -> Vec<String> {
        Vec::new()
    }

    fn with_command(_: &Saved<Toy>, _: Option<&[String]>) -> Result<Toy, String> {
        Err("it has no command".to_owned())
    }
}

impl Show for Toy {
    type Node = ();

    const NOUN: &str = "toy";
    const CAUSES_OF_DIFFERENCE: &str = "";
    const UNEXPLAINED_DIFFERENCE: &str = "";

    fn node(&self, _: &Trace<Toy>, _: &str) -> Result<(), String> {
        Ok(())
    }

    fn heading(&self, trace: &Trace<Toy>) -> String {
        trace.from.clone()
    }

    fn listing(&self, _: &Trace<Toy>, _: &Selection<()>) -> Vec<String> {
        Vec::new()
    }

    fn export(&self, _: &Trace<Toy>, _: Form) -> Result<String, String> {
        Ok(String::new())
    }

    fn how_to_permit(&self) -> Vec<String> {
        Vec::new()
    }

    fn name(_: &Summary<Toy>) -> String {
        "toy".to_owned()
    }

    fn settings_line(_: &Summary<Toy>) -> String {
        String::new()
    }
}

fn toy(fails: fn(&Skips) -> Option<bool>) -> Toy {
    Toy { fails, has_evidence: true, settings: Settings::default() }
}

/// Runs `task` to its end, with so many `steps` for shrinking, and keeps a failure.
fn drive(test: &Toy, task: Task<'_, Toy>, steps: u64) -> Outcome<Toy> {
    let folder = TempDir::new().unwrap();
    let request = &Request {
        options: Options { keep: true, ..Options::default() },
        shrinking_steps: steps,
        regressions: folder.path().join("kept"),
        failures: folder.path().join("failures"),
    };
    let driver = Driver { test, programs: &(), request, observer: &Jobs { jobs: Some(2) } };
    let mut outcome = driver.find(task).ok().expect("its seeds can run");
    assert!(driver.conclude(&mut outcome, Paths::default()).is_ok());
    outcome
}

fn only_seed(seed: u64) -> Seeds {
    Seeds { range: seed..seed + 1, ..Seeds::default() }
}

/// The trace of a failure under seed 0.
fn saved_failure() -> KeptTrace<Toy> {
    let trace = toy(|_| Some(true)).run_seed(&(), 0).unwrap();
    KeptTrace::own("kept.json".into(), Toy::load(trace).unwrap())
}

#[test]
fn a_candidate_whose_run_fails_costs_as_much_as_the_best_run() {
    let test = toy(|Skips(_, skips)| if skips.len() == 3 { Some(true) } else { None });
    let shrinking = drive(&test, Task::Test(&[], &only_seed(0)), 30).shrinking.unwrap();
    assert_eq!((shrinking.tried, shrinking.gave_up), (3, true));
}

#[test]
fn shrinking_removes_a_pair_of_preemptions() {
    // Only the preemption in the middle fails alone, and no removal of a single one keeps it.
    let test = toy(|Skips(_, skips)| Some(skips == &[0, 1, 2] || skips == &[1]));
    let outcome = drive(&test, Task::Test(&[], &only_seed(0)), 10_000);
    assert_eq!(outcome.trace.unwrap().run.1, [1]);
}

#[test]
fn the_run_before_shrinking_is_kept_if_it_fails_more_often() {
    let fragile = toy(|Skips(seed, skips)| Some(skips.len() == 3 || *seed == 0));
    let outcome = drive(&fragile, Task::Test(&[], &only_seed(0)), 10_000);
    assert_eq!(outcome.trace.unwrap().plan.preemptions.len(), 0);
    assert!(outcome.kept.unwrap().is_original);
    let robust = toy(|_| Some(true));
    assert!(!drive(&robust, Task::Test(&[], &only_seed(0)), 10_000).kept.unwrap().is_original);
}

#[test]
fn a_replay_that_passes_tries_other_schedules() {
    let given = saved_failure();
    let shifted = toy(|Skips(seed, _)| Some(*seed != 0));
    assert!(drive(&shifted, Task::Replay(&given), 0).verdict().violation().is_some());
    assert_eq!(drive(&toy(|_| Some(false)), Task::Replay(&given), 0).verdict(), Verdict::Holds);
}

#[test]
fn a_trace_without_evidence_is_vacuous_and_hides_no_failing_seed() {
    let traces = [saved_failure()];
    let test = Toy { has_evidence: false, ..toy(|Skips(seed, _)| Some(*seed == 2)) };
    let word = |task| drive(&test, task, 0).verdict().word();
    let [passing, failing] = [1, 2].map(only_seed);
    assert_eq!(word(Task::Replay(&traces[0])), "vacuous");
    assert_eq!(word(Task::Test(&traces, &passing)), "vacuous");
    assert_eq!(word(Task::Test(&traces, &failing)), "violated");
}
