//! Δ-atomicity (Golab, Li and Shah, "Analyzing consistency properties for fun and profit", PODC
//! 2011): the history is linearizable if each read counts as invoked Δ earlier. So every read
//! returns a value that was current at most Δ before the read began. The smallest Δ of a history is
//! the largest staleness of its reads, in the unit of its clock. 0 means linearizable.
//!
//! The measure needs timestamps, not just an order. Times are integers, so the smallest Δ is
//! rounded up.
//!
//! Two clusters of a key contradict each other if each has a return before the last invocation of
//! the other. With a larger Δ the last invocation moves earlier, so the contradictions disappear
//! one by one. A binary search finds the smallest sufficient Δ, with one pass over the zones per
//! attempt: O(n log n) steps for sorting, and O(n) for each bit of Δ.

use super::measure::{Allowed, Cluster, Measure, Timed};

/// The measure Δ-atomicity.
pub const MEASURE: Measure = Measure {
    name: "delta-atomicity",
    about: "the smallest Δ such that each read returns a value that was current at most Δ earlier",
    least: 0,
    clocked: true,
    allows: |delta| Allowed { earlier: delta, lag: 0 },
    explain,
};

fn explain(core: &Timed<'_>, delta: u64) -> String {
    let clusters = core.clusters().unwrap_or_default();
    let mut pairs = clusters
        .iter()
        .flat_map(|key| key.iter().flat_map(move |one| key.iter().map(move |other| (one, other))));
    let reason = pairs.find_map(|(one, other)| {
        let stale = lateness(core, one, other).filter(|late| *late + 1 >= delta)?;
        let (first, last, write) = (other.first?, one.last?, other.write?);
        let memory = core.memory;
        Some(format!(
            "{} was invoked {stale} after the return of {}, so {} was the last write before the \
             read. The opposite order is at least as stale.",
            memory.name(last),
            memory.name(first),
            memory.name(write),
        ))
    });
    reason.unwrap_or_else(|| format!("No order explains these calls with a Δ below {delta}."))
}

/// The time between the first return of one cluster and the last read of the other.
fn lateness(core: &Timed<'_>, one: &Cluster, other: &Cluster) -> Option<u64> {
    let time = |moment: u64| core.clock.time(moment);
    let last = time(core.memory.accesses[one.last?].invoked);
    let first = time(core.memory.accesses[other.first?].returned?);
    (one.write != other.write).then(|| last.checked_sub(first)).flatten()
}
