//! Replays a kept trace in a test, and reports a regression like any other failure.

use std::path::Path;

use seedbed_libtest::commands::quoted_path;
use seedbed_libtest::variables::is_strict;

use crate::report::regressions::{self, Gap, Outcome};
use crate::run::clockless::WITHOUT_CLOCKS;
use crate::scenario::{AnyScenario, named};
use crate::trace::Trace;

use super::report::{Report, Source};
use super::test_scenarios::{TestScenarios, has_settings_of};
use super::{other_programs, test_state};

/// The note on a failure whose run is not the saved one.
const ADAPTED: &str = "this run differs from the saved one in some steps";

/// The note on a failure that would otherwise be a warning.
pub(super) const STRICT: &str = "this fails the test because SEEDBED_STRICT is set";

/// What a kept trace says about its scenario.
pub(super) enum Evidence {
    /// The trace has the expected verdict. For a broken variant, this is its violation.
    AsExpected { is_adapted: bool, violation: Option<Box<Report>> },
    /// The bug is back.
    Regression(Box<Report>),
    /// The trace no longer tests what it was kept for, as this message says.
    Stale(String),
    /// The trace might pass with its bug, too, and `SEEDBED_STRICT` makes that this failure.
    Doubtful(String),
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
            let (word, test) = (quoted_path(path), tested.command());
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
        Box::new(report.violated(run.with(|it| it.from = "kept".to_owned())))
    };
    let is_adapted = replay.is_adapted || scenario.name != file.scenario;
    let doubt = matches!(replay.outcome, Outcome::Fixed).then(|| {
        let of_scenario = || change_of_name_and_settings(tested, scenario, (path, file));
        replay.gap.map(|gap| of_gap(tested, path, &gap)).or_else(of_scenario)
    });
    let evidence = match replay.outcome {
        Outcome::Fixed => Evidence::AsExpected { is_adapted, violation: None },
        Outcome::StillBroken(run) => {
            Evidence::AsExpected { is_adapted, violation: Some(report(run)) }
        }
        Outcome::Regression(run) => {
            let note = (run.trace != file.trace).then(|| ADAPTED.to_owned());
            let mut report = report(run);
            report.notes.extend(note);
            Evidence::Regression(report)
        }
        Outcome::WithoutClocks => {
            let warning = format!("{} was not judged: {WITHOUT_CLOCKS}", path.display());
            if is_strict() {
                return strict_failure(tested, path, &warning);
            }
            test_state::warn_unless_replayed(path, warning);
            return Evidence::Skipped;
        }
    };
    if !tested.owns(file) {
        other_programs::note_replayed(&tested.package, path);
    }
    match doubt.flatten() {
        // The trace's own test reports its doubt, which this replay must not settle.
        _ if tested.is_of_other_test(path, file) => {}
        Some(warning) if is_strict() => return strict_failure(tested, path, &warning),
        Some(warning) => test_state::note_doubtful(path, tested.position, warning),
        None => test_state::note_replayed(path, tested.position),
    }
    evidence
}

/// The failure that `SEEDBED_STRICT` makes of a warning.
fn strict_failure(tested: &TestScenarios<'_>, path: &Path, warning: &str) -> Evidence {
    test_state::note_replayed(path, tested.position);
    Evidence::Doubtful(format!("{warning}\n  {STRICT}"))
}

/// The warning for a trace that passes, but that would perhaps pass with its bug, too.
fn of_gap(tested: &TestScenarios<'_>, path: &Path, gap: &Gap) -> String {
    let remedy = match gap {
        Gap::Property(_) => format!(
            "if that was renamed, write the new name into the file, as the `property` of its \
             `violation`; if the trace is another test's, run that test with SEEDBED_KEEP={}",
            quoted_path(path)
        ),
        Gap::Evidence(_) => {
            format!("to accept this replay as one without the bug, run: {}", tested.assigning(path))
        }
    };
    format!("{}\n  {remedy}", gap.warning(path))
}

/// The warning for a trace that a scenario has replayed only because of its position in the test.
fn change_of_name_and_settings(
    tested: &TestScenarios<'_>,
    scenario: &AnyScenario,
    (path, file): (&Path, &Trace),
) -> Option<String> {
    (scenario.name != file.scenario && !has_settings_of(scenario, file)).then(|| {
        format!(
            "{} was kept for `{}`, and `{}` has replayed it; if that is right, run: {}",
            path.display(),
            file.scenario,
            scenario.name,
            tested.assigning(path)
        )
    })
}

/// A note for a failure, if its trace was kept for a scenario with another name or other settings.
fn change_of_scenario(
    tested: &TestScenarios<'_>,
    scenario: &AnyScenario,
    (path, file): (&Path, &Trace),
) -> Option<String> {
    let owner = file.test.as_ref()?;
    let is_same = scenario.name == file.scenario && owner.small == scenario.small_settings();
    if is_same {
        return None;
    }
    let origin = format!("the trace was kept for {} ({})", file.scenario, owner.small);
    Some(if tested.owns(file) {
        format!(
            "{origin}; if that is another scenario of this test, run: {}",
            tested.assigning(path)
        )
    } else {
        let (former, word) = (&owner.id.name, quoted_path(path));
        format!(
            "{origin} in the test `{former}`; if that is now another test, run it with \
             SEEDBED_KEEP={word}"
        )
    })
}
