//! How counterexamples show the values that several protocols of this folder have.
//!
//! Logs, log positions and vector clocks are stored as lists and pairs, in which only the place of
//! a number gives its meaning. They are shown with indices, field names and nodes instead. The
//! first entry of a log has the index 1, so the index of the last one is the log's length.

use std::collections::BTreeMap;

use seedbed::protocol::NodeId;
use seedbed::{Shown, show};

/// A log, as a map from indices to entries.
pub fn log<T>(entries: impl IntoIterator<Item = T>) -> BTreeMap<usize, T> {
    (1..).zip(entries).collect()
}

/// A log position: the epoch of a log, and its length.
pub fn position((epoch, length): &(u32, usize)) -> Shown {
    show!(Log { epoch, length })
}

/// The log positions that nodes have reported.
pub fn positions(reported: &BTreeMap<NodeId, (u32, usize)>) -> BTreeMap<NodeId, Shown> {
    reported.iter().map(|(node, it)| (*node, position(it))).collect()
}

/// A vector clock, as a map from nodes to counts. A count of 0 is left out unless it is the last,
/// so clocks of different lengths look different.
pub fn by_node(counts: &[u32]) -> BTreeMap<NodeId, u32> {
    let all = (0..).map(NodeId).zip(counts.iter().copied());
    all.filter(|(node, count)| *count > 0 || node.index() + 1 == counts.len()).collect()
}
