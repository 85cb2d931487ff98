//! Finds the enabled action that a saved step has become in a protocol that has changed since.
//!
//! A step that is still enabled is its own counterpart. Otherwise that is the same kind of step at
//! the same nodes, if its message or timer has the same name or a new one. Names are enough,
//! because a trace only has to lead to the same mistake, and a replay judges where it leads.

use std::collections::{HashMap, HashSet};

use crate::protocol::CallId;
use crate::world::{Draws, Instance, Transition, TransitionKind, World};

use super::saved::{self, Frame, Name, Outline};
use super::substitute::{self, client, similarity};
use super::tokens::Tokens;

/// Limits how many of a workload's lists of choices are tried for a saved call.
const DRAWS_MAX: usize = 256;

/// What is known about the names of one saved trace.
#[derive(Clone, Default)]
pub(super) struct Counterparts {
    /// The names in the saved trace.
    names: HashSet<Name>,
    /// What has become of names: those that are still in use are their own successors.
    successors: HashMap<Name, Name>,
    /// Whether a name that the trace does not have may replace one without a known successor.
    pub accepts_new_names: bool,
}

impl Counterparts {
    pub fn of(trace: &[String]) -> Counterparts {
        let names = trace.iter().filter_map(|words| Outline::parse(words)?.name).collect();
        Counterparts { names, ..Counterparts::default() }
    }

    /// Records that an action was taken for a saved step.
    pub fn learn(&mut self, was: &str, is: &Transition, instance: &Instance) {
        let [old, new] = [Outline::parse(was), Outline::of(is, instance)].map(|step| step?.name);
        self.successors.extend(old.zip(new));
    }

    /// The enabled action that a saved step has become.
    pub fn find(&self, world: &World, was: &str) -> Option<Transition> {
        if let Some(ticks) = saved::ticks(was) {
            let ticks = ticks.min(world.ticks_possible());
            return (ticks > 0).then(|| TransitionKind::Tick(ticks).into());
        }
        let outline = Outline::parse(was);
        if outline.as_ref().is_some_and(|it| !may_be_enabled(world, it.frame)) {
            return None;
        }
        if let Some(same) = saved::taken(world, was) {
            return Some(same.action);
        }
        let Some(old) = outline else { return crash_or_restart(world, was) };
        let instance = &world.system.instance;
        let enabled = match old.frame {
            Frame::Call(call) => calls(world, call, was),
            frame => {
                let has_frame = |kind| Frame::of(kind) == Some(frame);
                world.enabled_where(Draws::Near(&saved::choices(was)), has_frame)
            }
        };
        let tokens = Tokens::of(was);
        let alike = enabled.into_iter().filter_map(|action| {
            let new = Outline::of(&action, instance)?;
            let words = instance.stored_step(&action);
            let shared = tokens.similarity(&Tokens::of(&words));
            let rank = (old.name == new.name, shared, similarity(&words, was));
            self.is_successor(world, &old, &new).then_some((rank, action))
        });
        // The first of several that are equally similar.
        alike.rev().max_by_key(|(rank, _)| *rank).map(|(_, action)| action)
    }

    /// Whether a saved step may have become this one, which has the same frame.
    fn is_successor(&self, world: &World, was: &Outline, is: &Outline) -> bool {
        match (&was.name, &is.name) {
            _ if was.is_torn != is.is_torn => false,
            // Which operation a call has is up to the workload.
            _ if matches!(was.frame, Frame::Call(_)) => true,
            (Some(old), Some(new)) if old != new => match self.successors.get(old) {
                Some(known) => known == new,
                None => {
                    self.accepts_new_names && !self.names.contains(new) && !is_armed(world, old)
                }
            },
            (old, new) => old == new,
        }
    }
}

/// Rules out most steps that are not enabled, without formatting any value.
fn may_be_enabled(world: &World, frame: Frame) -> bool {
    let pending = &world.waiting;
    match frame {
        Frame::Deliver(from, to) | Frame::Lose(from, to) | Frame::Duplicate(from, to) => {
            pending.flights.iter().any(|flight| (flight.from, flight.to) == (from, to))
        }
        Frame::Fire(node) => pending.timers.iter().any(|it| it.node == node && it.wait.lo == 0),
        Frame::Call(_) => true,
    }
}

/// Whether a timer with this name is armed, so that it can't have been renamed.
fn is_armed(world: &World, name: &Name) -> bool {
    let firings = world.waiting.timers.iter().map(|it| TransitionKind::Fire(it.node, it.timer));
    let mut names = firings.filter_map(|it| Outline::of(&it.into(), &world.system.instance)?.name);
    names.any(|armed| armed == *name)
}

/// The counterpart of a crash or a restart, whose details depend on the disk. For example, a power
/// loss is a plain crash if the node now syncs all its saves.
fn crash_or_restart(world: &World, was: &str) -> Option<Transition> {
    if let Some(node) = saved::restarted(was) {
        let restart = TransitionKind::Restart(node).into();
        let wish = Transition { choices: saved::choices(was), ..restart };
        return substitute::nearest(world, &wish, world.system.instance.settings().clients);
    }
    let node = saved::crashed(was)?;
    let is_crash = |kind| matches!(kind, TransitionKind::Crash(crashed, _) if crashed == node);
    let crashes = world.enabled_where(Draws::Near(&saved::choices(was)), is_crash);
    substitute::most_similar(&world.system.instance, crashes, was)
}

/// The enabled actions of a saved call. The workload makes the choices that give the most similar
/// operation, whatever their indices are now. The client may have become another process, because
/// the outcome of an earlier call is unknown in only one of the two runs.
fn calls(world: &World, call: CallId, was: &str) -> Vec<Transition> {
    let instance = &world.system.instance;
    let clients = instance.settings().clients;
    if clients == 0 {
        return Vec::new();
    }
    let (caller, saved_choices) = (client(call, clients), saved::choices(was));
    let name = Outline::parse(was).and_then(|it| it.name);
    let rank = |(drawn, kind): &(Vec<u32>, TransitionKind)| {
        let action = Transition::from(*kind);
        let has_name = Outline::of(&action, instance).and_then(|it| it.name) == name;
        // If the operation has been renamed, only the saved choices say which one it is.
        let likeness = has_name.then(|| {
            let text = instance.stored_step(&action);
            (action.node() == saved::callee(was), similarity(&text, saved::event(was)))
        });
        (likeness, saved_choices.starts_with(drawn))
    };
    let options = world.chosen_calls(caller as usize, &saved_choices, DRAWS_MAX);
    let best = options.into_iter().rev().max_by_key(rank).map(|(drawn, _)| drawn);
    let choices = best.filter(|drawn| !saved_choices.starts_with(drawn)).unwrap_or(saved_choices);
    world.enabled_where(Draws::Near(&choices), |kind| match kind {
        TransitionKind::Call(own, ..) => {
            (client(own, clients), own.number) == (caller, call.number)
        }
        _ => false,
    })
}
