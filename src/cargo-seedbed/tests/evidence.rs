//! A pass has evidence that its test has run, and the tests are those that `cargo test` selects.

use crate::project::Project;

pub fn an_early_exit_is_vacuous() {
    let project = Project::new();
    let parts = ["libtest reports no passed test"];
    let ended = project.run("cargo seedbed test --json --seeds 0..10 exits").expect(3, &parts);
    let names = ["exits_after_a_child", "exits_always", "exits_natively", "exits_sometimes"];
    assert_eq!(ended.of_tests("/name"), names);
    assert_eq!(ended.of_tests("/verdict"), ["vacuous"; 4]);

    let binary = "$(find target/debug -name 'fixture-*' -type f -executable)";
    let stress =
        |test| project.run(&format!("cargo seedbed stress --seeds 0..10 -- {binary} {test}"));
    stress("plain_sum").expect(0, &[]);
    stress("no_such_test").expect(3, &parts);
    stress("exits_always").expect(3, &parts);
}

pub fn a_constructor_hides_no_test_and_runs_only_in_the_simulation() {
    let project = Project::new();
    project.write("Cargo.toml", &project.read("Cargo.toml").replace("2024", "2021"));
    project.write("lib.rs", include_str!("fixture/constructor.rs"));
    let ended =
        project.run("cargo seedbed test --no-native --json").expect(1, &["this test fails"]);
    assert_eq!(ended.of_tests("/name"), ["always_fails"]);
    assert!(!project.path("test.log").exists());

    project.run("EXIT=0 cargo seedbed test --no-native").expect(3, &["VACUOUS"]);
    project.run("EXIT=1 cargo seedbed test --no-native").expect(2, &["can't list its tests"]);
    assert!(!project.path("test.log").exists());
    project.run("EXIT=1 cargo seedbed test").expect(2, &["can't list its tests", "(test.log)"]);
}

pub fn a_custom_harness_runs_what_it_runs_under_cargo() {
    let project = Project::new();
    project.write("lib.rs", "");
    project.write("custom.rs", include_str!("fixture/listing.rs"));
    let run = |list: &str, arguments: &str| {
        project.run(&format!(
            "LIST={list} cargo seedbed test --json --seeds 0..3 --test custom {arguments}"
        ))
    };
    assert_eq!(run("apart", "").expect(0, &[]).of_tests("/name"), ["quick"]);
    let all = run("apart", "-- --include-ignored").expect(1, &[]);
    assert_eq!(all.of_tests("/verdict"), ["passed", "broken"]);
    run("always", "").expect(0, &["lists no tests"]);
    run("never", "quick -- --ignored").expect(1, &["the test `slow` fails"]);
    run("never", "-- --skip custom").expect(2, &["no test to run"]);
}

pub fn the_settings_of_cargo_and_libtest_apply() {
    let project = Project::new();
    let runner = format!("target.{}-unknown-linux-gnu.runner", std::env::consts::ARCH);
    for options in [
        "--message-format short".to_owned(),
        "--message-format=json".to_owned(),
        format!(r#"--config '{runner}="false"'"#),
        format!(r#"--config '{runner}=["false"]'"#),
    ] {
        project.run(&format!("cargo seedbed test plain_sum {options}")).expect(0, &["1 passed"]);
    }
    project.write(".cargo/config.toml", "build.build-dir = 'build'\nenv.RUST_TEST_THREADS = '1'");
    project.run("cargo seedbed test serial --seeds 0..20 --no-native").expect(0, &["2 passed"]);
    let found = project.run("cargo seedbed test order --seeds 0..5 --no-native").expect(1, &[]);
    assert!(found.after("replay:").contains(" target/seedbed/"), "{}", found.stdout);
    project.run("RUST_TEST_THREADS=0 cargo seedbed test serial").expect(2, &["RUST_TEST_THREADS"]);
}
