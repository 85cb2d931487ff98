//! The messages between the controller, the brokers and the clients.
//!
//! Brokers send heartbeats and changes of the ISR to the controller, and get its metadata.
//! Followers fetch from the leader. The producer and the consumer ask the controller for the
//! leader, and write or read there. The epochs in these messages let a receiver recognise one that
//! is late.

use std::collections::{BTreeMap, BTreeSet};

use seedbed::connections::ConnectionId;
use seedbed::prelude::*;

use super::log::{LeaderEpoch, LogEnd, Record};
use super::{FIRST_LEADER, Kafka, brokers};

/// The number of a broker's incarnation, from 1.
pub type BrokerEpoch = u32;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Msg {
    /// To the controller. The first heartbeat of a broker epoch registers the broker.
    Heartbeat {
        broker_epoch: BrokerEpoch,
        lost_power: bool,
        metadata_version: u32,
    },
    /// From the controller to a broker.
    Metadata(Metadata),
    /// The leader asks the controller to change the ISR, if that is still in this partition epoch.
    AlterPartition {
        partition_epoch: u32,
        change: IsrChange,
    },
    /// From a follower. The leader holds the request until it has something new.
    Fetch(Fetch),
    /// A fetch by offset alone, as before KIP-279 after the truncation. Only a variant sends it.
    FetchByOffset(Fetch),
    /// The records that follow the end of the follower's log.
    FetchResponse {
        leader_epoch: LeaderEpoch,
        after: LogEnd,
        records: Vec<Record>,
        high_watermark: usize,
    },
    /// The follower's log, which ends at `after`, is no prefix of the leader's. `epoch_end` is
    /// where the follower's last epoch ends at the leader.
    DivergingEpoch {
        leader_epoch: LeaderEpoch,
        after: LogEnd,
        epoch_end: LogEnd,
    },
    /// A client asks the controller for the leader.
    MetadataRequest,
    MetadataResponse {
        leader: NodeId,
    },
    Produce {
        sequence: u32,
        value: u32,
    },
    ProduceResponse {
        sequence: u32,
        offset: usize,
    },
    /// From the consumer. The leader holds the request until it has committed records for it.
    ConsumerFetch {
        offset: usize,
    },
    ConsumerFetchResponse {
        offset: usize,
        records: Vec<Record>,
    },
    /// A connection to the receiver has ended, so its latest fetch or the response may be lost, or
    /// overtaken by an older one. A follower then fetches again.
    FetchSessionError,
    /// From the node's own network layer: this connection has broken, or was refused.
    Disconnected(ConnectionId),
}

impl From<ConnectionId> for Msg {
    fn from(connection: ConnectionId) -> Msg {
        Msg::Disconnected(connection)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Fetch {
    pub leader_epoch: LeaderEpoch,
    pub broker_epoch: BrokerEpoch,
    pub log_end: LogEnd,
    pub high_watermark: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum IsrChange {
    /// The follower has caught up, with a fetch in this broker epoch.
    Expand {
        follower: NodeId,
        broker_epoch: BrokerEpoch,
    },
    Shrink {
        follower: NodeId,
    },
}

/// The controller's state of the partition and of the brokers.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Metadata {
    /// Grows with each change. Version 0 is that of a broker that knows nothing yet.
    pub version: u32,
    pub leader: Option<NodeId>,
    pub leader_epoch: LeaderEpoch,
    /// Grows with each change of the leader or the ISR, and with each refused change.
    pub partition_epoch: u32,
    pub isr: BTreeSet<NodeId>,
    /// The eligible leader replicas: they are not in the ISR, but have all committed records.
    pub elr: BTreeSet<NodeId>,
    pub broker_epochs: BTreeMap<NodeId, BrokerEpoch>,
    /// The brokers whose sessions have timed out.
    pub fenced: BTreeSet<NodeId>,
}

impl Metadata {
    /// The state at the start, which all nodes know: every broker is registered and in sync.
    pub fn initial(ctx: &Context<Kafka>) -> Metadata {
        Metadata {
            version: 1,
            leader: Some(FIRST_LEADER),
            leader_epoch: 1,
            partition_epoch: 1,
            isr: brokers(ctx).collect(),
            elr: BTreeSet::new(),
            broker_epochs: brokers(ctx).map(|broker| (broker, 1)).collect(),
            fenced: BTreeSet::new(),
        }
    }
}
