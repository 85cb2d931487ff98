//! A leader that stays in office, though some nodes miss it.
//!
//! The nodes elect a leader, who keeps its office by heartbeats that a majority answers. A node
//! that misses the leader stands for election. In a ring, where each node hears only its two
//! neighbours, some node always misses the leader, and each node still reaches a majority. When a
//! switch of Cloudflare failed in part, in November 2020, one node of an etcd missed the leader
//! that another one heard, and held elections that nobody could win.
//!
//! So, by the pre-vote of <cite>Ongaro's thesis</cite> ("Consensus: Bridging Theory and Practice",
//! 2014, section 9.6), nobody votes against a leader that it hears.
//!
//! Guarantees: a leader stays in office, even in a ring that lasts for ever. This is a liveness
//! property, so only the checker can decide it.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use seedbed::prelude::*;
use seedbed::world::{Clocks, InFlight, PartitionKind};

/// For how many heartbeats a leader must stay in office.
const TERM: u8 = 6;

#[derive(Debug, PartialEq)]
pub enum Bug {
    /// Nodes that hear the leader vote against it.
    NoPreVote,
}

settings! {
    #[derive(Clone, Copy)]
    pub struct Config {}
    switches { pre_vote = false => NoPreVote }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Msg {
    /// The sender leads.
    Heartbeat,
    /// The sender follows.
    Alive,
    RequestVote,
    Vote,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Timer {
    Heartbeat,
    /// No leader was heard for too long.
    Silence,
    Return(CallId),
}

/// Asks a node whether it knows a leader. The answer comes some time later.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct HasLeader;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct StableLeader {
    leader: Option<NodeId>,
    /// Who votes for this node, or follows it.
    with_me: BTreeSet<NodeId>,
    /// For how many heartbeats it has led, up to the required term.
    heartbeats: u8,
}

impl Protocol for StableLeader {
    types!(Config = Config, Msg = Msg, Timer = Timer, Op = HasLeader, Ret = bool);
    switches!(Self::Config);

    fn boot(ctx: &mut Context<Self>) -> Self {
        let leader = NodeId(0);
        if ctx.me == leader {
            ctx.arm(Timer::Heartbeat, 1);
        } else {
            ctx.arm(Timer::Silence, silence(ctx.me));
        }
        StableLeader { leader: Some(leader), with_me: ctx.nodes().collect(), heartbeats: 0 }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let (me, majority) = (ctx.me, ctx.nodes().len() / 2 + 1);
        match input {
            Fired(Timer::Heartbeat) if self.with_me.len() < majority => self.follow(None, ctx),
            Fired(Timer::Heartbeat) => {
                self.heartbeats = TERM.min(self.heartbeats + 1);
                self.with_me = [me].into();
                ctx.broadcast(ctx.others(), Msg::Heartbeat);
                ctx.arm(Timer::Heartbeat, 1);
            }
            Recv(from, Msg::Heartbeat) if self.leader.is_none_or(|leader| leader == from) => {
                self.follow(Some(from), ctx);
                ctx.send(from, Msg::Alive);
            }
            Recv(from, Msg::Alive) if self.leader == Some(me) => drop(self.with_me.insert(from)),
            Fired(Timer::Silence) => {
                self.follow(None, ctx);
                self.with_me = [me].into();
                ctx.broadcast(ctx.others(), Msg::RequestVote);
            }
            Recv(from, Msg::RequestVote) if self.leader.is_none() || ctx.has(Bug::NoPreVote) => {
                self.follow(Some(from), ctx);
                ctx.send(from, Msg::Vote);
            }
            Recv(from, Msg::Vote) if self.leader.is_none() => {
                self.with_me.insert(from);
                if self.with_me.len() >= majority {
                    ctx.mark("is elected", me.0.into());
                    self.leader = Some(me);
                    ctx.disarm(Timer::Silence);
                    ctx.arm(Timer::Heartbeat, 0);
                }
            }
            Call(call, HasLeader) => ctx.arm(Timer::Return(call), 5),
            Fired(Timer::Return(call)) => ctx.reply(call, self.leader.is_some()),
            Cancel(call) => ctx.disarm(Timer::Return(call)),
            _ => {}
        }
    }
}

/// How long a node waits for a leader. The last two wait longer: else all would stand at once.
fn silence(node: NodeId) -> u32 {
    3 + 2 * u32::from(node.0 / 3)
}

impl StableLeader {
    fn follow(&mut self, leader: Option<NodeId>, ctx: &mut Context<Self>) {
        (self.leader, self.heartbeats) = (leader, 0);
        self.with_me.clear();
        ctx.disarm(Timer::Heartbeat);
        ctx.arm(Timer::Silence, silence(ctx.me));
    }
}

const STAYS: &str = "a leader stays in office";

/// Five nodes in a ring that never ends.
pub fn scenarios() -> Vec<Scenario<StableLeader>> {
    let pre_vote = Scenario::<StableLeader>::with_config(Config::correct())
        .named("stable-leader/pre-vote")
        .about("Nobody votes against a leader that it hears: one stays in any ring.")
        .nodes_min(4)
        .clocks(Clocks::Perfect)
        .in_flight(InFlight::Dropped)
        .partition_kinds([PartitionKind::Ring])
        .lasting()
        .small(|world| world.nodes(5).clients(0).delay(0..=0).partitions(1))
        .large(|world| world.clients(1).calls(20).partitions(1))
        .workload(|client| (client.next_node(), HasLeader))
        .eventually(STAYS, |system| system.nodes().any(|node| node.heartbeats == TERM))
        .deployable();
    vec![
        pre_vote.clone(),
        pre_vote
            .breaks(Bug::NoPreVote, STAYS)
            .about("Who misses the leader is elected, and is missed in turn.")
            .shows_bug(
                "Cloudflare, 2020 \
 https://blog.cloudflare.com/a-byzantine-failure-in-the-real-world/",
                "A node that misses the leader deposes it.",
            ),
    ]
}
