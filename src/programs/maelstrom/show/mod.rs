//! How a program's run is shown: as text, and as the page of a space-time diagram.

mod cards;
pub mod diagram;
mod folding;
mod headline;
pub mod listing;

use seedbed::trace::svg::Scale;
use seedbed_support::plural::counted;
use serde_json::Value;

use super::message::Address;
use super::run::Run;
use super::{Summary, Test, Trace, history, statistics, summary, verdict};
use crate::harness::judges::Judges;
use crate::harness::settings::name_of;
use crate::harness::show::{Form, Selection, Show};
use crate::harness::switches::busy_loop;
use crate::harness::text::quoted;
use crate::harness::verdict::Verdict;

/// The most steps of a run that gets a page without `--html`.
const PAGE_STEPS_MAX: usize = 20_000;

impl Show for Test {
    type Node = Address;

    const NOUN: &str = "program";
    const HAS_STEPS: bool = true;
    const CAUSES_OF_DIFFERENCE: &str =
        "files outside the node's folder, the path of that folder, and /proc";
    const UNEXPLAINED_DIFFERENCE: &str =
        "the program is nondeterministic, or its environment or a file that it loads has changed";

    fn node(&self, trace: &Trace, name: &str) -> Result<Address, String> {
        let node = trace.run.names.address(name.to_owned())?;
        if trace.plan.has(node) { Ok(node) } else { Err(format!("the run has no {node}")) }
    }

    fn heading(&self, trace: &Trace) -> String {
        let verdict =
            trace.verdict.clause(&format!(" in {}", counted(trace.run.steps.len(), "step")));
        format!("{}: {verdict} ({})", name_of(&self.settings.workload), trace.from)
    }

    fn core_calls(&self, trace: &Trace) -> Vec<String> {
        trace.core().iter().map(|it| listing::call(&trace.run, &trace.run.calls[*it])).collect()
    }

    fn listing(&self, trace: &Trace, selection: &Selection<Address>) -> Vec<String> {
        let mut lines = listing::steps(&trace.run, trace.verdict.violation(), selection);
        lines.extend(trace.plan.busy_loops.iter().map(|it| format!("      {}", busy_loop(it))));
        lines
    }

    /// The lines that introduce the listing of `shown`. A vacuous or incomplete run is always
    /// listed, and any other run only if the whole test is vacuous.
    fn introduction(summary: &Summary, shown: &Trace) -> Option<Vec<String>> {
        match (&shown.verdict, summary.verdict()) {
            (Verdict::Vacuous { reason, .. }, _) => {
                let seed = shown.plan.seed;
                Some(vec![format!("the check is skipped in this run of seed {seed}: {reason}")])
            }
            (Verdict::Incomplete { .. }, _) | (_, Verdict::Vacuous { .. }) => Some(Vec::new()),
            _ => None,
        }
    }

    fn export(&self, trace: &Trace, form: Form) -> Result<String, String> {
        let drawn = diagram::of(self, trace);
        match form {
            Form::Html => Ok(drawn.html()),
            Form::Svg { is_scaled_by_time: true } => Ok(drawn.svg(Scale::Time)),
            Form::Svg { is_scaled_by_time: false } => Ok(drawn.svg(Scale::Step)),
            Form::Text => Ok(drawn.text()),
            Form::Shiviz => Ok(drawn.shiviz()),
            Form::Itf => Err("ITF lists states, and a program shows none".to_owned()),
        }
    }

    fn gets_page(trace: &Trace) -> bool {
        trace.run.steps.len() <= PAGE_STEPS_MAX
    }

    fn history(&self, run: &Run) -> Option<String> {
        Some(history::of(self.settings.workload, run).text).filter(|text| !text.is_empty())
    }

    fn judges(&self) -> Option<Judges<'_>> {
        verdict::judges(&self.settings)
    }

    fn how_to_permit(&self) -> Vec<String> {
        let command = quoted(&self.command);
        vec![format!("add `-- COMMAND`, or `--confirm-command` for the one in the file: {command}")]
    }

    fn name(summary: &Summary) -> String {
        name_of(&summary.settings.workload)
    }

    fn settings_line(summary: &Summary) -> String {
        summary.settings.to_string()
    }

    fn reservation(summary: &Summary) -> Option<String> {
        summary::reservation(summary)
    }

    fn warnings(summary: &Summary) -> Vec<String> {
        summary::warnings(summary)
    }

    fn notes(summary: &Summary) -> Vec<String> {
        summary::notes(summary)
    }

    fn statistics(summary: &Summary) -> Vec<String> {
        statistics::lines(&summary.totals)
    }

    fn add_json(summary: &Summary, report: &mut Value) {
        summary::add_json(summary, report);
    }
}
