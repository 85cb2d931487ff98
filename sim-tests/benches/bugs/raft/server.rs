//! A server's state, its persistence, and the dispatch of its inputs to their handlers.

use std::collections::{BTreeMap, BTreeSet};

use seedbed::judge::object::{Kv, Object, kv};
use seedbed::prelude::*;

use super::config::{Bug, Config};
use super::log::{Command, Entry, Log, StateMachine, Term};
use super::message::{Body, Message};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    Election,
    Heartbeat,
    /// An operator asks the leader to add or remove a server.
    MembershipChange,
}

/// The state that survives a crash.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Persistent {
    pub current_term: Term,
    pub voted_for: Option<NodeId>,
    pub log: Log,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Role {
    Follower { leader: Option<NodeId> },
    Candidate { votes: BTreeSet<NodeId> },
    Leader { match_index: BTreeMap<NodeId, usize> },
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Server {
    pub persistent: Persistent,
    pub role: Role,
    /// Entries are applied as soon as they are committed, so this is also `lastApplied`.
    pub commit_index: usize,
    pub state_machine: StateMachine,
    /// The requests of this server's own clients that it has not answered yet.
    pub pending_requests: BTreeMap<CallId, kv::Op>,
    /// The leader's ReadIndex reads, each with the servers that have confirmed its term since.
    pub pending_reads: BTreeMap<CallId, BTreeSet<NodeId>>,
}

impl Protocol for Server {
    types!(
        Config = Config,
        Msg = Message,
        Timer = Timer,
        Disk = Persistent,
        Op = kv::Op,
        Ret = kv::Ret,
    );

    fn boot(ctx: &mut Context<Self>) -> Self {
        let mut persistent = ctx.disk().clone();
        if ctx.has(Bug::ForgetsVote) {
            persistent.voted_for = None;
        }
        if ctx.has(Bug::ForgetsLog) {
            persistent.log.entries.clear();
        }
        let state_machine = match &persistent.log.snapshot {
            Some(snapshot) => snapshot.state_machine.clone(),
            None => StateMachine::new(Kv.init()),
        };
        Self::reset_election_timer(ctx);
        Server {
            role: Role::Follower { leader: None },
            commit_index: persistent.log.last_included().index,
            state_machine,
            persistent,
            pending_requests: BTreeMap::new(),
            pending_reads: BTreeMap::new(),
        }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(id, op) => self.handle_request(id, op, ctx),
            Cancel(id) => drop(self.pending_requests.remove(&id)),
            Fired(Timer::Election) => self.start_election(ctx),
            Fired(Timer::Heartbeat) => self.replicate(ctx),
            Fired(Timer::MembershipChange) => self.change_membership(ctx),
            Recv(from, Message { term, body }) => {
                if term > self.current_term() {
                    self.enter_term(term, ctx);
                }
                if term == self.current_term() {
                    self.handle_message(from, body, ctx);
                }
            }
        }
        self.persist(ctx);
    }
}

impl Server {
    /// Handles a message of the current term.
    fn handle_message(&mut self, from: NodeId, body: Body, ctx: &mut Context<Self>) {
        match body {
            Body::RequestVote { last_log } => self.handle_request_vote(from, last_log, ctx),
            Body::VoteGranted => self.count_vote(from, ctx),
            Body::AppendEntries { prev_log, entries, leader_commit } => {
                self.recognize_leader(from, ctx);
                self.handle_append_entries(from, prev_log, &entries, leader_commit, ctx);
            }
            Body::InstallSnapshot { snapshot } => {
                self.recognize_leader(from, ctx);
                self.handle_install_snapshot(from, snapshot, ctx);
            }
            Body::Accepted { match_index } => self.handle_accepted(from, match_index, ctx),
            Body::Rejected { retry_after } if self.is_leader() => {
                self.send_entries_after(from, retry_after, ctx);
            }
            Body::Forward { id, op } if self.is_leader() => self.propose(id, op, ctx),
            Body::ReadIndex { id } => self.send(from, Body::ReadIndexOk { id }, ctx),
            Body::ReadIndexOk { id } => self.confirm_read(id, from, ctx),
            Body::Rejected { .. } | Body::Forward { .. } => {}
        }
    }

    pub fn current_term(&self) -> Term {
        self.persistent.current_term
    }

    pub fn log(&self) -> &Log {
        &self.persistent.log
    }

    pub fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader { .. })
    }

    /// Whether an entry of the current term is committed. Only then does a leader know that its
    /// commit index includes everything that earlier leaders have committed.
    pub fn has_committed_in_term(&self) -> bool {
        let committed = self.log().position(self.commit_index);
        committed.is_some_and(|position| position.term == self.current_term())
    }

    /// Appends an entry of the current term to the log.
    pub fn append(&mut self, command: Command) {
        let term = self.current_term();
        self.persistent.log.entries.push(Entry { term, command });
    }

    fn persist(&self, ctx: &mut Context<Self>) {
        if *ctx.disk() != self.persistent {
            ctx.save(self.persistent.clone());
            ctx.sync();
        }
    }

    /// Sends a message, after saving the state on which it may depend.
    pub fn send(&self, to: NodeId, body: Body, ctx: &mut Context<Self>) {
        if !ctx.has(Bug::SavesAfterSending) {
            self.persist(ctx);
        }
        ctx.send(to, Message { term: self.current_term(), body });
    }

    pub fn broadcast(&self, body: &Body, ctx: &mut Context<Self>) {
        for other in ctx.others() {
            self.send(other, body.clone(), ctx);
        }
    }
}
