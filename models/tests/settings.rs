//! What settings change: those of the protocols where no scenario shows it, and those of a world,
//! which are refused where they change nothing.

use models::locks::{lease_lock, lock_server};
use models::replication::master_slave::{self, Mode};
use seedbed::check::{CheckOptions, Verdict, check};
use seedbed::run::Runner;
use seedbed::scenario::{AnyScenario, Clocks, named};
use seedbed::trace::{TraceFile, VERSION};
use seedbed::world::settings;
use serde_json::{Value, json};

use crate::common::{assert_part_current, command, read, seedbed, temporary, until_failure};

/// Calls are linearizable only because reads wait for slaves, too.
#[test]
fn calls_that_do_not_wait_are_not_linearizable() {
    let semi_sync = master_slave::scenarios().remove(1);
    let hasty = semi_sync.with(|config| config.mode = Mode::Async).violates("linearizable");
    let checked = check(&hasty.instance(), CheckOptions::default());
    assert!(matches!(checked.verdict, Verdict::Violated(_)), "{:?}", checked.verdict);
}

/// `docs/reference/settings.md` has the same list as the command line: `UPDATE=1` rewrites it.
#[test]
fn the_page_and_the_help_texts_list_all_settings() {
    assert_part_current("docs/reference/settings.md", "settings", &settings::markdown());
    for name in ["check", "simulate"] {
        let output = command(&[name, "--help"]).env("COLUMNS", "80").output().expect("it runs");
        let help = String::from_utf8(output.stdout).expect("it is text");
        assert!(help.contains(settings::text(80).trim_end()), "{help}");
    }
    assert!(settings::text(80).lines().all(|line| line.chars().count() <= 80));
}

#[test]
fn a_node_without_a_role_is_named() {
    let told = |line: &str| {
        let output = seedbed(&Vec::from_iter(line.split(' ')));
        String::from_utf8(output.stdout).expect("it is text")
    };
    for (line, idle) in [
        ("check etcd-barrier/released --set nodes=7 --set clients=2", "n3, n4, n5, n6"),
        ("simulate majority/two-phases --seeds 0..2 --set nodes=8", "n7"),
    ] {
        let told = told(line);
        assert!(told.contains(&format!("no call or message involves {idle}\n")), "{told}");
    }
    let obeyed = told("check raft/votes --set nodes=5 --max-states 1000");
    assert!(obeyed.contains("nodes=5") && !obeyed.contains("may add nothing"), "{obeyed}");
}

/// A setting of the scenario that means nothing beside a new one is left out, and a bound on time
/// stays: it bounds traces.
#[test]
fn a_new_setting_may_take_the_meaning_of_others() {
    let timer = lock_server::scenarios().into_iter().find(|it| it.name == "lock-server/timer");
    let timer = AnyScenario::from(timer.expect("it is there"));
    let asynchronous = ["clocks=asynchronous".to_owned()];
    let params = timer.with_settings(&timer.small, &asynchronous).expect("it is a world");
    assert_eq!((params.horizon, params.skew, params.faults.jumps), (0, 0, 0));
    assert_eq!((params.drift, params.delay), (timer.small.drift, timer.small.delay));
    let args = ["check", "lock-server/timer", "--max-states", "1000", "--set", &asynchronous[0]];
    let told = String::from_utf8(seedbed(&args).stdout).expect("it is text");
    for left_out in ["left out: horizon=14", "left out: skew=1", "left out: jumps=1"] {
        assert!(told.contains(left_out), "{told}");
    }
}

/// A scenario without clocks may say how long things take: then `check` says whether its violation
/// is possible in time.
#[test]
#[ignore = "slow"]
fn an_asynchronous_scenario_may_bound_time() {
    let unfenced = lease_lock::scenarios().into_iter().find(|it| it.name == "lease-lock/unfenced");
    let in_time = |drift: u32| {
        let scenario = unfenced.clone().expect("it is there").drift(drift).asynchronous();
        assert_eq!((scenario.params.clocks, scenario.params.drift), (Clocks::Asynchronous, drift));
        let scenario = AnyScenario::from(scenario);
        let found =
            scenario.check(&scenario.small, CheckOptions::default()).expect("it is checked");
        let file = TraceFile {
            version: VERSION,
            scenario: found.scenario,
            from: "check".to_owned(),
            violation: found.verdict.violation().cloned(),
            kept_by: None,
            params: found.params,
            hosted: None,
            trace: found.trace,
            cycle: None,
        };
        scenario.in_time(&file).expect("its trace has a timer").to_string()
    };
    assert!(in_time(1).contains("impossible"), "{}", in_time(1));
    assert!(!in_time(2).contains("impossible"), "{}", in_time(2));
}

/// No scenario here has a setting that means nothing, or acts by clocks that stand still.
#[test]
fn no_world_of_the_catalogue_is_refused() {
    let catalogue = models::scenarios();
    for scenario in &catalogue {
        for params in [&scenario.small, &scenario.large] {
            let fitted = scenario.fitted(params);
            assert!(fitted.is_ok(), "{}: {}", scenario.name, fitted.unwrap_err());
        }
    }
    // These read clocks that stand still, and note the time.
    let how = until_failure(0..3);
    for name in ["lock-server/released", "leader-lease/renewed", "quorum-lock/restart"] {
        let scenario = named(&catalogue, name).unwrap_or_else(|| panic!("there is no {name}"));
        let found =
            scenario.simulate(&scenario.large, Runner::Fast, &how).expect("it is simulated");
        let is_about_clocks = found.notes.iter().any(|note| note.contains("clock"));
        assert!(found.vacuous.is_none() && !is_about_clocks, "{found}");
    }
}

#[test]
#[ignore = "slow"]
fn check_and_replay_name_the_settings_that_a_bug_needs() {
    let folder = crate::common::temporary();
    let file = folder.path().join("x.json");
    let path = file.to_str().unwrap();
    let output = |args: &[&str]| String::from_utf8(crate::common::seedbed(args).stdout).unwrap();
    let check = [
        "check",
        "lamport-mutex/fifo",
        "--set",
        "connections=true",
        "--set",
        "breaks=1",
        "--save",
        path,
    ];
    let checked = output(&check);
    let saved = std::fs::read_to_string(&file).unwrap();
    assert!(saved.contains("\"connection n1->n0#0 breaks at n1\""), "{saved}");
    std::fs::write(&file, saved.replace("\"check\"", "\"a note\"")).unwrap();
    for text in [checked, output(&["replay", path])] {
        let first = text.lines().next().unwrap();
        assert!(
            first.contains("violate") && first.ends_with("connections=true breaks=1)"),
            "{text}"
        );
    }
    let replayed: serde_json::Value =
        serde_json::from_str(&output(&["replay", path, "--json"])).unwrap();
    assert_eq!(replayed["settings"]["breaks"], 1);
    assert!(output(&["export", path, "--to", "itf"]).contains("--set breaks=1"));
}

#[test]
fn list_and_run_name_the_budgets_of_named_faults() {
    let output = |line: &str| crate::common::seedbed(&Vec::from_iter(line.split(' '))).stdout;
    assert!(String::from_utf8(output("list wal/correct")).unwrap().contains(" fsync_failures=1"));
    let run = output("run pipeline/keeps-queue --seeds 0..2 --cell-seeds 2 --json");
    let run: serde_json::Value = serde_json::from_slice(&run).unwrap();
    assert_eq!(run["settings"]["pipeline/keeps-queue"]["small"]["breaks"], 1);
}

#[test]
fn a_bad_budget_of_a_named_fault_is_a_bad_value() {
    let refused =
        crate::common::seedbed(&["check", "kafka/clean-election", "--set", "lag_timeouts=-1"]);
    let error = String::from_utf8(refused.stderr).unwrap();
    assert!(error.contains("`-1` is not a valid value for `lag_timeouts`"), "{error}");
}

/// Kafka's scenarios declare this fault inside `adapt`.
#[test]
fn each_named_fault_of_a_world_can_be_set() {
    let check = |set| seedbed(&["check", "kafka/failover", "--max-states", "1", "--set", set]);
    let report = String::from_utf8(check("lag_timeouts=300").stdout).expect("it is text");
    assert!(report.contains("lag_timeouts=300"), "{report}");
    let refusal = String::from_utf8(check("lag_timeout=1").stderr).expect("it is text");
    assert!(refusal.contains("`lag_timeouts`"), "{refusal}");
}

#[test]
#[ignore = "slow"]
fn an_edited_trace_keeps_its_text_and_has_its_unknown_names_reported() {
    let folder = temporary();
    let path = folder.path().join("trace.json");
    let name = path.to_str().expect("it is text");
    seedbed(&["check", "wal/retries-fsync", "--save", name]);
    let saved: Value = serde_json::from_str(&read(&path)).expect("it is JSON");
    let edited = |arguments: &[&str], edit: &dyn Fn(&mut Value)| {
        let mut file = saved.clone();
        edit(&mut file);
        std::fs::write(&path, file.to_string()).expect("the folder exists");
        let output = seedbed(arguments);
        assert!(output.status.success(), "{output:?}");
        [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).expect("it is text"))
    };
    let replay = ["replay", name];
    let [_, warning] = edited(&replay, &|file| drop(file.as_object_mut().unwrap().remove("from")));
    assert_eq!(warning, "");
    let [_, warning] = edited(&replay, &|file| file["settings"]["fsync_failure"] = json!(0));
    assert!(warning.contains("`fsync_failure` is unknown"), "{warning}");
    assert!(warning.contains("`fsync_failures`?"), "{warning}");
    let [_, warning] = edited(&replay, &|file| file["property"] = json!("none"));
    assert!(warning.contains("\"none\" is unknown"), "{warning}");
    for format in ["itf", "html"] {
        let [export, _] = edited(&["export", name, "--to", format], &|file| {
            file["from"] = json!("rerun with --jobs 1; then look");
            file["property"] = file["violation"]["property"].clone();
        });
        assert!(export.contains("rerun with --jobs 1; then look; only "), "{format}");
        assert!(export.contains("fsync_failures=1"), "{format}");
    }
}
