//! A log acknowledges an entry after `flush`, which is no `fsync`.

use std::sync::Arc;

use seedbed_cluster::{Cluster, Fault};
use tokio::fs::File;
use tokio::io::AsyncWriteExt;
use tokio::sync::Mutex;

use crate::SEEDS;
use crate::http::{Http, serve};

async fn log(syncs: bool) {
    let file = File::options().append(true).create(true).open("log").await.unwrap();
    file.sync_all().await.unwrap();
    let file = Arc::new(Mutex::new(file));
    serve(move || async move {
        let mut file = file.lock().await;
        file.write_all(b"x").await.unwrap();
        file.flush().await.unwrap();
        if syncs {
            file.sync_data().await.unwrap();
        }
        file.metadata().await.unwrap().len().to_string()
    })
    .await;
}

fn cluster(syncs: bool) -> Cluster {
    Cluster::new()
        .servers(["log"], 80, async move |_| log(syncs).await)
        .clients(1, async |mut client| {
            let (http, mut last) = (Http::with_timeout(300), 0);
            while let Some(step) = client.next().await {
                if let Some(offset) = http.post("log", "").await {
                    let offset: u64 = offset.parse().unwrap();
                    assert!(offset > last, "the offset {offset} follows {last}");
                    last = offset;
                    step.ok();
                }
            }
        })
        .faults([Fault::PowerLoss])
}

#[test]
fn bug() {
    cluster(false).simulate(SEEDS).assert_panics("follows");
}

#[test]
fn twin() {
    cluster(true).simulate(SEEDS).assert_holds();
}
