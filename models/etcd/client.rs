//! An etcd client, with which the recipes are written.
//!
//! The client has the requests of `clientv3` that recipes need, and a session. The session is a
//! lease, whose id is part of the names of the session's keys. The store grants the lease before
//! the first call. A request fails if the store rejects it, or if the call is cancelled or times
//! out.

use std::ops::ControlFlow::{Break, Continue};
use std::ops::Deref;

use seedbed::client::{Connection, Unanswered};
use seedbed::protocol::Value;

use super::api::{
    self, Compare, CompareResult, CompareTarget, DeleteRange, KeyRange, KeyValue, LeaseId, Put,
    Range, Request, Response, Revision, SortOrder, SortTarget, Txn, TxnResponse, Watch,
    WatchResponse,
};
use super::server::{Question, Reply, Server};

pub use super::api::{get, grant};
pub use super::messages::Error;
pub use super::server::Node;

/// A connection to etcd, with a session.
pub struct Etcd<'a> {
    connection: &'a Connection<'a, Server>,
    /// The session's lease.
    pub lease: LeaseId,
}

impl<'a> Deref for Etcd<'a> {
    type Target = Connection<'a, Server>;

    fn deref(&self) -> &Self::Target {
        self.connection
    }
}

impl<'a> Etcd<'a> {
    /// Creates the client for one call of a recipe.
    pub fn new(connection: &'a Connection<'a, Server>) -> Self {
        let lease = connection.config.lease(connection.me);
        Etcd { connection, lease }
    }

    /// Sends a question, and returns the part of the reply that `keep` extracts.
    async fn question<T: Value>(
        &self,
        question: Question,
        keep: impl Fn(Reply) -> Result<T, api::Error>,
    ) -> Result<T, Error> {
        match self.connection.ask(question, keep).await {
            Ok(kept) => kept.map_err(Error::Refused),
            Err(Unanswered::Cancelled | Unanswered::TimedOut) => Err(Error::Cancelled),
            Err(Unanswered::Failed) => unreachable!("the store refuses with an answer"),
        }
    }

    /// Sends a request, and returns the part of the response that `keep` extracts.
    ///
    /// # Errors
    /// If the request is rejected or cancelled.
    pub async fn request<T: Value>(
        &self,
        request: Request,
        keep: impl Fn(Response) -> T,
    ) -> Result<T, Error> {
        self.question(Question::Do(request), |reply| match reply {
            Reply::Done(done) => done.map(&keep),
            _ => unreachable!("this answers another question"),
        })
        .await
    }

    /// Runs a transaction: `success` if all comparisons hold, and `failure` otherwise.
    ///
    /// # Errors
    /// If the transaction is rejected or cancelled.
    pub async fn txn<T: Value>(
        &self,
        compare: impl Into<Vec<Compare>>,
        success: impl Into<Vec<Request>>,
        failure: impl Into<Vec<Request>>,
        keep: impl Fn(TxnResponse) -> T,
    ) -> Result<T, Error> {
        let (compare, success, failure) = (compare.into(), success.into(), failure.into());
        self.request(Request::Txn(Txn { compare, success, failure }), |response| match response {
            Response::Txn(txn) => keep(txn),
            _ => unreachable!("this answers another request"),
        })
        .await
    }

    /// Reads keys, and passes them to `keep` together with the store's revision.
    ///
    /// # Errors
    /// If the request is rejected or cancelled.
    pub async fn get<T: Value>(
        &self,
        range: Request,
        keep: impl Fn(Vec<KeyValue>, Revision) -> T,
    ) -> Result<T, Error> {
        self.request(range, |response| match response {
            Response::Range(range) => keep(range.kvs, range.revision),
            _ => unreachable!("this answers another request"),
        })
        .await
    }

    /// Begins the session. The client chooses the lease's identifier.
    ///
    /// # Errors
    /// If a lease with this identifier already exists.
    pub async fn open_session(&self) -> Result<(), Error> {
        self.request(grant(self.lease), drop).await
    }

    /// Ends the session, and deletes its keys.
    ///
    /// # Errors
    /// If the session has expired, or the request is cancelled.
    pub async fn close_session(&self) -> Result<(), Error> {
        self.request(Request::LeaseRevoke(self.lease), drop).await
    }

    /// Waits until all keys with this prefix that were created up to a revision are deleted.
    ///
    /// Each client watches only the newest of these keys, so a deletion wakes only one client.
    ///
    /// # Errors
    /// If a request is rejected or cancelled.
    pub async fn wait_deletes(&self, prefix: &str, created: Revision) -> Result<(), Error> {
        self.repeat((), async |()| {
            let newest = |mut kvs: Vec<KeyValue>, now| kvs.pop().map(|kv| (kv.key, now));
            let Some((key, now)) = self.get(last_created(prefix, created), newest).await? else {
                return Ok(Break(()));
            };
            self.question(Question::AwaitDeletion(key, now), |_| Ok(Continue(()))).await
        })
        .await
    }

    /// Waits until the watch reports an event or a compaction.
    ///
    /// # Errors
    /// If the watch is rejected or cancelled.
    pub async fn watch<T: Value>(
        &self,
        watch: Watch,
        keep: impl Fn(WatchResponse) -> T,
    ) -> Result<T, Error> {
        self.question(Question::AwaitEvent(watch), |reply| match reply {
            Reply::Happened(seen) => Ok(keep(seen)),
            Reply::Done(Err(error)) => Err(error),
            _ => unreachable!("this answers another question"),
        })
        .await
    }

    /// The name of this session's key with a prefix.
    pub fn key(&self, prefix: &str) -> String {
        format!("{prefix}{:x}", self.lease)
    }

    /// A request that writes a key and attaches it to the session's lease.
    pub fn put(&self, key: &str) -> Request {
        Request::Put(Put { lease: self.lease, ..Put::new(key, "") })
    }
}

/// Reads a key at a revision.
pub fn get_at(key: &str, revision: Revision) -> Request {
    Request::Range(Range { revision, ..Range::of(KeyRange::one(key)) })
}

/// Reads all keys with a prefix.
pub fn all(prefix: &str) -> Request {
    Request::Range(Range::of(KeyRange::prefix(prefix)))
}

/// Reads the changes of all keys with a prefix, from a revision on.
pub fn changes(prefix: &str, start_revision: Revision) -> Request {
    Request::Watch(Watch { keys: KeyRange::prefix(prefix), start_revision, ..Watch::default() })
}

/// Reads the key with this prefix that was created first.
pub fn first_created(prefix: &str) -> Request {
    let (order, target) = (SortOrder::Ascend, SortTarget::Create);
    Request::Range(Range { order, target, limit: 1, ..Range::of(KeyRange::prefix(prefix)) })
}

/// Reads the key with this prefix that was created last, up to a revision.
pub fn last_created(prefix: &str, max_create_revision: Revision) -> Request {
    let (order, target) = (SortOrder::Descend, SortTarget::Create);
    let keys = Range::of(KeyRange::prefix(prefix));
    Request::Range(Range { order, target, limit: 1, max_create_revision, ..keys })
}

/// Deletes a key.
pub fn delete(key: &str) -> Request {
    Request::DeleteRange(DeleteRange::of(KeyRange::one(key)))
}

/// A comparison that holds if a key has this attribute.
pub fn is(key: &str, target: CompareTarget) -> Compare {
    Compare { keys: KeyRange::one(key), result: CompareResult::Equal, target }
}

/// A comparison that holds if a key exists.
pub fn exists(key: &str) -> Compare {
    Compare { result: CompareResult::Greater, ..is(key, CompareTarget::Create(0)) }
}
