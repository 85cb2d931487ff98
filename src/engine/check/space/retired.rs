//! Finitely many identifiers for a client that retries for ever.
//!
//! A client only asks whether a response has the identifier of its last request. So once it gives a
//! request up, the search *retires* all messages with that identifier: they get one identifier that
//! no client awaits. The old one is then free, and two are enough for all attempts.
//!
//! This changes no behaviour if the service treats identifiers as opaque return addresses. The
//! search tests that at each arrival of a retry: with the retired identifier, the step must have
//! the same result. A service that stores an identifier, or passes it on, fails that test.

use seedbed_support::sorting::CompactSort;

use crate::protocol::{Attempt, NodeId};
use crate::world::KEEPS_IDENTIFIERS;
use crate::world::{Action, ActionKind, InFlightMessage, Interval, Msg, World};

use super::prompt;

fn attempt(world: &World, (from, to, msg): (NodeId, NodeId, Msg)) -> Option<Attempt<Msg>> {
    let ends = [from, to].map(|node| world.system.node(node).state);
    world.system.instance.machine.attempt(msg, ends)
}

/// Whether a message has been retired.
pub fn is_retired(world: &World, msg: Msg) -> bool {
    let attempt = world.system.instance.machine.attempt(msg, [None; 2]);
    attempt.is_some_and(|attempt| attempt.retired == msg)
}

/// Retires the messages with a reused identifier that no client awaits any more.
pub fn retire(world: &mut World) {
    retire_if(world, |attempt| attempt.is_reused && !attempt.is_awaited);
}

fn retire_if(world: &mut World, is_due: impl Fn(&Attempt<Msg>) -> bool) {
    let mut flights = std::mem::take(&mut world.waiting.flights);
    for flight in &mut flights {
        if let Some(attempt) = attempt(world, flight.what()).filter(&is_due) {
            flight.msg = attempt.retired;
        }
    }
    flights.compact_sort_by(|one, other| world.system.instance.order_of_flights(one, other));
    flights.dedup_by(|one, other| one == other && one.wait.stands());
    world.waiting.flights = flights;
}

/// Ends the run in `next` if the action that leads there from `world` depends on an identifier.
pub fn test_service(world: &World, action: &Action, next: &mut World) {
    let ActionKind::Deliver(from, to, msg) = action.did else { return };
    let retry = attempt(world, (from, to, msg)).filter(|it| it.is_request && it.is_reused);
    let Some(Attempt { retired, .. }) = retry else { return };
    let after_arrival = |msg| {
        let mut alone = world.clone();
        alone.keep_only(Some(InFlightMessage { from, to, msg, wait: Interval::ANY_TIME }));
        let arrival = Action { did: ActionKind::Deliver(from, to, msg), ..action.clone() };
        alone.apply(&arrival).ok()?;
        retire_if(&mut alone, |attempt| attempt.is_reused);
        Some(alone)
    };
    if after_arrival(msg) != after_arrival(retired) {
        next.system.reach(KEEPS_IDENTIFIERS);
    }
}

/// The action of a world with exact identifiers that corresponds to one of a search's state, and
/// the world after it.
pub fn exact_step(state: &World, action: &Action, exact: &World) -> Option<(Action, World)> {
    let without_identifier = |world: &World, did: ActionKind| {
        use ActionKind::{Deliver, Duplicate, Lose};
        let mut did = did;
        let (Deliver(from, to, msg) | Lose(from, to, msg) | Duplicate(from, to, msg)) = &mut did
        else {
            return (did, false);
        };
        let Some(attempt) = attempt(world, (*from, *to, *msg)) else { return (did, false) };
        *msg = attempt.retired;
        (did, attempt.is_awaited)
    };
    let wanted = without_identifier(state, action.did);
    let corresponds = |other: &Action| {
        (&other.choices, other.torn) == (&action.choices, action.torn)
            && without_identifier(exact, other.did) == wanted
    };
    let found = exact.enabled().into_iter().find(corresponds)?;
    let next = prompt::after(exact, &found).ok()?;
    Some((found, next))
}
