//! The searches of a world in which a client retries without a bound.
//!
//! Each attempt has an identifier of its own, so such a world is infinite. The first search is
//! exact, and stops when a client has given up many requests. The next ones reuse identifiers
//! (`space::retired`):
//!
//! - One covers every run, with any number of given-up requests in flight. It proves the safety
//!   properties.
//! - One keeps at most `resends` copies of them. It judges liveness and whether calls can be
//!   answered, and its counterexamples are translated into runs with exact identifiers.
//!
//! If these decide nothing, a last exact search looks for a counterexample, within a limit.

use std::sync::Arc;

use crate::check::space::{Resends, Space};
use crate::check::{CheckOptions, CheckOutcome, CountedCopies, SearchResult};
use crate::protocol::Retries;
use crate::world::{Evaluator, Finding, Instance, Limit};

use super::common::{STATES_AHEAD, Search, unreduced};

/// How many transitions the last search may take, unless the options have a limit.
const TRANSITIONS_EXACT: usize = 300_000;

/// Decides a world, whether or not its clients retry. `exact` decides it with exact identifiers.
pub(super) fn decided(
    instance: &Arc<Instance>,
    options: CheckOptions,
    search: Search<'_>,
    exact: &dyn Fn(&Arc<Instance>, CheckOptions) -> SearchResult,
) -> SearchResult {
    let [Some(watched), Some(reused)] =
        [Retries::Watched, Retries::Reused].map(|retries| instance.with_retries(retries))
    else {
        return exact(instance, options);
    };
    let first = exact(&watched, options);
    if first.verdict.violation().and_then(Finding::limit) != Some(Limit::ManyRetries) {
        return first;
    }
    let unreduced =
        |space: &Space| unreduced(space, options, search, "a client retries without a bound");
    let finding = match with_reused_identifiers(instance, &reused, &unreduced) {
        Ok(decided) => return decided,
        Err(finding) => finding,
    };
    let states_max = options.states_max.or(Some(TRANSITIONS_EXACT));
    let last = exact(instance, CheckOptions { states_max, ..options });
    let CheckOutcome::Incomplete { reason } = &last.verdict else { return last };
    let advice = format!(
        "a client retries many times, each time with a new request identifier{finding}: bound its \
         attempts, or raise `--max-transitions`; "
    );
    let reason = reason.clone().explained(&advice, "");
    last.undecided(reason)
}

/// The verdict on `instance` by searches of `reused`; or else a clause about what they have found.
fn with_reused_identifiers(
    instance: &Arc<Instance>,
    reused: &Arc<Instance>,
    search: &dyn Fn(&Space) -> SearchResult,
) -> Result<SearchResult, String> {
    let covering = search(&Space::covering(reused));
    let has_whole_runs = reused.wants_answers() || reused.liveness().next().is_some();
    // The covering search loses and duplicates no repeatable message.
    let is_enough = !has_whole_runs && !reused.sees_idle_link_faults() || reused.timed();
    match &covering.verdict {
        CheckOutcome::Violated(violation) if violation.limit().is_some() => Err(finding(&covering)),
        CheckOutcome::Incomplete { .. } => Err(finding(&covering)),
        CheckOutcome::Holds if is_enough => Ok(covering),
        CheckOutcome::Vacuous { .. } => Ok(covering),
        CheckOutcome::Holds | CheckOutcome::Violated(_) => {
            let space = Space::with(reused, Resends::Counted);
            let bounded = search(&space);
            if covering.verdict == CheckOutcome::Holds && bounded.verdict == CheckOutcome::Holds {
                let SearchResult { states, transitions, .. } = bounded;
                let counted =
                    CountedCopies { resends: reused.settings().resends, states, transitions };
                return Ok(SearchResult { liveness: Some(counted), ..covering });
            }
            let finding =
                finding(if covering.verdict == CheckOutcome::Holds { &bounded } else { &covering });
            with_exact_identifiers(bounded, &space, instance).ok_or(finding)
        }
    }
}

/// A violation in a space that reuses identifiers, as one of a run of `instance`, if it is one.
fn with_exact_identifiers(
    found: SearchResult,
    space: &Space,
    instance: &Arc<Instance>,
) -> Option<SearchResult> {
    let candidate = found.verdict.violation().filter(|_| found.cycle.is_none())?;
    let (trace, end) = space.exact_run(&found.trace, instance)?;
    let is_stuck = || Space::new(instance).proves(|space| space.is_stuck(&end, STATES_AHEAD));
    let violation = match Evaluator::new(instance).examine(&end) {
        Some(violation) => violation,
        None if candidate.is_unanswered() && is_stuck() => candidate.clone(),
        None => return None,
    };
    Some(
        SearchResult { verdict: CheckOutcome::Violated(violation), trace, ..found }
            .with_arrivals(instance),
    )
}

/// What a search that reuses identifiers has found, as a clause of the reason for *incomplete*.
fn finding(found: &SearchResult) -> String {
    match found.verdict.violation() {
        Some(violation) if violation.limit() == Some(Limit::KeepsIdentifiers) => {
            ", and the service stores or compares request identifiers".to_owned()
        }
        Some(violation) if violation.limit().is_none() => {
            format!(", and \"{}\" may be violated", violation.property)
        }
        _ => String::new(),
    }
}
