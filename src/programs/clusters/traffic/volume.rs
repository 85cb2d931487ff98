//! How much data each link has carried over time, whether that is text or not.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Fate, Sent};
use crate::clusters::targets::Link;
use crate::harness::time::{MILLISECOND, Time};

/// The most periods into which a run is divided.
const PERIODS_MAX: u64 = 600;

/// The data that a link has carried in one short period.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(from = "[u64; 3]", into = "[u64; 3]")]
pub struct Burst {
    /// When the first packet of the period is sent.
    pub time: Time,
    /// The bytes that arrive.
    pub delivered: u64,
    /// The bytes that are lost or held.
    pub undelivered: u64,
}

impl From<[u64; 3]> for Burst {
    fn from([time, delivered, undelivered]: [u64; 3]) -> Burst {
        Burst { time, delivered, undelivered }
    }
}

impl From<Burst> for [u64; 3] {
    fn from(burst: Burst) -> [u64; 3] {
        [burst.time, burst.delivered, burst.undelivered]
    }
}

/// The data of one link.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Volume {
    pub link: Link,
    pub bursts: Vec<Burst>,
}

/// The volume of each link over which some of `packets` has carried data.
pub fn of(packets: &[Sent]) -> Vec<Volume> {
    let period = packets.last().map_or(0, |last| last.time / PERIODS_MAX).max(MILLISECOND);
    let mut all = BTreeMap::<Link, Vec<Burst>>::new();
    for sent in packets.iter().filter(|sent| !sent.packet.data().is_empty()) {
        let bursts = all.entry(sent.link).or_default();
        if bursts.last().is_none_or(|last| last.time + period <= sent.time) {
            bursts.push(Burst { time: sent.time, delivered: 0, undelivered: 0 });
        }
        let burst = bursts.last_mut().expect("there is one now");
        let bytes = sent.packet.data().len() as u64;
        match sent.fate {
            Fate::Arrives(_) => burst.delivered += bytes,
            Fate::IsLost | Fate::IsHeld | Fate::IsForged => burst.undelivered += bytes,
        }
    }
    all.into_iter().map(|(link, bursts)| Volume { link, bursts }).collect()
}
