//! Results as JUnit XML, with the names that nextest gives to suites, classes and tests.

use std::path::Path;
use std::time::Duration;

use seedbed_support::files;
use seedbed_support::markup::escaped_for_xml as escaped;
use seedbed_support::output::unwritable;

/// The result of one test.
pub struct TestCase {
    /// The name of its suite, which is also that of its class.
    pub suite: String,
    pub name: String,
    pub time: Duration,
    /// Why the test has not passed.
    pub problem: Option<Problem>,
}

pub struct Problem {
    /// Whether the test has failed. Otherwise it has no verdict, which is an *error* in JUnit.
    pub is_failure: bool,
    /// The verdict in a word or two.
    pub kind: &'static str,
    /// The report, whose first line is a summary.
    pub text: String,
}

/// The attributes that count these `cases`.
fn counts(cases: &[TestCase]) -> String {
    let problems = || cases.iter().filter_map(|case| case.problem.as_ref());
    let failures = problems().filter(|problem| problem.is_failure).count();
    let errors = problems().count() - failures;
    let seconds: f64 = cases.iter().map(|case| case.time.as_secs_f64()).sum();
    let tests = cases.len();
    format!(r#"tests="{tests}" failures="{failures}" errors="{errors}" time="{seconds:.3}""#)
}

fn element(case: &TestCase) -> String {
    let class = escaped(&case.suite);
    let name = escaped(&case.name);
    let seconds = case.time.as_secs_f64();
    let start = format!(r#"<testcase name="{name}" classname="{class}" time="{seconds:.3}""#);
    let Some(Problem { is_failure, kind, text }) = &case.problem else {
        return format!("{start}/>");
    };
    let element = if *is_failure { "failure" } else { "error" };
    let text = escaped(text);
    let message = text.lines().next().unwrap_or_default();
    format!(r#"{start}><{element} message="{message}" type="{kind}">{text}</{element}></testcase>"#)
}

/// The document for `cases`, which are sorted by their suites.
pub fn document(cases: &[TestCase]) -> String {
    let mut lines = vec![
        r#"<?xml version="1.0" encoding="UTF-8"?>"#.to_owned(),
        format!(r#"<testsuites name="seedbed" {}>"#, counts(cases)),
    ];
    for suite in cases.chunk_by(|one, other| one.suite == other.suite) {
        let name = escaped(&suite[0].suite);
        lines.push(format!(r#"  <testsuite name="{name}" {}>"#, counts(suite)));
        lines.extend(suite.iter().map(|case| format!("    {}", element(case))));
        lines.push("  </testsuite>".to_owned());
    }
    lines.push("</testsuites>\n".to_owned());
    lines.join("\n")
}

/// Empties the file at `path`, so that CI finds no results of an earlier run after an error.
pub fn clear(path: &Path) {
    if path.is_file() {
        // This keeps a log to which `/dev/stdout` leads.
        let _ = files::write(path, &|_| Ok(()));
    }
}

/// Fails, before any work, if the file at `path` can't be written. Its folder may be yet to be
/// made, as `target/seedbed` is in a new checkout.
pub fn check(path: &Path) -> Result<(), String> {
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
    if folder.is_some_and(|folder| folder.try_exists().is_ok_and(|exists| !exists)) {
        return Ok(());
    }
    files::check(path).map_err(|why| unwritable(path, &why))
}
