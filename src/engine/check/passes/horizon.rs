//! No counterexample rests on a stopped clock.
//!
//! A search stops the clocks at the horizon, while timers go on. That keeps the state space finite,
//! and explores much of what happens later. But such a path need not be a run of the world, whose
//! clocks never stop. So each counterexample is replayed with running clocks.
//!
//! If that run violates nothing, a second search judges only the states up to the horizon. Those
//! are real, because no clock has stopped on any path to them. The report of a pass names the
//! horizon.

use std::sync::Arc;

use crate::check::space::Space;
use crate::check::{CheckOptions, Checked, Verdict};
use crate::world::{
    Action, ActionKind, Instance, Liveness, Params, PropertyChecker, Sort, Violation, World,
    needs_later_horizon,
};

use super::common::STATES_AHEAD;

/// Searches a timed world. A violation in the result is one with clocks that never stop.
pub(super) fn decided(
    instance: &Arc<Instance>,
    options: CheckOptions,
    search: impl Fn(&Space, CheckOptions) -> Checked,
) -> Checked {
    let space = Space::new(instance);
    let mut first = search(&space, options);
    if confirm(&mut first, &space) {
        return first;
    } else if is_endless(&first, instance) {
        return undecided(first);
    }
    let params = Params { horizon: instance.params.horizon + 1, ..instance.params.clone() };
    let longer = Arc::new(Instance { params, ..Instance::clone(instance) });
    let space = Space { skips_horizon: true, ..Space::new(&longer) };
    let mut second = search(&space, options);
    second.seconds += first.seconds;
    if second.verdict == Verdict::Holds && instance.params.horizon == 0 {
        let reason = "nodes act by their clocks, which stand still without `horizon`".to_owned();
        second.verdict = Verdict::Vacuous { reason };
    }
    if confirm(&mut second, &space) { second } else { undecided(second) }
}

/// The result of a search whose counterexample is no run with running clocks.
fn undecided(found: Checked) -> Checked {
    let property = found.verdict.violation().map_or("", |violation| &violation.property);
    let reason = needs_later_horizon(property);
    found.undecided(reason)
}

/// Whether a violation is about what happens for ever after its last step, and no single state
/// shows it.
fn is_endless(found: &Checked, instance: &Instance) -> bool {
    found.verdict.violation().is_some_and(|violation| {
        let is_liveness = instance.liveness().any(|(_, name, _)| name == violation.property);
        violation.is_unanswered() || is_liveness && !violation.is_deadlock()
    })
}

/// Replaces the counterexample of a search, if it has one, by its run with running clocks. Returns
/// false if that run violates nothing.
fn confirm(found: &mut Checked, space: &Space) -> bool {
    let Verdict::Violated(violation) = &found.verdict else { return true };
    let Some(run) = ConcreteRun::of(space, &found.trace) else { return false };
    if is_endless(found, &space.instance) {
        return run.is_the_path && continues_alike(space, &run, violation, found.cycle);
    }
    let end = run.worlds.last().expect("a run has a start");
    if run.is_the_path && end.system.overtime == 0 {
        return true;
    }
    let Some(violation) = PropertyChecker::new(&space.instance).examine(end) else { return false };
    found.verdict = Verdict::Violated(violation);
    found.trace = run.actions;
    true
}

/// Whether neither the property of an endless violation depends on the time, nor a step on which
/// the violation rests.
fn continues_alike(
    space: &Space,
    run: &ConcreteRun,
    violation: &Violation,
    cycle: Option<usize>,
) -> bool {
    let is_misjudged = |(property, name, _): (usize, &str, Liveness)| {
        let mut systems = run.worlds.iter().map(|world| &world.system);
        name == violation.property && systems.any(|it| it.is_judged_by_stopped_clocks(property))
    };
    if space.instance.liveness().any(is_misjudged) {
        return false;
    }
    if let Some(stem) = cycle {
        let mut steps = run.worlds[stem..].iter().zip(&run.actions[stem + 1..]);
        return !steps.any(|(world, action)| world.depends_on_time(action));
    }
    let mut liveness = space.instance.liveness();
    let is_out_of_reach = liveness.any(|(_, name, kind)| {
        name == violation.property && matches!(kind, Liveness::AlwaysReachable(_))
    });
    let end = run.worlds.last().expect("a run has a start");
    if !(violation.is_unanswered() || is_out_of_reach) || !end.system.may_depend_on_time() {
        return true;
    }
    space.never_leads_to(end, |world, step, _| world.depends_on_stopped_clocks(step), STATES_AHEAD)
}

/// A path of a search, taken with clocks that never stop.
struct ConcreteRun {
    /// Its actions, with the start first.
    actions: Vec<Action>,
    /// The world after each action.
    worlds: Vec<World>,
    /// Whether it has the same actions and states as the path.
    is_the_path: bool,
}

impl ConcreteRun {
    /// `None` if some step has no counterpart with running clocks.
    fn of(space: &Space, path: &[Action]) -> Option<ConcreteRun> {
        let (start, steps) = path.split_first()?;
        let mut stopped = space.end_of(&path[..1])?;
        let (first, _) = World::started(&space.instance, &start.choices)?;
        let mut run =
            ConcreteRun { actions: vec![start.clone()], worlds: vec![first], is_the_path: true };
        for step in steps {
            let world = run.worlds.last().expect("a run has a start");
            let action = counterpart(step, &stopped, world)?;
            let next = world.after(&action).ok()?;
            stopped = space.successor(&stopped, step).ok()?;
            run.is_the_path &= action == *step && next == stopped;
            run.actions.push(action);
            run.worlds.push(next);
        }
        Some(run)
    }
}

/// The action of `real` that corresponds to one of `stopped`. Messages, timers and operations may
/// contain other times, so they are matched by their rank among those of the same enum variant.
fn counterpart(step: &Action, stopped: &World, real: &World) -> Option<Action> {
    if real.is_enabled(step) {
        return Some(step.clone());
    }
    let machine = &real.system.instance.machine;
    let is_alike = |other: &Action| {
        use ActionKind::*;
        let has_same_subject = match (step.did, other.did) {
            (Deliver(from, to, ours), Deliver(sender, receiver, theirs))
            | (Lose(from, to, ours), Lose(sender, receiver, theirs))
            | (Duplicate(from, to, ours), Duplicate(sender, receiver, theirs)) => {
                (from, to) == (sender, receiver) && machine.same_kind(Sort::Msg, ours.0, theirs.0)
            }
            (Fire(_, ours), Fire(_, theirs)) | (FireRare(_, ours), FireRare(_, theirs)) => {
                machine.same_kind(Sort::Timer, ours.0, theirs.0)
            }
            (Call(ours, ..), Call(theirs, ..)) => ours == theirs,
            _ => false,
        };
        has_same_subject
            && (step.node(), &step.choices, step.torn) == (other.node(), &other.choices, other.torn)
    };
    let rank = stopped.enabled().into_iter().filter(is_alike).position(|other| other == *step)?;
    real.enabled().into_iter().filter(is_alike).nth(rank)
}
