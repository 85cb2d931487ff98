//! Runs the bank and two clients under faults, from 20 seeds.

use seedbed_cluster::{Cluster, Fault};

#[test]
fn each_deposit_counts_once() {
    Cluster::new()
        .servers(["bank"], 80, async |node| bank::serve(node.listen_address()).await)
        .clients(2, async |mut client| {
            let (bank, mut sent) = (bank::Client::new("http://bank"), 0);
            while let Some(step) = client.next().await {
                sent += 1;
                let Some(balance) = bank.deposit(client.name(), sent).await else { continue };
                assert!(balance <= sent, "{sent} deposits give {balance}");
                step.ok();
            }
        })
        .faults([Fault::Partition, Fault::Crash])
        .simulate(0..20)
        .assert_holds();
}
