//! The passes that move a run to a smaller configuration, or find another run there.

use std::collections::BTreeMap;

use seedbed_support::sorting::CompactSort;

use crate::protocol::NodeId;
use crate::rename::Cast;
use crate::world::refine::in_whole_units;
use crate::world::{Budget, Budgets, Draws, Settings, Transition, TransitionKind};
use crate::{reseed, substitute};

use super::{FailingRun, SHORT, Search, Shrinker, Size, caller, is_call};

/// The maximum number of renamings for each smaller world.
const RENAMINGS_MAX: usize = 200;

impl Shrinker<'_> {
    /// Reduces the scale to one tick per unit of time, and rounds times down.
    pub(super) fn scale_to_one(&mut self) {
        let scale = self.best.settings.scale;
        if scale > 1 {
            let floored = in_whole_units(&self.best.actions, scale);
            self.attempt_in(&self.best.settings.with(|it| it.scale = 1), &floored);
        }
    }

    /// Lowers the fault budgets to what the run uses, and tries fewer clients, calls, nodes and
    /// units of time.
    pub(super) fn smaller_world(&mut self) {
        let spent = self.best.settings.with(|it| it.faults = spent(&self.best));
        if self.search.worlds.with(&spent).is_none() {
            // The scenario needs some budget that the run does not use.
            for budget in Budget::ALL {
                self.lower(|n| n.faults.of(budget), *spent.faults.clone().of(budget));
            }
        } else if spent != self.best.settings {
            self.try_params(&spent);
        }
        self.lower(|n| &mut n.clients, 1);
        self.lower(|n| &mut n.calls, 1);
        self.lower(|n| &mut n.nodes, self.search.nodes_min);
        let times: [fn(&mut Settings) -> &mut u32; 6] = [
            |n| &mut n.drift,
            |n| &mut n.skew,
            |n| &mut n.jump,
            |n| &mut n.pause,
            |n| &mut n.patience,
            |n| &mut n.horizon,
        ];
        for time in times {
            self.lower(time, 0);
        }
    }

    /// Lowers one setting as far as the run allows: tries the least value, then a binary search.
    fn lower(&mut self, param: impl Fn(&mut Settings) -> &mut u32, least: u32) {
        let mut settings = self.best.settings.clone();
        let (mut low, mut high) = (least, *param(&mut settings));
        while low < high && self.has_budget() {
            let middle = if low == least { low } else { low + (high - low) / 2 };
            *param(&mut settings) = middle;
            if self.try_params(&settings) {
                high = middle;
            } else {
                low = middle + 1;
            }
        }
    }

    /// Tries the same run in a world with other settings. If these allow fewer calls, it also
    /// tries to keep only each client's last calls, to make all calls first, and to remove the
    /// ticks.
    pub(super) fn try_params(&mut self, settings: &Settings) -> bool {
        let run = self.best.actions.clone();
        if self.replay_in(settings, &run) {
            return true;
        }
        let fewer = settings.calls < self.best.settings.calls;
        let variants =
            || [with_last_calls(&run, settings), with_calls_first(&run), without_ticks(&run)];
        fewer && variants().iter().any(|variant| self.replay_in(settings, variant))
    }

    /// Accepts a run in a world with other settings, if it shows the bug and is no larger.
    fn replay_in(&mut self, settings: &Settings, wanted: &[Transition]) -> bool {
        let instance = self.search.worlds.with(settings);
        instance.is_some_and(|instance| self.try_world(&instance, wanted, Size::le))
    }

    /// Accepts a trace in another world, if it is smaller.
    fn attempt_in(&mut self, settings: &Settings, wanted: &[Transition]) -> bool {
        let instance = self.search.worlds.with(settings);
        instance.is_some_and(|instance| self.try_world(&instance, wanted, Size::lt))
    }

    /// Tries the same run with fewer clients and nodes, under other names.
    pub(super) fn fewer_participants(&mut self) {
        let settings = self.best.settings.clone();
        if self.best.actions.len() > SHORT {
            return;
        }
        let cast = Cast::of(&self.best.actions, settings.clients);
        let callers = u32::try_from(cast.callers.len()).unwrap_or(settings.clients);
        let fewest = callers.max(1).min(settings.clients);
        for clients in fewest..=settings.clients {
            for nodes in self.search.nodes_min..=settings.nodes {
                let fewer = settings.with(|it| {
                    it.clients = clients;
                    it.nodes = nodes;
                });
                if fewer != settings && self.try_renamings(&fewer, &cast) {
                    return;
                }
            }
        }
    }

    /// Tries renamings in a world with these settings, until one makes the run smaller.
    fn try_renamings(&mut self, settings: &Settings, cast: &Cast) -> bool {
        let Some(instance) = self.search.worlds.with(settings) else { return false };
        if instance.settings().without_optional() != settings.without_optional()
            || !self.has_budget()
        {
            return false;
        }
        let (world, _) = substitute::start(&instance, &self.best.actions[0].choices);
        let calls = world.offers(Draws::First).into_iter().filter_map(|offer| match offer.kind() {
            TransitionKind::Call(call, node, _) => Some((call.process.0.into(), node)),
            _ => None,
        });
        let homes: BTreeMap<u32, NodeId> = calls.collect();
        let (run, clients) = (self.best.actions.clone(), self.instance.settings().clients);
        cast.renamings(&homes, instance.nodes(), RENAMINGS_MAX).iter().any(|names| {
            let wanted: Vec<_> =
                run.iter().filter_map(|step| names.rename(step, clients)).collect();
            self.try_world(&instance, &wanted, Size::lt)
        })
    }

    /// Tries fresh seeds of smaller worlds, with the original length of ticks.
    pub(super) fn reseed(&mut self, scale: u32, events_left: u64) {
        let mut fresh = reseed::Fresh::new(events_left);
        while self.may_reseed(&fresh) && self.try_seeds(scale, &mut fresh) {}
    }

    fn may_reseed(&self, fresh: &reseed::Fresh) -> bool {
        fresh.continues() && !self.search.worlds.work.is_exceeded()
    }

    /// Runs a few seeds of each smaller world whose turn it is. A failing run replaces the best one
    /// if it shrinks to a smaller size; the next round then uses still smaller worlds. Returns
    /// false if there is no smaller world.
    fn try_seeds(&mut self, scale: u32, fresh: &mut reseed::Fresh) -> bool {
        let worlds =
            reseed::smaller_worlds(&self.best.settings, &self.size(), self.search.nodes_min);
        let round = fresh.next_round();
        for world in worlds.iter().filter(|world| reseed::has_turn(world, round)) {
            let world = world.with(|it| it.scale = scale);
            for _ in 0..reseed::SEEDS {
                if !self.may_reseed(fresh) || self.try_seed(&world, fresh) {
                    return true;
                }
            }
        }
        !worlds.is_empty()
    }

    /// Runs the next seed of a world. Returns whether its run has replaced the best one.
    fn try_seed(&mut self, world: &Settings, fresh: &mut reseed::Fresh) -> bool {
        self.tried += 1;
        let Search { worlds, bug, .. } = self.search;
        let Some(run) = fresh.run(|settings| worlds.with(settings), world, &bug.property) else {
            return false;
        };
        let instance = worlds.with(&run.settings).expect("the seed has run in this world");
        let mut other = Shrinker::of(self.search, &instance, run, fresh.events_left);
        other.truncate_at_violation();
        // A run whose replay does not show the bug has no states.
        let shows_bug = !other.states.is_empty();
        if shows_bug {
            other.cut();
            other.minimize();
            fresh.futile += 1;
        }
        self.tried += other.tried;
        fresh.events_left = other.steps_left;
        let is_smaller = shows_bug && other.size() < self.size();
        if is_smaller {
            *self = Shrinker { tried: self.tried, steps_left: self.steps_left, ..other };
            fresh.futile = 0;
        }
        is_smaller
    }
}

/// Keeps only the last calls of each client.
fn with_last_calls(run: &[Transition], settings: &Settings) -> Vec<Transition> {
    let mut left: BTreeMap<u32, u32> = BTreeMap::new();
    let mut kept: Vec<_> = run.iter().rev().cloned().collect();
    kept.retain(|action| {
        let Some(client) = caller(action, settings.clients) else { return true };
        let left = left.entry(client).or_insert(settings.calls);
        let stays = *left > 0;
        *left = left.saturating_sub(1);
        stays
    });
    kept.reverse();
    kept
}

/// Moves all calls to the beginning.
fn with_calls_first(run: &[Transition]) -> Vec<Transition> {
    let mut moved = run.to_vec();
    moved.compact_sort_by_key(|action| {
        (!matches!(action.kind, TransitionKind::Start), !is_call(action))
    });
    moved
}

/// Removes all ticks.
fn without_ticks(run: &[Transition]) -> Vec<Transition> {
    let ticks = |action: &&Transition| !matches!(action.kind, TransitionKind::Tick(_));
    run.iter().filter(ticks).cloned().collect()
}

/// The faults that a run uses.
fn spent(run: &FailingRun) -> Budgets {
    // The number of late nodes stays: `joins` also says how many nodes are absent at the start.
    Budgets { joins: run.settings.faults.joins, ..Budgets::spent(&run.actions) }
}
