//! What stock tokio does in a node. All that the nodes log is part of a run's digest, and the first
//! seed runs twice, so these tests also show that it repeats.

use std::collections::HashSet;
use std::thread;
use std::time::{Duration, SystemTime};

use seedbed_cluster::{Cluster, Fault};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpStream, lookup_host};
use tokio::signal::unix::{SignalKind, signal};

use crate::http::{Http, serve};

/// A text with much that differs between two real runs.
async fn observations() -> String {
    let tasks = Vec::from_iter((0..4).map(|_| tokio::spawn(async { thread::current().id() })));
    let mut threads = vec![tokio::task::spawn_blocking(|| thread::current().id()).await.unwrap()];
    for task in tasks {
        threads.push(task.await.unwrap());
    }
    let branch = tokio::select! { () = async {} => 0, () = async {} => 1 };
    tokio::time::sleep(Duration::from_millis(3)).await;
    tokio::fs::write("file", "text").await.unwrap();
    let (order, address) = (HashSet::from([1, 2, 3]), Box::new(0));
    format!("{threads:?} {branch} {order:?} {address:p} {:?}", SystemTime::now())
}

async fn tour(workers: usize) {
    assert_eq!(tokio::runtime::Handle::current().metrics().num_workers(), workers);
    assert_eq!(lookup_host("one:80").await.unwrap().count(), 1);
    assert!(lookup_host("nobody:80").await.is_err());
    let _handler = signal(SignalKind::terminate()).unwrap();
    serve(observations).await;
}

#[tokio::main(flavor = "current_thread")]
async fn on_one_thread() {
    tour(1).await;
}

#[test]
fn both_runtimes_repeat_under_all_faults() {
    use Fault::*;

    Cluster::new()
        .blocking_servers(["one"], 80, |_| on_one_thread())
        .servers(["two", "three"], 80, async |_| tour(2).await)
        .clients(2, async |mut client| {
            let (http, mut hosts) =
                (Http::with_timeout(300), ["one", "two", "three"].iter().cycle());
            while let Some(step) = client.next().await {
                if let Some(answer) = http.post(hosts.next().unwrap(), "").await {
                    println!("{answer}");
                    step.ok();
                }
            }
        })
        .faults([Partition, Loss, Duplication, Pause, Crash, PowerLoss, ClockSkew, ClockJump])
        .simulate(0..5)
        .assert_holds();
}

/// This test is inside a runtime, and has two clusters with an outside command.
#[tokio::test]
async fn redis_forgets_in_a_crash() {
    let cluster = || {
        let cache =
            Cluster::new().server_command("cache", 6379, "redis-server --protected-mode no");
        cache.clients(1, async |mut client| {
            let mut last = 0;
            while let Some(step) = client.next().await {
                let Ok(stream) = TcpStream::connect("cache:6379").await else { continue };
                let (mut stream, mut line) = (BufReader::new(stream), String::new());
                let _ = stream.write_all(b"INCR n\r\n").await;
                if let Ok(2..) = stream.read_line(&mut line).await {
                    let count: u64 = line[1..].trim().parse().unwrap();
                    assert!(count > last, "{count} follows {last}");
                    last = count;
                    step.ok();
                }
            }
        })
    };
    cluster().simulate(0..2).assert_holds();
    cluster().faults([Fault::Crash]).simulate(0..2).assert_panics("follows");
}
