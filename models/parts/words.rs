//! How counterexamples show maps, sets, and vectors with an entry for each node.
//!
//! The text is that of a `BTreeMap` or a `BTreeSet`, but the entries keep the order in which they
//! are given. No such collection is built, because each one would instantiate a sort and a B-tree,
//! and together they would lengthen the build of this crate.

use std::fmt::Debug;

use seedbed::client::node_of;
use seedbed::protocol::{CallId, NodeId, ProcessId};
use seedbed::{Shown, show};

/// A map, as `{key: value, key: value}`. The keys must be distinct.
pub fn map<K: Debug, V: Debug>(entries: impl IntoIterator<Item = (K, V)>) -> Shown {
    let mut shown = Vec::new();
    for (key, value) in entries {
        shown.push(entry(&key, &value));
    }
    set(&shown)
}

/// A set, as `{element, element}`.
pub fn set(elements: &[Shown]) -> Shown {
    let texts = Vec::from_iter(elements.iter().map(Shown::to_string));
    show!("{{{}}}", texts.join(", "))
}

/// A vector that is indexed by node, such as a vector clock, as a map from nodes to counts. A count
/// of 0 is left out unless it is the last, so vectors of different lengths look different.
pub fn by_node(counts: &[u32]) -> Shown {
    let all = (0..).map(NodeId).zip(counts);
    map(all.filter(|(node, count)| **count > 0 || node.index() + 1 == counts.len()))
}

/// A client has further processes for its background task, and when its numbers run out.
pub fn client_name(process: ProcessId) -> String {
    let node = node_of(CallId { process, number: 0 });
    match process.0 == u16::from(node.0) {
        true => node.to_string(),
        false => format!("{node} in session {}", process.0),
    }
}

/// The identifier of a request.
pub fn request(id: CallId) -> Shown {
    show!("request {} of {}", id.number, client_name(id.process))
}

fn entry(key: &dyn Debug, value: &dyn Debug) -> Shown {
    show!("{key:?}: {value:?}")
}
