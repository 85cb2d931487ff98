//! What can't be run gets a message, and an interrupt leaves nothing behind.

use std::fs;
use std::io::{BufRead, BufReader, Read};
use std::process::Stdio;

use crate::project::Project;

pub fn bad_input_names_its_cause() {
    let project = Project::new();
    for (arguments, cause) in [
        ("test nothing", "no test matches `nothing`"),
        ("test plain_broken", "add `-- --ignored`"),
        ("test --doc", "cargo test --doc"),
        ("test --seeds 5..", "needs `--for`"),
        ("test --shard 2/2", "numbered from 0"),
        ("test plain --shard 0/4", "too many for 3 tests"),
        ("test --no-such-option", "--no-such-option"),
        ("test --replay Cargo.toml", "is no trace"),
        ("test --regressions nowhere", "no such folder"),
        ("test --junit Cargo.toml/folder/a.xml", "can't be written"),
        ("stress -- ./nothing", "./nothing is not found"),
    ] {
        project.run(&format!("cargo seedbed {arguments}")).expect(2, &[cause]);
    }
    let for_macos = r"printf '\317\372\355\376%020d' 0 >mac && chmod +x mac";
    let line = format!("{for_macos} && cargo seedbed stress -- ./mac");
    project.run(&line).expect(2, &["./mac is built for macOS"]);
    let endless_runner = "
        #![feature(custom_test_frameworks)]
        #![test_runner(wait)]
        fn wait(_: &[&()]) { loop { std::thread::park() } }
    ";
    project.write("lib.rs", endless_runner);
    let line = "RUSTC_BOOTSTRAP=1 cargo seedbed test --lib --cpu-limit 1s";
    project.run(line).expect(2, &["can't list its tests"]);
    project.write("lib.rs", "fn");
    project.run("cargo seedbed test").expect(2, &["lib.rs:1", "no test has run"]);
    fs::remove_file(project.path("Cargo.toml")).unwrap();
    project.run("cargo seedbed test").expect(2, &["could not find `Cargo.toml`"]);
}

pub fn an_interrupt_reports_the_results_so_far() {
    let project = Project::new();
    let line = "exec cargo-seedbed test --for 1h --test-threads 1 -- plain_sum world_of_sockets";
    let mut child =
        project.shell(line).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut stdout = BufReader::new(child.stdout.take().unwrap());
    let mut text = String::new();
    while !text.contains("PASS") {
        assert!(stdout.read_line(&mut text).unwrap() > 0, "{text}");
    }
    assert!(project.shell(&format!("kill -INT {}", child.id())).status().unwrap().success());
    stdout.read_to_string(&mut text).unwrap();
    project.ended(child.wait_with_output().unwrap()).expect(3, &[]);
    assert!(text.contains("1 passed, 1 interrupted"), "{text}");
}
