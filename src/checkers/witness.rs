//! The independent checker of witnesses.
//!
//! It shares no code with the search, and is short enough to be verified by reading. It accepts an
//! order only if the order is legal, respects real time, and contains every completed call exactly
//! once and every other call at most once.

use std::collections::BTreeMap;

use seedbed_histories::history::History;
use seedbed_histories::object::Object;
use seedbed_support::small::by_insertion;

use crate::subject::{Subject, Typed};

/// Checks that an order is a linearization of a history.
///
/// # Errors
/// Fails with a description of what is wrong with the order.
pub fn confirms<O: Object>(
    object: &O,
    history: &History<O::Op, O::Ret>,
    order: &[usize],
) -> Result<(), String> {
    let all: Vec<usize> = (0..history.calls().len()).collect();
    explains(&Typed::new(object, history.calls()), &all, order)
}

/// Checks that an order is a linearization of some calls. The order contains indices into `calls`.
pub fn explains(subject: &dyn Subject, calls: &[usize], order: &[usize]) -> Result<(), String> {
    let returned = |call: &usize| subject.span(*call).returned.is_some();
    let mut missing: Vec<bool> = calls.iter().map(returned).collect();
    let mut taken = vec![false; calls.len()];
    let mut answers = subject.replay();
    let mut latest_invocation = 0;
    for &index in order {
        let call = *calls.get(index).ok_or_else(|| format!("there is no call {index}"))?;
        if std::mem::replace(&mut taken[index], true) {
            return Err(format!("call {call} takes effect twice"));
        }
        missing[index] = false;
        let span = subject.span(call);
        if span.returned.is_some_and(|returned| returned < latest_invocation) {
            return Err(format!("call {call} takes effect after a call that it precedes"));
        }
        latest_invocation = latest_invocation.max(span.invoked);
        answers(call).map_err(|wrong| format!("call {call} {wrong}"))?;
    }
    match missing.iter().position(|missing| *missing) {
        Some(index) => Err(format!("call {} returned and takes no effect", calls[index])),
        None => Ok(()),
    }
}

/// Checks that an order explains all calls and respects program order. Of a session's pending
/// calls, only the last is constrained by program order.
pub fn respects_sessions(subject: &dyn Subject, order: &[usize]) -> Result<(), String> {
    let mut places = vec![None; subject.size()];
    let mut answers = subject.replay();
    for (place, &call) in order.iter().enumerate() {
        let own = places.get_mut(call).ok_or_else(|| format!("there is no call {call}"))?;
        if own.replace(place).is_some() {
            return Err(format!("call {call} takes effect twice"));
        }
        answers(call).map_err(|wrong| format!("call {call} {wrong}"))?;
    }
    let sessions = (0..places.len()).map(|call| (subject.span(call).session, call));
    let (mut latest, last) = (BTreeMap::new(), by_insertion::<BTreeMap<_, _>, _>(sessions));
    for (call, place) in places.iter().enumerate() {
        let span = subject.span(call);
        match (span.returned, place) {
            (Some(_), None) => return Err(format!("call {call} returned and takes no effect")),
            (None, None) => continue,
            (None, _) if last[&span.session] != call => continue,
            _ if latest.get(&span.session) > Some(place) => {
                return Err(format!("call {call} takes effect before one of its session's past"));
            }
            _ => latest.insert(span.session, *place),
        };
    }
    Ok(())
}
