//! Ricart and Agrawala's mutual exclusion: a node enters when all others have agreed.
//!
//! <cite>Ricart and Agrawala, An optimal algorithm for mutual exclusion in computer networks (CACM
//! 1981)</cite>. A node agrees to a request at once, unless it has an earlier one itself. Then it
//! agrees when it leaves. So one message does for Lamport's acknowledgement and release.
//!
//! Guarantees, if links lose nothing, in whatever order they deliver: one node is inside, nobody
//! waits for ever, and requests are granted in the order of their stamps, with 2 (n - 1) messages
//! each.

use std::collections::BTreeSet;
use std::mem::take;

use serde::{Deserialize, Serialize};

use seedbed::prelude::*;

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
    Agree,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct RicartAgrawala {
    clock: u32,
    /// The node's own request, until it leaves.
    own: Option<Stamp>,
    /// The call that waits, and who has agreed.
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
}

pub fn scenarios() -> Vec<Scenario<RicartAgrawala>> {
    let deferred = peers::scenario::<RicartAgrawala>(|world| 2 * (world.nodes - 1))
        .named("ricart-agrawala/deferred")
        .about("A node with an earlier request agrees only when it leaves.")
        .monitor(IN_ORDER, None, peers::in_order)
        .deployable();
    vec![
        deferred.clone(),
        deferred.breaks(Bug::BothAgree, ONE).about("Of two equal clocks, each gives way."),
        deferred.breaks(Bug::BothDefer, GOES_ON).about("Of two equal clocks, none gives way."),
        deferred
            .breaks(Bug::OldClock, IN_ORDER)
            .about("A clock ignores what it hears, and a later request has an earlier stamp."),
        peers::lossy(&deferred),
        peers::duplicated(&deferred, CHEAP).about("A request comes twice, and is answered twice."),
    ]
}
