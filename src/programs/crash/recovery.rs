//! Chooses the states in which the recovery is crashed.
//!
//! A check does about the same in most states. So it first runs in a larger sample, and the chosen
//! states are spread over the kinds of recovery that show there.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use seedbed_supervisor::local::Tracer;
use seedbed_support::small::SmallSet;

use super::states::{Position, Series, States};
use super::{Severity, calls};
use crate::harness::one_shot::GO_ON;
use crate::harness::random::Random;
use crate::harness::scratch;

/// The number of states in which the check is observed, for each one that is chosen.
const OBSERVED_PER_STATE: usize = 10;

/// Chooses among the `distinct` states of the plain series. The check passes in each chosen state,
/// and has a point there.
pub fn sample(
    states: &States<'_>,
    tracer: &Tracer,
    mut distinct: Vec<Position>,
) -> Result<Vec<Position>, String> {
    let test = states.workload.test;
    let mut random = Random::new(test.seed, "recoveries");
    while distinct.len() > test.recoveries.saturating_mul(OBSERVED_PER_STATE) {
        distinct.swap_remove(random.index(distinct.len()));
    }
    let observed = SmallSet::from_iter(distinct);
    let mut kinds = BTreeMap::<_, Vec<_>>::new();
    states.visit(tracer, Series::Plain, &mut |candidate| {
        let position = candidate.id.position;
        if observed.contains(&position) {
            let state = states.write(candidate)?;
            let run =
                states
                    .workload
                    .run(tracer, (state.as_recovery(), Severity::Crash), &mut |_| GO_ON)?;
            scratch::remove(&state.root);
            if run.ending.is_success() && run.excess.is_none() && !run.calls.is_empty() {
                let kind = SmallSet::from_iter(calls::keys(&run.calls));
                kinds.entry(kind).or_default().push((state.promises.len(), position));
            }
        }
        GO_ON
    })?;
    let mut ranked = Vec::new();
    for (points, mut members) in kinds {
        // The first state of a kind has the most promises to break, and the mildest fault.
        let merit = |index: &usize| (members[*index].0, Reverse(members[*index].1.fault));
        let best = (0..members.len()).max_by_key(merit).unwrap_or(0);
        for turn in 0..members.len() {
            let index = if turn == 0 { best } else { random.index(members.len()) };
            ranked.push((turn, Reverse(points.len()), members.swap_remove(index).1));
        }
    }
    Ok(SmallSet::from_iter(ranked)
        .into_iter()
        .take(test.recoveries)
        .map(|(.., position)| position)
        .collect())
}
