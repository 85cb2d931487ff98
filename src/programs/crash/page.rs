//! The page of a crash test's failures.

use std::path::Path;

use seedbed_support::markup::{self, Assets, escaped};
use serde_json::Value;

use super::report::{Failure, Report};
use crate::harness::store::write;

const TEMPLATE: &str = include_str!("page/page.html");
const ASSETS: Assets<'static> = Assets { styles: &[include_str!("page/page.css")], scripts: &[] };

/// The most failures on a page, and the most lines in each of their lists.
const ITEMS_MAX: usize = 200;

fn section((number, failure): (usize, &Failure)) -> String {
    let row = |(label, lines): (&str, Vec<String>)| {
        format!(
            "<dt>{label}</dt><dd><pre class='{label}'>{}</pre></dd>",
            escaped(&lines.join("\n"))
        )
    };
    let rows = String::from_iter(failure.parts(ITEMS_MAX).into_iter().map(row));
    format!("<section><h2>{number}. {}</h2><dl>{rows}</dl></section>", escaped(&failure.headline()))
}

impl Report {
    /// Writes the report as a self-contained HTML page.
    pub fn write_page(&self, path: &Path) -> Result<(), String> {
        let (title, notes) = (self.heading(), self.notes().join("\n"));
        let sections = String::from_iter((1..).zip(&self.failures).take(ITEMS_MAX).map(section));
        let texts = [("title", title.as_str()), ("notes", notes.as_str())];
        let page = markup::page_with_assets(TEMPLATE, &[ASSETS], &texts, &Value::Null);
        // Users' text is escaped, so only the template has this comment.
        write(path, &page.replacen("<!-- failures -->", &sections, 1))
    }
}
