//! Races between the threads of a node. The tests in Go and Python need those, and are ignored.

use std::process::Command;

use libtest_mimic::Trial;
use seedbed_programs::harness::processor::Processor;
use serde_json::Value;

use crate::common::{Folder, python, test_of};

const NODES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/nodes");

const TEST: &str = "test -w unique-ids --node-count 1 --concurrency 10 --rate 100 --repeat 1";

/// Its one client counts its requests from 1.
const ONE_THREAD: &str = r#"
    reply() { echo '{"src":"n0","dest":"'$1'","body":{"type":'$2',"in_reply_to":'$3'}}'; }
    read -r init; reply c1 '"init_ok"' 1
    while read -r request; do id=$((id + 1)); reply c0 '"generate_ok","id":'$id $id; done"#;

pub fn all() -> Vec<Trial> {
    let in_other_languages = trials![
        races_in_go,
        a_crash_follows_a_long_preemption_in_a_programs_own_package,
        nightly_a_periodic_commit_saves_the_work_of_a_preempted_goroutine,
        nightly_a_stripped_and_externally_linked_go_program_has_its_packages,
        a_race_in_python_with_a_system_call,
        nightly_a_race_in_python_without_a_system_call,
    ];
    let mut all = trials![
        a_race_in_rust_without_a_system_call,
        a_race_that_was_kept_on_the_other_processor_guards_here,
        a_pass_says_where_threads_were_preempted,
        requests_overlap_and_so_do_messages,
        a_run_that_drops_most_calls_repeats,
        a_node_has_a_cache_that_does_not_depend_on_the_temporary_folder,
    ];
    all.extend(in_other_languages.into_iter().map(|trial| trial.with_ignored_flag(true)));
    all
}

/// The race is found, shrunk to one preemption, and replayed. With the lock, its seed passes.
///
/// Runs of 10 seconds have enough calls for preemptions at instructions. Returns the listing.
fn test_race(folder: &Folder, seconds: u32, racy: &str, lock: &str) -> String {
    let test = format!("{TEST} --time-limit {seconds}");
    let found = format!("{test} --seeds 0..300 --save race.json --json -- {racy}");
    folder.write("report.json", &folder.expect(&found, 1, r#""property":"unique-ids""#));
    let report = folder.json("report.json");
    assert_eq!(report["shrinking"]["after"]["preemptions"], 1, "{report}");
    assert!(report["shrinking"]["after"]["calls"].as_u64() < Some(20), "{report}");

    let replay = || folder.expect("replay race.json --confirm-command", 0, " is preempted for ");
    let listing = replay();
    assert!(!listing.contains("difference"), "{listing}");
    (1..20).for_each(|_| assert_eq!(replay(), listing));
    assert!(folder.read("race.html").contains(" is preempted for "));

    folder.expect(&format!("replay race.json -- {racy} {lock}"), 1, "no longer occurs");
    let seed = report["runs"].as_u64().unwrap() - 1;
    folder.expect(&format!("{test} --seeds {seed} -- {racy} {lock}"), 0, "no violation");
    listing
}

fn a_race_in_rust_without_a_system_call() {
    let listing = test_race(&Folder::new(), 10, "./self racy-node", "--lock");
    assert!(listing.contains("in programs::racy_node::next_id"), "{listing}");
    let frames = Vec::from_iter(listing.lines().skip_while(|it| !it.contains(" is preempted ")));
    assert!(frames[0].contains(" (self) is preempted "), "{listing}");
    assert!(frames[1..3].iter().any(|it| it.ends_with("racy_node::next_id")), "{listing}");
}

/// Each stored trace was kept on its processor by this command, with `./self` as this program:
/// `seedbed TEST --time-limit 10 --seeds 0..300 --keep -- ./self racy-node`.
fn a_race_that_was_kept_on_the_other_processor_guards_here() {
    let other = [Processor::X86_64, Processor::Arm64].into_iter().find_map(Processor::if_foreign);
    let folder = Folder::new();
    let other = other.unwrap();
    let stored = format!("{}/tests/stored/race-{other}.json", env!("CARGO_MANIFEST_DIR"));
    std::fs::create_dir(folder.path("kept")).unwrap();
    std::fs::copy(stored, folder.path("kept/race.json")).unwrap();

    let recorded = folder.expect("replay kept/race.json", 3, &format!("was recorded on {other}"));
    assert!(recorded.contains("racy_node::next_id"), "{recorded}");
    let origin = format!("of a trace from {other}");
    folder.expect("replay kept/race.json --confirm-command", 0, &origin);
    folder.expect("replay kept/race.json -- ./self racy-node --lock", 1, "they can miss a bug");

    let test = format!("{TEST} --time-limit 10 --seeds 0 --regressions kept -- ./self racy-node");
    folder.expect(&test, 1, &format!("in the regression trace kept/race.json from {other}, "));
    let mended = folder.expect(&format!("{test} --lock"), 0, &format!("it was kept on {other}"));
    assert!(mended.contains("replayed: 1 regression trace"), "{mended}");
}

fn races_in_go() {
    let folder = Folder::new();
    folder.build_go(&format!("{NODES}/race.go"), "race");
    let listing = test_race(&folder, 1, "./race -log", "-lock");
    assert!(listing.contains("before a write to standard error"), "{listing}");
    for frame in ["race.go:35, in main.count", "race.go:49, in main.handle"] {
        assert!(listing.contains(frame), "{listing}");
    }
    let listing = test_race(&folder, 10, "./race", "-lock");
    assert!(listing.contains(" of race, in main."), "{listing}");
    // Go's own table gives a stripped program the same functions, and so the same run.
    let place = listing.lines().find(|line| line.contains(" of race, in main.")).unwrap();
    let seed = folder.json("report.json")["runs"].as_u64().unwrap() - 1;
    assert!(Command::new("strip").arg(folder.path("race")).status().unwrap().success());
    let test = format!("{TEST} --time-limit 10 --seeds {seed} --save race.json -- ./race");
    folder.expect(&test, 1, "unique-ids");
    folder.expect(
        "replay race.json --confirm-command",
        0,
        place.split_once(" is preempted ").unwrap().1,
    );
}

const APPLIER: &str = r#"
    object = "set"
    model = "eventual"
    operations = ["add"]
    preemptions = true
    recovery = 1
    parameters = { lock = false }
    options = { duration = 3, rate = 20, faults = ["crash"], fault-interval = 0.3 }

    [[server]]
    names = ["s1"]
    command = "./applier -lock={lock}"
    ready = { port = 8000 }

    [[client]]
    names = ["c1"]
    command = "./applier -client s1"
"#;

/// Whether a long preemption in `main.apply` lasts until a crash, in the `trace` of a cluster.
fn is_held_in_apply_until_a_crash(trace: &Value) -> bool {
    let events = trace["trace"]["run"]["events"].as_array().unwrap();
    let time_of = |timed: &Value| timed["moment"]["time"].as_u64().unwrap();
    let is_crash = |timed: &&Value| !timed["event"]["fault-begins"]["crash"].is_null();
    events.iter().enumerate().any(|(index, timed)| {
        let by = &timed["event"]["switch"]["switch"]["preempted"]["by"];
        let delay = by["delay"].as_u64().unwrap_or(0);
        let crash = events[index..].iter().find(is_crash);
        by["site"]["function"] == "main.apply"
            && delay >= 100_000
            && crash.is_some_and(|crash| time_of(crash) < time_of(timed) + delay)
    })
}

const TEST_OF_APPLIER: &str = "test applier.toml --repeat 1 --no-shrink --save run.json";

fn with_applier() -> Folder {
    let folder = Folder::new();
    folder.build_go(&format!("{NODES}/applier.go"), "applier");
    folder.write("applier.toml", APPLIER);
    folder
}

fn a_crash_follows_a_long_preemption_in_a_programs_own_package() {
    let folder = with_applier();
    let locked = format!("{TEST_OF_APPLIER} --seeds 1 --set lock=true");
    let passed = folder.expect(&locked, 0, "preemptions by package: ");
    assert!(passed.contains(" in main\n"), "{passed}");
    assert!(is_held_in_apply_until_a_crash(&folder.json("run.json")));

    folder.write("applier.toml", &format!("starvation = 0.05\n{APPLIER}"));
    folder.expect(&locked, 0, "no violation");
    let trace = folder.json("run.json");
    let planned = trace["trace"]["plan"]["preemptions"].as_array().unwrap();
    assert!(planned.iter().all(|it| it["delay"].as_u64().unwrap() <= 50_000), "{planned:?}");
}

/// The linker of C merges Go's table of functions into another section.
fn nightly_a_stripped_and_externally_linked_go_program_has_its_packages() {
    let folder = with_applier();
    let mut build = Command::new("go");
    build.args(["build", "-buildmode=pie", "-ldflags=-s -w -linkmode=external", "-o"]);
    build.arg(folder.path("applier")).arg(format!("{NODES}/applier.go"));
    assert!(build.status().unwrap().success());
    folder.expect(&format!("{TEST_OF_APPLIER} --seeds 1 --set lock=true"), 0, " in main\n");
}

/// The server commits the number of an entry that it has not applied yet, and crashes.
fn nightly_a_periodic_commit_saves_the_work_of_a_preempted_goroutine() {
    let folder = with_applier();
    folder.expect(&format!("{TEST_OF_APPLIER} --seeds 1..10"), 1, " is lost");
    assert!(is_held_in_apply_until_a_crash(&folder.json("run.json")));
    folder.expect(&format!("{TEST_OF_APPLIER} --seeds 1..10 --set lock=true"), 0, "no violation");
}

fn a_race_in_python_with_a_system_call() {
    test_race(&Folder::new(), 1, &format!("'{}' '{NODES}/race.py' --log", python()), "--lock");
}

fn nightly_a_race_in_python_without_a_system_call() {
    test_race(&Folder::new(), 10, &format!("'{}' '{NODES}/race.py'", python()), "--lock");
}

fn a_pass_says_where_threads_were_preempted() {
    let folder = Folder::new();
    let test = format!("{TEST} --time-limit 1 --seeds 0");
    let locked = |test: &str| format!("{test} -- ./self racy-node --lock");
    assert!(!folder.expect(&locked(&test), 0, ", only at writes").contains("two clients"));
    let one_client = test.replace("--concurrency 10", "");
    folder.expect(&locked(&one_client), 0, "no node has two clients");
    let node = "--node-count 1 --rate 100 --time-limit 1 --seeds 0 -- sh one-thread.sh";
    folder.write("one-thread.sh", ONE_THREAD);
    let one_thread = format!("test -w unique-ids {node}");
    folder.expect(&one_thread, 0, "preemptions: none, so races between threads go unseen");
}

/// A node's step without output is followed by one that answers both inputs.
fn requests_overlap_and_so_do_messages() {
    let folder = Folder::new();
    let options = "--node-count 1 --concurrency 4 --time-limit 1 --rate 300 --seeds 0 --repeat 2";
    let test = test_of("lin-kv", &format!("{options} --save run.json"), "none");
    folder.expect(&test, 0, "no violation");
    let trace = folder.json("run.json");
    let steps = trace["run"]["steps"].as_array().unwrap();
    for kind in ["call", "deliver"] {
        let has_input = |step: &Value| step["at"] == "n0" && step["event"][kind].is_object();
        let overlaps = |[first, second]: &[Value; 2]| {
            has_input(first)
                && has_input(second)
                && first["sent"].is_null()
                && second["sent"][1].is_object()
        };
        assert!(steps.array_windows().any(overlaps), "no two inputs of the kind {kind} overlap");
    }
}

fn a_run_that_drops_most_calls_repeats() {
    let options = "--node-count 2 --concurrency 2n --rate 100000 --time-limit 0.03 --latency 1 \
                   --latency-dist uniform --seeds 0 --repeat 2";
    Folder::new().expect(&test_of("unique-ids", options, "none"), 0, "no violation");
}

fn a_node_has_a_cache_that_does_not_depend_on_the_temporary_folder() {
    let folder = Folder::new();
    std::fs::create_dir_all(folder.path("users/remote/module")).unwrap();
    let script = "ls $DENO_DIR/remote >&2; mkdir $DENO_DIR/compiled; echo ${#DENO_DIR} >&2";
    folder.write("node.sh", &format!("({script}); {ONE_THREAD}"));
    let stderr = |temporary: &str| {
        let test = "test -w unique-ids --node-count 1 --time-limit 1 --seeds 0 --save run.json";
        let mut test = folder.command(&format!("{test} -- sh node.sh"));
        test.env("DENO_DIR", folder.path("users")).env("TMPDIR", folder.path(temporary));
        assert!(test.output().unwrap().status.success());
        folder.json("run.json")["run"]["steps"][0]["stderr"].as_str().unwrap().to_owned()
    };
    assert_eq!([stderr("."), stderr("users")], ["module\n256\n"; 2]);
    assert!(!folder.path("users/compiled").exists());
}
