//! `SEEDBED_KEEP=FILE`: finds the scenario of the running test that fits a trace best, and the
//! place of the trace in the corpus.

use std::path::{Path, PathBuf};

use seedbed_support::corpus::is_of_program;

use crate::report::regressions::{self, Gap};
use crate::scenario::AnyScenario;
use crate::trace::Trace;

use super::requested::{self, Keep};
use super::test_scenarios::{TestScenarios, has_settings_of};
use super::test_state::{self, Assignment, Fit};

impl TestScenarios<'_> {
    /// Proposes a scenario for the file that `SEEDBED_KEEP` names, and returns that file.
    ///
    /// # Panics
    /// If the file is not a trace.
    pub fn assign_requested(&self) -> Option<PathBuf> {
        let Keep::File(path) = requested::keep() else { return None };
        let source = Some(self.package.existing(&path)).filter(|it| !is_of_program(it))?;
        let file = Trace::read(&source).unwrap_or_else(|wrong| {
            panic!("SEEDBED_KEEP must be 1, or the path of a trace file: {wrong}")
        });
        let named = match requested::scenario() {
            Some(name) => crate::scenario::named(self.scenarios, &name),
            None => self.named(&file),
        };
        let chosen = match named {
            Some(it) if has_settings_of(it, &file) => Some((it, Fit::NameAndSettings)),
            Some(it) => Some((it, Fit::Name)),
            None if requested::scenario().is_some() => None,
            None => self.successor(&file).map(|it| (it, Fit::Steps)),
        };
        let renamed = |(scenario, fit): (&AnyScenario, Fit)| {
            let (name, test) = (scenario.name.clone(), self.owner(scenario));
            let trace = scenario.with_current_bounds(&file).with(|it| {
                it.scenario = name;
                it.test = test;
            });
            let (trace, doubt) = with_accepted_replay(scenario, trace)?;
            let destination = self.place_for(&source, &trace);
            Some(Assignment { fit, source: source.clone(), destination, trace, doubt })
        };
        match chosen.and_then(renamed) {
            Some(assignment) => test_state::propose(assignment),
            // The command runs all tests, to find the one that has the trace's own scenario.
            None if named.is_none() && requested::scenario().as_ref() == Some(&file.scenario) => {}
            None => {
                let (path, test) = (source.display(), self.test_in_words());
                let warning = format!(
                    "SEEDBED_KEEP: {path} was not assigned to {test}: none of its scenarios can \
                     take the steps, or several can, and SEEDBED_SCENARIO must name one"
                );
                test_state::warn_unless_replayed(&source, warning);
            }
        }
        Some(source)
    }

    /// Where an assigned trace is written: in place if tests read that file, else in the corpus.
    fn place_for(&self, source: &Path, trace: &Trace) -> PathBuf {
        let in_root = self.package.in_root(&regressions::default_folder());
        let mut kept = self.corpora.iter().chain([&in_root]).flat_map(|it| regressions::files(it));
        kept.find(|path| is_same_file(path, source)).unwrap_or_else(|| {
            regressions::free_path(&self.corpus, &regressions::stem_with_digest(trace), trace)
        })
    }
}

/// A trace with a snapshot of today's replay, if it would get a warning without one, and the doubt
/// of that warning. Its own steps stay, for when the bug comes back. `None` if nothing is left of
/// the trace.
fn with_accepted_replay(
    scenario: &AnyScenario,
    mut file: Trace,
) -> Option<(Trace, Option<String>)> {
    let replay = regressions::replay_past_bug(scenario, &file).ok()?;
    let (Some(Gap::Evidence(doubt)), Some(owner)) = (replay.gap, &mut file.test) else {
        return Some((file, None));
    };
    let words = doubt.to_string();
    owner.accepted = Some(doubt.snapshot);
    Some((file, Some(words)))
}

pub(super) fn is_same_file(one: &Path, other: &Path) -> bool {
    same_file::is_same_file(one, other).unwrap_or(false)
}
