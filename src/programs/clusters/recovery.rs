//! The property that a cluster serves its clients once its faults have ended.
//!
//! # Clients with their own history
//!
//! seedbed can't repeat the calls of such a client, so it judges them by the four rules of
//! `docs/reference/client-protocol.md`. Their recovery normally begins when the last fault ends. It
//! begins later after a *slow restart*, when a server gets ready after more than half of the
//! `recovery`, or if the `command` or the `undo` of a user's fault outlasts the load.
//!
//! The client knows of neither delay, and may give up too early. So if its calls break a rule for
//! the normal recovery, but none for the later one, the run is only vacuous. For example, the
//! faults end at 5 s, `recovery` is 10, a server gets ready at 18 s, and all calls fail from 5 s
//! on. If the last one fails at 22 s, the run is vacuous. If calls still fail after 28 s, it is a
//! violation.
//!
//! A client whose last call fails before the normal recovery is over breaks no rule. If it has made
//! final calls, and none has succeeded, the run is vacuous.

use std::collections::BTreeMap;

use seedbed_support::small::SmallSet;

use super::cluster::Cluster;
use super::properties::SERVES_CALLS;
use super::run::{Call, Run};
use crate::harness::front_end::Setting;
use crate::harness::time::{self, MILLISECOND, SECOND, Time};
use crate::harness::verdict::{Outcome, Violation};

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

/// The times from which the recovery of a run is counted.
#[derive(Clone, Copy)]
pub struct Start {
    /// The end of the last fault, if the run has one.
    pub end_of_faults: Option<Time>,
    /// The end of the last restart.
    pub ready: Time,
}

/// The operations that a correct server never refuses.
const PLAIN_OPERATIONS: [&str; 9] =
    ["read", "get", "write", "put", "add", "append", "enqueue", "drain", "generate"];

/// The operations that a correct server may refuse, but answers without waiting for other clients.
const CONDITIONAL_OPERATIONS: [&str; 4] = ["cas", "txn", "incr", "delete"];

/// Calls of clients with their own history, of which the last ones must be served.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Group<'a> {
    /// All calls of this client.
    Client(usize),
    /// The final reads of this client, of the key with this JSON.
    FinalReads(usize, String),
    /// All clients' calls of a plain or conditional operation that has succeeded at some time.
    Operation(&'a str),
}

/// The indices of the calls in each group of `clients`, which have their own history.
fn groups_of_own_calls<'a>(run: &'a Run, clients: &[usize]) -> BTreeMap<Group<'a>, Vec<usize>> {
    let mut groups = BTreeMap::<_, Vec<usize>>::new();
    let own = || run.calls.iter().enumerate().filter(|(_, call)| clients.contains(&call.client));
    let served = own().filter(|(_, call)| call.has_succeeded()).map(|(_, call)| call.function());
    let is_prompt =
        |name: &&str| PLAIN_OPERATIONS.contains(name) || CONDITIONAL_OPERATIONS.contains(name);
    let served = SmallSet::from_iter(served.filter(is_prompt));
    for (index, call) in own() {
        let mut add_to = |group| groups.entry(group).or_default().push(index);
        if call.is_final() {
            for key in call.keys_of_read() {
                add_to(Group::FinalReads(call.client, key));
            }
        }
        add_to(Group::Client(call.client));
        if let Some(name) = served.get(call.function()) {
            add_to(Group::Operation(name));
        }
    }
    groups
}

/// The index of the last of the `calls` of a `group`, if the last ones show that it is no longer
/// served. That takes a final call after the recovery, or failures for as long as the recovery
/// lasts. Without a fault, there is nothing to recover from. After a slow restart, the recovery
/// begins when the servers are ready.
fn last_own_failure(
    cluster: &Cluster,
    run: &Run,
    Start { end_of_faults, ready }: Start,
    (group, calls): (&Group<'_>, &Vec<usize>),
) -> Option<usize> {
    let own = || calls.iter().map(|index| (*index, &run.calls[*index]));
    let served = own().rfind(|(_, call)| call.outcome() == Outcome::Ok).map(|(index, _)| index);
    let (calm, allowed) = end_of_faults.map_or((0, 0), |end| (end, cluster.recovery));
    // A quick restart is part of the recovery.
    let calm = if ready > calm + allowed / 2 { ready } else { calm };
    // After a fault, a client without timeouts may wait on a connection that is gone.
    let counts = |call: &Call| call.end.is_some() || calm == 0;
    let mut failures = own().filter(|(index, call)| Some(*index) > served && counts(call));
    let (index, last) = failures.clone().next_back()?;
    let since = failures.next()?.1.invoked.time;
    let until = match &last.end {
        // A correct server may refuse such a call.
        Some(_) if last.outcome() == Outcome::Failed && may_be_refused(run, last) => return None,
        // One slow call does not show that its operation fails for good.
        _ if matches!(group, Group::Operation(_)) => last.invoked.time,
        None => run.end,
        Some(end) => end.timestamp.time,
    };
    let is_late_final = last.is_final() && last.invoked.time + CLIENT_STARTUP >= calm + allowed;
    if is_late_final || until >= since.max(calm) + allowed.max(FAILING_MIN) {
        Some(index)
    } else {
        None
    }
}

/// Whether `call` may fail because of the state of its object, or of a conflict.
fn may_be_refused(run: &Run, call: &Call) -> bool {
    if call.is_final() && call.function() == "dequeue" {
        // Some clients report an empty queue as a failure.
        let of = |name| run.calls.iter().filter(move |it| it.function() == name);
        let may_take = |it: &&Call| {
            it.outcome() == Outcome::Unknown || it.result().is_some_and(|value| !value.is_null())
        };
        let taken = of("dequeue").filter(may_take).count();
        return taken >= of("enqueue").filter(|it| it.has_succeeded()).count();
    }
    !call.is_final() && !PLAIN_OPERATIONS.contains(&call.function())
}

/// The clients that are not served at the end of a run. `is_excused` says whether a client's server
/// is down for good.
pub fn outages(
    cluster: &Cluster,
    run: &Run,
    start: Start,
    is_excused: &dyn Fn(usize) -> bool,
) -> Vec<Outage> {
    let of_own =
        cluster.clients().filter(|client| cluster.has_own_history(*client) && !is_excused(*client));
    let groups = groups_of_own_calls(run, &Vec::from_iter(of_own));
    let of_own = groups.iter().filter_map(|group| last_own_failure(cluster, run, start, group));
    let outage = |index: usize| {
        let last = &run.calls[index];
        let is_like = |call: &Call| {
            call.function() == last.function() || cluster.has_own_history(call.client)
        };
        // A client gets to these final calls only after others have shown that it can be served.
        let is_follow_up = !cluster.has_own_history(last.client)
            && (matches!(last.function(), "cas" | "dequeue")
                || last.updates() && cluster.each_takes_writes);
        let mut earlier = run.calls.iter().filter(|it| is_follow_up || it.client == last.client);
        Outage { call: index, was_served: earlier.any(|it| it.has_succeeded() && is_like(it)) }
    };
    run.unserved.iter().copied().chain(of_own).map(outage).collect()
}

/// The violation that `outage` is.
pub fn violation(cluster: &Cluster, run: &Run, outage: &Outage) -> Violation {
    let last = &run.calls[outage.call];
    let client = cluster.name_of(last.client);
    let operation = last.function();
    let is_own_success = |call: &&Call| call.client == last.client && call.has_succeeded();
    let gone = Vec::from_iter(run.killed_for_good().into_keys().map(|it| cluster.name_of(it)));
    let faults = match run.end_of_faults() {
        _ if let Some(machine) = run.not_undone => {
            format!("The `undo` of `{}` no longer exits with 0", cluster.name_of(machine))
        }
        Some(end) if !gone.is_empty() => format!(
            "After {}, the only fault is the absence of {}",
            time::shown(end),
            gone.join(" and ")
        ),
        Some(end) => format!("All faults have ended at {}", time::shown(end)),
        None => "The run has no fault".to_owned(),
    };
    let closing = &run.calls[run.closing_calls(cluster)..];
    let mut latest = closing.iter().rev().filter(is_own_success);
    let is_stale =
        !last.writes() && operation != "cas" && latest.next().is_some_and(|call| !call.writes());
    let setting = cluster.front_end.name(Setting::MayStayUnavailable);
    let mut advice = match cluster.may_stay_down {
        0 => format!(" If it need not recover, set `{setting}`."),
        _ => String::new(),
    };
    let failure = if let Some(write) = latest.find(|call| is_stale && call.writes()) {
        advice = " Otherwise it has lost that write.".to_owned();
        let time = time::shown(write.last_time());
        format!("The final write of {client} succeeds at {time}, but no later read shows it")
    } else if run.calls[outage.call..].iter().any(|call| is_own_success(&call)) {
        let begin = time::shown(last.invoked.time);
        format!("The `{operation}` of {client} at {begin} fails, and no later one like it succeeds")
    } else {
        let served = run.calls.iter().filter(is_own_success).map(Call::last_time).max();
        let since = served.map_or("No".to_owned(), |it| format!("After {}, no", time::shown(it)));
        let begin = time::shown(last.invoked.time);
        format!("{since} call of {client} succeeds, and its last `{operation}` begins at {begin}")
    };
    // In a `#[test]`, a `recovery` alone would turn the long faults off.
    let mut remedy = "raise `recovery`";
    if cluster.has_default_recovery && run.long_faults().next().is_some() {
        let of_builder = "set a `recovery` of some minutes, and `long_faults(true)`";
        remedy = cluster.front_end.spell(remedy, of_builder);
    }
    let reason =
        format!("{faults}. {failure}. If the cluster only needs longer, {remedy}.{advice}");
    Violation::new(SERVES_CALLS, reason, Some(outage.call))
}
