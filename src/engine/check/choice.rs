//! The choice between the explicit and the symbolic search of one space.
//!
//! Nothing tells in advance which is faster. So the explicit search begins, and a symbolic one is
//! attempted each time that the transitions have grown fourfold. An attempt gets a small share of
//! the work so far, and more for each state that it finds. All work is counted, so the choice is
//! the same on any machine, and with any number of threads, unless memory runs short.

use std::cell::{Cell, RefCell};
use std::time::Instant;

use super::reduce::Reduce;
use super::scale::Scale;
use super::search::search_with;
use super::space::Space;
use super::symbolic::{self, Allowance, Attempt, WORK_PER_TRANSITION};
use super::{CheckOptions, CheckOutcome, SearchResult, Stop, Watch};
use crate::process::{self, Shortage};

/// The transitions before the first attempt, and their growth from one attempt to the next.
const FIRST_ATTEMPT: u64 = 1_000_000;
const GROWTH: u64 = 4;

/// An attempt gets at least `1 / SHARE` of the explicit search's work, and at most `FACTOR_MAX`
/// times that work.
const SHARE: u64 = 10;
const FACTOR_MAX: u64 = 8;

/// Which of seedbed's two searches checks a world.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Engine {
    /// The explicit search for small worlds, and for large ones whichever search is faster.
    #[default]
    Automatic,
    /// The breadth-first search, which stores each state.
    Explicit,
    /// The search that keeps sets of states in a decision diagram.
    Symbolic,
}

/// Searches one space in the memory of this process.
pub(super) fn search(
    engine: Engine,
    space: &Space,
    options: CheckOptions,
    watch: Watch<'_>,
) -> SearchResult {
    let needs_explicit_search = options.depth_max.is_some()
        || options.fingerprints
        || options.reduce != Reduce::default()
        || space.instance.settings().subsumption == Some(true);
    match engine {
        Engine::Symbolic => with_cause(attempt(space, options, watch, Allowance::UNLIMITED)),
        Engine::Automatic if !needs_explicit_search => either(space, options, watch),
        _ => search_with(space, options, &Scale::default(), watch),
    }
}

fn attempt(
    space: &Space,
    options: CheckOptions,
    watch: Watch<'_>,
    allowance: Allowance,
) -> Attempt {
    let attempt = symbolic::search(space, options, allowance, watch.is_cancelled.map(|it| &**it));
    process::measure_memory_anew();
    attempt
}

/// The result of an attempt. If the world was too large, the reason says why.
fn with_cause(Attempt { mut found, cause_of_size }: Attempt) -> SearchResult {
    if let (CheckOutcome::Incomplete { reason }, Some(cause)) = (&mut found.verdict, cause_of_size)
    {
        *reason = reason.clone().explained("", &format!("; {cause}"));
    }
    found
}

fn is_pass(found: &SearchResult) -> bool {
    matches!(found.verdict, CheckOutcome::Holds | CheckOutcome::Vacuous { .. })
}

/// After a violation, the explicit search goes on, because its counterexample is a shortest one.
fn either(space: &Space, options: CheckOptions, watch: Watch<'_>) -> SearchResult {
    let begin = Instant::now();
    // The allowance of an attempt follows from the transitions, and so from their limit.
    let symbolic = CheckOptions { states_max: None, ..options };
    let searched = Cell::new(0);
    let next_attempt = Cell::new(FIRST_ATTEMPT);
    let last = RefCell::new(None::<Attempt>);
    let is_superseded = Cell::new(false);
    let after_level = &|transitions| {
        searched.set(searched.get() + transitions as u64);
        is_superseded.set((watch.after_level)(transitions));
        // The explicit search may begin again after it has been told to end.
        if is_superseded.get() || last.borrow().as_ref().is_some_and(|it| is_pass(&it.found)) {
            return true;
        }
        if searched.get() < next_attempt.get() {
            return false;
        }
        let work = searched.get() * WORK_PER_TRANSITION;
        let allowance = Allowance { least: work / SHARE, most: work * FACTOR_MAX };
        let attempt = attempt(space, symbolic, watch, allowance);
        let may_repeat = attempt.cause_of_size.is_some();
        next_attempt.set(if may_repeat { searched.get() * GROWTH } else { u64::MAX });
        is_pass(&last.borrow_mut().insert(attempt).found)
    };
    let explicit = search_with(space, options, &Scale::default(), Watch { after_level, ..watch });
    let Some(mut last) = last.take().filter(|_| !is_superseded.get()) else { return explicit };
    if is_pass(&explicit) && last.found.verdict.violation().is_some() {
        return SearchResult { seconds: begin.elapsed().as_secs_f64(), ..last.found };
    }
    // Neither search can be trusted with an impure protocol.
    let is_limit =
        |stop: &&Stop| !stop.is_impurity() && !matches!(stop, Stop::InconsistentTraits(_));
    let Some(stop) = explicit.verdict.stop().filter(is_limit) else { return explicit };
    let is_too_large = match stop {
        Stop::Shortage(shortage) => !matches!(shortage, Shortage::Interrupted | Shortage::Time),
        stop => matches!(stop, Stop::MaxStates(_) | Stop::TablesFull),
    };
    if is_too_large && last.cause_of_size.is_some() {
        // The memory of the explicit search is free again, and nothing else is left to try.
        process::measure_memory_anew();
        let work = searched.get() * WORK_PER_TRANSITION;
        last = attempt(space, symbolic, watch, Allowance { least: work, most: work * FACTOR_MAX });
    }
    let seconds = begin.elapsed().as_secs_f64();
    if last.found.verdict.stop().is_none() {
        return SearchResult { seconds, ..last.found };
    }
    let mut found = SearchResult { seconds, ..explicit };
    if last.found.exhausted && !found.exhausted {
        found = SearchResult { seconds, verdict: found.verdict, ..last.found };
    }
    with_cause(Attempt { found, cause_of_size: last.cause_of_size })
}
