//! The searches of an asynchronous world with FIFO links.
//!
//! The first search keeps every message. It is the only one unless a node retransmits, which makes
//! the queues infinite, or a queue gets long. Then two finite spaces decide together:
//!
//! - `space::segments` covers every run. It proves the safety properties, whatever the number of
//!   copies, but its counterexamples need not be runs.
//! - `space::backpressure` has only runs, with a bound on the copies that the report names. It
//!   finds real counterexamples, and judges liveness and whether calls can be answered.

use std::sync::Arc;

use crate::check::space::{Queues, Space};
use crate::check::{CheckOptions, CheckOutcome, CountedCopies, SearchResult, Stop};
use crate::world::{Instance, Liveness, World};

use super::common::{self, STATES_AHEAD, Search};

/// How many transitions an exact search may take to find a shortest counterexample.
const TRANSITIONS_EXACT: usize = 1_000_000;

/// Decides a world, whether or not its nodes retransmit.
pub(super) fn decided(
    instance: &Arc<Instance>,
    options: CheckOptions,
    search: Search<'_>,
) -> SearchResult {
    let exact = search(&Space::new(instance).with_queues(Queues::Watched), options);
    let Some(stop @ (Stop::EndlessQueue | Stop::LongQueue)) = exact.verdict.stop() else {
        return exact;
    };
    let found = with_endless_queues(instance, options, search);
    // The queues of such a world may have an end after all.
    if *stop == Stop::LongQueue && matches!(found.verdict, CheckOutcome::Incomplete { .. }) {
        return search(&Space::new(instance), options);
    }
    found
}

/// Decides a world in which a queue may have any length.
fn with_endless_queues(
    instance: &Arc<Instance>,
    options: CheckOptions,
    search: Search<'_>,
) -> SearchResult {
    let covering = unreduced(&Space::covering(instance), options, search);
    let candidate = match &covering.verdict {
        _ if !covering.has_standing && covering.verdict.violation().is_some() => return covering,
        CheckOutcome::Holds | CheckOutcome::Vacuous { .. } => {
            return with_whole_runs(covering, instance, options, search);
        }
        CheckOutcome::Violated(violation) => Some(violation.clone()),
        CheckOutcome::Incomplete { .. } => None,
    };
    if !candidate.as_ref().is_some_and(|violation| violation.is_unanswered()) {
        let states_max = options.states_max.unwrap_or(usize::MAX).min(TRANSITIONS_EXACT);
        let exact =
            search(&Space::new(instance), CheckOptions { states_max: Some(states_max), ..options });
        if !matches!(exact.verdict, CheckOutcome::Incomplete { .. }) {
            return exact;
        }
    }
    let Some(candidate) = candidate else { return covering };
    let bounded = bounded(instance, options, search);
    match bounded.verdict {
        CheckOutcome::Violated(_) => bounded,
        _ => covering.undecided(unconfirmed(&candidate.property, instance)),
    }
}

/// Adds the verdict on whole runs to that of a covering search without a violation.
fn with_whole_runs(
    covering: SearchResult,
    instance: &Arc<Instance>,
    options: CheckOptions,
    search: Search<'_>,
) -> SearchResult {
    let has_whole_runs = instance.wants_answers() || instance.liveness().next().is_some();
    // The covering search loses and duplicates no repeatable message.
    let lacks_faults = instance.sees_idle_link_faults();
    if !covering.has_standing || !has_whole_runs && !lacks_faults {
        return covering;
    }
    let whole_runs = match lacks_faults {
        true => Instance::clone(instance),
        // The quiescent states are judged already.
        false => Instance::clone(instance).without_quiescent_properties(),
    };
    let SearchResult { verdict, states, transitions, trace, cycle, seconds, .. } =
        bounded(&Arc::new(whole_runs), options, search);
    let liveness =
        Some(CountedCopies { resends: instance.settings().resends, states, transitions });
    SearchResult {
        verdict,
        liveness,
        trace,
        cycle,
        seconds: covering.seconds + seconds,
        ..covering
    }
}

/// The search with a bound on the copies. A violation in its result is a real one.
fn bounded(instance: &Arc<Instance>, options: CheckOptions, search: Search<'_>) -> SearchResult {
    let space = Space::new(instance).with_queues(Queues::Backpressure);
    let found = unreduced(&space, options, search);
    match &found.verdict {
        CheckOutcome::Violated(violation) if !is_real(&found, &space) => {
            let reason = unconfirmed(&violation.property, instance);
            found.undecided(reason)
        }
        _ => found,
    }
}

/// Whether the counterexample of the bounded search depends neither on a copy that it has dropped,
/// nor on a run that it has left out.
pub(super) fn is_real(found: &SearchResult, bounded: &Space) -> bool {
    let Some(violation) = found.verdict.violation() else { return false };
    let Some((start, steps)) = found.trace.split_first() else { return false };
    let first = World::initial_with(&bounded.instance, &start.choices).map(|(world, _)| world);
    let end = first
        .and_then(|first| steps.iter().try_fold(first, |world, step| world.next_state(step).ok()));
    let Some(end) = end else { return false };
    if Some(bounded.without_excess(end.clone())) != bounded.last_state(&found.trace) {
        return false;
    }
    if violation.is_unanswered() {
        return bounded.clone().proves(|space| space.is_stuck(&end, STATES_AHEAD));
    }
    let mut liveness = bounded.instance.liveness();
    match liveness.find(|(_, name, _)| *name == violation.property) {
        Some((.., Liveness::AlwaysReachable(mark))) => bounded.clone().proves(|space| {
            let is_marked = |next: &World| next.waiting.marks.iter().any(|(_, it)| it.name == mark);
            space.never_leads_to(&end, |_, _, next| is_marked(next), STATES_AHEAD)
        }),
        _ => true,
    }
}

/// The reductions know nothing of segments, or of timers that wait.
fn unreduced(space: &Space, options: CheckOptions, search: Search<'_>) -> SearchResult {
    common::unreduced(space, options, search, "a FIFO queue has no bound")
}

fn unconfirmed(property: &str, instance: &Instance) -> Stop {
    let resends = instance.settings().resends;
    Stop::Unconfirmed(format!(
        "\"{property}\" may be violated by retransmissions on FIFO links, but no run with \
         resends={resends} confirms the violation: check again with resends={}",
        2 * resends
    ))
}
