//! Derives the timing constraints of a trace, by replaying it with an [`EffectSink`] that records
//! when each message, timer and pause begins and ends.

use std::collections::BTreeMap;
use std::sync::Arc;

use seedbed_engine::released_timers;
use seedbed_support::sorting::CompactSort;

use crate::protocol::{CallId, Delay, Mark, NodeId, Reading};
use crate::world::{
    Clocks, EffectSink, InFlight, Instance, Msg, PacketKind, Refused, Status, StepContext, StepEnv,
    System, Tearing, Timer, Transition, TransitionKind, Words, World,
};

use super::solver::{Bound, Choice};

/// A message, timer or pause that has not ended yet.
#[derive(Clone, Debug)]
struct Wait<T> {
    what: T,
    born: usize,
    /// The time from which the wait counts: that of the step in which it was born, or that at which
    /// a message sets out.
    begins: usize,
    /// The step since which the message, timer or pause is enabled, if it is.
    able: Option<usize>,
    least: i64,
    most: Option<i64>,
}

impl<T> Wait<T> {
    /// Requires that this wait is not overdue at `step`.
    fn due(&self, step: usize, what: &str) -> Option<Choice> {
        let (most, able) = (self.most?, self.able?);
        let why = format!("{what} waits at most {most} from {} on, to step {step}", self.begin());
        let mut choice = vec![vec![Bound { later: step, earlier: self.begins, most, why }]];
        if able > self.born {
            let why = format!("{what} happens as soon as it can, at step {able}");
            choice.push(vec![Bound { later: step, earlier: able, most: 0, why }]);
        }
        Some(choice)
    }

    /// Requires that this wait does not end too early if it ends at `step`.
    fn ripe(&self, step: usize, what: &str) -> Bound {
        let why = format!("{what} takes at least {} from {} on", self.least, self.begin());
        Bound { later: self.begins, earlier: step, most: -self.least, why }
    }

    fn begin(&self) -> String {
        let turn = if self.begins == self.born { "" } else { "its departure after " };
        format!("{turn}step {}", self.born)
    }
}

/// A possible arrival, without effect, of a message that the trace does not deliver.
pub(super) struct Arrival {
    /// The index of the arrival's choice, and of the alternative in that choice.
    pub(super) choice: (usize, usize),
    /// The index of the arrival's time.
    pub(super) time: usize,
    /// The last step after which the message may arrive.
    pub(super) last: usize,
    pub(super) action: Transition,
}

/// The bounds so far, and what is still pending.
pub(super) struct TimingConstraints {
    bounds: Arc<Instance>,
    pub(super) step: usize,
    messages: Vec<Wait<(NodeId, NodeId, Msg)>>,
    timers: Vec<Wait<(NodeId, Timer)>>,
    pauses: Vec<Wait<NodeId>>,
    called: Vec<Option<usize>>,
    /// The step in which the partition began.
    partitioned: usize,
    /// The times at which messages set out on each link, if its bandwidth is bounded.
    set_out: BTreeMap<(NodeId, NodeId), Vec<usize>>,
    /// How many times there are: one for each step, and then others.
    times: usize,
    pub(super) choices: Vec<Choice>,
    /// What took time, with its first and last step.
    pub(super) took: Vec<(String, usize, usize)>,
}

impl TimingConstraints {
    fn message(&self, (from, to, msg): (NodeId, NodeId, Msg)) -> String {
        format!("{} from {from} to {to}", self.bounds.machine.words(msg))
    }

    fn timer(&self, (node, timer): (NodeId, Timer)) -> String {
        format!("{node}'s timer {}", self.bounds.machine.words(timer))
    }

    /// Ends a wait in this step. `happens` is false if it was lost or cancelled.
    fn ends<T>(&mut self, wait: &Wait<T>, what: &str, happens: bool) {
        self.choices.extend(wait.due(self.step, what));
        if happens {
            self.choices.push(vec![vec![wait.ripe(self.step, what)]]);
            self.took.push((what.to_owned(), wait.born, self.step));
        }
    }

    /// Removes the first or the last such message.
    fn take(
        &mut self,
        message: (NodeId, NodeId, Msg),
        first: bool,
    ) -> Result<Wait<(NodeId, NodeId, Msg)>, Refused> {
        let is_it = |wait: &Wait<(NodeId, NodeId, Msg)>| wait.what == message;
        let found = match first {
            true => self.messages.iter().position(is_it),
            false => self.messages.iter().rposition(is_it),
        };
        let found = found.ok_or_else(|| Refused(format!("no {}", self.message(message))))?;
        Ok(self.messages.remove(found))
    }

    fn take_timer(&mut self, timer: (NodeId, Timer)) -> Option<Wait<(NodeId, Timer)>> {
        let found = self.timers.iter().position(|wait| wait.what == timer)?;
        Some(self.timers.remove(found))
    }

    /// Updates what is enabled after a step.
    fn update_enabled(&mut self, system: &System) {
        let is_up = |node: NodeId| system.node(node).status == Status::Up;
        let holds = system.instance.settings().in_flight == InFlight::Held;
        let is_held = |from, to| holds && system.blocked(from, to);
        let step = self.step;
        let mut choices = Vec::new();
        let mut messages = std::mem::take(&mut self.messages);
        for wait in &mut messages {
            let (from, to, _) = wait.what;
            let can = is_up(to) && !is_held(from, to);
            if !can && wait.able.is_some() {
                choices.extend(wait.due(step, &self.message(wait.what)));
            }
            wait.able = can.then(|| wait.able.unwrap_or(step));
        }
        let mut timers = std::mem::take(&mut self.timers);
        for wait in &mut timers {
            let can = is_up(wait.what.0);
            if !can && wait.able.is_some() {
                choices.extend(wait.due(step, &self.timer(wait.what)));
            }
            wait.able = can.then(|| wait.able.unwrap_or(step));
        }
        (self.messages, self.timers) = (messages, timers);
        self.choices.append(&mut choices);
    }

    /// Replays one step of a trace.
    pub(super) fn act(&mut self, system: &mut System, action: &Transition) -> Result<(), Refused> {
        let instance = Arc::clone(&system.instance);
        let out = &mut StepContext::replaying(action);
        let tearing = action.torn.map_or(Tearing::Not, Tearing::At);
        let env = &mut StepEnv { machine: instance.machine(), out, pending: self };
        system.perform(action.kind, tearing, env)?;
        if instance.has_connections() {
            self.discard_undeliverable(system);
        }
        self.update_enabled(system);
        Ok(())
    }

    /// The link of a packet, and the number of its lane.
    fn lane(&self, (from, to, msg): (NodeId, NodeId, Msg)) -> (NodeId, NodeId, u64) {
        (from, to, self.bounds.lane(msg).number)
    }

    /// Ends the packets that no socket will ever take.
    fn discard_undeliverable(&mut self, system: &System) {
        let packets = self.messages.iter().map(|wait| wait.what);
        let is_expected = |(_, to, msg): &(NodeId, NodeId, Msg)| {
            self.bounds.lane(*msg).kind == PacketKind::Syn
                || system.instance.machine.has_socket(system.state(*to), *msg)
        };
        let open = Vec::from_iter(packets.filter(is_expected).map(|packet| self.lane(packet)));
        self.discard_lanes(|lane| !open.contains(&lane));
    }

    fn discard_lanes(&mut self, is_gone: impl Fn((NodeId, NodeId, u64)) -> bool) {
        for wait in std::mem::take(&mut self.messages) {
            if is_gone(self.lane(wait.what)) {
                self.ends(&wait, &self.message(wait.what), false);
            } else {
                self.messages.push(wait);
            }
        }
    }
}

impl TimingConstraints {
    pub(super) fn new(bounds: &Arc<Instance>, steps: usize) -> Self {
        TimingConstraints {
            bounds: Arc::clone(bounds),
            step: 0,
            messages: Vec::new(),
            timers: Vec::new(),
            pauses: Vec::new(),
            called: vec![None; bounds.settings().clients as usize],
            partitioned: 0,
            set_out: BTreeMap::new(),
            times: steps,
            choices: Vec::new(),
            took: Vec::new(),
        }
    }

    /// The time at which a message sets out that is sent in this step: at once, or one unit after
    /// the message whose turn it takes.
    fn sets_out(&mut self, link: (NodeId, NodeId)) -> usize {
        let Some(bandwidth) = self.bounds.bandwidth().filter(|_| link.0 != link.1) else {
            return self.step;
        };
        let (step, time, unit) = (self.step, self.times, i64::from(self.bounds.ticks(1)));
        let others = self.set_out.entry(link).or_default();
        let Some(place) = others.len().checked_sub(bandwidth as usize) else {
            others.push(step);
            return step;
        };
        let other = others[place];
        others.push(time);
        self.times += 1;
        let (from, to) = link;
        let why = format!("a message from {from} to {to} waits for bandwidth after step {step}");
        let bound = |later, earlier, most| Bound { later, earlier, most, why: why.clone() };
        self.choices.push(vec![vec![bound(step, time, 0), bound(other, time, -unit)]]);
        self.choices.push(vec![vec![bound(time, step, 0)], vec![bound(time, other, unit)]]);
        time
    }

    /// Requires that nothing is overdue at the end. Returns the number of times, and the possible
    /// arrivals of messages that the trace does not deliver.
    pub(super) fn finish(&mut self, worlds: &[World]) -> (usize, Vec<Arrival>) {
        let (mut times, mut arrivals) = (self.times, Vec::new());
        for wait in std::mem::take(&mut self.timers) {
            self.ends(&wait, &self.timer(wait.what), false);
        }
        for wait in std::mem::take(&mut self.pauses) {
            self.ends(&wait, &format!("{}'s pause", wait.what), false);
        }
        for wait in std::mem::take(&mut self.messages) {
            let what = self.message(wait.what);
            let (Some(mut choice), Some(most)) = (wait.due(self.step, &what), wait.most) else {
                continue;
            };
            let (from, to, msg) = wait.what;
            let action = Transition::from(TransitionKind::Deliver(from, to, msg));
            let runs = if wait.able == Some(wait.born) {
                without_effect(worlds, &wait, &action)
            } else {
                vec![]
            };
            for (first, last) in runs {
                let why = || format!("{what} arrives without effect");
                let bound = |later, earlier, most| Bound { later, earlier, most, why: why() };
                let mut bounds = vec![bound(first, times, 0), wait.ripe(times, &what)];
                bounds.push(bound(times, wait.begins, most));
                if last < self.step {
                    bounds.push(bound(times, last + 1, 0));
                }
                choice.push(bounds);
                let choice = (self.choices.len(), choice.len() - 1);
                arrivals.push(Arrival { choice, time: times, last, action: action.clone() });
                times += 1;
            }
            self.choices.push(choice);
        }
        (times, arrivals)
    }
}

/// The ranges of steps after which a message in flight would have no effect.
fn without_effect(
    worlds: &[World],
    wait: &Wait<(NodeId, NodeId, Msg)>,
    action: &Transition,
) -> Vec<(usize, usize)> {
    let mut runs: Vec<(usize, usize)> = Vec::new();
    for (step, world) in worlds.iter().enumerate().skip(wait.born) {
        if world.is_enabled_with_effect(action) {
            continue;
        }
        match runs.last_mut() {
            Some((_, last)) if *last + 1 == step => *last = step,
            _ => runs.push((step, step)),
        }
    }
    runs
}

impl EffectSink for TimingConstraints {
    fn passed(&mut self, _: u32) {
        unreachable!("ticks in the trace are left out");
    }

    fn delivered(&mut self, from: NodeId, to: NodeId, msg: Msg) -> Result<(), Refused> {
        let wait = self.take((from, to, msg), true)?;
        self.ends(&wait, &self.message((from, to, msg)), true);
        if self.bounds.lane(msg).kind == PacketKind::Reset {
            let own = self.lane((from, to, msg));
            self.discard_lanes(|lane| lane == own);
        }
        Ok(())
    }

    fn lost(&mut self, from: NodeId, to: NodeId, msg: Msg) -> Result<(), Refused> {
        let wait = self.take((from, to, msg), false)?;
        self.ends(&wait, &self.message((from, to, msg)), false);
        Ok(())
    }

    fn duplicated(&mut self, from: NodeId, to: NodeId, msg: Msg) -> Result<(), Refused> {
        let wait = self.take((from, to, msg), false)?;
        self.messages.extend([wait.clone(), wait]);
        self.messages.compact_sort_by_key(|wait| wait.born);
        Ok(())
    }

    fn fired(&mut self, node: NodeId, timer: Timer) -> Result<(), Refused> {
        let what = self.timer((node, timer));
        let wait = self.take_timer((node, timer));
        let wait = wait.ok_or_else(|| Refused(format!("no {what}")))?;
        self.ends(&wait, &what, true);
        Ok(())
    }

    /// A client gives up a call only after `patience`.
    fn given_up(&mut self, client: usize, call: CallId) {
        let least = i64::from(self.bounds.ticks(self.bounds.settings().patience));
        if let Some(born) = self.called[client] {
            let why = format!("{call} is cancelled after at least {least}");
            let bound = Bound { later: born, earlier: self.step, most: -least, why };
            self.choices.push(vec![vec![bound]]);
        }
    }

    fn partitioned(&mut self) {
        self.partitioned = self.step;
    }

    fn healed(&mut self) -> Result<(), Refused> {
        let least = i64::from(self.bounds.shortest_partition());
        let (later, earlier) = (self.partitioned, self.step);
        let why = format!("the partition lasts at least {least} from step {later} on");
        self.choices.push(vec![vec![Bound { later, earlier, most: -least, why }]]);
        Ok(())
    }

    fn cut_off(&mut self, blocked: &dyn Fn(NodeId, NodeId) -> bool) {
        self.messages.retain(|wait| !blocked(wait.what.0, wait.what.1));
    }

    fn paused(&mut self, node: NodeId) {
        let most = i64::from(self.bounds.ticks(self.bounds.settings().pause));
        let most = (most > 0).then_some(most);
        let (born, able) = (self.step, Some(self.step));
        self.pauses.push(Wait { what: node, born, begins: born, able, least: 0, most });
    }

    fn resumed(&mut self, node: NodeId) {
        if let Some(n) = self.pauses.iter().position(|wait| wait.what == node) {
            let wait = self.pauses.remove(n);
            self.ends(&wait, &format!("{node}'s pause"), false);
        }
    }

    fn sent(&mut self, from: NodeId, to: NodeId, msg: Msg) {
        let ticks = |units| i64::from(self.bounds.ticks(units));
        let (least, most) = match self.bounds.settings().delay {
            _ if from == to => (0, Some(0)),
            Some((least, most)) => (ticks(least), Some(ticks(most))),
            None => (0, None),
        };
        let (born, begins, able) = (self.step, self.sets_out((from, to)), None);
        self.messages.push(Wait { what: (from, to, msg), born, begins, able, least, most });
    }

    fn armed(&mut self, node: NodeId, timer: Timer, delay: Delay) {
        self.disarmed(node, timer);
        let settings = self.bounds.settings();
        let drift = match settings.clocks {
            Clocks::Bounded => i64::from(self.bounds.ticks(settings.drift)),
            _ => 0,
        };
        let ticks = |units| i64::from(self.bounds.ticks(units));
        let least = (ticks(delay.lo) - drift).max(0);
        let most = (!self.bounds.machine.is_rare(timer)).then(|| ticks(delay.hi) + drift);
        let (born, able) = (self.step, None);
        self.timers.push(Wait { what: (node, timer), born, begins: born, able, least, most });
    }

    fn disarmed(&mut self, node: NodeId, timer: Timer) {
        if let Some(wait) = self.take_timer((node, timer)) {
            self.ends(&wait, &self.timer((node, timer)), false);
        }
    }

    fn called(&mut self, client: usize) {
        self.called[client] = Some(self.step);
    }

    fn ended(&mut self, client: usize) {
        self.called[client] = None;
    }

    fn crashed(&mut self, node: NodeId) {
        let (gone, kept) =
            std::mem::take(&mut self.timers).into_iter().partition(|wait| wait.what.0 == node);
        self.timers = kept;
        let gone: Vec<_> = gone;
        gone.iter().for_each(|wait| self.ends(wait, &self.timer(wait.what), false));
        self.resumed(node);
    }

    fn marked(&mut self, _: NodeId, _: Mark) {}

    released_timers!();

    /// The times are not known yet, so only the names of the timers mean something.
    fn read_timers(&self, node: NodeId, out: &mut StepContext) {
        if self.bounds.has_connections() {
            let own = self.timers.iter().filter(|wait| wait.what.0 == node);
            out.timers.clear();
            out.timers.extend(own.map(|wait| (wait.what.1, Reading { lo: 0, hi: 0, shown: None })));
        }
    }
}
