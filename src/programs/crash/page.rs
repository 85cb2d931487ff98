//! The page of a crash test's failures.

use std::path::Path;

use seedbed_supervisor::point::CallKind;
use seedbed_support::markup::{self, Assets, escaped};
use serde_json::Value;

use super::calls::{Call, Outcome};
use super::failure::{Failure, Outage, Part};
use super::report::Report;
use crate::harness::store::write;

const TEMPLATE: &str = include_str!("page/page.html");
const ASSETS: Assets<'static> = Assets { styles: &[include_str!("page/page.css")], scripts: &[] };

/// The most failures on a page, and the most lines in each of their lists.
const ITEMS_MAX: usize = 200;

/// What has become of `call` in `outage`. The word is also the class of its row.
fn outcome(call: &Call, outage: &Outage) -> &'static str {
    match (outage.loss_of(call), call.disk_error) {
        (Some(loss), _) if loss.is_torn => "torn",
        (Some(_), _) => "lost",
        (_, Some(Outcome::Fails(_))) => "failed",
        (_, Some(Outcome::ShortWrite(_))) => "short",
        _ if matches!(call.point.kind, CallKind::Sync | CallKind::SyncFileRange) => "done",
        _ => "survived",
    }
}

/// The table of the calls before `outage`, with a row for each gap between them.
fn table_of_calls(label: &str, outage: &Outage) -> String {
    let mut rows = String::new();
    let mut next = 1;
    for call in &outage.calls {
        if let omitted @ 1.. = call.number - std::mem::replace(&mut next, call.number + 1) {
            rows += &format!("<tr><td>survived</td><td>... {omitted} more</td></tr>");
        }
        let outcome = outcome(call, outage);
        let call = escaped(&call.to_string());
        rows += &format!("<tr class='{outcome}'><td>{outcome}</td><td>{call}</td></tr>");
    }
    format!("<dt>{label}</dt><dd><div class='calls' tabindex='0'><table>{rows}</table></div></dd>")
}

fn row((label, lines): Part) -> String {
    let text = lines.join("\n");
    if lines.is_empty() {
        String::new()
    } else {
        format!("<dt>{label}</dt><dd><pre class='{label}'>{}</pre></dd>", escaped(&text))
    }
}

fn section((number, failure): (usize, &Failure)) -> String {
    let mut rows = String::new();
    for (label, program, outage) in failure.outages() {
        if !outage.calls.is_empty() {
            rows += &table_of_calls(label, outage);
        }
        rows.extend(outage.parts(program, ITEMS_MAX).map(row));
    }
    rows.extend(failure.results(ITEMS_MAX).map(row));
    rows += &row(("recheck", Vec::from_iter(failure.recheck.clone())));
    format!("<section><h2>{number}. {}</h2><dl>{rows}</dl></section>", escaped(&failure.headline()))
}

impl Report {
    /// Writes the report as a self-contained HTML page.
    pub fn write_page(&self, path: &Path) -> Result<(), String> {
        let title = self.heading();
        let notes = self.notes().join("\n");
        let sections = String::from_iter((1..).zip(&self.failures).take(ITEMS_MAX).map(section));
        let texts = [("title", title.as_str()), ("notes", notes.as_str())];
        let page = markup::page_with_assets(TEMPLATE, &[ASSETS], &texts, &Value::Null);
        // Users' text is escaped, so only the template has this comment.
        write(path, &page.replacen("<!-- failures -->", &sections, 1))
    }
}
