//! Reports in Markdown, row by row. A whole report takes many minutes to write, so `UPDATE=1` runs
//! its command only for the scenarios whose rows are stale.

use crate::common::{read, seedbed, temporary, updates};
use crate::recorded::Recorded;

/// How the line below the head of a table begins.
const RULE: &str = "|---|";

/// A scenario's rows in the n-th table of a report.
pub fn rows<'a>(report: &'a str, table: usize, name: &str) -> Vec<&'a str> {
    let begin = format!("| `{name}`");
    let table = report.split(&format!("\n{RULE}")).nth(table + 1).unwrap_or_default();
    table.lines().filter(|line| line.starts_with(&begin)).collect()
}

pub fn cells(row: &str) -> Vec<&str> {
    row.trim_matches('|').split('|').map(str::trim).collect()
}

/// What a command such as `run` writes into a file for some scenarios.
pub fn written(verb: &str, names: &[&str], file: &str) -> String {
    let folder = temporary();
    let output = seedbed(&[&[verb, "--out", &folder.path().to_string_lossy()], names].concat());
    assert!(output.status.success(), "seedbed {verb}: {output:?}");
    read(folder.path().join(file))
}

/// A committed report, and a new one of the scenarios that are stale in it.
pub struct Report<'a> {
    all: &'a [Recorded],
    stale: Vec<&'a str>,
    old: String,
    new: String,
}

impl<'a> Report<'a> {
    pub fn new(
        all: &'a [Recorded],
        verb: &str,
        file: &str,
        is_current: fn(&str, &Recorded) -> bool,
    ) -> Self {
        let old = read(format!("reports/{file}"));
        let stale = all.iter().filter(|it| !is_current(&old, it));
        let stale: Vec<_> = stale.map(|it| it.scenario.name.as_str()).collect();
        assert!(updates() || stale.is_empty(), "{file}: run with UPDATE=1 to rewrite {stale:?}");
        let new = if stale.is_empty() { String::new() } else { written(verb, &stale, file) };
        for it in all.iter().filter(|it| stale.contains(&it.scenario.name.as_str())) {
            assert!(is_current(&new, it), "{:?} is not as expected: {new}", it.scenario);
        }
        Report { all, stale, old, new }
    }

    /// Each scenario's name, with the text that has its current lines.
    pub fn parts(&self) -> impl Iterator<Item = (&str, &str)> {
        let names = self.all.iter().map(|it| it.scenario.name.as_str());
        names.map(|name| (name, if self.stale.contains(&name) { &*self.new } else { &*self.old }))
    }

    /// Fills the tables of a report that has no scenarios.
    pub fn fill(&self, empty: &str) -> String {
        let (mut lines, mut table) = (Vec::new(), 0);
        for line in empty.lines() {
            lines.push(line);
            if line.starts_with(RULE) {
                lines.extend(self.parts().flat_map(|(name, text)| rows(text, table, name)));
                table += 1;
            }
        }
        lines.join("\n") + "\n"
    }
}

/// A change in any of these columns makes a row stale, and so does its absence.
pub fn assert_noticed(
    report: &str,
    row: &str,
    columns: &[usize],
    is_current: impl Fn(&str) -> bool,
) {
    assert!(is_current(report) && !is_current(&report.replace(row, "")));
    for column in columns {
        let mut cells = cells(row);
        let changed = format!("1{}", cells[*column]);
        cells[*column] = &changed;
        let changed = format!("| {} |", cells.join(" | "));
        assert!(!is_current(&report.replace(row, &changed)), "{changed}");
    }
}
