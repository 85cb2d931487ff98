//! Tests of `.ci/nightly`. A copy of the script runs in a temporary folder, with shell functions
//! in place of cargo, apt-get and seedbed.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;
use tempfile::TempDir;

const SEEDBED: &str = "target/debug/seedbed";

/// What the replacements of the programs do, after they have recorded their arguments.
const PROGRAMS: [(&str, &str); 16] = [
    ("cargo", "echo 'test result: ok. 10 passed; 0 failed'"),
    ("apt-get", ""),
    ("micromamba", ""),
    ("node", "echo true"),
    ("sudo", ""),
    (".ci/arm64/run", ""),
    (".ci/arm64/examples", ""),
    (".ci/containers", ""),
    (".ci/platforms", ""),
    (".ci/wine/run", ""),
    ("sim-tests/existing-tests/measure.py", ""),
    ("sim-tests/existing-tests/yardstick.py", ""),
    ("sim-tests/replication/yardstick.py", ""),
    ("target/debug/examples/confine", ""),
    ("sim-tests/races/measure", ""),
    (SEEDBED, "cp -r computed/. \"$3\""),
];

/// A repository that has only the script, and reports that are current.
struct Checkout(TempDir);

/// The result of the script.
struct Night {
    status: Option<i32>,
    /// The last lines of the output without their times, such as `passed loom`.
    table: Vec<String>,
    output: String,
    /// The command lines of the replaced programs.
    commands: Vec<String>,
}

impl Checkout {
    fn new() -> Checkout {
        let checkout = Checkout(tempfile::tempdir().unwrap());
        for file in [".ci/common", ".ci/nightly"] {
            checkout.write(file, &fs::read_to_string(crate::root().join(file)).unwrap());
        }
        for (program, script) in PROGRAMS {
            checkout.replace(program, script);
        }
        for report in ["guarantees.md", "reduction.md"] {
            checkout.write(&format!("reports/{report}"), "| 1332 | ● |\n");
            checkout.write(&format!("computed/{report}"), "| 1332 | ◎ |\n");
        }
        checkout
    }

    fn write(&self, file: &str, text: &str) {
        let path = self.0.path().join(file);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, text).unwrap();
    }

    fn replace(&self, program: &str, script: &str) {
        let earlier = fs::read_to_string(self.0.path().join("functions")).unwrap_or_default();
        let function = format!("{program}() (\necho {program} \"$@\" >>commands\n{script}\n)\n");
        self.write("functions", &(earlier + &function));
    }

    fn run(&self, arguments: &[&str]) -> Night {
        let root = self.0.path();
        self.write("commands", "");
        let mut bash = Command::new("bash");
        bash.arg(root.join(".ci/nightly")).args(arguments).env("BASH_ENV", root.join("functions"));
        let ended = bash.output().expect("bash runs");
        let [output, errors] =
            [ended.stdout, ended.stderr].map(|it| String::from_utf8(it).unwrap());
        let rows = output.rsplit_once("\n\n").map_or("", |(_, rows)| rows).lines();
        let without_time = |row: &str| {
            let (seconds, rest) = row.trim().split_once(" s  ").expect("a row has a time");
            assert!(seconds.parse::<u32>().is_ok(), "{row}");
            rest.replace("  ", " ")
        };
        let commands = fs::read_to_string(root.join("commands")).unwrap();
        Night {
            status: ended.status.code(),
            table: rows.map(without_time).collect(),
            commands: commands.lines().map(str::to_owned).collect(),
            output: output + &errors,
        }
    }
}

/// The targets of the workspace that `cargo test` runs.
fn tested_targets() -> Vec<Value> {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["metadata", "--no-deps", "--format-version", "1"]).current_dir(crate::root());
    let metadata: Value = serde_json::from_slice(&cargo.output().unwrap().stdout).unwrap();
    let packages = metadata["packages"].as_array().unwrap().iter();
    let targets = packages.flat_map(|package| package["targets"].as_array().unwrap());
    targets.filter(|target| target["test"] == true).cloned().collect()
}

fn folder_of(target: &Value) -> PathBuf {
    Path::new(target["src_path"].as_str().unwrap()).parent().unwrap().to_owned()
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn each_slow_test_is_in_one_part() {
    let night = Checkout::new().run(&[]);
    let selections = night.commands.iter().filter_map(|command| {
        let Some((programs, skipped)) = command.split_once(" -- --ignored nightly --skip ") else {
            return command.strip_suffix(" -- --ignored nightly");
        };
        for filter in skipped.split(" --skip ") {
            let rest = format!("{programs} -- --ignored {filter}");
            assert!(night.commands.contains(&rest), "no part runs `{rest}`");
        }
        Some(programs)
    });
    let words = selections.flat_map(|command| command.split(' '));
    let mut selected = Vec::from_iter(words.filter_map(|word| word.strip_prefix("--test=")));
    selected.sort_unstable();
    let (programs, others): (Vec<_>, Vec<_>) =
        tested_targets().into_iter().partition(|target| target["kind"][0] == "test");
    let names = BTreeSet::from_iter(programs.iter().map(|it| it["name"].as_str().unwrap()));
    assert_eq!(selected, Vec::from_iter(names), "one part must name each test program");

    // No part selects the tests of a library or an example.
    assert!(!others.is_empty());
    for folder in others.iter().map(folder_of) {
        let inner = programs.iter().map(folder_of).filter(|it| it.starts_with(&folder));
        let inner = Vec::from_iter(inner);
        for (path, text) in super::sources(folder.to_str().unwrap()) {
            let is_selected = inner.iter().any(|program| path.starts_with(program));
            assert!(
                is_selected || !text.contains("fn nightly_"),
                "{} is in no part",
                path.display()
            );
        }
    }
}

/// `.ci/run` leaves to `.ci/nightly` only the tests that its parts select.
#[test]
fn ci_runs_all_other_ignored_tests_that_need_no_outside_data() {
    let script = fs::read_to_string(crate::root().join(".ci/run")).unwrap();
    let options = "=(--tests --no-fail-fast -- --ignored --skip nightly --skip external_)\n";
    assert!(script.contains(&format!("slow_tests{options}")));
    assert!(script.contains(r#"cargo test "${tested[@]}" "${slow_tests[@]}" ||"#));
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn the_workflow_runs_the_listed_parts_and_these_are_all() {
    let checkout = Checkout::new();
    let (listed, night) = (checkout.run(&["--list"]), checkout.run(&[]));
    assert!(listed.commands.is_empty(), "{:?}", listed.commands);
    assert_eq!(night.status, Some(0), "{}", night.output);
    let passed = listed.output.lines().map(|part| format!("passed {part}"));
    assert_eq!(night.table, Vec::from_iter(passed));

    let read = |file| fs::read_to_string(crate::root().join(file)).unwrap();
    let script = read(".ci/nightly");
    let defined = script.lines().filter_map(|it| it.strip_prefix("part_")?.split('(').next());
    assert_eq!(Vec::from_iter(defined), Vec::from_iter(listed.output.lines()));
    let workflow = read(".github/workflows/reports.yml");
    assert!(workflow.contains("$(.ci/nightly --list "));
    assert!(workflow.contains("run: .ci/nightly ${{ matrix.part }}\n"));
    let manual = read("docs/internals/tests.md");
    for part in listed.output.lines() {
        assert!(manual.contains(&format!("\n| `{part}` |")), "the manual lacks {part}");
    }
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn a_failure_ends_only_its_own_part() {
    let checkout = Checkout::new();
    let fails = "echo 'test result: FAILED. 3 passed'; case $* in *judge*|*no-run*) exit 101; esac";
    checkout.replace("cargo", fails);
    let night = checkout.run(&["judges", "coverage", "loom"]);
    assert_eq!(night.table, ["FAILED judges", "FAILED coverage", "passed loom"]);
    assert_eq!(night.status, Some(1));
    let ran_old_build = night.commands.iter().any(|command| command.starts_with(SEEDBED));
    assert!(!ran_old_build, "{:?}", night.commands);
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn a_part_without_tests_fails() {
    let checkout = Checkout::new();
    checkout.replace("cargo", "echo 'test result: ok. 0 passed; 0 failed; 10 filtered out'");
    let night = checkout.run(&["loom"]);
    assert_eq!(night.table, ["FAILED loom"]);
    assert!(night.output.contains("ran no test"), "{}", night.output);
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn a_stale_or_missing_report_fails_and_so_does_an_unexpected_verdict() {
    let checkout = Checkout::new();
    checkout.write("computed/reduction.md", "| 1520 | ● |\n");
    let night = checkout.run(&["reduction", "guarantees"]);
    assert_eq!(night.table, ["FAILED reduction", "passed guarantees"]);
    for said in ["> | 1520 |", "cp target/reports/reduction.md reports/reduction.md"] {
        assert!(night.output.contains(said), "{}", night.output);
    }
    for seedbed in ["", "cp -r computed/. \"$3\"; exit 1"] {
        checkout.replace(SEEDBED, seedbed);
        assert_eq!(checkout.run(&["guarantees"]).table, ["FAILED guarantees"], "{seedbed}");
    }
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn an_unknown_part_is_refused_before_any_part_runs() {
    let night = Checkout::new().run(&["loom", "lom"]);
    assert_eq!((night.status, night.commands.len()), (Some(2), 0));
    assert!(night.output.contains("no part 'lom'. The parts are: quick "), "{}", night.output);
}
