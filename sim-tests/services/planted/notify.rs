//! A lost wake-up of tokio's `Notify`, in a debug build of tokio.

use std::sync::atomic::{AtomicBool, Ordering::SeqCst};

use seedbed_cluster::Cluster;

/// The task must run before its parent goes on, and then stop before it waits.
#[test]
fn a_task_that_checks_before_it_subscribes_misses_its_notification() {
    static FLAG: AtomicBool = AtomicBool::new(false);
    static CHANGED: tokio::sync::Notify = tokio::sync::Notify::const_new();
    let cluster = Cluster::single(async || {
        let task = tokio::spawn(async {
            if !FLAG.load(SeqCst) {
                CHANGED.notified().await;
            }
        });
        FLAG.store(true, SeqCst);
        CHANGED.notify_waiters();
        task.await.unwrap();
    });
    cluster.simulate(0..3_000).assert_violated("steps end");
}
