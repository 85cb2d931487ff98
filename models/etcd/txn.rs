//! etcd's transactions: their validation, which precedes any change, and their execution.
//!
//! A transaction is rejected as a whole or takes effect as a whole. Some of etcd's rules are
//! surprising, and the store follows them:
//!
//! - The comparisons of nested transactions are evaluated in the state before the outermost
//!   transaction, so they don't see its writes.
//! - No key may be written twice, or written and deleted, even in the branch that is not taken. But
//!   the check overlooks an unbounded deletion (`"\0"`), and a nested transaction's deletion of a
//!   key that an earlier nested transaction wrote. The order of the operations then decides the
//!   result.
//! - After an overlooked deletion, a put may ask to keep the value of the deleted key. A real etcd
//!   (3.4.23, 3.5.16) crashes. Version 3.4.23 crashes again at every restart, because the request
//!   is in its log. This store rejects the request, like any put that keeps the value of a missing
//!   key.
//!
//! These commands reproduce that crash (<https://github.com/etcd-io/etcd/issues/22445>):
//!
//! ```text
//! etcd &
//! curl localhost:2379/v3/kv/put -d '{"key": "YQ==", "value": "MQ=="}'
//! curl localhost:2379/v3/kv/txn -d '{"success": [
//!   {"request_delete_range": {"key": "YQ==", "range_end": "AA=="}},
//!   {"request_put": {"key": "YQ==", "ignore_value": true}}]}'
//! ```

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::ops::RangeBounds;

use super::api::{
    Compare, CompareResult, CompareTarget, Error, KeyRange, KeyValue, Put, Request, Response,
    Revision, Txn, TxnResponse,
};
use super::store::Store;

/// The maximum number of comparisons or operations in a transaction, including nested ones.
pub const MAX_OPS: usize = 128;

impl Request {
    /// Rejects a request that is invalid in every state.
    pub(super) fn check(&self) -> Result<(), Error> {
        self.check_form(MAX_OPS)?;
        if let Request::Txn(txn) = self {
            Touched::default().add(&txn.success)?;
            Touched::default().add(&txn.failure)?;
        }
        Ok(())
    }

    fn check_form(&self, max_ops: usize) -> Result<(), Error> {
        match self {
            Request::Range(range) if range.keys.key.is_empty() => Err(Error::EmptyKey),
            Request::DeleteRange(delete) if delete.keys.key.is_empty() => Err(Error::EmptyKey),
            Request::Put(put) if put.key.is_empty() => Err(Error::EmptyKey),
            Request::Put(put) if put.ignore_value && !put.value.is_empty() => {
                Err(Error::ValueProvided)
            }
            Request::Put(put) if put.ignore_lease && put.lease != 0 => Err(Error::LeaseProvided),
            Request::Txn(txn) => txn.check_form(max_ops),
            _ => Ok(()),
        }
    }

    /// Whether the request never changes the store.
    pub fn reads(&self) -> bool {
        match self {
            Request::Range(_)
            | Request::LeaseKeepAlive(_)
            | Request::LeaseTimeToLive(_)
            | Request::Watch(_) => true,
            Request::Txn(txn) => txn.success.iter().chain(&txn.failure).all(Request::reads),
            _ => false,
        }
    }
}

impl Response {
    /// Whether a request that is not a read changed the store, given its response.
    pub(super) fn shows_a_change(&self) -> bool {
        match self {
            Response::Range(_) => false,
            Response::DeleteRange(response) => response.deleted > 0,
            Response::Txn(response) => response.responses.iter().any(Response::shows_a_change),
            _ => true,
        }
    }
}

impl Txn {
    fn check_form(&self, max_ops: usize) -> Result<(), Error> {
        let ops = self.compare.len().max(self.success.len()).max(self.failure.len());
        let left = max_ops.checked_sub(ops).ok_or(Error::TooManyOps)?;
        if self.compare.iter().any(|compare| compare.keys.key.is_empty()) {
            return Err(Error::EmptyKey);
        }
        self.success.iter().chain(&self.failure).try_for_each(|op| match op {
            Request::Range(_) | Request::Put(_) | Request::DeleteRange(_) | Request::Txn(_) => {
                op.check_form(left)
            }
            // etcd's answer to an operation that it does not know.
            _ => Err(Error::KeyNotFound),
        })
    }

    fn branch(&self, succeeded: bool) -> &[Request] {
        if succeeded { &self.success } else { &self.failure }
    }
}

/// The keys that one branch of a transaction writes and deletes.
#[derive(Default)]
struct Touched<'a> {
    puts: BTreeSet<&'a str>,
    deletes: Vec<&'a KeyRange>,
}

impl<'a> Touched<'a> {
    /// Adds a branch. The order is etcd's, since it decides what is overlooked: first the
    /// deletions, then the inner transactions one by one, then the puts.
    fn add(&mut self, ops: &'a [Request]) -> Result<(), Error> {
        self.deletes.extend(ops.iter().filter_map(|op| match op {
            Request::DeleteRange(delete) => Some(&delete.keys),
            _ => None,
        }));
        for op in ops {
            let Request::Txn(txn) = op else { continue };
            let [mut success, mut failure] = [Touched::default(), Touched::default()];
            success.add(&txn.success)?;
            failure.add(&txn.failure)?;
            // Only one of the two branches is taken, so both may write a key.
            success.puts.extend(failure.puts);
            success.puts.into_iter().try_for_each(|key| self.add_put(key))?;
            self.deletes.extend(success.deletes.into_iter().chain(failure.deletes));
        }
        ops.iter().try_for_each(|op| match op {
            Request::Put(put) => self.add_put(&put.key),
            _ => Ok(()),
        })
    }

    fn add_put(&mut self, key: &'a str) -> Result<(), Error> {
        // No key sorts before the end `"\0"`, so an unbounded deletion is overlooked.
        let is_in = |range: &&KeyRange| match range.end.as_str() {
            "" => range.key == key,
            end => (range.key.as_str()..end).contains(&key),
        };
        let is_new = self.puts.insert(key) && !self.deletes.iter().any(is_in);
        if is_new { Ok(()) } else { Err(Error::DuplicateKey) }
    }
}

impl Store {
    pub(super) fn txn(&mut self, txn: &Txn) -> Result<TxnResponse, Error> {
        let (mut branches, mut ops) = (Vec::new(), Vec::new());
        self.choose(txn, &mut branches, &mut ops);
        for (n, op) in ops.iter().enumerate() {
            if let Request::Put(put) = op {
                self.has_key(put)?;
                if keeps_deleted(put, &ops[..n]) {
                    return Err(Error::KeyNotFound);
                }
                self.has_lease(put)?;
            }
        }
        for op in ops {
            if let Request::Range(range) = op {
                self.can_read(range.revision)?;
            }
        }
        let response = self.execute(txn, &mut branches.into_iter(), &mut 0);
        Ok(TxnResponse { revision: self.revision, ..response })
    }

    /// Decides which branch each transaction takes. Lists the branches in the order of the
    /// transactions, and the operations that will be executed.
    fn choose<'a>(&self, txn: &'a Txn, branches: &mut Vec<bool>, ops: &mut Vec<&'a Request>) {
        let succeeded = txn.compare.iter().all(|compare| self.holds(compare));
        branches.push(succeeded);
        for op in txn.branch(succeeded) {
            match op {
                Request::Txn(inner) => self.choose(inner, branches, ops),
                _ => ops.push(op),
            }
        }
    }

    fn holds(&self, compare: &Compare) -> bool {
        let holds = |kv: &KeyValue| {
            let ordering = match &compare.target {
                CompareTarget::Version(version) => kv.version.cmp(version),
                CompareTarget::Create(revision) => kv.create_revision.cmp(revision),
                CompareTarget::Mod(revision) => kv.mod_revision.cmp(revision),
                CompareTarget::Lease(lease) => kv.lease.cmp(lease),
                CompareTarget::Value(value) => kv.value.cmp(value),
            };
            match compare.result {
                CompareResult::Equal => ordering == Ordering::Equal,
                CompareResult::NotEqual => ordering != Ordering::Equal,
                CompareResult::Greater => ordering == Ordering::Greater,
                CompareResult::Less => ordering == Ordering::Less,
            }
        };
        let mut found = self.find(&compare.keys, Revision::MAX).peekable();
        if found.peek().is_none() {
            let has_value = matches!(compare.target, CompareTarget::Value(_));
            return !has_value && holds(&KeyValue::default());
        }
        found.all(holds)
    }

    fn execute(
        &mut self,
        txn: &Txn,
        branches: &mut impl Iterator<Item = bool>,
        sub: &mut u32,
    ) -> TxnResponse {
        let succeeded = branches.next().expect("each transaction has taken a branch");
        let responses = txn.branch(succeeded).iter().map(|op| match op {
            Request::Range(range) => Response::Range(self.range(range)),
            Request::Put(put) => Response::Put(self.put(put, sub)),
            Request::DeleteRange(delete) => Response::DeleteRange(self.delete_range(delete, sub)),
            Request::Txn(inner) => Response::Txn(self.execute(inner, branches, sub)),
            _ => unreachable!("the form was checked"),
        });
        TxnResponse { revision: 0, succeeded, responses: responses.collect() }
    }
}

/// Whether a put keeps something of a key that an earlier operation deletes.
fn keeps_deleted(put: &Put, before: &[&Request]) -> bool {
    let deletes = |op: &&Request| match op {
        Request::DeleteRange(delete) => {
            RangeBounds::<str>::contains(&delete.keys.bounds(), put.key.as_str())
        }
        _ => false,
    };
    (put.ignore_value || put.ignore_lease) && before.iter().any(deletes)
}
