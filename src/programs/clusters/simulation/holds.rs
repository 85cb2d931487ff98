//! The packets that a fault holds, and releases when it ends.

use seedbed_supervisor::network::{Packet, Payload, Segment};

use super::Simulation;
use crate::clusters::faults::Fault;
use crate::clusters::run::Timestamp;
use crate::clusters::targets::Link;
use crate::harness::settings::Nemesis;
use crate::harness::time::NANOSECONDS;

/// A present [`Fault::Hold`] or [`Fault::HoldData`].
pub struct Hold {
    /// The index of the fault.
    index: usize,
    fault: Fault,
    begin: Timestamp,
    /// The held packets, in the order in which they were sent.
    packets: Vec<(Link, Packet)>,
}

impl Hold {
    fn takes(&self, link: Link, packet: &Packet) -> bool {
        let is_held = match (&self.fault, &packet.payload) {
            (Fault::HoldData(_), Payload::Tcp { segment, .. }) => match segment {
                Segment::Data { bytes, fin, .. } => *fin || !bytes.is_empty(),
                // A reset would discard the data that it overtakes.
                Segment::Reset => {
                    self.packets.iter().any(|(_, it)| (it.from, it.to) == (packet.from, packet.to))
                }
                _ => false,
            },
            (_, Payload::Tcp { epoch, .. }) => *epoch < self.begin.time * NANOSECONDS,
            _ => self.fault.kind() == Nemesis::SlowLink,
        };
        is_held && self.fault.links().is_some_and(|links| links.contains(&link))
    }
}

impl Simulation<'_> {
    /// Begins to hold packets for the `fault` with this `index`, which has just been recorded.
    pub(super) fn begin_hold(&mut self, index: usize, fault: Fault) {
        let begin = Timestamp { time: self.now, position: self.positions };
        self.holds.push(Hold { index, fault, begin, packets: Vec::new() });
    }

    /// Keeps `packet` if a fault holds it, and returns whether one does.
    pub(super) fn try_hold(&mut self, link: Link, packet: &Packet) -> bool {
        let Some(hold) = self.holds.iter_mut().find(|hold| hold.takes(link, packet)) else {
            return false;
        };
        hold.packets.push((link, packet.clone()));
        self.run.hits.insert(hold.begin.position);
        true
    }

    /// Sends the packets anew that the fault with this `index` has held. Other faults can hit them.
    pub(super) fn end_hold(&mut self, index: usize) {
        let ended = Vec::from_iter(self.holds.extract_if(.., |hold| hold.index == index));
        for (link, packet) in ended.into_iter().flat_map(|hold| hold.packets) {
            self.transmit(link, self.now, (&packet, false));
        }
    }
}
