//! What the proxy changes in the status of stateright's search.
//!
//! stateright knows neither the scenario's name nor the trace. Its page says *safety holds* for a
//! property until its own search has found a violation, even beside a state that violates the
//! property. It does not mention the properties that its search can't check.

use seedbed_support::plural::counted_as;
use serde::Serialize;
use serde_json::{Value, json};
use stateright::Model;

use crate::WorldModel;
use crate::gate::Phase;
use crate::world::{CALLS_RETURN, Instance, Kind};

use super::opening::STARTS_MAX;
use super::steps::Steps;
use super::walk::{self, Walk};

/// A property that the explorer's search does not decide.
#[derive(Serialize)]
struct Unchecked {
    name: String,
    reason: String,
    /// The address of the trace, if the trace violates the property.
    discovery: Option<String>,
}

impl Unchecked {
    fn new(name: &str, reason: &str) -> Unchecked {
        Unchecked { name: name.to_owned(), reason: reason.to_owned(), discovery: None }
    }
}

/// Amends stateright's status, and adds the keys `phase` and `unchecked`.
pub(super) fn amend(steps: &Steps, phase: Phase, status: &mut Value) {
    status["model"] = steps.opening.name.as_str().into();
    status["phase"] = json!(phase);
    let recent = match status["recent_path"].as_str() {
        None if phase == Phase::NotStarted => "not started".to_owned(),
        None => "searching".to_owned(),
        Some(actions) => Walk::starts(&steps.model)
            .take(STARTS_MAX + 1)
            .find_map(|start| retold(steps, start, actions))
            .unwrap_or_else(|| "searching".to_owned()),
    };
    status["recent_path"] = recent.into();
    shorten_discoveries(steps, status);
    for property in &steps.trace_violates {
        name_counterexample(status, *property, &steps.trace_address());
    }
    status["unchecked"] = json!(unchecked(steps));
}

/// Ends each discovered path at its first violation, as a trace does. stateright's path may go on
/// from there.
fn shorten_discoveries(steps: &Steps, status: &mut Value) {
    for (index, property) in steps.model.properties().iter().enumerate() {
        let discovery = status["properties"][index][2].as_str();
        let Some(walk) = discovery.and_then(|address| steps.walk(address)) else { continue };
        let mut worlds = walk.path.iter().map(|(world, _)| world);
        if let Some(step) = worlds.position(|it| !(property.condition)(&steps.model, it)) {
            name_counterexample(status, index, &walk::address(&walk.indices[..=step]));
        }
    }
}

/// Names a path as the counterexample to a property. stateright lists each property as its
/// expectation, its name, and the address of its discovery.
fn name_counterexample(status: &mut Value, property: usize, address: &str) {
    if let Some(discovery) = status.pointer_mut(&format!("/properties/{property}/2")) {
        *discovery = address.into();
    }
}

/// The numbers and words of a path that stateright gives as the `Debug` text of its actions.
/// `None` if the path does not begin at this start.
fn retold(steps: &Steps, mut walk: Walk<'_>, actions: &str) -> Option<String> {
    let mut rest = actions.strip_prefix('[')?.strip_suffix(']')?;
    let mut headings = vec![steps.heading(&walk)];
    while !rest.is_empty() {
        let mut enabled = walk.enabled().into_iter().enumerate();
        let (after, index, action) = enabled.find_map(|(index, action)| {
            Some((rest.strip_prefix(&WorldModel::debug_text(&action))?, index, action))
        })?;
        walk.push(index, action)?;
        headings.push(steps.heading(&walk));
        rest = after.trim_start_matches(", ");
    }
    Some(headings.join("; "))
}

/// Each property that the search does not decide, once.
fn unchecked(steps: &Steps) -> Vec<Unchecked> {
    let mut all: Vec<Unchecked> = Vec::new();
    for property in left_out(&steps.opening.instance).into_iter().chain(undecided(steps)) {
        if all.iter().all(|earlier| earlier.name != property.name) {
            all.push(property);
        }
    }
    if let Some(violation) = &steps.opening.violation {
        let is_listed = all.iter().any(|it| it.name == violation.property);
        if !is_listed && steps.trace_violates.is_empty() {
            all.push(Unchecked::new(&violation.property, "no single state violates it"));
        }
        if let Some(violated) = all.iter_mut().find(|it| it.name == violation.property) {
            violated.discovery = Some(steps.trace_address());
        }
    }
    all
}

/// The properties that no search of single states can decide in this world.
fn left_out(instance: &Instance) -> Vec<Unchecked> {
    let mut all = Vec::new();
    for property in &instance.properties {
        if matches!(property.kind, Kind::Liveness(_)) {
            all.push(Unchecked::new(property.name, "a liveness property"));
        } else if let Some(setting) = instance.disables(property.kind) {
            all.push(Unchecked::new(property.name, &format!("not evaluated with {setting}")));
        }
    }
    if instance.wants_answers() {
        all.push(Unchecked::new(CALLS_RETURN, "only deadlocks are found"));
    } else if instance.settings().clients > 0 {
        all.push(Unchecked::new(CALLS_RETURN, "calls may block"));
    }
    for name in instance.machine.properties_set_aside() {
        if !instance.property_names().contains(&name) {
            all.push(Unchecked::new(name, "left out"));
        }
    }
    all
}

/// The properties that the search has failed to decide in some state so far.
fn undecided(steps: &Steps) -> Vec<Unchecked> {
    let model = &steps.model;
    let starts = steps.has_more_starts.then(|| format!("only {STARTS_MAX} starts are searched"));
    if let Some(doubt) = starts.or_else(|| model.evaluator.doubt()) {
        return model.properties().iter().map(|it| Unchecked::new(it.name, &doubt)).collect();
    }
    let undecided = model.evaluator.undecided();
    let reason = format!("undecided for {}", counted_as(undecided, "history", "histories"));
    let properties = model.space.instance.properties.iter();
    let judged = properties.filter(|it| it.kind == Kind::History && undecided > 0);
    judged.map(|it| Unchecked::new(it.name, &reason)).collect()
}

#[cfg(test)]
mod tests {
    use super::super::opening::Opening;
    use super::*;
    use crate::prelude::*;

    /// Tosses a coin for each call.
    #[derive(Clone, Debug, PartialEq, Eq, Hash)]
    struct Coin(&'static str);

    impl Protocol for Coin {
        types!();

        fn boot(_: &mut Context<Self>) -> Self {
            Coin("heads")
        }

        fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
            if let Call(call, ()) = input {
                self.0 = ctx.choose_from("side", ["heads", "tails"]);
                ctx.reply(call, ());
            }
        }
    }

    fn tosses() -> Scenario<Coin> {
        let scenario = Scenario::<Coin>::new().clients(1).calls(2).workload(|_| (NodeId(0), ()));
        scenario.node_names(["coin"])
    }

    fn steps_of(scenario: Scenario<Coin>, trace: &str) -> Steps {
        let instance = scenario.instance();
        let model = WorldModel::for_explorer(&instance);
        Steps::new(model, Opening { steps: trace.to_owned(), ..Opening::new("toss", instance) })
    }

    fn steps(trace: &str) -> Steps {
        steps_of(tosses().each_node("heads", |coin| coin.0 == "heads"), trace)
    }

    #[test]
    fn the_progress_of_a_search_is_in_words() {
        let steps = steps("");
        let walk = steps.walk("0/1/0").expect("there are two calls");
        let actions = walk.path.into_iter().filter_map(|(_, action)| action);
        let actions: Vec<<WorldModel as Model>::Action> = actions.map(Into::into).collect();
        let mut status = json!({ "recent_path": format!("{actions:?}") });
        amend(&steps, Phase::Running, &mut status);
        assert_eq!(
            status["recent_path"],
            "step 0, start; step 1, p0#0 calls () at coin 1, choosing side = \"tails\"; \
             step 2, p0#1 calls () at coin 1, choosing side = \"heads\""
        );
    }

    #[test]
    fn a_discovery_ends_at_its_first_violation() {
        let mut status = json!({ "properties": [["Always", "heads", "0/1/1"]] });
        amend(&steps(""), Phase::Running, &mut status);
        assert_eq!(status["properties"][0][2], "0/1");
    }

    #[test]
    fn a_path_that_leaves_the_trace_counts_on_from_there() {
        let steps = steps("0/1/0?numbers=0,2,5");
        let paths: [&[usize]; 4] = [&[0, 1, 0], &[0, 1, 1], &[0, 0, 0], &[1, 1]];
        assert_eq!(paths.map(|path| steps.number(path)), [5, 3, 2, 1]);
    }

    #[test]
    fn a_property_that_the_settings_disable_is_unchecked() {
        let scenario = tosses().nodes(1).each_pair("agree", |one, other| one.0 == other.0);
        let names = unchecked(&steps_of(scenario, "")).into_iter().map(|it| it.name);
        assert_eq!(Vec::from_iter(names), ["agree", CALLS_RETURN]);
    }

    #[test]
    fn a_property_that_panics_does_not_hold() {
        let panics =
            |coin: &crate::scenario::Node<'_, Coin>| coin.0 == "heads" || panic!("it is tails");
        let violates = |trace| steps_of(tosses().each_node("heads", panics), trace).trace_violates;
        assert!(violates("0/0").is_empty());
        assert!(!violates("0/1").is_empty());
    }
}
