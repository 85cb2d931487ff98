//! The released functions that analyse a run.

use std::sync::Arc;

use seedbed_engine::released::transitions;

use crate::ending::words_with_ending;
use crate::feasible::{Feasibility, feasibility};
use crate::liveness::{unanswered_at_end, violated_by};
use crate::point_of_no_return::find;
use crate::world::verify::{PropertyChecker, Violation};
use crate::world::{Action, Finding, Instance, Liveness, World};

use super::replay::current_path;

/// Looks for times at which a trace of `loose` is possible in `tight`, the same scenario with other
/// bounds. Ticks in the trace are ignored.
#[inline]
pub fn feasible(loose: &Arc<Instance>, tight: &Arc<Instance>, trace: &[Action]) -> Feasibility {
    feasibility(&Instance::entered(loose), &Instance::entered(tight), &transitions(trace, loose))
}

/// The violation if a call is open at the end of a path, and no run without faults answers it. The
/// search is exhaustive; if there are too many states, there is no violation.
#[inline]
pub fn unanswered(path: &[(World, Option<Action>)]) -> Option<Violation> {
    unanswered_at_end(&current_path(path)).map(Violation::from)
}

/// The violation of a liveness property by a path that ends, or whose cycle begins after `cycle`
/// steps.
#[inline]
pub fn violation(
    path: &[(World, Option<Action>)],
    cycle: Option<usize>,
    (property, name, liveness): (usize, &str, Liveness),
) -> Option<Violation> {
    violated_by(&current_path(path), cycle, (property, name, liveness)).map(Violation::from)
}

/// The step after which the violation is inevitable, counted from 1. The last world of the path
/// violates the property. `None` if the search needs more than `states_max` states, or more work
/// than these allow.
#[inline]
pub fn point_of_no_return(
    path: &[(World, Option<Action>)],
    property_checker: &PropertyChecker,
    states_max: usize,
) -> Option<usize> {
    find(&current_path(path), property_checker.evaluator(), states_max)
}

/// A saved trace with the steps that decide its violation.
#[inline]
pub fn with_ending(
    instance: &Arc<Instance>,
    trace: Vec<String>,
    violation: Option<&Violation>,
) -> Vec<String> {
    words_with_ending(&Instance::entered(instance), &trace, violation.map(Finding::from).as_ref()).0
}
