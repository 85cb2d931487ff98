//! A token circulates on a ring, and is regenerated when it is lost.
//!
//! The source is <cite>Le Lann, Distributed Systems: Towards a Formal Approach (IFIP 1977)</cite>,
//! <https://inria.hal.science/hal-03504338>. The token's holder may enter the critical section. A
//! timeout at node 0 does not prove that the token is lost, because a slow node may hold it. Node 0
//! therefore sends a *probe* around the ring, which a holder discards. On FIFO links a probe can't
//! overtake the token, so if the probe returns first, the token is lost. The token can't overtake a
//! probe of the previous lap either, so one bit is enough to tell laps apart.
//!
//! Guarantees, over FIFO links that don't duplicate, under any timing and with message loss: mutual
//! exclusion holds, and every call returns.
//!
//! Tolerates: delays, loss, partitions, pauses, drift.

use serde::{Deserialize, Serialize};

use seedbed::prelude::*;
use seedbed::scenario::{CALLS_RETURN, Clocks, InFlight, Links, Topology};
use seedbed::{Shown, show};

use super::peers::{self, CONTENDS, ONE, Op};

#[derive(Debug, PartialEq)]
pub enum Bug {
    Hasty,
    NeverAnew,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Msg {
    Token,
    Probe(bool),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct TokenRing {
    waiting: Option<CallId>,
    is_inside: bool,
    /// At node 0: a bit that flips whenever the token returns or is regenerated.
    lap: bool,
}

const ANEW: Marker<NodeId> = Marker::new("the token is made anew");

impl Protocol for TokenRing {
    // The configuration says how long node 0 waits for the token.
    types!(Config = u32, Msg = Msg, Op = Op, Ret = Op);

    fn boot(ctx: &mut Context<Self>) -> Self {
        if ctx.me.0 == 0 {
            pass(Msg::Token, ctx);
        }
        TokenRing::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, Op::Acquire) => self.waiting = Some(call),
            Call(call, Op::Release) => {
                self.is_inside = false;
                pass(Msg::Token, ctx);
                ctx.reply(call, Op::Release);
            }
            Recv(_, Msg::Token) => self.take(ctx),
            Recv(from, Msg::Probe(_)) if self.is_inside => ctx.mark(CONTENDS, from),
            Recv(_, probe) if ctx.me.0 > 0 => pass(probe, ctx),
            Recv(_, Msg::Probe(lap)) if lap == self.lap && !ctx.has(Bug::NeverAnew) => {
                ctx.mark(ANEW, ctx.me);
                self.take(ctx);
            }
            Fired(()) if self.is_inside => {}
            Fired(()) if ctx.has(Bug::Hasty) => self.take(ctx),
            Fired(()) => pass(Msg::Probe(self.lap), ctx),
            Recv(..) | Cancel(_) => {}
        }
    }

    fn node_role(node: NodeId, _: &u32) -> Option<&'static str> {
        Some(if node.0 == 0 { "controller" } else { "station" })
    }

    fn show_msg(msg: &Msg) -> Shown {
        match msg {
            Msg::Token => show!(Token),
            Msg::Probe(lap) => show!(Probe { lap_bit: u8::from(*lap) }),
        }
    }

    fn show_timer((): &()) -> Shown {
        show!("token timeout")
    }

    fn show_ret(ret: &Op) -> Shown {
        peers::show_result(ret)
    }

    fn show_state(node: &Self) -> Shown {
        let TokenRing { waiting, is_inside, lap } = node;
        show!(Station { waiting, in_critical_section: is_inside, lap_bit: u8::from(*lap) })
    }
}

impl TokenRing {
    fn take(&mut self, ctx: &mut Context<Self>) {
        self.lap ^= ctx.me.0 == 0;
        match self.waiting.take() {
            Some(call) => {
                self.is_inside = true;
                ctx.reply(call, Op::Acquire);
            }
            None => pass(Msg::Token, ctx),
        }
    }
}

fn pass(msg: Msg, ctx: &mut Context<TokenRing>) {
    ctx.send(NodeId((ctx.me.0 + 1) % ctx.nodes().len() as u8), msg);
    if ctx.me.0 == 0 {
        ctx.arm((), *ctx.config);
    }
}

pub fn scenarios() -> Vec<Scenario<TokenRing>> {
    let probed = peers::exclusive::<TokenRing>()
        .named("token-ring/probed")
        .about("The token is regenerated only after a probe has circled without finding it.")
        .fifo()
        .topology(Topology::Ring)
        .small(|world| world.clocks(Clocks::Perfect).delay(1..=2).losses(1))
        .large(|world| world.nodes(5).clients(5).losses(4).pause(30))
        .configure(|patience, world| *patience = world.nodes * world.longest_delay() + 1)
        .calls_return()
        .covers([ANEW.name, CONTENDS.name])
        .unaffected(["loss"], "it only delays calls, and changes no response")
        .deployable();
    let all_faults = probed
        .variant("all-faults")
        .about("Partitions drop tokens and probes, and timers drift.")
        .small(|world| world.nodes(2).clients(2))
        .large(|world| world.calls(4).drift(4).partitions(2).in_flight(InFlight::Dropped))
        .unaffected(
            ["split", "isolate", "one-way", "bridge", "ring", "drift"],
            "it only delays calls, and changes no response",
        );
    vec![
        probed.clone(),
        probed.breaks(Bug::Hasty, ONE).about("A timeout regenerates a token that is in use."),
        probed.breaks(Bug::NeverAnew, CALLS_RETURN).about("A lost token is never regenerated."),
        probed
            .variant("unordered")
            .links(Links::Unordered)
            .violates(ONE)
            .without("FIFO links")
            .about("A probe overtakes the token."),
        all_faults,
    ]
}
