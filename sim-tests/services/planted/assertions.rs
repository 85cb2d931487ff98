//! The assertions of the crate `antithesis_sdk`.

use antithesis_sdk::prelude::*;
use seedbed_cluster::Cluster;

use crate::http::{Http, serve};

/// The server's counter must stay below `limit`, and never reaches 1,000.
fn cluster(limit: u64) -> Cluster {
    let handler = move |count: String| async move {
        let count: u64 = count.parse().unwrap();
        assert_always!(count < limit, "the count is below the limit");
        assert_sometimes!(count == 3, "the count is three");
        assert_sometimes!(count == 1_000, "the count is a thousand");
        match count {
            2 => assert_reachable!("the second request"),
            7 if limit == 777 => assert_unreachable!("the seventh request"),
            1_000 => assert_reachable!("the thousandth request"),
            _ => {}
        }
    };
    Cluster::new()
        .servers(["counter"], 80, async move |_| {
            antithesis_init();
            serve(handler).await;
        })
        .clients(1, async |mut client| {
            let (http, mut count) = (Http::without_timeout(), 0);
            while let Some(step) = client.next().await {
                count += 1;
                http.post("counter", &count.to_string()).await.unwrap();
                step.ok();
            }
        })
}

#[test]
fn assertions_that_are_not_required_may_be_unreached() {
    let required = ["the count is below the limit", "the count is three", "the second request"];
    required.into_iter().fold(cluster(500), Cluster::require).simulate(0..2).assert_holds();
}

#[test]
fn a_false_always_is_a_violation() {
    cluster(5).simulate(0..2).assert_violated("the count is below the limit");
}

#[test]
fn a_reached_unreachable_is_a_violation() {
    cluster(777).simulate(0..2).assert_violated("the seventh request");
}

#[test]
#[should_panic = "\"the count is a thousand\" is never reached, or never true"]
fn a_required_sometimes_must_be_true() {
    cluster(500).require("the count is a thousand").simulate(0..2).assert_holds();
}

#[test]
#[should_panic = "\"the thousandth request\" is never reached"]
fn a_required_reachable_must_be_reached() {
    cluster(500).require("the thousandth request").simulate(0..2).assert_holds();
}
