//! Scenarios for the rules on which a lease depends.
//!
//! A lease is safe only while the servers that have acknowledged it grant no vote. They must keep
//! that promise after a restart (`two-members`), and when they learn of a later term
//! (`later-term`). The leader may count only acknowledgements that arrive in time (`late-ack`).

use models_parts::worlds;
use seedbed::judge::object::{Kv, kv};
use seedbed::prelude::*;
use seedbed::scenario::{Client, InFlight, Links, PartitionKind};

use crate::raft::properties::{self, *};
use crate::raft::{ExtensionBug, Raft, Reads};

use super::steps::*;
use super::{LINEARIZABLE, Variant, map, timed};

pub(super) fn scenarios() -> Vec<Variant> {
    let (two_members, late_ack) = (two_members(), late_ack());
    vec![
        two_members.clone(),
        two_members
            .breaks(ExtensionBug::VotesAfterRestart, BACKED)
            .about("A restarted follower is willing to vote while its leader's lease is valid."),
        late_ack.clone(),
        late_ack.breaks(ExtensionBug::CountsLateAck, LINEARIZABLE).about(
            "Guided: after a pause, an old acknowledgement renews a deposed leader's lease.",
        ),
        later_term(),
    ]
}

/// Clients alternate between appends at node 1 and reads at node 2.
fn append_and_read(client: &Client<'_, Raft<Kv>>) -> (NodeId, kv::Op) {
    match (client.id + client.number) % 2 {
        0 => (NodeId(1), kv::Op::append("text", "x")),
        _ => (NodeId(2), kv::Op::get("text")),
    }
}

/// With two members, a lease needs the acknowledgements of both the leader and its follower.
fn two_members() -> Variant {
    let two_members = map(timed("two-members", &[]), Reads::Lease);
    properties::few_terms(properties::backed_leases(two_members))
        .about("The only follower restarts, and still grants no vote during its leader's lease.")
        .small(|world| world.nodes(2).clients(0).crashes(1))
        .large(|world| world.clients(2).calls(3).crashes(3))
        .stopwatches()
}

/// Server 3 is elected and pauses before its first heartbeat is acknowledged. It is cut off from
/// server 1, so server 2 can replace it as soon as the election timeout of server 2 expires.
fn late_ack() -> Variant {
    let guide = [
        words(&["partition: bridge at n1"]),
        // The restarts let server 3 time out first, although its election timeout is the longest.
        ticks(3),
        words(&["server 1 crashes", "server 1 restarts", "server 2 crashes", "server 2 restarts"]),
        ticks(2),
        first_election(3, &[2]),
        words(&["server 3 pauses", &calls(0, 2)]),
    ];
    map(timed("late-ack", &[]), Reads::Lease)
        .about("Guided: an acknowledgement that has waited during a pause extends no lease.")
        .small(|world| worlds::cut(world).lasting(true).calls(2).crashes(2).pauses(1).pause(4))
        .partition_kinds([PartitionKind::Bridge])
        .large(|world| world.lasting(false).clients(2).losses(0).partitions(3).pauses(3).pause(20))
        // A server that is cut off from the leader forever answers no call.
        .adapt(|scenario| if scenario.params.lasting { scenario.may_block() } else { scenario })
        .workload(append_and_read)
        .nodes_min(3)
        .stopwatches()
        .begins_with(guide.concat())
        .covers([BY_LEASE.name, STEPS_DOWN.name])
}

/// The steps in which a follower acknowledges the first entry of a term.
fn acknowledges(follower: u8, term: u32, leader: u8) -> [String; 2] {
    [
        gets(follower, append_no_op(term, 0, 0), leader),
        gets_in_time(leader, append_entries_ok(term, Some(0)), follower),
    ]
}

/// The steps after which server 3 leads term 2 with a lease that depends on server 1, and server 2
/// is a candidate of term 3. Server 1 is about to learn of that term, because server 2 has rejected
/// one of its heartbeats of term 1.
fn three_terms() -> Vec<String> {
    let mut steps = [ticks(3), first_election(1, &[2, 3])].concat();
    steps.extend([acknowledges(2, 1, 1), acknowledges(3, 1, 1)].concat());
    // A partition holds back all messages of server 1, which steps down.
    steps.extend(words(&[TICK, "partition: isolate server 1", "server 1's heartbeat timer fires"]));
    steps.extend([ticks(1), vec![times_out(1)], ticks(2)].concat());
    steps.extend([times_out(2), gets(3, pre_vote(1, 1), 2)]);
    // Server 3 becomes a candidate of term 2, and the vote of server 2 is lost.
    steps.extend(ticks(1));
    steps.extend([times_out(1), times_out(3)]);
    steps.extend([gets(2, pre_vote(1, 1), 3), gets(3, pre_vote_granted(1), 2)]);
    steps.push(gets(2, request_vote(2, 1), 3));
    steps.push("lost: VoteGranted { term: 2 } from server 2 to server 3".to_owned());
    // Server 2 becomes a candidate of term 3, but the vote of server 1 first decides term 2.
    steps.extend([ticks(3), vec![times_out(1)], ticks(1)].concat());
    steps.extend([times_out(2), gets(3, pre_vote(2, 1), 2), gets(2, pre_vote_granted(2), 3)]);
    steps.push("the partition heals".to_owned());
    steps.extend([gets(1, request_vote(2, 1), 3), gets(3, vote_granted(2), 1)]);
    steps.extend(acknowledges(1, 2, 3));
    // The remaining requests for votes are ignored.
    steps.extend([gets(1, pre_vote(1, 1), 2), gets(1, pre_vote(1, 1), 3)]);
    steps.push(gets(1, pre_vote(2, 1), 2));
    steps.extend([gets(1, request_vote(3, 1), 2), gets(3, request_vote(3, 1), 2)]);
    for server in [2, 3] {
        steps.extend(vec![gets(server, pre_vote(1, 1), 1); 3]);
        steps.push(gets(server, append_nothing(0), 1));
    }
    steps.push(calls(0, 2));
    steps
}

/// The client calls server 2, which can't follow the leader until that leader learns of term 3.
fn later_term() -> Variant {
    properties::backed_leases(map(timed("later-term", &[]), Reads::Lease))
        .about("Guided: a follower learns of a later term, and still grants no vote in a lease.")
        .links(Links::Unordered)
        .small(|world| world.calls(2).partitions(1).in_flight(InFlight::Held).losses(1))
        .partition_kinds([PartitionKind::Isolate])
        .large(|world| world.in_flight(InFlight::Dropped).partitions(3).clients(2))
        .workload(append_and_read)
        .nodes_min(3)
        .stopwatches()
        .begins_with(three_terms())
        .covers([STEPS_DOWN.name])
}
