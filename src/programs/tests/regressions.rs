//! `--keep`, and the regression traces of programs and of cluster files.

use std::fs;

use libtest_mimic::Trial;
use serde_json::{Value, json};

use crate::clusters::STORE;
use crate::common::{Folder, test_of};

pub fn all() -> Vec<Trial> {
    trials![
        a_kept_bug_of_a_program_fails_its_test_until_it_is_fixed,
        a_kept_bug_of_a_cluster_fails_its_test_until_it_is_fixed,
        a_kept_trace_is_replayed_or_the_report_says_why_not,
        a_kept_trace_follows_its_cluster_file,
        a_kept_trace_decides_shards_and_a_test_that_keeps_going,
        a_kept_trace_whose_calls_fail_is_no_pass,
        narrower_faults_skip_only_the_traces_that_they_exclude,
    ]
}

/// The test of a node that loses its set in a crash if its `bug` is `forgetful`.
fn program(options: &str, bug: &str) -> String {
    let load = "--nodes 1 --duration 1 --rate 4 --faults crash --fault-interval 0.5 --repeat 1";
    test_of("g-set", &format!("{load} {options}"), bug)
}

fn cluster(options: &str) -> String {
    format!("test c.toml --duration 1 --rate 4 --faults power-loss --repeat 1 {options}")
}

fn report(folder: &Folder, line: &str, status: i32) -> Value {
    serde_json::from_str(&folder.expect(line, status, "")).unwrap()
}

fn after<'a>(text: &'a str, label: &str) -> &'a str {
    text.lines().find_map(|line| line.strip_prefix(label)).expect(text).trim()
}

/// Where the search for a seed that misses the bug of `program` begins. No lower seed misses it.
const FIRST_MISS: u64 = 15;

/// The option for a seed from `first` on that misses the bug of `test`.
fn passing_seed(folder: &Folder, first: u64, test: &dyn Fn(&str) -> String) -> String {
    let passes = |seed: &String| {
        folder.command(&test(&format!("{seed} --no-shrink"))).output().unwrap().status.success()
    };
    (first..first + 100)
        .map(|seed| format!("--seeds {seed}"))
        .find(passes)
        .expect("a seed misses the bug")
}

/// Finds the bug of `test`, keeps it with the printed command, and returns its file.
fn keep(folder: &Folder, test: &dyn Fn(&str) -> String) -> String {
    let failure = folder.expect(&test("--seeds 0..100"), 1, "violates");
    let (_, options) = after(&failure, "keep it:").split_once(" test ").unwrap();
    let kept = folder.expect(&format!("test {options}"), 1, "of 32 other schedules");
    after(&kept, "kept:").to_owned()
}

/// Keeps the bug of `broken`, which `fixed` lacks, and returns its file. The search for a seed that
/// misses the bug begins at `first`.
fn keep_and_fix(
    folder: &Folder,
    first: u64,
    broken: &dyn Fn(&str) -> String,
    fixed: &dyn Fn(&str) -> String,
) -> String {
    let seed = passing_seed(folder, first, broken);
    let file = keep(folder, broken);
    let as_json = format!("{seed} --json");
    let back = folder.expect(&broken(&seed), 1, &format!("in the regression trace {file}, \""));
    let (_, replay) = after(&back, "replay:").split_once(" replay ").unwrap();
    folder.expect(&format!("replay {replay}"), 1, "is violated");
    let back = report(folder, &broken(&as_json), 1);
    assert_eq!([&back["verdict"], &back["regressions"][0]["verdict"]], ["violated"; 2]);
    assert_eq!(back["regressions"][0]["file"], file);

    // The trace still has the command with the bug.
    folder.expect(&fixed(&seed), 0, "replayed: 1 regression trace, without a violation");
    let gone = report(folder, &fixed(&as_json), 0);
    assert!(gone["regressions"][0]["schedules"].as_u64() > Some(4), "{gone}");
    assert!(gone.as_object().unwrap().keys().eq(back.as_object().unwrap().keys()));
    file
}

fn a_kept_bug_of_a_program_fails_its_test_until_it_is_fixed() {
    let folder = Folder::new();
    let file = keep_and_fix(&folder, FIRST_MISS, &|it| program(it, "forgetful"), &|it| {
        program(it, "none")
    });
    assert!(file.starts_with("reports/regressions/programs/g-set-"), "{file}");
    let replay = format!("replay {file} -- ./self node g-set none");
    assert!(!folder.expect(&replay, 1, "no longer occurs").contains("has not struck"));
}

fn a_kept_bug_of_a_cluster_fails_its_test_until_it_is_fixed() {
    let folder = Folder::new();
    folder.write("c.toml", &STORE.replace("{object}", "set"));
    let file = keep_and_fix(&folder, 0, &|it| cluster(&format!("--set syncs=no {it}")), &cluster);
    assert!(file.starts_with("reports/regressions/clusters/c-"), "{file}");
    folder.expect(&format!("replay {file} -- c.toml"), 1, "no longer occurs");
}

fn a_kept_trace_is_replayed_or_the_report_says_why_not() {
    let folder = Folder::new();
    let test =
        |options: &str, bug| program(&format!("--regressions k --seeds 0..4 {options}"), bug);
    let fixed = test("", "none");
    folder.expect(&fixed, 2, "there is no folder k");
    folder.expect(&test("--keep", "none"), 0, "nothing is kept: no seed violates");
    let kept = report(&folder, &test("--keep --json", "forgetful"), 1);
    let file = kept["kept"]["file"].as_str().unwrap();
    let text = folder.read(file);
    folder.write(file, &format!("\u{feff}{}", text.replace('\n', "\r\n")));
    folder.expect(&test("", "forgetful"), 1, "in the regression trace k/g-set-");
    for (line, status, note) in [
        (fixed.replace("crash", "pause"), 0, "is not replayed: it needs the fault crash"),
        (fixed.replace("g-set", "echo"), 0, "left to other tests: 1 regression trace"),
        (test("--fault-targets one", "none"), 0, "replayed: 1 regression trace"),
        (test("--latency 5", "none"), 0, "may miss its bug: it was kept with `--latency 0`"),
        (test(&format!("--save {file}"), "none"), 2, "would overwrite"),
        (test("--real-time", "none"), 2, "cannot be used with"),
    ] {
        folder.expect(&line, status, note);
    }
    // The node never makes the call at which this crash is aimed.
    let mut trace: Value = serde_json::from_str(&text).unwrap();
    let point = json!({ "stage": "running", "call": { "kind": "remove", "path": "gone" } });
    let aimed = json!({ "node": 0, "effect": "crash", "point": point, "skips": 0, "length": 1 });
    trace["plan"]["aims"] = json!({ "source": "listed", "faults": [aimed] });
    folder.write(file, &trace.to_string());
    folder.expect(&fixed, 0, "may miss its bug: it aims a fault at a system call");
    folder.expect(&format!("replay {file} -- ./self node g-set none"), 1, "a fault has not struck");
    // This is a trace of `cargo seedbed test`.
    folder.write(file, r#"{"test_trace_version": 1}"#);
    folder.expect(&fixed, 0, "left to other tests: 1 regression trace");
    for damaged in [&text[..200], "", "{}"] {
        folder.write(file, damaged);
        folder.expect(&fixed, 2, "restore it from version control");
    }
}

fn a_kept_trace_follows_its_cluster_file() {
    let folder = Folder::new();
    let file = STORE.replace("{object}", "set");
    folder.write("c.toml", &file);
    let kept = keep(&folder, &|it| cluster(&format!("--set syncs=no {it}")));
    let fixed = cluster("--seeds 0..3");
    let broken = cluster("--seeds 0..3 --set syncs=no");
    let absolute = broken.replace("c.toml", folder.path("c.toml").to_str().unwrap());
    Folder::new().expect(&absolute, 1, "in the regression trace");
    // A copy of the checkout owns its traces, although the original cluster file still exists.
    let copy = Folder::new();
    fs::create_dir_all(copy.path("reports/regressions/clusters")).unwrap();
    copy.write("c.toml", &file);
    let mut trace = folder.json(&kept);
    trace["file"]["path"] = json!(folder.path("c.toml"));
    copy.write(&kept, &trace.to_string());
    for named in ["reports/regressions", "reports/regressions/clusters"] {
        copy.expect(&format!("{broken} --regressions {named}"), 1, "in the regression trace");
    }
    folder.write("c.toml", &format!("operations = ['read', 'add']{file}"));
    folder.expect(&broken, 1, "in the regression trace");
    folder.write("c.toml", &file.replace("s1", "s2"));
    folder.expect(&fixed, 2, "does not fit the cluster: it needs the nodes s1, c1, c2");

    folder.write("d.toml", &file);
    let fixed = fixed.replace("c.toml", "d.toml");
    let broken = broken.replace("c.toml", "d.toml");
    folder.expect(&fixed, 0, "left to other tests: 1 regression trace");
    fs::remove_file(folder.path("c.toml")).unwrap();
    folder.expect(&fixed, 0, "was kept for c.toml, which is gone");
    folder.expect(&broken, 1, "in the regression trace");
}

fn a_kept_trace_decides_shards_and_a_test_that_keeps_going() {
    let folder = Folder::new();
    let seed = passing_seed(&folder, FIRST_MISS, &|it| program(it, "forgetful"));
    folder.expect(&program("--seeds 0..2 --keep-going --keep", "forgetful"), 1, "kept:");
    for (bug, status, text) in [("forgetful", 1, "in the regression"), ("none", 0, "replayed: ")] {
        folder.expect(&program(&format!("{seed} --shard 0/2"), bug), 0, text);
        folder.expect(&program(&format!("{seed} --shard 1/2"), bug), 0, "only shard 0 replays");
        let merge = "merge shard-1-of-2.json shard-0-of-2.json";
        folder.expect(merge, status, text);
        let merged = report(&folder, &format!("{merge} --json"), status);
        let whole = report(&folder, &program(&format!("{seed} --keep-going --json"), bug), status);
        for key in ["verdict", "regressions", "runs"] {
            assert_eq!(merged[key], whole[key]);
        }
    }
}

fn a_kept_trace_whose_calls_fail_is_no_pass() {
    let folder = Folder::new();
    let test = |options: &str, bug| {
        test_of("echo", &format!("--nodes 1 --duration 2 --faults crash {options}"), bug)
    };
    let file = keep(&folder, &|it| test(it, "mumbles"));
    // The node is down during the only call.
    let mut trace = folder.json(&file);
    let plan = &mut trace["plan"];
    plan["duration"] = 900_000.into();
    plan["calls"][0]["time"] = 500_000.into();
    plan["faults"] = json!([{ "begin": 0, "end": 900_000, "fault": { "crash": { "node": 0 } } }]);
    folder.write(&file, &trace.to_string());
    folder.expect(&test("--seeds 0..2", "none"), 3, "so it tests nothing");
    // A shrunk plan says nothing about availability.
    folder.expect(&test("--seeds 0..2 --availability 0.01", "none"), 3, "so it tests nothing");
}

fn narrower_faults_skip_only_the_traces_that_they_exclude() {
    let folder = Folder::new();
    let test = |options: &str| {
        let load = "--nodes 5 --duration 30 --rate 0.2 --faults pause,partition --seeds 0";
        test_of("echo", &format!("{load} --no-shrink {options}"), "mumbles")
    };
    folder.expect(&test("--long-faults --save a.json"), 1, "violates");
    fs::create_dir(folder.path("k")).unwrap();
    let mut trace = folder.json("a.json");
    let during = |begin: u64, end: u64, fault: Value| {
        let begin = begin * 1_000_000;
        let end = end * 1_000_000;
        json!({ "begin": begin, "end": end, "fault": fault })
    };
    let pause = |begin, end, node: u8| during(begin, end, json!({ "pause": { "node": node } }));
    let split = |side: u8| during(1, 2, json!({ "partition": { "Split": side } }));
    let replayed = "in the regression trace";
    for (faults, options, text) in [
        (vec![pause(1, 2, 0), pause(3, 4, 1)], "--fault-targets one", replayed),
        (vec![pause(1, 2, 0), pause(1, 2, 1)], "--fault-targets minority", replayed),
        (vec![pause(1, 2, 0), pause(1, 2, 1)], "--fault-targets one", "`--fault-targets` excludes"),
        (vec![split(0b1)], "--partition-kinds isolate", replayed),
        (vec![split(0b11)], "--partition-kinds split", replayed),
        (vec![split(0b1)], "--partition-kinds split,ring", "`--partition-kinds` excludes"),
        (vec![pause(1, 15, 0)], "--fault-interval 10", replayed),
        (vec![pause(1, 15, 0)], "--fault-interval 5", "it needs `--long-faults`"),
    ] {
        trace["plan"]["faults"] = faults.into();
        folder.write("k/a.json", &trace.to_string());
        folder.expect(&test(&format!("--regressions k {options}")), 1, text);
    }
}
