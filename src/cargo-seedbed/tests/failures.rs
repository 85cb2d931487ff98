//! The report of a flaky test, and the commands in it.

use std::fs;

use seedbed_programs::harness::processor::Processor;
use serde_json::{Value, json};

use crate::project::Project;

pub fn a_race_is_found_replayed_debugged_and_kept() {
    let project = Project::with_default_profile();
    let parts = ["an update is lost", "stdout:\n      counting\n    stderr:", "fixture::increment"];
    let found = project.run("cargo seedbed test race_loses --seeds 0..1000").expect(1, &parts);
    let found = found.expect(1, &["FLAKY", "natively, it "]);
    let replay = project.run(found.after("replay:")).expect(1, &parts);
    assert!(!replay.stdout.contains("differs"), "{}", replay.stdout);
    let frames = ["rust_panic", "in fixture::race_loses_an_update () at lib.rs:"];
    project.run(found.after("debug:")).expect(1, &frames);

    let only_seed_0 = "cargo seedbed test race_loses --seeds 0 --no-native";
    project.run(only_seed_0).expect(3, &["VACUOUS", "no thread has been preempted"]);
    let keeping = project.run(found.after("keep it:")).expect(1, &[]);
    let kept = keeping.after("kept:");
    let text = fs::read_to_string(project.path(kept)).unwrap();
    project.write(kept, &format!("\u{feff}{}", text.replace('\n', "\r\n")));
    let source = fs::read_to_string(project.path("lib.rs")).unwrap();
    project.write("lib.rs", &source.replace("\"counting\"", "\"{:?}\", env::args()"));
    project.run(only_seed_0).expect(1, &["REPRODUCED", "an update is lost"]);
    project
        .run(&format!("FIXED=1 {only_seed_0}"))
        .expect(3, &["1 trace, 1 seed", "may miss its bug"]);
    project.write("reports/regressions/other.json", r#"{"program_trace_version": 5}"#);
    for folder in ["reports/regressions", "reports/regressions/tests"] {
        project.run(&format!("{only_seed_0} --regressions {folder}")).expect(1, &["REPRODUCED"]);
    }

    // The trace follows its test into a module, and a printed command assigns it.
    project.write("moved.rs", &source);
    project.write("lib.rs", "mod moved;");
    let followed = ["REPRODUCED", "is replayed by `fixture moved::race_loses_an_update`"];
    project.run(only_seed_0).expect(1, &followed);
    project.write("lib.rs", "#[test] fn other() {}");
    let all = "cargo seedbed test --no-native --seeds 0";
    let orphaned = project.run(all).expect(0, &[kept, "is not replayed"]);
    let (_, assignment) = orphaned.stdout.split_once("assign it with: ").unwrap();
    let assignment = assignment.lines().next().unwrap().replace("TEST", "other");
    project.run(&assignment).expect(3, &["is kept for `fixture other`"]);
    project.run(all).expect(3, &["VACUOUS", "so it tests nothing"]);
    project.write(kept, &text[..text.len() / 2]);
    project.run("cargo seedbed test").expect(2, &[kept, "is damaged"]);
}

/// The trace is forged: it names the other processor, and has none of this program's code.
pub fn a_trace_of_the_other_processor_guards() {
    let project = Project::new();
    let found = project.run("cargo seedbed test race_loses --seeds 0..1000 --no-native --keep");
    let found = found.expect(1, &["FLAKY"]);
    let kept = project.path(found.after("kept:"));
    let mut file: Value = serde_json::from_slice(&fs::read(&kept).unwrap()).unwrap();
    let other = [Processor::X86_64, Processor::Arm64].into_iter().find_map(Processor::if_foreign);
    let other = other.unwrap();
    file["trace"]["processor"] = json!(other);
    for planned in file["trace"]["plan"]["preemptions"].as_array_mut().unwrap() {
        *planned.pointer_mut("/site/code").unwrap() = json!(0);
    }
    fs::remove_file(&kept).unwrap();
    let foreign = kept.with_file_name("foreign.json");
    fs::write(&foreign, file.to_string()).unwrap();

    let only_seed_0 = "cargo seedbed test race_loses --seeds 0 --no-native";
    project.run(only_seed_0).expect(1, &["REPRODUCED", &format!("of a trace from {other}")]);
    project.run(&format!("FIXED=1 {only_seed_0}")).expect(3, &[&format!("was kept on {other}")]);
}

pub fn a_hang_has_the_stacks_of_all_threads_and_its_fix_passes() {
    let project = Project::new();
    let line = "cargo seedbed test --no-native --max-calls 50000 --json race --seeds";
    let parts =
        ["all threads wait", "waits for the futex", "a passing run ends at", "sleeps until"];
    let found = project.run(&format!("{line} 0..1000 -- --skip loses")).expect(1, &parts);
    assert_eq!(found.of_tests("/verdict"), ["flaky"; 2]);
    assert_eq!(found.of_tests("/failure/violation/property"), ["the test ends"; 2]);
    project.run(&format!("FIXED=1 {line} 0..100")).expect(0, &[]);
}

pub fn a_run_that_is_far_longer_than_the_first_is_no_hang() {
    let project = Project::new();
    let line = "cargo seedbed test --no-native --json sometimes_long --seeds 0..8";
    project.run(&format!("{line} --max-calls 24000")).expect(1, &["a passing run ends at"]);
    assert_eq!(project.run(line).expect(0, &[]).of_tests("/seeds"), [8]);
    let found = project.run(&format!("FAILS_LATE=1 {line}")).expect(1, &["after a long time"]);
    let replay = &found.of_tests("/failure/replay")[0];
    project
        .run(&format!("FAILS_LATE=1 {}", replay.as_str().unwrap()))
        .expect(1, &["after a long time"]);
}
