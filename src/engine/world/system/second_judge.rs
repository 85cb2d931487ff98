//! An independent checker of histories, whose verdicts are compared with those of seedbed's judges.
//!
//! The checker gets a history without the types of its operations, so that it is compiled once and
//! not for each protocol.

use std::sync::OnceLock;

use seedbed_checkers::verdict::Verdict as HistoryVerdict;
use seedbed_histories::history::History;
use seedbed_histories::object::{Object, advance};

/// The order that a sequential execution of a history must respect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[doc(hidden)]
pub enum Order {
    /// The real-time order, for linearizability.
    RealTime,
    /// The order of each process's own calls, for sequential consistency.
    Program,
}

/// Who made a call, and when.
#[derive(Clone, Copy, Debug)]
#[doc(hidden)]
pub struct Interval {
    pub process: u32,
    pub invoked: u64,
    /// `None` if the call is pending.
    pub returned: Option<u64>,
}

/// Whether the object gives the recorded responses if it executes these calls in this order.
#[doc(hidden)]
pub type IsLegal<'a> = &'a dyn Fn(&[usize]) -> bool;

/// Whether some legal sequence of the calls respects the order.
pub(crate) type Tester = fn(&[Interval], Order, IsLegal<'_>) -> bool;

/// A checker of histories, and the first history on which it contradicts seedbed's judge.
#[derive(Debug)]
pub struct SecondJudge {
    name: &'static str,
    tester: Tester,
    disagreement: OnceLock<String>,
}

impl SecondJudge {
    #[doc(hidden)]
    pub fn new(name: &'static str, tester: Tester) -> Self {
        SecondJudge { name, tester, disagreement: OnceLock::new() }
    }

    /// Describes the first history on which the two judges disagreed.
    pub(crate) fn disagreement(&self) -> Option<&String> {
        self.disagreement.get()
    }

    /// Judges a history, and compares the result with the verdict of seedbed's judge.
    #[doc(hidden)]
    pub fn compare<O: Object>(
        &self,
        object: &O,
        history: &History<O::Op, O::Ret>,
        order: Order,
        verdict: &HistoryVerdict,
    ) {
        let holds = match verdict {
            HistoryVerdict::Holds(_) => true,
            HistoryVerdict::Violated(_) => false,
            HistoryVerdict::Unknown(_) | HistoryVerdict::NotApplicable(_) => return,
        };
        let calls = history.calls();
        let is_legal = |sequence: &[usize]| {
            let mut states = vec![object.init()];
            sequence.iter().all(|index| {
                advance(object, &mut states, &calls[*index].op, calls[*index].ret.as_ref());
                !states.is_empty()
            })
        };
        let intervals = Vec::from_iter(calls.iter().map(|call| Interval {
            process: call.process,
            invoked: call.invoked,
            returned: call.returned,
        }));
        if (self.tester)(&intervals, order, &is_legal) != holds {
            let shown =
                calls.iter().map(|it| format!("p{} {:?} -> {:?}", it.process, it.op, it.ret));
            self.disagree(holds, &Vec::from_iter(shown).join(", "));
        }
    }

    fn disagree(&self, holds: bool, history: &str) {
        let (ours, theirs) = if holds { ("accepts", "rejects") } else { ("rejects", "accepts") };
        self.disagreement.get_or_init(|| {
            format!(
                "seedbed's judge {ours} a history that {} {theirs}; check that the object's \
                 optional methods agree with its `apply`: {history}",
                self.name
            )
        });
    }
}
