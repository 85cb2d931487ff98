//! What the commands print.

use std::path::{Path, PathBuf};

use seedbed::cli::extension::{coloured, say, verbatim};
use seedbed_support::label::Label;
use seedbed_support::output::unwritable;
use serde_json::Value;

use crate::harness::judges::Judges;
use crate::harness::observer::Observer;
use crate::harness::options::Options;
use crate::harness::show::{Files, Show, Text};
use crate::harness::text::{excerpt, quoted, shell_line};
use crate::harness::verdict::Verdict;

/// A command shows a progress line, unless it prints JSON.
pub struct Terminal<'a>(pub &'a Options);

impl Observer for Terminal<'_> {
    fn jobs(&self) -> usize {
        self.0.jobs.count()
    }

    fn shows_progress(&self) -> bool {
        !self.0.json
    }
}

/// Prints the first line of a report, in the colour of its verdict.
pub fn print_heading(heading: &str, verdict: &Verdict) {
    say(format_args!("{}", coloured(&excerpt(heading, usize::MAX), verdict.status())));
}

/// Prints the first lines of a report, of which the first has the colour of its verdict.
pub fn print_headings(lines: &[String], verdict: &Verdict) {
    print_heading(&lines[0], verdict);
    print_details(&lines[1..]);
}

/// Prints indented lines below a heading. On a terminal, they are wrapped.
pub fn print_details(lines: &[String]) {
    lines.iter().for_each(|line| say(format_args!("  {}", excerpt(line, 1_000))));
}

/// Prints lines without indenting or wrapping them.
pub fn print_lines(lines: &[String]) {
    lines.iter().for_each(|line| verbatim(format_args!("{line}")));
}

pub fn print_text(text: &Text) {
    print_details(&text.details);
    print_lines(&text.listing);
}

pub fn print_json(report: &Value) {
    verbatim(format_args!("{report}"));
}

/// Prints where a trace of `test` is saved, and the commands that take its files.
pub fn print_files<T: Show>(test: &T, files: &Files) {
    let seedbed = own_name();
    let mut lines = files.lines(quoted_path);
    if let Some((path, Judges { object, models, .. })) = files.history.as_ref().zip(test.judges()) {
        let options = quoted(&["--object", object, "--model", &models.join(",")].map(String::from));
        lines
            .push(Label::History.line(&format!("{seedbed} judge {} {options}", quoted_path(path))));
    }
    if test.is_deterministic() {
        let mut words = Vec::from_iter(std::env::args().take(1));
        words.extend(["replay".to_owned(), path_word(&files.trace)]);
        words.extend(["--fail-on-violation", "--"].map(str::to_owned));
        words.extend(test.command());
        lines.push(Label::Replay.line(&shell_line(&words)));
    }
    print_lines(&lines);
}

/// The word by which the user has started this program, quoted for a shell.
pub fn own_name() -> String {
    quoted(&Vec::from_iter(std::env::args().take(1)))
}

/// `path` as an argument of a command.
fn path_word(path: &Path) -> String {
    let text = path.display().to_string();
    // A command would take such a path for an option.
    if text.starts_with('-') { format!("./{text}") } else { text }
}

pub fn quoted_path(path: &Path) -> String {
    shell_line(&[path_word(path)])
}

/// The absolute path of the file at `path`, which need not exist, without symbolic links.
fn resolved(path: &Path) -> PathBuf {
    let absolute = std::path::absolute(path).unwrap_or(path.to_owned());
    let in_parent = || Some(resolved(absolute.parent()?).join(absolute.file_name()?));
    absolute.canonicalize().ok().or_else(in_parent).unwrap_or(absolute.clone())
}

/// Checks, before the work, that a trace and its page can be written where the options say. None of
/// their files may be another of them, or one of the files `others` that the command also uses.
pub fn may_save(
    trace: Option<&Path>,
    page: Option<&Path>,
    others: &[PathBuf],
) -> Result<(), String> {
    if let Some(path) = trace.filter(|path| path.extension().is_none_or(|end| end != "json")) {
        return Err(format!("the name of a trace must end in .json, unlike {}", path.display()));
    }
    let outputs = match trace {
        Some(trace) => Files::paths(trace, page).to_vec(),
        None => Vec::from_iter(page.map(Path::to_owned)),
    };
    for (index, output) in outputs.iter().enumerate() {
        if let Some(other) =
            others.iter().chain(&outputs[..index]).find(|it| resolved(it) == resolved(output))
        {
            return Err(format!(
                "{} would overwrite {}, which the command also uses",
                output.display(),
                other.display()
            ));
        }
    }
    let check = |path| seedbed_support::files::check(path).map_err(|why| unwritable(path, &why));
    trace.into_iter().chain(page).try_for_each(check)
}
