//! The test suites of CPython and Go, run as a node. Linux itself is the second opinion: a test
//! that does not pass as a node is run there too, and must fail there or be an expected difference.
//!
//! The suites come from Debian's `libpython3.11-testsuite` and `golang-go`. `suites/left-out.txt`
//! has the tests that would leave the loopback device or change the host, or whose result on Linux
//! depends on how the kernel was built. `suites/differences.txt` has the expected differences.

use std::collections::BTreeSet;
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use seedbed_supervisor::Launch;
use seedbed_supervisor::local::{Tracer, with_tracer};
use tempfile::TempDir;

use crate::runners::{PYTHON, in_new_folder, run_as_node, run_on_linux};

const RUNNER: &str = include_str!("suites/python.py");

/// The entries of a list in `suites`: the first word of each line that is no comment.
fn entries(list: &'static str) -> impl Iterator<Item = &'static str> {
    list.lines().filter(|it| !it.starts_with('#')).filter_map(|it| it.split_whitespace().next())
}

/// A module of CPython's tests, or the tests of a package of Go.
enum Suite {
    Python { module: &'static str },
    Go { package: &'static str, executable: PathBuf, sources: PathBuf, _build: TempDir },
}

fn output_of(command: &mut Command) -> String {
    let output = command.stderr(Stdio::inherit()).output().expect("this test needs the suites");
    assert!(output.status.success(), "{command:?} fails");
    String::from_utf8(output.stdout).unwrap()
}

impl Suite {
    fn go(package: &'static str) -> Suite {
        let build = TempDir::new().unwrap();
        std::fs::set_permissions(build.path(), Permissions::from_mode(0o755)).unwrap();
        let executable = build.path().join("tests");
        let go = || Command::new("/usr/bin/go");
        output_of(
            go().args(["test", "-vet=off", "-tags=timetzdata", "-c", "-o"])
                .arg(&executable)
                .arg(package),
        );
        let sources = output_of(go().args(["list", "-f", "{{.Dir}}", package])).trim().into();
        Suite::Go { package, executable, sources, _build: build }
    }

    /// The first part of the names of the suite's tests.
    fn name(&self) -> &'static str {
        let (Suite::Python { module: name } | Suite::Go { package: name, .. }) = self;
        name
    }

    /// The names of the tests, without those that are left out.
    fn tests(&self) -> Vec<String> {
        let mut names = match self {
            Suite::Python { module } => {
                let list = output_of(Command::new(PYTHON).args(["-Bc", RUNNER, "list", module]));
                Vec::from_iter(list.lines().map(str::to_owned))
            }
            Suite::Go { package, executable, sources, .. } => {
                let list = output_of(
                    Command::new(executable).args(["-test.list", "^Test"]).current_dir(sources),
                );
                list.lines().map(|name| format!("{package}.{name}")).collect()
            }
        };
        let left_out = || entries(include_str!("suites/left-out.txt"));
        names.retain(|name| {
            name.starts_with(self.name()) && !left_out().any(|it| name.contains(it))
        });
        names
    }

    /// How to start the first of `tests` in `folder`, and the others too if the suite can.
    fn launch(&self, tests: &[String], folder: &Path) -> Launch {
        let mut launch = Launch::new(PYTHON, folder);
        match self {
            Suite::Python { .. } => {
                launch.arguments = ["-c", RUNNER, "run"].map(String::from).into();
                launch.arguments.extend_from_slice(tests);
            }
            Suite::Go { package, executable, sources, .. } => {
                (launch.program, launch.folder) = (executable.clone(), sources.clone());
                let pattern = format!("-test.run=^{}$", &tests[0][package.len() + 1..]);
                launch.arguments = vec!["-test.short".into(), "-test.v".into(), pattern];
            }
        }
        let variables = [("PATH", "/usr/bin:/bin"), ("LANG", "C.UTF-8"), ("TZ", "UTC")];
        launch.environment = variables.map(|(name, value)| (name.into(), value.into())).into();
        launch
    }

    /// Reads the standard output `lines` of a launch for `tests`. Returns the tests that have
    /// passed, and the number of those that need not be started again.
    fn results(&self, tests: &[String], lines: &[String]) -> (Vec<String>, usize) {
        if let Suite::Go { package, .. } = self {
            let pass = format!("--- PASS: {} ", &tests[0][package.len() + 1..]);
            let has_passed = lines.iter().any(|line| line.starts_with(&pass));
            return (Vec::from_iter(has_passed.then(|| tests[0].clone())), 1);
        }
        let passed = lines.iter().filter_map(|line| line.strip_prefix("passes "));
        let last = lines.iter().rev().find_map(|line| line.strip_prefix("begins "));
        let begun = tests.iter().position(|test| Some(test.as_str()) == last).unwrap_or(0);
        (passed.map(str::to_owned).collect(), begun + 1)
    }

    /// The `tests` that pass if `run` gives the standard output of each launch.
    fn passing(
        &self,
        mut tests: &[String],
        run: &dyn Fn(Launch, &Path) -> Vec<String>,
    ) -> BTreeSet<String> {
        let mut all = BTreeSet::new();
        while !tests.is_empty() {
            let lines = in_new_folder(|folder| run(self.launch(tests, folder), folder));
            let (passed, done) = self.results(tests, &lines);
            all.extend(passed);
            tests = &tests[done..];
        }
        all
    }
}

/// The tests of `suite` that pass as a node, and those that pass only on Linux.
fn compare(suite: &Suite) -> [BTreeSet<String>; 2] {
    let mut tests = suite.tests();
    let as_node = |tracer: &Tracer| {
        suite.passing(&tests, &|launch, folder| run_as_node(tracer, launch, folder))
    };
    let passed = with_tracer(as_node).unwrap();
    assert!(!passed.is_empty(), "no test of {} passes", suite.name());
    tests.retain(|test| !passed.contains(test));
    // If all failed on Linux for a reason of this test, no difference would show.
    let control = Vec::from_iter(passed.iter().take(3).cloned());
    assert!(!suite.passing(&control, &run_on_linux).is_empty(), "nothing passes on Linux");
    let differences = suite.passing(&tests, &run_on_linux);
    println!(
        "{}: {} tests pass, and {} more on Linux",
        suite.name(),
        passed.len(),
        differences.len()
    );
    [passed, differences]
}

/// Asserts that `suites` have exactly their expected differences, and that 98.5 % of the tests that
/// pass on Linux pass as a node.
fn check(suites: impl Iterator<Item = Suite>) {
    let [mut passed, mut differences] = [BTreeSet::new(), BTreeSet::new()];
    let mut expected = BTreeSet::new();
    for suite in suites {
        let [as_node, only_on_linux] = compare(&suite);
        passed.extend(as_node);
        differences.extend(only_on_linux);
        let is_own = |test: &&str| test.split('.').next() == Some(suite.name());
        expected.extend(
            entries(include_str!("suites/differences.txt")).filter(is_own).map(str::to_owned),
        );
    }
    println!("{} tests pass as a node, and {} more on Linux", passed.len(), differences.len());
    let [new, gone] = [&differences - &expected, &expected - &differences];
    let [passing, failing] = [&gone & &passed, &gone - &passed];
    assert!(
        new.is_empty() && gone.is_empty(),
        "new differences: {new:#?}\nlisted, but they pass as a node: {passing:#?}\n\
         listed, but they do not pass on Linux either: {failing:#?}"
    );
    assert!(passed.len() * 1000 >= (passed.len() + differences.len()) * 985);
}

/// The modules of CPython that take a few seconds each.
const QUICK: [&str; 7] = [
    "test_epoll",
    "test_fcntl",
    "test_os",
    "test_poll",
    "test_select",
    "test_selectors",
    "test_time",
];

#[test]
#[ignore = "needs cpython"]
fn the_quick_suites_of_cpython_pass_as_on_linux() {
    check(QUICK.into_iter().map(|module| Suite::Python { module }));
}

#[test]
#[ignore = "nightly"]
fn nightly_nearly_all_tests_that_pass_on_linux_pass_as_a_node() {
    let slow = ["test_asyncio", "test_signal", "test_socket", "test_subprocess", "test_threading"];
    let python = QUICK.into_iter().chain(slow).map(|module| Suite::Python { module });
    check(python.chain(["net", "os", "time"].into_iter().map(Suite::go)));
}
