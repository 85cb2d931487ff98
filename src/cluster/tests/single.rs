//! One closure alone, repeated from seeds.

use std::sync::{Arc, Mutex, mpsc};
use std::thread;
use std::time::Duration;

use seedbed_cluster::Cluster;

/// Reads a counter under its lock, and writes it under the lock again unless `is_atomic`.
pub fn increment(counter: &Mutex<u8>, is_atomic: bool) {
    let mut guard = counter.lock().unwrap();
    let read = *guard;
    if !is_atomic {
        drop(guard);
        guard = counter.lock().unwrap();
    }
    *guard = read + 1;
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn a_race_between_threads_is_found() {
    let cluster = |is_atomic| {
        Cluster::blocking_single(move || {
            let counter = Mutex::new(0);
            thread::scope(|scope| {
                for _ in 0..2 {
                    scope.spawn(|| increment(&counter, is_atomic));
                }
            });
            assert_eq!(counter.into_inner().unwrap(), 2, "an update is lost");
        })
    };
    cluster(false).simulate(0..2_000).assert_panics("an update is lost");
    cluster(true).simulate(0..50).assert_holds();
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
#[cfg_attr(target_os = "linux", ignore = "slow")]
fn a_race_between_tasks_is_found() {
    let cluster = |is_atomic| {
        Cluster::single(async move || {
            let counter = Arc::new(Mutex::new(0));
            let tasks = [0; 4].map(|_| {
                let counter = Arc::clone(&counter);
                tokio::spawn(async move { increment(&counter, is_atomic) })
            });
            for task in tasks {
                task.await.unwrap();
            }
            assert_eq!(*counter.lock().unwrap(), 4, "an update is lost");
        })
    };
    cluster(false).simulate(0..5_000).assert_panics("an update is lost");
    cluster(true).simulate(0..50).assert_holds();
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn time_is_virtual_and_a_deadlock_is_a_violation() {
    let sleeps = Cluster::single(async || tokio::time::sleep(Duration::from_secs(25)).await);
    sleeps.simulate(0..3).assert_holds();
    let waits = Cluster::blocking_single(|| {
        let (_sender, receiver) = mpsc::channel::<()>();
        receiver.recv()
    });
    waits.simulate(0..1).assert_violated("steps end");
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn an_error_is_a_violation() {
    let cluster = Cluster::blocking_single(|| Err::<(), _>("it fails"));
    cluster.simulate(0..1).assert_violated("clients exit with 0");
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn a_closure_may_catch_a_panic_if_the_test_says_so() {
    let cluster = || {
        Cluster::blocking_single(|| assert!(thread::spawn(|| panic!("on purpose")).join().is_err()))
    };
    cluster().simulate(0..1).assert_panics("on purpose");
    cluster().may_catch_panics().simulate(0..1).assert_holds();
}
