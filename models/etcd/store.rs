//! etcd's key-value store: one pure state machine with revisions, transactions, leases and watches.
//!
//! Every change has a revision, and the store keeps the whole history of each key until it is
//! compacted (multi-version concurrency control). So a client can read at a past revision, and a
//! watch can start there without missing an event. All changes of one transaction share a revision,
//! and a request that changes nothing creates none.
//!
//! The store has no clock and no connections. A lease ends only through a revocation request, and a
//! watch is a function of the state: to follow a key, watch again from the next revision.
//!
//! The history is part of the state. For model checking, therefore, compact the revisions that no
//! client reads any more.
//!
//! `models/tests/etcd_store.rs` compares the store with a real etcd, request by request.
//! [`txn`](super::txn) lists the surprising rules of transactions. Users and roles, quotas, lagging
//! members and negative revisions are not modelled.
//!
//! # Broken variant
//! With [`Store::loses_deletions`], compaction at the revision of a deletion removes the deletion,
//! so a watch from that revision never sees it. This is etcd's issue 18089, found by its robustness
//! tests in 2024. Debian 12 has an etcd with this bug (3.4.23), Debian 13 one without (3.5.16).

mod words;

use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};

use serde::{Deserialize, Serialize};

use seedbed::judge::object::Object;
use seedbed::world::digest_of;

use super::api::{
    DeleteRange, DeleteRangeResponse, Error, Event, EventKind, KeyRange, KeyValue, LeaseId,
    LeaseResponse, Put, PutResponse, Range, RangeResponse, Request, Response, Revision, SortOrder,
    SortTarget, Watch, WatchResponse,
};

/// The minimum time to live of a lease, in seconds: one and a half election timeouts, rounded up.
pub const MIN_TTL: u64 = 2;

/// The maximum time to live of a lease, in seconds.
pub const MAX_TTL: u64 = 9_000_000_000;

/// The store's state.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[doc(alias = "MVCC")]
pub struct Store {
    pub(super) revision: Revision,
    compacted: Option<Revision>,
    /// The changes of each key. None of the lists is empty.
    keys: BTreeMap<String, Vec<Change>>,
    /// The sum of the digests of all changes. The simulator hashes the state after every event, and
    /// the whole history would take too long.
    digest: u64,
    /// The time to live of each lease.
    leases: BTreeMap<LeaseId, u64>,
    loses_deletions: bool,
}

/// One version of a key.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
struct Change {
    /// The number of the change within its revision.
    sub: u32,
    /// The version is 0 if the key was deleted.
    kv: KeyValue,
}

impl Hash for Store {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        let Store { revision, compacted, keys: _, digest, leases, loses_deletions } = self;
        (revision, compacted, digest, leases, loses_deletions).hash(hasher);
    }
}

impl Default for Store {
    fn default() -> Self {
        Store::new()
    }
}

impl Store {
    /// An empty store.
    pub fn new() -> Self {
        let (keys, leases) = (BTreeMap::new(), BTreeMap::new());
        Store { revision: 1, compacted: None, keys, digest: 0, leases, loses_deletions: false }
    }

    /// Injects the bug of etcd's issue 18089: a compaction removes a deletion at its own revision.
    pub fn loses_deletions(self) -> Self {
        Store { loses_deletions: true, ..self }
    }

    /// The revision of the last change.
    pub fn revision(&self) -> Revision {
        self.revision
    }

    /// The first revision that can be read; 0 if nothing is compacted.
    pub fn compact_revision(&self) -> Revision {
        self.compacted.unwrap_or_default()
    }

    /// Applies a request.
    ///
    /// # Errors
    /// If etcd would reject the request. The store is then unchanged.
    pub fn apply(&mut self, request: &Request) -> Result<Response, Error> {
        request.check()?;
        match request {
            Request::Range(range) => {
                self.can_read(range.revision)?;
                Ok(Response::Range(self.range(range)))
            }
            Request::Put(put) => {
                self.has_lease(put)?;
                self.has_key(put)?;
                Ok(Response::Put(self.put(put, &mut 0)))
            }
            Request::DeleteRange(delete) => {
                Ok(Response::DeleteRange(self.delete_range(delete, &mut 0)))
            }
            Request::Txn(txn) => self.txn(txn).map(Response::Txn),
            Request::Compact(revision) => self.compact(*revision),
            Request::LeaseGrant { id, ttl } => self.grant(*id, *ttl),
            Request::LeaseRevoke(id) => self.revoke(*id),
            Request::LeaseKeepAlive(id) => Ok(Response::Lease(self.lease(*id, Vec::new()))),
            Request::LeaseTimeToLive(id) => {
                let keys = self.keys_of(*id).map(|kv| kv.key.clone()).collect();
                Ok(Response::Lease(self.lease(*id, keys)))
            }
            Request::Watch(watch) => self.watch(watch).map(Response::Watch),
        }
    }

    /// The keys that are attached to a lease.
    pub fn keys_of(&self, lease: LeaseId) -> impl Iterator<Item = &KeyValue> {
        let keys = self.keys.values().filter_map(|changes| alive(changes));
        keys.filter(move |kv| kv.lease == lease && lease != 0)
    }

    /// Refuses to read at a revision that is compacted or in the future.
    pub(super) fn can_read(&self, revision: Revision) -> Result<(), Error> {
        match revision {
            0 => Ok(()),
            _ if revision > self.revision => Err(Error::FutureRev),
            _ if Some(revision) < self.compacted => Err(Error::Compacted),
            _ => Ok(()),
        }
    }

    /// Refuses a put with an unknown lease.
    pub(super) fn has_lease(&self, put: &Put) -> Result<(), Error> {
        let known = put.lease == 0 || self.leases.contains_key(&put.lease);
        if known { Ok(()) } else { Err(Error::LeaseNotFound) }
    }

    /// Refuses a put that keeps something of a key that does not exist.
    pub(super) fn has_key(&self, put: &Put) -> Result<(), Error> {
        let exists = || self.keys.get(&put.key).is_some_and(|changes| alive(changes).is_some());
        if !(put.ignore_value || put.ignore_lease) || exists() {
            Ok(())
        } else {
            Err(Error::KeyNotFound)
        }
    }

    /// The keys of a range that exist at a revision.
    pub(super) fn find(&self, keys: &KeyRange, at: Revision) -> impl Iterator<Item = &KeyValue> {
        let found = self.keys.range::<str, _>(keys.bounds());
        found.filter_map(move |(_, changes)| as_of(changes, at))
    }

    /// Reads keys.
    pub(super) fn range(&self, range: &Range) -> RangeResponse {
        let at = if range.revision == 0 { Revision::MAX } else { range.revision };
        let mut found: Vec<&KeyValue> = self.find(&range.keys, at).collect();
        let (revision, count) = (self.revision, found.len());
        if range.count_only {
            return RangeResponse { revision, kvs: Vec::new(), more: false, count };
        }
        let limit = if range.limit == 0 { count } else { range.limit };
        let created = (range.min_create_revision, range.max_create_revision);
        let written = (range.min_mod_revision, range.max_mod_revision);
        if (created, written) != ((0, 0), (0, 0)) {
            let within = |(min, max), it| it >= min && (max == 0 || it <= max);
            found.retain(|kv| within(created, kv.create_revision));
            found.retain(|kv| within(written, kv.mod_revision));
        } else if range.order == SortOrder::None {
            // One more than the limit, which shows whether there are more.
            found.truncate(limit.saturating_add(1));
        }
        let compare = |a: &&KeyValue, b: &&KeyValue| match range.target {
            SortTarget::Key => a.key.cmp(&b.key),
            SortTarget::Version => a.version.cmp(&b.version),
            SortTarget::Create => a.create_revision.cmp(&b.create_revision),
            SortTarget::Mod => a.mod_revision.cmp(&b.mod_revision),
            SortTarget::Value => a.value.cmp(&b.value),
        };
        match range.order {
            SortOrder::None | SortOrder::Ascend => found.sort_by(compare),
            SortOrder::Descend => found.sort_by(|a, b| compare(b, a)),
        }
        let more = found.len() > limit;
        found.truncate(limit);
        let mut kvs: Vec<KeyValue> = found.into_iter().cloned().collect();
        if range.keys_only {
            kvs.iter_mut().for_each(|kv| kv.value.clear());
        }
        RangeResponse { revision, kvs, more, count }
    }

    /// Writes a key. `sub` is the number of changes that the transaction has made before.
    pub(super) fn put(&mut self, put: &Put, sub: &mut u32) -> PutResponse {
        let revision = self.revision + u64::from(*sub == 0);
        let changes = self.keys.entry(put.key.clone()).or_default();
        let old = alive(changes);
        let mut kv = KeyValue {
            key: put.key.clone(),
            create_revision: old.map_or(revision, |old| old.create_revision),
            mod_revision: revision,
            version: old.map_or(0, |old| old.version) + 1,
            value: put.value.clone(),
            lease: put.lease,
        };
        if let Some(old) = old {
            if put.ignore_value {
                kv.value.clone_from(&old.value);
            }
            if put.ignore_lease {
                kv.lease = old.lease;
            }
        }
        let prev_kv = old.filter(|_| put.prev_kv).cloned();
        let change = Change { sub: *sub, kv };
        self.digest = self.digest.wrapping_add(digest_of(&change));
        changes.push(change);
        *sub += 1;
        self.revision = revision;
        PutResponse { revision, prev_kv }
    }

    /// Deletes keys.
    pub(super) fn delete_range(
        &mut self,
        delete: &DeleteRange,
        sub: &mut u32,
    ) -> DeleteRangeResponse {
        let mut prev_kvs = self.delete(&delete.keys, sub, |_| true);
        let deleted = prev_kvs.len();
        if !delete.prev_kv {
            prev_kvs.clear();
        }
        DeleteRangeResponse { revision: self.revision, deleted, prev_kvs }
    }

    /// Deletes the keys of a range that fulfil a condition, and returns them.
    fn delete(
        &mut self,
        keys: &KeyRange,
        sub: &mut u32,
        condition: impl Fn(&KeyValue) -> bool,
    ) -> Vec<KeyValue> {
        let mod_revision = self.revision + u64::from(*sub == 0);
        let mut deleted = Vec::new();
        for (key, changes) in self.keys.range_mut::<str, _>(keys.bounds()) {
            if let Some(old) = alive(changes).filter(|kv| condition(kv)) {
                deleted.push(old.clone());
                let kv = KeyValue { key: key.clone(), mod_revision, ..KeyValue::default() };
                let change = Change { sub: *sub, kv };
                self.digest = self.digest.wrapping_add(digest_of(&change));
                changes.push(change);
                *sub += 1;
                self.revision = mod_revision;
            }
        }
        deleted
    }

    fn compact(&mut self, revision: Revision) -> Result<Response, Error> {
        if Some(revision) <= self.compacted {
            return Err(Error::Compacted);
        }
        if revision > self.revision {
            return Err(Error::FutureRev);
        }
        self.compacted = Some(revision);
        let loses = self.loses_deletions;
        self.keys.retain(|_, changes| {
            // Most keys have only one version.
            if changes.len() == 1 && alive(changes).is_some() {
                return true;
            }
            let past = changes.partition_point(|change| change.kv.mod_revision <= revision);
            let is_kept = |Change { kv, .. }: &Change| {
                kv.version > 0 || (kv.mod_revision == revision && !loses)
            };
            let last = changes[..past].last().is_some_and(is_kept);
            for change in changes.drain(..past - usize::from(last)) {
                self.digest = self.digest.wrapping_sub(digest_of(&change));
            }
            !changes.is_empty()
        });
        Ok(Response::Compact(self.revision))
    }

    fn grant(&mut self, id: LeaseId, ttl: u64) -> Result<Response, Error> {
        if ttl > MAX_TTL {
            return Err(Error::LeaseTtlTooLarge);
        }
        if self.leases.contains_key(&id) {
            return Err(Error::LeaseExist);
        }
        let mut unused = (1..).filter(|id| !self.leases.contains_key(id));
        let id = if id == 0 { unused.next().expect("some are unused") } else { id };
        self.leases.insert(id, ttl.max(MIN_TTL));
        Ok(Response::Lease(self.lease(id, Vec::new())))
    }

    /// Ends a lease. All its keys are deleted in one revision.
    fn revoke(&mut self, id: LeaseId) -> Result<Response, Error> {
        self.leases.remove(&id).ok_or(Error::LeaseNotFound)?;
        self.delete(&KeyRange::prefix(""), &mut 0, |kv| kv.lease == id);
        Ok(Response::LeaseRevoke(self.revision))
    }

    fn lease(&self, id: LeaseId, keys: Vec<String>) -> LeaseResponse {
        let ttl = self.leases.get(&id).copied().unwrap_or_default();
        LeaseResponse { revision: self.revision, id, ttl, keys }
    }

    /// The changes since a revision.
    ///
    /// # Errors
    /// If the range is empty.
    pub fn watch(&self, watch: &Watch) -> Result<WatchResponse, Error> {
        let mut keys = watch.keys.clone();
        if keys.key.is_empty() {
            "\0".clone_into(&mut keys.key);
        }
        if !["", "\0"].contains(&keys.end.as_str()) && keys.end <= keys.key {
            return Err(Error::EmptyWatcherRange);
        }
        let start = if watch.start_revision == 0 { Revision::MAX } else { watch.start_revision };
        let revision = self.revision;
        if Some(start) < self.compacted {
            let compact_revision = self.compacted;
            return Ok(WatchResponse { revision, events: Vec::new(), compact_revision });
        }
        let mut seen = Vec::new();
        for (_, changes) in self.keys.range::<str, _>(keys.bounds()) {
            let first = changes.partition_point(|change| change.kv.mod_revision < start);
            for Change { sub, kv } in &changes[first..] {
                let is_left_out = if kv.version == 0 { watch.no_delete } else { watch.no_put };
                if !is_left_out {
                    seen.push((kv.mod_revision, sub, kv, changes));
                }
            }
        }
        seen.sort_by_key(|(revision, sub, ..)| (*revision, *sub));
        let events = seen.into_iter().map(|(revision, _, kv, changes)| {
            // A key may be deleted and created in one revision. The new key has no previous value.
            let was = watch.prev_kv && kv.create_revision != revision;
            let is_known = was && Some(revision - 1) >= self.compacted;
            let prev_kv = is_known.then(|| as_of(changes, revision - 1)).flatten().cloned();
            let kind = if kv.version == 0 { EventKind::Delete } else { EventKind::Put };
            Event { kind, kv: kv.clone(), prev_kv }
        });
        Ok(WatchResponse { revision, events: events.collect(), compact_revision: None })
    }
}

/// A key as it is now, if it exists.
fn alive(changes: &[Change]) -> Option<&KeyValue> {
    as_of(changes, Revision::MAX)
}

/// A key as it was at a revision, if it existed.
fn as_of(changes: &[Change], at: Revision) -> Option<&KeyValue> {
    let last = changes.iter().rev().find(|change| change.kv.mod_revision <= at);
    last.map(|change| &change.kv).filter(|kv| kv.version > 0)
}

/// The store as a sequential specification, for the linearizability checker.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Etcd {
    /// Whether the store has the bug of etcd's issue 18089.
    pub loses_deletions: bool,
}

impl Object for Etcd {
    type State = Store;
    type Op = Request;
    type Ret = Result<Response, Error>;
    type Held = ();
    /// A tree's smallest node has room for eleven keys.
    const OVERHEAD: usize = 11 * size_of::<(String, Vec<Change>)>();

    fn init(&self) -> Store {
        if self.loses_deletions { Store::new().loses_deletions() } else { Store::new() }
    }

    fn apply(&self, store: &mut Store, request: &Request) -> Self::Ret {
        store.apply(request)
    }

    fn reads(&self, request: &Request) -> bool {
        request.reads()
    }

    fn silent(&self, request: &Request, ret: &Self::Ret) -> bool {
        request.reads() || !ret.as_ref().is_ok_and(Response::shows_a_change)
    }
}
