//! Shrinking: minimizes a run that violates a property.
//!
//! A candidate is a smaller configuration, or the trace without some of its steps (delta debugging:
//! Zeller and Hildebrandt, "Simplifying and Isolating Failure-Inducing Input", 2002). A lenient
//! replay turns the candidate into a valid run. The candidate is accepted if its first violation is
//! of the same property and it has a smaller [`Size`].
//!
//! The result is locally minimal: no single step and no sequence of one client's calls can be
//! removed, and no renaming of nodes and clients fits the run into a smaller configuration. The run
//! may still be long, because clients make their calls in order: a violation at the tenth call
//! needs nine earlier calls. The shrinker therefore also simulates fresh seeds of smaller
//! configurations, the smallest first, and shrinks those that fail. For a small configuration, the
//! model checker then finds a shortest run with the same settings.

mod configuration;
mod steps;

use std::sync::Arc;

use crate::check::{self, CheckOptions, Verdict};
use crate::process;
use crate::world::verify::{PropertyChecker, Violation};
use crate::world::{Action, ActionKind, CALLS_RETURN, Instance, Params, World};

pub use super::broken::{Broken, Size};
use super::saved::Step;
use super::{BadTrace, lenient_replay};

/// The first passes divide a long run into at most this many parts.
const COARSE: usize = 32;

/// Longer runs are not renamed, and keep the calls that their clients make.
const SHORT: usize = 80;

/// The limits on the work that shrinking may do.
#[derive(Clone, Copy, Debug)]
pub struct ShrinkOptions {
    /// The maximum number of steps in all candidates together. The same limit applies to the events
    /// of fresh seeds.
    pub steps_max: u64,
    /// The maximum number of states that the model checker generates to find a shortest run, or 0
    /// to skip that search.
    pub states_max: usize,
}

impl Default for ShrinkOptions {
    fn default() -> Self {
        ShrinkOptions { steps_max: 1_000_000, states_max: 400_000 }
    }
}

/// The result of shrinking.
#[derive(Debug)]
pub struct Shrunk {
    /// The smallest run that was found.
    pub smallest: Broken,
    /// The size of the run before shrinking.
    pub before: Size,
    /// The size of the run after shrinking.
    pub after: Size,
    /// The number of candidates that were replayed.
    pub tried: u64,
    /// Whether the budget of steps ran out before the run was minimal.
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

/// Shrinks a trace of `instance` to a smaller run that violates the same property.
///
/// `words` are the steps of the trace. `build` creates instances of the same scenario with other
/// settings, and `nodes_min` is the minimum number of nodes that the scenario needs. The ids in the
/// actions of the result belong to `instance`.
///
/// # Errors
/// If the trace is not a run of the scenario, or violates no property.
#[doc(alias("minimize", "delta debugging"))]
pub fn shrink(
    instance: &Arc<Instance>,
    build: &dyn Fn(&Params) -> Arc<Instance>,
    words: &[String],
    nodes_min: u32,
    options: ShrinkOptions,
) -> Result<Shrunk, Unshrinkable> {
    shrink_steps(instance, build, words, nodes_min, options)
}

/// The same for actions or their words.
pub(crate) fn shrink_steps(
    instance: &Arc<Instance>,
    build: &dyn Fn(&Params) -> Arc<Instance>,
    steps: &[impl Step],
    nodes_min: u32,
    options: ShrinkOptions,
) -> Result<Shrunk, Unshrinkable> {
    let replayed = super::replay_steps(instance, steps)?;
    let actions = replayed.actions();
    let mut violation = replayed.violation;
    if violation.is_none() {
        let end = &replayed.path.last().expect("a path has an end").0;
        violation = end.hanging_calls();
    }
    let violation = violation.ok_or(Unshrinkable::NothingBroken)?;
    let params = &instance.params;
    let before = Size::of(params, &actions);
    let broken = Broken { params: params.clone(), actions, violation };
    // All worlds share their values, since a run moves from one world to the next.
    let build = |params: &Params| build(params).sharing(instance);
    let mut shrinker = Shrinker::of(&build, nodes_min, broken, options.steps_max);
    shrinker.shrink();
    let gave_up = shrinker.steps_left == 0;
    shrinker.reseed(params.scale, options.steps_max);
    shrinker.split_ticks();
    let after = shrinker.size();
    Ok(Shrunk { smallest: shrinker.best, before, after, tried: shrinker.tried, gave_up })
}

/// Uses the model checker to find a shortest run of `instance` that violates `property`. Returns
/// `None` if the state space is too large.
pub fn shortest(
    instance: &Arc<Instance>,
    property: &str,
    options: ShrinkOptions,
) -> Option<Broken> {
    if options.states_max == 0 {
        return None;
    }
    let states_max = Some(options.states_max);
    let found = check::check(instance, CheckOptions { states_max, ..CheckOptions::default() });
    match found.verdict {
        Verdict::Violated(violation) if violation.property == property && found.cycle.is_none() => {
            let params = instance.params.clone();
            Some(Broken { params, actions: found.trace, violation })
        }
        _ => None,
    }
}

struct Shrinker<'a> {
    build: &'a dyn Fn(&Params) -> Arc<Instance>,
    nodes_min: u32,
    property: String,
    instance: Arc<Instance>,
    property_checker: PropertyChecker,
    /// The worlds of the best run, one after each action; empty until the first candidate is
    /// accepted.
    worlds: Vec<World>,
    best: Broken,
    /// Whether a replay may deliver extra messages so that a waiting client can go on.
    detours: bool,
    tried: u64,
    steps_left: u64,
}

/// A candidate that was replayed up to the violation.
struct Candidate {
    actions: Vec<Action>,
    worlds: Vec<World>,
    violation: Violation,
}

impl<'a> Shrinker<'a> {
    fn of(
        build: &'a dyn Fn(&Params) -> Arc<Instance>,
        nodes_min: u32,
        best: Broken,
        steps_left: u64,
    ) -> Self {
        let instance = build(&best.params);
        Shrinker {
            build,
            nodes_min,
            property: best.violation.property.clone(),
            property_checker: PropertyChecker::new(&instance),
            instance,
            worlds: Vec::new(),
            best,
            detours: false,
            tried: 0,
            steps_left,
        }
    }

    fn size(&self) -> Size {
        Size::of(&self.best.params, &self.best.actions)
    }

    fn shrink(&mut self) {
        self.truncate_at_violation();
        self.scale_to_one();
        // A replay costs as many steps as the candidate has, so a long run first loses large parts.
        self.leave_out(|action| !action.is_fault() && !is_call(action), COARSE);
        self.leave_out(|_| true, COARSE);
        loop {
            let before = self.size();
            self.smaller_world();
            self.leave_out_overtime();
            self.leave_out(Action::is_fault, usize::MAX);
            self.leave_out(is_call, usize::MAX);
            self.leave_out(|_| true, usize::MAX);
            self.leave_out_calls();
            self.lower_values();
            self.fewer_participants();
            if self.steps_left == 0 || self.size() == before {
                return;
            }
        }
    }

    fn accept(&mut self, candidate: Candidate) {
        self.best.params = self.instance.params.clone();
        self.best.actions = candidate.actions;
        self.best.violation = candidate.violation;
        self.worlds = candidate.worlds;
    }

    /// Accepts a trace in the same world, if it is smaller.
    fn attempt(&mut self, wanted: &[Action]) -> bool {
        let shared = self.best.actions.iter().zip(wanted).take_while(|(a, b)| a == b).count();
        let shared = shared.min(self.worlds.len());
        let instance = Arc::clone(&self.instance);
        match self.lenient_replay(&instance, wanted, shared) {
            Some(candidate) if self.is_smaller(&instance.params, &candidate.actions) => {
                self.accept(candidate);
                true
            }
            _ => false,
        }
    }

    /// Moves to another world, if the replay there violates the property and is small enough.
    fn try_world(
        &mut self,
        instance: &Arc<Instance>,
        small_enough: fn(&Size, &Size) -> bool,
        replay: impl FnOnce(&mut Self) -> Option<Candidate>,
    ) -> bool {
        let property_checker =
            std::mem::replace(&mut self.property_checker, PropertyChecker::new(instance));
        let candidate = replay(self).filter(|candidate| {
            small_enough(&Size::of(&instance.params, &candidate.actions), &self.size())
        });
        let Some(candidate) = candidate else {
            self.property_checker = property_checker;
            return false;
        };
        self.instance = Arc::clone(instance);
        self.accept(candidate);
        true
    }

    fn is_smaller(&self, params: &Params, actions: &[Action]) -> bool {
        Size::of(params, actions) < self.size()
    }

    /// Replays a trace leniently up to the violation. Its first `shared` actions are those of the
    /// best run.
    fn lenient_replay(
        &mut self,
        instance: &Arc<Instance>,
        wanted: &[Action],
        shared: usize,
    ) -> Option<Candidate> {
        self.tried += 1;
        if process::interrupted() {
            self.steps_left = 0;
        }
        let begun = match shared {
            0 => vec![lenient_replay::start(instance, &wanted.first()?.choices)],
            _ => self.worlds.iter().cloned().zip(wanted.iter().cloned()).take(shared).collect(),
        };
        let (mut worlds, mut actions): (Vec<_>, Vec<_>) = begun.into_iter().unzip();
        for wish in &wanted[shared.max(1)..] {
            self.steps_left = self.steps_left.checked_sub(1)?;
            for action in self.steps_to(worlds.last().expect("there is a start"), wish) {
                let world = worlds.last().expect("there is a start");
                let next = world.after(&action).expect("an enabled action can be done");
                let broken = self.property_checker.so_far(&next);
                actions.push(action);
                worlds.push(next);
                if let Some(violation) = broken {
                    let same = violation.property == self.property;
                    return same.then_some(Candidate { actions, worlds, violation });
                }
            }
        }
        let end = worlds.last().expect("there is a start");
        let violation = if self.property == CALLS_RETURN {
            end.hanging_calls()
        } else {
            self.property_checker.at_rest(end)
        };
        let violation = violation.filter(|violation| violation.property == self.property)?;
        Some(Candidate { actions, worlds, violation })
    }

    /// The enabled step most similar to `wish`, after the deliveries that it needs.
    fn steps_to(&mut self, world: &World, wish: &Action) -> Vec<Action> {
        let clients = self.instance.params.clients;
        let step = |world: &World| lenient_replay::nearest(world, wish, clients);
        match step(world) {
            Some(action) => vec![action],
            None if self.detours && caller_waits(world, wish, clients) => {
                lenient_replay::detour(world, step, &mut self.steps_left)
            }
            None => Vec::new(),
        }
    }
}

fn is_call(action: &Action) -> bool {
    matches!(action.did, ActionKind::Call(..))
}

/// Whether a call can't begin because the client's previous call is still open.
fn caller_waits(world: &World, wish: &Action, clients: u32) -> bool {
    let caller = caller(wish, clients);
    let client = caller.and_then(|caller| world.system.clients.get(caller as usize));
    client.is_some_and(|client| client.open.is_some())
}

/// The client that makes a call.
fn caller(action: &Action, clients: u32) -> Option<u32> {
    match action.did {
        ActionKind::Call(call, ..) => Some(lenient_replay::client(call, clients)),
        _ => None,
    }
}
