//! The end of a run that violates a property of the quiescent state: the steps that decide it may
//! come after the last state that a search has judged, such as the arrival of a late message.

use std::sync::Arc;

use crate::world::verify::{ROUNDS_TO_SETTLE, Violation};
use crate::world::{Action, Instance, Kind, State, World};

use super::saved::Step;

/// How many steps may be taken to find out which ones can be left out.
const STEPS_MAX: usize = 50_000;

/// A saved trace with the steps that decide its violation.
pub fn with_ending(
    instance: &Arc<Instance>,
    trace: Vec<String>,
    violation: Option<&Violation>,
) -> Vec<String> {
    words_with_ending(instance, &trace, violation)
}

/// A run in words, with the steps that decide its violation.
pub(crate) fn words_with_ending(
    instance: &Arc<Instance>,
    run: &[impl Step],
    violation: Option<&Violation>,
) -> Vec<String> {
    let mut words: Vec<_> = run.iter().map(|step| step.text(instance)).collect();
    if violation.is_some_and(|violation| is_judged_at_rest(instance, violation))
        && let Ok((_, path)) = super::followed(instance, run)
        && let Some((end, _)) = path.last()
    {
        words.extend(instance.trace(&ending(end)));
    }
    words
}

/// Whether a property is judged in the quiescent state.
pub(crate) fn is_judged_at_rest(instance: &Instance, violation: &Violation) -> bool {
    let mut properties = instance.properties.iter();
    properties.any(|it| it.kind == Kind::Quiescent && it.name == violation.property)
}

/// The fewest steps, of those that lead to the quiescent state, after which all nodes are as they
/// are there, and stay so. There are none if the world never becomes quiescent.
pub(super) fn ending(world: &World) -> Vec<Action> {
    let Some((rest, mut path)) = world.settled(ROUNDS_TO_SETTLE) else { return Vec::new() };
    let rest = states(&rest);
    let mut steps_left = STEPS_MAX;
    // First large parts are left out, then single steps.
    let mut part = path.len();
    while part > 0 {
        let mut end = path.len();
        while end > 0 {
            let begin = end.saturating_sub(part);
            let without = [&path[..begin], &path[end..]].concat();
            let Some(left) = steps_left.checked_sub(without.len() + 1) else { return path };
            steps_left = left;
            if decides(world, &without, &rest, &mut steps_left) {
                path = without;
            }
            end = begin;
        }
        part /= 2;
    }
    path
}

fn states(world: &World) -> Vec<Option<State>> {
    world.system.nodes.iter().map(|node| node.state).collect()
}

/// Whether all nodes have these states after some steps, and keep them until the world is at rest.
fn decides(world: &World, path: &[Action], rest: &[Option<State>], steps_left: &mut usize) -> bool {
    let take = |world: World, action: &Action| {
        world.is_enabled(action).then(|| world.after(action).ok()).flatten()
    };
    let Some(end) = path.iter().try_fold(world.clone(), take) else { return false };
    if states(&end) != rest {
        return false;
    }
    let Some((_, onwards)) = end.settled(ROUNDS_TO_SETTLE) else { return false };
    *steps_left = steps_left.saturating_sub(onwards.len());
    let mut world = end;
    onwards.iter().all(|action| world.apply(action).is_ok() && states(&world) == rest)
}
