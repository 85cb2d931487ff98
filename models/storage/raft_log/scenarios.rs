//! The worlds and variants of Raft's log on files.
//!
//! A corrupted entry shows only when a server reads its log at a restart, so a world needs a crash
//! as well as the budget `corruptions`. Several small worlds divide the cases among them, because
//! one with all faults together would be too large to exhaust.

use seedbed::files::{CORRUPTIONS, FULL_DISKS};
use seedbed::prelude::*;
use seedbed::scenario::{Client, Links};

use super::properties::{AVAILABLE, BACKED, KEEPS_COMMITTED, SILENT, STABLE};
use super::properties::{is_available, is_backed, is_silent, is_stable, keeps_committed};
use super::store::Command;
use super::{
    Bug, DROPS_UNIDENTIFIED, EXITS, FOLLOWER_REPAIRS, LEADER_CONTINUES, LEADER_DISCARDS,
    LEADER_REPAIRS, STOPS, Server, TermBug,
};
use crate::parts::worlds;

/// A call goes to any server. Servers that no call has gone to are alike, so one stands for all.
fn next_call(client: &Client<'_, Server>) -> (NodeId, Command) {
    let servers = client.params.nodes.min(client.unique());
    (NodeId(client.choose(servers) as u8), client.unique())
}

fn base() -> Scenario<Server> {
    Scenario::<Server>::new()
        .named("raft-log/ctrl")
        .deployable_on_files()
        .nodes_min(2)
        .small(|world| world.nodes(3).clients(1).calls(2).crashes(1))
        .fault_budget(CORRUPTIONS, 1)
        .configure(|config, world| config.timeout = 4 * worlds::timeout(world))
        .monitor(KEEPS_COMMITTED, Default::default(), keeps_committed)
        .monitor_nodes(BACKED, (), |(), event, node| is_backed(event, node))
        .monitor_nodes(SILENT, Default::default(), is_silent)
}

fn any_candidate() -> Vec<Scenario<Server>> {
    let ctrl = base()
        .about("A server keeps the term of a corrupted entry, and repairs it from other servers.")
        .large(|world| world.calls(8).losses(8).duplicates(2).partitions(2))
        .large(|world| world.crashes(6).torn(2).power_losses(2))
        .workload(next_call)
        .covers([FOLLOWER_REPAIRS.name]);
    vec![
        ctrl.clone()
            .large_fault_budget(CORRUPTIONS, 3)
            .fault_budget(FULL_DISKS, 0)
            .large_fault_budget(FULL_DISKS, 3),
        ctrl.breaks(Bug::Truncate, KEEPS_COMMITTED)
            .about("A server truncates a corrupted entry, and forms a majority with a lagging one.")
            .shows_bug(
                "Truncate https://www.usenix.org/conference/fast18/presentation/alagappan",
                "ZooKeeper and LogCabin take a corrupted entry for a torn one, and lose it.",
            ),
        ctrl.breaks(Bug::DeleteRebuild, KEEPS_COMMITTED)
            .about("A server deletes its corrupted files, and forgets its term, vote and entries.")
            .shows_bug(
                "DeleteRebuild https://www.usenix.org/conference/fast18/presentation/alagappan",
                "A server whose data was deleted votes as if it had acknowledged nothing.",
            ),
        ctrl.breaks(Bug::DiscardsEarly, KEEPS_COMMITTED)
            .about("A leader discards a committed entry, because one lagging follower lacks it."),
        ctrl.breaks(Bug::AcksFaulty, BACKED)
            .about("A follower counts towards a majority for an entry that it can't read."),
    ]
}

/// All calls go to the first server, only one server is faulty, and messages take no time. The
/// first server then wins every election, and all others answer while it recovers an entry.
fn one_candidate(name: &str, faulty: NodeId) -> Scenario<Server> {
    base()
        .variant(name)
        .small(|world| worlds::timed(world).torn(1).power_losses(1))
        .large(|world| world.calls(8).crashes(10).torn(8).power_losses(8))
        .schedule(|schedule| schedule.faulty_nodes([faulty]))
        .workload(|client| (NodeId(0), client.unique()))
        .needs("no `losses` or `partitions`, because nothing is retransmitted", |_, it| {
            it.faults.losses + it.faults.partitions == 0
        })
        // A single follower is no majority, so it can't prove that an entry is uncommitted.
        .needs("3 `nodes`, or else FIFO links and no `torn` steps", |_, it| {
            it.nodes >= 3 || it.links == Links::Fifo && it.faults.torn == 0
        })
        .monitor_nodes(AVAILABLE, Default::default(), is_available)
        .monitor(STABLE, false, is_stable)
}

/// The steps in which the first server is elected, and all three store its first entry.
fn first_commit() -> Vec<String> {
    let exchange = |request: &str, response: &str| {
        ["n1", "n2"].map(|follower| {
            [
                format!("{follower} gets {request} from n0"),
                format!("n0 gets {response} from {follower}"),
            ]
        })
    };
    let election = exchange(
        "RequestVote { term: 1, last_log_term: 0, log_length: 0 }",
        "VoteGranted { term: 1 }",
    );
    let replication = exchange(
        "AppendEntries { term: 1, entries: [Entry { term: 1, command: 1 }] }",
        "Appended { term: 1, log_length: 1 }",
    );
    [vec!["p0#0 calls 1 at n0".to_owned()], election.concat(), replication.concat()].concat()
}

fn interrupted_recovery() -> Scenario<Server> {
    one_candidate("interrupted-recovery", NodeId(0))
        .about("A power loss or a full disk during recovery loses no committed entry.")
        .crashes(2)
        .fifo()
        .fault_budget(FULL_DISKS, 1)
        .large_fault_budget(FULL_DISKS, 1)
        .begins_with(first_commit())
        .covers([LEADER_REPAIRS.name, EXITS.name])
}

/// Each read corrupts at most one record, so two in the same file need two restarts.
fn two_corruptions() -> Vec<Scenario<Server>> {
    let twice = one_candidate("two-corruptions", NodeId(0))
        .about("The leader repairs two entries, or stops if its term and vote are corrupted twice.")
        .small(|world| world.nodes(2).calls(3).crashes(2).torn(0).power_losses(0))
        .large(|world| world.nodes(3).calls(10).crashes(30))
        .fifo()
        .fault_budget(CORRUPTIONS, 2)
        .large_fault_budget(CORRUPTIONS, 30)
        .covers([LEADER_CONTINUES.name, STOPS.name, DROPS_UNIDENTIFIED.name]);
    let forgets = twice
        .breaks(TermBug::ForgetsTerm, SILENT)
        .about("A server that can't read its term and vote begins again with the first term.");
    vec![twice, forgets]
}

pub fn scenarios() -> Vec<Scenario<Server>> {
    let leader = one_candidate("faulty-leader", NodeId(0))
        .about("After a torn write or a corruption, the leader recovers its log and commits again.")
        .covers([LEADER_REPAIRS.name, LEADER_DISCARDS.name]);
    let waits = leader
        .breaks(Bug::NeverDiscards, AVAILABLE)
        .about("The leader waits for a copy of a faulty entry that it has never sent.");
    let deposes = leader
        .breaks(TermBug::DeposesItself, STABLE)
        .about("The leader begins a new term for a call, although nothing has failed.");
    let follower = one_candidate("faulty-follower", NodeId(2))
        .about("Commands are committed while a follower loses power and repairs its log.")
        .unaffected(["crash", "torn step", "lost saves"], "the other two servers are a majority")
        .covers([FOLLOWER_REPAIRS.name]);
    let concurrent = base()
        .variant("concurrent")
        .about("Several servers stand for election at once, also in the same term.")
        .small(|world| world.clients(2).calls(1))
        .large(|world| world.nodes(5).clients(3).calls(4).losses(20).crashes(4))
        .workload(|client| (client.next_node(), client.unique()));
    [
        any_candidate(),
        vec![leader, waits, deposes, follower, concurrent, interrupted_recovery()],
        two_corruptions(),
    ]
    .concat()
}
