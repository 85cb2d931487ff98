//! How counterexamples show Kafka's replication.
//!
//! A record is shown with its value and its leader epoch. Fields that are empty or false are left
//! out where they say nothing. Trace files keep the full `Debug` text of each message, so a change
//! here does not affect a saved trace.

use seedbed::{Shown, show};

use super::broker::{Broker, Disk};
use super::controller::Controller;
use super::log::Record;
use super::messages::{Fetch, Metadata, Msg};
use super::{Kafka, Timer};

pub fn log(records: &[Record]) -> Shown {
    let shown = |record: &Record| format!("{} in epoch {}", record.value, record.leader_epoch);
    Shown::from(format!("[{}]", Vec::from_iter(records.iter().map(shown)).join(", ")))
}

pub fn message(msg: &Msg) -> Shown {
    match msg {
        Msg::Heartbeat { broker_epoch, lost_power, .. } => {
            show!(Heartbeat { broker_epoch }).field_if(*lost_power, "lost_power", lost_power)
        }
        Msg::Metadata(known) => metadata(known),
        Msg::Fetch(Fetch { leader_epoch, broker_epoch, log_end, .. }) => show!(Fetch {
            leader_epoch,
            broker_epoch,
            offset: log_end.offset,
            last_fetched_epoch: log_end.epoch,
        }),
        Msg::FetchByOffset(Fetch { leader_epoch, broker_epoch, log_end, .. }) => {
            show!(Fetch { leader_epoch, broker_epoch, offset: log_end.offset })
        }
        Msg::ConsumerFetchResponse { offset, records } => {
            show!(ConsumerFetchResponse { offset, records: log(records) })
        }
        Msg::FetchResponse { after, records, high_watermark, .. } => {
            show!(FetchResponse { offset: after.offset, records: log(records), high_watermark })
        }
        Msg::DivergingEpoch { epoch_end, .. } => {
            show!(DivergingEpoch { epoch: epoch_end.epoch, end_offset: epoch_end.offset })
        }
        Msg::Disconnected(connection) => show!(Disconnected { connection }),
        _ => Shown::debug(msg),
    }
}

pub fn timer(timer: &Timer) -> Shown {
    match timer {
        Timer::Heartbeat => show!("heartbeat timer"),
        Timer::Session(broker) => show!("session timeout of {broker}"),
        Timer::Lag(follower) => show!("lag timeout of {follower}"),
        Timer::Request => show!("request timeout"),
    }
}

pub fn disk(disk: &Disk) -> Shown {
    let Disk { broker_epoch, lost_power, high_watermark, .. } = disk;
    show!(Disk { broker_epoch, lost_power, log: log(&disk.log), high_watermark })
}

pub fn state(state: &Kafka) -> Shown {
    match state {
        Kafka::Controller(Controller { metadata: known, last_known_leader, .. }) => metadata(known)
            .field_if(last_known_leader.is_some(), "last_known_leader", last_known_leader),
        Kafka::Consumer(consumer) => {
            show!(Consumer { leader: consumer.leader, records: log(&consumer.records) })
        }
        Kafka::Producer(producer) => Shown::debug(producer),
        Kafka::Broker(state) => broker(state),
    }
}

fn metadata(metadata: &Metadata) -> Shown {
    let Metadata { leader, leader_epoch, partition_epoch, isr, elr, broker_epochs, fenced, .. } =
        metadata;
    let has_restart = broker_epochs.values().any(|epoch| *epoch > 1);
    show!(Metadata { leader, leader_epoch, partition_epoch, isr })
        .field_if(!elr.is_empty(), "elr", elr)
        .field_if(!fenced.is_empty(), "fenced", fenced)
        .field_if(has_restart, "broker_epochs", broker_epochs)
}

fn broker(broker: &Broker) -> Shown {
    let Broker { disk, followers, pending_change, unacknowledged, consumer_fetch, .. } = broker;
    show!(Broker {
        broker_epoch: disk.broker_epoch,
        log: log(&disk.log),
        high_watermark: disk.high_watermark,
        metadata: broker.metadata.as_ref().map(metadata),
    })
    .field_if(disk.lost_power, "lost_power", &disk.lost_power)
    .field_if(!followers.is_empty(), "followers", followers)
    .field_if(pending_change.is_some(), "pending_change", pending_change)
    .field_if(!unacknowledged.is_empty(), "unacknowledged", unacknowledged)
    .field_if(consumer_fetch.is_some(), "consumer_fetch", consumer_fetch)
}
