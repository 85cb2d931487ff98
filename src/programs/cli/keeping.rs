//! `seedbed test --keep`, and the command with which a report offers it.

use seedbed_support::label::Label;
use serde_json::{Value, json};

use super::options::TestOptions;
use super::output;
use crate::harness::driver::{Outcome, Source};
use crate::harness::options::table;
use crate::harness::regressions::Kept;
use crate::harness::show::Show;
use crate::harness::text::shell_line;

/// The options that choose seeds, spread them, or collect their results. Each has a value.
const OF_SEEDS: [&str; 11] = [
    "--seeds",
    "--seed",
    "--test-count",
    "--for",
    "--shard",
    "--out",
    "--jobs",
    "-j",
    "--threads",
    "--test-threads",
    "--junit",
];

/// Why `--keep` has kept nothing, if there was nothing to keep.
fn why_not_kept<T: Show>(test: &T, outcome: &Outcome<T>) -> Option<&'static str> {
    match outcome.failure() {
        None => Some("no seed violates a property"),
        Some(_) if !test.is_deterministic() => Some("the test runs in real time"),
        Some(_) => None,
    }
}

/// Prints the new regression trace, why there is none, or the command that would make one.
pub fn print<T: Show>(test: &T, outcome: &Outcome<T>, options: &TestOptions) {
    if let Some(kept) = &outcome.kept {
        output::print_lines(&kept.lines(output::quoted_path));
    } else if options.shared.keep {
        if let Some(why) = why_not_kept(test, outcome) {
            output::print_details(&[format!("nothing is kept: {why}")]);
        }
    } else if let Source::Seed(seed) = outcome.source
        && outcome.can_be_kept(test)
    {
        // With `--keep-going`, a failure may show only once those of earlier seeds are known.
        let seeds = if options.keep_going {
            format!("{}..{}", options.shared.all_seeds().start, seed + 1)
        } else {
            seed.to_string()
        };
        let words = std::env::args_os().map(|word| word.to_string_lossy().into_owned());
        output::print_lines(&[Label::KeepIt.line(&shell_line(&with_keep(words.collect(), seeds)))]);
    }
}

/// Adds the field `kept` to the `report` of a command line with `--keep`.
pub fn add_json<T: Show>(test: &T, outcome: &Outcome<T>, report: &mut Value) {
    if let Some(Kept { path, failure_rate, .. }) = &outcome.kept {
        report["kept"] = json!({
            "file": path.to_string_lossy(),
            "failures": failure_rate.failures,
            "schedules": failure_rate.schedules,
            "is_fragile": failure_rate.is_fragile(),
        });
    } else if let Some(reason) = why_not_kept(test, outcome) {
        report["kept"] = json!({ "file": null, "reason": reason });
    }
}

/// The command line `words` with `--keep`, for only these `seeds`, and with the current names of
/// its options.
fn with_keep(mut words: Vec<String>, seeds: String) -> Vec<String> {
    let of_node = words.split_off(words.iter().position(|it| it == "--").unwrap_or(words.len()));
    let mut own = words.iter();
    let mut command = Vec::new();
    while let Some(word) = own.next() {
        let (option, value) = word.split_at(word.find('=').unwrap_or(word.len()));
        if !OF_SEEDS.contains(&option) {
            let row = option.strip_prefix("--").and_then(table::named);
            command.push(row.map_or(word.clone(), |row| format!("--{}{value}", row.name)));
        } else if value.is_empty() {
            own.next();
        }
    }
    [command, vec!["--seeds".to_owned(), seeds, "--keep".to_owned()], of_node].concat()
}
