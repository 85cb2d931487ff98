//! How the run of an existing test is shown: its output, its preemptions and their stacks.

use seedbed_programs::harness::show::{Form, Selection, Show};
use seedbed_programs::harness::stacks::{Stack, Stacks};
use seedbed_programs::harness::switches;
use seedbed_programs::harness::text::{excerpt, quoted};
use seedbed_programs::harness::time::{self, Time};
use seedbed_supervisor::Switch;
use seedbed_support::markup;
use seedbed_support::plural::counted;
use serde_json::Value;

use super::output::{output, without_harness};
use super::{Summary, Test, Trace};
use crate::simulation::plan;
use crate::simulation::run::Run;

/// The most characters of a line in a report.
pub const COLUMNS_MAX: usize = 1_000;

const PAGE: &str = include_str!("page.html");

/// The most preemptions that a brief listing has. They are the last ones.
const PREEMPTIONS_MAX: usize = 4;

/// The lines on the preemptions, the delays and the faults of the clock that a failure needs.
fn conditions(Trace { plan, run, .. }: &Trace, is_full: bool) -> Vec<String> {
    let count = run.preemptions.len();
    let hidden = if is_full { 0 } else { count.saturating_sub(PREEMPTIONS_MAX) };
    let mut lines = Vec::new();
    if hidden > 0 {
        lines.push(format!("… {}", counted(hidden, "earlier preemption")));
    }
    let mut words = std::iter::once("fails if").chain(std::iter::repeat("and if"));
    let mut condition = |clause: String| format!("{} {clause}", words.next().unwrap_or_default());
    let stacks = run.stacks.of_preemptions(count);
    for (switch, stack) in run.preemptions.iter().zip(stacks).skip(hidden) {
        lines.push(match switch {
            Switch::Preempted { by, .. } if let Some(point) = by.delay_point => {
                condition(switches::delay(point, by.delay) + ":")
            }
            Switch::Preempted { by, .. }
                if let Some(stack) = stack.filter(|_| !is_full && !by.is_spurious_wake_up) =>
            {
                let length = time::in_unit(by.delay.into());
                condition(format!("{} is preempted for {length}:", stack.title()))
            }
            _ => condition(switches::line(switch, stack) + ":"),
        });
        if let Some(stack) = stack {
            lines.extend(if is_full { stack.lines(true) } else { stack.brief_lines() });
        }
    }
    lines.extend(plan::clock_faults(plan).map(|fault| condition(fault.to_string())));
    lines
}

/// The lines on the threads of a run that has not ended.
pub fn threads(stacks: &Stacks, is_full: bool) -> Vec<String> {
    if is_full { stacks.threads_of(0, true) } else { stacks.brief_threads() }
}

/// The note on a test that fails in `run`, whose only delay exceeds the `bound`.
pub fn margin(run: &Run, bound: Time) -> Option<String> {
    let by = run.preempted_by().next()?;
    let clause = switches::delay(by.delay_point?, by.delay);
    let place = run.stacks.of_preemptions(1).flatten().find_map(Stack::place);
    let place = place.map(|place| format!(": {place}")).unwrap_or_default();
    let bound = time::in_unit(bound);
    Some(format!("beyond the `--max-delay` of {bound}, it fails if {clause}{place}"))
}

impl Show for Test {
    type Node = ();

    const NOUN: &str = "test";
    const CAUSES_OF_DIFFERENCE: &str = "files of your machine that change";
    const UNEXPLAINED_DIFFERENCE: &str = "the test, its variables or its files have changed";

    fn node(&self, _: &Trace, _: &str) -> Result<(), String> {
        Err("`--node` does not apply to the trace of a test".to_owned())
    }

    fn heading(&self, trace: &Trace) -> String {
        format!("{}: {} ({})", self.id, trace.verdict.clause(""), trace.from)
    }

    fn listing(&self, trace: &Trace, selection: &Selection<()>) -> Vec<String> {
        let Trace { plan, run, .. } = trace;
        let is_full = selection.full;
        let mut lines = Vec::new();
        for (name, stream) in [("stdout", &run.stdout), ("stderr", &run.stderr)] {
            let title = if stream.is_cut { &format!("the end of {name}") } else { name };
            let mut text = stream.text.as_str();
            if self.id.name.is_some() || self.id.is_together {
                text = without_harness(text, self.id.name.as_deref());
            }
            lines.extend(output(title, text, is_full));
        }
        lines.extend(conditions(trace, is_full));
        lines.extend(threads(&run.stacks, is_full));
        lines.extend(plan.busy_loops.iter().map(switches::busy_loop));
        lines.extend(run.stacks.advice().map(str::to_owned));
        lines.iter().map(|line| excerpt(line, COLUMNS_MAX)).collect()
    }

    fn export(&self, trace: &Trace, form: Form) -> Result<String, String> {
        let mut lines = trace.verdict.violation().map(|it| it.reasons.clone()).unwrap_or_default();
        lines.extend(self.listing(trace, &Selection::all(true)));
        let text = lines.join("\n") + "\n";
        match form {
            Form::Text => Ok(text),
            Form::Html => {
                let texts = [("title", &*self.heading(trace)), ("text", &text)];
                Ok(markup::page(PAGE, &texts, &Value::Null))
            }
            Form::Svg { .. } | Form::Shiviz | Form::Itf => {
                Err("the trace of a test has no messages or states: use html or text".to_owned())
            }
        }
    }

    /// The page has only what the report has.
    fn gets_page(_: &Trace) -> bool {
        false
    }

    fn how_to_permit(&self) -> Vec<String> {
        let advice = "add `-- COMMAND`, such as `-- cargo test`";
        if self.command.is_empty() {
            return vec![advice.to_owned()];
        }
        let command = quoted(&self.command);
        vec![format!("{advice}, or `--confirm-command` for the one in the file: {command}")]
    }

    fn name(summary: &Summary) -> String {
        summary.subject.id.to_string()
    }

    fn settings_line(summary: &Summary) -> String {
        format!("preemptions={}", summary.totals.statistics.preemptions)
    }
}
