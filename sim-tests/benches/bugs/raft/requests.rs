//! Client requests: forwarding, sessions, and reads by ReadIndex (section 8 of the paper).

use std::collections::BTreeSet;

use seedbed::judge::object::{Kv, Object, kv};
use seedbed::prelude::*;

use super::config::{Bug, Feature};
use super::log::{Command, Entry};
use super::message::Body;
use super::server::{Role, Server};

impl Server {
    pub fn handle_request(&mut self, id: CallId, op: kv::Op, ctx: &mut Context<Self>) {
        self.pending_requests.insert(id, op.clone());
        if !self.is_leader() {
            self.forward(id, op, ctx);
        } else if ctx.config.feature == Feature::ReadIndex && Kv.reads(&op) {
            self.pending_reads.insert(id, BTreeSet::from([ctx.me]));
            self.broadcast(&Body::ReadIndex { id }, ctx);
        } else {
            self.propose(id, op, ctx);
        }
    }

    /// Forwards a request to the leader, if this server knows one.
    pub fn forward(&self, id: CallId, op: kv::Op, ctx: &mut Context<Self>) {
        if let Role::Follower { leader: Some(leader) } = self.role
            && ctx.config.forwards_requests()
        {
            self.send(leader, Body::Forward { id, op }, ctx);
        }
    }

    /// Appends a request to the leader's log, and replicates it.
    pub fn propose(&mut self, id: CallId, op: kv::Op, ctx: &mut Context<Self>) {
        if self.append_request(id, op, ctx) {
            self.replicate(ctx);
        }
    }

    /// Appends a request unless it is a duplicate, and returns whether the log has grown.
    pub fn append_request(&mut self, id: CallId, op: kv::Op, ctx: &Context<Self>) -> bool {
        let command = Command::Request { id, op };
        let retries = ctx.config.feature == Feature::Retries;
        let is_duplicate = |entry: &Entry| {
            entry.command == command && (entry.term == self.current_term() || !retries)
        };
        if self.log().entries.iter().any(is_duplicate) {
            return false;
        }
        self.append(command);
        true
    }

    /// Applies a committed request at most once, and answers it if its client called this server.
    pub fn apply(&mut self, id: CallId, op: &kv::Op, ctx: &mut Context<Self>) {
        let response = self.state_machine.apply(&Kv, id, op, ctx.has(Bug::AppliesTwice));
        if let Some(response) = response
            && self.pending_requests.remove(&id).is_some()
        {
            ctx.reply(id, response);
        }
    }

    /// Answers the pending requests that an installed snapshot has already applied.
    pub fn answer_from_sessions(&mut self, ctx: &mut Context<Self>) {
        for (id, op) in self.pending_requests.clone() {
            if self.state_machine.has_applied(id) {
                self.apply(id, &op, ctx);
            }
        }
    }

    pub fn confirm_read(&mut self, id: CallId, follower: NodeId, ctx: &mut Context<Self>) {
        if let Some(confirmations) = self.pending_reads.get_mut(&id) {
            confirmations.insert(follower);
            self.answer_reads(ctx);
        }
    }

    /// Answers the reads that a majority has confirmed. They need not wait for their read index,
    /// because every committed entry is already applied.
    pub fn answer_reads(&mut self, ctx: &mut Context<Self>) {
        if !self.has_committed_in_term() && !ctx.has(Bug::ReadsEarly) {
            return;
        }
        for (id, confirmations) in self.pending_reads.clone() {
            if self.is_majority(&confirmations, ctx) {
                self.pending_reads.remove(&id);
                if let Some(op) = self.pending_requests.remove(&id) {
                    ctx.reply(id, self.state_machine.read(&Kv, &op));
                }
            }
        }
    }
}
