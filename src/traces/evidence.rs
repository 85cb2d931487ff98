//! What the last state of a counterexample says about its violation: the values that the property
//! compared, and the other properties that fail there.

use seedbed_checkers::verdict::Verdict as HistoryVerdict;

use crate::protocol::{NodeId, notes};
use crate::world::panics::catch;
use crate::world::{
    Cause, Evaluator, Finding, Kind, Liveness, Property, ROUNDS_TO_SETTLE, Transition, Wording,
    World,
};

/// The most messages of one property that are shown.
const MESSAGES_MAX: usize = 8;

/// The most nodes whose states are listed for a property that does not say what it compared.
pub const NODES_MAX: usize = 7;

/// When a property of quiescence fails, which may be after the last step of the run.
const AT_QUIESCENCE: &str = "once the run is quiescent";

/// The evidence for a violation, as lines of text with the names of nodes.
#[derive(Clone, Debug, Default)]
pub struct Evidence {
    /// The reason of the violation.
    pub reason: String,
    /// The messages of the property's `holds!` and `holds_eq!`.
    pub compared: Vec<String>,
    /// The nodes whose states the property has read, if it has no messages in `compared`.
    pub nodes: Vec<NodeId>,
    /// The other properties that fail in the same state, each with its reason if it gives one.
    pub others: Vec<(&'static str, Option<String>)>,
}

impl Evidence {
    /// The evidence at the end of a run.
    pub fn of(path: &[(World, Option<Transition>)], violation: &Finding) -> Evidence {
        let Some((last, _)) = path.last() else { return Evidence::default() };
        let (instance, names) = (&last.system.instance, Wording::of(last).names);
        let evaluator = Evaluator::new(instance);
        let monitored = monitors_of_last_step(path);
        let reason = names.substituted(&reason(last, violation));
        let mut evidence = Evidence { reason, ..Evidence::default() };
        for (index, property) in instance.properties.iter().enumerate() {
            let is_named = |(name, _): &(&str, _)| *name == property.name;
            if property.name == violation.property {
                let (nodes, messages) = evaluated(last, index);
                let lines = messages.iter().flat_map(|message| message.lines());
                evidence.compared.extend(lines.map(|line| names.substituted(line)));
                evidence.nodes.extend(nodes);
            } else if !evidence.others.iter().any(is_named) {
                let reported = monitored.iter().find(|(reporter, _)| *reporter == index);
                if reported.is_some() || evaluator.is_violated(last, index) {
                    let compared = || evaluated(last, index).1.into_iter().next();
                    let reason = reported.map(|(_, reason)| reason.clone()).or_else(compared);
                    let reason = match (property.kind, reason) {
                        (Kind::Quiescent, Some(reason)) => {
                            Some(format!("{AT_QUIESCENCE}, {reason}"))
                        }
                        (Kind::Quiescent, None) => Some(AT_QUIESCENCE.to_owned()),
                        (_, reason) => reason,
                    };
                    evidence.others.push((property.name, reason.map(|it| names.substituted(&it))));
                }
            }
        }
        if !evidence.compared.is_empty() {
            evidence.nodes.clear();
        }
        evidence
    }

    /// The states and disks of some nodes, with one line for each node.
    pub fn states(last: &World, nodes: impl Iterator<Item = NodeId>) -> Vec<String> {
        let wording = Wording::of(last);
        let line = |node: NodeId| {
            let state = last.system.node(node).state.map(|state| wording.tree(state).text());
            let state = state.unwrap_or_else(|| "down".to_owned());
            let disk = disk(last, node, &wording).unwrap_or_default();
            wording.names.substituted(&format!("{node} is {state}{disk}"))
        };
        nodes.map(line).collect()
    }

    /// The lines that name the other properties.
    pub fn also_violated(&self) -> Vec<String> {
        let text = |(name, reason): &(&str, Option<String>)| match reason {
            Some(reason) => format!("also violated: \"{name}\": {reason}"),
            None => format!("also violated: \"{name}\""),
        };
        let texts = self.others.iter().map(text);
        texts.flat_map(|text| Vec::from_iter(text.lines().map(str::to_owned))).collect()
    }
}

/// What a node has on its disk, as the end of a sentence. The steps tell what happened to files.
fn disk(last: &World, node: NodeId, wording: &Wording<'_>) -> Option<String> {
    let node = last.system.node(node);
    let [latest, durable] = [node.disk(), node.durable()].map(|disk| wording.tree(disk).text());
    if latest == "()" || last.system.instance.layers().files.is_some() {
        return None;
    }
    let synced = if latest == durable { String::new() } else { format!(" (synced: {durable})") };
    Some(format!(", and its disk is {latest}{synced}"))
}

/// The reason of the violation in the last state of a run. A history is judged again, because the
/// stored reason may be about the calls of a longer or a symmetric run, or in older words.
pub fn reason(last: &World, violation: &Finding) -> String {
    let instance = &last.system.instance;
    let is_judge = |it: &Property| it.name == violation.property && it.kind == Kind::History;
    let property = instance.properties.iter().position(is_judge);
    let judged = |property| catch(|| instance.machine().judge(property, &last.system.history));
    match property.filter(|_| violation.cause == Cause::Condition).map(judged) {
        Some(Ok(HistoryVerdict::Violated(core))) => core.explanation.join(" "),
        _ => violation.reason.clone(),
    }
}

/// Evaluates a property of states once more, at quiescence if it is one of quiescence. If it is
/// false, returns the nodes for which it is false, and its messages.
fn evaluated(world: &World, property: usize) -> (Vec<NodeId>, Vec<String>) {
    let kind = world.system.instance.properties[property].kind;
    let settled = (kind == Kind::Quiescent).then(|| world.settle(ROUNDS_TO_SETTLE)).flatten();
    let system = &settled.as_ref().unwrap_or(world).system;
    let all = Vec::from_iter(NodeId::all(system.instance.nodes()));
    let pairs = || all.iter().flat_map(|one| NodeId::all(one.0).map(|other| vec![other, *one]));
    let groups: Vec<Vec<NodeId>> = match kind {
        Kind::EachNode => all.iter().map(|node| vec![*node]).collect(),
        Kind::EachPair => pairs().collect(),
        Kind::System | Kind::Quiescent => vec![all.clone()],
        Kind::Liveness(Liveness::Eventually | Liveness::LeadsTo) => vec![all.clone()],
        Kind::History | Kind::Events | Kind::Liveness(_) => Vec::new(),
    };
    for group in groups {
        // The property skips the nodes that have no state.
        let mut only = system.clone();
        for node in all.iter().filter(|node| !group.contains(node)) {
            only.nodes[node.index()].state = None;
        }
        let mut holds = Ok(true);
        let evaluate = || system.instance.machine.holds(property, &only);
        let mut messages = notes::record(|| holds = catch(evaluate)).failures;
        if holds == Ok(false) {
            if messages.len() > MESSAGES_MAX {
                let more = messages.split_off(MESSAGES_MAX).len();
                messages.push(format!("and {more} more"));
            }
            let is_invariant = !matches!(kind, Kind::Liveness(_));
            return (if is_invariant { group } else { Vec::new() }, messages);
        }
    }
    (Vec::new(), Vec::new())
}

/// The violations that monitors report in the last step, each with the index of its property.
fn monitors_of_last_step(path: &[(World, Option<Transition>)]) -> Vec<(usize, String)> {
    let [.., (before, Some(action)), _] = path else { return Vec::new() };
    let properties = before.system.instance.properties.iter().enumerate();
    let monitors = properties.filter(|(_, property)| property.kind == Kind::Events);
    let monitors = Vec::from_iter(monitors.map(|(index, _)| index));
    let reports = notes::record(|| drop(before.next_state(action))).monitors;
    reports.into_iter().map(|(monitor, reason)| (monitors[monitor], reason)).collect()
}
