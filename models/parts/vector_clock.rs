//! Vector clocks (Fidge, 1988; Mattern, 1989): for each node, how many of its events are known.
//!
//! One event happened before another exactly if the other's clock covers its own. If neither clock
//! covers the other, the events are concurrent. A clock may be shorter than the number of nodes:
//! what is missing is 0.

use seedbed::protocol::NodeId;

pub type Clock = Vec<u32>;

/// Counts an event of a node, and returns its number, from 1.
pub fn tick(clock: &mut Clock, node: NodeId) -> u32 {
    clock.resize(clock.len().max(node.index() + 1), 0);
    clock[node.index()] += 1;
    clock[node.index()]
}

/// How many events of a node are known.
pub fn of(clock: &[u32], node: NodeId) -> u32 {
    clock.get(node.index()).copied().unwrap_or(0)
}

/// Learns what another clock knows.
pub fn merge(clock: &mut Clock, other: &[u32]) {
    clock.resize(clock.len().max(other.len()), 0);
    clock.iter_mut().zip(other).for_each(|(ours, theirs)| *ours = (*ours).max(*theirs));
}

/// Whether a clock knows all that another one knows.
pub fn covers(clock: &[u32], other: &[u32]) -> bool {
    (0..).zip(other).all(|(node, count)| of(clock, NodeId(node)) >= *count)
}

pub fn are_concurrent(one: &[u32], other: &[u32]) -> bool {
    !covers(one, other) && !covers(other, one)
}

/// A number that is greater for each later event.
pub fn rank(clock: &[u32]) -> u32 {
    clock.iter().sum()
}
