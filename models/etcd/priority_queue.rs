//! etcd's priority queue: each item is a key that begins with its priority, and items are dequeued
//! in key order. The smallest number comes first.
//!
//! This is <cite>`recipe.PriorityQueue` of etcd's Go client</cite>
//! (`client/v3/experimental/recipes/priority_queue.go`). Items of equal priority have sequence
//! numbers. Enqueue reads the last sequence number, and writes the next item together with a base
//! key, on condition that the base key has not been written since the read.
//!
//! Guarantees: the corrected priority queue is linearizable, and each Dequeue returns if there are
//! enough items, as long as no call is cancelled. Connections neither lose nor duplicate messages,
//! and nodes don't crash.
//!
//! If the queue is empty, Dequeue watches for the next item that is put, and takes it even if an
//! item of higher priority has arrived in the meantime. That is correct if its read found no item:
//! the item that it takes was alone in the queue when it was put, and Dequeue is linearized at that
//! moment. But etcd's Dequeue also watches after it has found one item and lost it to another
//! client. While that item was still in the queue, items of higher priority may have followed the
//! one that Dequeue takes (`oldest-item`). The corrected Dequeue reads again instead.
//!
//! Tolerates: reordering, delays, partitions, pauses. A partition only delays messages.

use std::ops::ControlFlow::{Break, Continue};

use serde::{Deserialize, Serialize};

use models_parts::{settings, switches};
use seedbed::client::{AnyValue, Connection, Recipe};
use seedbed::judge::object::{pool, priority_queue};
use seedbed::prelude::*;
use seedbed::{Shown, show};

use super::api::{
    Compare, CompareResult, CompareTarget, KeyRange, KeyValue, Put, Range, Request, Response,
    SortOrder, SortTarget,
};
use super::client::{Error, Etcd, Node, delete, is};
use super::faults::all_faults;
use super::queue::next_put;
use super::server::{Config, Server, scenario};
use super::words;

/// The key prefix of the items.
const PREFIX: &str = "jobs/";
/// The mark of an Enqueue whose number was taken.
const ENQUEUES_AGAIN: &str = "enqueues again";
/// The mark of a Dequeue whose item was taken.
const DEQUEUES_AGAIN: &str = "dequeues again";

#[derive(Debug, PartialEq)]
pub enum Bug {
    /// Enqueue does not compare the base key.
    NoBaseKey,
    /// After losing an item to another client, Dequeue takes the next item that is put, as in etcd.
    OldestItem,
}

settings! {
    /// The priority queue of one client.
    #[derive(Clone, PartialEq, Eq, Hash)]
    pub struct PriorityQueue {
        /// The number of digits of a priority. Shorter numbers are padded with zeros.
        pub digits: usize,
    }
    switches { no_base_key = true => NoBaseKey, takes_oldest = true => OldestItem }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Op {
    /// Puts an item with this priority, which is also its value.
    Enqueue(u64),
    /// Waits until there is an item, and takes the first one.
    Dequeue,
}

/// Only Dequeue returns an item.
type Ret = Result<Option<u64>, Error>;

impl Recipe for PriorityQueue {
    type Service = Server;
    type Op = Op;
    type Ret = Ret;
    switches!(Self);

    async fn run(&mut self, op: Op, server: &Connection<'_, Server>) -> Self::Ret {
        let etcd = &Etcd::new(server);
        match op {
            Op::Enqueue(priority) => enqueue(priority, self.digits, etcd).await.map(|()| None),
            Op::Dequeue => dequeue(etcd).await,
        }
    }

    fn show_op(op: &Op) -> Shown {
        match op {
            Op::Enqueue(priority) => show!(Enqueue { priority }),
            Op::Dequeue => show!(Dequeue),
        }
    }

    fn show_ret(ret: &Self::Ret) -> Shown {
        words::show_result(ret, |taken| {
            taken.map_or_else(words::done, |priority| show!(Item { priority }))
        })
    }
}

async fn enqueue(priority: u64, digits: usize, etcd: &Etcd<'_>) -> Result<(), Error> {
    let prefix = format!("{PREFIX}{priority:0digits$}/");
    let base = format!("__{prefix}");
    etcd.repeat((), async |()| {
        let next = |kvs: Vec<KeyValue>, now| (kvs.first().map_or(0, |last| number(last) + 1), now);
        let (next, now) = etcd.get(last_by_name(&prefix), next).await?;
        let is_next =
            Compare { result: CompareResult::Less, ..is(&base, CompareTarget::Mod(now + 1)) };
        let guard = if etcd.has(Bug::NoBaseKey) { vec![] } else { vec![is_next] };
        let item = Put::new(format!("{prefix}{next:016}"), priority.to_string());
        let put = [Request::Put(Put::new(&*base, "")), Request::Put(item)];
        let is_put = etcd.txn(guard, put, [], |txn| txn.succeeded).await?;
        if is_put {
            return Ok(Break(()));
        }
        etcd.mark(ENQUEUES_AGAIN, next);
        Ok(Continue(()))
    })
    .await
}

async fn dequeue(etcd: &Etcd<'_>) -> Result<Option<u64>, Error> {
    etcd.repeat((), async |()| {
        let read = etcd.request(first_by_name(PREFIX), |response| match response {
            Response::Range(mut range) => {
                let first = range.kvs.pop();
                let watches = first.is_none() || etcd.has(Bug::OldestItem) && !range.more;
                (first, watches.then_some(range.revision))
            }
            _ => unreachable!("this answers another request"),
        });
        let (first, watch_from) = read.await?;
        if let Some(first) = first
            && claim(&first, etcd).await?
        {
            return Ok(Break(Some(priority(&first))));
        }
        // If the watch ends without an item, Dequeue begins again.
        if let Some(from) = watch_from
            && let Some(next) = next_put(PREFIX, from, etcd).await?
            && claim(&next, etcd).await?
        {
            return Ok(Break(Some(priority(&next))));
        }
        etcd.mark(DEQUEUES_AGAIN, etcd.lease);
        Ok(Continue(()))
    })
    .await
}

/// Deletes an item, and returns whether it was still there.
async fn claim(item: &KeyValue, etcd: &Etcd<'_>) -> Result<bool, Error> {
    let is_there = is(&item.key, CompareTarget::Mod(item.mod_revision));
    etcd.txn([is_there], [delete(&item.key)], [], |txn| txn.succeeded).await
}

fn first_by_name(prefix: &str) -> Request {
    Request::Range(Range { limit: 1, ..Range::of(KeyRange::prefix(prefix)) })
}

fn last_by_name(prefix: &str) -> Request {
    let (order, target) = (SortOrder::Descend, SortTarget::Key);
    Request::Range(Range { order, target, limit: 1, ..Range::of(KeyRange::prefix(prefix)) })
}

/// The sequence number of an item among those of its priority.
fn number(item: &KeyValue) -> u64 {
    let number = item.key.rsplit('/').next();
    number.and_then(|number| number.parse().ok()).expect("names end with a number")
}

fn priority(item: &KeyValue) -> u64 {
    item.value.parse().expect("values are priorities")
}

const LINEARIZABLE: &str = "linearizable";

/// The scenarios: a corrected priority queue, and a broken variant for each correction.
pub fn scenarios() -> Vec<Scenario<Node>> {
    let corrected = corrected();
    vec![
        corrected.clone(),
        corrected
            .breaks(Bug::NoBaseKey, LINEARIZABLE)
            .about("Two clients pick the same sequence number, and one item overwrites the other.")
            .shows_bug(
                "Well-known mistake",
                "Two clients pick the same sequence number for their items.",
            ),
        corrected
            .breaks(Bug::OldestItem, LINEARIZABLE)
            .about("After losing a race, Dequeue takes the next item put, ignoring priorities."),
        corrected
            .variant("five-digits")
            .with(|config| config.recipe::<PriorityQueue>().digits = 5)
            .violates(LINEARIZABLE)
            .about("EnqueueUint64 pads priorities to five digits, so 100000 sorts before 30000."),
        all_faults(&corrected)
            .about("Under all faults the queue is linearizable, and every call returns.")
            .small(|world| world.calls(2).prompt(true))
            .large(|world| world.calls(8)),
    ]
}

/// Two clients, which begin with items of the same priority.
fn corrected() -> Scenario<Node> {
    scenario(PriorityQueue::of(20), Config { keeps_past: true, ..Config::default() })
        .named("etcd-priority-queue/corrected")
        .about("Dequeue always takes the first item in key order, so the queue is linearizable.")
        .small(|world| world.nodes(3).clients(2).calls(4))
        .large(|world| world.nodes(4).clients(3).calls(16))
        .workload(|client| {
            let is_small = client.params.calls < 5;
            // Whatever the order, there are enough items for all calls of Dequeue.
            let op = match (client.id, client.number % 4) {
                (1.., 3) if is_small => return None,
                _ if client.number == 0 => Op::Enqueue(2),
                (0, 1) => Op::Enqueue(100_000),
                (0, 2) => Op::Enqueue(30_000),
                (1.., 0 | 3) => Op::Enqueue(2),
                _ => Op::Dequeue,
            };
            Some((client.node(), AnyValue::new(op)))
        })
        .linearizable_as(priority_queue::PriorityQueue::<u64>::default(), |op, ret| {
            Some(match op.get() {
                Op::Enqueue(item) => (pool::Op::Put(*item), ret.map(|_| pool::Ret::Done)),
                // A Dequeue that returns an error delivers no item, so it must not remove one.
                Op::Dequeue => {
                    let taken = ret.map(|ret| *ret.get::<Ret>()).transpose().ok()?;
                    (pool::Op::Take, taken.map(pool::Ret::Taken))
                }
            })
        })
        .unknown_if(|op, ret| !op.is(&Op::Dequeue) && ret.get::<Ret>().is_err())
        .covers([ENQUEUES_AGAIN, DEQUEUES_AGAIN])
        .deployable()
}
