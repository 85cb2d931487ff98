//! The fault plan of a run, within the scenario's fault budgets.
//!
//! A run chooses its faults in two steps, as in swarm testing. First it chooses which kinds of
//! faults happen, and how many, so that some runs have no faults and some have only one kind. Then
//! it chooses when they happen. It counts steps, not ticks, so it needs no estimate of the run's
//! duration.

use std::collections::BTreeMap;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::Rng;

use crate::protocol::NodeId;
use crate::world::{Instance, Params};

/// A fault that is planned for a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Planned {
    /// A node crashes.
    Crash,
    /// A node pauses.
    Pause,
    /// A partition begins.
    Partition,
    /// A clock jumps.
    Jump,
    /// A node joins.
    Join,
}

/// The fault plan of a run.
#[derive(Debug)]
pub struct Plan {
    /// For each crash in the middle of a step, the first step that it may hit; the earliest last.
    pub tears: Vec<u64>,
    /// The other faults, by the number of the step after which they happen, with the earliest last.
    pub by_step: Vec<(u64, Vec<Planned>)>,
    /// How many of 1,000 messages are lost, while the budget lasts.
    pub losses_in_1000: u32,
    /// How many of 1,000 messages are duplicated, while the budget lasts.
    pub duplicates_in_1000: u32,
    /// How many of 1,000 calls are cancelled, while the budget lasts.
    pub cancels_in_1000: u32,
    /// How many of 1,000 crashes lose the unsynced saves, while the budget lasts.
    pub lost_saves_in_1000: u32,
}

impl Plan {
    /// Chooses the plan of a run. The faults happen while the clients make their calls.
    pub fn draw(rng: &mut ChaCha8Rng, params: &Params) -> Plan {
        let budget = &params.faults;
        let steps = 10 + u64::from(params.clients * params.calls) * u64::from(params.nodes);
        let mut by_step: BTreeMap<u64, Vec<Planned>> = BTreeMap::new();
        let torn = budget.torn.min(budget.crashes);
        let tears = some_of(rng, torn);
        let crashes = some_of(rng, budget.crashes - tears);
        let mut tears: Vec<_> = (0..tears).map(|_| below(rng, steps)).collect();
        tears.sort_unstable_by(|a, b| b.cmp(a));
        for (fault, count) in [
            (Planned::Crash, crashes),
            (Planned::Pause, some_of(rng, budget.pauses)),
            (Planned::Partition, some_of(rng, budget.partitions)),
            (Planned::Jump, some_of(rng, budget.jumps)),
            // A late node that never joins would test nothing.
            (Planned::Join, budget.joins),
        ] {
            for _ in 0..count {
                by_step.entry(below(rng, steps)).or_default().push(fault);
            }
        }
        let mut rate = |budget: u32| if budget > 0 { [0, 20, 100, 400][pick(rng, 4)] } else { 0 };
        Plan {
            tears,
            by_step: by_step.into_iter().rev().collect(),
            losses_in_1000: rate(budget.losses),
            duplicates_in_1000: rate(budget.duplicates),
            cancels_in_1000: rate(budget.cancels),
            lost_saves_in_1000: if budget.lost_saves > 0 { 700 } else { 0 },
        }
    }

    /// The same plan without faults. Late joins stay, and all choices are the same.
    pub fn without_faults(mut self) -> Plan {
        let planned = self.by_step.iter_mut().map(|(_, planned)| planned);
        planned.for_each(|planned| planned.retain(|p| *p == Planned::Join));
        Plan {
            tears: Vec::new(),
            losses_in_1000: 0,
            duplicates_in_1000: 0,
            cancels_in_1000: 0,
            lost_saves_in_1000: 0,
            by_step: self.by_step,
        }
    }
}

/// The node that fails after a step of the node `last`. That one is the most interesting.
pub fn victim(rng: &mut ChaCha8Rng, instance: &Instance, last: NodeId) -> NodeId {
    if chance(rng, 500) && instance.may_fail(last) {
        return last;
    }
    let steady = u64::from(instance.steady);
    let any = steady + below(rng, u64::from(instance.nodes()) - steady);
    NodeId(u8::try_from(any).expect("few nodes"))
}

/// How many ticks a pause lasts.
pub fn pause_ticks(rng: &mut ChaCha8Rng, instance: &Instance) -> u64 {
    let longest = if instance.timed() { instance.params.pause } else { 0 };
    if longest > 0 {
        below(rng, u64::from(instance.ticks(longest)) + 1)
    } else {
        some_units(rng, instance, 60)
    }
}

/// How many ticks a partition lasts. The shortest one is as likely as any other.
pub fn partition_ticks(rng: &mut ChaCha8Rng, instance: &Instance) -> u64 {
    let least = instance.params.shortest_partition.max(1) - 1;
    u64::from(instance.ticks(least)) + some_units(rng, instance, 60)
}

/// How many ticks a crashed node is down.
pub fn down_ticks(rng: &mut ChaCha8Rng, instance: &Instance) -> u64 {
    some_units(rng, instance, 40)
}

/// After how many ticks a client gives up.
pub fn patience_ticks(rng: &mut ChaCha8Rng, instance: &Instance) -> u64 {
    u64::from(instance.ticks(instance.params.patience)) + some_units(rng, instance, 30)
}

/// By how many units a clock jumps; never 0, unless clocks do not jump.
pub fn jump(rng: &mut ChaCha8Rng, params: &Params) -> i32 {
    let most = i32::try_from(params.jump).expect("numbers are validated");
    if most == 0 {
        return 0;
    }
    let width = u64::try_from(2 * most).expect("it is positive");
    let drawn = i32::try_from(below(rng, width)).expect("below a number");
    if drawn < most { drawn - most } else { drawn - most + 1 }
}

/// The ticks of some units: at least one, and at most so many.
fn some_units(rng: &mut ChaCha8Rng, instance: &Instance, most: u64) -> u64 {
    (1 + below(rng, most)) * u64::from(instance.params.scale)
}

/// No faults in a third of the runs, and otherwise between one and the whole budget.
fn some_of(rng: &mut ChaCha8Rng, budget: u32) -> u32 {
    let (present, count) = (chance(rng, 667), below(rng, budget.into()));
    if present && budget > 0 { u32::try_from(count).expect("below a u32") + 1 } else { 0 }
}

/// A number below `n`; 0 if `n` is 0.
pub fn below(rng: &mut ChaCha8Rng, n: u64) -> u64 {
    let wide = u128::from(rng.next_u64()) * u128::from(n);
    u64::try_from(wide >> 64).expect("the upper half of a product")
}

/// An index below `n`.
pub fn pick(rng: &mut ChaCha8Rng, n: usize) -> usize {
    usize::try_from(below(rng, n as u64)).expect("below a usize")
}

/// True in `in_1000` of 1,000 cases.
pub fn chance(rng: &mut ChaCha8Rng, in_1000: u32) -> bool {
    u64::from(rng.next_u32()) * 1000 < u64::from(in_1000) << 32
}
