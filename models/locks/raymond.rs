//! Raymond's mutual exclusion: a token moves along a tree, and each node points towards it.
//!
//! The source is <cite>Raymond, A Tree-Based Algorithm for Distributed Mutual Exclusion (TOCS
//! 1989)</cite>, <https://doi.org/10.1145/58564.59295>. A node queues its own request and those of
//! its neighbours, and sends one request on behalf of all of them. It passes the token to the head
//! of its queue, and requests it back if the queue is not empty.
//!
//! Guarantees, if links neither lose nor duplicate messages, in any delivery order: mutual
//! exclusion and no starvation. The number of messages for an entry is at most twice the diameter
//! of the tree.
//!
//! Tolerates: reordering, delays, pauses.

use serde::{Deserialize, Serialize};

use seedbed::prelude::*;
use seedbed::scenario::Topology;
use seedbed::{Shown, show};

use super::peers::{self, CHEAP, CONTENDS, GOES_ON, ONE, Op};

#[derive(Debug, PartialEq)]
pub enum Bug {
    StillAsked,
    AsksAgain,
}

/// Mistakes that FIFO links hide.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum OrderBug {
    /// A node ignores a request from the direction of the token.
    IgnoresHolder,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Msg {
    Request,
    /// PRIVILEGE: the token.
    #[doc(alias = "PRIVILEGE")]
    Token,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Raymond {
    /// The neighbour in the direction of the token, or this node if it has the token.
    holder: NodeId,
    queue: Vec<NodeId>,
    has_asked: bool,
    waiting: Option<CallId>,
    is_inside: bool,
}

impl Protocol for Raymond {
    types!(Msg = Msg, Op = Op, Ret = Op);

    /// Node 0 has the token at first. In every tree, node ids decrease along the path to it.
    fn boot(ctx: &mut Context<Self>) -> Self {
        let holder = ctx.neighbours().fold(ctx.me, NodeId::min);
        Raymond { holder, queue: Vec::new(), has_asked: false, waiting: None, is_inside: false }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, Op::Acquire) => {
                self.waiting = Some(call);
                self.queue.push(ctx.me);
            }
            Call(call, Op::Release) => {
                self.is_inside = false;
                ctx.reply(call, Op::Release);
            }
            Recv(from, Msg::Request) if ctx.has(OrderBug::IgnoresHolder) && from == self.holder => {
            }
            Recv(from, Msg::Request) => {
                self.queue.first().inspect(|_| ctx.mark(CONTENDS, from));
                self.has_asked &= self.queue.contains(&from) || !ctx.has(Bug::AsksAgain);
                self.queue.push(from);
            }
            Recv(_, Msg::Token) => self.holder = ctx.me,
            Fired(()) | Cancel(_) => {}
        }
        if self.holder == ctx.me && !self.is_inside && !self.queue.is_empty() {
            self.holder = self.queue.remove(0);
            self.has_asked &= ctx.has(Bug::StillAsked);
            match self.waiting.take_if(|_| self.holder == ctx.me) {
                Some(call) => {
                    self.is_inside = true;
                    ctx.reply(call, Op::Acquire);
                }
                None => ctx.send(self.holder, Msg::Token),
            }
        }
        if self.holder != ctx.me && !self.queue.is_empty() && !self.has_asked {
            self.has_asked = true;
            ctx.send(self.holder, Msg::Request);
        }
    }

    fn node_role(_: NodeId, _: &()) -> Option<&'static str> {
        Some("node")
    }

    fn show_msg(msg: &Msg) -> Shown {
        match msg {
            Msg::Request => show!(REQUEST),
            Msg::Token => show!(PRIVILEGE),
        }
    }

    fn show_ret(ret: &Op) -> Shown {
        peers::show_result(ret)
    }

    fn show_state(node: &Self) -> Shown {
        let Raymond { holder, queue: request_q, has_asked: asked, waiting, is_inside: using } =
            node;
        show!(Node { holder, using, request_q, asked, waiting })
    }
}

/// The diameter of the topology, in links.
fn diameter(world: &Params) -> u32 {
    let nodes = world.nodes as u8;
    let farthest = |from| {
        let (mut reached, mut links) = (vec![from], 0);
        while reached.len() < nodes.into() {
            let is_near =
                |it: &NodeId| reached.iter().any(|to| world.topology.links(nodes, *it, *to));
            (reached, links) = (NodeId::all(nodes).filter(is_near).collect(), links + 1);
        }
        links
    };
    NodeId::all(nodes).map(farthest).max().unwrap_or(0)
}

pub fn scenarios() -> Vec<Scenario<Raymond>> {
    let tree = peers::scenario::<Raymond>(|world| 2 * diameter(world))
        .named("raymond/tree")
        .about("Each node sends one request on behalf of all requests in its queue.")
        .small(|world| world.nodes(4).clients(4).calls(2).topology(Topology::Tree))
        .needs("a topology without a cycle", |(), world| world.topology.is_tree(world.nodes as u8))
        .deployable();
    vec![
        tree.clone(),
        tree.breaks(Bug::StillAsked, GOES_ON)
            .about("A node passes the token on without clearing its flag, and never asks again."),
        tree.breaks(Bug::AsksAgain, CHEAP)
            .about("A node forwards every request, so the token moves where no node needs it."),
        peers::lossy(&tree),
        peers::duplicated(&tree, ONE).about("The token is duplicated."),
        tree.breaks(OrderBug::IgnoresHolder, GOES_ON)
            .about("A request overtakes the token, and the node that awaits the token ignores it."),
    ]
}
