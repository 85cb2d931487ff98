//! Decides which scenario of a test replays which trace file.
//!
//! | the trace names | it is replayed by |
//! |---|---|
//! | any test | a scenario with the name and the settings of the one that found it |
//! | this test | else the scenario at the same position in the test, if it can take the steps |
//! | a test that is gone | else a scenario with its name and its property, if no other one fails |
//! | no test | every scenario with its name |
//!
//! If no scenario replays a trace, the user hears of it, unless it names another test that runs.

use std::path::{Path, PathBuf};

use seedbed_libtest::commands::{quoted, quoted_path};
use seedbed_libtest::listed_tests;
use seedbed_libtest::manifest::{self, Manifest};
use seedbed_libtest::ownership::{Ownership, TestName};
use seedbed_libtest::package;
use seedbed_libtest::variables::is_strict;
use seedbed_support::corpus;
use seedbed_support::corpus::is_of_program;
use seedbed_support::text::without_bom;
use seedbed_traces::file::{Owner, TestId};

use crate::report::regressions;
use crate::scenario::AnyScenario;
use crate::trace::{BadTrace, Trace};

use super::assignment::is_same_file;
use super::kept::STRICT;
use super::sources::{self, Declaration};
use super::test_scenarios::{TestScenarios, has_settings_of};
use super::{other_programs, requested, test_state};

/// The most scenarios for which a message has a command.
const SUGGESTIONS_MAX: usize = 4;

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
    /// This or another documentation test of the package. They can't be told apart.
    Documentation,
    /// Another test, which replays the trace itself unless there is a doubt.
    Other(Option<Doubt>),
    /// A test that no longer exists.
    Gone,
    /// The trace names no test.
    Nobody,
}

/// Why another test may not replay its trace.
#[derive(Clone, Copy)]
enum Doubt {
    Ignored,
    Conditional,
    /// The running thread is not that of a test, so the other test may have spawned it.
    Spawned,
}

impl<'a> TestScenarios<'a> {
    /// Each file of the corpus, and what becomes of it. A member of a workspace also reads the
    /// corpus in the root.
    pub fn claims(&self) -> Vec<(PathBuf, Claim<'a>)> {
        let assigned = self.assign_requested();
        let mut claims = Vec::new();
        for folder in &self.corpora {
            let contents = corpus::contents(folder);
            contents.others.iter().for_each(|path| warn_if_overlooked(path));
            for path in contents.traces {
                if !assigned.as_ref().is_some_and(|other| is_same_file(&path, other)) {
                    let claim = self.claim(&path);
                    claims.push((path, claim));
                }
            }
        }
        claims
    }

    /// The scenario that replays the file which `SEEDBED_REPLAY` names, with that file.
    ///
    /// # Panics
    /// If the file is not a trace.
    pub fn requested_replay(&self) -> Option<(&'a AnyScenario, PathBuf, Trace)> {
        let path =
            Some(self.package.existing(&requested::replay()?)).filter(|it| !is_of_program(it))?;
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

    /// Whether a trace names the running test.
    pub fn owns(&self, file: &Trace) -> bool {
        file.test.as_ref().is_some_and(|owner| Some(&owner.id) == self.test.as_ref())
    }

    /// Whether a trace names another test, which replays it too.
    pub fn is_of_other_test(&self, path: &Path, file: &Trace) -> bool {
        matches!(self.relation(path, file), Relation::Other(None))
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
            (_, Relation::Other(Some(doubt))) => return self.doubted(path, &file, doubt),
            (Some(scenario), _) if has_settings_of(scenario, &file) => Some(scenario),
            (_, Relation::Nobody) => named,
            (_, Relation::Gone) => named.filter(|it| may_have_found(it, &file)),
            (_, Relation::Documentation) => self.likely_finder(&file),
            (_, Relation::Own(_)) if test_state::is_replayed_elsewhere(path, self.position) => {
                return Claim::Foreign;
            }
            (_, Relation::Own(owner)) if owner.position != self.position => {
                self.warn_unless_replayed(path, &file);
                return Claim::Foreign;
            }
            // A single scenario may have been inserted before the one that found the trace.
            (_, Relation::Own(_)) => named.or_else(|| self.successor(&file)).filter(|it| {
                self.is_list || has_settings_of(it, &file) || may_have_found(it, &file)
            }),
        };
        if let Some(scenario) = replaying {
            return Claim::Replayed(scenario, Box::new(file));
        }
        let is_missing_from_list = match relation {
            Relation::Own(_) => true,
            // The corpus of a crate is that of all its lists, and each has its own protocols.
            Relation::Nobody => {
                path.starts_with(&self.corpus)
                    && regressions::has_protocol_of(self.scenarios, &file)
            }
            _ => false,
        };
        if self.is_list && is_missing_from_list {
            return Claim::Fails(self.without_scenario(path, &file));
        }
        // No other test replays a trace that names this one.
        if is_strict() && matches!(relation, Relation::Own(_)) {
            return Claim::Fails(format!("{}\n  {STRICT}", self.not_replayed(path, &file)));
        }
        self.warn_unless_replayed(path, &file);
        Claim::Unclaimed
    }

    /// Only the top of the package's own corpus is reserved for traces of scenarios. Elsewhere, a
    /// well-formed file of another kind, such as the trace of a program, fails no test.
    fn unreadable(&self, path: &Path, error: &BadTrace) -> Claim<'a> {
        let text = std::fs::read_to_string(path).unwrap_or_default();
        let json = serde_json::from_str::<serde_json::Value>(without_bom(&text));
        if is_of_program(path) {
            return Claim::Foreign;
        }
        let is_other_kind = json.is_ok_and(|json| json.get("scenario").is_none());
        if is_other_kind && path.parent() != Some(&self.corpus) {
            return Claim::Unclaimed;
        }
        Claim::Fails(regressions::unreadable(path, error).to_string())
    }

    /// The scenario that may have found a trace, if either its name or its settings have changed.
    fn likely_finder(&self, file: &Trace) -> Option<&'a AnyScenario> {
        match self.named(file) {
            Some(named) => Some(named).filter(|it| may_have_found(it, file)),
            None => self.successor(file).filter(|it| has_settings_of(it, file)),
        }
    }

    fn relation<'f>(&self, path: &Path, file: &'f Trace) -> Relation<'f> {
        let Some(owner) = &file.test else { return Relation::Nobody };
        let (package, id) = (&self.package, &owner.id);
        let ownership = name_of(id).ownership(path, package, self.test.as_ref().map(name_of));
        let folder = match ownership {
            Ownership::Own if package::is_doctest() => return Relation::Documentation,
            Ownership::Own => return Relation::Own(owner),
            Ownership::SameProgram | Ownership::SamePackage => Some(package.folder.clone()),
            Ownership::OtherPackage => manifest::folder_of_package(package.root(), &id.package),
            Ownership::Gone => return Relation::Gone,
        };
        let Some(folder) = folder.filter(|_| id.target != package::DOCTEST) else {
            return Relation::Other(None);
        };
        let is_here = ownership == Ownership::SameProgram
            && !self
                .test
                .as_ref()
                .is_some_and(|own| sources::are_in_two_programs(&folder, own, id));
        let is_listed = is_here.then(|| listed_tests::contains(package, &id.name)).flatten();
        let declared = match (sources::declaration(&folder, id), is_listed) {
            (None, None | Some(false)) => return Relation::Gone,
            (Some(declared), Some(false)) if declared.conditions.is_empty() => {
                return Relation::Gone;
            }
            (declared, _) => declared.unwrap_or_default(),
        };
        Relation::Other(self.doubt(&declared, is_listed))
    }

    /// Why another test may not replay its traces, although this one runs. `is_listed` says whether
    /// the running program has that test, if it is the program that the trace names.
    fn doubt(&self, other: &Declaration, is_listed: Option<bool>) -> Option<Doubt> {
        let own = self.test.as_ref().and_then(|id| sources::declaration(&self.package.folder, id));
        let own = own.unwrap_or_default();
        let runs_ignored = std::env::args_os().any(|it| it == "--include-ignored");
        let has_conditions_of_own =
            || other.conditions.iter().all(|it| own.conditions.contains(it));
        let is_test = |id: &TestId| listed_tests::contains(&self.package, &id.name) == Some(true);
        if other.is_ignored && !own.is_ignored && !runs_ignored {
            Some(Doubt::Ignored)
        } else if !is_listed.unwrap_or_else(has_conditions_of_own) {
            Some(Doubt::Conditional)
        } else {
            (is_listed.is_some() && !self.test.as_ref().is_some_and(is_test))
                .then_some(Doubt::Spawned)
        }
    }

    /// Warns of a trace that its own test may not replay.
    fn doubted(&self, path: &Path, file: &Trace, doubt: Doubt) -> Claim<'a> {
        let state = match doubt {
            Doubt::Ignored => "that test is ignored",
            Doubt::Conditional => "that test has a `#[cfg]` or needs a feature",
            Doubt::Spawned if self.likely_finder(file).is_none() => return Claim::Foreign,
            Doubt::Spawned => "only in its own thread",
        };
        let test = file.test.as_ref().map_or("", |owner| &owner.id.name);
        let warning = format!("only the test `{test}` replays {}, and {state}", path.display());
        if !other_programs::have_replayed(&self.package, path) {
            test_state::warn_unless_replayed(path, warning);
        }
        Claim::Unclaimed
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

    fn warn_unless_replayed(&self, path: &Path, file: &Trace) {
        // If the root of the workspace is a package, its own tests answer for its corpus.
        let is_of_root = !path.starts_with(&self.corpus)
            && Manifest::of(self.package.root()).has_table("package")
            && file.test.as_ref().is_none_or(|owner| owner.id.package != self.package.name);
        if is_of_root || other_programs::have_replayed(&self.package, path) {
            return;
        }
        test_state::warn_unless_replayed(path, self.not_replayed(path, file));
    }

    /// Says that this test has not replayed a trace, with the commands that assign it.
    fn not_replayed(&self, path: &Path, file: &Trace) -> String {
        let (test, scenario) = (self.test_in_words(), &file.scenario);
        let mut warning =
            format!("{test} did not replay {}, a trace of `{scenario}`", path.display());
        if self.named(file).is_some() || !self.candidates(file).is_empty() {
            warning += &format!("\n  to assign it to this test, run: {}", self.assigning(path));
        }
        if self.named(file).is_none() {
            warning += &format!(
                "\n  to assign it to the test that has this scenario, run: SEEDBED_SCENARIO={} \
                 SEEDBED_KEEP={} cargo test --workspace",
                quoted(scenario),
                quoted_path(path)
            );
        }
        warning
    }
}

fn name_of(TestId { package, target, name }: &TestId) -> TestName<'_> {
    TestName { package, target, name }
}

/// Warns of a file of the corpus that is not read as a trace, if it is one or may lead to some.
fn warn_if_overlooked(path: &Path) {
    let reason = if !path.exists() {
        "it is a broken symbolic link"
    } else if path.is_file() && Trace::read(path).is_ok() {
        "its name does not end in `.json`"
    } else {
        return;
    };
    test_state::warn_unless_replayed(path, format!("{} is not replayed: {reason}", path.display()));
}

/// Whether a scenario of one test is the one that has found a trace in another. Two protocols may
/// have the same name and settings, so the scenario must also be able to replay the trace.
fn is_found_by(scenario: &AnyScenario, file: &Trace) -> bool {
    has_settings_of(scenario, file)
        && scenario.read(file).is_ok_and(|run| run.resembles(file))
        && scenario.reproduce(file).is_ok()
}

/// Whether a scenario with other settings may be the one that has found a trace. If the trace
/// violates another of its properties, the scenario was probably not made for the trace's world.
fn may_have_found(scenario: &AnyScenario, file: &Trace) -> bool {
    let recorded = file.violation.as_ref().map(|it| it.property.as_str());
    let known = [recorded, scenario.expected(&file.settings).violated()];
    let current = scenario.with_current_bounds(file);
    let found = scenario.reproduce(&current).ok().flatten().and_then(|run| run.violation);
    scenario.has_violated_property(file)
        && found.is_none_or(|found| known.contains(&Some(found.property.as_str())))
}
