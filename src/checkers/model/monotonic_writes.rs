//! Monotonic writes (Terry et al., PDIS 1994): every session sees another session's writes in the
//! order in which they were made.
//!
//! Once a session has read a write, it sees all earlier writes of the same writer, to any key. So
//! none of its later reads returns a value that one of those writes overwrote: the initial value,
//! or an earlier write of that writer.
//!
//! One pass over each session decides the model. For each writer, the pass remembers the latest
//! write that the session has read.

use super::definition::{Fast, Model};
use super::guarantee::{guarantee, in_order, writes_in_order};
use crate::memory::{Memory, Source, Views};

/// Monotonic writes.
pub const MODEL: Model = guarantee(
    "monotonic-writes",
    "every session sees each other session's writes in program order",
    views,
    ("one pass", decide),
);

fn views(memory: &Memory) -> Views {
    in_order(memory, &writes_in_order(memory))
}

fn decide(memory: &Memory, _budget: u64) -> Fast {
    // For each key the first write of each writer, and for each write the next one to its key.
    let mut first = vec![Vec::new(); memory.keys.len()];
    let mut next = vec![usize::MAX; memory.accesses.len()];
    for (key, writes) in memory.writes_by_key().iter().enumerate() {
        let writer = |write: &usize| memory.accesses[*write].session;
        for own in writes.chunk_by(|one, other| writer(one) == writer(other)) {
            first[key].push((writer(&own[0]), own[0]));
            own.windows(2).for_each(|pair| next[pair[0]] = pair[1]);
        }
    }
    for program in memory.programs() {
        let mut seen: Vec<Option<usize>> = vec![None; memory.sessions];
        for read in program.filter(|access| memory.accesses[*access].reads()) {
            let is_replaced = match memory.sources[read] {
                Source::Write(write) => {
                    let latest = &mut seen[memory.accesses[write].session];
                    *latest = (*latest).max(Some(write));
                    Some(next[write]) <= *latest
                }
                _ => first[memory.accesses[read].key]
                    .iter()
                    .any(|(writer, first)| Some(*first) < seen[*writer]),
            };
            if is_replaced {
                return Fast::Violated;
            }
        }
    }
    Fast::Holds(None)
}
