//! The choice between the explicit and the symbolic search of one space.
//!
//! Nothing tells in advance which is faster. So the explicit search begins, and a symbolic one is
//! attempted each time that the transitions have grown fourfold, unless the levels shrink, so that
//! the end may be near. An attempt gets a small share of the work so far, and more for each state
//! that it finds. All work is counted, so the choice is the same on any machine, and with any
//! number of threads, unless memory runs short.
//!
//! While the levels shrink, an attempt waits for up to `GROWTH` times the transitions. It goes on
//! as long as it finds states faster than the explicit search would. A last attempt follows if the
//! explicit search runs out of transitions or memory. The counterexample of an attempt is reported
//! only if the explicit search finds none.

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

/// Decides after each level of the explicit search whether an attempt is due.
struct Timetable {
    /// The transitions of all levels so far, and of the widest one.
    searched: u64,
    widest: u64,
    next_attempt: u64,
}

impl Timetable {
    /// Adds a level with so many transitions, and returns whether an attempt follows it.
    fn is_due_after(&mut self, level: u64) -> bool {
        self.searched += level;
        self.widest = self.widest.max(level);
        let is_overdue = self.searched / GROWTH >= self.next_attempt;
        is_overdue || self.searched >= self.next_attempt && level == self.widest
    }

    /// The allowance of an attempt that gets at least one part in `share` of the work so far.
    fn allowance(&self, share: u64) -> Allowance {
        let work = self.searched * WORK_PER_TRANSITION;
        Allowance { least: work / share, most: work * FACTOR_MAX, is_alone: false }
    }
}

/// After a violation, the explicit search goes on, because its counterexample is a shortest one.
fn either(space: &Space, options: CheckOptions, watch: Watch<'_>) -> SearchResult {
    let begin = Instant::now();
    // The allowance of an attempt follows from the transitions, and so from their limit.
    let symbolic = CheckOptions { states_max: None, ..options };
    let timetable = RefCell::new(Timetable { searched: 0, widest: 0, next_attempt: FIRST_ATTEMPT });
    let last = RefCell::new(None::<Attempt>);
    let is_superseded = Cell::new(false);
    let after_level = &|transitions| {
        let mut timetable = timetable.borrow_mut();
        let is_due = timetable.is_due_after(transitions as u64);
        is_superseded.set((watch.after_level)(transitions));
        // The explicit search may begin again after it has been told to end.
        if is_superseded.get() || last.borrow().as_ref().is_some_and(|it| is_pass(&it.found)) {
            return true;
        }
        if !is_due {
            return false;
        }
        let attempt = attempt(space, symbolic, watch, timetable.allowance(SHARE));
        let may_repeat = attempt.cause_of_size.is_some();
        timetable.next_attempt = if may_repeat { timetable.searched * GROWTH } else { u64::MAX };
        is_pass(&last.borrow_mut().insert(attempt).found)
    };
    let explicit = search_with(space, options, &Scale::default(), Watch { after_level, ..watch });
    let timetable = timetable.into_inner();
    let mut last = last.into_inner();
    if is_superseded.get() || timetable.searched < FIRST_ATTEMPT {
        return explicit;
    }
    if is_pass(&explicit)
        && let Some(last) = last.take_if(|it| it.found.verdict.violation().is_some())
    {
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
    if is_too_large && last.as_ref().is_none_or(|it| it.cause_of_size.is_some()) {
        // The memory of the explicit search is free again, and nothing else is left to try.
        process::measure_memory_anew();
        last = Some(attempt(space, symbolic, watch, timetable.allowance(1)));
    }
    let Some(last) = last else { return explicit };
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

#[cfg(test)]
mod tests {
    use super::*;

    /// The number of the first of these levels that an attempt follows.
    fn first_attempt(levels: impl IntoIterator<Item = u64>) -> Option<usize> {
        let mut timetable = Timetable { searched: 0, widest: 0, next_attempt: 100 };
        levels.into_iter().position(|level| timetable.is_due_after(level))
    }

    #[test]
    fn an_attempt_waits_while_the_levels_shrink_but_not_for_ever() {
        assert_eq!(first_attempt([10, 30, 60, 90]), Some(2));
        assert_eq!(first_attempt([10, 60, 50, 20, 5]), None);
        assert_eq!(first_attempt([10, 60, 50, 70]), Some(3));
        assert_eq!(first_attempt([60].into_iter().chain([20; 30])), Some(17));
    }
}
