//! A lock server that grants a lock until it is released, or as a lease that expires.
//!
//! Leases are from <cite>Gray and Cheriton, Leases: An Efficient Fault-Tolerant Mechanism for
//! Distributed File Cache Consistency (SOSP 1989)</cite>, <https://doi.org/10.1145/74850.74870>,
//! which already requires bounded clock drift. Node 0 is the server. Every other node runs a
//! client, which acquires the lock, uses it while it believes that it holds it, and releases it.
//! The protected resource checks nothing; `lease_lock.rs` shows what fencing tokens add.
//!
//! Guarantees: **only the newest grant is used**. Without leases this needs no clock, provided that
//! the server deduplicates requests and a release identifies its grant. With leases, a client must
//! measure its lease with a timer that starts at the request, and leave a margin for the drift of
//! both timers.
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, crashes, torn steps, cancels,
//! skew, drift, jumps. Only clients may crash. Without leases, the lock tolerates no lost message,
//! crash or cancel, because nobody would release it.

mod compatibility;
mod words;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use models_parts::{settings, switches, worlds};
use seedbed::prelude::*;
use seedbed::scenario::Assumption::{NoCancel, NoCrash, NoLoss};
use seedbed::world::{CALLS_RETURN, Clocks};
use seedbed::{Shown, holds, show};

pub use compatibility::Expiry;

use super::{
    EXPECTED, FREE, GRANTS, NEWEST, OWN_NODES, Script, USES, alone, has_own_nodes, network_faults,
    only_newest_used, wall_clock_faults, without_timers,
};

const SERVER: NodeId = NodeId(0);

const EXPIRES: &str = "expires";

/// The bugs that a variant can inject. A different kind of fault exposes each.
#[derive(Debug, PartialEq)]
pub enum Bug {
    /// The server does not deduplicate requests.
    Forgets,
    /// A release does not identify its grant.
    Unnamed,
    /// The client measures its lease on its wall clock, from the time of its request.
    OwnClock,
    /// The client compares its own clock with an expiry time from the server's clock.
    ServersClock,
}

/// Bugs of the server's rule for a client that asks again, and of the end of a lease.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum GrantBug {
    /// A delayed request replaces the grant of its client's later request.
    LateRequest,
    /// The server refuses the request of the client that holds the lock.
    RefusesHolder,
    /// The server arms no timer for a lease.
    NeverExpires,
    /// A client measures its lease from the arrival of the grant, and not from its request.
    FromGrant,
}

settings! {
    /// The durations of a lease at the server and at the client.
    #[derive(Clone, Copy)]
    pub struct Config {
        /// How long a lease lasts at the server; 0 if the lock is held until it is released.
        pub lease: u32,
        /// How long a client considers its lease valid, from its request.
        pub belief: u32,
        /// The time at which clocks stop. The server grants no lease that would expire later.
        pub end: u32,
    }
    switches { named = false => Unnamed, remembers = false => Forgets }
    bugs_in expiry: Expiry
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Msg {
    /// A client requests the lock.
    Ask(CallId),
    /// The server grants the lock, with the grant's number and its expiry time on the server's
    /// clock.
    Grant(CallId, u64, u32),
    /// The lock is held by another client.
    Busy(CallId),
    /// A client releases the grant that this call acquired.
    Release(CallId),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Timer {
    /// The lease ends at the server.
    Expire,
    /// The client's request has timed out, or its lease has expired.
    Lapse,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Op {
    /// Requests the lock once.
    Acquire,
    /// Uses the protected resource, if the client believes that it holds the lock.
    Use,
    Release,
}

/// A node. A call returns whether the client believes that it holds the lock.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum LockServer {
    /// The lock server, node 0.
    Server(Server),
    /// A client, on every other node.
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
    /// When the grant ends by the client's clock, unless a timer ends it.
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

    fn node_role(node: NodeId, _: &Config) -> Option<&'static str> {
        Some(if node == SERVER { "lock server" } else { "client" })
    }

    fn show_msg(msg: &Msg) -> Shown {
        words::message(msg)
    }

    fn show_timer(timer: &Timer) -> Shown {
        match timer {
            Timer::Expire => show!("lease timer"),
            Timer::Lapse => show!("validity timer"),
        }
    }

    fn show_ret(holds_lock: &bool) -> Shown {
        show!(Result { holds_lock })
    }

    fn show_state(state: &Self) -> Shown {
        words::state(state)
    }
}

impl Server {
    fn step(&mut self, input: Input<LockServer>, ctx: &mut Context<LockServer>) {
        let Config { lease, end, .. } = *ctx.config;
        match input {
            Recv(_, Msg::Ask(call)) if !ctx.has(Bug::Forgets) && !self.answered.insert(call) => {}
            Recv(client, Msg::Ask(call)) => {
                let is_free = self.held.is_none_or(|held| replaces(call, held, ctx));
                let ends = ctx.now() + lease;
                if !is_free || lease > 0 && ends > end {
                    return ctx.send(client, Msg::Busy(call));
                }
                self.grants += 1;
                self.held = Some(call);
                ctx.mark(GRANTS, self.grants);
                ctx.send(client, Msg::Grant(call, self.grants, ends));
                if lease > 0 && !ctx.has(GrantBug::NeverExpires) {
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

/// Whether a request replaces the grant of the call `held`. A client that asks again has no more
/// use for its old lease. But a request that has timed out may arrive after the next one.
fn replaces(call: CallId, held: CallId, ctx: &Context<LockServer>) -> bool {
    let is_late = call.number < held.number && !ctx.has(GrantBug::LateRequest);
    call.process == held.process && !is_late && !ctx.has(GrantBug::RefusesHolder)
}

impl Client {
    fn step(&mut self, input: Input<LockServer>, ctx: &mut Context<LockServer>) {
        let Config { lease, belief, .. } = *ctx.config;
        match input {
            Call(call, Op::Acquire) => {
                self.open = Some((call, ctx.now()));
                self.granted = None;
                let reads_clock = ctx.has(Bug::OwnClock) || ctx.has(Bug::ServersClock);
                if lease > 0 && !reads_clock && !ctx.has(GrantBug::FromGrant) {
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
                if lease > 0 && ctx.has(GrantBug::FromGrant) {
                    ctx.arm(Timer::Lapse, belief);
                }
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

/// The scenarios: explicit release in an asynchronous world, and leases in a world with clocks.
pub fn scenarios() -> Vec<Scenario<LockServer>> {
    let released = released();
    let timer = timer(&released);
    let (alone_leased, all_faults) = (alone_leased(), all_faults());
    vec![
        released.clone(),
        released.breaks(Bug::Forgets, NEWEST).about("A duplicated request is granted twice."),
        released
            .breaks(Bug::Unnamed, NEWEST)
            .about("A delayed release frees another client's lock."),
        timer.clone(),
        timer
            .variant("no-margin")
            .about("The client's lease is as long as the server's, with no margin for drift.")
            .with(|config| config.belief = config.lease)
            .violates(NEWEST),
        timer.breaks(Bug::OwnClock, NEWEST).about("A clock that jumps back extends a lease."),
        timer
            .breaks(Bug::ServersClock, NEWEST)
            .about("The client reads the server's expiry time on a clock that is behind.")
            .shows_bug(
                "Well-known mistake",
                "A lease is written by one clock and read by another.",
            ),
        alone_released(),
        alone_leased.clone(),
        alone_leased
            .breaks(GrantBug::RefusesHolder, EXPECTED)
            .about("The holder asks again, and is refused because of its own lease."),
        all_faults.clone(),
        all_faults
            .breaks(GrantBug::LateRequest, NEWEST)
            .about("A request that has timed out arrives late, and replaces a newer grant."),
        all_faults
            .breaks(GrantBug::NeverExpires, FREE)
            .about("A lease that its client does not release never ends."),
        partitioned(),
        partitioned()
            .breaks(GrantBug::FromGrant, NEWEST)
            .about("A partition delays a grant, from whose arrival the client measures its lease."),
    ]
}

/// What all scenarios share.
fn base() -> Scenario<LockServer> {
    Scenario::<LockServer>::with_config(Config::correct())
        .servers(1)
        .adapt(worlds::only_clients_crash)
        .needs(OWN_NODES, has_own_nodes)
        .monitor(NEWEST, 0, only_newest_used)
        .covers([USES.name])
        .deployable()
}

/// Two clients that acquire, use and release the lock.
fn released() -> Scenario<LockServer> {
    base()
        .named("lock-server/released")
        .assumes(CALLS_RETURN, &[NoLoss])
        .about("The lock is held until it is released, and no other client uses it meanwhile.")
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
}

/// Two clients that use the lock until their lease is over. Clocks differ, drift and jump.
fn timer(released: &Scenario<LockServer>) -> Scenario<LockServer> {
    released
        .variant("timer")
        .about("A timer ends the client's lease before the server's; no clocks are compared.")
        .with(|config| (config.lease, config.belief) = (6, 4))
        .small(|world| world.calls(2).duplicates(0).drift(1).delay(1..=1))
        .small(|world| world.skew(1).jump(2).jumps(1).horizon(14))
        .large(|world| world.calls(30).duplicates(0).horizon(280).jump(4).jumps(3))
        .configure(|config, world| config.end = world.horizon)
        .when_deployed(|scenario| scenario.with(|config| config.end = u32::MAX))
        .workload(|client| {
            let op = match client.last {
                Some((Op::Acquire | Op::Use, Outcome::Ok(true))) => Op::Use,
                _ => Op::Acquire,
            };
            (client.node(), op)
        })
        .covers([USES.name, EXPIRES])
}

/// The calls of a lone client. It asks again while it holds the lock.
fn script(_round: u16) -> Script<LockServer> {
    vec![
        (Op::Use, Outcome::Ok(false)),
        (Op::Acquire, Outcome::Ok(true)),
        (Op::Acquire, Outcome::Ok(true)),
        (Op::Use, Outcome::Ok(true)),
        (Op::Release, Outcome::Ok(false)),
    ]
}

fn is_free(system: &System<'_, LockServer>) -> bool {
    let Some(LockServer::Server(server)) = system.state(SERVER) else { return false };
    holds!(server.held.is_none(), "the holder at {SERVER} is still {:?}", server.held)
}

/// A lone client without leases, while the clocks run.
fn alone_released() -> Scenario<LockServer> {
    alone(base(), script)
        .named("lock-server/alone")
        .assumes(CALLS_RETURN, &[NoLoss])
        .assumes(EXPECTED, &[NoCrash, NoCancel])
        .assumes(FREE, &[NoLoss, NoCrash, NoCancel])
        .about("A lone client gets the lock and can use it, and its release frees the lock.")
        .small(|world| world.nodes(2).calls(5).clocks(Clocks::Perfect).delay(1..=1).horizon(2))
        .large(|world| world.calls(20))
        .needs("whole rounds of five calls", |_, world| world.calls.is_multiple_of(5))
        .in_the_end(FREE, is_free)
}

/// Switches leases on. Their durations leave a margin for a drift of 1.
fn leased(config: &mut Config) {
    (config.lease, config.belief, config.end) = (7, 4, u32::MAX);
}

fn alone_leased() -> Scenario<LockServer> {
    alone(without_timers(base()), script)
        .named("lock-server/alone-leased")
        .assumes(CALLS_RETURN, &[NoLoss])
        .assumes(EXPECTED, &[NoCrash, NoCancel])
        .about("A lone client gets a lease, and can use the lock until it releases the lease.")
        .with(leased)
        .small(|world| world.nodes(2).calls(10))
        .large(|world| world.calls(20))
}

/// Two clients whose requests are answered in time, unless a fault prevents it.
fn partitioned() -> Scenario<LockServer> {
    const OPS: [Op; 3] = [Op::Acquire, Op::Use, Op::Release];
    base()
        .named("lock-server/partitioned")
        .about("A partition delays a grant, and the client's lease still ends before the server's.")
        .with(|config| (config.lease, config.belief, config.end) = (5, 3, u32::MAX))
        .small(|world| world.calls(3).clocks(Clocks::Perfect).delay(0..=1).partitions(1))
        .large(|world| network_faults(world).nodes(4).clients(3).calls(18))
        .workload(|client| (client.node(), OPS[usize::from(client.number) % OPS.len()]))
        .in_the_end(FREE, is_free)
}

/// Leases under every fault that they tolerate. A message may take longer than a client waits, and
/// a client tries to use the lock whatever its last call returned. With few calls, the other
/// clients only request the lock once, which keeps the search small.
fn all_faults() -> Scenario<LockServer> {
    const OPS: [Op; 6] = [Op::Acquire, Op::Acquire, Op::Use, Op::Use, Op::Release, Op::Use];
    base()
        .named("lock-server/all-faults")
        .about("With leases, only the newest grant is used, and the lock becomes free again.")
        .with(leased)
        .steady_servers()
        .small(|world| world.calls(3).clocks(Clocks::Perfect).delay(0..=5))
        .cancels(1)
        .large(|world| world.nodes(4).clients(3).calls(18).scale(10).drift(1).delay(0..=3))
        .large(|world| network_faults(world).crashes(2).torn(1).cancels(3).patience(1))
        .large(wall_clock_faults)
        .workload(|client| {
            let is_done = client.params.calls <= 3 && client.id > 0 && client.number > 0;
            (!is_done).then(|| (client.node(), OPS[usize::from(client.number) % OPS.len()]))
        })
        .in_the_end(FREE, is_free)
        .unaffected(["skew", "jump"], "timers end the leases")
}
