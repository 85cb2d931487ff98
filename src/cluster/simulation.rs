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
use seedbed_programs::clusters::{Commands, Origin, Test};
use seedbed_programs::harness::campaign;
use seedbed_programs::harness::driver::{self, Driver, KeptTrace, Note, Owner, Request, Task};
use seedbed_programs::harness::front_end::FrontEnd;
use seedbed_programs::harness::observer::Observer;
use seedbed_programs::harness::options::Options;
use seedbed_programs::harness::regressions::Kept;
use seedbed_programs::harness::replays::Entry;
use seedbed_programs::harness::show::Show;
use seedbed_programs::harness::store::Saved;
use seedbed_programs::harness::test::Test as _;
use seedbed_programs::harness::verdict::Verdict;

use crate::definition::Definition;
use crate::regressions::{self, Files};

/// The variable that asks a replay for the core file of a node.
pub(crate) const CORE_VARIABLE: &str = "SEEDBED_CORE";

/// The steps that all runs of shrinking may take together, which are about a hundred runs.
const SHRINKING_STEPS: u64 = 300_000;

pub(crate) type Outcome = driver::Outcome<Test>;

/// The number of simulations that this process has.
static SIMULATIONS: AtomicUsize = AtomicUsize::new(0);

/// A cluster whose programs are found, and that is ready to run.
pub(crate) struct Simulation {
    pub package: Package,
    pub origin: Origin,
    pub test: Test,
    commands: Commands,
    request: Request,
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

/// The running test, in which `position` clusters precede the one that asks.
pub(crate) fn running_test(package: &Package, position: u32) -> Result<Origin, String> {
    let name = if package::is_doctest() { None } else { package::test_name() };
    let name = name.filter(|name| listed_tests::contains(package, name) != Some(false)).ok_or(
        "a cluster must be simulated on the thread of a `#[test]`, because each node runs that \
         test again",
    )?;
    let package = package.name.clone();
    let target = package::target_name();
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
fn requested_replay(package: &Package, own: &Origin) -> Result<Option<KeptTrace<Test>>, String> {
    let Some(path) = variables::replay().map(|path| package.existing(&path)) else {
        return match env::var_os(CORE_VARIABLE).filter(|request| !request.is_empty()) {
            Some(_) => Err(format!("{CORE_VARIABLE} needs a trace in SEEDBED_REPLAY")),
            None => Ok(None),
        };
    };
    let Some(saved) = read_requested("SEEDBED_REPLAY", &path)? else { return Ok(None) };
    let origin = saved.test.origin.as_ref().filter(|origin| regressions::is_in_test(origin, own));
    if origin.is_none() {
        let path = path.display();
        let name = &own.name;
        warn(&format!(
            "SEEDBED_REPLAY: {path} is the trace of another test, so `{name}` runs its seeds"
        ));
    }
    if origin.is_none_or(|origin| origin.position != own.position) {
        return Ok(None);
    }
    Ok(Some(KeptTrace::own(path, saved)))
}

/// Runs the cluster that has `position` others before it in the running test.
pub(crate) fn run(
    definition: &Definition,
    position: u32,
    seeds: Seeds,
) -> Result<(Simulation, Outcome), String> {
    let package = Package::current();
    let origin = running_test(&package, position)?;
    let given = requested_replay(&package, &origin)?;
    let test =
        definition.test(&package, origin.clone(), given.as_ref().map(|it| &it.saved.trace))?;
    let commands = test.find_programs()?;
    let request = Request {
        options: Options { keep: variables::keep() == Keep::Failures, ..Options::default() },
        shrinking_steps: SHRINKING_STEPS,
        regressions: regressions::folder(&package),
        failures: package.failures(),
    };
    SIMULATIONS.fetch_add(1, Ordering::Relaxed);
    let mut simulation =
        Simulation { package, origin, test, commands, request, related: Vec::new() };
    if let Some(given) = given {
        let outcome = simulation.replay(&given)?;
        return Ok((simulation, outcome));
    }
    simulation.assign_requested()?;
    let Files { own, related } = regressions::files_of(&simulation.package, &simulation.origin)?;
    simulation.related = related;
    let mut traces = Vec::new();
    for path in own {
        let saved = Saved::read(&path).ok_or_else(|| format!("{} is gone", path.display()))??;
        traces.push(KeptTrace::own(path, saved));
    }
    let outcome = simulation.find(Task::Test(&traces, &seeds.with_variables()?))?;
    simulation.warn_of_gaps(&outcome);
    Ok((simulation, outcome))
}

impl Seeds {
    /// The seeds that run, as the variables have changed them.
    fn with_variables(self) -> Result<campaign::Seeds, String> {
        let (own, budget) = match self {
            Seeds::Range(own) => (own, variables::budget()),
            Seeds::Lasting(time) => (0..0, variables::budget().or(Some(time))),
            Seeds::Fixed(listed) if listed.contains(&u64::MAX) => {
                return Err("a seed must be less than `u64::MAX`".to_owned());
            }
            Seeds::Fixed(listed) => return Ok(campaign::Seeds { listed, ..Default::default() }),
        };
        let own = if budget.is_some() { own.start..u64::MAX } else { own };
        let requested = variables::seeds();
        let is_rerun = requested.as_ref().is_some_and(|seeds| seeds.end - seeds.start == 1);
        let range = requested.unwrap_or(own);
        Ok(campaign::Seeds { range, budget, is_rerun, ..Default::default() })
    }
}

impl Observer for Simulation {
    fn jobs(&self) -> usize {
        jobs()
    }

    /// A timeout of CI may end the test before its report.
    fn shrinking_begins(&self, from: &str, verdict: &Verdict) {
        let name = &self.origin.name;
        warn(&format!(
            "`{name}` fails, and its run is being shrunk ({from}: {})",
            verdict.clause("")
        ));
    }
}

/// The number of runs at a time. The tests of this process share the cores, and under nextest each
/// core has a process of its own. No result depends on this number.
pub(crate) fn jobs() -> usize {
    let cores = thread::available_parallelism().map_or(1, usize::from);
    let cores = if env::var_os("NEXTEST").is_some() { 1 } else { cores };
    (cores / SIMULATIONS.load(Ordering::Relaxed).max(1)).max(1)
}

impl Simulation {
    pub fn driver(&self) -> Driver<'_, Test> {
        Driver {
            test: &self.test,
            programs: &self.commands,
            request: &self.request,
            observer: self,
        }
    }

    fn find(&self, task: Task<'_, Test>) -> Result<Outcome, String> {
        self.driver().find(task).map_err(|error| error.message(FrontEnd::BUILDER))
    }

    /// Warns of what a pass leaves untested, because libtest hides the notes of a test that passes.
    fn warn_of_gaps(&self, outcome: &Outcome) {
        if outcome.verdict() == Verdict::Holds {
            outcome.regressions.0.iter().flat_map(Entry::notes).for_each(|note| warn(&note));
            let summary = &outcome.summary;
            let warnings = Test::warnings(summary).into_iter().chain(summary.totals.points.notes());
            warnings.for_each(|text| warn(&format!("in `{}`, {text}", self.origin.name)));
        }
    }

    /// Replays the traces of other clusters that fit this one; `None` if none fails. An edit may
    /// have moved their clusters here, and any run that violates a property shows a bug.
    pub fn replay_related(&self) -> Result<Option<Outcome>, String> {
        let mut traces = Vec::new();
        for path in &self.related {
            // A cluster that tolerates fewer faults at once need not survive those of another.
            if let Some(Ok(saved)) = Saved::<Test>::read(path)
                && saved.test.settings().nemesis_targets == self.test.settings().nemesis_targets
            {
                traces.push(KeptTrace {
                    owner: Owner::Related,
                    ..KeptTrace::own(path.clone(), saved)
                });
            }
        }
        let outcome = self.find(Task::Test(&traces, &campaign::Seeds::default()))?;
        Ok(Some(outcome).filter(|it| it.failure().is_some()))
    }

    /// Replays the trace that `SEEDBED_REPLAY` names.
    fn replay(&self, given: &KeptTrace<Test>) -> Result<Outcome, String> {
        let mut outcome = self.find(Task::Replay(given))?;
        // Any edit, and `RUST_LOG` too, makes the run differ from the recorded one.
        outcome.notes.retain(|note| !note.is_comparison());
        if let Some(request) = env::var(CORE_VARIABLE).ok().filter(|request| !request.is_empty())
            && let Some(trace) = &outcome.trace
        {
            let words =
                self.test.write_core(&self.commands, trace, &request, &self.request.failures);
            let words = words.map_err(|reason| format!("{CORE_VARIABLE}: {reason}"))?;
            outcome.notes.push(Note::CoreFile(words.map(|word| quoted_path(&word)).join(" ")));
        }
        Ok(outcome)
    }

    /// Keeps the trace that `SEEDBED_KEEP` names as one of this cluster, if it is of a cluster at
    /// the same position in its test.
    fn assign_requested(&self) -> Result<(), String> {
        let Keep::File(path) = variables::keep() else { return Ok(()) };
        let path = self.package.existing(&path);
        let Some(saved) = read_requested("SEEDBED_KEEP", &path)? else { return Ok(()) };
        if saved.test.origin.as_ref().is_some_and(|it| it.position != self.origin.position) {
            return Ok(());
        }
        let is_kept = regressions::is_kept(&self.package, &path);
        let kept = self.driver().assign(&KeptTrace::own(path, saved), is_kept);
        let Kept { path, failure_rate, .. } = kept.map_err(|it| it.message(FrontEnd::BUILDER))?;
        warn(&format!("{} is kept for `{}`. {failure_rate}", path.display(), self.origin.name));
        Ok(())
    }
}
