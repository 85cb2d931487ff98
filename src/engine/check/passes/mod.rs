//! The passes of a check: it consists of one search or more. Most worlds need one. Those with
//! clocks (`horizon`), with FIFO links (`fifo`) or with clients that retry (`retries`) may need
//! more.
//!
//! Where messages are repeatable (see `space::repeatable`), the first search judges what always
//! holds: each state, where runs end, and the calls that nobody answers. Its counterexample is then
//! concretized. If the concrete run does not confirm the violation, another search looks at what
//! was sent together. Liveness properties are judged in a search of their own, which counts copies.
//! So may the question whether every fair run becomes quiescent (`livelock`).

mod common;
mod fifo;
pub(super) mod horizon;
pub(super) mod livelock;
mod retries;
// They build scenarios, so only `sim-tests/unit` can compile them.
#[cfg(feature = "unit-tests")]
#[cfg(test)]
mod tests;

use std::cell::RefCell;
use std::sync::Arc;
use std::time::Instant;

use crate::check::Stop;
use crate::world::{Evaluator, Finding, Instance};

use super::reduce::Reduce;
use super::space::repeatable::REPEATABLE_MAX;
use super::space::{ConcreteRun, Resends, Space, prompt};
use super::{CheckOptions, CheckOutcome, CountedCopies, MissedGoal, SearchResult};
use common::Search;

/// The states that may follow the end of a run, to find out whether a call is answered there.
const STATES_AHEAD: usize = 20_000;

/// Why a search did not enter some states.
#[doc(hidden)]
pub fn too_many_repeatable() -> Stop {
    Stop::TooManyRepeatable(REPEATABLE_MAX)
}

/// Runs a search, and others if it can't decide alone.
#[doc(hidden)]
pub fn decided(
    instance: &Arc<Instance>,
    options: CheckOptions,
    search: impl Fn(&Space, CheckOptions) -> SearchResult,
) -> SearchResult {
    let begin = Instant::now();
    // The passes confirm paths of their spaces. A run that misses a goal is real, and is none.
    let missed = RefCell::new(None);
    let search = |space: &Space, options| {
        let mut found = search(space, options);
        if let (Some(run), CheckOutcome::Incomplete { reason }) =
            (found.missed_goal.take(), &found.verdict)
        {
            missed.borrow_mut().get_or_insert((run, reason.clone()));
        }
        found
    };
    let exact = |instance: &Arc<Instance>, options| exact(instance, options, &search);
    let mut found = retries::decided(instance, options, &search, &exact);
    if let Some((run, reason)) = missed.take().filter(|_| found.verdict.violation().is_none()) {
        found = found.with_missed_goal(run, reason);
    }
    let found = SearchResult { seconds: begin.elapsed().as_secs_f64(), ..found };
    match found.verdict.violation().and_then(Finding::limit).map(Stop::Limit) {
        Some(limit) => found.undecided(limit),
        None => found,
    }
}

/// Decides a world with counterexamples that are concrete runs.
fn exact(instance: &Arc<Instance>, options: CheckOptions, search: Search<'_>) -> SearchResult {
    if instance.timed() {
        return horizon::decided(instance, options, search);
    } else if instance.has_fifo_queues() {
        return fifo::decided(instance, options, search);
    }
    let space = Space::new(instance);
    let mut found = search(&space, options);
    if found.has_standing && !is_real(&mut found, &space) {
        found = decided_together(found, instance, options, search);
    }
    if found.needs_counted_copies(instance) {
        let counted = match instance.sees_idle_link_faults() {
            true => Space::with(instance, Resends::Counted),
            false => Space::for_liveness(instance),
        };
        let second = search(&counted, options).with_resends_in_mind(&counted);
        found = found.with_liveness(second, instance.settings().resends);
    }
    found.with_arrivals(instance)
}

/// Concretizes the counterexample of a search with repeatable messages. Returns whether the
/// concrete run confirms the violation.
fn is_real(found: &mut SearchResult, space: &Space) -> bool {
    let CheckOutcome::Violated(violation) = &found.verdict else { return true };
    let Some(repeatable) = space.repeatable else { return true };
    let instance = &space.instance;
    let Some(run) = ConcreteRun::of(repeatable, instance, &found.trace) else { return false };
    let is_violated = || {
        let still = Evaluator::new(instance).examine(&run.end);
        still.is_some_and(|still| still.property == violation.property)
    };
    let is_stuck = || violation.is_deadlock() && space.is_stuck(&run.end, STATES_AHEAD);
    let is_real = run.is_exact || is_violated() || is_stuck();
    found.trace = run.trace;
    is_real
}

/// Decides with a search that knows what was sent together. It is not reduced, because the batches
/// have an order of their own.
fn decided_together(
    first: SearchResult,
    instance: &Arc<Instance>,
    options: CheckOptions,
    search: impl Fn(&Space, CheckOptions) -> SearchResult,
) -> SearchResult {
    let together = Space::with(instance, Resends::StandTogether);
    let mut found = search(&together, CheckOptions { reduce: Reduce::None, ..options });
    let is_real = is_real(&mut found, &together);
    let reason = match &found.verdict {
        CheckOutcome::Incomplete { reason } => reason.clone(),
        _ if !is_real => {
            Stop::Unconfirmed("no concrete run reproduces the counterexample".to_owned())
        }
        _ => {
            let seconds = first.seconds + found.seconds;
            return SearchResult {
                has_standing: true,
                reduction: first.reduction,
                seconds,
                ..found
            };
        }
    };
    let property = first.verdict.violation().map_or("", |violation| &violation.property);
    let doubt = format!("\"{property}\" may be violated, but the violation is not confirmed: ");
    first.undecided(reason.explained(&doubt, ""))
}

impl SearchResult {
    /// This result with a run that misses a goal. A suspicion makes it incomplete for `reason`.
    fn with_missed_goal(self, mut run: Box<MissedGoal>, reason: Stop) -> SearchResult {
        let Some(violation) = run.violation.take() else {
            let verdict = CheckOutcome::Incomplete { reason };
            return SearchResult { verdict, missed_goal: Some(run), ..self };
        };
        let MissedGoal { start, lasso, .. } = *run;
        let trace = std::iter::once(start).chain(lasso.actions).collect();
        SearchResult {
            verdict: CheckOutcome::Violated(violation),
            trace,
            cycle: lasso.cycle,
            ..self
        }
    }

    /// Whether the liveness properties are still to be judged, because messages are repeatable.
    /// So are conditions on the budgets, since no repeatable message is lost or duplicated.
    fn needs_counted_copies(&self, instance: &Instance) -> bool {
        self.has_standing
            && self.verdict == CheckOutcome::Holds
            && (instance.liveness().next().is_some() || instance.sees_idle_link_faults())
    }

    /// Adds what a second search with counted copies found out about the liveness properties.
    fn with_liveness(self, second: SearchResult, resends: u32) -> SearchResult {
        let verdict = match second.verdict {
            CheckOutcome::Incomplete { reason } => CheckOutcome::Incomplete {
                reason: reason
                    .explained("safety holds in every state; liveness was not checked: ", ""),
            },
            verdict => verdict,
        };
        let SearchResult { states, transitions, trace, cycle, drops_resends, .. } = second;
        let liveness = Some(CountedCopies { resends, states, transitions });
        let seconds = self.seconds + second.seconds;
        SearchResult { verdict, liveness, trace, cycle, drops_resends, seconds, ..self }
    }

    /// Takes back a violation that is there only because the search did not keep a resend.
    fn with_resends_in_mind(self, space: &Space) -> Self {
        let instance = &space.instance;
        let CheckOutcome::Violated(violation) = &self.verdict else { return self };
        let lost = || space.with_lost_resends(&self.trace);
        let Some(end) = self.drops_resends.then(lost).flatten() else { return self };
        let still = Evaluator::new(instance).examine(&end);
        if still.is_some_and(|still| still.property == violation.property) {
            return self;
        }
        let reason = format!(
            "\"{}\" may be violated only because the search dropped a retransmission; check again \
             with resends={}",
            violation.property,
            instance.settings().resends + 1
        );
        self.undecided(Stop::Unconfirmed(reason))
    }

    /// This result with every arrival as a step of its own.
    pub(super) fn with_arrivals(self, instance: &Arc<Instance>) -> Self {
        let (trace, cycle) = prompt::each_arrival(instance, self.trace, self.cycle);
        let verdict = match (self.verdict, cycle) {
            (CheckOutcome::Violated(found), Some(begin)) if instance.settings().prompt => {
                CheckOutcome::Violated(found.with_cycle(begin, trace.len() - 1 - begin))
            }
            (verdict, _) => verdict,
        };
        SearchResult { verdict, trace, cycle, ..self }
    }
}
