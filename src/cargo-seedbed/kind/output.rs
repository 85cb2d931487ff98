//! The output of a failed run, as a report shows it.

use std::collections::BTreeSet;

use seedbed_programs::harness::colours::without_colours;
use seedbed_support::plural::counted;

/// The most lines of each stream that a brief report has.
const LINES_MAX: usize = 30;
/// The parts of paths by which a frame of a backtrace is known not to be the user's.
const FOREIGN_PATHS: [&str; 4] = ["/rustc/", "/rustlib/", "/registry/src/", "/git/checkouts/"];
/// How the lines begin with which Rust's panic hook explains backtraces.
const HINTS: [&str; 2] = ["note: run with `RUST_BACKTRACE=", "note: Some details are omitted, "];

/// The standard output of the test `name`, or else of several tests, without the lines that libtest
/// prints around it.
pub fn without_harness<'a>(stdout: &'a str, name: Option<&str>) -> &'a str {
    let first_line = stdout.strip_prefix("\nrunning ").and_then(|rest| rest.split_once('\n'));
    let Some((_, text)) = first_line else { return stdout };
    let Some(name) = name else {
        // The first list has libtest's own words on a test that was to panic.
        let text = text.rsplit_once("\nfailures:\n    ").map_or(text, |(own, _)| own);
        return text.strip_suffix("\nfailures:\n").unwrap_or(text);
    };
    let text = text.strip_prefix(&format!("test {name} ... ")).unwrap_or(text);
    let end = format!("FAILED\n\nfailures:\n\nfailures:\n    {name}\n\ntest result: ");
    text.rsplit_once(&end).map_or(text, |(own, _)| own)
}

/// The function on a `line` that begins a frame of a backtrace, such as `  12: bank::pay`.
fn function_on(line: &str) -> Option<&str> {
    let (number, function) = line.strip_prefix(' ')?.split_once(": ")?;
    number.trim().parse::<u32>().is_ok().then_some(function)
}

/// The place on the second `line` of a frame, such as `at ./src/lib.rs:7:5`.
fn place_on(line: &str) -> Option<&str> {
    Some(line.strip_prefix(' ')?.trim_start()).filter(|place| place.starts_with("at "))
}

/// The lines of a backtrace with these `frames`: one for each frame of the user, and one for each
/// run of other frames between them. Each frame has its function, and perhaps its place.
fn brief_backtrace(frames: &[&[String]]) -> Vec<String> {
    let own_line = |frame: &[String]| {
        let place = place_on(frame.get(1)?)?;
        if FOREIGN_PATHS.iter().any(|part| place.contains(part)) {
            return None;
        }
        Some(format!("  {place}, in {}", function_on(&frame[0])?))
    };
    let lines = Vec::from_iter(frames.iter().map(|frame| own_line(frame)));
    let groups = lines.chunk_by(|inner, outer| inner.is_none() && outer.is_none());
    let folded = |group: &[_]| format!("  … {}", counted(group.len(), "frame"));
    groups.map(|group| group[0].clone().unwrap_or_else(|| folded(group))).collect()
}

/// Folds the frames of backtraces that are not the user's, and leaves out the hints on them.
fn fold_backtraces(lines: &[String]) -> Vec<String> {
    let is_frame =
        |one: &String, next: &String| function_on(one).is_some() && place_on(next).is_some();
    let mut entries = lines.chunk_by(is_frame).peekable();
    let mut kept = Vec::new();
    while let Some(entry) = entries.next() {
        if !HINTS.iter().any(|hint| entry[0].starts_with(hint)) {
            kept.extend_from_slice(entry);
        }
        if entry[0] == "stack backtrace:" {
            let next_frame = || entries.next_if(|entry| function_on(&entry[0]).is_some());
            kept.extend(brief_backtrace(&Vec::from_iter(std::iter::from_fn(next_frame))));
        }
    }
    kept
}

/// Leaves out each panic that repeats the place and the message of an earlier one.
fn fold_panics(lines: &[String]) -> Vec<String> {
    let mut kept = Vec::new();
    let mut seen = BTreeSet::new();
    let mut repeated = 0;
    let is_panic = |line: &str| line.starts_with("thread '") && line.contains(" panicked at ");
    for piece in lines.chunk_by(|_, next| !is_panic(next)) {
        match piece[0].split_once(" panicked at ") {
            Some((_, place)) if !seen.insert((place, &piece[1..])) => repeated += 1,
            _ => kept.extend_from_slice(piece),
        }
    }
    if repeated > 0 {
        kept.push(format!("… and {}", counted(repeated, "identical panic")));
    }
    kept
}

/// The `text` of a stream below its `title`, without empty lines. Unless it `is_full`, its
/// backtraces and repeated panics are folded, and a long text loses its middle.
pub fn output(title: &str, text: &str, is_full: bool) -> Vec<String> {
    let lines = text.lines().filter(|line| !line.trim().is_empty());
    let mut lines = Vec::from_iter(lines.map(without_colours));
    if !is_full {
        lines = fold_panics(&fold_backtraces(&lines));
        if lines.len() > LINES_MAX + 1 {
            let first = LINES_MAX / 3;
            let omitted = lines.len() - LINES_MAX;
            lines.splice(first..first + omitted, [format!("… {omitted} lines")]);
        }
    }
    if lines.is_empty() {
        return lines;
    }
    let indented = lines.iter().map(|line| format!("  {line}"));
    [format!("{title}:")].into_iter().chain(indented).collect()
}
