//! A gateway retries a deposit, and the bank can't tell a retry from a new deposit.

use std::collections::{HashMap, HashSet};
use std::sync::{Arc, Mutex};

use axum::http::StatusCode;
use seedbed_cluster::{Cluster, Fault};

use crate::SEEDS;
use crate::http::{Http, serve};

#[derive(Default)]
struct Bank {
    balances: HashMap<String, u64>,
    idempotency_keys: HashSet<String>,
}

async fn bank(has_keys: bool) {
    let bank = Arc::new(Mutex::new(Bank::default()));
    serve(move |deposit: String| async move {
        let Bank { balances, idempotency_keys } = &mut *bank.lock().unwrap();
        let balance = balances.entry(deposit.split(' ').next().unwrap().to_owned()).or_default();
        if !has_keys || idempotency_keys.insert(deposit) {
            *balance += 1;
        }
        balance.to_string()
    })
    .await;
}

async fn gateway() {
    let http = Http::with_timeout(300);
    serve(move |deposit: String| async move {
        for _ in 0..3 {
            if let Some(balance) = http.post("bank", &deposit).await {
                return Ok(balance);
            }
        }
        Err(StatusCode::BAD_GATEWAY)
    })
    .await;
}

fn cluster(has_keys: bool, fault: Fault) -> Cluster {
    Cluster::new()
        .servers(["bank"], 80, async move |_| bank(has_keys).await)
        .servers(["gateway"], 80, async |_| gateway().await)
        .clients(2, async |mut client| {
            let (http, mut sent) = (Http::with_timeout(2_000), 0);
            while let Some(step) = client.next().await {
                sent += 1;
                let deposit = format!("{} {sent}", client.name());
                if let Some(balance) = http.post("gateway", &deposit).await {
                    assert!(
                        balance.parse::<u64>().unwrap() <= sent,
                        "{sent} deposits give {balance}"
                    );
                    step.ok();
                }
            }
        })
        .faults([fault])
}

#[test]
fn bug_under_partitions() {
    cluster(false, Fault::Partition).simulate(SEEDS).assert_panics("deposits give");
}

#[test]
fn bug_under_loss() {
    cluster(false, Fault::Loss).simulate(SEEDS).assert_panics("deposits give");
}

#[test]
fn twin_under_partitions() {
    cluster(true, Fault::Partition).simulate(SEEDS).assert_holds();
}

#[test]
fn twin_under_loss() {
    cluster(true, Fault::Loss).simulate(SEEDS).assert_holds();
}
