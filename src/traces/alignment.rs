//! A run that follows a saved trace, and which of its actions stands for which saved step.

use std::sync::Arc;

use crate::world::{Draws, Instance, Transition, TransitionKind, World};

use super::counterpart::Counterparts;
use super::saved::{self, Frame, Outline};
use super::substitute::{self, detour, overdue};

/// How many steps the search for detours may take.
const DETOUR_STEPS_MAX: u64 = 20_000;

/// An action of a run that follows a saved trace.
#[derive(Clone)]
pub(super) struct Aligned {
    pub action: Transition,
    /// The index of the saved step whose counterpart the action is; `None` if it was inserted.
    pub step: Option<usize>,
}

/// A run that follows a saved trace, with the start first. The saved steps keep their order.
pub(super) type Alignment = Vec<Aligned>;

/// The world in which a saved trace begins, and its start.
pub(super) fn start(instance: &Arc<Instance>, trace: &[String]) -> (World, Aligned) {
    let first = trace.first().map_or("", String::as_str);
    let lenient = || substitute::start(instance, &saved::choices(first));
    let (world, action) = saved::start(instance, first).unwrap_or_else(lenient);
    (world, Aligned { action, step: Some(0) })
}

/// Takes the counterpart of each saved step that has one, and never backtracks. With `detours`,
/// other messages may arrive first if a step needs that, and no name may be a new one.
pub(super) fn greedy(
    instance: &Arc<Instance>,
    trace: &[String],
    detours: bool,
) -> (Alignment, Counterparts) {
    let (mut world, start) = start(instance, trace);
    let (mut run, mut counterparts) = (vec![start], Counterparts::of(trace));
    let mut steps_left = if detours { DETOUR_STEPS_MAX } else { 0 };
    for (step, was) in trace.iter().enumerate().skip(1) {
        counterparts.accepts_new_names = steps_left == 0;
        let find = |world: &World| counterparts.find(world, was);
        let mut actions = match find(&world) {
            None if steps_left > 0 => detour(&world, find, &mut steps_left),
            found => Vec::from_iter(found),
        };
        for action in &actions {
            world.execute(action).expect("an enabled action can be done");
        }
        let Some(action) = actions.pop() else { continue };
        counterparts.learn(was, &action, instance);
        run.extend(actions.into_iter().map(|action| Aligned { action, step: None }));
        run.push(Aligned { action, step: Some(step) });
    }
    counterparts.accepts_new_names = false;
    (run, counterparts)
}

/// Whether a run leaves out the first saved delivery from a node after the call at that node which
/// is the saved step with the index `call`.
pub(super) fn lacks_next_message(trace: &[String], run: &Alignment, call: usize) -> bool {
    let callee = saved::callee(&trace[call]);
    let is_from_callee = |step: &usize| {
        let frame = Outline::parse(&trace[*step]).map(|it| it.frame);
        matches!(frame, Some(Frame::Deliver(from, _)) if Some(from) == callee)
    };
    let next = (call..trace.len()).find(is_from_callee);
    next.is_some() && run.iter().all(|it| it.step != next)
}

/// The first saved tick that can't pass in a run, because a timer is due that never fires in the
/// trace. The trace's bug may depend on that timer's not expiring.
pub(super) fn first_blocked_tick(
    instance: &Arc<Instance>,
    trace: &[String],
    run: &Alignment,
) -> Option<usize> {
    let saved = Vec::from_iter(trace.iter().filter_map(|words| Outline::parse(words)));
    let (mut world, _) = start(instance, trace);
    let mut actions = run[1..].iter();
    let mut taken = run[1..].iter().filter_map(|it| it.step).peekable();
    for (step, was) in trace.iter().enumerate().skip(1) {
        let is_cut = saved::ticks(was).is_some_and(|ticks| ticks > world.ticks_possible());
        if taken.next_if_eq(&step).is_some() {
            for aligned in actions.by_ref() {
                world.execute(&aligned.action).expect("the run has taken this action");
                if aligned.step.is_some() {
                    break;
                }
            }
        }
        let is_new_timer = |event: TransitionKind| {
            let Some(own) = event.timer().and(Outline::of(&event.into(), instance)) else {
                return false;
            };
            !saved.iter().any(|it| it.frame == own.frame && it.name == own.name)
                && !world.enabled_where(Draws::Near(&[]), |other| other == event).is_empty()
        };
        if is_cut && overdue(&world).into_iter().any(is_new_timer) {
            return Some(step);
        }
    }
    None
}
