//! Cache consistency, also called coherence (Goodman, 1989): the accesses to each key are
//! sequentially consistent.
//!
//! If no value is written twice, checking takes linear time, unlike sequential consistency of
//! several keys. A write and the reads that returned it are adjacent in every order, so they form
//! one *cluster*. The clusters of a key must not precede each other in a cycle.

use super::definition::{Fast, Judge, Model};
use crate::memory::{self, Memory, Source, View, Views, program_order};

/// Cache consistency (coherence).
pub const MODEL: Model = Model {
    name: "cache",
    about: "the accesses to each key are sequentially consistent (coherence)",
    implies: &["slow"],
    needs: &[],
    judge: Judge::of_views(views, "clusters", decide),
};

/// One view per key, with all accesses to it.
fn views(memory: &Memory) -> Views {
    let view = |key: usize| {
        let sees = |access: usize| memory.touches(access, key);
        View::of_key(memory, key, program_order(memory, sees))
    };
    Views { views: (0..memory.keys.len()).map(view).collect(), agreed: memory.writes_by_key() }
}

pub(super) fn decide(memory: &Memory, _budget: u64) -> Fast {
    let keys = memory.keys.len();
    // A cluster has the index of its write. The clusters of initial values come after those.
    let cluster = |access: usize| match memory.sources[access] {
        Source::Write(write) => write,
        Source::None => access,
        _ => memory.accesses.len() + memory.accesses[access].key,
    };
    let mut after: Vec<Vec<usize>> = vec![Vec::new(); memory.accesses.len() + keys];
    let mut waits = vec![0_u32; after.len()];
    let mut link = |from: usize, to: usize| {
        after[from].push(to);
        waits[to] += 1;
    };
    memory
        .writes()
        .for_each(|write| link(memory.accesses.len() + memory.accesses[write].key, write));
    for program in memory.programs() {
        let (mut last, mut read) = (vec![None; keys], std::collections::BTreeSet::new());
        for access in program.filter(|access| memory.accesses[*access].act != memory::Act::Fence) {
            let (key, now) = (memory.accesses[access].key, cluster(access));
            if let Some(before) = last[key].replace(now).filter(|before| *before != now) {
                link(before, now);
            }
            // The session read its own write before it made it.
            if !read.insert(now) && now == access {
                return Fast::Violated;
            }
        }
    }
    let mut members: Vec<Vec<usize>> = vec![Vec::new(); waits.len()];
    let touching = memory.writes().chain(memory.reads());
    touching.for_each(|access| members[cluster(access)].push(access));
    let mut ready: Vec<usize> = (0..waits.len()).filter(|cluster| waits[*cluster] == 0).collect();
    let (mut done, mut orders) = (0, vec![Vec::new(); keys]);
    while let Some(cluster) = ready.pop() {
        done += 1;
        if let Some(&first) = members[cluster].first() {
            orders[memory.accesses[first].key].append(&mut members[cluster]);
        }
        for &next in &after[cluster] {
            waits[next] -= 1;
            if waits[next] == 0 {
                ready.push(next);
            }
        }
    }
    match done == waits.len() {
        true => Fast::Holds(Some(orders)),
        false => Fast::Violated,
    }
}
