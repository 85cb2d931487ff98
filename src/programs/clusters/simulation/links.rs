//! The network between the machines: latencies, and the faults of links.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::Hash;
use std::ops::Range;

use seedbed_supervisor::network::{Packet, Payload, SEGMENT_SIZE};
use seedbed_support::small::by_insertion;

use super::{Pending, Simulation, Test};
use crate::clusters::faults::Fault;
use crate::clusters::plan::Plan;
use crate::clusters::run::Event;
use crate::clusters::targets::Link;
use crate::clusters::traffic::{Fate, Sent};
use crate::harness::latency::{self, DUPLICATE_DELAY_MAX, FAULTY_ONE_IN};
use crate::harness::random::Random;
use crate::harness::settings::{Nemesis, Settings};
use crate::harness::time::{MILLISECOND, NANOSECONDS, Time};

/// The time from the arrival of a packet until its program is woken. The program takes the packets
/// that arrive meanwhile in the same step.
const WAKE_DELAY: Time = 50;

/// The `WAKE_DELAY` of a node that has just got a preemption. The requests of a burst arrive within
/// that time, so their handlers overlap.
const BATCH: Time = 300;

/// The time by which a segment that is held back arrives after the one before it. The receiver has
/// read that one by then.
const SEGMENT_GAP: Range<Time> = 100..500;
/// On average, one in `HELD_BACK_ONE_IN` segments that follow another one at once is held back.
const HELD_BACK_ONE_IN: u64 = 4;

/// The faults of links, in the order in which they get their chance to hit a packet.
const PRECEDENCE: [Nemesis; 5] =
    [Nemesis::Partition, Nemesis::Loss, Nemesis::Reset, Nemesis::Duplication, Nemesis::SlowLink];

/// The state of the link from one node to another.
struct State {
    random: Random,
    /// When the link's latest TCP segment arrives. No later segment overtakes it.
    last_segment: Time,
    /// When the link's latest TCP segment with data arrives.
    last_data: Option<Time>,
}

/// The simulated network of a cluster's run, which decides when and whether packets arrive.
pub struct Links<'a> {
    settings: &'a Settings,
    seed: u64,
    mean_latency: Time,
    /// The random numbers by which segments are cut and held back, if they are.
    cuts: Option<Random>,
    /// The state of each link that has carried a packet.
    states: BTreeMap<Link, State>,
}

impl<'a> Links<'a> {
    pub fn new(test: &'a Test, plan: &Plan) -> Links<'a> {
        let settings = &test.settings;
        let seed = plan.seed;
        let mean_latency = plan.extra.latency.unwrap_or(settings.mean_latency());
        let cuts = if test.behaviours().cuts_segments {
            Some(Random::new(seed, "segments"))
        } else {
            None
        };
        Links { settings, seed, mean_latency, cuts, states: BTreeMap::new() }
    }

    /// Cuts a large TCP segment at a multiple of the segment size, or leaves it whole. Returns the
    /// part that is cut off.
    fn cut(&mut self, packet: &mut Packet) -> Option<Packet> {
        let random = self.cuts.as_mut()?;
        let cuts = packet.data().len().checked_sub(1)? / SEGMENT_SIZE;
        if cuts > 0 && random.one_in(2) {
            packet.split_off((1 + random.index(cuts)) * SEGMENT_SIZE)
        } else {
            None
        }
    }

    /// The times at which a packet arrives, and the kind of fault that hits it. The segments of
    /// TCP keep their order, and one that `is_rest` of another is held back.
    fn arrivals(
        &mut self,
        link: Link,
        (packet, is_rest): (&Packet, bool),
        sent: Time,
        faults: &[(usize, Fault)],
    ) -> (Vec<Time>, Option<Nemesis>) {
        let random = || Random::new(self.seed, link.map(|it| it as u64));
        let new = || State { random: random(), last_segment: 0, last_data: None };
        let State { random, last_segment, last_data } = self.states.entry(link).or_insert_with(new);
        let present = || {
            let all = faults.iter().map(|(_, fault)| fault).filter(|fault| !fault.is_hold());
            all.filter(|fault| fault.links().is_some_and(|links| links.contains(&link)))
        };
        let mut arrival =
            sent + latency::draw(self.settings.latency_dist, self.mean_latency, random);
        for fault in present() {
            if let Fault::SlowLink { milliseconds, .. } = fault {
                arrival += Time::from(*milliseconds) * MILLISECOND;
            }
        }
        let is_tcp = matches!(packet.payload, Payload::Tcp { .. });
        if is_tcp {
            arrival = arrival.max(*last_segment);
            if let Some(cuts) = &mut self.cuts
                && !packet.data().is_empty()
            {
                let follows_at_once = last_data.is_some_and(|last| arrival <= last + WAKE_DELAY);
                if follows_at_once && (is_rest || cuts.one_in(HELD_BACK_ONE_IN)) {
                    arrival += SEGMENT_GAP.start + cuts.below(SEGMENT_GAP.end - SEGMENT_GAP.start);
                }
                *last_data = Some(arrival);
            }
            *last_segment = arrival;
        }
        let mut kinds =
            PRECEDENCE.into_iter().filter(|kind| present().any(|it| it.kind() == *kind));
        let hit = kinds.find(|kind| match kind {
            Nemesis::Partition | Nemesis::SlowLink => true,
            Nemesis::Reset if !is_tcp || packet.data().is_empty() => false,
            _ => random.one_in(FAULTY_ONE_IN),
        });
        let arrivals = match hit {
            None | Some(Nemesis::SlowLink) => vec![arrival],
            Some(Nemesis::Duplication) => {
                vec![arrival, arrival + random.below(DUPLICATE_DELAY_MAX)]
            }
            Some(_) => Vec::new(),
        };
        (arrivals, hit)
    }
}

impl Simulation<'_> {
    /// Lets a node's interface handle its timers and a packet, and sends what it has to send.
    pub(super) fn serve_interface(&mut self, node: usize, packet: Option<Packet>) {
        let Some(interface) = self.machines[node].interface.clone() else { return };
        interface.advance_to(self.now * NANOSECONDS);
        if let Some(packet) = packet {
            self.note_answer(node, &packet);
            interface.receive(packet);
        }
        for (time, packet) in interface.take_sent() {
            self.send(node, self.now.max(time / NANOSECONDS), packet);
        }
        if interface.has_pending_events() {
            let delay =
                if self.now < self.machines[node].batches_until { BATCH } else { WAKE_DELAY };
            self.wake_by(node, self.now + delay);
        }
        let next = interface.next_timer().map(|time| time.div_ceil(NANOSECONDS));
        if self.machines[node].timer.map(|due| due.time) != next {
            self.queue.cancel(self.machines[node].timer);
            self.machines[node].timer =
                next.map(|time| self.schedule(time, Pending::Timer { node }));
        }
    }

    fn send(&mut self, from: usize, time: Time, mut packet: Packet) {
        self.run.packets += 1;
        (time, &packet).hash(&mut self.digest);
        let Some(to) = self.cluster.node_at(packet.to.ip()) else { return };
        self.contacts.note([from, to], !packet.data().is_empty(), time);
        self.show_data_to_waits([from, to], &packet);
        let rest = self.links.cut(&mut packet);
        self.transmit([from, to], time, (&packet, false));
        rest.inspect(|rest| self.transmit([from, to], time, (rest, true)));
    }

    fn capture(&mut self, link: Link, packet: &Packet, fate: Fate) {
        let time = self.now;
        let after = self.positions;
        self.run.traffic.add(Sent { time, after, link, packet: packet.clone(), fate });
    }

    /// Notes that the latest random fault of this `kind` has had an effect.
    fn note_hit(&mut self, kind: Nemesis) {
        let mut events = self
            .run
            .events
            .iter()
            .rev()
            .filter(|it| !self.run.scripted.contains(&it.timestamp.position));
        let is_of_kind = |fault: &Fault| fault.kind() == kind && !fault.is_hold();
        let begin = events.find(|it| matches!(&it.event, Event::FaultBegins(it) if is_of_kind(it)));
        self.run.hits.extend(begin.map(|begin| begin.timestamp.position));
    }

    /// Resets both ends of the connections over `links`, as a firewall does. `is_hit` selects them
    /// by the packets that reset them.
    pub(super) fn reset_connections(
        &mut self,
        links: &BTreeSet<Link>,
        is_hit: &dyn Fn(&Packet) -> bool,
    ) {
        for node in 0..self.machines.len() {
            let Some(interface) = &self.machines[node].interface else { continue };
            for packet in interface.forged_resets().into_iter().filter(is_hit) {
                if let Some(peer) = self.cluster.node_at(packet.from.ip())
                    && (links.contains(&[node, peer]) || links.contains(&[peer, node]))
                {
                    self.note_hit(Nemesis::Reset);
                    self.capture([peer, node], &packet, Fate::IsForged);
                    self.schedule(self.now, Pending::Arrival { node, packet });
                }
            }
        }
    }

    /// Schedules the arrivals of a packet, which is the rest of a segment if `is_rest`.
    pub(super) fn transmit(
        &mut self,
        link @ [_, node]: Link,
        time: Time,
        (packet, is_rest): (&Packet, bool),
    ) {
        if self.try_hold(link, packet) {
            return self.capture(link, packet, Fate::IsHeld);
        }
        let (arrivals, hit) = self.links.arrivals(link, (packet, is_rest), time, &self.faults);
        let fate = match arrivals.first() {
            Some(arrival) if self.machines[node].interface.is_some() => Fate::Arrives(*arrival),
            _ => Fate::IsLost,
        };
        self.capture(link, packet, fate);
        let is_by_script =
            self.scripted.iter().filter_map(|(_, it)| it.links()).any(|it| it.contains(&link));
        if let Some(kind) = hit
            && !is_by_script
        {
            self.note_hit(kind);
        }
        if hit == Some(Nemesis::Reset) {
            let ends = [packet.from, packet.to];
            self.reset_connections(&by_insertion([link]), &|it| {
                ends.contains(&it.from) && ends.contains(&it.to)
            });
        }
        for arrival in arrivals {
            self.schedule(arrival, Pending::Arrival { node, packet: packet.clone() });
        }
    }
}
