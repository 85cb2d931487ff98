//! Deterministic simulation: runs many seeds of a large configuration, with fault injection.
//!
//! The simulator is a discrete-event loop, and a seed determines its whole run. A run has two
//! phases. In the first, faults are injected within the scenario's budgets, while clients make
//! calls and in many runs also afterwards. In the second, all faults heal, and the open calls must
//! return. A scenario may add a final phase.
//!
//! A [`Scheduler`] orders the events of the first phase. A [`Campaign`] runs seeds under all of
//! them, for a budget of time.
//!
//! Most tests use the simulator through `Scenario::simulate`. `docs/designs/simulation.md` is the
//! manual.
//!
//! # How faults are drawn
//!
//! The simulator uses swarm testing: each seed first draws which kinds of fault it has, and how
//! many. The times below are the defaults of the scheduler `latency`, and a schedule can state
//! others.
//!
//! - Crashes, pauses, partitions, clock jumps and named faults: a third of the runs have none of a
//!   kind, and the others from one up to its budget. Late nodes always join.
//! - A crashed node restarts after 1 to 40 time units. In a torn step, the node crashes after a
//!   random prefix of the step's effects.
//! - Of the crashes between steps that find unsynced saves, 70 % lose saves. A random prefix of
//!   them survives.
//! - A pause lasts at most `pause`, or 1 to 60 units if pauses have no bound.
//! - A partition is one of all those of the `partition_kinds`. It lasts one of the 60 lengths from
//!   `shortest_partition` on, by default 1 to 60 units.
//! - A clock jumps forwards or backwards by at most `jump`.
//! - Losses, duplicates and cancels each hit 0, 2, 10 or 40 % of the messages or calls, until their
//!   budget is spent. A client cancels 1 to 30 units after its `patience` ends.
//! - A rare timer fires when it is due, or later.
//!
//! A crash, a pause or a clock jump hits the node that took the last step in half of the cases, and
//! a random node otherwise. A planned fault that is impossible when its turn comes is skipped.
//!
//! Each seed also draws when its faults happen, counted in events. Half of the seeds put them among
//! the first `10 + clients × calls × nodes` events, where they meet the most calls. The other half
//! first run without faults to measure their length, and then spread the faults over the whole run.
//! Some of those use a window up to 256 times as long, because faults can make a run longer. The
//! budgets for losses, duplicates, cancels and rare timers are released over the same window, so
//! that the first messages don't use them up.
//!
//! # Delays and timers
//!
//! If the scenario bounds delays, they are uniform within `delay` in some runs, and mostly at the
//! bounds in others. Otherwise each run draws a latency model: a usual maximum of 2, 10 or 40
//! units, links that are 30 times slower, and a share of messages that arrive up to 40 times later.
//!
//! With clocks, a timer takes its length, plus or minus at most `drift`. Without them, each run
//! draws a range by which timers are stretched: 0.75 to 1.5, 0.25 to 3, or 1 to 15 times their
//! length.
//!
//! A client waits for up to 4 units between two calls. If the scenario leaves `scale` at 1, the
//! simulator divides a unit into 100 ticks, so that few events are due at the same time.
//!
//! # The second run
//!
//! In a world with clocks and faults, and without stated times, a seed whose run passes may have a
//! second run: half of the seeds do, and all whose history had no read. Its faults are planned
//! among the first `200 + 40 × nodes` events, and last up to twice as long as the longest armed
//! timer. A *timeout* is a timer that fires after a fault, and that has so far been cancelled at
//! least as often as it has fired. At each timeout:
//!
//! - in half of the cases, all faults end;
//! - one other node gets its messages after the longest delay, and all others after the shortest,
//!   until the next timeout;
//! - each remaining node crashes and restarts at once in half of the cases, within the budget;
//! - each client makes a quarter or a half of its calls in a burst. If the timeout has sent no
//!   message, it does so only in a quarter of the cases.
//!
//! Between bursts the clients wait, unless nothing else is pending. They keep half of their calls
//! until the faults have ended, and twice the longest timer has passed. The second run is the
//! seed's run if it has a violation. Otherwise it only counts as an evaluation of the history.
//!
//! # The other schedulers
//!
//! `calibrated` differs from `latency` only in the length over which it spreads faults. That is the
//! median of the seeds 0, 1 and 2 without faults, so no other seed needs such a *pilot run*.
//!
//! `walk` and `pct` choose a random number of steps, over which the faults are spread. The rest of
//! the run follows due times. Without clocks, every pending event is enabled. With clocks, an event
//! is enabled from a random due time within its bounds, and time can't pass while a bounded event
//! is due. `pct` lowers the priority of the running link, client or node's timers at 1 to 8 random
//! steps.
//!
//! # What is sampled
//!
//! Seeds also test that `Eq`, `Hash` and `Debug` of a protocol's values agree. And a seed is run
//! again without faults, to see whether they changed the result of a call. That count may be too
//! high, because a fault also shifts later random numbers. From seed 100 on, only every tenth seed
//! does both. A test and the overview print no count and no digest. So they run a seed again only
//! until faults have changed a result, and hash the states of only one seed in a hundred.

#[doc(hidden)]
pub mod campaign;
#[doc(hidden)]
pub mod faults;
#[doc(hidden)]
pub mod latency;
mod log;
mod queue;
#[doc(hidden)]
pub mod run;
mod scheduler;
#[doc(hidden)]
pub mod seeds;
#[doc(hidden)]
pub mod shard;
mod skipped;
#[doc(hidden)]
pub mod spread;
#[doc(hidden)]
pub mod streams;
#[doc(hidden)]
pub mod timers;
mod totals;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{ControlFlow, Range};
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::world::{Finding, Instance, Transition};

use spread::Spread;
use totals::{Sampler, Totals};

#[doc(hidden)]
pub use crate::released::simulation::Log;
pub use crate::released::simulation::{Failure, Simulated, run, run_with, simulate};
pub use campaign::{Campaign, WorldSize};
#[doc(hidden)]
pub use log::RunLog;
pub use run::Run;
#[doc(hidden)]
pub use run::bounded_walk;
#[doc(hidden)]
pub use run::{Calibration, run_calibrated, run_measured, run_scheduled, run_seed};
#[doc(hidden)]
pub use run::{GAVE_UP, events_afterwards, outcomes};
pub use scheduler::Scheduler;
pub use seeds::{parse_duration, parse_seeds};
pub use skipped::Skipped;

#[doc(hidden)]
pub use crate::world::verify::unsettled;

/// The options of a simulation.
#[derive(Clone, Debug)]
pub struct SimulateOptions {
    /// The seeds to run.
    pub seeds: Range<u64>,
    /// The number of threads. The results do not depend on it.
    #[doc(alias = "threads")]
    pub jobs: usize,
    /// Whether to stop at the first seed that fails.
    #[doc(alias = "fail fast")]
    pub until_failure: bool,
    /// The number of seeds, from the first, whose logs are checked to refine the model: each action
    /// of such a log must be enabled in the model checker.
    pub refine: u64,
    /// Whether to run every seed twice and compare the two runs. Otherwise one seed in a hundred is
    /// run twice.
    pub check_determinism: bool,
    /// Whether to show progress on standard error.
    pub progress: bool,
}

/// A seed whose run violates a property.
#[derive(Debug)]
#[doc(hidden)]
pub struct FailedRun {
    /// The seed.
    pub seed: u64,
    /// The violation.
    pub violation: Finding,
    /// The actions of the run.
    pub trace: Vec<Transition>,
    /// The instance that interprets the ids in `trace`.
    pub world: Arc<Instance>,
}

/// The results of a simulation over a range of seeds.
#[derive(Debug)]
#[doc(hidden)]
pub struct Simulation {
    /// The seeds that were run.
    pub seeds: Range<u64>,
    /// The number of events in all runs, not counting ticks.
    pub events: u64,
    /// The number of messages that were delivered in all runs.
    pub messages: u64,
    /// The seeds that failed, in order.
    pub failures: Vec<FailedRun>,
    /// The seeds that have no violation but leave a property undecided, each with the reason.
    pub undecided: Vec<(u64, String)>,
    /// The properties that some runs without a violation have not evaluated.
    pub skipped: Vec<Skipped>,
    /// The number of logs that were checked and refine the model.
    pub refined: u64,
    /// The seeds whose logs do not refine the model, each with the reason.
    pub unrefined: Vec<(u64, String)>,
    /// A digest of the digests of all runs, in the order of their seeds.
    pub digest: u64,
    /// The wall-clock time of the simulation, in seconds.
    pub seconds: f64,
    /// The number of runs in which at least one fault happened.
    pub faulty: u64,
    /// The number of runs in which some call ended differently than in the fault-free run of the
    /// same seed. From seed 100 on, it is estimated from every tenth seed; zero is exact.
    #[doc(alias = "exercised faults")]
    pub changed_by_faults: u64,
    /// The number of faults of each kind.
    pub faults: BTreeMap<&'static str, u64>,
    /// The marks (coverage points) that some run emitted.
    #[doc(alias = "coverage")]
    pub marks: BTreeSet<&'static str>,
    /// Why the simulation stopped before its last seed, if it did.
    pub cut_short: Option<String>,
    /// The seeds whose second run differed from the first, each with the first difference.
    pub nondeterministic: Vec<(u64, String)>,
}

impl SimulateOptions {
    /// Runs all of these seeds on one thread, quietly and without further tests.
    #[doc(hidden)]
    pub fn of(seeds: Range<u64>) -> Self {
        SimulateOptions {
            seeds,
            jobs: 1,
            until_failure: false,
            refine: 0,
            check_determinism: false,
            progress: false,
        }
    }
}

/// How much work a simulation does, besides what its options say.
#[derive(Clone, Copy, Default)]
#[doc(hidden)]
pub struct Effort {
    /// The time after which no further seed begins.
    pub budget: Option<Duration>,
    /// The statistics that somebody will read.
    pub statistics: Statistics,
    /// The property whose first violation ends the simulation.
    pub until_violated: Option<&'static str>,
}

/// What a simulation measures besides its verdict. No run depends on this.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
#[doc(hidden)]
pub enum Statistics {
    /// There is no digest, and `changed_by_faults` is at most 1.
    Minimal,
    /// `changed_by_faults` is estimated from a sample.
    #[default]
    Sampled,
    /// `changed_by_faults` is counted.
    Exact,
}

/// The number of seeds that fail or are undecided after which a simulation with a budget of time
/// ends. The simulation keeps each of them in memory.
#[doc(hidden)]
pub const FINDINGS_MAX: usize = 1_000;

/// Simulates seeds with `run_seed`. Also returns where in their runs the faults happened.
#[doc(hidden)]
pub fn simulate_seeds(
    instance: &Arc<Instance>,
    options: &SimulateOptions,
    effort: Effort,
    run_seed: impl Fn(u64) -> Run + Sync,
) -> (Simulation, Spread) {
    let begin = Instant::now();
    let sampler = Sampler::new(instance, options).measuring(effort.statistics);
    let mut totals = Totals::new(options.seeds.start);
    let one = |seed| sampler.part(seed, || run_seed(seed));
    let cut_short = seeds::run_all(options, effort.budget, one, |part| {
        totals.add(part);
        let found = &totals.simulated;
        let violated = found.failures.last().map(|failure| &*failure.violation.property);
        let has_enough = violated.is_some()
            && (options.until_failure || violated == effort.until_violated)
            || effort.budget.is_some() && found.findings() >= FINDINGS_MAX;
        if has_enough { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    });
    let spread = totals.spread;
    (Simulation { cut_short, seconds: begin.elapsed().as_secs_f64(), ..totals.finish() }, spread)
}

impl Simulation {
    /// The number of seeds of which something is kept.
    #[doc(hidden)]
    pub fn findings(&self) -> usize {
        let Simulation { failures, undecided, unrefined, nondeterministic, .. } = self;
        failures.len() + undecided.len() + unrefined.len() + nondeterministic.len()
    }
}
