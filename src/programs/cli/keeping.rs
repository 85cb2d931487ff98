//! `seedbed test --keep`, and the command with which a report offers it.

use std::path::Path;

use seedbed_support::label::Label;
use serde_json::{Value, json};

use super::options::TestOptions;
use super::output;
use crate::harness::regressions::{Keep, Kept};
use crate::harness::report::Report;
use crate::harness::schedules::Replayer;
use crate::harness::settings::current_name;
use crate::harness::text::shell_line;

/// The options that choose seeds, or spread them. Each has a value.
const OF_SEEDS: [&str; 8] =
    ["--seeds", "--seed", "--test-count", "--for", "--shard", "--out", "--jobs", "-j"];

/// Whether the failure of a report has become a regression trace.
pub enum Keeping {
    Kept(Kept),
    /// `--keep` has kept nothing, for this reason.
    NotKept(&'static str),
    /// This command would keep it.
    Offered(String),
    /// There is nothing to keep, and nobody has asked.
    Nothing,
}

impl Keeping {
    /// Keeps the failure of `report` in `folder`, if the options ask for that.
    pub fn of<T: Keep>(
        report: &Report<'_, T>,
        replayer: &Replayer<'_, T>,
        folder: &Path,
        options: &TestOptions,
    ) -> Result<Keeping, String> {
        let campaign = &report.campaign;
        let failure = match campaign.shown.as_ref().filter(|trace| trace.property().is_some()) {
            Some(_) if !replayer.test.is_deterministic() => Err("the test runs in real time"),
            failure => failure.ok_or("no seed violates a property"),
        };
        Ok(match (failure, options.keep) {
            (Ok(trace), true) => {
                let kept = replayer.keep(trace, report.original.as_ref(), folder);
                Keeping::Kept(kept.map_err(|reason| format!("the trace is not kept: {reason}"))?)
            }
            (Ok(_), false) => {
                // With `--keep-going`, a failure may show only once those of earlier seeds are
                // known.
                let seeds = match campaign.shown_seed {
                    last if options.keep_going => {
                        format!("{}..{}", options.seeds(true).start, last + 1)
                    }
                    seed => seed.to_string(),
                };
                let words = std::env::args_os().map(|word| word.to_string_lossy().into_owned());
                Keeping::Offered(shell_line(&with_keep(words.collect(), seeds)))
            }
            (Err(reason), true) => Keeping::NotKept(reason),
            (Err(_), false) => Keeping::Nothing,
        })
    }

    pub fn print(&self) {
        match self {
            Keeping::Kept(kept) => output::print_lines(&kept.lines(output::quoted_path)),
            Keeping::NotKept(why) => output::print_details(&[format!("nothing is kept: {why}")]),
            Keeping::Offered(command) => output::print_lines(&[Label::KeepIt.line(command)]),
            Keeping::Nothing => {}
        }
    }

    /// Adds the field `kept` to a report, if the command line has `--keep`.
    pub fn add_json(&self, report: &mut Value) {
        report["kept"] = match self {
            Keeping::Kept(Kept { path, failure_rate, .. }) => json!({
                "file": path.to_string_lossy(),
                "failures": failure_rate.failures,
                "schedules": failure_rate.schedules,
                "is_fragile": failure_rate.is_fragile(),
            }),
            Keeping::NotKept(reason) => json!({ "file": null, "reason": reason }),
            Keeping::Offered(_) | Keeping::Nothing => return,
        };
    }
}

/// The command line `words` with `--keep`, for only these `seeds`, and with the current names of
/// its options.
fn with_keep(mut words: Vec<String>, seeds: String) -> Vec<String> {
    let of_node = words.split_off(words.iter().position(|it| it == "--").unwrap_or(words.len()));
    let (mut own, mut command) = (words.iter(), Vec::new());
    while let Some(word) = own.next() {
        let (option, value) = word.split_at(word.find('=').unwrap_or(word.len()));
        if !OF_SEEDS.contains(&option) {
            let name = option.strip_prefix("--").map(current_name);
            command.push(name.map_or(word.clone(), |name| format!("--{name}{value}")));
        } else if value.is_empty() {
            own.next();
        }
    }
    [command, vec!["--seeds".to_owned(), seeds, "--keep".to_owned()], of_node].concat()
}
