//! Model-checks the runs that have the calls and the faults of a trace.
//!
//! Each client makes its saved calls, in any order with the steps of others. Then it makes any
//! further calls that the trace's world has. A run has at most as many faults of each kind as the
//! trace, at any node and any time, because an edit may have moved the bug to another node or link.
//!
//! Besides the limits below, the search is bounded by the outcomes of one step's choices
//! (`OUTCOMES_MAX`), and by the calls of eager clients (`has_long_eager_chains`).

use std::sync::Arc;

use crate::Trace;
use crate::check::{CheckOptions, CheckOutcome, SearchResult, model_check};
use crate::metered::{has_long_eager_chains, metered};
use crate::saved;
use crate::substitute::OUTCOMES_MAX;
use crate::world::{Budget, Budgets, ClockUse, Instance, Work, World, with_choices_up_to};

use super::saved_calls::SavedCalls;
use super::subject::{Candidate, Subject};

/// The most transitions of the search.
const TRANSITIONS_MAX: usize = 200_000;

/// The most handlers that the search executes.
const HANDLERS_MAX: u64 = 20_000;

/// The budgets that are lowered to what the trace spends. The others also decide which nodes start,
/// which timers fire, and when a save is durable.
const LOWERED: [Budget; 8] = [
    Budget::Losses,
    Budget::Duplicates,
    Budget::Partitions,
    Budget::Crashes,
    Budget::Torn,
    Budget::Pauses,
    Budget::Jumps,
    Budget::Cancels,
];

/// The result of a search for the bug of a trace.
pub(super) enum Searched {
    Violated(Box<Trace>),
    Exhaustive,
    Incomplete(Gap),
}

/// Why a search has not covered the runs with the calls and the faults of a trace.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Gap {
    #[error("the search of the runs with its calls and faults has reached a bound")]
    Bound,
    #[error("the search of the runs with its calls and faults has ended at another violation")]
    OtherViolation,
    /// No run has this call or fault of the trace.
    #[error("`{0}` no longer happens in any run")]
    Impossible(String),
    #[error("no run with its calls and faults tests its property")]
    Vacuous,
    #[error("other runs were not searched, because the trace lacks its clocks")]
    NoClocks,
}

pub(super) fn search(subject: &Subject<'_>) -> Searched {
    let Subject { instance, file, .. } = *subject;
    // A search lists all its starts before it counts a transition.
    let has_many_starts = World::initial_states(instance).nth(OUTCOMES_MAX as usize).is_some();
    if has_many_starts || has_long_eager_chains(instance) {
        return Searched::Incomplete(Gap::Bound);
    }
    let (faults, impossible_fault) = budgets_of(instance, &file.trace);
    let narrow = instance.with_settings(instance.settings().with(|it| it.faults = faults));
    let work = Work::of(HANDLERS_MAX);
    let calls = SavedCalls::new(&metered(&narrow, &work), &file.trace);
    let options = CheckOptions { states_max: Some(TRANSITIONS_MAX), ..CheckOptions::default() };
    let found = with_choices_up_to(OUTCOMES_MAX, || model_check(&calls.instance(), options));
    let has_all_choices = found.is_ok();
    let (Ok(found) | Err(found)) = found;
    if found.verdict.violation().is_some() {
        let actions = calls.with_workload_choices(instance, &found.trace);
        let candidate = actions.map(|actions| Candidate { actions, cycle: found.cycle });
        if let Some(run) = candidate.and_then(|it| subject.confirmed(&it)) {
            return Searched::Violated(Box::new(run));
        }
        if has_all_choices && !work.is_exceeded() {
            return Searched::Incomplete(Gap::OtherViolation);
        }
    }
    let is_cut_off =
        found.evidence.cut_off.states > 0 || has_stopped_clocks(instance) || !has_all_choices;
    if found.verdict != CheckOutcome::Holds || work.is_exceeded() || is_cut_off {
        return Searched::Incomplete(Gap::Bound);
    }
    if let Some(step) = impossible_fault.or_else(|| calls.first_missing()) {
        return Searched::Incomplete(Gap::Impossible(file.trace[step].clone()));
    }
    if subject.property().is_some_and(|property| is_untested(&found, property)) {
        return Searched::Incomplete(Gap::Vacuous);
    }
    Searched::Exhaustive
}

/// The budgets for the faults of a trace, and the index of its first fault that the world lacks.
fn budgets_of(instance: &Arc<Instance>, trace: &[String]) -> (Budgets, Option<usize>) {
    let own = instance.settings().faults;
    let mut spent = Budgets::default();
    let mut impossible = None;
    for (step, words) in trace.iter().enumerate() {
        let mut is_possible = saved::failing_node(words).is_none_or(|it| instance.may_fail(it));
        is_possible &= saved::named_faults(words)
            .all(|name| instance.layers().possible_faults().any(|fault| fault.name == name));
        for budget in saved::costs(words) {
            if spent.get(budget) < own.get(budget) {
                *spent.of(budget) += 1;
            } else {
                is_possible = false;
            }
        }
        if !is_possible {
            impossible.get_or_insert(step);
        }
    }
    let mut lowered = own;
    for budget in LOWERED {
        *lowered.of(budget) = spent.get(budget);
    }
    (lowered, impossible)
}

/// Whether the search has stopped clocks that somebody reads. The horizon is a bound, too, and a
/// longer lease may have moved the bug beyond it.
fn has_stopped_clocks(instance: &Instance) -> bool {
    instance.timed() && instance.machine.clock_use() != ClockUse::Unread
}

fn is_untested(found: &SearchResult, property: &str) -> bool {
    let mut evidence = found.evidence.properties.iter();
    evidence.any(|it| it.property == property && it.counts.evaluated == 0)
}
