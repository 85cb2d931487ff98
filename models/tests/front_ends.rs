//! One system gets the same verdict from each front end that can describe it: a cluster file, a
//! `Cluster` in a `#[test]`, and `seedbed stress`.
//!
//! The first three tests are those systems. The others run them in new processes, in which the
//! variable `VARIANT` breaks them.
#![cfg(target_os = "linux")]

use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering::SeqCst};
use std::time::Duration;
use std::{env, fs, thread};

use seedbed_cluster::{Cluster, CustomFault, Fault};
use tempfile::TempDir;

const VARIANT: &str = "VARIANT";

/// The folder of the store that `seedbed new --cluster` creates.
const STORE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../src/programs/cli/start");

fn variant() -> String {
    env::var(VARIANT).unwrap_or_default()
}

/// The server's command, the clients' command, and that of the second fault of the user.
fn commands_of_store(variant: &str) -> [String; 3] {
    let syncs = if variant == "unsynced" { "no" } else { "yes" };
    let host = if variant == "unserved" { "localhost" } else { "s1" };
    let fault = if variant == "idle-fault" { "false" } else { "true" };
    [
        format!("python3 -IS '{STORE}/server.py' {syncs}"),
        format!("python3 -IS '{STORE}/client.py' {host}"),
        fault.to_owned(),
    ]
}

/// Prints the verdict for the test that has started this one, and asserts that it holds.
fn conclude(report: seedbed_cluster::Report) {
    println!("verdict: {:?}", report.verdict());
    report.assert_holds();
}

#[test]
#[ignore = "needs cpython"]
fn store_in_a_cluster() {
    let [server, client, fault] = commands_of_store(&variant());
    let cluster = Cluster::new()
        .object("kv")
        .operations(["read", "write"])
        .server_command("s1", 8000, server)
        .client_command(1, client)
        .duration(Duration::from_secs(2))
        .fault_interval(Duration::from_millis(300))
        .recovery(Duration::from_secs(1))
        .step_timeout(Duration::from_secs(2))
        .preemptions(false)
        .faults([Fault::PowerLoss])
        .custom_fault(CustomFault::command("first", "true"))
        .custom_fault(CustomFault::command("second", fault));
    conclude(cluster.simulate(0..3));
}

/// The cluster file of the same store.
fn file_of_store(variant: &str) -> String {
    let [server, client, fault] = commands_of_store(variant);
    format!(
        r#"
        object = "kv"
        operations = ["read", "write"]
        recovery = 1
        step-timeout = 2
        file-system = "journaled"
        options = {{ duration = "2s", rate = 10, fault-interval = "300ms", faults = "power-loss" }}
        server = [{{ names = ["s1"], command = "{server}", ready.port = 8000 }}]
        client = [{{ names = ["c1"], command = "{client}" }}]
        fault = [{{ name = "first", command = "true" }}, {{ name = "second", command = "{fault}" }}]
        "#
    )
}

/// Two threads increment a counter, unless the variant `exits` before that.
fn count_twice(variant: &str) {
    let counter = AtomicU32::new(0);
    let increment = || match variant {
        "racy" => counter.store(counter.load(SeqCst) + 1, SeqCst),
        _ => _ = counter.fetch_add(1, SeqCst),
    };
    if variant == "exits" {
        std::process::exit(0);
    }
    thread::scope(|scope| {
        scope.spawn(increment);
        scope.spawn(increment);
    });
    assert_eq!(counter.into_inner(), 2);
}

#[test]
fn counter_alone() {
    count_twice(&variant());
}

#[test]
#[ignore = "slow"]
fn counter_in_a_cluster() {
    let cluster = Cluster::blocking_single(|| count_twice(&variant()));
    conclude(cluster.env(VARIANT, variant()).simulate(0..10));
}

/// A user's package, in which each front end keeps its traces.
struct Package(TempDir);

/// What a command has printed, and its exit status.
struct Ended(i32, String);

impl Package {
    fn new() -> Package {
        let package = Package(TempDir::new().unwrap());
        fs::write(package.0.path().join("Cargo.toml"), "[package]\nname = \"user\"").unwrap();
        package
    }

    /// Runs a `line` of the shell, in which `$SEEDBED` is the command and `$TESTS` this program.
    fn run(&self, variant: &str, line: &str) -> Ended {
        fs::write(self.0.path().join("store.toml"), file_of_store(variant)).unwrap();
        let mut shell = Command::new("sh");
        shell.args(["-c", &format!("{line} 2>&1")]).current_dir(&self.0).env_clear();
        shell.env("PATH", env::var("PATH").unwrap()).env("CARGO_PKG_NAME", "user");
        shell
            .env("SEEDBED", env!("CARGO_BIN_EXE_seedbed"))
            .env("TESTS", env::current_exe().unwrap());
        let output = shell.env(VARIANT, variant).output().unwrap();
        Ended(output.status.code().unwrap(), String::from_utf8(output.stdout).unwrap())
    }

    /// Runs one of the tests with a `Cluster`. Its status is that of a command with its verdict.
    fn run_test(&self, variant: &str, variables: &str, test: &str) -> Ended {
        let line = format!("{variables} \"$TESTS\" {test} --exact --ignored --nocapture");
        let ended = self.run(variant, &line);
        let status = match ended.after("verdict:") {
            "Holds" => 0,
            "Vacuous" => 3,
            other if other.starts_with("Violated") => 1,
            other => panic!("the verdict is {other}:\n{}", ended.1),
        };
        Ended(status, ended.1)
    }
}

impl Ended {
    #[track_caller]
    fn expect(self, status: i32, text: &str) -> Ended {
        let Ended(own, output) = &self;
        assert!(*own == status && output.contains(text), "not {status}, `{text}`: {own}\n{output}");
        self
    }

    /// What follows the first `label` on its line.
    #[track_caller]
    fn after(&self, label: &str) -> &str {
        self.1.lines().find_map(|line| line.split_once(label)).expect(&self.1).1.trim()
    }
}

const STORE_TEST: &str = "store_in_a_cluster";

#[test]
#[ignore = "needs cpython"]
fn missing_evidence_is_vacuous_in_a_file_and_in_a_test() {
    let package = Package::new();
    for (variant, seeds, status, text) in [
        ("", "0..3", 0, "no violation"),
        ("idle-fault", "0..3", 3, "the fault `second` never takes effect"),
    ] {
        package
            .run(variant, &format!("\"$SEEDBED\" test store.toml --seeds {seeds}"))
            .expect(status, text);
        package
            .run_test(variant, &format!("SEEDBED_SEEDS={seeds}"), STORE_TEST)
            .expect(status, text);
    }
}

#[test]
#[ignore = "needs cpython"]
fn a_trace_has_the_same_fate_in_a_file_and_in_a_test() {
    let package = Package::new();
    let test = "\"$SEEDBED\" test store.toml --seeds 0..3";
    let of_file = package.run("unsynced", &format!("{test} --keep")).expect(1, "kept:");
    let of_test = package.run_test("unsynced", "SEEDBED_KEEP=1", STORE_TEST).expect(1, "kept:");
    for (variant, status, text) in [
        ("unsynced", 1, "in the regression trace"),
        ("", 0, "replayed: 1 regression trace"),
        ("unserved", 3, "so it tests nothing"),
    ] {
        package.run(variant, test).expect(status, text);
        package.run_test(variant, "", STORE_TEST).expect(status, text);
    }
    let of_file =
        format!("\"$SEEDBED\" replay {} --fail-on-violation -- store.toml", of_file.after("kept:"));
    let of_test = format!("SEEDBED_REPLAY={}", of_test.after("kept:"));
    for (variant, status, text) in
        [("unsynced", 1, "is violated"), ("", 0, "no longer occurs, not even under")]
    {
        package.run(variant, &of_file).expect(status, text);
        package.run_test(variant, &of_test, STORE_TEST).expect(status, text);
    }
}

#[test]
#[ignore = "slow"]
fn a_race_has_the_same_verdicts_in_a_test_and_under_stress() {
    let package = Package::new();
    let command = "-- \"$TESTS\" counter_alone --exact";
    let stress = |variant, options: &str| {
        package.run(variant, &format!("\"$SEEDBED\" stress --no-native -j 2 {options} {command}"))
    };
    let in_cluster =
        |variant, variables| package.run_test(variant, variables, "counter_in_a_cluster");
    let found = stress("racy", "--seeds 0..2000 --keep").expect(1, "kept:");
    in_cluster("racy", "SEEDBED_SEEDS=0..2000 SEEDBED_KEEP=1").expect(1, "kept:");
    stress("racy", "--seeds 0..2").expect(1, "REPRODUCED");
    in_cluster("racy", "").expect(1, "in the regression trace");
    stress("", "--seeds 0..10").expect(0, "1 trace");
    in_cluster("", "").expect(0, "replayed: 1 regression trace");
    stress("exits", "--seeds 0..2").expect(3, "so it tests nothing");
    in_cluster("exits", "SEEDBED_SEEDS=0..2").expect(3, "so it tests nothing");

    let kept = found.after("kept:");
    let open = |variant, line: String| package.run(variant, &format!("\"$SEEDBED\" {line}"));
    open("racy", format!("replay {kept}")).expect(3, "is preempted");
    open("racy", format!("replay {kept} --confirm-command")).expect(0, "is violated");
    open("racy", format!("replay {kept} --fail-on-violation {command}")).expect(1, "is violated");
    open("", format!("replay {kept} --fail-on-violation {command}")).expect(0, "no longer occurs");
    let shrunk = open("racy", format!("shrink {kept} --out small.json {command}"));
    open(
        "racy",
        shrunk.expect(0, "shrunk from").after("replay:").split_once(' ').unwrap().1.into(),
    )
    .expect(1, "is violated");
    open("", format!("export {kept} --to text")).expect(0, "is preempted");
    open("", format!("export {kept} --to html")).expect(0, "<h1>");
}

#[test]
fn each_command_accepts_the_same_spellings() {
    let package = Package::new();
    let shared = "--seed 0 --for 1s --jobs 1 --memory 500M --cpu-limit 2s --max-steps 9 --json";
    let options =
        format!("{shared} --junit out.xml --duration 1s --latency 5ms --fault-interval 1s");
    package.run("", &format!("\"$SEEDBED\" test {options} -- false")).expect(1, "\"latency\":5");
    package.run("", "cat out.xml").expect(0, "<failure message=\"lin-kv: seed 0 violates");
    let shard = "JOB_COMPLETION_INDEX=1 \"$SEEDBED\" stress --seeds 0..4 --shard 2 --no-native";
    package.run("", &format!("{shard} -- true")).expect(0, "PASS");
    package
        .run("", &format!("\"$SEEDBED\" stress {shared} --no-native -- true"))
        .expect(0, "passed");
    for old in ["--threads", "--test-threads"] {
        package
            .run("", &format!("\"$SEEDBED\" stress {old} 1 --no-native -- true"))
            .expect(0, "PASS");
    }
}
