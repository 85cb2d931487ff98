//! Ricart and Agrawala's mutual exclusion: a node enters when all others have replied to its
//! request.
//!
//! The source is <cite>Ricart and Agrawala, An Optimal Algorithm for Mutual Exclusion in Computer
//! Networks (CACM 1981)</cite>, <https://doi.org/10.1145/358527.358537>. A node replies to a
//! request immediately, unless it has an earlier request of its own. In that case it defers the
//! reply until it leaves the critical section. One message thus replaces both the acknowledgement
//! and the release of Lamport's algorithm.
//!
//! Guarantees, if links lose no message, in any delivery order: mutual exclusion, no starvation,
//! and requests are granted in timestamp order, with 2 (n - 1) messages each.
//!
//! Tolerates: reordering, delays, pauses.

use std::collections::BTreeSet;
use std::mem::take;

use serde::{Deserialize, Serialize};

use seedbed::prelude::*;
use seedbed::{Shown, show};

use super::peers::{self, CHEAP, CONTENDS, ENTERS, GOES_ON, IN_ORDER, ONE, Op, Stamp};

#[derive(Debug, PartialEq)]
pub enum Bug {
    BothAgree,
    BothDefer,
    OldClock,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Msg {
    Request(u32),
    /// REPLY: the sender permits the receiver to enter.
    #[doc(alias = "REPLY")]
    Agree,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct RicartAgrawala {
    clock: u32,
    /// The node's own request, until it leaves.
    own: Option<Stamp>,
    /// The pending acquire, and the nodes that have replied.
    waiting: Option<(CallId, BTreeSet<NodeId>)>,
    deferred: BTreeSet<NodeId>,
}

impl Protocol for RicartAgrawala {
    types!(Msg = Msg, Op = Op, Ret = Op);

    fn boot(_: &mut Context<Self>) -> Self {
        RicartAgrawala::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, Op::Acquire) => {
                self.clock += 1;
                self.own = Some(Stamp(self.clock, ctx.me));
                self.waiting = Some((call, BTreeSet::new()));
                ctx.broadcast(ctx.others(), Msg::Request(self.clock));
            }
            Call(call, Op::Release) => {
                self.own = None;
                ctx.broadcast(take(&mut self.deferred), Msg::Agree);
                ctx.reply(call, Op::Release);
            }
            Recv(from, Msg::Request(clock)) => {
                if !ctx.has(Bug::OldClock) {
                    self.clock = self.clock.max(clock);
                }
                let is_first = |own: Stamp| match own.0 == clock {
                    true if ctx.has(Bug::BothAgree) => false,
                    true if ctx.has(Bug::BothDefer) => true,
                    _ => own < Stamp(clock, from),
                };
                if self.own.is_some_and(is_first) {
                    ctx.mark(CONTENDS, from);
                    self.deferred.insert(from);
                } else {
                    ctx.send(from, Msg::Agree);
                }
            }
            Recv(from, Msg::Agree) if let Some((call, agreed)) = &mut self.waiting => {
                agreed.insert(from);
                if agreed.len() == ctx.others().count() {
                    self.own.inspect(|own| ctx.mark(ENTERS, *own));
                    ctx.reply(*call, Op::Acquire);
                    self.waiting = None;
                }
            }
            _ => {}
        }
    }

    fn node_role(_: NodeId, _: &()) -> Option<&'static str> {
        Some("node")
    }

    fn show_msg(msg: &Msg) -> Shown {
        match msg {
            Msg::Request(sequence_number) => show!(REQUEST { sequence_number }),
            Msg::Agree => show!(REPLY),
        }
    }

    fn show_ret(ret: &Op) -> Shown {
        peers::show_result(ret)
    }

    fn show_state(node: &Self) -> Shown {
        show!(Node { highest_sequence_number: node.clock, reply_deferred: node.deferred })
            .optional("our_sequence_number", node.own.map(|Stamp(number, _)| number))
            .optional("waiting", node.waiting.as_ref().map(|(call, _)| call))
            .optional("replies", node.waiting.as_ref().map(|(_, replies)| replies))
    }
}

pub fn scenarios() -> Vec<Scenario<RicartAgrawala>> {
    let deferred = peers::scenario::<RicartAgrawala>(|world| 2 * (world.nodes - 1))
        .named("ricart-agrawala/deferred")
        .about("A node with an earlier request defers its reply until it leaves.")
        .monitor(IN_ORDER, None, peers::in_order)
        .deployable();
    vec![
        deferred.clone(),
        deferred.breaks(Bug::BothAgree, ONE).about("On equal timestamps, both nodes reply."),
        deferred.breaks(Bug::BothDefer, GOES_ON).about("On equal timestamps, both nodes defer."),
        deferred.breaks(Bug::OldClock, IN_ORDER).about(
            "A logical clock ignores messages, so a later request has an earlier timestamp.",
        ),
        peers::lossy(&deferred),
        peers::duplicated(&deferred, CHEAP).about("A duplicate request is answered twice."),
    ]
}
