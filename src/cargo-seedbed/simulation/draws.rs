//! The plan that a seed draws, from what seed 0 has shown of the test.

use seedbed_programs::harness::delays;
use seedbed_programs::harness::preemptions::{PreemptionPoints, SHORT_DELAY};
use seedbed_programs::harness::random::Random;
use seedbed_programs::harness::time::Time;
use seedbed_supervisor::DelayPoint;

use super::Simulation;
use super::clock::{ClockFault, Unit};
use super::plan::{self, Plan, Sharing};

/// One in `BOUNDARY_ONE_IN` seeds of a test that reads the wall clock crosses a boundary. Such a
/// seed takes two runs.
const BOUNDARY_ONE_IN: u64 = 6;
/// One in `REPETITION_ONE_IN` seeds of a test that reads a clock twice has two equal readings.
const REPETITION_ONE_IN: u64 = 6;
/// In a seed with delays, the preemptions get one part in `PREEMPTIONS_PART` of the bound. So do
/// they among tests together, where most preemptions hit a test that clashes with none.
const PREEMPTIONS_PART: u64 = 8;
/// The numbers of tests at a time, as on small and on large machines. Each entry is equally likely.
const THREADS: [usize; 4] = [FEW_THREADS, 8, 256, 256];
/// The number of tests at a time on the smallest machine.
pub const FEW_THREADS: usize = 2;
/// The odds of a switch before a system call among tests together. Each entry is equally likely.
const SWITCH_ODDS: [Option<u32>; 4] = [None, Some(2), Some(2), Some(8)];
/// The first seed that preempts tests together. The coverage of a whole binary is costly, and an
/// order or a shared file shows without it.
pub const FIRST_PREEMPTED_GROUP_SEED: u64 = 10;

impl Simulation {
    /// Whether `seed` preempts threads, if it is known that the test `has_threads`.
    pub fn preempts(&self, seed: u64, has_threads: bool) -> bool {
        if self.case.id.is_together {
            !self.is_sequential() && seed >= FIRST_PREEMPTED_GROUP_SEED
        } else {
            has_threads
        }
    }

    /// The plan of `seed` with only the order of its tests and threads.
    pub fn plain_plan(&self, seed: u64) -> Plan {
        let mut plan = Plan { seed, ..self.baseline.plan.clone() };
        if self.case.id.is_together && !self.is_sequential() {
            let random = &mut Random::new(seed, "sharing");
            let threads = THREADS[random.index(THREADS.len())];
            plan.extra.sharing = Some(Sharing {
                threads: threads.min(self.case.group.threads_max.unwrap_or(usize::MAX)),
                switch_odds: SWITCH_ODDS[random.index(SWITCH_ODDS.len())],
            });
        }
        plan
    }

    /// The plain plan of `seed`, with preemptions at these `points` that take at most the time
    /// `budget`.
    fn preempted_within(&self, seed: u64, points: &PreemptionPoints, budget: Time) -> Plan {
        let mut plan = self.plain_plan(seed);
        let drawn = points.draw_for_run(&mut Random::new(seed, "preemptions"), budget);
        plan::add_preemptions(&mut plan, drawn);
        plan.busy_loops.clone_from(&points.busy_loops);
        plan
    }

    /// The plan of `seed` without delays and faults of the clock.
    pub fn preempted_plan(&self, seed: u64, points: &PreemptionPoints) -> Plan {
        let budget = if self.case.id.is_together { self.short_budget() } else { self.max_delay };
        self.preempted_within(seed, points, budget)
    }

    /// The time for the preemptions of a run in which they are not to delay a thread much.
    fn short_budget(&self) -> Time {
        (self.max_delay / PREEMPTIONS_PART).max(2 * SHORT_DELAY)
    }

    /// Whether `seed` runs on a slow machine. Threads need most seeds for their races.
    fn is_slow(&self, seed: u64) -> bool {
        if self.case.id.is_together {
            self.observes_time() && !self.is_sequential() && seed % 3 == 2
        } else if self.has_threads(&self.baseline.run) {
            seed % 3 == 2
        } else {
            self.observes_time() && seed % 2 == 1
        }
    }

    /// The whole plan of `seed`, whose threads are preempted at these `points` if there are any.
    pub fn plan_of_seed(&self, seed: u64, points: Option<&PreemptionPoints>) -> Plan {
        let is_slow = self.is_slow(seed);
        let mut plan = match points {
            Some(points) if is_slow => self.preempted_within(seed, points, self.short_budget()),
            Some(points) => self.preempted_plan(seed, points),
            None => self.plain_plan(seed),
        };
        let usage = &self.baseline.run.usage;
        if is_slow {
            let spent: Time =
                plan.preemptions.iter().map(|it| Time::from(it.preemption.delay)).sum();
            let mut passes = |point| usage.passes_of(point).into();
            let random = &mut Random::new(seed, "delays");
            plan::add_preemptions(
                &mut plan,
                delays::draw(self.max_delay - spent, &mut passes, random),
            );
        }
        if self.case.id.is_together {
            return plan;
        }
        let random = &mut Random::new(seed, "clock faults");
        if random.one_in(BOUNDARY_ONE_IN) && usage.wall_readings > 0 {
            // The end of a year is also that of a day, and shrinking finds the smallest unit.
            let unit = if random.one_in(2) { Unit::Year } else { Unit::ALL[random.index(3)] };
            let reading = random.below(usage.wall_readings.into()) as u32;
            plan::add_clock_faults(&mut plan, [ClockFault::Boundary { unit, reading }]);
        } else if random.one_in(REPETITION_ONE_IN)
            && let readings @ 2.. = usage.passes_of(DelayPoint::ClockReading)
        {
            let reading = random.below(u64::from(readings) - 1) as u32;
            plan::add_clock_faults(&mut plan, [ClockFault::Repetition { reading }]);
        }
        plan
    }
}
