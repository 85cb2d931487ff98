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
use crate::world::{InFlightMessage, Interval, Limit, Msg, Transition, TransitionKind, World};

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
pub fn test_service(world: &World, action: &Transition, next: &mut World) {
    let TransitionKind::Deliver(from, to, msg) = action.kind else { return };
    let retry = attempt(world, (from, to, msg)).filter(|it| it.is_request && it.is_reused);
    let Some(Attempt { retired, .. }) = retry else { return };
    let after_arrival = |msg| {
        let mut alone = world.clone();
        alone.keep_only(Some(InFlightMessage { from, to, msg, wait: Interval::ANY_TIME }));
        let arrival = Transition { kind: TransitionKind::Deliver(from, to, msg), ..action.clone() };
        alone.execute(&arrival).ok()?;
        retire_if(&mut alone, |attempt| attempt.is_reused);
        Some(alone)
    };
    if after_arrival(msg) != after_arrival(retired) {
        next.system.reach(Limit::KeepsIdentifiers);
    }
}

/// The action of a world with exact identifiers that corresponds to one of a search's state, and
/// the world after it.
pub fn exact_step(
    state: &World,
    action: &Transition,
    exact: &World,
) -> Option<(Transition, World)> {
    let without_identifier = |world: &World, kind: TransitionKind| {
        use TransitionKind::{Deliver, Duplicate, Lose};
        let mut kind = kind;
        let (Deliver(from, to, msg) | Lose(from, to, msg) | Duplicate(from, to, msg)) = &mut kind
        else {
            return (kind, false);
        };
        let Some(attempt) = attempt(world, (*from, *to, *msg)) else { return (kind, false) };
        *msg = attempt.retired;
        (kind, attempt.is_awaited)
    };
    let wanted = without_identifier(state, action.kind);
    let corresponds = |other: &Transition| {
        other.has_details_of(action) && without_identifier(exact, other.kind) == wanted
    };
    let found = exact.enabled_transitions().into_iter().find(corresponds)?;
    let next = prompt::after(exact, &found).ok()?;
    Some((found, next))
}
