//! A saved plan with its delays and its faults of the clock at other events.
//!
//! A plan names such an event by its number, as in "the third sleep". An edit that adds a sleep, or
//! only a line of a log with its time, changes that number.

use seedbed_supervisor::DelayPoint;

use super::Simulation;
use super::clock::ClockFault;
use super::plan::Plan;

/// The most events by which a delay or a fault moves in either direction.
const DISTANCE_MAX: i32 = 32;

impl Simulation {
    /// The copies of `plan` in which all numbers of events have moved by the same distance, the
    /// nearest first. A number stays if the test has no event at that distance.
    pub fn neighbours_of(&self, plan: &Plan) -> Vec<Plan> {
        let usage = &self.baseline.run.usage;
        let moved_by = |distance: i32| {
            let mut plan = plan.clone();
            let mut has_moved = false;
            let mut shift = |number: &mut u32, events: u32| {
                if let Some(other) = number.checked_add_signed(distance).filter(|it| *it < events) {
                    *number = other;
                    has_moved = true;
                }
            };
            for planned in &mut plan.preemptions {
                if let Some(point) = planned.preemption.delay_point {
                    shift(&mut planned.preemption.skips, usage.passes_of(point));
                }
            }
            for planned in &mut plan.faults {
                match &mut planned.fault {
                    ClockFault::Boundary { reading, .. } => shift(reading, usage.wall_readings),
                    ClockFault::Repetition { reading } => {
                        shift(reading, usage.passes_of(DelayPoint::ClockReading));
                    }
                }
            }
            has_moved.then_some(plan)
        };
        (1..=DISTANCE_MAX).flat_map(|distance| [distance, -distance]).filter_map(moved_by).collect()
    }
}
