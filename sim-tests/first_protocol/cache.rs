//! A register in a store, with caches that hold an exclusive lease and write back later.

use seedbed::judge::object::{Register, register};
use seedbed::prelude::*;
use seedbed::scenario::Clocks;

const STORE: NodeId = NodeId(0);

#[derive(Clone, Copy, Debug)]
pub struct Times {
    pub lease: u32,
    /// How much longer than a cache the store counts a lease.
    pub margin: u32,
    pub write_back: u32,
}

pub const TIMES: Times = Times { lease: 6, margin: 1, write_back: 1 };

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Bug {
    /// The store accepts the flush of an old lease.
    Unfenced,
    /// A cache uses its lease until the timer fires, also after a pause.
    TrustsTimer,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Op {
    Get,
    Put(u32),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize)]
pub enum Msg {
    Acquire { call: CallId },
    Grant { call: CallId, epoch: u32, value: u32 },
    Busy { call: CallId },
    Flush { call: CallId, epoch: u32, value: u32 },
    Flushed { call: CallId },
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    Lease,
    WriteBack,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Cache {
    value: u32,
    epoch: u32,
    leased: bool,
    open: Option<(CallId, Op)>,
}

impl Cache {
    fn serve(&mut self, call: CallId, op: Op, ctx: &mut Context<Self>) {
        match op {
            Op::Get => ctx.reply(call, self.value),
            Op::Put(_) => {
                self.open = Some((call, op));
                ctx.arm(Timer::WriteBack, ctx.config.write_back);
            }
        }
    }

    fn take(&mut self, call: CallId) -> Option<Op> {
        self.open.take_if(|(open, _)| *open == call).map(|(_, op)| op)
    }
}

impl Protocol for Cache {
    types!(Config = Times, Msg = Msg, Timer = Timer, Op = Op, Ret = u32);

    fn boot(_: &mut Context<Self>) -> Self {
        Cache::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            // The store.
            Recv(from, Msg::Acquire { call }) if self.leased => ctx.send(from, Msg::Busy { call }),
            Recv(from, Msg::Acquire { call }) => {
                self.leased = true;
                self.epoch += 1;
                ctx.arm(Timer::Lease, ctx.config.lease + ctx.config.margin);
                ctx.send(from, Msg::Grant { call, epoch: self.epoch, value: self.value });
            }
            Recv(_, Msg::Flush { epoch, .. }) if epoch != self.epoch && !ctx.has(Bug::Unfenced) => {
            }
            Recv(from, Msg::Flush { call, epoch: _, value }) => {
                self.value = value;
                ctx.send(from, Msg::Flushed { call });
            }
            // A cache.
            Call(call, op)
                if self.leased
                    && (ctx.has(Bug::TrustsTimer) || ctx.left(&Timer::Lease) > Some(0)) =>
            {
                self.serve(call, op, ctx)
            }
            Call(call, op) => {
                self.leased = false;
                self.open = Some((call, op));
                ctx.arm(Timer::Lease, ctx.config.lease);
                ctx.send(STORE, Msg::Acquire { call });
            }
            Recv(_, Msg::Grant { call, epoch, value }) => {
                if let Some(op) = self.take(call) {
                    (self.leased, self.epoch, self.value) = (true, epoch, value);
                    self.serve(call, op, ctx);
                }
            }
            Recv(_, Msg::Busy { call }) => {
                if self.take(call).is_some() {
                    ctx.fail(call);
                }
            }
            Recv(_, Msg::Flushed { call }) => {
                if let Some(Op::Put(value)) = self.take(call) {
                    self.value = value;
                    ctx.reply(call, value);
                }
            }
            Fired(Timer::WriteBack) => {
                if let Some((call, Op::Put(value))) = self.open.clone() {
                    ctx.send(STORE, Msg::Flush { call, epoch: self.epoch, value });
                }
            }
            Fired(Timer::Lease) => {
                self.leased = false;
                ctx.disarm(Timer::WriteBack);
                if let Some((call, _)) = self.open.take() {
                    ctx.give_up(call);
                }
            }
            Cancel(_) => {}
        }
    }
}

/// Two clients with one call each, and a pause. The workload reads if it chooses `read`.
pub fn without_stopwatches(times: Times, read: u32) -> Scenario<Cache> {
    Scenario::<Cache>::with_config(times)
        .named("cache/paused")
        .servers(1)
        .clocks(Clocks::Perfect)
        .delay(0..=1)
        .pauses(1)
        .workload(move |client| {
            let op = if client.choose(2) == read { Op::Get } else { Op::Put(client.unique()) };
            (client.node(), op)
        })
        .linearizable_as(Register { initial: 0 }, |op, ret| match op {
            Op::Put(value) => Some((register::Op::Write(*value), ret.map(|_| register::Ret::Done))),
            Op::Get => Some((register::Op::Read, ret.map(|value| register::Ret::Value(*value)))),
        })
}

pub fn scenario(times: Times) -> Scenario<Cache> {
    without_stopwatches(times, 0).stopwatches()
}
