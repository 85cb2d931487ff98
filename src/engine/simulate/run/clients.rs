//! The clients of a run: when they make and cancel calls, and the digest of the outcomes.

use std::hash::{Hash, Hasher};
use std::ops::RangeInclusive;

use crate::protocol::{Chooser, NodeId};
use crate::simulate::faults::{below, chance, patience_ticks};
use crate::simulate::queue::{Due, Entry};
use crate::world::panics::catch;
use crate::world::{
    Budget, Client, Digest, Instance, Machine, Status, System, TransitionKind, USUAL_CALL_INTERVAL,
    Words,
};

use super::Simulator;

impl Simulator {
    pub(super) fn clients_done(&self) -> bool {
        (0..self.system.clients.len()).all(|client| !self.system.unfinished(client))
    }

    /// Makes a client's next call, or lets it wait for its node.
    pub(super) fn call(&mut self, client: usize, entry: Entry) {
        let Some(next_node) = self.system.next_node(client) else { return };
        let (kind, node) = match self.system.workload_chooses(client) {
            true => self.chosen_call(client),
            false => (self.system.first_option(client), Some(next_node)),
        };
        match node.filter(|node| !self.system.takes_calls(*node)) {
            None => self.rare_step(node.unwrap_or(next_node), kind),
            // Without time, to try again would take the place of a step.
            Some(node) if self.is_paused(Some(node)) || self.queue.is_choosing() => {
                self.queue.park(entry);
            }
            Some(_) => self.queue.add(self.instance.scale().into(), entry.what),
        }
    }

    /// The call that the workload will choose when it is performed, with its node unless the
    /// workload is not well-formed. The random numbers are used up if the node takes no call.
    fn chosen_call(&mut self, client: usize) -> (TransitionKind, Option<NodeId>) {
        let mut chooser = Chooser::new(self.out.chooser.chance.clone());
        let chosen = catch(|| self.system.chosen_call(client, &*self.machine, &mut chooser));
        let Ok(Ok(Some((node, op)))) = chosen else {
            return (self.system.first_option(client), None);
        };
        if !self.system.takes_calls(node) {
            self.out.chooser.chance = chooser.chance;
        }
        (TransitionKind::Call(self.system.next_call_id(client), node, op), Some(node))
    }

    pub(super) fn cancel(&mut self, client: usize, number: u16) {
        let Some((call, node)) = self.system.clients[client].open else { return };
        let up = self.system.node(node).status == Status::Up;
        if call.number != number || !up || self.healed || self.system.spendable().cancels == 0 {
            return;
        }
        self.rare_step(node, TransitionKind::Cancel(call));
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
        if !self.instance.eager && self.bursts.as_mut().is_none_or(|it| it.admit(client)) {
            let (least, most) = self.think_ticks.clone().into_inner();
            let ticks = least + below(&mut self.processes, most - least + 1);
            self.queue.add(ticks, Due::Call(program_id(client)));
        }
    }

    /// A digest of the outcomes of each client's calls.
    pub(super) fn outcomes(&self) -> u64 {
        self.run.outcomes.wrapping_add(outcomes(&*self.machine, &self.system))
    }
}

/// The ticks that a client waits before a call, if the settings say nothing about it.
pub(super) fn usual_think_ticks(instance: &Instance) -> RangeInclusive<u64> {
    0..=u64::from(instance.ticks(*USUAL_CALL_INTERVAL.end())) - 1
}

/// The ticks that a client waits before a call of the fault phase.
pub(super) fn stated_think_ticks(instance: &Instance) -> RangeInclusive<u64> {
    let (settings, ticks) = (instance.settings(), |units| u64::from(instance.ticks(units)));
    match (&settings.call_interval, settings.duration) {
        (Some(units), _) => {
            let (least, end) = (ticks(*units.start()), ticks(*units.end()));
            least..=least.max(end.saturating_sub(1))
        }
        (None, Some(units @ 1..)) => {
            0..=2 * ticks(units) / u64::from(instance.settings().calls + 1)
        }
        (None, _) => usual_think_ticks(instance),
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
