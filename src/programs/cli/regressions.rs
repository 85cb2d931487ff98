//! The folder of regression traces that `seedbed test` replays before its seeds.

use std::path::{Path, PathBuf};

use seedbed_support::corpus::{RESTORE, is_trace};
use seedbed_support::interrupt::interrupted;

use super::options::TestOptions;
use super::ownership::{Claim, Owner};
use crate::harness::front_end::FrontEnd;
use crate::harness::regressions::{self, ReplayWarning, Replayed, damaged};
use crate::harness::replays::{Entry, Outcome, Replays};
use crate::harness::schedules::Replayer;
use crate::harness::store::Saved;
use crate::harness::test::Trace;
use crate::harness::verdict::{Skip, Verdict};

/// Why a trace without evidence is vacuous.
const TESTS_NOTHING: &str = "its calls no longer succeed, so it tests nothing. Replay it to see \
                             why. If these calls are meant to fail now, delete the trace";

/// The regression traces of a test.
pub struct Folder {
    /// Whether `--regressions` names a folder outside the default one.
    is_named: bool,
    /// Where new traces go. Each JSON file there must be a trace.
    pub destination: PathBuf,
    pub files: Vec<PathBuf>,
}

/// What the replays of a folder have shown.
pub struct Findings<T: Claim> {
    pub replays: Replays,
    /// The first run that violates a property.
    pub violation: Option<Trace<T>>,
}

impl Folder {
    /// Lists the folder. One that `--regressions` names must exist, unless `--keep` is to make it.
    pub fn of<T: Claim>(test: &T, options: &TestOptions) -> Result<Folder, String> {
        let is_named = options.regressions.is_some();
        let path = options.regressions.clone().unwrap_or_else(|| test.default_folder());
        if is_named && !path.is_dir() && (path.exists() || !options.keep) {
            return Err(format!("`--regressions`: there is no folder {}", path.display()));
        }
        let files = regressions::files(&path);
        let real = path.canonicalize().ok().zip(test.default_folder().canonicalize().ok());
        let is_default = real.is_some_and(|(path, default)| path.starts_with(default));
        let destination = if is_named { path } else { path.join(T::SUBFOLDER) };
        Ok(Folder { is_named: is_named && !is_default, destination, files })
    }

    /// Replays the traces of the test. Fails if a file is damaged, or outdated by an edit.
    pub fn replay<T: Claim>(&self, replayer: &Replayer<'_, T>) -> Result<Findings<T>, String> {
        let (mut entries, mut violation) = (Vec::new(), None);
        for path in self.files.iter().take_while(|_| !interrupted()) {
            let (file, mut kept_on) = (path.display().to_string(), None);
            let outcome = match Saved::<T>::read(path) {
                Some(Ok(saved)) => {
                    kept_on = saved.trace.processor.if_foreign();
                    Some(self.outcome(replayer, path, &saved, &mut violation)?)
                }
                Some(Err(reason)) => return Err(format!("{reason}: {RESTORE}")),
                None => self.outcome_of_other_file(path)?,
            };
            entries.extend(outcome.map(|outcome| Entry { file, outcome, kept_on }));
        }
        Ok(Findings { replays: Replays(entries), violation })
    }

    /// What becomes of a file that is no trace of this kind of test; `None` if nobody would take it
    /// for a trace, such as a page.
    fn outcome_of_other_file(&self, path: &Path) -> Result<Option<Outcome>, String> {
        let is_json = path.extension().is_some_and(|ending| ending.eq_ignore_ascii_case("json"));
        if !is_json && path.exists() && !path.is_dir() {
            return Ok(None);
        }
        let wrong = "can't be read as a trace";
        if is_trace(path) {
            Ok(Some(Outcome::OfOtherTest))
        } else if path.starts_with(&self.destination) || self.destination.starts_with(path) {
            Err(damaged(path, wrong))
        } else {
            Ok(Some(Outcome::Skipped(format!("it {wrong}"))))
        }
    }

    /// Replays the trace `saved` from `path`, unless it is another test's. A violating run goes to
    /// `violation`, if that has none yet.
    fn outcome<T: Claim>(
        &self,
        replayer: &Replayer<'_, T>,
        path: &Path,
        saved: &Saved<T>,
        violation: &mut Option<Trace<T>>,
    ) -> Result<Outcome, String> {
        let (test, recorded) = (replayer.test, &saved.test);
        let owner = test.owner(recorded, self.is_named);
        if matches!(owner, Owner::Other) {
            return Ok(Outcome::OfOtherTest);
        } else if !test.is_deterministic() {
            return Ok(Outcome::Skipped("the test runs in real time".to_owned()));
        }
        let incompatibility = test.incompatibility(saved).or_else(|| test.excluded_fault(saved));
        Ok(
            match incompatibility
                .map_or_else(|| replayer.replay(saved), |it| Ok(Replayed::Incompatibility(it)))?
            {
                Replayed::Passes { schedules, warnings: mut typed } => {
                    let own = test.conditions();
                    let lacking = recorded.conditions().into_iter().filter(|it| !own.contains(it));
                    typed.extend(lacking.map(ReplayWarning::OtherSetting));
                    let mut warnings = Vec::from_iter(typed.iter().map(ReplayWarning::to_string));
                    if let Owner::Gone(name) = owner {
                        warnings.push(format!(
                        "was kept for {name}, which is gone. If that was renamed, change `path` in \
                         the trace"
                    ));
                    }
                    Outcome::Passes { schedules: schedules + 1, warnings }
                }
                Replayed::Fails(trace) => {
                    let verdict = trace.verdict.clone();
                    if verdict.violation().is_some() {
                        violation.get_or_insert(*trace);
                    }
                    Outcome::Fails(verdict)
                }
                Replayed::TestsNothing => {
                    Outcome::Fails(Verdict::vacuous(Skip::NoRequestSucceeds, TESTS_NOTHING))
                }
                Replayed::Incompatibility(incompatibility) => {
                    let reason = incompatibility.clause(FrontEnd::CommandLine);
                    match owner {
                        Owner::Gone(name) => {
                            Outcome::Skipped(format!("{name} is gone, and {reason}"))
                        }
                        _ if test.is_outdated(recorded, &incompatibility) => {
                            let advice = "Find its failure again, or delete it";
                            let path = path.display();
                            return Err(format!(
                                "{path} does not fit the cluster: {reason}. {advice}"
                            ));
                        }
                        _ => Outcome::Skipped(reason),
                    }
                }
            },
        )
    }
}
