//! The stages in which a test is covered whose run has only one schedule, such as a single closure.
//! Only a test with many seeds pays for the coverage of many schedules.

use std::ops::Range;

use seedbed_supervisor::Preemption;

use super::preemptions::PreemptionPoints;

/// The number of stages.
pub const STAGES: usize = 4;
/// The most stops of the coverage of one program.
pub const STOPS_MAX: u32 = 400_000;
/// The number of stops after which a stage makes no further run.
pub const STAGE_STOPS: u32 = 60_000;

/// One in `WAKE_UP_PERIOD` runs of the later stages has only one preemption, after a wake-up. Under
/// further ones, the woken thread seldom gets ahead of the one that has woken it.
const WAKE_UP_PERIOD: u64 = 3;

/// A stage of the coverage.
pub struct Stage {
    /// The seeds whose runs are covered, with preemptions at the points of the stage before.
    pub covered: Range<u64>,
    /// The first seed that draws from this stage.
    first_seed: u64,
}

pub static ALL_STAGES: [Stage; STAGES] = [
    Stage { covered: 0..3, first_seed: 0 },
    Stage { covered: 3..18, first_seed: 20 },
    Stage { covered: 18..42, first_seed: 50 },
    Stage { covered: 42..78, first_seed: 130 },
];

/// The number of the stage from which `seed` draws its preemptions.
pub fn of_seed(seed: u64) -> usize {
    ALL_STAGES.partition_point(|stage| stage.first_seed <= seed) - 1
}

/// The only preemption of the coverage run of `seed`, if that run is to have just one.
pub fn only_preemption(points: &PreemptionPoints, seed: u64) -> Option<Preemption> {
    let turn = seed.is_multiple_of(WAKE_UP_PERIOD).then_some(seed / WAKE_UP_PERIOD)?;
    points.after_wake_up(turn as usize)
}
