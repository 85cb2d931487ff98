//! How many seeds each test gets, and for how long.
//!
//! `--seeds` and `--for` hold for each test. Without them, all tests share one budget of time. A
//! test then gets as many seeds as can pay, by what seed 0 and a short native loop have shown.

use std::ops::Range;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use seedbed_programs::harness::options::{DEFAULT_SEEDS, Options};

use crate::case::Case;
use crate::simulation::Simulation;

/// The most time of one test's default seeds.
pub const TEST_TIME: Duration = Duration::from_secs(10);
/// The time that the tests of a suite share, unless `CORE_TIME_PER_TEST` gives more.
const SUITE_TIME: Duration = Duration::from_secs(45);
const CORE_TIME_PER_TEST: Duration = Duration::from_millis(900);
/// The default seeds of a test that has failed natively.
const SEEDS_AFTER_NATIVE_FAILURE: Range<u64> = 0..1_000;
/// The random bytes that Rust takes for the keys of all hash maps of a thread.
const HASH_KEY_BYTES: u64 = 16;
/// Tests together claim the time of one test for each `TESTS_PER_CLAIM` of them.
const TESTS_PER_CLAIM: usize = 5;

/// What a seed can change for a test, in ascending order of the seeds that this is worth.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Demand {
    /// The test has only its addresses and its process id, which native runs vary at less cost.
    Addresses,
    /// The test also has the keys of its hash maps. If their order matters, it often does.
    HashKeys,
    /// Several tests run together, in any order.
    Orders,
    /// The test has threads, a clock, timers or further random bytes.
    Schedules,
}

impl Demand {
    pub fn of(simulation: &Simulation) -> Demand {
        let run = &simulation.baseline.run;
        if simulation.is_sequential() {
            return Demand::HashKeys;
        }
        match run.usage.random_bytes {
            _ if simulation.case.id.is_together => Demand::Orders,
            _ if simulation.has_threads(run) || simulation.observes_time() => Demand::Schedules,
            0 => Demand::Addresses,
            1..=HASH_KEY_BYTES => Demand::HashKeys,
            _ => Demand::Schedules,
        }
    }

    /// The default seeds of a test with this demand.
    pub fn seeds(self) -> Range<u64> {
        match self {
            Demand::Addresses => 0..1,
            Demand::HashKeys => 0..16,
            Demand::Orders => 0..60,
            Demand::Schedules => DEFAULT_SEEDS,
        }
    }
}

/// A part of the suite's time. A test whose seeds cost next to nothing claims none.
#[derive(Clone, Copy)]
pub struct Claim(usize);

impl Claim {
    pub const NONE: Claim = Claim(0);

    pub fn of_test(simulation: &Simulation) -> Claim {
        Claim(usize::from(Demand::of(simulation) == Demand::Schedules))
    }

    pub fn of_group(case: &Case) -> Claim {
        Claim(case.group.tests.len().div_ceil(TESTS_PER_CLAIM))
    }
}

/// The time of a suite, and the claims of the tests that have not ended.
pub struct Budget {
    jobs: usize,
    rest: Mutex<Rest>,
}

/// What is left of a budget.
struct Rest {
    end: Instant,
    /// The sum of the claims.
    parts: usize,
}

impl Budget {
    /// Starts the time of so many `tests`, which run on so many `jobs`.
    pub fn start(tests: usize, jobs: usize) -> Budget {
        let time = SUITE_TIME.max(CORE_TIME_PER_TEST.mul_f64(tests as f64 / jobs as f64));
        Budget { jobs, rest: Mutex::new(Rest { end: Instant::now() + time, parts: 0 }) }
    }

    fn rest(&self) -> MutexGuard<'_, Rest> {
        self.rest.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn add(&self, Claim(parts): Claim) {
        self.rest().parts += parts;
    }

    /// Ends a claim. The time that it has not used goes to the later tests.
    pub fn release(&self, Claim(parts): Claim) {
        self.rest().parts -= parts;
    }

    /// Gives back the `time` that one job has spent on a failure, which must not cost the later
    /// tests their seeds.
    pub fn refund(&self, time: Duration) {
        self.rest().end += time.div_f64(self.jobs as f64);
    }

    /// The time of a test that begins now.
    pub fn share(&self, Claim(parts): Claim) -> Duration {
        let rest = self.rest();
        let part = (parts.max(1) * self.jobs) as f64 / rest.parts.max(1) as f64;
        rest.end.saturating_duration_since(Instant::now()).mul_f64(part.min(1.0)).min(TEST_TIME)
    }
}

/// The seeds of one test, and its time.
pub struct Allowance {
    pub seeds: Range<u64>,
    /// The time after which no further seed is started.
    pub time: Option<Duration>,
    /// The simulated time of seed 0 from which on a native run would sleep too long to be worth it.
    pub sleep_max: Duration,
}

/// Whether the user has left the seeds and their time to the suite's budget.
pub fn is_default(options: &Options) -> bool {
    options.seeds.is_none() && options.budget.is_none()
}

impl Allowance {
    /// The allowance of a test that has this `demand` and this `share` of the suite's time.
    pub fn new(options: &Options, demand: Demand, share: Duration) -> Allowance {
        let sleep_max = options.budget.unwrap_or(TEST_TIME) / 10;
        if is_default(options) {
            let sleep_max = sleep_max.min(share / 4);
            return Allowance { seeds: demand.seeds(), time: Some(share), sleep_max };
        }
        let mut seeds = options.all_seeds();
        if options.seeds.is_none() && demand == Demand::Addresses {
            seeds = DEFAULT_SEEDS;
        }
        Allowance { seeds, time: options.budget, sleep_max }
    }

    /// Extends this allowance for a test that has failed natively, and so is known to be flaky.
    pub fn extend(&mut self, options: &Options) {
        if is_default(options) {
            self.seeds = SEEDS_AFTER_NATIVE_FAILURE;
            self.time = Some(TEST_TIME);
        } else {
            self.seeds = options.all_seeds();
        }
    }
}
