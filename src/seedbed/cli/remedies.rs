//! The flags that may give a verdict to a check that has stopped at a limit.

use seedbed_libtest::commands::quoted;

use crate::check::Stop;
use crate::process::Shortage;
use crate::run::Report;
use crate::run::remedy::{Count, RAISE, is_too_large};
use crate::scenario::AnyScenario;

use super::args::Check;
use super::program;

const MAX_TRANSITIONS: &str = "--max-transitions";
const MEMORY: &str = "--memory";

/// Limits with their former spellings, which the user's command may have.
const FORMER: [(&str, &str); 2] = [(MAX_TRANSITIONS, "--max-states"), (MEMORY, "--max-bytes")];

/// The name of a flag, and its value.
type Flag = (&'static str, String);

#[derive(Default)]
pub struct Remedies {
    /// The flag that makes the configuration smaller.
    smaller: Option<Flag>,
    /// The flag that raises the limit, if the user has set that.
    further: Option<Flag>,
}

impl Remedies {
    pub fn of(scenario: &AnyScenario, report: &Report, options: &Check) -> Remedies {
        if options.novelty || !is_too_large(report) {
            return Remedies::default();
        }
        let further = match report.verdict.stop() {
            Some(Stop::MaxStates(limit)) => {
                Some((MAX_TRANSITIONS, limit.max(&1).saturating_mul(RAISE).to_string()))
            }
            Some(Stop::MaxDepth(depth)) => Some(("--max-depth", (depth.max(&1) * 2).to_string())),
            Some(Stop::Shortage(Shortage::Time)) => options
                .time
                .budget
                .map(|time| ("--for", format!("{}s", time.as_secs().max(1) * 10))),
            Some(Stop::Shortage(Shortage::MemoryBudget(bytes))) => {
                Some((MEMORY, format!("{}M", (bytes >> 20).max(128) * 2)))
            }
            _ => None,
        };
        let lowered =
            if options.from.is_none() { scenario.lowered(&report.settings) } else { None };
        let smaller = lowered.map(|Count { name, value }| ("--set", format!("{name}={value}")));
        Remedies { smaller, further }
    }

    pub fn notes(self) -> impl Iterator<Item = String> {
        let smaller = self.smaller.map(|(flag, value)| {
            format!("`{flag} {value}` checks a smaller world; `simulate` keeps its large one")
        });
        smaller
            .into_iter()
            .chain(self.further.map(|(flag, value)| format!("`{flag} {value}` searches further")))
    }

    /// The user's own command, with a higher limit or else a smaller configuration.
    pub fn command(self) -> Option<String> {
        let words = std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned());
        let mut words = Vec::from_iter(words);
        if let Some((flag, _)) = &self.further {
            let is_limit = |word: &String| {
                let name = word.split('=').next().unwrap_or_default();
                name == *flag || FORMER.contains(&(flag, name))
            };
            if let Some(place) = words.iter().position(is_limit) {
                let length = if words[place].contains('=') { 1 } else { 2 };
                words.drain(place..place + length);
            }
        }
        let (flag, value) = self.further.or(self.smaller)?;
        let end = words.iter().position(|word| word == "--").unwrap_or(words.len());
        words.splice(end..end, [flag.to_owned(), value]);
        let words = Vec::from_iter(words.iter().map(|word| quoted(word))).join(" ");
        Some(format!("{} {words}", program()))
    }
}
