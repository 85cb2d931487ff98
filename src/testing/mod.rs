//! Runs scenarios under `cargo test`, in your own crate.
//!
//! [`Scenario::check`](crate::scenario::Scenario::check) and
//! [`Scenario::simulate`](crate::scenario::Scenario::simulate) return a [`Report`], which has
//! assertions. [`test()`] replays the regression traces, and then checks and simulates a whole list
//! of scenarios. A failure message names the trace file, and the command that replays it.
//!
//! | environment variable | effect |
//! |---|---|
//! | `SEEDBED_SEEDS=A..B` | simulates this range of seeds instead of the test's own |
//! | `SEEDBED_SEED=7` | simulates a single seed |
//! | `SEEDBED_FOR=60s` | simulates each scenario for this long, under all schedulers |
//! | `SEEDBED_SCHEDULER=walk` | simulates under this scheduler |
//! | `SEEDBED_REPLAY=FILE` | replays a saved trace instead of running its scenario |
//! | `SEEDBED_JUNIT=FILE` | writes one JUnit XML file for all tests of a run |
//! | `GITHUB_ACTIONS` | reports failures as GitHub annotations, too |
//!
//! The JUnit file has the test cases of every list of scenarios, and one for every `assert_` call
//! on a report. All tests of one run of `cargo test` or `cargo nextest` add to the same file, and
//! the next run starts a new one. A test that was killed appears as an error. With a relative path,
//! each package of a workspace writes its own file; with an absolute path, the packages share one.

mod annotation;
mod directed;
mod junit;
mod report;
mod requested;
mod run_of;
pub mod script;

pub use annotation::annotations;
pub use directed::{Impossible, Reached};
pub use junit::junit;
pub use report::{Report, Verdict};

use std::cell::Cell;
use std::fmt::Write;
use std::ops::Range;
use std::panic::Location;
use std::path::{Path, PathBuf};
use std::time::Instant;

use crate::process::replace_file;
use crate::report::regressions;
use crate::run::Description;
use crate::scenario::{AnyScenario, catalogue};
use crate::simulate::Campaign;
use crate::trace::svg;

/// The options for testing a list of scenarios. [`test()`] uses the defaults.
#[doc(alias = "test suite")]
#[derive(Clone, Debug)]
pub struct Suite {
    /// The seeds to simulate in each large world. The default is `0..200`.
    pub seeds: Range<u64>,
    /// The maximum number of states to generate for each small world, including duplicates. The
    /// default is 2,000,000. With 0, model checking is skipped.
    pub states_max: usize,
    /// The folder to which the traces of failures are written. The default is `target/seedbed`.
    pub failures: PathBuf,
    /// The folder of the regression traces, by default `reports/regressions`. It need not exist.
    #[doc(alias = "regression traces")]
    pub corpus: PathBuf,
    /// The command that runs seedbed's command line for these scenarios. Failure messages show it.
    /// The default is `cargo run --` for the crate's program or its only example, with
    /// `--features cli` if that needs it.
    pub command: String,
}

impl Default for Suite {
    fn default() -> Self {
        Suite {
            seeds: requested::seeds().unwrap_or(0..200),
            states_max: 2_000_000,
            failures: report::failures(),
            corpus: report::kept_failures(),
            command: own_command(),
        }
    }
}

/// The command that runs the crate's binary. If there is no `src/main.rs` and only one example, it
/// runs the example. This works because tests run in the folder of their crate.
fn own_command() -> String {
    let mut examples: Vec<_> = std::fs::read_dir("examples")
        .into_iter()
        .flatten()
        .filter_map(|entry| Some(entry.ok()?.path().file_stem()?.to_string_lossy().into_owned()))
        .collect();
    let manifest = std::fs::read_to_string("Cargo.toml").unwrap_or_default();
    let features = if requires_cli(&manifest) { " --features cli" } else { "" };
    match examples.pop() {
        Some(only) if examples.is_empty() && !Path::new("src/main.rs").exists() => {
            format!("cargo run{features} --example {only} --")
        }
        _ => format!("cargo run{features} --"),
    }
}

/// Whether a manifest has a program that needs the feature `cli`, as that of `seedbed new` does.
fn requires_cli(manifest: &str) -> bool {
    manifest.lines().filter_map(|line| line.split_once('=')).any(|(key, features)| {
        let mut features = features.split(['"', '\'']);
        key.trim() == "required-features" && features.any(|feature| feature == "cli")
    })
}

/// The result of one test case: a model check, a simulation or the replay of a regression trace.
#[derive(Clone, Debug)]
pub struct TestCase {
    /// The name, for example `token/passed check`.
    pub name: String,
    /// The failure message, or `None` if the test case passed.
    pub failure: Option<String>,
    /// The duration of the test case, in seconds.
    pub seconds: f64,
}

/// Tests a list of scenarios: replays the regression traces, and then model-checks and simulates
/// each scenario. Prints one line per scenario.
///
/// # Panics
/// If a result differs from the scenario's expected result.
#[track_caller]
pub fn test(scenarios: impl IntoIterator<Item: Into<AnyScenario>>) {
    Suite::default().test(&catalogue(scenarios));
}

/// An expected result in a few words, such as `holds:` and `57 states`.
#[derive(Default)]
struct Summary {
    verdict: String,
    extent: String,
    /// What a pass leaves out.
    notes: Vec<String>,
}

/// What a test case found: what is expected, or the message of its failure.
type Found = Result<Summary, String>;

impl Suite {
    /// Runs all test cases, and prints one line per scenario. Also writes the JUnit file and the
    /// GitHub annotations, if the environment asks for them.
    ///
    /// # Panics
    /// If a result differs from the scenario's expected result.
    #[track_caller]
    pub fn test(&self, catalogue: &[AnyScenario]) {
        let place = Location::caller();
        let mut failures = Vec::new();
        self.each(catalogue, &mut |name, run| {
            let id = junit::begin(&name);
            let (case, found) = timed(name, run);
            junit::end(id, &case);
            if let Some(text) = &case.failure {
                annotation::announce(&case.name, text, place);
                failures.push(text.clone());
            }
            found
        });
        assert!(failures.is_empty(), "\n{}", failures.join("\n"));
    }

    /// Runs all test cases, and returns their results instead of panicking on a failure.
    pub fn run(&self, catalogue: &[AnyScenario]) -> Vec<TestCase> {
        let mut cases = Vec::new();
        self.each(catalogue, &mut |name, run| {
            let (case, found) = timed(name, run);
            cases.push(case);
            found
        });
        cases
    }

    /// Gives `case` the name of each test case, and what runs it. It returns what was found, in
    /// words, unless the case failed.
    fn each(&self, catalogue: &[AnyScenario], case: &mut EachCase<'_>) {
        for path in regressions::files(&self.corpus) {
            // The corpus of a crate is that of all its lists, and each has its own protocols.
            if regressions::is_of_others(catalogue, &path) {
                continue;
            }
            let replay = || match regressions::replay_file(catalogue, &path) {
                Ok(_) => Ok(Summary::default()),
                Err(wrong) => Err(wrong.to_string()),
            };
            case(format!("regression {}", path.display()), &replay);
        }
        for scenario in catalogue {
            let name = &scenario.name;
            let mut found = Vec::new();
            if scenario.checkable() && self.states_max > 0 {
                match case(format!("{name} check"), &|| self.check(scenario)) {
                    Some(words) => found.push(words),
                    // Seeds of the large world would show what the small one has shown.
                    None => continue,
                }
            }
            let simulate = || self.simulate(catalogue, scenario);
            if let Some(words) = case(format!("{name} simulate"), &simulate) {
                found.push(words);
                tell(name, &found);
            }
        }
    }

    fn check(&self, scenario: &AnyScenario) -> Found {
        let report = report::check(scenario, self.states_max);
        if report.is_expected() {
            return Ok(report.summary());
        }
        Err(self.failure_text(scenario, report))
    }

    fn simulate(&self, catalogue: &[AnyScenario], scenario: &AnyScenario) -> Found {
        let campaign = requested::campaign(Campaign::of_seeds(self.seeds.clone()));
        let mut report = report::simulate(scenario, &campaign);
        // If a violation is expected, but no seed has found it, the checker will show it.
        let is_open = matches!(report.verdict, Verdict::Holds | Verdict::Incomplete(_));
        if report.is_expected() || is_open && report.should_fail() {
            return Ok(report.summary());
        }
        if let (Verdict::Violated(found), Some(trace)) = (&report.verdict, &mut report.trace) {
            let twin = regressions::twin(catalogue, scenario, &found.property);
            trace.kept_by = twin.map(|twin| twin.name.clone());
        }
        Err(self.failure_text(scenario, report))
    }

    /// The message for a failure, with the commands that show and keep its trace.
    fn failure_text(&self, scenario: &AnyScenario, report: Report) -> String {
        let report = report.written(&self.failures).kept_in(&self.corpus);
        let mut text = report.to_string();
        let (Some(trace), Some(path)) = (&report.counterexample, &report.file) else { return text };
        if let Ok(Description { listing, .. }) = scenario.replay_trace(trace)
            && let Some(diagram) = listing.diagram()
        {
            let picture = path.with_extension("svg");
            let drawn = svg::draw_named(diagram, listing.names(), svg::Scale::Step);
            if replace_file(&picture, &drawn).is_ok() {
                let _ = write!(text, "\n  picture: {}", picture.display());
            }
        }
        let _ = write!(text, "\n  explore: {} explore {}", self.command, path.display());
        text
    }
}

/// Takes the name of a test case, and what runs it.
type EachCase<'a> = dyn FnMut(String, &dyn Fn() -> Found) -> Option<Summary> + 'a;

/// Runs a test case. Returns its result, and what was found if it did not fail.
fn timed(name: String, run: &dyn Fn() -> Found) -> (TestCase, Option<Summary>) {
    let begin = Instant::now();
    let found = run();
    let failure = found.as_ref().err().cloned();
    (TestCase { name, failure, seconds: begin.elapsed().as_secs_f64() }, found.ok())
}

/// Prints a line about a scenario that is as expected. Engines that agree say their verdict once.
#[expect(clippy::print_stdout, reason = "a test's output is captured with this macro alone")]
fn tell(scenario: &str, found: &[Summary]) {
    thread_local! {
        static HAS_TOLD: Cell<bool> = const { Cell::new(false) };
    }
    // With `--nocapture`, the first line comes after `test NAME ... `.
    let gap = if HAS_TOLD.replace(true) { "" } else { "\n" };
    let parts = found.iter().enumerate().map(|(n, Summary { verdict, extent, .. })| {
        let is_said = n > 0 && *verdict == found[0].verdict;
        if is_said { extent.clone() } else { format!("{verdict} {extent}") }
    });
    println!("{gap}{scenario} {}", parts.collect::<Vec<_>>().join("; "));
    for note in found.iter().flat_map(|summary| &summary.notes) {
        println!("  {note}");
    }
}
