//! Scripts that wait for events, hold data, and end one partition.
#![cfg(target_os = "linux")]

use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::time::{Duration, Instant};

use seedbed_cluster::{Cluster, Node, Script};

use crate::service::{ask_at, ask_within, serve, short};

const SECOND: Duration = Duration::from_secs(1);

/// Counts the requests, and logs and publishes each count.
async fn count(node: Node) {
    static COUNT: AtomicU64 = AtomicU64::new(0);
    let own = node.clone();
    serve(node, move |request| {
        let count = COUNT.fetch_add(1, SeqCst) + 1;
        println!("request {count} is {request}");
        own.publish(count);
        count.to_string()
    })
    .await
}

fn pair() -> Cluster {
    short().preemptions(false).servers(["a", "b"], crate::service::PORT, count)
}

fn check(script: impl AsyncFnOnce(Script) + Send + 'static) {
    pair().script(script).simulate(0..3).assert_holds();
}

#[test]
fn a_wait_sees_what_follows_its_beginning_while_other_tasks_run() {
    check(async |script| {
        ask_at("b", "early").await.unwrap();
        let early = script.wait_for_log(["a", "b"], "early", SECOND);
        let of_a = script.wait_for_log(["a"], "late", SECOND);
        let late = script.wait_for_log(["a", "b"], "late", Duration::MAX);
        let begin = Instant::now();
        let request = tokio::spawn(ask_at("b", "late"));
        let seen = late.await.unwrap();
        assert_eq!((seen.node.as_str(), seen.value.as_str()), ("b", "request 2 is late"));
        assert!(begin.elapsed() < SECOND / 5 && request.await.unwrap().is_some());

        assert_eq!(tokio::join!(early.into_future(), of_a.into_future()), (None, None));
        assert!((SECOND * 9 / 10..SECOND * 11 / 10).contains(&begin.elapsed()));
    });
}

#[test]
fn a_wait_for_a_value_sees_the_present_one_and_each_later_one() {
    check(async |script| {
        ask_at("a", "").await.unwrap();
        let equal_to = |wanted| script.wait_for_value(["a"], move |it: &u64| *it == wanted, SECOND);
        let [present, passing, never] = [1, 2, 4].map(equal_to);
        ask_at("a", "").await.unwrap();
        ask_at("a", "").await.unwrap();
        assert_eq!(passing.block().unwrap().value, 2);
        assert_eq!(present.await.unwrap().value, 1);
        assert_eq!(never.block(), None);
        assert_eq!(equal_to(2).block(), None);
    });
}

#[test]
fn a_wait_for_a_value_ends_as_soon_as_one_for_a_line() {
    check(async |script| {
        let line = script.wait_for_log(["a"], "request 1", SECOND);
        let value = script.wait_for_value(["a"], |_: &u64| true, SECOND);
        tokio::spawn(ask_at("a", ""));
        line.await.unwrap();
        let begin = Instant::now();
        value.block().unwrap();
        assert!(begin.elapsed() < SECOND / 2_000, "{:?}", begin.elapsed());
    });
}

#[test]
fn held_data_arrives_after_its_release_and_after_newer_data_of_other_links() {
    check(async |script| {
        script.hold(Script::NAME, "a");
        let is_sent = script.wait_for_data(Script::NAME, "a", "first", SECOND);
        let to_b = script.wait_for_data(Script::NAME, "b", "first", SECOND);
        let arrival = script.wait_for_log(["a"], "first", 2 * SECOND);
        let request = tokio::spawn(ask_within("a", "first", 10_000));
        assert_eq!(is_sent.await.unwrap().value, b"first\n");
        assert!(ask_at("b", "second").await.is_some());
        assert_eq!((arrival.await, to_b.await), (None, None));

        script.release(Script::NAME, "a");
        let begin = Instant::now();
        assert_eq!(request.await.unwrap().as_deref(), Some("1"));
        assert!(begin.elapsed() < SECOND / 5, "the data waits for a retransmission");
    });
}

#[test]
fn held_data_outlives_a_crash_of_its_sender() {
    check(async |script| {
        script.hold("a", Script::NAME);
        let answer = script.wait_for_data("a", Script::NAME, "", SECOND);
        let request = tokio::spawn(ask_within("a", "", 10_000));
        answer.await.unwrap();
        script.crash("a");
        tokio::time::sleep(SECOND).await;
        assert!(!request.is_finished());
        script.release("a", Script::NAME);
        assert_eq!(request.await.unwrap().as_deref(), Some("1"));
        ask_at("b", "").await.unwrap();
    });
}

#[test]
fn a_hold_delays_no_refusal_of_a_connection() {
    check(async |script| {
        script.hold("a", Script::NAME);
        script.crash("a");
        let begin = Instant::now();
        assert!(ask_within("a", "", 10_000).await.is_none() && begin.elapsed() < SECOND / 5);
        ask_at("b", "").await.unwrap();
    });
}

#[test]
fn one_partition_ends_alone() {
    check(async |script| {
        script.partition([Script::NAME], ["a"]);
        script.partition([Script::NAME], ["b"]);
        script.heal_partition(["b"], [Script::NAME]);
        assert!(ask_at("a", "").await.is_none() && ask_at("b", "").await.is_some());
    });
}

#[test]
fn a_report_counts_the_runs_with_each_outcome() {
    let cluster = pair().script(async |script| {
        let begin = Instant::now();
        ask_at("a", "").await.unwrap();
        script.note_outcome(if begin.elapsed() < SECOND / 50 { "fast" } else { "slow" });
        script.note_outcome("answered");
        script.note_outcome("answered");
    });
    let report = cluster.simulate(0..8);
    let [fast, slow] = ["fast", "slow"].map(|name| report.runs_with_outcome(name));
    assert!(fast > 0 && slow > 0 && fast + slow == 8, "{report}");
    assert_eq!(report.runs_with_outcome("lost"), 0);
    assert!(report.to_string().contains("the script notes \"answered\" in 8 runs"), "{report}");
}

#[test]
#[should_panic = "`script`: it has no partition `a | b` that it could end"]
fn a_partition_that_the_script_lacks_can_not_end() {
    check(async |script| script.heal_partition(["a"], ["b"]));
}

#[test]
#[should_panic = "`script`: it has no hold from b to a that it could end"]
fn a_hold_has_one_direction() {
    check(async |script| {
        script.hold("a", "b");
        script.release("b", "a");
    });
}

#[test]
#[should_panic = "there is no node `c`"]
fn a_wait_needs_known_nodes() {
    check(async |script| _ = script.wait_for_data("a", "c", "", SECOND));
}

#[test]
#[should_panic = "the script can't read the published value 1"]
fn a_value_of_another_type_fails_the_wait() {
    check(async |script| {
        ask_at("a", "").await.unwrap();
        script.wait_for_value(["a"], |_: &String| true, SECOND).await;
    });
}
