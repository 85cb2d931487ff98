//! The packets of a run. They are kept in memory, to show where two runs begin to differ, and to
//! tell what has happened on each connection.

mod events;
mod first_line;
mod volume;

use seedbed_supervisor::network::Packet;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::targets::Link;
use crate::harness::time::Time;
pub use events::{Capture, Kind, WireEvent};
pub use volume::{Burst, Volume};

/// The bytes of memory beyond which further packets are not kept.
const BYTES_MAX: usize = 64 << 20;

/// What becomes of a packet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// The packet arrives at this time.
    Arrives(Time),
    /// A fault drops the packet, or its receiver has no power.
    IsLost,
    /// A fault holds the packet. It is captured again when it is released.
    IsHeld,
    /// The packet is a reset that a fault has forged.
    IsForged,
}

/// A packet that is sent from one node to another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sent {
    /// The time of the sender's step.
    pub time: Time,
    /// The position of the last timestamp before the packet.
    pub after: u64,
    pub link: Link,
    pub packet: Packet,
    pub fate: Fate,
}

/// The first packets of a run, in the order in which they were sent. A trace's file has only their
/// [`Capture`].
#[derive(Clone, Debug, Default)]
pub struct Traffic {
    pub packets: Vec<Sent>,
    /// The memory that all packets would take.
    bytes: usize,
    /// The capture of a run from a file.
    stored: Option<Capture>,
}

impl Traffic {
    pub fn add(&mut self, sent: Sent) {
        self.bytes += size_of::<Sent>() + sent.packet.data().len();
        if self.bytes <= BYTES_MAX {
            self.packets.push(sent);
        }
    }

    /// What has happened on the connections. Only a run that is shown or saved pays for this.
    pub fn capture(&self) -> Capture {
        self.stored.clone().unwrap_or_else(|| Capture::of(&self.packets, self.bytes > BYTES_MAX))
    }
}

impl Serialize for Traffic {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.capture().serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Traffic {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Traffic, D::Error> {
        Ok(Traffic { stored: Some(Capture::deserialize(deserializer)?), ..Traffic::default() })
    }
}

/// Runs are compared by the digests of their packets, since a run from a file has no packets.
impl PartialEq for Traffic {
    fn eq(&self, _: &Traffic) -> bool {
        true
    }
}

impl Eq for Traffic {}
