//! Substitutes for a step that is not enabled: the most similar step, or a detour that enables it.

use std::cmp::Reverse;
use std::collections::{HashSet, VecDeque};
use std::sync::Arc;

use seedbed_support::sorting::CompactSort;

use crate::protocol::CallId;
use crate::world::{
    Draws, Effort, Instance, Offer, Sort, Transition, TransitionKind, World, with_choices_up_to,
};

use super::saved::Successor;

/// The most lists of choices of one step that a search for substitutes tries.
pub(super) const OUTCOMES_MAX: u32 = 4_096;

/// Runs a search in which a step with very many lists of choices, such as one that draws an
/// identifier, has only its first. Whoever judges the result must do so outside of the search.
pub(super) fn with_few_choices<T>(search: impl FnOnce() -> T) -> T {
    let (Ok(found) | Err(found)) = with_choices_up_to(OUTCOMES_MAX, search);
    found
}

/// The client that makes a call, in a world with `clients` clients.
pub fn client(call: CallId, clients: u32) -> u32 {
    u32::from(call.process.0) % clients
}

/// Whether two events differ only in contents: the same nodes and clients do the same with the
/// same kind of message or timer. The second is of a world with `clients` clients.
fn are_related(
    instance: &Instance,
    one: TransitionKind,
    other: TransitionKind,
    clients: u32,
) -> bool {
    use TransitionKind::*;
    let same_kind = |sort, one, other| instance.machine.same_kind(sort, one, other);
    match (one, other) {
        (Deliver(a, b, one), Deliver(c, d, other))
        | (Lose(a, b, one), Lose(c, d, other))
        | (Duplicate(a, b, one), Duplicate(c, d, other)) => {
            (a, b) == (c, d) && same_kind(Sort::Msg, one.0, other.0)
        }
        (Fire(a, one), Fire(b, other))
        | (FireRare(a, one), FireRare(b, other))
        | (FireFault(a, one), FireFault(b, other))
        | (Break(a, one), Break(b, other)) => a == b && same_kind(Sort::Timer, one.0, other.0),
        (Call(one, ..), Call(other, ..)) | (Cancel(one), Cancel(other)) => {
            client(one, instance.settings().clients) == client(other, clients)
        }
        (one, other) => one == other,
    }
}

/// The number of characters that two texts share at their beginnings and ends.
pub(super) fn similarity(one: &str, other: &str) -> usize {
    let shared =
        |pairs: &mut dyn Iterator<Item = (u8, u8)>| pairs.take_while(|(a, b)| a == b).count();
    let ahead = shared(&mut one.bytes().zip(other.bytes()));
    ahead + shared(&mut one.bytes().rev().zip(other.bytes().rev()))
}

/// The action whose words are the most similar to these; the first, if there are several.
pub(super) fn most_similar(
    instance: &Instance,
    actions: Vec<Transition>,
    words: &str,
) -> Option<Transition> {
    actions.into_iter().rev().max_by_key(|action| similarity(&instance.stored_step(action), words))
}

/// Finds the enabled action that equals `wish`, an action of a world with `clients` clients, or
/// else the most similar one.
pub fn nearest(world: &World, wish: &Transition, clients: u32) -> Option<Transition> {
    take_nearest(world, wish, clients).map(|transition| transition.action)
}

/// Takes the [`nearest`] action.
pub fn take_nearest(world: &World, wish: &Transition, clients: u32) -> Option<Successor> {
    if let TransitionKind::Tick(ticks) = wish.kind {
        return Successor::of(
            world,
            TransitionKind::Tick(ticks.min(world.ticks_possible())).into(),
        );
    }
    let instance = &world.system.instance;
    let mut related = world.offers(Draws::Near(&wish.choices));
    related.retain(|offer| are_related(instance, offer.kind(), wish.kind, clients));
    if related.iter().any(|offer| offer.kind() == wish.kind)
        && let Some(same) = Successor::of(world, wish.clone())
    {
        return Some(same);
    }
    Successor::of(world, substitute(world, wish, &related)?)
}

/// The action of these offers that is the most similar to `wish`. The events are compared first, so
/// that few handlers run.
fn substitute(world: &World, wish: &Transition, related: &[Offer]) -> Option<Transition> {
    if related.is_empty() {
        return None;
    }
    let instance = &world.system.instance;
    let words = instance.stored_step(wish);
    let rank = |offer: &Offer| {
        let action = match offer {
            Offer::Transition(action) => action.clone(),
            Offer::Step(step) => Transition { kind: step.kind, ..wish.clone() },
        };
        Reverse(similarity(&instance.stored_step(&action), &words))
    };
    let mut ranked: Vec<_> = related.iter().map(|offer| (rank(offer), offer)).collect();
    ranked.compact_sort_by_key(|(rank, _)| *rank);
    let with_effect = |offer: &Offer| {
        let mut actions = world.actions_near(offer, &wish.choices, &wish.faults);
        actions.retain(|action| action.torn.is_some() == wish.torn.is_some());
        most_similar(instance, actions, &words)
    };
    for tied in ranked.chunk_by(|(one, _), (other, _)| one == other) {
        if let Some(action) = tied.iter().find_map(|(_, offer)| with_effect(offer)) {
            return Some(action);
        } else if wish.torn.is_none() {
            return world.no_op_delivery_of(tied[0].1.kind());
        }
    }
    None
}

/// The pending events that have reached their deadlines. No time passes while one is enabled.
pub fn overdue(world: &World) -> Vec<TransitionKind> {
    let pending = &world.waiting;
    let messages = pending.flights.iter().filter(|flight| flight.wait.hi == 0);
    let messages = messages.map(|it| TransitionKind::Deliver(it.from, it.to, it.msg));
    let timers = pending.timers.iter().filter(|armed| armed.wait.hi == 0);
    let timers = timers.map(|armed| TransitionKind::Fire(armed.node, armed.timer));
    let pauses = pending.pauses.iter().filter(|(_, wait)| wait.hi == 0);
    let pauses = pauses.map(|(node, _)| TransitionKind::Resume(*node));
    messages.chain(timers).chain(pauses).collect()
}

/// The maximum number of messages in a detour.
const DETOUR_MAX: usize = 4;

/// How many states the search for a detour may keep.
const DETOUR_STATES: usize = 30_000;

/// The shortest sequence of deliveries that enables a step, with that step at its end. It is empty
/// if the sequence would be too long, or if `steps_left` runs out.
#[expect(clippy::mutable_key_type, reason = "what a step has looked at is no part of a world")]
pub fn detour(
    world: &World,
    step: impl Fn(&World) -> Option<Transition>,
    steps_left: &mut u64,
) -> Vec<Transition> {
    let mut seen = HashSet::from([world.clone()]);
    let mut effort = Effort::of(DETOUR_STATES);
    let mut reached = VecDeque::from([(world.clone(), Vec::new())]);
    while let Some((world, path)) = reached.pop_front() {
        let is_arrival = |kind| matches!(kind, TransitionKind::Deliver(..));
        let arrivals = world.enabled_with_effect_where(Draws::Near(&[]), is_arrival);
        for action in arrivals.into_iter().filter(|action| !action.is_fault()) {
            let Some(left) = steps_left.checked_sub(1) else { return Vec::new() };
            *steps_left = left;
            let next = world.next_state(&action).expect("an enabled action can be done");
            let mut path: Vec<Transition> = path.clone();
            path.push(action);
            if let Some(step) = step(&next) {
                path.push(step);
                return path;
            }
            if path.len() < DETOUR_MAX && seen.insert(next.clone()) {
                let Some(()) = effort.keep(&next) else { return Vec::new() };
                reached.push_back((next, path));
            }
        }
    }
    Vec::new()
}

/// Starts a world with these choices. Surplus choices are ignored, and too large ones lowered.
pub fn start(instance: &Arc<Instance>, choices: &[u32]) -> (World, Transition) {
    let (_, _, of) = World::initial(instance, Vec::new());
    let choices = choices.iter().zip(of).map(|(taken, of)| (*taken).min(of - 1)).collect();
    let (world, action, _) = World::initial(instance, choices);
    (world, action)
}
