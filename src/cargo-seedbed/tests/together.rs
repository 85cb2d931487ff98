//! The tests of a binary together in one process.

use serde_json::{Value, json};

use crate::project::{Ended, Project};

const TEST: &str = "cargo seedbed test --lib --no-native";

fn project() -> Project {
    let project = Project::new();
    project.write("lib.rs", include_str!("fixture/clashes.rs"));
    project
}

/// The value at the JSON `pointer` of the result of the tests together.
fn of_group(ended: &Ended, pointer: &str) -> Value {
    let report: Value = serde_json::from_str(&ended.stdout).unwrap();
    report["together"][0].pointer(pointer).cloned().unwrap_or_default()
}

pub fn a_clash_shrinks_to_its_tests_and_names_what_they_share() {
    let project = project();
    let file = project.path("").canonicalize().unwrap().join("shared");
    for (filter, tests, shared, line) in [
        ("file", ["file_a", "file_z"], json!([{ "file": file }]), "they share the file shared"),
        ("port", ["port_a", "port_z"], json!([{ "port": 7000 }]), "they share port 7000"),
    ] {
        let command = format!("{TEST} --json -- idle {filter}");
        let found = project.run(&command).expect(1, &[line]);
        assert_eq!(found.of_tests("/verdict"), ["passed"; 14]);
        assert_eq!(of_group(&found, "/verdict"), "flaky");
        assert_eq!(of_group(&found, "/failure/tests"), json!(tests));
        assert_eq!(of_group(&found, "/failure/shared"), shared);
        let replay = of_group(&found, "/failure/replay");
        project.run(replay.as_str().unwrap()).expect(1, &["REPRODUCED", line]);
    }
    let fixed = project.run(&format!(
        "FIXED=1 {TEST} --json --seeds 0..9 -- --skip broken --skip long_ --skip large"
    ));
    assert_eq!(of_group(&fixed.expect(0, &[]), "/seeds"), 9);
}

pub fn the_seed_decides_the_order_unless_tests_run_one_at_a_time() {
    let project = project();
    let clash = "`order_1_expects_the_default` and `order_2_sets` clash if they run in one process";
    let line = format!("{TEST} --seeds 0..9 order_ -- --skip _3");
    project.run(&line).expect(1, &["FLAKY", clash, "look for a static"]);
    let passed = ["the tests of 1 binary together: 1 passed"];
    project.run(&format!("RUST_TEST_THREADS=1 {line}")).expect(0, &passed);
    project.run(&format!("{line} --test-threads 1")).expect(0, &passed);
    let clash = "`order_2_sets` and `order_3_expects_the_default` clash if they run in this order";
    let line = "RUST_TEST_THREADS=1 cargo seedbed test --lib order_";
    project.run(line).expect(1, &["BROKEN", clash, "natively, it fails 5 of 5 runs"]);
}

pub fn an_option_or_nextest_keeps_the_tests_apart() {
    let project = project();
    let line = format!("{TEST} --seeds 0..9 -- port broken");
    // A test that fails by itself is no part of a clash.
    let found = project.run(&line).expect(1, &["BROKEN", "`port_a` and `port_z` clash"]);
    found.expect(1, &["3 tests: 2 passed, 1 broken; the tests of 1 binary together: 1 flaky"]);
    let line = format!("{TEST} --seeds 0..9 port");
    project.run(&format!("{line} --no-together")).expect(0, &[]);
    let shards = [0, 1].map(|shard| project.run(&format!("{line} --shard {shard}/2")).status);
    assert_eq!(shards, [Some(1), Some(0)]);
    project.write(".config/nextest.toml", "");
    project.run(&line).expect(0, &[]);
    project.run(&format!("{line} --together")).expect(1, &["FLAKY"]);
}

pub fn a_race_between_tests_is_found_and_kept() {
    let project = project();
    let line = format!("{TEST} memory --seeds");
    let parts = ["`memory_a` and `memory_z` clash", "is preempted", "in fixture::set_level"];
    let found = project.run(&format!("{line} 0..300 --keep")).expect(1, &parts);
    let kept = found.after("kept:");
    project.run(&format!("{line} 0")).expect(1, &["REPRODUCED"]);
    project.run(&format!("{line} 0 --no-together")).expect(0, &["1 kept trace of tests together"]);
    project.run(&format!("FIXED=1 {line} 0..60")).expect(0, &["1 trace, 60 seeds"]);
    let in_turns = format!("RUST_TEST_THREADS=1 {line} 0");
    project.run(&in_turns).expect(0, &["is not replayed: it needs 2 tests at a time"]);
    let others = format!("{TEST} --seeds 0 idle");
    project.run(&others).expect(0, &["is not replayed: it needs `memory_a`, which does not run"]);
    project.write("lib.rs", &project.read("lib.rs").replace("memory_z", "memory_y"));
    project.run(&format!("{line} 0")).expect(0, &["it needs `memory_z`, which does not run"]);
    let replay = format!("FIXED=1 {TEST} memory --replay {kept}");
    project.run(&replay).expect(3, &["one of its tests no longer exists"]);
}

pub fn a_clash_may_need_a_delay() {
    let project = project();
    let line = format!("{TEST} --seeds 0..60 late_");
    project.run(&line).expect(1, &["`late_a` and `late_z` clash", " ms late", "fixture::late_a"]);
    project.run(&format!("FIXED=1 {line}")).expect(0, &["together: 1 passed"]);
}

pub fn tests_together_have_their_own_limits() {
    let project = project();
    project.run(&format!("{TEST} --seeds 0..6 descriptors")).expect(0, &["together: 1 passed"]);
    let large = format!("{TEST} --seeds 0..4 --memory 150M large::");
    project.run(&large).expect(0, &["together: 1 passed", "so as not to exceed `--memory`"]);
    let note = "not run together, as too long or not passing alone: `long_sleep` of fixture";
    project.run(&format!("{TEST} --seeds 0 -- long_sleep idle::a")).expect(0, &[note]);
}
