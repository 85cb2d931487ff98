//! A guided start: the search begins in the last state of a given run. So it reaches what lies too
//! deep for a search from the start. Its verdict is about the runs that begin in this way.

use std::sync::Arc;

use crate::check::Stop;
use crate::world::{Evaluator, Instance, Liveness, Transition, World};

use super::{CheckOutcome, SearchResult};

/// Checks what follows a run. `run` has its actions, the start first, and `worlds` the world after
/// each. The counterexample begins with them.
#[doc(hidden)]
pub fn check_after(
    instance: &Arc<Instance>,
    run: &[Transition],
    worlds: &[World],
    check: impl FnOnce(&Arc<Instance>) -> SearchResult,
) -> SearchResult {
    let evaluator = Evaluator::new(instance);
    let broken = worlds.iter().position(|world| evaluator.examine(world).is_some());
    let last = broken.unwrap_or(run.len() - 1);
    let mut guided = instance.with_guide(&run[..=last]);
    let mut unjudged = None;
    for (n, name, liveness) in instance.liveness().filter(|_| broken.is_none()) {
        let holds = |world: &World| instance.machine.holds(n, &world.system);
        let is_owed = |world: &World| instance.machine.is_owed(n, &world.system);
        match liveness {
            // The goal has been reached within the guide.
            Liveness::Eventually if worlds.iter().any(holds) => guided.properties[n].turn_off(),
            Liveness::LeadsTo
                if !is_owed(&worlds[last])
                    && worlds.iter().rev().take_while(|it| !holds(it)).any(is_owed) =>
            {
                unjudged = Some(name)
            }
            _ => (),
        }
    }
    let mut found = check(&Arc::new(guided));
    found.marks.extend(worlds[..=last].iter().flat_map(|it| &it.waiting.marks).map(|it| it.1.name));
    if !found.evidence.skipping_run.is_empty() {
        found.evidence.skipping_run.splice(..1, run[..=last].iter().cloned());
    }
    // A symbolic search knows no depth, and has 0 for it.
    if found.depth > 0 {
        found.depth += last;
    }
    found.cycle = found.cycle.map(|cycle| cycle + last);
    match (&mut found.verdict, unjudged) {
        (CheckOutcome::Violated(violation), _) => {
            found.trace.splice(..1, run[..=last].iter().cloned());
            if let Some(begin) = found.cycle {
                *violation = violation.clone().with_cycle(begin, found.trace.len() - 1 - begin);
            }
        }
        (CheckOutcome::Holds | CheckOutcome::Vacuous { .. }, Some(name)) => {
            let reason = format!(
                "the given steps trigger \"{name}\", and the search does not check whether its \
                 goal is reached"
            );
            found.verdict = CheckOutcome::Incomplete { reason: Stop::Undecided(reason) };
        }
        _ => (),
    }
    found
}
