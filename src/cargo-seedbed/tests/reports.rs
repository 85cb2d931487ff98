//! What a report says, the commands in it, and the files that it is written to.

use std::process::Command;

use seedbed_programs::harness::text::shell_line;
use serde_json::{Value, json};

use crate::project::Project;

pub fn a_shell_reads_any_words_back_from_a_printed_command() {
    let texts = [
        "",
        "plain",
        "it's \"$HOME\" `x` *!^",
        "a\nb",
        "-n\t%s \\n '!x'\r",
        "\x1b[0m7\u{85}größe\\",
        "ends\n\n",
        "\n",
    ];
    for shell in ["sh", "bash"] {
        for words in texts.windows(2) {
            let command = [&["printf", "<%s>"], words].concat();
            let line = shell_line(&Vec::from_iter(command.into_iter().map(str::to_owned)));
            assert!(!line.contains(char::is_control), "{line}");
            let printed = Command::new(shell).args(["-c", &line]).output().unwrap().stdout;
            assert_eq!(String::from_utf8(printed).unwrap(), format!("<{}>", words.join("><")));
        }
    }
}

pub fn a_replay_repeats_a_script_of_two_lines_and_tells_another_failure() {
    let project = Project::new();
    let line =
        "cargo seedbed stress --no-native --seeds 0 -- sh -c 'status=7\nexit ${OTHER:-$status}'";
    let found = project.run(line).expect(1, &[]);
    project.run(found.after("replay:")).expect(1, &["REPRODUCED", "exits with status 7"]);
    let parts = ["OTHER FAILURE", "has recorded another failure: it exits with status 7"];
    let other = project.run(&format!("OTHER=3 {}", found.after("replay:"))).expect(1, &parts);
    assert!(!other.stdout.contains("REPRODUCED"), "{}", other.stdout);
}

pub fn other_output_with_the_same_status_gets_a_note() {
    let project = Project::new();
    project.write("script", r#"echo "$PWD $$"; echo a row is lost >&2; echo failed >&2; exit 1"#);
    let found = project.run("cargo seedbed stress --no-native --seeds 0 -- sh script");
    let found = found.expect(1, &[]);
    let same = project.run(found.after("replay:")).expect(1, &["REPRODUCED"]);
    assert!(!same.stdout.contains("other output"), "{}", same.stdout);
    for (script, difference) in [
        ("echo no database >&2; echo failed >&2", r#""a row is lost" where this run has "no data"#),
        ("echo a row is lost >&2; echo failed >&2", "where this run has no line"),
    ] {
        project.write("script", &format!("{script}; exit 1"));
        let parts = ["REPRODUCED", "may be of another failure", difference];
        project.run(found.after("replay:")).expect(1, &parts);
    }
}

pub fn another_panic_is_not_reproduced() {
    let project = Project::new();
    project.write("lib.rs", r#"#[test] fn test() { panic!("1 is lost") }"#);
    let found = project.run("cargo seedbed test --no-native").expect(1, &[]);
    project.write("lib.rs", r#"#[test] fn test() { (); panic!("20 is lost") }"#);
    project.run(found.after("replay:")).expect(1, &["REPRODUCED"]);
    project.write("lib.rs", r#"#[test] fn test() { (); panic!("no database") }"#);
    project.run(found.after("replay:")).expect(1, &["OTHER FAILURE", "1 is lost", "no database"]);
}

/// In version 1, `TMPDIR` is `/tmp`, and an open file does not see its first write.
pub fn a_trace_of_version_1_replays_under_its_own_rules() {
    let project = Project::new();
    project.write("file", "old\n");
    let script = r#"test "$TMPDIR" = /tmp || exit 0
                    exec <file; echo new >file; read -r line; test "$line" = new"#;
    project.write("script", script);
    project.write("old.json", include_str!("fixture/trace-version-1.json"));
    project.run("cargo seedbed stress --no-native --seeds 0..2 -- sh script").expect(0, &[]);
    let line = "cargo seedbed stress --replay old.json --keep -- sh script";
    let replay = project.run(line).expect(1, &["REPRODUCED"]);
    assert!(!replay.stdout.contains("differs"), "{}", replay.stdout);
    let kept: Value = serde_json::from_str(&project.read(replay.after("kept:"))).unwrap();
    assert_eq!(kept["share"], json!({ "failures": 32, "schedules": 32 }));
    project
        .run("cargo seedbed stress --no-native --seeds 0 -- sh script")
        .expect(1, &["REPRODUCED"]);
}

pub fn a_report_that_is_lost_is_an_error() {
    let project = Project::new();
    for options in ["--json >/dev/full", ">/dev/full", "--junit /dev/full"] {
        let line = format!("cargo seedbed stress --seeds 0 {options} -- true");
        project.run(&line).expect(2, &["can't be written"]);
    }
}

pub fn junit_tells_a_failure_from_a_test_without_a_verdict() {
    let project = Project::new();
    project.write("a.xml", "the results of an earlier run");
    project.run("cargo seedbed test --junit a.xml --seeds 0..").expect(2, &[]);
    assert_eq!(project.read("a.xml"), "");
    project.write("log", "earlier");
    project.run("cargo seedbed test --junit /dev/stdout --seeds 0.. >>log").expect(2, &[]);
    assert_eq!(project.read("log"), "earlier");
    let tests = "--include-ignored plain_sum plain_broken exits_always";
    project.run(&format!("cargo seedbed test --junit a.xml -- {tests}")).expect(1, &[]);
    let text = project.read("a.xml");
    let document = roxmltree::Document::parse(&text).unwrap();
    let counts = ["tests", "failures", "errors"].map(|it| document.root_element().attribute(it));
    assert_eq!(counts, [Some("3"), Some("1"), Some("1")]);
    let cases = document.descendants().filter(|node| node.has_tag_name("testcase")).map(|case| {
        let result = case.first_element_child().map_or("", |it| it.tag_name().name());
        [case.attribute("classname").unwrap(), case.attribute("name").unwrap(), result]
    });
    let expected = [
        ["fixture", "exits_always", "error"],
        ["fixture", "plain_broken", "failure"],
        ["fixture", "plain_sum", ""],
    ];
    assert_eq!(Vec::from_iter(cases), expected);
}

pub fn a_blocked_run_has_its_stacks_and_is_not_said_to_sleep() {
    let project = Project::new();
    let parts = ["all threads wait", "in fixture::blocked_by_a_full_buffer"];
    let blocked = project.run("cargo seedbed test full_buffer --no-native").expect(1, &parts);
    let parts = ["NOT SIMULATED", "in fixture::blocked_for_a_month"];
    let waiting = project.run("cargo seedbed test for_a_month").expect(3, &parts);
    let line = "cargo seedbed stress --no-native -- sleep infinity";
    let paused = project.run(line).expect(1, &["waits for a signal"]);
    for ended in [blocked, waiting, paused] {
        assert!(!ended.stdout.contains("sleeps"), "{}", ended.stdout);
    }
}

pub fn a_likely_cause_needs_a_run_that_passes_without_it() {
    let project = Project::new();
    let stress =
        |script| project.run(&format!("cargo seedbed stress --seeds 0 -- sh -c '{script}'"));
    stress("test $(date +%Y) -gt 2024").expect(3, &["likely cause: the simulated date"]);
    let ended = stress("test $$ -lt 5000000").expect(3, &["the cause is not known"]);
    assert!(!ended.stdout.contains("likely"), "{}", ended.stdout);
}
