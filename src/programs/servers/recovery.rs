//! The property that a cluster serves its clients once its faults have ended.

use super::cluster::{Cluster, Role};
use super::run::{Call, Run};
use crate::harness::time::{self, MILLISECOND, SECOND, Time};
use crate::harness::verdict::{Outcome, Violation};

/// The name of the property.
pub const SERVES_CALLS: &str = "the cluster serves calls when it has no fault";

/// The time for which a client repeats a final call that is not served.
pub const FINAL_CALL_TIMEOUT: Time = 30 * SECOND;

/// The time from the start of the clients to the load. A client with its own history is so much
/// early.
pub const CLIENT_STARTUP: Time = 200 * MILLISECOND;

/// The least time for which the last calls of a client with its own history must have failed.
const FAILING_MIN: Time = SECOND;

/// A client that is not served at the end of a run.
pub struct Outage {
    /// The index of the client's last call.
    pub call: usize,
    /// Whether the run itself shows that the client can be served, because a call of the same
    /// operation has succeeded. Otherwise the client or the cluster file may be wrong.
    pub was_served: bool,
}

/// The index of the last call of `client`, which has its own history, if its last calls show that
/// it is no longer served. That takes a final call after the recovery, or failures for as long as
/// the recovery lasts. Without a fault, there is nothing to recover from.
fn last_own_failure(cluster: &Cluster, run: &Run, client: usize) -> Option<usize> {
    let own = || run.calls.iter().enumerate().filter(|(_, call)| call.client == client);
    let served = own().rfind(|(_, call)| call.outcome() == Outcome::Ok).map(|(index, _)| index);
    let mut failures = own().filter(|(index, _)| Some(*index) > served);
    let (index, last) = failures.clone().next_back()?;
    let since = failures.next()?.1.invoked.time;
    let (calm, allowed) = run.end_of_faults().map_or((0, 0), |end| (end, cluster.recovery));
    let until = match &last.end {
        // After a fault, a client without timeouts may wait on a connection that is gone.
        None if calm > 0 => return None,
        None => run.end,
        // A correct server may refuse such a call.
        Some(_) if last.outcome() == Outcome::Failed && may_be_refused(last) => return None,
        Some(end) => end.timestamp.time,
    };
    let is_late_final = last.is_final() && last.invoked.time + CLIENT_STARTUP >= calm + allowed;
    (is_late_final || until >= since.max(calm) + allowed.max(FAILING_MIN)).then_some(index)
}

/// Whether `call` may fail because of the state of its object, or of a conflict.
fn may_be_refused(call: &Call) -> bool {
    let plain = ["read", "get", "write", "put", "add", "append", "enqueue", "drain", "generate"];
    !call.is_final() && !plain.contains(&call.function())
}

/// The clients that are not served at the end of a run. `is_excused` says whether a client's server
/// is down for good.
pub fn outages(cluster: &Cluster, run: &Run, is_excused: &dyn Fn(usize) -> bool) -> Vec<Outage> {
    let has_history = |it: &usize| matches!(cluster.nodes[*it].role, Role::ClientWithHistory);
    let of_own = cluster.clients().filter(|client| has_history(client) && !is_excused(*client));
    let of_own = of_own.filter_map(|client| last_own_failure(cluster, run, client));
    let outage = |index: usize| {
        let last = &run.calls[index];
        let is_like = |call: &Call| call.function() == last.function() || has_history(&call.client);
        let mut earlier = run.calls.iter().filter(|call| call.client == last.client);
        Outage { call: index, was_served: earlier.any(|it| it.has_succeeded() && is_like(it)) }
    };
    run.unserved.iter().copied().chain(of_own).map(outage).collect()
}

/// The violation that `outage` is.
pub fn violation(cluster: &Cluster, run: &Run, outage: &Outage) -> Violation {
    let last = &run.calls[outage.call];
    let (client, operation) = (cluster.name_of(last.client), last.function());
    let own = run.calls.iter().filter(|call| call.client == last.client);
    let served = own.filter(|call| call.has_succeeded()).map(Call::last_time).max();
    let since = served
        .map_or("No call of".to_owned(), |time| format!("After {}, no call of", time::shown(time)));
    let faults = match run.end_of_faults() {
        Some(end) => format!("All faults have ended at {}", time::shown(end)),
        None => "The run has no fault".to_owned(),
    };
    let reason = format!(
        "{faults}. {since} {client} succeeds, and its last `{operation}` begins at {}. If the \
         cluster only needs longer, raise `recovery`. If it need not recover, set \
         `may-stay-unavailable`.",
        time::shown(last.invoked.time)
    );
    Violation::new(SERVES_CALLS, reason, Some(outage.call))
}
