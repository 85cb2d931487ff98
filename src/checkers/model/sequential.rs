//! Sequential consistency (Lamport, "How to Make a Multiprocessor Computer That Correctly Executes
//! Multiprocess Programs", IEEE TC 1979): all calls have one order that respects program order and
//! explains every response.
//!
//! The model is linearizability without real-time order. It is not local: each key by itself may be
//! sequentially consistent, and all together not. The problem is NP-complete even if no value is
//! written twice (Gibbons and Korach, SIAM J. Comp. 1997). So the cheap necessary conditions come
//! first: `cache`, `causal-convergence`, `causal`. They find most violations, with a small core.
//! Then a search with a budget looks for an order. Calls other than reads and writes, such as
//! compare-and-set, are searched by the object's own rules.

use super::definition::{Fast, FastProcedure, Judge, MemoryModel, Model};
use super::{cache, causal, causal_convergence, implied, linearizability};
use crate::calls::Calls;
use crate::memory::{self, Interleaving, Memory, View, Views, interleaving, synchronised};
use crate::verdict::Verdict;

/// Sequential consistency.
pub const MODEL: Model = Model {
    name: "sequential",
    about: "a total order of all calls explains every response and respects program order",
    implies: &["causal", "causal-convergence", "processor", "prefix", "weak-ordering"],
    needs: &[],
    judge: Judge::Object(judge),
};

const READS_AND_WRITES: MemoryModel = MemoryModel {
    views,
    fast: Some(FastProcedure { name: "necessary conditions, then search", decide }),
    ignores: None,
};

fn judge(calls: &Calls<'_>, budget: u64) -> Verdict {
    match calls.memory() {
        Ok(memory) => implied::by_linearizability(&MODEL, calls, budget)
            .or_else(|| READS_AND_WRITES.by_joined_sessions(memory, calls.names(), budget))
            .unwrap_or_else(|| READS_AND_WRITES.judge_named(memory, calls.names(), budget)),
        // An order that respects real time also respects program order, and is often found faster.
        Err(_) if calls.is_linearizable(budget / 10) => Verdict::holds(
            linearizability::MODEL.name,
            "The history is linearizable, which implies this model.",
        ),
        // The search by the object's own rules.
        Err(_) => calls.sequenced(budget),
    }
}

/// One view of everything.
pub(super) fn views(memory: &Memory) -> Views {
    let reads = memory.reads().collect();
    let mut view = View::causal(memory, "all sessions", reads, memory::Mode::Placed);
    view.edges.extend(synchronised(memory, |_| true));
    Views { views: vec![view], agreed: memory.writes_by_key() }
}

/// Decides sequential consistency of reads and writes.
pub(super) fn decide(memory: &Memory, budget: u64) -> Fast {
    for necessary in [cache::decide, causal_convergence::decide, causal::decide] {
        if necessary(memory, budget) == Fast::Violated {
            return Fast::Violated;
        }
    }
    let programs: Vec<Vec<usize>> =
        memory.programs().into_iter().map(|program| program.collect()).collect();
    match interleaving(memory, &programs, budget) {
        Interleaving::Order(order) => Fast::Holds(Some(vec![order])),
        Interleaving::None => Fast::Violated,
        Interleaving::OutOfBudget => Fast::OutOfBudget(format!(
            "no violation of the necessary conditions (cache, causal-convergence, causal) was \
             found, but neither was an order within the step budget of {budget}"
        )),
    }
}

/// For a model that sequential consistency implies: it holds if sequential consistency does.
pub(super) fn suffices(memory: &Memory, budget: u64) -> Fast {
    match decide(memory, budget) {
        Fast::Holds(Some(orders)) => {
            let confirmed = memory::confirms(memory, &views(memory), &orders);
            if confirmed.is_ok() { Fast::Holds(None) } else { Fast::Open }
        }
        _ => Fast::Open,
    }
}
