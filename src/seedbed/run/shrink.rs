//! Shrinks a trace of a scenario.

use seedbed_traces::ReplayedRun;
use seedbed_traces::goals::missed_after_path;

use crate::scenario::AnyScenario;
use crate::trace::adapted::Adapted;
use crate::trace::shrink::{self, Least, ShrinkOptions, ShrunkRun, Size};
use crate::trace::{BadTrace, Trace};
use crate::world::{CALLS_RETURN, Cause, Evaluator, Finding, Goal, Settings};

use super::Unsupported;

/// The result of shrinking a trace.
#[derive(Clone, Debug)]
pub(crate) struct ShrunkTrace {
    /// The size of the original trace.
    pub before: Size,
    /// The smallest trace that was found.
    pub smallest: Trace,
    /// The size of the smallest trace.
    pub after: Size,
    /// A shortest counterexample with the same settings, found by the model checker; `None` if
    /// the world is too large.
    pub shortest: Option<Trace>,
    /// The number of candidate traces that were replayed.
    pub tried: u64,
    /// Whether the budget ran out before the trace was minimal.
    pub gave_up: bool,
}

impl ShrunkTrace {
    /// Keeps a trace as it is. A run that violates a liveness property must be fair, and would not
    /// be without some of its steps. The checker's runs already have shortest stems, and its paths
    /// to calls that can't be answered are shortest.
    fn unchanged(file: &Trace, replayed: &ReplayedRun) -> ShrunkTrace {
        let size = Size::of_run(&file.settings, &replayed.actions());
        let smallest = file.clone();
        ShrunkTrace {
            before: size,
            smallest,
            after: size,
            shortest: None,
            tried: 0,
            gave_up: false,
        }
    }

    /// The best trace: the shortest one, if the checker found it.
    pub fn best(&self) -> &Trace {
        self.shortest.as_ref().unwrap_or(&self.smallest)
    }
}

impl AnyScenario {
    /// Finds a smaller trace that shows the same bug, and in small worlds a shortest one.
    ///
    /// # Errors
    /// If the trace is not one of this scenario's, or violates no property.
    pub(crate) fn shrink_trace(
        &self,
        file: &Trace,
        options: ShrinkOptions,
    ) -> Result<ShrunkTrace, Unsupported> {
        let nodes = self.small_settings().nodes.min(file.settings.nodes);
        self.shrink_down_to(file, Least::nodes(nodes), options)
    }

    /// Shrinks a trace in the worlds that have at least a size.
    pub(super) fn shrink_down_to(
        &self,
        file: &Trace,
        least: Least,
        options: ShrinkOptions,
    ) -> Result<ShrunkTrace, Unsupported> {
        let scenario = self.as_checked_for(file);
        let run = scenario.read(file)?;
        let instance = &run.instance;
        let file = &run.file(file);
        let build = |settings: &Settings| {
            scenario.world_of(file, settings).expect("the scenario has a world with other settings")
        };
        let replayed = replay(&run, file.violation.as_ref())?;
        let broken = replayed.violation.as_ref().map(|violation| violation.property.as_str());
        let (last, _) = replayed.path.last().expect("a path has a start");
        let is_stuck = replayed.violation.as_ref().is_some_and(Finding::is_unanswered);
        // A call that hangs at the end of a seed's run does so however the run got there.
        let needs_fairness = instance.liveness().any(|(_, name, _)| Some(name) == broken)
            && !replayed.violation.as_ref().is_some_and(Finding::is_deadlock)
            && replayed.violation != last.calls_that_hang()
            && (replayed.cycle.is_some()
                || file.seed.is_none() && !last.can_go_on()
                || broken.and_then(|it| missed_after_path(&replayed.path, it)).is_none());
        let is_livelock = replayed.cycle.is_some()
            && replayed.violation.as_ref().is_some_and(|it| it.cause == Cause::NeverQuiescent)
            && Evaluator::new(instance).at_rest(last).is_none();
        // Without its clocks, a run would shrink to one that the scenario does not have.
        if is_stuck || needs_fairness || is_livelock || file.lacks_clocks() {
            return Ok(ShrunkTrace::unchanged(file, &replayed));
        }
        // With fewer nodes or calls, even a correct protocol may never reach a goal.
        let needs_size = |goal: Goal| {
            Some(goal.name) == broken && !goal.is_persistence && goal.name != CALLS_RETURN
        };
        let least =
            if Goal::all(instance).any(needs_size) { Least::all_of(&file.settings) } else { least };
        let found = shrink::shrink_and_search(instance, &build, &run.actions, least, options)?;
        let ShrunkRun { smallest, before, after, tried, gave_up } = found.shrunk;
        let saved = |run: shrink::FailingRun, how: &str| {
            let (trace, cycle) = run.words(instance, &build(&run.settings));
            file.clone().with(|it| {
                it.from = format!("{}; {how} from {} steps", file.from, before.steps);
                it.shrunk = true;
                it.trace = trace;
                it.cycle = cycle;
                it.violation = Some(run.violation);
                it.settings = run.settings;
            })
        };
        let shortest = found.shortest.map(|run| saved(run, "shortest, by the checker,"));
        let without_ending = smallest.actions.len();
        let smallest = saved(smallest, "shrunk");
        // The steps that reach quiescence count, too: they are in the file.
        let steps = after.steps + smallest.trace.len() - without_ending;
        let after = Size { steps, ..after };
        Ok(ShrunkTrace { before, smallest, after, shortest, tried, gave_up })
    }
}

/// Replays a saved run. It is judged in full only if a quick replay does not find its violation.
fn replay(run: &Adapted, recorded: Option<&Finding>) -> Result<ReplayedRun, BadTrace> {
    if let Some(recorded) = recorded
        && run.cycle.is_none()
    {
        let replayed = seedbed_traces::replay_quickly(&run.instance, &run.actions)?;
        if replayed.violation.as_ref().is_some_and(|found| found.property == recorded.property) {
            return Ok(replayed);
        }
    }
    run.replay(recorded)
}
