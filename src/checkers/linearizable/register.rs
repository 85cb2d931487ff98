//! The calls of a register in the form that the [frontier algorithm](super::frontier) needs, and
//! the translation of its results back to calls.
//!
//! If an update with an unknown outcome is the only writer of a value that some call observed, then
//! the update took effect before that observation, and is treated as if it had returned. The other
//! such updates fall into *classes* of equal updates, which are used in order of invocation. All
//! values that no call depends on count as one value, so there are few classes, however long the
//! history is.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use seedbed_histories::object::AbstractOp;
use seedbed_support::small::{SmallSet, by_insertion};

use crate::subject::NONE;
use crate::subject::numbered::{INITIAL, NEVER, PartHistory, TimedOp};

/// A set of pending calls, each of which has a slot.
pub type Slots = u64;

pub fn slots(mut set: Slots) -> impl Iterator<Item = usize> {
    std::iter::from_fn(move || {
        let slot = (set != 0).then(|| set.trailing_zeros() as usize);
        set &= set.wrapping_sub(1);
        slot
    })
}

/// Stands for the values that no call names.
const JUNK: u32 = NONE;

/// The most events after a write at which a read still keeps the written value in place. A later
/// read is left to contradict the history when it returns, so that a contradiction is near where a
/// pass ends.
const AHEAD: usize = 200;

/// With more classes that can be used again and again, the procedure declines.
const COUNTERS: usize = 128;

/// What a call does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Step {
    /// Nothing, at any value.
    Any,
    Read(u32),
    /// A swap that did not find this value.
    Refused(u32),
    Write(u32),
    Swap(u32, u32),
}

impl Step {
    fn of(call: &TimedOp) -> Option<Step> {
        Some(match call.op {
            AbstractOp::Read(None) => Step::Any,
            AbstractOp::Read(Some(value)) => Step::Read(value),
            AbstractOp::Write(value) => Step::Write(value),
            AbstractOp::Swap { from, done: Some(false), .. } => Step::Refused(from),
            AbstractOp::Swap { from, to, done: None } if from == to => Step::Any,
            AbstractOp::Swap { from, to, .. } if from == to => Step::Read(from),
            AbstractOp::Swap { from, to, done } if done.is_some() || call.open() => {
                Step::Swap(from, to)
            }
            _ => return None,
        })
    }

    pub fn needs(self) -> Option<u32> {
        if let Step::Read(value) | Step::Swap(value, _) = self { Some(value) } else { None }
    }

    pub fn writes(self) -> Option<u32> {
        if let Step::Write(value) | Step::Swap(_, value) = self { Some(value) } else { None }
    }

    /// Whether this step changes nothing, and is legal when the register holds `value`.
    pub fn is_met_by(self, value: u32) -> bool {
        self == Step::Any
            || self == Step::Read(value)
            || matches!(self, Step::Refused(it) if it != value)
    }

    /// This step, but writing `JUNK` in the place of a value for which `counts` is false.
    fn or_junk(self, counts: &[bool]) -> Step {
        match self {
            Step::Write(to) if !counts[to as usize] => Step::Write(JUNK),
            Step::Swap(from, to) if !counts[to as usize] => Step::Swap(from, JUNK),
            other => other,
        }
    }
}

#[derive(Debug)]
pub struct Planned {
    pub step: Step,
    /// The index of the call's invocation among the events. `to` is the index of its return, or
    /// `usize::MAX` if the call need not take effect.
    pub from: usize,
    pub to: usize,
    pub slot: u8,
    /// Whether this call alone writes a value that some call needs.
    pub is_seen: bool,
}

/// Equal updates of unknown outcome.
#[derive(Debug)]
pub struct Class {
    pub step: Step,
    pub members: Vec<u32>,
    /// Where a way counts how many it has used. A swap from a value that comes once needs no count.
    pub counter: Option<usize>,
}

#[derive(Debug)]
pub struct Register {
    pub calls: Vec<Planned>,
    /// The calls that take effect, each twice: the second time it returns.
    pub events: Vec<(u32, bool)>,
    /// Sorted by their steps, so the writes come first.
    classes: Vec<Class>,
    writes: usize,
    pub counters: usize,
    /// For each value the first call that writes it, whether it comes once, and up to which event
    /// it has to stay.
    writer: Vec<u32>,
    once: Vec<bool>,
    awaited: Vec<usize>,
}

impl Register {
    /// `None` if a call is none of a register, or too many overlap.
    pub fn of(history: &PartHistory<'_>) -> Option<Register> {
        let steps: Vec<Step> = history.calls.iter().map(Step::of).collect::<Option<_>>()?;
        let (mut writer, mut once) = (vec![NONE; history.values], vec![true; history.values]);
        for (call, step) in (0..).zip(&steps) {
            let Some(value) = step.writes().map(|it| it as usize) else { continue };
            once[value] &= writer[value] == NONE && value != INITIAL as usize;
            writer[value] = writer[value].min(call);
        }
        let planned = |step| Planned { step, from: 0, to: usize::MAX, slot: 0, is_seen: false };
        let (calls, awaited) = (steps.into_iter().map(planned).collect(), vec![0; history.values]);
        let (events, classes) = (Vec::new(), Vec::new());
        let mut register =
            Register { calls, events, classes, writes: 0, counters: 0, writer, once, awaited };
        register.place(history.calls, &register.deadlines(history.calls))?;
        register.classify();
        (register.counters <= COUNTERS).then_some(register)
    }

    /// The one call that writes a value.
    fn only_writer(&self, value: Option<u32>) -> Option<usize> {
        let writer = self.writer[value.filter(|it| self.is_written_once(*it))? as usize];
        (writer != NONE).then_some(writer as usize)
    }

    /// For each call the time by which it has taken effect.
    fn deadlines(&self, timed: &[TimedOp]) -> Vec<u64> {
        let mut deadlines: Vec<u64> = timed.iter().map(|call| call.to).collect();
        for mut call in (0..timed.len()).filter(|call| !timed[*call].open()) {
            let deadline = timed[call].to;
            while let Some(writer) = self.only_writer(self.calls[call].step.needs())
                && timed[writer].open()
                && (timed[writer].from..deadlines[writer]).contains(&deadline)
            {
                (deadlines[writer], call) = (deadline, writer);
            }
        }
        deadlines
    }

    /// Orders the events, and gives each call its slot.
    fn place(&mut self, timed: &[TimedOp], deadlines: &[u64]) -> Option<()> {
        let mut times = Vec::with_capacity(2 * timed.len());
        for (call, (timed, deadline)) in (0_u32..).zip(timed.iter().zip(deadlines)) {
            times.push((timed.from, false, timed.open(), call));
            times.extend((*deadline != NEVER).then_some((*deadline, true, timed.open(), call)));
        }
        times.sort_unstable();
        let mut free = Slots::MAX;
        for (_, returns, _, call) in times {
            let planned = &mut self.calls[call as usize];
            *if returns { &mut planned.to } else { &mut planned.from } = self.events.len();
            if deadlines[call as usize] != NEVER {
                planned.slot = if returns { planned.slot } else { slots(free).next()? as u8 };
                free ^= 1 << planned.slot;
                self.events.push((call, returns));
            }
        }
        Some(())
    }

    fn classify(&mut self) {
        let (mut named, mut needed) = (vec![false; self.once.len()], vec![false; self.once.len()]);
        for call in 0..self.calls.len() {
            let Planned { step, from, to, .. } = self.calls[call];
            if let Step::Read(value) | Step::Refused(value) | Step::Swap(value, _) = step {
                named[value as usize] = true;
            }
            let Some(value) = step.needs().filter(|_| to != usize::MAX) else { continue };
            needed[value as usize] = true;
            if let Some(writer) = self.only_writer(Some(value)) {
                self.calls[writer].is_seen = true;
                if from <= self.calls[writer].to.saturating_add(AHEAD) {
                    self.awaited[value as usize] = self.awaited[value as usize].max(from);
                }
            }
        }
        let unknown = || (0..).zip(&self.calls).filter(|(_, call)| call.to == usize::MAX);
        for (_, call) in unknown() {
            if let Step::Swap(from, to) = call.step {
                needed[from as usize] |= named[to as usize];
            }
        }
        let mut classes: BTreeMap<Step, Vec<u32>> = BTreeMap::new();
        for (number, call) in unknown().filter(|(_, call)| call.step.writes().is_some()) {
            classes.entry(call.step.or_junk(&needed)).or_default().push(number);
        }
        self.calls.iter_mut().for_each(|call| call.step = call.step.or_junk(&named));
        for (step, members) in classes {
            let is_counted = step.needs().is_none_or(|from| !self.is_written_once(from));
            self.classes.push(Class {
                step,
                members,
                counter: is_counted.then_some(self.counters),
            });
            self.counters += usize::from(is_counted);
            self.writes += usize::from(step.needs().is_none());
        }
    }

    pub fn is_written_once(&self, value: u32) -> bool {
        self.once.get(value as usize) == Some(&true)
    }

    /// Whether a call that is invoked after this event needs a value that won't come again.
    pub fn is_awaited(&self, value: u32, event: usize) -> bool {
        self.awaited.get(value as usize).is_some_and(|until| *until > event)
    }

    /// The classes whose updates can replace a value.
    pub fn classes_after(&self, value: u32) -> impl Iterator<Item = &Class> {
        let (writes, swaps) = self.classes.split_at(self.writes);
        let swaps = &swaps[swaps.partition_point(|class| class.step < Step::Swap(value, 0))..];
        writes.iter().chain(swaps.iter().take_while(move |it| it.step.needs() == Some(value)))
    }

    /// The calls that have begun before an event, and not returned.
    pub fn pending_at(&self, event: usize) -> impl Iterator<Item = u32> {
        let begun = (0..).zip(&self.calls).take_while(move |(_, call)| call.from < event);
        begun.filter(move |(_, call)| (event..usize::MAX).contains(&call.to)).map(|(call, _)| call)
    }

    /// The values that the register may have before some events, as far as these can tell.
    pub fn values_at(&self, events: Range<usize>) -> SmallSet<u32> {
        let pending = self.pending_at(events.start);
        let calls = pending.chain(self.events[events.clone()].iter().map(|(call, _)| *call));
        let steps = calls.map(|call| self.calls[call as usize].step);
        let swaps = self.classes.iter().map(|it| it.step).filter(|it| it.writes() != Some(JUNK));
        let is_written = |value: &u32| {
            let writer = self.calls.get(self.writer[*value as usize] as usize);
            *value == INITIAL || writer.is_some_and(|writer| writer.from <= events.start)
        };
        steps.chain(swaps).filter_map(Step::needs).filter(is_written).chain([JUNK]).collect()
    }

    /// All calls that have taken effect before an event, in their order, given the visible updates.
    pub fn order(&self, updates: &[(u32, usize)], end: usize) -> Vec<usize> {
        let mut is_update = vec![false; self.calls.len()];
        updates.iter().for_each(|(call, _)| is_update[*call as usize] = true);
        let (mut order, mut waiting, mut value) = (Vec::new(), Vec::new(), INITIAL);
        let mut updates = updates.iter().peekable();
        let step = |call: &usize| self.calls[*call].step;
        for (event, &(call, returns)) in self.events[..end].iter().enumerate() {
            let call = call as usize;
            if !returns && !is_update[call] {
                if step(&call).is_met_by(value) { order.push(call) } else { waiting.push(call) }
            }
            while let Some(update) = updates.next_if(|it| it.1 == event).map(|it| it.0 as usize) {
                let hides = |call: &mut usize| {
                    matches!((step(&update), step(call)), (Step::Write(_), Step::Write(_)))
                };
                order.extend(waiting.extract_if(.., hides).chain([update]));
                value = step(&update).writes().unwrap_or(value);
                order.extend(waiting.extract_if(.., |call| step(call).is_met_by(value)));
            }
        }
        order
    }

    /// Few calls that have the contradiction within some events, and no other before it. `order`
    /// explains the history up to there.
    pub fn suspects(&self, order: &[usize], events: Range<usize>) -> Vec<usize> {
        let step = |call: &usize| self.calls[*call].step;
        // From a write on, an order is legal by itself.
        let since_write = |end: usize| {
            let start = order[..end].iter().rposition(|it| matches!(step(it), Step::Write(_)));
            start.unwrap_or(0)
        };
        let first = order.iter().position(|call| {
            self.calls[*call].to >= events.start && self.calls[*call].to != usize::MAX
        });
        let (earlier, later) = order.split_at(since_write(first.map_or(order.len(), |it| it + 1)));
        let mut suspects: BTreeSet<usize> = by_insertion(later.iter().copied());
        let until = self.events.len().min(events.end + 2 * AHEAD);
        let near = self.events[events.start..until].iter().map(|(call, _)| *call);
        suspects.extend(near.chain(self.pending_at(events.start)).map(|call| call as usize));
        let needed: SmallSet<u32> = suspects.iter().filter_map(|it| step(it).needs()).collect();
        let used: SmallSet<&usize> =
            earlier.iter().filter(|it| self.calls[**it].to == usize::MAX).collect();
        for class in self.classes.iter().filter(|it| it.counter.is_some()) {
            let members = class.members.iter().map(|call| *call as usize);
            let spare =
                members.filter(|call| self.calls[*call].from < until && !used.contains(call));
            suspects.extend(spare.take(2));
        }
        let written: SmallSet<u32> = later.iter().filter_map(|it| step(it).writes()).collect();
        for class in &self.classes[self.writes..] {
            let is_near = |from| needed.contains(&from) || written.contains(&from);
            suspects.extend(
                class.step.needs().is_some_and(is_near).then_some(class.members[0] as usize),
            );
        }
        // A stale value has its write, so that it is wrong for the right reason.
        for value in needed {
            let Some(last) = earlier.iter().rposition(|it| step(it).writes() == Some(value)) else {
                continue;
            };
            let block = earlier[since_write(last + 1)..=last].iter();
            suspects.extend(block.filter(|call| step(call).writes().is_some()));
        }
        suspects.into_iter().collect()
    }
}
