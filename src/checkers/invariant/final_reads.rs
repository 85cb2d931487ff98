//! The final reads of a history: those by which the replicas must have converged.
//!
//! They follow the point of quiescence. Many tests record none, but end with one read by each
//! client. So without that point, the last call of a process is final if it follows all updates.

use std::collections::BTreeMap;

use seedbed_histories::history::{Call, History, SystemEvent};
use seedbed_support::plural::counted;

use crate::coverage::{Coverage, Skip};

/// The final reads that returned a result.
pub struct FinalReads {
    /// The calls, in the order of their invocations.
    pub calls: Vec<usize>,
    /// Whether the history records a point of quiescence after its last update.
    pub are_marked: bool,
    /// The first call that follows all updates, and that point.
    pub first: usize,
    /// The number of final reads without a result.
    unanswered: usize,
}

impl FinalReads {
    /// Finds the final calls among those that are no updates.
    pub fn of<Op, Ret>(history: &History<Op, Ret>, is_update: fn(&Op) -> bool) -> FinalReads {
        let calls = history.calls();
        let updates = calls.iter().filter(|call| is_update(&call.op));
        let last_update = updates.map(|call| call.returned.unwrap_or(call.invoked)).max();
        let mark = history.marks().iter().rfind(|mark| mark.what == SystemEvent::Quiescence);
        let quiescence = mark.map(|mark| mark.time).filter(|time| Some(*time) > last_update);
        let first = calls.partition_point(|call| Some(call.invoked) <= quiescence.or(last_update));
        let mut last_of_process = BTreeMap::new();
        for call in calls[first..].iter().chain(history.failed()) {
            let last = last_of_process.entry(call.process).or_insert(call.invoked);
            *last = call.invoked.max(*last);
        }
        let are_marked = quiescence.is_some();
        let is_final = |call: &Call<Op, Ret>| {
            Some(call.invoked) > quiescence.or(last_update)
                && !is_update(&call.op)
                && (are_marked || last_of_process[&call.process] == call.invoked)
        };
        let all =
            calls[first..].iter().chain(history.failed()).filter(|call| is_final(call)).count();
        let is_answered = |index: &usize| calls[*index].ret.is_some() && is_final(&calls[*index]);
        let calls = Vec::from_iter((first..calls.len()).filter(is_answered));
        FinalReads { unanswered: all - calls.len(), calls, are_marked, first }
    }

    pub fn count(&self, coverage: &mut Coverage) {
        coverage.add(Skip::UnansweredFinalRead, self.calls.len(), self.unanswered);
    }

    /// Tells the user which reads count as final.
    pub fn remark(&self) -> String {
        let mut reads = counted(self.calls.len(), "final read");
        if self.unanswered > 0 {
            reads += &format!(" (and {} without a result)", self.unanswered);
        }
        match (self.calls.is_empty(), self.are_marked) {
            (true, _) => "The history has no final reads to compare.".to_owned(),
            (false, true) => format!("The history has {reads} after quiescence."),
            (false, false) => format!(
                "The history has {reads}: without a `quiescence` event, the last call of a \
                 process is final if it follows all updates."
            ),
        }
    }
}
