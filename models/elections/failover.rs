//! Failover: a standby takes over when the leader falls silent, and witnesses decide whether it
//! may.
//!
//! This is how mirrored databases fail over (<cite>SQL Server's mirroring with a witness</cite>).
//! Node 0 leads from the start and sends heartbeats, and node 2 is its standby. All others are
//! witnesses. Timers are exact and delays bounded, so a silent leader is never just a slow one: a
//! link is cut, or a node pauses. A leader steps down when it hears too few nodes to have a
//! majority with them, and does so before a standby can get one.
//!
//! Guarantees: at most one node leads, whichever links are cut (`majority`, `four`, `five`). If
//! nodes pause, two may lead for a moment, but no node follows the old leader after it has voted
//! for the new one (`fenced`). A leader that is up stays in office, and may send data between its
//! heartbeats (`data`), unless the links are so narrow that heartbeats have to wait behind the data
//! (`narrow`).

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use seedbed::prelude::*;
use seedbed::world::{Clocks, InFlight, PartitionKind};

/// The leader at the start.
const LEADER: NodeId = NodeId(0);
/// The node that takes over.
const STANDBY: NodeId = NodeId(2);

const FOLLOWS: Marker<NodeId> = Marker::new("follows");
const TAKES_OVER: Marker<NodeId> = Marker::new("takes over");
const STEPS_DOWN: Marker<NodeId> = Marker::new("steps down");

/// Wrong ideas of what makes a failover safe. Each decides under one kind of partition, as
/// Alquraan, Takruri, Alfatafta and Al-Kiswany found in deployed systems ("An Analysis of
/// Network-Partitioning Failures in Cloud Systems", OSDI 2018).
#[derive(Debug, PartialEq)]
pub enum Bug {
    /// Half of the nodes, rounded down, are enough to lead.
    Half,
    /// Witnesses send heartbeats by themselves, and don't answer the leader's. So the leader does
    /// not notice that a link is cut in one direction.
    OwnHeartbeats,
    /// A witness votes for the standby even if it hears the leader.
    VotesAnyway,
}

settings! {
    #[derive(Clone, Default)]
    pub struct Config {
        /// How often heartbeats are sent.
        pub heartbeat: u32,
        /// How long the leader counts on a node after it was heard.
        pub lease: u32,
        /// How long the leader must be silent before the standby asks for votes.
        pub silence: u32,
        /// Whether a witness that has voted for the standby ignores the old leader. Only nodes that
        /// pause make this necessary.
        pub fenced: bool,
        /// How many messages of data the leader sends to each node when it is called.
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
    /// The sender is up. Unless the witnesses are buggy, it also hears the leader.
    Alive,
    RequestVote,
    Vote,
    Data,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Timer {
    Heartbeat,
    /// A node was not heard for too long.
    Silent(NodeId),
    Return(CallId),
}

/// Asks a node whether it hears the leader. The answer comes some time later.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct HearsLeader;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Failover {
    leads: bool,
    /// Whom this node hears: the leader all others, and the others the leader.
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
}

/// Whether a node may lead together with these others.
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
        } else {
            ctx.broadcast(ctx.others().filter(|other| *other != LEADER), Msg::RequestVote);
            ctx.arm(Timer::Silent(LEADER), 2 * ctx.config.heartbeat);
        }
    }
}

const ONE_LEADER: &str = "one leader";
const DEPOSED: &str = "nobody follows a deposed leader";
const STAYS: &str = "a leader stays in office";

/// Three, four and five nodes under every kind of partition, three nodes that pause, and three that
/// get data.
pub fn scenarios() -> Vec<Scenario<Failover>> {
    let any_partition = any_partition();
    let majority = any_partition.clone().each_pair(ONE_LEADER, |a, b| !(a.leads && b.leads));
    let four = majority.variant("four").nodes(4).large(|world| world.nodes(4));
    let five = majority.variant("five").nodes(5).large(|world| world.nodes(5));
    let fenced = fenced(&any_partition);
    let data = data(&any_partition);
    vec![
        majority.clone(),
        four.clone().about("Two of four nodes are not enough: one leader under any partition."),
        five.clone().about("Five nodes can see each other in a ring, and still one of them leads."),
        four.breaks(Bug::Half, ONE_LEADER)
            .about("Two of four nodes are enough: a split has two leaders."),
        majority
            .variant("alone")
            .with_bug(Bug::Half)
            .violates(ONE_LEADER)
            .about("One of three nodes is enough: an isolated one leads on.")
            .shows_bug(
                "Jepsen on Redis https://aphyr.com/posts/283-jepsen-redis",
                "In a partition, both sides have a master.",
            ),
        majority
            .breaks(Bug::OwnHeartbeats, ONE_LEADER)
            .about("A leader hears nodes that don't hear it, and goes on."),
        majority
            .breaks(Bug::VotesAnyway, ONE_LEADER)
            .about("A witness between two nodes lets both of them lead."),
        five.variant("votes-anyway-five")
            .with_bug(Bug::VotesAnyway)
            .violates(ONE_LEADER)
            .about("In a ring, two nodes see a majority each."),
        fenced.clone(),
        fenced
            .variant("unfenced")
            .with(|config| config.fenced = false)
            .violates(DEPOSED)
            .about("A leader that paused is followed after its successor."),
        data.clone(),
        data.variant("narrow")
            .bandwidth(1)
            .violates(STAYS)
            .without("enough bandwidth")
            .about("Heartbeats wait behind data, and a leader that is up steps down."),
    ]
}

/// Any partition, with the shortest timeouts that the delays allow.
fn any_partition() -> Scenario<Failover> {
    Scenario::<Failover>::new()
        .named("failover/majority")
        .about("A standby needs a majority that misses the leader: one leader under any partition.")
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
}

/// Nothing fails, and the leader sends more messages of data than a standby waits units of time.
fn data(any_partition: &Scenario<Failover>) -> Scenario<Failover> {
    any_partition
        .variant("data")
        .about("A leader that is up stays in office, however much data it sends.")
        .small(|world| world.partitions(0).clients(1))
        .large(|world| world.partitions(0))
        .configure(|config, _| config.data = 2 * config.silence)
        .workload(|_| (LEADER, HearsLeader))
        .each_node(STAYS, |node| node.leads || node.id != LEADER)
        .covers([FOLLOWS.name])
}
