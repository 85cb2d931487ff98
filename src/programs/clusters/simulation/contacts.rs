//! Which nodes talk to each other, and so which servers a successful call has reached.

use std::collections::{BTreeMap, BTreeSet};

use seedbed_support::small::by_insertion;

use super::Simulation;
use crate::clusters::targets::Link;
use crate::harness::time::Time;

/// The traffic between the nodes of a run.
#[derive(Default)]
pub struct Contacts {
    /// For each link that has carried a packet, when its sender has last sent data over it.
    last_data: BTreeMap<Link, Option<Time>>,
}

impl Contacts {
    /// Notes a packet that is sent over `link` at the time `now`.
    pub fn note(&mut self, link: Link, has_data: bool, now: Time) {
        let last = self.last_data.entry(link).or_default();
        if has_data {
            *last = Some(now);
        }
    }

    /// When data has last been sent over `link`.
    pub fn last_data(&self, link: Link) -> Option<Time> {
        *self.last_data.get(&link)?
    }

    fn has_sent_data_since(&self, link: Link, since: Time) -> bool {
        self.last_data(link) >= Some(since)
    }
}

impl Simulation<'_> {
    /// Notes the servers that a successful call of `client`, which began at the time `since`, has
    /// reached. Such a server has sent data to the client during the call. If no client talks to a
    /// server, it is enough that it has sent data to a server which the call has reached.
    pub(super) fn note_success(&mut self, client: usize, since: Time) {
        let servers = self.cluster.servers();
        if servers.clone().all(|server| self.machines[server].is_reached) {
            return;
        }
        let has_clients = |server: usize| {
            self.cluster.clients().any(|it| self.contacts.last_data.contains_key(&[it, server]))
        };
        let mut reached = BTreeSet::new();
        let mut unvisited = vec![client];
        while let Some(receiver) = unvisited.pop() {
            for server in servers.clone().filter(|it| receiver == client || !has_clients(*it)) {
                let since = since.max(self.machines[server].started);
                if self.contacts.has_sent_data_since([server, receiver], since)
                    && reached.insert(server)
                {
                    unvisited.push(server);
                }
            }
        }
        reached.into_iter().for_each(|server| self.machines[server].is_reached = true);
    }

    /// The servers that have restarted or joined, and that no successful call has reached since.
    /// No call needs to reach a worker.
    pub(super) fn unreached_servers(&self) -> Vec<usize> {
        let is_unreached = |it: &usize| {
            let is_late =
                self.machines[*it].starts > 1 || self.cluster.nodes[*it].joins_at().is_some();
            is_late && !self.machines[*it].is_reached
        };
        let serves = |it: &usize| {
            self.cluster.nodes[*it].server().is_some_and(|it| it.port.is_some() || it.log.is_some())
        };
        self.cluster.servers().filter(serves).filter(is_unreached).collect()
    }

    /// Whether the calls can't have tested the servers as they run now, because none has sent data
    /// to a client since its last start. A script alone decides by itself what it tests when.
    pub(super) fn are_servers_unheard(&self) -> bool {
        let is_answer = |([from, to], last): (&Link, &Option<Time>)| {
            self.cluster.servers().contains(from)
                && self.cluster.clients().contains(to)
                && last.is_some_and(|it| {
                    it >= self.machines[*from].started || self.cluster.has_only_script()
                })
        };
        !self.cluster.servers().is_empty() && !self.contacts.last_data.iter().any(is_answer)
    }

    /// The nodes that a crash, a power loss or a disk error hits now.
    pub(super) fn killed_nodes(&self) -> BTreeSet<usize> {
        by_insertion(self.faults.iter().filter(|(_, it)| it.kills()).flat_map(|(_, it)| it.nodes()))
    }

    /// Whether `client` has talked to a server that is down for good, while another client is
    /// served. With `may-stay-down`, a fault that keeps a server down is no excuse.
    pub(super) fn is_excused(&self, client: usize) -> bool {
        let is_gone = |server: usize| {
            let is_killed =
                self.cluster.may_stay_down == 0 && self.killed_nodes().contains(&server);
            (is_killed || self.machines[server].life.has_left())
                && self.contacts.last_data.contains_key(&[client, server])
        };
        let calm = self.run.origin + self.plan.duration;
        let mut late = self.run.calls.iter().rev().take_while(|call| call.invoked.time >= calm);
        let is_served = |other| other != client && !self.final_calls.has_given_up(other);
        self.cluster.servers().any(is_gone)
            && late.any(|call| is_served(call.client) && call.has_succeeded())
    }
}
