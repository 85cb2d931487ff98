//! A run that follows a saved trace, and which of its actions stands for which saved step.

use std::sync::Arc;

use crate::world::{Instance, Transition, World};

use super::counterpart::Counterparts;
use super::saved;
use super::substitute::{self, detour};

/// How many steps the search for detours may take.
const DETOUR_STEPS_MAX: u64 = 20_000;

/// An action of a run that follows a saved trace.
#[derive(Clone)]
pub(super) struct Aligned {
    pub action: Transition,
    /// The index of the saved step whose counterpart the action is; `None` if it was inserted.
    pub step: Option<usize>,
}

/// A run that follows a saved trace, with the start first. The saved steps keep their order.
pub(super) type Alignment = Vec<Aligned>;

/// The world in which a saved trace begins, and its start.
pub(super) fn start(instance: &Arc<Instance>, trace: &[String]) -> (World, Aligned) {
    let first = trace.first().map_or("", String::as_str);
    let lenient = || substitute::start(instance, &saved::choices(first));
    let (world, action) = saved::start(instance, first).unwrap_or_else(lenient);
    (world, Aligned { action, step: Some(0) })
}

/// Takes the counterpart of each saved step that has one, and never backtracks. With `detours`,
/// other messages may arrive first if a step needs that, and no name may be a new one.
pub(super) fn greedy(
    instance: &Arc<Instance>,
    trace: &[String],
    detours: bool,
) -> (Alignment, Counterparts) {
    let (mut world, start) = start(instance, trace);
    let (mut run, mut counterparts) = (vec![start], Counterparts::of(trace));
    let mut steps_left = if detours { DETOUR_STEPS_MAX } else { 0 };
    for (step, was) in trace.iter().enumerate().skip(1) {
        counterparts.accepts_new_names = steps_left == 0;
        let find = |world: &World| counterparts.find(world, was);
        let mut actions = match find(&world) {
            None if steps_left > 0 => detour(&world, find, &mut steps_left),
            found => Vec::from_iter(found),
        };
        for action in &actions {
            world.execute(action).expect("an enabled action can be done");
        }
        let Some(action) = actions.pop() else { continue };
        counterparts.learn(was, &action, instance);
        run.extend(actions.into_iter().map(|action| Aligned { action, step: None }));
        run.push(Aligned { action, step: Some(step) });
    }
    counterparts.accepts_new_names = false;
    (run, counterparts)
}
