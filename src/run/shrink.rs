//! Shrinks a trace of a scenario.

use crate::scenario::AnyScenario;
use crate::trace::adapted::Adapted;
use crate::trace::shrink::{self, ShrinkOptions, Shrunk, Size};
use crate::trace::{self, BadTrace, Replayed, TraceFile};
use crate::world::{Params, Violation};

use super::Unsupported;
use super::replay::at_rest_in_time;

/// The result of shrinking a trace.
#[derive(Clone, Debug)]
pub struct Shrinking {
    /// The size of the original trace.
    pub before: Size,
    /// The smallest trace that was found.
    pub smallest: TraceFile,
    /// The size of the smallest trace.
    pub after: Size,
    /// A shortest counterexample with the same parameters, found by the model checker; `None` if
    /// the world is too large.
    pub shortest: Option<TraceFile>,
    /// The number of candidate traces that were replayed.
    pub tried: u64,
    /// Whether the budget ran out before the trace was minimal.
    pub gave_up: bool,
}

impl Shrinking {
    /// Keeps a trace as it is. A run that violates a liveness property must be fair, and would not
    /// be without some of its steps. The checker's runs already have shortest stems, and its paths
    /// to calls that can't be answered are shortest.
    fn unchanged(file: &TraceFile, replayed: &Replayed) -> Shrinking {
        let size = Size::of(&file.params, &replayed.actions());
        let smallest = file.clone();
        Shrinking { before: size, smallest, after: size, shortest: None, tried: 0, gave_up: false }
    }

    /// The best trace: the shortest one, if the checker found it.
    pub fn best(&self) -> &TraceFile {
        self.shortest.as_ref().unwrap_or(&self.smallest)
    }
}

impl AnyScenario {
    /// Finds a smaller trace that shows the same bug, and in small worlds a shortest one.
    ///
    /// # Errors
    /// If the trace is not one of this scenario's, or violates no property.
    pub fn shrink(
        &self,
        file: &TraceFile,
        options: ShrinkOptions,
    ) -> Result<Shrinking, Unsupported> {
        let run = self.read(file)?;
        let instance = &run.instance;
        let file = &run.file(file);
        let build = |params: &Params| {
            self.world_of(file, params).expect("the scenario has a world with other parameters")
        };
        let replayed = replay(&run, file.violation.as_ref())?;
        let broken = replayed.violation.as_ref().map(|violation| violation.property.as_str());
        let (last, _) = replayed.path.last().expect("a path has a start");
        let is_stuck = replayed.violation.as_ref().is_some_and(Violation::is_unanswered);
        let is_endless = is_stuck || at_rest_in_time(instance, file).is_some();
        // A call that hangs at the end of a seed's run does so however the run got there.
        let needs_fairness = instance.liveness().any(|(_, name, _)| Some(name) == broken)
            && !replayed.violation.as_ref().is_some_and(Violation::is_deadlock)
            && replayed.violation != last.hanging_calls();
        if is_endless || needs_fairness {
            return Ok(Shrinking::unchanged(file, &replayed));
        }
        let nodes_min = self.small.nodes.min(file.params.nodes);
        let found = shrink::shrink_and_search(instance, &build, &run.actions, nodes_min, options)?;
        let Shrunk { smallest, before, after, tried, gave_up } = found.shrunk;
        let saved = |run: shrink::Broken, how: &str| {
            let (trace, cycle) = run.words(instance, &build(&run.params));
            TraceFile {
                from: format!("{}; {how} from {} steps", file.from, before.steps),
                trace,
                cycle,
                violation: Some(run.violation),
                params: run.params,
                ..file.clone()
            }
        };
        let shortest = found.shortest.map(|run| saved(run, "shortest, by the checker,"));
        let without_ending = smallest.actions.len();
        let smallest = saved(smallest, "shrunk");
        // The steps that reach quiescence count, too: they are in the file.
        let steps = after.steps + smallest.trace.len() - without_ending;
        let after = Size { steps, ..after };
        Ok(Shrinking { before, smallest, after, shortest, tried, gave_up })
    }
}

/// Replays a saved run. It is judged in full only if a quick replay does not find its violation.
fn replay(run: &Adapted, recorded: Option<&Violation>) -> Result<Replayed, BadTrace> {
    if let Some(recorded) = recorded
        && run.cycle.is_none()
    {
        let replayed = trace::replay_quickly(&run.instance, &run.actions)?;
        if replayed.violation.as_ref().is_some_and(|found| found.property == recorded.property) {
            return Ok(replayed);
        }
    }
    run.replay(recorded)
}
