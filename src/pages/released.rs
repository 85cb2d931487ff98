//! The released functions that explain, draw and export a run.

use seedbed_engine::released::transitions;
use seedbed_traces::current_path;

use crate::protocol::NodeId;
use crate::world::verify::{PropertyChecker, Violation};
use crate::world::{Action, Finding, Instance, Model, World};

use super::diagram::{Diagram, Row, diagram_of, diagram_with_point};
use super::explanation::{Explanation, explain, nodes_that_decide};
use super::itf::export_path;
use super::listing::Listing;
use super::step::{Changes, changes_of, description};

/// The diagram of a path of worlds and the actions between them.
#[inline]
pub fn diagram(path: &[(World, Option<Action>)], violation: Option<&Violation>) -> Diagram {
    diagram_of(&current_path(path), violation.map(Finding::from).as_ref())
}

impl Row {
    /// The row of an action at a time.
    #[inline]
    pub fn new(step: usize, time: u64, action: &Action, machine: &dyn Model) -> Row {
        Row::of_step(step, time, &action.transition(machine), machine)
    }
}

/// The nodes whose states decide that a property is false in the last state, each with the step
/// that it has its state from. Step 0 is the start.
#[inline]
pub fn deciding_nodes(
    path: &[(World, Option<Action>)],
    violation: &Violation,
) -> Vec<(NodeId, usize)> {
    nodes_that_decide(&current_path(path), &violation.into())
}

/// Explains the violation at the end of a run. Nothing decides the properties that every scenario
/// has.
#[inline]
pub fn explanation(path: &[(World, Option<Action>)], violation: &Violation) -> Explanation {
    explain(&current_path(path), &violation.into())
}

/// Writes a finite path as ITF; `source` says where it comes from.
#[inline]
pub fn export(path: &[(World, Option<Action>)], source: &str) -> String {
    export_run(path, None, source)
}

/// Writes a run as ITF. After its last state, an endless run goes on with the state after `repeats`
/// steps, and so on for ever.
#[inline]
pub fn export_run(
    path: &[(World, Option<Action>)],
    repeats: Option<usize>,
    source: &str,
) -> String {
    export_path(&current_path(path), repeats, source)
}

/// The diagram of a run, with its point of no return.
#[inline]
pub fn drawn(
    path: &[(World, Option<Action>)],
    violation: Option<&Violation>,
    property_checker: &PropertyChecker,
    states_max: usize,
) -> (Diagram, Option<usize>) {
    diagram_with_point(
        &current_path(path),
        violation.map(Finding::from).as_ref(),
        property_checker.evaluator(),
        states_max,
    )
}

/// The changes of a step, and what was lost in it.
#[inline]
pub fn changes_by(before: &World, action: &Action, after: &World) -> Changes {
    changes_of(before, &before.transition(action), after)
}

/// A step as the explorer shows it: the changes, the marks, and the state after it.
#[inline]
pub fn describe(before: &World, action: &Action, after: &World) -> String {
    description(before, &before.transition(action), after)
}

impl Listing {
    /// The list of a run, which the diagram shows.
    #[doc(hidden)]
    #[inline]
    pub fn new(
        path: &[(World, Option<Action>)],
        violation: Option<&Violation>,
        diagram: Diagram,
        no_return: Option<usize>,
        cycle: Option<usize>,
    ) -> Listing {
        Listing::of_path(
            &current_path(path),
            violation.map(Finding::from).as_ref(),
            diagram,
            no_return,
            cycle,
        )
    }

    /// The list of a run whose states can't be kept: steps and their times alone.
    #[doc(hidden)]
    #[inline]
    pub fn of_actions(instance: &Instance, actions: &[Action]) -> Listing {
        Listing::of_transitions(instance, &transitions(actions, instance))
    }
}

/// A number of things: `1 state`, `2 states`.
#[doc(hidden)]
#[inline]
pub fn counted(count: usize, what: &str) -> String {
    seedbed_support::plural::counted(count, what)
}
