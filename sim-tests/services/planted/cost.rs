//! A minimal cluster on axum, which has no bug: three nodes, and 50 steps in each seed.

use seedbed_cluster::Cluster;

use crate::SEEDS;
use crate::http::{Http, serve};

#[test]
fn an_echo_holds() {
    Cluster::new()
        .servers(["echo"], 80, async |_| serve(|body: String| async { body }).await)
        .clients(2, async |mut client| {
            let http = Http::without_timeout();
            while let Some(step) = client.next().await {
                assert_eq!(http.post("echo", "hello").await.unwrap(), "hello");
                step.ok();
            }
        })
        .simulate(SEEDS)
        .assert_holds();
}
