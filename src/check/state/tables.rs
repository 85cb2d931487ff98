//! What one thread knows about the names in a state, so that it seldom locks the interner.

use std::collections::HashMap;
use std::hash::BuildHasherDefault;
use std::sync::Arc;

use crate::check::reduce::InjectedBug;
use crate::protocol::NodeId;
use crate::world::{
    Content, Digest, Fate, Faults, InFlight, InFlightMessage, Part, World, goes_after, is_newest,
};

use super::locals::{Site, Sites};
use super::memo::{CacheIndex, recall};
use super::shared::Shared;
use super::vector::{NAMES_MAX, Order, StateVector};

/// A message in flight, and its number among the messages to its receiver.
#[derive(Clone, Copy)]
pub struct Flight {
    pub value: InFlightMessage,
    pub column: u32,
}

impl Flight {
    /// The part that is its receiver.
    #[inline]
    pub fn receiver(&self) -> usize {
        Part::Node(self.value.to).index()
    }
}

/// The values behind names, and the world's answers to questions about them.
pub struct Names<'a> {
    pub shared: &'a Shared,
    contents: Vec<Vec<Arc<Content>>>,
    flights: Vec<Flight>,
    /// For each node its sites, and room for the words of another.
    sites: Vec<Sites>,
    words: Vec<u32>,
    /// For each node, by the name of its contents; and how many have an id.
    ids: (Vec<Vec<Option<u32>>>, u32),
    /// For each node, the number of messages to it.
    columns: Vec<u32>,
    /// What becomes of messages. There is a table for each time on the clocks and each node.
    fates: Vec<CacheIndex>,
    /// Whether one message comes before another one on their link.
    before: HashMap<(u32, u32), bool, BuildHasherDefault<Digest>>,
}

/// An inbox with more messages needs so much memory that the limit is checked after each.
pub const MANY_MESSAGES: usize = 1_000;

const FATES: [Fate; 4] = [Fate::Waits, Fate::InVain, Fate::ByChance, Fate::Noticed];

impl<'a> Names<'a> {
    pub fn new(shared: &'a Shared) -> Self {
        Names {
            shared,
            contents: vec![Vec::new(); shared.parts()],
            flights: Vec::new(),
            sites: vec![Sites::default(); shared.form.nodes],
            words: Vec::new(),
            ids: (vec![Vec::new(); shared.form.nodes], 0),
            columns: vec![0; shared.instance.nodes().into()],
            fates: Vec::new(),
            before: HashMap::default(),
        }
    }

    /// The contents of a part.
    pub fn content(&mut self, parts: &[u32], part: Part) -> &Arc<Content> {
        let (known, name) = (&mut self.contents[part.index()], parts[part.index()] as usize);
        if name >= known.len() {
            let interner = self.shared.interner();
            known.extend_from_slice(&interner.parts[part.index()].values()[known.len()..]);
        }
        &known[name]
    }

    /// The *id* of a node's contents: a number that those of no other node have in this thread.
    #[inline]
    pub fn id(&mut self, node: usize, contents: u32) -> u32 {
        let (ids, count) = &mut self.ids;
        recall(&mut ids[node], contents, || std::mem::replace(count, *count + 1))
    }

    /// Learns these messages, which another thread may have named.
    #[inline]
    pub fn meet(&mut self, flights: &[u32]) {
        if flights.iter().any(|name| *name as usize >= self.flights.len()) {
            self.fetch_flights();
        }
    }

    #[cold]
    fn fetch_flights(&mut self) {
        for value in &self.shared.interner().flights.values()[self.flights.len()..] {
            let column = &mut self.columns[value.to.index()];
            self.flights.push(Flight { value: **value, column: *column });
            *column += 1;
        }
    }

    /// A message that was met.
    #[inline]
    pub fn flight(&self, name: u32) -> &Flight {
        &self.flights[name as usize]
    }

    /// The name of a message.
    pub fn name(&mut self, flight: InFlightMessage) -> u32 {
        let name = self.shared.interner_mut().flights.name(flight);
        self.meet(&[name]);
        name
    }

    /// A site of a node. Another thread may have named it.
    #[inline]
    pub fn site(&mut self, node: usize, name: u32) -> Site<'_> {
        if name as usize >= self.sites[node].count() {
            self.fetch_sites(node);
        }
        self.sites[node].get(name)
    }

    #[cold]
    fn fetch_sites(&mut self, node: usize) {
        self.sites[node].catch_up(&self.shared.sites(node).sites);
        self.fetch_flights();
    }

    /// The inbox of a site that was met.
    #[inline]
    pub fn inbox(&self, node: usize, site: u32) -> &[u32] {
        self.sites[node].get(site).inbox
    }

    /// The name of a site.
    #[inline]
    pub fn name_site(&mut self, node: usize, contents: u32, inbox: &[u32]) -> u32 {
        self.words.clear();
        self.words.push(contents);
        self.words.extend_from_slice(inbox);
        let name = self.shared.sites(node).name(&self.words);
        if inbox.len() > MANY_MESSAGES {
            // The table and this copy of it grow at the same time.
            self.shared.is_out_of_memory(2 * self.sites[node].bytes_ahead());
        }
        assert!((name as usize) < NAMES_MAX, "there are fewer sites than numbers");
        if name as usize == self.sites[node].count() {
            self.sites[node].push(&self.words);
        }
        name
    }

    /// The messages in flight in a state, inbox by inbox.
    pub fn flights_of(&mut self, state: &StateVector) -> Vec<u32> {
        let mut flights = Vec::new();
        for (node, site) in state.sites.iter().enumerate() {
            flights.extend(self.site(node, *site).inbox);
        }
        flights
    }

    /// Gives a state the sites that its nodes have with these messages in flight.
    pub fn set_flights(&mut self, state: &mut StateVector, flights: &[u32]) {
        self.meet(flights);
        for (node, site) in state.sites.iter_mut().enumerate() {
            let is_ours = |name: &u32| self.flight(*name).value.to.index() == node;
            let inbox = Vec::from_iter(flights.iter().copied().filter(is_ours));
            *site = self.name_site(node, state.parts[Part::FIXED + node], &inbox);
        }
    }

    /// The world with these parts and these messages in flight.
    pub fn world(&self, parts: &[u32], flights: &[u32]) -> World {
        self.shared.interner().world_of(parts, flights)
    }

    /// Whether this is the mark of a message that stands.
    #[inline]
    pub fn stands(&self, name: u32) -> bool {
        self.flight(name).value.wait.stands()
    }

    /// Whether two names are copies or marks of one message.
    pub fn are_copies(&self, one: u32, other: u32) -> bool {
        self.flight(one).value.what() == self.flight(other).value.what()
    }

    /// The common parts that never change again, one bit each, if no fault is left and no partition
    /// lasts.
    pub fn lasting(&mut self, parts: &[u32]) -> Option<u64> {
        let Content::Left(left) = &**self.content(parts, Part::Left) else { return None };
        // These two only say how a crash may go.
        let is_spent = Faults { torn: 0, lost_saves: 0, ..*left } == Faults::default();
        let is_whole =
            matches!(**self.content(parts, Part::Partition), Content::Partition(None, _));
        let is_over = is_spent && is_whole
            || self.shared.reductions.injected_bug == InjectedBug::NoFaultComes;
        is_over.then_some(1 << Part::Left.index() | 1 << Part::Partition.index())
    }

    /// Whether a call is open.
    pub fn is_called(&mut self, parts: &[u32]) -> bool {
        self.content(parts, Part::Calls).calls().is_some_and(|(_, open)| open)
    }

    /// Whether a partition blocks a link, and does this with what is in flight there.
    pub fn is_cut(&mut self, parts: &[u32], (from, to): (NodeId, NodeId), how: InFlight) -> bool {
        let instance = &self.shared.instance;
        let Content::Partition(Some(cut), _) = &**self.content(parts, Part::Partition) else {
            return false;
        };
        instance.params.in_flight == how && cut.blocks(instance.nodes(), from, to)
    }

    /// Whether the message at this place of an inbox has to wait for another one: see
    /// [`goes_after`].
    #[inline]
    pub fn waits(&self, flights: &[u32], n: usize) -> bool {
        let name = flights[n];
        if self.stands(name) {
            return flights.iter().any(|other| *other != name && self.are_copies(*other, name));
        }
        if n == 0 || self.shared.order == Order::ByName {
            return n > 0 && flights[n - 1] == name;
        }
        let (before, flight) = (&self.flight(flights[n - 1]).value, &self.flight(name).value);
        let same_link = (before.from, before.to) == (flight.from, flight.to);
        let links = self.shared.instance.params.links;
        goes_after(links, same_link, before.msg == flight.msg, before.wait.ready())
    }

    /// Whether network faults affect the message at this place: see [`is_newest`].
    pub fn is_newest(&self, flights: &[u32], n: usize) -> bool {
        let value = |name: &u32| &self.flight(*name).value;
        match self.shared.order {
            Order::ByName => flights.get(n + 1) != Some(&flights[n]),
            Order::AsInTheWorld => {
                is_newest(value(&flights[n]), flights[n + 1..].iter().map(value))
            }
        }
    }

    /// Puts a message into an inbox, where the world would.
    pub fn send(&mut self, flights: &mut Vec<u32>, sent: u32) {
        let new = self.flight(sent).value;
        let place = flights.partition_point(|other| {
            let old = &self.flights[*other as usize].value;
            let is_before = || self.shared.instance.order_of_flights(old, &new).is_le();
            // Only the values of messages take long to compare.
            if (old.from, old.to) == (new.from, new.to) {
                *self.before.entry((*other, sent)).or_insert_with(is_before)
            } else {
                is_before()
            }
        });
        flights.insert(place, sent);
    }

    /// What becomes of a message if it is delivered: see [`World::fate`].
    #[inline]
    pub fn fate(&mut self, parts: &[u32], name: u32) -> Fate {
        let flight = *self.flight(name);
        let table = self.fates.get(self.table_of_fates(parts, &flight));
        match table.map_or(0, |table| table.get(parts[flight.receiver()], flight.column)) {
            0 => self.note_fate(parts, name, self.world(parts, &[]).fate(&flight.value)),
            known => FATES[known as usize - 1],
        }
    }

    /// Keeps the fate of a message, and returns it.
    pub fn note_fate(&mut self, parts: &[u32], name: u32, fate: Fate) -> Fate {
        let flight = *self.flight(name);
        let table = self.table_of_fates(parts, &flight);
        self.fates.resize_with(self.fates.len().max(table + 1), CacheIndex::default);
        let known = FATES.iter().position(|other| *other == fate).expect("it is one of these");
        self.fates[table].set(parts[flight.receiver()], flight.column, known as u32 + 1);
        fate
    }

    fn table_of_fates(&self, parts: &[u32], flight: &Flight) -> usize {
        parts[Part::Now.index()] as usize * self.columns.len() + flight.value.to.index()
    }
}
