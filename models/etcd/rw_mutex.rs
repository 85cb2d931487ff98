//! etcd's read-write mutex: a reader waits until all older writers are gone, and a writer waits
//! until everybody older is gone.
//!
//! This is <cite>`recipe.RWMutex` of etcd's Go client</cite>
//! (`client/v3/experimental/recipes/rwmutex.go`). Each Lock and RLock puts a new key, whose name
//! says whether it reads or writes. The key ends with the client's session. etcd names the keys by
//! the clock, and this model by client and number: the order is that of the store's revisions, and
//! the names only have to differ.
//!
//! As with every lock that has leases, a client may believe that it holds the lock after its
//! session has ended: see the mutex. So there are two properties. Among the clients that believe it
//! and have a live session, a writer is alone. And when a client acquires the lock, its key exists.
//!
//! Guarantees: the corrected lock has both properties while leases expire. After the wait, it looks
//! whether its own key is still there. It also bears calls that are cancelled, for example by a
//! timeout. A Lock that fails deletes its key. The request that puts it may still be on its way, so
//! the client also puts a note that this request compares: then it does nothing. Connections
//! neither lose nor duplicate messages, and nodes don't crash.

use std::collections::BTreeMap;
use std::ops::ControlFlow::{Break, Continue};

use serde::{Deserialize, Serialize};

use seedbed::client::{AnyValue, Connection, Msg, Recipe, clients, last};
use seedbed::prelude::*;
use seedbed::scenario::Client;

use super::api::{CompareTarget, KeyRange, Range, Request, Revision, Watch};
use super::barrier::hangs;
use super::client::{Error, Etcd, Node, delete, exists, is};
use super::server::{Config, Question, Server, at_return, has_session, scenario};

/// All keys of the lock begin with this.
const PREFIX: &str = "lock/";
/// The keys of readers begin with this.
const READERS: &str = "lock/read/";
/// The keys of writers begin with this.
const WRITERS: &str = "lock/write/";

#[derive(Debug, PartialEq)]
pub enum Bug {
    /// After the wait, the client does not look whether its key still exists. In etcd.
    NoLastLook,
    IgnoresReaders,
    /// The client reads the keys as they were when it put its own. There, an older key still exists
    /// after its deletion. In etcd before 2016.
    ReadsPast,
    AwaitsLater,
    /// A Lock that fails leaves its key until the session ends. In etcd.
    AbandonedKey,
}

settings! {
    /// The read-write mutex of one client.
    #[derive(Clone, Default, PartialEq, Eq, Hash)]
    pub struct RwMutex {
        /// If the client believes that it holds the lock: how it acquired it.
        held: Option<Op>,
        /// The number of keys that the client has put.
        keys: u16,
        /// The last one.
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
    /// Acquires the lock together with other readers.
    RLock,
    /// Acquires the lock alone.
    Lock,
    /// Releases the lock: etcd's Unlock and RUnlock, which do the same.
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
        self.held = None;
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
}

impl RwMutex {
    /// Acquires the lock with a new key among `mine`, after all older ones among `others`.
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

    /// Puts the key, waits until all older ones among `others` are gone, and returns whether the
    /// client's own is still there.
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
        .about("A Lock that fails deletes its key: the client can try again.")
        .small(|world| world.rare_timers(0).calls(3).cancels(1))
        .large(|world| world.calls(7).cancels(3))
        .calls_return()
        .covers(["cancels"]);
    vec![
        corrected.clone(),
        corrected
            .breaks(Bug::NoLastLook, NO_PHANTOM)
            .about("A client acquires the lock after its session has ended.")
            .shows_bug("etcd-io/etcd#16221", "RWMutex never looks at its own key."),
        corrected
            .breaks(Bug::IgnoresReaders, EXCLUSION)
            .about("A writer waits only for other writers, and writes while others read."),
        released.clone(),
        released
            .breaks(Bug::ReadsPast, NO_SPIN)
            .about("A client reads the past, where a key is never deleted, again and again.")
            .shows_bug("etcd-io/etcd#6408", "RWMutex spins after the first unlock."),
        hangs(&released, Bug::AwaitsLater)
            .about(
                "A reader waits for a writer that came later, and that one waits for the reader.",
            )
            .shows_bug("python-zk/kazoo#649", "A reader and a later writer wait for each other."),
        retried.clone(),
        hangs(&retried, Bug::AbandonedKey)
            .about("A cancelled Lock leaves its key, and the next one waits for it for ever."),
    ]
}

/// Clients that read and write in turn, and one lease that may expire.
fn corrected() -> Scenario<Node> {
    scenario(RwMutex::default(), Config::default())
        .named("etcd-rw-mutex/corrected")
        .about("Leases expire, and a client looks at its key after the wait: writers are alone.")
        .small(|world| world.rare_timers(1).nodes(3).calls(5))
        .large(|world| world.nodes(4).clients(3).calls(12))
        .workload(next)
        .always(EXCLUSION, |system| {
            let held = clients::<RwMutex>(system).filter_map(|(node, mutex, open)| {
                mutex.held.filter(|_| open.is_none() && has_session(system, node))
            });
            let held: Vec<Op> = held.collect();
            held.len() <= 1 || !held.contains(&Op::Lock)
        })
        .property(at_return(NO_PHANTOM, |mutex: &RwMutex, had_key| had_key || mutex.held.is_none()))
        .covers(["expires"])
        .deployable()
}

/// One client waits for the other. The store keeps its past.
fn released(corrected: &Scenario<Node>) -> Scenario<Node> {
    corrected
        .variant("released")
        .about("A client that waits gets the lock when the older ones have released it.")
        .small(|world| world.rare_timers(0).calls(3))
        .with(|config| config.service.keeps_past = true)
        .monitor(NO_SPIN, BTreeMap::new(), |waits, event| {
            if let Event::Sent(client, _, Msg::Request(_, asked)) = event
                && !matches!(asked, Question::Do(_))
                && waits.insert(*client, asked.clone()).as_ref() == Some(asked)
            {
                return Err(format!("{client} waits again for what has happened"));
            }
            Ok(())
        })
        .calls_return()
        .covers([])
}

/// A client's next call. The last one ends the session. So no key stays, and nobody waits for ever.
fn next(client: &Client<'_, Node>) -> Option<(NodeId, AnyValue)> {
    // The others make one call less than the first client: this saves states.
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
