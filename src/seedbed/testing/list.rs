//! Tests a list of scenarios: replays the regression traces, and then checks and simulates each
//! scenario.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::panic::Location;
use std::path::Path;
use std::time::Instant;

use seedbed_libtest::commands::{self, quoted_path};
use seedbed_libtest::{annotation, junit};

use crate::process::replace_file;
use crate::report::regressions;
use crate::run::Description;
use crate::scenario::{AnyScenario, named};
use crate::trace::{Trace, svg};

use super::claims::Claim;
use super::kept::{self, Evidence};
use super::report::{Report, Verdict};
use super::summary::{self, Replayed, Summary};
use super::test_scenarios::TestScenarios;
use super::{Suite, TestCase, engines, test_state};

/// The checker and the simulator of a test.
pub(super) trait Engines {
    fn checked(&self, scenario: &AnyScenario) -> Report;
    fn simulated(&self, scenario: &AnyScenario) -> Report;
}

/// What a test case found: what is expected, or the message of its failure.
type Found = Result<Summary, String>;

/// Takes the name of a test case, and what runs it. Returns what was found, unless the case failed.
type EachCase<'a> = dyn FnMut(String, &mut dyn FnMut() -> Found) -> Option<Summary> + 'a;

/// Runs all test cases, and reports them to JUnit and GitHub if the environment asks for that.
///
/// # Panics
/// If a result differs from the scenario's expected result.
#[track_caller]
pub(super) fn test(suite: &Suite, engines: &dyn Engines, scenarios: &[AnyScenario]) {
    let place = Location::caller();
    let mut failures = Vec::new();
    List::new(suite, engines, scenarios).each(&mut |name, run| {
        let id = junit::begin(&name);
        let (case, found) = timed(name, run);
        junit::end(id, &case.clone().for_junit());
        if let Some(text) = &case.failure {
            annotation::announce(&case.name, text, place);
            failures.push(text.clone());
        }
        found
    });
    assert!(failures.is_empty(), "\n{}", failures.join("\n"));
}

/// Runs all test cases, and returns their results.
pub(super) fn run(
    suite: &Suite,
    engines: &dyn Engines,
    scenarios: &[AnyScenario],
) -> Vec<TestCase> {
    let mut cases = Vec::new();
    List::new(suite, engines, scenarios).each(&mut |name, run| {
        let (case, found) = timed(name, run);
        cases.push(case);
        found
    });
    cases
}

/// Runs a test case. Returns its result, and what was found if it did not fail.
fn timed(name: String, run: &mut dyn FnMut() -> Found) -> (TestCase, Option<Summary>) {
    let begin = Instant::now();
    let found = run();
    let failure = found.as_ref().err().cloned();
    (TestCase { name, failure, seconds: begin.elapsed().as_secs_f64() }, found.ok())
}

/// One run of a list.
struct List<'a> {
    suite: &'a Suite,
    engines: &'a dyn Engines,
    tested: TestScenarios<'a>,
    /// The regression traces that each scenario has replayed, by its name.
    replayed: BTreeMap<&'a str, Replayed>,
    /// The scenarios whose bugs are back. They are not checked or simulated.
    regressed: BTreeSet<String>,
}

impl<'a> List<'a> {
    fn new(suite: &'a Suite, engines: &'a dyn Engines, scenarios: &'a [AnyScenario]) -> Self {
        let tested = TestScenarios::list(scenarios, &suite.corpus);
        List { suite, engines, tested, replayed: BTreeMap::new(), regressed: BTreeSet::new() }
    }

    fn each(mut self, case: &mut EachCase<'_>) {
        let requested = self.tested.requested_replay();
        // After the failure of a file, a line with `holds` would only mislead.
        let (mut unclaimed, mut has_failed) = (Vec::new(), false);
        for (path, claim) in self.tested.claims() {
            let name = format!("regression {}", path.display());
            match claim {
                // The requested replay shows the trace in full.
                Claim::Replayed(..) if requested.as_ref().is_some_and(|it| it.1 == path) => {
                    test_state::note_replayed(&path, self.tested.position);
                }
                Claim::Replayed(scenario, file) => {
                    has_failed |= case(name, &mut || self.kept(scenario, &path, &file)).is_none();
                }
                Claim::Fails(message) => {
                    has_failed |= case(name, &mut || Err(message.clone())).is_none()
                }
                Claim::Unclaimed => unclaimed.push(path),
                Claim::Foreign => {}
            }
        }
        for scenario in self.tested.scenarios {
            let name = &scenario.name;
            let found = match requested.as_ref().filter(|(wanted, ..)| wanted.name == *name) {
                Some((_, path, file)) => {
                    let replay = || engines::replay(scenario, path, file.clone());
                    case(format!("{name} replay"), &mut || self.judged(replay())).map(|it| vec![it])
                }
                None if self.regressed.contains(name) => None,
                None => self.check_and_simulate(scenario, case),
            };
            if let Some(found) = found.filter(|_| !has_failed) {
                let replayed = self.replayed.get(name.as_str()).copied().unwrap_or_default();
                summary::tell(name, &found, replayed);
            }
        }
        summary::unclaimed(&unclaimed).iter().for_each(|line| summary::print(line));
    }

    /// Replays a file of the corpus with its scenario, and with the twin that it names.
    fn kept(&mut self, scenario: &'a AnyScenario, path: &Path, file: &Trace) -> Found {
        let scenarios = self.tested.scenarios;
        let is_broken = scenario.expected(&file.settings).violated().is_some();
        let twin = file.kept_by.as_ref().filter(|_| is_broken).map(|name| {
            let missing =
                || format!("{}: {}", path.display(), regressions::renamed(scenarios, name));
            named(scenarios, name).ok_or_else(missing)
        });
        match kept::replay(&self.tested, (scenario, twin.transpose()?), (path, file)) {
            Evidence::AsExpected { is_adapted, .. } => {
                self.replayed.entry(&scenario.name).or_default().count(is_adapted);
            }
            Evidence::Regression(report) => {
                self.regressed.insert(report.scenario.name.clone());
                return Err(self.failure_text(*report));
            }
            Evidence::Stale(message) | Evidence::Doubtful(message) => return Err(message),
            Evidence::Skipped => {}
        }
        Ok(Summary::default())
    }

    fn check_and_simulate(
        &self,
        scenario: &AnyScenario,
        case: &mut EachCase<'_>,
    ) -> Option<Vec<Summary>> {
        let (name, mut found) = (&scenario.name, Vec::new());
        if scenario.checkable() && self.suite.states_max > 0 {
            let mut is_incomplete = false;
            let checked = case(format!("{name} check"), &mut || {
                let report = self.engines.checked(scenario);
                is_incomplete = matches!(report.verdict, Verdict::Incomplete(_));
                self.judged(report)
            });
            // After a verdict, seeds of the large world would show what the small one has shown.
            if checked.is_none() && !is_incomplete {
                return None;
            }
            found.push(checked);
        }
        found.push(case(format!("{name} simulate"), &mut || {
            let report = self.engines.simulated(scenario);
            // If a violation is expected, but no seed has found it, the checker will show it.
            let is_open = matches!(report.verdict, Verdict::Holds | Verdict::Incomplete(_))
                && !report.is_refused;
            if is_open && report.should_fail() { Ok(report.summary()) } else { self.judged(report) }
        }));
        found.into_iter().collect()
    }

    fn judged(&self, report: Report) -> Found {
        if !report.is_expected() {
            return Err(self.failure_text(report));
        }
        report.list_if_requested();
        Ok(report.summary())
    }

    /// The message for a failure, with the commands that show and keep its trace.
    fn failure_text(&self, report: Report) -> String {
        let report = report.of_test(&self.tested, &self.suite.failures).kept_if_requested();
        let mut text = report.to_string();
        let (Some(trace), Some(path)) = (&report.counterexample, &report.file) else { return text };
        if let Ok(Description { listing, .. }) = report.scenario.replay_trace(trace)
            && let Some(diagram) = listing.diagram()
        {
            let picture = path.with_extension("svg");
            let drawn =
                svg::draw_in_units(diagram, listing.names(), listing.times(), svg::Scale::Step);
            if replace_file(&picture, &drawn).is_ok() {
                let _ = write!(text, "\n  picture: {}", picture.display());
            }
        }
        let (package, command) = (&self.tested.package, &self.suite.command);
        if commands::has_program(package) || *command != commands::run_command(package) {
            let _ = write!(text, "\n  explore: {command} explore {}", quoted_path(path));
        }
        text
    }
}
