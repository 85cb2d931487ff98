//! The help begins with examples, and has short options in groups.

use crate::project::Project;

/// The most lines that the help of one option may have at 100 columns.
const LINES_MAX: usize = 3;

pub fn each_help_has_examples_and_short_options_in_groups() {
    let project = Project::new();
    for command in ["cargo seedbed", "cargo seedbed test", "cargo seedbed stress"] {
        let ended = project.run(&format!("COLUMNS=100 {command} --help"));
        let help = ended.expect(0, &["docs/unchanged-code/flaky-tests.md"]).stdout;
        let examples = help.split("\n\n").nth(1).unwrap_or_default();
        assert!(examples.starts_with(&format!("Examples:\n  {command} ")), "{help}");
        let mut heading = "";
        let mut lines = 0;
        for line in help.lines() {
            if !line.starts_with(' ') {
                heading = line;
            } else if heading == "Options:" {
                assert!(line.contains("--help") || line.contains("--version"), "{help}");
            }
            // The text of an option begins beside its name, and continues far to the right.
            let indent = line.len() - line.trim_start().len();
            lines = if indent >= 10 { lines + 1 } else { 1 };
            assert!(lines <= LINES_MAX, "too long at `{line}`:\n{help}");
        }
    }
}
