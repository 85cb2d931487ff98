//! A protocol that shows what its runtime does.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use seedbed::prelude::*;
use seedbed::runtime::Handle;
use serde::{Deserialize, Serialize};

use crate::eventually;

/// The generation and the identifier of a call.
pub type Id = (u64, CallId);

/// What a test shares with its nodes.
#[derive(Debug, Default)]
pub struct Shared {
    /// The calls that the protocol has seen.
    pub calls: Mutex<Vec<Id>>,
    /// The operations of these calls.
    pub ops: Mutex<Vec<Op>>,
    /// Node 1 handles no message while the test holds this.
    pub gate: Mutex<()>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Op {
    /// Returns this number at once.
    Return(u32),
    /// Returns this number by way of node 1.
    Echo(u32),
    /// Returns the clock after so many units.
    Sleep(u32),
    Hang,
    FailWhenCancelled,
    Panic,
    Exit,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Msg {
    Request(CallId, u32),
    Response(CallId, u32),
}

/// A node with its open calls.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Probe(BTreeMap<CallId, Op>);

impl Protocol for Probe {
    types!(Config = Arc<Shared>, Msg = Msg, Timer = CallId, Op = Op, Ret = u32);

    fn boot(_: &mut Context<Self>) -> Self {
        Probe(BTreeMap::new())
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, op) => {
                ctx.config.ops.lock().unwrap().push(op.clone());
                ctx.config.calls.lock().unwrap().push((ctx.call_generation(), call));
                match op {
                    Op::Return(number) => return ctx.reply(call, number),
                    Op::Echo(number) => ctx.send(NodeId(1), Msg::Request(call, number)),
                    Op::Sleep(units) => ctx.arm(call, units),
                    Op::Hang | Op::FailWhenCancelled => {}
                    Op::Panic => panic!("as it was told"),
                    Op::Exit => ctx.exit(),
                }
                self.0.insert(call, op);
            }
            Recv(from, Msg::Request(call, number)) => {
                drop(ctx.config.gate.lock());
                ctx.send(from, Msg::Response(call, number));
            }
            Recv(_, Msg::Response(call, number)) if self.0.remove(&call).is_some() => {
                ctx.reply(call, number);
            }
            Fired(call) if self.0.remove(&call).is_some() => ctx.reply(call, ctx.now()),
            Cancel(call) if self.0.remove(&call) == Some(Op::FailWhenCancelled) => ctx.fail(call),
            _ => {}
        }
    }
}

/// A scenario of the probe, and what its nodes share with the test.
pub fn scenario() -> (Scenario<Probe>, Arc<Shared>) {
    let shared = Arc::new(Shared::default());
    (Scenario::with_config(Arc::clone(&shared)).losses(1).crashes(1).deployable(), shared)
}

impl Shared {
    pub fn ids(&self) -> Vec<Id> {
        self.calls.lock().unwrap().clone()
    }

    /// Waits until the protocol has seen so many calls.
    pub fn wait_for_calls(&self, count: usize) {
        eventually(|| self.calls.lock().unwrap().len() >= count);
    }

    /// Makes a call that the protocol sees, and cancels it.
    pub fn abandon(&self, node: &Handle<Probe>, op: Op) {
        let before = self.calls.lock().unwrap().len();
        let call = node.call_with_timeout(op, Duration::MAX);
        self.wait_for_calls(before + 1);
        call.cancel();
        assert_eq!(call.wait(), Outcome::Unknown);
    }
}
