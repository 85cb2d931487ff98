//! The dependency graph: the dependencies between transactions that are certain, encoded so that an
//! isolation level forbids every cycle.
//!
//! For levels in which transactions read snapshots, each transaction has two nodes, its start and
//! its commit. An anti-dependency leads from a start to a commit, so two such edges are never
//! adjacent. Many-to-many edges pass through a *hub*: one for each key, and one for each point in
//! time.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};

use seedbed_histories::history::Outcome;

use super::history::{History, Map};
use super::models::{Level, Order, Rule};
use super::versions::{Pair, Read, Versions};
use crate::components::components;
use crate::subject::NONE;

/// Why one transaction comes before another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Why {
    /// The second wrote the key after the first.
    Ww,
    /// The second saw what the first wrote.
    Wr,
    /// The first did not see what the second wrote.
    Rw,
    Process,
    Realtime,
    /// From a start to its commit, or out of a hub.
    Inner,
}

/// A dependency between two transactions.
#[derive(Clone, Copy, Debug)]
pub(super) struct Link {
    pub from: u32,
    pub to: u32,
    pub why: Why,
    pub key: u32,
    /// The assumption that the dependency rests on, or `NONE`.
    pub assumed: u32,
}

/// The assumption of a link that follows from a version order that is not decided.
pub(super) const TENTATIVE: u32 = NONE - 1;

impl Link {
    /// The link of session order between two transactions, or else that of real-time order.
    pub fn in_order(history: &History, order: Order, from: u32, to: u32) -> Option<Link> {
        let [first, second] = [from, to].map(|number| &history.transactions[number as usize]);
        let why = if order == Order::None || first.outcome != Outcome::Ok {
            None
        } else if first.session == second.session && from < to {
            Some(Why::Process)
        } else {
            (order == Order::RealTime && Some(from) < second.after).then_some(Why::Realtime)
        };
        Some(Link::new(from, why?, NONE, to))
    }

    #[inline]
    pub fn new(from: u32, why: Why, key: u32, to: u32) -> Link {
        Link { from, to, why, key, assumed: NONE }
    }
}

/// The dependency graph of a history under one rule. Its edges are links between nodes.
pub(super) struct Graph<'a> {
    pub history: &'a History,
    pub versions: &'a Versions,
    pub rule: Rule,
    /// Each edge with the one before it from the same node, and for each node its last edge.
    edges: Vec<(Link, u32)>,
    last: Vec<u32>,
}

/// The number of steps after which the shortest cycle so far is good enough.
const EFFORT: usize = 20_000_000;

impl<'a> Graph<'a> {
    pub fn new(history: &'a History, versions: &'a Versions, level: Level) -> Self {
        let Level { rule, order } = level;
        let mut graph = Graph { history, versions, rule, edges: Vec::new(), last: Vec::new() };
        graph.last = vec![NONE; graph.first_hub() as usize + versions.writers.len()];
        for it in versions.committed().filter(|_| matches!(rule, Rule::Prefix | Rule::Snapshot)) {
            graph.push(Link::new(graph.start(it), Why::Inner, NONE, graph.commit(it)));
        }
        if order >= Order::Sessions {
            sessions(history, versions.committed()).for_each(|link| graph.add(link));
        }
        if order == Order::RealTime {
            graph.add_real_time();
        }
        for (key, writers) in (0..).zip(&versions.writers) {
            let later = writers
                .known
                .last()
                .into_iter()
                .flat_map(|last| writers.free.iter().map(move |it| [*last, *it]));
            let pairs = writers.known.windows(2).map(|two| [two[0], two[1]]).chain(later);
            pairs.for_each(|[first, second]| graph.add(Link::new(first, Why::Ww, key, second)));
        }
        for Pair { key, first, second } in versions.assumed.iter().map(|order| order.pair) {
            graph.add(Link::new(first, Why::Ww, key, second));
        }
        if rule != Rule::Writes {
            graph.add_reads();
        }
        graph
    }

    fn add_real_time(&mut self) {
        let first = self.last.len() as u32;
        self.last.resize(self.last.len() + self.history.transactions.len(), NONE);
        for (it, transaction) in (0..).zip(&self.history.transactions) {
            if it > 0 {
                self.push(Link::new(first + it - 1, Why::Inner, NONE, first + it));
            }
            if transaction.outcome == Outcome::Ok {
                self.push(Link::new(self.commit(it), Why::Realtime, NONE, first + it));
            }
            if let (Some(after @ 1..), true) =
                (transaction.after, self.versions.is_committed[it as usize])
            {
                self.push(Link::new(first + after - 1, Why::Inner, NONE, self.start(it)));
            }
        }
    }

    fn add_reads(&mut self) {
        let versions = self.versions;
        // For each key whether its hub leads anywhere yet, and who has an edge to each writer.
        let mut is_used = vec![false; versions.writers.len()];
        let mut direct: Map<u32, Vec<u32>> = Map::default();
        for read @ &Read { by, key, from, seen } in &versions.reads {
            if from != NONE {
                self.add(Link::new(from, Why::Wr, key, by));
            }
            let (writers, hub) = (&versions.writers[key as usize], self.first_hub() + key);
            let missed =
                |writer: &u32| (*writer != by).then_some(Link::new(by, Why::Rw, key, *writer));
            if !self.counts(read) || seen == 0 && from != NONE {
                continue;
            } else if let Some(next) = writers.known.get(seen as usize) {
                missed(next).into_iter().for_each(|link| self.add(link));
            } else if self.width() == 1 && versions.place(by, key) == Some(NONE) {
                // The hub would lead back to it. Two such readers are a cycle already.
                let direct = direct.entry(key).or_default();
                if direct.len() < 2 && !direct.contains(&by) {
                    direct.push(by);
                    writers.free.iter().filter_map(missed).for_each(|link| self.add(link));
                }
            } else {
                self.push(Link::new(self.start(by), Why::Rw, key, hub));
                if !std::mem::replace(&mut is_used[key as usize], true) {
                    writers.free.iter().for_each(|it| {
                        self.push(Link::new(hub, Why::Inner, key, self.commit(*it)))
                    });
                }
            }
        }
    }

    /// Whether a read has edges to the writes that it missed.
    #[inline]
    pub fn counts(&self, read: &Read) -> bool {
        match self.rule {
            Rule::Cursors => self.versions.place(read.by, read.key).is_some(),
            rule => matches!(rule, Rule::Prefix | Rule::Snapshot | Rule::Serial),
        }
    }

    #[inline]
    fn width(&self) -> u32 {
        1 + u32::from(matches!(self.rule, Rule::Prefix | Rule::Snapshot))
    }

    fn first_hub(&self) -> u32 {
        self.width() * self.history.transactions.len() as u32
    }

    #[inline]
    pub fn start(&self, transaction: u32) -> u32 {
        self.width() * transaction
    }

    #[inline]
    pub fn commit(&self, transaction: u32) -> u32 {
        self.start(transaction + 1) - 1
    }

    /// The committed transaction of a node.
    #[inline]
    pub fn transaction(&self, node: u32) -> Option<u32> {
        let it = node / self.width();
        self.versions.is_committed.get(it as usize).is_some_and(|it| *it).then_some(it)
    }

    /// The transaction that commits at a node.
    #[inline]
    pub fn committer(&self, node: u32) -> Option<u32> {
        self.transaction(node).filter(|transaction| node == self.commit(*transaction))
    }

    /// The edge of a link between transactions.
    #[inline]
    pub fn edge(&self, link: Link) -> Link {
        let (from, to) = match link.why {
            Why::Rw => (self.start(link.from), self.commit(link.to)),
            Why::Ww if self.rule == Rule::Prefix => (self.commit(link.from), self.commit(link.to)),
            _ => (self.commit(link.from), self.start(link.to)),
        };
        Link { from, to, ..link }
    }

    #[inline]
    pub fn add(&mut self, link: Link) {
        self.push(self.edge(link));
    }

    #[inline]
    fn push(&mut self, edge: Link) {
        let before = std::mem::replace(&mut self.last[edge.from as usize], self.edges.len() as u32);
        self.edges.push((edge, before));
    }

    /// The numbers of nodes and of edges.
    pub fn size(&self) -> (usize, usize) {
        (self.last.len(), self.edges.len())
    }

    /// Keeps the first `edges` edges.
    pub fn truncate(&mut self, edges: usize) {
        for (edge, before) in self.edges.drain(edges..).rev() {
            self.last[edge.from as usize] = before;
        }
    }

    #[inline]
    pub fn edges_from(&self, node: u32) -> impl Iterator<Item = &Link> {
        let first = self.edges.get(self.last[node as usize] as usize);
        std::iter::successors(first, |(_, before)| self.edges.get(*before as usize)).map(|it| &it.0)
    }

    fn in_degrees(&self) -> Vec<u32> {
        let mut degrees = vec![0; self.last.len()];
        self.edges.iter().for_each(|(edge, _)| degrees[edge.to as usize] += 1);
        degrees
    }

    /// Fails with the shortest cycle.
    pub fn acyclic(&self) -> Result<(), Vec<Link>> {
        if self.edges.iter().all(|(edge, _)| edge.from < edge.to) {
            return Ok(());
        }
        // Kahn's algorithm, which visits the nodes nearly in their order for the sake of the cache.
        let (mut waits, mut ready) = (self.in_degrees(), Vec::new());
        for next in 0..waits.len() as u32 {
            if waits[next as usize] == 0 {
                ready.push(next);
            }
            while let Some(node) = ready.pop() {
                for edge in self.edges_from(node) {
                    waits[edge.to as usize] -= 1;
                    if waits[edge.to as usize] == 0 && edge.to < next {
                        ready.push(edge.to);
                    }
                }
            }
        }
        if waits.iter().all(|edges| *edges == 0) { Ok(()) } else { Err(self.shortest_cycle()) }
    }

    /// All nodes in an order in which each edge leads forwards, as near to that of the history as
    /// can be; or the shortest cycle.
    pub fn sorted(&self) -> Result<Vec<u32>, Vec<Link>> {
        let mut waits = self.in_degrees();
        let entry = |node: u32| {
            let moment = self.transaction(node).map_or(0, |number| {
                let transaction = &self.history.transactions[number as usize];
                // The end of a transaction with an unknown outcome may be a timeout, much later.
                if node == self.commit(number) && transaction.outcome == Outcome::Ok {
                    number + 1
                } else {
                    transaction.after.unwrap_or(number.saturating_sub(64)) + 1
                }
            });
            Reverse(u64::from(moment) << 32 | u64::from(node))
        };
        let nodes = 0..self.last.len() as u32;
        let mut ready: BinaryHeap<_> =
            nodes.filter(|it| waits[*it as usize] == 0).map(entry).collect();
        let mut order = Vec::with_capacity(waits.len());
        while let Some(Reverse(first)) = ready.pop() {
            let node = first as u32;
            order.push(node);
            for edge in self.edges_from(node) {
                waits[edge.to as usize] -= 1;
                if waits[edge.to as usize] == 0 {
                    ready.push(entry(edge.to));
                }
            }
        }
        if order.len() == waits.len() { Ok(order) } else { Err(self.shortest_cycle()) }
    }

    /// For each node its strongly connected component.
    fn components(&self) -> Vec<u32> {
        components(self.last.len(), |node| self.edges_from(node).map(|edge| edge.to))
    }

    /// The sorted transactions of each strongly connected component that has several.
    pub fn cyclic_components(&self) -> Vec<Vec<u32>> {
        let nodes = (0..).zip(self.components());
        let mut members = Vec::from_iter(
            nodes.filter_map(|(node, component)| Some((component, self.transaction(node)?))),
        );
        members.sort_unstable();
        members.dedup();
        let components = members.chunk_by(|(one, _), (other, _)| one == other);
        let cyclic = components.filter(|members| members.len() > 1);
        cyclic.map(|members| members.iter().map(|(_, member)| *member).collect()).collect()
    }

    fn shortest_cycle(&self) -> Vec<Link> {
        let mut finder = CycleFinder::new(self);
        let mut best = Vec::new();
        for first in (0..self.first_hub()).filter(|node| self.transaction(*node).is_some()) {
            if best.len() == 2 || finder.steps > EFFORT && !best.is_empty() {
                break;
            }
            let longest = best.len().checked_sub(1).unwrap_or(usize::MAX);
            best = finder.through(first, longest).unwrap_or(best);
        }
        best
    }

    /// The links of a cycle whose edges are given backwards.
    fn links(&self, mut edges: Vec<Link>) -> Vec<Link> {
        edges.retain(|edge| edge.why != Why::Inner);
        edges.reverse();
        let from = |at: usize| edges[at % edges.len()].from / self.width();
        (0..edges.len()).map(|at| Link { from: from(at), to: from(at + 1), ..edges[at] }).collect()
    }
}

/// Breadth-first searches for cycles.
pub(super) struct CycleFinder<'a> {
    graph: &'a Graph<'a>,
    components: Vec<u32>,
    /// For each node the last search that has reached it, and by which edge.
    reached: Vec<(usize, Option<&'a Link>)>,
    queue: VecDeque<(u32, usize, Option<&'a Link>)>,
    searches: usize,
    pub steps: usize,
}

impl<'a> CycleFinder<'a> {
    pub fn new(graph: &'a Graph<'a>) -> Self {
        let components = graph.components();
        let reached = vec![(0, None); components.len()];
        CycleFinder { graph, components, reached, queue: VecDeque::new(), searches: 0, steps: 0 }
    }

    /// The shortest cycle through the node `first`, if it has at most `longest` links.
    pub fn through(&mut self, first: u32, longest: usize) -> Option<Vec<Link>> {
        let component = self.components[first as usize];
        self.searches += 1;
        self.queue.clear();
        self.queue.push_back((first, 0, None));
        loop {
            let (node, length, by) = self.queue.pop_front()?;
            if node == first && by.is_some() {
                let back = |edge: &&Link| self.reached[edge.from as usize].1;
                return Some(self.graph.links(std::iter::successors(by, back).copied().collect()));
            }
            if self.reached[node as usize].0 == self.searches {
                continue;
            }
            self.reached[node as usize] = (self.searches, by);
            let edges = self.graph.edges_from(node);
            for edge in edges.filter(|edge| self.components[edge.to as usize] == component) {
                self.steps += 1;
                if edge.why == Why::Inner {
                    self.queue.push_front((edge.to, length, Some(edge)));
                } else if length < longest {
                    self.queue.push_back((edge.to, length + 1, Some(edge)));
                }
            }
        }
    }
}

/// From each transaction to the next of its session. One of unknown outcome may commit later.
pub(super) fn sessions(
    history: &History,
    transactions: impl Iterator<Item = u32>,
) -> impl Iterator<Item = Link> {
    let mut last: Map<u32, u32> = Map::default();
    transactions.filter_map(move |it| {
        let transaction = &history.transactions[it as usize];
        let before = match transaction.outcome {
            Outcome::Ok => last.insert(transaction.session, it),
            Outcome::Failed => None,
            Outcome::Unknown => last.get(&transaction.session).copied(),
        };
        Some(Link::new(before?, Why::Process, NONE, it))
    })
}
