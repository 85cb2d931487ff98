//! A server that retries a refused system call makes its test incomplete, unless it serves.
#![cfg(target_os = "linux")]

use std::time::Duration;

use nix::errno::Errno;
use nix::fcntl::{SpliceFFlags, tee};
use seedbed_cluster::{Cluster, Node, Verdict};
use tokio::net::TcpListener;

use crate::service::{PORT, ask, serve, short};

/// Retries after each `pause`, or without one after a yield.
async fn retry(pause: Option<Duration>) {
    let stdin = std::io::stdin();
    while tee(&stdin, &stdin, 0, SpliceFFlags::empty()) == Err(Errno::ENOSYS) {
        match pause {
            Some(pause) => tokio::time::sleep(pause).await,
            None => tokio::task::yield_now().await,
        }
    }
}

fn with_client() -> Cluster {
    short().preemptions(false).clients(1, async |mut client| {
        while let Some(step) = client.next().await {
            if ask("").await.is_some() {
                step.ok();
            }
        }
    })
}

fn assert_is_incomplete(pause: Option<Duration>) {
    let server = async move |node: Node| {
        let _listener = TcpListener::bind(node.listen_address()).await;
        tokio::spawn(retry(pause)).await
    };
    // With preemptions, tokio has two workers between which the task can move.
    let cluster = with_client().preemptions(pause.is_none()).cpu_limit(Duration::from_secs(600));
    let report = cluster.servers(["s1"], PORT, server).simulate(0..1);
    assert_eq!(report.verdict(), Verdict::Incomplete, "{report}");
    assert!(report.to_string().contains("s1 keeps retrying the unsupported system call `tee`"));
}

#[test]
#[ignore = "slow"]
fn a_task_that_yields_between_its_retries_is_incomplete() {
    assert_is_incomplete(None);
}

#[test]
fn a_task_that_sleeps_between_its_retries_is_incomplete() {
    assert_is_incomplete(Some(Duration::from_millis(200)));
}

#[test]
fn a_server_that_serves_beside_its_retries_passes() {
    let server = async |node| {
        tokio::spawn(serve(node, str::to_owned));
        retry(Some(Duration::from_millis(50))).await;
    };
    with_client().servers(["s1"], PORT, server).simulate(0..1).assert_holds();
}
