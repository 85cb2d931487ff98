//! Runs one scenario in a test, after its regression traces.

use std::ops::Range;
use std::path::Path;
use std::time::{Duration, Instant};

use seedbed_libtest::junit;
use seedbed_libtest::package::Package;

use crate::check::Search;
use crate::protocol::Protocol;
use crate::report::regressions;
use crate::run::{Novelty, Runner};
use crate::scenario::{AnyScenario, Scenario};
use crate::simulate::Campaign;
use crate::world::Expect;

use super::claims::Claim;
use super::kept::{self, Evidence};
use super::report::Report;
use super::summary::Replayed;
use super::test_scenarios::TestScenarios;
use super::{TestCase, engines, test_state};

/// A check that takes more transitions is incomplete.
const STATES_MAX: usize = 50_000_000;

impl<P: Protocol> Scenario<P> {
    /// Model-checks the scenario: explores every interleaving of its small world.
    ///
    /// The scenario's regression traces in `reports/regressions` are replayed first. A search that
    /// takes more than a million transitions also tries seeds and the search by novelty, so its
    /// counterexample may not be a shortest one. With more than 50 million, it is incomplete.
    /// [`TestOptions`](super::TestOptions) selects stateright as the checker.
    #[doc(alias("model check", "verify"))]
    pub fn check(&self) -> Report {
        let check = |scenario: &AnyScenario| engines::check(scenario, Search::Compact, STATES_MAX);
        in_default_folders(&self.clone().into(), "check", &check)
    }

    /// Searches the small world for deep bugs, by novelty and without the scenario's guide. This
    /// suits worlds that are too large for [`check`](Self::check).
    ///
    /// The scenario's regression traces are replayed first. The search proves nothing, so without
    /// a violation the verdict is [`Verdict::Incomplete`](super::Verdict::Incomplete).
    #[doc(alias("best-first search", "deep bugs"))]
    pub fn search_by_novelty(&self, budget: Novelty) -> Report {
        in_default_folders(&self.clone().into(), "search by novelty", &|scenario| {
            engines::checked_by(scenario, |settings| scenario.search_by_novelty(settings, budget))
        })
    }

    /// Simulates the given seeds of the scenario's large world, and stops at the first seed that
    /// fails.
    ///
    /// The scenario's regression traces in `reports/regressions` are replayed first. The trace of
    /// an unexpected failure is shrunk. `SEEDBED_SEED` and `SEEDBED_SEEDS` override `seeds`, and
    /// with `SEEDBED_FOR` this is [`simulate_for`](Self::simulate_for).
    /// [`TestOptions`](super::TestOptions) selects madsim as the runner.
    #[doc(alias("deterministic simulation", "fuzz"))]
    pub fn simulate(&self, seeds: Range<u64>) -> Report {
        self.campaign(Campaign::of_seeds(seeds))
    }

    /// Simulates fixed seeds, such as `[5, 1684]`, like [`simulate`](Self::simulate). No
    /// environment variable changes these seeds or their runs.
    #[doc(alias("fixed seed", "pin a seed"))]
    pub fn simulate_seeds(&self, seeds: impl IntoIterator<Item = u64>) -> Report {
        let seeds = Vec::from_iter(seeds);
        let run = |scenario: &AnyScenario| engines::simulate_fixed(scenario, Runner::Fast, &seeds);
        in_default_folders(&self.clone().into(), "simulate", &run)
    }

    /// Simulates seeds for a budget of time, or until one fails: on all cores, under all
    /// schedulers, and in worlds from the small to the large one. `SEEDBED_FOR` overrides `budget`.
    #[doc(alias = "time budget")]
    pub fn simulate_for(&self, budget: Duration) -> Report {
        self.campaign(Campaign::lasting(budget))
    }

    /// Simulates the seeds of a [`Campaign`], like [`simulate`](Self::simulate).
    pub fn campaign(&self, campaign: Campaign) -> Report {
        let run =
            |scenario: &AnyScenario| engines::simulate(scenario, Runner::Fast, campaign.clone());
        in_default_folders(&self.clone().into(), "simulate", &run)
    }
}

/// What checks or simulates a scenario.
type Engine<'a> = &'a dyn Fn(&AnyScenario) -> Report;

fn in_default_folders(scenario: &AnyScenario, how: &str, engine: Engine<'_>) -> Report {
    let (corpus, failures) = (regressions::default_folder(), Package::current().failures());
    as_case(scenario, how, (&corpus, &failures), engine)
}

/// Runs a scenario as a test case of its own.
pub(super) fn as_case(
    scenario: &AnyScenario,
    how: &str,
    (corpus, failures): (&Path, &Path),
    engine: Engine<'_>,
) -> Report {
    let (name, begin) = (format!("{} {how}", scenario.name), Instant::now());
    let id = junit::begin(&name);
    let tested = TestScenarios::single(scenario, corpus);
    let report = match tested.requested_replay() {
        Some((scenario, path, file)) => engines::replay(scenario, &path, file),
        None => after_kept_traces(&tested, engine),
    };
    let mut report = report.of_test(&tested, failures);
    junit::leave_open(id);
    let case = TestCase { name, failure: None, seconds: begin.elapsed().as_secs_f64() };
    report.case = Some((id, case));
    report
}

/// The report of the first regression trace whose bug is back, or else that of the engine.
///
/// # Panics
/// If a file of the corpus is not a trace, or no longer tests a scenario that should hold.
fn after_kept_traces(tested: &TestScenarios<'_>, engine: Engine<'_>) -> Report {
    let (mut replayed, mut unclaimed) = (Replayed::default(), Vec::new());
    let (mut regression, mut known_violation) = (None, None);
    for (path, claim) in tested.claims() {
        let (scenario, file) = match claim {
            Claim::Replayed(scenario, file) => (scenario, file),
            Claim::Fails(message) => panic!("{message}"),
            Claim::Unclaimed => {
                unclaimed.push(path);
                continue;
            }
            Claim::Foreign => continue,
        };
        match kept::replay(tested, (scenario, None), (&path, &file)) {
            Evidence::AsExpected { is_adapted, violation } => {
                replayed.count(is_adapted);
                known_violation = known_violation.or(violation);
            }
            Evidence::Regression(report) => regression = regression.or(Some(report)),
            Evidence::Doubtful(message) => panic!("{message}"),
            Evidence::Stale(message) if scenario.expected(&file.settings) == Expect::Holds => {
                panic!("{message}")
            }
            // The engine still shows the violation of a broken variant.
            Evidence::Stale(message) => test_state::warn_unless_replayed(&path, message),
            Evidence::Skipped => unclaimed.push(path),
        }
    }
    let mut report = regression.map_or_else(|| engine(&tested.scenarios[0]), |report| *report);
    (report.replayed, report.unclaimed) = (replayed, unclaimed);
    report.known_violation = known_violation;
    report
}
