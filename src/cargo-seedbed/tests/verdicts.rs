//! Each verdict, the world that a test sees, and the selection of tests.

use std::fs;

use crate::project::Project;

pub fn a_plain_test_needs_one_seed_and_keeps_its_attributes() {
    let project = Project::new();
    let parts = ["3 tests (1 ignored)", "plain_panic (1 seed, ", "reads its standard input"];
    let ended = project.run("cargo seedbed test plain").expect(0, &parts);
    ended.expect(0, &["3 passed", "left out: the documentation tests of fixture"]);
    let parts = ["BROKEN", "fails 5 of 5 runs", "did not panic as expected"];
    project.run("cargo seedbed test --junit=a.xml --lib -- --ignored").expect(1, &parts);
    assert!(fs::read_to_string(project.path("a.xml")).unwrap().contains("message=\"BROKEN"));
    let line = "cargo seedbed test plain_sum --seeds 1000 --junit target/new/folder/a.xml";
    project.run(line).expect(0, &["for 1000 seeds, write `--seeds 0..1000`"]);
    assert!(project.path("target/new/folder/a.xml").is_file());
    let names = |options: &str| {
        let line = format!("cargo seedbed test --json plain {options}");
        project.run(&line).expect(0, &[]).of_tests("/name")
    };
    assert_eq!(names("--shard 0/2"), ["plain_input", "plain_sum"]);
    assert_eq!(names("--shard 1/2"), ["plain_panic"]);
    assert_eq!(names("-q -- --skip panic --nocapture --skip sum"), ["plain_input"]);
}

pub fn a_test_has_its_folder_and_variables_and_changes_nothing() {
    let project = Project::new();
    let line = "OF_THE_USER='a b' cargo seedbed test --seeds 0..15 --json \
                --lib --test custom world";
    let ended = project.run(line).expect(0, &["has a custom harness"]);
    assert_eq!(ended.of_tests("/seeds"), [15; 4]);
    let files = ["lib.rs", "new", "moved", "of-custom"];
    assert_eq!(files.map(|it| project.path(it).exists()), [true, false, false, false]);
    project.run("! find target -name new | grep .").expect(0, &[]);
}

pub fn native_runs_tell_a_difference_from_a_flaky_test() {
    let project = Project::new();
    let ended = project.run("cargo seedbed test differs --json").expect(3, &["192.0.2.1:80"]);
    assert_eq!(ended.of_tests("/verdict"), ["difference"; 2]);
    assert_eq!(ended.of_tests("/cause/kind"), ["date", "other-machine"]);
    assert_eq!(ended.of_tests("/native/passes"), [5; 2]);
    project.run("cargo seedbed test fails_once --no-native").expect(0, &[]);
    let parts = ["NOT REPEATED", "fails 1 of 5 runs", "the first time"];
    project.run("cargo seedbed test fails_once").expect(1, &parts);
}

pub fn random_bytes_get_all_seeds_and_the_same_result_on_any_number_of_cores() {
    let project = Project::new();
    let [one, three] = [1, 3].map(|jobs| {
        let line = format!(
            "cargo seedbed test order --seeds 0..20 --no-native --json --test-threads {jobs}"
        );
        let ended = project.run(&line).expect(1, &["needs no preemption"]);
        ["/verdict", "/failed_seeds", "/failure"].map(|it| ended.of_tests(it))
    });
    assert_eq!(one[0], ["flaky"]);
    assert_eq!(one, three);
    let replay = one[2][0]["replay"].as_str().unwrap();
    let parts = ["nor under 200 other schedules", "no failure to keep"];
    project.run(&format!("FIXED=1 {replay} --keep")).expect(0, &parts);
}

pub fn a_test_that_never_ends_has_not_passed() {
    let parts = ["NOT SIMULATED", "more than 5000 system calls (`--max-calls`)"];
    Project::new().run("cargo seedbed test never_ends --max-calls 5000").expect(3, &parts);
}

pub fn no_simulated_run_sees_what_a_native_run_edits() {
    let project = Project::new();
    project.write("shared", "old");
    let ended = project.run("cargo seedbed test shared_file --json --for 4s --test-threads 2");
    assert_eq!(ended.expect(3, &[]).of_tests("/verdict"), ["difference", "passed"]);
}
