//! Shrinking: minimizes a run that violates a property.
//!
//! A candidate is a smaller configuration, or the trace without some of its steps (delta debugging:
//! Zeller and Hildebrandt, "Simplifying and Isolating Failure-Inducing Input", 2002). A lenient
//! replay turns the candidate into a valid run. The candidate is accepted if it has a smaller
//! [`Size`], and its first violation is of the same property and shows the same bug.
//!
//! The result is locally minimal: no single step and no sequence of one client's calls can be
//! removed, and no renaming of nodes and clients fits the run into a smaller configuration. The run
//! may still be long, because clients make their calls in order: a violation at the tenth call
//! needs nine earlier calls. The shrinker therefore also simulates fresh seeds of smaller
//! configurations, the smallest first, and shrinks those that fail. For a small configuration, the
//! model checker then finds a shortest run with the same settings.
//!
//! Handlers may be slow, so all stages also count how many of them they execute. A step that a
//! world has taken before is looked up, and does not count.

mod configuration;
mod long_runs;
mod same_bug;
mod steps;
mod worlds;

use std::ops::Range;
use std::sync::Arc;

use super::substitute;
use crate::check::{self, CheckOptions, CheckOutcome};
use crate::process;
use crate::world::{
    CALLS_RETURN, Cause, Evaluator, Finding, Goal, Instance, Settings, Transition, TransitionKind,
    Work, World,
};

use super::metered::{has_long_eager_chains, metered};
use super::saved::{Step, Successor};
use super::substitute::take_nearest;
use super::{BadTrace, goals, lenient_replay};
use same_bug::Bug;
#[doc(hidden)]
pub use worlds::Least;
use worlds::Worlds;

pub use super::released::shrinking::{Broken, Shrunk, shortest, shrink};

#[doc(hidden)]
pub use super::broken::FailingRun;
pub use super::broken::Size;

/// The maximum number of parts into which the first passes divide a long run.
const COARSE: usize = 32;

/// The maximum length of a short run. Longer runs are not renamed, and keep the calls that their
/// clients make.
const SHORT: usize = 80;

/// The length above which a run counts as long, and first loses large pieces.
const LONG: usize = 200;

/// How many handlers the default options may execute for candidates and fresh seeds.
const HANDLERS_OF_STEPS: u64 = 70_000;
/// How many handlers the default options may execute for the model checker.
const HANDLERS_OF_STATES: u64 = 20_000;

/// How many replays of a run the default options pay for, if these need more handlers than
/// `HANDLERS_OF_STEPS`.
const REPLAYS: u64 = 35;

/// The limits on the work that shrinking may do.
#[derive(Clone, Copy, Debug)]
pub struct ShrinkOptions {
    /// The maximum number of steps in all candidates together. The same limit applies to the events
    /// of fresh seeds. It also limits how many handlers both execute: by default to 70,000, or
    /// to 35 for each step of a run that has more than 2,000.
    pub steps_max: u64,
    /// The maximum number of states that the model checker generates to find a shortest run, or 0
    /// to skip that search. It also limits how many handlers the search executes: by default to
    /// 20,000, and those that the earlier stages have left.
    pub states_max: usize,
}

impl Default for ShrinkOptions {
    fn default() -> Self {
        ShrinkOptions { steps_max: 1_000_000, states_max: 400_000 }
    }
}

impl ShrinkOptions {
    fn handlers_of_steps(self, run: &[Transition]) -> u64 {
        let by_default = HANDLERS_OF_STEPS.max(REPLAYS * run.len() as u64);
        handlers(self.steps_max, Self::default().steps_max, by_default)
    }

    fn handlers_of_states(self) -> u64 {
        handlers(self.states_max as u64, Self::default().states_max as u64, HANDLERS_OF_STATES)
    }
}

/// How many handlers a limit allows, if the default limit allows `by_default`. Above the default,
/// the number grows in proportion. A small search can look up fewer of its steps, so below the
/// default the number falls only once it is two for each step or state.
fn handlers(limit: u64, default_limit: u64, by_default: u64) -> u64 {
    let in_proportion = limit.saturating_mul(by_default) / default_limit;
    in_proportion.max(by_default.min(limit.saturating_mul(2)))
}

/// The result of shrinking.
#[derive(Debug)]
#[doc(hidden)]
pub struct ShrunkRun {
    /// The smallest run that was found.
    pub smallest: FailingRun,
    /// The size of the run before shrinking.
    pub before: Size,
    /// The size of the run after shrinking.
    pub after: Size,
    /// The number of candidates that were replayed.
    pub tried: u64,
    /// Whether the budget ran out before the run was minimal.
    pub gave_up: bool,
}

/// Why a trace can't be shrunk.
#[derive(Debug, thiserror::Error)]
pub enum Unshrinkable {
    /// The trace can't be replayed.
    #[error(transparent)]
    Trace(#[from] BadTrace),
    /// The trace violates no property.
    #[error("the trace violates no property, so there is nothing to shrink")]
    NothingBroken,
}

/// Shrinks a run of transitions or stored steps, without a search for a shortest one.
#[doc(hidden)]
pub fn shrink_steps(
    instance: &Arc<Instance>,
    build: &dyn Fn(&Settings) -> Arc<Instance>,
    steps: &[impl Step],
    nodes_min: u32,
    options: ShrinkOptions,
) -> Result<ShrunkRun, Unshrinkable> {
    let options = ShrinkOptions { states_max: 0, ..options };
    shrink_and_search(instance, build, steps, Least::nodes(nodes_min), options).map(|it| it.shrunk)
}

/// The results of all stages.
#[doc(hidden)]
pub struct Found {
    #[doc(hidden)]
    pub shrunk: ShrunkRun,
    /// A [`shortest`] run in the world of the shrunk one, if it shows the same bug.
    #[doc(hidden)]
    pub shortest: Option<FailingRun>,
}

/// Shrinks a trace as [`shrink`] does, and then searches the resulting world for a shortest run.
#[doc(hidden)]
pub fn shrink_and_search(
    instance: &Arc<Instance>,
    build: &dyn Fn(&Settings) -> Arc<Instance>,
    steps: &[impl Step],
    least: Least,
    options: ShrinkOptions,
) -> Result<Found, Unshrinkable> {
    let original = violating(instance, steps)?;
    let before = Size::of_run(&original.settings, &original.actions);
    let worlds = Worlds::new(instance, build, least);
    // The run may resist, and a fresh seed may not. So half of the work is kept for the seeds, and
    // for what the first stage has then left undone.
    let handlers = options.handlers_of_steps(&original.actions);
    worlds.work.grant(handlers - handlers / 2);
    let bug = Bug::of(&worlds, &original.actions, &original.violation);
    let search = Search { worlds: &worlds, bug: &bug, nodes_min: least.nodes };
    let mut shrinker = Shrinker::of(search, &worlds.original, original, options.steps_max);
    shrinker.truncate_at_violation();
    shrinker.cut();
    bug.needs_fault.set(shrinker.size().faults > 0);
    if shrinker.is_long() {
        shrinker.few_calls();
    }
    // A run that is still long is cheaper to replace than to minimize.
    if !shrinker.is_long() {
        shrinker.minimize();
    }
    let reserve = if shrinker.is_minimal { 0 } else { handlers / 5 };
    worlds.work.grant(handlers / 2 - reserve);
    shrinker.reseed(instance.settings().scale, options.steps_max);
    worlds.work.grant(reserve);
    if !shrinker.is_minimal {
        shrinker.minimize();
    }
    worlds.work.grant(options.handlers_of_states());
    let mut shortest = search_for(&shrinker.instance, &worlds.work, options.states_max);
    shortest.take_if(|run| {
        !bug.is_like(&run.violation) || !bug.is_shown_by(&shrinker.instance, &run.actions)
    });
    shrinker.split_ticks();
    let (after, tried, gave_up) = (shrinker.size(), shrinker.tried, !shrinker.is_minimal);
    let shrunk = ShrunkRun { smallest: shrinker.best, before, after, tried, gave_up };
    Ok(Found { shrunk, shortest })
}

/// Replays a trace, and finds its violation.
fn violating(instance: &Arc<Instance>, steps: &[impl Step]) -> Result<FailingRun, Unshrinkable> {
    let replayed = super::replay_quickly(instance, steps)?;
    let actions = replayed.actions();
    let (end, _) = replayed.path.last().expect("a path has an end");
    let violation = replayed.violation.or_else(|| end.calls_that_hang());
    let missed = |goal: Goal| {
        Some(goals::missed_after_path(&replayed.path, goal.name)?.violation(goal.name))
    };
    let violation = violation.or_else(|| Goal::all(instance).find_map(missed));
    let violation = violation.ok_or(Unshrinkable::NothingBroken)?;
    Ok(FailingRun { settings: instance.settings().clone(), actions, violation })
}

/// Uses the model checker to find a shortest run of `instance` that violates `property`. Returns
/// `None` if the state space is too large.
pub(crate) fn shortest_run(
    instance: &Arc<Instance>,
    property: &str,
    options: ShrinkOptions,
) -> Option<FailingRun> {
    let work = Work::of(options.handlers_of_steps(&[]) + options.handlers_of_states());
    let found = search_for(&metered(instance, &work), &work, options.states_max)?;
    (found.violation.property == property).then_some(found)
}

/// A shortest finite run that violates any property, in a world whose handlers `work` pays for.
fn search_for(instance: &Arc<Instance>, work: &Work, states_max: usize) -> Option<FailingRun> {
    if states_max == 0 || has_long_eager_chains(instance) {
        return None;
    }
    let states_max = Some(states_max);
    let found =
        check::model_check(instance, CheckOptions { states_max, ..CheckOptions::default() });
    match found.verdict {
        CheckOutcome::Violated(violation) if found.cycle.is_none() && !work.is_exceeded() => {
            let settings = instance.settings().clone();
            Some(FailingRun { settings, actions: found.trace, violation })
        }
        _ => None,
    }
}

/// What the shrinkers of the original run and of the runs of fresh seeds share.
#[derive(Clone, Copy)]
struct Search<'a> {
    worlds: &'a Worlds<'a>,
    bug: &'a Bug<'a>,
    nodes_min: u32,
}

struct Shrinker<'a> {
    search: Search<'a>,
    /// The world of the best run.
    instance: Arc<Instance>,
    evaluator: Evaluator,
    /// The states of the best run, one after each action; empty until the first candidate is
    /// accepted.
    states: Vec<World>,
    best: FailingRun,
    /// Whether no pass makes the best run smaller.
    is_minimal: bool,
    /// Whether a replay may deliver extra messages so that a waiting client can go on.
    detours: bool,
    tried: u64,
    steps_left: u64,
}

/// A candidate that was replayed up to the violation.
struct Candidate {
    actions: Vec<Transition>,
    /// The states after the candidate's last actions. The earlier states are those of the best run.
    states: Vec<World>,
    violation: Finding,
}

impl<'a> Shrinker<'a> {
    fn of(search: Search<'a>, instance: &Arc<Instance>, best: FailingRun, steps_left: u64) -> Self {
        Shrinker {
            search,
            instance: Arc::clone(instance),
            evaluator: Evaluator::new(instance),
            states: Vec::new(),
            best,
            is_minimal: false,
            detours: false,
            tried: 0,
            steps_left,
        }
    }

    fn size(&self) -> Size {
        Size::of_run(&self.best.settings, &self.best.actions)
    }

    fn is_long(&self) -> bool {
        self.best.actions.len() > LONG
    }

    fn has_budget(&self) -> bool {
        self.steps_left > 0 && !self.search.worlds.work.is_exceeded() && !process::interrupted()
    }

    /// Leaves out large pieces and faults, with the same nodes, clients and calls.
    fn cut(&mut self) {
        self.scale_to_one();
        if self.is_long() {
            self.keep_end();
            self.leave_out_groups();
        }
        if self.is_long() {
            self.leave_out(Transition::is_fault, 2);
            self.sweep();
        }
        if !self.is_long() {
            self.leave_out_coarsely();
            self.leave_out(Transition::is_fault, usize::MAX);
        }
    }

    fn leave_out_coarsely(&mut self) {
        self.leave_out(|action| !action.is_fault() && !is_call(action), COARSE);
        self.leave_out(|_| true, COARSE);
    }

    /// Repeats all passes until none makes the run smaller, or the budget is spent.
    fn minimize(&mut self) {
        // What a checker has learned after the work was exceeded is false.
        self.evaluator = Evaluator::new(&self.instance);
        if self.is_long() {
            self.leave_out_coarsely();
        }
        while self.has_budget() && !self.is_minimal {
            let before = self.size();
            self.smaller_world();
            self.leave_out_overtime();
            self.leave_out(Transition::is_fault, usize::MAX);
            self.leave_out(is_call, usize::MAX);
            self.leave_out(|_| true, usize::MAX);
            self.leave_out_calls();
            self.lower_values();
            self.fewer_participants();
            self.is_minimal = self.has_budget() && self.size() == before;
        }
    }

    fn accept(&mut self, candidate: Candidate) {
        self.states.truncate(candidate.actions.len() - candidate.states.len());
        self.states.extend(candidate.states);
        self.best.settings = self.instance.settings().clone();
        self.best.actions = candidate.actions;
        self.best.violation = candidate.violation;
    }

    /// Replays `wanted` in the world of the best run, and accepts the result if it is smaller and
    /// shows the bug. Returns whether it was accepted.
    fn attempt(&mut self, wanted: &[Transition]) -> bool {
        let shared = self.best.actions.iter().zip(wanted).take_while(|(a, b)| a == b).count();
        let shared = shared.min(self.states.len());
        let instance = Arc::clone(&self.instance);
        match self.lenient_replay(&instance, wanted, shared) {
            Some(candidate) if self.is_better(&instance, &candidate, Size::lt) => {
                self.accept(candidate);
                true
            }
            _ => false,
        }
    }

    /// Replays the best run without the steps in `piece`, and accepts the result if it is smaller
    /// and shows the bug. Returns whether it was accepted.
    fn attempt_without(&mut self, piece: Range<usize>) -> bool {
        let run = &self.best.actions;
        self.attempt(&[&run[..piece.start], &run[piece.end..]].concat())
    }

    /// Moves to a world, if the replay there shows the bug and is small enough.
    fn try_world(
        &mut self,
        instance: &Arc<Instance>,
        wanted: &[Transition],
        small_enough: fn(&Size, &Size) -> bool,
    ) -> bool {
        let evaluator = std::mem::replace(&mut self.evaluator, Evaluator::new(instance));
        match self.lenient_replay(instance, wanted, 0) {
            Some(candidate) if self.is_better(instance, &candidate, small_enough) => {
                self.instance = Arc::clone(instance);
                self.accept(candidate);
                true
            }
            _ => {
                self.evaluator = evaluator;
                false
            }
        }
    }

    fn is_better(
        &self,
        instance: &Arc<Instance>,
        candidate: &Candidate,
        small_enough: fn(&Size, &Size) -> bool,
    ) -> bool {
        small_enough(&Size::of_run(instance.settings(), &candidate.actions), &self.size())
            && self.search.bug.is_shown_by(instance, &candidate.actions)
    }

    /// Replays a trace leniently up to a violation like the original one. Its first `shared`
    /// actions are those of the best run, and are not replayed.
    fn lenient_replay(
        &mut self,
        instance: &Arc<Instance>,
        wanted: &[Transition],
        shared: usize,
    ) -> Option<Candidate> {
        if !self.has_budget() {
            return None;
        }
        self.tried += 1;
        let (mut actions, mut states) = (wanted[..shared].to_vec(), Vec::new());
        let mut violation = None;
        if shared == 0 {
            let (world, start) = substitute::start(instance, &wanted.first()?.choices);
            violation = self.evaluator.so_far(&world);
            states.push(world);
            actions.push(start);
        }
        let wishes = if violation.is_some() { &[] } else { &wanted[actions.len()..] };
        'wishes: for wish in wishes {
            self.steps_left = self.steps_left.checked_sub(1)?;
            let world = states.last().unwrap_or_else(|| &self.states[shared - 1]);
            let clients = self.instance.settings().clients;
            let steps_left = self.detours.then_some(&mut self.steps_left);
            for Successor { action, next } in steps_to(world, wish, clients, steps_left) {
                violation = self.evaluator.so_far(&next);
                actions.push(action);
                states.push(next);
                if violation.is_some() {
                    break 'wishes;
                }
            }
        }
        let end = states.last().unwrap_or_else(|| &self.states[shared - 1]);
        let property = &self.search.bug.property;
        let violation = match violation {
            Some(violation) => violation,
            None if *property == CALLS_RETURN
                && self.best.violation.cause != Cause::RepeatedView =>
            {
                end.calls_that_hang()?
            }
            None if self.search.bug.may_show_at_rest() => self.evaluator.at_rest(end)?,
            None => {
                let worlds = Vec::from_iter(self.states[..shared].iter().chain(&states));
                goals::missed_after(&worlds, property)?.violation(property)
            }
        };
        let is_real = !self.search.worlds.work.is_exceeded();
        (is_real && self.search.bug.is_like(&violation)).then_some(Candidate {
            actions,
            states,
            violation,
        })
    }
}

/// Takes the enabled step most similar to `wish`, an action of a world with `clients` clients. If
/// there is a budget for detours, the deliveries that a call needs come first.
fn steps_to(
    world: &World,
    wish: &Transition,
    clients: u32,
    steps_left: Option<&mut u64>,
) -> Vec<Successor> {
    if let Some(taken) = take_nearest(world, wish, clients) {
        return vec![taken];
    }
    let mut taken: Vec<Successor> = Vec::new();
    if let Some(steps_left) = steps_left
        && caller_waits(world, wish, clients)
    {
        let step = |world: &World| substitute::nearest(world, wish, clients);
        for action in substitute::detour(world, step, steps_left) {
            let before = taken.last().map_or(world, |last| &last.next);
            let next = before.next_state(&action).expect("an enabled action can be done");
            taken.push(Successor { action, next });
        }
    }
    taken
}

fn is_call(action: &Transition) -> bool {
    matches!(action.kind, TransitionKind::Call(..))
}

/// Whether a call can't begin because the client's previous call is still open.
fn caller_waits(world: &World, wish: &Transition, clients: u32) -> bool {
    let caller = caller(wish, clients);
    let client = caller.and_then(|caller| world.system.clients.get(caller as usize));
    client.is_some_and(|client| client.open.is_some())
}

/// The client that makes a call.
fn caller(action: &Transition, clients: u32) -> Option<u32> {
    match action.kind {
        TransitionKind::Call(call, ..) => Some(lenient_replay::client(call, clients)),
        _ => None,
    }
}
