//! The released functions that replay a run, and their results.

use std::sync::Arc;

use seedbed_engine::released::{actions, transitions};

use crate::adapted::Adapted;
use crate::lenient_replay::{LenientRun, replay_leniently};
use crate::world::verify::{PropertyChecker, Violation};
use crate::world::{Action, Finding, Instance, Transition, World};
use crate::{
    BadTrace, ReplayedRun, Trace, TraceFile, path_in_explorer, replay_recorded, replay_steps,
    substitute,
};

/// A path with transitions in place of its actions.
#[inline]
pub fn current_path(path: &[(World, Option<Action>)]) -> Vec<(World, Option<Transition>)> {
    path.iter()
        .map(|(world, action)| (world.clone(), action.as_ref().map(|it| world.transition(it))))
        .collect()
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

impl From<ReplayedRun> for Replayed {
    #[inline]
    fn from(run: ReplayedRun) -> Self {
        let path = run.path.into_iter().map(|(world, step)| (world, step.map(Action::from)));
        Replayed {
            start: run.start.into(),
            path: path.collect(),
            violation: run.violation.map(Violation::from),
            cycle: run.cycle,
        }
    }
}

impl Replayed {
    #[inline]
    fn current(&self) -> ReplayedRun {
        ReplayedRun {
            start: self.start.unresolved(),
            path: current_path(&self.path),
            violation: self.violation.as_ref().map(Finding::from),
            cycle: self.cycle,
        }
    }

    /// The number of steps after which the states repeat that come last, if the run is endless: the
    /// cycle of a lasso, or the end of a run in which nothing happens any more although something
    /// should.
    #[doc(hidden)]
    #[inline]
    pub fn repeats(&self) -> Option<usize> {
        self.current().repeats()
    }

    /// Ends the run where its violation stands. That is the first state that violates the property,
    /// since nothing that comes later changes this. For a property of the end, it is the
    /// quiescent state, or the end of the cycle that it repeats instead.
    #[doc(hidden)]
    #[inline]
    pub fn end_where_violated(&mut self, property_checker: &PropertyChecker) {
        let mut run = self.current();
        run.end_where_violated(property_checker.evaluator());
        *self = run.into();
    }

    /// Returns the actions of the run, beginning with the start.
    #[inline]
    pub fn actions(&self) -> Vec<Action> {
        let steps = self.path.iter().filter_map(|(_, action)| action.clone());
        std::iter::once(self.start.clone()).chain(steps).collect()
    }
}

/// Replays the steps of a trace in the model checker's world, and checks the safety properties in
/// each state.
///
/// # Errors
/// If a step is not enabled.
#[inline]
pub fn replay(instance: &Arc<Instance>, trace: &[String]) -> Result<Replayed, BadTrace> {
    replay_steps(&Instance::entered(instance), trace).map(Replayed::from)
}

/// Replays a trace file, and checks the property that the file names.
///
/// If some state violates that property, the result has that violation. If no state violates any
/// property, the whole path is checked against the liveness property that the file names, or for
/// open calls that can't be answered.
///
/// # Errors
/// If a step is not enabled.
#[inline]
pub fn replay_file(instance: &Arc<Instance>, file: &TraceFile) -> Result<Replayed, BadTrace> {
    let recorded = file.violation.as_ref().map(Finding::from);
    replay_recorded(&Instance::entered(instance), &file.trace, recorded.as_ref(), file.cycle)
        .map(Replayed::from)
}

/// The path by which the explorer addresses the last world: the index of the start, then the index
/// of each action among the enabled ones.
///
/// # Panics
/// If an action of the path is not enabled.
#[doc(hidden)]
#[inline]
pub fn explorer_path(instance: &Arc<Instance>, replayed: &Replayed) -> String {
    path_in_explorer(&Instance::entered(instance), &replayed.current())
}

/// The result of a lenient replay.
#[derive(Clone, Debug)]
pub struct LenientReplay {
    /// The steps that were taken, the start first.
    pub trace: Vec<Action>,
    /// The violation, if there is one.
    pub violation: Option<Violation>,
}

impl From<LenientRun> for LenientReplay {
    #[inline]
    fn from(run: LenientRun) -> Self {
        LenientReplay { trace: actions(run.trace), violation: run.violation.map(Violation::from) }
    }
}

/// Replays a trace leniently, to its end or to the first violation. The trace is of a world with
/// `clients` clients, and its values have the numbers that they have in this one.
#[inline]
pub fn lenient_replay(instance: &Arc<Instance>, wishes: &[Action], clients: u32) -> LenientReplay {
    replay_leniently(&Instance::entered(instance), &transitions(wishes, instance), clients).into()
}

/// Replays a trace of which only the words are known, since no world can take all its steps any
/// more: see [`adapted`](crate::adapted). Words do not say of which protocol they are, and
/// any number of steps may be dropped. `AnyScenario::replay` refuses a trace of another protocol,
/// or one of which too little is left.
#[inline]
pub fn lenient_replay_words(instance: &Arc<Instance>, trace: &[String]) -> LenientReplay {
    let instance = &Instance::entered(instance);
    let file = Trace::new("", "", instance.settings(), trace.to_vec());
    let wishes = Adapted::read(Arc::clone(instance), &file).actions;
    replay_leniently(instance, &wishes, instance.settings().clients).into()
}

/// Finds the enabled action that equals `wish`, an action of a world with `clients` clients, or
/// else the most similar one.
#[inline]
pub fn nearest(world: &World, wish: &Action, clients: u32) -> Option<Action> {
    let taken = substitute::take_nearest(world, &world.transition(wish), clients)?;
    Some(taken.action.into())
}

/// Starts a world with these choices. Surplus choices are ignored, and too large ones lowered.
#[inline]
pub fn start(instance: &Arc<Instance>, choices: &[u32]) -> (World, Action) {
    let (world, start) = substitute::start(&Instance::entered(instance), choices);
    (world, start.into())
}

/// The shortest sequence of deliveries that enables a step, with that step at its end. It is empty
/// if the sequence would be too long, or if `steps_left` runs out.
#[inline]
pub fn detour(
    world: &World,
    step: impl Fn(&World) -> Option<Action>,
    steps_left: &mut u64,
) -> Vec<Action> {
    let wanted = |world: &World| Some(world.transition(&step(world)?));
    actions(substitute::detour(world, wanted, steps_left))
}
