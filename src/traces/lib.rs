//! Saving, replaying, adapting and shrinking the runs of a protocol.
//!
//! This package is internal to seedbed, and has no stable interface. Use `seedbed`, whose module
//! `trace` re-exports it.

#![warn(clippy::print_stdout, clippy::print_stderr, reason = "they panic on a closed pipe")]

#[doc(hidden)]
pub mod adapted;
pub(crate) mod alignment;
mod broken;
pub(crate) mod counterpart;
#[doc(hidden)]
pub mod cycle;
#[doc(hidden)]
pub mod ending;
#[doc(hidden)]
pub mod evidence;
#[doc(hidden)]
pub mod feasible;
#[doc(hidden)]
pub mod file;
#[doc(hidden)]
pub mod goals;
#[doc(hidden)]
pub mod lenient_replay;
#[doc(hidden)]
pub mod liveness;
pub(crate) mod metered;
#[doc(hidden)]
pub mod needless;
#[doc(hidden)]
pub mod point_of_no_return;
#[doc(hidden)]
pub mod regression;
pub(crate) mod released;
pub(crate) mod rename;
pub(crate) mod reseed;
#[doc(hidden)]
pub mod resemblance;
mod retiming;
#[doc(hidden)]
pub mod saved;
pub mod shrink;
#[doc(hidden)]
pub mod substitute;
pub(crate) mod tokens;

use std::sync::Arc;

use seedbed_engine::{check, process, protocol, simulate, world};

use crate::world::{
    CALLS_RETURN, Evaluator, Finding, Instance, Kind, Liveness, Property, Transition,
    TransitionKind, World,
};

use saved::{Step, Successor};

pub use file::{BadTrace, Trace};
#[doc(hidden)]
pub use released::replay::current_path;
pub use released::replay::{Replayed, explorer_path, replay, replay_file};
pub use released::trace_file::{TraceFile, VERSION};

/// The result of a replay.
#[derive(Debug)]
pub struct ReplayedRun {
    /// The action that starts the run.
    pub start: Transition,
    /// The global states of the run, each with the action that leads to the next state.
    pub path: Vec<(World, Option<Transition>)>,
    /// The first violation of a safety property, or the liveness violation of the whole path.
    pub violation: Option<Finding>,
    /// The length of the stem, if the path is a lasso: the number of steps before its cycle.
    pub cycle: Option<usize>,
}

/// Replays transitions or their words, and checks the safety properties in each state.
pub fn replay_steps(
    instance: &Arc<Instance>,
    trace: &[impl Step],
) -> Result<ReplayedRun, BadTrace> {
    let (start, path) = followed(instance, trace)?;
    let evaluator = Evaluator::new(instance);
    // A run to quiescence that reaches its limit takes long, and the next states would repeat it.
    let violation = path.iter().find_map(|(world, next)| match next {
        Some(_) if evaluator.doubt().is_some() => evaluator.so_far(world),
        _ => evaluator.examine(world),
    });
    Ok(ReplayedRun { start, path, violation, cycle: None })
}

/// Replays transitions or stored steps and checks the safety properties, but prefers a violation
/// that needs few runs to quiescence: one of a state by itself, or else that of the latest state
/// whose quiescent state violates a property.
pub fn replay_quickly(
    instance: &Arc<Instance>,
    trace: &[impl Step],
) -> Result<ReplayedRun, BadTrace> {
    let (start, path) = followed(instance, trace)?;
    let evaluator = Evaluator::new(instance);
    let worlds = || path.iter().map(|(world, _)| world);
    let violation = worlds()
        .find_map(|world| evaluator.so_far(world))
        .or_else(|| worlds().rev().find_map(|world| evaluator.at_rest(world)));
    Ok(ReplayedRun { start, path, violation, cycle: None })
}

/// The start of a trace, and the worlds on its path, each with the action that leads to the next.
type Followed = (Transition, Vec<(World, Option<Transition>)>);

/// Follows a trace without judging it.
///
/// # Errors
/// If a step is not enabled.
pub fn followed(instance: &Arc<Instance>, trace: &[impl Step]) -> Result<Followed, BadTrace> {
    let first = trace.first().ok_or_else(|| BadTrace::Start(String::new()))?;
    let (mut world, start) =
        first.start(instance).ok_or_else(|| BadTrace::Start(first.text(instance)))?;
    let mut path = Vec::with_capacity(trace.len());
    for (step, wanted) in trace.iter().enumerate().skip(1) {
        let disabled = || BadTrace::Disabled { step, action: wanted.text(instance) };
        let Successor { action, next } = taken(&world, wanted).ok_or_else(disabled)?;
        path.push((world, Some(action)));
        world = next;
    }
    path.push((world, None));
    Ok((start, path))
}

/// Replays a trace file, and checks the property that the file names.
///
/// If some state violates that property, the result has that violation. If no state violates any
/// property, the whole path is checked against the liveness property that the file names, or for
/// open calls that can't be answered.
///
/// # Errors
/// If a step is not enabled.
pub fn replay_trace(instance: &Arc<Instance>, file: &Trace) -> Result<ReplayedRun, BadTrace> {
    replay_recorded(instance, &file.trace, file.violation.as_ref(), file.cycle)
}

/// Replays a trace like `replay_trace`, given the parts of its file: the steps `trace`, the
/// violation `recorded` that the file names, and the number of steps before its `cycle`.
pub fn replay_recorded(
    instance: &Arc<Instance>,
    trace: &[impl Step],
    recorded: Option<&Finding>,
    cycle: Option<usize>,
) -> Result<ReplayedRun, BadTrace> {
    let mut replayed = replay_steps(instance, trace)?;
    replayed.cycle = cycle.filter(|cycle| *cycle + 1 < replayed.path.len());
    let repeats = |stem: usize| replayed.path[stem].0 == replayed.path[replayed.path.len() - 1].0;
    if replayed.cycle.is_some_and(|stem| !repeats(stem)) {
        liveness::count_copies(&mut replayed.path);
    }
    let Some(named) = recorded else { return Ok(replayed) };
    let named = &Finding::new(
        instance.current_property(&named.property),
        named.cause.clone(),
        &named.reason,
    );
    match &replayed.violation {
        None => replayed.violation = replayed.never_does(named),
        Some(found) if found.property != named.property => {
            let evaluator = Evaluator::new(instance);
            if replayed.first_violation_of(&named.property, &evaluator).is_some() {
                replayed.violation = Some(named.clone());
            } else if found.property == CALLS_RETURN {
                // A deadlock also ends a run short of its goals.
                replayed.violation = replayed.never_does(named).or(replayed.violation.take());
            }
        }
        Some(_) => {}
    }
    Ok(replayed)
}

/// The enabled action that a step is.
pub fn enabled_as(world: &World, wanted: &impl Step) -> Option<Transition> {
    taken(world, wanted).map(|transition| transition.action)
}

/// Takes a step, if it is enabled. A world lists only a single tick, but more may pass in one step.
fn taken(world: &World, wanted: &impl Step) -> Option<Successor> {
    match wanted.ticks() {
        Some(ticks) => Successor::of(world, TransitionKind::Tick(ticks).into()),
        None => wanted.taken_in(world),
    }
}

impl ReplayedRun {
    /// The number of steps after which the states repeat that come last, if the run is endless: the
    /// cycle of a lasso, or the end of a run in which nothing happens any more although something
    /// should.
    #[doc(hidden)]
    pub fn repeats(&self) -> Option<usize> {
        if let Some(cycle) = self.cycle {
            // The last state is the one at which the cycle begins, but another step led there.
            return Some(cycle + 1);
        }
        let (last, _) = self.path.last()?;
        let violated = &self.violation.as_ref().filter(|it| !it.is_unanswered())?.property;
        let mut liveness = last.system.instance.liveness();
        let (.., kind) = liveness.find(|(_, name, _)| name == violated)?;
        let is_lost = matches!(kind, Liveness::AlwaysReachable(_));
        (!is_lost).then_some(self.path.len() - 1)
    }

    /// Ends the run where its violation stands. That is the first state that violates the property,
    /// since nothing that comes later changes this. For a property of the end, it is the
    /// quiescent state, or the end of the cycle that it repeats instead.
    #[doc(hidden)]
    pub fn end_where_violated(&mut self, evaluator: &Evaluator) {
        let Some(violation) = self.violation.as_ref().filter(|_| self.cycle.is_none()) else {
            return;
        };
        let instance = Arc::clone(&self.path[0].0.system.instance);
        if ending::has_ending(&instance, violation) {
            let ending = ending::Ending::of(&self.path, violation);
            let mut world = self.path.pop().expect("a path has an end").0;
            self.cycle = ending.cycle.map(|stem| self.path.len() + stem);
            for action in ending.actions {
                let next = world.next_state(&action).expect("an enabled action can be done");
                self.path.push((world, Some(action)));
                world = next;
            }
            self.path.push((world, None));
        } else if let Some(first) = self.first_violation_of(&violation.property, evaluator) {
            self.path.truncate(first + 1);
            self.path[first].1 = None;
        }
    }

    /// The first state that violates this property.
    fn first_violation_of(&self, property: &str, evaluator: &Evaluator) -> Option<usize> {
        let properties = &self.path[0].0.system.instance.properties;
        // A deadlock violates `CALLS_RETURN` in a state, also if that is a liveness property.
        let is_of_states = |it: &Property| !matches!(it.kind, Kind::Liveness(_));
        let place = properties.iter().position(|it| it.name == property && is_of_states(it));
        self.path.iter().position(|(world, _)| match place {
            Some(place) => evaluator.is_violated(world, place),
            // Every scenario has this property.
            None => evaluator.so_far(world).is_some_and(|it| it.property == property),
        })
    }

    /// The violation of a property by the whole run: what should happen never does.
    fn never_does(&self, named: &Finding) -> Option<Finding> {
        let property = named.property.as_str();
        let instance = &self.path[0].0.system.instance;
        let mut liveness = instance.liveness().filter(|(_, name, _)| *name == property);
        let found =
            liveness.find_map(|liveness| liveness::violated_by(&self.path, self.cycle, liveness));
        let found = found.or_else(|| liveness::livelock(&self.path, self.cycle?, property));
        let found = found.or_else(|| goals::missed_in_views(&self.path, self.cycle?, property));
        let found = found.or_else(|| (property == CALLS_RETURN).then(|| self.open_calls(named))?);
        // A run of the simulator ends before the cycle.
        let missed = || Some(goals::missed_after_path(&self.path, property)?.violation(property));
        found.or_else(|| self.cycle.is_none().then(missed)?)
    }

    /// The violation by the calls that are open at the end of the run.
    fn open_calls(&self, named: &Finding) -> Option<Finding> {
        // A run of the simulator need not come back to an earlier state.
        let hangs = || self.path.last().and_then(|(end, _)| end.calls_that_hang());
        let unanswered = || liveness::unanswered_at_end(&self.path);
        if named.is_unanswered() {
            unanswered().or_else(hangs)
        } else {
            hangs().or_else(unanswered)
        }
    }

    /// Returns the actions of the run, beginning with the start.
    pub fn actions(&self) -> Vec<Transition> {
        let steps = self.path.iter().filter_map(|(_, action)| action.clone());
        std::iter::once(self.start.clone()).chain(steps).collect()
    }
}

/// The path by which the explorer addresses the last world: the index of the start, then the index
/// of each action among the enabled ones.
///
/// # Panics
/// If an action of the path is not enabled.
pub fn path_in_explorer(instance: &Arc<Instance>, replayed: &ReplayedRun) -> String {
    let start = index_of_start(instance, replayed, usize::MAX);
    path_from_start(start.expect("a path begins where a world starts"), replayed)
}

/// The index of a run's first state, if it is among the first `starts_max` initial states.
pub fn index_of_start(
    instance: &Arc<Instance>,
    replayed: &ReplayedRun,
    starts_max: usize,
) -> Option<usize> {
    let first = &replayed.path[0].0;
    World::initial_states(instance).take(starts_max).position(|(world, _)| world == *first)
}

/// The path of [`path_in_explorer`], for a run whose start has this index.
pub fn path_from_start(start: usize, replayed: &ReplayedRun) -> String {
    let mut indices = vec![start.to_string()];
    // The explorer keeps all messages, which a replay need not do.
    let mut world = replayed.path[0].0.clone();
    for action in replayed.path.iter().filter_map(|(_, action)| action.as_ref()) {
        // The explorer has one step for each tick.
        let (single, times) = match action.kind {
            TransitionKind::Tick(ticks) => (TransitionKind::Tick(1).into(), ticks),
            _ => (action.clone(), 1),
        };
        for _ in 0..times {
            let index = world.enabled_with_overtime().iter().position(|enabled| *enabled == single);
            indices.push(index.expect("the path was replayed").to_string());
            world = world.next_state(&single).expect("an enabled action can be done");
        }
    }
    indices.join("/")
}
