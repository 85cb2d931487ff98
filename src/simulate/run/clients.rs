//! The clients of a run: when they make and cancel calls, and the digest of the outcomes.

use std::hash::{Hash, Hasher};

use crate::protocol::CallId;
use crate::simulate::faults::{below, chance, patience_ticks};
use crate::simulate::queue::Due;
use crate::world::{ActionKind, Budget, Client, Digest, Machine, Status, System, Words};

use super::Simulator;

impl Simulator {
    pub(super) fn clients_done(&self) -> bool {
        (0..self.system.clients.len()).all(|client| !self.system.unfinished(client))
    }

    pub(super) fn call(&mut self, client: usize) {
        if self.system.clients[client].open.is_some() {
            return;
        }
        let Some((node, op)) = self.system.next_call(client) else {
            // The node is down. The client tries again later, unless it is done.
            if self.system.unfinished(client) {
                self.queue.add(self.instance.params.scale.into(), Due::Call(program_id(client)));
            }
            return;
        };
        let caller = &self.system.clients[client];
        let call = CallId { process: caller.process, number: caller.made };
        self.rare_step(node, ActionKind::Call(call, node, op));
    }

    pub(super) fn cancel(&mut self, client: usize, number: u16) {
        let Some((call, node)) = self.system.clients[client].open else { return };
        let up = self.system.node(node).status == Status::Up;
        if call.number != number || !up || self.healed || self.system.left.cancels == 0 {
            return;
        }
        self.rare_step(node, ActionKind::Cancel(call));
    }

    /// Plans the next call of each client whose call ended, and the cancels of new calls.
    #[inline(always)]
    pub(super) fn programs_go_on(&mut self) {
        if !self.queue.ended.is_empty() || !self.queue.called.is_empty() {
            self.think_and_tire();
        }
    }

    fn think_and_tire(&mut self) {
        let mut ended = std::mem::take(&mut self.queue.ended);
        for client in ended.drain(..) {
            let end = outcome(&*self.machine, &self.system.clients[usize::from(client)]);
            self.run.outcomes = self.run.outcomes.wrapping_add(end);
            self.last_reply = Some(self.run.events);
            self.think(client.into());
        }
        let mut called = std::mem::take(&mut self.queue.called);
        for client in called.drain(..) {
            self.called_at[usize::from(client)] = self.queue.now;
            if self.may_spend(Budget::Cancels)
                && chance(&mut self.processes, self.plan.cancels_in_1000)
            {
                let ticks = patience_ticks(&mut self.faults, &self.instance);
                let number = self.system.clients[usize::from(client)].made - 1;
                self.queue.add(ticks, Due::Cancel(client, number));
            }
        }
        (self.queue.ended, self.queue.called) = (ended, called);
    }

    pub(super) fn think(&mut self, client: usize) {
        if !self.instance.eager {
            let ticks = below(&mut self.processes, 4 * u64::from(self.instance.params.scale));
            self.queue.add(ticks, Due::Call(program_id(client)));
        }
    }

    /// A digest of the outcomes of each client's calls.
    pub(super) fn outcomes(&self) -> u64 {
        self.run.outcomes.wrapping_add(outcomes(&*self.machine, &self.system))
    }
}

/// A digest of how a client's last call ended.
fn outcome(machine: &dyn Machine, client: &Client) -> u64 {
    let mut end = Digest::default();
    let digest = |ret| machine.digest_of(ret);
    let last = client.last.map(|(op, end)| (machine.digest_of(op), end.map(digest)));
    (client.made, last).hash(&mut end);
    end.finish()
}

/// A digest of how each client's last call ended, and of the history.
pub fn outcomes(machine: &dyn Machine, system: &System) -> u64 {
    let mut ends = Digest::default();
    let digest = |ret| machine.digest_of(ret);
    system.clients.iter().for_each(|client| outcome(machine, client).hash(&mut ends));
    for entry in system.history.entries() {
        (entry.call.number, entry.ret.map(digest)).hash(&mut ends);
        entry.items.iter().for_each(|item| digest(*item).hash(&mut ends));
    }
    ends.finish()
}

fn program_id(client: usize) -> u16 {
    u16::try_from(client).expect("numbers are validated")
}
