//! The states of an object that has an instance for each key.
//!
//! A state is a binary tree whose leaves are the states of the keys. Equal subtrees have the same
//! number, so a step takes logarithmic time and space, however many keys there are.

use std::cmp::Ordering;

use seedbed_support::interner::Interner;

use super::{NumberedCall, States};

/// An operation on one key, by its number there.
#[derive(Clone, Copy)]
struct KeyedOp {
    key: usize,
    op: u32,
}

/// The states that a search over several keys has visited.
pub(super) struct KeyedStates<'a> {
    /// Each key in EDN, with its own states.
    keys: Vec<(&'a str, Box<dyn States + 'a>)>,
    ops: Vec<KeyedOp>,
    /// The children of each inner node. Node 0 has the initial states at all its leaves.
    nodes: Interner<[u32; 2]>,
    height: u32,
}

impl<'a> KeyedStates<'a> {
    /// Starts with room for a number of keys, which have yet to be added.
    pub fn new(keys: usize) -> Self {
        let mut nodes = Interner::new(0);
        nodes.id([0, 0]);
        let height = keys.next_power_of_two().ilog2();
        KeyedStates { keys: Vec::new(), ops: Vec::new(), nodes, height }
    }

    /// Adds the next key, and renumbers the operations of its `calls`.
    pub fn add_key(
        &mut self,
        text: &'a str,
        states: Box<dyn States + 'a>,
        calls: &mut [NumberedCall],
    ) {
        let key = self.keys.len();
        let offset = self.ops.len() as u32;
        let count = calls.iter().map(|call| call.op + 1).max().unwrap_or(0);
        self.ops.extend((0..count).map(|op| KeyedOp { key, op }));
        calls.iter_mut().for_each(|call| call.op += offset);
        self.keys.push((text, states));
    }

    /// The state of one key.
    fn leaf(&self, root: u32, key: usize) -> u32 {
        let child = |node: u32, level: u32| self.nodes.values[node as usize][key >> level & 1];
        (0..self.height).rev().fold(root, child)
    }

    /// The subtree of a height in which one key has another state.
    fn with_leaf(&mut self, node: u32, height: u32, key: usize, state: u32) -> u32 {
        let Some(level) = height.checked_sub(1) else { return state };
        let side = key >> level & 1;
        let mut children = self.nodes.values[node as usize];
        children[side] = self.with_leaf(children[side], level, key, state);
        self.nodes.id(children)
    }
}

impl States for KeyedStates<'_> {
    fn play(&mut self, state: u32, op: u32) -> (u32, u32) {
        let KeyedOp { key, op } = self.ops[op as usize];
        let before = self.leaf(state, key);
        let (after, ret) = self.keys[key].1.play(before, op);
        (self.with_leaf(state, self.height, key, after), ret)
    }

    fn with_any_response(&self, op: u32) -> u32 {
        let KeyedOp { key, op: own } = self.ops[op as usize];
        op - own + self.keys[key].1.with_any_response(own)
    }

    fn has_overflowed(&self) -> bool {
        self.keys.iter().any(|(_, own)| own.has_overflowed())
    }

    fn aim(&mut self, _calls: &mut dyn Iterator<Item = (u32, u32)>) -> bool {
        false
    }

    fn fits(&self, _state: u32, _op: u32) -> bool {
        true
    }

    fn compare(&self, one: u32, other: u32) -> Ordering {
        let keys = self.keys.iter().enumerate();
        let mut orders =
            keys.map(|(key, (_, own))| own.compare(self.leaf(one, key), self.leaf(other, key)));
        orders.find(|order| order.is_ne()).unwrap_or(Ordering::Equal)
    }

    fn show(&self, state: u32) -> String {
        let keys = self.keys.iter().enumerate();
        let shown =
            keys.map(|(key, (text, own))| format!("{text}: {}", own.show(self.leaf(state, key))));
        Vec::from_iter(shown).join(", ")
    }

    fn bytes(&self) -> usize {
        self.nodes.bytes + self.keys.iter().map(|(_, own)| own.bytes()).sum::<usize>()
    }
}
