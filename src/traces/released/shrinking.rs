//! The released functions that shrink a run, and their results.

use std::sync::Arc;

use seedbed_engine::released::actions;

use crate::shrink::{
    FailingRun, ShrinkOptions, ShrunkRun, Size, Unshrinkable, shortest_run, shrink_steps,
};
use crate::world::verify::Violation;
use crate::world::{Action, Instance, Params, Settings};

impl Size {
    /// Returns the size of a run in a world with the given settings.
    #[inline]
    pub fn of(params: &Params, actions: &[Action]) -> Size {
        Size::of_run(&params.into(), &Vec::from_iter(actions.iter().map(Action::unresolved)))
    }
}

/// A counterexample: a run that violates a property.
#[doc(alias = "counterexample")]
#[derive(Debug)]
pub struct Broken {
    /// The settings of the run's world.
    pub params: Params,
    /// The actions of the run, beginning with the start.
    pub actions: Vec<Action>,
    /// The violation at the end of the run.
    pub violation: Violation,
}

impl From<FailingRun> for Broken {
    #[inline]
    fn from(run: FailingRun) -> Self {
        Broken {
            params: Params::from(&run.settings),
            actions: actions(run.actions),
            violation: run.violation.into(),
        }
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
    /// Whether the budget ran out before the run was minimal.
    pub gave_up: bool,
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
#[inline]
pub fn shrink(
    instance: &Arc<Instance>,
    build: &dyn Fn(&Params) -> Arc<Instance>,
    words: &[String],
    nodes_min: u32,
    options: ShrinkOptions,
) -> Result<Shrunk, Unshrinkable> {
    let build = |settings: &Settings| Instance::entered(&build(&settings.into()));
    let ShrunkRun { smallest, before, after, tried, gave_up } =
        shrink_steps(&Instance::entered(instance), &build, words, nodes_min, options)?;
    Ok(Shrunk { smallest: smallest.into(), before, after, tried, gave_up })
}

/// Uses the model checker to find a shortest run of `instance` that violates `property`. Returns
/// `None` if the state space is too large.
#[inline]
pub fn shortest(
    instance: &Arc<Instance>,
    property: &str,
    options: ShrinkOptions,
) -> Option<Broken> {
    shortest_run(&Instance::entered(instance), property, options).map(Broken::from)
}
