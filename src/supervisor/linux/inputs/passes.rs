//! A decision tree of the runs of one program that have passed.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hasher};

use super::record::Inputs;
use super::state::Query;

/// The number of nodes at which the tree is cleared. Similar states are usually close in time.
const NODES_MAX: usize = 200_000;

/// What runs have done after the same answers.
#[derive(PartialEq)]
enum Node {
    Asks(Query),
    Passes,
}

/// The nodes of the tree, each by a digest of the answers that lead to it.
#[derive(Default)]
pub struct Passes(BTreeMap<u64, Node>);

/// The path to the root for `inputs`. Linux shows names, sizes and permissions in too many ways to
/// record each, so a whole run always depends on all of them, and on its standard input.
fn root(inputs: &Inputs) -> DefaultHasher {
    let mut path = DefaultHasher::new();
    for query in [Query::AllEntries, Query::Input] {
        path.write_u64(inputs.state.answer(&query).expect("these answers are always known"));
    }
    path
}

impl Passes {
    pub fn contains(&self, inputs: &Inputs) -> bool {
        let mut path = root(inputs);
        loop {
            match self.0.get(&path.finish()) {
                Some(Node::Asks(query)) => match inputs.state.answer(query) {
                    Some(answer) => path.write_u64(answer),
                    None => return false,
                },
                node => return node.is_some(),
            }
        }
    }

    pub fn insert(&mut self, inputs: &Inputs) {
        let (record, mut path) = (inputs.record.borrow(), root(inputs));
        if record.is_incomplete || record.calls == 0 {
            return;
        } else if self.0.len() > NODES_MAX {
            self.0.clear();
        }
        for observation in &record.observations {
            if let query @ (Query::Time(_) | Query::Bytes(..)) = &observation.query {
                // Two runs may differ in a needless query, and the tree has room for only one.
                if !self.add(&path, Node::Asks(query.clone())) {
                    return;
                }
                path.write_u64(observation.answer);
            }
        }
        self.add(&path, Node::Passes);
    }

    /// Puts `node` at the end of `path`. Returns false if another node is there.
    fn add(&mut self, path: &DefaultHasher, node: Node) -> bool {
        match self.0.get(&path.finish()) {
            Some(known) => *known == node,
            None => self.0.insert(path.finish(), node).is_none(),
        }
    }
}
