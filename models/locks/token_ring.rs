//! A token goes round a ring, and is made anew when it is lost.
//!
//! <cite>Le Lann, Distributed systems: towards a formal approach (IFIP 1977)</cite>. Who has the
//! token may enter. If node 0 misses it, that proves nothing: it may be with a slow holder. So node
//! 0 sends a *probe* after it, which a holder swallows. On FIFO links no probe overtakes the token.
//! If one comes back first, the token is lost. Nor does the token overtake a probe of the lap
//! before, so one bit tells the laps apart.
//!
//! Guarantees, if links are FIFO and duplicate nothing, under any timing and with losses: one node
//! is inside, and every call returns.

use serde::{Deserialize, Serialize};

use seedbed::prelude::*;
use seedbed::scenario::{CALLS_RETURN, Clocks, Links, Topology};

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
    /// At node 0: changes whenever the token comes back, or is made.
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
        .about("A new token is made only when a probe has gone round without meeting the old one.")
        .fifo()
        .topology(Topology::Ring)
        .small(|world| world.clocks(Clocks::Perfect).delay(1..=2).losses(1))
        .large(|world| world.nodes(5).clients(5).losses(4).pause(30))
        .configure(|patience, world| *patience = world.nodes * world.longest_delay() + 1)
        .calls_return()
        .covers([ANEW.name, CONTENDS.name])
        .unaffected(["loss"], "each call returns the same, only later")
        .deployable();
    vec![
        probed.clone(),
        probed.breaks(Bug::Hasty, ONE).about("A holder is slow, and node 0 makes a second token."),
        probed.breaks(Bug::NeverAnew, CALLS_RETURN).about("The token is lost, and all wait."),
        probed
            .variant("unordered")
            .links(Links::Unordered)
            .violates(ONE)
            .without("FIFO links")
            .about("A probe overtakes the token."),
    ]
}
