//! Eventual consistency (Vogels, CACM 2009; Terry et al., SOSP 1995): if there are no more updates,
//! all reads eventually return the last updated value.
//!
//! That definition does not constrain a finite history. So the model needs a point of quiescence,
//! after which there are no updates and all earlier updates have arrived. Reads after that point
//! must return one value per key, unless a write with an unknown outcome may still take effect. The
//! value must come from a write that was overwritten neither by its own session nor by a call that
//! was invoked after the write returned. Causality must also be acyclic. Viotti and Vukolic (2016,
//! eq. 19) accept any write as the last one. This module interprets Vogels' *last* more strictly,
//! wherever the history shows which writes are later.

use super::definition::{Fast, Judge, Model, Need};
use crate::memory::{
    self, Because, Edge, Memory, Source, View, Views, program_order, real_time, returns,
};

/// Eventual consistency.
pub const MODEL: Model = Model {
    name: "eventual",
    about: "after quiescence, all reads of a key return the same final write",
    implies: &[],
    needs: &[Need::Quiescence],
    judge: Judge::of_views(views, "last values", decide),
};

/// For each access whether it is a write that had arrived at quiescence. A write of unknown outcome
/// had if a read had returned it by then; otherwise it may still take effect.
fn arrived(memory: &Memory) -> Vec<bool> {
    let by_then = |access: &usize| {
        let returned = memory.accesses[*access].returned;
        returned.is_some_and(|returned| Some(returned) <= memory.quiet)
    };
    let mut arrived = vec![false; memory.accesses.len()];
    memory.writes().filter(by_then).for_each(|write| arrived[write] = true);
    for read in memory.reads().filter(by_then) {
        if let Source::Write(write) = memory.sources[read]
            && memory.accesses[write].returned.is_none()
        {
            arrived[write] = true;
        }
    }
    arrived
}

/// The reads of a key after quiescence; none if a write to the key had not arrived by then.
fn late_reads(memory: &Memory, arrived: &[bool], key: usize) -> Vec<usize> {
    let late = |access: &usize| Some(memory.accesses[*access].invoked) > memory.quiet;
    let of_key = |access: &usize| memory.accesses[*access].key == key;
    match memory.writes().filter(of_key).all(|write| arrived[write]) {
        true => memory.reads().filter(of_key).filter(late).collect(),
        false => Vec::new(),
    }
}

/// For each key whether the model constrains some read of it.
pub(super) fn keys_with_late_reads(memory: &Memory) -> Vec<bool> {
    let arrived = arrived(memory);
    let mut is_settled = vec![true; memory.keys.len()];
    for write in memory.writes().filter(|write| !arrived[*write]) {
        is_settled[memory.accesses[write].key] = false;
    }
    let mut is_read = vec![false; memory.keys.len()];
    for read in memory.reads().map(|read| &memory.accesses[read]) {
        is_read[read.key] |= Some(read.invoked) > memory.quiet && is_settled[read.key];
    }
    is_read
}

/// One view per key, in which all writes precede the reads after quiescence, and one view of
/// causality.
fn views(memory: &Memory) -> Views {
    let arrived = arrived(memory);
    let of_key = |key: usize| {
        let writes =
            |access: usize| memory.accesses[access].writes() && memory.accesses[access].key == key;
        let reads = late_reads(memory, &arrived, key);
        let mut edges = program_order(memory, writes);
        edges.extend(real_time(memory, writes));
        edges.extend(returns(memory, reads.iter().copied()));
        let written: Vec<usize> = memory.writes().filter(|write| writes(*write)).collect();
        for &to in &reads {
            let because = Because::Quiescent;
            edges.extend(written.iter().map(|from| Edge { from: *from, to, because }));
        }
        View {
            title: format!("the key {}", memory.keys[key]),
            members: written.into_iter().chain(reads.iter().copied()).collect(),
            edges,
            reads,
            mode: memory::Mode::Placed,
        }
    };
    let causality = View::causal(memory, "causality", Vec::new(), memory::Mode::Seen);
    let keys = (0..memory.keys.len()).map(of_key);
    Views { views: keys.chain([causality]).collect(), agreed: Vec::new() }
}

fn decide(memory: &Memory, _budget: u64) -> Fast {
    if memory::sorted(memory, &returns(memory, memory.reads())).is_none() {
        return Fast::Violated;
    }
    let arrived = arrived(memory);
    for key in 0..memory.keys.len() {
        let late = late_reads(memory, &arrived, key);
        let Some(&read) = late.first() else { continue };
        let source = memory.sources[read];
        let mut writes = memory.writes().filter(|write| memory.accesses[*write].key == key);
        let overwritten = match source {
            Source::Write(last) => writes.any(|write| {
                let (last, other) = (&memory.accesses[last], &memory.accesses[write]);
                let later = last.session == other.session && last.invoked < other.invoked;
                later || (memory.timed && last.precedes(other))
            }),
            _ => writes.next().is_some(),
        };
        if overwritten || late.iter().any(|read| memory.sources[*read] != source) {
            return Fast::Violated;
        }
    }
    Fast::Holds(None)
}
