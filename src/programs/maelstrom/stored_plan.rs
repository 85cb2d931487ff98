//! A program's plan as files have it. The name of a kept trace has a digest of this JSON, so the
//! fields keep their names and their order.

use std::collections::BTreeMap;

use seedbed_supervisor::Site;
use serde::{Deserialize, Serialize};

use super::interleaving::Interleaving;
use super::message::Address;
use super::plan::{Extra, Plan, PlannedCall};
use super::workload::Operation;
use crate::harness::aim::Aims;
use crate::harness::nemesis::Fault;
use crate::harness::period::PlannedFault;
use crate::harness::preemptions::PlannedPreemption;
use crate::harness::time::Time;

#[derive(Clone, Serialize, Deserialize)]
struct StoredCall {
    time: Time,
    client: usize,
    operation: Operation,
}

#[derive(Clone, Serialize, Deserialize)]
pub struct StoredPlan {
    seed: u64,
    nodes: usize,
    #[serde(default)]
    boots: Vec<u64>,
    #[serde(default)]
    is_strict: bool,
    homes: Vec<usize>,
    duration: Time,
    calls: Vec<StoredCall>,
    pins_clients: bool,
    faults: Vec<PlannedFault<Fault>>,
    #[serde(default, skip_serializing_if = "Aims::is_off")]
    aims: Aims,
    #[serde(default)]
    interleaving: Option<Interleaving>,
    #[serde(default)]
    preemptions: Vec<PlannedPreemption>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    busy_loops: Vec<Site>,
    cut: Option<BTreeMap<Address, usize>>,
}

impl From<Plan> for StoredPlan {
    fn from(plan: Plan) -> StoredPlan {
        let stored =
            |PlannedCall { time, client, request }| StoredCall { time, client, operation: request };
        StoredPlan {
            seed: plan.seed,
            nodes: plan.extra.nodes,
            boots: plan.extra.boots,
            is_strict: plan.extra.is_strict,
            homes: plan.extra.client_nodes,
            duration: plan.duration,
            calls: plan.calls.into_iter().map(stored).collect(),
            pins_clients: plan.pins_clients,
            faults: plan.faults,
            aims: plan.aims,
            interleaving: plan.extra.interleaving,
            preemptions: plan.preemptions,
            busy_loops: plan.busy_loops,
            cut: plan.extra.cut,
        }
    }
}

impl From<StoredPlan> for Plan {
    fn from(stored: StoredPlan) -> Plan {
        let StoredPlan { nodes, boots, is_strict, homes, interleaving, cut, .. } = stored;
        let planned = |StoredCall { time, client, operation }| PlannedCall {
            time,
            client,
            request: operation,
        };
        Plan {
            seed: stored.seed,
            duration: stored.duration,
            calls: stored.calls.into_iter().map(planned).collect(),
            pins_clients: stored.pins_clients,
            faults: stored.faults,
            aims: stored.aims,
            preemptions: stored.preemptions,
            busy_loops: stored.busy_loops,
            extra: Extra { nodes, boots, is_strict, client_nodes: homes, interleaving, cut },
        }
    }
}
