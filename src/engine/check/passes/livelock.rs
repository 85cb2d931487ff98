//! Whether every fair run becomes quiescent.
//!
//! A search brings each of its states to quiescence on one fair schedule. Under another one, such
//! as a slow network, the nodes may change for ever. Such a *livelock* is a fair cycle of the state
//! graph in which some node's state or disk changes, while no client has a call to make. Calls may
//! be open: that some other run answers them does not end this one.
//!
//! Most worlds can't have one, because no node returns to an earlier state, and the first search
//! shows that. The others get a second search, with counted copies and without reductions.

use std::sync::Arc;

use crate::check::reduce::Reduce;
use crate::check::space::{Livelock, Queues, Space};
use crate::check::{CheckOptions, CheckOutcome, SearchResult, Stop};
use crate::protocol::Retries;
use crate::world::{Cause, Finding, Instance, Kind, Limit, MissingFinalCalls};

use super::common::Search;
use super::{fifo, horizon};

/// The search for a livelock may take `GROWTH_MAX` times the transitions that the first search
/// represents, and at least `TRANSITIONS_MIN`. Its space may be infinite. After a reduction, the
/// first search represents all transitions that its states stand for.
const GROWTH_MAX: usize = 8;
const TRANSITIONS_MIN: usize = 500_000;

/// Adds the verdict on livelocks to a result. If that remains open, the result is incomplete.
pub(in crate::check) fn decided(
    first: SearchResult,
    instance: &Arc<Instance>,
    options: CheckOptions,
    search: Search<'_>,
) -> SearchResult {
    if first.verdict != CheckOutcome::Holds
        || first.always_quiescent
        || !instance.needs_quiescence()
    {
        return first;
    }
    let property = instance.properties.iter().find(|it| it.kind == Kind::Quiescent);
    let livelock = Livelock { property: property.map(|it| it.name) };
    // A client that retries for ever then ends the search at once.
    let watched = instance.with_retries(Retries::Watched);
    let space = Space::for_livelock(watched.as_ref().unwrap_or(instance), livelock);
    let represented = first.reduction.as_ref().map_or(0, |reduction| reduction.transitions);
    let transitions = first.transitions.max(represented);
    let own_limit = TRANSITIONS_MIN.max(transitions.saturating_mul(GROWTH_MAX));
    let states_max = Some(options.states_max.map_or(own_limit, |limit| limit.min(own_limit)));
    let mut second = search(&space, CheckOptions { reduce: Reduce::None, states_max, ..options });
    let is_cut_short = second.verdict.stop() == Some(&Stop::MaxStates(own_limit));
    if is_cut_short && instance.settings().subsumption == Some(true) {
        // The limit must not be smaller than without subsumption.
        let settings = instance.settings().with(|it| it.subsumption = Some(false));
        let full = Arc::new(instance.with_settings(settings));
        return decided(super::decided(&full, options, search), &full, options, search);
    }
    if is_cut_short && instance.timed() && options.reduce.dead() && first.reduction.is_some() {
        // Nor must it be smaller than with dead messages, which the second search has.
        let options = CheckOptions { reduce: Reduce::None, ..options };
        return decided(super::decided(instance, options, search), instance, options, search);
    }
    let first = SearchResult { seconds: first.seconds + second.seconds, ..first };
    if second.verdict == CheckOutcome::Holds {
        return SearchResult { always_quiescent: true, ..first };
    } else if !is_real(&mut second, &space) {
        let before = "safety holds in every state, but a fair run may never become quiescent: ";
        let reason = why_open(&second).explained(before, "");
        return SearchResult { verdict: CheckOutcome::Incomplete { reason }, ..first };
    } else if property.is_none() {
        let reason = Stop::Undecided(MissingFinalCalls::NeverQuiescent.to_string());
        return SearchResult { verdict: CheckOutcome::Incomplete { reason }, ..first };
    }
    let SearchResult { verdict, trace, cycle, .. } = second.with_arrivals(instance);
    SearchResult { verdict, trace, cycle, ..first }
}

/// Why a search for a livelock has neither found one nor ruled one out.
fn why_open(found: &SearchResult) -> Stop {
    let remedy = "; fewer nodes, or `clocks` with a bound on `delay`, make that search smaller";
    match (&found.verdict, found.verdict.violation().and_then(Finding::limit)) {
        (CheckOutcome::Incomplete { reason }, _) => reason.clone().explained("", remedy),
        (_, Some(Limit::ManyRetries)) => {
            Stop::Limit(Limit::ManyRetries).explained("", "; bound its attempts")
        }
        (_, Some(limit)) => Stop::Limit(limit),
        _ => Stop::Unconfirmed("no concrete run reproduces its cycle".to_owned()),
    }
}

/// Whether a search has found a livelock that is a run of the world.
fn is_real(found: &mut SearchResult, space: &Space) -> bool {
    found.verdict.violation().is_some_and(|it| it.cause == Cause::NeverQuiescent)
        && (!space.instance.timed() || horizon::confirm(found, space))
        && (space.queues != Queues::Backpressure || fifo::is_real(found, space))
}
