//! Clones and skipped checks happen, and change no result.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use seedbed_supervisor::local::{backdate_directory, with_tracer};
use tempfile::NamedTempFile;

use super::shortcuts::SAMPLE_ONE_IN;
use super::{Checked, Checker, Checks};
use crate::crash::machine::{FOLDER, SupervisorFailure, TMP};
use crate::crash::{Command, Severity, Test};
use crate::harness::limits::Limits;
use crate::harness::processor::Processor;
use crate::harness::scratch;

/// Calls `work` with a checker whose check prints a line, and then runs `script`.
fn with_checker(script: &str, uncovered: &[PathBuf], work: &(dyn Fn(&mut Checker<'_>) + Sync)) {
    let words = vec!["sh".to_owned(), "-c".to_owned(), format!("echo runs; {script}")];
    let test = Test {
        name: String::new(),
        folder: None,
        setup: None,
        command: Command::default(),
        check: Command { words, ..Command::default() },
        environment: BTreeMap::new(),
        has_closures: false,
        harshest: Severity::Crash,
        has_one_file_system: false,
        has_disk_errors: false,
        recoveries: 0,
        points_max: 0,
        seed: 0,
        limits: Limits { memory_max: 1 << 30, cpu_max: Duration::from_secs(60) },
    };
    let uncovered = &BTreeSet::from_iter(uncovered.iter().cloned());
    let checks = Checks { test: &test, supervisor_failure: &SupervisorFailure::new(), uncovered };
    with_tracer(|tracer| work(&mut Checker::new(&checks, tracer))).unwrap();
}

/// Checks the state in which the file `data` has this `text`.
fn check(checker: &mut Checker<'_>, text: &str, promise: &str) -> Checked {
    let root = scratch::folder().unwrap();
    [FOLDER, TMP].iter().for_each(|name| fs::create_dir(root.path().join(name)).unwrap());
    fs::write(root.path().join(FOLDER).join("data"), text).unwrap();
    backdate_directory(root.path()).unwrap();
    checker.check(root.path(), &[promise.to_owned()]).unwrap()
}

fn is_skipped(checked: &Checked) -> bool {
    checked.ending.log.is_empty()
}

fn file_of_host() -> (NamedTempFile, PathBuf) {
    let file = NamedTempFile::new_in("/var/tmp").unwrap();
    let path = file.path().canonicalize().unwrap();
    (file, path)
}

#[test]
fn clones_and_skipped_checks_give_the_results_of_full_checks() {
    with_checker(
        "read promise; read line < data; date +%N; [ $line = $promise ]",
        &[],
        &|checker| {
            let mut skipped = 0;
            for promise in ["a", "b"] {
                for text in ["a\n1", "a\n2", "a\n3", "b\n1", "b\n2", "b\n3"] {
                    let full =
                        check(&mut Checker::new(checker.checks, checker.tracer), text, promise);
                    let fast = check(checker, text, promise);
                    assert_eq!(fast.ending.is_success(), text.starts_with(promise));
                    assert!(is_skipped(&fast) || fast.ending.log == full.ending.log);
                    skipped += usize::from(is_skipped(&fast));
                }
            }
            assert_eq!(skipped, 3);
            let has_zygotes = Processor::X86_64.if_foreign().is_none();
            assert_eq!(checker.zygotes.clones() >= 3, has_zygotes);
        },
    );
}

#[test]
fn a_sampled_check_that_fails_ends_all_shortcuts() {
    let (_file, path) = file_of_host();
    with_checker(&format!("test ! -s {}", path.display()), &[], &|checker| {
        assert_eq!([(); 3].map(|()| is_skipped(&check(checker, "", ""))), [false, false, true]);
        fs::write(&path, "changed").unwrap();
        let passes = [(); SAMPLE_ONE_IN + 1].map(|()| check(checker, "", "").ending.is_success());
        assert!(passes.ends_with(&[true, false, false, false]), "{passes:?}");
    });
}

#[test]
fn each_check_that_looks_at_an_uncovered_file_reports_it() {
    let (_file, path) = file_of_host();
    with_checker(&format!("test -e {}", path.display()), &[path], &|checker| {
        assert_eq!([(); 4].map(|()| check(checker, "", "").uncovered_reads.len()), [1; 4]);
    });
}

#[test]
fn a_check_that_writes_to_the_host_ends_all_shortcuts() {
    let (_file, path) = file_of_host();
    let script = format!("test ! -s {0} && if [ -s data ]; then echo > {0}; fi", path.display());
    with_checker(&script, &[], &|checker| {
        let passes = ["", "", "", "write", ""].map(|it| check(checker, it, "").ending.is_success());
        assert_eq!(passes, [true, true, true, true, false]);
    });
}
