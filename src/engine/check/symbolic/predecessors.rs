//! The predecessors of a set of states by the steps of nodes, and saturation backwards.
//!
//! No step is inverted. Each operation goes through a set of reachable states, takes their steps
//! forwards, and keeps those states that arrive among the targets. So it meets no unreachable
//! state.

use crate::check::state::ids::{AboveId, LabelId, SelectionId, ValueId};
use crate::protocol::NodeId;

use super::Symbolic;
use super::diagram::{Edge, Set};
use super::steps::Top;
use super::successors::Job;
use super::variables::Level;

/// The steps of a job that are in a selection, and that make these changes above a level.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Followed {
    pub job: Job,
    pub above: AboveId,
    pub selection: SelectionId,
}

impl Symbolic<'_> {
    /// Whether a selection has the steps with a label.
    pub(super) fn is_selected(&self, selection: SelectionId, label: LabelId) -> bool {
        let selection = self.selections.value(selection);
        let label = self.steps.labels.value(label);
        let may_recur = || !label.is_irreversible && self.recurrence.has_action(label.kind);
        selection.has(label) && (!selection.is_for_cycles || may_recur())
    }

    /// Whether a selection has the steps that move a node from one value to another.
    fn has_move(&self, selection: SelectionId, node: NodeId, [from, to]: [ValueId; 2]) -> bool {
        !self.selections.value(selection).is_for_cycles || self.recurrence.has_move(node, from, to)
    }

    /// The remainders of an edge whose states have a step that leads among the `targets`.
    fn sources_of_edge(&mut self, edge: Edge, targets: Set, level: Level, steps: Followed) -> Set {
        let Followed { job, selection, .. } = steps;
        let mut found = Set::EMPTY;
        if level == self.encoding.variables.of_node(job.node) {
            self.each_step(edge, job, &mut |this, step| {
                if step.above == steps.above
                    && found != edge.rest
                    && this.is_selected(selection, step.label)
                    && this.has_move(selection, job.node, [edge.value, step.value])
                {
                    let targets = this.diagram.child(targets, step.value);
                    let more = this.preimage(edge.rest, targets, level + 1, step.below);
                    found = this.diagram.union(found, more);
                }
            });
        } else {
            self.each_passage(edge, (level, job), &mut |this, job, below, value, above| {
                if above == steps.above && found != edge.rest {
                    let targets = this.diagram.child(targets, value);
                    let steps = Followed { job, above: below.above, selection };
                    let more = this.sources(edge.rest, targets, level + 1, steps);
                    found = this.diagram.union(found, more);
                }
            });
        }
        found
    }

    /// The vectors of a set that have a step which leads among the `targets`.
    pub(super) fn sources(&mut self, set: Set, targets: Set, level: Level, steps: Followed) -> Set {
        if set.is_empty() || targets.is_empty() {
            return Set::EMPTY;
        }
        let key = (set, targets, steps, self.scope_of(steps.job));
        if let Some(known) = self.caches.sources.get(key) {
            return known;
        }
        let draft = self.diagram.draft();
        for place in self.diagram.visit(set) {
            let edge = self.diagram.edge(place);
            let rest = self.sources_of_edge(edge, targets, level, steps);
            self.diagram.push(edge.value, rest);
        }
        let sources = self.diagram.finish(draft);
        self.caches.sources.insert(key, sources, self.diagram.cache_size());
        sources
    }

    /// The inner steps that have a level as their top, if there are any.
    fn inner_steps(&self, level: Level, selection: SelectionId) -> Option<Followed> {
        let job = Job::new(self.encoding.variables.owner(level)?, Top::Level(level));
        Some(Followed { job, above: AboveId::NOTHING, selection })
    }

    /// The vectors of a set with an inner step that touches nothing above `level`, and that leads
    /// among the `targets`.
    pub(super) fn inner_sources(
        &mut self,
        set: Set,
        targets: Set,
        level: Level,
        selection: SelectionId,
    ) -> Set {
        if set.is_leaf() || targets.is_leaf() {
            return Set::EMPTY;
        }
        let key = (set, targets, selection, self.current.context);
        if let Some(known) = self.caches.inner_sources.get(key) {
            return known;
        }
        let draft = self.diagram.draft();
        for place in self.diagram.visit(set) {
            let edge = self.diagram.edge(place);
            let alike = self.diagram.child(targets, edge.value);
            let mut found = self.inner_sources(edge.rest, alike, level + 1, selection);
            if let Some(steps) = self.inner_steps(level, selection)
                && found != edge.rest
            {
                let more = self.sources_of_edge(edge, targets, level, steps);
                found = self.diagram.union(found, more);
            }
            self.diagram.push(edge.value, found);
        }
        let sources = self.diagram.finish(draft);
        self.caches.inner_sources.insert(key, sources, self.diagram.cache_size());
        sources
    }

    /// The vectors of a set that reach its subset `goals` within the set, by inner steps that touch
    /// nothing above `level`. After a halt, the result is incomplete.
    pub(super) fn saturate_backwards(
        &mut self,
        set: Set,
        goals: Set,
        level: Level,
        selection: SelectionId,
    ) -> Set {
        if goals.is_empty() || goals == set {
            return goals;
        }
        let key = (set, goals, selection, self.current.context);
        if let Some(known) = self.caches.saturated_backwards.get(key) {
            return known;
        }
        let steps = self.inner_steps(level, selection);
        let mut result = goals;
        while self.may_go_on() {
            let draft = self.diagram.draft();
            for place in self.diagram.visit(set) {
                let edge = self.diagram.edge(place);
                let mut found = self.diagram.child(result, edge.value);
                if let Some(steps) = steps
                    && found != edge.rest
                {
                    let more = self.sources_of_edge(edge, result, level, steps);
                    found = self.diagram.union(found, more);
                }
                let found = self.saturate_backwards(edge.rest, found, level + 1, selection);
                self.diagram.push(edge.value, found);
            }
            let before = std::mem::replace(&mut result, self.diagram.finish(draft));
            if result == before || result == set {
                break;
            }
        }
        let slots = self.diagram.cache_size();
        self.caches.saturated_backwards.insert(key, result, slots);
        self.caches.saturated_backwards.insert((set, result, key.2, key.3), result, slots);
        result
    }
}
