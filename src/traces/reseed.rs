//! Fresh seeds of smaller worlds, for runs that can't shrink by leaving steps out.
//!
//! Clients make their calls in order. If a client's tenth call goes wrong, the nine before it have
//! to stay. But the same violation may occur at the first call of another run. So this module
//! simulates some seeds of each world with fewer calls, clients and nodes, the smallest world
//! first, and then repeats this with new seeds until the budget of events is spent.

use std::collections::BTreeSet;
use std::sync::Arc;

use seedbed_support::sorting::CompactSort;

use crate::world::refine::refined_path;
use crate::world::{Budgets, Instance, Settings};
use crate::{process, simulate};

use super::broken::{FailingRun, Size};

/// How many seeds of a world run before the next world's turn.
pub const SEEDS: u64 = 4;

/// The maximum number of calls of a world that has its turn in every round.
const CALLS_OF_ROUND: u32 = 32;

/// The latest horizon in the first round. It doubles with each round.
const FIRST_HORIZON: u32 = 16;

/// The number of consecutive failing runs that don't shrink below the best one, after which no
/// further seeds are tried.
const FUTILE_MAX: u32 = 20;

/// The worlds in which a run may be smaller than `size`, the smallest first: those without faults,
/// then those with the run's faults.
pub fn smaller_worlds(settings: &Settings, size: &Size, nodes_min: u32) -> Vec<Settings> {
    let mut shapes = Vec::new();
    for calls in doubling(settings.calls) {
        for clients in doubling(settings.clients) {
            shapes
                .extend((nodes_min..=settings.nodes).map(|n| (calls * clients, clients, n, calls)));
        }
    }
    shapes.compact_sort();
    let with = |faults: &Budgets, calls_max: u32| -> Vec<Settings> {
        let few = shapes.iter().filter(|(all, ..)| *all <= calls_max);
        let worlds = few.map(|&(_, clients, nodes, calls)| {
            settings.with(|it| {
                it.clients = clients;
                it.nodes = nodes;
                it.calls = calls;
                it.faults = *faults;
            })
        });
        worlds.filter(|world| world != settings).collect()
    };
    let calm = Budgets { joins: settings.faults.joins, ..Budgets::default() };
    // A run with fewer faults is smaller, however many calls it makes. With the same faults it must
    // make fewer calls; but it may fail before it has made all of them.
    let calls_max = 2 * u32::try_from(size.calls).unwrap_or(u32::MAX / 2).max(1);
    let same = with(&settings.faults, calls_max);
    if settings.faults == calm { same } else { [with(&calm, u32::MAX), same].concat() }
}

/// Whether the seeds of a world run in this round, counted from 1. A large world has its turn less
/// often, so that it gets no more of the budget than a small one.
pub fn has_turn(world: &Settings, round: u32) -> bool {
    round.is_multiple_of((world.clients * world.calls).div_ceil(CALLS_OF_ROUND).max(1))
}

/// The powers of two below a number, and the number itself.
fn doubling(most: u32) -> BTreeSet<u32> {
    let powers = std::iter::successors(Some(1u32), |n| n.checked_mul(2));
    powers.take_while(|n| *n < most).chain([most]).collect()
}

/// The progress of the fresh seeds.
pub struct Fresh {
    /// The next seed. No two worlds get the same one, since equal choices make similar runs.
    pub seed: u64,
    /// The events left in the budget.
    pub events_left: u64,
    /// How many runs have failed since the last one that shrank below the best.
    pub futile: u32,
    /// How many rounds have begun.
    rounds: u32,
}

impl Fresh {
    /// Starts with seed 0.
    pub fn new(events_left: u64) -> Fresh {
        Fresh { seed: 0, events_left, futile: 0, rounds: 0 }
    }

    /// Begins a round, and returns its number.
    pub fn next_round(&mut self) -> u32 {
        self.rounds += 1;
        self.rounds
    }

    /// Whether to try another seed.
    pub fn continues(&self) -> bool {
        self.events_left > 0 && self.futile < FUTILE_MAX && !process::interrupted()
    }

    /// Runs the next seed of a world, and returns the run if it violates the property. A
    /// scenario may end its calls at the horizon, so some seeds use an earlier one. `world` returns
    /// the world with some settings, if the scenario has it.
    pub fn run(
        &mut self,
        world: impl Fn(&Settings) -> Option<Arc<Instance>>,
        settings: &Settings,
        property: &str,
    ) -> Option<FailingRun> {
        let seed = self.seed;
        self.seed += 1;
        self.events_left = self.events_left.saturating_sub(1);
        // Timers go on until the horizon, so the first rounds have short runs only with a near one.
        let latest = FIRST_HORIZON.saturating_mul(2u32.saturating_pow(self.rounds - 1));
        let earlier = (settings.horizon.min(latest) >> (seed % 4)).max(settings.horizon.min(1));
        let settings = settings.with(|it| it.horizon = earlier);
        let instance = world(&settings)
            .filter(|built| built.settings().without_optional() == settings.without_optional())?;
        let run = simulate::run_seed(&instance, seed);
        self.events_left = self.events_left.saturating_sub(run.events);
        let violation = run.finding.clone().filter(|found| found.property == property)?;
        let actions = refined_path(&instance, &run.transitions_in(&instance)).ok()?.path;
        Some(FailingRun { settings, actions, violation })
    }
}
