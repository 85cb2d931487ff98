//! The counts of nodes reach the test's own counters of source coverage, however a node ends.
//!
//! An instrumented build would take minutes, so this program puts its own counters into LLVM's
//! section. It is a program of its own, so that the other tests have no such section.
#![cfg(target_os = "linux")]

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;
use std::{env, fs, process, thread};

use seedbed_cluster::{Cluster, CrashTest, Program, Server, property};

#[expect(unsafe_code, reason = "it stands for the compiler's instrumentation")]
#[unsafe(link_section = "__llvm_prf_cnts")]
static COUNTERS: [AtomicU64; 5] = [const { AtomicU64::new(0) }; 5];

fn count(counter: &AtomicU64) {
    counter.fetch_add(1, Relaxed);
}

#[test]
fn each_node_counts_once_whether_it_is_killed_exits_or_aborts() {
    let [killed, exits, aborts, ..] = &COUNTERS;
    let server = Program::blocking(|_| {
        count(killed);
        thread::sleep(Duration::MAX);
    });
    let setup = |_| {
        count(exits);
        process::Command::new("true").status().unwrap();
    };
    Cluster::new()
        .preemptions(false)
        .server(Server::new(["s1"], server))
        .before_load(Program::blocking(setup))
        .blocking_clients::<()>(1, |_| {
            count(aborts);
            process::abort()
        })
        .simulate_seeds(0..1)
        .assert_violated(property::CLIENTS_EXIT_WITH_0);
    let counts = [killed, exits, aborts].map(|counter| counter.load(Relaxed));
    assert!(counts[0] > 0 && counts == [counts[0]; 3], "{counts:?}");
}

#[test]
fn the_closures_of_a_crash_test_count_and_write_no_profile() {
    let [.., command, check] = &COUNTERS;
    let save = |_| {
        count(command);
        assert_eq!(env::var("LLVM_PROFILE_FILE").unwrap(), "/dev/null");
        fs::write("file", "x")
    };
    let load = |_| {
        count(check);
        assert!(!fs::read("file").is_ok_and(|it| it.is_empty()), "it is empty");
    };
    CrashTest::new(save, load).without_power_loss().assert_fails("it is empty");
    assert!(command.load(Relaxed) > 0 && check.load(Relaxed) > 0);
}
