//! Evaluates the properties of the running program in the states that come from a checkpoint.
//!
//! A search evaluates a property where a step has changed what the property reads. The states of a
//! checkpoint come without their steps, so each is evaluated as a whole, through the same caches.

use std::collections::HashSet;

use crate::check::bfs::{self, Bfs, Block, Sink};
use crate::check::expand::prefilter::Judge;
use crate::check::state::growth::Growth;
use crate::check::state::shared::Shared;
use crate::check::state::vector::StateVector;
use crate::check::worker::Worker;
use crate::world::{Kind, Part};

/// The limits of the search are checked after so many blocks of states.
const BLOCKS_BETWEEN_CHECKS: usize = 128;

/// Which properties to evaluate.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    /// Those that a search evaluates when it reaches a state: of nodes, pairs, monitors and
    /// histories.
    Reached,
    /// Also those that it evaluates when it expands a state: of the system, and at quiescence.
    Expanded,
}

/// The results for the contents of single parts, which many states share.
pub(super) struct Properties<'a> {
    shared: &'a Shared,
    /// For each part, how many of its contents were evaluated.
    evaluated: Vec<usize>,
    /// The contents that may violate a property: the index of the part, and their name.
    suspect_contents: HashSet<(usize, u32)>,
}

impl<'a> Properties<'a> {
    pub fn new(shared: &'a Shared) -> Self {
        let evaluated = vec![0; shared.parts()];
        Properties { shared, evaluated, suspect_contents: HashSet::new() }
    }

    /// The states among some blocks that may violate a property.
    pub fn suspects(
        &mut self,
        bfs: &Bfs,
        workers: &mut [Worker<'a>],
        blocks: &[Block],
        scope: Scope,
    ) -> Vec<Vec<u8>> {
        self.evaluate_new_contents();
        let reads_several_parts = |kind| match kind {
            Kind::EachPair => true,
            Kind::System | Kind::Quiescent => scope == Scope::Expanded,
            _ => false,
        };
        let mut kinds = self.shared.instance.properties.iter().map(|property| property.kind);
        if self.suspect_contents.is_empty() && !kinds.any(reads_several_parts) {
            return Vec::new();
        }
        let evaluator = |worker| Evaluator {
            worker,
            suspect_contents: &self.suspect_contents,
            scope,
            state: self.shared.form.vector(),
            nodes: Nodes::new(self.shared.form.nodes),
        };
        let mut evaluators: Vec<_> = workers.iter_mut().map(evaluator).collect();
        let mut suspects = Vec::new();
        for some in blocks.chunks(BLOCKS_BETWEEN_CHECKS) {
            let found = bfs.expand_blocks(&mut evaluators, some);
            suspects.extend(found.here.into_iter().map(|(_, record)| record));
            // Adding states checks the limits, even if there are none to add.
            bfs.add(|_| ());
        }
        suspects
    }

    fn evaluate_new_contents(&mut self) {
        let interner = self.shared.interner();
        for part in Part::all(self.shared.instance.nodes()) {
            let contents = interner.parts[part.index()].values();
            let evaluated = std::mem::replace(&mut self.evaluated[part.index()], contents.len());
            for (name, content) in contents.iter().enumerate().skip(evaluated) {
                if Judge::suspects_part(self.shared, part, content) {
                    self.suspect_contents.insert((part.index(), name as u32));
                }
            }
        }
    }
}

/// A worker that evaluates the properties in each state, and finds no successors.
struct Evaluator<'a, 'b> {
    worker: &'a mut Worker<'b>,
    suspect_contents: &'a HashSet<(usize, u32)>,
    scope: Scope,
    state: StateVector,
    nodes: Nodes,
}

/// The nodes of the last state. Successive states are similar, so most of them need no second look.
struct Nodes {
    /// The site of each node, and the id of its contents.
    sites: Vec<Option<u32>>,
    ids: Vec<u32>,
    /// The nodes whose pairs are still to be evaluated. All pairs of the others are known to hold.
    changed: Vec<usize>,
}

impl Nodes {
    fn new(count: usize) -> Nodes {
        Nodes { sites: vec![None; count], ids: vec![u32::MAX; count], changed: Vec::new() }
    }
}

impl Evaluator<'_, '_> {
    fn is_suspect(&mut self) -> bool {
        let Evaluator { worker, suspect_contents, scope, state, nodes } = self;
        let (judge, names) = (&mut worker.next.judge, &mut worker.next.records.names);
        let mut parts = state.parts.iter().copied().enumerate();
        if !suspect_contents.is_empty() && parts.any(|part| suspect_contents.contains(&part)) {
            return true;
        }
        while let Some(node) = nodes.changed.pop() {
            let id = nodes.ids[node];
            let is_known = judge.trusts(id, &nodes.ids);
            if !is_known && judge.suspects_pairs(names, &state.parts, (node, id)) {
                return true;
            }
        }
        *scope == Scope::Expanded && judge.suspects_system(names, state)
    }
}

impl bfs::Worker for Evaluator<'_, '_> {
    type Step = ();

    fn expand(&mut self, records: &[u8], _: &mut impl Sink<()>) -> usize {
        let names = &mut self.worker.next.records.names;
        let end = names.shared.form.read(records, &mut self.state);
        for (node, site) in self.state.sites.iter().copied().enumerate() {
            if self.nodes.sites[node].replace(site) == Some(site) {
                continue;
            }
            let contents = names.site(node, site).contents;
            self.state.parts[Part::FIXED + node] = contents;
            let id = names.id(node, contents);
            if std::mem::replace(&mut self.nodes.ids[node], id) != id {
                self.nodes.changed.push(node);
            }
        }
        end
    }

    fn judge(&mut self, mut decides: impl FnMut(usize)) {
        if self.is_suspect() {
            decides(0);
            // Some pairs of this state do not hold, or were not evaluated.
            self.nodes = Nodes::new(self.state.sites.len());
        }
    }

    fn audit(&mut self, _: &[u8]) -> Option<String> {
        None
    }

    fn disagreement(&self) -> Option<String> {
        self.worker.disagreement()
    }

    fn most_varied(&self) -> (String, Growth) {
        self.worker.most_varied()
    }

    fn busiest_link(&self, records: &[u8]) -> Option<(usize, String)> {
        self.worker.busiest_link(records)
    }
}
