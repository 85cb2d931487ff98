//! One run of a test: a seed becomes a plan, the plan a run, and the run a verdict.

use std::collections::BTreeSet;
use std::path::PathBuf;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::outside::Outside;
use super::plan::Plan;
use super::processor::Processor;
use super::settings::Settings;
use super::verdict::{Stop, Verdict, WITHIN_LIMITS};

/// What is tested, and how. A test can be rebuilt from a trace file without running anything.
pub trait Test: Sized + Sync {
    type Plan: Plan + Serialize + DeserializeOwned;
    /// The record of one run, from which the run can be shown.
    type Run: Send + Sync + Serialize + DeserializeOwned;
    /// The executables of the test, as they were found on this machine.
    type Programs: Sync;

    fn settings(&self) -> &Settings;

    /// Whether a plan always gives the same run, as it does under the supervisor.
    fn is_deterministic(&self) -> bool {
        true
    }

    fn find_programs(&self) -> Result<Self::Programs, String>;

    /// Draws the plan of a seed.
    fn plan(&self, programs: &Self::Programs, seed: u64) -> Result<Self::Plan, String>;

    /// Whether a plan from a file, or from the shrinker, can be executed.
    fn is_valid(&self, plan: &Self::Plan) -> bool;

    /// Executes a plan. No process and no temporary folder is left when this returns.
    fn execute(
        &self,
        programs: &Self::Programs,
        plan: &Self::Plan,
    ) -> Result<Execution<Self>, String>;

    /// Judges a run. Fails if the run could not be made or judged for a reason outside the system
    /// under test.
    fn judge(&self, run: &Self::Run, stop: Option<Stop>) -> Result<Verdict, String>;

    /// Adds the stacks of its preemptions and of its hang to a repeatable trace that has either.
    /// That takes a further run, so other runs pay nothing for stacks.
    fn add_stacks(&self, _: &Self::Programs, _: &mut Trace<Self>) {}

    /// The lines that show where two runs of one plan begin to differ, if they do.
    fn difference(&self, first: &Self::Run, second: &Self::Run) -> Option<Vec<String>>;
}

/// A run that is yet to be judged.
pub struct Execution<T: Test> {
    /// The plan with only the calls that were made, each pinned to the client that made it.
    pub plan: T::Plan,
    pub run: T::Run,
    /// Why the run has ended early, if it has.
    pub stop: Option<Stop>,
    /// The executables and other files that the programs were seen to load during the run. Only the
    /// run of a cluster records them.
    pub inputs: BTreeSet<PathBuf>,
    pub outside: Outside,
    /// What the run has cost, in steps of a process. Starting one counts as hundreds of steps.
    pub work: u64,
}

/// A judged run, with the plan by which it is repeated.
#[derive(Serialize, Deserialize)]
#[serde(bound = "")]
pub struct Trace<T: Test> {
    /// Where the run comes from, for a heading: its seed, and whether it was shrunk.
    pub from: String,
    #[serde(default, skip_serializing_if = "Processor::is_default")]
    pub processor: Processor,
    pub verdict: Verdict,
    pub plan: T::Plan,
    pub run: T::Run,
    /// The executables and other files that the programs were seen to load during the run. Only the
    /// run of a cluster records them, and a trace from a file has none.
    #[serde(skip)]
    pub inputs: BTreeSet<PathBuf>,
    /// What the run has cost, in steps of a process. The budget of shrinking is in this unit.
    #[serde(skip)]
    pub work: u64,
    /// The paths outside the nodes' folders that the run has written.
    #[serde(skip)]
    pub outside_writes: BTreeSet<PathBuf>,
    /// Whether the run has ended at the limit on the size of its record.
    #[serde(skip)]
    pub is_too_large: bool,
}

impl<T: Test> Trace<T> {
    /// Executes a plan, and judges the run.
    pub fn record(test: &T, programs: &T::Programs, plan: &T::Plan) -> Result<Trace<T>, String> {
        let Execution { plan, run, stop, inputs, outside, work } = test.execute(programs, plan)?;
        let is_too_large = matches!(stop, Some(Stop::TooLarge(_)));
        let (from, verdict) = (format!("seed {}", plan.seed()), test.judge(&run, stop)?);
        let (verdict, outside_writes) = (outside.qualify(verdict), outside.written);
        let stored = Trace::stored(from, verdict, plan, run);
        Ok(Trace { inputs, work, outside_writes, is_too_large, ..stored })
    }

    /// A trace of this host, with only the parts that a file stores.
    pub fn stored(from: String, verdict: Verdict, plan: T::Plan, run: T::Run) -> Trace<T> {
        let (inputs, work, outside_writes, is_too_large) = Default::default();
        let processor = Processor::HOST;
        Trace { from, processor, verdict, plan, run, inputs, work, outside_writes, is_too_large }
    }

    /// What tells this trace's file from others of its test: its plan, as `plan_text`, and its
    /// processor.
    pub fn identity(&self, plan_text: String) -> String {
        if self.processor.is_default() {
            plan_text
        } else {
            format!("{plan_text} {}", self.processor)
        }
    }

    /// Adds stacks to a violation that is about to be shown or saved.
    pub fn add_stacks(&mut self, test: &T, programs: &T::Programs) {
        if self.property().is_some() && self.is_repeatable(test) {
            test.add_stacks(programs, self);
        }
    }

    /// The name of the violated property.
    pub fn property(&self) -> Option<&str> {
        self.verdict.violation().map(|violation| violation.property.as_str())
    }

    /// Whether the run is violated or incomplete.
    pub fn has_failed(&self) -> bool {
        matches!(self.verdict, Verdict::Violated(_) | Verdict::Incomplete { .. })
    }

    /// The indices of the calls that contradict each other.
    pub fn core(&self) -> &[usize] {
        self.verdict.violation().map_or(&[], |violation| &violation.calls)
    }

    /// Whether the violated property is one of safety, which nothing later in a run can restore.
    pub fn is_irrevocable(&self) -> bool {
        self.verdict.violation().is_some_and(|violation| violation.is_irrevocable)
    }

    /// Whether the plan gives the same run again. The step in which a limit ends a run may vary.
    pub fn is_repeatable(&self, test: &T) -> bool {
        test.is_deterministic()
            && self.property() != Some(WITHIN_LIMITS)
            && !matches!(self.verdict, Verdict::Incomplete { .. })
    }
}
