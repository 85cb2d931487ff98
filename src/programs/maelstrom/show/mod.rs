//! How a program's run is shown: as text, and as the page of a space-time diagram.

mod cards;
pub mod diagram;
mod folding;
mod headline;
pub mod listing;

use seedbed_support::plural::counted;

use super::message::Address;
use super::plan::Plan;
use super::run::Run;
use super::{Test, Trace, history, verdict};
use crate::harness::aim::Aims;
use crate::harness::campaign::Campaign;
use crate::harness::judges::Judges;
use crate::harness::settings::name_of;
use crate::harness::show::{Selection, Show};
use crate::harness::switches::busy_loop;
use crate::harness::verdict::Verdict;

/// The most steps of a run that gets a page without `--html`.
const PAGE_STEPS_MAX: usize = 20_000;

impl Show for Test {
    type Node = Address;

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

    fn call(&self, run: &Run, index: usize) -> String {
        listing::call(run, &run.calls[index])
    }

    fn listing(&self, trace: &Trace, selection: &Selection<Address>) -> Vec<String> {
        let mut lines = listing::steps(&trace.run, trace.verdict.violation(), selection);
        lines.extend(trace.plan.busy_loops.iter().map(|it| format!("      {}", busy_loop(it))));
        lines
    }

    /// The lines that introduce the listing of `shown`. A vacuous or incomplete run is always
    /// listed, and any other run only if the whole test is vacuous.
    fn introduction(campaign: &Campaign<Test>, shown: &Trace) -> Option<Vec<String>> {
        match (&shown.verdict, campaign.summary.verdict()) {
            (Verdict::Vacuous { reason, .. }, _) => {
                let seed = campaign.shown_seed;
                Some(vec![format!("the check is skipped in this run of seed {seed}: {reason}")])
            }
            (Verdict::Incomplete { .. }, _) | (_, Verdict::Vacuous { .. }) => Some(Vec::new()),
            _ => None,
        }
    }

    fn aims(plan: &mut Plan) -> &mut Aims {
        &mut plan.aims
    }

    fn page(&self, trace: &Trace) -> String {
        diagram::of(self, trace).html()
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
}
