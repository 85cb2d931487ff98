//! Explains why calls contradict each other, as a cycle of edges.
//!
//! A call precedes another if it returned before the other was invoked. The kind of object forces
//! more edges: a read comes after the write of its value and before any later write; a queue
//! returns values in the order in which they were enqueued. These rules are applied to the few
//! calls of a core until some call would have to precede itself. The explanation consists of the
//! edges of that cycle and the edges they were derived from. Some contradictions need a case
//! distinction. For those, no cycle is found.

use std::collections::{BTreeMap, VecDeque};

use seedbed_histories::object::{AbstractOp, Kind};

use crate::subject::numbered::{INITIAL, NEVER};
use crate::subject::{Lines, Subject};

/// An ordering constraint: one call must precede another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Edge {
    /// The earlier call; `None` means the start, with the object's initial value.
    pub before: Option<usize>,
    /// The later call; `None` means the start, which nothing can precede.
    pub after: Option<usize>,
    /// The reason in words.
    pub why: String,
    /// True if the edge is part of the cycle. False if an edge of the cycle was derived from it.
    pub cycle: bool,
}

/// The name of the procedure whose edges are between transactions.
pub(crate) const DEPENDENCIES: &str = "dependencies";

/// The greatest size of a core that is explained.
const MOST: usize = 64;

/// The cycle among some calls, with premises first. Of the `free` calls only invocation and
/// operation count.
pub fn cycle(subject: &dyn Subject, core: &[usize], free: &[usize]) -> Option<Vec<Edge>> {
    if core.len() + free.len() > MOST {
        return None;
    }
    let order = Order::of(subject, core, free)?;
    order.shortest_cycle().map(|cycle| order.explained(&cycle))
}

/// Describes an edge.
pub fn describe(edge: &Edge, subject: &dyn Subject) -> String {
    let name = |call: Option<usize>| {
        let Some(call) = call.map(|call| subject.shown(call)) else {
            return "the start".to_owned();
        };
        let lines = Lines(call.line, call.return_line);
        format!("{} of process {}{lines}", call.op, call.process)
    };
    let (before, after, why) = (name(edge.before), name(edge.after), &edge.why);
    match edge.after {
        None => format!("{before} can't be: {why}."),
        Some(_) => format!("{before} comes before {after}: {why}."),
    }
}

/// A call or the start.
struct Node {
    call: Option<usize>,
    op: AbstractOp<u32>,
    from: u64,
    to: u64,
    name: String,
}

/// An edge between two nodes, as indices. The start is 0.
type Pair = (usize, usize);

struct Order<'a> {
    subject: &'a dyn Subject,
    nodes: Vec<Node>,
    /// For each edge the reason, and the edges it was derived from.
    edges: BTreeMap<Pair, (String, Vec<Pair>)>,
}

impl<'a> Order<'a> {
    /// Derives edges up to the first cycle.
    fn of(subject: &'a dyn Subject, core: &[usize], free: &[usize]) -> Option<Self> {
        let mut places: Vec<usize> = core.iter().chain(free).copied().collect();
        places.sort_unstable();
        let (op, name) = (AbstractOp::Other, String::new());
        let mut nodes = vec![Node { call: None, op, from: 0, to: 0, name }];
        let history = subject.numbered();
        for place in places {
            let (timed, call) = (history.calls[place], subject.shown(place));
            let free = free.contains(&place);
            if timed.op == AbstractOp::Other {
                return None;
            }
            nodes.push(Node {
                call: Some(place),
                op: if free { timed.op.without_response() } else { timed.op },
                from: timed.from,
                to: if free { NEVER } else { timed.to },
                name: format!("{} of process {}", call.op, call.process),
            });
        }
        let mut order = Order { subject, nodes, edges: BTreeMap::new() };
        order.by_time();
        let mut known = 0;
        while order.edges.len() > known && order.shortest_cycle().is_none() {
            known = order.edges.len();
            match history.kind {
                Kind::Memory => order.by_memory(),
                Kind::Queue | Kind::Stack | Kind::PriorityQueue => order.by_pool(history.kind),
                Kind::Other => order.by_origin(),
                Kind::Set => (),
            }
        }
        Some(order)
    }

    fn add(&mut self, before: usize, after: usize, why: String, premises: Vec<Pair>) {
        if before != after {
            self.edges.entry((before, after)).or_insert((why, premises));
        }
    }

    fn by_time(&mut self) {
        for before in 1..self.nodes.len() {
            self.add(0, before, "that was at the start".to_owned(), Vec::new());
            for after in 1..self.nodes.len() {
                if self.nodes[before].to < self.nodes[after].from {
                    let why = "it returned before the other was invoked".to_owned();
                    self.add(before, after, why, Vec::new());
                }
            }
        }
    }

    /// The shortest path between two nodes, as edges; empty if there is none.
    fn path(&self, from: usize, to: usize) -> Vec<Pair> {
        let mut came: Vec<Option<usize>> = vec![None; self.nodes.len()];
        let mut todo = VecDeque::from([from]);
        while let Some(node) = todo.pop_front() {
            for (&(_, next), _) in self.edges.range((node, 0)..(node + 1, 0)) {
                if next == to {
                    let mut path = vec![(node, to)];
                    let mut at = node;
                    while at != from {
                        let before = came[at].unwrap_or(from);
                        path.push((before, at));
                        at = before;
                    }
                    path.reverse();
                    return path;
                }
                if next != from && came[next].is_none() {
                    came[next] = Some(node);
                    todo.push_back(next);
                }
            }
        }
        Vec::new()
    }

    fn shortest_cycle(&self) -> Option<Vec<Pair>> {
        let cycles = (0..self.nodes.len()).map(|node| self.path(node, node));
        cycles.filter(|cycle| !cycle.is_empty()).min_by_key(Vec::len)
    }

    /// The edges of a cycle, each after its premises. Edges from the start are left out.
    fn explained(&self, cycle: &[Pair]) -> Vec<Edge> {
        fn add_with_premises(order: &Order<'_>, pair: Pair, explained: &mut Vec<Pair>) {
            if !explained.contains(&pair) {
                order.edges[&pair]
                    .1
                    .iter()
                    .for_each(|premise| add_with_premises(order, *premise, explained));
                explained.push(pair);
            }
        }
        let mut all = Vec::new();
        cycle.iter().for_each(|pair| add_with_premises(self, *pair, &mut all));
        all.retain(|pair| pair.0 != 0);
        let edge = |pair: &Pair| Edge {
            before: self.nodes[pair.0].call,
            after: self.nodes[pair.1].call,
            why: self.edges[pair].0.clone(),
            cycle: cycle.contains(pair),
        };
        all.iter().map(edge).collect()
    }

    /// A read comes after the write of its value. A write that is later than that write is later
    /// than the read. A write that is earlier than the read is earlier than that write.
    fn by_memory(&mut self) {
        let (mut sources, mut unwritten) = (Vec::new(), Vec::new());
        for reader in 1..self.nodes.len() {
            let Some(value) = seen(self.nodes[reader].op) else { continue };
            let wrote = |writer: &usize| left(self.nodes[*writer].op) == Some(value);
            let others = (1..self.nodes.len()).filter(|writer| *writer != reader);
            let mut writers = others.filter(wrote);
            let source = match (value == INITIAL, writers.next(), writers.next()) {
                (true, None, None) if !self.is_written_again(reader) => 0,
                (false, Some(writer), None) => writer,
                (false, None, _) => {
                    let why = self.missing(reader, "written", |op| left(op) == Some(value));
                    let word = self.subject.word(value);
                    unwritten.extend(why.map(|why| (reader, format!("{word} {why}"))));
                    continue;
                }
                _ => continue,
            };
            sources.push((reader, source, self.subject.word(value)));
        }
        for (reader, why) in unwritten {
            self.add(reader, 0, why, Vec::new());
        }
        for (reader, source, value) in sources {
            let why = format!("{} found {value}", self.nodes[reader].name);
            self.add(source, reader, why.clone(), Vec::new());
            for other in 1..self.nodes.len() {
                let writes = left(self.nodes[other].op).is_some();
                if !writes || other == source || other == reader || self.may_be_lost(other) {
                    continue;
                }
                let path = self.path(source, other);
                if !path.is_empty() {
                    let why = format!("{why}, which the other replaced");
                    self.add(reader, other, why, path);
                }
                let path = self.path(other, reader);
                if !path.is_empty() {
                    let place = match source {
                        0 => ", the initial value, after it".to_owned(),
                        _ => format!(" after {}", self.nodes[other].name),
                    };
                    self.add(other, source, format!("{why}{place}"), path);
                }
            }
        }
    }

    /// Whether any call of the history, on the same part as this one, writes the initial value.
    fn is_written_again(&self, node: usize) -> bool {
        let history = self.subject.numbered();
        let part = self.nodes[node].call.and_then(|call| history.part_of(call));
        let mut calls = history.calls.iter().enumerate();
        let by = self.nodes[node].to;
        calls.any(|(at, it)| {
            left(it.op) == Some(INITIAL) && it.from <= by && history.part_of(at) == part
        })
    }

    /// Says that something that a call needs was not done by then. A core leaves out what came
    /// later, so this looks at all calls. Returns nothing if another call may have done it in time.
    fn missing(
        &self,
        node: usize,
        done: &str,
        does: impl Fn(AbstractOp<u32>) -> bool,
    ) -> Option<String> {
        let history = self.subject.numbered();
        let part = self.nodes[node].call.and_then(|call| history.part_of(call));
        let is_other =
            |place| history.part_of(place) == part && history.calls[place].op == AbstractOp::Other;
        if history.kind == Kind::Memory && (0..history.calls.len()).any(is_other) {
            return Some("can't come from what was written by then".to_owned());
        }
        let known = |place: usize| self.nodes.iter().any(|node| node.call == Some(place));
        let mut others = (0..history.calls.len()).filter(|place| does(history.calls[*place].op));
        match others.find(|place| history.part_of(*place) == part && !known(*place)) {
            None => Some(format!("was never {done}")),
            Some(first) if history.calls[first].from > self.nodes[node].to => {
                let call = self.subject.call(first);
                let line = Lines(call.line, None);
                Some(format!("was {done} only later, by process {}{line}", call.process))
            }
            Some(_) => None,
        }
    }

    /// True if the call may never have changed anything: its outcome is unknown, and no other call
    /// saw a value that only it can have written.
    fn may_be_lost(&self, node: usize) -> bool {
        let Node { op, to, .. } = self.nodes[node];
        let unknown = to == NEVER || matches!(op, AbstractOp::Swap { done: None, .. });
        let value = left(op);
        let others = || self.nodes.iter().map(|other| other.op);
        let alone = others().filter(|other| left(*other) == value).count() == 1;
        unknown && !(alone && value != Some(INITIAL) && others().any(|other| seen(other) == value))
    }

    /// True if a call of unknown response may have taken out a value.
    fn guesses(&self) -> bool {
        self.nodes.iter().any(|node| node.op == AbstractOp::Take(None))
    }

    /// A value that was taken out must have been put in, and only once.
    fn by_origin(&mut self) {
        let takes = (1..self.nodes.len()).filter_map(|take| match self.nodes[take].op {
            AbstractOp::Take(Some(Some(value))) => Some((take, value)),
            _ => None,
        });
        let wrong = takes.clone().filter_map(|(take, value)| {
            let puts = self.nodes.iter().filter(|node| node.op == AbstractOp::Put(value)).count();
            let others = takes.clone().filter(|(_, other)| *other == value).count();
            let word = || self.subject.word(value);
            match () {
                () if puts == 0 => {
                    let why = self.missing(take, "put in", |op| op == AbstractOp::Put(value))?;
                    Some((take, format!("{} {why}", word())))
                }
                () if others > puts => Some((take, format!("{} was taken out before", word()))),
                () => None,
            }
        });
        // One of them is enough, and the one that returned last is the excess take.
        if let Some((take, why)) = wrong.max_by_key(|(take, _)| self.nodes[*take].to) {
            self.add(take, 0, why, Vec::new());
        }
    }

    /// Values are taken out after they are put in, and in the object's order.
    fn by_pool(&mut self, kind: Kind) {
        let puts: Vec<(usize, Option<usize>)> = (1..self.nodes.len())
            .filter_map(|put| {
                let AbstractOp::Put(value) = self.nodes[put].op else { return None };
                let takes =
                    |take: &usize| self.nodes[*take].op == AbstractOp::Take(Some(Some(value)));
                let mut all = (1..self.nodes.len()).filter(takes);
                let take = all.next();
                let twins = self.nodes.iter().filter(|node| node.op == self.nodes[put].op).count();
                if all.next().is_some() || twins > 1 {
                    return None;
                }
                (take.is_some() || self.nodes[put].to < NEVER).then_some((put, take))
            })
            .collect();
        let name = |order: &Self, node: usize| order.nodes[node].name.clone();
        self.by_origin();
        for &(put, take) in &puts {
            if let Some(take) = take {
                let why = format!("{} takes out what it put in", name(self, take));
                self.add(put, take, why, Vec::new());
            }
            for empty in 1..self.nodes.len() {
                if self.nodes[empty].op == AbstractOp::Take(Some(None)) {
                    self.by_emptiness(put, take, empty);
                }
            }
            for &(other, other_take) in &puts {
                if put != other {
                    self.by_turn(kind, (put, take), (other, other_take));
                }
            }
        }
    }

    /// What is put in before the object was empty is taken out before that. What is taken out after
    /// it was empty is put in after that.
    fn by_emptiness(&mut self, put: usize, take: Option<usize>, empty: usize) {
        let path = self.path(put, empty);
        if !path.is_empty() && (take.is_some() || !self.guesses()) {
            let why = "it found nothing, though the value had been put in".to_owned();
            self.add(take.unwrap_or(empty), if take.is_some() { empty } else { 0 }, why, path);
        }
        if let Some(take) = take {
            let path = self.path(empty, take);
            if !path.is_empty() {
                self.add(empty, put, "the value is taken out after it was empty".to_owned(), path);
            }
        }
    }

    /// The edges between the calls on two values, the first of which is put in before the second.
    fn by_turn(&mut self, kind: Kind, x: (usize, Option<usize>), y: (usize, Option<usize>)) {
        let puts = self.path(x.0, y.0);
        match (kind, x.1, y.1) {
            (Kind::Queue, Some(take_x), Some(take_y)) => {
                if !puts.is_empty() {
                    let why = "what is put in first is taken out first".to_owned();
                    self.add(take_x, take_y, why, puts);
                }
                let takes = self.path(take_x, take_y);
                if !takes.is_empty() {
                    let why = "what is taken out first was put in first".to_owned();
                    self.add(x.0, y.0, why, takes);
                }
            }
            (Kind::Queue, None, Some(take_y)) if !puts.is_empty() && !self.guesses() => {
                let value = taken_by(self.nodes[x.0].op);
                if let Some(why) = self.missing(take_y, "taken out", |op| op == value) {
                    self.add(take_y, 0, format!("the value before it {why}"), puts);
                }
            }
            (Kind::Stack, Some(take_x), take_y) if !puts.is_empty() => {
                let within = self.path(y.0, take_x);
                if !within.is_empty() {
                    let why = "what is put in last is taken out first".to_owned();
                    let premises = [puts.clone(), within].concat();
                    match take_y {
                        Some(take_y) => self.add(take_y, take_x, why, premises),
                        None if self.guesses() => (),
                        None => self.add(take_x, 0, why, premises),
                    }
                }
                let after = take_y.map(|take_y| self.path(take_x, take_y)).unwrap_or_default();
                if !after.is_empty() {
                    let why = "the first could not be taken out from below the other".to_owned();
                    self.add(take_x, y.0, why, [puts, after].concat());
                }
            }
            (Kind::PriorityQueue, take_x, Some(take_y)) if self.is_less(x.0, y.0) => {
                let there = self.path(x.0, take_y);
                if !there.is_empty() && (take_x.is_some() || !self.guesses()) {
                    let why = "the least value is taken out first".to_owned();
                    let (before, after) = take_x.map_or((take_y, 0), |take_x| (take_x, take_y));
                    self.add(before, after, why, there);
                }
                let late = take_x.map(|take_x| self.path(take_y, take_x)).unwrap_or_default();
                if !late.is_empty() {
                    let why = "a lesser value was not there yet".to_owned();
                    self.add(take_y, x.0, why, late);
                }
            }
            _ => (),
        }
    }

    /// The values of a priority queue are numbered in ascending order.
    fn is_less(&self, x: usize, y: usize) -> bool {
        match (self.nodes[x].op, self.nodes[y].op) {
            (AbstractOp::Put(x), AbstractOp::Put(y)) => x < y,
            _ => false,
        }
    }
}

/// The call that takes out what this one puts in.
fn taken_by(put: AbstractOp<u32>) -> AbstractOp<u32> {
    match put {
        AbstractOp::Put(value) => AbstractOp::Take(Some(Some(value))),
        other => other,
    }
}

/// The value that a call found in a memory.
fn seen(op: AbstractOp<u32>) -> Option<u32> {
    match op {
        AbstractOp::Read(Some(value)) => Some(value),
        AbstractOp::Swap { from, done: Some(true), .. } => Some(from),
        _ => None,
    }
}

/// The value that a call wrote to a memory.
fn left(op: AbstractOp<u32>) -> Option<u32> {
    match op {
        AbstractOp::Write(value) => Some(value),
        AbstractOp::Swap { from, to, done } if from != to && done != Some(false) => Some(to),
        _ => None,
    }
}

/// The edges that are derived for a whole history. Every order that explains it respects them.
pub fn forced(subject: &dyn Subject) -> Option<Vec<Edge>> {
    let all: Vec<usize> = (0..subject.size()).collect();
    let order = Order::of(subject, &all, &[])?;
    let edges = order.edges.keys().map(|pair| order.explained(&[*pair]).pop());
    Some(edges.flatten().collect())
}
