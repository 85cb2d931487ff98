//! The result of a scenario in a test, with its failure message and its assertions.
//!
//! A failure message says why the property is violated, shows the counterexample, and ends with the
//! commands to run next. These rerun the test with an environment variable: `SEEDBED_REPLAY=FILE`
//! lists every step of a saved trace, `SEEDBED_SEED=7` runs only that seed, and `SEEDBED_KEEP=1`
//! keeps the trace as a regression test.

use std::fmt::{self, Write};
use std::panic::Location;
use std::path::{Path, PathBuf};

use seedbed_libtest::commands::{TestCommand, quoted_path};
use seedbed_libtest::{annotation, junit};
use seedbed_support::label::Label;
use seedbed_support::output::unwritable;
use seedbed_support::plural::counted;

use crate::check;
use crate::report::regressions;
use crate::run::Unsupported;
use crate::run::checked_properties::quoted;
use crate::run::clockless::WITHOUT_CLOCKS;
use crate::scenario::AnyScenario;
use crate::trace::listing::{Listing, Selection};
use crate::trace::shrink::ShrinkOptions;
use crate::trace::{Trace, TraceFile};
use crate::world::verify::Violation;
use crate::world::{Expect, Settings};

use super::requested::{self, Keep};
use super::summary::{self, Replayed, Summary};
use super::test_scenarios::TestScenarios;
use super::{TestCase, test_state};

/// Small limits, because a test may run without optimisation. `seedbed shrink` tries more.
const SHRINKING: ShrinkOptions = ShrinkOptions { steps_max: 20_000, states_max: 100_000 };

/// The verdict of a [`Report`]: the engines' [`check::Verdict`], in a form that is convenient to
/// match on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// All properties hold.
    Holds,
    /// A property is violated.
    Violated(Violation),
    /// The search or the simulation stopped before it could decide, for the given reason.
    Incomplete(String),
    /// No property is violated, but the result proves nothing, for the given reason. For example, a
    /// coverage point was never reached.
    Vacuous(String),
}

impl From<check::Verdict> for Verdict {
    fn from(verdict: check::Verdict) -> Self {
        match verdict {
            check::Verdict::Holds => Verdict::Holds,
            check::Verdict::Violated(violation) => Verdict::Violated(violation),
            check::Verdict::Incomplete { reason } => Verdict::Incomplete(reason),
            check::Verdict::Vacuous { reason } => Verdict::Vacuous(reason),
        }
    }
}

/// The result of [`Scenario::check`](crate::scenario::Scenario::check) or
/// [`Scenario::simulate`](crate::scenario::Scenario::simulate).
///
/// A report fails a test only through an assertion such as [`assert_holds`](Self::assert_holds).
/// Its `Display` output has the verdict, the counterexample and the commands that reproduce it.
#[doc(alias = "test result")]
#[must_use = "a report fails a test only when it is asserted"]
#[derive(Clone, Debug)]
pub struct Report {
    /// Whether the properties hold.
    pub verdict: Verdict,
    /// The numbered steps of the counterexample, as stored. Empty if there is no violation.
    pub steps: Vec<String>,
    /// The counterexample, in version 1 of the file format.
    pub trace: Option<TraceFile>,
    /// The path to which the counterexample was written.
    pub file: Option<PathBuf>,
    pub(super) counterexample: Option<Trace>,
    pub(super) scenario: AnyScenario,
    pub(super) settings: Settings,
    pub(super) expect: Expect,
    /// The number of states, or the seeds.
    pub(super) extent: String,
    /// The properties that were checked.
    pub(super) properties: Vec<&'static str>,
    /// Whether the engine can't run the scenario at all.
    pub(super) is_refused: bool,
    /// Notes on the limits of the result.
    pub(super) notes: Vec<String>,
    /// The report's test case, with its number. What is asserted decides the result of the case.
    pub(super) case: Option<(u64, TestCase)>,
    pub(super) source: Source,
    pub(super) replayed: Replayed,
    /// The files of the corpus that were not replayed, and that name no other scenario.
    pub(super) unclaimed: Vec<PathBuf>,
    /// The violation in a regression trace of a broken variant, which the engine may have missed.
    pub(super) known_violation: Option<Box<Report>>,
    place: Place,
    /// Where `SEEDBED_KEEP=1` has put the counterexample, or why it has not.
    kept: Option<Result<PathBuf, String>>,
}

/// Where the result of a report comes from.
#[derive(Clone, Debug)]
pub(super) enum Source {
    /// A checker or a simulator. With these environment variables, the test runs only the seed that
    /// failed.
    Engine { variables: Option<String> },
    /// A regression trace.
    Kept,
    /// The file that `SEEDBED_REPLAY` names.
    Replay(PathBuf),
}

/// The folders and the command of a report's test.
#[derive(Clone, Debug, Default)]
struct Place {
    corpus: PathBuf,
    failures: PathBuf,
    test_command: TestCommand,
}

impl Report {
    pub(super) fn new(scenario: &AnyScenario, settings: &Settings) -> Self {
        Report {
            verdict: Verdict::Holds,
            steps: Vec::new(),
            trace: None,
            counterexample: None,
            file: None,
            scenario: scenario.clone(),
            settings: settings.clone(),
            expect: scenario.expected(settings),
            extent: String::new(),
            properties: Vec::new(),
            is_refused: false,
            notes: Vec::new(),
            case: None,
            source: Source::Engine { variables: None },
            replayed: Replayed::default(),
            unclaimed: Vec::new(),
            known_violation: None,
            place: Place::default(),
            kept: None,
        }
    }

    /// The report of an engine that has no verdict.
    pub(super) fn incomplete(self, reason: String) -> Self {
        Report { verdict: Verdict::Incomplete(reason), ..self }
    }

    /// The report of an engine that can't run the scenario.
    pub(super) fn refused(self, why: &Unsupported) -> Self {
        Report { is_refused: true, ..self.incomplete(why.to_string()) }
    }

    /// The report of a violation.
    pub(super) fn violated(self, trace: Trace) -> Self {
        let violation = trace.violation.clone().expect("the trace of a violation names it");
        let numbered = trace.trace.iter().enumerate().skip(1);
        let report = Report {
            verdict: Verdict::Violated(violation.into()),
            steps: numbered.map(|(n, step)| format!("{n:>4}. {step}")).collect(),
            settings: trace.settings.clone(),
            ..self
        };
        report.with_trace(trace)
    }

    pub(super) fn with_trace(self, trace: Trace) -> Self {
        Report { trace: Some(trace.clone().into()), counterexample: Some(trace), ..self }
    }

    /// Shrinks the counterexample, if it is the whole run of a seed that has just failed.
    pub(super) fn shrunk(mut self) -> Self {
        let is_new = matches!(self.source, Source::Engine { .. });
        let Some(whole) = self.counterexample.take_if(|trace| is_new && trace.is_long()) else {
            return self;
        };
        let found = self.scenario.shrink_trace(&whole, SHRINKING).map(|it| it.best().clone());
        let Some(best) = found.ok().filter(|best| best.shrunk) else { return self.violated(whole) };
        let (before, after) = (counted(whole.trace.len() - 1, "step"), best.trace.len() - 1);
        // A run that misses a goal is continued up to a cycle, which may make it longer.
        if after < whole.trace.len() {
            let _ = write!(self.extent, ", shrunk from {before} to {after}");
        }
        self.violated(best.with(|it| it.from = whole.from))
    }

    /// Makes this a report of the running test, and writes its counterexample to a file.
    pub(super) fn of_test(mut self, tested: &TestScenarios<'_>, failures: &Path) -> Self {
        self.place = Place {
            corpus: tested.corpus.clone(),
            failures: tested.package.for_user(failures),
            test_command: tested.command(),
        };
        if let Some(trace) = &mut self.counterexample {
            trace.test = tested.owner(&self.scenario);
        }
        let known = self.known_violation.take();
        self.known_violation = known.map(|known| Box::new(known.of_test(tested, failures)));
        self.written()
    }

    /// Writes the counterexample to a file. The report names the file only if that worked.
    fn written(self) -> Self {
        let Some(trace) = &self.counterexample else { return self };
        let path = self.place.failures.join(regressions::stem_with_digest(trace) + ".json");
        let file = trace.write(&path).is_ok().then_some(path);
        Report { file, ..self }
    }

    /// Adds the counterexample of a failure to the corpus, if `SEEDBED_KEEP=1` asks for that.
    pub(super) fn kept_if_requested(self) -> Self {
        let Some(trace) = self.keepable().filter(|_| requested::keep() == Keep::Failures) else {
            return self;
        };
        let stem = regressions::stem_with_digest(trace);
        let path = regressions::free_path(&self.place.corpus, &stem, trace);
        let kept = match trace.write(&path) {
            Ok(()) => Ok(path),
            Err(error) => Err(unwritable(&path, &error)),
        };
        Report { kept: Some(kept), ..self }
    }

    /// The counterexample, if it is not in the corpus yet and can be a regression test.
    fn keepable(&self) -> Option<&Trace> {
        let is_new = matches!(self.source, Source::Engine { .. }) && self.scenario.checkable();
        self.counterexample.as_ref().filter(|trace| is_new && !trace.lacks_clocks())
    }

    /// Whether the verdict is the expected one: all properties hold, or the property named in
    /// [`Scenario::violates`](crate::scenario::Scenario::violates) is violated.
    pub fn is_expected(&self) -> bool {
        match (&self.verdict, self.expect.violated()) {
            (Verdict::Violated(violation), Some(expected)) => violation.property == expected,
            (Verdict::Holds, None) => true,
            _ => false,
        }
    }

    /// Asserts that every property holds.
    ///
    /// # Panics
    /// If the verdict is violated, incomplete or vacuous.
    #[track_caller]
    pub fn assert_holds(&self) {
        match &self.known_violation {
            Some(known) if self.verdict == Verdict::Holds => {
                Report { case: self.case.clone(), ..Report::clone(known) }.assert(false, "");
            }
            _ => self.assert(self.verdict == Verdict::Holds, ""),
        }
    }

    /// Asserts that the named property is violated.
    ///
    /// # Panics
    /// If the verdict is anything else, including a violation of another property.
    #[track_caller]
    pub fn assert_violated(&self, property: &str) {
        let property = self.scenario.instantiate(&self.settings).current_property(property);
        let found = match &self.verdict {
            Verdict::Violated(violation) => violation.property == property,
            _ => false,
        };
        self.assert(found, &format!("expected a violation of \"{property}\"\n"));
    }

    /// Ends the test case, and prints a line if it passed.
    ///
    /// # Panics
    /// If it failed. The text is made first, because it replays a trace, which may panic.
    #[track_caller]
    fn assert(&self, passed: bool, why: &str) {
        let failure = (!passed).then(|| {
            let shown = self.clone().shrunk().written().kept_if_requested();
            format!("{why}{shown}")
        });
        if let Some((id, case)) = &self.case {
            junit::end(*id, &TestCase { failure: failure.clone(), ..case.clone() }.for_junit());
        }
        match failure {
            None => {
                self.list_if_requested();
                let mut found = self.summary();
                found.notes.extend(summary::unclaimed(&self.unclaimed));
                summary::tell(&self.scenario.name, &[found], self.replayed);
            }
            Some(text) => {
                annotation::announce(&self.scenario.name, &text, Location::caller());
                panic!("\n{text}\n");
            }
        }
    }

    /// Lists the steps of a requested replay that passes. libtest would hide them if they were
    /// printed.
    pub(super) fn list_if_requested(&self) {
        if matches!(self.source, Source::Replay(_)) {
            let mut text = String::new();
            let _ = self.write_result(&mut text);
            test_state::say_once(&text);
        }
    }

    /// Whether a violation is expected.
    pub(super) fn should_fail(&self) -> bool {
        self.expect.violated().is_some()
    }

    /// The line that names the properties of a pass.
    fn what_holds(&self) -> Option<String> {
        let is_pass = self.verdict == Verdict::Holds && !self.should_fail();
        let names = Some(&self.properties).filter(|names| is_pass && !names.is_empty())?;
        Some(format!("what holds: {}", quoted(names)))
    }

    /// What was found, in a few words.
    pub(super) fn summary(&self) -> Summary {
        let verdict = match &self.verdict {
            Verdict::Violated(found) => format!("violates \"{}\":", found.property),
            _ if self.should_fail() => "is not violated by".to_owned(),
            _ => "holds:".to_owned(),
        };
        let mut notes = Vec::from_iter(self.what_holds());
        notes.extend(self.notes.iter().filter(|_| self.verdict == Verdict::Holds).cloned());
        Summary { verdict, extent: self.extent.clone(), notes }
    }

    /// Asserts that the verdict is the expected one: see [`is_expected`](Self::is_expected).
    ///
    /// # Panics
    /// If the verdict is not the expected one.
    #[track_caller]
    pub fn assert_expected(&self) {
        match self.expect.violated() {
            Some(property) => self.assert_violated(property),
            None => self.assert_holds(),
        }
    }

    /// The counterexample as `replay` lists it. The replay has a thread of its own: a report is
    /// often formatted for a panic, and a handler that panicked there would abort the process.
    fn listing(&self) -> Option<Listing> {
        let trace = self.counterexample.as_ref()?;
        let replay = || Some(self.scenario.replay_trace(trace).ok()?.listing);
        std::thread::scope(|scope| crate::process::stack::spawn(scope, replay).join().ok()?)
    }

    /// Writes the page of the counterexample beside its trace file, and returns its path. A report
    /// of an expected violation is rarely read, so only a report that is formatted has a page.
    fn page(&self) -> Option<PathBuf> {
        let (trace, path) =
            (self.counterexample.as_ref()?, self.file.as_ref()?.with_extension("html"));
        let render = || self.scenario.viewer_page(trace).ok();
        let html =
            std::thread::scope(|scope| crate::process::stack::spawn(scope, render).join().ok()?)?;
        crate::process::replace_file(&path, &html).ok().map(|()| path)
    }

    /// The commands that come next after a failure: they show its trace, and keep it.
    fn next_commands(&self) -> String {
        let Some(file) = &self.file else { return String::new() };
        let test = self.place.test_command.to_string();
        let mut lines = vec![Label::Trace.line(&file.to_string_lossy())];
        lines.push(Label::Replay.line(&format!("SEEDBED_REPLAY={} {test}", quoted_path(file))));
        if let Source::Engine { variables: Some(variables) } = &self.source {
            lines.push(Label::Again.line(&format!("{variables} {test}")));
        }
        lines.extend(self.line_on_keeping(&test));
        lines.extend(self.page().map(|page| Label::View.line(&page.to_string_lossy())));
        format!("\n  {}", lines.join("\n  "))
    }

    /// The command that keeps the counterexample, or where it has been kept, or why it can't be.
    fn line_on_keeping(&self, test: &str) -> Option<String> {
        Some(match (&self.kept, &self.source) {
            (Some(Ok(path)), _) => format!("kept as: {}", path.display()),
            (Some(Err(reason)), _) => format!("not kept: {reason}"),
            (None, Source::Kept) => return None,
            (None, _) if self.counterexample.as_ref()?.lacks_clocks() => {
                format!("it can't be kept: {WITHOUT_CLOCKS}")
            }
            (None, Source::Replay(path)) => {
                let test = TestCommand { is_exact: true, ..self.place.test_command.clone() };
                Label::KeepIt.line(&format!("SEEDBED_KEEP={} {test}", quoted_path(path)))
            }
            (None, Source::Engine { .. }) if self.keepable().is_none() => {
                "it can't be kept, since this scenario can only be simulated: fix its seed in a \
                 test with `TestOptions::fixed_seeds`"
                    .to_owned()
            }
            (None, Source::Engine { variables }) => {
                let variables = variables.as_ref().map(|it| format!("{it} ")).unwrap_or_default();
                Label::KeepIt.line(&format!("SEEDBED_KEEP=1 {variables}{test}"))
            }
        })
    }
}

/// Prints the verdict, its reason, the counterexample, and the commands to run next.
impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.write_result(f)?;
        f.write_str(&self.next_commands())
    }
}

impl Report {
    /// Writes the verdict, its reason and the counterexample.
    fn write_result(&self, f: &mut dyn Write) -> fmt::Result {
        let Report { settings, extent, .. } = self;
        let (scenario, listing) = (&self.scenario.name, self.listing());
        match &self.verdict {
            Verdict::Holds => {
                let expected = self
                    .expect
                    .violated()
                    .map(|it| format!(", but is expected to violate \"{it}\""));
                let expected = expected.unwrap_or_default();
                write!(f, "{scenario} holds{expected}: {extent} ({settings})")?;
                for bug in self.scenario.unread_bugs() {
                    write!(f, "\n  no step tested for the seeded bug: `ctx.has(Bug::{bug})`")?;
                }
            }
            Verdict::Incomplete(why) => {
                let mut lines = why.lines();
                let first = lines.next().unwrap_or_default();
                write!(f, "{scenario} is incomplete: {first} ({settings})")?;
                lines.try_for_each(|line| write!(f, "\n{line}"))?;
            }
            Verdict::Vacuous(why) => {
                write!(f, "{scenario} is vacuous: {why}: {extent} ({settings})")?;
            }
            Verdict::Violated(violation @ Violation { property, reason }) => {
                write!(f, "{scenario} violates \"{property}\": {extent} ({settings})")?;
                let shown = listing.as_ref().map(|listing| listing.reason(violation));
                write!(f, "\n  {}", shown.as_ref().unwrap_or(reason))?;
            }
        }
        self.what_holds().iter().chain(&self.notes).try_for_each(|note| write!(f, "\n  {note}"))?;
        let selection =
            Selection { full: matches!(self.source, Source::Replay(_)), ..Selection::default() };
        match listing {
            Some(listing) => write!(f, "\n{}", listing.text(&selection).trim_end()),
            None => self.steps.iter().try_for_each(|step| write!(f, "\n{step}")),
        }
    }
}
