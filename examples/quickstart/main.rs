//! `cargo quickstart`: model-checks five consistency models and a lease lock, each in a correct
//! variant and in one that a partition or a pause breaks. It then runs a failing seed twice, and
//! writes the lock's counterexample as a page.
//!
//! It builds only these protocols, and no command line. Its exit status is that of `seedbed check`.

use std::error::Error;
use std::io::{ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use models_locks::lease_lock;
use models_memory::{abd, eager_release, leased_page, pram};
use models_replication::sentinel;
use seedbed::check::CheckOptions;
use seedbed::run::{Agreement, Report, Runner};
use seedbed::scenario::{AnyScenario, Settings, any, named};
use seedbed::simulate::SimulateOptions;
use seedbed::trace::Trace;

type Fallible<T> = Result<T, Box<dyn Error>>;

/// A consistency model or a primitive, with a correct scenario and a broken one.
struct Subject {
    title: &'static str,
    /// The fault that the correct scenario tolerates, and that breaks the other one.
    fault: &'static str,
    /// A setting that makes both worlds smaller, because this program is not optimised.
    smaller: Option<&'static str>,
    correct: &'static str,
    broken: &'static str,
}

/// The smallest proofs come first.
const SUBJECTS: [Subject; 6] = [
    Subject {
        title: "PRAM",
        fault: "partition",
        smaller: None,
        correct: "pram/lossy",
        broken: "pram/gives-up",
    },
    Subject {
        title: "atomic (linearizable) register",
        fault: "partition",
        smaller: None,
        correct: "abd/lossy",
        broken: SIMULATED,
    },
    Subject {
        title: "lease lock",
        fault: "pause",
        smaller: Some("delay=[0,0]"),
        correct: "lease-lock/paused",
        broken: DRAWN,
    },
    Subject {
        title: "release consistency",
        fault: "partition",
        smaller: None,
        correct: "eager-release/lossy",
        broken: "eager-release/hasty",
    },
    Subject {
        title: "master-slave replication",
        fault: "partition",
        smaller: None,
        correct: "sentinel/semi-sync",
        broken: "sentinel/async",
    },
    Subject {
        title: "distributed shared memory (DSM)",
        fault: "pause",
        smaller: Some("pause=1"),
        correct: "dsm/leased-paused",
        broken: "dsm/relies-on-timer",
    },
];

/// The scenario whose counterexample becomes a page.
const DRAWN: &str = "lease-lock/unfenced-paused";

const PAGE: &str = "target/quickstart.html";

/// The scenario whose large world is simulated, and a seed that fails there.
const SIMULATED: &str = "abd/hasty";
const SEED: u64 = 7;

/// The times are those of `docs/reference/performance.md`, rounded.
const NEXT_STEPS: &str = "\
Next steps in the root of the clone, with their times on two cores:
  cargo run                             # 9 minutes: the verdicts of all included protocols
  cargo test                            # 13 more: the quick tests
  cargo install --locked --path models  # 7 minutes: installs the command `seedbed`
  seedbed new my-protocol               # then `cargo test` there, 1 minute: your own protocol";

impl Subject {
    /// The settings of the world in which one of the two scenarios is model-checked.
    fn settings(&self, scenario: &AnyScenario) -> Fallible<Settings> {
        let assignments = Vec::from_iter(self.smaller.map(str::to_owned));
        Ok(scenario.settings_with(&scenario.small_settings(), &assignments)?)
    }

    fn heading(&self) -> String {
        let heading = format!("{}, under a {}", self.title, self.fault);
        match self.smaller {
            Some(assignment) => format!("{heading} (--set '{assignment}')"),
            None => heading,
        }
    }
}

fn catalogue() -> Vec<AnyScenario> {
    [
        any(leased_page::scenarios()),
        any(pram::all()),
        any(eager_release::scenarios()),
        any(abd::scenarios()),
        any(sentinel::scenarios()),
        any(lease_lock::scenarios()),
    ]
    .concat()
}

fn find<'a>(catalogue: &'a [AnyScenario], name: &str) -> Fallible<&'a AnyScenario> {
    Ok(named(catalogue, name).ok_or(format!("there is no scenario {name}"))?)
}

/// A verdict in one line. A result that is not the expected one is shown in full.
fn summary(scenario: &AnyScenario, report: &Report) -> String {
    let expected = scenario.expect(&scenario.small);
    match report.agreement {
        Agreement::AsExpected if expected.violated().is_some() => {
            format!("{expected} in {} steps", report.trace.len() - 1)
        }
        Agreement::AsExpected => format!("{expected} in all {} states", report.states),
        _ => format!("is not as expected:\n{report}"),
    }
}

/// The trace of a seed of the large world, if the seed fails.
fn failing_run(scenario: &AnyScenario, seed: u64) -> Fallible<Option<Trace>> {
    let options = SimulateOptions::of(seed..seed + 1);
    let report = scenario.run_seeds(&scenario.large_settings(), Runner::Fast, &options)?;
    Ok(report.smallest_failure().map(|failure| failure.counterexample(&scenario.name)))
}

/// Runs a seed twice, which must fail in the same way both times, and prints both results.
fn repeat_seed(out: &mut dyn Write, scenario: &AnyScenario, seed: u64) -> Fallible<Agreement> {
    writeln!(out, "\nseed {seed} of {}, in a large configuration", scenario.name)?;
    let first = failing_run(scenario, seed)?;
    let Some(Trace { violation: Some(violation), trace, .. }) = &first else {
        writeln!(out, "  is not as expected: it violates no property")?;
        return Ok(Agreement::Otherwise);
    };
    let property = &violation.property;
    writeln!(out, "  first run   violates \"{property}\" in {} steps", trace.len() - 1)?;
    if failing_run(scenario, seed)? != first {
        writeln!(out, "  second run  is not as expected: it differs from the first")?;
        return Ok(Agreement::Otherwise);
    }
    writeln!(out, "  second run  is the same, step for step")?;
    Ok(Agreement::AsExpected)
}

/// Prints the verdicts, writes the page, and returns the worst agreement with the expected results.
fn run(out: &mut dyn Write, page: &Path) -> Fallible<Agreement> {
    let catalogue = catalogue();
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    let mut worst = Agreement::AsExpected;
    for subject in &SUBJECTS {
        writeln!(out, "{}", subject.heading())?;
        for name in [subject.correct, subject.broken] {
            let scenario = find(&catalogue, name)?;
            let options = CheckOptions { threads, ..CheckOptions::default() };
            let report = scenario.model_check(&subject.settings(scenario)?, options)?;
            writeln!(out, "  {name:<27} {}", summary(scenario, &report))?;
            worst = worst.max(report.agreement);
            if name == DRAWN {
                let trace =
                    report.counterexample().ok_or(format!("{name} has no counterexample"))?;
                write_page(page, &scenario.html(&trace.into())?)?;
            }
        }
    }
    worst = worst.max(repeat_seed(out, find(&catalogue, SIMULATED)?, SEED)?);
    writeln!(out, "\nOpen {} in a browser to see how {DRAWN} fails.", page.display())?;
    writeln!(out, "\n{NEXT_STEPS}")?;
    Ok(worst)
}

fn write_page(page: &Path, html: &str) -> Result<(), String> {
    let has_folder = page.parent().map_or(Ok(()), std::fs::create_dir_all);
    let written = has_folder.and_then(|()| std::fs::write(page, html));
    written.map_err(|error| format!("{} can't be written: {error}", page.display()))
}

/// Where the page is written: a short path in the root of the clone, and an absolute one elsewhere.
fn page() -> PathBuf {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2);
    let root = root.expect("this package is in `examples`");
    let is_in_root = std::env::current_dir().is_ok_and(|current| current == root);
    if is_in_root { PathBuf::from(PAGE) } else { root.join(PAGE) }
}

fn is_broken_pipe(error: &(dyn Error + 'static)) -> bool {
    error.downcast_ref::<std::io::Error>().is_some_and(|it| it.kind() == ErrorKind::BrokenPipe)
}

fn main() -> ExitCode {
    seedbed::process::unoptimised::suppress_note();
    match run(&mut std::io::stdout(), &page()) {
        Ok(agreement) => ExitCode::from(agreement.status()),
        // The reader has seen enough, as `head` does.
        Err(error) if is_broken_pipe(&*error) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("quickstart: {error}");
            ExitCode::from(2)
        }
    }
}

#[cfg(test)]
mod tests;
