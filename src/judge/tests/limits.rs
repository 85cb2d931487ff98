//! Every model respects the memory limit, and no limit hides a violation.
//!
//! The limit applies to the whole process, so each test runs in a process of its own.

use std::process::Command;
use std::time::Duration;

use seedbed_judge::recorded::{Judgement, UNLIMITED};

use crate::common::{Recording, edn};

const LIMIT: u64 = 100 << 20;

/// Runs a test of this file [`alone`]. It must keep the limit within a tenth.
fn in_own_process(name: &str, test: impl FnOnce()) {
    alone(name, || {
        test();
        let status = std::fs::read_to_string("/proc/self/status").unwrap();
        let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
        let kilobytes: u64 = peak.trim_end_matches("kB").trim().parse().unwrap();
        assert!(kilobytes << 10 <= LIMIT + LIMIT / 10, "the peak is {kilobytes} kB");
    });
}

/// Runs a test of this file again, in a process of its own with 4 GB of addresses.
fn alone(name: &str, test: impl FnOnce()) {
    const INNER: &str = "SEEDBED_HAS_OWN_PROCESS";
    if std::env::var_os(INNER).is_some() {
        return test();
    }
    let output = Command::new("sh")
        .args(["-c", "ulimit -v 4194304 && exec \"$0\" \"$@\""])
        .arg(std::env::current_exe().unwrap())
        .args(["--include-ignored", "--exact", &format!("limits::{name}")])
        .env(INNER, "1")
        .output()
        .unwrap();
    let said = String::from_utf8_lossy(&output.stdout);
    assert!(said.contains("1 passed"), "{said}{}", String::from_utf8_lossy(&output.stderr));
}

fn judged(calls: &str, object: &str, models: &str) -> Judgement {
    let mut history = Recording::of(&edn(calls)).models(models);
    history.request.bytes_max = Some(LIMIT);
    history.request.options.budget = UNLIMITED;
    history.request.options.time = Some(Duration::from_secs(120));
    history.judged(object)
}

/// Each process writes its own value and reads it.
fn many_processes(processes: usize) -> String {
    Vec::from_iter((0..processes).map(|n| format!("{n} write {n}; {n} read -> {n}"))).join(";")
}

fn verdicts(judgement: &Judgement) -> Vec<&'static str> {
    judgement.models.iter().map(|result| result.verdict.word()).collect()
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn what_linearizability_implies_holds_for_many_processes() {
    in_own_process("what_linearizability_implies_holds_for_many_processes", || {
        let calls = many_processes(25_000);
        assert_eq!(verdicts(&judged(&calls, "register", "causal")), ["holds"]);
        assert_eq!(judged(&calls, "register", "all").exit_status(), 0);
    });
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
#[cfg_attr(target_os = "linux", ignore = "slow")]
fn many_short_sessions_need_no_large_table() {
    in_own_process("many_short_sessions_need_no_large_table", || {
        let calls = many_processes(25_000) + "; 30000 read -> 0";
        assert_eq!(verdicts(&judged(&calls, "register", "causal")), ["holds"]);
        let calls = calls + "; 30000 write -1; 30001 read -> -1; 30001 read -> 0";
        assert_eq!(verdicts(&judged(&calls, "register", "causal")), ["violated"]);
    });
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn a_table_that_does_not_fit_leaves_only_its_model_unknown() {
    in_own_process("a_table_that_does_not_fit_leaves_only_its_model_unknown", || {
        // All sessions overlap, so none can be joined.
        let writes = String::from_iter((0..25_000).map(|n| format!("{n} write {n};")));
        let reads = String::from_iter((0..25_000).map(|n| format!("{n} read -> {n};")));
        let calls = writes + &reads + "30000 read -> 0";
        let models = "linearizable,causal,causal-convergence,weak-causal,cache,writes-follow-reads";
        let judgement = judged(&calls, "register", models);
        let expected = ["violated", "unknown", "unknown", "unknown", "holds", "unknown"];
        assert_eq!(verdicts(&judgement), expected, "{judgement}");
        let said = judgement.to_string();
        assert!(said.contains("vector clocks of 50001 accesses") && said.contains("`--memory"));
    });
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
#[cfg_attr(target_os = "linux", ignore = "slow")]
fn a_search_ends_when_the_memory_is_full() {
    in_own_process("a_search_ends_when_the_memory_is_full", || {
        // Each set of these transfers leads to other balances, and none to those that are read.
        let transfer =
            |n: u32| format!("{n} transfer {{:from 0 :to 1 :amount {}}} -> ?nil;", 2 << n);
        let transfers = String::from_iter((1..28).map(transfer));
        let calls = format!("0 read -> [2000000000 0]; {transfers} 0 read -> [1999999999 1]");
        let judgement = judged(&calls, "bank", "linearizable");
        assert!(judgement.to_string().contains("The memory ran out"), "{judgement}");
    });
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn values_that_repeat_need_no_table_of_reads_and_writes() {
    in_own_process("values_that_repeat_need_no_table_of_reads_and_writes", || {
        let pair = |n: usize| format!("0 write {0}; 0 read -> {0}", n % 2);
        let calls = Vec::from_iter((0..20_000).map(pair)).join(";");
        // The stale read keeps linearizability from deciding.
        let calls = format!("0 write 2; 1 write 3; 2 read -> 2; {calls}");
        assert_eq!(verdicts(&judged(&calls, "register", "cache")), ["holds"]);
    });
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn a_violation_among_many_keys_is_explained() {
    in_own_process("a_violation_among_many_keys_is_explained", || {
        let writes = String::from_iter((0..10_000).map(|n| format!("{n} put [{n} 1];")));
        let judgement = judged(&(writes + "0 get [5000 nil] -> [5000 nil]"), "kv", "regular");
        assert_eq!(judgement.models[0].core.len(), 2, "{judgement}");
        assert!(judgement.to_string().contains("the initial value"), "{judgement}");
    });
}

/// A cycle of causality through all processes: no call of it can be left out.
fn long_cycle(processes: usize) -> String {
    let link = |n: usize| format!("{n} read -> {n}; {n} write {}", (n + 1) % processes);
    Vec::from_iter((0..processes).map(link)).join(";")
}

#[test]
#[ignore = "nightly"]
fn nightly_a_violation_is_shown_if_its_explanation_does_not_fit() {
    in_own_process("nightly_a_violation_is_shown_if_its_explanation_does_not_fit", || {
        let judgement = judged(&long_cycle(400), "register", "weak-causal");
        assert_eq!(verdicts(&judgement), ["violated"]);
    });
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
#[cfg_attr(target_os = "linux", ignore = "slow")]
fn a_core_that_does_not_fit_into_the_report_is_not_listed() {
    in_own_process("a_core_that_does_not_fit_into_the_report_is_not_listed", || {
        let judgement = judged(&long_cycle(600), "register", "cache");
        assert_eq!(verdicts(&judgement), ["violated"]);
        assert!(
            judgement.to_string().contains("not enough memory to list the 1200 calls"),
            "{judgement}"
        );
    });
}

/// The abandoned explanation goes on until its process ends, and would slow down the other tests.
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn a_violation_is_shown_if_the_time_ends_during_its_explanation() {
    alone("a_violation_is_shown_if_the_time_ends_during_its_explanation", || {
        let mut history = Recording::of(&edn(&long_cycle(10_000))).models("cache");
        history.request.options.time = Some(Duration::from_secs(2));
        assert_eq!(verdicts(&history.judged("register")), ["violated"]);
    });
}
