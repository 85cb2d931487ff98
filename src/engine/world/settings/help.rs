//! The table of settings as text: for `--help`, and for `docs/reference/settings.md`.

use seedbed_support::wrap::{Rules, wrapped};

use super::requirement::Requirement;
use super::table::{SETTINGS, SettingRow, shown_name};

impl SettingRow {
    /// The setting's requirements in words: `horizon` and `jump`.
    pub(crate) fn requires(&self) -> String {
        let Some((last, others)) = self.requirements.split_last() else { return String::new() };
        let others = Vec::from_iter(others.iter().map(Requirement::to_string)).join(", ");
        if others.is_empty() { last.to_string() } else { format!("{others} and {last}") }
    }
}

/// The rows of each group, with its title.
fn groups() -> impl Iterator<Item = (&'static str, &'static [SettingRow])> {
    debug_assert!(SETTINGS.is_sorted_by_key(|row| row.group));
    SETTINGS.chunk_by(|one, next| one.group == next.group).map(|rows| (rows[0].group.title(), rows))
}

/// The settings as text, for a terminal with `columns` columns.
pub fn settings_help(columns: usize) -> String {
    let widest = SETTINGS.iter().map(|row| shown_name(row.name).len()).max().unwrap_or(0);
    let room = columns.saturating_sub(widest + 4);
    let mut text = String::new();
    for (title, rows) in groups() {
        text += &format!("\n{title}:\n");
        for row in rows {
            let help = match row.requirements {
                [] => row.help.to_owned(),
                _ => format!("{} Requires {}.", row.help, row.requires()),
            };
            for (n, line) in wrapped(&help, room, room, Rules::PLAIN).iter().enumerate() {
                let name = if n == 0 { shown_name(row.name) } else { "" };
                text += &format!("  {name:widest$}  {line}\n");
            }
        }
    }
    text
}

/// The settings as tables in Markdown.
pub fn settings_markdown() -> String {
    let line = |row: &SettingRow| {
        format!("| `{}` | {} | {} |\n", shown_name(row.name), row.help, row.requires())
    };
    let tables = groups().map(|(title, rows)| {
        let lines = String::from_iter(rows.iter().map(line));
        format!("## {title}\n\n| setting | description | requires |\n|---|---|---|\n{lines}")
    });
    Vec::from_iter(tables).join("\n")
}
