//! The simulator's pending events: a queue ordered by due tick and creation.

mod enabled;
mod radix_heap;

use std::collections::BTreeMap;
use std::sync::Arc;

use rand_chacha::ChaCha8Rng;
use seedbed_support::sorting::CompactSort;

use crate::protocol::{CallId, Delay, Mark, NodeId, Reading};
use crate::released_timers;
use crate::world::{
    Armed, EffectSink, InFlightMessage, Instance, Interval, LinkTimes, Machine, Msg, PacketKind,
    Refused, StepContext, System, Timer, World,
};

use super::faults::{chance, pick};
use super::latency::LatencyModel;
use super::timers::{TimerCounts, TimerModel};
use enabled::Enabled;
use radix_heap::RadixHeap;

pub use radix_heap::Entry;

/// A pending event.
#[derive(Clone, Copy, Debug)]
pub enum Due {
    /// The message in this slot arrives.
    Message(u32),
    /// The timer in this slot fires.
    Timer(u32),
    /// A client makes its next call.
    Call(u16),
    /// A client cancels its call, if this call is still open.
    Cancel(u16, u16),
    /// The partition heals.
    Heal,
    /// A node restarts.
    Restart(NodeId),
    /// A node resumes.
    Resume(NodeId),
    /// Nothing but that time has reached a tick for which the run waits.
    Wake,
}

/// A message in flight.
#[derive(Clone, Copy, Debug)]
pub struct Message {
    pub from: NodeId,
    pub to: NodeId,
    pub msg: Msg,
    /// The tick at which the message sets out.
    sets_out: u64,
    /// The message's due tick, and the ordinal of its creation.
    queued: (u64, u64),
}

/// An armed timer.
#[derive(Clone, Copy, Debug)]
struct Running {
    node: NodeId,
    timer: Timer,
    delay: Delay,
    since: u64,
    due: u64,
}

/// The event queue, and the choices that determine when events are due.
pub struct Queue {
    instance: Arc<Instance>,
    /// The present tick.
    pub now: u64,
    radix_heap: RadixHeap,
    /// The events that are due, while a scheduler chooses among them.
    enabled: Option<Box<Enabled>>,
    created: u64,
    messages: Vec<Option<Message>>,
    free_messages: Vec<u32>,
    timers: Vec<Option<Running>>,
    free_timers: Vec<u32>,
    armed: Vec<Vec<u32>>,
    parked: Vec<Entry>,
    /// For each FIFO link, by sender and receiver, the tick at which its last message is due.
    last_on_link: Vec<u64>,
    /// For each lane, the tick at which its last message is due, if links have lanes.
    last_in_lane: Option<BTreeMap<(NodeId, NodeId, u64), u64>>,
    link_times: LinkTimes,
    /// Random numbers for messages, among others.
    pub links: ChaCha8Rng,
    clocks: ChaCha8Rng,
    order: ChaCha8Rng,
    latency: LatencyModel,
    timer_model: TimerModel,
    /// What tells timeouts from other timers, if the run needs that.
    pub timer_counts: Option<TimerCounts>,
    /// The slots of the messages that the last step sent.
    pub fresh: Vec<u32>,
    /// The clients that made a call in the last step, and those whose call ended.
    pub called: Vec<u16>,
    pub ended: Vec<u16>,
    /// The marks that the last step emitted.
    pub marks: Vec<Mark>,
}

impl Queue {
    /// An empty queue.
    pub fn new(instance: &Arc<Instance>, [mut links, clocks, order]: [ChaCha8Rng; 3]) -> Self {
        let latency = LatencyModel::draw(instance, &mut links);
        let timer_model = TimerModel::draw(&mut links);
        let nodes = usize::from(instance.nodes());
        Queue {
            instance: Arc::clone(instance),
            now: 0,
            radix_heap: RadixHeap::new(),
            enabled: None,
            created: 0,
            messages: Vec::new(),
            free_messages: Vec::new(),
            timers: Vec::new(),
            free_timers: Vec::new(),
            armed: vec![Vec::new(); nodes],
            parked: Vec::new(),
            last_on_link: vec![0; if instance.is_fifo() { nodes * nodes } else { 0 }],
            last_in_lane: instance.layers().has_lanes.then(BTreeMap::new),
            link_times: LinkTimes::default(),
            links,
            clocks,
            order,
            latency,
            timer_model,
            timer_counts: None,
            fresh: Vec::new(),
            called: Vec::new(),
            ended: Vec::new(),
            marks: Vec::new(),
        }
    }

    /// The number of events that were ever added.
    #[inline]
    pub fn created(&self) -> u64 {
        self.created
    }

    /// Adds an event that is due in `ticks` ticks.
    #[inline]
    pub fn add(&mut self, ticks: u64, due: Due) {
        self.push(if self.is_timeless() { 0 } else { ticks }, due);
    }

    #[inline]
    fn push(&mut self, ticks: u64, due: Due) {
        self.radix_heap.add(self.now + ticks, self.created, due);
        self.created += 1;
    }

    /// Takes the next event, and advances to its tick. Returns how many ticks passed.
    #[inline]
    pub fn next(&mut self) -> Option<(u64, Entry)> {
        if self.is_choosing() {
            return self.chosen();
        }
        let entry = self.radix_heap.next()?;
        let passed = entry.due - self.now;
        self.now = entry.due;
        Some((passed, entry))
    }

    /// Parks an event because its node takes no inputs or its link is blocked.
    pub fn park(&mut self, entry: Entry) {
        self.parked.push(entry);
    }

    /// Ends all faults: parked events are due, and no message is slow. On a FIFO link a late one
    /// would hold up all that follow, however often they are sent again. If a call is open, it may
    /// wait for a late one, and the run would end before it.
    pub fn heal(&mut self, is_call_open: bool) {
        self.latency.calm();
        let may_matter = self.instance.is_fifo() || is_call_open;
        if may_matter && self.instance.delay_bounds().is_none() {
            self.hasten();
        }
        self.unpark();
    }

    /// Gives the messages in flight new delays.
    fn hasten(&mut self) {
        let mut late: Vec<Message> = self.messages.iter_mut().filter_map(Option::take).collect();
        late.compact_sort_by_key(|message| message.queued);
        self.last_on_link.fill(0);
        self.last_in_lane.iter_mut().for_each(BTreeMap::clear);
        for Message { from, to, msg, .. } in late {
            self.sent(from, to, msg);
        }
        self.fresh.clear();
    }

    /// Makes all parked events due now. In half of the cases they happen in the order of creation,
    /// and in the others in any order.
    #[cold]
    pub fn unpark(&mut self) {
        if self.parked.len() > 1 && chance(&mut self.order, 500) {
            self.shuffle_parked();
        }
        if !self.parked.is_empty() {
            self.radix_heap.add_late(self.parked.drain(..));
        }
    }

    /// Exchanges the places of parked events. On a FIFO link, a message keeps its place.
    fn shuffle_parked(&mut self) {
        let is_fifo = self.instance.is_fifo();
        let stays = |entry: &Entry| is_fifo && matches!(entry.what, Due::Message(_));
        for n in 0..self.parked.len() {
            let other = pick(&mut self.order, self.parked.len());
            let places = (self.parked[n].created, self.parked[other].created);
            if !stays(&self.parked[n]) {
                self.parked[n].created = places.1;
                if !stays(&self.parked[other]) {
                    self.parked[other].created = places.0;
                }
            }
        }
    }

    /// Whether a timer that was armed by this tick is still to fire.
    pub fn has_timer_since(&self, tick: u64) -> bool {
        let mut running = self.timers.iter().flatten();
        running.any(|running| running.since <= tick && running.due > self.now)
    }

    /// The length in ticks of the longest timer that is armed.
    pub fn longest_timer(&self) -> Option<u64> {
        self.timers.iter().flatten().map(|running| running.due - running.since).max()
    }

    /// From now on, messages to this node take the longest delay, and all others the shortest.
    pub fn make_late(&mut self, node: NodeId) {
        self.latency.late_node = Some(node);
    }

    /// How many messages are in flight.
    pub fn in_flight(&self) -> u64 {
        self.messages.iter().flatten().count() as u64
    }

    /// The message in a slot, if it was not dropped.
    #[inline]
    pub fn message(&self, slot: u32) -> Option<&Message> {
        self.messages[slot as usize].as_ref()
    }

    /// Takes a message out of its slot. Slots are only freed when their event is due.
    #[inline]
    pub fn take_message(&mut self, slot: u32) -> Option<Message> {
        self.free_messages.push(slot);
        self.messages[slot as usize].take()
    }

    /// Loses a message in flight.
    pub fn drop_message(&mut self, slot: u32) -> Msg {
        self.messages[slot as usize].take().expect("only what is in flight is lost").msg
    }

    /// Takes the slots of the messages that the last step sent. If it matters which of several
    /// equal messages a network fault affects, only the last counts, because it is the newest one.
    pub fn take_fresh(&mut self) -> Vec<u32> {
        let fresh = std::mem::take(&mut self.fresh);
        if !self.instance.tells_equals_apart() {
            return fresh;
        }
        let what = |slot: u32| self.message(slot).map(|m| (m.from, m.to, m.msg));
        let newest = |n: &usize| fresh[n + 1..].iter().all(|later| what(*later) != what(fresh[*n]));
        (0..fresh.len()).filter(newest).map(|n| fresh[n]).collect()
    }

    /// Duplicates a message in flight. On a FIFO link the copy directly follows the original.
    pub fn duplicate(&mut self, slot: u32) -> Msg {
        let message = *self.message(slot).expect("only what is in flight is duplicated");
        let Message { from, to, msg, sets_out, queued: (due, created) } = message;
        if !self.instance.is_fifo() {
            // The network makes the copy, so it needs no turn of its own.
            self.set_out((from, to), msg, sets_out);
        } else {
            let slot = self.store(message);
            self.radix_heap.add(due, created, Due::Message(slot));
        }
        msg
    }

    /// Adds a message that sets out at this tick.
    #[inline]
    fn set_out(&mut self, (from, to): (NodeId, NodeId), msg: Msg, sets_out: u64) {
        let mut due = sets_out + self.flight_ticks(from, to);
        if self.instance.is_fifo() {
            due = self.behind_earlier_messages((from, to), msg, due);
        }
        let queued = (due, self.created);
        let slot = self.store(Message { from, to, msg, sets_out, queued });
        self.fresh.push(slot);
        self.push(due - self.now, Due::Message(slot));
    }

    /// When a message on a FIFO link arrives that would be due at this tick.
    #[inline]
    fn behind_earlier_messages(&mut self, (from, to): (NodeId, NodeId), msg: Msg, due: u64) -> u64 {
        let last = match &mut self.last_in_lane {
            None => &mut self.last_on_link[from.index() * self.armed.len() + to.index()],
            Some(last_in_lane) => {
                let lane = self.instance.lane(msg);
                if lane.kind == PacketKind::Reset {
                    return due;
                }
                last_in_lane.entry((from, to, lane.number)).or_default()
            }
        };
        *last = (*last).max(due);
        *last
    }

    /// Loses the messages in the lane of a reset. Returns whether its SYN was among them.
    pub fn drop_lane(&mut self, reset: &Message) -> bool {
        let instance = &self.instance;
        let lane =
            |message: &Message| (message.from, message.to, instance.lane(message.msg).number);
        let slots = self.messages.iter_mut();
        let lost = slots.filter_map(|slot| slot.take_if(|message| lane(message) == lane(reset)));
        lost.filter(|message| instance.lane(message.msg).kind == PacketKind::Syn).count() > 0
    }

    /// Whether the partition may end now.
    pub fn may_heal(&self) -> bool {
        self.link_times.heals <= self.now
    }

    fn store(&mut self, message: Message) -> u32 {
        if let Some(slot) = self.free_messages.pop() {
            self.messages[slot as usize] = Some(message);
            return slot;
        }
        self.messages.push(Some(message));
        u32::try_from(self.messages.len() - 1).expect("fewer messages than memory")
    }

    /// The timer in a slot, if it is still armed.
    pub fn timer(&self, slot: u32) -> Option<(NodeId, Timer)> {
        self.timers[slot as usize].as_ref().map(|running| (running.node, running.timer))
    }

    /// Takes a timer out of its slot.
    pub fn take_timer(&mut self, slot: u32) -> Option<(NodeId, Timer)> {
        self.free_timers.push(slot);
        let Running { node, timer, .. } = self.timers[slot as usize].take()?;
        self.armed[node.index()].retain(|armed| *armed != slot);
        Some((node, timer))
    }

    /// The world with this system and all pending events. Each has its exact remaining time.
    pub fn world(&self, machine: &dyn Machine, system: &System) -> World {
        let instance = &self.instance;
        let exactly = |due: u64| {
            let left = u32::try_from(due.saturating_sub(self.now)).unwrap_or(Interval::FOREVER - 1);
            Interval { lo: left, hi: left }
        };
        let wait = |m: &Message| match instance.settings().delay {
            None if m.from != m.to => Interval::ANY_TIME,
            _ if !instance.timed() => Interval::ANY_TIME,
            _ => exactly(m.queued.0),
        };
        let mut messages: Vec<_> = self.messages.iter().flatten().collect();
        // A reset may be due before the messages that were sent before it.
        let is_reset = |message: &Message| machine.lane(message.msg).kind == PacketKind::Reset;
        messages.compact_sort_by_key(|message| (is_reset(message), message.queued));
        let flights = messages.into_iter().map(|message| {
            let Message { from, to, msg, .. } = *message;
            InFlightMessage { from, to, msg, wait: wait(message) }
        });
        let timers = self.timers.iter().flatten().map(|running| {
            let wait = match exactly(running.due) {
                _ if !instance.timed() => Interval::ANY_TIME,
                wait if machine.is_rare(running.timer) => {
                    Interval { hi: Interval::FOREVER, ..wait }
                }
                wait => wait,
            };
            let length = if instance.stopwatches { running.delay.hi } else { 0 };
            Armed { node: running.node, timer: running.timer, wait, length }
        });
        let links = self.link_times.after(self.now);
        World::of((instance, machine), system, flights.collect(), timers.collect(), links)
    }

    fn slot_of(&self, node: NodeId, timer: Timer) -> Option<usize> {
        let named =
            |slot: &u32| self.timers[*slot as usize].is_some_and(|running| running.timer == timer);
        self.armed[node.index()].iter().position(named)
    }

    #[inline]
    fn flight_ticks(&mut self, from: NodeId, to: NodeId) -> u64 {
        if from == to && self.instance.timed() {
            return 0;
        } else if self.is_choosing() && self.instance.delay_bounds().is_none() {
            // The message may arrive from now on, and the scheduler decides when it does.
            return 0;
        }
        self.latency.delay(from, to, &mut self.links)
    }

    /// The reading of a stopwatch: the same bounds as in the checker's world, and the true value.
    fn reading(&self, armed: Running) -> Reading {
        let scale = u64::from(self.instance.scale());
        let elapsed = self.now - armed.since;
        let units = |ticks: u64| {
            let units = u32::try_from(ticks.saturating_sub(elapsed) / scale);
            units.unwrap_or(u32::MAX).min(armed.delay.hi)
        };
        let (lo, hi) = match TimerModel::bounds(&self.instance, armed.delay) {
            Some((lo, _)) if self.instance.machine.is_rare(armed.timer) => {
                (units(lo), armed.delay.hi)
            }
            Some((lo, hi)) => (units(lo), units(hi)),
            None => (0, armed.delay.hi),
        };
        // Without time, any reading is possible, and chance decides.
        let shown = (!self.is_timeless()).then(|| units(armed.due - armed.since));
        Reading { lo, hi, shown }
    }
}

/// The simulator takes messages and timers out of their slots when they are due, before it performs
/// the action. So these methods have nothing to do.
impl EffectSink for Queue {
    fn passed(&mut self, _: u32) {}

    fn delivered(&mut self, _: NodeId, _: NodeId, _: Msg) -> Result<(), Refused> {
        Ok(())
    }

    fn lost(&mut self, _: NodeId, _: NodeId, _: Msg) -> Result<(), Refused> {
        Ok(())
    }

    fn duplicated(&mut self, _: NodeId, _: NodeId, _: Msg) -> Result<(), Refused> {
        Ok(())
    }

    fn fired(&mut self, _: NodeId, _: Timer) -> Result<(), Refused> {
        Ok(())
    }

    fn given_up(&mut self, _: usize, _: CallId) {}

    fn partitioned(&mut self) {
        self.link_times.partitioned(&self.instance, self.now);
    }

    fn healed(&mut self) -> Result<(), Refused> {
        Ok(())
    }

    fn cut_off(&mut self, blocked: &dyn Fn(NodeId, NodeId) -> bool) {
        for message in &mut self.messages {
            message.take_if(|m| blocked(m.from, m.to));
        }
    }

    fn paused(&mut self, _: NodeId) {}

    fn resumed(&mut self, _: NodeId) {}

    fn sent(&mut self, from: NodeId, to: NodeId, msg: Msg) {
        let sets_out = self.link_times.sent(&self.instance, (from, to), self.now);
        self.set_out((from, to), msg, sets_out);
    }

    fn armed(&mut self, node: NodeId, timer: Timer, delay: Delay) {
        self.disarmed(node, timer);
        let ticks = match self.is_timeless() {
            true => 0,
            false => self.timer_model.ticks(&self.instance, delay, &mut self.clocks),
        };
        let (since, due) = (self.now, self.now + ticks);
        let entry = Some(Running { node, timer, delay, since, due });
        let slot = match self.free_timers.pop() {
            Some(slot) => {
                self.timers[slot as usize] = entry;
                slot
            }
            None => {
                self.timers.push(entry);
                u32::try_from(self.timers.len() - 1).expect("fewer timers than memory")
            }
        };
        self.armed[node.index()].push(slot);
        self.push(ticks, Due::Timer(slot));
    }

    fn disarmed(&mut self, node: NodeId, timer: Timer) {
        if let Some(at) = self.slot_of(node, timer) {
            let slot = self.armed[node.index()].swap_remove(at);
            self.timers[slot as usize] = None;
            if let Some(counts) = &mut self.timer_counts {
                counts.cancelled(timer);
            }
        }
    }

    fn called(&mut self, client: usize) {
        self.called.push(u16::try_from(client).expect("numbers are validated"));
    }

    fn ended(&mut self, client: usize) {
        self.ended.push(u16::try_from(client).expect("numbers are validated"));
    }

    fn crashed(&mut self, node: NodeId) {
        for slot in std::mem::take(&mut self.armed[node.index()]) {
            self.timers[slot as usize] = None;
        }
    }

    fn marked(&mut self, _: NodeId, mark: Mark) {
        self.marks.push(mark);
    }

    released_timers!();

    fn read_timers(&self, node: NodeId, out: &mut StepContext) {
        let own = self.armed[node.index()].iter();
        let own = own.filter_map(|slot| self.timers[*slot as usize]);
        out.timers.clear();
        out.timers.extend(own.map(|running| (running.timer, self.reading(running))));
    }
}
