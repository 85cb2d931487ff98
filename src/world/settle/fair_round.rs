//! A fair round: every message in flight arrives, and every armed timer fires when it is due.

use std::collections::BTreeMap;

use crate::world::{Action, ActionKind, Interval, Time, Topic};

use super::{Ineffective, Restless, Settling, Timer};

/// How many rounds of answers to answers are delivered before timers fire. If time has not passed
/// by then, only what can't wait happens before it does.
const ANSWERS: usize = 64;

/// A round that needs more steps at one time is not continued.
const AT_ONCE: usize = 20_000;

/// What a round still owes to a timer.
struct Debt {
    /// How many of its choices it has tried.
    tried: usize,
    /// The remaining ticks until it must have fired. A timer that is always rearmed before it
    /// fires, like a failure detector's, is owed nothing after that.
    ticks: u32,
}

impl Debt {
    fn of(ticks: u32) -> Debt {
        Debt { tried: 0, ticks }
    }
}

impl Settling {
    /// Runs one fair round. Returns whether it changed a node's state. Adds what arrives to
    /// `arrived`.
    pub(super) fn fair_round(&mut self, arrived: &mut Ineffective) -> Result<bool, Restless> {
        self.postponed.clear();
        let armed = self.world.waiting.armed();
        let mut owed: BTreeMap<Timer, Debt> =
            armed.map(|(timer, wait)| (timer, Debt::of(wait.life()))).collect();
        let flights = self.world.arriving().map(|flight| flight.wait.lo);
        let mut ticks_owed = flights.max().unwrap_or(0).max(self.clock_ticks());
        if self.world.ends_partition() {
            ticks_owed = ticks_owed.max(self.world.waiting.links.life());
        }
        let mut changed = self.deliver_all(arrived, false);
        let mut at_once = 0;
        while !owed.is_empty() || ticks_owed > 0 {
            changed |= self.fire_all(&mut owed);
            changed |= self.deliver_all(arrived, self.hurries);
            let ticks = self.pass_time();
            changed |= ticks > 0 && self.deliver_all(arrived, self.hurries);
            owed.retain(|timer, debt| {
                debt.ticks = debt.ticks.saturating_sub(ticks);
                let wait = self.world.waiting.wait(timer);
                let is_owed = wait.is_some_and(|wait| wait.ready() || debt.ticks > 0);
                if !is_owed {
                    self.postponed.insert(*timer);
                }
                is_owed
            });
            ticks_owed = ticks_owed.saturating_sub(ticks);
            at_once = if ticks > 0 { 0 } else { at_once + 1 };
            if at_once == ANSWERS {
                self.hurry()?;
            }
            if at_once > AT_ONCE || self.is_flooded() {
                return Err(Restless::Undecided);
            }
        }
        if self.is_flooded() { Err(Restless::Undecided) } else { Ok(changed) }
    }

    fn is_flooded(&self) -> bool {
        self.world.waiting.flights.len() > self.flights_max
    }

    /// From now on, nothing happens that can wait, until time has passed.
    fn hurry(&mut self) -> Result<(), Restless> {
        self.hurries = self.world.system.instance.timed();
        match self.world.time() {
            Time::Passes => Ok(()),
            Time::StandsStill => Err(Restless::ForEver),
            Time::Undecided => Err(Restless::Undecided),
        }
    }

    /// Delivers what can arrive now, and the answers to it; or only what can't wait.
    fn deliver_all(&mut self, arrived: &mut Ineffective, are_urgent: bool) -> bool {
        let mut changed = false;
        // On a FIFO link, each iteration delivers one message.
        for _ in 0..ANSWERS.max(self.world.waiting.flights.len()) {
            let (mut deliveries, mut in_vain, mut choices) = (Vec::new(), Vec::new(), Vec::new());
            for n in 0..self.world.waiting.flights.len() {
                if are_urgent && !self.world.waiting.flights[n].wait.urgent() {
                    continue;
                }
                let first = deliveries.len();
                self.world.actions_about(Topic::Arrival(n), &mut deliveries);
                if deliveries.len() == first {
                    in_vain.extend(self.world.arrival_in_vain(n));
                } else {
                    let drawn = self.draw(&deliveries[first..]);
                    deliveries.swap(first, first + drawn);
                    choices.push(deliveries.len() - first);
                    deliveries.truncate(first + 1);
                }
            }
            deliveries.extend(in_vain);
            if deliveries.is_empty() || self.is_flooded() {
                break;
            }
            for (n, delivery) in deliveries.into_iter().enumerate() {
                if let ActionKind::Deliver(from, to, msg) = delivery.did {
                    arrived.arrives((from, to, msg), choices.get(n).copied().unwrap_or(1));
                }
                changed |= self.act(delivery);
            }
        }
        changed
    }

    /// Which of the arrivals of one message comes next. If the receiver has a choice, it draws
    /// everything in turn.
    fn draw(&mut self, arrivals: &[Action]) -> usize {
        let [Action { did: ActionKind::Deliver(from, to, msg), .. }, _, ..] = arrivals else {
            return 0;
        };
        let next = self.draws.entry((*from, *to, *msg)).or_default();
        let drawn = *next % arrivals.len();
        *next = (drawn + 1) % arrivals.len();
        drawn
    }

    /// Fires every timer that is due, with the next of its choices.
    fn fire_all(&mut self, owed: &mut BTreeMap<Timer, Debt>) -> bool {
        let is_due = |wait: Interval| if self.hurries { wait.urgent() } else { wait.ready() };
        let due = self.world.waiting.timers.iter().filter(|armed| is_due(armed.wait));
        let mut due: Vec<Timer> = due.map(|armed| (armed.node, armed.timer)).collect();
        // A timer that is owed nothing fires only if time could not pass without it.
        due.retain(|timer| self.world.system.instance.timed() || owed.contains_key(timer));
        let mut changed = false;
        for timer in due {
            let mut firings = Vec::new();
            self.world.actions_about(Topic::Timers(timer.0), &mut firings);
            let name = ActionKind::Fire(timer.0, timer.1);
            firings.retain(|action| action.did == name);
            // The number of choices depends on the state, and an earlier step may have disarmed the
            // timer.
            let Some(last) = firings.len().checked_sub(1) else { continue };
            let tried = owed.get(&timer).map_or(0, |debt| debt.tried.min(last));
            changed |= self.act(firings.swap_remove(tried));
            let again = self.world.waiting.wait(&timer).filter(|_| tried < last);
            match (owed.get_mut(&timer), again) {
                (Some(debt), Some(wait)) => *debt = Debt { tried: tried + 1, ticks: wait.life() },
                _ => drop(owed.remove(&timer)),
            }
        }
        changed
    }

    /// Lets time pass until another event may happen.
    fn pass_time(&mut self) -> u32 {
        let waiting = &self.world.waiting;
        let timers = waiting.timers.iter().map(|timer| timer.wait.lo);
        let los = timers.chain(waiting.flights.iter().map(|flight| flight.wait.lo));
        let next = los.filter(|lo| *lo > 0).min().unwrap_or(Interval::FOREVER);
        let changes_for = self.world.ticks_left().max(self.clock_ticks());
        let ticks = next.min(changes_for).min(self.world.ticks_allowed());
        if ticks > 0 {
            self.act(ActionKind::Tick(ticks).into());
        }
        ticks
    }
}
