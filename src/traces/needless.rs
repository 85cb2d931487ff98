//! Finds steps that a violation does not need, by replaying the run without them.
//!
//! The causal past only proposes such steps. A property may read more than it follows, and time
//! can't pass a timer that has not fired.
//!
//! Even a shortest run may have such steps if its world is prompt. The search takes a request and
//! its response as one step there, but the violation may need only what the request did at the
//! server, and not that its client learns the result.

use crate::world::{Evaluator, Finding, Transition, World};

use super::taken;

/// The number of steps that the replays of one run may take, in addition to [`ROUNDS`] times the
/// steps of the run.
const STEPS_MAX: usize = 2_000;
const ROUNDS: usize = 2;

/// Returns those of the `proposed` steps that can all be left out together while the run still ends
/// in `violation`. The steps are in ascending order, and the start is step 0.
pub fn confirmed(
    path: &[(World, Option<Transition>)],
    violation: &Finding,
    proposed: &[usize],
) -> Vec<usize> {
    let mut replays = Replays {
        path,
        violation,
        evaluator: Evaluator::new(&path[0].0.system.instance),
        left_out: vec![false; path.len()],
        steps_left: STEPS_MAX + ROUNDS * path.len(),
    };
    replays.leave_out(proposed);
    proposed.iter().copied().filter(|step| replays.left_out[*step]).collect()
}

struct Replays<'a> {
    path: &'a [(World, Option<Transition>)],
    violation: &'a Finding,
    evaluator: Evaluator,
    left_out: Vec<bool>,
    steps_left: usize,
}

impl Replays<'_> {
    /// Leaves out all of these steps, or else tries their halves. The later half is first, since
    /// late steps depend on early ones. So no step before the first of them is left out yet.
    fn leave_out(&mut self, steps: &[usize]) {
        let Some(first) = steps.first().filter(|_| self.steps_left > 0) else { return };
        steps.iter().for_each(|step| self.left_out[*step] = true);
        if self.violates_from(*first) {
            return;
        }
        steps.iter().for_each(|step| self.left_out[*step] = false);
        if steps.len() > 1 {
            let (early, late) = steps.split_at(steps.len() / 2);
            self.leave_out(late);
            self.leave_out(early);
        }
    }

    /// Whether the steps that are left can be taken, and violate the same property.
    fn violates_from(&mut self, first: usize) -> bool {
        let mut world = self.path[first - 1].0.clone();
        for step in (first..self.path.len()).filter(|step| !self.left_out[*step]) {
            self.steps_left = self.steps_left.saturating_sub(1);
            let action = self.path[step - 1].1.as_ref().expect("each step has an action");
            let Some(successor) = taken(&world, action) else { return false };
            world = successor.next;
        }
        // A judge reads the history of the whole run.
        self.steps_left = self.steps_left.saturating_sub(self.path.len());
        let property = world.system.instance.index_of_violated(self.violation);
        property.is_some_and(|property| self.evaluator.is_violated(&world, property))
            || self.evaluator.so_far(&world).is_some_and(|it| it == *self.violation)
    }
}
