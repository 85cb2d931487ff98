//! The heading of a page, where the name of the violated property does not say what went wrong.

use crate::diagram::Diagram;
use crate::world::{CALLS_RETURN, Cause, Finding, Instance, Kind};

/// True for any judge of histories that cites calls, also for a scenario's own.
const CONTRADICTION: &str = "The results of some calls contradict each other";

/// The names of properties that mean a model, whatever checks them.
const UNAMBIGUOUS: [&str; 4] =
    ["linearizable", "serializable", "strict serializable", "strict-serializable"];

/// What went wrong; `None` if the scenario's own name for the property is the best description.
pub(super) fn of_finding(
    instance: &Instance,
    finding: &Finding,
    diagram: &Diagram,
) -> Option<&'static str> {
    Some(match finding.cause {
        Cause::Deadlock => "A call can never return: the nodes are deadlocked",
        Cause::Unanswered => "A call is never answered",
        Cause::NeverQuiescent => "The nodes never become quiescent",
        Cause::Timelock => "Time can never pass again",
        Cause::NoSuchNode => "A message or a call went to a node that does not exist",
        Cause::NoSuchLink => "A message went over a link that does not exist",
        Cause::NoSuchCall => "A node answered a call that was never made",
        Cause::SecondReply => "A node answered a call twice",
        Cause::WorkloadChoice => "The workload made a choice where it must not",
        Cause::Panic { .. } => "The code panicked",
        Cause::Nondeterminism(_) => "A node behaved differently after the same inputs",
        Cause::NeverStarts => "A node exits in every boot",
        _ if finding.property == CALLS_RETURN => "A call never returns",
        _ => match instance.properties[instance.index_of_violated(finding)?].kind {
            // A judge that is not applicable also fails its property, but cites no call.
            Kind::History if diagram.contradicting.is_empty() => return None,
            Kind::History => of_model(&finding.property).unwrap_or(CONTRADICTION),
            // A monitor may check a model, too. Names such as `safe` may mean anything there.
            _ if UNAMBIGUOUS.contains(&finding.property.as_str()) => {
                of_model(&finding.property.replace(' ', "-"))?
            }
            _ => return None,
        },
    })
}

/// What a history does that violates a consistency model or an isolation level.
pub(crate) fn of_model(name: &str) -> Option<&'static str> {
    Some(match name {
        "linearizable" => "No order of the calls respects real time and explains their results",
        "sequential" => {
            "No order of the calls keeps each client's order and explains their results"
        }
        "regular" | "safe" => "A read returned a value that was not the latest one",
        "processor" => "Clients saw the writes of one client, or to one key, in different orders",
        "causal" | "causal-cerone" | "weak-causal" => "A read contradicts the order of causality",
        "causal-convergence" => "No causal order of the writes explains what all clients read",
        "pram" | "slow" => "A client's reads contradict the order in which others wrote",
        "cache" => "No order of the calls on one key explains their results",
        "prefix" => "The reads did not see prefixes of one order of all writes",
        "read-your-writes" => "A client did not see its own write",
        "monotonic-reads" => "A client read an older value after a newer one",
        "monotonic-writes" => "A client's writes were seen out of order",
        "writes-follow-reads" => "A write was seen without the write that its client had read",
        "eventual" => "The replicas did not converge on the last write",
        "weak-ordering" | "release-sc" | "release-pc" | "lazy-release" | "entry" => {
            "A read contradicts the order that synchronisation guarantees"
        }
        "strict-serializable" => {
            "No serial order of the transactions respects real time and explains their reads"
        }
        "strong-session-serializable" => {
            "No serial order of the transactions keeps each client's order and explains their reads"
        }
        "serializable" | "repeatable-read" | "update-serializable" => {
            "No serial order of the transactions explains their reads"
        }
        "snapshot-isolation" | "parallel-snapshot-isolation" => {
            "A transaction read no snapshot, or overwrote a concurrent one"
        }
        "strong-snapshot-isolation" | "strong-session-snapshot-isolation" => {
            "A transaction read no current snapshot, or overwrote a concurrent one"
        }
        _ if seedbed_checkers::transactions::model_named(name).is_some() => {
            "Transactions were not isolated from each other"
        }
        _ => return None,
    })
}
