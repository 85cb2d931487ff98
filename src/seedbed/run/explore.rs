//! Finds a trace of a scenario among the paths of stateright's web explorer, and opens it there.

use std::sync::Arc;

use crate::scenario::AnyScenario;
#[cfg(feature = "stateright")]
use crate::stateright::explore::{Opening, serve};
use crate::trace::{BadTrace, Trace};
use crate::world::{Evaluator, Instance, Transition, TransitionKind, refine};
use seedbed_traces::ReplayedRun;

use super::Unsupported;
use super::replay::at_rest_in_time;

impl AnyScenario {
    /// The explorer's path to the end of a trace. The explorer takes a step for each tick. If its
    /// steps therefore differ from those of the trace, the path ends with a query that lists their
    /// numbers in the trace: `?numbers=0,1,1,2`.
    pub(crate) fn locate_with_numbers(&self, file: &Trace) -> Result<String, Unsupported> {
        let replayed = self.up_to_violation(file)?;
        let instance = self.explored_world(file, &replayed, 1)?;
        let run = ExploredRun::of(&instance, file, &replayed)?;
        Ok(seedbed_traces::path_in_explorer(&instance, &run.followed) + &run.query)
    }

    /// Replays a trace as far as `replay` lists it.
    fn up_to_violation(&self, file: &Trace) -> Result<ReplayedRun, Unsupported> {
        let run = self.read(file)?;
        let mut replayed = run.replay(file.violation.as_ref())?;
        match at_rest_in_time(&run.instance, file) {
            Some(violation) => replayed.violation = Some(violation.clone()),
            None => replayed.end_where_violated(&Evaluator::new(&run.instance)),
        }
        Ok(replayed)
    }

    /// The world in which the explorer shows a trace. It has `scale` ticks in a unit of time.
    fn explored_world(
        &self,
        file: &Trace,
        replayed: &ReplayedRun,
        scale: u32,
    ) -> Result<Arc<Instance>, Unsupported> {
        let world = self.world_of(file, &file.settings.with(|it| it.scale = scale))?;
        Ok(world.sharing(&replayed.path[0].0.system.instance))
    }

    /// Opens a trace at its last step. The summary calls it `subject`.
    ///
    /// # Errors
    /// If the trace is not one of this scenario's.
    #[cfg(feature = "cli")]
    pub(crate) fn opening_of(&self, file: &Trace, subject: &str) -> Result<Opening, Unsupported> {
        let replayed = self.up_to_violation(file)?;
        let with_scale = |scale| -> Result<_, Unsupported> {
            let instance = self.explored_world(file, &replayed, scale)?;
            Ok((ExploredRun::of(&instance, file, &replayed)?, instance))
        };
        // Whole units make fewer steps, but with drifting clocks a run may need the finer ticks.
        let (run, instance) = with_scale(1).or_else(|_| with_scale(file.settings.scale))?;
        let starts_max = crate::stateright::explore::STARTS_MAX;
        let start = seedbed_traces::index_of_start(&instance, &run.followed, starts_max);
        let further_start = start.is_none().then(|| run.followed.path[0].0.clone());
        let steps = seedbed_traces::path_from_start(start.unwrap_or(starts_max), &run.followed)
            + &run.query;
        let ReplayedRun { path, violation, cycle, .. } = replayed;
        let length = seedbed_support::plural::counted(path.len() - 1, "step");
        let summary = match &violation {
            Some(violation) => format!("{subject} violates \"{}\" in {length}", violation.property),
            None => format!("{subject} violates no property in {length}"),
        };
        let name = self.name.clone();
        Ok(Opening { name, instance, steps, further_start, violation, cycle, summary })
    }

    /// Opens the world with these settings at its start.
    ///
    /// # Errors
    /// If the scenario can only be simulated.
    #[cfg(feature = "stateright")]
    pub(crate) fn opening_at_start(
        &self,
        settings: &crate::world::Settings,
    ) -> Result<Opening, Unsupported> {
        Ok(Opening::new(&self.name, self.searchable(self.instantiate(settings))?))
    }

    /// Serves stateright's web explorer. `steps` is the explorer's path to a state, from
    /// [`locate`](AnyScenario::locate), or empty.
    ///
    /// # Errors
    /// If the scenario can only be simulated.
    #[cfg(feature = "stateright")]
    pub(crate) fn serve_explorer(
        &self,
        settings: &crate::world::Settings,
        listener: std::net::TcpListener,
        steps: String,
    ) -> Result<(), Unsupported> {
        Ok(serve(Opening { steps, ..self.opening_at_start(settings)? }, listener)?)
    }
}

/// A replayed trace as a run of the explorer's world.
struct ExploredRun {
    followed: ReplayedRun,
    /// The query with the numbers that its steps have in the trace; empty if they count up.
    query: String,
}

impl ExploredRun {
    fn of(
        instance: &Arc<Instance>,
        file: &Trace,
        replayed: &ReplayedRun,
    ) -> Result<ExploredRun, Unsupported> {
        let log = replayed.actions();
        let floored = refine::in_whole_units(&log, file.settings.scale / instance.settings().scale);
        let refined = refine::refined_path(instance, &floored)
            .map_err(|refused| BadTrace::Disabled { step: refused.step, action: refused.action })?;
        let (start, path) = seedbed_traces::followed(instance, &refined.path)?;
        let followed = ReplayedRun { start, path, violation: None, cycle: None };
        let numbers = numbers_in_log(&refined.path, &log);
        if refined.path == log && numbers.len() == log.len() {
            return Ok(ExploredRun { followed, query: String::new() });
        }
        let numbers = Vec::from_iter(numbers.iter().map(usize::to_string));
        Ok(ExploredRun { followed, query: format!("?numbers={}", numbers.join(",")) })
    }
}

/// For each of the explorer's steps along `actions`, the number of that step in `log`. The two runs
/// differ only in their ticks.
fn numbers_in_log(actions: &[Transition], log: &[Transition]) -> Vec<usize> {
    let is_tick = |action: &Transition| matches!(action.kind, TransitionKind::Tick(_));
    let mut events = (0..log.len()).filter(|number| !is_tick(&log[*number])).peekable();
    let mut numbers = Vec::new();
    for action in actions {
        let TransitionKind::Tick(ticks) = action.kind else {
            numbers.extend(events.next());
            continue;
        };
        // A listing gives consecutive ticks the number of the last one.
        let last_tick = events.peek().unwrap_or(&log.len()) - 1;
        numbers.extend((0..ticks).map(|_| last_tick));
    }
    numbers
}
