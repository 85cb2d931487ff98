//! What seeds do to the clock, to addresses and to the speed of the machine, and how many seeds a
//! test gets.

use serde_json::{Value, json};

use crate::project::{Ended, Project};

const TEST: &str = "cargo seedbed test --lib --no-together";

fn project() -> Project {
    let project = Project::new();
    project.write("lib.rs", include_str!("fixture/timing.rs"));
    project
}

/// Asserts that the tests of a JSON report are flaky, each with its line of `conditions`, and that
/// their traces repeat.
#[track_caller]
fn assert_flaky(project: &Project, ended: &Ended, conditions: &[&str]) {
    assert_eq!(ended.of_tests("/verdict"), vec!["flaky"; conditions.len()], "{}", ended.stdout);
    for (report, condition) in ended.of_tests("/report").iter().zip(conditions) {
        assert!(report.to_string().contains(condition), "`{condition}` is not in {report:#}");
    }
    for replay in ended.of_tests("/failure/replay") {
        let replayed = project.run(replay.as_str().unwrap()).expect(1, &["REPRODUCED"]);
        assert!(!replayed.stdout.contains("differs"), "{}", replayed.stdout);
    }
}

pub fn seeds_vary_addresses_and_the_readings_of_the_clock() {
    let project = project();
    let line = format!("{TEST} --json --no-native --seeds 0..40 random");
    let conditions = [
        "fails if a minute ends just after a reading of the clock",
        "an address",
        "fails if two readings of the clock are equal",
        "fails if a year ends",
    ];
    let found = project.run(&format!("{line} -- --skip sound")).expect(1, &[]);
    assert_flaky(&project, &found, &conditions);
    let fixed = project.run(&format!("FIXED=1 {line}")).expect(0, &[]);
    assert_eq!(fixed.of_tests("/seeds"), [40; 6]);
}

pub fn a_report_names_the_least_delay_and_its_place() {
    let project = project();
    let line = format!("{TEST} --json --no-native --seeds 0..40 slow_ -- --skip needs");
    let found = project.run(&line).expect(1, &[]);
    let conditions = [
        r#"spawned here starts 7.1 ms late:","  … in std::process::Command::spawn"#,
        "fails if this sleep ends 3 ms late",
        "spawned here starts 6.1 ms late",
        "fails if this timeout expires 4 ms late",
        "the work before this reading of the clock takes 5 ms longer",
    ];
    assert_flaky(&project, &found, &conditions);
    found.expect(1, &["at lib.rs:67, in fixture::slow_sleep", "in fixture::await_thread"]);
    project.run(&format!("FIXED=1 {line}")).expect(0, &[]);
    // No delay and no preemption may exceed the bound.
    let bounded = project.run(&line.replace("--json", "--max-delay 2ms")).expect(0, &[]);
    bounded.expect(0, &["of 2 ms, it fails if this sleep ends 3 ms late: at lib.rs:67"]);
}

pub fn a_test_with_few_seeds_still_gets_its_first_delays() {
    let line = format!("{TEST} --no-native --seeds 0..2 slow_thread");
    project().run(&line).expect(1, &["FLAKY", "seed 0 with a delay"]);
}

pub fn a_kept_trace_finds_its_event_after_an_edit_has_added_others() {
    let project = project();
    let tests = "-- slow_sleep random_ids random_end";
    project
        .run(&format!("{TEST} --no-native --seeds 0..40 --keep {tests}"))
        .expect(1, &["3 flaky"]);
    let mut edited = project.read("lib.rs");
    for name in ["slow_sleep", "random_ids_from_the_clock", "random_end_of_a_minute"] {
        let head = format!("fn {name}() {{");
        let pause = "thread::sleep(Duration::from_millis(1)); black_box(since_1970());";
        edited = edited.replace(&head, &format!("{head} {}", pause.repeat(3)));
    }
    project.write("lib.rs", &edited);
    let line = format!("{TEST} --no-native --seeds 0 {tests}");
    project.run(&line).expect(1, &["3 failed by a trace"]);
    project.run(&format!("FIXED=1 {line}")).expect(0, &["3 passed"]);
}

pub fn only_a_delay_within_the_bound_makes_a_test_flaky() {
    let project = project();
    let line = format!("{TEST} --no-native --seeds 0..20 patient");
    let parts =
        ["PASS", "beyond the `--max-delay` of 25 ms, it fails if this sleep ends 60 ms late"];
    project.run(&line).expect(0, &parts);
    let parts = ["FLAKY", "fails if this sleep ends 60 ms late"];
    let found = project.run(&format!("{line} --max-delay 80ms --keep")).expect(1, &parts);
    let kept: Value = serde_json::from_str(&project.read(found.after("kept:"))).unwrap();
    assert_eq!(kept["share"], json!({ "failures": 32, "schedules": 32 }));
    project.run(&line).expect(1, &["REPRODUCED"]);
    for refused in ["--max-delay 0.5ms", "--max-delay 1h"] {
        project.run(&format!("{line} {refused}")).expect(2, &["from 1ms to 10s"]);
    }
}

pub fn a_test_that_passes_only_on_a_slow_machine_is_a_difference() {
    let ended = project().run(&format!("{TEST} --json --seeds 0..20 needs_slow_work"));
    let ended = ended.expect(3, &["computing takes no simulated time"]);
    assert_eq!(ended.of_tests("/verdict"), ["difference"]);
    let count = |key: &str| ended.of_tests(key)[0].as_u64().unwrap();
    assert!(100 * count("/failed_seeds") < 95 * count("/seeds"), "{}", ended.stdout);
}

pub fn an_option_sets_the_date_and_a_trace_keeps_it() {
    let project = project();
    let line = format!("{TEST} --no-native --seeds 0..8 date_");
    project.run(&line).expect(0, &["2 passed"]);
    project.run(&format!("{line} --date 1999-12-31")).expect(0, &["2 passed"]);
    let found = project.run(&format!("{line} --date 2030-01-31")).expect(1, &["1 passed"]);
    let replay = found.after("replay:");
    project.run(replay).expect(1, &["REPRODUCED", "it has expired"]);
    let trace = project.read(replay.rsplit(' ').next().unwrap());
    assert!(trace.contains(r#""date": "2030-01-31T00:00:00Z""#), "{trace}");
    project.run(&format!("{line} --date today")).expect(2, &["must be like 2030-01-31"]);
}

pub fn seeds_go_to_the_tests_where_they_can_pay() {
    let project = project();
    let seeds = |options: &str| {
        let ended = project.run(&format!("{TEST} --json cheap_ {options}")).expect(0, &[]);
        assert!(ended.of_tests("/native/passes").iter().all(|runs| *runs != 0));
        ended.of_tests("/seeds")
    };
    // The tests read the clock, have a hash map, and have neither.
    assert_eq!(seeds("")[1..], [16, 1]);
    assert!(seeds("")[0].as_u64() > Some(16));
    assert_eq!(seeds("--seeds 0..18"), [18; 3]);
    let parts = ["Tried 1 seed with 0 preemptions and 0 delays of up to 25 ms, and 0 native runs"];
    project.run(&format!("{TEST} rare_address --no-native")).expect(0, &parts);
    project.run(&format!("{TEST} rare_address")).expect(1, &["FLAKY", "replay:"]);
}

pub fn a_failure_is_brief_and_its_cause_is_reported_once() {
    let project = project();
    let line = format!("RUST_BACKTRACE=1 {TEST} --no-native --seeds 0..12 --test-threads 1 twin");
    let count = |ended: &Ended, part: &str| ended.stdout.matches(part).count();
    let parts = ["it has the same cause as `fixture twin_a`", "in fixture::await_thread"];
    let brief = project.run(&line).expect(1, &parts);
    assert_eq!(["fails if", "replay:", "/rustc/"].map(|it| count(&brief, it)), [1, 2, 0]);
    assert!(brief.stdout.lines().count() < 30, "{}", brief.stdout);
    let full = project.run(&format!("{line} --verbose")).expect(1, &["/rustc/"]);
    assert_eq!(["fails if", "same cause"].map(|it| count(&full, it)), [2, 0]);
    project.run(&format!("{TEST} --no-native helper_")).expect(1, &["left: 1", "left: 2"]);
}
