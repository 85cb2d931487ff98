//! Applies a permutation of node and process identifiers to a value, for symmetry reduction.
//!
//! Identifiers have their own types, [`NodeId`] and [`ProcessId`]. So any serializable value can be
//! renamed: it is serialized with each identifier replaced, and then deserialized.

use std::cell::RefCell;

use serde::de::DeserializeOwned;
use serde::{Serialize, Serializer};

use super::{NodeId, ProcessId};

/// A permutation: the new identifiers of the nodes and of the clients, indexed by the old ones.
type Names = (Vec<NodeId>, Vec<u16>);

thread_local! {
    /// The permutation that this thread applies while it serializes a value in `renamed`.
    static NAMES: RefCell<Option<Names>> = const { RefCell::new(None) };
}

/// A copy of a value with its identifiers permuted.
pub(crate) fn renamed<T: Serialize + DeserializeOwned>(value: &T, names: Names) -> T {
    NAMES.set(Some(names));
    let bytes = postcard::to_vec(value);
    NAMES.set(None);
    let bytes = bytes.unwrap_or_else(|wrong| panic!("the value can't be serialized: {wrong}"));
    let copy = postcard::from_bytes(&bytes);
    copy.unwrap_or_else(|wrong| panic!("what is written can be read again: {wrong}"))
}

impl Serialize for NodeId {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let name = NAMES.with_borrow(|names| match names {
            Some((nodes, _)) => nodes[self.index()].0,
            None => self.0,
        });
        serializer.serialize_newtype_struct("NodeId", &name)
    }
}

impl Serialize for ProcessId {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let name = NAMES.with_borrow(|names| match names {
            Some((_, clients)) => {
                let client = self.0 % clients.len() as u16;
                self.0 - client + clients[usize::from(client)]
            }
            None => self.0,
        });
        serializer.serialize_newtype_struct("ProcessId", &name)
    }
}
