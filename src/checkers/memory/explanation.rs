//! Explanations of why no order exists, in sentences about what each read saw and what it missed.
//! Each inferred edge is explained before the sentence that needs it.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::graph::Graph;
use super::names::AccessNames;
use super::views::{Because, Edge, Views};
use super::{Memory, Source};
use crate::reason;

/// An edge that contradicts a known one.
#[derive(Clone, Copy, Debug)]
pub(super) struct Conflict {
    /// The view.
    pub view: usize,
    /// The edge.
    pub edge: Edge,
}

/// Why there is no order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Explanation {
    /// The sentences.
    pub lines: Vec<String>,
    /// The cycle of calls, if there is one that needs no case distinction.
    pub cycle: Vec<reason::Edge>,
}

/// Explains why an edge is contradictory.
pub(super) fn explain(
    names: AccessNames<'_>,
    views: &Views,
    graphs: &[Graph],
    conflict: Conflict,
) -> Explanation {
    let (memory, explained) = (names.memory, BTreeSet::new());
    let mut explainer = Explainer { memory, names, views, graphs, lines: Vec::new(), explained };
    explainer.contradiction(conflict);
    let cycle = explainer.cycle(conflict);
    Explanation { lines: explainer.lines, cycle }
}

struct Explainer<'a> {
    memory: &'a Memory,
    names: AccessNames<'a>,
    views: &'a Views,
    graphs: &'a [Graph],
    lines: Vec<String>,
    /// The inferred edges that have their sentences: the view, and the two accesses.
    explained: BTreeSet<(usize, usize, usize)>,
}

/// A read that had to see a write, and returned something older.
#[derive(Clone, Copy)]
struct StaleRead {
    read: usize,
    missed: usize,
}

impl Explainer<'_> {
    fn say(&mut self, text: &str) {
        self.lines.push(self.names.sentence(text));
    }

    fn contradiction(&mut self, Conflict { view, edge }: Conflict) {
        let Edge { from, to, because } = edge;
        let (first, second) = (self.names.of(from), self.names.of(to));
        match because {
            _ if from == to => self.say(&format!("{first} would have to come before itself")),
            Because::Initial | Because::Fresh => {
                self.stale_read(view, StaleRead { read: from, missed: to });
            }
            Because::Overwritten { read } => {
                self.stale_read(view, StaleRead { read, missed: from });
            }
            Because::Agreed { .. } | Because::Supposed => {
                self.infer(view, usize::MAX, edge);
                let chain = self.chain(view, usize::MAX, to, from);
                let because = self.because(&chain);
                self.say(&format!("But {second} must also come before {first}{because}"));
            }
            _ => {
                let mut chain = self.chain(view, usize::MAX, to, from);
                chain.push(edge);
                let because = self.because(&chain);
                self.say(&format!("{second} would have to come before itself{because}"));
            }
        }
    }

    /// Says why a read had to see a write, and why the value that it returned is older.
    fn stale_read(&mut self, view: usize, stale: StaleRead) {
        let chain = self.chain(view, usize::MAX, stale.missed, stale.read);
        let missing = self.missing(stale, &chain);
        let Source::Write(seen) = self.memory.sources[stale.read] else {
            return self.say(&format!("{missing}: it returned the initial value"));
        };
        let chain = self.chain(view, usize::MAX, seen, stale.missed);
        let (seen, because) = (self.names.of(seen), self.because(&chain));
        self.say(&format!("{missing}: it saw {seen}"));
        self.say(&format!("{seen} is older than {}{because}", self.names.of(stale.missed)));
    }

    /// Says that a read missed a write, from which the chain leads to the read.
    fn missing(&self, StaleRead { read, missed }: StaleRead, chain: &[Edge]) -> String {
        use Because::{Earlier, Program, Returned};
        let (reader, write) = (self.names.of(read), self.names.of(missed));
        let kinds = Vec::from_iter(chain.iter().map(|edge| edge.because));
        match kinds[..] {
            [Program] => {
                let session = self.session(missed, read);
                format!("{reader} missed {write}, an earlier write of the same {session}")
            }
            [Earlier] => format!("{reader} began after {write} had returned, but missed it"),
            [Returned, Program] => {
                format!("{}, but {reader} then missed that write", self.clause(&chain[0]))
            }
            [Program, Returned, Program] => {
                let write = self.names.earlier(missed);
                format!("{}, but {reader} then missed {write}", self.clause(&chain[1]))
            }
            _ => format!("{}, so {reader} must see {write}, but missed it", self.clauses(chain)),
        }
    }

    /// Explains an inferred edge, once.
    fn infer(&mut self, view: usize, until: usize, edge: Edge) {
        if !self.explained.insert((view, edge.from, edge.to)) {
            return;
        }
        let (from, to) = (self.names.of(edge.from), self.names.of(edge.to));
        match edge.because {
            Because::Overwritten { read } => {
                let chain = self.chain(view, until, edge.from, read);
                let (read, because) = (self.names.of(read), self.because(&chain));
                self.say(&format!("{read} comes after {from}{because}"));
                self.say(&format!("It saw {to}, so that write comes after {from}, too"));
            }
            Because::Fresh => {
                let Source::Write(write) = self.memory.sources[edge.from] else { return };
                let chain = self.chain(view, until, write, edge.to);
                let (write, because) = (self.names.of(write), self.because(&chain));
                self.say(&format!("{to} overwrites {write}{because}"));
                self.say(&format!("{from} still saw the old value, so it comes before {to}"));
            }
            Because::Initial => {
                self.say(&format!("{from} returned the initial value, so it comes before {to}"));
            }
            Because::Agreed { view: other } => {
                let chain = self.chain(other, until, edge.from, edge.to);
                let because = self.because(&chain);
                self.say(&format!("For all processes, {from} must come before {to}{because}"));
            }
            _ => {}
        }
    }

    /// The edges that lead from one access to another. Those that were inferred are explained.
    fn chain(&mut self, view: usize, until: usize, from: usize, to: usize) -> Vec<Edge> {
        let mut chain: Vec<Edge> = Vec::new();
        for (stamp, edge) in self.path(view, until, from, to) {
            self.infer(view, stamp, edge);
            // An access between two others of its session matters only if it synchronises.
            let continues = |last: &&mut Edge| {
                [last.because, edge.because] == [Because::Program; 2]
                    && !self.memory.accesses[edge.from].syncs()
            };
            match chain.last_mut().filter(continues) {
                Some(last) => last.to = edge.to,
                None => chain.push(edge),
            }
        }
        chain
    }

    /// The end of a sentence that gives a chain as its reason. An inferred edge alone needs none,
    /// because an earlier sentence has it.
    fn because(&self, chain: &[Edge]) -> String {
        match chain {
            [] => String::new(),
            [only] if is_inferred(only) => String::new(),
            _ => format!(", because {}", self.clauses(chain)),
        }
    }

    fn clauses(&self, chain: &[Edge]) -> String {
        // A barrier is one call, but two accesses.
        let call = |access: usize| self.memory.accesses[access].call;
        let between = chain.iter().filter(|edge| call(edge.from) != call(edge.to));
        match &Vec::from_iter(between.map(|edge| self.clause(edge)))[..] {
            [others @ .., last] if !others.is_empty() => {
                format!("{}, and {last}", others.join(", "))
            }
            all => all.concat(),
        }
    }

    fn clause(&self, edge: &Edge) -> String {
        let (from, to) = (self.names.of(edge.from), self.names.of(edge.to));
        match edge.because {
            Because::Program => {
                format!("{to} followed {from} in the same {}", self.session(edge.from, edge.to))
            }
            Because::Returned => format!("{to} saw {from}"),
            Because::Synchronised => format!("{to} synchronised with {from}"),
            Because::Earlier => format!("{to} began after {from} had returned"),
            Because::Quiescent => format!("{to} began after {from} had arrived everywhere"),
            _ => format!("{to} comes after {from}"),
        }
    }

    /// The word for what made two accesses in program order. A session may span several processes.
    fn session(&self, one: usize, other: usize) -> &'static str {
        let process = |access: usize| self.memory.accesses[access].process;
        if process(one) == process(other) { "process" } else { "session" }
    }

    /// The cycle that the edge closes, as calls.
    fn cycle(&self, Conflict { view, edge }: Conflict) -> Vec<reason::Edge> {
        let call = |access: usize| self.memory.accesses[access].call;
        let path = match edge.from == edge.to {
            true => Vec::new(),
            false => self.path(view, usize::MAX, edge.to, edge.from),
        };
        let edges = path.into_iter().map(|(_, edge)| edge).chain([edge]);
        // A barrier is one call, but two accesses.
        let between = edges.filter(|edge| call(edge.from) != call(edge.to));
        let explained = between.map(|edge| reason::Edge {
            before: Some(call(edge.from)),
            after: Some(call(edge.to)),
            why: self.why(&edge),
            cycle: true,
        });
        explained.collect()
    }

    fn why(&self, edge: &Edge) -> String {
        match edge.because {
            Because::Program => "one session made both, in this order".to_owned(),
            Because::Returned => "the second returned what the first wrote".to_owned(),
            Because::Synchronised => "the second synchronised with the first".to_owned(),
            Because::Earlier => "it returned before the other was invoked".to_owned(),
            Because::Quiescent => "it had arrived everywhere before the other".to_owned(),
            Because::Overwritten { read } => {
                format!("{} comes after it, and returned the other", self.names.of(read))
            }
            Because::Fresh => "the other overwrites what it returned".to_owned(),
            Because::Initial => "it returned the initial value".to_owned(),
            Because::Agreed { view } => {
                format!("the view of {} has the same order", self.views.views[view].title)
            }
            Because::Supposed => "the opposite order leads to a contradiction, too".to_owned(),
        }
    }

    /// The shortest path from one access to another, by the edges that were known before `until`.
    fn path(&self, view: usize, until: usize, from: usize, to: usize) -> Vec<(usize, Edge)> {
        let mut out: BTreeMap<usize, Vec<&(usize, Edge)>> = BTreeMap::new();
        for step in self.graphs[view].edges.iter().filter(|(stamp, _)| *stamp < until) {
            out.entry(step.1.from).or_default().push(step);
        }
        let mut came: BTreeMap<usize, &(usize, Edge)> = BTreeMap::new();
        let mut queue = VecDeque::from([from]);
        while let Some(at) = queue.pop_front().filter(|_| !came.contains_key(&to)) {
            for step in out.get(&at).into_iter().flatten() {
                if step.1.to != from && !came.contains_key(&step.1.to) {
                    came.insert(step.1.to, step);
                    queue.push_back(step.1.to);
                }
            }
        }
        let mut path = Vec::new();
        let mut at = to;
        while let Some(step) = came.get(&at).filter(|_| at != from) {
            path.push(**step);
            at = step.1.from;
        }
        path.reverse();
        path
    }
}

/// Whether the solver has added an edge, which the history does not show by itself.
fn is_inferred(edge: &Edge) -> bool {
    use Because::{Agreed, Fresh, Initial, Overwritten, Supposed};
    matches!(edge.because, Overwritten { .. } | Fresh | Initial | Agreed { .. } | Supposed)
}
