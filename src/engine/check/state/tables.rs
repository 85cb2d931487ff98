//! A thread's view of the values behind ids, and of the world's answers to questions about them.
//! It reads a value that any thread has asked for before without locking the interner.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use crate::check::reduce::InjectedBug;
use crate::protocol::NodeId;
use crate::world::{
    Budgets, Component, Fate, InFlight, InFlightMessage, Part, World, discard_undeliverable,
    goes_after, is_newest, stays_behind,
};

use super::ids::{Id, LocalId, MsgId, PairKey, PartSet, ValueId, id_at};
use super::known::{Flight, Known, OfNode};
use super::loaded::LoadedWorld;
use super::locals::{Inbox, LocalState};
use super::shared::Shared;
use super::vector::{Order, StateVector};

/// The values behind ids, and the world's answers to questions about them.
pub struct Tables<'a> {
    pub shared: &'a Shared,
    known: Known,
    /// A copy of the first messages, which are few and often needed.
    flights: Vec<Flight>,
    /// Whether the fate of a message may depend on the time.
    is_timed: bool,
    /// The world in which the last fate was found.
    probed: Option<Box<LoadedWorld>>,
}

/// An inbox with more messages needs so much memory that the limit is checked after each.
pub const MANY_MESSAGES: usize = 1_000;

/// A known fate is stored as the bit with its index here, so a word has room for eight.
const FATES: [Fate; 4] = [Fate::Waits, Fate::InVain, Fate::ByChance, Fate::Noticed];
const FATE_BITS: u32 = FATES.len() as u32;
const FATES_PER_WORD: u32 = u32::BITS / FATE_BITS;

#[inline(always)]
fn flight_in<'f>(copied: &'f [Flight], shared: &'f Shared, id: MsgId) -> &'f Flight {
    copied.get(id.index()).unwrap_or_else(|| shared.flight(id))
}

impl<'a> Tables<'a> {
    pub fn new(shared: &'a Shared) -> Self {
        let (known, is_timed) = (shared.known.clone(), shared.instance.timed());
        Tables { shared, known, flights: Vec::new(), is_timed, probed: None }
    }

    /// The value of a part.
    pub fn content(&self, parts: &[ValueId], part: Part) -> &Arc<Component> {
        self.value(part, parts[part.index()])
    }

    /// The value of a part with this id.
    #[inline]
    pub fn value(&self, part: Part, id: ValueId) -> &Arc<Component> {
        let known = self.known.parts[part.index()].values.entry(id.index()).get();
        known.unwrap_or_else(|| self.fetch_value(part, id))
    }

    #[cold]
    fn fetch_value(&self, part: Part, id: ValueId) -> &Arc<Component> {
        let value = Arc::clone(self.shared.interner().parts[part.index()].value(id));
        self.known.parts[part.index()].values.entry(id.index()).get_or_init(|| value)
    }

    /// The id of the projection of a part's value: the value without what is pending.
    pub fn projection_id(&mut self, part: Part, id: ValueId) -> ValueId {
        if let Some(projection) = self.known.parts[part.index()].projection_ids.fetch(id) {
            return *projection;
        }
        let projection = self.value(part, id).without_pending();
        let known = &mut self.known.parts[part.index()];
        known.projection_ids.memoize(id, || id_at(known.projections.intern(projection, || ())))
    }

    /// The projection with this id.
    pub fn projection(&self, part: usize, id: ValueId) -> &Component {
        self.known.parts[part].projections.key(id.index())
    }

    /// The pair key of a node's value. Keys are given in the order in which they are asked for.
    #[inline]
    pub fn pair_key(&mut self, node: usize, value: ValueId) -> PairKey {
        let Known { nodes, pair_key_count, .. } = &mut self.known;
        let next = || PairKey::from_word(pair_key_count.fetch_add(1, Ordering::Relaxed));
        nodes[node].pair_keys.memoize(value, next)
    }

    /// The message with an id.
    #[inline(always)]
    pub fn flight(&self, id: MsgId) -> &Flight {
        flight_in(&self.flights, self.shared, id)
    }

    /// Makes the values, local states and messages that are new quick to find.
    pub fn refresh(&mut self) {
        self.known.parts.iter_mut().for_each(|part| part.values.refresh());
        self.known.nodes.iter_mut().for_each(|node| node.locals.refresh());
        let shared = self.shared;
        while let Some(flight) = shared.copied_flight(self.flights.len()) {
            self.flights.push(*flight);
        }
    }

    /// Lets go of the tables that another thread has replaced.
    pub fn release_replaced(&mut self) {
        for node in &mut self.known.nodes {
            node.locals.release_replaced();
            node.fates.refresh();
            node.rows.refresh();
        }
    }

    /// The id of a message.
    pub fn intern_flight(&mut self, flight: InFlightMessage) -> MsgId {
        self.shared.interner_mut().flights.intern(flight)
    }

    /// A local state of a node.
    #[inline(always)]
    pub fn local(&self, node: usize, id: LocalId) -> LocalState<'_> {
        self.known.nodes[node].locals.get(id)
    }

    /// The value of a local state's node. It costs less than the whole local state.
    #[inline(always)]
    pub fn value_at(&self, node: usize, id: LocalId) -> ValueId {
        self.known.nodes[node].locals.value(id)
    }

    /// The inbox of a local state.
    #[inline(always)]
    pub fn inbox(&self, node: usize, local: LocalId) -> Inbox<'_> {
        self.local(node, local).inbox
    }

    /// The id of a local state.
    #[inline]
    pub fn intern_local(&mut self, node: usize, value: ValueId, inbox: &[MsgId]) -> LocalId {
        if inbox.len() > MANY_MESSAGES {
            self.shared.is_out_of_memory(0);
        }
        self.known.nodes[node].locals.intern(value, inbox)
    }

    /// Reads a packed state, with the values of its nodes.
    #[inline]
    pub fn unpack(&mut self, packed: &[u8], state: &mut StateVector) {
        self.shared.layout.read(packed, state);
        for (node, local) in state.locals.iter().enumerate() {
            state.parts[Part::FIXED + node] = self.value_at(node, *local);
        }
    }

    /// Unpacks a successor of `source`, with which it shares most local states.
    #[inline]
    pub fn unpack_successor(
        &mut self,
        packed: &[u8],
        source: &StateVector,
        next: &mut StateVector,
    ) {
        self.shared.layout.read(packed, next);
        for (node, local) in next.locals.iter().enumerate() {
            let part = Part::FIXED + node;
            let is_same = *local == source.locals[node];
            next.parts[part] =
                if is_same { source.parts[part] } else { self.value_at(node, *local) };
        }
    }

    /// The messages in flight in a state, inbox by inbox.
    pub fn flights_of(&mut self, state: &StateVector) -> Vec<MsgId> {
        let mut flights = Vec::new();
        for (node, local) in state.locals.iter().enumerate() {
            flights.extend(self.inbox(node, *local).iter());
        }
        flights
    }

    /// Gives a state the local states that its nodes have with these messages in flight.
    pub fn set_flights(&mut self, state: &mut StateVector, flights: &[MsgId]) {
        for (node, local) in state.locals.iter_mut().enumerate() {
            let is_ours = |id: &MsgId| self.flight(*id).value.to.index() == node;
            let inbox = Vec::from_iter(flights.iter().copied().filter(is_ours));
            *local = self.intern_local(node, state.parts[Part::FIXED + node], &inbox);
        }
    }

    /// The world with these parts and these messages in flight.
    pub fn world(&self, parts: &[ValueId], flights: &[MsgId]) -> World {
        self.shared.interner().world_of(parts, flights)
    }

    /// Like [`Tables::world`] without messages, but it uses a spare world if there is one.
    pub fn load(&mut self, spare: Option<Box<LoadedWorld>>, parts: &[ValueId]) -> Box<LoadedWorld> {
        let Some(mut loaded) = spare else {
            return Box::new(LoadedWorld::new(self.world(parts, &[]), parts));
        };
        loaded.load(parts, |part, id| self.value(part, id));
        loaded
    }

    /// Whether this is the flag of a repeatable message.
    #[inline]
    pub fn is_repeatable(&self, id: MsgId) -> bool {
        self.flight(id).value.wait.stands()
    }

    /// Whether two ids are copies or flags of one message.
    pub fn are_copies(&self, one: MsgId, other: MsgId) -> bool {
        self.flight(one).value.what() == self.flight(other).value.what()
    }

    /// The common parts that never change again, one bit each, if no fault is left and no partition
    /// lasts.
    pub fn lasting(&mut self, parts: &[ValueId]) -> Option<PartSet> {
        let Component::Left(left, named) = &**self.content(parts, Part::Left) else { return None };
        // These two only say how a crash may go.
        let is_spent =
            Budgets { torn: 0, lost_saves: 0, ..*left } == Budgets::default() && named.is_empty();
        let is_whole =
            matches!(**self.content(parts, Part::Partition), Component::Partition(None, _));
        let is_over = is_spent && is_whole
            || self.shared.reductions.injected_bug == InjectedBug::NoFaultComes;
        is_over.then_some(1 << Part::Left.index() | 1 << Part::Partition.index())
    }

    /// Whether a call is open.
    pub fn is_called(&mut self, parts: &[ValueId]) -> bool {
        self.content(parts, Part::Calls).calls().is_some_and(|(_, open)| open)
    }

    /// Whether a partition blocks a link, and does this with what is in flight there.
    pub fn is_cut(&mut self, parts: &[ValueId], from: NodeId, to: NodeId, how: InFlight) -> bool {
        let instance = &self.shared.instance;
        let Component::Partition(Some(cut), _) = &**self.content(parts, Part::Partition) else {
            return false;
        };
        instance.in_flight() == how && instance.cuts(*cut, from, to)
    }

    /// Whether the message at this place of an inbox has to wait for another one: see
    /// [`goes_after`].
    #[inline]
    pub fn waits(&self, inbox: Inbox<'_>, n: usize) -> bool {
        let id = inbox.at(n);
        if self.is_repeatable(id) {
            return inbox.iter().any(|other| other != id && self.are_copies(other, id));
        }
        if n == 0 || self.shared.order == Order::ById {
            return n > 0 && inbox.at(n - 1) == id;
        }
        let (before, flight) = (&self.flight(inbox.at(n - 1)).value, &self.flight(id).value);
        let same_link = (before.from, before.to) == (flight.from, flight.to);
        let links = self.shared.instance.link_order();
        let lanes = [inbox.at(n - 1), id].map(|it| self.flight(it).lane);
        goes_after(links, same_link, before.msg == flight.msg, before.wait.ready())
            && (before.msg == flight.msg || stays_behind(lanes))
    }

    /// Whether network faults affect the message at this place: see [`is_newest`].
    pub fn is_newest(&self, inbox: Inbox<'_>, n: usize) -> bool {
        let value = |id: MsgId| &self.flight(id).value;
        match self.shared.order {
            Order::ById => n + 1 == inbox.len() || inbox.at(n + 1) != inbox.at(n),
            Order::AsInTheWorld => {
                is_newest(value(inbox.at(n)), inbox.iter().skip(n + 1).map(value))
            }
        }
    }

    /// Removes the lane of a message from an inbox.
    pub fn remove_lane(&self, flights: &mut Vec<MsgId>, of: MsgId) {
        let lane = |id: MsgId| (self.flight(id).value.from, self.flight(id).lane.number);
        flights.retain(|id| lane(*id) != lane(of));
    }

    /// Removes the messages that no socket of a node with this value will ever take.
    pub fn discard_undeliverable(&mut self, node: usize, value: ValueId, flights: &mut Vec<MsgId>) {
        let part = Part::Node(NodeId(node as u8));
        let state = self.value(part, value).node().and_then(|node| node.state);
        let machine = &self.shared.instance.machine;
        discard_undeliverable(
            flights,
            |id| (self.flight(id).value.from, self.flight(id).value.to, self.flight(id).lane),
            |id| machine.has_socket(state, self.flight(id).value.msg),
        );
    }

    /// Puts a message into an inbox, where the world would.
    pub fn send(&mut self, inbox: &mut Vec<MsgId>, sent: MsgId) {
        let (new, shared) = (self.flight(sent).value, self.shared);
        let (flights, before) = (&self.flights, &mut self.known.before);
        let place = inbox.partition_point(|other| {
            let old = &flight_in(flights, shared, *other).value;
            let is_before = || shared.instance.order_of_flights(old, &new).is_le();
            // Only the values of messages take long to compare.
            if (old.from, old.to) == (new.from, new.to) {
                *before.memoize((*other, sent), is_before)
            } else {
                is_before()
            }
        });
        inbox.insert(place, sent);
    }

    /// What becomes of a message if it is delivered: see [`World::fate`].
    #[inline]
    pub fn fate(&mut self, parts: &[ValueId], id: MsgId) -> Fate {
        let flight = *self.flight(id);
        let row = self.row_of_fates(parts, &flight);
        let fates = &mut self.known.nodes[flight.value.to.index()].fates;
        let shift = flight.column % FATES_PER_WORD * FATE_BITS;
        let bits =
            fates.get_bits(row, flight.column / FATES_PER_WORD, ((1 << FATE_BITS) - 1) << shift);
        let index = (bits >> shift).trailing_zeros();
        FATES.get(index as usize).copied().unwrap_or_else(|| self.find_fate(parts, id))
    }

    #[cold]
    fn find_fate(&mut self, parts: &[ValueId], id: MsgId) -> Fate {
        let spare = self.probed.take();
        let loaded = self.load(spare, parts);
        let fate = loaded.world.fate(&self.flight(id).value);
        self.probed = Some(loaded);
        self.note_fate(parts, id, fate)
    }

    /// Keeps the fate of a message, and returns it.
    pub fn note_fate(&mut self, parts: &[ValueId], id: MsgId, fate: Fate) -> Fate {
        let flight = *self.flight(id);
        let row = self.row_of_fates(parts, &flight);
        let index = FATES.iter().position(|other| *other == fate).expect("it is one of these");
        let bit = 1 << (flight.column % FATES_PER_WORD * FATE_BITS + index as u32);
        let fates = &mut self.known.nodes[flight.value.to.index()].fates;
        fates.set_bits(row, flight.column / FATES_PER_WORD, bit);
        fate
    }

    /// The row with the fates of the messages to this receiver, at the time of these parts.
    #[inline]
    fn row_of_fates(&mut self, parts: &[ValueId], flight: &Flight) -> u32 {
        let (value, now) = (parts[flight.receiver()], parts[Part::Now.index()]);
        if !self.is_timed {
            return value.word();
        }
        let OfNode { rows, row_count, .. } = &mut self.known.nodes[flight.value.to.index()];
        rows.get(value, now.word()).checked_sub(1).unwrap_or_else(|| {
            let row = row_count.fetch_add(1, Ordering::Relaxed);
            rows.set(value, now.word(), row + 1);
            row
        })
    }
}
