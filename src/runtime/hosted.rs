//! Runs the asynchronous runtime on madsim. The log must refine the asynchronous world, and the
//! resulting path is checked like any other.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::Hasher;
use std::sync::Arc;

use crate::protocol::NodeId;
use crate::simulate::run::Setup;
use crate::simulate::spread::Spread;
use crate::simulate::{GAVE_UP, Run, outcomes};
use crate::world::panics::caught;
use crate::world::refine::{Refinement, refine};
use crate::world::{
    AtRest, Budget, CALLS_RETURN, Digest, Faults, Instance, PropertyChecker, Prospect, System,
    Violation, World,
};

use super::RuntimeRun;
use super::madsim::{ACTIONS_WAITED, End};

/// Runs one seed on madsim, and checks the scenario's properties on the resulting log.
///
/// The network draws losses and delays from one random stream, so a run without the faults would be
/// unrelated. This function therefore does not measure whether faults changed an outcome.
#[doc(alias = "run on madsim")]
pub fn hosted(instance: &Arc<Instance>, seed: u64) -> Run {
    let RuntimeRun { log, world, finished, counters, end } = super::host(instance, seed);
    let mut digest = Digest::default();
    log.iter().for_each(|action| action.feed(world.machine(), &mut digest));
    let mut run = Run {
        digest: digest.finish(),
        events: log.len() as u64,
        messages: counters.deliveries,
        violation: None,
        undecided: None,
        faults: faults(counters.faults),
        marks: BTreeSet::new(),
        outcomes: 0,
        seed: None,
        setup: Setup::default(),
        spread: Spread::default(),
        world: Arc::clone(&world),
        log: log.iter().cloned().collect(),
    };
    if let Ok(refined) = refine(&world, &log) {
        run.outcomes = outcomes(world.machine(), &refined.world.system);
        check(&refined, &end, &mut run);
    }
    if run.violation.is_none() && !instance.may_block && !finished {
        if matches!(end.prospect, Prospect::Stuck | Prospect::Repeats) {
            let reason = "a client was still waiting long after all faults had healed";
            run.violation = Some(Violation::new(CALLS_RETURN, reason));
        } else {
            let reason = format!("a call is still open after {ACTIONS_WAITED} more actions");
            run.undecided.get_or_insert(reason);
        }
    }
    run.excuse_limit();
    run
}

/// How often each kind of fault happened. A late join is none.
fn faults(mut counted: Faults) -> BTreeMap<&'static str, u64> {
    counted.joins = 0;
    let counts = Budget::ALL.map(|budget| (budget.words(), u64::from(*counted.of(budget))));
    counts.into_iter().filter(|(_, count)| *count > 0).collect()
}

/// Checks a refined path: every state, the history at its end, and the state in which its last
/// world is quiescent.
fn check(refined: &Refinement, end: &End, run: &mut Run) {
    let property_checker = PropertyChecker::new(&run.world);
    let start = World::started(&run.world, &refined.path[0].choices);
    let (mut world, _) = start.expect("a refined path begins with a start");
    run.violation = check_state(&property_checker, &world.system, None);
    for action in &refined.path[1..] {
        if run.violation.is_some() {
            return;
        }
        world.apply(action).expect("a refined path can be replayed");
        for (_, mark) in &world.waiting.marks {
            run.marks.insert(mark.name);
            if run.world.layers().fault_index(mark.name).is_some() {
                *run.faults.entry(mark.name).or_default() += 1;
            }
        }
        run.violation = check_state(&property_checker, &world.system, action.node());
    }
    if run.violation.is_none() {
        run.violation = property_checker.history(run.world.machine(), &world.system.history);
    }
    if property_checker.undecided() > 0 {
        run.undecided = Some(GAVE_UP.to_owned());
    }
    if run.violation.is_none() {
        // Without time, a failure detector may suspect everybody again and again.
        let is_timed = end.instance.timed();
        let in_time = is_timed.then(|| PropertyChecker::new(&end.instance));
        let property_checker = in_time.unwrap_or(property_checker);
        match property_checker.rest(&end.in_time(world)) {
            AtRest::Holds => {}
            AtRest::Breaks(violation) => run.violation = Some(violation),
            AtRest::Unsettled(name) => run.undecided = Some(property_checker.why_unsettled(name)),
            // If no call may block, that is judged, too.
            AtRest::GoesOn if !run.world.may_block => {}
            AtRest::GoesOn => {
                run.undecided = Some("the run ended before its clients were done".to_owned());
            }
        }
    }
}

/// Checks a state after an action that changed one node, or any node if `changed` is `None`.
fn check_state(
    property_checker: &PropertyChecker,
    system: &System,
    changed: Option<NodeId>,
) -> Option<Violation> {
    let all = NodeId::all(system.instance.nodes());
    let mut nodes = all.filter(|node| changed.is_none_or(|changed| changed == *node));
    let machine = system.instance.machine();
    let broken_by = |node| property_checker.node(machine, system, node);
    let broken = || property_checker.system(machine, system).or_else(|| nodes.find_map(broken_by));
    caught(broken).unwrap_or_else(|reason| Some(Violation::panicked(reason)))
}
