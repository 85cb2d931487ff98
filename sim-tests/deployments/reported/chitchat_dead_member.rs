//! A dead member comes back after its garbage collection, without a new heartbeat.
//!
//! <https://github.com/quickwit-oss/chitchat/pull/155>

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use seedbed_cluster::{Cluster, Fault, Node};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpListener;

use super::gossip::{self, Outcome};
use crate::membership;

const GOSSIP_INTERVAL: Duration = Duration::from_secs(1);

async fn member(node: Node) -> Outcome {
    let handle = gossip::join!(membership, node, GOSSIP_INTERVAL, Duration::from_secs(3600));
    let listener = TcpListener::bind(node.listen_address()).await?;
    let mut ticks = tokio::time::interval(GOSSIP_INTERVAL / 2);
    let (mut heartbeats, mut known) = (BTreeMap::new(), BTreeSet::new());
    loop {
        tokio::select! {
            request = listener.accept() => drop(request?.0.write_u8(1).await),
            _ = ticks.tick() => {}
        }
        let states = handle.with_chitchat(|chitchat| chitchat.node_states().clone()).await;
        for (id, state) in &states {
            let is_newer =
                heartbeats.insert(id.clone(), state.heartbeat()) < Some(state.heartbeat());
            assert!(is_newer || known.contains(id), "a removed member comes back: {id:?}");
        }
        known = states.into_keys().collect();
    }
}

/// Each crash leaves a dead member, since a restart begins a new generation.
pub fn cluster() -> Cluster {
    gossip::cluster(member).faults([Fault::Crash])
}
