//! A lock in memcached: a key that a client creates with `add` and an expiry.
//!
//! The recipe is from <cite>memcached's wiki</cite>. The key may be evicted, expire while its
//! holder pauses, or be deleted by any client, and then there are two holders. So the lock does not
//! provide mutual exclusion. The key's version can serve as a fencing token, though. A holder
//! releases the lock with a `cas` that expires immediately, so it never deletes another holder's
//! key.
//!
//! Guarantees, if the database checks tokens and the server does not restart: writes land in the
//! order of the grants. If the only fault is the loss of messages, and requests are retransmitted
//! after a timeout that exceeds every round trip, a client that has no competitor gets the lock,
//! and its write is accepted. After a crash, a cancel or a late copy of an `add`, however, the key
//! may stay until it expires.
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, pauses, crashes, torn steps, lost
//! saves, cancels. Clients and the database may crash. If the server crashes, its versions start
//! over: the database still accepts tokens only in ascending order, but that is no longer the order
//! of the grants.

use seedbed::client::{AnyValue, Recipe, Unanswered};
use seedbed::judge::object::{Register, register};
use seedbed::prelude::*;
use seedbed::scenario::Assumption::{
    NoCancel, NoCrash, NoDroppingPartition, NoDuplication, NoLoss, NoPartition, NoPause,
};
use seedbed::scenario::CALLS_RETURN;
use seedbed::{Shown, show};

use crate::parts::worlds;
use crate::services::persistent;

use super::client::{Link, Node, Ret, Service, cache, database, rough, scenario, show_result};
use super::database::{Data, Database, Query, REFUSES, WRITES};
use super::server::{Command, EVICTS, EXPIRES, Reply};

const KEY: &str = "lock";

#[derive(Debug, PartialEq)]
pub enum Bug {
    Unfenced,
}

#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum ReleaseBug {
    NoRelease,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Op {
    /// Tries to lock with this expiry, writes its token to the database, and unlocks.
    Write(i64),
    /// Sets another key, which may evict the lock.
    Crowd,
    Delete,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Lock;

impl Recipe for Lock {
    type Service = Service;
    type Op = Op;
    type Ret = Ret;

    async fn run(&mut self, op: Op, link: &Link<'_>) -> Ret {
        let name = link.call.to_string();
        let lease = match op {
            Op::Write(lease) => lease,
            Op::Crowd => return cache(link, "other", Command::Set(name, 0)).await.map(|_| None),
            Op::Delete => return cache(link, KEY, Command::Delete).await.map(|_| None),
        };
        cache(link, KEY, Command::Add(name.clone(), lease)).await?;
        let token = match cache(link, KEY, Command::Gets).await? {
            Reply::Version(holder, token) if holder == name => token,
            _ => return Ok(None),
        };
        let data = token as Data;
        let write =
            if link.has(Bug::Unfenced) { Query::Write(data) } else { Query::Fenced(token, data) };
        let written = database(link, write).await;
        if !link.has(ReleaseBug::NoRelease) {
            cache(link, KEY, Command::Cas(name, -1, token)).await?;
        }
        written.map(Some)
    }

    fn show_op(op: &Op) -> Shown {
        match op {
            Op::Write(exptime) => show!(WriteUnderLock { exptime }),
            Op::Crowd => show!(SetOtherKey),
            Op::Delete => show!(DeleteLock),
        }
    }

    fn show_ret(ret: &Ret) -> Shown {
        show_result(ret)
    }
}

const ORDER: &str = "writes land in grant order";
const GRANTED: &str = "a free lock is granted";

/// Whether a write follows the `newest` one. Only copies of one write may share a token.
fn follows(newest: &mut Data, event: &Event<'_, Node>, has_copies: bool) -> Result<(), String> {
    let Event::Marked(_, mark) = event else { return Ok(()) };
    let Some(token) = mark.of(WRITES) else { return Ok(()) };
    let before = std::mem::replace(newest, token);
    if token < before || token == before && !has_copies {
        return Err(format!("a write of grant {token} lands after one of {before}"));
    }
    Ok(())
}

/// Two clients write, and each further client repeats one of the operations in `others`. Without a
/// fault, no lease is too short.
fn contended(name: &str, others: &'static [Op]) -> Scenario<Node> {
    scenario(Lock, 1)
        .named(format!("memcached/{name}"))
        .with(|config| config.service.1.capacity = 1)
        .small(|world| worlds::timed(world).clients(if others.is_empty() { 2 } else { 4 }))
        .large(|world| world.calls(10).delay(0..=2))
        .workload(move |client| {
            let write = Op::Write((2 * worlds::timeout(client.params)).into());
            let op =
                usize::from(client.id).checked_sub(2).map_or(Some(&write), |n| others.get(n))?;
            Some((client.node(), AnyValue::new(*op)))
        })
}

/// A contended lock whose servers don't fail, and whose requests are sent once.
fn lock(name: &str, others: &'static [Op]) -> Scenario<Node> {
    contended(name, others)
        .steady_servers()
        .monitor(ORDER, 0, |newest, event| follows(newest, event, false))
        .assumes(CALLS_RETURN, &[NoLoss])
        .adapt(|mut scenario| {
            if scenario.params.faults.duplicates == 0 {
                return scenario;
            }
            scenario.properties.retain(|property| property.name() != ORDER);
            scenario.monitor(ORDER, 0, |newest, event| follows(newest, event, true))
        })
}

/// One client locks again and again, with a key that never expires.
fn alone() -> Scenario<Node> {
    scenario(Lock, 1)
        .named("memcached/lock-alone")
        .assumes(GRANTED, &[NoDuplication, NoPartition, NoPause, NoCrash, NoCancel])
        .about("A single client gets the lock each time, and a retransmitted write is accepted.")
        .small(|world| worlds::timed(world).clients(1).calls(2).losses(1))
        .large(|world| world.calls(6).delay(0..=2).losses(3))
        .needs("one client", |_, world| world.clients == 1)
        .adapt(persistent)
        .workload(|client| (client.node(), AnyValue::new(Op::Write(0))))
        .monitor(GRANTED, (), |(), event| match event {
            Event::Ended(call, Outcome::Ok(ret)) => match ret.get::<Ret>() {
                Ok(Some(_)) => Ok(()),
                Ok(None) => Err(format!("{call} does not get the lock")),
                Err(error) => Err(format!("{call} ends with {error:?}")),
            },
            _ => Ok(()),
        })
}

/// A recipe that sends one query to the database, without the lock.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Direct;

impl Recipe for Direct {
    type Service = Service;
    type Op = Query;
    type Ret = Ret;

    async fn run(&mut self, query: Query, link: &Link<'_>) -> Ret {
        database(link, query).await.map(Some)
    }

    fn is_unknown(ret: &Ret) -> bool {
        matches!(ret, Err(Unanswered::TimedOut | Unanswered::Cancelled))
    }

    fn show_op(query: &Query) -> Shown {
        Database::show_op(query)
    }

    fn show_ret(ret: &Ret) -> Shown {
        show_result(ret)
    }
}

/// Fencing relies on a database that forgets nothing. Its token and its value are saved together.
fn durable() -> Scenario<Node> {
    scenario(Direct, 1)
        .named("memcached/durable-database")
        .about("The database keeps each value that it has acknowledged or returned.")
        .small(|world| worlds::crashing(world).clients(2).calls(2))
        .large(|world| world.calls(6))
        .fifo()
        .may_block()
        .workload(|client| {
            let query = match (client.id, client.number) {
                (0, 0) => Query::Fenced(1, 1),
                (0, _) => return None,
                _ => Query::Read,
            };
            Some((client.node(), AnyValue::new(query)))
        })
        .linearizable_as(Register::default(), |query, ret| match query.get::<Query>() {
            Query::Fenced(_, data) => {
                Some((register::Op::Write(*data), ret.map(|_| register::Ret::Done)))
            }
            _ => Some((register::Op::Read, Some(register::Ret::Value(ret?.get::<Ret>().ok()??)))),
        })
}

pub fn scenarios() -> Vec<Scenario<Node>> {
    let paused = |name| lock(name, &[]).pauses(1).large(|world| world.pauses(4));
    let unfenced = |it: Scenario<Node>| it.with_bug(Bug::Unfenced).violates(ORDER);
    let alone = alone();
    vec![
        lock("lock", &[Op::Crowd, Op::Delete])
            .about("The key is evicted or deleted, and fencing rejects the former holder's write.")
            .covers([EVICTS.name, REFUSES.name]),
        unfenced(lock("lock-evicted", &[Op::Crowd]))
            .about("Without fencing, the key is evicted, and a former holder's write lands last."),
        unfenced(lock("lock-deleted", &[Op::Delete]))
            .about("Without fencing, another client deletes the key, and a stale write lands."),
        paused("lock-paused")
            .about("The key expires during a pause, and fencing rejects the late write.")
            .covers([EXPIRES.name, REFUSES.name]),
        unfenced(paused("lock-expired"))
            .about("Without fencing, the key expires during a pause, and a stale write lands."),
        alone.clone(),
        alone
            .breaks(ReleaseBug::NoRelease, GRANTED)
            .named("memcached/lock-kept")
            .about("A client does not release a key without an expiry, so the lock is never free."),
        contended("lock-all-faults", &[Op::Crowd, Op::Delete])
            .assumes(CALLS_RETURN, &[NoDroppingPartition])
            .about("Tokens ascend at the database, although every node may crash.")
            .clients(2)
            .duplicates(1)
            .large(|world| worlds::crashing(rough(world)).clients(4).calls(6))
            .adapt(persistent)
            .monitor(ORDER, 0, |newest, event| follows(newest, event, true)),
        durable(),
    ]
}
