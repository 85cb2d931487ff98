//! A lock server that grants a lock until it is released, or as a lease that ends by itself.
//!
//! Leases are by <cite>Gray and Cheriton (SOSP 1989)</cite>, who already require bounded clock
//! drift. Node 0 is the server, and every other node runs a client, which acquires the lock, uses
//! it as long as it believes to have it, and releases it. Nothing checks the lock where it is used.
//! The lease lock in this folder shows what a store that checks tokens adds.
//!
//! Guarantees: **only the newest grant is used**. Without leases this needs no clock, if the server
//! knows the requests that it has answered, and a client names the grant that it releases. With
//! leases it needs a client that measures its time with a timer, from its request on, with a margin
//! for the drift of both timers.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use seedbed::prelude::*;

pub use crate::compatibility::Expiry;

use super::{GRANTS, NEWEST, USES, only_newest_used};

const SERVER: NodeId = NodeId(0);

const EXPIRES: &str = "expires";

/// Each decides under another kind of fault.
#[derive(Debug, PartialEq)]
pub enum Bug {
    /// The server does not know which requests it has answered.
    Forgets,
    /// A client does not name the grant that it releases.
    Unnamed,
    /// A lease ends by the client's clock, which it read when it made its request.
    OwnClock,
    /// A lease ends by the client's clock, at the time that the server's clock named.
    ServersClock,
}

settings! {
    /// The durations.
    #[derive(Clone, Copy)]
    pub struct Config {
        /// How long a lease lasts at the server; 0 if the lock is held until it is released.
        pub lease: u32,
        /// How long a client believes to hold a lease, from its request.
        pub belief: u32,
        /// When clocks stop. The server grants no lease that would end later.
        pub end: u32,
    }
    switches { named = false => Unnamed, remembers = false => Forgets }
    bugs_in expiry: Expiry
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Msg {
    /// A client requests the lock.
    Ask(CallId),
    /// The n-th grant, and when it ends by the server's clock.
    Grant(CallId, u64, u32),
    /// The lock is held by another client.
    Busy(CallId),
    /// A client releases what it was granted by this call.
    Release(CallId),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Timer {
    /// The lease ends at the server.
    Expire,
    /// The client's request, or its lease, is over.
    Lapse,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Op {
    /// Requests the lock once.
    Acquire,
    /// Uses what the lock protects, if the client believes to hold the lock.
    Use,
    Release,
}

/// A node. The response to a call is whether the client believes to hold the lock.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum LockServer {
    /// Node 0.
    Server(Server),
    /// Every other node.
    Client(Client),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Server {
    /// The number of grants so far.
    grants: u64,
    /// The call that holds the lock.
    held: Option<CallId>,
    answered: BTreeSet<CallId>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Client {
    /// The open request, and when it was made.
    open: Option<(CallId, u32)>,
    granted: Option<Grant>,
}

/// What a client holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Grant {
    call: CallId,
    number: u64,
    /// When it ends by the client's clock, unless a timer ends it.
    end: Option<u32>,
}

impl Protocol for LockServer {
    types!(Config = Config, Msg = Msg, Timer = Timer, Op = Op, Ret = bool);
    switches!(Self::Config);

    fn boot(ctx: &mut Context<Self>) -> Self {
        match ctx.me {
            SERVER => LockServer::Server(Server::default()),
            _ => LockServer::Client(Client::default()),
        }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match self {
            LockServer::Server(server) => server.step(input, ctx),
            LockServer::Client(client) => client.step(input, ctx),
        }
    }
}

impl Server {
    fn step(&mut self, input: Input<LockServer>, ctx: &mut Context<LockServer>) {
        let Config { lease, end, .. } = *ctx.config;
        match input {
            Recv(_, Msg::Ask(call)) if !ctx.has(Bug::Forgets) && !self.answered.insert(call) => {}
            Recv(client, Msg::Ask(call)) => {
                // A client that asks again has no more use for its old lease.
                let is_free = self.held.is_none_or(|held| held.process == call.process);
                let ends = ctx.now() + lease;
                if !is_free || lease > 0 && ends > end {
                    return ctx.send(client, Msg::Busy(call));
                }
                self.grants += 1;
                self.held = Some(call);
                ctx.mark(GRANTS, self.grants);
                ctx.send(client, Msg::Grant(call, self.grants, ends));
                if lease > 0 {
                    ctx.arm(Timer::Expire, lease);
                }
            }
            Recv(_, Msg::Release(call)) if self.held == Some(call) || ctx.has(Bug::Unnamed) => {
                self.held = None;
                ctx.disarm(Timer::Expire);
            }
            Fired(Timer::Expire) => {
                self.held = None;
                ctx.mark(EXPIRES, self.grants);
            }
            _ => {}
        }
    }
}

impl Client {
    fn step(&mut self, input: Input<LockServer>, ctx: &mut Context<LockServer>) {
        let Config { lease, belief, .. } = *ctx.config;
        match input {
            Call(call, Op::Acquire) => {
                self.open = Some((call, ctx.now()));
                self.granted = None;
                if lease > 0 && !ctx.has(Bug::OwnClock) && !ctx.has(Bug::ServersClock) {
                    ctx.arm(Timer::Lapse, belief);
                }
                ctx.send(SERVER, Msg::Ask(call));
            }
            Recv(_, Msg::Grant(call, number, ends)) => {
                let Some((_, asked)) = self.open.take_if(|(open, _)| *open == call) else { return };
                let end = if ctx.has(Bug::OwnClock) {
                    Some(asked + lease)
                } else {
                    ctx.has(Bug::ServersClock).then_some(ends)
                };
                self.granted = Some(Grant { call, number, end });
                ctx.reply(call, true);
            }
            Recv(_, Msg::Busy(call)) if self.open.is_some_and(|(open, _)| open == call) => {
                self.open = None;
                ctx.disarm(Timer::Lapse);
                ctx.reply(call, false);
            }
            Fired(Timer::Lapse) => {
                self.granted = None;
                if let Some((call, _)) = self.open.take() {
                    ctx.reply(call, false);
                }
            }
            Call(call, Op::Use) => {
                let granted = self.granted.filter(|it| it.end.is_none_or(|end| ctx.now() < end));
                if let Some(Grant { number, .. }) = granted {
                    ctx.mark(USES, number);
                }
                ctx.reply(call, granted.is_some());
            }
            Call(call, Op::Release) => {
                if let Some(granted) = self.granted.take() {
                    ctx.disarm(Timer::Lapse);
                    ctx.send(SERVER, Msg::Release(granted.call));
                }
                ctx.reply(call, false);
            }
            _ => {}
        }
    }
}

/// Locks that are released, in an asynchronous world, and leases with clocks.
pub fn scenarios() -> Vec<Scenario<LockServer>> {
    let released = released();
    let timer = timer(&released);
    vec![
        released.clone(),
        released
            .breaks(Bug::Forgets, NEWEST)
            .about("A request that arrives twice is granted twice."),
        released
            .breaks(Bug::Unnamed, NEWEST)
            .about("A late release frees the lock of another client."),
        timer.clone(),
        timer
            .variant("no-margin")
            .about("The client's lease is as long as the server's.")
            .with(|config| config.belief = config.lease)
            .violates(NEWEST),
        timer.breaks(Bug::OwnClock, NEWEST).about("A clock that jumps back makes a lease longer."),
        timer
            .breaks(Bug::ServersClock, NEWEST)
            .about("The client's clock is behind the server's.")
            .shows_bug("lukas-krecan/ShedLock#231", "A lease that one clock wrote, another reads."),
    ]
}

/// Two clients that acquire, use and release the lock.
fn released() -> Scenario<LockServer> {
    Scenario::<LockServer>::with_config(Config::correct())
        .named("lock-server/released")
        .about("The lock is free after its release only: nobody else uses it before.")
        .servers(1)
        .small(|world| world.nodes(3).calls(5).duplicates(1))
        .large(|world| world.calls(30).scale(10).duplicates(3))
        .workload(|client| {
            let op = match client.last {
                Some((Op::Acquire, Outcome::Ok(true))) => Op::Use,
                Some((Op::Use, Outcome::Ok(true))) => Op::Release,
                _ => Op::Acquire,
            };
            (client.node(), op)
        })
        .monitor(NEWEST, 0, only_newest_used)
        .covers([USES.name])
        .deployable()
}

/// Two clients that use the lock until their lease is over. Clocks differ, drift and jump.
fn timer(released: &Scenario<LockServer>) -> Scenario<LockServer> {
    released
        .variant("timer")
        .about("A client's lease ends by a timer before the server's: no clock is compared.")
        .with(|config| (config.lease, config.belief) = (6, 4))
        .small(|world| world.calls(2).duplicates(0).drift(1).delay(1..=1))
        .small(|world| world.skew(1).jump(2).jumps(1).horizon(14))
        .large(|world| world.calls(30).duplicates(0).horizon(280).jump(4).jumps(3))
        .configure(|config, world| config.end = world.horizon)
        .workload(|client| {
            let op = match client.last {
                Some((Op::Acquire | Op::Use, Outcome::Ok(true))) => Op::Use,
                _ => Op::Acquire,
            };
            (client.node(), op)
        })
        .covers([USES.name, EXPIRES])
}
