//! Raft's log replication and commit rule.
//!
//! A follower accepts entries only if its log has the preceding entry, with the same index and
//! term. It truncates its log only at a conflicting entry, because the AppendEntries may be a
//! delayed one. The leader counts replicas only for entries of its own term: an older entry can be
//! stored on a majority and still be overwritten. See figure 8 in Ongaro and Ousterhout, *In Search
//! of an Understandable Consensus Algorithm*, <https://raft.github.io/raft.pdf>.

use models_parts::sessions::SessionsOf;
use seedbed::prelude::*;

use super::log::{Entry, Snapshot};
use super::properties::{INSTALLS, OVERWRITES};
use super::{
    AppendEntries, AppendEntriesOk, AppendEntriesRejected, Bug, ElectionTimeout, ExtensionBug,
    HeartbeatTimer, InstallSnapshot, LogPosition, Machine, Raft, ReadIndex, Reads, Role,
};

/// The leader.
impl<O: Machine> Raft<O> {
    /// Sends a heartbeat, which retransmits everything that is not acknowledged.
    pub(super) fn send_heartbeats(&mut self, ctx: &mut Context<Self>) {
        if let Some(timing) = ctx.config.timing {
            ctx.arm(HeartbeatTimer, timing.heartbeat);
            let Role::Leader(leader) = &mut self.role else {
                let empty = AppendEntries(LogPosition::default(), Vec::new(), 0, 0);
                return self.broadcast(&empty, ctx);
            };
            let heartbeat = (leader.heartbeat + 1) % timing.beats;
            (leader.heartbeat, leader.heartbeat_acks) = (heartbeat, Default::default());
            let reads = Vec::from_iter(leader.pending_reads.keys().copied());
            reads.into_iter().for_each(|id| self.broadcast(&ReadIndex(id), ctx));
            self.count_heartbeat_ack(ctx.me, heartbeat, ctx);
        }
        self.replicate(ctx);
    }

    /// Counts the acknowledgement of a heartbeat. If a majority acknowledges it before the next one
    /// is due, the leader's lease is extended.
    fn count_heartbeat_ack(&mut self, from: NodeId, heartbeat: u32, ctx: &mut Context<Self>) {
        let is_late = ctx.config.reads == Reads::Lease
            && from != ctx.me
            && ctx.left(&HeartbeatTimer).is_none_or(|left| left == 0)
            && !ctx.has(ExtensionBug::CountsLateAck);
        let configuration = self.configuration(ctx);
        let (Role::Leader(leader), Some(timing)) = (&mut self.role, ctx.config.timing) else {
            return;
        };
        if heartbeat == leader.heartbeat
            && !is_late
            && !configuration.agree(|it| leader.heartbeat_acks.contains(it))
        {
            leader.heartbeat_acks.insert(from);
            if configuration.agree(|it| leader.heartbeat_acks.contains(it)) {
                leader.heartbeat_acks = configuration.all().collect();
                ctx.arm(ElectionTimeout, timing.lease);
            }
        }
    }

    /// Sends each follower the entries that it lacks: initially, those of the current term.
    pub(super) fn replicate(&mut self, ctx: &mut Context<Self>) {
        let Role::Leader(leader) = &self.role else { return };
        let newest_first = self.log.entries.iter().rev();
        let own = newest_first.take_while(|(term, _)| *term == self.current_term()).count();
        for peer in self.peers(ctx) {
            let match_index = leader.match_index.get(&peer).copied();
            self.send_append_entries(peer, match_index.unwrap_or(self.log.length() - own), ctx);
        }
        self.advance_commit_index(ctx);
    }

    /// Sends the entries after this index, unless the follower is known to have more.
    pub(super) fn send_append_entries(&self, to: NodeId, index: usize, ctx: &mut Context<Self>) {
        let Role::Leader(leader) = &self.role else { return };
        if leader.match_index.get(&to).is_some_and(|known| *known > index) {
            return;
        }
        let most = if ctx.config.batch > 0 { ctx.config.batch } else { usize::MAX };
        let entries = self.log.after(index).iter().take(most).cloned().collect();
        match (self.log.end(index), &self.log.snapshot) {
            (Some(prev_log), _) => {
                let request = AppendEntries(prev_log, entries, self.commit_index, leader.heartbeat);
                self.send(to, request, ctx);
            }
            (None, Some(snapshot)) => self.send(to, InstallSnapshot(snapshot.clone()), ctx),
            (None, None) => {}
        }
    }

    pub(super) fn update_match_index(
        &mut self,
        from: NodeId,
        index: usize,
        heartbeat: Option<u32>,
        ctx: &mut Context<Self>,
    ) {
        heartbeat.inspect(|heartbeat| self.count_heartbeat_ack(from, *heartbeat, ctx));
        let Role::Leader(leader) = &mut self.role else { return };
        if leader.match_index.get(&from).is_none_or(|known| *known < index) {
            leader.match_index.insert(from, index);
            if ctx.config.batch > 0 && index < self.log.length() {
                self.send_append_entries(from, index, ctx);
            }
            self.advance_commit_index(ctx);
        }
    }

    fn advance_commit_index(&mut self, ctx: &mut Context<Self>) {
        let (Role::Leader(leader), configuration) = (&self.role, self.configuration(ctx)) else {
            return;
        };
        let is_replicated = |index: &usize| {
            let has_entry =
                |server: &NodeId| leader.match_index.get(server).is_some_and(|last| last >= index);
            configuration.agree(|server| *server == ctx.me || has_entry(server))
        };
        let replicated = (self.commit_index + 1..=self.log.length()).rfind(is_replicated);
        let Some(end) = replicated.and_then(|index| self.log.end(index)) else { return };
        if end.term == self.current_term() || ctx.has(Bug::CountsOldEntries) {
            self.commit(end.length, ctx);
            self.answer_reads(ctx);
            self.continue_change(ctx);
        }
    }
}

/// A follower.
impl<O: Machine> Raft<O> {
    pub(super) fn handle_append_entries(
        &mut self,
        leader: NodeId,
        prev_log: LogPosition,
        entries: Vec<Entry<O::Op>>,
        leader_commit: usize,
        heartbeat: u32,
        ctx: &mut Context<Self>,
    ) {
        let snapshot_index = self.log.start().length;
        let last_new_index = prev_log.length + entries.len();
        let heartbeat = ctx.config.timing.map(|_| heartbeat);
        let Some(place) = prev_log.length.checked_sub(snapshot_index) else {
            return self.send(leader, AppendEntriesOk(snapshot_index, heartbeat), ctx);
        };
        let own_prev_log = self.log.end(prev_log.length);
        if own_prev_log.is_none_or(|own| own != prev_log && !ctx.has(Bug::NoMatch)) {
            let rejection = AppendEntriesRejected(self.log.length().min(prev_log.length - 1));
            let claims = ctx.has(Bug::ClaimsAll);
            let response =
                if claims { AppendEntriesOk(last_new_index, heartbeat) } else { rejection };
            return self.send(leader, response, ctx);
        }
        let own = &mut self.log.entries;
        let same = own[place..].iter().zip(&entries).take_while(|(a, b)| a.0 == b.0).count();
        if same < entries.len() || ctx.has(Bug::AlwaysCuts) {
            if place + same < own.len() {
                ctx.mark(OVERWRITES, ctx.me);
            }
            own.splice(place + same.., entries[same..].iter().cloned());
        }
        self.send(leader, AppendEntriesOk(last_new_index, heartbeat), ctx);
        self.commit(leader_commit.min(last_new_index), ctx);
        if entries.is_empty() {
            self.pending_requests.iter().for_each(|(id, op)| self.forward(*id, op, ctx));
        }
    }

    pub(super) fn handle_install_snapshot(
        &mut self,
        leader: NodeId,
        snapshot: Snapshot<SessionsOf<O>>,
        ctx: &mut Context<Self>,
    ) {
        let last_included_index = snapshot.end.length;
        if last_included_index > self.commit_index {
            ctx.mark(INSTALLS, ctx.me);
            (self.commit_index, self.state_machine) = (last_included_index, snapshot.state.clone());
            self.log.compact(snapshot);
            self.log.entries.retain(|_| !ctx.has(Bug::DropsAll));
        }
        self.send(leader, AppendEntriesOk(last_included_index, None), ctx);
    }
}
