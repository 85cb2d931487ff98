//! Runs the bank and two clients under faults, from 20 seeds.

use seedbed_cluster::{Cluster, Fault};

#[test]
fn each_deposit_counts_once() {
    Cluster::new()
        .servers(["bank"], 80, async |node| bank::serve(node.listen_address()).await)
        .clients(2, async |mut client| {
            let (bank, mut count) = (bank::Client::new("http://bank"), 1);
            while let Some(step) = client.next().await {
                let Some(balance) = bank.deposit(client.name(), count).await else { continue };
                assert!(balance == count, "deposit {count} gives the balance {balance}");
                count += 1;
                step.ok();
            }
        })
        .faults([Fault::Partition, Fault::Loss, Fault::Crash])
        .simulate(0..20)
        .assert_holds();
}
