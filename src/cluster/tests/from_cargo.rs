//! What a user sees: the message of a failure, its files, and the variables of `cargo test`. Each
//! test runs another one in a new process, whose package is a temporary folder.

use std::path::PathBuf;
use std::process::Command;
use std::sync::Mutex;
use std::{env, fs, thread};

use seedbed_cluster::{Cluster, CustomFault, Fault, PartitionKind};
use serde_json::Value;
use tempfile::TempDir;

use crate::service::{PORT, ask, count, serve, short};
use crate::single::increment;

const TEST: &str = "from_cargo::counts_never_repeat";

/// The variable that changes the service. `bug` leaves out its `fsync`, `edited` also shifts its
/// timing, `idle` has so few steps that some seeds miss that bug, and `renamed` gives its cluster a
/// further server.
const VARIANT: &str = "VARIANT";
const BUG: (&str, &str) = (VARIANT, "bug");

#[inline(never)]
fn check_count(count: u64, last: u64) {
    assert!(count > last, "the count {count} follows {last}");
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn counts_never_repeat() {
    let variant = env::var(VARIANT).unwrap_or_default();
    let names = ["s1", "s2"].into_iter().take(if variant == "renamed" { 2 } else { 1 });
    let (syncs, is_edited) = (variant.is_empty(), variant == "edited");
    let handle = move |_: &str| {
        if is_edited {
            std::thread::sleep(std::time::Duration::from_millis(3));
        }
        env::var("RUST_LOG").into_iter().for_each(|level| eprintln!("logging at {level}"));
        count(syncs)
    };
    let cluster = if variant == "idle" { short().rate(1.0) } else { short() };
    cluster
        .env(VARIANT, variant)
        .servers(names, PORT, async move |node| serve(node, handle).await)
        .clients(1, async |mut client| {
            let mut last = 0;
            while let Some(step) = client.next().await {
                if let Some(answer) = ask("").await {
                    check_count(answer.parse().unwrap(), last);
                    last = answer.parse().unwrap();
                    step.ok();
                }
            }
        })
        .faults([Fault::PowerLoss])
        .simulate(0..1)
        .assert_holds();
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn no_update_is_lost() {
    let variant = env::var(VARIANT).unwrap_or_default();
    let is_atomic = variant.is_empty();
    let cluster = Cluster::blocking_single(move || {
        let counter = Mutex::new(0);
        thread::scope(|scope| {
            scope.spawn(|| increment(&counter, is_atomic));
            scope.spawn(|| increment(&counter, is_atomic));
        });
        assert_eq!(counter.into_inner().unwrap(), 2);
    });
    cluster.env(VARIANT, variant).simulate(0..1).assert_holds();
}

/// The variant names faults that make a request fail.
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn each_request_is_answered() {
    let variant = env::var(VARIANT).unwrap_or_default();
    let partitioned = |kind| short().faults([Fault::Partition]).partition_kinds([kind]);
    let cluster = match variant.as_str() {
        "isolate" => partitioned(PartitionKind::Isolate),
        "split" => partitioned(PartitionKind::Split).rate(0.0),
        "one-way" => partitioned(PartitionKind::OneWay).rate(0.0),
        "spared" => partitioned(PartitionKind::Isolate).spare_link("s1->c1").rate(0.0),
        "stop" => short().faults([Fault::Stop]),
        "moved" => short().custom_fault(CustomFault::signal("go", "SIGCONT")).faults([Fault::Stop]),
        _ => short(),
    };
    cluster
        .env(VARIANT, variant)
        .preemptions(false)
        .servers(["s1"], PORT, async |node| serve(node, str::to_owned).await)
        .clients(1, async |mut client| {
            while let Some(step) = client.next().await {
                ask("").await.expect("there is no answer");
                step.ok();
            }
        })
        .simulate(0..4)
        .assert_holds();
}

struct Package(TempDir);

impl Package {
    fn new() -> Package {
        let package = Package(TempDir::new().unwrap());
        fs::write(package.path("Cargo.toml"), "[package]\nname = \"bank\"").unwrap();
        package
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// Runs `command` in the package, with `variables`. Returns whether it passes, and its output.
    fn run(&self, mut command: Command, variables: &[(&str, &str)]) -> (bool, String) {
        command.current_dir(&self.0).env_clear().envs(env::var("PATH").map(|it| ("PATH", it)));
        command.env("CARGO_PKG_NAME", "bank").envs(variables.iter().copied());
        let output = command.output().unwrap();
        (
            output.status.success(),
            String::from_utf8([output.stdout, output.stderr].concat()).unwrap(),
        )
    }

    fn run_test(&self, variables: &[(&str, &str)]) -> (bool, String) {
        let mut command = Command::new(env::current_exe().unwrap());
        command.args([TEST, "--exact", "--nocapture"]);
        self.run(command, variables)
    }

    /// Runs the test, which must pass or fail, and print `text`. Returns all that it prints.
    #[track_caller]
    fn expect(&self, variables: &[(&str, &str)], passes: bool, text: &str) -> String {
        let (has_passed, output) = self.run_test(variables);
        assert!(has_passed == passes && output.contains(text), "`{text}` is expected in\n{output}");
        output
    }

    /// Finds the bug with these further `variables`, and returns the message.
    fn find_bug(&self, variables: &[(&str, &str)]) -> String {
        self.expect(
            &[variables, &[BUG]].concat(),
            false,
            "c1 panics at src/cluster/tests/from_cargo.rs:",
        )
    }
}

/// What follows `label` in its line of a message.
#[track_caller]
fn after<'a>(message: &'a str, label: &str) -> &'a str {
    message.lines().find_map(|line| line.trim().strip_prefix(label)).expect(message).trim()
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn a_failure_has_a_shrunk_listing_a_page_and_a_junit_entry() {
    let package = Package::new();
    let message = package.find_bug(&[("SEEDBED_JUNIT", "junit.xml"), ("GITHUB_ACTIONS", "true")]);
    let heading = after(&message, "c1 panics at");
    assert!(heading.contains("the count ") && heading.ends_with("with seed 0)"), "{message}");
    assert!(after(&message, "shrunk from").contains(" to 1, "), "{message}");
    assert!(message.contains("s1 loses power"), "{message}");
    assert!(after(&message, "::error file=").starts_with("src/cluster/tests/from_cargo.rs"));
    let page = fs::read_to_string(package.path(after(&message, "view:"))).unwrap();
    assert!(page.contains("c1 panics at"));
    let trace = fs::read_to_string(package.path(after(&message, "trace:"))).unwrap();
    assert!(!trace.contains(package.0.path().to_str().unwrap()), "{trace}");
    let junit = || fs::read_to_string(package.path("junit.xml")).unwrap();
    assert!(junit().contains("failures=\"1\"") && junit().contains("c1 panics at"), "{}", junit());
    package.expect(&[("SEEDBED_JUNIT", "junit.xml")], true, "no violation in 1 run");
    assert!(junit().contains("tests=\"1\" failures=\"0\" errors=\"0\""), "{}", junit());
    // A CI template leaves a variable empty if it has no value.
    package.expect(&[("SEEDBED_JUNIT", "")], true, "no violation in 1 run");
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
#[cfg_attr(target_os = "linux", ignore = "slow")]
fn a_seed_has_the_same_run_alone_in_a_range_and_in_another_folder() {
    let digest = |seeds: &str, text: &str| {
        let output =
            Package::new().expect(&[("SEEDBED_SEEDS", seeds), ("RUST_LOG", seeds)], true, text);
        u64::from_str_radix(&output.rsplit_once("packets, digest ").unwrap().1[..16], 16).unwrap()
    };
    let sum = digest("1", "seed 1").wrapping_add(digest("2", "seed 2"));
    assert_eq!(digest("1..3", "no violation in 2 runs of the seeds 1..3"), sum);
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
#[cfg_attr(target_os = "linux", ignore = "slow")]
fn a_replay_has_all_logs_and_the_variables_for_them() {
    let package = Package::new();
    let fixed = "which no longer occurs";
    let message = package.find_bug(&[]);
    let replay = ("SEEDBED_REPLAY", after(&message, "trace:"));
    let plain = package.find_bug(&[replay]);
    assert!(!plain.contains("logging at") && !plain.contains("check_count"), "{plain}");
    let verbose = package.find_bug(&[replay, ("RUST_LOG", "debug"), ("RUST_BACKTRACE", "1")]);
    assert!(
        verbose.contains("s1 | logging at debug") && verbose.contains("check_count"),
        "{verbose}"
    );
    package.expect(&[replay], true, fixed);
    package.expect(&[("SEEDBED_REPLAY", "missing.json")], false, "there is no file");
    package.expect(&[("SEEDBED_CORE", "s1")], false, "needs a trace");
    package.expect(&[replay, ("SEEDBED_CORE", "s2")], false, "there is no node `s2`");
    package.expect(&[replay, ("SEEDBED_CORE", "c1@99")], false, "the run ends at");
    package.expect(&[replay, ("SEEDBED_CORE", "c1@0")], false, "c1 is not up at");
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
#[cfg_attr(target_os = "linux", ignore = "slow")]
fn the_replay_of_another_processors_trace_does_not_say_that_its_bug_is_gone() {
    let package = Package::new();
    let message = package.find_bug(&[]);
    let name = after(&message, "trace:");
    let path = package.path(name);
    let mut trace: Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
    let other = if cfg!(target_arch = "x86_64") { "arm64" } else { "x86-64" };
    trace["trace"]["processor"] = other.into();
    fs::write(&path, trace.to_string()).unwrap();
    package.expect(&[("SEEDBED_REPLAY", name)], true, "they can miss a bug that is still there");
}

#[test]
#[ignore = "needs gdb"]
fn a_core_file_has_the_stack_of_a_panic_or_of_an_earlier_time() {
    let package = Package::new();
    let message = package.find_bug(&[]);
    let stacks = |request: &str| {
        let replayed = package
            .find_bug(&[("SEEDBED_REPLAY", after(&message, "trace:")), ("SEEDBED_CORE", request)]);
        let gdb = after(&replayed, "to open the core file, run:");
        let mut shell = Command::new("sh");
        shell.args(["-c", &format!("{gdb} -nx -batch -ex 'thread apply all backtrace'")]);
        package.run(shell, &[]).1
    };
    let at_panic = stacks("c1");
    let earlier = stacks("c1@0.25");
    assert!(at_panic.contains("check_count"), "{at_panic}");
    assert!(!earlier.contains("check_count") && earlier.contains("next_request"), "{earlier}");
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
#[cfg_attr(target_os = "linux", ignore = "slow")]
fn a_kept_failure_is_found_again_after_an_edit() {
    let package = Package::new();
    // With a seed that misses the bug, only a regression trace can show it.
    let misses = |seed: &String| package.run_test(&[(VARIANT, "idle"), ("SEEDBED_SEED", seed)]).0;
    let seed = (0..20).map(|seed| seed.to_string()).find(misses).unwrap();
    let unnoticed_bug = [(VARIANT, "idle"), ("SEEDBED_SEED", &seed)];
    let message = package.find_bug(&[("SEEDBED_KEEP", "1")]);
    let path = package.path(after(&message, "kept:"));
    let mut file: Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
    let failures = file["test"]["share"]["failures"].as_u64().unwrap();
    assert!(after(&message, "It fails under").starts_with(&format!("{failures} of 32")));
    assert!(failures >= 16 && !message.contains("fragile"), "{message}");
    package.expect(&[(VARIANT, "edited")], false, "in the regression trace");
    package.expect(&[], true, "replayed: 1 regression trace");
    package.expect(&[(VARIANT, "renamed")], false, "it needs the nodes s1, c1");

    for part in ["name", "target", "package"] {
        let mut renamed = file.clone();
        renamed["test"][part] = "old_name".into();
        fs::write(&path, format!("\u{feff}{renamed}\r\n")).unwrap();
        let orphaned = package.expect(&[], true, "To assign it, run");
        let is_named = orphaned.contains("old_name") || orphaned.contains("has moved");
        assert!(is_named && !orphaned.contains("replayed: 1"), "{orphaned}");
        if part != "name" {
            package.expect(&unnoticed_bug, false, "in the regression trace");
        }
    }
    package.expect(&[("SEEDBED_KEEP", path.to_str().unwrap())], true, "replayed: 1 regression");

    file["test"]["position"] = 1.into();
    fs::write(&path, file.to_string()).unwrap();
    package.expect(&[], true, "its test has ended before its cluster");
    package.expect(&unnoticed_bug, false, "in the regression trace");
    // The trace of a cluster with other targets of faults says nothing about this one.
    assert!(file["settings"].is_object(), "{file}");
    file["settings"]["nemesis_targets"] = ["all"].into();
    fs::write(&path, file.to_string()).unwrap();
    package.expect(&unnoticed_bug, true, "its test has ended before its cluster");
    fs::write(&path, &file.to_string()[..100]).unwrap();
    package.expect(&[], false, "restore it from version control");
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn kept_traces_are_read_wherever_cargo_puts_the_test_program() {
    let package = Package::new();
    let elsewhere = Package::new();
    let kept = package.path("reports/regressions/clusters/kept.json");
    fs::create_dir_all(kept.parent().unwrap()).unwrap();
    let message = package.find_bug(&[]);
    let trace = fs::read_to_string(package.path(after(&message, "trace:"))).unwrap();
    fs::write(kept, trace.replace(TEST, "old_name")).unwrap();

    // A link can't fail with `ETXTBSY`, as a copy can while other tests start processes.
    let own = env::current_exe().unwrap();
    let folder = TempDir::new_in(own.parent().unwrap()).unwrap();
    let program = folder.path().join(own.file_name().unwrap());
    fs::hard_link(own, &program).unwrap();
    let mut command = Command::new(program);
    command.args([TEST, "--exact"]);
    // The warning needs both the package's folder and the list of the program's tests.
    let manifest = ("CARGO_MANIFEST_DIR", package.0.path().to_str().unwrap());
    let (has_passed, output) = elsewhere.run(command, &[manifest]);
    assert!(has_passed && output.contains("has no test `old_name`"), "{output}");
}

#[test]
#[ignore = "needs strace"]
fn a_test_fails_where_ptrace_is_refused() {
    let mut strace = Command::new("strace");
    strace.args(["-f", "-o", "/dev/null"]).arg(env::current_exe().unwrap()).args([TEST, "--exact"]);
    let (has_passed, output) = Package::new().run(strace, &[]);
    assert!(!has_passed && output.contains("no cluster can run here"), "{output}");
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
#[cfg_attr(target_os = "linux", ignore = "slow")]
fn a_kept_race_is_found_although_its_function_is_gone() {
    let package = Package::new();
    let expect = |variables: &[(&str, &str)], passes: bool| {
        let mut command = Command::new(env::current_exe().unwrap());
        command.args(["from_cargo::no_update_is_lost", "--exact", "--nocapture"]);
        let (has_passed, output) = package.run(command, variables);
        assert_eq!(has_passed, passes, "{output}");
        output
    };
    let message = expect(&[BUG, ("SEEDBED_SEEDS", "0..2000"), ("SEEDBED_KEEP", "1")], false);
    let warning = "may miss its bug";
    assert!(!expect(&[], true).contains(warning));
    let path = package.path(after(&message, "kept:"));
    let mut file: Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
    for preemption in file["trace"]["plan"]["preemptions"].as_array_mut().unwrap() {
        if let Some(site) = preemption.get_mut("site").filter(|site| site.is_object()) {
            site["offset"] = 8.into();
            site["function"] = "inlined".into();
        }
    }
    fs::write(&path, file.to_string()).unwrap();
    assert!(expect(&[BUG], false).contains("in the regression trace"));
    assert!(expect(&[], true).contains(warning));
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
#[cfg_attr(target_os = "linux", ignore = "slow")]
fn a_saved_state_of_a_crash_test_is_checked_again_with_a_backtrace() {
    let package = Package::new();
    let run = |variables: &[(&str, &str)]| {
        let mut command = Command::new(env::current_exe().unwrap());
        command.args(["crashes::a_config_survives_a_crash", "--exact", "--nocapture"]);
        package.run(command, variables).1
    };
    let verbose = run(&[("RUST_BACKTRACE", "1")]);
    assert!(verbose.contains("it is ``\nstack backtrace"), "{verbose}");
    let message = run(&[("RUST_BACKTRACE", "0")]);
    let variable = after(&message, "recheck:").split(' ').next().unwrap().split_once('=').unwrap();
    let again = run(&[variable]);
    for text in ["it is ``\nstack backtrace", "failure-1: the check panics"] {
        assert!(again.contains(text) && !message.contains(text), "{text}: {again}");
    }
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "slow"]
fn a_scripted_failure_is_shrunk_replayed_and_kept_with_its_traffic() {
    let package = Package::new();
    let expect = |variables: &[(&str, &str)], passes: bool, text: &str| {
        let mut command = Command::new(env::current_exe().unwrap());
        command.args(["a_restarted_server_does_not_vote_twice", "--ignored", "--nocapture"]);
        let (has_passed, output) = package.run(command, variables);
        assert!(has_passed == passes && output.contains(text), "`{text}` is expected in\n{output}");
        output
    };
    let message =
        expect(&[BUG, ("SEEDBED_KEEP", "1")], false, "\"one leader in a term\" is violated");
    assert!(!message.contains("pauses") && !message.contains("packets are lost"), "{message}");
    let page = fs::read_to_string(package.path(after(&message, "view:"))).unwrap();
    assert!(page.matches("<svg ").count() == 1 && page.contains("class='message'"));
    let mut rest = message.as_str();
    for line in [
        "partition: a | c",
        "#1 script connects to a:7000",
        "#1 script -> a: lead",
        "#2 a -> b: vote",
        "a publishes 1",
        "#1 is closed by a",
        "b crashes",
        "stalls from c to a",
        "c -> b: vote",
        "c publishes 1",
    ] {
        rest = rest.split_once(line).unwrap_or_else(|| panic!("`{line}` is not in\n{message}")).1;
        assert!(page.contains(&line.replace('>', "&gt;")), "{line}");
    }
    expect(&[BUG, ("SEEDBED_REPLAY", after(&message, "trace:"))], false, "c publishes 1");
    expect(&[BUG], false, "in the regression trace");
    expect(&[], true, "replayed: 1 regression trace");
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
#[cfg_attr(target_os = "linux", ignore = "slow")]
fn a_kept_trace_is_replayed_only_with_faults_that_the_cluster_has() {
    let package = Package::new();
    let expect = |variables: &[(&str, &str)], passes: bool, text: &str| {
        let mut command = Command::new(env::current_exe().unwrap());
        command.args(["from_cargo::each_request_is_answered", "--exact", "--nocapture"]);
        let (has_passed, output) = package.run(command, variables);
        assert!(has_passed == passes && output.contains(text), "`{text}` is expected in\n{output}");
        output
    };
    let keep = |variant| {
        let message = expect(&[(VARIANT, variant), ("SEEDBED_KEEP", "1")], false, "no answer");
        package.path(after(&message, "kept:"))
    };
    let path = keep("stop");
    expect(&[(VARIANT, "moved")], false, "it needs `stop` as number 1 of your own faults");
    fs::remove_file(path).unwrap();

    // The trace becomes that of another cluster in the same test.
    let path = keep("isolate");
    let mut file: Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
    file["test"]["position"] = 1.into();
    fs::write(&path, file.to_string()).unwrap();
    let seed = ("SEEDBED_SEED", "0");
    expect(&[(VARIANT, "split"), seed], false, "in the regression trace");
    for variant in ["one-way", "spared"] {
        expect(&[(VARIANT, variant), seed], true, "has ended before its cluster");
    }
}
