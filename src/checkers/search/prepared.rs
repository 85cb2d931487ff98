//! Calls prepared for any number of searches: operations, responses and states as numbers, a cache
//! of the object's transitions, and the events ordered by time.

use std::collections::HashMap;
use std::fmt::{self, Debug};
use std::hash::BuildHasherDefault;

use seedbed_support::interner::Mix;
use seedbed_support::memory_limit;
use seedbed_support::sorting::CompactSort;

use crate::subject::{NONE, States, Subject};

/// How a search treats a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Constraint {
    /// The call takes effect as recorded.
    Bound,
    /// The call takes effect as recorded, or not at all.
    Spare,
    /// The call may take effect at any time after its invocation, with any response, or never.
    Free,
    /// The call is left out.
    Out,
}

/// A prepared call.
#[derive(Clone, Copy, Debug)]
pub struct PreparedCall {
    /// The index of the call in the history.
    pub place: usize,
    /// The operation.
    pub op: u32,
    /// The response, or [`NONE`] if any is legal.
    pub ret: u32,
    /// The part of the object that it touches, or [`NONE`] if it touches more than one.
    pub part: u32,
    /// The session of the call.
    pub session: u32,
    /// The time of the call's invocation.
    pub invoked: u64,
    /// The time of the call's return, if it returned.
    pub returned: Option<u64>,
    /// True if the call changed nothing, given its response.
    pub silent: bool,
    /// True if the operation never changes anything.
    pub reads: bool,
}

/// An invocation or a return.
#[derive(Clone, Copy, Debug)]
pub struct Event {
    /// The call.
    pub call: u32,
    /// True for a return.
    pub returns: bool,
}

/// The calls that a search orders.
#[derive(Debug)]
pub struct PreparedHistory<'a> {
    /// The object's transitions.
    pub machine: Machine<'a>,
    /// The calls, ordered by invocation.
    pub calls: Vec<PreparedCall>,
    /// The events, ordered by time. At the same time invocations come first, since such calls count
    /// as concurrent.
    pub events: Vec<Event>,
    /// True if the calls touch more than one part.
    pub parts: bool,
}

impl<'a> PreparedHistory<'a> {
    /// Prepares some calls.
    pub fn new(subject: &'a dyn Subject, places: &[usize]) -> Self {
        let (roles, states) = subject.prepare(places);
        let history = subject.numbered();
        let known = places.iter().zip(roles).map(|(place, role)| {
            let span = subject.span(*place);
            PreparedCall {
                place: *place,
                op: role.op,
                ret: role.ret,
                part: history.part_of(*place).unwrap_or(NONE),
                session: span.session,
                invoked: span.invoked,
                returned: span.returned,
                silent: role.silent,
                reads: role.reads,
            }
        });
        let calls: Vec<PreparedCall> = known.collect();
        let mut times = Vec::with_capacity(2 * calls.len());
        for (index, call) in (0..).zip(&calls) {
            times.push((call.invoked, false, index));
            times.extend(call.returned.map(|time| (time, true, index)));
        }
        times.sort_unstable();
        let events = times.into_iter().map(|(_, returns, call)| Event { call, returns }).collect();
        let mut named = calls.iter().map(|call| call.part).filter(|part| *part != NONE);
        let first = named.next();
        let parts = named.any(|part| Some(part) != first);
        let ops = calls.iter().map(|call| call.op as usize + 1).max().unwrap_or(0);
        PreparedHistory { machine: Machine::new(states, ops), calls, events, parts }
    }
}

/// The size of the transition table, eight bytes per entry, and the greatest number of operations
/// for which it is used.
const TABLE: usize = 1 << 18;
const FEW: usize = 128;

/// The bytes of a transition in a hash table that is full.
const BYTES_PER_TRANSITION: usize = 20;

/// The object as a state machine with a cache of its transitions.
pub struct Machine<'a> {
    states: Box<dyn States + 'a>,
    /// The number of operations.
    pub ops: usize,
    /// True if the search has a goal; see [`seedbed_histories::object::Object::goal`].
    pub aims: bool,
    /// The transitions of the first states, one row per state: the next state and the response.
    table: Vec<(u32, u32)>,
    rows: usize,
    /// All other transitions, by state and operation.
    others: HashMap<u64, (u32, u32), BuildHasherDefault<Mix>>,
}

/// The initial state.
pub const FIRST: u32 = 0;

impl<'a> Machine<'a> {
    fn new(states: Box<dyn States + 'a>, ops: usize) -> Self {
        let rows = if ops <= FEW { TABLE / ops.max(1) } else { 0 };
        let table = vec![(NONE, NONE); if rows > 0 { ops } else { 0 }];
        Machine { states, ops, aims: false, table, rows, others: HashMap::default() }
    }

    /// The next state and the response; [`NONE`] if no call had that response.
    pub fn step(&mut self, state: u32, op: u32) -> (u32, u32) {
        let place = state as usize * self.ops + op as usize;
        let known = match self.table.get(place) {
            Some(known) => (known.0 != NONE).then_some(known),
            None => self.others.get(&(u64::from(state) << 32 | u64::from(op))),
        };
        known.copied().unwrap_or_else(|| self.find_out(state, op, place))
    }

    /// The operation that stands for `op` if its call may have had any response.
    pub fn with_any_response(&self, op: u32) -> u32 {
        self.states.with_any_response(op)
    }

    /// See [`States::has_overflowed`].
    pub(crate) fn has_overflowed(&self) -> bool {
        self.states.has_overflowed()
    }

    /// Finds out whether a search of these operations and responses has a goal.
    pub fn aim(&mut self, calls: &mut dyn Iterator<Item = (u32, u32)>) {
        self.aims = self.states.aim(calls);
    }

    /// Whether a state, which this operation led to, may be on the way to or from the goal.
    pub fn fits(&self, state: u32, op: u32) -> bool {
        !self.aims || self.states.fits(state, op)
    }

    fn find_out(&mut self, state: u32, op: u32, place: usize) -> (u32, u32) {
        let to = self.states.play(state, op);
        let rows = (to.0 as usize + 1).min(self.rows);
        if self.table.len() < rows * self.ops {
            self.table.resize(rows * self.ops, (NONE, NONE));
        }
        match self.table.get_mut(place) {
            Some(known) => *known = to,
            None => self.remember(u64::from(state) << 32 | u64::from(op), to),
        }
        to
    }

    /// Caches a transition, unless the cache would have to grow and there is no room for that.
    fn remember(&mut self, from: u64, to: (u32, u32)) {
        let is_crowded = self.others.len() == self.others.capacity();
        if !is_crowded || memory_limit::may_grow_to(2 * BYTES_PER_TRANSITION * self.others.len()) {
            self.others.insert(from, to);
        }
    }

    /// Describes the smallest of some states, at most `most` of them.
    pub fn show(&self, states: &[u32], most: usize) -> Vec<String> {
        let mut states = states.to_vec();
        states.compact_sort_by(|one, other| self.states.compare(*one, *other));
        states.iter().take(most).map(|state| self.states.show(*state)).collect()
    }

    /// The approximate size of the states and transitions in bytes.
    pub fn bytes(&self) -> usize {
        self.states.bytes() + 8 * self.table.len() + 32 * self.others.len()
    }
}

impl Debug for Machine<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a machine with {} operations", self.ops)
    }
}
