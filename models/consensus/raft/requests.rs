//! How Raft's servers handle client requests.
//!
//! A retried request may be appended several times, but takes effect once. The server that received
//! the request responds when it applies the entry. A leader may serve a read without the log if it
//! has committed an entry of its own term and is still the leader. Either a majority confirms the
//! leadership after the read has arrived (ReadIndex), or the leader holds a lease: the servers that
//! acknowledged its heartbeat grant no vote until the lease has expired.

use std::collections::BTreeSet;

use seedbed::prelude::*;

use super::log::Snapshot;
use super::properties::{BY_LEASE, COMES_AGAIN, CONFIRMED};
use super::{
    Bug, ClientRequest, Config, ElectionTimeout, ExtensionBug, Forward, Machine, Raft, ReadIndex,
    Reads, Role,
};

impl<O: Machine> Config<O> {
    pub(super) fn bypasses_log(&self, op: &O::Op) -> bool {
        self.reads != Reads::Logged && self.object.reads(op)
    }
}

impl<O: Machine> Raft<O> {
    pub(super) fn handle_client_request(&mut self, id: CallId, op: O::Op, ctx: &mut Context<Self>) {
        let Config { object, reads, .. } = ctx.config;
        let bypasses_log = ctx.config.bypasses_log(&op);
        if bypasses_log && *reads == Reads::Lease && self.has_lease(ctx) {
            ctx.mark(BY_LEASE, id);
            return ctx.reply(id, self.state_machine.read(object, &op));
        }
        self.pending_requests.insert(id, op.clone());
        match &mut self.role {
            Role::Leader(leader) if bypasses_log => {
                leader.pending_reads.entry(id).or_default();
                self.broadcast(&ReadIndex(id), ctx);
                self.confirm_read(id, ctx.me, ctx);
            }
            Role::Leader(_) => self.propose(id, op, ctx),
            _ => self.forward(id, &op, ctx),
        }
    }

    /// Whether the lease is valid. After a pause it may have expired before its timer has fired.
    fn has_lease(&self, ctx: &mut Context<Self>) -> bool {
        self.leads()
            && self.has_committed_in_term()
            && (ctx.has(Bug::TrustsTimer) || ctx.left(&ElectionTimeout) > Some(0))
    }

    pub(super) fn forward(&self, id: CallId, op: &O::Op, ctx: &mut Context<Self>) {
        if let (Role::Follower(Some(leader)), Some(_)) = (&self.role, ctx.config.timing) {
            self.send(*leader, Forward(id, op.clone()), ctx);
        }
    }

    /// Appends a request and replicates it. If nothing is appended, the leader sends nothing: a
    /// follower would answer an empty AppendEntries by forwarding the request again.
    pub(super) fn propose(&mut self, id: CallId, op: O::Op, ctx: &mut Context<Self>) {
        if self.leads() {
            let before = self.log.length();
            self.append_request(id, op);
            if self.log.length() > before || ctx.has(ExtensionBug::ReplicatesAgain) {
                self.replicate(ctx);
            }
        }
    }

    /// Appends a request, unless it is already an uncommitted entry of this term.
    pub(super) fn append_request(&mut self, id: CallId, op: O::Op) {
        let entry = (self.current_term(), ClientRequest(id, op));
        if !self.log.after(self.commit_index).contains(&entry) {
            self.log.entries.push(entry);
        }
    }

    pub(super) fn confirm_read(&mut self, id: CallId, by: NodeId, ctx: &mut Context<Self>) {
        if let Role::Leader(leader) = &mut self.role {
            leader.pending_reads.entry(id).and_modify(|confirmed| confirmed.extend([by]));
            self.answer_reads(ctx);
        }
    }

    pub(super) fn answer_reads(&mut self, ctx: &mut Context<Self>) {
        let is_current = self.has_committed_in_term() || ctx.has(Bug::ReadsEarly);
        let configuration = self.configuration(ctx);
        let (Role::Leader(leader), true) = (&mut self.role, is_current) else { return };
        let is_quorum = |acks: &BTreeSet<NodeId>| configuration.agree(|it| acks.contains(it));
        for (id, _) in leader.pending_reads.extract_if(.., |_, acks| is_quorum(acks)) {
            if let Some(op) = self.pending_requests.remove(&id) {
                ctx.mark(CONFIRMED, id);
                ctx.reply(id, self.state_machine.read(&ctx.config.object, &op));
            }
        }
    }

    /// Commits and applies the entries up to this index.
    pub(super) fn commit(&mut self, index: usize, ctx: &mut Context<Self>) {
        let Config { object, snapshot_after, .. } = ctx.config;
        // A leader has counted its own copy, so that copy must be durable.
        self.persist(ctx);
        while let Some((_, command)) = self.log.entry(self.commit_index)
            && self.commit_index < index
        {
            self.commit_index += 1;
            let ClientRequest(id, op) = command else { continue };
            if self.state_machine.has_applied(*id) {
                ctx.mark(COMES_AGAIN, *id);
            }
            let ret = self.state_machine.apply(object, *id, op, ctx.has(Bug::AppliesAgain));
            let response = self.pending_requests.remove(id).and(ret);
            response.into_iter().for_each(|ret| ctx.reply(*id, ret));
        }
        let is_due = (1..=self.commit_index - self.log.start().length).contains(snapshot_after);
        if let Some(end) = self.log.end(self.commit_index).filter(|_| is_due) {
            let members = self.log.members(self.commit_index).cloned();
            let members = members.filter(|_| !ctx.has(ExtensionBug::ForgetsMembers));
            self.log.compact(Snapshot { end, state: self.state_machine.clone(), members });
        }
    }
}
