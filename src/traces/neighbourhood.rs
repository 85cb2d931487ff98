//! Model-checks the runs that branch off from a given one, within a budget.
//!
//! A bug that an edit has moved is usually a few steps away from its old run: two events have
//! changed their order, or a fault must come later. So the searches begin at the end of the run,
//! and then ever further before it.

use std::sync::Arc;

use crate::check::guided::check_after;
use crate::check::{CheckOptions, model_check};
use crate::world::{Budgets, Instance, Transition, Work};

use super::followed;
use super::metered::{has_long_eager_chains, metered};

/// The most transitions of one search.
const TRANSITIONS_MAX: usize = 20_000;

/// The most handlers that all searches of a run execute together.
const HANDLERS_MAX: u64 = 20_000;

/// A counterexample that begins like a given run.
pub(super) struct Branch {
    /// All its actions, the start first.
    pub actions: Vec<Transition>,
    /// The number of steps before the cycle, if it is a lasso.
    pub cycle: Option<usize>,
}

/// Searches for a violation of `property` that begins with a prefix of `run`. The caller must
/// replay the result, because nodes ignore their inputs once the budget of handlers is spent.
pub(super) fn search(instance: &Instance, run: &[Transition], property: &str) -> Option<Branch> {
    if has_long_eager_chains(instance) {
        return None;
    }
    let work = Work::of(HANDLERS_MAX + run.len() as u64);
    let instance = metered(instance, &work);
    let (_, path) = followed(&instance, run).ok()?;
    let worlds = Vec::from_iter(path.into_iter().map(|(world, _)| world));
    let options = CheckOptions { states_max: Some(TRANSITIONS_MAX), ..CheckOptions::default() };
    let check = |guided: &Arc<Instance>| model_check(guided, options);
    for length in prefix_lengths(run.len()) {
        let found = check_after(&instance, &run[..length], &worlds[..length], check);
        if found.verdict.violation().is_some_and(|it| it.property == property) {
            return Some(Branch { actions: found.trace, cycle: found.cycle });
        } else if work.is_exceeded() {
            break;
        }
    }
    None
}

/// A world whose budgets allow no more faults than a run has, so that a search gets deeper.
pub(super) fn with_faults_of(instance: &Instance, run: &[Transition]) -> Instance {
    // These budgets also decide which nodes start, which timers fire, and when a save is durable.
    let Budgets { joins, rare_timers, lost_saves, .. } = instance.settings().faults;
    let faults = Budgets { joins, rare_timers, lost_saves, ..Budgets::spent(run) };
    instance.with_settings(instance.settings().with(|it| it.faults = faults))
}

/// The lengths of the prefixes that are searched. The last one has only the start.
fn prefix_lengths(actions: usize) -> impl Iterator<Item = usize> {
    let distances = std::iter::successors(Some(0), |distance| Some(distance * 3 / 2 + 2));
    distances.take_while(move |it| it + 1 < actions).map(move |it| actions - it).chain([1])
}
