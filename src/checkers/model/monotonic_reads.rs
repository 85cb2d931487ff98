//! Monotonic reads (Terry et al., PDIS 1994): a session never reads a value of a key that is older
//! than a value it has already read.
//!
//! The guarantee is violated if a session reads a value of a key again after reading another value,
//! reads the initial value after a written one, or reads two writes of one session against their
//! program order. One pass decides the model.

use std::collections::{BTreeMap, BTreeSet};

use super::definition::{Fast, Model};
use super::guarantee::{each_session, guarantee};
use crate::memory::{Memory, Source, Views, program_order};

/// Monotonic reads.
pub const MODEL: Model = guarantee(
    "monotonic-reads",
    "a session's reads of a key never go back to an older value",
    views,
    ("one pass", decide),
);

/// One view per session: each of its reads sees what the earlier ones returned.
fn views(memory: &Memory) -> Views {
    each_session(memory, |session| {
        program_order(memory, |access| {
            memory.accesses[access].reads() && memory.accesses[access].session == session
        })
    })
}

fn decide(memory: &Memory, _budget: u64) -> Fast {
    for program in memory.programs() {
        let mut last = vec![Source::None; memory.keys.len()];
        let (mut left, mut latest) = (BTreeSet::new(), BTreeMap::new());
        for read in program.filter(|access| memory.accesses[*access].reads()) {
            let (key, source) = (memory.accesses[read].key, memory.sources[read]);
            let before = std::mem::replace(&mut last[key], source);
            if before == source {
                continue;
            }
            let goes_back = match source {
                Source::Write(write) => {
                    let writer = (key, memory.accesses[write].session);
                    latest.insert(writer, write).is_some_and(|latest| write < latest)
                }
                _ => before != Source::None,
            };
            if goes_back || !left.insert((key, source)) {
                return Fast::Violated;
            }
        }
    }
    Fast::Holds(None)
}
