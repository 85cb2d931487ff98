//! The ways in which a run fails to test what its workload checks.

use seedbed_support::small::SmallSet;

use crate::harness::settings::Workload;
use crate::harness::verdict::{Outcome, Skip, Verdict};
use crate::maelstrom::run::{Call, Run};
use crate::maelstrom::workload::{reads, writes};

/// The verdict on a run that lacks evidence in the way `kind`, with the details of the run.
pub fn verdict(kind: Skip, run: &Run) -> Verdict {
    let node = failed_final_read(run).and_then(|call| run.steps[call.invoked].at);
    if let Some(node) = node
        && kind == Skip::FinalReadFails
    {
        Verdict::vacuous(kind, format!("the final read at {} fails", run.names.of(node)))
    } else {
        Verdict::vacuous(kind, kind.to_string())
    }
}

/// Why the calls of a run are no evidence that the check holds; `None` if they are evidence.
pub fn of(workload: Workload, run: &Run) -> Option<Skip> {
    let successes = || run.workload_calls().iter().filter(|call| call.outcome() == Outcome::Ok);
    match workload {
        _ if successes().next().is_none() => Some(Skip::NoRequestSucceeds),
        Workload::Echo => None,
        Workload::UniqueIds if successes().count() == 1 => Some(Skip::OneIdOnly),
        Workload::UniqueIds => None,
        _ if !successes().any(|call| writes(&call.request)) => Some(Skip::NoWriteSucceeds),
        _ if run.final_phase().is_some() && !final_calls(run).iter().any(has_read) => {
            Some(Skip::NoFinalReadSucceeds)
        }
        _ if failed_final_read(run).is_some() => Some(Skip::FinalReadFails),
        _ if !successes().any(has_read) => Some(Skip::NoReadSucceeds),
        _ => None,
    }
}

/// The calls of the final phase, if there is one.
fn final_calls(run: &Run) -> &[Call] {
    let calls = run.workload_calls();
    let begin = run.final_phase().unwrap_or(usize::MAX);
    &calls[calls.partition_point(|call| call.invoked < begin)..]
}

fn has_read(call: &Call) -> bool {
    call.outcome() == Outcome::Ok && reads(&call.request)
}

/// The first call of the final phase whose client completes no final read, so that the final state
/// of its node is unknown.
fn failed_final_read(run: &Run) -> Option<&Call> {
    let calls = final_calls(run);
    let readers =
        SmallSet::from_iter(calls.iter().filter(|call| has_read(call)).map(|call| call.client));
    calls.iter().find(|call| !readers.contains(&call.client))
}
