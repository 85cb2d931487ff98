//! The controller: it registers and fences brokers, changes the ISR, and elects leaders.
//!
//! It keeps a session for each broker, which heartbeats renew. A broker whose session times out is
//! fenced, and leaves the ISR. A leader's request to change the ISR counts only if it names the
//! current partition epoch. After each change, the controller sends its metadata to all brokers.

use seedbed::prelude::*;

use super::messages::{BrokerEpoch, IsrChange, Metadata, Msg};
use super::{
    Bug, ELECTS, ELECTS_LAST_KNOWN, ELECTS_UNCLEANLY, EXPANDS, Kafka, REFUSES, SHRINKS, Timer,
    brokers,
};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Controller {
    pub(super) metadata: Metadata,
    /// The former leader, while the partition has none.
    pub(super) last_known_leader: Option<NodeId>,
    /// Only properties read this.
    pub(super) has_elected_last_known_leader: bool,
}

impl Controller {
    pub(super) fn boot(ctx: &mut Context<Kafka>) -> Controller {
        for broker in brokers(ctx) {
            ctx.arm(Timer::Session(broker), ctx.config.timeout);
        }
        let metadata = Metadata::initial(ctx);
        Controller { metadata, last_known_leader: None, has_elected_last_known_leader: false }
    }

    pub(super) fn step(&mut self, input: Input<Kafka>, ctx: &mut Context<Kafka>) {
        let before = self.metadata.clone();
        match input {
            Recv(broker, Msg::Heartbeat { broker_epoch, lost_power, metadata_version }) => {
                self.heartbeat(broker, broker_epoch, lost_power, ctx);
                if self.metadata == before && metadata_version < before.version {
                    ctx.send(broker, Msg::Metadata(before.clone()));
                }
            }
            Recv(_, Msg::AlterPartition { partition_epoch, change })
                if partition_epoch == self.metadata.partition_epoch =>
            {
                self.alter_partition(change, ctx);
            }
            Recv(client, Msg::MetadataRequest) => {
                if let Some(leader) = self.metadata.leader {
                    ctx.send(client, Msg::MetadataResponse { leader });
                }
            }
            Recv(peer, Msg::Disconnected(connection))
                if connection.client == ctx.me && brokers(ctx).any(|broker| broker == peer) =>
            {
                ctx.send(peer, Msg::Metadata(before.clone()));
            }
            Fired(Timer::Session(broker)) => {
                self.metadata.fenced.insert(broker);
                if !ctx.has(Bug::FencedStaysInIsr) {
                    self.remove_from_isr(broker, ctx);
                }
            }
            _ => {}
        }
        if self.metadata.leader.is_none() {
            self.elect(ctx);
        }
        if self.metadata != before {
            self.metadata.version += 1;
            ctx.broadcast(brokers(ctx), Msg::Metadata(self.metadata.clone()));
        }
    }

    fn heartbeat(
        &mut self,
        broker: NodeId,
        epoch: BrokerEpoch,
        lost_power: bool,
        ctx: &mut Context<Kafka>,
    ) {
        if epoch > self.metadata.broker_epochs[&broker] {
            self.metadata.broker_epochs.insert(broker, epoch);
            self.remove_from_isr(broker, ctx);
            if lost_power && !ctx.has(Bug::IgnoresPowerLoss) {
                self.metadata.elr.remove(&broker);
            }
        }
        self.metadata.fenced.remove(&broker);
        ctx.arm(Timer::Session(broker), ctx.config.timeout);
    }

    fn alter_partition(&mut self, change: IsrChange, ctx: &mut Context<Kafka>) {
        match change {
            IsrChange::Shrink { follower } => {
                ctx.mark(SHRINKS, follower);
                self.remove_from_isr(follower, ctx);
            }
            IsrChange::Expand { follower, broker_epoch } => {
                // A refusal ends the partition epoch too, so no copy of the request succeeds later.
                self.metadata.partition_epoch += 1;
                let is_current = broker_epoch == self.metadata.broker_epochs[&follower]
                    || ctx.has(Bug::StaleBrokerEpoch);
                if is_current && !self.metadata.fenced.contains(&follower) {
                    ctx.mark(EXPANDS, follower);
                    self.add_to_isr(follower, ctx);
                } else {
                    ctx.mark(REFUSES, follower);
                }
            }
        }
    }

    fn add_to_isr(&mut self, broker: NodeId, ctx: &Context<Kafka>) {
        self.metadata.isr.insert(broker);
        self.metadata.elr.remove(&broker);
        if self.metadata.isr.len() >= ctx.config.min_insync_replicas {
            // The high watermark advances again, without these replicas.
            self.metadata.elr.clear();
        }
    }

    fn remove_from_isr(&mut self, broker: NodeId, ctx: &Context<Kafka>) {
        let metadata = &mut self.metadata;
        if !metadata.isr.remove(&broker) {
            return;
        }
        metadata.partition_epoch += 1;
        if metadata.isr.len() < ctx.config.min_insync_replicas {
            metadata.elr.insert(broker);
        }
        if metadata.leader == Some(broker) {
            self.last_known_leader = metadata.leader.take();
        }
    }

    /// Elects a broker that is not fenced: from the ISR, or else from the ELR. If both are empty,
    /// the last known leader is elected. Any other broker needs `unclean_election`.
    fn elect(&mut self, ctx: &mut Context<Kafka>) {
        let Metadata { isr, elr, fenced, leader_epoch, .. } = &self.metadata;
        let is_active = |broker: &NodeId| !fenced.contains(broker);
        let clean = isr.iter().chain(elr).copied().find(is_active);
        // The ISR has no fenced broker, so it is empty if it has no candidate.
        let last_known = self.last_known_leader.filter(|it| elr.is_empty() && is_active(it));
        let unclean = brokers(ctx).find(is_active).filter(|_| ctx.config.unclean_election);
        let Some(leader) = clean.or(last_known).or(unclean) else { return };
        let leader_epoch = leader_epoch + 1;
        ctx.mark(ELECTS, leader_epoch);
        match (clean, last_known) {
            (Some(_), _) => {}
            (None, Some(_)) => {
                ctx.mark(ELECTS_LAST_KNOWN, leader_epoch);
                self.has_elected_last_known_leader = true;
            }
            (None, None) => {
                ctx.mark(ELECTS_UNCLEANLY, leader_epoch);
                self.metadata.elr.clear();
            }
        }
        self.last_known_leader = None;
        self.metadata.leader = Some(leader);
        self.metadata.leader_epoch = leader_epoch;
        self.metadata.partition_epoch += 1;
        self.add_to_isr(leader, ctx);
    }
}
