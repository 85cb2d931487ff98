//! Expands states: each event of an actor is computed once and then taken from a cache. Also finds
//! the properties that a state decides.

use std::collections::HashMap;
use std::sync::{Arc, RwLock};

use stateright::actor::{
    ActorModel, ActorModelAction, ActorModelState, Envelope, Id, LossyNetwork,
};
use stateright::{Expectation, Model};

use crate::check::Stop;
use crate::check::bfs::{All, Sink, Step as Steps, Worker as Expands};
use crate::check::state::growth::{Growth, busiest_link};
use crate::check::state::memo::{CacheIndex, CacheSlot, NOTHING};
use crate::check::state::vector::Order;

use super::interner::{Interner, Kind, Values};
use super::local::After;
use super::vector::StateVector;
use super::{Acting, ActionOf, Actors, Past};

/// The data that all workers share.
pub struct Shared<'a, A: Acting, C, H: Past> {
    /// The model that is checked.
    pub actors: &'a Actors<A, C, H>,
    /// The kind of the model's network.
    pub kind: Kind,
    /// The interned values.
    pub names: RwLock<Interner<A, H>>,
}

impl<'a, A: Acting, C, H: Past> Shared<'a, A, C, H> {
    /// Creates the shared data for a new search of `actors`.
    pub fn new(actors: &'a Actors<A, C, H>) -> Self {
        let kind = Kind::of(&actors.model.init_network);
        let names = RwLock::new(Interner::new(actors.model.actors.len(), kind));
        Shared { actors, kind, names }
    }

    /// The model.
    pub fn model(&self) -> &'a ActorModel<A, C, H> {
        &self.actors.model
    }

    /// The record of a state.
    pub fn record_of(&self, system: &ActorModelState<A, H>) -> Vec<u8> {
        self.names.write().expect("no thread panics with names").record_of(system)
    }
}

/// An event, without the details that don't matter for fairness.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Event {
    /// A loss or a crash.
    Fault,
    /// A message is delivered.
    Delivery(u32),
    /// Another event of an actor, with a number from the worker.
    Own(u32),
}

/// A step, as far as it matters for fairness.
#[derive(Clone, Copy, Debug)]
pub struct Transition {
    /// What happens.
    pub event: Event,
    /// The number of the set of timers that it replaces: see [`Worker::replaced`].
    pub replaced: u32,
}

/// Properties are judged on whole states, so no step is a suspect.
impl Steps for Transition {}

/// A step of one actor.
#[derive(Clone, Copy, Debug)]
struct Step {
    /// The actor's new local state.
    local: u32,
    /// The messages that the actor received and sent in this step.
    exchange: u32,
    /// The range of the step's sent messages in `Worker::sent`. They are sorted by number, unless
    /// the network is ordered.
    sent: (u32, u32),
    transition: Transition,
}

/// The events of an actor that are not deliveries.
#[derive(Clone, Copy, Debug)]
struct Own {
    /// The steps for the actor's timers, choices and recovery.
    steps: (u32, u32),
    /// The step for the actor's crash.
    crash: Option<u32>,
}

/// A message's receiver, and its number among the messages to that receiver. Messages to unknown
/// actors have a receiver after the last actor.
type Inbox = (u32, u32);

/// The sender and the receiver of a message.
fn link<M>(envelopes: &[Arc<Envelope<M>>], flight: u32) -> (Id, Id) {
    let envelope = &envelopes[flight as usize];
    (envelope.src, envelope.dst)
}

/// The messages of a step: the number of the received one plus one, or 0, and then the numbers of
/// the sent ones.
type Exchange = Box<[u32]>;

/// Expands states. Each thread has one worker with its own cache.
pub struct Worker<'a, A: Acting, C, H: Past> {
    shared: &'a Shared<'a, A, C, H>,
    values: Values<A, H>,
    /// The inbox of each message.
    inboxes: Vec<Inbox>,
    /// The number of messages to each receiver.
    received: Vec<u32>,
    steps: Vec<Step>,
    sent: Vec<u32>,
    /// For each actor, by local state and message: `NOTHING`, or a step plus `FIRST`.
    arrivals: Vec<CacheIndex>,
    /// For each actor, by local state.
    own: Vec<Vec<Option<Own>>>,
    events: HashMap<ActionOf<A>, u32>,
    /// The event of each random choice, by actor and key: no particular value is owed.
    choices: HashMap<(Id, String), u32>,
    /// The sets of timers that steps arm anew or disarm, as events. The first is empty.
    pub replaced: Vec<Vec<Event>>,
    exchanges: Vec<Exchange>,
    exchange_numbers: HashMap<Exchange, u32>,
    /// The history after an exchange, by history and exchange: its number plus `FIRST`.
    histories: CacheIndex,
    /// For each property that reads only the history: its condition for each history.
    verdicts: Vec<Vec<Option<bool>>>,
    state: StateVector,
    next: StateVector,
    fresh: Vec<u32>,
    record: Vec<u8>,
    /// The properties that are not decided yet.
    pub is_open: Vec<bool>,
}

/// The smaller values have special meanings.
const FIRST: CacheSlot = NOTHING + 1;

impl<A: Acting, C: Sync, H: Past> Expands for Worker<'_, A, C, H> {
    type Step = Transition;

    fn expand(&mut self, records: &[u8], sink: &mut impl Sink<Transition>) -> usize {
        let end = self.read(records);
        self.losses(sink);
        self.deliveries(sink);
        self.own_steps(sink);
        end
    }

    fn flag_candidates(&mut self, mut decides: impl FnMut(usize)) {
        let model = self.shared.model();
        let mut system = None;
        let history = self.state.parts[self.values.locals.len()] as usize;
        for (n, property) in model.properties.iter().enumerate() {
            if !self.is_open[n] || property.expectation == Expectation::Eventually {
                continue;
            }
            let known = self.verdicts[n].get(history).copied().flatten();
            let condition = known.unwrap_or_else(|| {
                let system = system
                    .get_or_insert_with(|| self.values.state_of(&self.state, self.shared.kind));
                (property.condition)(model, system)
            });
            if known.is_none() && self.shared.actors.by_history.contains(property.name) {
                let all = &mut self.verdicts[n];
                all.resize(all.len().max(history + 1), None);
                all[history] = Some(condition);
            }
            if condition == (property.expectation == Expectation::Sometimes) {
                decides(n);
            }
        }
    }

    /// Compares the cached steps of the state in `record` with the model's own. It also judges the
    /// properties on the whole state.
    fn audit(&mut self, record: &[u8]) -> Option<Stop> {
        let mut remembered = All::default();
        self.expand(record, &mut remembered);
        let (model, system) = (self.shared.model(), self.system());
        let mut steps = model.next_steps(&system);
        steps.retain(|(_, next)| Model::within_boundary(model, next));
        let steps = steps.into_iter().map(|(action, next)| (action, self.shared.record_of(&next)));
        if let Some(difference) = remembered.difference(steps, |action| format!("{action:?}")) {
            return Some(Stop::Undecided(difference));
        }
        let history = self.state.parts[self.values.locals.len()] as usize;
        let mut known = model.properties.iter().zip(&self.verdicts);
        let differs = known.find(|(property, verdicts)| {
            let known = verdicts.get(history).copied().flatten();
            known.is_some_and(|known| known != (property.condition)(model, &system))
        });
        let (property, _) = differs?;
        Some(Stop::Undecided(format!("`{}` reads more than the history", property.name)))
    }

    fn disagreement(&self) -> Option<Stop> {
        let names = self.shared.names.read().expect("no thread panics with names");
        names.disagreement.clone().map(Stop::InconsistentTraits)
    }

    fn most_varied(&self) -> (String, Growth) {
        self.shared.names.read().expect("no thread panics with names").most_varied()
    }

    fn busiest_link(&self, records: &[u8]) -> Option<(usize, String)> {
        let names = self.shared.names.read().expect("no thread panics with names");
        let link_of = |envelope: u32| {
            let envelope = &names.envelopes.values()[envelope as usize];
            (usize::from(envelope.src), usize::from(envelope.dst))
        };
        let ((parts, order), mut rest) = (self.form(), records);
        let states = std::iter::from_fn(|| {
            let mut state = StateVector::default();
            rest = &rest[(!rest.is_empty()).then(|| state.read(parts, order, rest))?..];
            Some(state.flights)
        });
        let (count, (from, to)) = busiest_link(states, link_of)?;
        Some((count, format!("from actor {from} to actor {to}")))
    }
}

impl<'a, A: Acting, C, H: Past> Worker<'a, A, C, H> {
    /// A worker with an empty cache, for these properties.
    pub fn new(shared: &'a Shared<'a, A, C, H>, is_open: Vec<bool>) -> Self {
        let actors = shared.model().actors.len();
        let none: Exchange = Box::new([0]);
        Worker {
            shared,
            values: Values::new(actors),
            inboxes: Vec::new(),
            received: vec![0; actors + 1],
            steps: Vec::new(),
            sent: Vec::new(),
            arrivals: std::iter::repeat_with(CacheIndex::default).take(actors).collect(),
            own: vec![Vec::new(); actors],
            events: HashMap::new(),
            choices: HashMap::new(),
            replaced: vec![Vec::new()],
            exchanges: vec![none.clone()],
            exchange_numbers: HashMap::from([(none, 0)]),
            histories: CacheIndex::default(),
            verdicts: vec![Vec::new(); shared.model().properties.len()],
            state: StateVector::default(),
            next: StateVector::default(),
            fresh: Vec::new(),
            record: Vec::new(),
            is_open,
        }
    }

    /// Reads a record, and copies the values that it needs.
    pub fn read(&mut self, records: &[u8]) -> usize {
        let (parts, order) = self.form();
        let end = self.state.read(parts, order, records);
        if !self.values.know(&self.state) {
            self.fetch_values();
        }
        end
    }

    /// The last state that was read.
    pub fn system(&self) -> ActorModelState<A, H> {
        self.values.state_of(&self.state, self.shared.kind)
    }

    fn fetch_values(&mut self) {
        let names = self.shared.names.read().expect("no thread panics with names");
        self.values.copy_new(&names);
        for envelope in &self.values.envelopes[self.inboxes.len()..] {
            let to = usize::from(envelope.dst).min(self.values.locals.len());
            self.inboxes.push((to as u32, self.received[to]));
            self.received[to] += 1;
        }
    }

    /// Whether a message can be lost or delivered. Of several equal messages only one can, and on
    /// an ordered link only the first.
    #[inline]
    fn is_available(&self, n: usize) -> bool {
        let Some(before) = n.checked_sub(1).map(|n| self.state.flights[n]) else { return true };
        match self.shared.kind {
            Kind::InOrder => {
                let link = |flight| link(&self.values.envelopes, flight);
                link(before) != link(self.state.flights[n])
            }
            _ => before != self.state.flights[n],
        }
    }

    fn losses(&mut self, sink: &mut impl Sink<Transition>) {
        if self.shared.model().lossy_network == LossyNetwork::No {
            return;
        }
        for n in (0..self.state.flights.len()).filter(|n| self.is_available(*n)).collect::<Vec<_>>()
        {
            self.next.parts.clone_from(&self.state.parts);
            self.next.flights.clone_from(&self.state.flights);
            self.next.flights.remove(n);
            self.next.write(self.shared.kind.order(), &mut self.record);
            self.hand_over(Transition { event: Event::Fault, replaced: 0 }, sink);
        }
    }

    fn deliveries(&mut self, sink: &mut impl Sink<Transition>) {
        for n in 0..self.state.flights.len() {
            let flight = self.state.flights[n];
            let (to, column) = self.inboxes[flight as usize];
            let Some(index) = self.arrivals.get(to as usize) else { continue };
            let row = self.state.parts[to as usize];
            if index.is_nothing(row, column) || !self.is_available(n) {
                continue;
            }
            let place = match index.get(row, column) {
                0 => self.compute_delivery(flight),
                place => place,
            };
            if place >= FIRST {
                self.take(to as usize, place - FIRST, Some(n), sink);
            }
        }
    }

    fn own_steps(&mut self, sink: &mut impl Sink<Transition>) {
        let most = self.shared.model().max_crashes;
        let actors = self.values.locals.len();
        let may_crash = most > 0 && (0..actors).filter(|n| self.local(*n).down).count() < most;
        for actor in 0..actors {
            let row = self.state.parts[actor] as usize;
            let own = match self.own[actor].get(row).copied().flatten() {
                Some(own) => own,
                None => self.compute_own(actor, row),
            };
            for step in (own.steps.0..own.steps.1).chain(own.crash.filter(|_| may_crash)) {
                self.take(actor, step, None, sink);
            }
        }
    }

    fn local(&self, actor: usize) -> &super::local::Local<A> {
        &self.values.locals[actor][self.state.parts[actor] as usize].0
    }

    #[cold]
    fn compute_delivery(&mut self, flight: u32) -> CacheSlot {
        let envelope = Arc::clone(&self.values.envelopes[flight as usize]);
        let (to, column) = self.inboxes[flight as usize];
        let (to, row) = (to as usize, self.state.parts[to as usize]);
        let actor = &self.shared.model().actors[to];
        let is_awaited = self.shared.kind == Kind::InOrder;
        let after = self.local(to).hear(actor, &envelope, is_awaited);
        let event = Event::Delivery(flight);
        let place = after.map_or(NOTHING, |after| FIRST + self.learn(to, event, after));
        self.arrivals[to].set(row, column, place);
        place
    }

    #[cold]
    fn compute_own(&mut self, actor: usize, row: usize) -> Own {
        let steps = self.local(actor).own(&self.shared.model().actors[actor], Id::from(actor));
        let mut own = Own { steps: (self.steps.len() as u32, 0), crash: None };
        for (action, after) in steps {
            let is_crash = matches!(action, ActorModelAction::Crash(_));
            let mut number = self.events.len() as u32;
            if let ActorModelAction::SelectRandom { actor, key, .. } = &action {
                number = *self.choices.entry((*actor, key.clone())).or_insert(number);
            }
            let event = match is_crash {
                true => Event::Fault,
                false => Event::Own(*self.events.entry(action).or_insert(number)),
            };
            let step = self.learn(actor, event, after);
            if is_crash {
                own.crash = Some(step);
            }
        }
        own.steps.1 = own.crash.unwrap_or(self.steps.len() as u32);
        let all = &mut self.own[actor];
        all.resize(all.len().max(row + 1), None);
        all[row] = Some(own);
        own
    }

    /// The number of a set of replaced timers.
    fn number_of_replaced(&mut self, actor: usize, timers: Vec<A::Timer>) -> u32 {
        let event = |timer| {
            let number = self.events.len() as u32;
            let fires = ActorModelAction::Timeout(Id::from(actor), timer);
            Event::Own(*self.events.entry(fires).or_insert(number))
        };
        let events: Vec<Event> = timers.into_iter().map(event).collect();
        let known = self.replaced.iter().position(|other| *other == events);
        known.unwrap_or_else(|| {
            self.replaced.push(events);
            self.replaced.len() - 1
        }) as u32
    }

    fn learn(&mut self, actor: usize, event: Event, after: After<A>) -> u32 {
        let transition =
            Transition { event, replaced: self.number_of_replaced(actor, after.replaced) };
        let mut names = self.shared.names.write().expect("no thread panics with names");
        let local = names.name_of_local(actor, after.local);
        let sent = after.sent.into_iter().map(|envelope| names.name_of_envelope(envelope));
        let mut sent: Vec<u32> = sent.collect();
        drop(names);
        let heard = match event {
            Event::Delivery(heard) => heard + 1,
            _ => 0,
        };
        let exchange: Exchange = std::iter::once(heard).chain(sent.iter().copied()).collect();
        let exchanges = &mut self.exchanges;
        let exchange = *self.exchange_numbers.entry(exchange).or_insert_with_key(|exchange| {
            exchanges.push(exchange.clone());
            exchanges.len() as u32 - 1
        });
        if self.shared.kind != Kind::InOrder {
            sent.sort_unstable();
        }
        if self.shared.kind == Kind::AnyNumber {
            sent.dedup();
        }
        let begin = self.sent.len() as u32;
        self.sent.extend(sent);
        self.steps.push(Step {
            local,
            exchange,
            sent: (begin, self.sent.len() as u32),
            transition,
        });
        self.fetch_values();
        self.steps.len() as u32 - 1
    }

    /// Takes a step of an actor, and passes the state after it to the sink. `subject` is the
    /// message that it receives, if any.
    #[inline]
    fn take(
        &mut self,
        actor: usize,
        step: u32,
        subject: Option<usize>,
        sink: &mut impl Sink<Transition>,
    ) {
        let step = self.steps[step as usize];
        let actors = self.values.locals.len();
        self.next.parts.clone_from(&self.state.parts);
        self.next.parts[actor] = step.local;
        if step.exchange != 0 {
            self.next.parts[actors] = self.history_after(step.exchange);
        }
        let Worker { state, next, record, .. } = self;
        let sent = &self.sent[step.sent.0 as usize..step.sent.1 as usize];
        match self.shared.kind {
            Kind::Once => {
                next.take_flights(state, subject);
                next.merge(sent);
                next.write(Order::ById, record);
            }
            Kind::AnyNumber => {
                if let Some(n) = subject {
                    next.parts[actors + 1] = state.flights[n] + 1;
                }
                let is_new = |name: &&u32| state.flights.binary_search(name).is_err();
                self.fresh.clear();
                self.fresh.extend(sent.iter().filter(is_new));
                next.flights.clone_from(&state.flights);
                next.flights.extend_from_slice(&self.fresh);
                next.flights.sort_unstable();
                next.write(self.shared.kind.order(), record);
            }
            Kind::InOrder => {
                next.flights.clone_from(&state.flights);
                subject.map(|n| next.flights.remove(n));
                let link = |flight| link(&self.values.envelopes, flight);
                for sent in sent {
                    let goes_before = |other: &u32| link(*other) <= link(*sent);
                    let place = next.flights.partition_point(goes_before);
                    next.flights.insert(place, *sent);
                }
                next.write(self.shared.kind.order(), record);
            }
        }
        self.hand_over(step.transition, sink);
    }

    /// The history after an exchange.
    #[inline]
    fn history_after(&mut self, exchange: u32) -> u32 {
        let row = self.state.parts[self.values.locals.len()];
        match self.histories.get(row, exchange) {
            0 => self.compute_history(row, exchange),
            place => place - FIRST,
        }
    }

    #[cold]
    fn compute_history(&mut self, row: u32, exchange: u32) -> u32 {
        let model = self.shared.model();
        let mut past = Arc::clone(&self.values.histories[row as usize]);
        let by_reference = |envelope: u32| {
            let Envelope { src, dst, ref msg } = *self.values.envelopes[envelope as usize];
            (src, dst, msg)
        };
        for (n, envelope) in self.exchanges[exchange as usize].iter().enumerate() {
            let recorder = if n == 0 { model.record_msg_in } else { model.record_msg_out };
            let Some(envelope) = envelope.checked_sub(u32::from(n == 0)) else { continue };
            let (src, dst, msg) = by_reference(envelope);
            if let Some(more) = recorder(&model.cfg, &past.0, Envelope { src, dst, msg }) {
                past = Arc::new(super::interner::Same(more));
            }
        }
        let mut names = self.shared.names.write().expect("no thread panics with names");
        let name = names.name_of_history(past.0.clone());
        drop(names);
        self.histories.set(row, exchange, name + FIRST);
        name
    }

    #[inline]
    fn hand_over(&mut self, transition: Transition, sink: &mut impl Sink<Transition>) {
        if self.shared.actors.bounded && !self.is_within() {
            return;
        }
        sink.take(&self.record, transition);
    }

    /// Whether the successor lies within the model's boundary.
    fn is_within(&mut self) -> bool {
        let kind = self.shared.kind;
        self.next.read(self.state.parts.len(), kind.order(), &self.record);
        if !self.values.know(&self.next) {
            self.fetch_values();
        }
        let model = self.shared.model();
        Model::within_boundary(model, &self.values.state_of(&self.next, kind))
    }

    /// The condition of a property in a state.
    pub fn condition(&mut self, record: &[u8], property: usize) -> bool {
        self.read(record);
        let model = self.shared.model();
        (model.properties[property].condition)(model, &self.system())
    }

    /// The number of parts in a vector, and the order of its messages.
    fn form(&self) -> (usize, Order) {
        let kind = self.shared.kind;
        (self.values.locals.len() + kind.more_parts(), kind.order())
    }

    /// The event of a stateright action that this worker has seen.
    pub fn event_of(&self, action: &ActionOf<A>) -> Event {
        match action {
            ActorModelAction::Drop(_) | ActorModelAction::Crash(_) => Event::Fault,
            ActorModelAction::Deliver { src, dst, msg } => {
                let envelope = Envelope { src: *src, dst: *dst, msg: msg.clone() };
                let names = self.shared.names.read().expect("no thread panics with names");
                names.envelopes.get(&envelope).map_or(Event::Fault, Event::Delivery)
            }
            _ => self.events.get(action).map_or(Event::Fault, |event| Event::Own(*event)),
        }
    }
}
