//! The successors of a set of states by the steps of nodes, and saturation.
//!
//! A step is known only at the level of its node, but may change links above that. So the way down
//! takes a message from its link, and the way back up adds those that the step has sent.

use std::collections::BTreeMap;
use std::ops::Range;

use seedbed_support::sorting::CompactSort;

use crate::check::state::ids::{AboveId, CommonId, KeyId, ValueId};
use crate::protocol::NodeId;

use super::Symbolic;
use super::diagram::{Edge, Set};
use super::steps::{Above, Query, Step, Subject, Top};
use super::variables::{Level, Variable};

/// The steps of one node that have the same top.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Job {
    pub node: NodeId,
    pub top: Top,
    /// The only subject of its steps, such as a message that was taken from a link above.
    pub subject: Option<Subject>,
}

impl Job {
    pub fn new(node: NodeId, top: Top) -> Job {
        Job { node, top, subject: None }
    }
}

/// The successors whose steps have yet to make the same changes above.
#[derive(Clone, Copy)]
pub struct Successors {
    pub above: AboveId,
    pub set: Set,
}

/// Where a list lies among all lists of its kind.
#[derive(Clone, Copy)]
pub struct Span(u32, u32);

impl Span {
    fn range(self) -> Range<usize> {
        self.0 as usize..self.1 as usize
    }
}

fn append<T: Copy>(lists: &mut Vec<T>, list: impl IntoIterator<Item = T>) -> Span {
    let start = lists.len() as u32;
    lists.extend(list);
    Span(start, lists.len() as u32)
}

impl Symbolic<'_> {
    /// The common parts on which the steps of a job may depend.
    #[inline]
    pub(super) fn scope_of(&self, job: Job) -> CommonId {
        if job.top == Top::Key { self.current.common } else { self.current.context }
    }

    /// The key after an outer step from `key`, and the job that goes on with that step if it has
    /// answers of a prompt server left.
    pub(super) fn end_of_step(&mut self, key: KeyId, above: AboveId) -> (KeyId, Option<Job>) {
        let Above::Key { change, answers } = **self.steps.above.value(above) else {
            unreachable!("an outer step ends at its key")
        };
        let job = answers.map(|answers| Job {
            node: self.steps.answers.value(answers)[0].to,
            top: Top::Key,
            subject: Some(Subject::Answers(answers)),
        });
        (self.key_after(key, change), job)
    }

    /// The messages that may arrive at a node in some vector of a set, from the levels below it.
    fn offers(&mut self, set: Set, level: Level, node: NodeId) -> Range<usize> {
        let last_node = NodeId(self.instance.nodes() - 1);
        if set.is_leaf() || level > self.encoding.variables.of_link(node, last_node) {
            return 0..0;
        }
        if let Some(known) = self.caches.offers.get((set, node)) {
            return known.range();
        }
        let mut all = Vec::new();
        for place in self.diagram.visit(set) {
            let Edge { value, rest } = self.diagram.edge(place);
            if self.encoding.variables.at(level) == Variable::Links {
                let span = self.encoding.links.arrivals_of(value);
                let arrivals = self.encoding.links.arrivals[span].iter();
                all.extend(arrivals.filter(|it| it.receiver == node).map(|it| it.message));
            }
            let below = self.offers(rest, level + 1, node);
            all.extend_from_slice(&self.caches.offered[below]);
        }
        all.sort_unstable();
        all.dedup();
        let span = append(&mut self.caches.offered, all);
        self.caches.offers.insert((set, node), span, self.diagram.cache_size());
        span.range()
    }

    /// Passes the steps of a job to `take`, for an edge at the level of the job's node.
    #[inline]
    pub(super) fn each_step(
        &mut self,
        edge: Edge,
        job: Job,
        take: &mut dyn FnMut(&mut Self, Step),
    ) {
        let Job { node, top, subject } = job;
        let mut ask = |this: &mut Self, subject| {
            this.diagram.work += 1;
            for place in this.steps_of(Query { node, value: edge.value, subject }) {
                let step = this.steps.all[place];
                if step.top == top {
                    take(this, step);
                }
            }
        };
        if let Some(subject) = subject {
            return ask(self, subject);
        }
        ask(self, Subject::Own);
        if top == Top::Key {
            ask(self, Subject::Fault);
        }
        let has_clients = self.current.callees >> node.0 & 1 == 1;
        if has_clients && (top == Top::Key || self.encoding.homes.is_some()) {
            ask(self, Subject::Clients);
        }
        for place in self.offers(edge.rest, self.encoding.variables.of_node(node) + 1, node) {
            let message = self.caches.offered[place];
            ask(self, Subject::Arrival(message));
        }
    }

    /// For an edge above the level of a job's node: passes to `take` the job for the remainder, its
    /// successors there, the new value of the edge, and what is left to change above `level`.
    #[inline]
    pub(super) fn each_passage(
        &mut self,
        edge: Edge,
        (level, job): (Level, Job),
        take: &mut dyn FnMut(&mut Self, Job, Successors, ValueId, AboveId),
    ) {
        let mut pass = |this: &mut Self, value: ValueId, job: Job| {
            this.diagram.work += 1;
            for place in this.successors(edge.rest, level + 1, job) {
                let below = this.caches.listed[place];
                match **this.steps.above.value(below.above) {
                    Above::Links { level: own, change, further } if own == level => {
                        let value = this.encoding.links.changed(value, change);
                        take(this, job, below, value.expect("it only sends"), further);
                    }
                    _ => take(this, job, below, value, below.above),
                }
            }
        };
        pass(self, edge.value, job);
        if job.subject.is_none() && self.encoding.variables.at(level) == Variable::Links {
            for place in self.encoding.links.arrivals_of(edge.value) {
                let arrival = self.encoding.links.arrivals[place];
                if arrival.receiver == job.node {
                    let subject = Some(Subject::Arrival(arrival.message));
                    pass(self, arrival.left, Job { subject, ..job });
                }
            }
        }
    }

    /// Adds the successors of one edge to `found`, each with what is left to change above.
    fn add_successors(
        &mut self,
        edge: Edge,
        level: Level,
        job: Job,
        found: &mut Vec<(AboveId, Edge)>,
    ) {
        if level == self.encoding.variables.of_node(job.node) {
            self.each_step(edge, job, &mut |this, step| {
                let rest = this.image(edge.rest, level + 1, step.below);
                if !rest.is_empty() {
                    found.push((step.above, Edge { value: step.value, rest }));
                }
            });
        } else {
            self.each_passage(edge, (level, job), &mut |_, _, below, value, above| {
                found.push((above, Edge { value, rest: below.set }));
            });
        }
    }

    /// The successors of a set by the steps of a job, as places in `Caches::listed`.
    pub(super) fn successors(&mut self, set: Set, level: Level, job: Job) -> Range<usize> {
        let key = (set, job, self.scope_of(job));
        if let Some(known) = self.caches.successors.get(key) {
            return known.range();
        }
        let mut found = Vec::new();
        for place in self.diagram.visit(set) {
            self.add_successors(self.diagram.edge(place), level, job, &mut found);
        }
        found.compact_sort_by_key(|(above, _)| *above);
        let mut list = Vec::new();
        for alike in found.chunk_by(|one, next| one.0 == next.0) {
            let draft = self.diagram.draft();
            for (_, edge) in alike {
                self.diagram.push(edge.value, edge.rest);
            }
            list.push(Successors { above: alike[0].0, set: self.diagram.finish_unsorted(draft) });
        }
        let span = append(&mut self.caches.listed, list);
        self.caches.successors.insert(key, span, self.diagram.cache_size());
        span.range()
    }

    /// The successors of a set by one inner step that touches nothing above its level.
    pub(super) fn inner_successors(&mut self, set: Set, level: Level) -> Set {
        if set.is_leaf() {
            return Set::EMPTY;
        }
        let key = (set, self.current.context);
        if let Some(known) = self.caches.inner_successors.get(key) {
            return known;
        }
        let mut found = Vec::new();
        for place in self.diagram.visit(set) {
            let edge = self.diagram.edge(place);
            let rest = self.inner_successors(edge.rest, level + 1);
            found.push((AboveId::NOTHING, Edge { rest, ..edge }));
            if let Some(node) = self.encoding.variables.owner(level) {
                self.add_successors(edge, level, Job::new(node, Top::Level(level)), &mut found);
            }
        }
        let draft = self.diagram.draft();
        for (_, edge) in found {
            self.diagram.push(edge.value, edge.rest);
        }
        let result = self.diagram.finish_unsorted(draft);
        self.caches.inner_successors.insert(key, result, self.diagram.cache_size());
        result
    }

    /// Closes a set under all inner steps that touch nothing above its level. The result is
    /// incomplete after a halt, and once the breadth-first search has found a violation.
    pub(super) fn saturate(&mut self, set: Set, level: Level) -> Set {
        if set.is_leaf() {
            return set;
        }
        let context = self.current.context;
        if let Some(known) = self.caches.saturated.get((set, context)) {
            return known;
        }
        let mut waiting = BTreeMap::new();
        waiting.extend(self.diagram.edges(set).iter().map(|edge| (edge.value, edge.rest)));
        let mut closed = BTreeMap::new();
        let mut found = Vec::new();
        while let Some((value, rest)) = waiting.pop_first()
            && self.may_go_on()
            && !self.is_overtaken()
        {
            self.diagram.work += 2;
            let rest = self.saturate(rest, level + 1);
            let known = closed.entry(value).or_insert(Set::EMPTY);
            let before = *known;
            *known = self.diagram.union(before, rest);
            if *known == before {
                continue;
            }
            if level == 0 {
                let added = self.diagram.size(*known) - self.diagram.size(before);
                self.states_in_progress = self.states_in_progress.saturating_add(added);
            }
            if let Some(node) = self.encoding.variables.owner(level) {
                let job = Job::new(node, Top::Level(level));
                self.add_successors(Edge { value, rest }, level, job, &mut found);
            }
            for (_, Edge { value, rest }) in found.drain(..) {
                let known = waiting.entry(value).or_insert(Set::EMPTY);
                *known = self.diagram.union(*known, rest);
            }
        }
        let draft = self.diagram.draft();
        for (value, rest) in closed {
            self.diagram.push(value, rest);
        }
        let result = self.diagram.finish(draft);
        let slots = self.diagram.cache_size();
        self.caches.saturated.insert((set, context), result, slots);
        self.caches.saturated.insert((result, context), result, slots);
        result
    }
}
