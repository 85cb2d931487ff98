//! The point of no return of a run that violates a property: the first step after which the
//! violation is inevitable.
//!
//! A state is lost if every path from it without further faults violates the property. So no path
//! may end without a violation, and none may enter a cycle. The search goes back from the
//! violation, state by state. It is exhaustive, or returns nothing.

use std::collections::HashSet;

use crate::check::space::Space;
use crate::world::{Budget, Effort, Evaluator, Transition, Work, World};

use super::metered::{has_long_eager_chains, metered};

pub use super::released::analysis::point_of_no_return;

/// The maximum number of states that the search for one run may visit.
pub const STATES_MAX: usize = 30_000;

/// The search may execute one handler for every `STATES_OF_HANDLER` states of its budget. Most
/// steps recur in many states.
const STATES_OF_HANDLER: usize = 3;

/// The search gives up on a longer path. On one that has no end, each state may be larger than the
/// last.
const DEPTH_MAX: usize = 300;

/// The step after which the violation is inevitable, counted from 1. The last world of the path
/// violates the property. `None` if the search needs more than `states_max` states, or more work
/// than these allow.
pub fn find(
    path: &[(World, Option<Transition>)],
    evaluator: &Evaluator,
    states_max: usize,
) -> Option<usize> {
    let first_broken = path.iter().position(|(world, _)| evaluator.examine(world).is_some())?;
    let chooses = path.iter().flat_map(|(_, action)| action).any(|it| !it.choices.is_empty());
    if chooses && has_long_eager_chains(&path[0].0.system.instance) {
        return None;
    }
    let mut effort = Effort::of(states_max);
    let work = Work::of((states_max / STATES_OF_HANDLER) as u64);
    let instance = metered(&path[0].0.system.instance, &work);
    // What this checker learns is false once the work is exceeded, so it is not the caller's.
    let evaluator = Evaluator::new(&instance);
    for lost in (1..=first_broken).rev() {
        let before = path[lost - 1].0.counted_by(&instance);
        let is_avoidable = is_avoidable(&before, &evaluator, &mut effort)?;
        if work.is_exceeded() {
            return None;
        } else if is_avoidable {
            return Some(lost);
        }
    }
    Some(0)
}

/// One world on the path of the depth-first search, and the actions that are left to try, the next
/// one last.
struct Branch {
    world: World,
    next: Vec<Transition>,
}

/// Whether some path avoids the violation; `None` if there are too many states.
#[expect(clippy::mutable_key_type, reason = "what a step has looked at is no part of a world")]
fn is_avoidable(world: &World, evaluator: &Evaluator, effort: &mut Effort) -> Option<bool> {
    let space = Space::new(&world.system.instance).with_ends();
    let mut calm = world.clone();
    calm.system.end_faults();
    calm.system.set_budget(Budget::Joins, world.system.budgets().joins);
    let mut seen = HashSet::from([calm.clone()]);
    let mut path: Vec<Branch> = vec![branch(&space, calm)];
    while let Some(branch_now) = path.last_mut() {
        let Some(action) = branch_now.next.pop() else {
            path.pop();
            continue;
        };
        let next =
            space.next_state(&branch_now.world, &action).expect("an enabled action can be done");
        if evaluator.so_far(&next).is_some() {
            continue;
        }
        if !seen.insert(next.clone()) {
            if path.iter().any(|earlier| earlier.world == next) {
                return Some(true);
            }
            continue;
        }
        effort.keep(&next).filter(|()| path.len() < DEPTH_MAX)?;
        let branch = branch(&space, next);
        if branch.next.is_empty() && evaluator.at_rest(&branch.world).is_none() {
            return Some(true);
        }
        path.push(branch);
    }
    // If only faults are enabled, this world is the end.
    Some(seen.len() == 1 && !world.can_go_on() && evaluator.at_rest(world).is_none())
}

fn branch(space: &Space, world: World) -> Branch {
    let mut next = space.transitions(&world);
    next.retain(|action| !action.is_fault());
    next.reverse();
    Branch { world, next }
}
