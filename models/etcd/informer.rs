//! An informer: a client that lists keys once, and then follows them with a watch.
//!
//! This is how Kubernetes' controllers observe a cluster (<cite>client-go's informers</cite>), and
//! how caches over etcd are built. The informer remembers the revision up to which it has seen
//! every change, and watches from the next revision. If the store has compacted that revision, the
//! informer lists the keys again.
//!
//! Guarantees: whenever the informer has reached the store's revision, it has the store's keys.
//! Until 2024 this did not hold in etcd, because a compaction could remove a deletion that a watch
//! had not yet seen (`lost-deletion`). A successful `Follow` reaches at least the revision that the
//! store had when the call began.
//!
//! Tolerates: reordering, delays, partitions, pauses, crashes, cancels. A partition only delays
//! messages.

use std::collections::BTreeMap;

use models_parts::{settings, switches};
use seedbed::client::{self, AnyValue, Connection, Recipe, clients, last, servers};
use seedbed::prelude::*;
use seedbed::{Shown, holds, show};

use super::api::{EventKind, KeyRange, Put, Range, Request, Response, Revision};
use super::client::{Error, Etcd, Node, all, changes, delete};
use super::faults::all_faults;
use super::server::{Config, Server, scenario};
use super::words;

/// The prefix of all keys.
const PREFIX: &str = "pods/";
/// The mark of an informer whose watch revision is compacted.
const LISTS_AGAIN: &str = "lists again";

/// The bugs that a scenario can inject into the informer.
#[derive(Debug, PartialEq)]
pub enum Bug {
    WatchesFromNow,
}

/// The bugs that show only if the store is compacted.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum CompactionBug {
    /// The informer does not list the keys again if its revision is compacted.
    NoRelist,
}

settings! {
    /// The informer of one client.
    #[derive(Clone, Default, PartialEq, Eq, Hash)]
    pub struct Informer {
        /// The modification revision of each key.
        keys: BTreeMap<String, Revision>,
        /// The informer knows all changes up to this revision. It is 0 before the first list.
        revision: Revision,
    }
    switches { watches_from_now = true => WatchesFromNow }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Op {
    /// Catches up with all changes.
    Follow,
    /// Writes a key.
    Write,
    /// Deletes the key.
    Delete,
    /// Compacts the store at the revision of the client's last change.
    Compact,
}

impl Recipe for Informer {
    type Service = Server;
    type Op = Op;
    type Ret = Result<(), Error>;
    switches!(Self);

    async fn run(&mut self, op: Op, server: &Connection<'_, Server>) -> Self::Ret {
        let etcd = &Etcd::new(server);
        let key = format!("{PREFIX}a");
        let revision = |response| match response {
            Response::Put(put) => put.revision,
            Response::DeleteRange(delete) => delete.revision,
            _ => unreachable!("this answers another request"),
        };
        match op {
            Op::Follow if self.revision == 0 => self.list(etcd).await?,
            Op::Follow => self.follow(etcd).await?,
            Op::Write => {
                self.revision = etcd.request(Request::Put(Put::new(key, "")), revision).await?;
            }
            Op::Delete => self.revision = etcd.request(delete(&key), revision).await?,
            Op::Compact => etcd.request(Request::Compact(self.revision), drop).await?,
        }
        Ok(())
    }

    fn show_ret(ret: &Self::Ret) -> Shown {
        words::show_result(ret, |()| words::done())
    }

    fn show_state(informer: &Self) -> Shown {
        show!(Informer { cached_mod_revisions: informer.keys, revision: informer.revision })
    }
}

impl Informer {
    async fn list(&mut self, etcd: &Etcd<'_>) -> Result<(), Error> {
        (self.keys, self.revision) = etcd
            .get(all(PREFIX), |kvs, now| {
                (kvs.into_iter().map(|kv| (kv.key, kv.mod_revision)).collect(), now)
            })
            .await?;
        Ok(())
    }

    async fn follow(&mut self, etcd: &Etcd<'_>) -> Result<(), Error> {
        let start_revision = if etcd.has(Bug::WatchesFromNow) { 0 } else { self.revision + 1 };
        let seen = etcd.request(changes(PREFIX, start_revision), |response| match response {
            Response::Watch(seen) => seen,
            _ => unreachable!("this answers another request"),
        });
        let seen = seen.await?;
        if seen.compact_revision.is_some() {
            if etcd.has(CompactionBug::NoRelist) {
                return Ok(());
            }
            etcd.mark(LISTS_AGAIN, etcd.lease);
            return self.list(etcd).await;
        }
        for event in seen.events {
            match event.kind {
                EventKind::Put => self.keys.insert(event.kv.key, event.kv.mod_revision),
                EventKind::Delete => self.keys.remove(&event.kv.key),
            };
        }
        self.revision = seen.revision;
        Ok(())
    }
}

const SAME: &str = "an informer has the store's keys";
const CATCHES_UP: &str = "Follow catches up with the store";

/// One client follows a key, and another one writes it, deletes it, and compacts the store.
pub fn scenarios() -> Vec<Scenario<Node>> {
    let current = scenario(Informer::default(), Config::default())
        .named("etcd-informer/current")
        .about("A client lists the keys and watches from that revision, so it mirrors the store.")
        .with(|config| config.service.keeps_past = true)
        .small(|world| world.nodes(3).calls(5))
        .large(|world| world.nodes(4).clients(3).calls(20))
        .workload(|client| {
            let op = match last::<Informer>(client) {
                _ if client.id == 0 => Op::Follow,
                Some((Op::Write, _)) => Op::Delete,
                Some((Op::Delete, _)) => Op::Compact,
                _ => Op::Write,
            };
            (client.node(), AnyValue::new(op))
        })
        .always(SAME, |system| {
            servers(system).all(|server| {
                let store = server.store();
                let now = store.range(&Range::of(KeyRange::prefix(PREFIX)));
                let now = now.kvs.into_iter().map(|kv| (kv.key, kv.mod_revision));
                let now: BTreeMap<String, Revision> = now.collect();
                clients::<Informer>(system).all(|(node, informer, open)| {
                    let is_behind = informer.revision < store.revision() || open.is_some();
                    holds!(
                        node != NodeId(1) || is_behind || informer.keys == now,
                        "at revision {}, {node} has the mod_revisions {:?}, but etcd has {now:?}",
                        informer.revision,
                        informer.keys
                    )
                })
            })
        })
        .covers([LISTS_AGAIN])
        .deployable();
    let all_faults = under_all_faults(&current);
    vec![
        current.clone(),
        current
            .breaks(Bug::WatchesFromNow, SAME)
            .about("A watch from revision 0 starts now, and misses the changes since the list."),
        current
            .variant("lost-deletion")
            .with(|config| config.service.loses_deletions = true)
            .violates(SAME)
            .about("A compaction removes a deletion before the informer sees it.")
            .shows_bug("etcd-io/etcd#18089", "After a compaction, a watch misses a deletion."),
        all_faults.clone(),
        all_faults
            .breaks(CompactionBug::NoRelist, CATCHES_UP)
            .about("The informer keeps watching from a compacted revision, and never catches up."),
    ]
}

/// The revisions that a call of `Follow` is compared with.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Progress {
    /// The store's revision.
    current: Revision,
    /// The store's revision when each open call of `Follow` began.
    began: BTreeMap<CallId, Revision>,
}

fn under_all_faults(current: &Scenario<Node>) -> Scenario<Node> {
    all_faults(current)
        .about("Under all faults the informer catches up with the store, and has its keys.")
        .prompt()
        .large(|world| world.crashes(2).cancels(3))
        .monitor_nodes(CATCHES_UP, Progress::default(), |progress, event, node| {
            let Some(node) = node else { return Ok(()) };
            match (event, node.state()) {
                (_, client::Node::Server(server)) => progress.current = server.store().revision(),
                (Event::Called(call, _, op), _) if op.is(&Op::Follow) => {
                    progress.began.insert(*call, progress.current);
                }
                (Event::Ended(call, Outcome::Ok(ret)), _) => {
                    let began = progress.began.remove(call).unwrap_or_default();
                    let informer = client::client::<Informer>(node).expect("it is no server");
                    if ret.is(&Ok::<_, Error>(())) && informer.revision < began {
                        return Err(format!(
                            "{call} returns at revision {}, but etcd had {began} when it began",
                            informer.revision
                        ));
                    }
                }
                _ => {}
            }
            Ok(())
        })
}
