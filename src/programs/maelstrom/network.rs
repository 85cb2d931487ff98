//! The network between the nodes: latencies, partitions, loss and duplication.
//!
//! As in Maelstrom, the `src` of a message decides its link. Faults hit only the links between two
//! nodes, and a message under a client's name has no latency.

use std::collections::BTreeMap;

use crate::harness::latency::{self, DUPLICATE_DELAY_MAX, FAULTY_ONE_IN};
use crate::harness::nemesis::Fault;
use crate::harness::random::Random;
use crate::harness::settings::{Distribution, Settings};
use crate::harness::time::Time;
use crate::maelstrom::message::{Address, Message};
use crate::maelstrom::plan::Plan;

/// The state of the link from one address to another.
struct Link {
    random: Random,
    /// When the link's latest message arrives. With a constant latency, no later one overtakes it.
    last_arrival: Time,
}

/// The simulated network of a program's run, which decides when and whether messages arrive.
pub struct Network<'a> {
    settings: &'a Settings,
    plan: &'a Plan,
    /// The links that have carried a message, by their source and destination.
    links: BTreeMap<[Address; 2], Link>,
}

impl<'a> Network<'a> {
    pub fn new(settings: &'a Settings, plan: &'a Plan) -> Network<'a> {
        Network { settings, plan, links: BTreeMap::new() }
    }

    /// The times at which a message that is sent now arrives: none if it is lost, and two if it is
    /// duplicated.
    pub fn arrivals(&mut self, message: &Message, now: Time, faults: &[Fault]) -> Vec<Time> {
        let Message { src, dest, .. } = *message;
        let Link { random, last_arrival } = self.links.entry([src, dest]).or_insert_with(|| Link {
            random: Random::new(self.plan.seed, format!("{src} to {dest}")),
            last_arrival: 0,
        });
        let mean = if matches!(src, Address::Client(_)) { 0 } else { self.settings.mean_latency() };
        let arrival = now + latency::draw(self.settings.latency_dist, mean, random);
        let keeps_order = self.settings.latency_dist == Distribution::Constant;
        *last_arrival = if keeps_order { arrival.max(*last_arrival) } else { arrival };
        if let Address::Node(node) = dest {
            // Booting late is no fault, so it loses no message. The node is set up first.
            *last_arrival = (self.plan.boot_time(node) + 1).max(*last_arrival);
        }
        let may_fail =
            matches!((src, dest), (Address::Node(from), Address::Node(to)) if from != to);
        let mut suffers =
            |fault| may_fail && faults.contains(&fault) && random.one_in(FAULTY_ONE_IN);
        if suffers(Fault::Loss) {
            Vec::new()
        } else if suffers(Fault::Duplication) {
            vec![*last_arrival, *last_arrival + random.below(DUPLICATE_DELAY_MAX)]
        } else {
            vec![*last_arrival]
        }
    }

    /// Whether a partition drops a message that arrives now.
    pub fn is_blocked(&self, message: &Message, faults: &[Fault]) -> bool {
        let Address::Node(from) = message.src else { return false };
        let Address::Node(to) = message.dest else { return false };
        faults.iter().any(|fault| fault.blocks(self.plan.extra.nodes, from, to))
    }
}
