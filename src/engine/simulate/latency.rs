//! The latency model of a run: how long its messages take.
//!
//! If the scenario bounds delays, a run chooses them uniformly or mostly at their bounds. Otherwise
//! a run first chooses a latency model, as in swarm testing: how much delays vary, whether they are
//! uniform or either short or long, whether some links are always slow, and how many messages
//! arrive very late. The values were tuned with `seedbed cover`: with extreme delays and slow
//! links, some broken variants fail in five times as many seeds.

use rand_chacha::ChaCha8Rng;

use crate::protocol::NodeId;
use crate::world::Instance;

use super::faults::{below, chance, pick};

/// The factor for delays on a slow link.
const SLOW: u64 = 30;

/// The largest factor for the delay of a late message.
const LATE: u64 = 40;

/// The choices that a run makes before it begins.
#[derive(Debug)]
pub struct LatencyModel {
    /// The shortest and the longest delay, in ticks.
    delay: (u64, u64),
    /// How many of 1,000 messages take either the shortest or the longest delay.
    extremes_in_1000: u32,
    /// How many of 1,000 messages arrive very late.
    late_in_1000: u32,
    /// For each link, by sender and receiver, the factor for its delays.
    slowness: Vec<u64>,
    nodes: usize,
    /// The node that gets each message after the longest delay. All others then get the shortest.
    pub(super) late_node: Option<NodeId>,
}

impl LatencyModel {
    /// Chooses the latency model of a run.
    pub fn draw(instance: &Instance, rng: &mut ChaCha8Rng) -> LatencyModel {
        let nodes = usize::from(instance.nodes());
        let extremes_in_1000 = [0, 500, 950][pick(rng, 3)];
        if let Some((shortest, longest)) = instance.delay_bounds() {
            return LatencyModel {
                delay: (instance.ticks(shortest).into(), instance.ticks(longest).into()),
                extremes_in_1000,
                late_in_1000: 0,
                slowness: vec![1; nodes * nodes],
                nodes,
                late_node: None,
            };
        }
        let longest = [2, 10, 40][pick(rng, 3)] * u64::from(instance.scale());
        let late_in_1000 = [0, 100, 300][pick(rng, 3)];
        let slow_in_1000 = [0, 150, 400][pick(rng, 3)];
        let mut slowness = || if chance(rng, slow_in_1000) { SLOW } else { 1 };
        LatencyModel {
            delay: (1, longest),
            extremes_in_1000,
            late_in_1000,
            slowness: (0..nodes * nodes).map(|_| slowness()).collect(),
            nodes,
            late_node: None,
        }
    }

    /// From now on no link is slow and no message is late. Liveness properties after the last fault
    /// must be fulfilled within the run's remaining events.
    pub fn calm(&mut self) {
        self.slowness.fill(1);
        self.late_in_1000 = 0;
        self.late_node = None;
    }

    /// The delay of one message, in ticks.
    #[inline]
    pub fn delay(&self, from: NodeId, to: NodeId, rng: &mut ChaCha8Rng) -> u64 {
        let (shortest, longest) = self.delay;
        if let Some(late) = self.late_node {
            return if to == late { longest } else { shortest };
        }
        let ticks = if shortest == longest {
            shortest
        } else if self.extremes_in_1000 > 0 && chance(rng, self.extremes_in_1000) {
            if chance(rng, 500) { shortest } else { longest }
        } else {
            shortest + below(rng, longest - shortest + 1)
        };
        let ticks = ticks * self.slowness[from.index() * self.nodes + to.index()];
        // A late message must be very late: most bugs with old messages need one that arrives after
        // all nodes have moved on.
        let late = self.late_in_1000 > 0 && chance(rng, self.late_in_1000);
        if late { ticks * (1 + below(rng, LATE)) } else { ticks }
    }
}
