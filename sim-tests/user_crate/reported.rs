//! What the tests of a user's crate tell other programs: a JUnit file, GitHub, and who reads along.

use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use roxmltree::{Document, Node};

use super::{DOCS_MANIFEST, built_program, cargo_command, new_crate, programs};

const LISTS: &str = include_str!("lists.rs");

/// The crate, and its test program.
fn built() -> (PathBuf, PathBuf) {
    programs();
    let files = [("src/lib.rs", ""), ("tests/lists.rs", LISTS)];
    let folder = new_crate("reported", DOCS_MANIFEST, &files);
    let program = built_program(&folder, &["test", "--no-run", "--test", "lists"]);
    (folder, program)
}

/// Each test case of a JUnit file, with what it says of it: `passed`, `failure` or `error`. All
/// counts in the file must be right.
fn cases(file: &Path) -> Vec<(String, String)> {
    let text = std::fs::read_to_string(file).expect("the file is there");
    let document = Document::parse(&text).unwrap_or_else(|error| panic!("{error}: {text}"));
    let suites = document.root_element();
    let elements = |node: Node<'_, '_>, name: &str| {
        node.descendants().filter(|node| node.has_tag_name(name)).count().to_string()
    };
    for counting in suites.descendants().filter(|node| node.has_attribute("tests")) {
        for (count, name) in [("tests", "testcase"), ("failures", "failure"), ("errors", "error")] {
            assert_eq!(counting.attribute(count), Some(&*elements(counting, name)), "{text}");
        }
    }
    let cases = suites.descendants().filter(|node| node.has_tag_name("testcase"));
    let mut cases: Vec<_> = cases
        .map(|case| {
            let result = case.first_element_child().map_or("passed", |it| it.tag_name().name());
            (case.attribute("name").expect("it has a name").to_owned(), result.to_owned())
        })
        .collect();
    cases.sort();
    cases
}

fn text(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned()
}

#[test]
#[ignore = "slow"]
fn tests_of_one_run_share_a_file_and_github_sees_each_failure() {
    let (folder, program) = built();
    let file = folder.join("target/junit.xml");
    std::fs::create_dir_all(folder.join("target")).expect("a folder");
    std::fs::write(&file, "<testsuite name=\"old\" tests=\"7\"/>").expect("a file");
    let run = |args: &[&str]| {
        let args = [&["test", "--test", "lists", "--"][..], args].concat();
        let mut command = cargo_command(&folder, &args);
        command.env("SEEDBED_JUNIT", "target/junit.xml").env("GITHUB_ACTIONS", "true");
        command.output().expect("cargo runs")
    };
    let all = run(&["--nocapture", "--test-threads=1"]);
    assert!(!all.status.success());
    let failed = ["another/wrong check", "one/wrong check", "single check"];
    let found = cases(&file);
    let failures: Vec<_> =
        found.iter().filter(|(_, result)| result != "passed").map(|(name, _)| &**name).collect();
    assert_eq!((found.len(), &failures[..]), (12, &failed[..]), "{found:?}");

    // GitHub finds a command at the start of a line alone.
    let told = text(&all);
    let commands =
        told.lines().filter(|line| line.starts_with("::error file=tests/lists.rs,line="));
    assert_eq!((commands.count(), told.matches("::error").count()), (3, 3), "{told}");
    for line in [
        "one/right holds: 16 states; seeds 0..200; 0 regression traces replayed",
        "single holds: 16 states; 0 regression traces replayed",
        "single holds: seeds 0..10; 0 regression traces replayed",
    ] {
        assert!(told.lines().any(|told| told == line), "no line `{line}`:\n{told}");
    }
    // Without the flag, libtest shows what a failing test printed.
    let told = text(&run(&["another_list_fails"]));
    assert_eq!(told.lines().filter(|line| line.starts_with("::error ")).count(), 1, "{told}");

    // Another run begins the file anew.
    assert!(run(&["a_list_passes"]).status.success());
    let passed = cases(&file);
    assert!(passed.len() == 4 && passed.iter().all(|(_, result)| result == "passed"), "{passed:?}");
    each_in_its_process(&folder, &program);
}

/// As nextest does: each test has a process of its own, and several run at the same time.
fn each_in_its_process(folder: &Path, program: &Path) {
    let file = folder.join("target/nextest.xml");
    let start = |test: &str, run: &str| {
        let mut command = Command::new(program);
        command.args(["--exact", test, "--nocapture"]).current_dir(folder);
        command.env("SEEDBED_JUNIT", &file).env("NEXTEST_RUN_ID", run).env("ENDS", "now");
        command.stdout(std::process::Stdio::null()).stderr(std::process::Stdio::null());
        command.spawn().expect("it runs")
    };
    let tests: Vec<_> =
        LISTS.split("#[test]\nfn ").skip(1).map(|it| it.split('(').next()).collect();
    for run in ["first", "second"] {
        // One fails again, and counts once.
        let again = tests.iter().chain([&Some("one_list_fails")]);
        let started: Vec<_> = again.map(|test| start(test.expect("a name"), run)).collect();
        for mut process in started {
            process.wait().expect("it ends");
        }
        let found = cases(&file);
        let with = |result: &str| found.iter().filter(|(_, found)| found == result).count();
        assert_eq!((with("passed"), with("failure"), with("error")), (8, 3, 1), "{found:?}");
        assert!(found.contains(&("ends check".to_owned(), "error".to_owned())), "{found:?}");
    }
}
