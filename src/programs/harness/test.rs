//! How a kind of test runs: a seed becomes a plan, the plan a run, and the run a verdict.

use std::collections::BTreeSet;
use std::ops::AddAssign;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use seedbed_supervisor::Preemption;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::front_end::FrontEnd;
use super::outside::Outside;
use super::plan::Plan;
use super::preemptions::PreemptionPoints;
use super::processor::Processor;
use super::settings::Settings;
use super::size::{Cost, Effort, OwnPass, Size, Unshrunk};
use super::totals::Totals;
use super::verdict::{Stop, Verdict, WITHIN_LIMITS};

/// The number of further seeds with which shrinking tries a candidate that has preemptions.
pub const SEEDS_OF_RACE: u64 = 3;

/// The plan of the kind of test `T`.
pub type PlanOf<T> = Plan<<T as Test>::Request, <T as Test>::Fault, <T as Test>::Extra>;

/// What is tested, and how it runs. A test can be rebuilt from a trace's file without running
/// anything.
pub trait Test: Sized + Sync {
    /// What a client is asked to do in a call.
    type Request: Clone + PartialEq + Send + Sync;
    type Fault: Clone + PartialEq + Send + Sync;
    /// The parts of a plan that only this kind has.
    type Extra: Clone + PartialEq + Send + Sync;
    /// A plan as files have it.
    type StoredPlan: Serialize + DeserializeOwned + From<PlanOf<Self>> + Into<PlanOf<Self>>;
    /// The record of one run, from which the run can be shown.
    type Run: Send + Sync + Serialize + DeserializeOwned;
    /// The executables of the test, as they were found on this machine.
    type Programs: Sync;
    /// What a summary records of the system under test.
    type Subject: Serialize + DeserializeOwned;
    /// The counts of a range of seeds that only this kind has.
    type Statistics: Default + AddAssign + Send + Serialize + DeserializeOwned;

    const EFFORT: Effort;
    /// Whether shrinking finds the least length of each long preemption, and not only of each
    /// delay.
    const BISECTS_PREEMPTIONS: bool = false;
    /// Why a test is incomplete if two runs of one seed differ.
    const NONDETERMINISTIC: &str = "a seed is nondeterministic";

    fn settings(&self) -> &Settings;

    /// Where the test is defined, which decides how messages name its settings.
    fn front_end(&self) -> FrontEnd {
        FrontEnd::COMMAND_LINE
    }

    /// Whether a plan always gives the same run, as it does under the supervisor.
    fn is_deterministic(&self) -> bool {
        true
    }

    /// The time on the clock by which the seeds' budget runs out.
    fn now() -> Instant {
        Instant::now()
    }

    fn find_programs(&self) -> Result<Self::Programs, String>;

    // One run.

    /// Draws the plan of a seed, and makes its run.
    fn run_seed(&self, programs: &Self::Programs, seed: u64) -> Result<Trace<Self>, String>;

    /// Whether a plan from a file, or from the shrinker, can be executed.
    fn is_valid(&self, plan: &PlanOf<Self>) -> bool;

    /// Executes a plan. No process and no temporary folder is left when this returns.
    fn execute(
        &self,
        programs: &Self::Programs,
        plan: &PlanOf<Self>,
    ) -> Result<Execution<Self>, String>;

    /// Judges a run. Fails if the run could not be made or judged for a reason outside the system
    /// under test.
    fn judge(&self, run: &Self::Run, stop: Option<Stop>) -> Result<Verdict, String>;

    /// Whether a closer look shows that `failure` is none. Later runs are then judged more
    /// leniently, so the caller makes its runs again.
    fn refutes(&self, _: &Self::Programs, _failure: &Trace<Self>) -> Result<bool, String> {
        Ok(false)
    }

    /// Adds the stacks of its preemptions and of its hang to a repeatable trace that has either.
    /// That takes a further run, so other runs pay nothing for stacks. Returns `false` if that run
    /// shows that the failure does not repeat.
    fn add_stacks(&self, programs: &Self::Programs, trace: &mut Trace<Self>) -> bool;

    /// The lines that show where two runs of one plan begin to differ, if they do.
    fn difference(&self, first: &Self::Run, second: &Self::Run) -> Option<Vec<String>>;

    /// The preemptions that have happened in `run`, in their order.
    fn preemptions(run: &Self::Run) -> Vec<Preemption>;

    // A range of seeds.

    fn subject(&self, programs: &Self::Programs) -> Self::Subject;

    /// The totals of one seed, whose run is `trace`.
    fn totals(&self, programs: &Self::Programs, trace: &Trace<Self>) -> Totals<Self::Statistics>;

    /// Whether a further seed follows those of `summary`. If it `is_late`, their time is over.
    fn goes_on(summary: &Summary<Self>, is_late: bool) -> bool {
        summary.totals.ending.is_none() && !is_late
    }

    /// The expected time of the coverage runs with which `_seed` would begin, and of enough seeds
    /// to make them pay. The seeds end before this one if they have less time left.
    fn time_to_begin(&self, _: &Self::Programs, _seed: u64) -> Duration {
        Duration::ZERO
    }

    /// A failure in the runs that come with the passing seeds of `_summary`, such as the coverage
    /// runs, if those are judged.
    fn failure_beside_seeds(
        &self,
        _: &Self::Programs,
        _summary: &Summary<Self>,
    ) -> Option<Trace<Self>> {
        None
    }

    /// The verdict *vacuous* or *incomplete* if the runs together have not tested enough, although
    /// some of them hold. It needs no test, because `merge` has only the files of shards.
    fn missing_evidence(summary: &Summary<Self>) -> Option<Verdict>;

    // Other schedules of a plan.

    /// Removes the parts of `plan` that fit only its recorded run, and returns whether it had any.
    fn forget_run(_plan: &mut PlanOf<Self>) -> bool {
        false
    }

    /// Adapts the further parts of a `plan` that has got another seed.
    fn reschedule(_plan: &mut PlanOf<Self>) {}

    /// The preemption points of `node`, among which those of `plan` are looked for.
    fn points_for<'a>(
        &self,
        programs: &'a Self::Programs,
        plan: &PlanOf<Self>,
        node: usize,
    ) -> Result<Option<&'a PreemptionPoints>, String>;

    /// The verdict *vacuous* if `replay` could not have shown the bug of the `recorded` run. A
    /// shrunk plan may have too few calls for the verdict *holds*, and still have this evidence.
    fn missing_in_replay(&self, replay: &Trace<Self>, recorded: &Trace<Self>) -> Option<Verdict>;

    /// Whether faults of the `recorded` run have had no effect in `replay`, because they depend on
    /// a command of the user. A fix may refuse such a command, so this only causes a warning.
    fn has_fewer_faults(&self, _replay: &Trace<Self>, _recorded: &Trace<Self>) -> bool {
        false
    }

    // Shrinking.

    /// The size of a trace, as a report on shrinking states it.
    fn size(trace: &Trace<Self>) -> Size;

    fn cost(trace: &Trace<Self>) -> Cost;

    /// Whether a candidate that violates the same property is better than the best trace so far.
    /// Each pass only removes something from the plan, but that may make the run longer.
    fn is_better(_candidate: &Trace<Self>, _best: &Trace<Self>) -> bool {
        true
    }

    /// The number of further seeds with which a smaller candidate for `plan` is tried. Whether a
    /// preemption hits a race depends on the order of the threads, which any change of a plan
    /// shifts.
    fn further_seeds(plan: &PlanOf<Self>) -> u64 {
        if plan.preemptions.is_empty() { 0 } else { SEEDS_OF_RACE }
    }

    /// The variants of a saved `plan` that a replay tries after its schedules, because an edit may
    /// have changed the numbers of the events that the plan names.
    fn neighbours(&self, _: &Self::Programs, _plan: &PlanOf<Self>) -> Vec<PlanOf<Self>> {
        Vec::new()
    }

    /// The candidates of a pass for the `best` trace so far, the most promising first.
    fn candidates(&self, _: OwnPass, _best: &Trace<Self>) -> Vec<PlanOf<Self>> {
        Vec::new()
    }

    /// The kind of each line that the nodes have logged in `_run`.
    fn kinds_of_log_lines(_run: &Self::Run) -> Vec<u64> {
        Vec::new()
    }

    /// Marks the lines of `_run` whose kinds are not among the `_usual` ones, which the passing
    /// candidates have logged.
    fn mark_unusual_log_lines(_run: &mut Self::Run, _usual: &BTreeSet<u64>) {}

    /// Ends the shrinking of `best`, and notes in its `from` that it is shrunk.
    fn finish_shrinking(&self, programs: &Self::Programs, best: &mut Trace<Self>, old: &Unshrunk);
}

/// What was tested, and the totals of its seeds.
#[derive(Serialize, Deserialize)]
#[serde(bound = "")]
pub struct Summary<T: Test> {
    #[serde(flatten)]
    pub subject: T::Subject,
    pub settings: Settings,
    #[serde(rename = "tally")]
    pub totals: Totals<T::Statistics>,
    #[serde(skip)]
    pub front_end: FrontEnd,
}

impl<T: Test> Summary<T> {
    /// The summary of a test whose seeds begin at `first`, before any has run.
    pub fn new(test: &T, programs: &T::Programs, first: u64) -> Summary<T> {
        Summary {
            subject: test.subject(programs),
            settings: test.settings().clone(),
            totals: Totals { seeds: first..first, ..Totals::default() },
            front_end: test.front_end(),
        }
    }

    /// The verdict on all seeds together.
    pub fn verdict(&self) -> Verdict {
        let first_skip = self.totals.skips.iter().min_by_key(|(_, skipped)| skipped.seed);
        match (&self.totals.ending, self.totals.evaluated, first_skip) {
            (Some(ending), ..) => ending.clone(),
            (None, 0, Some((kind, first))) => Verdict::vacuous(*kind, &first.reason),
            (None, 0, None) => Verdict::incomplete("no seed has run"),
            (None, ..) => T::missing_evidence(self).unwrap_or(Verdict::Holds),
        }
    }
}

/// A run that is yet to be judged.
pub struct Execution<T: Test> {
    /// The plan with only the calls that were made, each pinned to the client that made it.
    pub plan: PlanOf<T>,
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
    #[serde(serialize_with = "store_plan::<T, _>", deserialize_with = "load_plan::<T, _>")]
    pub plan: PlanOf<T>,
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

fn store_plan<T: Test, S: Serializer>(plan: &PlanOf<T>, serializer: S) -> Result<S::Ok, S::Error> {
    T::StoredPlan::from(plan.clone()).serialize(serializer)
}

fn load_plan<'a, T: Test, D: Deserializer<'a>>(deserializer: D) -> Result<PlanOf<T>, D::Error> {
    T::StoredPlan::deserialize(deserializer).map(Into::into)
}

impl<T: Test> Trace<T> {
    /// Executes a plan, and judges the run.
    pub fn record(test: &T, programs: &T::Programs, plan: &PlanOf<T>) -> Result<Trace<T>, String> {
        let Execution { plan, run, stop, inputs, outside, work } = test.execute(programs, plan)?;
        let is_too_large = matches!(stop, Some(Stop::TooLarge(_)));
        let verdict = outside.qualify(test.judge(&run, stop)?);
        let stored = Trace::stored(format!("seed {}", plan.seed), verdict, plan, run);
        Ok(Trace { inputs, work, outside_writes: outside.written, is_too_large, ..stored })
    }

    /// A trace of this host, with only the parts that a file stores.
    pub fn stored(from: String, verdict: Verdict, plan: PlanOf<T>, run: T::Run) -> Trace<T> {
        Trace {
            from,
            processor: Processor::HOST,
            verdict,
            plan,
            run,
            inputs: BTreeSet::new(),
            work: 0,
            outside_writes: BTreeSet::new(),
            is_too_large: false,
        }
    }

    /// Executes `plan` in the place of this trace's own. The new trace comes from where this does.
    pub fn repeated(
        &self,
        test: &T,
        programs: &T::Programs,
        plan: &PlanOf<T>,
    ) -> Result<Trace<T>, String> {
        Ok(Trace { from: self.from.clone(), ..Trace::record(test, programs, plan)? })
    }

    pub fn stored_plan(&self) -> T::StoredPlan {
        self.plan.clone().into()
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
