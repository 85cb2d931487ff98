//! What one process tells another after a round, or a later process after a level.

use serde::{Deserialize, Serialize};

use crate::check::bfs::{Bfs, Counts, Found, Sink, Worker as _};
use crate::check::expand::cache::TransitionInfo;
use crate::check::expand::copies::ResendFlags;
use crate::check::state::shared::Shared;
use crate::check::worker::Worker;

use super::dictionary::{Dictionary, Foreign, TableDelta};

/// A packet. Its states are packed with the sender's ids.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Packet {
    pub table_delta: TableDelta,
    #[serde(with = "bytes")]
    pub cache_misses: Vec<u8>,
    /// States of the next level, and those of them that may violate a property.
    #[serde(with = "bytes")]
    pub states: Vec<u8>,
    pub ahead: Vec<u8>,
    /// The sender's transitions: all so far, or in a checkpoint those of the level.
    pub transitions: usize,
    pub has_more: bool,
    pub has_stopped: bool,
    /// In a checkpoint: the candidate violations of the level itself, the states and transitions
    /// that it represents, and what its workers noted of copies.
    pub here: Vec<u8>,
    pub represented: Counts,
    pub copies: ResendFlags,
    /// In a checkpoint: the new entries of the recorder's log.
    #[serde(with = "bytes")]
    pub queries: Vec<u8>,
}

impl Packet {
    pub fn bytes(&self) -> Vec<u8> {
        postcard::to_vec(self).expect("it is plain data")
    }

    /// Expands the states with cache misses, so that this process has the sender's values and
    /// steps.
    pub fn expand_cache_misses(
        &self,
        dictionary: &mut Dictionary,
        from: &mut Foreign,
        worker: &mut Worker<'_>,
    ) {
        let shared = worker.next.canonicalizer.tables.shared;
        dictionary.update(shared);
        dictionary.translate(shared, from, &self.cache_misses, |_, _, packed| {
            worker.expand(packed, &mut Discard);
        });
    }

    /// Keeps the states. With a `place` they are for any process, and only those are kept that the
    /// process at this place owns.
    pub fn keep_states(
        &self,
        dictionary: &mut Dictionary,
        from: &mut Foreign,
        shared: &Shared,
        place: Option<(usize, usize)>,
        bfs: &Bfs,
        found: &mut Found,
    ) {
        let mut each = |packed_states: &[u8], keep: &mut dyn FnMut(&[u8])| {
            dictionary.translate(shared, from, packed_states, |dictionary, state, packed| {
                if place.is_none_or(|(me, all)| dictionary.owner(state, all) == me) {
                    keep(packed);
                }
            });
        };
        bfs.add(|keep| each(&self.states, keep));
        each(&self.ahead, &mut |packed| found.ahead.push(packed.to_vec()));
        each(&self.here, &mut |packed| found.here.push((0, packed.to_vec())));
    }
}

mod bytes {
    use serde::{Deserialize, Deserializer, Serializer};

    pub fn serialize<S: Serializer>(bytes: &[u8], to: S) -> Result<S::Ok, S::Error> {
        to.serialize_bytes(bytes)
    }

    pub fn deserialize<'a, D: Deserializer<'a>>(from: D) -> Result<Vec<u8>, D::Error> {
        <&[u8]>::deserialize(from).map(<[u8]>::to_vec)
    }
}

/// A sink that drops all successors.
struct Discard;

impl Sink<TransitionInfo> for Discard {
    fn take(&mut self, _: &[u8], _: TransitionInfo) {}
}
