//! The states and steps of a case, written down a second time.

use super::case::{Budgets, Case, DOWN, Observation, Rule, Trigger};

/// The longest delay of a message in a timed world. The shortest is 1.
const DELAY_MAX: u8 = 2;

/// What weak fairness can require.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Event {
    Step(usize, Trigger),
    Resume(usize),
    Heal,
    Tick,
}

pub struct Label {
    /// `None` for a fault.
    pub event: Option<Event>,
    /// The firings of the timers that the step replaces.
    pub replaced: Vec<Event>,
    /// The chosen rule, if fairness can require that.
    pub outcome: Option<usize>,
    /// If chance picks the rule, the place of the step's message, or 0 for a timer. The steps of a
    /// state with the same event and place are the outcomes of one draw.
    pub draw: Option<usize>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Flight {
    message: u8,
    age: u8,
}

#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub struct State {
    phases: [u8; 2],
    disks: [u8; 2],
    is_paused: [bool; 2],
    timers: [[Option<u8>; 2]; 2],
    inboxes: [Vec<Flight>; 2],
    is_cut: bool,
    calls: u32,
    left: Budgets,
}

type Steps = Vec<(Label, State)>;

impl State {
    pub fn first(case: &Case) -> State {
        let mut state = State { calls: case.calls, left: case.budgets, ..State::default() };
        for node in 0..2 {
            state.apply(case, node, case.rules[&(node, 0, Trigger::Boot)][0]);
        }
        state
    }

    pub fn observed(&self, case: &Case) -> Observation {
        (self.phases, self.disks[0], self.left != case.budgets)
    }

    pub fn in_flight(&self) -> usize {
        self.inboxes.iter().map(Vec::len).sum()
    }

    fn apply(&mut self, case: &Case, node: usize, rule: Rule) {
        self.phases[node] = rule.next;
        if rule.saves {
            self.disks[node] = rule.next;
        }
        let sent = rule.sends.filter(|_| !(self.is_cut && case.drops));
        self.inboxes[1 - node].extend(sent.map(|message| Flight { message, age: 0 }));
        for (timer, length) in self.timers[node].iter_mut().zip(rule.timers) {
            if let Some(length) = length {
                *timer = (length > 0).then_some(if case.is_timed { length } else { 0 });
            }
        }
    }

    fn changed(&self, event: Option<Event>, change: impl FnOnce(&mut State)) -> (Label, State) {
        let mut next = self.clone();
        change(&mut next);
        (Label { event, replaced: Vec::new(), outcome: None, draw: None }, next)
    }

    /// A step for each rule of a node, after the trigger was consumed.
    fn reactions(
        &self,
        case: &Case,
        node: usize,
        (trigger, place): (Trigger, usize),
        consume: &dyn Fn(&mut State),
    ) -> Steps {
        let event = Some(Event::Step(node, trigger));
        let phase = if trigger == Trigger::Boot { self.disks[node] } else { self.phases[node] };
        let Some(rules) = case.rules.get(&(node, phase, trigger)) else {
            return vec![self.changed(event, consume)];
        };
        let is_random = match trigger {
            Trigger::Message(_) => case.has_random_messages,
            Trigger::Timer(_) => case.has_random_timers,
            Trigger::Call | Trigger::Boot => false,
        };
        let draw = is_random.then_some(place);
        let may_stay = matches!(trigger, Trigger::Message(_)) && !case.is_fifo && !case.is_timed;
        Vec::from_iter(rules.iter().enumerate().map(|(index, rule)| {
            let (_, mut next) = self.changed(event, consume);
            next.apply(case, node, *rule);
            let timers = (0..2).filter(|timer| rule.timers[usize::from(*timer)].is_some());
            let replaced = timers.map(|timer| Event::Step(node, Trigger::Timer(timer))).collect();
            let is_required =
                case.has_fair_choices && rules.len() > 1 && (!may_stay || rule.has_effect(phase));
            (
                Label {
                    event,
                    replaced,
                    outcome: (is_required && !is_random).then_some(index),
                    draw,
                },
                next,
            )
        }))
    }

    pub fn successors(&self, case: &Case) -> Steps {
        let (mut steps, mut is_urgent) = (self.faults(case), false);
        for node in 0..2 {
            if self.is_paused[node] {
                steps
                    .push(self.changed(Some(Event::Resume(node)), |it| it.is_paused[node] = false));
                continue;
            }
            for (place, flight) in self.inboxes[node].iter().enumerate().filter(|_| !self.is_cut) {
                is_urgent |= flight.age == DELAY_MAX;
                if (!case.is_timed || flight.age > 0) && (!case.is_fifo || place == 0) {
                    let take = |it: &mut State| _ = it.inboxes[node].remove(place);
                    steps.extend(self.reactions(
                        case,
                        node,
                        (Trigger::Message(flight.message), place),
                        &take,
                    ));
                }
            }
            for timer in (0..2).filter(|timer| self.timers[node][*timer] == Some(0)) {
                is_urgent = true;
                let disarm = |it: &mut State| it.timers[node][timer] = None;
                steps.extend(self.reactions(case, node, (Trigger::Timer(timer as u8), 0), &disarm));
            }
            if self.phases[node] == DOWN {
                steps.extend(self.reactions(case, node, (Trigger::Boot, 0), &|_| ()));
            } else if node == 0 && self.calls > 0 {
                steps.extend(self.reactions(case, node, (Trigger::Call, 0), &|it| it.calls -= 1));
            }
        }
        steps.extend(self.is_cut.then(|| self.changed(Some(Event::Heal), |it| it.is_cut = false)));
        let tick =
            (case.is_timed && !is_urgent).then(|| self.changed(Some(Event::Tick), State::tick));
        steps.extend(tick.filter(|(_, next)| next != self));
        for (_, next) in steps.iter_mut().filter(|_| !case.is_fifo) {
            next.inboxes.iter_mut().for_each(|inbox| inbox.sort());
        }
        steps
    }

    fn tick(&mut self) {
        self.timers.iter_mut().flatten().flatten().for_each(|left| *left = left.saturating_sub(1));
        self.inboxes.iter_mut().flatten().for_each(|it| it.age = DELAY_MAX.min(it.age + 1));
    }

    fn faults(&self, case: &Case) -> Steps {
        let (mut steps, left) = (Vec::new(), self.left);
        let mut add = |is_enabled: bool, change: &dyn Fn(&mut State)| {
            steps.extend(is_enabled.then(|| self.changed(None, change)));
        };
        for node in 0..2 {
            for (place, flight) in self.inboxes[node].iter().enumerate() {
                add(left.losses > 0, &|it| {
                    it.left.losses -= 1;
                    it.inboxes[node].remove(place);
                });
                add(left.duplicates > 0, &|it| {
                    it.left.duplicates -= 1;
                    it.inboxes[node].insert(place, *flight);
                });
            }
            add(left.crashes > 0 && self.phases[node] != DOWN, &|it| {
                it.left.crashes -= 1;
                (it.phases[node], it.is_paused[node], it.timers[node]) = (DOWN, false, [None; 2]);
            });
            add(left.pauses > 0 && self.phases[node] != DOWN && !self.is_paused[node], &|it| {
                it.left.pauses -= 1;
                it.is_paused[node] = true;
            });
        }
        add(left.partitions > 0 && !self.is_cut, &|it| {
            it.left.partitions -= 1;
            it.is_cut = true;
            it.inboxes.iter_mut().for_each(|inbox| inbox.retain(|_| !case.drops));
        });
        steps
    }
}
