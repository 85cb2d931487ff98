//! A variant of probabilistic concurrency testing (PCT), the scheduler of Burckhardt and others.
//!
//! Each thread has a random priority, and the enabled thread with the highest priority runs. At a
//! few random steps, the *change points*, the running thread gets the lowest priority of all. A
//! bug that needs few ordering constraints is then found with a probability that depends little on
//! the length of the run.
//!
//! Here a thread is a directed link, the timers of a node, a client, the recovery of a node, the
//! end of a partition, or the passing of time. Timers and time are always enabled, and would starve
//! all threads below them. So these get a new random priority after each of their steps, and in
//! most runs a low one for timers, or else no protocol would make progress. With that change, PCT's
//! bound on the probability does not carry over.

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::Rng;
use seedbed_support::sorting::CompactSort;

use crate::protocol::NodeId;
use crate::simulate::faults::{below, chance, pick};

use super::{Extent, Step, StepKind};

#[derive(Debug)]
pub struct Pct {
    extent: Extent,
    /// The priority of each thread. It is negative after a change point.
    priorities: Vec<i64>,
    /// The steps that are change points, with the earliest last.
    change_points: Vec<u64>,
    /// The number of steps so far.
    steps: u64,
    /// Whether the steps of one thread happen in the order in which they became enabled.
    keeps_order: bool,
    /// The random priority of timers is divided by 2 to this power.
    timer_shift: u32,
}

impl Pct {
    pub fn draw(extent: Extent, rng: &mut ChaCha8Rng) -> Pct {
        let Extent { nodes, clients, steps } = extent;
        let threads = nodes * nodes + 2 * nodes + clients + 2;
        let count = [1, 2, 4, 8][pick(rng, 4)];
        let mut change_points = Vec::from_iter((0..count).map(|_| below(rng, steps)));
        change_points.compact_sort_by(|one, other| other.cmp(one));
        let mut pct = Pct {
            extent,
            priorities: (0..threads).map(|_| rng.next_u32().into()).collect(),
            change_points,
            steps: 0,
            keeps_order: chance(rng, 333),
            timer_shift: below(rng, 5) as u32,
        };
        for node in (0..=u8::MAX).take(nodes) {
            let thread = pct.thread_of(StepKind::Timer(NodeId(node)));
            pct.priorities[thread] >>= pct.timer_shift;
        }
        pct
    }

    fn thread_of(&self, step: StepKind) -> usize {
        let Extent { nodes, clients, .. } = self.extent;
        let links = nodes * nodes;
        match step {
            StepKind::Deliver { from, to } => from.index() * nodes + to.index(),
            StepKind::Timer(node) => links + node.index(),
            StepKind::Recover(node) => links + nodes + node.index(),
            StepKind::Client(client) => links + 2 * nodes + usize::from(client),
            StepKind::Heal => links + 2 * nodes + clients,
            StepKind::Tick => links + 2 * nodes + clients + 1,
        }
    }

    pub fn choose(&mut self, steps: &[Step], rng: &mut ChaCha8Rng) -> usize {
        let rank = |index: &usize| {
            let step = steps[*index];
            let within_thread = if self.keeps_order { u32::MAX - *index as u32 } else { step.lot };
            (self.priorities[self.thread_of(step.kind)], within_thread)
        };
        let chosen = (0..steps.len()).max_by_key(rank).expect("some step is enabled");
        let kind = steps[chosen].kind;
        let thread = self.thread_of(kind);
        self.steps += 1;
        if self.change_points.pop_if(|point| *point < self.steps).is_some() {
            self.priorities[thread] = -self.steps.cast_signed();
        } else if let StepKind::Timer(_) = kind {
            self.priorities[thread] = (rng.next_u32() >> self.timer_shift).into();
        } else if kind == StepKind::Tick {
            self.priorities[thread] = rng.next_u32().into();
        }
        chosen
    }
}
