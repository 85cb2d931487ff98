//! How the run of an existing test is shown: its output, its preemptions and their stacks.

use seedbed_programs::harness::colours::without_colours;
use seedbed_programs::harness::show::{Form, Selection, Show};
use seedbed_programs::harness::switches;
use seedbed_programs::harness::text::{excerpt, quoted};
use seedbed_support::markup;
use serde_json::Value;

use super::{Summary, Test, Trace};

/// The most lines of each stream that a listing has, unless it is a full one.
const LINES_MAX: usize = 60;
/// The most characters of a line in a report.
pub const COLUMNS_MAX: usize = 1_000;

const PAGE: &str = include_str!("page.html");

/// The standard output of the test `name`, without the lines that libtest prints around it.
fn own_output<'a>(stdout: &'a str, name: &str) -> &'a str {
    let Some(text) = stdout.strip_prefix("\nrunning 1 test\n") else { return stdout };
    let text = text.strip_prefix(&format!("test {name} ... ")).unwrap_or(text);
    let end = format!("FAILED\n\nfailures:\n\nfailures:\n    {name}\n\ntest result: ");
    text.rsplit_once(&end).map_or(text, |(own, _)| own)
}

/// The `text` of a stream below its `title`, without empty lines. Unless it `is_full`, a long text
/// loses its middle.
pub fn output(title: &str, text: &str, is_full: bool) -> Vec<String> {
    let lines = text.lines().filter(|line| !line.trim().is_empty());
    let mut lines = Vec::from_iter(lines.map(|line| format!("  {}", without_colours(line))));
    if !is_full && lines.len() > LINES_MAX + 1 {
        let first = LINES_MAX / 3;
        let omitted = lines.len() - LINES_MAX;
        lines.splice(first..first + omitted, [format!("  … {omitted} lines")]);
    }
    if !lines.is_empty() {
        lines.insert(0, format!("{title}:"));
    }
    lines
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

    fn listing(&self, Trace { plan, run, .. }: &Trace, selection: &Selection<()>) -> Vec<String> {
        let mut lines = Vec::new();
        for (name, stream) in [("stdout", &run.stdout), ("stderr", &run.stderr)] {
            let title = if stream.is_cut { &format!("the end of {name}") } else { name };
            let text = own_output(&stream.text, self.id.name.as_deref().unwrap_or_default());
            lines.extend(output(title, text, selection.full));
        }
        let stacks = run.stacks.of_preemptions(run.preemptions.len());
        for (switch, stack) in run.preemptions.iter().zip(stacks) {
            lines.push(switches::line(switch, stack));
            lines.extend(stack.into_iter().flat_map(|stack| stack.lines(selection.full)));
        }
        lines.extend(run.stacks.threads_of(0, selection.full));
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
