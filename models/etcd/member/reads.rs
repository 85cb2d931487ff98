//! How a member serves linearizable reads.
//!
//! This is etcd's ReadIndex (Ongaro, "Consensus: Bridging Theory and Practice", 2014, section 6.4).
//! The leader sends a heartbeat to confirm its leadership. Responses from a majority confirm the
//! read, and all reads that arrived before it. Their read index is the end of the leader's log. The
//! member answers a read once it has applied the log up to that index.

use std::collections::BTreeSet;

use seedbed::prelude::*;

use crate::api::{LeaseId, Request, Response};
use crate::server::Reply;

use super::{Bug, LAGS_BEHIND, Member, Msg, Timer, keep_time, leads};

/// The id of a ReadIndex request: the client's call, and the number of the member's earlier
/// attempts.
pub(super) type ReadName = (CallId, u8);

/// A client's pending request.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Open {
    pub(super) request: Request,
    /// The read index: a read is answered once the log is applied this far.
    pub(super) index: Option<usize>,
    /// The number of retries of the ReadIndex request.
    pub(super) asked: u8,
}

/// A read that the leader has to confirm.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Read {
    pub(super) name: ReadName,
    pub(super) from: NodeId,
    pub(super) renews: Option<LeaseId>,
    pub(super) heard: BTreeSet<NodeId>,
}

impl Member {
    /// Asks the leader for the index of a read.
    pub(super) fn ask_index(&mut self, id: CallId, ctx: &mut Context<Self>) {
        let Some(open) = self.open.get_mut(&id) else { return };
        let renews = if let Request::LeaseKeepAlive(id) = open.request { Some(id) } else { None };
        let name = (id, if ctx.has(Bug::ReusedName) { 0 } else { open.asked });
        let leader = ctx.config.leader(ctx.disk().term);
        if leader == ctx.me {
            return self.read_index(leader, name, renews, ctx);
        }
        ctx.send(leader, Msg::ReadIndex(name, renews));
        if open.asked < ctx.config.retries {
            open.asked += 1;
            ctx.arm(Timer::Retry(id), 10..=20);
        }
    }

    /// At the leader: queues a read, and sends a heartbeat to confirm its leadership.
    pub(super) fn read_index(
        &mut self,
        from: NodeId,
        name: ReadName,
        renews: Option<LeaseId>,
        ctx: &mut Context<Self>,
    ) {
        if !leads(ctx) {
            return;
        }
        if self.reads.iter().all(|read| read.name != name) {
            self.reads.push(Read { name, from, renews, heard: BTreeSet::new() });
        }
        self.send_log(Some(name), ctx);
        self.confirm(name, ctx.me, ctx);
    }

    /// At the leader: records a heartbeat response for a read.
    pub(super) fn confirm(&mut self, name: ReadName, from: NodeId, ctx: &mut Context<Self>) {
        let Some(at) = self.reads.iter().position(|read| read.name == name) else { return };
        self.reads[at].heard.insert(from);
        if self.reads[at].heard.len() < ctx.config.quorum() {
            return;
        }
        // If a lease is being revoked, the revocation is in the log by now, and a renewal fails.
        let index = ctx.disk().log.entries.len();
        let confirmed: Vec<Read> = self.reads.drain(..=at).collect();
        for Read { name: (id, _), from, renews, .. } in confirmed {
            if let Some(lease) = renews {
                keep_time(&Request::LeaseKeepAlive(lease), ctx);
            }
            if from == ctx.me {
                self.learn_index(id, index, ctx);
            } else {
                ctx.send(from, Msg::Index(id, index));
            }
        }
    }

    pub(super) fn learn_index(&mut self, id: CallId, index: usize, ctx: &mut Context<Self>) {
        if let Some(open) = self.open.get_mut(&id) {
            open.index = Some(index);
            if index > self.applied {
                ctx.mark(LAGS_BEHIND, ctx.me);
            }
            ctx.disarm(Timer::Retry(id));
            self.answer(ctx);
        }
    }

    /// Answers the reads whose index is applied, and the watches that see an event.
    pub(super) fn answer(&mut self, ctx: &mut Context<Self>) {
        let mut store = ctx.disk().store.clone();
        self.open.retain(|id, Open { request, index, .. }| {
            if index.is_none_or(|index| index > self.applied) {
                return true;
            }
            let response = store.apply(request);
            let waits = matches!(&response, Ok(Response::Watch(seen))
                if seen.events.is_empty() && seen.compact_revision.is_none());
            if !waits {
                ctx.reply(*id, Reply::Done(response));
            }
            waits
        });
    }
}
