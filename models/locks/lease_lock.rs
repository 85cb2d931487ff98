//! A lock with leases and fencing tokens, and the store that it protects.
//!
//! Leases are from <cite>Gray and Cheriton, Leases: An Efficient Fault-Tolerant Mechanism for
//! Distributed File Cache Consistency (SOSP 1989)</cite>, <https://doi.org/10.1145/74850.74870>.
//! Fencing tokens are the sequencers in section 2.4 of Burrows, *The Chubby Lock Service for
//! Loosely-Coupled Distributed Systems* (OSDI 2006),
//! <https://research.google.com/archive/chubby-osdi06.pdf>. Kleppmann explains why the resource
//! must check them in *How to do distributed locking* (2016),
//! <https://martin.kleppmann.com/2016/02/08/how-to-do-distributed-locking.html>.
//!
//! Node 0 is the lock server and node 1 the store. Every other node runs a client, which acquires
//! the lock, writes with its token, and releases the lock. Mutual exclusion is split into four
//! properties that need different assumptions:
//!
//! - **L1, one live lease**: the server grants no lease before the previous one has ended. L1 holds
//!   under all clocks and faults, because the server persists the token, and after a restart treats
//!   the last lease as live for one more lease duration. That wait is only useful with bounded
//!   clocks: in an asynchronous world, L1 describes the server's own state and not what clients
//!   believe.
//! - **L2, no phantom acquire**: when an acquire returns, its lease is still live. L2 holds if no
//!   node pauses and the client's timer, started at the request, expires before the server's,
//!   started at the grant: `belief + drift < lease - drift`. Crashes are harmless.
//! - **L3, mutual exclusion as the clients see it** (the property `one believer`): no two clients
//!   believe that they hold the lock. L3 holds under the assumptions of L2. No margin is large
//!   enough to cover a pause.
//! - **L4, writes land in grant order**: the store accepts no write whose token is older than that
//!   of an earlier write. L4 holds under all clocks and faults, so applications should rely on it.
//!   It needs unique tokens, so the server persists a token before it sends the grant.
//!
//! The lock also makes progress. The store refuses a write only if a newer lease has been granted,
//! every request that arrives is answered, and a lease that is not released expires.
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, pauses, crashes, torn steps, lost
//! saves, cancels, skew, drift, jumps. L2 and L3 need the assumptions above.
//!
//! `examples/servers/redis-lock.toml` shows the failure of `lease-lock/believed-paused` in the real
//! Redis.

mod variants;
mod words;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use models_parts::recovery;
use models_parts::{settings, switches};
use seedbed::prelude::*;
use seedbed::{Shown, show};

pub use variants::scenarios;

const SERVER: NodeId = NodeId(0);
const STORE: NodeId = NodeId(1);

/// A fencing token: the n-th lease has token n.
#[doc(alias = "fencing token")]
pub type Token = u64;

const ENDS: Marker<Token> = Marker::new("ends");
const WRITES: Marker<Token> = Marker::new("writes");
const REFUSES: &str = "refuses";
const EXPIRES: &str = "expires";
const WAITS: &str = "waits out a lease";
const TOO_LATE: &str = "comes too late";
const LAPSES: &str = "lapses";

#[derive(Debug, PartialEq)]
pub enum Bug {
    Unfenced,
    SaveAfterSend,
    Forgetful,
}

/// Bugs that leave the lock safe, but keep clients from using it.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum ProgressBug {
    /// The store demands a newer token for each write, and so refuses a holder's second write.
    RefusesHolder,
    /// The server ignores a release, and keeps the lease until it expires.
    IgnoresRelease,
    /// A restarted server treats the last lease as live, but arms no timer for it.
    NeverExpires,
    /// A client waits for the store's response without a timeout.
    NoTimeout,
}

settings! {
    /// The durations of a lease at the server and at the client.
    #[derive(Clone)]
    pub struct Config {
        /// How long a lease lasts at the server, from the grant.
        pub lease: u32,
        /// How long a client waits for a response, or considers its lease valid, from its call.
        pub belief: u32,
    }
    switches {
        fenced = false => Unfenced, saves_first = false => SaveAfterSend, waits = false => Forgetful
    }
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Msg {
    /// A client requests the lock.
    Ask(CallId),
    /// The server grants the lock, with this fencing token.
    Grant(CallId, Token),
    /// The server refuses, because another client holds the lock.
    Busy(CallId),
    /// A client releases its lease.
    Release(Token),
    /// A client writes to the store.
    Write(CallId, Token),
    /// The store accepts the write.
    Written(CallId),
    /// The store has seen a newer token.
    Refused(CallId),
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Timer {
    /// The lease ends at the server. There is at most one live lease and one such timer.
    Expire,
    /// A client's call has timed out, or the lease that this call acquired has expired.
    Lapse(CallId),
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Op {
    /// Requests the lock once, without waiting for it to become free.
    Acquire,
    /// Writes to the store. Fails if the client considers the lease expired.
    Write(Token),
    Release(Token),
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Ret {
    /// The caller holds the lock, with this token.
    Granted(Token),
    /// Another client holds the lock.
    Busy,
    /// The store accepted the write.
    Written,
    /// The store refused the write.
    Refused,
    /// The caller does not hold the lock any more.
    Released,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum LeaseLock {
    /// The lock server, node 0.
    Server(Server),
    /// The store, node 1.
    Store(Store),
    /// A client, on every other node.
    Client(Client),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Server {
    /// The newest token, which is on disk.
    issued: Token,
    held: Option<Token>,
}

/// The resource that the lock protects.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Store {
    /// The newest token, which is on disk.
    newest: Token,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Client {
    open: BTreeSet<CallId>,
    /// The leases that the client believes it holds, by the calls that acquired them.
    believed: BTreeMap<CallId, Token>,
}

impl LeaseLock {
    /// The number of leases that this node believes it holds.
    fn beliefs(&self) -> usize {
        if let LeaseLock::Client(client) = self { client.believed.len() } else { 0 }
    }

    /// The tokens of the leases that this node believes it holds.
    fn believed_tokens(&self) -> Vec<Token> {
        let LeaseLock::Client(client) = self else { return Vec::new() };
        client.believed.values().copied().collect()
    }
}

impl Protocol for LeaseLock {
    types!(Config = Config, Msg = Msg, Timer = Timer, Disk = Token, Op = Op, Ret = Ret);
    switches!(Self::Config);

    fn boot(ctx: &mut Context<Self>) -> Self {
        recovery::sync_at_boot(ctx);
        match ctx.me {
            SERVER => {
                // A client may still believe in the last lease, so the server treats it as live
                // again.
                let issued = *ctx.disk();
                let held = (issued > 0 && !ctx.has(Bug::Forgetful)).then_some(issued);
                if let Some(token) = held {
                    if !ctx.has(ProgressBug::NeverExpires) {
                        ctx.arm(Timer::Expire, ctx.config.lease);
                    }
                    ctx.mark(WAITS, token);
                }
                LeaseLock::Server(Server { issued, held })
            }
            STORE => LeaseLock::Store(Store { newest: *ctx.disk() }),
            _ => LeaseLock::Client(Client::default()),
        }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match self {
            LeaseLock::Server(server) => server.step(input, ctx),
            LeaseLock::Store(store) => store.step(input, ctx),
            LeaseLock::Client(client) => client.step(input, ctx),
        }
    }

    fn node_role(node: NodeId, _: &Config) -> Option<&'static str> {
        Some(match node {
            SERVER => "server",
            STORE => "store",
            _ => "client",
        })
    }

    fn show_msg(msg: &Msg) -> Shown {
        words::message(msg)
    }

    fn show_timer(timer: &Timer) -> Shown {
        match timer {
            Timer::Expire => show!("lease timer"),
            Timer::Lapse(call) => show!("timeout" { call }),
        }
    }

    fn show_op(op: &Op) -> Shown {
        match op {
            Op::Acquire => show!(Acquire),
            Op::Write(token) => show!(Write { token }),
            Op::Release(token) => show!(Release { token }),
        }
    }

    fn show_ret(ret: &Ret) -> Shown {
        match ret {
            Ret::Granted(token) => show!(Granted { token }),
            _ => Shown::debug(ret),
        }
    }

    fn show_disk(newest_token: &Token) -> Shown {
        show!(Disk { newest_token })
    }

    fn show_state(state: &Self) -> Shown {
        words::state(state)
    }
}

impl Server {
    fn step(&mut self, input: Input<LeaseLock>, ctx: &mut Context<LeaseLock>) {
        match input {
            Recv(client, Msg::Ask(call)) if self.held.is_some() => {
                ctx.send(client, Msg::Busy(call));
            }
            Recv(client, Msg::Ask(call)) => {
                self.issued += 1;
                self.held = Some(self.issued);
                let grant = Msg::Grant(call, self.issued);
                if ctx.has(Bug::SaveAfterSend) {
                    ctx.send(client, grant);
                    ctx.save(self.issued);
                    ctx.sync();
                } else {
                    recovery::persist(ctx, self.issued);
                    ctx.send(client, grant);
                }
                ctx.arm(Timer::Expire, ctx.config.lease);
            }
            Recv(_, Msg::Release(_)) if ctx.has(ProgressBug::IgnoresRelease) => {}
            Recv(_, Msg::Release(token)) if self.held == Some(token) => {
                self.held = None;
                ctx.disarm(Timer::Expire);
                ctx.mark(ENDS, token);
            }
            Fired(Timer::Expire) => {
                if let Some(token) = self.held.take() {
                    ctx.mark(ENDS, token);
                    ctx.mark(EXPIRES, token);
                }
            }
            _ => {}
        }
    }
}

impl Store {
    fn step(&mut self, input: Input<LeaseLock>, ctx: &mut Context<LeaseLock>) {
        match input {
            Recv(client, Msg::Write(call, token))
                if token < self.newest && !ctx.has(Bug::Unfenced)
                    || ctx.has(ProgressBug::RefusesHolder) && token == self.newest =>
            {
                ctx.mark(REFUSES, token);
                ctx.send(client, Msg::Refused(call));
            }
            Recv(client, Msg::Write(call, token)) => {
                self.newest = token.max(self.newest);
                ctx.save(self.newest);
                ctx.sync();
                ctx.mark(WRITES, token);
                ctx.send(client, Msg::Written(call));
            }
            _ => {}
        }
    }
}

impl Client {
    fn step(&mut self, input: Input<LeaseLock>, ctx: &mut Context<LeaseLock>) {
        // A deployed node may give a call the identifier of an old one, and so take its timer.
        if let Call(call, _) = &input {
            self.believed.remove(call);
        }
        match input {
            Call(call, Op::Acquire) => {
                // The client measures from here, and the server from its grant. So the client's
                // time ends first.
                ctx.arm(Timer::Lapse(call), ctx.config.belief);
                ctx.send(SERVER, Msg::Ask(call));
                self.open.insert(call);
            }
            Recv(_, Msg::Grant(call, token)) if self.open.remove(&call) => {
                self.believed.insert(call, token);
                ctx.reply(call, Ret::Granted(token));
            }
            Recv(_, Msg::Grant(_, token)) => ctx.mark(TOO_LATE, token),
            Call(call, Op::Write(token)) if self.acquired(token).is_some() => {
                if !ctx.has(ProgressBug::NoTimeout) {
                    ctx.arm(Timer::Lapse(call), ctx.config.belief);
                }
                ctx.send(STORE, Msg::Write(call, token));
                self.open.insert(call);
            }
            Call(call, Op::Write(_)) => ctx.fail(call),
            Call(call, Op::Release(token)) => {
                if let Some(acquired) = self.acquired(token) {
                    self.believed.remove(&acquired);
                    ctx.disarm(Timer::Lapse(acquired));
                    ctx.send(SERVER, Msg::Release(token));
                }
                ctx.reply(call, Ret::Released);
            }
            Recv(_, Msg::Busy(call)) => self.answer(call, Ret::Busy, ctx),
            Recv(_, Msg::Written(call)) => self.answer(call, Ret::Written, ctx),
            Recv(_, Msg::Refused(call)) => self.answer(call, Ret::Refused, ctx),
            Fired(Timer::Lapse(call)) => {
                if let Some(token) = self.believed.remove(&call) {
                    ctx.mark(LAPSES, token);
                } else if self.open.remove(&call) {
                    ctx.give_up(call);
                }
            }
            Cancel(call) => {
                self.open.remove(&call);
                ctx.disarm(Timer::Lapse(call));
            }
            _ => {}
        }
    }

    /// The call that acquired this token, if the client believes that it still holds the lease.
    fn acquired(&self, token: Token) -> Option<CallId> {
        self.believed.iter().find(|(_, held)| **held == token).map(|(call, _)| *call)
    }

    /// Completes a call, unless it was completed before or timed out.
    fn answer(&mut self, call: CallId, ret: Ret, ctx: &mut Context<LeaseLock>) {
        if self.open.remove(&call) {
            ctx.disarm(Timer::Lapse(call));
            ctx.reply(call, ret);
        }
    }
}
