//! The workloads of reports/findings/service-bugs.md. Each checks the symptom of one public report,
//! and leaves the faults to the seed.

pub mod bb8_waiters;
pub mod chitchat_dead_member;
pub mod chitchat_deletions;
mod gossip;
pub mod nats_silence;
pub mod postgres_transaction;
pub mod redis_response;

use seedbed_cluster::Fault;

/// The faults of each workload. Their times and targets are the defaults.
const FAULTS: [Fault; 3] = [Fault::Partition, Fault::Loss, Fault::Pause];
