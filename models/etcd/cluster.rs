//! The consistency that clients of an <cite>etcd</cite> cluster observe under replication lag,
//! crashes and leader changes.
//!
//! [`member`](super::member) describes how the members work, and what they assume.
//!
//! Guarantees:
//! - Reads and writes are linearizable under crashes and message loss (`linearizable`), across
//!   leader changes (`read-index`), and after a restart (`restart`).
//! - A lagging member can read at a revision that another member has reported (`snapshot`).
//! - A watch that resumes at another member sees each event exactly once (`watch`).
//! - A lease that is renewed in time does not expire, even if the leader changes (`lease`) or
//!   messages are lost (`lossy-lease`).
//! - The leader counts only copies of its log that the followers have synced (`durable`).
//! - Without faults and leader changes, every request is answered (`answered`).
//! - If no message is lost and no member crashes, the elections end with a leader whose whole log
//!   all members apply, and a lease that is not renewed expires (`settles`).
//!
//! Tolerates: reordering, delays, loss, partitions, pauses, crashes, torn steps, lost saves,
//! cancels. These faults leave reads and writes linearizable, but a request may time out.
//!
//! `examples/servers/etcd.toml` shows the failure of `etcd-cluster/serializable` in the real etcd.

mod scenarios;

use std::ops::ControlFlow::{Break, Continue};

use models_parts::{settings, switches};
use seedbed::client::{Connection, Recipe, Unanswered};
use seedbed::prelude::*;
use seedbed::protocol::Value;
use seedbed::{Shown, show};

use super::api::{Error, LeaseId, Request, Response, Revision};
use super::client::get_at;
use super::member::{Ask, Member};
use super::server::Reply;
use super::words;

pub use scenarios::scenarios;

const LEASE: LeaseId = 1;
/// The lease's time to live in seconds.
const TTL: u64 = 4;

/// A watch sees an event after the first one.
const GOES_ON: Marker<Revision> = Marker::new("goes on");
const LOSES: Marker<LeaseId> = Marker::new("loses its lease");

/// The bugs that a scenario can inject into the clients.
#[derive(Debug, PartialEq)]
pub enum Bug {
    /// A member serves a read from its local state, which may be stale. etcd's users request this
    /// with `WithSerializable`.
    Serializable,
    /// The second read of a snapshot is serializable, as in the STM of etcd's client. The member
    /// may not have reached the revision yet.
    FutureRevision,
    WatchFromNow,
}

type Answer = Result<Response, Error>;

/// Sends a request to a member.
async fn ask<T: Value>(
    etcd: &Connection<'_, Member>,
    ask: Ask,
    keep: impl Fn(Answer) -> T,
) -> Result<T, Unanswered> {
    let keep = |body| match body {
        Reply::Done(answer) => keep(answer),
        _ => unreachable!("a member answers requests only"),
    };
    match etcd.config.patience {
        0 => etcd.ask(ask, keep).await,
        patience => etcd.ask_within(patience, ask, keep).await,
    }
}

settings! {
    /// A recipe whose calls are single requests.
    #[derive(Clone, Default, PartialEq, Eq, Hash)]
    pub struct Single {}
    switches { serializable = true => Serializable }
}

impl Recipe for Single {
    type Service = Member;
    type Op = Ask;
    type Ret = Result<Answer, Unanswered>;
    switches!(Self);

    async fn run(&mut self, op: Ask, etcd: &Connection<'_, Member>) -> Self::Ret {
        let serializable = etcd.has(Bug::Serializable) && op.request.reads();
        ask(etcd, Ask { serializable, ..op }, |answer| answer).await
    }

    fn is_unknown(ret: &Self::Ret) -> bool {
        ret.is_err()
    }

    fn show_op(op: &Ask) -> Shown {
        Member::show_op(op)
    }

    fn show_ret(ret: &Self::Ret) -> Shown {
        ret.as_ref().map_or_else(|why| words::error(why), words::show_answer)
    }

    fn show_state(_: &Self) -> Shown {
        show!(stateless)
    }
}

settings! {
    /// Reads a key at one member, and then at the next one, at the same revision.
    #[derive(Clone, Default, PartialEq, Eq, Hash)]
    pub struct Snapshot {}
    switches { serializable = true => FutureRevision }
}

impl Recipe for Snapshot {
    type Service = Member;
    type Op = Ask;
    type Ret = Result<Result<(), Error>, Unanswered>;
    switches!(Self);

    async fn run(&mut self, op: Ask, etcd: &Connection<'_, Member>) -> Self::Ret {
        let next = NodeId((op.member.0 + 1) % etcd.config.members);
        let revision = ask(etcd, op, |answer| match answer {
            Ok(Response::Range(found)) => Some(found.revision),
            _ => None,
        });
        let Some(revision) = revision.await? else { return Ok(Ok(())) };
        let (request, serializable) = (get_at("key", revision), etcd.has(Bug::FutureRevision));
        ask(etcd, Ask { member: next, request, serializable }, |answer| answer.map(drop)).await
    }

    fn show_op(op: &Ask) -> Shown {
        match op.request {
            Request::Range(_) => show!(SnapshotRead { first: Member::show_op(op) }),
            _ => Member::show_op(op),
        }
    }

    fn show_ret(ret: &Self::Ret) -> Shown {
        match ret {
            Ok(Ok(())) => words::done(),
            Ok(Err(why)) => words::error(why),
            Err(why) => words::error(why),
        }
    }

    fn show_state(_: &Self) -> Shown {
        show!(stateless)
    }
}

settings! {
    /// Watches a key, and resumes the watch at another member with each call.
    #[derive(Clone, Default, PartialEq, Eq, Hash)]
    pub struct Watcher {
        /// The revision of the last event.
        last: Revision,
        /// The number of writes to the key up to that revision.
        version: u64,
        /// Whether an event was missed or duplicated.
        is_wrong: bool,
    }
    switches { from_now = true => WatchFromNow }
}

impl Recipe for Watcher {
    type Service = Member;
    type Op = Ask;
    type Ret = Result<(), Unanswered>;
    switches!(Self);

    async fn run(&mut self, mut op: Ask, etcd: &Connection<'_, Member>) -> Self::Ret {
        if let Request::Watch(watch) = &mut op.request {
            let from_now = etcd.has(Bug::WatchFromNow) && self.last > 0;
            watch.start_revision = if from_now { 0 } else { self.last + 1 };
        }
        let events = ask(etcd, op, |answer| match answer {
            Ok(Response::Watch(seen)) => {
                seen.events.iter().map(|event| (event.kv.mod_revision, event.kv.version)).collect()
            }
            _ => Vec::new(),
        });
        for (revision, version) in events.await? {
            if self.last > 0 {
                etcd.mark(GOES_ON, revision);
            }
            self.is_wrong |= version != self.version + 1;
            (self.last, self.version) = (revision, version);
        }
        Ok(())
    }

    fn show_op(op: &Ask) -> Shown {
        match &op.request {
            Request::Watch(watch) => {
                show!(NextEvents { key: watch.keys.key, served_by: op.member })
            }
            _ => Member::show_op(op),
        }
    }

    fn show_ret(ret: &Self::Ret) -> Shown {
        ret.map_or_else(|why| words::error(&why), |()| words::done())
    }

    fn show_state(watcher: &Self) -> Shown {
        let shown = show!(Watcher { last_revision: watcher.last, last_version: watcher.version });
        shown.field_if(watcher.is_wrong, "missed_or_repeated", &true)
    }
}

/// Acquires a lease, and renews it every second.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Holder {
    pub renewals: u8,
}

impl Recipe for Holder {
    type Service = Member;
    type Op = ();
    type Ret = Result<(), Unanswered>;

    async fn run(&mut self, (): (), etcd: &Connection<'_, Member>) -> Self::Ret {
        // The state: whether the client has the lease, and whether the last renewal was answered.
        etcd.repeat((false, false, 0), async |(has_lease, is_fresh, renewals)| {
            if renewals == self.renewals {
                return Ok(Break(()));
            }
            let grant = Request::LeaseGrant { id: LEASE, ttl: TTL };
            let request = if has_lease { Request::LeaseKeepAlive(LEASE) } else { grant };
            let op = Ask { member: NodeId(0), request, serializable: false };
            let answer = ask(etcd, op, |answer| match answer {
                Ok(Response::Lease(lease)) => Some(lease.ttl > 0),
                _ => None,
            });
            let (has_lease, is_renewed) = match answer.await {
                Ok(Some(is_there)) => (is_there, is_there),
                // An earlier request has already been granted the lease.
                Ok(None) => (true, false),
                Err(_) => (has_lease, false),
            };
            if is_fresh && !has_lease {
                etcd.mark(LOSES, LEASE);
            }
            etcd.sleep(etcd.config.second).await?;
            Ok(Continue((has_lease, is_renewed, renewals + 1)))
        })
        .await
    }

    fn show_op((): &()) -> Shown {
        show!(KeepAlive { lease: LEASE, ttl: TTL })
    }

    fn show_ret(ret: &Self::Ret) -> Shown {
        ret.map_or_else(|why| words::error(&why), |()| words::done())
    }
}
