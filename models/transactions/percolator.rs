//! Percolator: snapshot isolation by a two-phase commit that the client coordinates.
//!
//! The protocol is that of <cite>Peng and Dabek, Large-scale Incremental Processing Using
//! Distributed Transactions and Notifications (OSDI 2010)</cite>, in the form that [TiKV] uses. A
//! transaction reads at a *start timestamp*, which it gets from the *timestamp oracle*. It then
//! *prewrites* its keys, which locks them, and aborts if one is locked or was written since its
//! start. It commits by replacing the lock of its *primary* key with a write record at a *commit
//! timestamp*. The other keys follow later.
//!
//! A reader that meets an older lock *cleans it up*: it rolls that lock's primary back, unless the
//! primary has committed, and then gives the locked key the same fate. So a crashed client blocks
//! no reader.
//!
//! A *pessimistic* transaction locks the keys that it will write before it reads. If one has a
//! record that is newer than its `for_update_ts`, it takes a new timestamp and tries again. Its
//! prewrites need these locks, and look for no conflict, so only a cleanup or a timeout aborts it.
//! Readers ignore a pessimistic lock until it is prewritten, so writers clean it up.
//!
//! **Snapshot isolation** holds, and a snapshot includes all earlier commits. **Serializability
//! does not**: two transactions that write different keys can miss each other (write skew).
//!
//! **Transactions are atomic.** All keys are locked at once, so the request for the primary may
//! arrive after a cleanup. A *rollback record* then refuses it. A newer rollback record *collapses*
//! the older ones, that is, deletes them. This is safe for an optimistic transaction, because the
//! newer record is a write conflict for its prewrite. A pessimistic one gets past that record with
//! a new `for_update_ts`, so the record of its primary is *protected* from collapsing. TiKV did not
//! protect it if the lock had not yet arrived ([tikv#7364]).
//!
//! Departures from the paper, which are TiKV's:
//! - The paper has no pessimistic transactions and no rollback records. It prewrites the primary
//!   before the other keys.
//! - A client that aborts rolls its keys back, and a repeated prewrite succeeds.
//!
//! Departures from both:
//! - Locks have no lifetime. A cleanup never waits, since safety must not depend on that, so there
//!   are no queues of waiters, no deadlock detection and no `min_commit_ts`.
//! - A lock or a write record contains its value. There are no deletions, scans, garbage collection
//!   or observers, and the servers are not replicated.
//! - A request has one key, and is not retransmitted: a timeout ends the transaction.
//!
//! Departures from TiKV:
//! - An optimistic prewrite that meets a prewritten lock aborts, as in the paper. TiKV returns the
//!   lock for a cleanup.
//! - A pessimistic transaction locks all its writes, and reads everything at its last
//!   `for_update_ts`, which is thus its snapshot. Its locks don't store that timestamp.
//! - Only the cleanup of a pessimistic transaction's primary writes a protected record. TiKV also
//!   protects that of any primary whose lock a cleanup misses, and that of a locked primary which a
//!   pessimistic transaction rolls back itself.
//! - Each rollback collapses all older unprotected records of its key. TiKV collapses only the
//!   directly preceding record, and not in every rollback.
//! - Each rollback writes a record. TiKV may remove a pessimistic lock without one, and may
//!   prewrite a key whose pessimistic lock is missing, if the key has no newer record.
//! - There is no asynchronous or one-phase commit, so no two records have the same timestamp.
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, pauses, crashes, torn steps, lost
//! saves, cancels.
//!
//! [TiKV]: https://github.com/tikv/tikv/tree/master/src/storage/txn/actions
//! [tikv#7364]: https://github.com/tikv/tikv/issues/7364

mod coordinator;
mod messages;
mod server;
mod variants;

use std::collections::BTreeMap;

use seedbed::prelude::*;
use seedbed::{Shown, show};

use coordinator::Coordinator;
pub use messages::{Committed, Lock, Msg, Request, Response, Transaction};
pub use server::Disk;
pub use variants::scenarios;

const ORACLE: NodeId = NodeId(0);
/// The tablet servers follow the oracle, and all further nodes are clients.
const TABLET_SERVERS: u32 = 2;
const TIMEOUT: u32 = 200;

#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum Bug {
    /// The rollback record of a pessimistic transaction's primary is protected only if the cleanup
    /// has found its lock.
    CollapsesRollbacks,
    /// A read does not look at locks.
    IgnoresLocks,
    /// A prewrite does not look for writes since its start timestamp.
    NoWriteConflicts,
    /// A client commits only its primary key, and leaves the other locks to readers.
    CommitsOnlyPrimary,
    /// A server responds before it has synced.
    NoSync,
    /// A newer rollback record is no write conflict, although it collapses the older ones.
    IgnoresNewerRollbacks,
    /// A pessimistic prewrite looks for records since its start timestamp, like an optimistic one.
    RechecksConflicts,
}

/// A node. Only a client has a state besides its disk.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Percolator {
    open: BTreeMap<CallId, Coordinator>,
}

impl Protocol for Percolator {
    types!(Msg = Msg, Timer = CallId, Disk = Disk, Op = Transaction, Ret = Committed);

    fn boot(_: &mut Context<Self>) -> Self {
        Percolator::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, transaction) => {
                self.open.insert(call, Coordinator::begin(call, transaction, ctx));
                ctx.arm(call, TIMEOUT);
            }
            Recv(client, Msg::Request { call, request }) => {
                let response = server::serve(request, ctx);
                if let Some(call) = call {
                    ctx.send(client, Msg::Response { call, request, response });
                }
            }
            Recv(_, Msg::Response { call, request, response }) => {
                let Some(coordinator) = self.open.get_mut(&call) else { return };
                coordinator.receive(request, response, ctx);
                if coordinator.has_ended() {
                    self.open.remove(&call);
                    ctx.disarm(call);
                }
            }
            Fired(call) => self.open.remove(&call).expect("its timer has run").time_out(ctx),
            Cancel(_) => {}
        }
    }

    fn node_role(node: NodeId, (): &()) -> Option<&'static str> {
        Some(match u32::from(node.0) {
            0 => "oracle",
            1..=TABLET_SERVERS => "tablet server",
            _ => "client",
        })
    }

    fn show_msg(msg: &Msg) -> Shown {
        match msg {
            Msg::Request { request, .. } => Shown::debug(request),
            Msg::Response { response, .. } => Shown::debug(response),
        }
    }

    fn show_timer(call: &CallId) -> Shown {
        show!("timeout of {call}")
    }
}
