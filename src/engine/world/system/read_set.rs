//! The parts of a world, and the read set of a step.
//!
//! The interpreter notes each part that it reads. An engine can then reuse the result of a step
//! wherever the parts in its read set are the same. A part that can't change within the scenario's
//! budgets is not noted, because it is the same in every state.

use std::sync::atomic::{AtomicU8, AtomicU64, Ordering};

use crate::protocol::NodeId;

/// One part of a world. Everything except the messages in flight is in some part.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Part {
    /// The partition, and how long it lasts at least.
    Partition,
    /// The remaining fault budgets.
    Left,
    /// The time that node clocks show.
    Now,
    /// The clients, when each may cancel its call, and the history.
    Calls,
    /// The monitors, the violation that one saw, and the forfeited budgets.
    Ghosts,
    /// A node: its state, disk, clock, timers and pause, and when its messages set out.
    Node(NodeId),
}

impl Part {
    /// The number of parts that are not nodes.
    pub const FIXED: usize = 5;

    const COMMON: [Part; Part::FIXED] =
        [Part::Partition, Part::Left, Part::Now, Part::Calls, Part::Ghosts];

    /// The part's index. Nodes come last.
    pub fn index(self) -> usize {
        match self {
            Part::Partition => 0,
            Part::Left => 1,
            Part::Now => 2,
            Part::Calls => 3,
            Part::Ghosts => 4,
            Part::Node(node) => Part::FIXED + node.index(),
        }
    }

    /// The part with this index.
    pub(crate) fn at(index: usize) -> Part {
        match index.checked_sub(Part::FIXED) {
            Some(node) => Part::Node(NodeId(node as u8)),
            None => Part::COMMON[index],
        }
    }

    /// All parts of a world with `nodes` nodes, by index.
    pub fn all(nodes: u8) -> impl Iterator<Item = Part> {
        Part::COMMON.into_iter().chain(NodeId::all(nodes).map(Part::Node))
    }
}

/// The read set: the parts that were read. It is no part of a state, but is copied with its world.
/// (It is atomic only because threads share worlds.)
#[derive(Debug, Default)]
pub struct Seen {
    /// One bit for each part that is no node, by its index.
    fixed: AtomicU8,
    /// One bit for each node. The settings allow at most 64.
    nodes: AtomicU64,
}

impl Seen {
    /// Adds a part.
    #[inline]
    pub fn note(&self, part: Part) {
        // A load and a store cost far less than `fetch_or`. Whoever relies on a read set has the
        // world to itself, so no update is lost.
        match part {
            Part::Node(node) => {
                let seen = self.nodes.load(Ordering::Relaxed);
                self.nodes.store(seen | 1 << node.0, Ordering::Relaxed);
            }
            _ => {
                let seen = self.fixed.load(Ordering::Relaxed);
                self.fixed.store(seen | 1 << part.index(), Ordering::Relaxed);
            }
        }
    }

    /// Whether a part was read.
    pub fn has(&self, part: Part) -> bool {
        match part {
            Part::Node(node) => self.nodes.load(Ordering::Relaxed) >> node.0 & 1 == 1,
            _ => self.fixed.load(Ordering::Relaxed) >> part.index() & 1 == 1,
        }
    }

    /// Removes all nodes.
    pub(crate) fn forget_nodes(&self) {
        self.nodes.store(0, Ordering::Relaxed);
    }

    /// Adds everything in another read set.
    pub fn add(&self, other: &Seen) {
        // As in `note`, no update that matters is lost.
        let nodes = self.nodes.load(Ordering::Relaxed) | other.nodes.load(Ordering::Relaxed);
        let fixed = self.fixed.load(Ordering::Relaxed) | other.fixed.load(Ordering::Relaxed);
        self.nodes.store(nodes, Ordering::Relaxed);
        self.fixed.store(fixed, Ordering::Relaxed);
    }
}

impl Clone for Seen {
    fn clone(&self) -> Self {
        let copy = Seen::default();
        copy.add(self);
        copy
    }
}
