//! The scenarios that a test runs together, and which of them fit a trace.

use std::path::{Path, PathBuf};

use seedbed_libtest::commands::{TestCommand, quoted_path};
use seedbed_libtest::package::{self, Package};
use seedbed_traces::file::{Owner, TestId};

use crate::scenario::AnyScenario;
use crate::trace::Trace;
use crate::world::Expect;

use super::test_state;

/// The scenarios that a test runs together: a list, or a single one.
pub(super) struct TestScenarios<'a> {
    pub scenarios: &'a [AnyScenario],
    pub package: Package,
    /// The folder in which new traces are kept.
    pub corpus: PathBuf,
    /// The folders whose traces are replayed.
    pub corpora: Vec<PathBuf>,
    pub is_list: bool,
    pub test: Option<TestId>,
    /// How many other scenarios, or lists of them, the test has run before these.
    pub position: usize,
}

impl<'a> TestScenarios<'a> {
    /// The scenarios of a list.
    pub fn list(scenarios: &'a [AnyScenario], corpus: &Path) -> Self {
        let package = Package::current();
        let (test, position) = (running_test(&package), test_state::position_of(scenarios));
        let (corpus, corpora) = (package.corpus(corpus), package.corpora(corpus));
        TestScenarios { scenarios, package, corpus, corpora, is_list: true, test, position }
    }

    /// A single scenario. The test may run others before and after it.
    pub fn single(scenario: &'a AnyScenario, corpus: &Path) -> Self {
        TestScenarios {
            is_list: false,
            ..TestScenarios::list(std::slice::from_ref(scenario), corpus)
        }
    }

    /// What a new trace of a scenario says about its test.
    pub fn owner(&self, scenario: &AnyScenario) -> Option<Owner> {
        let is_sibling = |it: &&AnyScenario| it.name != scenario.name && it.is_kin(scenario);
        let siblings = self.scenarios.iter().filter(is_sibling);
        Some(Owner {
            id: self.test.clone()?,
            position: self.position,
            small: scenario.small_settings(),
            large: scenario.large_settings(),
            siblings: siblings.map(|it| it.name.clone()).collect(),
            accepted: None,
        })
    }

    /// The scenario with the name that a trace has.
    pub fn named(&self, file: &Trace) -> Option<&'a AnyScenario> {
        crate::scenario::named(self.scenarios, &file.scenario)
    }

    /// The scenarios that are expected to hold, and that can take the steps of a trace.
    pub fn candidates(&self, file: &Trace) -> Vec<&'a AnyScenario> {
        let fits = |scenario: &&AnyScenario| {
            scenario.effective_settings(&file.settings).is_ok()
                && scenario.expected(&file.settings) == Expect::Holds
                && scenario.reproduce(file).is_ok()
        };
        Vec::from_iter(self.scenarios.iter().filter(fits))
    }

    /// The scenario that a trace's scenario has been renamed to, if only one can be that. One that
    /// stood beside it in the list can't.
    pub fn successor(&self, file: &Trace) -> Option<&'a AnyScenario> {
        let siblings = file.test.as_ref().map_or(&[][..], |owner| &owner.siblings);
        let mut candidates = self.candidates(file);
        candidates.retain(|it| !siblings.contains(&it.name));
        let [only] = candidates[..] else { return None };
        Some(only)
    }

    /// The command that runs the test again.
    pub fn command(&self) -> TestCommand {
        let test = self.test.as_ref().map(|id| id.name.clone());
        TestCommand { package: self.package.clone(), test, is_exact: false }
    }

    /// The command that assigns a trace to the running test.
    pub fn assigning(&self, path: &Path) -> String {
        let command = TestCommand { is_exact: true, ..self.command() };
        format!("SEEDBED_KEEP={} {command}", quoted_path(path))
    }

    pub fn test_in_words(&self) -> String {
        match &self.test {
            Some(_) if package::is_doctest() => "a documentation test".to_owned(),
            Some(test) => format!("the test `{}`", test.name),
            None => "this program".to_owned(),
        }
    }
}

/// Whether a scenario has the settings of the one that found a trace.
pub(super) fn has_settings_of(scenario: &AnyScenario, file: &Trace) -> bool {
    file.test.as_ref().is_some_and(|owner| {
        owner.small == scenario.small_settings() && owner.large == scenario.large_settings()
    })
}

/// The test of `package` that this thread runs, if it runs one. Every documentation test is a
/// `main`.
fn running_test(package: &Package) -> Option<TestId> {
    let name = if package::is_doctest() { "main".to_owned() } else { package::test_name()? };
    Some(TestId { name, package: package.name.clone(), target: package::target_name() })
}
