//! What the two workloads of chitchat share. Members gossip over UDP, and take requests over TCP.

use std::error::Error;
use std::time::Duration;

use seedbed_cluster::{Client, Cluster, Node};
use tokio::io::AsyncReadExt;
use tokio::net::TcpStream;
use tokio::time::timeout;

const MEMBERS: [&str; 3] = ["a", "b", "c"];
pub const PORT: u16 = 7280;

pub type Outcome = Result<(), Box<dyn Error>>;

/// Starts a new generation of the member `$node`, and returns its handle. This is a macro because
/// each release of chitchat has its own types.
macro_rules! join {
    ($chitchat:ident, $node:ident, $interval:expr, $grace_period:expr) => {{
        use $crate::reported::gossip::PORT;
        let address = tokio::net::lookup_host(($node.name(), PORT)).await?.next().unwrap();
        let generation = std::time::UNIX_EPOCH.elapsed()?.as_millis().try_into()?;
        let config = $chitchat::ChitchatConfig {
            chitchat_id: $chitchat::ChitchatId::new($node.name().to_owned(), generation, address),
            cluster_id: "test".to_owned(),
            gossip_interval: $interval,
            listen_addr: $node.listen_address(),
            seed_nodes: $node.peers().iter().map(|peer| format!("{peer}:{PORT}")).collect(),
            failure_detector_config: $chitchat::FailureDetectorConfig {
                initial_interval: $interval,
                dead_node_grace_period: std::time::Duration::from_secs(10),
                ..Default::default()
            },
            marked_for_deletion_grace_period: $grace_period,
            catchup_callback: None,
            extra_liveness_predicate: None,
        };
        let keys = vec![("role".to_owned(), "member".to_owned())];
        $chitchat::spawn_chitchat(config, keys, &$chitchat::transport::UdpTransport).await?
    }};
}
pub(super) use join;

/// Asks the members in turn. A request is a connection, and its response is one byte.
async fn ask(mut client: Client) {
    for member in MEMBERS.into_iter().cycle() {
        let Some(step) = client.next().await else { return };
        let request = async { TcpStream::connect((member, PORT)).await?.read_u8().await };
        if let Ok(Ok(_)) = timeout(Duration::from_secs(1), request).await {
            step.ok();
        }
    }
}

pub fn cluster(member: impl AsyncFnOnce(Node) -> Outcome + Send + 'static) -> Cluster {
    Cluster::new().servers(MEMBERS, PORT, member).clients(1, ask).faults(super::FAULTS)
}
