//! Traces: saving, replaying, listing and shrinking counterexamples.
//!
//! A [`TraceFile`] stores one run as a list of actions in plain text. A replay compares each line
//! with the text of the events that may happen, and runs only the handler of the one that matches.
//! People can read the format, and a replay can't take an impossible step.

#[doc(hidden)]
pub mod adapted;
mod broken;
mod causes;
#[doc(hidden)]
pub mod diagram;
#[doc(hidden)]
pub mod ending;
pub(crate) mod evidence;
#[doc(hidden)]
pub mod explanation;
#[doc(hidden)]
pub mod external;
#[doc(hidden)]
pub mod feasible;
#[doc(hidden)]
pub mod itf;
#[doc(hidden)]
pub mod lenient_replay;
pub mod listing;
#[doc(hidden)]
pub mod liveness;
mod metered;
mod origin;
#[doc(hidden)]
pub mod point_of_no_return;
mod rename;
mod reseed;
pub(crate) mod resemblance;
pub(crate) mod saved;
#[doc(hidden)]
pub mod shiviz;
pub mod shrink;
#[doc(hidden)]
pub mod step;
mod substitute;
#[doc(hidden)]
pub mod svg;
#[doc(hidden)]
pub mod text;
mod unsent;
pub(crate) mod viewer;

use std::path::Path;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::world::{
    Action, ActionKind, CALLS_RETURN, Clocks, Instance, Kind, Liveness, Params, Property,
    PropertyChecker, Violation, World,
};

use saved::{Step, Transition};

/// The version of trace files that this crate writes and reads.
pub const VERSION: u32 = 1;

/// A saved run, usually a counterexample, as it is stored in a JSON file.
#[doc(alias = "counterexample")]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TraceFile {
    /// The version of the file format: see [`VERSION`].
    pub version: u32,
    /// The name of the scenario.
    pub scenario: String,
    /// The origin of the run: `check`, or `simulate` with the seed. Each setting of the run's
    /// schedule follows as `--set KEY=VALUE`, and `--property "NAME"` if only one was checked.
    pub from: String,
    /// The violation, if there is one.
    pub violation: Option<Violation>,
    /// The name of a variant that satisfies the violated property when it follows the trace as far
    /// as it can.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kept_by: Option<String>,
    /// The settings of the world of which the trace is a path.
    #[serde(alias = "numbers")]
    pub params: Params,
    /// The scenario's own settings, if the trace is a log of the runtime. Such a trace is a path of
    /// an asynchronous world, so `params` does not have the configured drift, delays and budgets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hosted: Option<Params>,
    /// The actions as text, beginning with the start.
    pub trace: Vec<String>,
    /// The length of the stem, if the trace is a lasso: the number of steps before its cycle.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cycle: Option<usize>,
}

/// The error for a trace that can't be read or replayed.
#[derive(Debug, thiserror::Error)]
pub enum BadTrace {
    /// The file can't be read.
    #[error("{0}: {1}")]
    Unreadable(String, std::io::Error),
    /// The file is truncated, at the given line.
    #[error("{0}: the trace file is truncated at line {1}")]
    CutOff(String, usize),
    /// The file is not a trace file.
    #[error("{file}:{line}: {reason}")]
    Malformed {
        /// The path of the file.
        file: String,
        /// The line number, counted from 1.
        line: usize,
        /// What is wrong in that line.
        reason: String,
    },
    /// The file has an unsupported version of the format.
    #[error("{file}: the trace has version {found}, but this seedbed reads version {VERSION}")]
    Version {
        /// The path of the file.
        file: String,
        /// The version of the file.
        found: u64,
    },
    /// The settings in the file are not valid.
    #[error("{file}: the parameters are not valid: {reason}")]
    Params {
        /// The path of the file.
        file: String,
        /// Why the settings are not valid.
        reason: String,
    },
    /// A step of the trace is not enabled.
    #[error(
        "step {step} of the trace, `{action}`, is not possible{}",
        if *step > 1 { ", though the earlier steps are: the protocol or the scenario has changed" }
        else { ": the protocol or the scenario has changed" }
    )]
    Disabled {
        /// The step's index in the trace; the start is 0.
        step: usize,
        /// The text of the step.
        action: String,
    },
    /// The first step, which is given, is not a start of the scenario.
    #[error("the trace must begin with a start of this scenario; it begins with `{0}`")]
    Start(String),
}

impl TraceFile {
    /// The file of a finite run without a violation.
    pub(crate) fn new(scenario: &str, from: &str, params: &Params, trace: Vec<String>) -> Self {
        TraceFile {
            version: VERSION,
            scenario: scenario.to_owned(),
            from: from.to_owned(),
            violation: None,
            kept_by: None,
            params: params.clone(),
            hosted: None,
            trace,
            cycle: None,
        }
    }

    /// Reads a trace file.
    ///
    /// # Errors
    /// If the file can't be read, is malformed, or has an unsupported version.
    pub fn read(path: &Path) -> Result<TraceFile, BadTrace> {
        let file = path.display().to_string();
        let text = std::fs::read_to_string(path);
        let text = text.map_err(|error| BadTrace::Unreadable(file.clone(), error))?;
        let malformed = |error: &serde_json::Error| match error.classify() {
            serde_json::error::Category::Eof => BadTrace::CutOff(file.clone(), error.line()),
            _ => BadTrace::Malformed {
                file: file.clone(),
                line: error.line(),
                reason: format!("not a trace file: {error}"),
            },
        };
        // Checks the version first: a file of another version is not malformed.
        let value: serde_json::Value =
            serde_json::from_str(&text).map_err(|error| malformed(&error))?;
        if let Some(found) = value.get("version").and_then(serde_json::Value::as_u64)
            && found != u64::from(VERSION)
        {
            return Err(BadTrace::Version { file, found });
        }
        let mut trace: TraceFile =
            serde_json::from_str(&text).map_err(|error| malformed(&error))?;
        let own = trace.hosted.as_ref().map_or(Ok(()), Params::validate);
        let schedule = trace.schedule().map(drop).map_err(|wrong| wrong.to_string());
        let params = trace.params.validate().and(own).and(schedule);
        params.map_err(|reason| BadTrace::Params { file: file.clone(), reason })?;
        // Older releases took a horizon where there are no clocks, and there it means nothing.
        if trace.params.clocks == Clocks::Asynchronous {
            trace.params.horizon = 0;
        }
        Ok(trace)
    }

    /// Returns whether the trace comes from a simulation and shrinking has not been tried on it.
    pub fn is_long(&self) -> bool {
        self.from.starts_with("simulate") && !self.from.contains(';')
    }

    /// Writes the trace to a file, atomically.
    ///
    /// # Errors
    /// If the folder or the file can't be written.
    pub fn write(&self, path: &Path) -> std::io::Result<()> {
        let json = serde_json::to_string_pretty(self).expect("a trace is plain data");
        crate::process::replace_file(path, &(json + "\n"))
    }
}

/// The result of a replay.
#[derive(Debug)]
pub struct Replayed {
    /// The action that starts the run.
    pub start: Action,
    /// The global states of the run, each with the action that leads to the next state.
    pub path: Vec<(World, Option<Action>)>,
    /// The first violation of a safety property, or the liveness violation of the whole path.
    pub violation: Option<Violation>,
    /// The length of the stem, if the path is a lasso: the number of steps before its cycle.
    pub cycle: Option<usize>,
}

/// Replays the steps of a trace in the model checker's world, and checks the safety properties in
/// each state.
///
/// # Errors
/// If a step is not enabled.
pub fn replay(instance: &Arc<Instance>, trace: &[String]) -> Result<Replayed, BadTrace> {
    replay_steps(instance, trace)
}

/// The same for actions or their words.
pub(crate) fn replay_steps(
    instance: &Arc<Instance>,
    trace: &[impl Step],
) -> Result<Replayed, BadTrace> {
    let (start, path) = followed(instance, trace)?;
    let property_checker = PropertyChecker::new(instance);
    let violation = path.iter().find_map(|(world, _)| property_checker.examine(world));
    Ok(Replayed { start, path, violation, cycle: None })
}

/// The same, but it prefers a violation that needs few runs to quiescence: one of a state by
/// itself, or else that of the latest state whose quiescent state violates a property.
pub(crate) fn replay_quickly(
    instance: &Arc<Instance>,
    trace: &[impl Step],
) -> Result<Replayed, BadTrace> {
    let (start, path) = followed(instance, trace)?;
    let property_checker = PropertyChecker::new(instance);
    let worlds = || path.iter().map(|(world, _)| world);
    let violation = worlds()
        .find_map(|world| property_checker.so_far(world))
        .or_else(|| worlds().rev().find_map(|world| property_checker.at_rest(world)));
    Ok(Replayed { start, path, violation, cycle: None })
}

/// The start of a trace, and the worlds on its path, each with the action that leads to the next.
type Followed = (Action, Vec<(World, Option<Action>)>);

/// Follows a trace without judging it.
///
/// # Errors
/// If a step is not enabled.
pub(crate) fn followed(
    instance: &Arc<Instance>,
    trace: &[impl Step],
) -> Result<Followed, BadTrace> {
    let first = trace.first().ok_or_else(|| BadTrace::Start(String::new()))?;
    let (mut world, start) =
        first.start(instance).ok_or_else(|| BadTrace::Start(first.text(instance)))?;
    let mut path = Vec::with_capacity(trace.len());
    for (step, wanted) in trace.iter().enumerate().skip(1) {
        let disabled = || BadTrace::Disabled { step, action: wanted.text(instance) };
        let Transition { action, next } = taken(&world, wanted).ok_or_else(disabled)?;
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
pub fn replay_file(instance: &Arc<Instance>, file: &TraceFile) -> Result<Replayed, BadTrace> {
    replay_recorded(instance, &file.trace, file.violation.as_ref(), file.cycle)
}

/// The same for the parts of a file: the steps, the violation that it names, and its cycle.
pub(crate) fn replay_recorded(
    instance: &Arc<Instance>,
    trace: &[impl Step],
    recorded: Option<&Violation>,
    cycle: Option<usize>,
) -> Result<Replayed, BadTrace> {
    let mut replayed = replay_steps(instance, trace)?;
    replayed.cycle = cycle.filter(|cycle| *cycle + 1 < replayed.path.len());
    if replayed.cycle.is_some() {
        liveness::count_copies(&mut replayed.path);
    }
    let Some(named) = recorded else { return Ok(replayed) };
    let named = &Violation::new(instance.current_property(&named.property), &named.reason);
    match &replayed.violation {
        None => replayed.violation = replayed.never_does(named),
        Some(found) if found.property != named.property => {
            let property_checker = PropertyChecker::new(instance);
            if replayed.first_violation_of(&named.property, &property_checker).is_some() {
                replayed.violation = Some(named.clone());
            }
        }
        Some(_) => {}
    }
    Ok(replayed)
}

/// The enabled action that a step is.
pub(crate) fn enabled_as(world: &World, wanted: &impl Step) -> Option<Action> {
    taken(world, wanted).map(|transition| transition.action)
}

/// Takes a step, if it is enabled. A world lists only a single tick, but more may pass in one step.
fn taken(world: &World, wanted: &impl Step) -> Option<Transition> {
    match wanted.ticks() {
        Some(ticks) => Transition::of(world, ActionKind::Tick(ticks).into()),
        None => wanted.taken_in(world),
    }
}

impl Replayed {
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
    pub fn end_where_violated(&mut self, property_checker: &PropertyChecker) {
        let Some(violation) = self.violation.as_ref().filter(|_| self.cycle.is_none()) else {
            return;
        };
        let instance = Arc::clone(&self.path[0].0.system.instance);
        if ending::is_judged_at_rest(&instance, violation) {
            let mut world = self.path.pop().expect("a path has an end").0;
            let ending = ending::Ending::of(&world);
            self.cycle = ending.cycle.map(|stem| self.path.len() + stem);
            for action in ending.actions {
                let next = world.after(&action).expect("an enabled action can be done");
                self.path.push((world, Some(action)));
                world = next;
            }
            self.path.push((world, None));
        } else if let Some(first) = self.first_violation_of(&violation.property, property_checker) {
            self.path.truncate(first + 1);
            self.path[first].1 = None;
        }
    }

    /// The first state that violates this property.
    fn first_violation_of(
        &self,
        property: &str,
        property_checker: &PropertyChecker,
    ) -> Option<usize> {
        let properties = &self.path[0].0.system.instance.properties;
        // A deadlock violates `CALLS_RETURN` in a state, also if that is a liveness property.
        let is_of_states = |it: &Property| !matches!(it.kind, Kind::Liveness(_));
        let place = properties.iter().position(|it| it.name == property && is_of_states(it));
        self.path.iter().position(|(world, _)| match place {
            Some(place) => property_checker.is_violated(world, place),
            // Every scenario has this property.
            None => property_checker.so_far(world).is_some_and(|it| it.property == property),
        })
    }

    /// The violation of a property by the whole run: what should happen never does.
    fn never_does(&self, named: &Violation) -> Option<Violation> {
        let property = named.property.as_str();
        let instance = &self.path[0].0.system.instance;
        let mut liveness = instance.liveness().filter(|(_, name, _)| *name == property);
        let found =
            liveness.find_map(|liveness| liveness::violation(&self.path, self.cycle, liveness));
        if found.is_some() || property != CALLS_RETURN {
            return found;
        }
        // A run of the simulator need not come back to an earlier state.
        let hangs = || self.path.last().and_then(|(end, _)| end.hanging_calls());
        let unanswered = || liveness::unanswered(&self.path);
        if named.is_unanswered() {
            unanswered().or_else(hangs)
        } else {
            hangs().or_else(unanswered)
        }
    }

    /// Returns the actions of the run, beginning with the start.
    pub fn actions(&self) -> Vec<Action> {
        let steps = self.path.iter().filter_map(|(_, action)| action.clone());
        std::iter::once(self.start.clone()).chain(steps).collect()
    }
}

/// The path by which the explorer addresses the last world: the index of the start, then the index
/// of each action among the enabled ones.
///
/// # Panics
/// If an action of the path is not enabled.
#[doc(hidden)]
pub fn explorer_path(instance: &Arc<Instance>, replayed: &Replayed) -> String {
    let first = &replayed.path[0].0;
    let start = World::starts(instance).position(|(world, _)| world == *first);
    let mut indices = vec![start.expect("a path begins where a world starts").to_string()];
    // The explorer keeps all messages, which a replay need not do.
    let mut world = first.clone();
    for action in replayed.path.iter().filter_map(|(_, action)| action.as_ref()) {
        // The explorer has one step for each tick.
        let (single, times) = match action.did {
            ActionKind::Tick(ticks) => (ActionKind::Tick(1).into(), ticks),
            _ => (action.clone(), 1),
        };
        for _ in 0..times {
            let index = world.enabled_with_overtime().iter().position(|enabled| *enabled == single);
            indices.push(index.expect("the path was replayed").to_string());
            world = world.after(&single).expect("an enabled action can be done");
        }
    }
    indices.join("/")
}
