//! The general search for a linearization: the algorithm of Wing and Gong (1993) with Lowe's cache
//! of configurations (2017). Configurations are as small as exactness permits.
//!
//! The search walks along the history's events. An invocation makes a call *pending*. *Taking* a
//! pending call linearizes it. A return may be passed once its call is taken. A *configuration*
//! consists of the position in the history, the pending calls and the object's state. The taken
//! calls follow from the position and the pending calls: they are all calls invoked so far that are
//! not pending. So two orders that lead to the same configuration have the same future, and the
//! second is dropped.
//!
//! Pending calls are bits, one per *slot*. A slot is reused after its call's return. So the size of
//! a configuration depends on the number of concurrent calls, not on the length of the history.
//! Configurations are stored completely, so no verdict depends on a hash.
//!
//! There are seven reductions, each with its proof:
//! * If a pending call is legal now and its response shows that it changed nothing, it is taken
//!   now, without alternatives. In any order that explains the rest, this call can be moved to the
//!   front: it changes no state, and it is already invoked.
//! * A call that never returns is taken only if it changes the state. In an order that explains the
//!   history, such a call can be left out otherwise.
//! * A call that need not take effect is not taken if the next taken call leads to the same state,
//!   with a legal response, without it. Of the orders that explain the history, the one with the
//!   fewest such calls has none that can be left out.
//! * Of several calls that never return and have the same operation, the one invoked first is taken
//!   first. In an order that takes a later one instead, the two can be swapped.
//! * If the object knows a state that every order passes, a state that can lie neither before nor
//!   after that state is not entered (see
//!   [`Object::goal`](seedbed_histories::object::Object::goal)).
//! * If two configurations differ only in calls with an unknown outcome, the one with fewer such
//!   calls taken subsumes the other (see `seen.rs`).
//! * If every pending call touches a single part of the object, only calls on the part of the call
//!   that must return next are tried. In any order that explains the rest, take the first of these
//!   calls: those before it touch other parts, so it can be moved to the front.

mod furthest;
mod prepared;
mod seen;
pub mod shrinking;

pub use prepared::{Constraint, FIRST, Machine, PreparedCall, PreparedHistory};
pub use seen::Seen;

use std::time::Instant;

use seedbed_support::{limit, memory_limit};

use crate::subject::NONE;
use prepared::Event;

/// The result of a search. Calls are identified by their index among the prepared calls.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Found {
    /// An order that explains the calls.
    Order(Vec<usize>),
    /// There is no order.
    Stuck(Stuck),
    /// The budget ran out.
    OutOfBudget(OutOfBudget),
}

/// The return that no order can pass.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stuck {
    /// The call that returns.
    pub call: usize,
    /// An order of calls that reaches this return.
    pub partial: Vec<usize>,
    /// The possible states before this return.
    pub states: Vec<u32>,
}

/// How far a search got within its limits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OutOfBudget {
    /// An order that explains the longest prefix that was reached.
    pub order: Vec<usize>,
    /// The resource that ran out.
    pub spent: Spent,
}

/// The resource whose exhaustion ended a search without a result.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Spent {
    /// The step budget.
    #[default]
    Steps,
    /// The memory.
    Memory,
    /// The time.
    Time,
}

/// The resource limits of a search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The step budget: the number of attempts to linearize a call.
    pub steps: u64,
    /// The approximate memory limit, in bytes.
    pub bytes: usize,
    /// The deadline of the search. Without a deadline, the result is the same on every machine.
    pub until: Option<Instant>,
}

impl Limits {
    /// Limits with the given step budget and half a gigabyte of memory.
    pub fn steps(steps: u64) -> Limits {
        Limits { steps, bytes: 1 << 29, until: None }
    }

    /// Whether the deadline has passed, the memory is full, or the checkers were told to give up.
    pub fn is_late(&self) -> bool {
        limit::is_over(self.until)
    }
}

impl PreparedHistory<'_> {
    /// Looks for an order in which each call of unknown outcome takes effect soon after its
    /// invocation, or never. Most do, and then hundreds of them need not be tried at each dead end.
    /// If there is no such order, that proves nothing.
    pub(crate) fn soon_or_never(mut self, limits: Limits) -> Option<Vec<usize>> {
        let is_open = Vec::from_iter(self.calls.iter().map(|call| call.returned.is_none()));
        let constraint =
            |is_open: &bool| if *is_open { Constraint::Spare } else { Constraint::Bound };
        let constraints = Vec::from_iter(is_open.iter().map(constraint));
        let events = std::mem::take(&mut self.events);
        let mut steps = limits.steps;
        self.calls.iter_mut().for_each(|call| call.returned = call.returned.or(Some(u64::MAX)));
        for soon in [32, 128, 512, 2_048] {
            let late = |at: usize| {
                events.get(at.checked_sub(soon)?).filter(|it| is_open[it.call as usize])
            };
            let both =
                |at| [events.get(at).copied(), late(at).map(|it| Event { returns: true, ..*it })];
            self.events = (0..events.len() + soon).flat_map(both).flatten().collect();
            match self.search(&constraints, Limits { steps, ..limits }) {
                (Found::Order(order), _) => return Some(order),
                (Found::Stuck(_), spent) => steps -= spent,
                (Found::OutOfBudget(_), _) => break,
            }
        }
        None
    }

    /// Searches for an order of the calls. `constraints` says how each call is treated. Also
    /// returns the number of steps.
    pub fn search(&mut self, constraints: &[Constraint], limits: Limits) -> (Found, u64) {
        let plan = Plan::new(self, constraints);
        let invoked = plan.events.iter().filter(|event| !event.returns);
        let planned = invoked.map(|event| &plan.calls[event.call as usize]);
        // A call that need not take effect does not have to find anything.
        let sure = |call: &Planned| (call.op, if call.spare { NONE } else { call.ret });
        self.machine.aim(&mut planned.map(sure));
        let mut search = Search::new(self, plan, limits);
        let end = search.run();
        let steps = limits.steps.min(search.steps);
        let found = match end {
            End::Explained => {
                Found::Order(search.order.iter().map(|call| *call as usize).collect())
            }
            End::OutOfBudget => {
                Found::OutOfBudget(OutOfBudget { order: search.best.order(), spent: search.spent })
            }
            End::Stuck => Found::Stuck(Stuck {
                call: search.plan.events[search.best.position].call as usize,
                partial: search.best.order(),
                states: search.states_at(search.best.position),
            }),
        };
        (found, steps)
    }
}

/// A call in one search.
#[derive(Clone, Copy, Debug)]
struct Planned {
    op: u32,
    ret: u32,
    part: u32,
    slot: u32,
    /// True if the call changed nothing, provided that it is legal.
    silent: bool,
    /// True if the call never returns.
    open: bool,
    /// True if the call need not take effect.
    spare: bool,
    /// The previous call in the same slot. For an open call: the previous one with the same
    /// operation.
    before: u32,
}

impl Planned {
    fn of(known: &PreparedCall, constraint: Constraint, machine: &Machine<'_>) -> Planned {
        let PreparedCall { op, ret, part, silent, reads, returned, .. } = *known;
        let (slot, before) = (NONE, NONE);
        let (open, spare) = match constraint {
            Constraint::Bound => (returned.is_none(), returned.is_none()),
            Constraint::Spare => (returned.is_none(), true),
            Constraint::Free | Constraint::Out => (true, true),
        };
        let planned = Planned { op, ret, part, slot, silent, open, spare, before };
        if open {
            Planned { op: machine.with_any_response(op), ret: NONE, silent: reads, ..planned }
        } else {
            planned
        }
    }
}

/// A history that is prepared for one search.
#[derive(Debug)]
struct Plan {
    calls: Vec<Planned>,
    events: Vec<Event>,
    /// The number of slots for calls that return. Each open call has a slot of its own, from the
    /// next multiple of 64 on.
    shared: usize,
    slots: usize,
    /// True if some calls touch more than one part.
    mixed: bool,
}

impl Plan {
    fn new(history: &PreparedHistory<'_>, constraints: &[Constraint]) -> Plan {
        let calls = history.calls.iter().zip(constraints);
        let calls: Vec<Planned> = calls
            .map(|(known, constraint)| Planned::of(known, *constraint, &history.machine))
            .collect();
        let is_event = |event: &&Event| {
            let call = &calls[event.call as usize];
            // A call that need not happen and changes nothing explains nothing.
            let nothing = call.open && event.returns || call.spare && call.silent;
            constraints[event.call as usize] != Constraint::Out && !nothing
        };
        let events: Vec<Event> = history.events.iter().filter(is_event).copied().collect();
        let mixed = events.iter().any(|event| calls[event.call as usize].part == NONE);
        let mut plan = Plan { calls, events, shared: 0, slots: 0, mixed };
        plan.give_slots(history.machine.ops);
        plan
    }

    fn give_slots(&mut self, ops: usize) {
        let (mut free, mut holders, mut open) = (Vec::new(), Vec::new(), false);
        for event in &self.events {
            let call = &mut self.calls[event.call as usize];
            open |= call.open;
            if event.returns {
                free.push(call.slot);
            } else if !call.open {
                call.slot = free.pop().unwrap_or(holders.len() as u32);
                match holders.get_mut(call.slot as usize) {
                    Some(holder) => call.before = std::mem::replace(holder, event.call),
                    None => holders.push(event.call),
                }
            }
        }
        (self.shared, self.slots) = (holders.len(), holders.len());
        if !open {
            return;
        }
        self.slots = self.shared.next_multiple_of(64);
        let mut last_of = vec![NONE; ops];
        for event in self.events.iter().filter(|event| !event.returns) {
            let call = &mut self.calls[event.call as usize];
            if call.open {
                call.slot = self.slots as u32;
                call.before = std::mem::replace(&mut last_of[call.op as usize], event.call);
                self.slots += 1;
            }
        }
    }
}

/// The order that got furthest. It is copied only when the search backtracks, and only where it
/// differs.
#[derive(Debug, Default)]
struct Best {
    position: usize,
    order: Vec<u32>,
    /// The length of the common prefix of the copy and the search's current order.
    common: usize,
    stale: bool,
}

impl Best {
    fn reached(&mut self, position: usize) {
        if position > self.position {
            self.position = position;
            self.stale = true;
        }
    }

    fn before_turning_back(&mut self, order: &[u32], to: usize) {
        if std::mem::take(&mut self.stale) {
            self.order.truncate(self.common);
            self.order.extend_from_slice(&order[self.common..]);
            self.common = order.len();
        }
        self.common = self.common.min(to);
    }

    fn order(&self) -> Vec<usize> {
        self.order.iter().map(|call| *call as usize).collect()
    }
}

/// A configuration on the current path of the search.
#[derive(Clone, Copy, Debug)]
struct Frame {
    position: usize,
    state: u32,
    /// The number of taken calls.
    taken: usize,
    /// The next choice: first the call that must return, then slot by slot.
    next: usize,
    /// Only calls on this part are tried.
    part: u32,
    /// If the last call was taken here and need not take effect: the state before it.
    without: u32,
}

enum End {
    Explained,
    Stuck,
    OutOfBudget,
}

#[derive(Debug)]
struct Search<'a, 'b> {
    history: &'b mut PreparedHistory<'a>,
    plan: Plan,
    seen: Seen,
    best: Best,
    limits: Limits,
    steps: u64,
    /// The step at which memory and time are checked next, and what ran out.
    look: u64,
    spent: Spent,
    frames: Vec<Frame>,
    /// The pending calls of each frame, followed by the current ones.
    pending: Vec<u64>,
    words: usize,
    /// The call that holds each slot at the current position.
    holder: Vec<u32>,
    position: usize,
    order: Vec<u32>,
    /// The key of a configuration; a buffer that saves allocations.
    key: Vec<u64>,
}

impl<'a, 'b> Search<'a, 'b> {
    fn new(history: &'b mut PreparedHistory<'a>, plan: Plan, limits: Limits) -> Self {
        let words = plan.slots.div_ceil(64).max(1);
        let same = 1 + plan.shared.div_ceil(64).min(words);
        let mut holder = vec![NONE; plan.slots];
        for event in &plan.events {
            let call = &plan.calls[event.call as usize];
            if call.open {
                holder[call.slot as usize] = event.call;
            }
        }
        Search {
            history,
            plan,
            seen: Seen::new(same, 1 + words),
            best: Best::default(),
            limits,
            steps: 0,
            look: 0,
            spent: Spent::Steps,
            frames: Vec::new(),
            pending: vec![0; words],
            words,
            holder,
            position: 0,
            order: Vec::new(),
            key: Vec::new(),
        }
    }

    fn run(&mut self) -> End {
        if self.enter(FIRST, NONE) {
            return End::Explained;
        }
        while let Some(frame) = self.frames.last().copied() {
            if self.steps > self.limits.steps || self.is_full() {
                self.best.before_turning_back(&self.order, 0);
                return End::OutOfBudget;
            }
            self.return_to(frame);
            match self.choose(frame) {
                None => {
                    self.frames.pop();
                    self.pending.truncate(self.pending.len() - self.words);
                }
                Some(state) => {
                    let taken = self.order.get(frame.taken);
                    let spare = taken.is_some_and(|call| self.plan.calls[*call as usize].spare);
                    if self.enter(state, if spare { frame.state } else { NONE }) {
                        return End::Explained;
                    }
                }
            }
        }
        self.best.before_turning_back(&self.order, 0);
        End::Stuck
    }

    /// Whether the memory or the time ran out. This is checked every few steps.
    fn is_full(&mut self) -> bool {
        // A single step can take megabytes, if states are large.
        if self.steps < self.look && !memory_limit::is_full() {
            return false;
        }
        self.look = self.steps + 256;
        let walk = 8 * self.pending.capacity() + size_of::<Frame>() * self.frames.capacity();
        let full = self.seen.bytes() + self.history.machine.bytes() + walk > self.limits.bytes;
        let late = self.limits.is_late();
        if full || late {
            let is_time = late && !memory_limit::is_full();
            self.spent = if is_time { Spent::Time } else { Spent::Memory };
        }
        full || late
    }

    /// The pending calls at the current position.
    fn now(&mut self) -> &mut [u64] {
        let start = self.pending.len() - self.words;
        &mut self.pending[start..]
    }

    fn is_pending(&self, slot: usize) -> bool {
        self.pending[self.pending.len() - self.words + slot / 64] >> (slot % 64) & 1 == 1
    }

    fn take(&mut self, call: u32) {
        let slot = self.plan.calls[call as usize].slot as usize;
        self.now()[slot / 64] &= !(1 << (slot % 64));
        self.order.push(call);
    }

    /// Undoes everything after a frame.
    fn return_to(&mut self, frame: Frame) {
        if self.order.len() > frame.taken {
            self.best.before_turning_back(&self.order, frame.taken);
            self.order.truncate(frame.taken);
        }
        while self.position > frame.position {
            self.position -= 1;
            let event = self.plan.events[self.position];
            let call = self.plan.calls[event.call as usize];
            if !event.returns && !call.open {
                self.holder[call.slot as usize] = call.before;
            }
        }
        let (start, words) = ((self.frames.len() - 1) * self.words, self.words);
        self.pending.truncate(start + words);
        self.pending.extend_from_within(start..start + words);
    }

    /// Takes the frame's next legal call, and returns the state after it.
    fn choose(&mut self, frame: Frame) -> Option<u32> {
        let must = self.plan.calls[self.plan.events[frame.position].call as usize].slot as usize;
        let (mut next, last) = (frame.next, self.plan.slots + 1);
        let mut chosen = None;
        while chosen.is_none() && next <= last {
            if next == last {
                next += 1;
                chosen = self.pass_over(frame);
                break;
            }
            let slot = if next == 0 { must } else { next - 1 };
            let rest = self.pending[self.pending.len() - self.words + slot / 64] >> (slot % 64);
            if next > 0 && rest & 1 == 0 {
                next += if rest == 0 { 64 - slot % 64 } else { rest.trailing_zeros() as usize };
                next = next.min(last);
                continue;
            }
            if next == 0 || slot != must {
                chosen = self.attempt(frame, self.holder[slot]);
            }
            next += 1;
        }
        if let Some(frame) = self.frames.last_mut() {
            frame.next = next;
        }
        chosen
    }

    /// Lets the call that returns next take no effect, if it need not.
    fn pass_over(&mut self, frame: Frame) -> Option<u32> {
        let call = self.plan.calls[self.plan.events[frame.position].call as usize];
        if !call.spare {
            return None;
        }
        self.steps += 1;
        self.now()[call.slot as usize / 64] &= !(1 << (call.slot % 64));
        Some(frame.state)
    }

    fn attempt(&mut self, frame: Frame, call: u32) -> Option<u32> {
        let planned = self.plan.calls[call as usize];
        if frame.part != NONE && frame.part != planned.part {
            return None;
        }
        self.steps += 1;
        let (after, ret) = self.history.machine.step(frame.state, planned.op);
        if planned.ret != NONE && planned.ret != ret {
            return None;
        }
        if !self.history.machine.fits(after, planned.op) {
            return None;
        }
        let twin_waits = planned.open
            && planned.before != NONE
            && self.is_pending(self.plan.calls[planned.before as usize].slot as usize);
        if twin_waits || planned.spare && after == frame.state {
            return None;
        }
        if frame.without != NONE {
            let (same, other) = self.history.machine.step(frame.without, planned.op);
            if same == after && (planned.ret == NONE || planned.ret == other) {
                return None;
            }
        }
        self.take(call);
        Some(after)
    }

    /// Advances as far as possible and takes silent calls. Returns true at the end of the history.
    /// Otherwise the configuration becomes a frame, unless it was seen before. `without` is the
    /// state without the last call, if that need not take effect.
    fn enter(&mut self, state: u32, without: u32) -> bool {
        let now = (self.position, self.order.len());
        loop {
            self.walk();
            if self.position == self.plan.events.len() {
                return true;
            }
            if !self.take_silent(state) {
                break;
            }
        }
        self.best.reached(self.position);
        self.key.clear();
        self.key.push((self.position as u64) << 32 | u64::from(state));
        self.key.extend_from_slice(&self.pending[self.pending.len() - self.words..]);
        if self.seen.insert(&self.key) {
            let (position, taken) = (self.position, self.order.len());
            let without = if (position, taken) == now { without } else { NONE };
            let part = self.only_part();
            self.frames.push(Frame { position, state, taken, next: 0, part, without });
            self.pending.truncate(self.frames.len() * self.words);
            self.pending.extend_from_within((self.frames.len() - 1) * self.words..);
        }
        false
    }

    /// The part to which the choice can be restricted, or [`NONE`].
    fn only_part(&self) -> u32 {
        if !self.history.parts {
            return NONE;
        }
        let touches_more = |slot: usize| {
            self.is_pending(slot) && self.plan.calls[self.holder[slot] as usize].part == NONE
        };
        match self.plan.mixed && (0..self.plan.slots).any(touches_more) {
            true => NONE,
            false => self.plan.calls[self.plan.events[self.position].call as usize].part,
        }
    }

    /// Advances to the next return whose call is not taken.
    fn walk(&mut self) {
        while let Some(event) = self.plan.events.get(self.position).copied() {
            let call = self.plan.calls[event.call as usize];
            let slot = call.slot as usize;
            if !event.returns {
                self.holder[slot] = event.call;
                self.now()[slot / 64] |= 1 << (slot % 64);
            } else if self.is_pending(slot) {
                return;
            }
            self.position += 1;
        }
    }

    /// Takes every silent call that is legal now. True if there was one.
    fn take_silent(&mut self, state: u32) -> bool {
        let taken = self.order.len();
        for word in 0..self.plan.shared.div_ceil(64) {
            let mut rest = self.pending[self.pending.len() - self.words + word];
            while rest != 0 {
                let slot = word * 64 + rest.trailing_zeros() as usize;
                rest &= rest - 1;
                let call = self.holder[slot];
                let planned = self.plan.calls[call as usize];
                if !planned.silent || planned.open {
                    continue;
                }
                let (_, ret) = self.history.machine.step(state, planned.op);
                if planned.ret == NONE || planned.ret == ret {
                    self.take(call);
                }
            }
        }
        self.order.len() > taken
    }

    /// The distinct states of all configurations at a position, if the search had to look at all.
    fn states_at(&self, position: usize) -> Vec<u32> {
        if self.history.machine.aims {
            return Vec::new();
        }
        let here = self.seen.first_words().filter(|word| (word >> 32) as usize == position);
        let mut states: Vec<u32> = here.map(|word| word as u32).collect();
        states.sort_unstable();
        states.dedup();
        states
    }
}
