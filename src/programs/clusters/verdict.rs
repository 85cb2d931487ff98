//! The verdict on a run: what its calls violate, and whether they have tested enough.

use std::collections::BTreeSet;

use seedbed_support::small::{SmallSet, by_insertion};

use super::Test;
use super::faults::Fault;
use super::run::{Call, Event, Run, TimedEvent};
use crate::harness::verdict::{Outcome, Skip, Stop, Verdict, Violation, unavailability};

/// Judges a run. Fails if it could not be made or judged for a reason outside the servers.
pub fn of(test: &Test, run: &Run, stop: Option<Stop>) -> Result<Verdict, String> {
    match stop {
        Some(Stop::Violated(violation)) => Ok(Verdict::Violated(violation)),
        Some(Stop::Silent(outage)) => Ok(match of_calls(test, run)? {
            violated @ Verdict::Violated(Violation { is_irrevocable: true, .. }) => violated,
            _ => Verdict::Violated(outage),
        }),
        Some(Stop::Incomplete(reason) | Stop::TooLarge(reason)) => {
            Ok(Verdict::Incomplete { reason })
        }
        Some(Stop::Unusable(reason)) => Err(reason),
        None => Ok(match of_calls(test, run)? {
            Verdict::Vacuous { reason, kind } if kind != Skip::FaultNeverHappens => {
                let mut sentences = [vec![reason], run.obstacles(&test.cluster)].concat();
                let has_tried =
                    run.packets > 0 || run.calls.iter().any(|it| it.outcome() == Outcome::Failed);
                if has_tried && run.calls.iter().all(|call| call.outcome() != Outcome::Ok) {
                    sentences.push(format!(
                        "A replay shows the requests and their answers. The nodes' date is {}: if \
                         they use a certificate or a token that is not valid then, set `date`",
                        test.cluster.date
                    ));
                }
                Verdict::vacuous(kind, sentences.join(". "))
            }
            verdict => verdict,
        }),
    }
}

/// The verdict on the calls of a run that has not ended early.
fn of_calls(test: &Test, run: &Run) -> Result<Verdict, String> {
    let is_counted = |call: &&Call| {
        let is_driven = test.cluster.is_driven(call.client);
        !(test.behaviours().has_final_rounds && call.is_final() && is_driven)
    };
    let of_load = Vec::from_iter(run.calls.iter().take_while(is_counted).map(Call::outcome));
    let unavailable = unavailability(&of_load, &test.settings, "calls", test.cluster.front_end);
    let verdict = of_history(test, run)?;
    Ok(match verdict {
        Verdict::Violated(Violation { is_irrevocable: false, .. })
            if let Some(vacuous) = missing_end(test, run) =>
        {
            vacuous
        }
        Verdict::Violated(_) | Verdict::Incomplete { .. } => verdict,
        _ if let Some(violation) = unavailable => Verdict::Violated(violation),
        Verdict::Vacuous { .. } => verdict,
        Verdict::Holds => missing_evidence(test, run).unwrap_or(verdict),
    })
}

/// The verdict of the judges on the history of a run. Without an object, any call that is ok
/// suffices.
fn of_history(test: &Test, run: &Run) -> Result<Verdict, String> {
    if run.calls.iter().all(|call| call.outcome() != Outcome::Ok) {
        let reason = match test.cluster.object {
            Some(_) => "no call succeeds",
            None => "no step reports that it is ok",
        };
        return Ok(Verdict::vacuous(Skip::NoRequestSucceeds, reason));
    }
    if let Some(object) = test.own_object() {
        return object.verdict(&test.cluster, run);
    }
    #[cfg(feature = "judge")]
    if let Some(judges) = super::history::judges(&test.cluster) {
        return super::history::verdict(&judges, &test.cluster, run);
    }
    Ok(Verdict::Holds)
}

/// The verdict *vacuous* if a run lacks its final reads: none has succeeded, or a client with its
/// own history has not exited in time.
fn missing_end(test: &Test, run: &Run) -> Option<Verdict> {
    if let Some(client) = run.unfinished {
        let reason = format!("{} does not exit in time", test.cluster.name_of(client));
        return Some(Verdict::vacuous(Skip::FinalReadFails, reason));
    }
    if let Some(client) = run.impatient {
        let name = test.cluster.name_of(client);
        let delay = if test.cluster.tasks.faults.is_empty() {
            "a slow restart"
        } else {
            "a slow restart or the commands of a fault"
        };
        let reason = format!("{name} gives up before {delay} and the `recovery` are over");
        return Some(Verdict::vacuous(Skip::FinalReadFails, reason));
    }
    if let Some(machine) = run.not_undone {
        let reason = format!(
            "the `undo` of `{}` does not exit with 0 in time",
            test.cluster.name_of(machine)
        );
        return Some(Verdict::vacuous(Skip::FinalReadFails, reason));
    }
    let reads_at_once = test.workload.as_ref().is_some_and(|it| it.final_read().is_some());
    let is_read = |call: &Call| match call.function() {
        "enqueue" | "release" => false,
        "dequeue" if reads_at_once => false,
        _ => call.is_final(),
    };
    let has_final_read = run.calls.iter().any(|call| is_read(call) && call.has_succeeded());
    let kind = Skip::NoFinalReadSucceeds;
    // A shrunk run may end before its final calls, which only some objects need for a verdict.
    let is_due = match test.cluster.object {
        Some(_) => reads_at_once || run.events.iter().any(|timed| timed.event == Event::FinalPhase),
        // Clients that take steps may all have exited before, if there is nothing to recover from.
        None => {
            let has =
                |is_it: fn(&Event) -> bool| run.events.iter().any(|timed| is_it(&timed.event));
            run.calls.iter().any(Call::is_final)
                || has(|it| *it == Event::FinalPhase)
                    && has(|it| matches!(it, Event::FaultBegins(_)))
        }
    };
    let reason = match test.cluster.object {
        Some(_) => kind.to_string(),
        None => "no step after the recovery reports that it is ok".to_owned(),
    };
    if is_due && !has_final_read { Some(Verdict::vacuous(kind, reason)) } else { None }
}

/// The verdict *vacuous* if a run that violates nothing has not tested enough for a pass.
fn missing_evidence(test: &Test, run: &Run) -> Option<Verdict> {
    if let Some(vacuous) = missing_end(test, run) {
        return Some(vacuous);
    }
    if let Some(invariant) = test.invariants.first()
        && run.publications().next().is_none()
    {
        let reason = format!("no node publishes a value for the invariant \"{}\"", invariant.name);
        return Some(Verdict::vacuous(Skip::AssertionNeverHolds, reason));
    }
    let is_node_fault = |it: &TimedEvent| match &it.event {
        // The script may have returned before the first random fault.
        _ if test.cluster.has_only_script() || run.scripted.contains(&it.timestamp.position) => {
            false
        }
        Event::FaultBegins(Fault::Command { .. }) => run.hits.contains(&it.timestamp.position),
        Event::FaultBegins(fault) => fault.links().is_none(),
        _ => false,
    };
    if run.events.iter().any(is_node_fault) && run.tested_faults().is_empty() {
        return Some(Verdict::vacuous(Skip::FaultNeverHappens, "no call succeeds after a fault"));
    }
    let successes = || run.calls.iter().filter(|call| call.has_succeeded());
    // A client that has read one key may have failed to read another.
    let subjects = |call: &Call| {
        let client = call.client;
        call.keys_of_read().into_iter().map(move |key| (client, key))
    };
    let finals = || successes().filter(|call| call.is_final());
    let served = SmallSet::from_iter(finals().flat_map(subjects));
    let readers = SmallSet::from_iter(finals().map(|call| call.client));
    let is_unserved = |call: &&Call| {
        let has_history = test.cluster.has_own_history(call.client);
        let is_served = readers.contains(&call.client)
            && (!test.behaviours().has_final_rounds
                || subjects(call).all(|it| served.contains(&it)));
        (has_history || !test.behaviours().has_final_rounds) && call.is_final() && !is_served
    };
    let given_up = run.unserved.first().map(|call| &run.calls[*call]);
    if let Some(call) = given_up.or_else(|| run.calls.iter().find(is_unserved)) {
        let reason =
            format!("the final {} of {} fails", call.function(), test.cluster.name_of(call.client));
        return Some(Verdict::vacuous(Skip::FinalReadFails, reason));
    }
    let unheard = unheard_servers(test, run);
    let unsuccessful = unsuccessful_operation(test, run);
    if test.cluster.object.is_some() { unsuccessful.or(unheard) } else { unheard.or(unsuccessful) }
}

/// The verdict *vacuous* if the clients or the script of a run have had no answer from a server.
fn unheard_servers(test: &Test, run: &Run) -> Option<Verdict> {
    let cluster = &test.cluster;
    let has_only_invariants = cluster.has_only_script() && !test.invariants.is_empty();
    if !run.are_servers_unheard || has_only_invariants {
        return None;
    }
    let reason = if cluster.has_only_script() {
        "no server answers the script"
    } else if cluster.object.is_some() {
        "calls succeed, but no server has answered a client"
    } else {
        "calls succeed, but no server has answered a client since its last start"
    };
    Some(Verdict::vacuous(Skip::NoRequestSucceeds, reason))
}

/// The verdict *vacuous* if some operation of a run never succeeds.
fn unsuccessful_operation(test: &Test, run: &Run) -> Option<Verdict> {
    let successes = || run.calls.iter().filter(|call| call.has_succeeded());
    let of_workload = test.workload.iter().flat_map(|workload| workload.operations()).copied();
    let mut functions: BTreeSet<_> = by_insertion(of_workload);
    // A final update of an own object has met no fault, so it is no evidence.
    let counts = |call: &&Call| test.own_object().is_none() || !call.is_final();
    if test.own_object().is_some() {
        let is_update = |call: &Call| super::run::is_update(&call.request);
        if run.calls.iter().any(is_update) && !successes().filter(counts).any(is_update) {
            return Some(Verdict::vacuous(
                Skip::TypeNeverSucceeds,
                "no update of the load succeeds",
            ));
        }
    }
    functions.extend(run.calls.iter().filter(counts).map(Call::function));
    let succeeds = |name: &&str| successes().filter(counts).any(|it| it.function() == *name);
    let missing = functions.into_iter().find(|name| !succeeds(name))?;
    Some(Verdict::vacuous(Skip::TypeNeverSucceeds, format!("no `{missing}` succeeds")))
}
