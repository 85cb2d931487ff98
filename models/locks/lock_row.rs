//! A lock that is a row in a database, with the time at which the lock expires.
//!
//! This is how <cite>ShedLock</cite> (<https://github.com/lukas-krecan/ShedLock>) lets only one of
//! several servers run a task. Node 0 is the database, and every other node runs a client. To
//! acquire the lock, a client waits for a connection, and asks the database to update the row if it
//! has expired. The client may use the lock for one lease duration from that request. (ShedLock
//! does not stop a task that runs longer, so two tasks may then overlap.) The lock is never
//! released explicitly.
//!
//! Guarantees, as long as clocks neither drift nor jump: **only the newest grant is used**, even if
//! nodes pause or crash. The database computes the expiry time when it updates the row, so the
//! client's lease expires first.
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, pauses, crashes, torn steps, lost
//! saves, cancels, skew.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use models_parts::recovery;
use models_parts::{settings, switches};
use seedbed::prelude::*;
use seedbed::scenario::Assumption::{NoCancel, NoCrash, NoLoss, NoPartition, NoPause};
use seedbed::world::{CALLS_RETURN, Clocks};
use seedbed::{Shown, show};

use super::{
    EXPECTED, GRANTS, NEWEST, OWN_NODES, USES, alone, has_own_nodes, network_faults,
    only_newest_used,
};

const DATABASE: NodeId = NodeId(0);

#[derive(Debug, PartialEq)]
pub enum Bug {
    /// The expiry time is computed from the time of the client's call.
    ClientTime,
}

/// Bugs that leave the lock safe, but make an acquire fail or block although the lock is free.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum ProgressBug {
    /// The timeout of a cancelled acquire ends the next one.
    StaleTimeout,
    /// The database updates the row only if it has not expired.
    ReversedTest,
    /// A client waits for the database without a timeout.
    NoTimeout,
}

/// Mistakes in the client's measurement of its lease.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum LeaseBug {
    /// A client measures its lease from the response, and not from its request.
    FromGrant,
}

settings! {
    #[derive(Clone, Copy)]
    pub struct Config {
        /// How long a client may use the lock.
        pub lease: u32,
    }
    switches { client_time = true => ClientTime }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Msg {
    /// A client requests the lock, and reports the time of its call.
    Ask(CallId, u32),
    /// The response: the number of the update that granted the lock, or `None` if it is taken.
    Answer(CallId, Option<u64>),
}

/// The timers of a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Timer {
    /// The client has obtained a database connection.
    Connected,
    /// The database has not responded for one lease duration.
    Timeout,
}

/// The operations. Each returns whether the client holds the lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Op {
    /// Requests the lock once.
    Acquire,
    /// Uses the protected resource, if the client holds the lock.
    Use,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum LockRow {
    Database(Row),
    Client(Client),
}

/// The lock's row, which is on disk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Row {
    /// The time at which the lock expires.
    until: u32,
    /// The number of updates so far.
    updates: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Client {
    /// The open request, and when it was made.
    open: Option<(CallId, u32)>,
    /// When the client asked the database.
    asked: u32,
    /// The update that gave the client the lock.
    granted: Option<u64>,
}

impl Protocol for LockRow {
    types!(Config = Config, Msg = Msg, Timer = Timer, Disk = Row, Op = Op, Ret = bool);
    switches!(Self::Config);

    fn boot(ctx: &mut Context<Self>) -> Self {
        recovery::sync_at_boot(ctx);
        match ctx.me {
            DATABASE => LockRow::Database(*ctx.disk()),
            _ => LockRow::Client(Client::default()),
        }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let lease = ctx.config.lease;
        match (self, input) {
            (LockRow::Database(row), Recv(client, Msg::Ask(call, called))) => {
                let now = if ctx.has(Bug::ClientTime) { called } else { ctx.now() };
                let has_expired = row.until <= now;
                let is_free =
                    if ctx.has(ProgressBug::ReversedTest) { !has_expired } else { has_expired };
                if !is_free {
                    return ctx.send(client, Msg::Answer(call, None));
                }
                *row = Row { until: now + lease, updates: row.updates + 1 };
                recovery::persist_then(ctx, *row, |ctx| {
                    ctx.mark(GRANTS, row.updates);
                    ctx.send(client, Msg::Answer(call, Some(row.updates)));
                });
            }
            (LockRow::Client(client), Call(call, Op::Acquire)) => {
                *client = Client { open: Some((call, ctx.now())), ..Client::default() };
                if !ctx.has(ProgressBug::StaleTimeout) {
                    // The previous acquire may have been cancelled.
                    ctx.disarm(Timer::Timeout);
                }
                ctx.arm(Timer::Connected, 0);
            }
            (LockRow::Client(client), Fired(Timer::Connected)) => {
                client.asked = ctx.now();
                if !ctx.has(ProgressBug::NoTimeout) {
                    ctx.arm(Timer::Timeout, lease);
                }
                if let Some((call, called)) = client.open {
                    ctx.send(DATABASE, Msg::Ask(call, called));
                }
            }
            (LockRow::Client(client), Recv(_, Msg::Answer(call, granted)))
                if client.open.is_some_and(|(open, _)| open == call) =>
            {
                (client.open, client.granted) = (None, granted);
                if ctx.has(LeaseBug::FromGrant) {
                    client.asked = ctx.now();
                }
                ctx.disarm(Timer::Timeout);
                ctx.reply(call, granted.is_some());
            }
            (LockRow::Client(client), Fired(Timer::Timeout)) => {
                if let Some((call, _)) = client.open.take() {
                    ctx.reply(call, false);
                }
            }
            (LockRow::Client(client), Call(call, Op::Use)) => {
                let granted = client.granted.filter(|_| ctx.now() < client.asked + lease);
                if let Some(update) = granted {
                    ctx.mark(USES, update);
                }
                ctx.reply(call, granted.is_some());
            }
            _ => {}
        }
    }

    fn node_role(node: NodeId, _: &Config) -> Option<&'static str> {
        Some(if node == DATABASE { "database" } else { "client" })
    }

    fn show_msg(msg: &Msg) -> Shown {
        match msg {
            Msg::Ask(call, called_at) => show!(UpdateIfExpired { call, called_at }),
            Msg::Answer(call, Some(grant)) => show!(Updated { grant, call }),
            Msg::Answer(call, None) => show!(NotUpdated { call }),
        }
    }

    fn show_timer(timer: &Timer) -> Shown {
        match timer {
            Timer::Connected => show!("connection setup timer"),
            Timer::Timeout => show!("response timeout"),
        }
    }

    fn show_ret(holds_lock: &bool) -> Shown {
        show!(Result { holds_lock })
    }

    fn show_disk(row: &Row) -> Shown {
        show!(Row { lock_until: row.until, grants: row.updates })
    }

    fn show_state(state: &Self) -> Shown {
        match state {
            LockRow::Database(row) => Self::show_disk(row),
            LockRow::Client(Client { open, asked, granted }) => {
                let acquire = open.map(|(call, called_at)| show!(Acquire { call, called_at }));
                show!(Client { grant: granted, lease_from: asked }).optional("open_call", acquire)
            }
        }
    }
}

const ASKS: &str = "an acquire asks the database";

/// The scenarios: two clients with pauses that are longer than a lease, a lone client, and every
/// fault together.
pub fn scenarios() -> Vec<Scenario<LockRow>> {
    let database_time = base()
        .named("lock-row/database-time")
        .about("The database computes the expiry time at the grant, so pauses are harmless.")
        .small(|world| world.calls(2).delay(0..=0).pause(4).pauses(1).horizon(5))
        .large(|world| world.calls(30).scale(10).delay(0..=1).pauses(30).horizon(600));
    let partitioned = database_time
        .variant("partitioned")
        .about("A partition delays a grant, and the client's lease still expires first.")
        .small(|world| world.pauses(0).partitions(1))
        .large(|world| network_faults(world).delay(0..=0).pauses(0))
        .large(|world| world.crashes(4).torn(2).power_losses(3))
        .calls_return();
    let lossy = partitioned
        .variant("lossy")
        .about("A message is lost, and every call still returns.")
        .small(|world| world.partitions(0).losses(1));
    let (alone, all_faults) = (lone_client(), all_faults());
    vec![
        database_time.clone(),
        database_time
            .breaks(Bug::ClientTime, NEWEST)
            .about("A client computes the expiry time, pauses, and writes an expired lease.")
            .shows_bug("lukas-krecan/ShedLock#132", "A lease expires before it is written."),
        alone.clone(),
        alone.breaks(ProgressBug::ReversedTest, EXPECTED).about(
            "The database tests the expiry time the wrong way round, and refuses a free lock.",
        ),
        all_faults.clone(),
        all_faults
            .breaks(ProgressBug::StaleTimeout, ASKS)
            .about("The timeout of a cancelled acquire makes the next one fail at once."),
        partitioned.clone(),
        partitioned
            .breaks(LeaseBug::FromGrant, NEWEST)
            .about("A partition delays a grant, from whose arrival the client measures its lease."),
        lossy.clone(),
        lossy
            .breaks(ProgressBug::NoTimeout, CALLS_RETURN)
            .about("An acquire has no timeout, so it never returns if a message is lost."),
    ]
}

/// Clients that acquire the lock, and use it until their lease is over.
fn base() -> Scenario<LockRow> {
    Scenario::with_config(Config { lease: 3, ..Config::correct() })
        .servers(1)
        .needs(OWN_NODES, has_own_nodes)
        .clocks(Clocks::Perfect)
        .workload(|client| {
            let op = match client.last {
                Some((_, Outcome::Ok(true))) => Op::Use,
                _ => Op::Acquire,
            };
            (client.node(), op)
        })
        .monitor(NEWEST, 0, only_newest_used)
        .covers([USES.name])
        .never_deployed("the row outlives the database's clock, which begins at 0 at each start")
        .deployable()
}

/// A lone client whose lease outlasts the run. In the large world, the clocks may start more than a
/// lease ahead, so the lease must be measured from the request.
fn lone_client() -> Scenario<LockRow> {
    const LEASE: u32 = 1_000;
    let script = |round| {
        // The row stays locked after the first round, also for its holder.
        let is_granted = Outcome::Ok(round == 0);
        vec![(Op::Acquire, is_granted), (Op::Use, is_granted)]
    };
    alone(base(), script)
        .named("lock-row/alone")
        .assumes(EXPECTED, &[NoLoss, NoPartition, NoPause, NoCrash, NoCancel])
        .about("A lone client gets the free lock and can use it, but can't get it a second time.")
        .with(|config| config.lease = LEASE)
        .small(|world| world.nodes(2).calls(4).delay(1..=1).horizon(2))
        .large(|world| world.skew(2 * LEASE))
        .schedule(|schedule| schedule.call_interval(0..=4))
        .unaffected(["skew"], "no node compares its clock with that of another node")
}

/// Every fault that the lock tolerates. In the small world, one of two clients cancels a call.
fn all_faults() -> Scenario<LockRow> {
    base()
        .named("lock-row/all-faults")
        .about("Only the newest grant is used under any fault, if clocks neither drift nor jump.")
        .small(|world| world.calls(2).delay(1..=2).horizon(6).cancels(1))
        .large(|world| world.nodes(4).clients(3).calls(15).scale(10).delay(0..=2).horizon(600))
        .large(|world| network_faults(world).pauses(4).pause(6).cancels(6).skew(10))
        .large(|world| world.crashes(4).torn(2).power_losses(3))
        .monitor(ASKS, BTreeSet::new(), |connecting, event| {
            match event {
                Event::Called(call, _, Op::Acquire) => drop(connecting.insert(*call)),
                Event::Sent(_, _, Msg::Ask(call, _)) => drop(connecting.remove(call)),
                Event::Ended(call, outcome) => {
                    let has_asked = !connecting.remove(call);
                    if !has_asked && matches!(outcome, Outcome::Ok(_)) {
                        return Err(format!("{call} returns before it has sent its request"));
                    }
                }
                _ => {}
            }
            Ok(())
        })
        .unaffected(["skew"], "no node compares its clock with that of another node")
}
