//! Seeds that make the calls and the faults of a trace, and follow its other steps loosely.
//!
//! A bug may need many messages in one order, which uniformly random runs would miss. So a seed
//! takes, for each saved step, the most similar event that it can bring about. It can't know what
//! an edit has done. So it draws a [`Style`], which says which new messages and timers are only
//! intermediate steps, and how often the seed deviates from the trace. After the last saved step,
//! the seed goes on at random, without faults.

mod likeness;
mod runs;
mod style;

use std::ops::ControlFlow::{self, Break, Continue};

use crate::Trace;
use crate::counterpart::Counterparts;
use crate::substitute::overdue;
use crate::world::{Draws, Node, Offer, Transition, TransitionKind, World};

use super::subject::Subject;

use likeness::{Comparer, Likeness, SavedStep, saved_steps};
use runs::{End, Run, Runs};
use style::Style;

/// How often a seed follows the cycle of a lasso. An edit may have made the first rounds differ.
const ROUNDS: usize = 3;

/// The most steps that a seed takes while it waits for one saved step.
const WAIT_MAX: usize = 24;

/// The most intermediate steps in a row.
const INTERMEDIATES_MAX: usize = 64;

/// The most random steps after the last saved one.
const FURTHER_STEPS_MAX: usize = 16;

/// The most saved steps among which a pending event is looked for.
const SCANNED_MAX: usize = 64;

/// Runs seeds until one has a violation, or the budget is spent.
pub(super) fn search(subject: &Subject<'_>) -> Option<Trace> {
    let Subject { instance, file, .. } = *subject;
    let stem_length = file.cycle.map_or(usize::MAX, |stem| stem + 1).min(file.trace.len());
    let (stem, cycle) = file.trace.split_at(stem_length);
    let stem = saved_steps(instance, stem);
    let cycle = saved_steps(instance, cycle);
    let mut search = Search {
        runs: Runs::new(subject),
        comparer: Comparer::new(instance, &file.trace),
        counterparts: Counterparts::of(&file.trace),
        style: Style::of(0),
        delay: 0,
    };
    for seed in 0.. {
        search.style = Style::of(seed);
        match search.run(&stem, &cycle) {
            Continue(()) => {}
            Break(End::Violated(run)) => return Some(*run),
            Break(End::BudgetIsSpent) => break,
        }
    }
    None
}

struct Search<'a> {
    runs: Runs<'a>,
    comparer: Comparer<'a>,
    counterparts: Counterparts,
    style: Style,
    /// By how many ticks the current seed is behind the trace.
    delay: u64,
}

impl Search<'_> {
    /// Runs one seed.
    fn run(&mut self, stem: &[SavedStep<'_>], cycle: &[SavedStep<'_>]) -> ControlFlow<End> {
        self.delay = 0;
        let start = self.runs.start()?;
        let mut run = self.follow(start, stem)?;
        for _ in 0..if cycle.is_empty() { 0 } else { ROUNDS } {
            let before = run.length;
            run = self.follow(run, cycle)?;
            self.runs.judge_end(&run, Some(before))?;
        }
        self.runs.judge_end(&run, None)?;
        for _ in 0..=self.style.random.below(FURTHER_STEPS_MAX) {
            run = self.take_any(run, |_| true)?;
        }
        self.runs.judge_end(&run, None)
    }

    fn follow(&mut self, mut run: Run, steps: &[SavedStep<'_>]) -> ControlFlow<End, Run> {
        run = self.take_intermediates(run)?;
        for (place, step) in steps.iter().enumerate() {
            let mut ticks = u64::from(step.ticks_before);
            if self.style.catches_up {
                let saved = ticks.min(self.delay);
                ticks -= saved;
                self.delay -= saved;
            }
            if self.style.deviates() {
                let unit = run.world.system.instance.ticks(1) as usize;
                ticks = self.style.random.below(2 * (ticks as usize + unit) + 1) as u64;
            }
            if self.style.deviates() {
                run = self.take_any(run, is_message_or_timer)?;
            }
            run = self.let_time_pass(run, ticks, &steps[place..])?;
            let begin = run.time;
            run = self.take_saved(run, &steps[place..])?;
            self.delay += run.time - begin;
        }
        Continue(run)
    }

    /// Takes an action, and then the intermediate steps that it enables. The run stays as it is if
    /// the action leads to a violation that does not count.
    fn take(&mut self, run: Run, action: Transition) -> ControlFlow<End, Run> {
        match self.runs.take(&run, action)? {
            Some(next) => self.take_intermediates(next),
            None => Continue(run),
        }
    }

    fn take_intermediates(&mut self, mut run: Run) -> ControlFlow<End, Run> {
        // A timer that arms itself again would fire for ever.
        let mut tried = Vec::new();
        while tried.len() < INTERMEDIATES_MAX {
            let mut offers = messages_and_timers(&run.world).into_iter();
            let Some(offer) = offers.find(|offer| {
                let event = offer.kind();
                let name =
                    if tried.contains(&event) { None } else { self.comparer.new_name(event) };
                name.is_some_and(|name| self.style.is_intermediate(name))
            }) else {
                break;
            };
            tried.push(offer.kind());
            let Some(action) = plain_action(&run.world, &offer) else { continue };
            let Some(next) = self.runs.take(&run, action)? else { continue };
            if self.style.intermediates_change_nodes || has_same_nodes(&run.world, &next.world) {
                run = next;
            }
        }
        Continue(run)
    }

    /// Lets up to `ticks` pass, but no more than the `remaining` steps allow.
    fn let_time_pass(
        &mut self,
        mut run: Run,
        ticks: u64,
        remaining: &[SavedStep<'_>],
    ) -> ControlFlow<End, Run> {
        let end = run.time + ticks;
        for _ in 0..WAIT_MAX {
            if run.time >= end {
                break;
            }
            let action = tick(&run.world, end - run.time).or_else(|| {
                let overdue = overdue(&run.world);
                let mut offers = messages_and_timers(&run.world);
                offers.retain(|it| overdue.contains(&it.kind()) && !self.is_saved(it, remaining));
                plain_action(&run.world, offers.first()?)
            });
            let Some(action) = action else { break };
            run = self.take(run, action)?;
        }
        Continue(run)
    }

    /// Takes the best counterpart of the first `remaining` step that some waiting brings about, or
    /// leaves the step out.
    fn take_saved(&mut self, run: Run, remaining: &[SavedStep<'_>]) -> ControlFlow<End, Run> {
        let mut best: Option<(Likeness, Run, Transition)> = None;
        let mut waiting = run.clone();
        for _ in 0..WAIT_MAX {
            if let Some((likeness, action)) = self.counterpart(&waiting.world, &remaining[0]) {
                if best.as_ref().is_none_or(|(other, ..)| likeness > *other) {
                    best = Some((likeness, waiting.clone(), action));
                }
                if likeness >= self.style.good_enough {
                    break;
                }
            }
            let Some(action) = self.while_waiting(&waiting.world, remaining) else { break };
            waiting = self.take(waiting, action)?;
        }
        match best {
            Some((_, before, action)) => self.take(before, action),
            None => Continue(run),
        }
    }

    /// The enabled action that is most like a saved step.
    fn counterpart(
        &mut self,
        world: &World,
        step: &SavedStep<'_>,
    ) -> Option<(Likeness, Transition)> {
        let Some(pattern) = &step.pattern else {
            let action = self.counterparts.find(world, step.words)?;
            if action.torn.is_none() {
                return Some((Likeness::Equal, action));
            }
            let offers = world.offers(Draws::Near(&action.choices));
            let offer = offers.iter().find(|it| it.kind() == action.kind)?;
            return Some((Likeness::Equal, self.action_like(world, offer, &action)?));
        };
        let offers = world.offers(Draws::Near(&[])).into_iter();
        let ranked =
            offers.filter_map(|it| Some((self.comparer.likeness(pattern, it.kind())?, it)));
        let ranked = Vec::from_iter(ranked);
        let (likeness, offer) = self.style.best(ranked)?;
        Some((likeness, self.action_like(world, &offer, &step.details)?))
    }

    /// An action of an offer with the choices and the faults of `wanted`. An edit may have added or
    /// removed effects, so half of the crashes within a step get another crash point.
    fn action_like(
        &mut self,
        world: &World,
        offer: &Offer,
        wanted: &Transition,
    ) -> Option<Transition> {
        let mut actions = world.actions_near(offer, &wanted.choices, &wanted.faults);
        let loses_saves = |action: &Transition| action.torn.map(|it| it.loses_saves);
        let keeps_crash_point = self.style.random.one_in(2);
        let ranked = actions.drain(..).map(|action| {
            let has_crash_point =
                (action.torn, action.survivors) == (wanted.torn, wanted.survivors);
            let is_torn_alike = action.torn.is_some() == wanted.torn.is_some();
            let is_loss_alike = loses_saves(&action) == loses_saves(wanted);
            ((is_torn_alike, is_loss_alike, keeps_crash_point && has_crash_point), action)
        });
        let best = self.style.best(ranked.collect()).map(|(_, action)| action);
        best.or_else(|| world.no_op_delivery_of(offer.kind()))
    }

    /// What happens next while the first `remaining` step is not enabled. Best is an event with a
    /// new name that resembles the step. An event that a later step needs is last.
    fn while_waiting(&mut self, world: &World, remaining: &[SavedStep<'_>]) -> Option<Transition> {
        let unit = world.system.instance.ticks(1);
        let time = tick(world, next_due(world).unwrap_or(unit).into());
        let time = time.filter(|_| world.ticks_left() > 0);
        if self.style.prefers_time && time.is_some() {
            return time;
        }
        let mut ranked = Vec::new();
        for offer in messages_and_timers(world) {
            let is_new = self.comparer.new_name(offer.kind()).is_some();
            let patterns = remaining[0].pattern.as_ref().zip(self.comparer.pattern(offer.kind()));
            let similarity =
                patterns.map_or(0, |(saved, own)| saved.tokens.similarity(&own.tokens));
            let is_spare = !self.is_saved(&offer, remaining);
            let is_message = matches!(offer.kind(), TransitionKind::Deliver(..));
            ranked.push(((is_new, is_spare, similarity, is_message), offer));
        }
        match self.style.best(ranked) {
            Some(((is_new, ..), offer)) if is_new || time.is_none() => plain_action(world, &offer),
            // No time passes while a node has to resume.
            None if time.is_none() => {
                let is_resumption = |it: &TransitionKind| matches!(it, TransitionKind::Resume(_));
                overdue(world).into_iter().find(is_resumption).map(Transition::from)
            }
            _ => time,
        }
    }

    /// Whether one of the next saved steps is this event.
    fn is_saved(&mut self, offer: &Offer, steps: &[SavedStep<'_>]) -> bool {
        let mut patterns = steps.iter().take(SCANNED_MAX).filter_map(|it| it.pattern.as_ref());
        patterns.any(|it| self.comparer.likeness(it, offer.kind()) >= Some(Likeness::Covering(0)))
    }

    /// Takes a random action of those that are wanted, and that are no faults.
    fn take_any(
        &mut self,
        run: Run,
        is_wanted: fn(TransitionKind) -> bool,
    ) -> ControlFlow<End, Run> {
        let world = &run.world;
        let mut events = Vec::from_iter(world.offers(Draws::Near(&[])).iter().map(Offer::kind));
        events.retain(|event| is_wanted(*event) && !event.is_fault());
        let mut actions = match self.style.random.remove(&mut events) {
            None => Vec::new(),
            Some(TransitionKind::Tick(_)) => {
                Vec::from_iter(tick(world, world.system.instance.ticks(1).into()))
            }
            Some(event) => world.enabled_where(Draws::Near(&[]), |other| other == event),
        };
        actions.retain(|action| !action.is_fault());
        match self.style.random.remove(&mut actions) {
            Some(action) => self.take(run, action),
            None => Continue(run),
        }
    }
}

fn is_message_or_timer(event: TransitionKind) -> bool {
    matches!(event, TransitionKind::Deliver(..) | TransitionKind::Fire(..))
}

/// The deliveries and the timers that are enabled, without rare timers.
fn messages_and_timers(world: &World) -> Vec<Offer> {
    let mut offers = world.offers(Draws::Near(&[]));
    offers.retain(|offer| is_message_or_timer(offer.kind()));
    offers
}

/// The action of an offer that has the first choices, and no fault.
fn plain_action(world: &World, offer: &Offer) -> Option<Transition> {
    let action = world.actions_near(offer, &[], &[]).into_iter().find(|it| !it.is_fault());
    action.or_else(|| world.no_op_delivery_of(offer.kind()))
}

fn has_same_nodes(one: &World, other: &World) -> bool {
    let contents = |world: &World| Vec::from_iter(world.system.nodes.iter().map(Node::contents));
    contents(one) == contents(other)
}

/// In how many ticks the next message, timer or end of a pause becomes possible.
fn next_due(world: &World) -> Option<u32> {
    let pending = &world.waiting;
    let messages = pending.flights.iter().map(|flight| flight.wait.lo);
    let timers = pending.timers.iter().map(|armed| armed.wait.lo);
    let pauses = pending.pauses.iter().map(|(_, wait)| wait.lo);
    messages.chain(timers).chain(pauses).filter(|ticks| *ticks > 0).min()
}

/// The passing of up to `most` ticks, until the next event becomes possible.
fn tick(world: &World, most: u64) -> Option<Transition> {
    let most = u32::try_from(most).unwrap_or(u32::MAX);
    let ticks = most.min(world.ticks_possible()).min(next_due(world).unwrap_or(u32::MAX));
    (ticks > 0).then(|| TransitionKind::Tick(ticks).into())
}
