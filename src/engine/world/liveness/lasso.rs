//! A fair run that misses a goal.

use crate::world::base::{Cause, Finding};
use crate::world::state::{Goal, World};
use crate::world::step::Transition;
use crate::world::text::Wording;

use super::draws::remark_on_draws;
use super::growth::Growth;

/// The most steps of a stem, and of a cycle, that a suspicion lists.
const STEPS_LISTED: usize = 60;

/// What is the same after each repetition of a cycle.
pub enum Recurrence {
    /// The whole state.
    Exact,
    /// The view that the scenario declares.
    View(Growth),
    /// The state without its numbers. This is no violation.
    Shape(Growth),
}

/// The steps from some world on that miss a goal.
pub struct Lasso {
    /// The stem, and one repetition of the cycle.
    pub actions: Vec<Transition>,
    /// The number of actions before the cycle; `None` if the run ends.
    pub cycle: Option<usize>,
    /// What the cycle repeats.
    pub recurrence: Recurrence,
}

impl Lasso {
    /// This run with further steps before it.
    #[must_use]
    pub fn after(mut self, stem: &[Transition]) -> Lasso {
        self.actions = [stem, &self.actions].concat();
        Lasso { cycle: self.cycle.map(|own| stem.len() + own), ..self }
    }

    /// Whether the run violates its property, and is not only suspected to.
    pub fn is_violation(&self) -> bool {
        !matches!(self.recurrence, Recurrence::Shape(_))
    }

    /// The run with the lower rank is the better one to report: a violation, or a shorter run.
    pub(super) fn rank(&self) -> (bool, usize) {
        (!self.is_violation(), self.actions.len())
    }

    /// The violation of a property by this run.
    pub fn violation(&self, property: &str) -> Finding {
        let reason = match (&self.recurrence, self.cycle) {
            (Recurrence::View(growth), _) => {
                let reason = format!(
                    "a fair run without faults repeats a cycle of views {growth}; this assumes \
                     that nothing which the view leaves out ever ends the cycle"
                );
                return Finding::new(property, Cause::RepeatedView, reason);
            }
            (_, None) => "a run ends without its goal: only faults are still enabled",
            _ => "after the last fault, a fair run comes back for ever to a state without it",
        };
        Finding::new(property, Cause::NoProgress, reason)
    }

    /// A line for each step of this run from a world, which comes after `earlier` steps. A last
    /// line says if the run misses the goal only with certain draws.
    pub fn listed(&self, goal: Goal, first: &World, earlier: usize) -> Vec<String> {
        let (wording, stem) = (Wording::of(first), self.cycle.unwrap_or(self.actions.len()));
        let (mut world, mut lines) = (first.clone(), Vec::new());
        let mut remark = None;
        let listed = stem.saturating_sub(STEPS_LISTED)..stem + STEPS_LISTED;
        for (index, action) in self.actions.iter().enumerate() {
            if index == stem {
                lines.push("      the following steps repeat, with other numbers:".to_owned());
                remark = remark_on_draws(Some(goal), &world, &self.actions[stem..], earlier + stem);
            }
            if listed.contains(&index) {
                let sentence = wording.step(&world, action).sentence;
                lines.push(format!("{:>4}  {sentence}", earlier + index + 1));
            } else if index == 0 || index == listed.end {
                lines.push("      ...".to_owned());
            }
            world.execute(action).expect("a lasso is a run");
        }
        lines.extend(remark.map(|remark| format!("  {remark}")));
        lines
    }
}
