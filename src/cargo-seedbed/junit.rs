//! The results as JUnit XML, with the names that nextest gives to suites, classes and tests.

use seedbed_support::markup::escaped_for_xml as escaped;

use crate::outcome::{Outcome, Status};

/// The element that says why a test has not passed. A test without a verdict has an `error`.
fn element_of(status: Status) -> Option<&'static str> {
    match status {
        Status::Passed => None,
        _ if status.is_failure() => Some("failure"),
        _ => Some("error"),
    }
}

/// The attributes that count these `outcomes`.
fn counts(outcomes: &[Outcome]) -> String {
    let count = |name| outcomes.iter().filter(|it| element_of(it.status) == Some(name)).count();
    let seconds: f64 = outcomes.iter().map(|outcome| outcome.time.as_secs_f64()).sum();
    format!(
        r#"tests="{}" failures="{}" errors="{}" time="{seconds:.3}""#,
        outcomes.len(),
        count("failure"),
        count("error")
    )
}

fn test_case(outcome: &Outcome, explain: &dyn Fn(&Outcome) -> String) -> String {
    let class = escaped(&outcome.id.binary);
    let name = outcome.id.name.as_deref().map_or(class.clone(), escaped);
    let seconds = outcome.time.as_secs_f64();
    let start = format!(r#"<testcase name="{name}" classname="{class}" time="{seconds:.3}""#);
    let Some(element) = element_of(outcome.status) else { return format!("{start}/>") };
    let text = escaped(&explain(outcome));
    let message = text.lines().next().unwrap_or_default();
    let kind = outcome.status.label();
    format!(r#"{start}><{element} message="{message}" type="{kind}">{text}</{element}></testcase>"#)
}

/// The document for `outcomes`, which are sorted by their binaries. `explain` gives the text for a
/// test that has not passed, whose first line is a summary.
pub fn document(outcomes: &[Outcome], explain: &dyn Fn(&Outcome) -> String) -> String {
    let mut lines = vec![
        r#"<?xml version="1.0" encoding="UTF-8"?>"#.to_owned(),
        format!(r#"<testsuites name="seedbed" {}>"#, counts(outcomes)),
    ];
    for suite in outcomes.chunk_by(|one, other| one.id.binary == other.id.binary) {
        let name = escaped(&suite[0].id.binary);
        lines.push(format!(r#"  <testsuite name="{name}" {}>"#, counts(suite)));
        lines.extend(suite.iter().map(|outcome| format!("    {}", test_case(outcome, explain))));
        lines.push("  </testsuite>".to_owned());
    }
    lines.push("</testsuites>\n".to_owned());
    lines.join("\n")
}
