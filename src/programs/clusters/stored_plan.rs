//! A cluster's plan as files have it. The name of a kept trace has a digest of this JSON, so the
//! fields keep their order.

use seedbed_supervisor::Site;
use serde::{Deserialize, Serialize};

use super::faults::Fault;
use super::plan::{Extra, Plan, PlannedCall};
use crate::harness::aim::Aims;
use crate::harness::period::PlannedFault;
use crate::harness::preemptions::PlannedPreemption;
use crate::harness::time::Time;

#[derive(Serialize, Deserialize)]
pub struct StoredPlan {
    seed: u64,
    clients: Vec<usize>,
    duration: Time,
    is_cut: bool,
    calls: Vec<PlannedCall>,
    pins_clients: bool,
    faults: Vec<PlannedFault<Fault>>,
    #[serde(default, skip_serializing_if = "Aims::is_off")]
    aims: Aims,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    preemptions: Vec<PlannedPreemption>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    busy_loops: Vec<Site>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    latency: Option<Time>,
}

impl From<Plan> for StoredPlan {
    fn from(plan: Plan) -> StoredPlan {
        StoredPlan {
            seed: plan.seed,
            clients: plan.extra.clients,
            duration: plan.duration,
            is_cut: plan.extra.is_cut,
            calls: plan.calls,
            pins_clients: plan.pins_clients,
            faults: plan.faults,
            aims: plan.aims,
            preemptions: plan.preemptions,
            busy_loops: plan.busy_loops,
            latency: plan.extra.latency,
        }
    }
}

impl From<StoredPlan> for Plan {
    fn from(stored: StoredPlan) -> Plan {
        Plan {
            seed: stored.seed,
            duration: stored.duration,
            calls: stored.calls,
            pins_clients: stored.pins_clients,
            faults: stored.faults,
            aims: stored.aims,
            preemptions: stored.preemptions,
            busy_loops: stored.busy_loops,
            extra: Extra {
                clients: stored.clients,
                is_cut: stored.is_cut,
                latency: stored.latency,
            },
        }
    }
}
