//! The tests of one test binary, and those that libtest's options select.

use clap::Parser;
use seedbed_support::parse::parse_threads;

use crate::case::{Case, Harness};
use crate::native::process::{self, Ending, Streams};
use crate::options::Limits;
use crate::simulation::machine::Machine;
use crate::simulation::run::Plan;

/// The options of libtest, which follow `--`. Those about its output have no effect.
#[derive(Parser)]
#[command(name = "cargo seedbed test --", no_binary_name = true, args_override_self = true)]
pub struct Selection {
    /// Runs only the tests whose names contain one of these texts
    pub filters: Vec<String>,
    /// Leaves out the tests whose names contain this text
    #[arg(long)]
    skip: Vec<String>,
    /// Makes filters match whole names
    #[arg(long)]
    exact: bool,
    /// Runs only the ignored tests
    #[arg(long, conflicts_with = "include_ignored")]
    ignored: bool,
    /// Runs the ignored tests too
    #[arg(long)]
    include_ignored: bool,
    /// Lists the tests, and runs none
    #[arg(long)]
    pub list: bool,
    /// The number of runs at a time
    #[arg(long, value_parser = parse_threads)]
    pub test_threads: Option<usize>,
    #[arg(long = "quiet", short = 'q', hide = true)]
    #[arg(aliases = ["nocapture", "no-capture", "show-output"])]
    _output: bool,
    #[arg(long = "color", alias = "format", hide = true)]
    _style: Option<String>,
}

/// The selected tests of one binary.
#[derive(Default)]
pub struct Listing {
    pub cases: Vec<Case>,
    /// The number of tests that match, but are left out for their `#[ignore]`.
    pub ignored: usize,
}

/// The names that `binary` lists with this further `option`; `None` if it prints anything else.
fn names(
    binary: &Case,
    option: Option<&str>,
    limits: Limits,
) -> Result<Option<Vec<String>>, String> {
    let arguments = ["--list", "--format", "terse"].into_iter().chain(option);
    let case = binary.with_arguments(arguments.map(str::to_owned).collect());
    let name = |line: &str| {
        line.strip_suffix(": test").or(line.strip_suffix(": benchmark")).map(str::to_owned)
    };
    let failure = |reason: &str| format!("{} can't list its tests: {reason}", binary.id);
    if binary.harness == Harness::Other {
        // The program may ignore its arguments, and run its tests. So it needs the supervisor.
        let record =
            Machine::new(&case, limits).run(&Plan::default()).map_err(|it| failure(&it))?;
        let output = Some(record.run.stdout).filter(|it| record.stop.is_none() && !it.is_cut);
        return Ok(output.and_then(|output| output.text.lines().map(name).collect()));
    }
    let result = process::run(&case.invocation, Streams::Stdout, limits.cpu_limit);
    match result.map_err(|error| failure(&error.to_string()))? {
        (Ending::Exit(status), output) if status.success() => {
            Ok(Some(output.lines().filter_map(name).collect()))
        }
        (Ending::Exit(status), output) => Err(failure(&format!("{status}\n{output}"))),
        (Ending::Timeout, _) => Err(failure("it has not ended in time (`--cpu-limit`)")),
        (Ending::Cut, _) => Err(failure("it is interrupted, or prints too much")),
    }
}

impl Selection {
    pub fn is_partial(&self) -> bool {
        !self.filters.is_empty() || !self.skip.is_empty() || self.ignored
    }

    fn matches(&self, name: &str) -> bool {
        let is_match = |text: &String| if self.exact { name == text } else { name.contains(text) };
        (self.filters.is_empty() || self.filters.iter().any(is_match))
            && !self.skip.iter().any(is_match)
    }

    /// The selected tests of `binary`. If its harness lists none, all of it is one test, which has
    /// the name of its `target`.
    pub fn of(&self, binary: &Case, target: &str, limits: Limits) -> Result<Listing, String> {
        let (all, mut listing) =
            (names(binary, None, limits)?.unwrap_or_default(), Listing::default());
        if all.is_empty() {
            let is_test = binary.harness == Harness::Other && self.matches(target) && !self.ignored;
            listing.cases.extend(is_test.then(|| binary.with_arguments(Vec::new())));
            return Ok(listing);
        }
        let ignored = names(binary, Some("--ignored"), limits)?.unwrap_or_default();
        for name in all.into_iter().filter(|name| self.matches(name)) {
            let is_ignored = ignored.contains(&name);
            if self.include_ignored || is_ignored == self.ignored {
                let own = match binary.harness {
                    Harness::Libtest => Some("--test-threads=1"),
                    Harness::Other => None,
                };
                let words = ["--exact", &name, "--nocapture"].into_iter().chain(own);
                let words = words.chain(is_ignored.then_some("--ignored"));
                let mut case = binary.with_arguments(words.map(str::to_owned).collect());
                case.id.name = Some(name);
                listing.cases.push(case);
            } else {
                listing.ignored += usize::from(is_ignored);
            }
        }
        Ok(listing)
    }
}
