//! A handler reads the next order number, awaits something, and only then counts on.

use std::sync::{Arc, Mutex};

use seedbed_cluster::Cluster;
use seedbed_cluster::objects::UniqueIds;

use crate::SEEDS;
use crate::http::{Http, serve};

/// What the handler awaits.
#[derive(Clone, Copy)]
enum Awaited {
    Request,
    File,
}

async fn shop(awaited: Awaited, is_atomic: bool) {
    let (next, http) = (Arc::new(Mutex::new(0_u64)), Http::with_timeout(300));
    serve(move || async move {
        let number = {
            let mut next = next.lock().unwrap();
            *next += u64::from(is_atomic);
            *next
        };
        match awaited {
            Awaited::Request => drop(http.post("audit", "order").await),
            Awaited::File => tokio::fs::write(format!("order-{number}"), "order").await.unwrap(),
        }
        if !is_atomic {
            *next.lock().unwrap() = number + 1;
        }
        number.to_string()
    })
    .await;
}

fn cluster(awaited: Awaited, is_atomic: bool) -> Cluster<UniqueIds> {
    Cluster::new()
        .history(UniqueIds)
        .servers(["audit"], 80, async |_| serve(|| async {}).await)
        .servers(["shop"], 80, async move |_| shop(awaited, is_atomic).await)
        .clients(2, async |mut client| {
            let http = Http::with_timeout(2_000);
            while let Some(reply) = client.next().await {
                if let Some(number) = http.post("shop", "").await {
                    reply.returns(number);
                }
            }
        })
}

#[test]
fn bug_across_a_request() {
    cluster(Awaited::Request, false).simulate(SEEDS).assert_violated("unique-ids");
}

#[test]
fn bug_across_a_file() {
    cluster(Awaited::File, false).simulate(SEEDS).assert_violated("unique-ids");
}

#[test]
fn twin_across_a_request() {
    cluster(Awaited::Request, true).simulate(SEEDS).assert_holds();
}

#[test]
fn twin_across_a_file() {
    cluster(Awaited::File, true).simulate(SEEDS).assert_holds();
}
