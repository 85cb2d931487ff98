//! Faults that are aimed at system calls, and `disk-error`, in clusters and in programs.

use libtest_mimic::Trial;
use serde_json::{Value, json};

use crate::clusters::STORE;
use crate::common::Folder;

pub fn all() -> Vec<Trial> {
    trials![
        a_crash_falls_between_an_answer_and_its_write,
        a_first_boot_and_a_recovery_are_hit_unless_they_are_spared,
        a_server_that_can_never_start_is_not_blamed_on_a_fault,
        a_server_must_get_ready_again_after_a_fault_in_its_first_boot,
        a_run_with_a_spared_point_replays,
        keep_going_groups_failures_by_their_points,
        a_seed_has_the_same_aimed_faults_alone_in_a_range_and_in_a_shard,
        aimed_faults_keep_to_their_targets,
        a_server_may_exit_at_a_disk_error_but_may_not_repeat_a_failed_sync,
        a_segmentation_fault_after_a_disk_error_is_a_violation,
        a_disk_error_needs_a_write,
        a_program_is_crashed_between_two_calls,
        a_program_may_exit_at_a_disk_error_but_may_not_ignore_it,
    ]
}

/// A folder with `store.toml`: a set whose server has the `bug` that a parameter names.
fn store() -> Folder {
    let file = STORE.replace("{object}", "set").replace("{syncs}\"", "{syncs} {bug}\"");
    let folder = Folder::new();
    folder.write("store.toml", &file.replace("[parameters]", "[parameters]\nbug = \"none\""));
    folder
}

fn test(bug: &str, options: &str) -> String {
    format!("test store.toml --set bug={bug} --repeat 1 {options}")
}

fn report(folder: &Folder, command: &str, status: i32) -> Value {
    serde_json::from_str(&folder.expect(&format!("{command} --json"), status, "")).unwrap()
}

fn a_crash_falls_between_an_answer_and_its_write() {
    let folder = store();
    let sentence = "s1 crashes before write log, after sync log";
    let options = "--nemesis crash --seeds 0..6";
    folder.expect(
        &test("answers-first", &format!("{options} --set spared-points=all")),
        0,
        "no viol",
    );
    folder.expect(&test("answers-first", &format!("{options} --save run.json")), 1, sentence);
    let plan = &folder.json("run.json")["trace"]["plan"];
    let sizes = [&plan["faults"], &plan["aims"]["faults"]].map(|it| it.as_array().unwrap().len());
    assert_eq!(sizes, [0, 1], "{plan}");
    assert!(folder.read("run.html").contains(sentence));
    let replayed = folder.expect("replay run.json --confirm-command", 0, sentence);
    assert!(!replayed.contains("differ"), "{replayed}");
    folder.expect("replay run.json -- store.toml", 1, "no longer occurs");

    let point = "--set 'spared-points=write log, after sync log'";
    folder.expect(&test("answers-first", &format!("{options} {point}")), 0, "and spare ");
    let misspelt = "--nemesis crash --seeds 0..2 --set 'spared-points=write logs'";
    folder.expect(&test("none", misspelt), 0, "`write logs` matches no point");
    let passed = report(&folder, &test("none", "--nemesis crash,power-loss --seeds 0..8"), 0);
    let count = |key: &str| passed["statistics"]["points"][key].as_array().unwrap().len();
    assert!(count("hit") >= 5 && count("spared") == 0, "{passed}");
    let line =
        format!("faults hit {} of {} distinct", count("hit"), count("hit") + count("missed"));
    folder.expect(&test("none", "--nemesis crash,power-loss --seeds 0..8"), 0, &line);

    let mut damaged = folder.json("run.json");
    damaged["trace"]["plan"]["aims"]["faults"][0]["others"] = json!([9]);
    folder.write("run.json", &damaged.to_string());
    folder.expect("replay run.json", 2, "damaged");
    folder.expect(&test("none", "--set spared-points=boot"), 2, "`boot` names no point");
}

/// Options for short runs. Seed 15 hits the second point of the first boot.
const BOOTS: &str = "--nemesis crash --time-limit 0.5 --nemesis-interval 0.1 --seeds 12..16";

fn a_first_boot_and_a_recovery_are_hit_unless_they_are_spared() {
    let folder = store();
    for (bug, spared, point) in [
        ("fragile-boot", "first-boot", "write id, after create id, in its first boot"),
        ("fragile-recovery", "recovery", "write log, after truncate log, in its recovery"),
    ] {
        folder.expect(&test(bug, BOOTS), 1, &format!("s1 crashes before {point}"));
        folder.expect(&test(bug, &format!("{BOOTS} --set spared-points={spared}")), 0, "no viol");
    }
}

fn a_server_that_can_never_start_is_not_blamed_on_a_fault() {
    let folder = store();
    let broken = "sh -c 'echo 1 > a; echo 2 > b; exit 7'";
    let file = folder.read("store.toml").replace("./self cluster-node store set", broken);
    folder.write("store.toml", &file);
    // This seed hits the first point of the boot.
    folder.expect(&test("none", "--nemesis crash --seeds 31"), 2, "never gets ready");
}

/// A folder like that of `store`, whose server runs `script` before the store.
fn store_after(script: &str) -> Folder {
    let folder = store();
    let old = "\"./self cluster-node store set {syncs} {bug}\"";
    let new = format!(
        "['sh', '-c', '{script}; exec {{here}}/self cluster-node store set {{syncs}} {{bug}}']"
    );
    folder.write("store.toml", &folder.read("store.toml").replace(old, &new));
    folder
}

fn a_server_must_get_ready_again_after_a_fault_in_its_first_boot() {
    // These seeds hit the first four points of the boot.
    let seeds =
        [31, 15, 23, 7].map(|seed| test("none", &format!("--nemesis crash --seeds {seed}")));
    let read = r#"echo {\"f\":\"read\"} | {here}/self cluster-node client s1 | grep ok"#;
    let before_load = format!("[before-load]\ncommand = ['sh', '-c', '{read}']");
    for (script, ready) in [
        ("test -e log && sleep 1; : >> log; echo up; : > pid", "log = 'up'"),
        ("test -e a || { : > a; : > b; echo fresh; }", "port = 7000, log = 'fresh'"),
    ] {
        let folder = store_after(script);
        let file = folder.read("store.toml").replace("port = 7000", ready);
        folder.write("store.toml", &format!("{file}\n{before_load}"));
        seeds.iter().for_each(|command| drop(folder.expect(command, 0, "no violation")));
    }
}

/// The first write of each start has no call before it, and so is like the spared one.
fn a_run_with_a_spared_point_replays() {
    let folder = store_after("for n in 1 2 3; do echo >> a; sync a; done");
    let spared = "--set 'spared-points=write a, after sync a'";
    let command = format!("test store.toml --nemesis crash --seeds 0..8 --repeat 2 {spared}");
    folder.expect(&command, 0, "no violation");
}

fn a_segmentation_fault_after_a_disk_error_is_a_violation() {
    let options = "--nemesis disk-error --seeds 0..4 --set spared-points=sync --max-steps 0";
    let command = test("none", options);
    assert!(!seedbed_supervisor::Failure::Exited(139).is_deliberate());
    for (signal, status, text) in [("ABRT", 0, "has exited"), ("SEGV", 1, "killed by SIGSEGV")] {
        let script = format!("(while echo >> a; do sleep 0.1; done; kill -{signal} $$) & :");
        let folder = store_after(&script);
        folder.expect(&command, status, text);
    }
}

fn keep_going_groups_failures_by_their_points() {
    let folder = store();
    let command = test("fragile", &format!("{BOOTS} --keep-going"));
    let found = report(&folder, &command, 1);
    let failures = found["failures"].as_array().unwrap();
    let of =
        |stage: &str| failures.iter().find(|it| it["fault"]["point"]["stage"] == stage).unwrap();
    assert_eq!(failures.len(), 2, "{found}");
    assert_eq!(of("first-boot")["report"]["violation"]["property"], "nodes keep running");
    assert!(of("recovery")["seeds"].as_array().unwrap().len() > 1, "{found}");
    assert_eq!(found["all_seeds"], "12..16");
    folder.expect(&format!("{command} --jobs 1"), 1, "2 distinct failures in the seeds 12..16");
    // A run that is not shrunk has later faults, which its failure does not need.
    let options = "--nemesis power-loss --seeds 0..3 --keep-going --max-steps 0 --set syncs=no";
    let unshrunk = report(&folder, &test("none", options), 1);
    let failures = unshrunk["failures"].as_array().unwrap();
    assert!(failures.iter().any(|it| it["fault"].is_null()), "{unshrunk}");
    folder.expect(
        &test("none", "--nemesis crash --seeds 0..2 --keep-going"),
        0,
        "no violation in 2",
    );
}

fn a_seed_has_the_same_aimed_faults_alone_in_a_range_and_in_a_shard() {
    let folder = store();
    let test = |options: &str| {
        format!("test store.toml --nemesis crash,power-loss --repeat 2 --seeds {options}")
    };
    let digest =
        |report: &Value| u64::from_str_radix(report["digest"].as_str().unwrap(), 16).unwrap();
    let whole = report(&folder, &test("0..4 --jobs 3"), 0);
    let alone = (0..4).map(|seed| digest(&report(&folder, &test(&format!("{seed} --jobs 1")), 0)));
    assert_eq!(alone.fold(0, u64::wrapping_add), digest(&whole));
    for shard in 0..2 {
        folder.expect(&test(&format!("0..4 --shard {shard}/2")), 0, "was saved");
    }
    let merged = report(&folder, "merge shard-0-of-2.json shard-1-of-2.json", 0);
    assert_eq!((digest(&merged), &merged["statistics"]), (digest(&whole), &whole["statistics"]));

    assert!(!merged["notes"].to_string().contains("older disk"), "{merged}");
    let older = folder.read("shard-0-of-2.json").replace("runs_with_writeback", "unknown");
    folder.write("shard-0-of-2.json", &older);
    folder.expect("merge shard-0-of-2.json shard-1-of-2.json", 0, "2 runs had an older disk");
}

fn aimed_faults_keep_to_their_targets() {
    let folder = store();
    let file = folder.read("store.toml").replace(r#"["s1"]"#, r#"["s1", "s2", "s3"]"#);
    folder.write("store.toml", &file);
    for (targets, most) in [("one", 1), ("all", 2)] {
        let options = format!("--nemesis crash --nemesis-targets {targets} --set spared-nodes=s3");
        let mut down = 0;
        let mut most_down = 0;
        let mut aimed = 0;
        for seed in [1, 7, 15, 17] {
            folder.expect(
                &test("none", &format!("{options} --seeds {seed} --save run.json")),
                0,
                "",
            );
            for timed in folder.json("run.json")["trace"]["run"]["events"].as_array().unwrap() {
                assert_ne!(timed["event"]["fault-begins"]["crash"], 2, "s3 is spared");
                down += i32::from(timed["event"].get("fault-begins").is_some());
                down -= i32::from(timed["event"].get("fault-ends").is_some());
                most_down = most_down.max(down);
                aimed += u32::from(timed.get("hit").is_some());
            }
        }
        assert!(most_down == most && aimed >= 4, "{targets}: {most_down} are down, {aimed} aimed");
    }
}

fn a_server_may_exit_at_a_disk_error_but_may_not_repeat_a_failed_sync() {
    let folder = store();
    let options = "--nemesis disk-error --seeds 0..20";
    folder.expect(&test("none", options), 0, "s1 has exited in");
    // The next append writes the last page of a log again, so an entry must be longer than that.
    let file = folder.read("store.toml").replace("client s1", "client s1 5000");
    folder.write("store.toml", &file);
    folder.expect(&test("none", "--nemesis disk-error --seeds 0..6"), 0, "no violation");
    let printed = folder.expect(&test("repeats-sync", options), 1, "violates \"linearizable\"");
    let mut rest = printed.as_str();
    for text in [", at sync log", "its disk works again", "a failed sync has lost", "s1 restarts"] {
        rest = rest.split_once(text).unwrap_or_else(|| panic!("{text}: {printed}")).1;
    }
}

fn a_disk_error_needs_a_write() {
    let folder = store();
    let command = test("none", "--nemesis disk-error --seeds 0..2 --set spared-points=write,sync");
    folder.expect(&command, 3, "no disk-error is tested");
    let echo =
        crate::common::test_of("echo", "--nemesis disk-error --time-limit 1 --seeds 0", "none");
    folder.expect(&echo, 3, "no disk-error is tested");
}

fn program(options: &str, bug: &str) -> String {
    let small = "--node-count 1 --time-limit 1 --rate 20 --nemesis-interval 0.3";
    format!("test -w g-set {small} {options} -- ./self durable-node {bug}")
}

fn a_program_is_crashed_between_two_calls() {
    let folder = Folder::new();
    let sentence = "n0 crashes before write set, after truncate set";
    folder.expect(
        &program("--nemesis crash --seeds 0..10 --save run.json", "in-place"),
        1,
        sentence,
    );
    assert!(folder.read("run.html").contains(sentence));
    let replayed = folder.expect("replay run.json --confirm-command", 0, sentence);
    assert!(!replayed.contains("differ"), "{replayed}");
    folder.expect(&program("--nemesis crash --seeds 0..10 --repeat 2", "none"), 0, "faults hit");

    let sparing = |points: &str| {
        let options = format!("--nemesis crash --seeds 0..10 --set 'spared-points={points}'");
        program(&options, "in-place")
    };
    let printed = folder.expect(&sparing("write set, after truncate set"), 0, "and spare ");
    assert!(!printed.contains("matches no point"), "{printed}");
    let misspelt = "--nemesis crash --seeds 0..10 --set 'spared-points=write sets' --max-steps 0";
    let note = "the spared point `write sets` matches no point";
    folder.expect(&program(misspelt, "in-place"), 1, note);
    assert!(!folder.expect(&sparing("all"), 0, "no violation").contains("faults hit"));
    folder.expect(&sparing("recovery"), 1, sentence);
    folder.expect(&sparing("boot"), 2, "`boot` names no point");
}

fn a_program_may_exit_at_a_disk_error_but_may_not_ignore_it() {
    let folder = Folder::new();
    let options = "--nemesis disk-error --seeds 0..10 --repeat 2";
    folder.expect(&program(options, "none"), 0, "no violation");
    let refusing = program("--nemesis disk-error --seeds 0..20 --json", "refuses-init");
    let refusing: Value = serde_json::from_str(&folder.expect(&refusing, 0, "")).unwrap();
    let hit = refusing["statistics"]["points"]["hit"].as_array().unwrap();
    assert!(hit.iter().any(|point| point["stage"] == "recovery"), "{refusing}");
    folder.expect(&program(options, "ignores-errors"), 1, "n0 is killed, and its disk works again");
}
