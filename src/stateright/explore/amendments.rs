//! What the proxy changes in the explorer's answers.
//!
//! stateright formats an action without its state, and knows neither the scenario's name nor the
//! numbers of a trace's steps. Its page also says *safety holds* for a property until its own
//! search has found a violation, even beside a state that violates the property.

use serde_json::Value;
use stateright::Model;

use crate::stateright::WorldModel;
use crate::trace::step;
use crate::world::Wording;

use super::walk::{self, Walk};

/// Amends the answers about one scenario.
pub(super) struct Amendments {
    model: WorldModel,
    name: String,
    /// The address of the end of the trace. It is empty if there is no trace.
    pub(super) trace: String,
    trace_indices: Vec<usize>,
    /// The number that each step on the way there has in the trace, or none if they count up.
    trace_numbers: Vec<usize>,
    /// The indices of the properties that the end of the trace violates.
    trace_violates: Vec<usize>,
}

impl Amendments {
    /// `steps` is the result of `AnyScenario::locate` or `locate_with_numbers`, or empty.
    pub(super) fn new(model: WorldModel, name: &str, steps: &str) -> Amendments {
        let (trace, numbers) = steps.split_once("?numbers=").unwrap_or((steps, ""));
        let end = Walk::at(&model, trace);
        let trace_violates = end.map(|end| violated(&model, &end)).unwrap_or_default();
        Amendments {
            name: name.to_owned(),
            trace: trace.to_owned(),
            trace_indices: walk::indices(trace).unwrap_or_default(),
            trace_numbers: numbers.split(',').map_while(|number| number.parse().ok()).collect(),
            trace_violates,
            model,
        }
    }

    /// Amends the status of the search.
    pub(super) fn status(&self, status: &mut Value) {
        status["model"] = self.name.as_str().into();
        let recent = match status["recent_path"].as_str() {
            None => "not started".to_owned(),
            Some(actions) => {
                let mut starts = Walk::starts(&self.model);
                starts.find_map(|start| self.retold(start, actions)).unwrap_or_default()
            }
        };
        status["recent_path"] = recent.into();
        self.shorten_discoveries(status);
        name_counterexample(status, &self.trace_violates, &self.trace);
    }

    /// Ends each discovered path at its first violation, as a trace does. stateright's path may
    /// go on from there.
    fn shorten_discoveries(&self, status: &mut Value) {
        for (index, property) in self.model.properties().iter().enumerate() {
            let discovery = status["properties"][index][2].as_str();
            let Some(walk) = discovery.and_then(|it| Walk::at(&self.model, it)) else { continue };
            let mut worlds = walk.path.iter().map(|(world, _)| world);
            if let Some(step) = worlds.position(|it| !(property.condition)(&self.model, it)) {
                name_counterexample(status, &[index], &walk::address(&walk.indices[..=step]));
            }
        }
    }

    /// Amends the steps that can follow the path with this address.
    pub(super) fn next_steps(&self, address: &str, steps: &mut [Value]) {
        let Some(mut walk) = Walk::at(&self.model, address) else {
            let starts = Walk::starts(&self.model);
            return starts.zip(steps).for_each(|(start, shown)| self.last_step(&start, shown));
        };
        for (index, (action, shown)) in walk.enabled().into_iter().zip(steps).enumerate() {
            if walk.push(index, action).is_some() {
                self.last_step(&walk, shown);
                walk.pop();
            }
        }
    }

    /// The diagram of the path with this address.
    pub(super) fn picture(&self, address: &str) -> Option<String> {
        let walk = Walk::at(&self.model, address)?;
        Some(self.model.picture(&walk.path, |step| self.number(&walk.indices[..=step])))
    }

    /// Describes the last step of a path.
    fn last_step(&self, walk: &Walk<'_>, shown: &mut Value) {
        let changes = match walk.last_step() {
            None => step::start(walk.world()).results,
            Some((before, action)) => {
                let marks = Wording::of(before).step(before, action).marks;
                let marks = marks.iter().map(|mark| format!("mark: {mark}"));
                let changes = step::changes_of(before, action, walk.world());
                changes.all().cloned().chain(marks).collect()
            }
        };
        let mut outcome = self.model.violation_text(&walk.path) + &self.heading(walk);
        changes.iter().for_each(|change| outcome += &format!("\n  {change}"));
        shown["action"] = format!("{:>3}  {}", self.number(&walk.indices), walk.words()).into();
        shown["outcome"] = outcome.into();
        name_counterexample(shown, &violated(&self.model, walk), &walk::address(&walk.indices));
    }

    /// The last step of a path, as the reasons in a listing name it.
    fn heading(&self, walk: &Walk<'_>) -> String {
        format!("step {}, {}", self.number(&walk.indices), walk.words())
    }

    /// The number of the last step of a path. As far as the path follows the trace, its steps have
    /// the trace's numbers.
    fn number(&self, indices: &[usize]) -> usize {
        let shared = indices.iter().zip(&self.trace_indices).take_while(|(a, b)| a == b).count();
        match shared.checked_sub(1).and_then(|last| self.trace_numbers.get(last)) {
            Some(number) => number + indices.len() - shared,
            None => indices.len() - 1,
        }
    }

    /// The numbers and words of a path that stateright gives as the `Debug` text of its actions.
    /// `None` if the path does not begin at this start.
    fn retold(&self, mut walk: Walk<'_>, actions: &str) -> Option<String> {
        let mut rest = actions.strip_prefix('[')?.strip_suffix(']')?;
        let mut steps = vec![self.heading(&walk)];
        while !rest.is_empty() {
            let mut enabled = walk.enabled().into_iter().enumerate();
            let (after, index, action) = enabled.find_map(|(index, action)| {
                Some((rest.strip_prefix(&format!("{action:?}"))?, index, action))
            })?;
            walk.push(index, action)?;
            steps.push(self.heading(&walk));
            rest = after.trim_start_matches(", ");
        }
        Some(steps.join("; "))
    }
}

/// The indices of the explorer's properties that the end of a path violates.
fn violated(model: &WorldModel, walk: &Walk<'_>) -> Vec<usize> {
    let properties = model.properties().into_iter().enumerate();
    let violated = properties.filter(|(_, property)| !(property.condition)(model, walk.world()));
    violated.map(|(index, _)| index).collect()
}

/// Names a path as the counterexample to some properties. stateright lists each property as its
/// expectation, its name, and the address of its discovery.
fn name_counterexample(shown: &mut Value, properties: &[usize], address: &str) {
    for property in properties {
        if let Some(discovery) = shown.pointer_mut(&format!("/properties/{property}/2")) {
            *discovery = address.into();
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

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

    fn amendments(steps: &str) -> Amendments {
        let scenario = Scenario::<Coin>::new().clients(1).calls(2).workload(|_| (NodeId(0), ()));
        let scenario = scenario.each_node("heads", |coin| coin.0 == "heads");
        let instance = scenario.node_names(["coin"]).instance();
        Amendments::new(WorldModel::for_explorer(&instance), "toss", steps)
    }

    #[test]
    fn the_progress_of_a_search_is_in_words() {
        let amendments = amendments("");
        let walk = Walk::at(&amendments.model, "0/1/0").expect("there are two calls");
        let actions = Vec::from_iter(walk.path.into_iter().filter_map(|(_, action)| action));
        let mut status = json!({ "recent_path": format!("{actions:?}") });
        amendments.status(&mut status);
        assert_eq!(
            status["recent_path"],
            "step 0, start; step 1, p0#0 calls () at coin 1, choosing side = \"tails\"; \
             step 2, p0#1 calls () at coin 1, choosing side = \"heads\""
        );
    }

    #[test]
    fn a_discovery_ends_at_its_first_violation() {
        let mut status = json!({ "properties": [["Always", "heads", "0/1/1"]] });
        amendments("").status(&mut status);
        assert_eq!(status["properties"][0][2], "0/1");
    }

    #[test]
    fn a_path_that_leaves_the_trace_counts_on_from_there() {
        let amendments = amendments("0/1/0?numbers=0,2,5");
        let paths: [&[usize]; 4] = [&[0, 1, 0], &[0, 1, 1], &[0, 0, 0], &[1, 1]];
        assert_eq!(paths.map(|path| amendments.number(path)), [5, 3, 2, 1]);
    }
}
