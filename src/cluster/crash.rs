//! Crash tests of two closures: one stores something, and the other checks what each fault leaves.

use std::path::{Path, PathBuf};
use std::process::{ExitCode, Termination};
use std::{env, fmt, io};

use seedbed_libtest::commands::{TestCommand, quoted_path};
use seedbed_libtest::package::Package;
use seedbed_libtest::warning::warn;
use seedbed_programs::clusters::closures::Report;
use seedbed_programs::crash::{self, Command, Options, POINTS_MAX, Severity, Test};
use seedbed_programs::harness::limits::Limits;
use seedbed_programs::harness::verdict::Verdict;
use seedbed_support::digest::digest_of;

use crate::case::Case;
use crate::fault::FileSystem;
use crate::node::{self, Main, Node};
use crate::{failure, simulation, verdict};

/// The names of the nodes that run the closures of a crash test.
const SETUP: &str = "setup";
const COMMAND: &str = "command";
const CHECK: &str = "check";

/// The variable with the folder of a saved state, in which only the check is to run.
const RECHECK_VARIABLE: &str = "SEEDBED_RECHECK";
const BACKTRACE_VARIABLE: &str = "RUST_BACKTRACE";

/// The means by which the first closure of a [`CrashTest`] says what it has stored.
#[derive(Debug)]
#[non_exhaustive]
pub struct Promises;

impl Promises {
    /// Promises something that must hold after any later fault, such as a write that has been
    /// synced. The check gets each line of `text`.
    pub fn make(&self, text: impl ToString) {
        for line in text.to_string().split('\n') {
            node::report(&Report::Promise(line.to_owned()));
        }
    }
}

/// A test that crashes a closure before each system call that changes or syncs a file, with and
/// without a power loss, and that fails each write and sync. A second closure checks each state
/// that these faults leave.
///
/// ```no_run
/// use std::fs;
///
/// use seedbed_cluster::CrashTest;
///
/// CrashTest::new(
///     |promises| fs::write("config", "new").map(|()| promises.make("saved")),
///     |promises| {
///         let text = fs::read_to_string("config").unwrap();
///         assert!(text == "new" || text == "old" && promises.is_empty(), "it is `{text}`");
///     },
/// )
/// .setup(|| fs::write("config", "old"))
/// .assert_holds();
/// ```
///
/// Each closure runs in [a process of its own](crate#each-node-runs-the-test-again), in a working
/// folder that is empty at first. So give a store a relative path, and none from `tempdir()`. A
/// closure may return what a `#[test]` may, and start any runtime.
#[must_use = "a crash test does nothing until something is asserted about it"]
pub struct CrashTest {
    setup: Option<Main>,
    command: Main,
    check: Main,
    harshest: Severity,
    has_one_file_system: bool,
    /// Whether writes and syncs fail, if the test says so.
    has_disk_errors: Option<bool>,
    recoveries: usize,
    fails_fast: bool,
    points_max: usize,
    seed: u64,
}

impl fmt::Debug for CrashTest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CrashTest").field("seed", &self.seed).finish_non_exhaustive()
    }
}

impl CrashTest {
    /// A test in which `command` stores something and makes promises. `check` runs in what a fault
    /// has left, gets the promises that were made before that fault, and fails unless they hold.
    pub fn new<T: Termination, U: Termination>(
        command: impl FnOnce(Promises) -> T + Send + 'static,
        check: impl FnOnce(Vec<String>) -> U + Send + 'static,
    ) -> CrashTest {
        let promises =
            || io::stdin().lines().map(|line| line.expect("a promise is text")).collect();
        CrashTest {
            setup: None,
            command: Box::new(|_| command(Promises).report()),
            check: Box::new(move |_| check(promises()).report()),
            harshest: Severity::PowerLoss,
            has_one_file_system: false,
            has_disk_errors: None,
            recoveries: 0,
            fails_fast: false,
            points_max: POINTS_MAX,
            seed: 0,
        }
    }

    /// Sets a closure that runs first. All that it writes is durable.
    pub fn setup<T: Termination>(self, setup: impl FnOnce() -> T + Send + 'static) -> CrashTest {
        CrashTest { setup: Some(Box::new(|_| setup().report())), ..self }
    }

    /// Sets what a power loss may undo. The default is [`FileSystem::Journaled`].
    pub fn file_system(self, model: FileSystem) -> CrashTest {
        let harshest = match model {
            FileSystem::Journaled => Severity::PowerLoss,
            FileSystem::Posix => Severity::PosixPowerLoss,
        };
        CrashTest { harshest, ..self }
    }

    /// Lets a power loss undo all that POSIX allows.
    #[deprecated = "use `file_system(FileSystem::Posix)`"]
    pub fn posix_file_system(self) -> CrashTest {
        self.file_system(FileSystem::Posix)
    }

    /// Puts `/tmp` on the file system of the working folder. By default it is another one, with a
    /// journal of its own, and a rename or a hard link between the two fails with `EXDEV`.
    pub fn one_file_system(self) -> CrashTest {
        CrashTest { has_one_file_system: true, ..self }
    }

    /// Tries only crashes, after which all that was written survives.
    pub fn without_power_loss(self) -> CrashTest {
        CrashTest { harshest: Severity::Crash, ..self }
    }

    /// Sets whether each write and sync fails in a run of its own, with `EIO`, or with `ENOSPC`
    /// after a short write. The command may then fail or panic, but its promises must hold. This is
    /// the default, unless the test is [`without_power_loss`](Self::without_power_loss).
    pub fn disk_errors(self, is_on: bool) -> CrashTest {
        CrashTest { has_disk_errors: Some(is_on), ..self }
    }

    /// Also crashes the check in a sample of so many `states`, such as 25, and then runs it again.
    /// The check must accept whatever it has itself written before such a crash.
    pub fn crash_recovery(self, states: usize) -> CrashTest {
        CrashTest { recoveries: states, ..self }
    }

    /// Stops at the first failure, which may have a milder cause than the one that is reported.
    pub fn fail_fast(self) -> CrashTest {
        CrashTest { fails_fast: true, ..self }
    }

    /// Sets the most points that are tried. The default is 1,000. With more, a sample is tried, and
    /// the test can't pass.
    pub fn max_points(self, points_max: usize) -> CrashTest {
        CrashTest { points_max, ..self }
    }

    /// Sets the seed of the order of threads, of random bytes, and of some power losses.
    pub fn seed(self, seed: u64) -> CrashTest {
        CrashTest { seed, ..self }
    }

    /// Asserts that the check passes in every state, and that it could have failed.
    ///
    /// # Panics
    /// If the verdict is violated, vacuous or incomplete, or if a closure fails without a fault.
    /// The message has each distinct failure, and the folder in which its state is saved.
    #[track_caller]
    pub fn assert_holds(self) {
        self.assert(&|report| report.verdict == Verdict::Holds, "");
    }

    /// Asserts that the check fails in some state, with an output that contains `expected`.
    ///
    /// # Panics
    /// If it does not.
    #[track_caller]
    pub fn assert_fails(self, expected: &str) {
        let is_expected =
            |it: &crash::Report| it.failures.iter().any(|it| it.output.contains(expected));
        self.assert(&is_expected, &format!("expected a failure with \"{expected}\"\n"));
    }

    /// Runs the closure of the node `name` in this process.
    fn run_node(self, name: String) -> ! {
        let main: Main = match name.as_str() {
            COMMAND => self.command,
            CHECK => self.check,
            _ => self.setup.unwrap_or(Box::new(|_| ExitCode::FAILURE)),
        };
        node::run(Node { names: vec![name], index: 0, port: 0 }, main, true)
    }

    /// The test that has `position` clusters or crash tests before it, and the folder for its
    /// failures.
    fn definition(&self, position: u32) -> Result<(Test, PathBuf), String> {
        let package = Package::current();
        let origin = simulation::running_test(&package, position)?;
        let words = node::command(&origin)?;
        let command =
            |name| Command { words: words.clone(), environment: node::variables(&origin, name) };
        let test = Test {
            name: origin.name.clone(),
            folder: None,
            setup: self.setup.as_ref().map(|_| command(SETUP)),
            command: command(COMMAND),
            check: command(CHECK),
            environment: node::inherited_variables()
                .into_iter()
                .chain(verdict::variable())
                .collect(),
            has_closures: true,
            harshest: self.harshest,
            has_one_file_system: self.has_one_file_system,
            has_disk_errors: self.has_disk_errors.unwrap_or(self.harshest != Severity::Crash),
            recoveries: self.recoveries,
            points_max: self.points_max,
            seed: self.seed,
            limits: Limits::default(),
        };
        let digest = digest_of(&(&origin.package, &origin.target, &origin.name, position)) as u32;
        Ok((test, package.failures().join(format!("crash-{digest:08x}"))))
    }

    fn run(&self, test: &mut Test, out: &Path) -> Result<crash::Report, String> {
        let name = Some(test.name.clone());
        let again = TestCommand { package: Package::current(), test: name, is_exact: true };
        let options = Options {
            jobs: simulation::jobs(),
            out,
            shows_progress: false,
            warn: &warn,
            fails_fast: self.fails_fast,
            recheck: &|state| format!("{RECHECK_VARIABLE}={} {again}", quoted_path(state)),
        };
        test.run(&options).map_err(|reason| {
            // Backtraces would slow a search down, so a test that can't begin is repeated.
            let Some(value) = requested_backtrace() else {
                return reason;
            };
            test.environment.insert(BACKTRACE_VARIABLE.to_owned(), value);
            test.run(&options).err().unwrap_or(reason)
        })
    }

    /// Runs the test, whose report must be as `is_expected` says. A failure's message begins with
    /// `expectation`.
    #[track_caller]
    fn assert(self, is_expected: &dyn Fn(&crash::Report) -> bool, expectation: &str) {
        let position = node::next_position();
        match node::identity() {
            Some((name, own)) if own == position => self.run_node(name),
            Some(_) => return,
            None => {}
        }
        let case = Case::begin(format!("crash test {}", position + 1));
        let (mut test, out) = match self.definition(position) {
            Ok(definition) => definition,
            Err(reason) => case.refuse(&reason),
        };
        if let Some(state) = requested_state(&out) {
            return recheck(test, &state, case);
        }
        let report = match self.run(&mut test, &out) {
            Ok(report) => report,
            Err(reason) => case.refuse(&reason),
        };
        let text = failure::text(&report.heading(), &report.notes(), &report.listing());
        if !is_expected(&report) {
            let backtrace = first_backtrace(test, &report).unwrap_or_default();
            case.fail(&format!("{expectation}{text}{backtrace}"));
        }
        case.end(None);
        // libtest hides the output of a test that passes.
        if report.caveats.is_empty() && report.uncovered.is_empty() {
            println!("{text}");
        } else {
            warn(&text);
        }
    }
}

/// The value of `RUST_BACKTRACE`, if that asks for backtraces.
fn requested_backtrace() -> Option<String> {
    env::var(BACKTRACE_VARIABLE).ok().filter(|value| value != "0")
}

/// The paragraph with all that the check prints in the first failure, if backtraces are requested.
fn first_backtrace(test: Test, report: &crash::Report) -> Option<String> {
    let state = requested_backtrace().and(report.failures.first()?.folder.as_ref())?;
    Some(format!("\n\nFailure 1, with backtraces:\n{}", test.recheck(state).ok()?.lines.join("\n")))
}

/// The saved state that `SEEDBED_RECHECK` names, if it is of the test whose failures go to `out`.
fn requested_state(out: &Path) -> Option<PathBuf> {
    let state = PathBuf::from(env::var_os(RECHECK_VARIABLE).filter(|path| !path.is_empty())?);
    if state.parent().and_then(Path::file_name) == out.file_name() {
        return Some(state);
    }
    let state = state.display();
    let out = out.display();
    warn(&format!("{RECHECK_VARIABLE}: {state} is not in {out}, so that crash test runs whole"));
    None
}

/// Runs the check of `test` in a saved `state`, and ends the `case` with its result.
#[track_caller]
fn recheck(test: Test, state: &Path, case: Case) {
    match test.recheck(state) {
        Ok(recheck) if recheck.ending.is_success() => {
            case.end(None);
            recheck.lines.iter().for_each(|line| warn(line));
        }
        Ok(recheck) => case.fail(&recheck.lines.join("\n")),
        Err(reason) => case.refuse(&reason),
    }
}
