//! A member panics in its gossip task while keys are set and deleted.
//!
//! <https://github.com/quickwit-oss/chitchat/commit/18fc08ca48dd75a1789114726b4a58566c7e966a>

use std::time::Duration;

use seedbed_cluster::{Cluster, Node};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpListener;

use super::gossip::{self, Outcome};

const GOSSIP_INTERVAL: Duration = Duration::from_millis(500);
/// The lifetime of a tombstone is short, so that many expire during the load.
const GRACE_PERIOD: Duration = Duration::from_secs(1);

/// Each request sets a key, or deletes it if it is set.
async fn member(node: Node) -> Outcome {
    let handle = gossip::join!(chitchat, node, GOSSIP_INTERVAL, GRACE_PERIOD);
    let listener = TcpListener::bind(node.listen_address()).await?;
    let toggle = |state: &mut chitchat::NodeState| match state.get("task") {
        Some(_) => state.delete("task"),
        None => state.set("task", "running"),
    };
    loop {
        let (mut stream, _) = listener.accept().await?;
        handle.with_chitchat(|chitchat| toggle(chitchat.self_node_state())).await;
        _ = stream.write_u8(1).await;
    }
}

pub fn cluster() -> Cluster {
    gossip::cluster(member)
}
