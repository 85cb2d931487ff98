//! The reasons for which a property is skipped, and a verdict on a history that may have one.

use seedbed_checkers::verdict::Verdict as HistoryVerdict;
use serde::{Deserialize, Serialize};

/// Why a property was not evaluated in a state, on a history or in a run.
///
/// Of two reasons for one property, the later one is nearer to an evaluation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Skip {
    /// The property is about each node, and none runs.
    NoNodeRuns,
    /// The property is about each two nodes, and fewer run.
    NoTwoNodesRun,
    /// The property is about the history, and no call has returned a result.
    NoResult,
    /// Calls have returned, but only writes, or calls that the property leaves out.
    NoRead,
    /// The model constrains only synchronised reads, and no synchronisation has returned.
    NoSynchronisation,
    /// The model constrains only reads that overlap no write, and there is none.
    NoUndisturbedRead,
    /// The property is about the quiescent state, and the clients are not done.
    ClientsGoOn,
    /// The condition of a leads-to property is false.
    NotTriggered,
    /// No call of the final phase has returned a result.
    NoFinalResult,
    /// A call of the final phase has blocked or failed at a running node.
    MissingFinalResult,
    /// The goal of `eventually_always` has held for many rounds, but the run has no cycle.
    NoCycle,
    /// The goal of `eventually` or `leads_to` is open at the end, and fair rounds can't decide it.
    OpenGoal,
}

impl std::fmt::Display for Skip {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Skip::NoNodeRuns => "no node is running",
            Skip::NoTwoNodesRun => "no two nodes are running",
            Skip::NoResult => "no call returns a result",
            Skip::NoRead => "no call returns a result that could be wrong",
            Skip::NoSynchronisation => "no synchronisation returns",
            Skip::NoUndisturbedRead => "every read is concurrent with a write to its key",
            Skip::ClientsGoOn => "the clients are not done",
            Skip::NotTriggered => "its condition is false",
            Skip::NoFinalResult => "no final call returns a result",
            Skip::MissingFinalResult => "a final call blocks or fails",
            Skip::NoCycle => "its goal holds for many rounds, but no state repeats",
            Skip::OpenGoal => "the run ends before its goal, and can't be continued",
        })
    }
}

/// A verdict on a history.
#[doc(hidden)]
#[non_exhaustive]
pub struct Judged {
    /// The verdict.
    pub verdict: HistoryVerdict,
    /// Why the history holds whatever the protocol has done, if its judge knows that.
    pub skip: Option<Skip>,
}

impl Judged {
    /// A verdict with what its judge has said about its evidence.
    pub fn new(verdict: HistoryVerdict, skip: Option<Skip>) -> Judged {
        Judged { verdict, skip }
    }
}
