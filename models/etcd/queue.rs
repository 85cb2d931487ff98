//! etcd's FIFO queue: each item is a separate key, and the oldest key is the head.
//!
//! This is <cite>`recipe.Queue` of etcd's Go client</cite>
//! (`client/v3/experimental/recipes/queue.go`). A client claims an item with a conditional deletion
//! of its key, so only one client succeeds. If the queue is empty, Dequeue watches for the next
//! item that is put. etcd names the keys by timestamp, and this model by client and sequence
//! number. The names only have to be unique, because the store's revisions define the order.
//!
//! Guarantees: the queue is linearizable as long as no call is cancelled and its name is not a
//! prefix of another queue's name. Each Dequeue returns if there are enough items. Connections
//! neither lose nor duplicate messages, and nodes don't crash.
//!
//! If a call is cancelled, for example by a timeout, the outcome of its request is unknown. etcd's
//! Dequeue then loses the item that it has deleted (`lost-item`), and a retried Enqueue puts its
//! item twice (`repeated-item`). In the corrected queue, each client has two more keys: it writes
//! one with each item that it puts, and the other with each item that it takes. Each request is
//! conditional on the corresponding key. So a delayed request has no effect, and the next call
//! finds out what the previous one did.
//!
//! Tolerates: reordering, delays, partitions, pauses, cancels. A partition only delays messages.
//! Only the corrected queue tolerates cancels.

use std::ops::ControlFlow::{Break, Continue};

use serde::{Deserialize, Serialize};

use models_parts::{settings, switches};
use seedbed::client::{AnyValue, Connection, Recipe, clients, last};
use seedbed::judge::object::{pool, queue};
use seedbed::prelude::*;
use seedbed::scenario::Assumption::NoCancel;
use seedbed::{Shown, holds, show};

use super::api::{CompareTarget, KeyRange, KeyValue, Put, Request, Response, Revision, Watch};
use super::barrier::hangs;
use super::client::{Error, Etcd, Node, delete, first_created, get, is};
use super::faults::all_faults;
use super::server::{Config, Server, scenario};
use super::words;

/// The name and link under which this recipe's known bugs are listed.
const RECIPE: &str =
    "etcd's queue https://pkg.go.dev/go.etcd.io/etcd/client/v3/experimental/recipes#Queue";

/// The bugs that a scenario can inject into Dequeue.
#[derive(Debug, PartialEq)]
pub enum Bug {
    BlindClaim,
    /// Dequeue uses the queue's name without a trailing slash as its prefix, as in etcd. So it also
    /// takes the key of a barrier that has the queue's name, which opens the barrier.
    SharedPrefix,
    LateWatch,
    NilEvent,
}

settings! {
    /// The queue of one client.
    #[derive(Clone, Default, PartialEq, Eq, Hash)]
    pub struct Queue {
        /// Whether the client has a key that is written with each item that it puts.
        pub records_puts: bool,
        /// Whether the client has a key that is written with each item that it takes.
        pub records_takes: bool,
        /// The number of calls of Enqueue. It makes the names of keys unique.
        enqueues: u16,
        /// The revision of the client's last put, as far as the client knows.
        put: Revision,
        /// The revision at which the client last took an item, as far as the client knows.
        taken: Revision,
        /// Whether the client has crashed because it dereferenced a nil event.
        crashed: bool,
    }
    switches {
        blind = true => BlindClaim, shared_prefix = true => SharedPrefix,
        trusts_watch = true => NilEvent, watches_late = true => LateWatch
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Op {
    /// Puts an item. If this fails, the client must retry it before it puts another item.
    Enqueue(u16),
    /// Puts an item into the queue `jobs2`.
    EnqueueElsewhere(u16),
    /// Waits until there is an item, and takes the first one.
    Dequeue,
    /// Compacts the store.
    Compact,
}

/// Only Dequeue returns an item.
type Ret = Result<Option<u16>, Error>;

impl Recipe for Queue {
    type Service = Server;
    type Op = Op;
    type Ret = Ret;
    switches!(Self);

    async fn run(&mut self, op: Op, server: &Connection<'_, Server>) -> Self::Ret {
        let etcd = &Etcd::new(server);
        match op {
            Op::Enqueue(item) => self.enqueue("jobs/", item, etcd).await.map(|()| None),
            Op::EnqueueElsewhere(item) => self.enqueue("jobs2/", item, etcd).await.map(|()| None),
            Op::Dequeue if self.records_takes => self.dequeue_once(etcd).await,
            Op::Dequeue => {
                let prefix = if etcd.has(Bug::SharedPrefix) { "jobs" } else { "jobs/" };
                Ok(self.dequeue(prefix, etcd).await?.as_ref().map(item))
            }
            Op::Compact => {
                let now = etcd.get(first_created("jobs/"), |_, now| now).await?;
                etcd.request(Request::Compact(now), |_| None).await
            }
        }
    }

    fn show_op(op: &Op) -> Shown {
        match op {
            Op::Enqueue(item) => show!(Enqueue { queue: "jobs", item }),
            Op::EnqueueElsewhere(item) => show!(Enqueue { queue: "jobs2", item }),
            Op::Dequeue => show!(Dequeue { queue: "jobs" }),
            Op::Compact => show!(Compact),
        }
    }

    fn show_ret(ret: &Self::Ret) -> Shown {
        words::show_result(ret, |taken| taken.map_or_else(words::done, |item| show!("item {item}")))
    }

    fn show_state(queue: &Self) -> Shown {
        show!(Queue { enqueue_calls: queue.enqueues })
            .field_if(queue.records_puts, "last_put_revision", &queue.put)
            .field_if(queue.records_takes, "last_take_revision", &queue.taken)
            .field_if(queue.crashed, "has_panicked", &true)
    }
}

impl Queue {
    /// Puts an item into the queue whose keys have this prefix.
    pub async fn enqueue(&mut self, prefix: &str, item: u16, etcd: &Etcd<'_>) -> Result<(), Error> {
        self.enqueues += 1;
        let key = format!("{prefix}{:x}.{}", etcd.lease, self.enqueues);
        let put = Request::Put(Put::new(&*key, item.to_string()));
        if !self.records_puts {
            let is_new = is(&key, CompareTarget::Create(0));
            return etcd.txn([is_new], [put], [], drop).await;
        }
        // If the comparison fails, a cancelled call has already put the item.
        let mine = etcd.key("put/");
        let is_next = is(&mine, CompareTarget::Mod(self.put));
        let record = Request::Put(Put::new(&*mine, ""));
        self.put = etcd
            .txn([is_next], [put, record], [get(&mine)], |txn| match &txn.responses[..] {
                [Response::Range(mine)] => mine.kvs[0].mod_revision,
                _ => txn.revision,
            })
            .await?;
        Ok(())
    }

    /// etcd's Dequeue: takes the oldest key with this prefix, and retries if another client claims
    /// that key first.
    pub async fn dequeue(
        &mut self,
        prefix: &str,
        etcd: &Etcd<'_>,
    ) -> Result<Option<KeyValue>, Error> {
        let taken = etcd.repeat((), async |()| {
            let first = first_created(prefix);
            let first = match etcd.get(first, |mut kvs, now| kvs.pop().ok_or(now)).await? {
                Ok(first) => Some(first),
                Err(_) if etcd.has(Bug::LateWatch) => next_put(prefix, 0, etcd).await?,
                Err(now) => next_put(prefix, now, etcd).await?,
            };
            let Some(first) = first else {
                return Ok(if etcd.has(Bug::NilEvent) { Break(None) } else { Continue(()) });
            };
            let is_there = is(&first.key, CompareTarget::Mod(first.mod_revision));
            let guard = if etcd.has(Bug::BlindClaim) { vec![] } else { vec![is_there] };
            let taken = etcd.txn(guard, [delete(&first.key)], [], |txn| txn.succeeded).await?;
            Ok(if taken { Break(Some(first)) } else { Continue(()) })
        });
        let taken = taken.await?;
        self.crashed = taken.is_none();
        Ok(taken)
    }

    /// The corrected Dequeue, which first checks whether a cancelled call has taken an item.
    async fn dequeue_once(&mut self, etcd: &Etcd<'_>) -> Result<Option<u16>, Error> {
        let mine = etcd.key("taken/");
        let before = self.taken;
        let taken = etcd.repeat((), async |()| {
            let read = [get(&mine), first_created("jobs/")];
            let read = etcd.txn([], read, [], |txn| (two_reads(&txn.responses), txn.revision));
            let ((last, first), now) = read.await?;
            if let Some(last) = last.filter(|last| last.mod_revision != before) {
                return Ok(Break((item(&last), last.mod_revision)));
            }
            let Some(first) = first else {
                next_put("jobs/", now, etcd).await?;
                return Ok(Continue(()));
            };
            let is_there = is(&first.key, CompareTarget::Mod(first.mod_revision));
            let is_next = is(&mine, CompareTarget::Mod(before));
            let take = [delete(&first.key), Request::Put(Put::new(&*mine, &*first.value))];
            let taken = etcd
                .txn([is_there, is_next], take, [], |txn| txn.succeeded.then_some(txn.revision))
                .await?;
            Ok(taken.map_or(Continue(()), |now| Break((item(&first), now))))
        });
        let (item, now) = taken.await?;
        self.taken = now;
        Ok(Some(item))
    }
}

/// Waits for the first key that is put from a revision on. Returns `None` if the watch is cancelled
/// because that revision is compacted.
pub async fn next_put(
    prefix: &str,
    from: Revision,
    etcd: &Etcd<'_>,
) -> Result<Option<KeyValue>, Error> {
    let (keys, start_revision) = (KeyRange::prefix(prefix), from);
    let puts = Watch { keys, start_revision, no_delete: true, ..Watch::default() };
    etcd.watch(puts, |seen| seen.events.into_iter().next().map(|event| event.kv)).await
}

/// The keys that two reads found, at most one each.
fn two_reads(responses: &[Response]) -> (Option<KeyValue>, Option<KeyValue>) {
    match responses {
        [Response::Range(one), Response::Range(other)] => {
            (one.kvs.first().cloned(), other.kvs.first().cloned())
        }
        _ => unreachable!("the transaction has two reads"),
    }
}

fn item(kv: &KeyValue) -> u16 {
    kv.value.parse().expect("values are items")
}

const LINEARIZABLE: &str = "linearizable";
const NONE_LOST: &str = "no item is lost";
const NO_CRASH: &str = "no client crashes";
const NONE_TWICE: &str = "no item is taken twice";

/// The scenarios: etcd's queue without cancelled calls, and a corrected queue with them.
pub fn scenarios() -> Vec<Scenario<Node>> {
    let current = current();
    let compacted = current
        .variant("compacted")
        .about("The start revision of the watch is compacted, and Dequeue retries.")
        .calls(2)
        .workload(|client| {
            let op = match (client.id, client.number % 2) {
                (0, 0) => Op::Enqueue(client.number),
                (0, _) => Op::Compact,
                (1, 0) => Op::Dequeue,
                _ => return None,
            };
            Some((client.node(), AnyValue::new(op)))
        });
    let corrected = corrected();
    vec![
        current.clone(),
        current
            .breaks(Bug::BlindClaim, LINEARIZABLE)
            .about("Dequeue deletes the key unconditionally, so two clients take the same item."),
        current
            .breaks(Bug::SharedPrefix, LINEARIZABLE)
            .about(
                "The prefix has no slash, so the queue `jobs` takes an item of the queue `jobs2`.",
            )
            .shows_bug(
                RECIPE,
                "A queue takes the items of another queue whose name begins with its own.",
            ),
        hangs(&current, Bug::LateWatch)
            .about("An item is put before the watch of Dequeue begins, and Dequeue misses it."),
        compacted.clone(),
        compacted
            .breaks(Bug::NilEvent, NO_CRASH)
            .about("The watch ends without an event, and Dequeue crashes on the nil event.")
            .shows_bug("etcd-io/etcd#17198", "WaitPrefixEvents returns no error."),
        corrected.clone(),
        corrected
            .variant("lost-item")
            .with(|config| config.recipe::<Queue>().records_takes = false)
            .violates(NONE_LOST)
            .about("A cancelled Dequeue has already deleted its item, so the item is lost.")
            .shows_bug(RECIPE, "Dequeue deletes the item before it returns it."),
        corrected
            .variant("repeated-item")
            .with(|config| config.recipe::<Queue>().records_puts = false)
            .violates(NONE_TWICE)
            .about("A cancelled Enqueue is retried, and its item is enqueued twice.")
            .shows_bug(RECIPE, "Each attempt of Enqueue writes a new key."),
        all_faults(&corrected)
            .about("Under all faults the corrected queue delivers each item once and in order.")
            .small(|world| world.calls(2).prompt(true)),
    ]
}

/// Clients of etcd's queue. The second one also puts items into another queue.
fn current() -> Scenario<Node> {
    scenario(Queue::default(), Config { keeps_past: true, ..Config::default() })
        .named("etcd-queue/current")
        .assumes(LINEARIZABLE, &[NoCancel])
        .about("As long as no call is cancelled, etcd's queue is linearizable.")
        .small(|world| world.nodes(3).clients(2).calls(3))
        .large(|world| world.nodes(4).clients(3).calls(10))
        .workload(|client| {
            let item = u16::try_from(client.unique()).unwrap_or(u16::MAX);
            // Whatever the order, there are enough items for all calls of Dequeue.
            let op = match (client.id, client.number % 3) {
                (0, 2) | (1.., 1) => Op::Dequeue,
                (1.., 0) => Op::EnqueueElsewhere(item),
                _ => Op::Enqueue(item),
            };
            (client.node(), AnyValue::new(op))
        })
        .linearizable_as(queue::Queue::<u16>::default(), |op, ret| match op.get() {
            Op::Enqueue(item) => Some((pool::Op::Put(*item), ret.map(|_| pool::Ret::Done))),
            Op::EnqueueElsewhere(_) | Op::Compact => None,
            // A Dequeue that returns an error delivers no item, so it must not remove one.
            Op::Dequeue => {
                let taken = ret.map(|ret| *ret.get::<Ret>()).transpose().ok()?;
                Some((pool::Op::Take, taken.map(pool::Ret::Taken)))
            }
        })
        .unknown_if(|op, ret| !op.is(&Op::Dequeue) && ret.get::<Ret>().is_err())
        .always(NO_CRASH, |system| {
            clients::<Queue>(system).all(|(client, queue, _)| {
                holds!(!queue.crashed, "{client} has panicked in Dequeue")
            })
        })
        .calls_return()
        .deployable()
}

/// One client puts the items 1, 2, 3 and so on, and another one takes them. Calls are cancelled.
fn corrected() -> Scenario<Node> {
    let queue = Queue { records_puts: true, records_takes: true, ..Queue::default() };
    scenario(queue, Config { keeps_past: true, ..Config::default() })
        .named("etcd-queue/corrected")
        .about("Each client records what it puts and takes, so a cancelled call is harmless.")
        .small(|world| world.nodes(3).clients(2).calls(3).cancels(1))
        .large(|world| world.calls(12).cancels(4))
        .workload(|client| {
            // At least this many calls of Enqueue succeed.
            let takes = client.params.calls.saturating_sub(client.params.faults.cancels);
            let op = match last::<Queue>(client) {
                // The properties check the order of the items, so further clients stay idle.
                _ if client.id > 1 => return None,
                _ if client.id == 1 && u32::from(client.number) >= takes => return None,
                _ if client.id == 1 => Op::Dequeue,
                Some((Op::Enqueue(item), Outcome::Ok(Ok(_)))) => Op::Enqueue(item + 1),
                Some((again, _)) => again,
                None => Op::Enqueue(1),
            };
            Some((client.node(), AnyValue::new(op)))
        })
        .monitor(NONE_LOST, 0, |last, event| match took(event) {
            Some(item) if item > *last + 1 => Err(format!(
                "Dequeue returns item {item}, but none has returned item {}",
                *last + 1
            )),
            item => {
                *last = item.unwrap_or(*last);
                Ok(())
            }
        })
        .monitor(NONE_TWICE, 0, |last, event| match took(event) {
            Some(item) if item <= *last => Err(format!(
                "Dequeue returns item {item}, but an earlier one has returned item {last}"
            )),
            item => {
                *last = item.unwrap_or(*last);
                Ok(())
            }
        })
        .covers(["cancels"])
        .deployable()
}

/// The item that a call returned.
fn took(event: &Event<'_, Node>) -> Option<u16> {
    match event {
        Event::Ended(_, Outcome::Ok(ret)) => ret.get::<Ret>().ok().flatten(),
        _ => None,
    }
}
