//! Redlock: a lock over several independent lock servers.
//!
//! The source is <cite>Sanfilippo, Distributed Locks with Redis</cite>,
//! <https://redis.io/docs/latest/develop/clients/patterns/distributed-locks/>. Nodes 0 to 2 are the
//! servers, and every other node runs a client. A client requests a lease from each server, with a
//! unique value: here the id of its call. It holds the lock from the moment a majority has granted
//! it until its validity time ends. The validity time is the lease duration minus a margin for
//! drift, measured from the request. To release the lock, the client asks every server to delete
//! the lease if it has the client's value.
//!
//! A lease can't provide mutual exclusion under all clocks and faults. The property here, `one
//! believer`, is **mutual exclusion as the clients see it**: at most one client believes that it
//! holds the lock. It holds if no client pauses and timers drift within the margin, whatever the
//! wall clocks show. It holds even if servers lose their leases in a crash, because a restarted
//! server waits for one lease duration. Kleppmann explains why this is not enough to protect a
//! resource, in *How to do distributed locking* (2016),
//! <https://martin.kleppmann.com/2016/02/08/how-to-do-distributed-locking.html>. The fencing tokens
//! of `lease_lock.rs` are enough.
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, crashes, torn steps, lost saves,
//! cancels, skew, drift, jumps. The source's examples have five servers; this model always has
//! three. The number of clients therefore decides `nodes`, and any other value is refused.

mod words;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use models_parts::recovery;
use models_parts::{settings, switches};
use seedbed::prelude::*;
use seedbed::scenario::Assumption::{NoCancel, NoCrash, NoDroppingPartition, NoReordering};
use seedbed::world::{CALLS_RETURN, Clocks};
use seedbed::{Shown, holds, show};

use super::{EXPECTED, FREE, alone, network_faults, wall_clock_faults, without_timers};

const SERVERS: [NodeId; 3] = [NodeId(0), NodeId(1), NodeId(2)];
/// The number of servers that must grant the lock.
const MAJORITY: usize = 2;

const EXPIRES: Marker<NodeId> = Marker::new("expires");
const WAITS: Marker<NodeId> = Marker::new("waits out a lease");

/// The bugs that a variant can inject. With each, a second majority grants the lock too early.
#[derive(Debug, PartialEq)]
pub enum Bug {
    /// A server expires leases by its wall clock, as Redis does.
    WallClock,
    /// A client adds the drift margin to its validity time instead of subtracting it.
    AddsMargin,
    /// A server grants a lease immediately after a restart.
    Forgetful,
}

/// Bugs that leave the lock safe, but keep clients from acquiring it.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum ProgressBug {
    /// A server ignores a release, and keeps the lease until it expires.
    IgnoresRelease,
    /// A restarted server arms no timer, and never grants a lease again.
    NeverResumes,
}

/// Mistakes of a client that a fault exposes.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum ClientBug {
    /// A client starts its timer when a majority has granted the lock, and not at its request.
    FromGrant,
    /// A client counts responses instead of servers.
    CountsCopies,
    /// A client's validity time is as long as a lease.
    NoMargin,
}

settings! {
    #[derive(Clone, Default)]
    pub struct Config {
        /// How long a lease lasts at a server.
        pub lease: u32,
        /// The margin for drift: how much shorter a client's validity time is than a lease.
        pub margin: u32,
    }
    switches {
        adds_margin = true => AddsMargin, wall_clock = true => WallClock,
        forgetful = true => Forgetful
    }
}

/// The messages. Each carries the id of the call that requests the lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Msg {
    Ask(CallId),
    Grant(CallId),
    /// The server has granted another lease.
    Busy(CallId),
    Release(CallId),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Timer {
    /// The lease ends at a server.
    Expire,
    /// The client's validity time has ended.
    Lapse,
}

/// The operations. Each returns whether the client believes that it holds the lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Op {
    /// Requests the lock once.
    Acquire,
    /// Uses the protected resource, if the client believes that it holds the lock.
    Use,
    Release,
}

/// A node. A server persists only the fact that it has run before.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum QuorumLock {
    Server(Server),
    Client(Client),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Server {
    Free,
    /// The lock is leased to this call, until this wall-clock time or else until a timer fires.
    Leased(CallId, Option<u32>),
    /// The server has restarted, and a lease from before the crash may still be valid.
    Restarted,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Client {
    Idle,
    /// The client has sent its requests, and collects the responses.
    Asking {
        call: CallId,
        granted: BTreeSet<NodeId>,
        busy: BTreeSet<NodeId>,
    },
    /// The client believes that it holds the lock, which this call acquired.
    Holding(CallId),
}

impl Protocol for QuorumLock {
    types!(Config = Config, Msg = Msg, Timer = Timer, Disk = bool, Op = Op, Ret = bool);
    switches!(Self::Config);

    fn boot(ctx: &mut Context<Self>) -> Self {
        recovery::sync_at_boot(ctx);
        if !SERVERS.contains(&ctx.me) {
            return QuorumLock::Client(Client::Idle);
        }
        if *ctx.disk() && !ctx.has(Bug::Forgetful) {
            ctx.mark(WAITS, ctx.me);
            if !ctx.has(ProgressBug::NeverResumes) {
                ctx.arm(Timer::Expire, ctx.config.lease);
            }
            return QuorumLock::Server(Server::Restarted);
        }
        recovery::persist(ctx, true);
        QuorumLock::Server(Server::Free)
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match self {
            QuorumLock::Server(server) => server.step(input, ctx),
            QuorumLock::Client(client) => client.step(input, ctx),
        }
    }

    fn node_role(node: NodeId, _: &Config) -> Option<&'static str> {
        Some(if SERVERS.contains(&node) { "server" } else { "client" })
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

    fn show_disk(has_run_before: &bool) -> Shown {
        show!(Disk { has_run_before })
    }

    fn show_state(state: &Self) -> Shown {
        words::state(state)
    }
}

impl Server {
    fn step(&mut self, input: Input<QuorumLock>, ctx: &mut Context<QuorumLock>) {
        match input {
            Recv(client, Msg::Ask(call)) if self.is_free(ctx.now()) => {
                let lease = ctx.config.lease;
                let end = ctx.has(Bug::WallClock).then(|| ctx.now() + lease);
                if end.is_none() {
                    ctx.arm(Timer::Expire, lease);
                }
                *self = Server::Leased(call, end);
                ctx.send(client, Msg::Grant(call));
            }
            Recv(client, Msg::Ask(call)) => ctx.send(client, Msg::Busy(call)),
            Recv(_, Msg::Release(call)) if !ctx.has(ProgressBug::IgnoresRelease) => {
                // Another client may have the lease by now.
                if matches!(*self, Server::Leased(leased, _) if leased == call) {
                    *self = Server::Free;
                    ctx.disarm(Timer::Expire);
                }
            }
            Fired(Timer::Expire) => {
                *self = Server::Free;
                ctx.mark(EXPIRES, ctx.me);
            }
            _ => {}
        }
    }

    fn is_free(self, now: u32) -> bool {
        match self {
            Server::Free => true,
            Server::Leased(_, end) => end.is_some_and(|end| end <= now),
            Server::Restarted => false,
        }
    }
}

impl Client {
    fn step(&mut self, input: Input<QuorumLock>, ctx: &mut Context<QuorumLock>) {
        match input {
            Call(call, Op::Acquire) => {
                let Config { lease, margin, .. } = *ctx.config;
                let margin = if ctx.has(ClientBug::NoMargin) { 0 } else { margin };
                let adds = ctx.has(Bug::AddsMargin);
                // Servers measure from their grants, which come later.
                if !ctx.has(ClientBug::FromGrant) {
                    ctx.arm(Timer::Lapse, if adds { lease + margin } else { lease - margin });
                }
                ctx.broadcast(SERVERS, Msg::Ask(call));
                *self = Client::Asking { call, granted: BTreeSet::new(), busy: BTreeSet::new() };
            }
            Recv(server, Msg::Grant(call)) => self.count(call, server, true, ctx),
            Recv(server, Msg::Busy(call)) => self.count(call, server, false, ctx),
            Fired(Timer::Lapse) => match *self {
                Client::Asking { call, .. } => {
                    self.release(ctx);
                    ctx.reply(call, false);
                }
                // The leases end by themselves.
                _ => *self = Client::Idle,
            },
            Call(call, Op::Use) => ctx.reply(call, matches!(self, Client::Holding(_))),
            Call(call, Op::Release) => {
                self.release(ctx);
                ctx.reply(call, false);
            }
            _ => {}
        }
    }

    /// Counts a server's answer to a call, which ends when a majority has given the same answer.
    fn count(&mut self, to: CallId, server: NodeId, grants: bool, ctx: &mut Context<QuorumLock>) {
        let Client::Asking { call, granted, busy } = self else { return };
        if *call != to {
            return;
        }
        let same = if grants { granted } else { busy };
        let counts_twice = !same.insert(server) && ctx.has(ClientBug::CountsCopies);
        if same.len() + usize::from(counts_twice) < MAJORITY {
            return;
        }
        if grants {
            if ctx.has(ClientBug::FromGrant) {
                ctx.arm(Timer::Lapse, ctx.config.lease - ctx.config.margin);
            }
            *self = Client::Holding(to);
        } else {
            self.release(ctx);
        }
        ctx.reply(to, grants);
    }

    /// Releases the leases at all servers, even if too few of them granted one.
    fn release(&mut self, ctx: &mut Context<QuorumLock>) {
        if let Client::Asking { call, .. } | Client::Holding(call) = *self {
            ctx.disarm(Timer::Lapse);
            ctx.broadcast(SERVERS, Msg::Release(call));
        }
        *self = Client::Idle;
    }
}

const ONE_BELIEVER: &str = "one believer";
const REMEMBERS: &str = "a running server will notice its restart";

/// The scenarios. Each adds one kind of fault: clock jumps, drift, crashes or partitions.
pub fn scenarios() -> Vec<Scenario<QuorumLock>> {
    let timer = exact()
        .about("Timers expire the leases, so a clock jump can't create a second majority.")
        .small(|world| world.jump(3).jumps(1).horizon(2))
        .large(|world| world.jump(20).jumps(10).horizon(600));
    let drift = exact()
        .variant("drift")
        .about("Timers drift, but a client's validity time still ends before its leases.")
        .drift(1);
    let restart = exact()
        .variant("restart")
        .about("A server that lost its leases in a crash waits until they have expired.")
        .crashes(1)
        .large(|world| world.crashes(20))
        .covers([EXPIRES.name, WAITS.name]);
    let (alone, all_faults) = (lone_client(), all_faults());
    let first_boot = all_faults
        .variant("first-boot")
        .about("A server joins late, and a crash may interrupt its first boot.")
        .small(|world| Params { delay: None, ..world.clocks(Clocks::Asynchronous) })
        .small(|world| world.clients(1).joins(2));
    let mut scenarios = vec![
        timer.clone(),
        timer
            .breaks(Bug::WallClock, ONE_BELIEVER)
            .about("A server's clock jumps forward, and its lease expires too early.")
            .shows_bug(
                "Kleppmann, 2016 \
 https://martin.kleppmann.com/2016/02/08/how-to-do-distributed-locking.html",
                "Redlock: after a clock jumps, a second majority grants the lock.",
            ),
        drift.clone(),
        drift
            .breaks(Bug::AddsMargin, ONE_BELIEVER)
            .about("The drift margin is added to the validity time, which outlasts the leases.")
            .shows_bug("SPSCommerce/redlock-py#3", "The drift margin has the wrong sign.")
            .shows_bug("go-redsync/redsync#37", "2 ms are added to the validity of a lock."),
        restart.clone(),
        restart
            .breaks(Bug::Forgetful, ONE_BELIEVER)
            .about("A server loses its lease in a crash, and grants another one immediately.")
            .shows_bug(
                "Redis https://redis.io/docs/latest/develop/clients/patterns/distributed-locks/",
                "Redlock: after a server restarts, a second majority grants the lock.",
            ),
        alone.clone(),
        alone
            .breaks(ProgressBug::IgnoresRelease, EXPECTED)
            .about("The servers ignore a release, and refuse the next request."),
        all_faults.clone(),
        all_faults
            .breaks(ProgressBug::NeverResumes, FREE)
            .about("A restarted server waits forever for the end of the leases that it forgot."),
        first_boot.clone(),
        first_boot
            .breaks(recovery::Bug::NoSyncAtBoot, REMEMBERS)
            .about("A server restarts after a torn first boot, and syncs nothing."),
        drift
            .breaks(ClientBug::NoMargin, ONE_BELIEVER)
            .about("Without a margin, a client's slow timer outlasts the servers' fast ones."),
    ];
    scenarios.extend(network());
    scenarios
}

/// The scenarios with faults of the network.
fn network() -> [Scenario<QuorumLock>; 4] {
    let partitioned = exact()
        .variant("partitioned")
        .about("A partition delays the grants, and the validity time still ends before the leases.")
        .partitions(1)
        .large(|world| network_faults(world).calls(15).delay(1..=1));
    let duplicated = partitioned
        .variant("duplicated")
        .about("A grant is duplicated, and the client counts its server once.")
        .small(|world| world.partitions(0).duplicates(1));
    [
        partitioned.clone(),
        partitioned
            .breaks(ClientBug::FromGrant, ONE_BELIEVER)
            .about("A client measures its validity time from grants that a partition has delayed."),
        duplicated.clone(),
        duplicated
            .breaks(ClientBug::CountsCopies, ONE_BELIEVER)
            .about("A client takes one grant and its duplicate for a majority."),
    ]
}

/// Two clients that request the lock, and exact timers. In the large world the clients also use the
/// lock, and only one of them releases it.
fn exact() -> Scenario<QuorumLock> {
    base()
        .named("quorum-lock/timer")
        .clocks(Clocks::Perfect)
        .delay(1..=1)
        .large(|world| world.clients(3).calls(30).scale(10).delay(0..=1).losses(10))
        .covers([EXPIRES.name])
}

/// A lone client. One message is lost, so one server may miss a request or keep a released lease.
fn lone_client() -> Scenario<QuorumLock> {
    let script = |_| {
        vec![
            (Op::Use, Outcome::Ok(false)),
            (Op::Acquire, Outcome::Ok(true)),
            (Op::Use, Outcome::Ok(true)),
            (Op::Release, Outcome::Ok(false)),
        ]
    };
    alone(without_timers(base()), script)
        .named("quorum-lock/alone")
        .needs("at most one loss, because nothing is sent again", |_, it| it.faults.losses <= 1)
        .assumes(CALLS_RETURN, &[NoReordering, NoDroppingPartition, NoCrash])
        .assumes(EXPECTED, &[NoReordering, NoDroppingPartition, NoCrash, NoCancel])
        .about("A lone client gets the lock from a majority, even if one server fails to grant it.")
        .small(|world| world.calls(6).losses(1))
        .large(|world| world.calls(20))
        .unaffected(["loss"], "the other two servers are a majority")
}

/// Every fault that the lock tolerates. In the small world, two clients contend during a crash.
fn all_faults() -> Scenario<QuorumLock> {
    base()
        .named("quorum-lock/all-faults")
        .about("At most one client believes it has the lock, and every lease ends.")
        .small(|world| world.clocks(Clocks::Perfect).delay(1..=1))
        .small(|world| world.crashes(1).torn(1).power_losses(1))
        .large(|world| world.clients(3).calls(15).joins(0).scale(4).drift(1).delay(0..=2))
        .large(|world| network_faults(world).crashes(4).torn(2).power_losses(2).cancels(2))
        .large(wall_clock_faults)
        .always(REMEMBERS, |system| {
            SERVERS.iter().all(|&node| {
                holds!(
                    system.state(node).is_none() || *system.durable(node),
                    "{node} is running, but its durable disk does not record that it has run"
                )
            })
        })
        .in_the_end(FREE, |system| {
            system.nodes().all(|node| {
                let is_free = matches!(
                    *node,
                    QuorumLock::Server(Server::Free) | QuorumLock::Client(Client::Idle)
                );
                holds!(is_free, "{} is still {}", node.id, words::state(&node))
            })
        })
        .unaffected(["skew", "jump"], "timers end the leases")
}

/// Three servers, a node for each client, and durations that fit the world's delay and drift.
fn base() -> Scenario<QuorumLock> {
    Scenario::<QuorumLock>::new()
        .servers(3)
        .adapt(|scenario| {
            let nodes = 3 + scenario.params.clients;
            scenario.nodes(nodes)
        })
        .configure(|config, world| {
            let round_trip = 2 * world.longest_delay().max(1);
            // Two timers drift, and they must not even end at the same time.
            config.margin = 2 * world.drift + 1;
            // The validity is one round trip in the small world, and ten in the large one.
            config.lease = config.margin + world.scale * round_trip;
        })
        .workload(|client| {
            let op = match client.last {
                Some((Op::Use, Outcome::Ok(true))) if client.id == 0 => Op::Release,
                Some((Op::Acquire | Op::Use, Outcome::Ok(true))) => Op::Use,
                _ => Op::Acquire,
            };
            (client.node(), op)
        })
        .each_pair(ONE_BELIEVER, |one, other| {
            let both = believes(one) && believes(other);
            holds!(
                !both,
                "{} and {} both believe that they hold the lock; a lease lasts {}, and the margin \
                 for drift is {}",
                one.id,
                other.id,
                one.config.lease,
                one.config.margin
            )
        })
        .deployable()
}

fn believes(node: &QuorumLock) -> bool {
    matches!(node, QuorumLock::Client(Client::Holding(_)))
}
