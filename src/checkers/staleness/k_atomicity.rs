//! k-atomicity (Aiyer, Alvisi and Bazzi, DISC 2005): all calls have one order that respects real
//! time, in which each read returns one of the last k writes of its key. The initial value counts
//! as the first write. 1-atomic means linearizable. The smallest k of a history says how many
//! writes its reads lag behind.
//!
//! 1-atomicity is decided by zones in O(n log n) (Gibbons and Korach, SIAM J. Comp. 1997).
//! 2-atomicity is decided by epochs, as in the algorithm LBT of Golab, Hurwitz and Li ("On the
//! k-atomicity-verification problem", ICDCS 2013). For larger k, polynomial algorithms are known
//! only for special cases (Golab, Li, Lopez-Ortiz and Nishimura, CCGrid 2015), and epochs are
//! searched within a budget. Two bounds often avoid the search: clusters sorted by their ends are
//! an order, and clusters that lie between the end of another and its last read come between them
//! in any order. See `epochs.rs`.

use super::epochs::Span;
use super::measure::{Allowed, Measure, Timed};

/// The measure k-atomicity.
pub const MEASURE: Measure = Measure {
    name: "k-atomicity",
    about: "the smallest k such that each read returns one of the last k writes to its key",
    least: 1,
    clocked: false,
    allows: |k| Allowed { earlier: 0, lag: usize::try_from(k - 1).unwrap_or(usize::MAX) },
    explain,
};

fn explain(core: &Timed<'_>, k: u64) -> String {
    let plain = Allowed { earlier: 0, lag: 0 };
    let memory = core.memory;
    for key in core.clusters().unwrap_or_default() {
        let spans = core.spans(&key, plain);
        for (cluster, Span { ends, needed, .. }) in key.iter().zip(&spans) {
            let within = |span: &Span| span.begins > *ends && span.ends < *needed;
            let between = key.iter().zip(&spans).filter(|(_, span)| within(span));
            let between: Vec<String> =
                between.filter_map(|(other, _)| Some(memory.name(other.write?))).collect();
            if let Some(last) = cluster.last.filter(|_| between.len() as u64 + 1 >= k) {
                return format!(
                    "Between {} and the write that it returned came {}.",
                    memory.name(last),
                    between.join(", then "),
                );
            }
        }
    }
    let writes = seedbed_support::plural::counted(k - 1, "later write");
    format!("In every order of these calls, some read misses at least {writes}.")
}
