//! A second implementation of Raft, with seeded bugs in worlds that were not tuned for them.
//!
//! Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm" (2014). ReadIndex
//! and single-server membership changes are from Ongaro, "Consensus: Bridging Theory and Practice"
//! (2014). The replicated state machine is a key-value store.
//!
//! Nothing here guides a search: any server may start an election, and the large worlds all have
//! the same workload size and the same fault budgets, apart from torn steps in one of them.

mod config;
mod election;
mod log;
mod membership;
mod message;
mod properties;
mod replication;
mod requests;
mod server;

use seedbed::judge::object::{Kv, kv};
use seedbed::prelude::*;
use seedbed::scenario::{AnyScenario, any};

use config::{Bug, Config, Feature};
use server::{Server, Timer};

const ELECTION_SAFETY: &str = "election safety";
const LEADER_COMPLETENESS: &str = "leader completeness";
const STATE_MACHINE_SAFETY: &str = "state machine safety";
const LINEARIZABLE: &str = "linearizable";

/// Each correct scenario, directly followed by its broken variants, which have the same settings.
pub fn scenarios() -> Vec<AnyScenario> {
    let logs = correct("logs", Feature::Basic).rare_timers(3);
    let persistence =
        correct("persistence", Feature::Basic).crashes(1).torn(1).large(|world| world.torn(3));
    let without_no_op = correct("without-no-op", Feature::WithoutNoOp).clients(2).rare_timers(4);
    let sessions = with_reads(correct("sessions", Feature::Retries));
    let read_index = with_reads(correct("read-index", Feature::ReadIndex));
    let snapshots = correct("snapshots", Feature::Snapshots);
    let membership = correct("membership", Feature::Membership).nodes(4).clients(0).rare_timers(5);
    any([
        logs.clone(),
        logs.breaks(Bug::LeadsWithOwnVote, ELECTION_SAFETY),
        logs.breaks(Bug::VotesForStaleLog, LEADER_COMPLETENESS),
        logs.breaks(Bug::AlwaysTruncates, LEADER_COMPLETENESS),
        logs.breaks(Bug::AcknowledgesMismatch, LEADER_COMPLETENESS),
        persistence.clone(),
        persistence.breaks(Bug::ForgetsVote, ELECTION_SAFETY),
        persistence.breaks(Bug::ForgetsLog, LEADER_COMPLETENESS),
        persistence.breaks(Bug::SavesAfterSending, ELECTION_SAFETY),
        without_no_op.clone(),
        without_no_op.breaks(Bug::CommitsOldTerm, LEADER_COMPLETENESS),
        sessions.clone(),
        sessions.breaks(Bug::AppliesTwice, LINEARIZABLE),
        read_index.clone(),
        read_index.breaks(Bug::ReadsEarly, LINEARIZABLE),
        snapshots.clone(),
        snapshots.breaks(Bug::SnapshotDropsLog, LEADER_COMPLETENESS),
        membership.clone(),
        membership.breaks(Bug::ChangesEarly, LEADER_COMPLETENESS),
    ])
}

/// Three correct servers, whose clients append to one key.
///
/// In the small world, timeouts are rare timers, so their budget bounds the terms. Rare timers end
/// with the faults, so the large world has no such budget: a world with `rare_timers=0` has
/// ordinary timers and heartbeats.
fn correct(name: &str, feature: Feature) -> Scenario<Server> {
    Scenario::<Server>::with_config(Config { feature, heartbeats: false })
        .named(format!("untuned-raft/{name}"))
        .nodes(3)
        .clients(1)
        .calls(1)
        .rare(|timer| *timer != Timer::Heartbeat)
        .rare_timers(2)
        .large(|world| world.clients(3).calls(4).rare_timers(0))
        .large(|world| world.losses(5).duplicates(5).crashes(3).partitions(2).pauses(2))
        .adapt(|scenario| {
            if scenario.params.faults.rare_timers > 0 {
                return scenario;
            }
            scenario.rare(|_| false).with(|config| config.heartbeats = true)
        })
        // A server forwards a request once to each leader, and that message may be lost.
        .may_block()
        .workload(|client| (client.node(), kv::Op::append("text", "x")))
        .each_pair(ELECTION_SAFETY, |one, other| properties::election_safety(one, other))
        .each_pair(LEADER_COMPLETENESS, |one, other| properties::leader_completeness(one, other))
        .each_pair(STATE_MACHINE_SAFETY, |one, other| properties::state_machine_safety(one, other))
        .covers(["commits"])
}

/// Makes every second call a read, and requires linearizable histories.
fn with_reads(scenario: Scenario<Server>) -> Scenario<Server> {
    scenario.clients(2).linearizable(Kv).workload(|client| {
        let writes = (client.id + client.number).is_multiple_of(2);
        let op = if writes { kv::Op::append("text", "x") } else { kv::Op::get("text") };
        (client.node(), op)
    })
}
