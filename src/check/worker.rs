//! Expands states: puts their successors together from cached local steps.

use crate::protocol::NodeId;
use crate::world::{ActionKind, Fate, InFlight, Part, Topic};

use super::bfs::{self, All, Sink, Worker as Expands};
use super::cache::{Enabled, Sort};
use super::copies::Copies;
use super::cycles::LocalStep;
use super::growth::{Growth, busiest_link};
use super::judge::Judge;
use super::records::Records;
use super::shared::Shared;
use super::sleep::{Sleep, SleepSet};
use super::space::Space;
use super::space::standing::{OLD_COPIES_USED_UP, STANDING_MAX};
use super::steps::Steps;
use super::ticks::Ticks;
use super::vector::{Order, StateVector};

/// Expands states. Each thread has one worker with its own caches.
pub struct Worker<'a> {
    shared: &'a Shared,
    pub records: Records<'a>,
    pub steps: Steps,
    pub copies: Copies,
    ticks: Option<Ticks>,
    judge: Judge,
    sleep: Option<Sleep>,
    state: StateVector,
    /// A state after a step. Between steps its parts equal those of `state`.
    next: StateVector,
    /// The parts after a tick; empty if none is enabled.
    later: Vec<u32>,
    /// The sleep set of the next state to expand.
    asleep: SleepSet,
    /// The number of successors of the last state, including those of sleeping steps.
    successors: usize,
    /// The states and transitions that the expanded states represent.
    pub represented: (usize, usize),
}

impl bfs::Step for Sort {
    fn is_suspect(self) -> bool {
        self.suspect
    }

    fn asleep(self) -> SleepSet {
        self.asleep
    }
}

impl Expands for Worker<'_> {
    type Step = Sort;

    fn expand(&mut self, records: &[u8], sink: &mut impl Sink<Sort>) -> usize {
        let (shared, names) = (self.shared, &mut self.records.names);
        let end = self.state.read(shared.parts(), shared.order, records);
        names.meet(&self.state.flights);
        self.next.parts.clone_from(&self.state.parts);
        self.successors = 0;
        let marks = self.state.flights.iter().filter(|name| names.stands(**name));
        let marks = if shared.sends_again() { marks.count() } else { 0 };
        if shared.space.has_batches() || marks > STANDING_MAX {
            self.expand_plainly(sink);
            return end;
        }
        self.steps.list(names, &self.state);
        if self.sleep.is_some() {
            self.take_awake_steps(marks > 0, sink);
        } else {
            for n in 0..self.steps.enabled.len() {
                self.take_all(self.steps.enabled[n], |_, _| 0, sink);
            }
        }
        self.pass_time(sink);
        // Where messages keep an order of their own, each arrival is among the steps.
        if shared.space.uses_up && shared.order == Order::ByName {
            self.use_up(sink);
        }
        if marks > 0 {
            self.use_up_old_copies(sink);
        }
        end
    }

    fn set_sleep_set(&mut self, asleep: SleepSet) {
        self.asleep = asleep;
    }

    /// This engine does not distinguish properties, so the number is always 0.
    #[inline]
    fn judge(&mut self, mut decides: impl FnMut(usize)) {
        let states = self.records.orbit(&self.state);
        self.represented.0 += states;
        self.represented.1 += states * self.successors;
        let goes_on = |it: &Enabled| !it.span.is_empty() && !it.topic.is_fault();
        let is_stuck = !self.shared.instance.may_block
            && self.later.is_empty()
            && !self.steps.enabled.iter().any(goes_on)
            && self.records.names.is_called(&self.state.parts);
        if is_stuck || self.judge.suspects_system(&self.state, self.shared) {
            decides(0);
        }
    }

    /// The caches and the interpreter differ if a handler is not a pure function of its node's
    /// state and its input. They would also if a step read a part that the interpreter did not
    /// note.
    fn audit(&mut self, record: &[u8]) -> Option<String> {
        let mut remembered = All::default();
        self.expand(record, &mut remembered);
        let (space, world) = (&self.shared.space, self.shared.world_of(record));
        let steps = space.steps(&world).filter(|(_, next)| !space.gives_up(next));
        let steps = steps.map(|(action, next)| (action, self.records.of(&next)));
        let difference = remembered.difference(steps, |action| space.instance.words(action))?;
        Some(format!("a handler is not pure: {difference}"))
    }

    fn disagreement(&self) -> Option<String> {
        let refuted = self.shared.interner().refuted.clone();
        refuted.or_else(|| self.shared.instance.machine.disagreement())
    }

    fn out_of_memory(&self) -> Option<&String> {
        self.shared.out_of_memory.get()
    }

    fn most_varied(&self) -> (String, Growth) {
        self.shared.interner().most_varied()
    }

    fn busiest_link(&self, records: &[u8]) -> Option<(usize, String)> {
        let interner = self.shared.interner();
        let link_of = |flight: u32| {
            let flight = &interner.flights.values()[flight as usize];
            (flight.from, flight.to)
        };
        let form = (self.shared.parts(), self.shared.order);
        let (count, (from, to)) = busiest_link(records, form, link_of)?;
        Some((count, format!("from {from} to {to}")))
    }
}

impl<'a> Worker<'a> {
    /// A worker with empty caches.
    pub fn new(shared: &'a Shared) -> Self {
        let (params, reductions) = (&shared.instance.params, &shared.reductions);
        let sleep =
            || Sleep::new((params.nodes, params.clients), shared.order, reductions.injected_bug);
        Worker {
            shared,
            records: Records::new(shared),
            steps: Steps::new(shared),
            copies: Copies::default(),
            ticks: Ticks::new(shared),
            judge: Judge::new(&shared.instance),
            sleep: reductions.sleeps.then(sleep),
            state: StateVector::default(),
            next: StateVector::default(),
            later: Vec::new(),
            asleep: 0,
            successors: 0,
            represented: (0, 0),
        }
    }

    /// A number that grows whenever it learns something that is not in its caches.
    pub fn lessons(&self) -> usize {
        let claims = self.records.dead.as_ref().map_or(0, |dead| dead.claims.len());
        self.shared.namings() + self.steps.learnt.steps.len() + claims
    }

    /// Counts what the workers of an earlier run have found.
    pub fn adopt(
        &mut self,
        (states, transitions): (usize, usize),
        [drops, stood, gives_up]: [bool; 3],
    ) {
        self.represented = (self.represented.0 + states, self.represented.1 + transitions);
        self.copies.drops_resends |= drops;
        self.copies.has_stood |= stood;
        self.copies.gives_up |= gives_up;
    }

    /// Takes the steps of a topic. `asleep` gives the sleep set after each.
    #[inline]
    fn take_all(
        &mut self,
        Enabled { topic, span, .. }: Enabled,
        asleep: impl Fn(&Self, u32) -> SleepSet,
        sink: &mut impl Sink<Sort>,
    ) {
        let mut at = span.first;
        while at < span.end {
            if let Some(sort) = self.take(topic, at) {
                self.hand_over(Sort { asleep: asleep(self, at), ..sort }, sink);
            }
            for (part, _) in self.steps.cache.step(at).parts() {
                self.next.parts[part] = self.state.parts[part];
            }
            at = self.steps.cache.after(at);
        }
    }

    /// Makes `next` the state after a step; `None` if the search does not enter it.
    #[inline]
    fn take(&mut self, topic: Topic, at: u32) -> Option<Sort> {
        let Worker { shared, state, next, records: Records { names, .. }, .. } = self;
        let step = self.steps.cache.step(at);
        step.parts().for_each(|(part, name)| next.parts[part] = name);
        let changes = step.parts().next().is_some();
        let (subject, may_be_repeated) = match topic {
            Topic::Arrival(n) => (Some(n), !changes && names.stands(state.flights[n])),
            Topic::Link(n) => (Some(n), false),
            _ => (None, !changes && matches!(topic, Topic::Timers(_))),
        };
        if may_be_repeated && shared.sends_again() && shared.space.standing.is_some() {
            // What it sends stands already.
            next.flights.clone_from(&state.flights);
            return Some(step.sort);
        }
        next.take_flights(state, (subject, step.copies));
        match shared.order {
            Order::ByName => next.merge(step.sent),
            Order::AsInTheWorld => {
                step.sent.iter().for_each(|it| names.send(&mut next.flights, *it))
            }
        }
        if topic == Topic::Partition {
            next.flights.retain(|name| !names.is_cut(&next.parts, *name, InFlight::Dropped));
        }
        if shared.sends_again() && !self.copies.keep(names, next, changes) {
            return None;
        }
        let mut nodes = step.parts().filter_map(|(part, _)| part.checked_sub(Part::FIXED));
        let suspect =
            step.sort.suspect || nodes.any(|node| self.judge.suspects_pairs(next, node, shared));
        Some(Sort { suspect, ..step.sort })
    }

    /// Passes `next` to the sink.
    #[inline]
    fn hand_over(&mut self, mut sort: Sort, sink: &mut impl Sink<Sort>) {
        self.successors += 1;
        let by = self.records.write(&mut self.next);
        if by > 0 {
            sort.asleep = self.shared.sleep_set_under(by, sort.asleep);
        }
        sink.take_with_parts(&self.records.record, &self.next.parts, sort);
    }

    /// The same after a step that only takes messages away.
    fn hand_over_after(&mut self, did: ActionKind, sink: &mut impl Sink<Sort>) {
        let is_owed = self.shared.instance.liveness().next().is_some();
        let number = if is_owed { self.shared.number_of(did) } else { 1 };
        self.hand_over(Sort { number, ..Sort::default() }, sink);
    }

    /// Takes the steps that are not in the sleep set.
    fn take_awake_steps(&mut self, has_marks: bool, sink: &mut impl Sink<Sort>) {
        let (Some(mut sleep), asleep) = (self.sleep.take(), std::mem::take(&mut self.asleep))
        else {
            return;
        };
        let inbox = |worker: &Self, name: u32| worker.records.names.flight(name).value.to.0;
        sleep.begin(&self.steps.cache, &self.steps.enabled, |n| inbox(self, self.state.flights[n]));
        // Which copies are kept depends on the order of steps, so then none of them sleeps.
        let all_matter = has_marks || self.may_resend();
        for (asked, sleeps) in sleep.topics(asleep) {
            if sleeps {
                self.successors += self.steps.cache.steps(asked.enabled.span).count();
                continue;
            }
            // A message can be lost before the step that makes it dead, but not after it.
            let may_vanish =
                self.records.dead.is_some() && matches!(asked.enabled.topic, Topic::Link(_));
            let after = |worker: &Self, at| {
                let step = worker.steps.cache.step(at);
                if all_matter || may_vanish {
                    0
                } else {
                    sleep.after(asleep, asked, step, |it| inbox(worker, it))
                }
            };
            self.take_all(asked.enabled, after, sink);
        }
        self.sleep = Some(sleep);
    }

    /// Whether a node can send something again and again, now or after the next step.
    fn may_resend(&mut self) -> bool {
        let (parts, names) = (&mut self.next.parts, &mut self.records.names);
        let mut changes = self.state.parts.iter().copied().enumerate().chain(self.steps.changes());
        self.shared.sends_again()
            && changes.any(|(part, name)| {
                let Some(node) = part.checked_sub(Part::FIXED) else { return false };
                with_part(parts, part, name, |parts| {
                    !self.copies.sent_again(names, parts, NodeId(node as u8), None).is_empty()
                })
            })
    }

    /// A tick changes no node's state, no call and no monitor, so there is no suspect.
    fn pass_time(&mut self, sink: &mut impl Sink<Sort>) {
        let Some(ticks) = &mut self.ticks else { return };
        self.later.clear();
        if ticks.pass(&mut self.records.names, &self.state, &mut self.next) {
            let sort = Sort { number: ticks.number, ..Sort::default() };
            self.later.clone_from(&self.next.parts);
            self.hand_over(sort, sink);
        }
        self.next.parts.clone_from(&self.state.parts);
    }

    /// Takes the deliveries without effect that matter: see `space::used_up`.
    fn use_up(&mut self, sink: &mut impl Sink<Sort>) {
        for n in 0..self.state.flights.len() {
            let (name, names) = (self.state.flights[n], &self.records.names);
            if names.stands(name)
                || names.waits(&self.state.flights, n)
                || !self.is_last_chance(name)
            {
                continue;
            }
            if self.shared.instance.wants_answers() {
                let step = LocalStep { changes: Vec::new(), arrived: Some(name), sent: Vec::new() };
                self.steps.learnt.steps.insert(step);
            }
            let (from, to, msg) = self.records.names.flight(name).value.what();
            self.next.take_flights(&self.state, (Some(n), 0));
            self.hand_over_after(ActionKind::Deliver(from, to, msg), sink);
        }
    }

    #[inline]
    fn is_last_chance(&mut self, name: u32) -> bool {
        let (parts, names) = (&mut self.next.parts, &mut self.records.names);
        let (fate, receiver) = (names.fate(parts, name), names.flight(name).receiver());
        let mut is_noticed = |parts: &[u32]| names.fate(parts, name) == Fate::Noticed;
        let matters = match fate {
            Fate::Noticed | Fate::Waits => false,
            Fate::ByChance => true,
            Fate::InVain => {
                let mut moves = self.steps.changes().filter(|(part, _)| *part == receiver);
                moves.any(|(part, after)| with_part(parts, part, after, &mut is_noticed))
                    || !self.later.is_empty() && is_noticed(&self.later)
            }
        };
        matters && !names.is_cut(parts, name, InFlight::Held)
    }

    /// Takes the step after which only that stands which can still be sent, if a call is open.
    fn use_up_old_copies(&mut self, sink: &mut impl Sink<Sort>) {
        let Worker { state, next, records: Records { names, .. }, .. } = self;
        if self.shared.instance.wants_answers() && names.is_called(&state.parts) {
            next.flights.clone_from(&state.flights);
            next.flights.retain(|name| !names.stands(*name));
            if self.copies.keep(names, next, true) && next.flights != state.flights {
                self.hand_over_after(OLD_COPIES_USED_UP, sink);
            }
        }
    }

    /// Expands the state with the interpreter alone. That is slow, and rarely needed.
    #[cold]
    fn expand_plainly(&mut self, sink: &mut impl Sink<Sort>) {
        let (shared, space) = (self.shared, &self.shared.space);
        let world = self.records.names.world(&self.state.parts, &self.state.flights);
        // So the property checker is asked whether this is a deadlock.
        self.steps.enabled.clear();
        self.copies.gives_up |= space.gives_up(&world);
        for (action, next) in space.steps(&world) {
            if space.gives_up(&next) {
                self.copies.gives_up = true;
                continue;
            }
            self.copies.has_stood |= Space::has_standing(&next);
            self.steps.learnt.note(&world, &action, &next);
            let suspect = shared.property_checker.examine(&next).is_some();
            let number = shared.interner_mut().step_of(&action, &next);
            let sort = Sort { suspect, number, marks: shared.liveness_marks(&next), asleep: 0 };
            self.successors += 1;
            sink.take(&self.records.of(&next), sort);
        }
    }
}

/// Asks something of these parts, with other contents of one of them.
#[inline]
fn with_part(parts: &mut [u32], part: usize, name: u32, ask: impl FnOnce(&[u32]) -> bool) -> bool {
    let before = std::mem::replace(&mut parts[part], name);
    let answer = ask(parts);
    parts[part] = before;
    answer
}
