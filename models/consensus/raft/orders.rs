//! Operator commands for Raft: membership changes, leadership transfer and forced elections.
//!
//! If a single server joins or leaves, every old majority intersects every new one. A larger change
//! goes through joint consensus, which needs a majority of both configurations. A leader starts a
//! change only after it has committed the previous change and an entry of its own term. Otherwise
//! it might not know of an earlier leader's change, and the two majorities might be disjoint. A
//! leader that removes itself steps down once that change is committed.

use std::collections::BTreeSet;

use seedbed::prelude::*;

use super::{
    Bug, ChangeMembers, Configuration, ConfigurationEntry, ExtensionBug, Machine, OperatorTimer,
    Raft, Role, StartElection, TimeoutNow, TransferLeadership,
};

pub const CHANGES: Marker<NodeId> = Marker::new("the members change");
pub const HANDS_OVER: Marker<NodeId> = Marker::new("a leader hands over");

/// An operator command. It reaches the leader at some time when its precondition holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    /// Membership change from the first set of servers to the second. The first set must be the
    /// current configuration.
    #[doc(alias("membership change", "reconfiguration"))]
    Change(&'static [u8], &'static [u8]),
    /// Leadership transfer from the leader of term 1 to this server.
    #[doc(alias = "leadership transfer")]
    HandOver(u8),
    /// The leader of term 1 steps down and starts an election.
    Stand,
}

pub(super) fn set(servers: &[u8]) -> BTreeSet<NodeId> {
    servers.iter().copied().map(NodeId).collect()
}

impl<O: Machine> Raft<O> {
    pub(super) fn configuration_at(&self, index: usize, ctx: &Context<Self>) -> Configuration {
        let first = || Configuration(vec![NodeId::all(ctx.config.members).collect()]);
        self.log.members(index).cloned().unwrap_or_else(first)
    }

    pub(super) fn configuration(&self, ctx: &Context<Self>) -> Configuration {
        let known = if ctx.has(Bug::ChangesLate) { self.commit_index } else { self.log.length() };
        self.configuration_at(known, ctx)
    }

    pub(super) fn peers(&self, ctx: &Context<Self>) -> BTreeSet<NodeId> {
        self.configuration(ctx).all().filter(|it| *it != ctx.me).collect()
    }

    /// Whether no membership change is in progress.
    pub(super) fn is_configuration_committed(&self) -> bool {
        self.log.members(self.commit_index) == self.log.members(self.log.length())
    }

    fn is_applicable(&self, order: Order, ctx: &Context<Self>) -> bool {
        match order {
            ChangeMembers(old, _) => self.configuration(ctx).0 == [set(old)],
            TransferLeadership(to) => self.current_term() == 1 && to != ctx.me.0,
            StartElection => self.current_term() == 1,
        }
    }

    pub(super) fn arm_operator_timers(&self, ctx: &mut Context<Self>) {
        for (n, order) in ctx.config.orders.iter().enumerate() {
            if self.is_applicable(*order, ctx) {
                ctx.arm(OperatorTimer(n), 1);
            }
        }
    }

    pub(super) fn execute_command(&mut self, n: usize, ctx: &mut Context<Self>) {
        let (order, Role::Leader(leader)) = (ctx.config.orders[n], &self.role) else { return };
        let is_ready = self.is_configuration_committed()
            && (self.has_committed_in_term() || ctx.has(Bug::ChangesEarly));
        match order {
            // The command is issued again when the commit index advances.
            _ if !is_ready || !self.is_applicable(order, ctx) => {}
            ChangeMembers(old, new) => {
                let is_small = set(old).symmetric_difference(&set(new)).count() == 1;
                let is_direct = is_small || ctx.has(Bug::SkipsJoint);
                let sets = if is_direct { vec![set(new)] } else { vec![set(old), set(new)] };
                self.append_configuration(sets, ctx);
            }
            TransferLeadership(to)
                if leader.match_index.get(&NodeId(to)) == Some(&self.log.length())
                    || ctx.has(ExtensionBug::TransfersEarly) =>
            {
                ctx.mark(HANDS_OVER, NodeId(to));
                self.send(NodeId(to), TimeoutNow, ctx);
                // The target's voters ignore the lease, so it must end now.
                if !ctx.has(ExtensionBug::LeadsAfterTransfer) {
                    self.step_down(ctx);
                }
            }
            // The transfer waits until the target has the whole log.
            TransferLeadership(_) => ctx.arm(OperatorTimer(n), 1),
            StartElection => self.campaign(ctx),
        }
    }

    fn append_configuration(&mut self, sets: Vec<BTreeSet<NodeId>>, ctx: &mut Context<Self>) {
        ctx.mark(CHANGES, ctx.me);
        self.log.entries.push((self.current_term(), ConfigurationEntry(Configuration(sets))));
        self.replicate(ctx);
    }

    /// Continues a membership change after the commit index has advanced.
    pub(super) fn continue_change(&mut self, ctx: &mut Context<Self>) {
        let began = |(term, command): &(_, _)| {
            *term == self.current_term() && matches!(command, ConfigurationEntry(_))
        };
        let continues = !ctx.has(Bug::StaysJoint) || self.log.entries.iter().any(began);
        match &self.configuration(ctx).0[..] {
            _ if !self.is_configuration_committed() => {}
            [_, new] if continues => self.append_configuration(vec![new.clone()], ctx),
            [members] if !members.contains(&ctx.me) => self.step_down(ctx),
            _ => self.arm_operator_timers(ctx),
        }
    }
}
