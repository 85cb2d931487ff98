//! A page asks a recommender without a timeout, although it has a fallback.

use std::time::Duration;

use seedbed_cluster::{Cluster, Fault};
use tokio::time::{Instant, sleep};

use crate::SEEDS;
use crate::http::{Http, serve};

/// The page answers within `bound`, by its own clock: a client's link may stall, too.
async fn page(has_timeout: bool, bound: Duration) {
    let http = if has_timeout { Http::with_timeout(200) } else { Http::without_timeout() };
    serve(move || async move {
        let begin = Instant::now();
        let advice = http.post("advice", "").await;
        assert!(begin.elapsed() < bound, "a page takes {:?}", begin.elapsed());
        advice.unwrap_or("best sellers".to_owned())
    })
    .await;
}

fn cluster(has_timeout: bool, bound: Duration) -> Cluster {
    Cluster::new()
        .servers(["advice"], 80, async |_| serve(|| sleep(Duration::from_millis(20))).await)
        .servers(["page"], 80, async move |_| page(has_timeout, bound).await)
        .clients(1, async |mut client| {
            let http = Http::without_timeout();
            while let Some(step) = client.next().await {
                if http.post("page", "").await.is_some() {
                    step.ok();
                }
            }
        })
}

fn with_a_bound(has_timeout: bool) -> Cluster {
    cluster(has_timeout, Duration::from_secs(1)).faults([Fault::Partition])
}

/// Only a step that never ends is a failure. The client has no timeout either, so `page` is spared.
fn without_a_bound(has_timeout: bool) -> Cluster {
    cluster(has_timeout, Duration::MAX).faults([Fault::PowerLoss]).spare("page")
}

#[test]
fn bug_with_a_bound() {
    with_a_bound(false).simulate(SEEDS).assert_panics("a page takes");
}

#[test]
fn bug_without_a_bound() {
    without_a_bound(false).simulate(SEEDS).assert_violated("steps end");
}

#[test]
fn twin_with_a_bound() {
    with_a_bound(true).simulate(SEEDS).assert_holds();
}

#[test]
fn twin_without_a_bound() {
    without_a_bound(true).simulate(SEEDS).assert_holds();
}
