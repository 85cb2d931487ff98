//! Lamport's mutual exclusion: every node keeps a queue of all requests, ordered by logical time.
//!
//! The source is <cite>Lamport, Time, Clocks, and the Ordering of Events in a Distributed System
//! (CACM 1978)</cite>, <https://doi.org/10.1145/359545.359563>. A node broadcasts its request, and
//! the other nodes queue and acknowledge it. The node enters the critical section when it has all
//! acknowledgements and its request is first in its own queue. It broadcasts a release when it
//! leaves.
//!
//! Guarantees, over reliable FIFO links: mutual exclusion, no starvation, and requests are granted
//! in timestamp order, with 3 (n - 1) messages each. On a FIFO link, an acknowledgement proves that
//! no earlier request of its sender is still in flight.
//!
//! Tolerates: delays, pauses.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use seedbed::prelude::*;
use seedbed::scenario::Links;
use seedbed::{Shown, show};

use super::peers::{self, CHEAP, CONTENDS, ENTERS, IN_ORDER, ONE, Op, Stamp};

#[derive(Debug, PartialEq)]
pub enum Bug {
    OldClock,
    NoAcks,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Msg {
    Request(u32),
    Ack,
    Release,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct LamportMutex {
    clock: u32,
    queue: BTreeSet<Stamp>,
    /// The pending acquire, and the nodes that have acknowledged its request.
    waiting: Option<(CallId, BTreeSet<NodeId>)>,
}

impl Protocol for LamportMutex {
    types!(Msg = Msg, Op = Op, Ret = Op);

    fn boot(_: &mut Context<Self>) -> Self {
        LamportMutex::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, Op::Acquire) => {
                self.clock += 1;
                self.queue.insert(Stamp(self.clock, ctx.me));
                self.waiting = Some((call, BTreeSet::new()));
                ctx.broadcast(ctx.others(), Msg::Request(self.clock));
            }
            Call(call, Op::Release) => {
                self.dequeue(ctx.me);
                ctx.broadcast(ctx.others(), Msg::Release);
                ctx.reply(call, Op::Release);
            }
            Recv(from, Msg::Request(clock)) => {
                if !ctx.has(Bug::OldClock) {
                    self.clock = self.clock.max(clock);
                }
                self.waiting.as_ref().inspect(|_| ctx.mark(CONTENDS, from));
                self.queue.insert(Stamp(clock, from));
                ctx.send(from, Msg::Ack);
            }
            Recv(from, Msg::Ack) => self.waiting.iter_mut().for_each(|it| it.1.extend([from])),
            Recv(from, Msg::Release) => self.dequeue(from),
            Fired(()) | Cancel(_) => {}
        }
        let Some(first) = self.queue.first().filter(|stamp| stamp.1 == ctx.me) else { return };
        let needed = if ctx.has(Bug::NoAcks) { 0 } else { ctx.others().count() };
        if let Some((call, _)) = self.waiting.take_if(|(_, acks)| acks.len() >= needed) {
            ctx.mark(ENTERS, *first);
            ctx.reply(call, Op::Acquire);
        }
    }

    fn node_role(_: NodeId, _: &()) -> Option<&'static str> {
        Some("node")
    }

    fn show_msg(msg: &Msg) -> Shown {
        match msg {
            Msg::Request(timestamp) => show!(Request { timestamp }),
            Msg::Ack | Msg::Release => Shown::debug(msg),
        }
    }

    fn show_ret(ret: &Op) -> Shown {
        peers::show_result(ret)
    }

    fn show_state(node: &Self) -> Shown {
        let queue = Vec::from_iter(node.queue.iter().map(peers::show_request));
        show!(Node { clock: node.clock, queue })
            .optional("waiting", node.waiting.as_ref().map(|(call, _)| call))
            .optional("acks", node.waiting.as_ref().map(|(_, acks)| acks))
    }
}

impl LamportMutex {
    fn dequeue(&mut self, node: NodeId) {
        self.queue.retain(|stamp| stamp.1 != node);
    }
}

pub fn scenarios() -> Vec<Scenario<LamportMutex>> {
    let fifo = peers::scenario::<LamportMutex>(|world| 3 * (world.nodes - 1))
        .named("lamport-mutex/fifo")
        .about("Every node queues all requests, and the earliest request is granted.")
        .fifo()
        .monitor(IN_ORDER, None, peers::in_order)
        .deployable();
    vec![
        fifo.clone(),
        fifo.variant("unordered")
            .small(|world| world.nodes(2).clients(2).links(Links::Unordered))
            .violates(ONE)
            .without("FIFO links")
            .about("An acknowledgement overtakes its sender's own request."),
        fifo.breaks(Bug::NoAcks, ONE).about("Without acknowledgements, two nodes both enter."),
        fifo.breaks(Bug::OldClock, IN_ORDER).about(
            "A logical clock ignores messages, so a later request has an earlier timestamp.",
        ),
        peers::lossy(&fifo),
        peers::duplicated(&fifo, CHEAP).about("A duplicate request is acknowledged twice."),
    ]
}
