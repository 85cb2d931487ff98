//! The queue under a scheduler that chooses among the enabled steps.
//!
//! Events still pass through the heap, but one that has no lower bound on its time is due at once.
//! A due event moves to the enabled set, and stays there until the scheduler chooses it.

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::Rng;

use crate::simulate::scheduler::{Policy, Step, StepKind};
use crate::world::{EffectSink, Lane, PacketKind, stays_behind};

use super::{Due, Entry, Queue};

/// The events that are due, and the scheduler that chooses among them.
#[derive(Debug)]
pub(super) struct Enabled {
    policy: Policy,
    rng: ChaCha8Rng,
    /// The events, in the order in which they became due, and at the same indices their steps.
    events: Vec<Event>,
    steps: Vec<Step>,
}

#[derive(Clone, Copy, Debug)]
struct Event {
    entry: Entry,
    /// Whether it must happen before time passes.
    is_urgent: bool,
}

impl Enabled {
    fn remove(&mut self, index: usize) -> Entry {
        self.steps.remove(index);
        self.events.remove(index).entry
    }
}

impl Queue {
    /// Lets a policy choose the order of events, until the faults end.
    pub fn choose_by(&mut self, policy: Policy, rng: ChaCha8Rng) {
        let (events, steps) = Default::default();
        self.enabled = Some(Box::new(Enabled { policy, rng, events, steps }));
    }

    /// Whether a scheduler chooses among the enabled steps.
    #[inline]
    pub fn is_choosing(&self) -> bool {
        self.enabled.is_some()
    }

    /// Whether no time passes, because a scheduler chooses and the world has no clocks.
    #[inline]
    pub(super) fn is_timeless(&self) -> bool {
        self.is_choosing() && !self.instance.timed()
    }

    /// Takes the event that the scheduler chooses, after the ticks that it lets pass.
    #[inline(never)]
    pub(super) fn chosen(&mut self) -> Option<(u64, Entry)> {
        let mut enabled = self.enabled.take()?;
        let before = self.now;
        let chosen = self.choose(&mut enabled);
        self.enabled = Some(enabled);
        chosen.map(|entry| (self.now - before, entry))
    }

    fn choose(&mut self, enabled: &mut Enabled) -> Option<Entry> {
        self.remove_stale(enabled);
        loop {
            while let Some(entry) = self.radix_heap.next_due_now() {
                self.enable(enabled, entry);
            }
            let may_tick =
                !self.radix_heap.is_empty() && enabled.events.iter().all(|event| !event.is_urgent);
            if !enabled.events.is_empty() {
                if may_tick {
                    enabled.steps.push(Step { kind: StepKind::Tick, lot: 0 });
                }
                let index = enabled.policy.choose(&enabled.steps, &mut enabled.rng);
                enabled.steps.truncate(enabled.events.len());
                if index < enabled.events.len() {
                    let index = self.first_on_link(enabled, index);
                    return Some(enabled.remove(index));
                }
            }
            // The caller has to learn of each tick, so an event that is stale by now is returned.
            let entry = self.radix_heap.next()?;
            self.now = entry.due;
            if self.is_stale(entry.what) {
                return Some(entry);
            }
            self.enable(enabled, entry);
        }
    }

    /// Whether an event is a timer that was disarmed, or a message that was lost.
    fn is_stale(&self, event: Due) -> bool {
        match event {
            Due::Message(slot) => self.message(slot).is_none(),
            Due::Timer(slot) => self.timer(slot).is_none(),
            _ => false,
        }
    }

    /// Frees the slot of a stale event.
    fn release(&mut self, event: Due) {
        match event {
            Due::Message(slot) => _ = self.take_message(slot),
            Due::Timer(slot) => _ = self.take_timer(slot),
            _ => {}
        }
    }

    fn remove_stale(&mut self, enabled: &mut Enabled) {
        for index in (0..enabled.events.len()).rev() {
            if self.is_stale(enabled.events[index].entry.what) {
                self.release(enabled.remove(index).what);
            }
        }
    }

    fn enable(&mut self, enabled: &mut Enabled, entry: Entry) {
        if self.is_stale(entry.what) {
            return self.release(entry.what);
        }
        let instance = &self.instance;
        let (kind, has_deadline) = match entry.what {
            Due::Message(slot) => {
                let message = self.message(slot).expect("it is not stale");
                let (from, to) = (message.from, message.to);
                (StepKind::Deliver { from, to }, from == to || instance.settings().delay.is_some())
            }
            Due::Timer(slot) => {
                let (node, timer) = self.timer(slot).expect("it is not stale");
                (StepKind::Timer(node), instance.timed() && !instance.machine.is_rare(timer))
            }
            Due::Call(client) => {
                (StepKind::Client(client), instance.settings().call_interval.is_some())
            }
            Due::Cancel(client, _) => (StepKind::Client(client), false),
            Due::Heal | Due::Wake => (StepKind::Heal, false),
            Due::Restart(node) => (StepKind::Recover(node), false),
            Due::Resume(node) => (StepKind::Recover(node), instance.settings().pause > 0),
        };
        enabled.events.push(Event { entry, is_urgent: has_deadline && instance.timed() });
        enabled.steps.push(Step { kind, lot: enabled.rng.next_u32() });
    }

    /// The index of the event that happens if the one at `chosen` is chosen. On a FIFO link, that
    /// is the oldest message of its lane, unless it is a reset.
    fn first_on_link(&self, enabled: &Enabled, chosen: usize) -> usize {
        let kind = enabled.steps[chosen].kind;
        if !self.instance.is_fifo() || !matches!(kind, StepKind::Deliver { .. }) {
            return chosen;
        }
        let lane = |index: usize| match enabled.events[index].entry.what {
            Due::Message(slot) if self.last_in_lane.is_some() => {
                self.instance.lane(self.message(slot).expect("it is not stale").msg)
            }
            _ => Lane::default(),
        };
        let own = lane(chosen);
        if own.kind == PacketKind::Reset {
            return chosen;
        }
        let on_link = (0..enabled.steps.len()).filter(|index| {
            enabled.steps[*index].kind == kind && stays_behind([own, lane(*index)])
        });
        on_link.min_by_key(|index| enabled.events[*index].entry.created).unwrap_or(chosen)
    }

    /// Returns to the order of due times. The events that the scheduler has left are due now,
    /// unless the world does not bound their times: those get new ones.
    pub fn stop_choosing(&mut self) {
        let was_timeless = self.is_timeless();
        let Some(enabled) = self.enabled.take() else { return };
        self.radix_heap.add_late(enabled.events.iter().map(|event| event.entry));
        if self.instance.delay_bounds().is_none() {
            self.hasten();
        }
        if was_timeless {
            let armed = Vec::from_iter(self.timers.iter().flatten().copied());
            for running in armed {
                self.armed(running.node, running.timer, running.delay);
            }
        }
    }
}
