//! A run that violates a property, and the size by which such runs are compared.

use std::sync::Arc;

use serde::Serialize;

use crate::world::{Finding, Instance, Settings, Transition, TransitionKind};

use super::ending::words_with_ending;

/// The size of a run, which shrinking minimizes. Sizes are ordered lexicographically by their
/// fields: faults first, then calls, and so on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Size {
    /// The number of faults.
    pub faults: usize,
    /// The number of calls.
    pub calls: usize,
    /// The number of clients.
    pub processes: u32,
    /// The number of nodes.
    pub nodes: u32,
    /// The number of steps, not counting the start. Each time unit counts as one step, as in the
    /// model checker.
    pub steps: usize,
    /// The sum of all ticks, clock jumps and choices, and of the settings that bound time and
    /// calls.
    pub params: u64,
}

impl Size {
    /// Returns the size of a run in a world with the given settings.
    #[doc(hidden)]
    pub fn of_run(settings: &Settings, actions: &[Transition]) -> Size {
        let count = |wanted: fn(&Transition) -> bool| actions.iter().filter(|a| wanted(a)).count();
        let steps = actions.iter().map(|action| match action.kind {
            TransitionKind::Start => 0,
            TransitionKind::Tick(ticks) => ticks.div_ceil(settings.scale.max(1)) as usize,
            _ => 1,
        });
        let ticks = actions.iter().map(|action| match action.kind {
            TransitionKind::Tick(ticks) => ticks,
            TransitionKind::Jump(_, by) => by.unsigned_abs(),
            _ => action.choices.iter().copied().fold(0, u32::saturating_add),
        });
        Size {
            faults: count(Transition::is_fault),
            calls: count(|action| matches!(action.kind, TransitionKind::Call(..))),
            processes: settings.clients,
            nodes: settings.nodes,
            steps: steps.sum(),
            params: ticks.map(u64::from).sum::<u64>() + assumptions(settings),
        }
    }
}

/// The sum of the world's bounds on time and calls, which a smaller run may not need.
fn assumptions(settings: &Settings) -> u64 {
    let Settings { drift, pause, patience, skew, jump, horizon, calls, .. } = settings;
    [drift, pause, patience, skew, jump, horizon, calls].into_iter().map(|n| u64::from(*n)).sum()
}

/// A counterexample: a run that violates a property.
#[doc(alias = "counterexample")]
#[derive(Debug)]
pub struct FailingRun {
    /// The settings of the run's world.
    pub settings: Settings,
    /// The actions of the run, beginning with the start.
    pub actions: Vec<Transition>,
    /// The violation at the end of the run.
    pub violation: Finding,
}

impl FailingRun {
    /// The run in words, with its ending in its own `world`. `found_in` has the actions' values.
    /// Also returns the number of steps before its cycle, if it ends in one.
    #[doc(hidden)]
    pub fn words(
        &self,
        found_in: &Instance,
        world: &Arc<Instance>,
    ) -> (Vec<String>, Option<usize>) {
        let moved = self.actions.iter().map(|it| it.moved(&*found_in.machine, &*world.machine));
        words_with_ending(world, &moved.collect::<Vec<_>>(), Some(&self.violation))
    }
}
