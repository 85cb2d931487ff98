//! Why a run violates a property: what decides that, and the steps that it comes from.
//!
//! - A property of states: a node's state decides it if the property held with the state that the
//!   node had before.
//! - A property of histories: the calls that contradict each other decide it.
//! - A property with a monitor: the steps that changed its monitor decide it.

use seedbed_checkers::verdict::Verdict as HistoryVerdict;

use crate::protocol::{CallId, NodeId, notes};
use crate::world::panics::catch;
use crate::world::{Finding, InFlightMessage, Kind, System, Transition, TransitionKind, World};

use super::step;

pub use super::released::{deciding_nodes, explanation};

/// A run: the worlds, each with the action that leads to the next.
type Run = [(World, Option<Transition>)];

/// What decides that a run violates a property.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Explanation {
    /// Whether the property is one of states.
    pub of_states: bool,
    /// The nodes whose states decide the violation, each with the step that it has its state from.
    /// Step 0 is the start.
    pub nodes: Vec<(NodeId, usize)>,
    /// The calls that contradict each other.
    pub calls: Vec<CallId>,
    /// The steps that changed the property's monitor, each with the change.
    pub monitor: Vec<(usize, String)>,
    /// The messages in flight with whose arrival the property would hold again.
    pub would_undo: Vec<InFlightMessage>,
}

/// Explains the violation at the end of a run. Nothing decides the properties that every scenario
/// has.
pub(crate) fn explain(path: &Run, violation: &Finding) -> Explanation {
    let Some((last, _)) = path.last() else { return Explanation::default() };
    let properties = &last.system.instance.properties;
    let Some(property) = last.system.instance.index_of_violated(violation) else {
        return Explanation::default();
    };
    let mut found = Explanation::default();
    match properties[property].kind {
        Kind::History => found.calls = contradicting_calls(last, property),
        Kind::Events => found.monitor = changes_of_monitor(path, property),
        Kind::Liveness(_) => {}
        kind @ (Kind::EachNode | Kind::EachPair | Kind::System | Kind::Quiescent) => {
            found.of_states = true;
            found.nodes = nodes_that_decide(path, violation);
            // At rest, nothing that is in flight changes a state.
            if kind != Kind::Quiescent {
                found.would_undo = undone_by(last, property);
            }
        }
    }
    found
}

/// The nodes whose states decide that a property is false in the last state, each with the step
/// that it has its state from. Step 0 is the start.
pub(crate) fn nodes_that_decide(path: &Run, violation: &Finding) -> Vec<(NodeId, usize)> {
    let Some((last, _)) = path.last() else { return Vec::new() };
    let (system, instance) = (&last.system, &last.system.instance);
    let Some(property) = instance.properties.iter().position(|it| it.name == violation.property)
    else {
        return Vec::new();
    };
    let machine = instance.machine();
    let decides = |node: NodeId| {
        let Some(before) = since(path, node).checked_sub(1) else { return false };
        let mut other = system.clone();
        other.nodes[node.index()] = path[before].0.system.nodes[node.index()];
        machine.holds(property, &other)
    };
    // What no node's state decides has its reason in the history or in the events.
    if matches!(
        instance.properties[property].kind,
        Kind::History | Kind::Events | Kind::Liveness(_)
    ) {
        return Vec::new();
    }
    let nodes = NodeId::all(instance.nodes()).filter(|node| catch(|| decides(*node)) == Ok(true));
    nodes.map(|node| (node, since(path, node))).collect()
}

/// The steps that produced what a violated property has read: in the history, in the clients' last
/// results, in a node with its disk, or in a monitor. With that part as it was before such a step,
/// the property would hold, or would report other values.
pub(super) fn cited_steps(path: &Run, violation: &Finding) -> Vec<usize> {
    let Some((World { system, .. }, _)) = path.last() else { return Vec::new() };
    let Some(property) = system.instance.index_of_violated(violation) else { return Vec::new() };
    match system.instance.properties[property].kind {
        Kind::System | Kind::Quiescent => cited_by_invariant(path, system, property),
        Kind::Events => cited_by_monitor(path).into_iter().collect(),
        _ => Vec::new(),
    }
}

/// The step from which on something is as it is in the `last` one; `None` if that is the start.
fn first_step(last: usize, is_same: &dyn Fn(usize) -> bool) -> Option<usize> {
    if is_same(0) {
        return None;
    }
    let (mut other, mut same) = (0, last);
    while same - other > 1 {
        let middle = other.midpoint(same);
        if is_same(middle) { same = middle } else { other = middle }
    }
    Some(same)
}

/// The step that told the monitors what they object to in the last one, such as an acknowledgement.
fn cited_by_monitor(path: &Run) -> Option<usize> {
    let [.., (before, Some(action)), _] = path else { return None };
    let report = |step: usize| {
        let mut mixed = before.clone();
        mixed.system.monitors = path[step].0.system.monitors;
        notes::record(|| drop(catch(|| mixed.next_state(action)))).monitors.into_iter().next()
    };
    let reported = report(path.len() - 2);
    first_step(path.len() - 2, &|step| report(step) == reported)
}

fn cited_by_invariant(path: &Run, system: &System, property: usize) -> Vec<usize> {
    let instance = &system.instance;
    let report = |system: &System| {
        let mut holds = None;
        let notes =
            notes::record(|| holds = catch(|| instance.machine().holds(property, system)).ok());
        (holds, notes.failures)
    };
    let reported = report(system);
    if reported.0 != Some(false) {
        return Vec::new();
    }
    let origin = |put_back: &dyn Fn(&mut System, &System)| {
        first_step(path.len() - 1, &|step| {
            let mut mixed = system.clone();
            put_back(&mut mixed, &path[step].0.system);
            report(&mixed) == reported
        })
    };
    let mut steps = vec![
        origin(&|mixed, old| mixed.history.clone_from(&old.history)),
        origin(&|mixed, old| mixed.clients.clone_from(&old.clients)),
    ];
    for node in 0..system.nodes.len() {
        steps.push(origin(&|mixed, old| mixed.nodes[node] = old.nodes[node]));
    }
    steps.into_iter().flatten().collect()
}

/// The last step that changed a node's state.
fn since(path: &Run, node: NodeId) -> usize {
    let state = |n: usize| {
        let node = &path[n].0.system.nodes[node.index()];
        (node.status, node.state)
    };
    (1..path.len()).rev().find(|n| state(*n) != state(n - 1)).unwrap_or(0)
}

/// The calls that contradict each other in the last state's history.
pub(super) fn contradicting_calls(last: &World, property: usize) -> Vec<CallId> {
    let (machine, history) = (last.system.instance.machine(), &last.system.history);
    let Ok(HistoryVerdict::Violated(core)) = catch(|| machine.judge(property, history)) else {
        return Vec::new();
    };
    let calls: Vec<CallId> = history.entries().map(|entry| entry.call).collect();
    core.calls.iter().filter_map(|place| calls.get(*place).copied()).collect()
}

/// The steps that changed the monitor of a property, each with the change.
fn changes_of_monitor(path: &Run, property: usize) -> Vec<(usize, String)> {
    let steps = path.windows(2).enumerate().filter_map(|(n, step)| {
        let mut changes = step::monitors(&step[0].0, &step[1].0).into_iter();
        let (_, change) = changes.find(|(changed, _)| *changed == property)?;
        Some((n + 1, change))
    });
    steps.collect()
}

/// The messages in flight with whose arrival a property of the last state would hold again.
fn undone_by(last: &World, property: usize) -> Vec<InFlightMessage> {
    let machine = last.system.instance.machine();
    let undoes = |n: usize| {
        let mut world = last.clone();
        // It may still take a while.
        world.waiting.flights[n].wait.lo = 0;
        let (from, to, msg) = world.waiting.flights[n].what();
        let arrived = world.next_state(&TransitionKind::Deliver(from, to, msg).into());
        arrived.is_ok_and(|after| catch(|| machine.holds(property, &after.system)) == Ok(true))
    };
    let flights = &last.waiting.flights;
    (0..flights.len()).filter(|n| undoes(*n)).map(|n| flights[n]).collect()
}
