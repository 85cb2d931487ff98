//! A weighted random walk over the enabled steps.
//!
//! A uniform walk fires timers so often that no protocol makes progress, and rarely leaves a
//! message behind for long. So each seed draws weights of its own, as in swarm testing: one for
//! each kind of step, and a much lower one for late messages and for slow nodes.

use rand_chacha::ChaCha8Rng;

use crate::simulate::faults::{below, chance, pick};

use super::{Extent, Step, StepKind};

/// The weight of a delivery is 2 to this power.
const DELIVERY: u32 = 32;

/// The weights of a run, each as a power of 2.
#[derive(Debug)]
pub struct Walk {
    timer: u32,
    client: u32,
    heal: u32,
    recover: u32,
    tick: u32,
    /// A message is late if its lot is below this.
    late_below: u32,
    /// The weight of a late message, and of any message from or to a slow node.
    late: u32,
    /// The share of slow nodes, and of steps after which these are drawn again.
    slow_in_1000: u32,
    redraws_in_1000: u32,
    is_slow: Vec<bool>,
    /// The sums of the weights of the last steps.
    sums: Vec<u64>,
}

impl Walk {
    pub fn draw(extent: Extent, rng: &mut ChaCha8Rng) -> Walk {
        // A weight relative to that of a delivery, with its exponent within a range.
        let mut relative = |least: i32, most: i32| {
            let exponent = least + pick(rng, least.abs_diff(most) as usize + 1) as i32;
            DELIVERY.saturating_add_signed(exponent)
        };
        let (timer, client, tick) = (relative(-9, -1), relative(-4, 2), relative(-4, 2));
        let (heal, recover, late) = (relative(-7, -1), relative(-5, 3), relative(-12, -3));
        let late_in_100 = [0, 10, 25, 50][pick(rng, 4)];
        let mut walk = Walk {
            timer,
            client,
            heal,
            recover,
            tick,
            late_below: u32::MAX / 100 * late_in_100,
            late,
            slow_in_1000: [0, 200, 400][pick(rng, 3)],
            redraws_in_1000: [10, 40, 120][pick(rng, 3)],
            is_slow: vec![false; extent.nodes],
            sums: Vec::new(),
        };
        walk.draw_slow_nodes(rng);
        walk
    }

    fn draw_slow_nodes(&mut self, rng: &mut ChaCha8Rng) {
        self.is_slow.fill_with(|| chance(rng, self.slow_in_1000));
    }

    fn weight(&self, step: Step) -> u64 {
        let power = match step.kind {
            StepKind::Deliver { from, to } => {
                let is_slow = self.is_slow[from.index()] || self.is_slow[to.index()];
                if is_slow || step.lot < self.late_below { self.late } else { DELIVERY }
            }
            StepKind::Timer(_) => self.timer,
            StepKind::Client(_) => self.client,
            StepKind::Heal => self.heal,
            StepKind::Recover(_) => self.recover,
            StepKind::Tick => self.tick,
        };
        1 << power
    }

    pub fn choose(&mut self, steps: &[Step], rng: &mut ChaCha8Rng) -> usize {
        if self.slow_in_1000 > 0 && chance(rng, self.redraws_in_1000) {
            self.draw_slow_nodes(rng);
        }
        self.sums.clear();
        let mut total = 0;
        for step in steps {
            total += self.weight(*step);
            self.sums.push(total);
        }
        let drawn = below(rng, total);
        self.sums.partition_point(|sum| *sum <= drawn)
    }
}
