//! Which nodes talk to each other, and so which servers a successful call has reached.

use std::collections::{BTreeMap, BTreeSet};

use seedbed_support::small::by_insertion;

use super::Simulation;
use super::machines::Machine;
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
    /// The servers that have sent data to `client` since the time that `since` gives for each. If
    /// no client talks to a server, it is enough that it has sent data to another of these servers.
    fn servers_heard_by(&self, client: usize, since: impl Fn(&Machine) -> Time) -> BTreeSet<usize> {
        let has_clients = |server: usize| {
            self.cluster.clients().any(|it| self.contacts.last_data.contains_key(&[it, server]))
        };
        let mut heard = BTreeSet::new();
        let mut unvisited = vec![client];
        while let Some(receiver) = unvisited.pop() {
            for server in self.cluster.servers() {
                if (receiver == client || !has_clients(server))
                    && self
                        .contacts
                        .has_sent_data_since([server, receiver], since(&self.machines[server]))
                    && heard.insert(server)
                {
                    unvisited.push(server);
                }
            }
        }
        heard
    }

    /// Notes the servers that a successful call of `client`, which began at the time `since`, has
    /// reached.
    pub(super) fn note_success(&mut self, client: usize, since: Time) {
        if self.cluster.servers().all(|server| self.machines[server].is_reached) {
            return;
        }
        for server in self.servers_heard_by(client, |machine| since.max(machine.started)) {
            self.machines[server].is_reached = true;
        }
        self.note_served_upgrades(client, since);
    }

    /// Notes the servers whose new version has served `client` since the time `since`.
    pub(super) fn note_served_upgrades(&mut self, client: usize, since: Time) {
        let since = |machine: &Machine| since.max(machine.upgraded.unwrap_or(0));
        for server in self.servers_heard_by(client, since) {
            let machine = &mut self.machines[server];
            machine.has_upgrade_served = machine.upgraded.is_some();
        }
    }

    /// Whether `server` is a worker, which no call needs to reach.
    fn is_worker(&self, server: usize) -> bool {
        self.cluster.nodes[server].server().is_none_or(|it| it.port.is_none() && it.log.is_none())
    }

    /// The servers that have restarted or joined, and that no successful call has reached since.
    pub(super) fn unreached_servers(&self) -> Vec<usize> {
        let is_unreached = |it: &usize| {
            let is_late =
                self.machines[*it].starts > 1 || self.cluster.nodes[*it].joins_at().is_some();
            is_late && !self.machines[*it].is_reached
        };
        self.cluster.servers().filter(|it| !self.is_worker(*it)).filter(is_unreached).collect()
    }

    /// The upgraded servers whose new version has served nothing. A worker is among them only if
    /// its old version has sent data, and its new one has not.
    pub(super) fn idle_upgrades(&self) -> Vec<usize> {
        let is_idle = |server: &usize| {
            let machine = &self.machines[*server];
            let Some(upgraded) = machine.upgraded else { return false };
            if !self.is_worker(*server) {
                return !machine.has_upgrade_served;
            }
            let own = self.contacts.last_data.iter().filter(|([from, _], _)| from == server);
            own.filter_map(|(_, last)| *last).max().is_some_and(|last| last < upgraded)
        };
        self.cluster.servers().filter(is_idle).collect()
    }

    /// Whether the calls can't have tested the servers as they run now, because none has sent data
    /// to a client since its last start. A script alone decides by itself what it tests when.
    pub(super) fn are_servers_unheard(&self) -> bool {
        // The judge of a history has its own rules for the time after a restart.
        let counts_any = self.cluster.has_only_script() || self.cluster.object.is_some();
        let is_answer = |([from, to], last): (&Link, &Option<Time>)| {
            self.cluster.servers().contains(from)
                && self.cluster.clients().contains(to)
                && last.is_some_and(|it| it >= self.machines[*from].started || counts_any)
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
