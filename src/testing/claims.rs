//! Decides which scenario of a test replays which trace file.
//!
//! | the trace names | it is replayed by |
//! |---|---|
//! | any test | a scenario with the name and the settings of the one that found it |
//! | this test | else the scenario at the same position in the test, if it can take the steps |
//! | no test, or one that is gone | every scenario with its name |
//!
//! If no scenario replays a trace, the user hears of it, unless it names another test that runs.

use std::path::{Path, PathBuf};

use crate::report::regressions;
use crate::scenario::AnyScenario;
use crate::trace::file::{Owner, TestId};
use crate::trace::{BadTrace, Trace};
use crate::world::Expect;

use super::package::{Package, is_locked, manifest_has_table, quoted, quoted_path};
use super::requested::{self, Keep};
use super::sources::{self, Declaration};
use super::test_state::{self, Assignment, Fit};

/// The most scenarios for which a message has a command.
const SUGGESTIONS_MAX: usize = 4;

/// The scenarios that a test runs together: a list, or a single one.
pub(super) struct TestScenarios<'a> {
    pub scenarios: &'a [AnyScenario],
    pub package: Package,
    /// The folder in which new traces are kept.
    pub corpus: PathBuf,
    is_list: bool,
    test: Option<TestId>,
    position: usize,
}

/// What becomes of a file of the corpus.
pub(super) enum Claim<'a> {
    /// This scenario replays this trace.
    Replayed(&'a AnyScenario, Box<Trace>),
    /// The file fails the test, with this message.
    Fails(String),
    /// No scenario here replays the file, and perhaps no other does.
    Unclaimed,
    /// The file belongs to another scenario.
    Foreign,
}

/// The test that a trace names, as the running test sees it.
#[derive(Clone, Copy)]
enum Relation<'a> {
    Own(&'a Owner),
    /// Another test, which replays the trace itself unless it is disabled.
    Other(Option<Disabled>),
    Absent,
}

/// Why another test may not run.
#[derive(Clone, Copy)]
enum Disabled {
    Ignored,
    Conditional,
}

impl<'a> TestScenarios<'a> {
    /// The scenarios of a list.
    pub fn list(scenarios: &'a [AnyScenario], corpus: &Path) -> Self {
        let package = Package::current();
        let (test, position) = (package.test_id(), test_state::position_of(scenarios));
        let corpus = package.in_folder(corpus);
        TestScenarios { scenarios, package, corpus, is_list: true, test, position }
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
        let (small, large) = (scenario.small_settings(), scenario.large_settings());
        Some(Owner { id: self.test.clone()?, position: self.position, small, large })
    }

    /// Each file of the corpus, and what becomes of it. A member of a workspace also reads the
    /// corpus in the root.
    pub fn claims(&self) -> Vec<(PathBuf, Claim<'a>)> {
        let assigned = self.assign_requested();
        let mut files = regressions::files(&self.corpus);
        let default = regressions::default_folder();
        if self.package.workspace.is_some() && self.corpus == self.package.in_folder(&default) {
            files.extend(regressions::files(&self.package.in_root(&default)));
        }
        files.retain(|path| !assigned.as_ref().is_some_and(|other| is_same_file(path, other)));
        Vec::from_iter(files.into_iter().map(|path| {
            let claim = self.claim(&path);
            (path, claim)
        }))
    }

    /// The scenario that replays the file which `SEEDBED_REPLAY` names, with that file.
    ///
    /// # Panics
    /// If the file is not a trace.
    pub fn requested_replay(&self) -> Option<(&'a AnyScenario, PathBuf, Trace)> {
        let path = self.package.existing(&requested::replay()?);
        let file = Trace::read(&path).unwrap_or_else(|wrong| panic!("SEEDBED_REPLAY: {wrong}"));
        let found = self.named(&file).or_else(|| match self.relation(&path, &file) {
            Relation::Own(owner) if owner.position == self.position => self.successor(&file),
            _ => None,
        });
        // The file may be in the corpus, too, where its warning has another text.
        let key = Path::new("SEEDBED_REPLAY");
        if found.is_some() {
            test_state::note_replayed(key, self.position);
        } else {
            let (path, test) = (path.display(), self.test_in_words());
            let reason = format!("{test} has no scenario `{}`", file.scenario);
            let warning = format!("SEEDBED_REPLAY: {path} was not replayed: {reason}");
            test_state::warn_unless_replayed(key, warning);
        }
        Some((found?, path, file))
    }

    /// Records that a file has been replayed, or has failed the test.
    pub fn note_replayed(&self, path: &Path) {
        test_state::note_replayed(path, self.position);
    }

    fn claim(&self, path: &Path) -> Claim<'a> {
        let file = match Trace::read(path) {
            Ok(file) => file,
            Err(error) => return self.unreadable(path, &error),
        };
        let (named, relation) = (self.named(&file), self.relation(path, &file));
        let replaying = match (named, relation) {
            (Some(scenario), Relation::Other(_)) if is_found_by(scenario, &file) => Some(scenario),
            (_, Relation::Other(None)) => return Claim::Foreign,
            (_, Relation::Other(Some(reason))) => {
                test_state::warn_unless_replayed(path, of_disabled_test(path, &file, reason));
                return Claim::Unclaimed;
            }
            (Some(scenario), _) if has_settings_of(scenario, &file) => Some(scenario),
            (_, Relation::Absent) => named,
            (_, Relation::Own(_)) if test_state::is_replayed_elsewhere(path, self.position) => {
                return Claim::Foreign;
            }
            (_, Relation::Own(owner)) if owner.position == self.position => {
                named.or_else(|| self.successor(&file))
            }
            (_, Relation::Own(_)) => {
                self.warn_unless_replayed(path, &file);
                return Claim::Foreign;
            }
        };
        if let Some(scenario) = replaying {
            return Claim::Replayed(scenario, Box::new(file));
        }
        let is_missing_from_list = match relation {
            Relation::Own(_) => true,
            // The corpus of a crate is that of all its lists, and each has its own protocols.
            _ => {
                file.test.is_none()
                    && path.starts_with(&self.corpus)
                    && regressions::has_protocol_of(self.scenarios, &file)
            }
        };
        if self.is_list && is_missing_from_list {
            return Claim::Fails(self.without_scenario(path, &file));
        }
        self.warn_unless_replayed(path, &file);
        Claim::Unclaimed
    }

    /// Only the top of the package's own corpus is reserved for traces of scenarios. Elsewhere, a
    /// well-formed file of another kind, such as the trace of a program, fails no test.
    fn unreadable(&self, path: &Path, error: &BadTrace) -> Claim<'a> {
        let text = std::fs::read_to_string(path).unwrap_or_default();
        let json = serde_json::from_str::<serde_json::Value>(text.trim_start_matches('\u{feff}'));
        let is_other_kind = json.is_ok_and(|json| json.get("scenario").is_none());
        if is_other_kind && path.parent() != Some(&self.corpus) {
            return Claim::Unclaimed;
        }
        Claim::Fails(regressions::unreadable(path, error).to_string())
    }

    fn named(&self, file: &Trace) -> Option<&'a AnyScenario> {
        crate::scenario::named(self.scenarios, &file.scenario)
    }

    fn relation<'f>(&self, path: &Path, file: &'f Trace) -> Relation<'f> {
        let Some(owner) = &file.test else { return Relation::Absent };
        if Some(&owner.id) == self.test.as_ref() {
            return Relation::Own(owner);
        }
        if owner.id.package != self.package.name {
            let is_read =
                is_locked(self.package.root(), &owner.id.package) && !self.package.is_private(path);
            return if is_read { Relation::Other(None) } else { Relation::Absent };
        }
        match sources::declaration(&self.package.folder, &owner.id) {
            Some(declaration) => Relation::Other(self.disabled(&declaration)),
            None => Relation::Absent,
        }
    }

    /// Why another test of this package may not run, although this one does.
    fn disabled(&self, other: &Declaration) -> Option<Disabled> {
        let own = self.test.as_ref().and_then(|id| sources::declaration(&self.package.folder, id));
        let own = own.unwrap_or_default();
        let runs_ignored = std::env::args_os().any(|it| it == "--include-ignored");
        if other.is_ignored && !own.is_ignored && !runs_ignored {
            return Some(Disabled::Ignored);
        }
        let is_compiled = other.conditions.iter().all(|it| own.conditions.contains(it));
        (!is_compiled).then_some(Disabled::Conditional)
    }

    /// The scenarios that are expected to hold, and that can take the steps of a trace.
    fn candidates(&self, file: &Trace) -> Vec<&'a AnyScenario> {
        let fits = |scenario: &&AnyScenario| {
            scenario.effective_settings(&file.settings).is_ok()
                && scenario.expected(&file.settings) == Expect::Holds
                && scenario.reproduce(file).is_ok()
        };
        Vec::from_iter(self.scenarios.iter().filter(fits))
    }

    /// The scenario that a trace's scenario has been renamed to, if only one can be that.
    fn successor(&self, file: &Trace) -> Option<&'a AnyScenario> {
        let [only] = self.candidates(file)[..] else { return None };
        Some(only)
    }

    /// The failure for a trace whose scenario is not in the list, with the commands that mend it.
    fn without_scenario(&self, path: &Path, file: &Trace) -> String {
        let mut text = format!("{}: there is no scenario `{}`", path.display(), file.scenario);
        let candidates = self.candidates(file);
        for scenario in candidates.iter().take(SUGGESTIONS_MAX) {
            let (name, command) = (&scenario.name, self.assigning(path));
            text +=
                &format!("\n  if it is now {name}: SEEDBED_SCENARIO={} {command}", quoted(name));
        }
        if !(1..=SUGGESTIONS_MAX).contains(&candidates.len()) {
            text +=
                &format!("\n  if it was renamed: SEEDBED_SCENARIO=NAME {}", self.assigning(path));
        }
        text + &format!("\n  if it was removed: rm {}", quoted_path(path))
    }

    /// The command that assigns a trace to the running test.
    pub fn assigning(&self, path: &Path) -> String {
        format!("SEEDBED_KEEP={} {}", quoted_path(path), self.package.test_command())
    }

    fn warn_unless_replayed(&self, path: &Path, file: &Trace) {
        // If the root of the workspace is a package, its own tests answer for its corpus.
        let is_of_root = !path.starts_with(&self.corpus)
            && manifest_has_table(self.package.root(), "package")
            && file.test.as_ref().is_none_or(|owner| owner.id.package != self.package.name);
        if !is_of_root {
            let warning = format!(
                "{} did not replay {}, a trace of `{}`; to assign it to this test, or by its name \
                 to another, run: {}",
                self.test_in_words(),
                path.display(),
                file.scenario,
                self.assigning(path)
            );
            test_state::warn_unless_replayed(path, warning);
        }
    }

    fn test_in_words(&self) -> String {
        let named = |test: &TestId| format!("the test `{}`", test.name);
        self.test.as_ref().map_or("this program".to_owned(), named)
    }

    /// Proposes a scenario for the file that `SEEDBED_KEEP` names, and returns that file.
    ///
    /// # Panics
    /// If the file is not a trace.
    fn assign_requested(&self) -> Option<PathBuf> {
        let Keep::File(path) = requested::keep() else { return None };
        let source = self.package.existing(&path);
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
            let trace = Trace { scenario: name, test, ..file.clone() };
            scenario.reproduce(&trace).is_ok().then_some((trace, fit))
        };
        match chosen.and_then(renamed) {
            Some((trace, fit)) => {
                let destination = self.place_for(&source, &trace);
                test_state::propose(Assignment { fit, source: source.clone(), destination, trace });
            }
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
        let mut kept = [&self.corpus, &in_root].into_iter().flat_map(|it| regressions::files(it));
        kept.find(|path| is_same_file(path, source)).unwrap_or_else(|| {
            regressions::free_path(&self.corpus, &regressions::stem_with_digest(trace), trace)
        })
    }
}

/// The warning for a trace whose test may not run.
fn of_disabled_test(path: &Path, file: &Trace, reason: Disabled) -> String {
    let test = file.test.as_ref().map_or("", |owner| &owner.id.name);
    let state = match reason {
        Disabled::Ignored => "is ignored",
        Disabled::Conditional => "has a `#[cfg]` that may be false",
    };
    format!("only the test `{test}` replays {}, and that test {state}", path.display())
}

/// Whether a scenario has the settings of the one that found a trace.
fn has_settings_of(scenario: &AnyScenario, file: &Trace) -> bool {
    file.test.as_ref().is_some_and(|owner| {
        owner.small == scenario.small_settings() && owner.large == scenario.large_settings()
    })
}

/// Whether a scenario of one test is the one that has found a trace in another. Two protocols may
/// have the same name and settings, so the scenario must also be able to replay the trace.
fn is_found_by(scenario: &AnyScenario, file: &Trace) -> bool {
    has_settings_of(scenario, file)
        && scenario.read(file).is_ok_and(|run| run.resembles(file))
        && scenario.reproduce(file).is_ok()
}

fn is_same_file(one: &Path, other: &Path) -> bool {
    same_file::is_same_file(one, other).unwrap_or(false)
}
