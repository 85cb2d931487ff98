//! The overviews of plain `seedbed` and of `list`, suggested names, and the width of the output.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader};
use std::process::{Output, Stdio};

use serde_json::Value;

use crate::common::{command, read, temporary, updates};

/// Runs a command in a pipe, with `COLUMNS` set to this width or else unset.
fn run(args: &[&str], columns: Option<usize>) -> Output {
    let mut command = command(args);
    command.env_remove("COLUMNS").envs(columns.map(|columns| ("COLUMNS", columns.to_string())));
    command.output().expect("seedbed runs")
}

/// The standard output of a command that succeeds.
fn printed(args: &[&str], columns: Option<usize>) -> String {
    let output = run(args, columns);
    assert!(output.status.success(), "{args:?}: {output:?}");
    String::from_utf8(output.stdout).expect("it is text")
}

/// The message of a command that is refused.
fn refusal(args: &[&str]) -> String {
    let output = run(args, None);
    assert_eq!((output.status.code(), &output.stdout[..]), (Some(2), &[][..]), "{args:?}");
    String::from_utf8(output.stderr).expect("it is text")
}

/// The lines of a text, each with single spaces between its words.
fn lines(text: &str) -> Vec<String> {
    text.lines().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ")).collect()
}

/// Asserts that every line fits, except commands to copy.
fn assert_fits(text: &str, columns: usize) {
    let program = crate::program::path().display().to_string();
    for line in text.lines().filter(|line| !line.contains(&program)) {
        // The usage line of the help is never wrapped, and has the name of the program's file.
        let line = line.replacen("Usage: seedbed.exe", "Usage: seedbed", 1);
        assert!(line.chars().count() <= columns, "wider than {columns} columns: {line}");
    }
}

const TWO_PROBLEMS: [&str; 4] = ["--only", "lock-row", "--only", "ring-election"];

#[test]
fn each_protocol_has_a_line_under_its_problem() {
    let output = run(&TWO_PROBLEMS, None);
    assert!(output.status.success(), "{output:?}");
    assert!(!output.stderr.contains(&b'\r'), "a pipe gets no progress bar");
    let text = String::from_utf8(output.stdout).expect("it is text");
    let expected = [
        "locks caught proved",
        "lock-row 5/5 only the newest grant is used; calls return the expected results (+2)",
        "",
        "elections caught proved",
        "ring-election 5/5 one leader; every call returns; calls return the highest id",
        "",
        "19 of 19 scenarios are as expected.",
        "Proved: 9 of 9 correct variants, in every interleaving of a small configuration.",
        "Caught: 10 of 10 broken variants, by the model checker or by one of 100 seeds.",
    ];
    assert_eq!(lines(&text)[..expected.len()], expected, "{text}");
    assert!(!text.contains("violates"), "{text}");
}

/// The command would go on for a minute, so each line must come when it is known.
#[test]
#[ignore = "slow"]
fn all_verdicts_begin_with_the_five_models_and_the_locks() {
    let mut seedbed = command(&[]).stdout(Stdio::piped()).spawn().expect("seedbed runs");
    let lines = BufReader::new(seedbed.stdout.take().expect("it is piped")).lines();
    let rows = lines.map_while(Result::ok).filter(|line| !line.is_empty()).take(2);
    let names =
        Vec::from_iter(rows.filter_map(|row| Some(row.trim().split(' ').next()?.to_owned())));
    let is_running = seedbed.try_wait().expect("it was started").is_none();
    seedbed.kill().expect("it can be ended");
    seedbed.wait().expect("it ends");
    assert_eq!(names, ["consistency", "dsm"]);
    assert_eq!(models::families()[0].0, "locks", "they follow the featured protocols");
    assert!(is_running);
}

#[test]
#[ignore = "slow"]
fn verbose_has_a_row_for_each_scenario() {
    let text = printed(&[&TWO_PROBLEMS[..], &["--verbose"]].concat(), None);
    let rows: Vec<&str> = text.lines().take_while(|line| !line.is_empty()).collect();
    assert_eq!(rows.len(), 19, "{text}");
    assert_eq!(rows.iter().filter(|row| row.contains(" violates \"")).count(), 10, "{text}");
}

#[test]
fn a_broken_variant_alone_proves_nothing() {
    let text = printed(&["--only", "lease-lock/unfenced"], None);
    assert!(lines(&text).contains(&"lease-lock 1/1 (no correct variant)".to_owned()), "{text}");
    assert!(text.contains("1 of 1 scenario is as expected") && !text.contains("Proved"), "{text}");
}

#[test]
fn list_is_an_overview_unless_asked_for_scenarios() {
    let overview = printed(&["list"], None);
    let mut expected = Vec::new();
    for (problem, scenarios) in models::families() {
        expected.push(problem.to_owned());
        let mut protocols: Vec<_> = scenarios.iter().map(|it| it.protocol().to_owned()).collect();
        protocols.dedup();
        expected.extend(protocols);
    }
    let labelled = overview.lines().filter(|line| !line.starts_with("   "));
    let names = labelled.filter_map(|line| line.split_whitespace().next());
    assert_eq!(names.take(expected.len()).collect::<Vec<_>>(), expected);
    let entry = [
        "lock-row A lock that is a row in a database, with the time at which the lock",
        "expires.",
        "5 correct, 5 broken: only the newest grant is used (+3)",
    ];
    assert!(lines(&overview).windows(3).any(|lines| lines == entry), "{overview}");
    let scenarios = |args: &[&str]| printed(args, None).matches("\n  expected: ").count();
    assert_eq!(scenarios(&["list", "--verbose"]), models::scenarios().len());
    assert_eq!(scenarios(&["--verbose", "list"]), models::scenarios().len());
    assert_eq!(scenarios(&["list", "lock-row"]), 10);
    assert_eq!(scenarios(&["list", "locks"]), models::locks::scenarios().len());
}

/// `quorum-lock` has a node for each client beside its three servers.
#[test]
fn list_shows_the_nodes_that_a_scenario_computes() {
    let listed = lines(&printed(&["list", "quorum-lock/restart"], None));
    for world in ["checked: nodes=5 clients=2 ", "simulated: nodes=6 clients=3 "] {
        assert!(listed.iter().any(|line| line.starts_with(world)), "{listed:?}");
    }
}

/// Each scenario has the first sentence of its protocol's file, which `models/README.md` shows too.
#[test]
fn list_says_what_each_protocol_is() {
    if updates() {
        // The program was built before `UPDATE=1` could add the sentence of a new protocol.
        return;
    }
    let json: Value = serde_json::from_str(&printed(&["list", "--json"], None)).expect("JSON");
    let texts = [&["list"][..], &["list", "--verbose"]].map(|args| printed(args, Some(80)));
    let [overview, verbose] = texts.map(|text| lines(&text).join(" "));
    let readme = read("models/README.md");
    let mut protocols = BTreeMap::<_, Vec<&str>>::new();
    for row in json["scenarios"].as_array().expect("a list") {
        let [name, protocol, summary] = ["scenario", "protocol", "summary"]
            .map(|key| row[key].as_str().unwrap_or_else(|| panic!("no {key} in {row}")));
        protocols.entry((protocol, summary)).or_default().push(name);
    }
    for ((protocol, summary), names) in protocols {
        let cell = format!(".rs) | {summary} |");
        let line = readme.lines().find(|line| line.contains(&cell));
        let file = line.and_then(|line| line.split(['(', ')']).nth(1)).expect("the table has it");
        let verdicts = read(format!("models/{}", file.replace(".rs", ".txt")));
        for name in names {
            assert!(verdicts.contains(&format!("check {name}\n")), "{name} is not in {file}");
        }
        assert!(overview.contains(summary), "{protocol}");
        assert_eq!(verbose.matches(&format!("{protocol}: {summary}")).count(), 1, "{protocol}");
    }
    let one = printed(&["list", "kafka/hanging-transaction"], None);
    assert!(one.starts_with("kafka: Kafka's transactions on one partition"), "{one}");
}

#[test]
fn a_part_of_a_name_suggests_names() {
    let protocols = refusal(&["list", "lock"]);
    assert!(protocols.contains("`lease-lock`, `lock-server`"), "{protocols}");
    for name in ["unfenced", "unfencd"] {
        let variants = refusal(&["check", name]);
        assert!(variants.contains("`lease-lock/unfenced`"), "{variants}");
    }
    let siblings = refusal(&["check", "lease-lock/there-is-no-such-variant"]);
    assert!(siblings.contains("`lease-lock/fenced`"), "{siblings}");
    let problem = refusal(&["list", "consenus"]);
    assert!(problem.contains("did you mean `consensus`?"), "{problem}");
}

#[test]
#[ignore = "slow"]
fn overviews_and_help_fit_the_columns() {
    // These variants have the widest cells of `lock-row`, and need no long proof.
    let widest = ["lock-row/client-time", "lock-row/reversed-test", "lock-row/lossy"];
    let names = widest.into_iter().chain(["lock-row/alone", "ring-election"]);
    let overview = Vec::from_iter(names.flat_map(|name| ["--only", name]));
    let verbose = [&overview[..], &["--verbose"]].concat();
    let commands = [
        &overview[..],
        &verbose,
        &["list"],
        &["list", "raft"],
        &["run", "raft-node", "--seeds", "0..20"],
        &["--help"],
        &["check", "--help"],
        &["judge", "--help"],
    ];
    for columns in [60, 80, 120] {
        for args in commands {
            assert_fits(&printed(args, Some(columns)), columns);
        }
    }
    for columns in [30, 40, 50] {
        assert_fits(&printed(&["list"], Some(columns)), columns);
    }
    assert_fits(&printed(&["list"], None), 100);
}

#[test]
fn reports_and_json_in_a_pipe_are_not_wrapped() {
    let commands = [
        &["simulate", "lease-lock/unfenced", "--no-time"][..],
        &["replay", "lease-lock/unfenced", "--seed", "5"],
        &["list", "lock-row", "--json"],
    ];
    for args in commands {
        assert_eq!(printed(args, Some(40)), printed(args, None), "{args:?}");
    }
    let check = printed(&["check", "lease-lock/unfenced"], Some(40));
    assert!(check.lines().next().is_some_and(|line| line.ends_with(')')), "{check}");
}

#[test]
#[ignore = "slow"]
fn threads_and_jobs_are_the_same_option() {
    let folder = temporary();
    let out = folder.path().display().to_string();
    let shard = format!("{out}/shard-0-of-1.json");
    let commands = [
        &["--only", "lock-row/client-time"][..],
        &["check", "lock-row/client-time"],
        &["simulate", "lock-row/client-time", "--shard", "0/1", "--out", &out],
        &["merge", &shard],
        &["run", "raft-node", "--seeds", "0..20"],
        &["cover", "raft-node", "--seeds", "10"],
        &["reduce", "raft-node"],
    ];
    for flag in ["--threads", "--jobs"] {
        for args in commands {
            printed(&[args, &[flag, "2"]].concat(), None);
        }
        for name in ["bugs", "models", "shrink"] {
            assert!(refusal(&[name, flag, "0"]).contains("from 1 to 1024"), "{name} {flag}");
        }
    }
    assert!(refusal(&["--jobs", "2", "check", "lock-row"]).contains("after its name"));
}

#[test]
fn a_count_of_one_is_singular() {
    let text = printed(&["simulate", "lease-lock/unfenced", "--seeds", "5"], None);
    assert!(text.contains(" of 1 run failed") && !text.contains(" 1 runs"), "{text}");
}
