//! The worlds of Raft, and the mistake that each of them shows.
//!
//! Safety needs no clocks. Then each election and each order is a rare timer, and their budget
//! bounds the terms. A lost message adds nothing to a search, because any message may be late for
//! ever. What lies too deep for a search from the start is [guided](Scenario::begins_with). Leases
//! and liveness need clocks, and so have heartbeats, pre-vote and the check of the quorum.

use seedbed::judge::object::{Kv, kv};
use seedbed::prelude::*;
use seedbed::scenario::{CALLS_RETURN, Clocks, PartitionKind};

use crate::parts::worlds;

use super::properties::{self, *};
use super::{Bug, Config, Order, Raft, Reads, Timing};

type Variant = Scenario<Raft<Kv>>;

const LINEARIZABLE: &str = "linearizable";

impl Timing {
    /// For a world with clocks. Where messages take no time, the servers stand one after the other.
    pub fn of(world: &Params, reads: Reads) -> Option<Timing> {
        let (heartbeat, longest) = (worlds::timeout(world), world.longest_delay());
        let (lease, late) = (2 * heartbeat + world.drift, world.faults.pauses * world.pause);
        let shortest = heartbeat + lease + 3 * world.drift;
        (world.clocks != Clocks::Asynchronous).then_some(Timing {
            heartbeat,
            beats: if reads == Reads::Lease { (late + 2 * longest) / heartbeat + 1 } else { 1 },
            lease,
            patience: (shortest, shortest + 4 * longest),
            stagger: u32::from(longest == 0),
        })
    }
}

/// Three servers, to whose text clients append.
fn base(name: &str) -> Variant {
    let base = Variant::with_config(Config { members: 3, ..Config::default() })
        .named(format!("raft/{name}"))
        .clients(1)
        .large(|world| world.clients(3).calls(4).losses(6).crashes(2))
        .configure(|config, world| config.timing = Timing::of(world, config.reads))
        .needs("members, and a node for each", |config, world| {
            (1..=world.nodes).contains(&config.members.into())
        })
        .workload(|client| (client.node(), kv::Op::append("text", "x")))
        .covers([ELECTED.name])
        .deployable();
    properties::safe(base)
}

/// A world without clocks, with so many elections and orders.
fn raft(name: &str, rare: u32) -> Variant {
    base(name).rare(|_| true).rare_timers(rare).large(|world| world.rare_timers(20)).may_block()
}

/// A world with clocks.
fn timed(name: &str, orders: &'static [Order]) -> Variant {
    let timed = base(name).with(|config| config.orders = orders).fifo().small(worlds::timed);
    timed.large(|world| world.delay(0..=1))
}

/// Clients append and read in turn, and every second one begins with a read.
fn map(scenario: Variant, reads: Reads) -> Variant {
    scenario.with(|config| config.reads = reads).linearizable(Kv).workload(|client| {
        let reads = (client.id + client.number) % 2 == 1;
        (client.node(), if reads { kv::Op::get("text") } else { kv::Op::append("text", "x") })
    })
}

/// The steps by which a server with an empty log comes to lead a term, with these voters.
fn election(term: u32, leader: u8, voters: &[u8]) -> Vec<String> {
    let mut steps = vec![format!("n{leader}'s timer Silence fires")];
    for voter in voters {
        let stand = "Stand(End { term: 0, length: 0 }, false)";
        steps.push(format!("n{voter} gets ({term}, {stand}) from n{leader}"));
        steps.push(format!("n{leader} gets ({term}, Vote) from n{voter}"));
    }
    steps
}

pub fn scenarios() -> Vec<Variant> {
    [logs(), replication(), requests(), members(), liveness()].concat()
}

fn logs() -> Vec<Variant> {
    let logs = raft("logs", 2)
        .about("Two terms, two requests and a crash: the five properties of the paper hold.")
        .small(|world| world.clients(2).crashes(1))
        .large(|world| world.duplicates(6).partitions(2).pauses(2).torn(2).lost_saves(1))
        .alike(0..)
        .covers([OVERWRITES.name]);
    let votes = raft("votes", 2)
        .about("A server crashes within a step, and comes back with its vote.")
        .small(|world| world.clients(0).crashes(1).torn(1))
        .large(|world| world.crashes(20).torn(10));
    vec![
        logs.clone(),
        logs.breaks(Bug::IgnoresLog, SAME).about("A server with an old log is elected."),
        logs.breaks(Bug::IgnoresTerm, APPEND_ONLY).about("A leader obeys a deposed one."),
        logs.breaks(Bug::AlwaysCuts, COMPLETE)
            .about("An old message takes away entries that the leader has counted.")
            .shows_bug(PAPER, "A log is cut after an old message, although nothing conflicts."),
        votes.clone(),
        votes.breaks(Bug::ForgetsVote, ONE_LEADER).about("After a crash, a server votes again."),
        votes.breaks(Bug::SavesLate, ONE_LEADER).about("A vote is sent before it is saved."),
        votes.breaks(Bug::CountsNoVotes, ONE_LEADER).about("A server leads by its own vote."),
    ]
}

const PAPER: &str = "Raft, 2014 https://raft.github.io/raft.pdf";

fn replication() -> Vec<Variant> {
    let terms = raft("three-terms", 3)
        .about("Three leaders follow each other, and each finds where a log differs from its own.")
        .clients(0)
        .covers([OVERWRITES.name]);
    let eight = raft("figure-8", 4)
        .about("An old entry is at a majority, and is committed only with one of the new term.")
        .clients(0)
        .with(|config| config.batch = 1)
        .covers([OVERWRITES.name]);
    let snapshots = raft("snapshots", 2)
        .about("Guided: a server that lags gets a snapshot, and keeps the entries after it.")
        .clients(2)
        .workload(|client| (NodeId(client.node().0 / 2), kv::Op::append("text", "x")))
        .with(|config| config.snapshot_after = 1)
        .begins_with([election(1, 0, &[1]), words(&[CALLED])].concat())
        .covers([INSTALLS.name]);
    vec![
        terms.clone(),
        terms
            .breaks(Bug::ClaimsAll, COMPLETE)
            .about("The leader counts a copy that does not exist.")
            .shows_bug("redpanda-data/redpanda#3003", "A server reports entries that it lacks."),
        terms.breaks(Bug::NoMatch, MATCHING).about("An entry follows another than at the leader."),
        eight.clone(),
        eight
            .breaks(Bug::CountsOldEntries, COMPLETE)
            .about("A committed entry is overwritten by a leader that never had it.")
            .shows_bug("logcabin/logcabin#44", "An entry of an old term is committed by counting."),
        snapshots.clone(),
        snapshots
            .breaks(Bug::DropsAll, COMPLETE)
            .about("A snapshot takes away newer entries that the leader has counted.")
            .shows_bug(PAPER, "A snapshot replaces the whole log, with what is newer."),
    ]
}

/// Where time is bounded, node 0 comes to lead, commits its first entry, and pauses.
const PAUSED: [&str; 12] = [
    "tick 1",
    "tick 1",
    "tick 1",
    "n0's timer Silence fires",
    "n1 gets (0, Poll(End { term: 0, length: 0 })) from n0",
    "n0 gets (0, Favour) from n1",
    "n1 gets (1, Stand(End { term: 0, length: 0 }, false)) from n0",
    "n0 gets (1, Vote) from n1",
    "n1 gets (1, Append(End { term: 0, length: 0 }, [(1, Open)], 0, 1)) from n0",
    "n0 gets (1, Has(1, Some(1))) from n1, choosing 0",
    "n0 pauses",
    r#"p1#0 calls Op { key: "text", act: Append("x") } at n2"#,
];

fn requests() -> Vec<Variant> {
    let logged = map(raft("map", 2), Reads::Logged)
        .about("A request is in the log twice, and takes effect once: a linearizable map.")
        .calls(2)
        .covers([COMES_AGAIN.name]);
    let index = map(raft("read-index", 2), Reads::Index)
        .about("A majority confirms a read, and the leader has committed in its own term.")
        .clients(2)
        .covers([CONFIRMED.name]);
    let lease = map(timed("lease", &[]), Reads::Lease)
        .about("Guided: a leader pauses, and its stopwatch shows that its lease is over.")
        .small(|world| world.clients(2).pauses(1).pause(5))
        .large(|world| world.calls(8).losses(0).crashes(0).pauses(6).pause(40).drift(1))
        .workload(|client| match client.id {
            1 => (NodeId(2), kv::Op::append("text", "x")),
            _ => (client.node(), kv::Op::get("text")),
        })
        .nodes_min(3)
        .stopwatches()
        .begins_with(PAUSED)
        .covers([BY_LEASE.name, STEPS_DOWN.name]);
    vec![
        logged.clone(),
        logged.breaks(Bug::AppliesAgain, LINEARIZABLE).about("A request takes effect twice."),
        index.clone(),
        index
            .breaks(Bug::ReadsEarly, LINEARIZABLE)
            .about("A new leader reads before it knows what is committed.")
            .shows_bug("etcd-io/etcd#7331", "A new leader answers a read with an old index."),
        lease.clone(),
        lease
            .breaks(Bug::TrustsTimer, LINEARIZABLE)
            .about("After a pause, a deposed leader reads before its timer fires.")
            .shows_bug("tikv/tikv#964", "A leader reads by a lease that is over."),
    ]
}

const CALLED: &str = r#"p0#0 calls Op { key: "text", act: Append("x") } at n0"#;
const ORDERED: &str = "n0's timer Order(0) fires";
const COMMITTED: [&str; 2] = [
    "n1 gets (1, Append(End { term: 0, length: 0 }, [(1, Open)], 0, 0)) from n0",
    "n0 gets (1, Has(1, None)) from n1",
];

fn words(steps: &[&str]) -> Vec<String> {
    steps.iter().map(ToString::to_string).collect()
}

fn members() -> Vec<Variant> {
    let changing = |name, (members, nodes), rare, orders| {
        raft(name, rare)
            .small(|world| world.nodes(nodes).clients(0))
            .with(|config| (config.members, config.orders) = (members, orders))
            .covers([CHANGES.name])
    };
    const FOUR: &[u8] = &[0, 1, 2, 3];
    let rivals = &[Order::Change(FOUR, &[0, 1, 2, 3, 4]), Order::Change(FOUR, &[1, 2, 3])];
    let one = changing("one-by-one", (4, 5), 5, rivals)
        .about("Guided: a leader is told to add a server, and the next to remove one.")
        .begins_with(
            [election(1, 0, &[1, 2]), words(&[ORDERED]), election(2, 1, &[2, 3])].concat(),
        );
    let fewer = &[Order::Change(&[0, 1, 2], &[0, 1]), Order::Change(&[0, 1], &[0])];
    let appended = changing("shrinks", (3, 3), 4, fewer)
        .about("Guided: two servers leave, and one restarts: its log tells it the members.")
        .small(|world| world.clients(1).crashes(1))
        .begins_with([election(1, 0, &[1]), words(&COMMITTED), words(&[ORDERED])].concat());
    let joint = changing("joint", (3, 3), 3, &[Order::Change(&[0, 1, 2], &[0])]);
    let joint = properties::ends_changes(joint).about("Two servers leave at once, jointly.");
    vec![
        one.clone(),
        one.breaks(Bug::ChangesEarly, COMPLETE)
            .about("Two leaders change the same members, and their majorities don't meet.")
            .shows_bug("baidu/braft#182", "A new leader changes the members before any commit."),
        appended.clone(),
        appended
            .breaks(Bug::ChangesLate, COMPLETE)
            .about("After a restart, a server goes by members that are two changes old.")
            .shows_bug("etcd-io/etcd#7625", "Members count from when their entry is applied."),
        joint.clone(),
        joint.breaks(Bug::SkipsJoint, COMPLETE).about("The old and the new majority don't meet."),
        joint
            .breaks(Bug::StaysJoint, ENDS)
            .about("The leader changes, and the members stay joint for ever.")
            .shows_bug(
                "openraft https://docs.rs/openraft/latest/openraft/docs/cluster_control/\
                 dynamic_membership/",
                "A change of members stops at the joint ones.",
            ),
    ]
}

fn liveness() -> Vec<Variant> {
    let lasting = properties::live(map(timed("lasting", &[]), Reads::Index))
        .about("A partition lasts: a leader that hears no majority steps down, and another stays.")
        .with(|config| config.snapshot_after = 3)
        .small(|world| worlds::cut(world).lasting(true).clients(0))
        .partition_kinds([PartitionKind::Isolate, PartitionKind::OneWay])
        .large(|world| world.lasting(false).partitions(3))
        .covers([STEPS_DOWN.name]);
    let again = timed("stands-again", &[Order::Stand])
        .about("A leader is told to stand for election: it steps down, and says so.")
        .large(|world| world.losses(0).crashes(0).delay(0..=0).clients(1))
        .calls_return()
        .covers([STEPS_DOWN.name]);
    let leaves = timed("leader-leaves", &[Order::Change(&[0, 1], &[1])])
        .about("A leader removes itself and crashes: it stands again until that is committed.")
        .small(|world| world.nodes(2).crashes(1).losses(1))
        .with(|config| config.members = 2)
        .workload(|_| (NodeId(1), kv::Op::append("text", "x")))
        .calls_return()
        .covers([CHANGES.name]);
    vec![
        lasting.clone(),
        lasting
            .breaks(Bug::NoCheckQuorum, STAYS)
            .about("A leader that can send and not hear keeps all others loyal.")
            .shows_bug(
                "Raft's liveness https://decentralizedthoughts.github.io/\
                 2020-12-12-raft-liveness-full-omission/",
                "With pre-vote and no check of the quorum, nobody leads.",
            ),
        properties::live(timed("hand-over", &[Order::HandOver(2)]))
            .about("A leader hands over to a server that has its log, even if a message is lost.")
            .losses(1)
            .covers([HANDS_OVER.name]),
        again.clone(),
        again
            .breaks(Bug::BeatsOn, CALLS_RETURN)
            .about("The heartbeats of a candidate keep its voters from voting.")
            .shows_bug(
                "databendlabs/openraft#1839",
                "A leader is told to stand for election, and its heartbeats hinder it.",
            ),
        again
            .breaks(Bug::NoFarewell, CALLS_RETURN)
            .about("The followers stay loyal to a leader that has stepped down.")
            .shows_bug(
                "cockroachdb/cockroach#142994",
                "Nobody votes, because a deposed leader was heard.",
            ),
        leaves.clone(),
        leaves
            .breaks(Bug::RetiresEarly, CALLS_RETURN)
            .about("The only server that could be elected believes that it is no member.")
            .shows_bug(
                "databendlabs/openraft#2091",
                "A server that removed itself blocks the other.",
            ),
    ]
}
