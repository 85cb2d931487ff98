//! The end of a run that violates a property of the quiescent state: the steps that decide it may
//! come after the last state that a search has judged, such as the arrival of a late message. If
//! the world never becomes quiescent, the run ends in the cycle that it repeats. So does a seed's
//! run that violates a liveness property.

use std::collections::HashMap;
use std::sync::Arc;

use crate::world::{
    CALLS_RETURN, Cause, Disk, Finding, Goal, Instance, Kind, Lasso, ROUNDS_TO_SETTLE, Recurrence,
    State, Transition, Work, World,
};

use super::goals::missed_after_path;
use super::metered::metered;
use super::saved::Step;

pub use super::released::analysis::with_ending;

/// How many steps may be taken to find out which ones can be left out.
const STEPS_MAX: usize = 50_000;

/// How many handlers may be executed to find out which steps can be left out.
const HANDLERS_MAX: u64 = 4_000;

/// A run in words, with the steps that decide its violation; and the number of steps before their
/// cycle, if they end in one.
pub fn words_with_ending(
    instance: &Arc<Instance>,
    run: &[impl Step],
    violation: Option<&Finding>,
) -> (Vec<String>, Option<usize>) {
    let mut words: Vec<_> = run.iter().map(|step| step.text(instance)).collect();
    let mut cycle = None;
    if let Some(violation) = violation.filter(|violation| has_ending(instance, violation))
        && let Ok((_, path)) = super::followed(instance, run)
    {
        let ending = Ending::of(&path, violation);
        cycle = ending.cycle.map(|stem| run.len() - 1 + stem);
        words.extend(instance.stored_steps(&ending.actions));
    }
    (words, cycle)
}

/// Whether a property is judged in the quiescent state.
pub fn is_judged_at_rest(instance: &Instance, violation: &Finding) -> bool {
    let violated = instance.index_of_violated(violation);
    violated.is_some_and(|index| instance.properties[index].kind == Kind::Quiescent)
}

/// Whether the steps that decide a violation may come after the end of its run.
pub(super) fn has_ending(instance: &Instance, violation: &Finding) -> bool {
    is_judged_at_rest(instance, violation)
        || violation.cause == Cause::RepeatedView
        || violation.cause == Cause::NoProgress
            && violation.property != CALLS_RETURN
            && Goal::all(instance).any(|goal| goal.name == violation.property)
}

/// The steps that follow the last state of a run.
#[derive(Default)]
pub(super) struct Ending {
    pub actions: Vec<Transition>,
    /// How many of `actions` come before those that repeat for ever, if some do.
    pub cycle: Option<usize>,
}

impl Ending {
    /// The steps that decide what becomes of a run without further faults and calls. There are
    /// none if that is not known.
    pub fn of(path: &[(World, Option<Transition>)], violation: &Finding) -> Ending {
        let (world, _) = path.last().expect("a path has an end");
        if !is_judged_at_rest(&world.system.instance, violation) {
            let missed = world.can_go_on().then(|| missed_after_path(path, &violation.property));
            return match missed.flatten() {
                Some(Lasso { actions, cycle: Some(stem), recurrence: Recurrence::Exact }) => {
                    Ending::lasso(world, actions, stem)
                }
                Some(Lasso { actions, cycle, .. }) => Ending { actions, cycle },
                None => Ending::default(),
            };
        }
        let mut attempts = world.attempts_to_settle(ROUNDS_TO_SETTLE, |_| false);
        let Some(real) = attempts.find(|attempt| !attempt.depends_on_stopped_clocks) else {
            return Ending::default();
        };
        match (real.end, real.cycle) {
            (Ok(rest), _) => Ending { actions: deciding(world, real.path, &rest), cycle: None },
            (Err(_), Some(stem)) => Ending::lasso(world, real.path, stem),
            (Err(_), None) => Ending::default(),
        }
    }

    /// A lasso with the same steps in its cycle as this one, without repetitions.
    fn lasso(world: &World, actions: Vec<Transition>, stem: usize) -> Ending {
        let mut steps = Edge::all(world, actions);
        let mut cycle = without_repeated_loops(steps.split_off(stem));
        let mut stem: Vec<Edge> = Vec::new();
        for step in steps {
            if let Some(entry) = cycle.iter().position(|it| it.from == step.from) {
                cycle.rotate_left(entry);
                break;
            }
            let loop_begins = stem.iter().position(|it| it.from == step.from);
            stem.truncate(loop_begins.unwrap_or(stem.len()));
            stem.push(step);
        }
        let actions = stem.iter().chain(&cycle).map(|step| step.action.clone()).collect();
        Ending { actions, cycle: Some(stem.len()) }
    }
}

/// An action between two worlds, which are given by their numbers.
#[derive(PartialEq)]
struct Edge {
    from: usize,
    to: usize,
    action: Transition,
}

impl Edge {
    /// The edges of a path that begins in a world.
    #[expect(clippy::mutable_key_type, reason = "the read set is no part of a world")]
    fn all(world: &World, actions: Vec<Transition>) -> Vec<Edge> {
        let (mut world, mut from) = (world.clone(), 0);
        let mut numbers = HashMap::from([(world.clone(), 0)]);
        Vec::from_iter(actions.into_iter().map(|action| {
            world = world.next_state(&action).expect("an enabled action can be done");
            let new = numbers.len();
            let to = *numbers.entry(world.clone()).or_insert(new);
            Edge { from: std::mem::replace(&mut from, to), to, action }
        }))
    }
}

/// A cycle without each loop whose edges it has taken before. It has all the edges that it had, so
/// it is as fair.
fn without_repeated_loops(cycle: Vec<Edge>) -> Vec<Edge> {
    let mut kept: Vec<Edge> = Vec::new();
    for edge in cycle {
        let end = edge.to;
        kept.push(edge);
        if let Some(begin) = kept.iter().rposition(|it| it.from == end)
            && kept[begin..].iter().all(|it| kept[..begin].contains(it))
        {
            kept.truncate(begin);
        }
    }
    kept
}

/// The fewest steps, of those that lead to the quiescent state, after which all nodes are as they
/// are there, and stay so.
fn deciding(world: &World, mut path: Vec<Transition>, rest: &World) -> Vec<Transition> {
    let rest = states(rest);
    let mut steps_left = STEPS_MAX;
    let work = Work::of(HANDLERS_MAX);
    let world = &world.counted_by(&metered(&world.system.instance, &work));
    // First large parts are left out, then single steps.
    let mut part = path.len();
    while part > 0 {
        let mut end = path.len();
        while end > 0 {
            let begin = end.saturating_sub(part);
            let without = [&path[..begin], &path[end..]].concat();
            let Some(left) = steps_left.checked_sub(without.len() + 1) else { return path };
            steps_left = left;
            let is_enough = decides(world, &without, &rest, &mut steps_left);
            if work.is_exceeded() {
                return path;
            } else if is_enough {
                path = without;
            }
            end = begin;
        }
        part /= 2;
    }
    path
}

/// The memory and the disk of each node.
fn states(world: &World) -> Vec<(Option<State>, Disk)> {
    world.system.nodes.iter().map(|node| (node.state, node.disk())).collect()
}

/// Whether all nodes have these states after some steps, and keep them until quiescence.
fn decides(
    world: &World,
    path: &[Transition],
    rest: &[(Option<State>, Disk)],
    steps_left: &mut usize,
) -> bool {
    let mut end = world.clone();
    if !path.iter().all(|action| end.take(action)) || states(&end) != rest {
        return false;
    }
    let Some((_, onwards)) = end.path_to_quiescence(ROUNDS_TO_SETTLE) else { return false };
    *steps_left = steps_left.saturating_sub(onwards.len());
    let mut world = end;
    onwards.iter().all(|action| world.execute(action).is_ok() && states(&world) == rest)
}
