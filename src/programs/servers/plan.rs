//! The plan of a run: all that it depends on, besides the cluster, the settings and the programs.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::cluster::{Cluster, Role};
use super::faults::{self, Fault};
use super::workload::Workload;
use crate::harness::plan::{self, Period, PlannedFault};
use crate::harness::random::Random;
use crate::harness::settings::{SECONDS_MAX, Settings};
use crate::harness::time::{self, Time};

/// On average, one in `BURST_ONE_IN` calls begins a burst of simultaneous calls.
const BURST_ONE_IN: u64 = 12;
/// The most calls in one burst.
const BURST_MAX: usize = 4;

/// A call that a plan schedules.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlannedCall {
    pub time: Time,
    /// The node index of the client that makes the call. Unless the plan pins clients, an idle one
    /// may stand in for it.
    pub client: usize,
    /// The JSON object that the client reads as a line of its standard input.
    pub request: Value,
}

/// The plan of a cluster's run. Its times count from the beginning of the load.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plan {
    /// The seed of the latencies, the power losses, and the programs' schedules and random bytes.
    pub seed: u64,
    /// The node indices of the clients that are started, in ascending order.
    pub clients: Vec<usize>,
    /// The length of the load: no planned call or fault is later.
    pub duration: Time,
    /// Whether the run ends with the load, without waiting for open calls and for servers.
    pub is_cut: bool,
    pub calls: Vec<PlannedCall>,
    /// Whether a call waits while its client is busy. Otherwise the next idle client makes the
    /// call, and the call is left out if no client is idle.
    pub pins_clients: bool,
    pub faults: Vec<PlannedFault<Fault>>,
}

/// Forms bursts: moves some `calls` to the time of an earlier call, at most one for each of the
/// `clients`.
fn form_bursts(mut calls: &mut [PlannedCall], clients: usize, seed: u64) {
    let mut random = Random::new(seed, "bursts");
    while let Some(time) = calls.first().map(|call| call.time) {
        let length = if random.one_in(BURST_ONE_IN) { 2 + random.index(BURST_MAX - 1) } else { 1 };
        let burst;
        (burst, calls) = calls.split_at_mut(length.min(clients).min(calls.len()));
        burst.iter_mut().for_each(|call| call.time = time);
    }
}

impl Plan {
    /// A plan without calls and faults, and with another seed. Its run has only the final calls.
    pub fn without_load(&self) -> Plan {
        let (seed, clients) = (self.seed.wrapping_add(1), self.clients.clone());
        let (calls, faults) = Default::default();
        Plan { seed, clients, duration: 0, is_cut: false, calls, pins_clients: true, faults }
    }

    pub fn of_seed(
        cluster: &Cluster,
        workload: Option<&Workload>,
        settings: &Settings,
        seed: u64,
    ) -> Plan {
        let duration = time::from_seconds(settings.time_limit);
        let clients = Vec::from_iter(cluster.driven_clients());
        let (mut random, mut time) = (Random::new(seed, "calls"), 0);
        let mut calls = Vec::new();
        for request in workload.iter().flat_map(|workload| workload.calls(settings, seed)) {
            if settings.rate == 0.0 || time >= duration {
                break;
            }
            calls.push(PlannedCall { time, client: clients[random.index(clients.len())], request });
            time = time.saturating_add(random.below(time::from_seconds(2.0 / settings.rate)));
        }
        form_bursts(&mut calls, clients.len(), seed);
        Plan {
            seed,
            clients: cluster.clients().collect(),
            duration,
            is_cut: false,
            calls,
            pins_clients: false,
            faults: faults::draw(cluster, settings, seed, duration),
        }
    }

    /// Whether a plan from a file, or from shrinking, can be executed.
    pub fn is_valid(&self, cluster: &Cluster) -> bool {
        let is_valid_call = |call: &PlannedCall| {
            self.clients.contains(&call.client)
                && matches!(cluster.nodes[call.client].role, Role::Client)
                && call.time <= self.duration
                && call.request["f"].is_string()
        };
        let is_valid_fault = |planned: &PlannedFault<Fault>| {
            planned.fault.is_valid(cluster)
                && (planned.begin..=self.duration).contains(&planned.end.unwrap_or(self.duration))
        };
        self.duration <= time::from_seconds(SECONDS_MAX)
            && !self.clients.is_empty()
            && self.clients.is_sorted_by(|one, next| one < next)
            && self.clients.iter().all(|client| cluster.clients().contains(client))
            && self.calls.iter().all(is_valid_call)
            && self.faults.iter().all(is_valid_fault)
    }
}

impl plan::Plan for Plan {
    fn seed(&self) -> u64 {
        self.seed
    }

    fn times(&self) -> BTreeSet<Time> {
        let mut times = BTreeSet::from([0, self.duration]);
        times.extend(self.calls.iter().map(|call| call.time));
        times.extend(self.faults.iter().flat_map(PlannedFault::times));
        times
    }

    fn remove_time(&mut self, period: &Period) {
        period.remove_from_events(&mut self.calls, |call| &mut call.time);
        period.remove_from_faults(&mut self.faults);
        self.duration = period.moved(self.duration);
    }
}
