//! The plan of a run: all that it depends on, besides the cluster, the settings and the programs.

use std::collections::BTreeMap;

use seedbed_support::small::SmallMap;
use seedbed_support::sorting::CompactSort;
use serde_json::Value;

use super::cluster::Cluster;
use super::faults::{self, Fault, Profile};
use super::permanent;
use super::workload::Workload;
use crate::harness::aim::{Aims, Scope};
use crate::harness::delays;
use crate::harness::long_faults;
use crate::harness::period::PlannedFault;
use crate::harness::plan;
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
/// On a slow machine, one in `DELAYED_ONE_IN` calls comes with delays.
const DELAYED_ONE_IN: u64 = 4;
/// The most calls in one burst.
const BURST_MAX: usize = 4;

/// A call of a plan. Its client is a node index, and its request is the JSON object that the client
/// reads as a line of its standard input.
pub type PlannedCall = plan::PlannedCall<Value>;

/// The plan of a cluster's run.
pub type Plan = plan::Plan<Value, Fault, Extra>;

/// The parts that only the plan of a cluster has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Extra {
    /// The node indices of the clients that are started, in ascending order.
    pub clients: Vec<usize>,
    /// Whether the run ends with the load, without waiting for open calls and for servers.
    pub is_cut: bool,
    /// The mean latency of packets, unless it is that of the settings.
    pub latency: Option<Time>,
}

/// Forms bursts: moves some `calls` to the time of an earlier call, at most one for each client of
/// `cluster`.
fn form_bursts(mut calls: &mut [PlannedCall], cluster: &Cluster, seed: u64) {
    let mut random = Random::new(seed, "bursts");
    let clients = cluster.driven_clients().count();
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
        let extra = Extra { is_cut: false, ..self.extra.clone() };
        Plan { pins_clients: true, ..Plan::empty(seed, extra) }
    }

    /// The kind of each random fault, and of each listed fault at a point.
    pub fn kinds_of_faults(&self) -> impl Iterator<Item = Nemesis> {
        let random = self.faults.iter().map(|planned| planned.fault.kind());
        random.chain(self.aims.faults.iter().map(|fault| fault.effect.kind()))
    }

    /// What the aimed faults of this plan depend on.
    pub fn scope(&self, cluster: &Cluster, settings: &Settings) -> Scope {
        let period = |it: &PlannedFault<Fault>| it.begin..it.end.unwrap_or(self.duration);
        let profile = Profile::of(cluster, settings, self.seed);
        Scope {
            settings: settings.clone(),
            seed: self.seed,
            later_kinds: profile.aimed_kinds(),
            restarts_survivors: profile.restarts_servers,
            nodes: cluster.targets.restarted_nodes(),
            spared: cluster.targets.spared_points.clone(),
            surviving_nodes: if cluster.survives_disk_errors { cluster.servers() } else { 0..0 },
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
        let nodes = cluster.preempted_nodes();
        let random = &mut Random::new(self.seed, "preemptions");
        if nodes.is_empty() {
            return;
        }
        let mut last_long = SmallMap::new();
        let none = PreemptionPoints::default();
        self.busy_loops.clone_from(&points.values().next().unwrap_or(&none).busy_loops);
        let draw_node = |random: &mut Random| {
            let node = nodes.start + random.index(nodes.len());
            (node, points.get(&cluster.nodes[node].group).unwrap_or(&none))
        };
        let mut add = |time, node, preemption| {
            self.preemptions.push(PlannedPreemption { time, node, preemption })
        };
        if self.calls.is_empty() {
            let (node, points) = draw_node(random);
            let budget = cluster.starvation.unwrap_or(LONG_DELAY_MAX);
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
            let all = if Some(time) == starved
                && let Some(budget) = starvation.take()
            {
                points.draw_for_run(of_strategies, budget)
            } else {
                points.draw_for_call(of_strategies)
            };
            all.into_iter().for_each(|it| add(time, node, it));
        }
    }

    /// Adds the delays of a slow machine, if the `cluster` has one. They come with some of the
    /// calls, or without calls at the beginning.
    pub fn add_delays(&mut self, cluster: &Cluster) {
        let Some(bound) = cluster.max_delay else { return };
        let nodes = cluster.tested_nodes();
        let random = &mut Random::new(self.seed, "delayed calls");
        let delayed = self.calls.iter().filter(|_| random.one_in(DELAYED_ONE_IN));
        let mut times = Vec::from_iter(delayed.map(|call| call.time));
        if times.is_empty() {
            times.push(0);
        }
        for (number, time) in times.into_iter().enumerate() {
            let node = nodes.start + random.index(nodes.len());
            for preemption in delays::draw_without_counts(bound, self.seed, number) {
                self.preemptions.push(PlannedPreemption { time, node, preemption });
            }
        }
        self.preemptions.compact_sort_by_key(|planned| planned.time);
    }

    /// The plan of a seed, without its preemptions and its delays.
    pub fn of_seed(
        cluster: &Cluster,
        workload: Option<&Workload>,
        settings: &Settings,
        seed: u64,
    ) -> Plan {
        let duration = time::from_seconds(settings.time_limit);
        let mut faults = faults::draw(cluster, settings, seed, duration);
        let targets = &cluster.targets;
        let aimed_at = (seed, targets.nodes.len(), &targets.spared_points[..]);
        let aims = Aims::of_seed(settings, aimed_at, &mut faults, Fault::kind);
        permanent::add(cluster, settings, seed, duration, &mut faults);
        let impact_of = |it: &Fault| {
            let node = if it.links().is_none() { it.nodes().pop_first() } else { None };
            (!it.is_only_a_command(cluster))
                .then_some(long_faults::Impact { kind: it.kind(), node })
        };
        let inserted = long_faults::prolong_one(settings, seed, &mut faults, &impact_of);
        let duration = duration + inserted.length();
        let clients = Vec::from_iter(cluster.driven_clients());
        let mut random = Random::new(seed, "calls");
        let mut time = 0;
        let mut calls = Vec::new();
        for request in workload.iter().flat_map(|workload| workload.calls(settings, seed)) {
            if settings.rate == 0.0 || time >= duration {
                break;
            }
            calls.push(PlannedCall { time, client: clients[random.index(clients.len())], request });
            let gap = random.below(time::from_seconds(2.0 / settings.rate));
            time = long_faults::next_call(settings, seed, &inserted, time, gap);
        }
        form_bursts(&mut calls, cluster, seed);
        let mut latency = None;
        if settings.latency == 0 {
            let index = Random::new(seed, "latency").index(cluster.latencies.len());
            latency = cluster.latencies.get(index).map(|it| Time::from(*it) * MILLISECOND);
        }
        let extra = Extra { clients: cluster.clients().collect(), is_cut: false, latency };
        Plan {
            duration,
            calls,
            faults,
            aims: Aims { inserted, ..aims },
            ..Plan::empty(seed, extra)
        }
    }

    /// Whether a plan from a file, or from shrinking, can be executed.
    pub fn is_valid(&self, cluster: &Cluster) -> bool {
        let is_valid_call = |call: &PlannedCall| {
            self.extra.clients.contains(&call.client)
                && cluster.is_driven(call.client)
                && call.time <= self.duration
                && call.request["f"].is_string()
        };
        let is_valid_fault = |planned: &PlannedFault<Fault>| {
            planned.fault.is_valid(cluster)
                && (planned.begin..=self.duration).contains(&planned.end.unwrap_or(self.duration))
        };
        self.duration <= time::from_seconds(SECONDS_MAX) + long_faults::LENGTHS.end()
            && !self.extra.clients.is_empty()
            && self.extra.clients.is_sorted_by(|one, next| one < next)
            && self.extra.clients.iter().all(|client| cluster.clients().contains(client))
            && self.calls.iter().all(is_valid_call)
            && self.faults.iter().all(is_valid_fault)
            && self.aims.is_valid(cluster.clients().end, self.duration)
            && self
                .preemptions
                .iter()
                .all(|it| it.node < cluster.nodes.len() && it.time <= self.duration)
            && self.extra.latency <= Some(Time::from(u16::MAX) * MILLISECOND)
    }
}
