//! A fair round: every message in flight arrives, and every armed timer fires when it is due.

use seedbed_support::sorting::CompactSort;

use crate::protocol::NodeId;
use crate::world::base::Interval;
use crate::world::step::{Transition, TransitionKind};
use crate::world::system::Status;

use super::interpreter::{Interpreter, Point};
use super::scheduler::{ChoosingInput, Obligation};
use super::timelock::Time;
use super::{EXTRA_MESSAGES_USUAL, NodeTimer, NotQuiescent, Settling};

/// The longest chain of replies to replies that is delivered before timers fire. After as many
/// iterations of a round without a tick, only urgent events happen, so that time can pass.
const REPLY_CHAIN_MAX: usize = 64;

/// The longest chain of replies to replies that is delivered if its messages have all arrived
/// before, and changed nothing.
const ECHO_CHAIN_MAX: usize = 4;

/// If a round needs more iterations than this without a tick, quiescence is undecided.
const STEPS_PER_TICK_MAX: usize = 20_000;

/// The most choices of a timer that are taken round-robin. Each of them takes at least one round.
const ROUND_ROBIN_FIRINGS_MAX: usize = 64;

/// Buffers that keep their memory from one step to the next.
#[derive(Default)]
pub(super) struct Scratch {
    /// The actions from which one is chosen.
    enabled: Vec<Transition>,
    /// One delivery for each message, with the number of deliveries from which it was chosen.
    deliveries: Vec<(Transition, usize)>,
    no_op_deliveries: Vec<Transition>,
    due: Vec<NodeTimer>,
}

/// Why a round has ended.
#[derive(PartialEq, Eq)]
pub(super) enum RoundEnd {
    Complete,
    RestIsKnown,
}

impl<I: Interpreter> Settling<I> {
    /// Runs the fair round with this number.
    pub(super) fn fair_round(&mut self, round: usize) -> Result<RoundEnd, NotQuiescent> {
        // A node may have ended its own process in the last round.
        for node in NodeId::all(self.world.system.instance.nodes()) {
            if self.world.system.node(node).status == Status::Down {
                self.restart(node);
            }
        }
        self.begin_round();
        self.deliver_all(false);
        loop {
            let (world, scheduler, is_idle) = (&self.world, &self.scheduler, self.is_idle);
            if self.interpreter.knows_rest(Point { world, scheduler, round, is_idle }) {
                return Ok(RoundEnd::RestIsKnown);
            }
            if self.scheduler.obligations.is_empty() && self.scheduler.ticks_to_pass == 0 {
                break;
            }
            self.fire_all();
            self.deliver_all(self.scheduler.urgent_only);
            let ticks = self.pass_time();
            if ticks > 0 {
                self.deliver_all(self.scheduler.urgent_only);
            }
            self.count_ticks(ticks);
            if self.scheduler.steps_in_tick == REPLY_CHAIN_MAX {
                self.restrict_to_urgent()?;
            }
            if self.scheduler.steps_in_tick > STEPS_PER_TICK_MAX || self.is_past_limits() {
                return Err(self.why_undecided());
            }
        }
        if self.is_past_limits() { Err(self.why_undecided()) } else { Ok(RoundEnd::Complete) }
    }

    fn begin_round(&mut self) {
        self.has_untried_choice = false;
        self.postponed.clear();
        self.armed.clear();
        self.scheduler.obligations.clear();
        for (timer, wait) in self.world.waiting.armed() {
            self.armed.push(timer);
            self.scheduler.obligations.push(Obligation::new(timer, 0, wait.life()));
        }
        // The round lasts until each message can arrive, the clocks stop, and the partition may
        // heal.
        let flights = self.world.arriving().map(|flight| flight.wait.lo);
        let mut ticks_to_pass = flights.max().unwrap_or(0).max(self.clock_ticks());
        if self.world.ends_partition() {
            ticks_to_pass = ticks_to_pass.max(self.world.waiting.links.life());
        }
        self.scheduler.ticks_to_pass = ticks_to_pass;
        self.scheduler.steps_in_tick = 0;
    }

    /// Counts `ticks` against the round and its obligations. Drops those whose timer was disarmed,
    /// or was rearmed beyond the deadline, and notes these timers as postponed.
    fn count_ticks(&mut self, ticks: u32) {
        let scheduler = &mut self.scheduler;
        scheduler.ticks_to_pass = scheduler.ticks_to_pass.saturating_sub(ticks);
        scheduler.steps_in_tick = if ticks > 0 { 0 } else { scheduler.steps_in_tick + 1 };
        scheduler.obligations.retain_mut(|obligation| {
            obligation.ticks = obligation.ticks.saturating_sub(ticks);
            let wait = self.world.waiting.wait(&obligation.timer);
            let remains = wait.is_some_and(|wait| wait.ready() || obligation.ticks > 0);
            if !remains {
                self.postponed.push(obligation.timer);
            }
            remains
        });
    }

    fn is_past_limits(&self) -> bool {
        self.extra_messages() > self.extra_messages_max
            || self.scans_left == 0
            || self.steps_left == 0
    }

    /// By how many the messages in flight have grown since the beginning.
    fn extra_messages(&self) -> usize {
        self.world.waiting.flights.len().saturating_sub(self.first_in_flight)
    }

    /// Why a world is not quiescent when a limit is reached.
    pub(super) fn why_undecided(&self) -> NotQuiescent {
        let has_grown = self.extra_messages() > EXTRA_MESSAGES_USUAL;
        if has_grown { NotQuiescent::Flooded } else { NotQuiescent::Undecided }
    }

    /// Lets only urgent events happen from now on. Fails if time can't pass even then.
    fn restrict_to_urgent(&mut self) -> Result<(), NotQuiescent> {
        self.scheduler.urgent_only = self.world.system.instance.timed();
        match self.world.time() {
            Time::Passes => Ok(()),
            Time::StandsStill => Err(NotQuiescent::ForEver),
            Time::Undecided => Err(NotQuiescent::Undecided),
        }
    }

    /// Delivers the messages that can arrive now, or only the urgent ones, and then the replies to
    /// them.
    fn deliver_all(&mut self, urgent_only: bool) {
        let mut deliveries = std::mem::take(&mut self.scratch.deliveries);
        let in_flight = self.world.waiting.flights.len();
        // On a FIFO link, each iteration delivers one message.
        for iteration in 0..REPLY_CHAIN_MAX.max(in_flight) {
            self.choose_deliveries(urgent_only, &mut deliveries);
            if deliveries.is_empty() || self.is_past_limits() {
                break;
            }
            // Echoes that change nothing and don't die out show nothing more, and may multiply.
            if iteration >= ECHO_CHAIN_MAX
                && self.is_idle
                && self.world.waiting.flights.len() >= in_flight
                && self.world.has_only_no_op_messages(&self.no_ops)
            {
                break;
            }
            // The first iteration is free, or messages that only wait for a long delay would count.
            if iteration > 0 {
                self.scans_left = self.scans_left.saturating_sub(self.world.waiting.flights.len());
            }
            self.steps_left = self.steps_left.saturating_sub(deliveries.len());
            for (delivery, choices) in deliveries.drain(..) {
                if self.is_outdated(&delivery) {
                    continue;
                }
                if self.is_idle
                    && let TransitionKind::Deliver(from, to, msg) = delivery.kind
                {
                    self.has_untried_choice |=
                        !self.no_ops.record_delivery((from, to, msg), choices);
                }
                self.act(delivery);
            }
        }
        self.scratch.deliveries = deliveries;
    }

    /// Whether an earlier delivery has ended the connection of a chosen one, or the process that
    /// would have made its choices.
    fn is_outdated(&self, delivery: &Transition) -> bool {
        let TransitionKind::Deliver(from, to, msg) = delivery.kind else { return false };
        let world = &self.world;
        let is_deliverable = || world.deliverable().any(|flight| flight.what() == (from, to, msg));
        !delivery.choices.is_empty() && world.system.node(to).status == Status::Down
            || world.system.has_layers && !is_deliverable()
    }

    /// Chooses one delivery for each message that can arrive now. The no-op deliveries come last.
    fn choose_deliveries(&mut self, urgent_only: bool, deliveries: &mut Vec<(Transition, usize)>) {
        let Scratch { enabled, no_op_deliveries, .. } = &mut self.scratch;
        deliveries.clear();
        for (n, flight) in self.world.waiting.flights.iter().enumerate() {
            if urgent_only && !flight.wait.urgent() {
                continue;
            }
            enabled.clear();
            no_op_deliveries.extend(self.interpreter.deliveries(&self.world, n, enabled));
            let choices = enabled.len();
            let mut choice = 0;
            // If the receiver makes a choice, its values are taken round-robin, which is fair.
            if choices > 1 {
                let input = ChoosingInput::Message(flight.what());
                let next = self.scheduler.next_choice.entry(input).or_default();
                choice = *next % choices;
                *next = (choice + 1) % choices;
            }
            if choices > 0 {
                deliveries.push((enabled.swap_remove(choice), choices));
            }
        }
        deliveries.extend(no_op_deliveries.drain(..).map(|delivery| (delivery, 1)));
    }

    /// Fires every timer that is due.
    fn fire_all(&mut self) {
        let (scheduler, timed) = (&self.scheduler, self.world.system.instance.timed());
        let mut due = std::mem::take(&mut self.scratch.due);
        for armed in &self.world.waiting.timers {
            let timer = (armed.node, armed.timer);
            let is_due =
                if scheduler.urgent_only { armed.wait.urgent() } else { armed.wait.ready() };
            // A timer without an obligation fires only if time could not pass without it.
            if is_due && (timed || scheduler.obligation_of(timer).is_some()) {
                due.push(timer);
            }
        }
        for preempted in scheduler.obligations.iter().filter(|it| it.was_preempted) {
            due.compact_sort_by_key(|timer| *timer != preempted.timer);
        }
        self.steps_left = self.steps_left.saturating_sub(due.len());
        for timer in due.drain(..) {
            self.fire(timer);
        }
        self.scratch.due = due;
    }

    /// Fires a timer with the next of its choices.
    fn fire(&mut self, timer: NodeTimer) {
        let firings = &mut self.scratch.enabled;
        firings.clear();
        self.interpreter.firings(&self.world, timer.0, firings);
        firings.retain(|action| action.kind == TransitionKind::Fire(timer.0, timer.1));
        let owed = self.scheduler.obligation_of(timer);
        // The number of choices depends on the state, and an earlier step may have disarmed the
        // timer.
        let Some(last) = firings.len().checked_sub(1) else {
            if let Some(owed) = owed {
                self.scheduler.obligations[owed].was_preempted = true;
            }
            return;
        };
        let resumed = self.scheduler.next_choice.remove(&ChoosingInput::Timer(timer));
        let in_round = owed.map_or(0, |n| self.scheduler.obligations[n].tried);
        let tried = resumed.unwrap_or(in_round).min(last);
        let firing = firings.swap_remove(tried);
        self.act(firing);
        if (1..ROUND_ROBIN_FIRINGS_MAX).contains(&last) {
            if resumed.is_some() || self.world.waiting.wait(&timer).is_none() {
                self.advance_round_robin(timer, tried, last);
            }
            if let Some(untried) = self.no_ops.untried_firings.get_mut(&timer) {
                untried.remove(&tried);
            }
        }
        let Some(owed) = owed else { return };
        // If the step rearmed the timer, it has to fire again with its next choice.
        if tried < last
            && let Some(wait) = self.world.waiting.wait(&timer)
        {
            self.scheduler.obligations[owed] = Obligation::new(timer, tried + 1, wait.life());
        } else {
            self.scheduler.obligations.remove(owed);
        }
    }

    /// Lets a timer go on with its next choice whenever it fires again, even in a later round.
    fn advance_round_robin(&mut self, timer: NodeTimer, tried: usize, last: usize) {
        if tried < last {
            self.scheduler.next_choice.insert(ChoosingInput::Timer(timer), tried + 1);
        }
        if self.is_idle {
            self.no_ops.untried_firings.entry(timer).or_insert_with(|| (0..=last).collect());
        }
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
            self.act(TransitionKind::Tick(ticks).into());
        }
        ticks
    }
}
