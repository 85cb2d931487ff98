//! A slow machine, for a single node and for the servers of a service.
#![cfg(target_os = "linux")]

use std::thread;
use std::time::{Duration, Instant};

use seedbed_cluster::Cluster;

use crate::service::{PORT, ask, serve, short};

const MILLISECOND: Duration = Duration::from_millis(1);

fn entry_is_fresh_after_a_sleep() {
    let inserted = Instant::now();
    thread::sleep(10 * MILLISECOND);
    assert!(inserted.elapsed() < 12 * MILLISECOND, "it has expired");
}

#[test]
fn a_sleep_ends_late_only_on_request_and_within_the_bound() {
    let cluster = || Cluster::blocking_single(entry_is_fresh_after_a_sleep).preemptions(false);
    cluster().simulate(0..3).assert_holds();
    cluster().max_delay(MILLISECOND).simulate(0..20).assert_holds();
    cluster().max_delay(20 * MILLISECOND).simulate(0..100).assert_panics("it has expired");
}

#[test]
#[should_panic = "this sleep ends 2 ms late"]
fn a_failure_shrinks_to_its_least_delay() {
    let cluster = Cluster::blocking_single(entry_is_fresh_after_a_sleep);
    cluster.max_delay(20 * MILLISECOND).simulate(0..100).assert_holds();
}

#[test]
#[ignore = "slow"]
fn a_slow_server_misses_the_timeout_of_its_client() {
    let cluster = || {
        let cluster = short().servers(["s1"], PORT, async |node| serve(node, str::to_owned).await);
        cluster.clients(1, async |mut client| {
            while let Some(step) = client.next().await {
                ask("hello").await.expect("the answer is late");
                step.ok();
            }
        })
    };
    cluster().max_delay(10 * MILLISECOND).simulate(0..5).assert_holds();
    cluster().max_delay(500 * MILLISECOND).simulate(0..20).assert_panics("the answer is late");
}

#[test]
#[should_panic = "`max_delay` has delayed no thread"]
fn seeds_without_a_delay_are_vacuous() {
    // The delays of this seed wait for events that the closure does not have.
    Cluster::blocking_single(|| ()).max_delay(MILLISECOND).simulate(3..4).assert_holds();
}

#[test]
#[should_panic = "`max_delay` must be from 0.001 to 7.5 s"]
fn a_delay_that_would_look_like_a_hang_is_refused() {
    Cluster::blocking_single(|| ())
        .max_delay(Duration::from_secs(30))
        .simulate(0..1)
        .assert_holds();
}
