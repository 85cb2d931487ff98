//! Majorities, and single-server membership changes (section 4.1 of Ongaro's dissertation).
//!
//! At first all nodes are members. A removed server still receives the log and forwards requests,
//! but it starts no election, and counts for no majority.

use std::collections::BTreeSet;

use seedbed::prelude::*;

use super::config::Bug;
use super::log::Command;
use super::server::Server;

/// The operator never makes the cluster smaller than this.
const MEMBERS_MIN: usize = 3;

impl Server {
    /// The latest configuration in the log, which applies even before it is committed.
    pub fn members(&self, ctx: &Context<Self>) -> BTreeSet<NodeId> {
        for entry in self.log().entries.iter().rev() {
            if let Command::Configuration { members } = &entry.command {
                return members.clone();
            }
        }
        ctx.nodes().collect()
    }

    pub fn is_majority(&self, servers: &BTreeSet<NodeId>, ctx: &Context<Self>) -> bool {
        let members = self.members(ctx);
        members.intersection(servers).count() > members.len() / 2
    }

    /// Makes the leader add or remove any one other server, unless it must refuse.
    pub fn change_membership(&mut self, ctx: &mut Context<Self>) {
        let mut uncommitted = self.log().entries.iter().skip(self.commit_index);
        if uncommitted.any(|entry| matches!(entry.command, Command::Configuration { .. })) {
            return;
        }
        // An earlier leader may have begun a change that this log lacks. Two changes of the same
        // configuration can have disjoint majorities, so that leader must first be unable to win.
        if !self.has_committed_in_term() && !ctx.has(Bug::ChangesEarly) {
            return;
        }
        let mut members = self.members(ctx);
        let may_change = |server: &NodeId| members.len() > MEMBERS_MIN || !members.contains(server);
        let choices: Vec<NodeId> = ctx.others().filter(may_change).collect();
        if choices.is_empty() {
            return;
        }
        let server = choices[ctx.choose(choices.len() as u32) as usize];
        if !members.remove(&server) {
            members.insert(server);
        }
        self.append(Command::Configuration { members });
        self.replicate(ctx);
    }
}
