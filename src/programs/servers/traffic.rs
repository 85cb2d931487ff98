//! The packets of a run, which are kept in memory to show where two runs begin to differ.

use seedbed_supervisor::network::Packet;

use crate::harness::time::Time;

/// The bytes of memory beyond which further packets are not kept.
const BYTES_MAX: usize = 64 << 20;

/// A packet that a node has sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sent {
    pub time: Time,
    pub node: usize,
    pub packet: Packet,
}

/// The first packets of a run, in the order in which they were sent. A trace's file has only their
/// digest.
#[derive(Clone, Debug, Default)]
pub struct Traffic {
    pub packets: Vec<Sent>,
    /// The memory that `packets` takes.
    bytes: usize,
}

impl Traffic {
    pub fn add(&mut self, time: Time, node: usize, packet: &Packet) {
        self.bytes += size_of::<Sent>() + packet.data().len();
        if self.bytes <= BYTES_MAX {
            self.packets.push(Sent { time, node, packet: packet.clone() });
        }
    }
}

/// Runs are compared by the digests of their packets, since a run from a file has no packets.
impl PartialEq for Traffic {
    fn eq(&self, _: &Traffic) -> bool {
        true
    }
}

impl Eq for Traffic {}
