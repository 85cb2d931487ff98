//! The threads, the stacks and the order of events in the message of a failure.

use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Mutex, mpsc};
use std::thread;
use std::time::Duration;

use seedbed_cluster::Cluster;

use crate::service::{PORT, short};

/// Asserts that `cluster` fails with a message that has `parts` in this order, and returns it.
#[track_caller]
fn expect(cluster: Cluster, seeds: Range<u64>, parts: &[&str]) -> String {
    let report = cluster.simulate(seeds);
    let panic = catch_unwind(AssertUnwindSafe(|| report.assert_holds())).unwrap_err();
    let message = *panic.downcast::<String>().unwrap();
    let mut rest = message.as_str();
    for part in parts {
        rest = rest.split_once(part).unwrap_or_else(|| panic!("no `{part}` in {message}")).1;
    }
    message
}

#[inline(never)]
fn increment(counter: &Mutex<u8>) {
    let read = *counter.lock().unwrap();
    eprintln!("a write, at which any seed can preempt");
    *counter.lock().unwrap() = read + 1;
}

#[inline(never)]
fn receive_nothing() {
    let (_sender, receiver) = mpsc::channel::<()>();
    receiver.recv().unwrap();
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn a_deadlock_lists_where_each_thread_waits() {
    let cluster = Cluster::blocking_single(|| {
        let reader = thread::Builder::new().name("reader".into()).spawn(receive_nothing);
        reader.unwrap().join().unwrap();
    });
    let parts = [
        "All threads wait",
        "the threads of c1:",
        "in the test harness",
        "(c1) waits for the end of thread ",
        "JoinHandle<_>::join\n",
        "(reader) waits for the futex at 0x",
        "Receiver<_>::recv\n",
        "in cluster::stacks::receive_nothing\n",
    ];
    let message = expect(cluster, 0..1, &parts);
    assert!(!message.contains("step timeout") && !message.contains("run_test"), "{message}");
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn a_hang_may_end_while_a_server_sleeps() {
    let cluster = short().blocking_servers(["s1"], PORT, |node| {
        let _listener = std::net::TcpListener::bind(node.listen_address()).unwrap();
        thread::sleep(Duration::from_secs(1_000));
    });
    let cluster = cluster.blocking_clients(1, |client| client.for_each(|_step| receive_nothing()));
    let parts = ["raise the step timeout", "(s1) sleeps until 1000.", "(c1) waits for the futex"];
    assert!(!expect(cluster, 0..1, &parts).contains("All threads wait"));
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn a_preemption_has_its_stack_and_its_place_in_the_log() {
    let cluster = Cluster::blocking_single(|| {
        eprintln!("before the race");
        let counter = Mutex::new(0);
        thread::scope(|scope| {
            for _ in 0..2 {
                let builder = thread::Builder::new().name("adder".into());
                builder.spawn_scoped(scope, || increment(&counter)).unwrap();
            }
        });
        assert_eq!(counter.into_inner().unwrap(), 2);
    });
    let parts = [
        "c1: final step",
        "c1 | before the race",
        "(adder) is preempted for ",
        "\n",
        "in cluster::stacks::increment\n",
        "panicked at",
        "c1 panics at",
    ];
    expect(cluster, 0..200, &parts);
}
