//! A Go tutorial's `RaftNode`: three peers, each with a loop that inspects its own vote every 100
//! ms.
//!
//! The program is from <cite>Go阿木, Go 语言实现分布式缓存数据一致性协议</cite>
//! (Go Amu, *Implementing a consistency protocol for distributed caches in Go*; the author's site
//! is <https://www.amu5.com/>). Its loop has three branches. A node that has not voted becomes a
//! candidate, a node that has voted for itself becomes the leader, and any other node becomes a
//! follower. All three branches are empty, so no node ever leads. The obvious way to fill them is
//! to let a candidate vote for itself, and then every node leads.
//!
//! In the corrected version a candidate also requests votes from its peers, and needs a majority.
//! Guarantees, if no message is lost and the loops start at different times: exactly one node
//! becomes the leader. The full Raft protocol is in `consensus/raft.rs`.
//!
//! Tolerates: reordering, delays.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use seedbed::prelude::*;
use seedbed::{Shown, holds, show};

use crate::parts::words::map;
use crate::parts::{is_majority, worlds};

/// The period of the loop, in units of 25 ms.
const PERIOD: u32 = 4;

#[derive(Debug, PartialEq)]
pub enum Bug {
    AsItStands,
    VotesForItself,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Msg {
    RequestVote,
    Vote,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct RaftNode {
    voted_for: Option<NodeId>,
    votes: BTreeSet<NodeId>,
    leads: bool,
}

impl Protocol for RaftNode {
    // A call asks whether the node leads.
    types!(Msg = Msg, Ret = bool);

    fn boot(ctx: &mut Context<Self>) -> Self {
        ctx.arm((), u32::from(ctx.me.0) % PERIOD);
        RaftNode::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Fired(()) => {
                ctx.arm((), PERIOD);
                match self.voted_for {
                    _ if ctx.has(Bug::AsItStands) => {}
                    None if ctx.has(Bug::VotesForItself) => self.voted_for = Some(ctx.me),
                    None => {
                        self.voted_for = Some(ctx.me);
                        ctx.broadcast(ctx.others(), Msg::RequestVote);
                    }
                    Some(node) if node == ctx.me => {
                        let is_elected = is_majority(self.votes.len() + 1, ctx.nodes().len());
                        self.leads = is_elected || ctx.has(Bug::VotesForItself);
                    }
                    Some(_) => self.leads = false,
                }
            }
            Recv(from, Msg::RequestVote) if self.voted_for.is_none() => {
                self.voted_for = Some(from);
                ctx.send(from, Msg::Vote);
            }
            Recv(from, Msg::Vote) => self.votes.extend([from]),
            Call(call, ()) => ctx.reply(call, self.leads),
            Recv(..) | Cancel(_) => {}
        }
    }

    fn node_role(_: NodeId, _: &Self::Config) -> Option<&'static str> {
        Some("server")
    }

    fn show_timer((): &()) -> Shown {
        show!("loop timer")
    }

    fn show_op((): &()) -> Shown {
        show!(IsLeader)
    }
}

const ONE: &str = "one leader";
const LEADS: &str = "somebody leads";

pub fn scenarios() -> Vec<Scenario<RaftNode>> {
    let asks = Scenario::<RaftNode>::new()
        .named("raft-node/asks-peers")
        .needs("three nodes, or up to four without delays: no split vote is repeated", |_, it| {
            matches!(it.nodes, 1 | 3) || it.nodes <= PERIOD && it.longest_delay() == 0
        })
        .about("A candidate requests votes, and becomes the leader with a majority.")
        .small(|world| worlds::timed(world).clients(0).delay(0..=1))
        .large(|world| world.clients(2).calls(10))
        .workload(|client| (client.next_node(), ()))
        .each_pair(ONE, |one, other| {
            holds!(
                !(one.leads && other.leads),
                "{} leads with votes from the peers {:?}, and {} with votes from {:?}",
                one.id,
                one.votes,
                other.id,
                other.votes
            )
        })
        .in_the_end(LEADS, |system| {
            holds!(
                system.nodes().any(|node| node.leads),
                "no server leads; they have voted for {:?}",
                map(system.nodes().map(|node| (node.id, node.voted_for)))
            )
        })
        .never_deployed("it models only the first election")
        .deployable();
    vec![
        asks.clone(),
        asks.breaks(Bug::AsItStands, LEADS)
            .about("The original program: all three branches are empty, so no node ever leads.")
            .shows_bug("RaftNode", "A node remains a candidate forever."),
        asks.breaks(Bug::VotesForItself, ONE).about("Every node elects itself."),
    ]
}
