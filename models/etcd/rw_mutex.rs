//! etcd's read-write mutex: a reader waits for all older writers, and a writer waits for all older
//! readers and writers.
//!
//! This is <cite>`recipe.RWMutex` of etcd's Go client</cite>
//! (`client/v3/experimental/recipes/rwmutex.go`). Each Lock and RLock puts a new key, whose name
//! says whether it reads or writes. The key is attached to the client's session. etcd names the
//! keys by timestamp, and this model by client and sequence number. The names only have to be
//! unique, because the store's revisions define the order.
//!
//! As with every lease-based lock, a client may believe that it holds the lock after its session
//! has expired (see [`mutex`](super::mutex)). So there are two properties. Among the clients that
//! believe that they hold the lock and have a live session, a writer excludes all others. When a
//! client acquires the lock, its key exists.
//!
//! Guarantees: the corrected lock has both properties while leases expire, because a client checks
//! after waiting that its own key still exists. The lock also tolerates calls that are cancelled,
//! for example by a timeout. A Lock that fails deletes its key. The request that puts the key may
//! still be in flight, so the client also writes a tombstone key, which makes the comparison of
//! that request fail. Connections neither lose nor duplicate messages, and nodes don't crash.
//!
//! Tolerates: reordering, delays, partitions, pauses, cancels. A partition only delays messages.

use std::collections::BTreeMap;
use std::ops::ControlFlow::{Break, Continue};

use serde::{Deserialize, Serialize};

use models_parts::{settings, switches};
use seedbed::client::{AnyValue, Connection, Msg, Recipe, clients, last};
use seedbed::prelude::*;
use seedbed::scenario::Client;
use seedbed::{Shown, holds, show};

use super::api::{CompareTarget, KeyRange, Range, Request, Revision, Watch};
use super::barrier::hangs;
use super::client::{Error, Etcd, Node, delete, exists, is};
use super::faults::{SUCCEEDS, all_faults, succeeds};
use super::server::{Config, Question, Server, at_return, has_session, scenario};
use super::words;

/// The key prefix of the lock.
const PREFIX: &str = "lock/";
/// The key prefix of readers.
const READERS: &str = "lock/read/";
/// The key prefix of writers.
const WRITERS: &str = "lock/write/";

#[derive(Debug, PartialEq)]
pub enum Bug {
    /// After waiting, the client does not check that its key still exists, as in etcd.
    NoLastLook,
    IgnoresReaders,
    /// The client reads the keys at the revision before its own put, where an older key still
    /// exists after its deletion. etcd did so before 2016.
    ReadsPast,
    AwaitsLater,
    /// A Lock that fails leaves its key until the session ends, as in etcd.
    AbandonedKey,
}

settings! {
    /// The read-write mutex of one client.
    #[derive(Clone, Default, PartialEq, Eq, Hash)]
    pub struct RwMutex {
        /// The operation that acquired the lock, if the client believes that it holds the lock.
        held: Option<Op>,
        /// The number of keys that the client has put.
        keys: u16,
        /// The last key that the client has put.
        key: String,
    }
    switches {
        no_last_look = true => NoLastLook, ignores_readers = true => IgnoresReaders,
        reads_past = true => ReadsPast, awaits_later = true => AwaitsLater,
        abandons_key = true => AbandonedKey
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Op {
    /// Acquires the lock in shared mode.
    RLock,
    /// Acquires the lock in exclusive mode.
    Lock,
    /// Releases the lock. It models etcd's Unlock and RUnlock, which are equivalent.
    Unlock,
    /// Ends the session.
    Close,
}

impl Recipe for RwMutex {
    type Service = Server;
    type Op = Op;
    type Ret = Result<(), Error>;
    switches!(Self);

    async fn run(&mut self, op: Op, server: &Connection<'_, Server>) -> Self::Ret {
        let etcd = &Etcd::new(server);
        let ret = match op {
            Op::RLock => self.lock(READERS, WRITERS, etcd).await,
            Op::Lock if etcd.has(Bug::IgnoresReaders) => self.lock(WRITERS, WRITERS, etcd).await,
            Op::Lock => self.lock(WRITERS, PREFIX, etcd).await,
            Op::Unlock => etcd.request(delete(&self.key), drop).await,
            Op::Close => etcd.close_session().await,
        };
        self.held = Some(op).filter(|op| matches!(op, Op::RLock | Op::Lock) && ret.is_ok());
        ret
    }

    fn show_ret(ret: &Self::Ret) -> Shown {
        words::show_result(ret, |()| words::done())
    }

    fn show_state(mutex: &Self) -> Shown {
        show!(RwMutex { holds: mutex.held, my_key: mutex.key, keys_put: mutex.keys })
    }
}

impl RwMutex {
    /// Acquires the lock: puts a new key under the prefix `mine`, and waits for all older keys
    /// under the prefix `others`.
    async fn lock(&mut self, mine: &str, others: &str, etcd: &Etcd<'_>) -> Result<(), Error> {
        self.keys += 1;
        self.key = format!("{mine}{:x}.{}", etcd.lease, self.keys);
        let note = format!("failed/{}", self.key);
        match self.wait(others, &note, etcd).await {
            Ok(true) => Ok(()),
            Ok(false) => Err(Error::SessionExpired),
            Err(why) => {
                if !etcd.has(Bug::AbandonedKey) {
                    // If this fails as well, the key stays until the session ends.
                    let _ = etcd.txn([], [delete(&self.key), etcd.put(&note)], [], drop).await;
                }
                Err(why)
            }
        }
    }

    /// Puts the key, waits until all older keys under `others` are deleted, and returns whether the
    /// client's own key still exists.
    async fn wait(&self, others: &str, note: &str, etcd: &Etcd<'_>) -> Result<bool, Error> {
        let is_new = [&self.key, note].map(|key| is(key, CompareTarget::Create(0)));
        let created = etcd.txn(is_new, [etcd.put(&self.key)], [], |txn| txn.revision).await?;
        if etcd.has(Bug::ReadsPast) {
            wait_in_the_past(others, created, etcd).await?;
        } else {
            let is_later = etcd.has(Bug::AwaitsLater) && others == WRITERS;
            let last = if is_later { Revision::MAX } else { created - 1 };
            etcd.wait_deletes(others, last).await?;
        }
        if etcd.has(Bug::NoLastLook) {
            return Ok(true);
        }
        etcd.txn([exists(&self.key)], [], [], |txn| txn.succeeded).await
    }
}

/// etcd's wait before 2016.
async fn wait_in_the_past(others: &str, created: Revision, etcd: &Etcd<'_>) -> Result<(), Error> {
    etcd.repeat((), async |()| {
        let keys = Range::of(KeyRange::prefix(others));
        let older = Request::Range(Range { revision: created - 1, ..keys });
        let Some(newest) = etcd.get(older, |mut kvs, _| kvs.pop().map(|kv| kv.key)).await? else {
            return Ok(Break(()));
        };
        let (keys, start_revision) = (KeyRange::one(newest), created);
        let deleted = Watch { keys, start_revision, no_put: true, ..Watch::default() };
        etcd.watch(deleted, |_| Continue(())).await
    })
    .await
}

const EXCLUSION: &str = "a live writer is alone";
const NO_PHANTOM: &str = "no phantom acquire";
const NO_SPIN: &str = "nobody waits for the same twice";

/// A corrected read-write mutex while leases expire, and while calls are cancelled.
pub fn scenarios() -> Vec<Scenario<Node>> {
    let corrected = corrected();
    let released = released(&corrected);
    let retried = corrected
        .variant("retried")
        .about("A Lock that fails deletes its key, so the client can retry.")
        .small(|world| world.rare_timers(0).calls(3).cancels(1))
        .large(|world| world.calls(7).cancels(3))
        .calls_return()
        .covers(["cancels"]);
    let all_faults = all_faults(&corrected)
        .about("Under all faults writers are exclusive, and only a fault makes a call fail.")
        .small(|world| world.rare_timers(0).calls(3).cancels(1).prompt(true))
        .large(|world| world.cancels(3).rare_timers(1))
        .property(succeeds::<RwMutex, _>((), &["expires"]));
    vec![
        corrected.clone(),
        corrected
            .breaks(Bug::NoLastLook, NO_PHANTOM)
            .about("Lock does not recheck its key, and succeeds after its session has expired.")
            .shows_bug("etcd-io/etcd#16221", "RWMutex never checks that its own key still exists."),
        corrected.breaks(Bug::IgnoresReaders, EXCLUSION).about(
            "A writer waits only for other writers, and holds the lock together with readers.",
        ),
        released.clone(),
        released
            .breaks(Bug::ReadsPast, NO_SPIN)
            .about("A client reads at an old revision, where the key still exists, and spins.")
            .shows_bug("etcd-io/etcd#6408", "RWMutex spins after the first unlock."),
        hangs(&released, Bug::AwaitsLater)
            .about("A reader waits for a later writer, which waits for the reader: deadlock.")
            .shows_bug("python-zk/kazoo#649", "A reader and a later writer wait for each other."),
        retried.clone(),
        hangs(&retried, Bug::AbandonedKey).about(
            "A cancelled Lock abandons its key, and the next Lock waits for that key forever.",
        ),
        all_faults.clone(),
        all_faults
            .variant("compacted-read")
            .with_bug(Bug::ReadsPast)
            .violates(SUCCEEDS)
            .about("Lock reads at a compacted revision, and fails without any fault."),
    ]
}

/// Clients that read and write in turn, and one lease that may expire.
fn corrected() -> Scenario<Node> {
    scenario(RwMutex::default(), Config::default())
        .named("etcd-rw-mutex/corrected")
        .about("Leases expire, and a client rechecks its key after waiting: writers are exclusive.")
        .small(|world| world.rare_timers(1).nodes(3).calls(5))
        .large(|world| world.nodes(4).clients(3).calls(12))
        .workload(next)
        .always(EXCLUSION, |system| {
            let held = clients::<RwMutex>(system).filter_map(|(node, mutex, open)| {
                let held = mutex.held.filter(|_| open.is_none() && has_session(system, node));
                Some((node, held?))
            });
            let held: BTreeMap<NodeId, Op> = held.collect();
            let is_allowed = held.len() <= 1 || held.values().all(|op| *op != Op::Lock);
            holds!(is_allowed, "the holders with live sessions are {held:?}")
        })
        .property(at_return(NO_PHANTOM, |mutex: &RwMutex, had_key| had_key || mutex.held.is_none()))
        .covers(["expires"])
        .deployable()
}

/// One client waits for the other. The store is not compacted.
fn released(corrected: &Scenario<Node>) -> Scenario<Node> {
    corrected
        .variant("released")
        .about("A waiting client gets the lock once the older holders have released it.")
        .small(|world| world.rare_timers(0).calls(3))
        .with(|config| config.service.keeps_past = true)
        .monitor(NO_SPIN, BTreeMap::new(), |waits, event| {
            if let Event::Sent(client, _, Msg::Request(_, asked)) = event
                && !matches!(asked, Question::Do(_))
                && waits.insert(*client, asked.clone()).as_ref() == Some(asked)
            {
                return Err(format!(
                    "{client} sends {} twice in a row",
                    words::show_question(asked)
                ));
            }
            Ok(())
        })
        .calls_return()
        .covers([])
}

/// A client's next call. The last call ends the session, so no key remains and no call blocks
/// forever.
fn next(client: &Client<'_, Node>) -> Option<(NodeId, AnyValue)> {
    // The other clients make one call less than the first, which saves states.
    let is_last = u32::from(client.number + client.id.min(1)) + 1 == client.params.calls;
    let op = match last::<RwMutex>(client) {
        Some((Op::Close, _)) => return None,
        Some((_, Outcome::Ok(Err(Error::Refused(_) | Error::SessionExpired)))) => Op::Close,
        _ if is_last => Op::Close,
        Some((Op::RLock | Op::Lock, Outcome::Ok(Ok(())))) => Op::Unlock,
        _ if (client.id + client.number / 2).is_multiple_of(2) => Op::Lock,
        _ => Op::RLock,
    };
    Some((client.node(), AnyValue::new(op)))
}
