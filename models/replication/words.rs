//! How counterexamples show the values that several protocols of this folder have.
//!
//! Logs and log positions are stored as lists and pairs, in which only the place of a number gives
//! its meaning. They are shown with indices and field names instead. The first entry of a log has
//! the index 1, so the index of the last one is the log's length.

use std::collections::BTreeMap;
use std::fmt::Debug;

use models_parts::words::map;
use seedbed::protocol::NodeId;
use seedbed::{Shown, show};

/// A log, as a map from indices to entries.
pub fn log(entries: impl IntoIterator<Item = impl Debug>) -> Shown {
    map((1..).zip(entries))
}

/// A log position: the epoch of a log, and its length.
pub fn position((epoch, length): &(u32, usize)) -> Shown {
    show!(Log { epoch, length })
}

/// The log positions that nodes have reported.
pub fn positions(reported: &BTreeMap<NodeId, (u32, usize)>) -> Shown {
    map(reported.iter().map(|(node, it)| (node, position(it))))
}
