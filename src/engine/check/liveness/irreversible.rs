//! Irreversible steps: those that are in no cycle of the state graph.
//!
//! In a cycle, each part of the world returns to its value. So consider the graph of one part's
//! values, without their remaining times, which ticks change. It has an edge for each local step
//! that may be in a cycle (`expand::cycles`). A transition that takes a part to another strongly
//! connected component of its graph can't be undone. Nor can a fault, because it spends a budget.
//!
//! The local steps are complete only after the last level.

use std::collections::HashMap;
use std::hash::BuildHasherDefault;

use crate::check::expand::cycles;
use crate::check::scc;
use crate::check::state::ids::ValueId;
use crate::check::state::shared::Shared;
use crate::check::worker::Worker;
use crate::world::{Component, Digest};

/// For each part and each of its values, the number of the value's component.
pub struct LocalComponents(Vec<Vec<u32>>);

impl LocalComponents {
    /// The components by the local steps of all workers; `None` if these don't tell all steps.
    pub fn new(shared: &Shared, workers: &[Worker<'_>]) -> Option<LocalComponents> {
        if !shared.knows_local_steps() {
            return None;
        }
        // Values that differ only in their remaining times are one vertex.
        let mut vertices: HashMap<(usize, Component), u32, BuildHasherDefault<Digest>> =
            HashMap::default();
        let (interner, mut vertex_of) = (shared.interner(), Vec::new());
        for (part, table) in interner.parts.iter().enumerate() {
            let vertex = |value: &Component| {
                let new = vertices.len() as u32;
                *vertices.entry((part, value.timeless())).or_insert(new)
            };
            vertex_of.push(Vec::from_iter(table.values().iter().map(|it| &**it).map(vertex)));
        }
        let mut edges = vec![Vec::new(); vertices.len()];
        let steps = workers.iter().flat_map(|worker| worker.steps.observed.steps.iter());
        let in_cycles = cycles::steps_in(steps, &interner, true);
        for &(part, from, to) in in_cycles.flat_map(|step| &step.changes) {
            let vertex_of = &vertex_of[usize::from(part)];
            edges[vertex_of[from.index()] as usize].push(vertex_of[to.index()]);
        }
        let component = scc::numbered(&edges);
        for vertex in vertex_of.iter_mut().flatten() {
            *vertex = component[*vertex as usize];
        }
        Some(LocalComponents(vertex_of))
    }

    /// Whether a part can't return to one value after it has gone to another one.
    #[inline]
    pub fn is_irreversible(&self, part: usize, from: ValueId, to: ValueId) -> bool {
        let components = &self.0[part];
        // A value that was interned later has no component, and nothing is known of it.
        let pair = components.get(from.index()).zip(components.get(to.index()));
        pair.is_some_and(|(from, to)| from != to)
    }

    /// Whether no run returns from a state with the parts `to` to one with the parts `from`.
    #[inline]
    pub fn separate(&self, from: &[ValueId], to: &[ValueId]) -> bool {
        let mut changed = (0..from.len()).filter(|part| from[*part] != to[*part]);
        changed.any(|part| self.is_irreversible(part, from[part], to[part]))
    }
}
