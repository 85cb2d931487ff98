//! Runs a cluster from its test: a requested replay, or its regression traces and its seeds.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use std::{env, thread};

use seedbed_libtest::commands::quoted_path;
use seedbed_libtest::listed_tests;
use seedbed_libtest::package::{self, Package};
use seedbed_libtest::variables::{self, Keep};
use seedbed_libtest::warning::warn;
use seedbed_programs::clusters::{Commands, Origin, Test, Trace};
use seedbed_programs::harness::campaign::{self, Campaign};
use seedbed_programs::harness::regressions::{Keep as _, Replayed, file_name};
use seedbed_programs::harness::report::notes_on;
use seedbed_programs::harness::schedules::{Replayer, Reschedule, Search};
use seedbed_programs::harness::show::Show;
use seedbed_programs::harness::store::Saved;
use seedbed_programs::harness::summary::Summarize;
use seedbed_programs::harness::test::Test as _;
use seedbed_programs::harness::verdict::Verdict;
use seedbed_support::plural::counted;
use seedbed_support::progress::Progress;

use crate::definition::Definition;
use crate::regressions::{self, Files};

/// The variable that asks a replay for the core file of a node.
pub(crate) const CORE_VARIABLE: &str = "SEEDBED_CORE";

/// The number of simulations that this process has.
static SIMULATIONS: AtomicUsize = AtomicUsize::new(0);

/// A cluster whose programs are found, and that is ready to run.
pub(crate) struct Simulation {
    pub package: Package,
    pub origin: Origin,
    pub test: Test,
    pub commands: Commands,
    /// The regression traces of other clusters in a test with this name.
    related: Vec<PathBuf>,
}

impl Drop for Simulation {
    fn drop(&mut self) {
        SIMULATIONS.fetch_sub(1, Ordering::Relaxed);
    }
}

/// The seeds that a test asks for.
pub(crate) enum Seeds {
    /// These seeds, unless a variable asks for others.
    Range(Range<u64>),
    /// The seeds from 0 on for this long, unless a variable asks for others.
    Lasting(Duration),
    /// These seeds, whatever the variables say.
    Fixed(Vec<u64>),
}

/// Where the run of a finding comes from.
pub(crate) enum Source {
    Seed(u64),
    /// The regression trace in this file.
    Kept(PathBuf),
    /// The file that `SEEDBED_REPLAY` names.
    Replay(PathBuf),
}

impl Source {
    /// The variables with which a test makes the run again, each followed by a space.
    pub fn variables(&self) -> String {
        match self {
            Source::Seed(seed) => format!("SEEDBED_SEED={seed} "),
            Source::Kept(path) | Source::Replay(path) => {
                format!("SEEDBED_REPLAY={} ", quoted_path(path))
            }
        }
    }
}

/// What the runs of a cluster have shown.
pub(crate) struct Finding {
    pub verdict: Verdict,
    /// The first line of a report, unless a property is violated.
    pub heading: String,
    pub notes: Vec<String>,
    /// The run that a failure shows, if any has been made.
    pub trace: Option<Trace>,
    pub source: Source,
}

/// The running test, in which `position` clusters precede the one that asks.
pub(crate) fn running_test(package: &Package, position: u32) -> Result<Origin, String> {
    let name = package::test_name().filter(|_| !package::is_doctest());
    let name = name.filter(|name| listed_tests::contains(package, name) != Some(false)).ok_or(
        "a cluster must be simulated on the thread of a `#[test]`, because each node runs that \
         test again",
    )?;
    let (package, target) = (package.name.clone(), package::target_name());
    Ok(Origin { package, target, name, position, failure_rate: None })
}

/// Reads the file that the variable `variable` names; `None` if that is the trace of a scenario.
fn read_requested(variable: &str, path: &Path) -> Result<Option<Saved<Test>>, String> {
    if !path.is_file() {
        return Err(format!("{variable}: there is no file {}", path.display()));
    }
    let saved = Saved::read(path).transpose()?;
    if saved.is_none() {
        warn(&format!("{variable}: {} is no trace of a cluster", path.display()));
    }
    Ok(saved)
}

/// The trace that `SEEDBED_REPLAY` names, if it is of the cluster at `own`.
fn requested_replay(
    package: &Package,
    own: &Origin,
) -> Result<Option<(PathBuf, Saved<Test>)>, String> {
    let Some(path) = variables::replay().map(|path| package.existing(&path)) else {
        return match env::var_os(CORE_VARIABLE).filter(|request| !request.is_empty()) {
            Some(_) => Err(format!("{CORE_VARIABLE} needs a trace in SEEDBED_REPLAY")),
            None => Ok(None),
        };
    };
    let Some(saved) = read_requested("SEEDBED_REPLAY", &path)? else { return Ok(None) };
    let origin = saved.test.origin.as_ref().filter(|origin| regressions::is_in_test(origin, own));
    if origin.is_none() {
        let (path, name) = (path.display(), &own.name);
        warn(&format!(
            "SEEDBED_REPLAY: {path} is the trace of another test, so `{name}` runs its seeds"
        ));
    }
    Ok(origin.is_some_and(|origin| origin.position == own.position).then_some((path, saved)))
}

/// Runs the cluster that has `position` others before it in the running test.
pub(crate) fn run(
    definition: &Definition,
    position: u32,
    seeds: Seeds,
) -> Result<(Simulation, Finding), String> {
    let package = Package::current();
    let origin = running_test(&package, position)?;
    let replay = requested_replay(&package, &origin)?;
    let test = definition.test(
        &package,
        origin.clone(),
        replay.as_ref().map(|(_, saved)| &saved.trace),
    )?;
    let commands = test.find_programs()?;
    SIMULATIONS.fetch_add(1, Ordering::Relaxed);
    let mut simulation = Simulation { package, origin, test, commands, related: Vec::new() };
    if let Some((path, saved)) = replay {
        let finding = simulation.replay(path, &saved)?;
        return Ok((simulation, finding));
    }
    simulation.assign_requested()?;
    let Files { own: files, related } =
        regressions::files_of(&simulation.package, &simulation.origin)?;
    simulation.related = related;
    for path in &files {
        if let Some(finding) = simulation.replay_regression(path)? {
            return Ok((simulation, finding));
        }
    }
    let mut finding = simulation.run_seeds(seeds)?;
    if !files.is_empty() && finding.verdict == Verdict::Holds {
        finding.notes.push(format!("replayed: {}", counted(files.len(), "regression trace")));
    }
    Ok((simulation, finding))
}

/// The number of runs at a time. The tests of this process share the cores, and under nextest each
/// core has a process of its own. No result depends on this number.
pub(crate) fn jobs() -> usize {
    let cores = thread::available_parallelism().map_or(1, usize::from);
    let cores = if env::var_os("NEXTEST").is_some() { 1 } else { cores };
    (cores / SIMULATIONS.load(Ordering::Relaxed).max(1)).max(1)
}

/// The note that `saved` is from another processor, if it is.
fn foreign_origin(saved: &Saved<Test>) -> Vec<String> {
    let note = |other| format!("the trace is from {other}, so its run can't be repeated exactly");
    Vec::from_iter(saved.trace.processor.if_foreign().map(note))
}

impl Simulation {
    fn run_seeds(&self, seeds: Seeds) -> Result<Finding, String> {
        let (own, budget, list) = match seeds {
            Seeds::Range(own) => (own, variables::budget(), None),
            Seeds::Lasting(time) => (0..0, variables::budget().or(Some(time)), None),
            Seeds::Fixed(list) if list.contains(&u64::MAX) => {
                return Err("a seed must be less than `u64::MAX`".to_owned());
            }
            Seeds::Fixed(list) => (0..0, None, Some(list)),
        };
        let requested = variables::seeds().filter(|_| list.is_none());
        let is_one_seed = requested.as_ref().is_some_and(|seeds| seeds.end - seeds.start == 1);
        let seeds = requested.unwrap_or(if budget.is_some() { own.start..u64::MAX } else { own });
        let options = campaign::Options { seeds, budget, repeat: None, jobs: jobs() };
        let (progress, list) = (&Progress::hidden(), list.as_deref());
        let campaign = Campaign::run_listed(&self.test, &self.commands, &options, progress, list)?;
        let (summary, mut notes) = (&campaign.summary, notes_on(&campaign.summary));
        let (verdict, heading) = match &campaign.shown {
            // A single seed need not have each kind of fault, or reach each assertion.
            Some(trace) if is_one_seed && summary.totals.ending.is_none() => {
                (trace.verdict.clone(), self.test.heading(trace))
            }
            _ => (summary.verdict(), summary.heading()),
        };
        if verdict == Verdict::Holds {
            // libtest hides the notes of a test that passes.
            let name = &self.origin.name;
            let warnings = Test::warnings(summary).into_iter().chain(summary.totals.points.notes());
            warnings.for_each(|text| warn(&format!("in `{name}`, {text}")));
        }
        if verdict.violation().is_none() {
            notes.extend(Test::statistics(summary));
        }
        let source = Source::Seed(campaign.shown_seed);
        Ok(Finding { verdict, heading, notes, trace: campaign.shown, source })
    }

    pub fn replayer(&self) -> Replayer<'_, Test> {
        Replayer { test: &self.test, programs: &self.commands, jobs: jobs() }
    }

    fn finding(&self, trace: Trace, notes: Vec<String>, source: Source) -> Finding {
        let (verdict, heading) = (trace.verdict.clone(), self.test.heading(&trace));
        Finding { verdict, heading, notes, trace: Some(trace), source }
    }

    /// Replays a regression trace under as many schedules as it needs; `None` if none fails.
    fn replay_regression(&self, path: &Path) -> Result<Option<Finding>, String> {
        let saved = Saved::read(path).ok_or_else(|| format!("{} is gone", path.display()))??;
        match self.replayer().replay(&saved)? {
            Replayed::Passes { warnings, .. } => {
                warnings.iter().for_each(|warning| warn(&format!("{} {warning}", path.display())));
                Ok(None)
            }
            Replayed::Fails(trace) => Ok(Some(self.finding(
                *trace,
                foreign_origin(&saved),
                Source::Kept(path.to_owned()),
            ))),
            Replayed::TestsNothing => Err(format!(
                "{} no longer tests anything: its last steps are not ok. To see why, run the \
                 test with SEEDBED_REPLAY={}. If these steps are meant to fail now, find the \
                 failure again, or delete the trace",
                path.display(),
                quoted_path(path)
            )),
            Replayed::Incompatibility(incompatibility) => {
                Err(regressions::refusal(path, &incompatibility))
            }
        }
    }

    /// Replays the traces of other clusters that fit this one; `None` if none fails. An edit may
    /// have moved their clusters here, and any run that violates a property shows a bug.
    pub fn replay_related(&self) -> Result<Option<Finding>, String> {
        for path in &self.related {
            let Some(Ok(saved)) = Saved::<Test>::read(path) else { continue };
            // A cluster that tolerates fewer faults at once need not survive those of another.
            let has_same_targets =
                saved.test.settings().nemesis_targets == self.test.settings().nemesis_targets;
            if has_same_targets
                && self
                    .test
                    .incompatibility(&saved)
                    .or_else(|| self.test.excluded_fault(&saved))
                    .is_none()
                && let Replayed::Fails(trace) = self.replayer().replay(&saved)?
                && trace.property().is_some()
            {
                return Ok(Some(self.finding(
                    *trace,
                    foreign_origin(&saved),
                    Source::Kept(path.clone()),
                )));
            }
        }
        Ok(None)
    }

    /// Replays the trace that `SEEDBED_REPLAY` names. If its violation is gone, that may be due to
    /// an edit or to `RUST_LOG`, so other schedules are tried.
    fn replay(&self, path: PathBuf, saved: &Saved<Test>) -> Result<Finding, String> {
        regressions::check_fit(&self.test, saved, &path)?;
        let mut trace = Trace::record(&self.test, &self.commands, &saved.trace.plan)?;
        trace.from.clone_from(&saved.trace.from);
        let mut notes = foreign_origin(saved);
        if let Some(property) = saved.trace.property().filter(|_| trace.property().is_none()) {
            let Search { trace: found, schedules, .. } =
                self.replayer().search(&saved.trace, saved.failure_rate)?;
            trace = found;
            if trace.has_failed() {
                let note = "the recorded schedule passes now, but this one does not";
                notes.extend(saved.trace.processor.if_foreign().is_none().then(|| note.to_owned()));
            } else {
                let finding = match saved.trace.processor.if_foreign() {
                    None => format!("no longer occurs, not even under {schedules} other schedules"),
                    Some(_) => format!(
                        "{schedules} schedules don't show: they can miss a bug that is still there"
                    ),
                };
                notes.push(format!(
                    "the file records a violation of \"{property}\", which {finding}"
                ));
                // A shrunk plan may have too few steps for a pass.
                if self.test.has_evidence(&trace) {
                    trace.verdict = Verdict::Holds;
                }
            }
        }
        if let Some(request) = env::var(CORE_VARIABLE).ok().filter(|request| !request.is_empty()) {
            let words =
                self.test.write_core(&self.commands, &trace, &request, &self.package.failures());
            let words = words.map_err(|reason| format!("{CORE_VARIABLE}: {reason}"))?;
            let command = words.map(|word| quoted_path(&word)).join(" ");
            notes.push(format!("to open the core file, run: {command}"));
        }
        Ok(self.finding(trace, notes, Source::Replay(path)))
    }

    /// Keeps the trace that `SEEDBED_KEEP` names as one of this cluster, if it is of a cluster at
    /// the same position in its test.
    fn assign_requested(&self) -> Result<(), String> {
        let Keep::File(path) = variables::keep() else { return Ok(()) };
        let source = self.package.existing(&path);
        let Some(saved) = read_requested("SEEDBED_KEEP", &source)? else { return Ok(()) };
        if saved.test.origin.as_ref().is_some_and(|it| it.position != self.origin.position) {
            return Ok(());
        }
        regressions::check_fit(&self.test, &saved, &source)?;
        let failure_rate =
            saved.failure_rate.map_or_else(|| self.replayer().failure_rate(&saved.trace), Ok)?;
        let path = match regressions::is_kept(&self.package, &source) {
            true => source,
            false => regressions::folder(&self.package).join(file_name(&self.test, &saved.trace)),
        };
        let kept = self.replayer().keep_at(&saved.trace, failure_rate, path)?;
        warn(&format!(
            "{} is kept for `{}`. {failure_rate}",
            kept.path.display(),
            self.origin.name
        ));
        Ok(())
    }
}
