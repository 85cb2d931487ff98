//! The plan of a run: all that it depends on, besides the cluster, the settings and the programs.

use std::collections::{BTreeMap, BTreeSet};

use seedbed_supervisor::Site;
use seedbed_support::small::{SmallMap, by_insertion};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::cluster::{Cluster, Role};
use super::faults::{self, Fault};
use super::permanent;
use super::workload::Workload;
use crate::harness::aim::{Aims, Scope};
use crate::harness::long_faults;
use crate::harness::plan::{self, Period, PlannedFault};
use crate::harness::preemptions::{
    LONG_DELAY_MAX, PlannedPreemption, PreemptionPoints, SHORT_DELAY,
};
use crate::harness::random::Random;
use crate::harness::settings::{Nemesis, SECONDS_MAX, Settings};
use crate::harness::time::{self, MILLISECOND, Time};

/// On average, one in `BURST_ONE_IN` calls begins a burst of simultaneous calls.
const BURST_ONE_IN: u64 = 12;
/// In a cluster with preemptions, one in `RACY_BURST_ONE_IN` calls begins a burst.
const RACY_BURST_ONE_IN: u64 = 3;
/// The number of preemptions that come with each call, and that are drawn by their kinds.
const PREEMPTIONS_PER_CALL: usize = 2;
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
    #[serde(default, skip_serializing_if = "Aims::is_off")]
    pub aims: Aims,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub preemptions: Vec<PlannedPreemption>,
    /// An instruction of each loop in which a time slice ends without a system call.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub busy_loops: Vec<Site>,
    /// The mean latency of packets, unless it is that of the settings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub latency: Option<Time>,
}

/// Forms bursts: moves some `calls` to the time of an earlier call, at most one for each client of
/// `cluster`.
fn form_bursts(mut calls: &mut [PlannedCall], cluster: &Cluster, seed: u64) {
    let (mut random, clients) = (Random::new(seed, "bursts"), cluster.driven_clients().count());
    let odds = if cluster.has_preemptions { RACY_BURST_ONE_IN } else { BURST_ONE_IN };
    while let Some(time) = calls.first().map(|call| call.time) {
        let length = if random.one_in(odds) { 2 + random.index(BURST_MAX - 1) } else { 1 };
        let burst;
        (burst, calls) = calls.split_at_mut(length.min(clients).min(calls.len()));
        burst.iter_mut().for_each(|call| call.time = time);
    }
}

impl Plan {
    /// A plan without calls and faults, and with this `seed`. Its run has only the final calls.
    pub fn without_load(&self, seed: u64) -> Plan {
        Plan {
            seed,
            clients: self.clients.clone(),
            duration: 0,
            is_cut: false,
            calls: Vec::new(),
            pins_clients: true,
            faults: Vec::new(),
            aims: Aims::default(),
            preemptions: Vec::new(),
            busy_loops: Vec::new(),
            latency: self.latency,
        }
    }

    /// The kind of each random fault, and of each listed fault at a point.
    pub fn kinds_of_faults(&self) -> impl Iterator<Item = Nemesis> {
        let random = self.faults.iter().map(|planned| planned.fault.kind());
        random.chain(self.aims.faults.iter().map(|fault| fault.effect.kind()))
    }

    /// What the aimed faults of this plan depend on.
    pub fn scope(&self, cluster: &Cluster, settings: &Settings) -> Scope {
        let period = |it: &PlannedFault<Fault>| it.begin..it.end.unwrap_or(self.duration);
        Scope {
            settings: settings.clone(),
            seed: self.seed,
            nodes: cluster.targets.restarted_nodes(),
            spared: cluster.targets.spared_points.clone(),
            duration: self.duration,
            call_times: self.calls.iter().map(|call| call.time).collect(),
            random_faults: self.faults.iter().map(|it| (it.fault.kind(), period(it))).collect(),
        }
    }

    /// Adds the preemptions that come with each call, or without calls at the beginning. `points`
    /// has the preemption points of each program, as far as they are known.
    pub fn add_preemptions(
        &mut self,
        cluster: &Cluster,
        points: &BTreeMap<usize, PreemptionPoints>,
    ) {
        let (nodes, random) =
            (cluster.preempted_nodes(), &mut Random::new(self.seed, "preemptions"));
        if nodes.is_empty() {
            return;
        }
        let (mut last_long, none) = (SmallMap::new(), PreemptionPoints::default());
        self.busy_loops.clone_from(&points.values().next().unwrap_or(&none).busy_loops);
        let draw_node = |random: &mut Random| {
            let node = nodes.start + random.index(nodes.len());
            (node, points.get(&cluster.nodes[node].group).unwrap_or(&none))
        };
        let mut add = |time, node, preemption| {
            self.preemptions.push(PlannedPreemption { time, node, preemption })
        };
        if self.calls.is_empty() {
            let ((node, points), budget) =
                (draw_node(random), cluster.starvation.unwrap_or(LONG_DELAY_MAX));
            points.draw_for_run(random, budget).into_iter().for_each(|it| add(0, node, it));
        }
        let of_strategies = &mut Random::new(self.seed, "strategies");
        // Long delays would add up for a call that waits behind others, so only one call has them.
        let starved = self.calls.get(of_strategies.index(self.calls.len())).map(|call| call.time);
        let mut starvation = cluster.starvation;
        for &PlannedCall { time, .. } in &self.calls {
            for _ in 0..PREEMPTIONS_PER_CALL {
                let (node, points) = draw_node(random);
                let calm = last_long.get(&node).map_or(Time::MAX, |last| time - last);
                let preemption = points.draw_by_kind(random, calm);
                if Time::from(preemption.delay) > SHORT_DELAY {
                    last_long.insert(node, time);
                }
                add(time, node, preemption);
            }
            let (node, points) = draw_node(of_strategies);
            let all = match starvation.take_if(|_| Some(time) == starved) {
                Some(budget) => points.draw_for_run(of_strategies, budget),
                None => points.draw_for_call(of_strategies),
            };
            all.into_iter().for_each(|it| add(time, node, it));
        }
    }

    /// The plan of a seed, without its preemptions.
    pub fn of_seed(
        cluster: &Cluster,
        workload: Option<&Workload>,
        settings: &Settings,
        seed: u64,
    ) -> Plan {
        let duration = time::from_seconds(settings.time_limit);
        let (mut faults, targets) =
            (faults::draw(cluster, settings, seed, duration), &cluster.targets);
        let aimed_at = (seed, targets.nodes.len(), &targets.spared_points[..]);
        let aims = Aims::of_seed(settings, aimed_at, &mut faults, Fault::kind);
        permanent::add(cluster, settings, seed, duration, &mut faults);
        let inserted = long_faults::prolong_one(settings, seed, &mut faults, Fault::kind);
        let duration = duration + inserted.length();
        let clients = Vec::from_iter(cluster.driven_clients());
        let (mut random, mut time) = (Random::new(seed, "calls"), 0);
        let mut calls = Vec::new();
        for request in workload.iter().flat_map(|workload| workload.calls(settings, seed)) {
            if settings.rate == 0.0 || time >= duration {
                break;
            }
            calls.push(PlannedCall { time, client: clients[random.index(clients.len())], request });
            let gap = random.below(time::from_seconds(2.0 / settings.rate));
            time = long_faults::next_call(&inserted, time, gap);
        }
        form_bursts(&mut calls, cluster, seed);
        let latency =
            cluster.latencies.get(Random::new(seed, "latency").index(cluster.latencies.len()));
        Plan {
            seed,
            clients: cluster.clients().collect(),
            duration,
            is_cut: false,
            calls,
            pins_clients: false,
            faults,
            aims: Aims { inserted, ..aims },
            preemptions: Vec::new(),
            busy_loops: Vec::new(),
            latency: latency
                .filter(|_| settings.latency == 0)
                .map(|it| Time::from(*it) * MILLISECOND),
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
        self.duration <= time::from_seconds(SECONDS_MAX) + long_faults::LENGTHS.end()
            && !self.clients.is_empty()
            && self.clients.is_sorted_by(|one, next| one < next)
            && self.clients.iter().all(|client| cluster.clients().contains(client))
            && self.calls.iter().all(is_valid_call)
            && self.faults.iter().all(is_valid_fault)
            && self.aims.is_valid(cluster.clients().end, self.duration)
            && self
                .preemptions
                .iter()
                .all(|it| it.node < cluster.nodes.len() && it.time <= self.duration)
            && self.latency <= Some(Time::from(u16::MAX) * MILLISECOND)
    }
}

impl plan::Plan for Plan {
    fn seed(&self) -> u64 {
        self.seed
    }

    fn times(&self) -> BTreeSet<Time> {
        let mut times: BTreeSet<_> = by_insertion([0, self.duration]);
        times.extend(self.calls.iter().map(|call| call.time));
        times.extend(self.faults.iter().flat_map(PlannedFault::times));
        times.extend(self.aims.times());
        times.extend(self.preemptions.iter().map(|preemption| preemption.time));
        times
    }

    fn remove_time(&mut self, period: &Period) {
        period.remove_from_events(&mut self.calls, |call| &mut call.time);
        period.remove_from_events(&mut self.preemptions, |preemption| &mut preemption.time);
        period.remove_from_faults(&mut self.faults);
        self.aims.remove_time(period);
        self.duration = period.moved(self.duration);
    }
}
