//! Elections on a ring: each node sends only to the next one, and the highest node leads.
//!
//! A candidate sends its number round the ring. <cite>Chang and Roberts ("An Improved Algorithm for
//! Decentralized Extrema-Finding in Circular Configurations of Processes", 1979)</cite> let a node
//! pass on only higher numbers than its own: so only the highest node's comes back, and that one
//! leads (`highest`). The leader then sends its number round once more, and all others learn it.
//!
//! LeLann ("Distributed Systems: Towards a Formal Approach", 1977) let every number go round: this
//! takes more messages, but no second round (`every-number`). There, a candidate whose number comes
//! back has met all others, because links are FIFO and lose nothing. Here, each number takes along
//! the highest one on its way instead, so links may be worse.
//!
//! Guarantees: **one leader**, which every candidate learns, even if messages are lost and nodes
//! crash and restart: a candidate sends its number again until it knows the leader. Nodes save
//! nothing and count no terms, because always the same node leads.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use seedbed::prelude::*;
use seedbed::scenario::{CALLS_RETURN, Clocks, InFlight, PartitionKind, Topology};

const LEADS: Marker<NodeId> = Marker::new("leads");
const COMES_BACK: Marker<NodeId> = Marker::new("its number comes back");

#[derive(Debug, PartialEq)]
pub enum Bug {
    /// A node passes on lower numbers than its own, too.
    PassesAll,
    /// The leader names itself only once, even if others still ask.
    AnswersOnce,
}

settings! {
    #[derive(Clone, Copy, Default)]
    pub struct Config {
        /// How long a candidate waits before it sends its number again.
        pub patience: u32,
        /// Whether every number goes round, as in LeLann's election.
        pub every_number: bool,
    }
    switches { passes_all = true => PassesAll, answers_once = true => AnswersOnce }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Msg {
    /// This node stands for election.
    Candidate(NodeId),
    /// LeLann: this node stands for election, and the second one is the highest on the way so far.
    Number(NodeId, NodeId),
    /// This node leads.
    Leader(NodeId),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Timer {
    /// There is still no leader.
    Again,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct WhoLeads;

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct RingElection {
    leader: Option<NodeId>,
    asked: BTreeSet<CallId>,
}

impl Protocol for RingElection {
    types!(Config = Config, Msg = Msg, Timer = Timer, Op = WhoLeads, Ret = NodeId);
    switches!(Self::Config);

    fn boot(_: &mut Context<Self>) -> Self {
        RingElection::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let next = NodeId((ctx.me.0 + 1) % ctx.nodes().len() as u8);
        match input {
            Call(call, WhoLeads) => {
                self.asked.insert(call);
                match self.leader {
                    Some(leader) => self.follow(leader, ctx),
                    None => self.stand(next, ctx),
                }
            }
            Fired(Timer::Again) => self.stand(next, ctx),
            // Whoever still asks has missed the answer.
            Recv(_, Msg::Candidate(_)) if self.leader == Some(ctx.me) => {
                if !ctx.has(Bug::AnswersOnce) {
                    ctx.send(next, Msg::Leader(ctx.me));
                }
            }
            Recv(_, Msg::Candidate(node)) if node == ctx.me => {
                ctx.mark(LEADS, node);
                ctx.send(next, Msg::Leader(node));
                self.follow(node, ctx);
            }
            Recv(_, Msg::Candidate(node)) if node > ctx.me || ctx.has(Bug::PassesAll) => {
                ctx.send(next, Msg::Candidate(node));
            }
            // The higher node stands in place of the lower one.
            Recv(_, Msg::Candidate(_)) => ctx.send(next, Msg::Candidate(ctx.me)),
            Recv(_, Msg::Number(node, highest)) if node == ctx.me => {
                ctx.mark(COMES_BACK, highest);
                self.follow(highest, ctx);
            }
            Recv(_, Msg::Number(node, highest)) => {
                ctx.send(next, Msg::Number(node, highest.max(ctx.me)));
            }
            Recv(_, Msg::Leader(node)) if node != ctx.me => {
                ctx.send(next, Msg::Leader(node));
                if self.leader.is_none() {
                    self.follow(node, ctx);
                }
            }
            Recv(_, Msg::Leader(_)) => {}
            Cancel(call) => drop(self.asked.remove(&call)),
        }
    }
}

impl RingElection {
    fn stand(&self, next: NodeId, ctx: &mut Context<Self>) {
        let (me, every_number) = (ctx.me, ctx.config.every_number);
        ctx.send(next, if every_number { Msg::Number(me, me) } else { Msg::Candidate(me) });
        ctx.arm(Timer::Again, ctx.config.patience);
    }

    fn follow(&mut self, leader: NodeId, ctx: &mut Context<Self>) {
        self.leader = Some(leader);
        ctx.disarm(Timer::Again);
        for call in std::mem::take(&mut self.asked) {
            ctx.reply(call, leader);
        }
    }
}

const ONE_LEADER: &str = "one leader";

/// A ring of three, two of which stand for election. A message is lost, and a node crashes.
pub fn scenarios() -> Vec<Scenario<RingElection>> {
    let ring = Scenario::<RingElection>::new()
        .named("ring-election/highest")
        .about("Only the highest number comes back: one leader, whatever is lost.")
        .topology(Topology::Ring)
        .clocks(Clocks::Perfect)
        .small(|world| world.clients(2).losses(1).crashes(1).delay(0..=1))
        .large(|world| world.nodes(6).clients(6).calls(3).scale(10))
        .large(|world| world.losses(5).duplicates(5).crashes(3))
        // Both rounds may have to end first.
        .configure(|config, world| config.patience = 2 * world.nodes + 1)
        .workload(|client| (client.node(), WhoLeads))
        .each_pair(ONE_LEADER, |one, other| {
            one.leader.is_none() || other.leader.is_none() || one.leader == other.leader
        })
        .calls_return()
        .covers([LEADS.name])
        .deployable();
    let broken = |name, kind| {
        let lasting = ring.variant(name).losses(0).crashes(0).partitions(1).lasting();
        let broken = lasting.in_flight(InFlight::Dropped).partition_kinds([kind]);
        let broken = broken.large(|world| world.lasting(false)).violates(CALLS_RETURN);
        let cuts = ["split", "isolate", "one-way", "bridge", "ring"];
        broken.without("a whole ring").unaffected(cuts, "once it heals, the same node leads")
    };
    vec![
        ring.clone(),
        ring.breaks(Bug::PassesAll, ONE_LEADER)
            .about("Every number comes back, and every candidate leads."),
        ring.breaks(Bug::AnswersOnce, CALLS_RETURN)
            .about("Whoever missed the answer asks for ever."),
        ring.variant("every-number")
            .about("Every number comes back, and has met the highest one: one leader.")
            .with(|config| config.every_number = true)
            .covers([COMES_BACK.name]),
        // Of a ring, a bridge cuts only the link from the last node to the first.
        broken("lost-link", PartitionKind::Bridge).about("One link is lost, and nobody leads."),
        broken("lost-node", PartitionKind::Isolate).about("One node is lost, and nobody leads."),
    ]
}
