//! A fair round: every message in flight arrives, and every armed timer fires when it is due.

use std::collections::BTreeMap;

use crate::world::{Action, ActionKind, Interval, Time, Topic};

use super::{NoOps, NodeTimer, Restless, Settling};

/// The longest chain of replies to replies that is delivered before timers fire. After as many
/// iterations of a round without a tick, only urgent events happen, so that time can pass.
const REPLY_CHAIN_MAX: usize = 64;

/// If a round needs more iterations than this without a tick, quiescence is undecided.
const STEPS_PER_TICK_MAX: usize = 20_000;

/// The fairness obligation of a round to a timer: it must fire once for each of its choices.
struct Obligation {
    /// How many of the timer's choices were tried.
    tried: usize,
    /// The remaining ticks until the timer must have fired. If it is always rearmed before it
    /// fires, like a failure detector's, the obligation expires then.
    ticks: u32,
}

impl Settling {
    /// Runs one fair round, and records its deliveries in `no_ops`. Returns whether the round
    /// changed a node's state; the caller then clears `no_ops`.
    pub(super) fn fair_round(&mut self, no_ops: &mut NoOps) -> Result<bool, Restless> {
        self.postponed.clear();
        let armed = self.world.waiting.armed();
        let mut obligations: BTreeMap<NodeTimer, Obligation> = armed
            .map(|(timer, wait)| (timer, Obligation { tried: 0, ticks: wait.life() }))
            .collect();
        // The round lasts until each message can arrive, the clocks stop, and the partition may
        // heal.
        let flights = self.world.arriving().map(|flight| flight.wait.lo);
        let mut ticks_to_pass = flights.max().unwrap_or(0).max(self.clock_ticks());
        if self.world.ends_partition() {
            ticks_to_pass = ticks_to_pass.max(self.world.waiting.links.life());
        }
        let mut changed = self.deliver_all(no_ops, false);
        let mut steps_in_tick = 0;
        while !obligations.is_empty() || ticks_to_pass > 0 {
            changed |= self.fire_all(&mut obligations);
            changed |= self.deliver_all(no_ops, self.urgent_only);
            let ticks = self.pass_time();
            if ticks > 0 {
                changed |= self.deliver_all(no_ops, self.urgent_only);
            }
            self.expire(&mut obligations, ticks);
            ticks_to_pass = ticks_to_pass.saturating_sub(ticks);
            steps_in_tick = if ticks > 0 { 0 } else { steps_in_tick + 1 };
            if steps_in_tick == REPLY_CHAIN_MAX {
                self.restrict_to_urgent()?;
            }
            if steps_in_tick > STEPS_PER_TICK_MAX || self.is_flooded() {
                return Err(Restless::Undecided);
            }
        }
        if self.is_flooded() { Err(Restless::Undecided) } else { Ok(changed) }
    }

    /// Counts `ticks` against the obligations. Drops those whose timer was disarmed, or was rearmed
    /// beyond the deadline, and notes these timers as postponed.
    fn expire(&mut self, obligations: &mut BTreeMap<NodeTimer, Obligation>, ticks: u32) {
        obligations.retain(|timer, obligation| {
            obligation.ticks = obligation.ticks.saturating_sub(ticks);
            let wait = self.world.waiting.wait(timer);
            let remains = wait.is_some_and(|wait| wait.ready() || obligation.ticks > 0);
            if !remains {
                self.postponed.insert(*timer);
            }
            remains
        });
    }

    fn is_flooded(&self) -> bool {
        self.world.waiting.flights.len() > self.flights_max
    }

    /// Lets only urgent events happen from now on. Fails if time can't pass even then.
    fn restrict_to_urgent(&mut self) -> Result<(), Restless> {
        self.urgent_only = self.world.system.instance.timed();
        match self.world.time() {
            Time::Passes => Ok(()),
            Time::StandsStill => Err(Restless::ForEver),
            Time::Undecided => Err(Restless::Undecided),
        }
    }

    /// Delivers the messages that can arrive now, or only the urgent ones, and then the replies to
    /// them. Returns whether a node's state changed.
    fn deliver_all(&mut self, no_ops: &mut NoOps, urgent_only: bool) -> bool {
        let mut changed = false;
        // On a FIFO link, each iteration delivers one message.
        for _ in 0..REPLY_CHAIN_MAX.max(self.world.waiting.flights.len()) {
            // One delivery for each message, and the number of deliveries from which it was chosen.
            let mut deliveries = Vec::new();
            let mut choices = Vec::new();
            let mut no_op_deliveries = Vec::new();
            for n in 0..self.world.waiting.flights.len() {
                if urgent_only && !self.world.waiting.flights[n].wait.urgent() {
                    continue;
                }
                let first = deliveries.len();
                self.world.actions_about(Topic::Arrival(n), &mut deliveries);
                if deliveries.len() == first {
                    no_op_deliveries.extend(self.world.arrival_in_vain(n));
                } else {
                    // Of this message's deliveries, only the one whose turn it is stays.
                    let choice = self.rotate_choice(&deliveries[first..]);
                    deliveries.swap(first, first + choice);
                    choices.push(deliveries.len() - first);
                    deliveries.truncate(first + 1);
                }
            }
            // The no-op deliveries come last, and have no entry in `choices`.
            deliveries.extend(no_op_deliveries);
            if deliveries.is_empty() || self.is_flooded() {
                break;
            }
            for (n, delivery) in deliveries.into_iter().enumerate() {
                if let ActionKind::Deliver(from, to, msg) = delivery.did {
                    no_ops.record_delivery((from, to, msg), choices.get(n).copied().unwrap_or(1));
                }
                changed |= self.act(delivery);
            }
        }
        changed
    }

    /// Returns the index of the next of one message's deliveries. If the receiver makes a choice,
    /// its values are taken round-robin, which is fair.
    fn rotate_choice(&mut self, arrivals: &[Action]) -> usize {
        let [Action { did: ActionKind::Deliver(from, to, msg), .. }, _, ..] = arrivals else {
            return 0;
        };
        let next = self.next_choice.entry((*from, *to, *msg)).or_default();
        let choice = *next % arrivals.len();
        *next = (choice + 1) % arrivals.len();
        choice
    }

    /// Fires every timer that is due, with the next of its choices. Returns whether a node's state
    /// changed.
    fn fire_all(&mut self, obligations: &mut BTreeMap<NodeTimer, Obligation>) -> bool {
        let is_due = |wait: Interval| if self.urgent_only { wait.urgent() } else { wait.ready() };
        let due = self.world.waiting.timers.iter().filter(|armed| is_due(armed.wait));
        let mut due: Vec<NodeTimer> = due.map(|armed| (armed.node, armed.timer)).collect();
        // A timer without an obligation fires only if time could not pass without it.
        due.retain(|timer| self.world.system.instance.timed() || obligations.contains_key(timer));
        let mut changed = false;
        for timer in due {
            let mut firings = Vec::new();
            self.world.actions_about(Topic::Timers(timer.0), &mut firings);
            let name = ActionKind::Fire(timer.0, timer.1);
            firings.retain(|action| action.did == name);
            // The number of choices depends on the state, and an earlier step may have disarmed the
            // timer.
            let Some(last) = firings.len().checked_sub(1) else { continue };
            let tried = obligations.get(&timer).map_or(0, |obligation| obligation.tried.min(last));
            changed |= self.act(firings.swap_remove(tried));
            // If the step rearmed the timer, it has to fire again with its next choice.
            if tried < last
                && let Some(wait) = self.world.waiting.wait(&timer)
                && let Some(obligation) = obligations.get_mut(&timer)
            {
                *obligation = Obligation { tried: tried + 1, ticks: wait.life() };
            } else {
                obligations.remove(&timer);
            }
        }
        changed
    }

    /// Lets time pass until another event may happen. Returns how many ticks passed.
    fn pass_time(&mut self) -> u32 {
        let waiting = &self.world.waiting;
        let timers = waiting.timers.iter().map(|timer| timer.wait.lo);
        let earliest = timers.chain(waiting.flights.iter().map(|flight| flight.wait.lo));
        let next = earliest.filter(|ticks| *ticks > 0).min().unwrap_or(Interval::FOREVER);
        let changes_for = self.world.ticks_left().max(self.clock_ticks());
        let ticks = next.min(changes_for).min(self.world.ticks_allowed());
        if ticks > 0 {
            self.act(ActionKind::Tick(ticks).into());
        }
        ticks
    }
}
