//! Replays a kept trace in a test, and reports a regression like any other failure.

use std::path::Path;

use crate::report::regressions::{self, Outcome};
use crate::run::clockless::WITHOUT_CLOCKS;
use crate::scenario::{AnyScenario, named};
use crate::trace::Trace;

use super::claims::TestScenarios;
use super::package::quoted_path;
use super::report::{Report, Source};
use super::test_state;

/// What a kept trace says about its scenario.
pub(super) enum Evidence {
    /// The trace has the expected verdict. For a broken variant, this is its violation.
    AsExpected { is_adapted: bool, violation: Option<Box<Report>> },
    /// The bug is back.
    Regression(Box<Report>),
    /// The trace no longer tests what it was kept for, as this message says.
    Stale(String),
    /// The trace can't be judged. The user hears why when the test ends.
    Skipped,
}

/// Replays a file of the corpus with the scenario that has claimed it, and with a `twin`.
pub(super) fn replay(
    tested: &TestScenarios<'_>,
    (scenario, twin): (&AnyScenario, Option<&AnyScenario>),
    (path, file): (&Path, &Trace),
) -> Evidence {
    let replay = match regressions::replay(scenario, twin, file) {
        Ok(replay) => replay,
        Err(stale) => {
            let (word, test) = (quoted_path(path), tested.package.test_command());
            let next = format!("replay: SEEDBED_REPLAY={word} {test}");
            return Evidence::Stale(format!("{}: {stale}\n  {next}", path.display()));
        }
    };
    let report = |run: Trace| {
        let violator = named(tested.scenarios, &run.scenario).unwrap_or(scenario);
        let mut report = Report::new(violator, &run.settings);
        report.extent = format!("regression trace {}", path.display());
        report.source = Source::Kept;
        report.notes.extend(change_of_scenario(tested, scenario, (path, file)));
        Box::new(report.violated(Trace { from: "kept".to_owned(), ..run }))
    };
    let is_adapted = replay.is_adapted || scenario.name != file.scenario;
    let evidence = match replay.outcome {
        Outcome::Fixed => Evidence::AsExpected { is_adapted, violation: None },
        Outcome::StillBroken(run) => {
            Evidence::AsExpected { is_adapted, violation: Some(report(run)) }
        }
        Outcome::Regression(run) => Evidence::Regression(report(run)),
        Outcome::WithoutClocks => {
            let warning = format!("{} was not judged: {WITHOUT_CLOCKS}", path.display());
            test_state::warn_unless_replayed(path, warning);
            return Evidence::Skipped;
        }
    };
    tested.note_replayed(path);
    evidence
}

/// A note for a failure, if its trace was kept for a scenario with another name or other settings.
fn change_of_scenario(
    tested: &TestScenarios<'_>,
    scenario: &AnyScenario,
    (path, file): (&Path, &Trace),
) -> Option<String> {
    let owner = file.test.as_ref()?;
    let is_same = scenario.name == file.scenario && owner.small == scenario.small_settings();
    (!is_same).then(|| {
        format!(
            "the trace was kept for {} ({}); if that is another scenario of this test, run: {}",
            file.scenario,
            owner.small,
            tested.assigning(path)
        )
    })
}
