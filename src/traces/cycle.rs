//! Makes the cycle of a lasso easier to understand: adds the deliveries that its nodes ignore, and
//! names a choice that it never makes, the draws that it needs, and a state without its goal.

use std::sync::Arc;

use crate::protocol::NodeId;
use crate::world::panics::catch;
use crate::world::{
    CALLS_RETURN, Cause, Finding, Goal, Instance, Transition, TransitionKind, Wording, World,
    digest_of, remark_on_draws,
};

use super::evidence::{Evidence, NODES_MAX};
use super::{followed, replay_recorded};

/// A path of worlds and the actions between them.
type Path = [(World, Option<Transition>)];

/// A lasso whose cycle also delivers the ignored messages that it sends; `None` if it sends none. A
/// search leaves these deliveries out, but to ignore a message may be the bug.
pub fn with_ignored_deliveries(
    instance: &Arc<Instance>,
    lasso: &[Transition],
    stem: usize,
    violation: &Finding,
) -> Option<Vec<Transition>> {
    let (_, path) = followed(instance, lasso).ok()?;
    let mut world = path[stem].0.clone();
    let mut surplus = path.last()?.0.waiting.flights.clone();
    for flight in &world.waiting.flights {
        let old = surplus.iter().position(|it| it.what() == flight.what())?;
        surplus.remove(old);
    }
    let mut longer = lasso[..=stem].to_vec();
    for action in &lasso[stem + 1..] {
        world.take(action).then_some(())?;
        longer.push(action.clone());
        surplus.retain(|flight| {
            let copies = |it: &World| {
                it.waiting.flights.iter().filter(|it| it.what() == flight.what()).count()
            };
            let event = TransitionKind::Deliver(flight.from, flight.to, flight.msg);
            let is_spare = copies(&world) > copies(&path[stem].0)
                || lasso[stem + 1..].iter().all(|it| it.kind != event);
            let Some(ignored) = world.no_op_delivery_of(event).filter(|_| is_spare) else {
                return true;
            };
            world.execute(&ignored).expect("an enabled action can be done");
            longer.push(ignored);
            false
        });
    }
    let is_confirmed = || {
        let replayed = replay_recorded(instance, &longer, Some(violation), Some(stem));
        replayed.is_ok_and(|it| it.violation.is_some_and(|it| it.property == violation.property))
    };
    (longer.len() > lasso.len() && is_confirmed()).then_some(longer)
}

/// Whether a step only takes away a message that a running node gets.
pub fn is_ignored(before: &World, action: &Transition, after: &World) -> bool {
    matches!(action.kind, TransitionKind::Deliver(_, to, _) if before.system.state(to).is_some())
        && before.system == after.system
        && before.waiting.timers == after.waiting.timers
        && after.waiting.replaced.is_empty()
        && after.waiting.marks.is_empty()
        && after.waiting.flights.len() < before.waiting.flights.len()
}

/// The lines that explain how a run that ends, or has a cycle after a stem, misses its goal.
pub fn remarks(path: &Path, cycle: Option<usize>, violation: &Finding) -> Vec<String> {
    let mut lines = state_without_goal(path, violation).unwrap_or_default();
    lines.extend(cycle.and_then(|stem| omitted_choice(path, stem)));
    lines.extend(cycle.and_then(|stem| needed_draws(path, stem, violation)));
    lines
}

/// The nodes in the last state in which the goal is false.
fn state_without_goal(path: &Path, violation: &Finding) -> Option<Vec<String>> {
    let instance = &path[0].0.system.instance;
    let is_violated = |goal: &Goal| goal.name == violation.property && goal.is_condition();
    let is_of_goal = matches!(violation.cause, Cause::NoProgress | Cause::RepeatedView);
    let is_false = |(world, _): &(World, _)| {
        let mut goals = Goal::all(instance).filter(is_violated);
        goals.any(|goal| catch(|| instance.machine.holds(goal.index, &world.system)) == Ok(false))
    };
    let step = (is_of_goal && violation.property != CALLS_RETURN)
        .then(|| path.iter().rposition(is_false))??;
    let states = Evidence::states(&path[step].0, NodeId::all(instance.nodes()).take(NODES_MAX));
    let heading = format!("the goal is false after step {step}:");
    Some(std::iter::once(heading).chain(states.iter().map(|it| format!("  {it}"))).collect())
}

fn needed_draws(path: &Path, stem: usize, violation: &Finding) -> Option<String> {
    let (first, _) = path.get(stem)?;
    let cycle = Vec::from_iter(path[stem..].iter().filter_map(|(_, action)| action.clone()));
    let goal = Goal::all(&first.system.instance).find(|goal| goal.name == violation.property);
    remark_on_draws(goal, first, &cycle, stem)
}

fn omitted_choice(path: &Path, stem: usize) -> Option<String> {
    let (first, _) = path.get(stem)?;
    let cycle = Vec::from_iter(path[stem..].iter().filter_map(|(_, action)| action.clone()));
    let instance = &first.system.instance;
    let is_declared =
        |event| instance.has_fair_choices(event) || instance.has_random_choices(event);
    let class = &mut |event| (!is_declared(event)).then(|| digest_of(&event));
    let (index, other) = first.omitted_outcome(&cycle, class)?;
    Some(format!(
        "the cycle never takes another value of the choice in step {}: `{}`; to require each \
         value, declare the choice with `.fair_choices(..)`",
        stem + index + 1,
        Wording::of(first).step(&path[stem + index].0, &other).sentence
    ))
}
