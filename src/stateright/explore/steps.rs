//! Describes the steps of a scenario for the explorer's page.
//!
//! stateright formats an action without its state, and does not know the trace's step numbers.
//! A list has only the words of its steps, so that a long run opens quickly. The page asks for the
//! rest when a step is selected.

use seedbed_pages::diagram::diagram_of;
use seedbed_pages::{step, viewer};
use serde_json::{Value, json};
use stateright::Model;

use crate::world::{Finding, Transition, Wording, World, digest_of};
use crate::{WorldModel, violation_text};

use super::opening::{Opening, STARTS_MAX};
use super::walk::{self, Walk};

/// The most entries in a list of choices.
const CHOICES_MAX: usize = 1_000;

/// The steps of one scenario, and the trace at whose end the explorer opens.
pub(super) struct Steps {
    pub(super) model: WorldModel,
    pub(super) opening: Opening,
    /// The indices of the trace's steps. There are none if there is no trace.
    trace_indices: Vec<usize>,
    /// The states of the trace, which most requests are about.
    trace_path: Vec<(World, Option<Transition>)>,
    /// The number that each step of `trace_indices` has in the trace, or none if the numbers count
    /// up.
    trace_numbers: Vec<usize>,
    /// The indices of the explorer's properties that the trace violates.
    pub(super) trace_violates: Vec<usize>,
    /// Whether the world has more than [`STARTS_MAX`] initial states.
    pub(super) has_more_starts: bool,
}

impl Steps {
    pub(super) fn new(model: WorldModel, opening: Opening) -> Steps {
        let (trace, numbers) =
            opening.steps.split_once("?numbers=").unwrap_or((&opening.steps, ""));
        let end = walk::indices(trace).and_then(|indices| Walk::at(&model, &indices, &[]));
        let mut trace_violates = end.as_ref().map(|end| violated(&model, end)).unwrap_or_default();
        if let Some(violation) = &opening.violation {
            let named = model.properties().iter().position(|it| it.name == violation.property);
            trace_violates.extend(named.filter(|index| !trace_violates.contains(index)));
        }
        let (trace_indices, trace_path) =
            end.map(|end| (end.indices, end.path)).unwrap_or_default();
        let trace_numbers = numbers.split(',').map_while(|number| number.parse().ok()).collect();
        let has_more_starts = World::initial_states(&opening.instance).nth(STARTS_MAX).is_some();
        Steps {
            model,
            opening,
            trace_indices,
            trace_path,
            trace_numbers,
            trace_violates,
            has_more_starts,
        }
    }

    /// The address of the end of the trace. It is empty if there is no trace.
    pub(super) fn trace_address(&self) -> String {
        walk::address(&self.trace_indices)
    }

    /// The path with this address, if there is one.
    pub(super) fn walk(&self, address: &str) -> Option<Walk<'_>> {
        let indices = walk::indices(address)?;
        Walk::at(&self.model, &indices, &self.trace_path[..self.steps_on_trace(&indices)])
    }

    /// The starts, as a list. `judges` says whether it names the properties that each violates.
    pub(super) fn starts(&self, judges: bool) -> Value {
        choices(Walk::starts(&self.model).map(|start| self.entry(&start, 0, judges)))
    }

    /// The steps that can follow a path, as a list.
    pub(super) fn next(&self, mut walk: Walk<'_>, judges: bool) -> Value {
        let enabled = walk.enabled().into_iter().enumerate();
        choices(enabled.filter_map(|(index, action)| {
            walk.push(index, action)?;
            let entry = self.entry(&walk, self.number(&walk.indices), judges);
            walk.pop();
            Some(entry)
        }))
    }

    /// The steps of a path, as a list.
    pub(super) fn all(&self, mut walk: Walk<'_>, judges: bool) -> Value {
        let on_trace = self.steps_on_trace(&walk.indices);
        let cycle = self.opening.cycle.filter(|_| walk.indices == self.trace_indices);
        let (mut entries, mut precedes_tick) = (Vec::new(), false);
        while let Some(step) = walk.indices.len().checked_sub(1) {
            let number = self.number_of(step, on_trace);
            let mut entry = self.entry(&walk, number, judges);
            // The words of a tick count the ticks before it.
            entry["isCounted"] = (precedes_tick && walk.ends_in_tick()).into();
            entry["repeats"] = cycle.is_some_and(|cycle| number > cycle).into();
            entries.push(entry);
            precedes_tick = walk.ends_in_tick();
            walk.pop();
        }
        entries.into_iter().rev().collect()
    }

    /// The last step of a path, as an entry of a list.
    fn entry(&self, walk: &Walk<'_>, number: usize, judges: bool) -> Value {
        json!({
            "action": format!("{number:>3}  {}", walk.words()),
            "actionIndex": walk.indices.last(),
            "fingerprint": format!("{:x}", digest_of(walk.world())),
            "violated": judges.then(|| self.violated(walk)),
        })
    }

    /// The last step of a path in full: what it violates, and what it changed.
    /// If `isViolated` is true, the first line of `outcome` names the violation.
    pub(super) fn last(&self, walk: &Walk<'_>) -> Value {
        let changes = match walk.last_step() {
            None => step::start(walk.world()).results,
            Some((before, action)) => {
                let marks = Wording::of(before).step(before, action).marks;
                let marks = marks.iter().map(|mark| format!("mark: {mark}"));
                let changes = step::changes_of(before, action, walk.world());
                changes.all().cloned().chain(marks).collect()
            }
        };
        let violation = self.violation(walk);
        let mut outcome = violation_text(&walk.path, violation.as_ref());
        outcome += &self.heading(walk);
        changes.iter().for_each(|change| outcome += &format!("\n  {change}"));
        json!({
            "outcome": outcome,
            "isViolated": violation.is_some(),
            "violated": self.violated(walk),
        })
    }

    /// A path as the trace viewer's data, and the position in the path of each of its rows. Its
    /// point of no return needs a search, which may take seconds.
    pub(super) fn run(&self, walk: &Walk<'_>, has_point_of_no_return: bool) -> Value {
        let on_trace = self.steps_on_trace(&walk.indices);
        let violation = self.violation(walk);
        let diagram = if has_point_of_no_return {
            self.model.diagram(&walk.path, violation.as_ref())
        } else {
            diagram_of(&walk.path, violation.as_ref())
        };
        let positions = Vec::from_iter(diagram.rows.iter().map(|row| row.step));
        let numbers = Vec::from_iter(positions.iter().map(|step| self.number_of(*step, on_trace)));
        let mut trace = viewer::data_of_path(&walk.path, &diagram, violation.as_ref());
        for (row, number) in numbers.iter().enumerate() {
            trace["steps"][row]["number"] = json!(number);
        }
        let stem = self.opening.cycle.filter(|_| walk.indices == self.trace_indices);
        trace["cycle"] = json!(stem.and_then(|stem| numbers.iter().position(|it| *it > stem)));
        let mut run = json!({ "positions": positions });
        run["trace"] = trace;
        run
    }

    /// The last step of a path, as the reasons in a listing name it.
    pub(super) fn heading(&self, walk: &Walk<'_>) -> String {
        format!("step {}, {}", self.number(&walk.indices), walk.words())
    }

    /// What a path violates. The trace may violate a property as a whole, and in no single state.
    fn violation(&self, walk: &Walk<'_>) -> Option<Finding> {
        let found = self.model.violation(&walk.path);
        match self.opening.violation.as_ref().filter(|_| walk.indices == self.trace_indices) {
            Some(whole) => found.filter(|it| it.property == whole.property).or(Some(whole.clone())),
            None => found,
        }
    }

    /// The indices of the explorer's properties that a path violates.
    fn violated(&self, walk: &Walk<'_>) -> Vec<usize> {
        let is_trace = walk.indices == self.trace_indices;
        if is_trace { self.trace_violates.clone() } else { violated(&self.model, walk) }
    }

    /// How many steps of a path, from its start on, are those of the trace.
    fn steps_on_trace(&self, indices: &[usize]) -> usize {
        indices.iter().zip(&self.trace_indices).take_while(|(own, traced)| own == traced).count()
    }

    /// The number of the last step of a path.
    pub(super) fn number(&self, indices: &[usize]) -> usize {
        self.number_of(indices.len() - 1, self.steps_on_trace(indices))
    }

    /// The number of the step with this index. The first `on_trace` steps of its path follow the
    /// trace, and have the trace's numbers.
    fn number_of(&self, step: usize, on_trace: usize) -> usize {
        let last_shared = on_trace.checked_sub(1).map(|last| last.min(step));
        let numbered = |shared: usize| Some(self.trace_numbers.get(shared)? + step - shared);
        last_shared.and_then(numbered).unwrap_or(step)
    }
}

/// A list of choices. If there are too many, its last entry says so.
fn choices(mut entries: impl Iterator<Item = Value>) -> Value {
    let mut listed = Vec::from_iter(entries.by_ref().take(CHOICES_MAX));
    if entries.next().is_some() {
        listed
            .push(json!({ "action": format!("only the first {CHOICES_MAX} choices are listed") }));
    }
    listed.into()
}

/// The indices of the explorer's properties that the last state of a path violates.
fn violated(model: &WorldModel, walk: &Walk<'_>) -> Vec<usize> {
    let properties = model.properties().into_iter().enumerate();
    let violated = properties.filter(|(_, property)| !(property.condition)(model, walk.world()));
    violated.map(|(index, _)| index).collect()
}
