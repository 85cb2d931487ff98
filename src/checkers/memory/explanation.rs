//! Explanations of why no order exists: one sentence per inferred edge, with each edge after its
//! premises.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::graph::Graph;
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
    memory: &Memory,
    views: &Views,
    graphs: &[Graph],
    conflict: Conflict,
) -> Explanation {
    let mut explainer = Explainer {
        memory,
        views,
        graphs,
        lines: Vec::new(),
        explained: BTreeSet::new(),
        many: false,
    };
    explainer.many = views.views.len() > 1;
    explainer.infer(conflict.view, usize::MAX, conflict.edge);
    let Edge { from, to, .. } = conflict.edge;
    let cycle = explainer.cycle(conflict);
    let line = if from == to {
        format!("That would put {} before itself.", memory.name(from))
    } else {
        let chain = explainer.chain(conflict.view, usize::MAX, to, from);
        match conflict.edge.because {
            Because::Program | Because::Returned | Because::Synchronised => {
                let again = explainer.link(&conflict.edge);
                format!("That is a cycle: {chain}{again}.")
            }
            _ => format!("But the opposite is known: {chain}."),
        }
    };
    let place = explainer.place(conflict.view);
    explainer.lines.push(format!("{place}{line}"));
    Explanation { lines: explainer.lines, cycle }
}

struct Explainer<'a> {
    memory: &'a Memory,
    views: &'a Views,
    graphs: &'a [Graph],
    lines: Vec<String>,
    explained: BTreeSet<(usize, usize, usize)>,
    many: bool,
}

impl Explainer<'_> {
    fn place(&self, view: usize) -> String {
        match self.many {
            true => format!("{}: ", self.views.views[view].title),
            false => String::new(),
        }
    }

    /// Explains an inferred edge, once.
    fn infer(&mut self, view: usize, until: usize, edge: Edge) {
        if !self.explained.insert((view, edge.from, edge.to)) {
            return;
        }
        let memory = self.memory;
        let (from, to) = (memory.name(edge.from), memory.name(edge.to));
        let line = match edge.because {
            Because::Overwritten { read } => {
                let chain = self.chain(view, until, edge.from, read);
                let read = memory.name(read);
                format!(
                    "{from} comes before {to}, because {read} comes after the first and \
                         returned the second: {chain}."
                )
            }
            Because::Fresh => {
                let Source::Write(write) = memory.sources[edge.from] else { return };
                let chain = self.chain(view, until, write, edge.to);
                format!("{from} comes before {to}, which overwrites what it returned: {chain}.")
            }
            Because::Initial => {
                format!("{from} comes before {to}, because it returned the initial value.")
            }
            Because::Agreed { view: other } => {
                let chain = self.chain(other, until, edge.from, edge.to);
                let title = &self.views.views[other].title;
                format!("{from} comes before {to}, as in the view of {title}: {chain}.")
            }
            _ => return,
        };
        let place = self.place(view);
        self.lines.push(format!("{place}{line}"));
    }

    /// Describes the path from one access to another. Inferred edges on it are explained first.
    fn chain(&mut self, view: usize, until: usize, from: usize, to: usize) -> String {
        let path = self.path(view, until, from, to);
        let mut text = self.memory.name(from);
        for (stamp, edge) in path {
            self.infer(view, stamp, edge);
            text.push_str(&self.link(&edge));
        }
        text
    }

    fn link(&self, edge: &Edge) -> String {
        let to = self.memory.name(edge.to);
        match edge.because {
            Because::Program => format!(", then in the same session {to}"),
            Because::Returned => format!(", whose value was returned by {to}"),
            Because::Synchronised => format!(", with which {to} synchronised"),
            Because::Earlier => format!(", which returned before {to} was invoked"),
            Because::Quiescent => format!(", which had arrived everywhere before {to}"),
            _ => format!(", which comes before {to}"),
        }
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
                format!("{} comes after it, and returned the other", self.memory.name(read))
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
