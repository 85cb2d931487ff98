//! Finds new times for the steps of a saved trace, after a timeout or a lease has changed.
//!
//! It is not enough to wait for a timer when its turn has come. A message that must arrive just
//! after the timer would be overdue by then, so the call that sends it must be later, too.
//!
//! So this is a beam search over the saved steps, in their order. Before each step, time may pass,
//! and the events happen that become due meanwhile. A step may also be left out. Each deviation
//! from the trace has a cost, and the cheapest runs go on to the next step.
//!
//! The beam finds no long wait at which no saved timer hints, such as one for a deadline on a
//! clock. So a second search postpones all steps from one on, by ever longer delays.

use std::collections::HashSet;
use std::ops::ControlFlow::{self, Break, Continue};
use std::sync::Arc;

use seedbed_support::sorting::CompactSort;

use crate::world::{
    CALLS_RETURN, ClockUse, Draws, Evaluator, Instance, Kind, NO_DEADLOCK, Transition,
    TransitionKind, World,
};

use super::alignment::{self, Aligned, Alignment};
use super::counterpart::Counterparts;
use super::saved::{self, Outline};
use super::substitute::overdue;

/// The number of transitions that the saved steps share. Even without a share, each step is tried
/// at its saved time.
const TRANSITIONS_MAX: usize = 12_000;

/// The number of transitions of the runs with postponed steps.
const POSTPONED_MAX: usize = 4_000;

/// The most runs that go on to the next step.
const BEAM_WIDTH: usize = 32;

/// The most transitions that one run takes while it waits for one step.
const WAIT_MAX: usize = 200;

/// The most ticks for which a run waits beyond a step's saved time. Clocks count in 32 bits.
const DELAY_MAX: u64 = 1 << 24;

/// How often a step is tried at or after the latest of its preferred times.
const LATE_TRIES: usize = 3;

/// The most steps that a fault may overtake.
const LOOKAHEAD: usize = 4;

/// The most saved steps among which a pending event is looked for.
const SCANNED_MAX: usize = 256;

/// The most runs that a search returns.
const RESULTS_MAX: usize = 4;

/// The cost of a step that keeps its distance to a later timer, or happens as soon as it can.
const SHIFTED: u32 = 1;
/// The cost of a step at any other time than its saved one.
const RETIMED: u32 = 2;
/// The cost of the events before a step, if the trace does not have them there.
const INSERTED: u32 = 1;
const OMITTED_DELIVERY: u32 = 2;
const OMITTED_STIMULUS: u32 = 4;

/// A saved step that is no tick.
struct Step<'a> {
    index: usize,
    words: &'a str,
    outline: Option<Outline>,
    /// The ticks from the start of the saved run to this step.
    time: u64,
}

/// A run that has followed the beginning of the trace.
#[derive(Clone)]
struct Run {
    world: World,
    /// The index of its last action in [`Search::tree`].
    last: usize,
    /// The ticks since its start.
    time: u64,
    /// The saved time of the last step that it has taken.
    saved_time: u64,
    cost: u32,
    omitted_stimuli: u32,
}

struct Search<'a> {
    instance: &'a Instance,
    counterparts: &'a Counterparts,
    evaluator: Evaluator,
    /// The property that the saved run has violated.
    property: &'a str,
    /// The actions of all runs, each with the index of the action before it.
    tree: Vec<(Aligned, Option<usize>)>,
    /// The size of `tree` at which the share of the current step is spent.
    limit: usize,
}

/// The last action of a run that violates the property, which ends the search.
struct Violating(usize);

/// One run that follows a trace to a state which violates `property`. If none is found, the runs
/// that omit the fewest stimuli, with the best one first.
pub(super) fn search(
    instance: &Arc<Instance>,
    trace: &[String],
    counterparts: &Counterparts,
    property: &str,
) -> Vec<Alignment> {
    let (mut steps, mut time) = (Vec::new(), 0);
    for (index, words) in trace.iter().enumerate().skip(1) {
        match saved::ticks(words) {
            Some(ticks) => time += u64::from(ticks),
            None => steps.push(Step { index, words, outline: Outline::parse(words), time }),
        }
    }
    let (world, start) = alignment::start(instance, trace);
    let (evaluator, tree) = (Evaluator::new(instance), vec![(start, None)]);
    let mut search = Search { instance, counterparts, evaluator, property, tree, limit: 0 };
    let start = Run { world, last: 0, time: 0, saved_time: 0, cost: 0, omitted_stimuli: 0 };
    let ends = match search.follow(start.clone(), &steps, time) {
        Break(Violating(last)) => vec![last],
        Continue(ends) => match search.postpone(start, &steps) {
            Break(Violating(last)) => vec![last],
            Continue(()) => ends,
        },
    };
    ends.into_iter().map(|last| with_saved_ticks(search.run_to(last), trace)).collect()
}

impl Search<'_> {
    /// Follows all steps, and then lets time pass. Returns the last actions of the best runs.
    fn follow(
        &mut self,
        start: Run,
        steps: &[Step<'_>],
        duration: u64,
    ) -> ControlFlow<Violating, Vec<usize>> {
        let share = TRANSITIONS_MAX / (steps.len() + 1);
        let mut beam = vec![start];
        for (place, step) in steps.iter().enumerate() {
            self.limit = self.tree.len() + share;
            let (mut next, is_stimulus) = (Vec::new(), saved::is_stimulus(step.words));
            for mut run in beam {
                next.extend(self.wait_for(&run, &steps[place..], step.time)?);
                run.cost += if is_stimulus { OMITTED_STIMULUS } else { OMITTED_DELIVERY };
                run.omitted_stimuli += u32::from(is_stimulus);
                next.push(run);
            }
            beam = self.cheapest(next, (share / 4).clamp(1, BEAM_WIDTH));
        }
        self.limit = self.tree.len() + share;
        beam.compact_sort_by_key(|run| (run.omitted_stimuli, run.cost));
        let mut ends = Vec::new();
        for run in beam {
            self.wait_for(&run, &[], duration)?;
            let ticks = (duration - run.saved_time).min(run.world.ticks_possible().into());
            let later = if ticks > 0 { self.take(&run, tick(ticks), None)? } else { None };
            ends.push(later.map_or(run.last, |later| later.last));
        }
        ends.truncate(RESULTS_MAX);
        Continue(ends)
    }

    /// Follows the steps at their saved times, but with one long wait before a call, a timer or a
    /// fault. The shortest waits come first.
    fn postpone(&mut self, mut run: Run, steps: &[Step<'_>]) -> ControlFlow<Violating> {
        if !self.instance.timed() {
            return Continue(());
        }
        self.limit = self.tree.len() + POSTPONED_MAX;
        let mut waiting = Vec::new();
        for (place, step) in steps.iter().enumerate() {
            waiting.extend(saved::is_stimulus(step.words).then(|| (run.clone(), place)));
            run = self.take_on_time(run, &steps[place..])?;
        }
        let mut ticks = u64::from(self.instance.ticks(1));
        while ticks < DELAY_MAX && self.tree.len() < self.limit {
            for (before, place) in std::mem::take(&mut waiting) {
                let mut run = self.wait(before.clone(), ticks, &steps[place..])?;
                if self.state_of(&run) == self.state_of(&before) {
                    continue;
                }
                waiting.push((run.clone(), place));
                for later in place..steps.len() {
                    run = self.take_on_time(run, &steps[later..])?;
                }
            }
            ticks += ticks.div_ceil(3);
        }
        Continue(())
    }

    /// Takes the first of the `remaining` steps at its saved distance from the last one, or leaves
    /// it out.
    fn take_on_time(&mut self, run: Run, remaining: &[Step<'_>]) -> ControlFlow<Violating, Run> {
        let step = &remaining[0];
        let ticks = step.time - run.saved_time;
        let run = Run { saved_time: step.time, ..self.wait(run, ticks, remaining)? };
        let has_budget = self.tree.len() < self.limit;
        match has_budget.then(|| self.counterparts.find(&run.world, step.words)).flatten() {
            Some(action) => Continue(self.take(&run, action, Some(step.index))?.unwrap_or(run)),
            None => Continue(run),
        }
    }

    /// Lets some ticks pass, with the events that become overdue meanwhile.
    fn wait(
        &mut self,
        mut run: Run,
        ticks: u64,
        remaining: &[Step<'_>],
    ) -> ControlFlow<Violating, Run> {
        let end = run.time + ticks;
        while run.time < end
            && self.tree.len() < self.limit
            && let Some(action) = self.while_waiting(&run.world, end - run.time, true, remaining)
            && let Some(next) = self.take(&run, action, None)?
        {
            run = next;
        }
        Continue(run)
    }

    /// The cheapest runs with distinct futures.
    #[expect(clippy::mutable_key_type, reason = "what a step has looked at is no part of a world")]
    fn cheapest(&self, mut runs: Vec<Run>, width: usize) -> Vec<Run> {
        runs.compact_sort_by_key(|run| (run.cost, run.omitted_stimuli));
        let mut seen = HashSet::new();
        runs.into_iter().filter(|run| seen.insert(self.state_of(run))).take(width).collect()
    }

    /// What a run's future depends on. Equal worlds may differ in the time after the horizon.
    fn state_of(&self, run: &Run) -> (World, Option<u64>) {
        let reads_clocks = self.instance.machine.clock_use() != ClockUse::Unread;
        (run.world.clone(), reads_clocks.then_some(run.time))
    }

    /// Lets a run wait, and takes the first of the `remaining` steps at several times. Returns the
    /// runs after that step.
    fn wait_for(
        &mut self,
        from: &Run,
        remaining: &[Step<'_>],
        saved_time: u64,
    ) -> ControlFlow<Violating, Vec<Run>> {
        let on_time = from.time + (saved_time - from.saved_time);
        let mut preferred = self.times_before_timers(from, remaining);
        preferred.push(on_time);
        let (mut run, mut found, mut seen) = (from.clone(), Vec::new(), HashSet::new());
        let mut late_tries = 0;
        for _ in 0..WAIT_MAX {
            let is_spent = self.tree.len() >= self.limit;
            let next_time = preferred.iter().copied().filter(|time| *time > run.time).min();
            if let Some(step) = remaining.first()
                && let Some(action) = self.counterparts.find(&run.world, step.words)
                && let Some(after) = self.take(&run, action, Some(step.index))?
            {
                let deviation = match run.time {
                    time if time == on_time => 0,
                    time if preferred.contains(&time) || found.is_empty() => SHIFTED,
                    _ => RETIMED,
                };
                found.push(Run { saved_time, cost: after.cost + deviation, ..after });
                late_tries += usize::from(next_time.is_none());
            }
            let repeats = run.time >= on_time && !seen.insert(self.state_of(&run));
            let deadline = if is_spent { on_time } else { on_time + DELAY_MAX };
            if repeats || late_tries == LATE_TRIES || run.time >= deadline {
                break;
            }
            // The strides grow, because a lease may last for thousands of units.
            let stride = u64::from(self.instance.ticks(1)).max((run.time - from.time) / 3);
            let stride = if is_spent { u64::MAX } else { stride };
            let ticks = next_time.map_or(stride, |time| stride.min(time - run.time));
            let Some(action) =
                self.while_waiting(&run.world, ticks, next_time.is_some(), remaining)
            else {
                break;
            };
            if !matches!(action.kind, TransitionKind::Tick(_)) {
                if is_spent {
                    break;
                }
                run.cost = from.cost + INSERTED;
            }
            let Some(next) = self.take(&run, action, None)? else { break };
            run = next;
        }
        Continue(found)
    }

    /// For each armed timer that fires in one of the `remaining` steps, the time at which the first
    /// of these steps has its saved distance to that firing.
    fn times_before_timers(&self, run: &Run, remaining: &[Step<'_>]) -> Vec<u64> {
        let times = run.world.waiting.timers.iter().filter_map(|armed| {
            let firing = self.saved_as(TransitionKind::Fire(armed.node, armed.timer), remaining)?;
            let wait = u64::from(armed.wait.lo).checked_sub(firing.time - remaining[0].time)?;
            Some(run.time + wait)
        });
        times.collect()
    }

    /// The first of some saved steps that has the nodes and the name of an event.
    fn saved_as<'s>(&self, event: TransitionKind, steps: &'s [Step<'s>]) -> Option<&'s Step<'s>> {
        let own = Outline::of(&event.into(), self.instance)?;
        let is_alike = |it: &Outline| it.frame == own.frame && it.name == own.name;
        steps.iter().take(SCANNED_MAX).find(|step| step.outline.as_ref().is_some_and(is_alike))
    }

    /// What happens next in a run that waits: up to `ticks` pass, or else an event happens. An
    /// event that a later step needs happens only if it is overdue.
    fn while_waiting(
        &self,
        world: &World,
        ticks: u64,
        is_early: bool,
        remaining: &[Step<'_>],
    ) -> Option<Transition> {
        let reads_clocks = self.instance.machine.clock_use() != ClockUse::Unread;
        let ticks = ticks.min(world.ticks_possible().into());
        if ticks > 0 && (is_early || reads_clocks || world.ticks_left() > 0) {
            return Some(tick(ticks));
        }
        let overdue = overdue(world);
        let is_blocked = self.instance.timed() && ticks == 0;
        let is_unsaved = |event| self.saved_as(event, remaining).is_none();
        let mut actions = world.enabled_where(Draws::Near(&[]), |event| match event {
            _ if is_blocked => overdue.contains(&event),
            TransitionKind::Deliver(..) | TransitionKind::Fire(..) => is_unsaved(event),
            _ => false,
        });
        actions.retain(|action| !action.is_fault());
        let action = actions.into_iter().min_by_key(|action| !is_unsaved(action.kind))?;
        let fault = is_blocked.then(|| self.fault_that_prevents(world, &action, remaining));
        Some(fault.flatten().unwrap_or(action))
    }

    /// A fault that prevents an overdue action, if the trace has it soon, and before that action.
    /// For example, a node pauses before its lease expires, however short that lease is now.
    fn fault_that_prevents(
        &self,
        world: &World,
        overdue: &Transition,
        remaining: &[Step<'_>],
    ) -> Option<Transition> {
        let end = self.saved_as(overdue.kind, remaining).map_or(usize::MAX, |step| step.index);
        let soon = remaining.iter().skip(1).take(LOOKAHEAD).take_while(|step| step.index < end);
        let mut actions = soon.filter_map(|step| self.counterparts.find(world, step.words));
        actions.find(|action| {
            action.is_fault() && world.next_state(action).is_ok_and(|next| !next.can_take(overdue))
        })
    }

    /// The run after an action; `None` if it can't go on, for example after a panic.
    fn take(
        &mut self,
        run: &Run,
        action: Transition,
        step: Option<usize>,
    ) -> ControlFlow<Violating, Option<Run>> {
        let world = run.world.next_state(&action).expect("an enabled action can be done");
        let ticks = if let TransitionKind::Tick(ticks) = action.kind { ticks } else { 0 };
        let last = self.tree.len();
        self.tree.push((Aligned { action, step }, Some(run.last)));
        if self.is_violated(&world) {
            return Break(Violating(last));
        }
        let time = run.time + u64::from(ticks);
        Continue(world.system.broken.is_none().then_some(Run { world, last, time, ..*run }))
    }

    /// Whether a state violates the property. What needs a search of its own, like a property of
    /// quiescence, is left to the replay of the results.
    fn is_violated(&self, world: &World) -> bool {
        let may_deadlock = [NO_DEADLOCK, CALLS_RETURN].contains(&self.property);
        if world.system.broken.is_some() || may_deadlock && world.is_deadlock() {
            return self.evaluator.so_far(world).is_some_and(|it| it.property == self.property);
        }
        self.instance.properties.iter().enumerate().any(|(index, it)| {
            it.name == self.property
                && it.kind != Kind::Quiescent
                && self.evaluator.is_violated(world, index)
        })
    }

    /// The run that ends with an action. Consecutive ticks become one action.
    fn run_to(&self, last: usize) -> Alignment {
        let indices = std::iter::successors(Some(last), |index| self.tree[*index].1);
        let mut run = Vec::from_iter(indices.map(|index| self.tree[index].0.clone()));
        run.reverse();
        run.dedup_by(|later, earlier| match (later.action.kind, &mut earlier.action.kind) {
            (TransitionKind::Tick(more), TransitionKind::Tick(ticks)) => {
                ticks.checked_add(more).map(|sum| *ticks = sum).is_some()
            }
            _ => false,
        });
        run
    }
}

fn tick(ticks: u64) -> Transition {
    TransitionKind::Tick(u32::try_from(ticks).expect("no more ticks are possible")).into()
}

/// Divides the ticks of a run among the saved ticks between the same two steps. A run then differs
/// from its trace only where its times do.
fn with_saved_ticks(run: Alignment, trace: &[String]) -> Alignment {
    let (mut divided, mut next_step) = (Vec::new(), 0);
    for (place, aligned) in run.iter().enumerate() {
        let TransitionKind::Tick(mut left) = aligned.action.kind else {
            next_step = aligned.step.map_or(next_step, |step| step + 1);
            divided.push(aligned.clone());
            continue;
        };
        let end = run[place..].iter().find_map(|it| it.step).unwrap_or(trace.len());
        while left > 0 {
            let saved = (next_step..end).find_map(|step| Some((step, saved::ticks(&trace[step])?)));
            let (step, ticks) = saved.unzip();
            let ticks = ticks.unwrap_or(left).clamp(1, left);
            divided.push(Aligned { action: TransitionKind::Tick(ticks).into(), step });
            next_step = step.map_or(next_step, |step| step + 1);
            left -= ticks;
        }
    }
    divided
}
