//! Raft's scenarios, each with the broken variants that it catches.
//!
//! Safety needs no clocks. In those scenarios each election and each operator command is a rare
//! timer, and the budget `rare_timers` bounds the number of terms. Message loss adds no behaviour
//! to such a search, because any message may be delayed forever. A bug that is too deep for a
//! search from the initial state has a [guided](Scenario::begins_with) scenario. Leases and
//! liveness need clocks, so their scenarios have heartbeats, PreVote and CheckQuorum.

mod combined;
mod commands;
mod forwarding;
mod leases;
mod steps;

use models_parts::{recovery, worlds};
use seedbed::judge::object::{Kv, kv};
use seedbed::prelude::*;
use seedbed::scenario::{CALLS_RETURN, Clocks, PartitionKind};

use super::properties::{self, *};
use super::{
    Bug, ChangeMembers, Config, ExtensionBug, Order, Raft, Reads, StartElection, Timing,
    TransferLeadership,
};

use steps::*;

type Variant = Scenario<Raft<Kv>>;

const LINEARIZABLE: &str = "linearizable";

impl Timing {
    /// The timeouts that suit a world; `None` if it is asynchronous. If messages take no time, the
    /// election timeouts are staggered so that the servers time out one after another.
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

/// The number of nodes that the membership changes name, if there are such changes.
fn nodes_of_changes(orders: &[Order]) -> Option<u32> {
    let named = orders.iter().flat_map(|order| match order {
        ChangeMembers(old, new) => [*old, *new].concat(),
        _ => Vec::new(),
    });
    named.max().map(|last| u32::from(last) + 1)
}

/// Three servers, and clients that append to one string. Without membership changes, every node is
/// a member.
fn base(name: &str) -> Variant {
    let base = Variant::with_config(Config { members: 3, ..Config::default() })
        .named(format!("raft/{name}"))
        .clients(1)
        .large(|world| world.clients(3).calls(4).losses(6).crashes(2))
        .configure(|config, world| {
            config.timing = Timing::of(world, config.reads);
            if nodes_of_changes(config.orders).is_none() {
                config.members = world.nodes as u8;
            }
        })
        .needs("at least one member, and a node for each member", |config, world| {
            (1..=world.nodes).contains(&config.members.into())
        })
        .needs("exactly the nodes that its membership changes name", |config, world| {
            nodes_of_changes(config.orders).is_none_or(|nodes| nodes == world.nodes)
        })
        .needs("a node for the target of its leadership transfer", |config, world| {
            let is_missing = |to: u8| u32::from(to) >= world.nodes;
            !config.orders.iter().any(|it| matches!(*it, TransferLeadership(to) if is_missing(to)))
        })
        .workload(|client| (client.node(), kv::Op::append("text", "x")))
        .covers([ELECTED.name])
        .when_deployed(runs_unattended)
        .deployable();
    properties::safe(base)
}

/// Refuses the settings with which real servers would keep deposing or removing each other.
fn runs_unattended(scenario: Variant) -> Variant {
    scenario
        .needs("a `timing`, for its heartbeats", |config, _| config.timing.is_some())
        .needs("no `orders` of a scripted operator", |config, _| config.orders.is_empty())
        .needs("no lease reads, whose timing assumes bounded delays", |config, _| {
            config.reads != Reads::Lease
        })
}

/// An asynchronous scenario with at most `rare` elections and operator commands.
fn raft(name: &str, rare: u32) -> Variant {
    base(name).rare(|_| true).rare_timers(rare).large(|world| world.rare_timers(20)).may_block()
}

/// A world with clocks.
fn timed(name: &str, orders: &'static [Order]) -> Variant {
    let timed = base(name).with(|config| config.orders = orders).fifo().small(worlds::timed);
    timed.large(|world| world.delay(0..=1))
}

/// Clients alternate between appends and reads, and every second client begins with a read.
fn map(scenario: Variant, reads: Reads) -> Variant {
    scenario.with(|config| config.reads = reads).linearizable(Kv).workload(|client| {
        let reads = (client.id + client.number) % 2 == 1;
        (client.node(), if reads { kv::Op::get("text") } else { kv::Op::append("text", "x") })
    })
}

pub fn scenarios() -> Vec<Variant> {
    [
        logs(),
        replication(),
        requests(),
        membership(),
        liveness(),
        combined::scenarios(),
        progress(),
        single(),
        leases::scenarios(),
        commands::scenarios(),
        vec![diverged()],
        forwarding::scenarios(),
    ]
    .concat()
}

fn logs() -> Vec<Variant> {
    let logs = raft("logs", 2)
        .about("Two terms, two requests and a crash: Raft's five safety properties hold.")
        .small(|world| world.clients(2).crashes(1))
        .large(|world| world.duplicates(6).partitions(2).pauses(2).torn(2).power_losses(1))
        .alike(0..)
        .covers([OVERWRITES.name]);
    let votes = raft("votes", 2)
        .about("A server crashes in the middle of a step, and restarts with its vote intact.")
        .small(|world| world.clients(0).crashes(1).torn(1))
        .large(|world| world.crashes(20).torn(10));
    vec![
        logs.clone(),
        logs.breaks(Bug::IgnoresLog, SAME).about("A candidate with a stale log is elected."),
        logs.breaks(Bug::IgnoresTerm, APPEND_ONLY)
            .about("A leader accepts entries from a deposed leader."),
        logs.breaks(Bug::AlwaysCuts, COMPLETE)
            .about("A delayed AppendEntries truncates entries that the leader has counted.")
            .shows_bug(WELL_KNOWN, "A delayed message truncates a log that has no conflict."),
        votes.clone(),
        votes.breaks(Bug::ForgetsVote, ONE_LEADER).about("A server votes twice after a crash."),
        votes.breaks(Bug::SavesLate, ONE_LEADER).about("A vote is sent before it is persisted."),
        votes.breaks(Bug::CountsNoVotes, ONE_LEADER).about("A candidate wins without a majority."),
    ]
}

const WELL_KNOWN: &str = "Well-known mistake";

fn replication() -> Vec<Variant> {
    let terms = raft("three-terms", 3)
        .about("Three successive leaders each find where a follower's log diverges.")
        .clients(0)
        .covers([OVERWRITES.name]);
    let eight = raft("figure-8", 4)
        .about("An old term's entry on a majority commits only with an entry of the new term.")
        .clients(0)
        .with(|config| config.batch = 1)
        .covers([OVERWRITES.name]);
    let snapshots = raft("snapshots", 2)
        .about("Guided: a lagging follower installs a snapshot and keeps the later entries.")
        .clients(2)
        .workload(|client| (NodeId(client.node().0 / 2), kv::Op::append("text", "x")))
        .with(|config| config.snapshot_after = 1)
        .begins_with([election(1, 1, &[2]), vec![calls(0, 1)]].concat())
        .covers([INSTALLS.name]);
    vec![
        terms.clone(),
        terms
            .breaks(Bug::ClaimsAll, COMPLETE)
            .about("A follower acknowledges entries that it lacks, and the leader commits them.")
            .shows_bug(WELL_KNOWN, "A follower acknowledges missing entries."),
        terms.breaks(Bug::NoMatch, MATCHING).about("A follower ignores prevLogTerm."),
        eight.clone(),
        eight
            .breaks(Bug::CountsOldEntries, COMPLETE)
            .about("A leader commits an old term's entry, and a later leader overwrites it.")
            .shows_bug("logcabin/logcabin#44", "Counting replicas commits an old term's entry."),
        snapshots.clone(),
        snapshots
            .breaks(Bug::DropsAll, COMPLETE)
            .about("Installing a snapshot discards later entries that the leader has counted.")
            .shows_bug(WELL_KNOWN, "A snapshot replaces the whole log, including later entries."),
    ]
}

/// The steps in which server 1 is elected, commits its first entry and pauses, in a timed world.
fn paused_leader() -> Vec<String> {
    let committed =
        vec![gets(2, append_no_op(1, 0, 1), 1), gets_in_time(1, append_entries_ok(1, Some(1)), 2)];
    let paused = vec!["server 1 pauses".to_owned(), calls(1, 3)];
    [ticks(3), first_election(1, &[2]), committed, paused].concat()
}

fn requests() -> Vec<Variant> {
    let logged = map(raft("map", 2), Reads::Logged)
        .about("A request that is logged twice takes effect once: the map is linearizable.")
        .calls(2)
        .covers([COMES_AGAIN.name]);
    let index = map(raft("read-index", 2), Reads::Index)
        .about("ReadIndex: the leader commits in its own term, and a majority confirms a read.")
        .clients(2)
        .covers([CONFIRMED.name]);
    let lease = map(timed("lease", &[]), Reads::Lease)
        .about("Guided: after a pause, a leader's stopwatch shows that its lease has expired.")
        .small(|world| world.clients(2).pauses(1).pause(5))
        .large(|world| world.calls(8).losses(0).crashes(0).pauses(6).pause(40).drift(1))
        .workload(|client| match client.id {
            1 => (NodeId(2), kv::Op::append("text", "x")),
            _ => (client.node(), kv::Op::get("text")),
        })
        .nodes_min(3)
        .stopwatches()
        .begins_with(paused_leader())
        .covers([BY_LEASE.name, STEPS_DOWN.name]);
    vec![
        logged.clone(),
        logged.breaks(Bug::AppliesAgain, LINEARIZABLE).about("A retried request is applied twice."),
        index.clone(),
        index
            .breaks(Bug::ReadsEarly, LINEARIZABLE)
            .about("A new leader serves a read before it knows the commit index.")
            .shows_bug("etcd-io/etcd#7331", "A new leader serves a read at a stale index."),
        lease.clone(),
        lease
            .breaks(Bug::TrustsTimer, LINEARIZABLE)
            .about("After a pause, a deposed leader serves a read before its lease timer fires.")
            .shows_bug("tikv/tikv#964", "A leader serves a read under an expired lease."),
    ]
}

fn membership() -> Vec<Variant> {
    let changing = |name, (members, nodes), rare, orders| {
        raft(name, rare)
            .small(|world| world.nodes(nodes).clients(0))
            .with(|config| (config.members, config.orders) = (members, orders))
            .covers([CHANGES.name])
    };
    const FOUR: &[u8] = &[0, 1, 2, 3];
    let rivals = &[ChangeMembers(FOUR, &[0, 1, 2, 3, 4]), ChangeMembers(FOUR, &[1, 2, 3])];
    let one = changing("one-by-one", (4, 5), 5, rivals)
        .about("Guided: one leader is told to add a server, and its successor to remove one.")
        .begins_with(
            [election(1, 1, &[2, 3]), words(&[ORDERED]), election(2, 2, &[3, 4])].concat(),
        );
    let fewer = &[ChangeMembers(&[0, 1, 2], &[0, 1]), ChangeMembers(&[0, 1], &[0])];
    let committed = vec![gets(2, append_no_op(1, 0, 0), 1), gets(1, append_entries_ok(1, None), 2)];
    let appended = changing("shrinks", (3, 3), 4, fewer)
        .about("Guided: two servers leave, and a restarted one reads the members from its log.")
        .small(|world| world.clients(1).crashes(1))
        .begins_with([election(1, 1, &[2]), committed, words(&[ORDERED])].concat());
    let joint = changing("joint", (3, 3), 3, &[ChangeMembers(&[0, 1, 2], &[0])]);
    let joint =
        properties::ends_changes(joint).about("Joint consensus removes two servers at once.");
    vec![
        one.clone(),
        one.breaks(Bug::ChangesEarly, COMPLETE)
            .about("Two leaders change the same configuration, and their majorities are disjoint.")
            .shows_bug("atomix/copycat#23", "A new leader reconfigures before it has committed."),
        appended.clone(),
        appended
            .breaks(Bug::ChangesLate, COMPLETE)
            .about("A restarted server uses a configuration that is two changes old.")
            .shows_bug(WELL_KNOWN, "A configuration takes effect only when applied."),
        joint.clone(),
        joint.breaks(Bug::SkipsJoint, COMPLETE).about("The old and new majority are disjoint."),
        joint
            .breaks(Bug::StaysJoint, ENDS)
            .about("After a change of leader, the cluster stays in joint consensus forever.")
            .shows_bug(WELL_KNOWN, "A membership change stalls in the joint configuration."),
    ]
}

fn lasting() -> Variant {
    properties::few_terms(properties::live(map(timed("lasting", &[]), Reads::Index)))
        .about("In a permanent partition, a leader without a quorum is replaced by a stable one.")
        .with(|config| config.snapshot_after = 3)
        .small(|world| worlds::cut(world).lasting(true).clients(0))
        .partition_kinds([PartitionKind::Isolate, PartitionKind::OneWay])
        .large(|world| world.lasting(false).partitions(3))
        .covers([STEPS_DOWN.name])
}

fn stands_again() -> Variant {
    let again = timed("stands-again", &[StartElection])
        .about("A leader that is told to start an election steps down and frees its voters.")
        .large(|world| world.losses(0).crashes(0).delay(0..=0).clients(1))
        .calls_return()
        .covers([STEPS_DOWN.name]);
    properties::few_terms(properties::obeyed(again))
}

fn liveness() -> Vec<Variant> {
    let lasting = lasting();
    let again = stands_again();
    let leaves = timed("leader-leaves", &[ChangeMembers(&[0, 1], &[1])])
        .about("A leader removes itself and crashes; it campaigns until the removal commits.")
        .small(|world| world.nodes(2).crashes(1).losses(1))
        .with(|config| config.members = 2)
        .workload(|_| (NodeId(1), kv::Op::append("text", "x")))
        .calls_return()
        .covers([CHANGES.name]);
    let leaves = properties::few_terms(properties::obeyed(leaves));
    vec![
        lasting.clone(),
        lasting
            .breaks(Bug::NoCheckQuorum, STAYS)
            .about("A leader that can send but not receive prevents every election.")
            .shows_bug(
                "Raft's liveness https://decentralizedthoughts.github.io/\
                 2020-12-12-raft-liveness-full-omission/",
                "With PreVote but without CheckQuorum, no working leader is elected.",
            ),
        properties::live(timed("hand-over", &[TransferLeadership(2)]))
            .about("Leadership is transferred to an up-to-date server, even if a message is lost.")
            .losses(1)
            .covers([HANDS_OVER.name]),
        again.clone(),
        again
            .breaks(Bug::BeatsOn, CALLS_RETURN)
            .about("A former leader keeps sending heartbeats, so its followers refuse to vote.")
            .shows_bug(
                "databendlabs/openraft#1839",
                "A leader is told to start an election, and its own heartbeats block the votes.",
            ),
        again
            .breaks(Bug::NoFarewell, CALLS_RETURN)
            .about("Followers refuse to vote although their leader has stepped down.")
            .shows_bug(
                "cockroachdb/cockroach#142994",
                "A follower takes a former leader's messages for heartbeats, and refuses to vote.",
            ),
        leaves.clone(),
        leaves
            .breaks(Bug::RetiresEarly, CALLS_RETURN)
            .about("The only electable server considers itself removed, and starts no election.")
            .shows_bug(
                "databendlabs/openraft#2091",
                "A server that has removed itself blocks the remaining server.",
            ),
    ]
}

/// The variants that violate the properties of elections and of operator commands.
fn progress() -> Vec<Variant> {
    vec![
        lasting()
            .breaks(ExtensionBug::NoPreVote, FEW_TERMS)
            .may_block()
            .about("Without PreVote, an isolated server increments its term again and again."),
        stands_again()
            .variant("no-successor")
            .with_bug(Bug::BeatsOn)
            .violates(OBEYED)
            .may_block()
            .about("A former leader's heartbeats prevent the election that the operator ordered."),
    ]
}

/// A cluster of one server, whose own disk is the only copy.
fn single() -> Vec<Variant> {
    let single = properties::durable(map(base("single"), Reads::Index))
        .about("A single server answers a call only after the entry is durable.")
        .needs("one node, or a `delay` from which timeouts follow", |_, it| {
            it.nodes == 1 || it.delay.is_some()
        })
        .small(|world| world.nodes(1).calls(2).crashes(1).torn(1).power_losses(1))
        .clocks(Clocks::Perfect)
        .large(|world| world.losses(0).crashes(4).torn(3).power_losses(2));
    vec![
        single.clone(),
        single
            .breaks(recovery::Bug::NoSyncAtBoot, DURABLE)
            .about("A restarted server relies on entries that a power loss can still take back."),
    ]
}

/// Server 1 is cut off with uncommitted entries of term 1. Server 2 wins term 2 and restarts, so
/// the first AppendEntries of the next term follows an entry that conflicts with server 1's log.
fn diverged() -> Variant {
    let guide = [
        ticks(3),
        first_election(1, &[2]),
        words(&["partition: isolate server 1", &calls(0, 1)]),
        words(&[TICK, "server 1's heartbeat timer fires", TICK]),
        vec![times_out(1), times_out(3), gets(2, pre_vote(0, 0), 3)],
        ticks(2),
        vec![times_out(2), gets(3, pre_vote(1, 0), 2), gets(2, pre_vote_granted(1), 3)],
        vec![gets(3, request_vote(2, 0), 2), gets(2, vote_granted(2), 3)],
        words(&["server 2 crashes", "server 2 restarts"]),
    ];
    map(timed("diverged", &[]), Reads::Index)
        .about("Guided: a leader backs up past a follower's conflicting entries, and repairs them.")
        .small(|world| worlds::cut(world).calls(2).crashes(1))
        .partition_kinds([PartitionKind::Isolate])
        .large(|world| world.clients(2).losses(0).partitions(3))
        .nodes_min(3)
        .begins_with(guide.concat())
        .covers([OVERWRITES.name])
}
