//! Read your writes (Terry, Demers, Petersen, Spreitzer, Theimer and Welch, PDIS 1994): a read
//! never returns a value that its session has overwritten.
//!
//! A session's write overwrites the initial value, the session's earlier writes to the key, and
//! what the session had read from the key before, with everything that the same writer had written
//! there earlier. Another session's write may be ordered after the session's own write, so a read
//! may return that write.
//!
//! One pass decides the model.

use std::collections::BTreeMap;

use super::definition::{Fast, Model};
use super::guarantee::{each_session, guarantee};
use crate::memory::{Act, Because, Edge, Memory, Source, Views};

/// Read your writes.
pub const MODEL: Model = guarantee(
    "read-your-writes",
    "a read never returns a value that its own session has overwritten",
    views,
    ("one pass", decide),
);

/// One view per session: its accesses to one key are in program order, except for reads among each
/// other.
fn views(memory: &Memory) -> Views {
    let programs = memory.programs();
    each_session(memory, |session| {
        let writes = || programs[session].clone().filter(|one| memory.accesses[*one].writes());
        let edge = |from, to| Edge { from, to, because: Because::Program };
        let mut edges = Vec::new();
        for read in memory.reads_of(session) {
            let of_key = |write: &usize| memory.accesses[*write].key == memory.accesses[read].key;
            // A read of an own write that comes only later is not forbidden here.
            let is_own = matches!(memory.sources[read], Source::Write(write)
                if memory.accesses[write].session == session);
            for write in writes().filter(of_key) {
                match write < read {
                    true => edges.push(edge(write, read)),
                    false if is_own => {}
                    false => edges.push(edge(read, write)),
                }
            }
        }
        edges
    })
}

fn decide(memory: &Memory, _budget: u64) -> Fast {
    for (session, program) in memory.programs().into_iter().enumerate() {
        let mut keys = vec![Key::default(); memory.keys.len()];
        for access in program.filter(|access| memory.accesses[*access].act != Act::Fence) {
            let key = &mut keys[memory.accesses[access].key];
            let is_replaced = match memory.sources[access] {
                Source::Initial => key.last.is_some(),
                // An own write that was read before it was made has replaced the others already.
                Source::Write(write) if memory.accesses[write].session == session => {
                    key.last.is_some_and(|last| write < last)
                }
                Source::Write(write) => key.read(memory.accesses[write].session, write),
                _ => false,
            };
            if memory.accesses[access].writes() {
                key.last = Some(access);
            }
            if is_replaced {
                return Fast::Violated;
            }
        }
    }
    Fast::Holds(None)
}

/// What a session did to a key so far.
#[derive(Clone, Default)]
struct Key {
    /// The last own write.
    last: Option<usize>,
    /// For each other session the latest of its writes that was read, and the last own write at
    /// the time of that read.
    read: BTreeMap<usize, Latest>,
}

#[derive(Clone, Copy)]
struct Latest {
    /// The latest write that was read before the last own write, if there is one.
    replaced: Option<usize>,
    /// The latest write that was read.
    write: usize,
    /// The last own write when it was updated.
    since: Option<usize>,
}

impl Key {
    /// Whether another session's write had been replaced when it was read.
    fn read(&mut self, session: usize, write: usize) -> bool {
        let last = self.last;
        let first = Latest { replaced: None, write, since: last };
        let latest = self.read.entry(session).or_insert(first);
        if latest.since != last {
            (latest.replaced, latest.since) = (Some(latest.write), last);
        }
        latest.write = latest.write.max(write);
        latest.replaced.is_some_and(|replaced| write <= replaced)
    }
}
