//! The law of agreement: `cargo seedbed test` runs the tests that `cargo test` runs, and gives the
//! deterministic ones the same verdicts. nextest is a second opinion, and `cargo test` decides.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use serde_json::Value;

use crate::corpus::{self, COMMON, Configuration, WITHOUT_NEXTEST};
use crate::project::{Ended, Project};

/// What a runner of tests has done.
#[derive(Debug, PartialEq)]
struct Results {
    /// The tests that have begun, by their own account.
    marks: BTreeSet<String>,
    /// Whether each test has passed, by the runner's account.
    verdicts: BTreeMap<String, bool>,
    is_success: bool,
}

/// The names of test binaries, each with that of one of its tests.
type Names = BTreeSet<(String, String)>;

/// Runs `command` in a `configuration`. The results lack their verdicts.
fn run(project: &Project, command: &str, (start, arguments): Configuration) -> (Ended, Results) {
    let folder = project.path("../marks");
    fs::create_dir(&folder).unwrap();
    let line = format!(r#"export MARKS="$PWD/../marks"; {start} {command} {arguments}"#);
    let ended = project.run(&line);
    let files = folder.read_dir().unwrap();
    let marks = files.map(|file| file.unwrap().file_name().into_string().unwrap()).collect();
    fs::remove_dir_all(folder).unwrap();
    let is_success = ended.status == Some(0);
    (ended, Results { marks, verdicts: BTreeMap::new(), is_success })
}

fn under_cargo(project: &Project, configuration: Configuration) -> Results {
    let (ended, mut results) = run(project, "cargo test --no-fail-fast", configuration);
    // A destructor may have left its last line unfinished.
    for line in ended.stdout.lines().map(|line| line.trim_start_matches("all done")) {
        // Only the name of a documentation test has further words.
        let verdict = match Vec::from_iter(line.replace(" - should panic", "").split(' '))[..] {
            ["test", name, "...", word @ ("ok" | "FAILED")] => (name.to_owned(), word == "ok"),
            _ => continue,
        };
        results.verdicts.extend([verdict]);
    }
    assert!(!results.marks.is_empty(), "{configuration:?}: {}", ended.stderr);
    assert_eq!(results.verdicts.len(), results.marks.len(), "{configuration:?}: {}", ended.stdout);
    results
}

fn under_nextest(project: &Project, configuration: Configuration) -> (Results, Names) {
    let path = "target/nextest/default/junit.xml";
    project.write(path, "<none/>");
    let (_, mut results) = run(project, "cargo nextest run --no-fail-fast", configuration);
    let text = project.read(path);
    let document = roxmltree::Document::parse(&text).unwrap();
    let mut names = Names::new();
    for case in document.descendants().filter(|node| node.has_tag_name("testcase")) {
        let binary = case.attribute("classname").unwrap().to_owned();
        let name = case.attribute("name").unwrap().to_owned();
        let has_failed = case.children().any(|node| node.has_tag_name("failure"));
        results.verdicts.insert(name.clone(), !has_failed);
        names.insert((binary, name));
    }
    (results, names)
}

/// The results of seedbed with these `options`. A target that is one test must have the verdict of
/// all its tests together, which then count with their `expected` verdicts.
fn under_seedbed(
    project: &Project,
    options: &str,
    configuration: Configuration,
    expected: &Results,
) -> Result<(Results, Names), String> {
    let command = format!("cargo seedbed test --json --seeds 0..10 {options}");
    let (ended, mut results) = run(project, &command, configuration);
    let report: Value = serde_json::from_str(&ended.stdout).map_err(|_| ended.stderr)?;
    let mut names = Names::new();
    for test in report["tests"].as_array().unwrap() {
        let binary = test["binary"].as_str().unwrap();
        let has_passed = match test["verdict"].as_str().unwrap() {
            "passed" => true,
            "broken" => false,
            other => return Err(format!("{binary} {} is {other}", test["name"])),
        };
        if let Some(name) = test["name"].as_str() {
            results.verdicts.insert(name.to_owned(), has_passed);
            names.insert((binary.to_owned(), name.to_owned()));
            continue;
        }
        let target = binary.rsplit("::").next().unwrap();
        let mut own = expected.verdicts.clone();
        own.retain(|name, _| name.starts_with(target));
        if own.values().all(|has_passed| *has_passed) != has_passed {
            return Err(format!("{binary} is {}, but its tests are {own:?}", test["verdict"]));
        }
        results.verdicts.extend(own);
    }
    Ok((results, names))
}

/// Each way in which a runner breaks the law in `configuration`.
fn disagreements(project: &Project, configuration: Configuration) -> Vec<String> {
    let mut found = Vec::new();
    let expected = under_cargo(project, configuration);
    let (of_nextest, names_of_nextest) = under_nextest(project, configuration);
    let is_common = of_nextest == expected;
    if is_common != COMMON.contains(&configuration) {
        found.push(format!("it is in the wrong list: nextest has {of_nextest:?}"));
    }
    for options in ["", "--no-native"] {
        match under_seedbed(project, options, configuration, &expected) {
            Ok((results, _)) if results != expected => {
                found.push(format!("seedbed {options} has {results:?}, and cargo {expected:?}"));
            }
            Ok((_, names)) if is_common && names != names_of_nextest => {
                found.push(format!("seedbed names {names:?}, and nextest {names_of_nextest:?}"));
            }
            Ok(_) => {}
            Err(reason) => found.push(format!("seedbed {options}: {reason}")),
        }
    }
    found
}

pub fn nightly_cargo_nextest_and_seedbed_run_the_same_tests_with_the_same_verdicts() {
    let project = corpus::workspace();
    project.run("cargo nextest --version").expect(0, &[]);
    let mut lines = Vec::new();
    for &configuration in COMMON.iter().chain(WITHOUT_NEXTEST) {
        let found = disagreements(&project, configuration);
        lines.extend(found.iter().map(|text| format!("{configuration:?}: {text}")));
    }
    assert!(lines.is_empty(), "{}", lines.join("\n"));
}
