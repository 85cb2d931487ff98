//! The plan of a run: all that the run depends on, besides the settings and the program.

use std::collections::BTreeMap;

use crate::harness::aim::{Aims, Scope};
use crate::harness::front_end::FrontEnd;
use crate::harness::long_faults;
use crate::harness::nemesis::{self, Fault};
use crate::harness::period::PlannedFault;
use crate::harness::plan;
use crate::harness::points::Pattern;
use crate::harness::preemptions::{PlannedPreemption, PreemptionPoints, SHORT_DELAY};
use crate::harness::random::Random;
use crate::harness::settings::{CLIENTS_MAX, NODES_MAX, Nemesis, SECONDS_MAX, Settings};
use crate::harness::time::{self, MILLISECOND, NANOSECONDS, Time};
use crate::maelstrom::interleaving::Interleaving;
use crate::maelstrom::message::Address;
use crate::maelstrom::workload::{Generator, Operation};

/// The nanoseconds at the start of a run within which the nodes boot. Boot times vary, because
/// programs seed their random generators with the clock.
const BOOT_SPAN: u64 = 100 * MILLISECOND * NANOSECONDS;

/// On average, one in `BURST_ONE_IN` calls begins a burst of simultaneous calls.
const BURST_ONE_IN: u64 = 12;
/// The most calls in one burst.
const BURST_MAX: usize = 4;

pub type PlannedCall = plan::PlannedCall<Operation>;

/// The plan of a program's run. Its load begins just after all nodes have been set up.
pub type Plan = plan::Plan<Operation, Fault, Extra>;

/// The parts that only the plan of a program has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Extra {
    /// The number of nodes.
    pub nodes: usize,
    /// For each node, the nanoseconds from the start of the run to its first boot. A trace of
    /// version 1 has none, and all its nodes boot at 0.
    pub boots: Vec<u64>,
    /// Whether the plan is of a later revision than the first. This marks the revision of a file
    /// before version 6, and is part of the digest in the name of a kept trace.
    pub is_strict: bool,
    /// For each client, the node that it talks to.
    pub client_nodes: Vec<usize>,
    /// How the threads of the nodes interleave. A plan of the first revision has none.
    pub interleaving: Option<Interleaving>,
    /// The number of steps after which each node and service stops, if the run is cut; one that is
    /// not listed takes no step. Shrinking cuts off the steps on which a violation does not depend.
    pub cut: Option<BTreeMap<Address, usize>>,
}

impl Plan {
    /// The plan of a seed, without the faults that are aimed at points.
    pub fn of_seed(settings: &Settings, seed: u64, points: &PreemptionPoints) -> Plan {
        let duration = time::from_seconds(settings.time_limit);
        let mut faults = nemesis::faults(settings, seed, duration);
        let impact_of =
            |it: &Fault| Some(long_faults::Impact { kind: it.kind(false), node: it.node() });
        let inserted = long_faults::prolong_one(settings, seed, &mut faults, &impact_of);
        let duration = duration + inserted.length();
        let mut generator = Generator::new(settings, seed);
        let mut random = Random::new(seed, "calls");
        let mut calls = Vec::new();
        let mut time = 0;
        while settings.rate > 0.0 && time < duration {
            let client = random.index(settings.clients());
            calls.push(PlannedCall { time, client, request: generator.operation() });
            let gap = random.below(time::from_seconds(2.0 / settings.rate));
            time = long_faults::next_call(settings, seed, &inserted, time, gap);
        }
        let mut random = Random::new(seed, "boots");
        let nodes = settings.node_count;
        let extra = Extra {
            nodes,
            boots: (0..nodes).map(|_| random.below(BOOT_SPAN)).collect(),
            is_strict: true,
            client_nodes: (0..settings.clients()).map(|client| client % nodes).collect(),
            interleaving: Some(Interleaving::of_seed(seed, nodes)),
            cut: None,
        };
        let mut plan = Plan {
            duration,
            calls,
            faults,
            aims: Aims { inserted, ..Aims::default() },
            busy_loops: points.busy_loops.clone(),
            ..Plan::empty(seed, extra)
        };
        plan.add_bursts(points);
        plan
    }

    /// Forms bursts: moves some calls to the time of an earlier call, and plans a preemption for
    /// each call of a burst.
    fn add_bursts(&mut self, points: &PreemptionPoints) {
        let random = &mut Random::new(self.seed, "bursts");
        let of_strategies = &mut Random::new(self.seed, "strategies");
        let mut calm_since = vec![0; self.extra.nodes];
        let mut first = 0;
        while let Some(&PlannedCall { time, client, .. }) = self.calls.get(first) {
            if !random.one_in(BURST_ONE_IN) {
                first += 1;
                continue;
            }
            // The other clients of the same node, or else those of the other nodes.
            let in_turn = (client..self.extra.client_nodes.len()).chain(0..client);
            let is_neighbour =
                |other: &usize| self.extra.client_nodes[*other] == self.extra.client_nodes[client];
            let mut clients = Vec::from_iter(in_turn.clone().filter(is_neighbour).take(BURST_MAX));
            if clients.len() == 1 {
                clients = in_turn.take(BURST_MAX).collect();
            }
            clients.truncate(2 + random.index(BURST_MAX - 1));
            for (call, client) in self.calls[first..].iter_mut().zip(&clients) {
                call.time = time;
                call.client = *client;
                // Another node may get the messages of these calls, or do their work.
                let is_elsewhere = random.one_in(4);
                let node = if is_elsewhere {
                    random.index(self.extra.nodes)
                } else {
                    self.extra.client_nodes[*client]
                };
                let preemption = points.draw_by_kind(random, time - calm_since[node]);
                if Time::from(preemption.delay) > SHORT_DELAY {
                    calm_since[node] = time;
                }
                self.preemptions.push(PlannedPreemption { time, node, preemption });
            }
            let node = self.extra.client_nodes[client];
            let aimed = points.draw_for_call(of_strategies);
            self.preemptions.extend(aimed.into_iter().map(|preemption| PlannedPreemption {
                time,
                node,
                preemption,
            }));
            first += clients.len();
        }
    }

    /// Lets the run draw faults that are aimed at points.
    pub fn add_aims(&mut self, settings: &Settings) {
        let kind = |fault: &Fault| fault.kind(false);
        let spared = self.scope(settings).spared;
        let faults = &mut self.faults;
        self.aims.source =
            Aims::of_seed(settings, (self.seed, self.extra.nodes, &spared), faults, kind).source;
    }

    /// The kind of each random fault, and of each listed fault at a point.
    pub fn kinds_of_faults(&self) -> impl Iterator<Item = Nemesis> {
        let random = self.faults.iter().map(|planned| planned.fault.kind(planned.end.is_none()));
        random.chain(self.aims.faults.iter().map(|fault| fault.effect.kind()))
    }

    /// What the aimed faults of this plan depend on.
    pub fn scope(&self, settings: &Settings) -> Scope {
        let period = |it: &PlannedFault<Fault>| it.begin..it.end.unwrap_or(self.duration);
        Scope {
            surviving_nodes: 0..0,
            restarts_survivors: true,
            later_kinds: settings.nemesis.clone(),
            settings: settings.clone(),
            seed: self.seed,
            nodes: (0..self.extra.nodes).collect(),
            spared: Pattern::parse_all(&settings.spared_points, FrontEnd::COMMAND_LINE)
                .unwrap_or_default(),
            duration: self.duration,
            call_times: self.calls.iter().map(|call| call.time).collect(),
            random_faults: self
                .faults
                .iter()
                .map(|it| (it.fault.kind(false), period(it)))
                .collect(),
        }
    }

    /// When a node first boots.
    pub fn boot_time(&self, node: usize) -> Time {
        self.extra.boots.get(node).map_or(0, |boot| boot / NANOSECONDS)
    }

    /// The time `now` in nanoseconds, as `node` sees it. The digits below a microsecond are those
    /// of the node's boot time.
    pub fn nanoseconds(&self, node: usize, now: Time) -> u64 {
        now * NANOSECONDS + self.extra.boots.get(node).map_or(0, |boot| boot % NANOSECONDS)
    }

    /// Whether `address` exists in a run of this plan. After the workload's clients come the
    /// clients that send `init`, one for each node.
    pub fn has(&self, address: Address) -> bool {
        match address {
            Address::Node(node) => node < self.extra.nodes,
            Address::Client(client) => client < self.extra.client_nodes.len() + self.extra.nodes,
            Address::Service(_) => true,
        }
    }

    /// Whether a plan from a file can be executed.
    pub fn is_valid(&self) -> bool {
        let is_valid_call = |call: &PlannedCall| {
            call.client < self.extra.client_nodes.len()
                && call.time <= self.duration
                && !matches!(&call.request, Operation::Request(body) if !body.is_object())
        };
        let is_valid_fault = |planned: &PlannedFault<Fault>| {
            planned.fault.node() < Some(self.extra.nodes)
                && (planned.begin..=self.duration).contains(&planned.end.unwrap_or(0))
        };
        (1..=NODES_MAX).contains(&self.extra.nodes)
            && (1..=CLIENTS_MAX).contains(&self.extra.client_nodes.len())
            && self.duration <= time::from_seconds(SECONDS_MAX) + long_faults::LENGTHS.end()
            && [0, self.extra.nodes].contains(&self.extra.boots.len())
            && self.extra.boots.iter().all(|boot| *boot < BOOT_SPAN)
            && self.extra.client_nodes.iter().all(|client_node| *client_node < self.extra.nodes)
            && self.calls.iter().all(is_valid_call)
            && self.faults.iter().all(is_valid_fault)
            && self.aims.is_valid(self.extra.nodes, self.duration)
            && self.extra.interleaving.as_ref().is_none_or(|it| it.is_valid(self.extra.nodes))
            && self
                .preemptions
                .iter()
                .all(|it| it.node < self.extra.nodes && it.time <= self.duration)
    }
}
