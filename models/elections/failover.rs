//! Failover: a standby takes over from a silent leader if a majority, including witnesses, agrees.
//!
//! Mirrored databases fail over in this way; see <cite>Microsoft, Database Mirroring Witness (SQL
//! Server)</cite>,
//! <https://learn.microsoft.com/sql/database-engine/database-mirroring/database-mirroring-witness>.
//! Node 0 is the initial leader and sends heartbeats, node 2 is the standby, and all other nodes
//! are witnesses. Timers are exact and delays are bounded, so a silent leader is never merely slow:
//! a link is cut, or a node is paused. The leader steps down when it no longer hears from a
//! majority, which happens before the standby can collect one.
//!
//! Guarantees: there is at most one leader under any partition (`majority`, `four`, `five`). If
//! nodes pause, there may briefly be two leaders, but no node follows the old leader after it has
//! voted for the new one (`fenced`). A running leader remains leader while it sends data between
//! its heartbeats (`data`), unless the bandwidth is so low that heartbeats queue behind the data
//! (`narrow`). Once the faults have ended, some node leads (`all-faults`).
//!
//! Tolerates: reordering, delays, loss, partitions, cancels. Pauses leave only the weaker guarantee
//! of `fenced`. Nodes persist nothing, so a leader that restarted would lead again.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use models_parts::{settings, switches};
use seedbed::prelude::*;
use seedbed::scenario::Assumption::{NoLoss, NoPartition};
use seedbed::world::{Clocks, InFlight, PartitionKind};
use seedbed::{Shown, holds, show};

use crate::parts::is_majority;

/// The leader at the start.
const LEADER: NodeId = NodeId(0);
/// The node that takes over.
const STANDBY: NodeId = NodeId(2);

const FOLLOWS: Marker<NodeId> = Marker::new("follows");
const TAKES_OVER: Marker<NodeId> = Marker::new("takes over");
const STEPS_DOWN: Marker<NodeId> = Marker::new("steps down");

/// The bugs that a variant can inject. One kind of partition exposes each. Alquraan, Takruri,
/// Alfatafta and Al-Kiswany found such bugs in deployed systems: *An Analysis of
/// Network-Partitioning Failures in Cloud Systems* (OSDI 2018),
/// <https://www.usenix.org/conference/osdi18/presentation/alquraan>.
#[derive(Debug, PartialEq)]
pub enum Bug {
    /// Half of the nodes, rounded down, count as a quorum.
    Half,
    /// Witnesses send their own heartbeats instead of acknowledging the leader's, so the leader
    /// does not notice a one-way partition.
    OwnHeartbeats,
    /// A witness votes for the standby even if it still hears from the leader.
    VotesAnyway,
}

/// The bugs that prevent a takeover.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum TakeoverBug {
    /// The standby gives up if its first request gets too few votes.
    AsksOnce,
}

settings! {
    #[derive(Clone, Default)]
    pub struct Config {
        /// The heartbeat interval.
        pub heartbeat: u32,
        /// How long the leader counts a node towards its quorum after hearing from it.
        pub lease: u32,
        /// How long the leader must be silent before the standby asks for votes.
        pub silence: u32,
        /// Whether a witness that has voted for the standby ignores the old leader. Only nodes that
        /// pause make this necessary.
        pub fenced: bool,
        /// The number of data messages that the leader sends to each node for each call.
        pub data: u32,
    }
    switches {
        half = true => Half, own_heartbeats = true => OwnHeartbeats,
        votes_anyway = true => VotesAnyway
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Msg {
    Heartbeat,
    /// A heartbeat acknowledgement. With [`Bug::OwnHeartbeats`] it shows only that the sender is
    /// up.
    Alive,
    RequestVote,
    Vote,
    Data,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Timer {
    Heartbeat,
    /// Nothing has arrived from this node for too long.
    Silent(NodeId),
    Return(CallId),
}

/// The operation that returns, after a delay, whether a node hears from the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct HearsLeader;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Failover {
    leads: bool,
    /// The nodes that this node hears from. The leader tracks all others, and they track the
    /// leader.
    hears: BTreeSet<NodeId>,
    /// The standby's votes.
    votes: BTreeSet<NodeId>,
    /// Whether this node has ever voted for the standby.
    voted: bool,
}

impl Protocol for Failover {
    types!(Config = Config, Msg = Msg, Timer = Timer, Op = HearsLeader, Ret = bool);
    switches!(Self::Config);

    fn boot(ctx: &mut Context<Self>) -> Self {
        let leads = ctx.me == LEADER;
        let hears: BTreeSet<NodeId> =
            ctx.others().filter(|other| leads || *other == LEADER).collect();
        for peer in &hears {
            let patience = if leads { ctx.config.lease } else { ctx.config.silence };
            ctx.arm(Timer::Silent(*peer), patience);
        }
        if leads || ctx.has(Bug::OwnHeartbeats) {
            ctx.arm(Timer::Heartbeat, ctx.config.heartbeat);
        }
        Failover { leads, hears, votes: BTreeSet::new(), voted: false }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Fired(Timer::Heartbeat) => {
                ctx.arm(Timer::Heartbeat, ctx.config.heartbeat);
                if ctx.me == LEADER {
                    ctx.broadcast(ctx.others(), Msg::Heartbeat);
                } else {
                    ctx.send(LEADER, Msg::Alive);
                }
            }
            Recv(_, Msg::Heartbeat) if self.leads || ctx.config.fenced && self.voted => {}
            Recv(leader, Msg::Heartbeat) => {
                ctx.mark(FOLLOWS, leader);
                self.hears.insert(leader);
                self.votes.clear();
                ctx.arm(Timer::Silent(leader), ctx.config.silence);
                if !ctx.has(Bug::OwnHeartbeats) {
                    ctx.send(leader, Msg::Alive);
                }
            }
            Recv(from, Msg::Alive) if self.leads => {
                self.hears.insert(from);
                ctx.arm(Timer::Silent(from), ctx.config.lease);
            }
            Fired(Timer::Silent(peer)) if ctx.me == LEADER => {
                self.hears.remove(&peer);
                if !is_enough(&self.hears, ctx) {
                    self.step_down(ctx);
                }
            }
            Fired(Timer::Silent(leader)) => {
                let asked = !self.hears.remove(&leader);
                if ctx.me == STANDBY {
                    self.stand(asked, ctx);
                }
            }
            Recv(from, Msg::RequestVote) if self.hears.is_empty() || ctx.has(Bug::VotesAnyway) => {
                self.voted = true;
                ctx.send(from, Msg::Vote);
            }
            Recv(from, Msg::Vote) if !self.leads && self.hears.is_empty() => {
                self.votes.insert(from);
            }
            Call(call, HearsLeader) => {
                ctx.arm(Timer::Return(call), 5);
                for _ in 0..if ctx.me == LEADER { ctx.config.data } else { 0 } {
                    ctx.broadcast(ctx.others(), Msg::Data);
                }
            }
            Fired(Timer::Return(call)) => ctx.reply(call, self.hears.contains(&LEADER)),
            Cancel(call) => ctx.disarm(Timer::Return(call)),
            _ => {}
        }
    }

    fn node_role(node: NodeId, _: &Config) -> Option<&'static str> {
        Some(match node {
            LEADER => "primary",
            STANDBY => "standby",
            _ => "witness",
        })
    }

    fn show_timer(timer: &Timer) -> Shown {
        match timer {
            Timer::Heartbeat => show!("heartbeat timer"),
            Timer::Silent(peer) => show!("silence timeout" { peer }),
            Timer::Return(call) => show!("reply timer" { call }),
        }
    }

    fn show_state(state: &Self) -> Shown {
        show!(Server {
            is_leader: state.leads,
            hears_from: state.hears,
            votes: state.votes,
            has_voted: state.voted,
        })
    }
}

/// Whether a node forms a quorum together with these other nodes.
fn is_enough(others: &BTreeSet<NodeId>, ctx: &Context<Failover>) -> bool {
    let half = ctx.nodes().len() / 2;
    1 + others.len() >= if ctx.has(Bug::Half) { half } else { half + 1 }
}

impl Failover {
    fn step_down(&mut self, ctx: &mut Context<Self>) {
        self.leads = false;
        ctx.mark(STEPS_DOWN, ctx.me);
        ctx.disarm(Timer::Heartbeat);
        for peer in std::mem::take(&mut self.hears) {
            ctx.disarm(Timer::Silent(peer));
        }
    }

    /// Takes over with enough votes, and else asks for them. Votes count only if the leader is
    /// still silent two heartbeats later: its link may have been cut only for a moment.
    fn stand(&mut self, asked: bool, ctx: &mut Context<Self>) {
        let votes = std::mem::take(&mut self.votes);
        if asked && is_enough(&votes, ctx) {
            self.leads = true;
            ctx.mark(TAKES_OVER, ctx.me);
        } else if !(asked && ctx.has(TakeoverBug::AsksOnce)) {
            ctx.broadcast(ctx.others().filter(|other| *other != LEADER), Msg::RequestVote);
            ctx.arm(Timer::Silent(LEADER), 2 * ctx.config.heartbeat);
        }
    }
}

const ONE_LEADER: &str = "one leader";
const DEPOSED: &str = "nobody follows a deposed leader";
const STAYS: &str = "a leader stays in office";
const SUCCEEDS: &str = "a node leads in the end";

/// The scenarios: three, four and five nodes under every kind of partition, three nodes with
/// pauses, and three nodes with data traffic.
pub fn scenarios() -> Vec<Scenario<Failover>> {
    let any_partition = any_partition();
    let majority = any_partition.clone().each_pair(ONE_LEADER, |one, other| {
        holds!(
            !(one.leads && other.leads),
            "{} and {} both lead; the first hears from {:?}",
            one.id,
            other.id,
            one.hears
        )
    });
    let four = majority.variant("four").nodes(4).large(|world| world.nodes(4));
    let five = majority.variant("five").nodes(5).large(|world| world.nodes(5));
    let fenced = fenced(&any_partition);
    let data = data(&any_partition);
    let all_faults = all_faults(&majority);
    vec![
        majority.clone(),
        four.clone().about("Two of four nodes are no quorum: one leader under any partition."),
        five.clone().about("Five nodes have at most one leader, even in a ring partition."),
        four.breaks(Bug::Half, ONE_LEADER)
            .about("Two of four nodes count as a quorum, so an even split has two leaders."),
        majority
            .variant("alone")
            .with_bug(Bug::Half)
            .violates(ONE_LEADER)
            .about("One of three nodes counts as a quorum, so an isolated leader keeps leading.")
            .shows_bug("Well-known mistake", "A minority counts as a quorum: two nodes lead."),
        majority
            .breaks(Bug::OwnHeartbeats, ONE_LEADER)
            .about("In a one-way partition, the leader counts nodes that can't hear it."),
        majority
            .breaks(Bug::VotesAnyway, ONE_LEADER)
            .about("A witness that bridges a partition supports a leader on each side."),
        five.variant("votes-anyway-five")
            .with_bug(Bug::VotesAnyway)
            .violates(ONE_LEADER)
            .about("In a ring partition, two nodes each reach a majority and both lead."),
        fenced.clone(),
        fenced
            .variant("unfenced")
            .with(|config| config.fenced = false)
            .violates(DEPOSED)
            .about("A node follows a leader that paused, although the standby has taken over."),
        data.clone(),
        data.variant("narrow")
            .bandwidth(1)
            .violates(STAYS)
            .without("enough bandwidth")
            .about("Heartbeats queue behind data, and a healthy leader steps down."),
        all_faults.clone(),
        all_faults
            .breaks(TakeoverBug::AsksOnce, SUCCEEDS)
            .about("A partition drops the standby's only request, and no node ever leads again."),
        flapping(&majority),
    ]
}

/// The witness loses the leader first, and two more partitions follow. The witness may then vote
/// and rejoin the leader, so only the standby's own timeout prevents a second leader.
fn flapping(majority: &Scenario<Failover>) -> Scenario<Failover> {
    let round = [
        "tick 1",
        "n0's timer Heartbeat fires",
        "n2 gets Heartbeat from n0",
        "n0 gets Alive from n2",
    ];
    let lease_ends = ["n0's timer Silent(n1) fires"];
    let start = [&["partition: split n1 from the others"][..], &round, &round, &lease_ends, &round];
    majority
        .variant("flapping")
        .about("The witness and the standby lose the leader in turn, and there is one leader.")
        .partition_kinds([PartitionKind::Split])
        .partitions(3)
        .large(|world| world.calls(8).partitions(3))
        .begins_with(start.concat())
}

/// Several partitions and lost messages, after which the leader or the standby must lead.
fn all_faults(majority: &Scenario<Failover>) -> Scenario<Failover> {
    majority
        .variant("all-faults")
        .about("There is at most one leader, and exactly one after the faults have ended.")
        .partitions(2)
        .large(|world| world.nodes(5).calls(8).partitions(4).losses(10).cancels(2))
        .unaffected(["ring"], "the leader keeps its two neighbours, and with them a majority")
        .always(STAYS, keeps_leader)
        .in_the_end(SUCCEEDS, |system| {
            let leads = system.nodes().any(|node| node.leads);
            holds!(leads, "{LEADER} has stepped down, and {STANDBY} has not taken over")
        })
}

/// Whether the first leader still leads, if the only fault so far is a partition that leaves it a
/// majority, or if there has been no fault.
fn keeps_leader(system: &System<'_, Failover>) -> bool {
    let nodes = system.nodes.len() as u8;
    let is_connected =
        |other: &NodeId| !system.blocked(LEADER, *other) && !system.blocked(*other, LEADER);
    let reached = NodeId::all(nodes).filter(is_connected).count();
    let mut left = system.left.clone();
    left.partitions += u32::from(system.partition.is_some());
    let has_had_other_fault = left != system.instance.params.faults;
    let leads = system.state(LEADER).is_some_and(|node| node.leads);
    holds!(
        has_had_other_fault || !is_majority(reached, nodes.into()) || leads,
        "{LEADER} reaches {reached} of {nodes} nodes, including itself, but does not lead"
    )
}

/// Any partition, with the shortest timeouts that the delays allow.
fn any_partition() -> Scenario<Failover> {
    Scenario::<Failover>::new()
        .named("failover/majority")
        .about("A takeover needs a majority that has lost the leader: there is one leader.")
        .nodes_min(3)
        .clocks(Clocks::Perfect)
        .in_flight(InFlight::Dropped)
        .partition_kinds(PartitionKind::ALL)
        .small(|world| world.clients(0).delay(0..=0).partitions(1))
        .large(|world| world.clients(1).calls(20).scale(10).delay(0..=1).partitions(1))
        .configure(|config, world| {
            let delay = world.longest_delay();
            config.heartbeat = 2 * delay + 1;
            config.lease = config.heartbeat + 2 * delay + 1;
            config.silence = config.heartbeat + config.lease + 3 * delay + 1;
        })
        .workload(|_| (NodeId(1), HearsLeader))
        .covers([TAKES_OVER.name, STEPS_DOWN.name])
        .never_deployed("it models only the first failover")
        .deployable()
}

/// The leader may pause for longer than the standby waits.
fn fenced(any_partition: &Scenario<Failover>) -> Scenario<Failover> {
    any_partition
        .variant("fenced")
        .about("A witness that voted for the standby ignores a leader that paused.")
        .with(|config| config.fenced = true)
        .small(|world| world.partitions(0).pause(6).pauses(1))
        .large(|world| world.partitions(0).pause(30).pauses(1))
        .monitor(DEPOSED, false, |deposed, event| match event {
            Event::Marked(_, mark) if mark.name == TAKES_OVER.name => {
                *deposed = true;
                Ok(())
            }
            Event::Marked(node, mark) if *deposed && let Some(leader) = mark.of(FOLLOWS) => {
                Err(format!("{node} follows {leader}, which has been deposed"))
            }
            _ => Ok(()),
        })
        .always(STAYS, keeps_leader)
}

/// No faults, but the leader sends more data messages than the standby's timeout has time units.
fn data(any_partition: &Scenario<Failover>) -> Scenario<Failover> {
    any_partition
        .variant("data")
        .assumes(STAYS, &[NoLoss, NoPartition])
        .about("A healthy leader remains leader, however much data it sends.")
        .small(|world| world.partitions(0).clients(1))
        .large(|world| world.partitions(0))
        .configure(|config, _| config.data = 2 * config.silence)
        .workload(|_| (LEADER, HearsLeader))
        .each_node(STAYS, |node| {
            holds!(node.leads || node.id != LEADER, "{LEADER} has stepped down without any fault")
        })
        .covers([FOLLOWS.name])
}
