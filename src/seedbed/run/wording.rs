//! Reports and traces in the words that a protocol has chosen for people. Programs read the stored
//! spelling, so JSON and trace files never pass through here.

use std::collections::BTreeMap;

use seedbed_support::plural::counted;
use seedbed_traces::evidence::{Evidence, NODES_MAX};

use crate::check::CheckOutcome;
use crate::scenario::AnyScenario;
use crate::trace::Trace;
use crate::trace::feasible::Feasibility;
use crate::trace::listing::Selection;
use crate::world::{Armed, Finding, InFlightMessage, NodeNames, Transition, Wording, Words, World};

use super::Unsupported;
use super::check_report::Report;
use super::simulate_report::{SEEDS_LISTED, SimulationReport};

impl AnyScenario {
    /// All steps of a trace, in the format of `replay` and of a test's report.
    pub(crate) fn shown_steps(&self, file: &Trace) -> Result<String, Unsupported> {
        let all = Selection { from: Some(0), ..Selection::default() };
        Ok(self.replay_trace(file)?.listing.steps_text(&all))
    }

    /// The text of a report, whose reason is followed by the values that the property compared.
    pub(crate) fn shown_check(&self, report: &Report) -> String {
        let file = report.counterexample().or_else(|| report.skipping_trace());
        let path = file.as_ref().and_then(|file| self.path_of(file));
        let Some((file, path)) = file.zip(path) else { return report.to_string() };
        let mut report = report.clone();
        if let CheckOutcome::Violated(violation) = &mut report.verdict {
            let remarks = seedbed_traces::cycle::remarks(&path, file.cycle, violation);
            violation.reason = [reason_lines(&path, violation), remarks].concat().join("\n  ");
        }
        report.in_time = report.in_time.map(|found| self.shown_feasibility(&file, found));
        let Ok(steps) = self.shown_steps(&file) else { return report.to_string() };
        std::fmt::from_fn(|f| report.write(f, &steps)).to_string()
    }

    /// The lines that name the other properties which fail at the end of a trace.
    pub(crate) fn also_violated(&self, file: &Trace) -> Vec<String> {
        let run = self.path_of(file).zip(file.violation.as_ref());
        run.map(|(path, violation)| Evidence::of(&path, violation).also_violated())
            .unwrap_or_default()
    }

    /// A report whose listed seeds have the reasons that `check` gives, with a note if its seeds
    /// violate several properties.
    pub(crate) fn shown_simulation(&self, mut report: SimulationReport) -> SimulationReport {
        let names = NodeNames::of(&*self.instantiate(&report.settings).machine);
        let mut counts: BTreeMap<String, usize> = BTreeMap::new();
        for (place, failure) in report.violations.iter_mut().enumerate() {
            let is_explained = place < SEEDS_LISTED && self.checkable();
            let path = is_explained.then(|| self.path_of(&failure.counterexample(&self.name)));
            failure.violation.reason = match path.flatten() {
                Some(path) => reason_lines(&path, &failure.violation).join("\n    "),
                None => names.substituted(&failure.violation.reason),
            };
            *counts.entry(failure.violation.property.clone()).or_default() += 1;
        }
        if counts.len() > 1 {
            let counts =
                counts.iter().map(|(name, n)| format!("\"{name}\" in {}", counted(n, "run")));
            report.notes.push(format!("violated: {}", Vec::from_iter(counts).join(", ")));
        }
        report
    }

    /// The result of a test of feasibility, whose texts each begin with a message or a timer.
    pub(crate) fn shown_feasibility(&self, file: &Trace, mut found: Feasibility) -> Feasibility {
        let Some(path) = self.path_of(file) else { return found };
        let (wording, spellings) = (Wording::of(&path[0].0), spellings(&path));
        let texts = match &mut found {
            Feasibility::Possible(timed) => timed.took.iter_mut().map(|(what, _)| what).collect(),
            Feasibility::Impossible(reasons) => Vec::from_iter(reasons),
            Feasibility::Unknown(_) => Vec::new(),
        };
        for text in texts {
            // Of two phrases that both begin the text, the longer one is the later.
            let respelled = spellings
                .iter()
                .rev()
                .find_map(|(stored, shown)| Some(format!("{shown}{}", text.strip_prefix(stored)?)));
            *text = wording.names.substituted(respelled.as_ref().unwrap_or(text));
        }
        found
    }

    fn path_of(&self, file: &Trace) -> Option<Vec<(World, Option<Transition>)>> {
        let instance = self.world_of(file, &file.settings).ok()?;
        seedbed_traces::followed(&instance, &file.trace).ok().map(|(_, path)| path)
    }
}

/// The reason of a violation at the end of a path, and the values or states that show it.
fn reason_lines(path: &[(World, Option<Transition>)], violation: &Finding) -> Vec<String> {
    let (last, _) = path.last().expect("a path has its start");
    let evidence = Evidence::of(path, violation);
    let mut lines = vec![evidence.reason.clone()];
    lines.extend(evidence.compared.iter().cloned());
    lines.extend(Evidence::states(last, evidence.nodes.iter().copied().take(NODES_MAX)));
    lines.extend(evidence.also_violated());
    lines
}

/// The shown phrase for the stored one of each message and timer of a run.
fn spellings(path: &[(World, Option<Transition>)]) -> BTreeMap<String, String> {
    let (wording, machine) = (Wording::of(&path[0].0), path[0].0.system.instance.machine());
    let mut spellings = BTreeMap::new();
    for (world, _) in path {
        for message in &world.waiting.flights {
            let InFlightMessage { from, to, msg, .. } = message;
            let stored = format!("{} from {from} to {to}", machine.words(*msg));
            spellings.entry(stored).or_insert_with(|| wording.message(message));
        }
        for Armed { node, timer, .. } in &world.waiting.timers {
            let stored = format!("{node}'s timer {}", machine.words(*timer));
            spellings
                .entry(stored)
                .or_insert_with(|| format!("{node}'s {}", wording.timer(*timer)));
        }
    }
    spellings
}
