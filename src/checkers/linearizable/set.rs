//! Linearizability of one value of a set that is added at most once and removed at most once, in
//! O(n).
//!
//! The value is present from one point of the call that added it to one point of the call that
//! removed it. A call that found it took effect in between; a call that missed it, before or after.
//! So the shortest possible presence suffices: from the first return among the calls that found it
//! to their last invocation. A call that missed the value and lies strictly inside this interval
//! contradicts them. No other call can.

use seedbed_histories::object::AbstractOp;

use super::certificate::{Certificate, Schedule};
use crate::subject::numbered::{NEVER, PartHistory};

/// The calls on the value by their effect.
#[derive(Default)]
struct Roles {
    added: Vec<usize>,
    removed: Vec<usize>,
    found: Vec<usize>,
    missed: Vec<usize>,
    /// Calls of unknown outcome that might have changed something.
    maybe_added: Option<usize>,
    maybe_removed: Option<usize>,
}

/// Decides if the part is one value that is added and removed at most once.
pub fn decide(history: &PartHistory<'_>) -> Option<Certificate> {
    let mut roles = Roles::default();
    let mut one = None;
    for (call, timed) in history.calls.iter().enumerate() {
        let (value, role) = match timed.op {
            AbstractOp::Add(value, None) if timed.open() => {
                roles.maybe_added = roles.maybe_added.or(Some(call));
                (value, None)
            }
            AbstractOp::Remove(value, None) if timed.open() => {
                roles.maybe_removed = roles.maybe_removed.or(Some(call));
                (value, None)
            }
            AbstractOp::Has(value, None) if timed.open() => (value, None),
            AbstractOp::Add(value, Some(true)) => (value, Some(&mut roles.added)),
            AbstractOp::Remove(value, Some(true)) => (value, Some(&mut roles.removed)),
            AbstractOp::Add(value, Some(false)) | AbstractOp::Has(value, Some(true)) => {
                (value, Some(&mut roles.found))
            }
            AbstractOp::Remove(value, Some(false)) | AbstractOp::Has(value, Some(false)) => {
                (value, Some(&mut roles.missed))
            }
            _ => return None,
        };
        if *one.get_or_insert(value) != value {
            return None;
        }
        role.into_iter().for_each(|role| role.push(call));
    }
    roles.judge(history)
}

impl Roles {
    fn judge(self, history: &PartHistory<'_>) -> Option<Certificate> {
        let timed = history.calls;
        let seen = self.found.iter().chain(&self.removed).copied();
        let (mut added, mut removed) = (self.added, self.removed.clone());
        // The earliest call of unknown outcome can do whatever a later one can. With a second one
        // the value might be added and removed repeatedly, which this procedure does not handle.
        let unknown = timed.iter().filter(|timed| timed.open()).count();
        if added.len() > 1 || removed.len() > 1 || (unknown > 0 && added.len() + unknown > 1) {
            return None;
        }
        if added.is_empty() && seen.clone().next().is_some() {
            let Some(call) = self.maybe_added else {
                return Some(Certificate::Contradiction(vec![seen.min()?]));
            };
            added.push(call);
        }
        if removed.is_empty() {
            removed.extend(self.maybe_removed);
        }
        let mut schedule = Schedule::default();
        let Some(&adder) = added.first() else {
            self.missed.iter().for_each(|call| schedule.place(timed[*call].from, 0, *call));
            return Some(schedule.order());
        };
        let remover = removed.first().copied();
        let there = || self.found.iter().copied().chain(remover);
        let ends = there().chain([adder]).map(|call| (timed[call].to, call));
        let (first, ender) = ends.min()?;
        let starts = self.found.iter().copied().chain([adder]).map(|call| (timed[call].from, call));
        let (mut last, mut starter) = starts.max()?;
        match remover {
            Some(call) => (last, starter) = (last, starter).max((timed[call].from, call)),
            None => (last, starter) = (NEVER, starter),
        }
        let between = |call: &&usize| first < timed[**call].from && timed[**call].to < last;
        let late = |call: &usize| timed[*call].to < timed[adder].from;
        let early =
            |call: &usize| remover.is_some_and(|remover| timed[remover].to < timed[*call].from);
        if let Some(&call) = self.missed.iter().find(between) {
            return Some(Certificate::Contradiction(vec![adder, ender, call, starter]));
        }
        if let Some(call) = there().find(late) {
            return Some(Certificate::Contradiction(vec![call, adder]));
        }
        if let Some((&call, remover)) = self.found.iter().find(|call| early(call)).zip(remover) {
            return Some(Certificate::Contradiction(vec![adder, remover, call]));
        }
        // If it need not be present for any duration, choose one time that suits all calls.
        let (begin, end) = if first < last { (first, last) } else { (last, last) };
        schedule.place(begin, 1, adder);
        for &call in &self.found {
            schedule.place(timed[call].from.max(begin), 2, call);
        }
        if let Some(call) = remover.filter(|_| end < NEVER) {
            schedule.place(end, 3, call);
        }
        for &call in &self.missed {
            let Some(before) = (timed[call].from <= begin).then_some(timed[call].from) else {
                schedule.place(timed[call].from.max(end), 4, call);
                continue;
            };
            schedule.place(before, 0, call);
        }
        Some(schedule.order())
    }
}
