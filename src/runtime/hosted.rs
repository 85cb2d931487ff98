//! Runs the asynchronous runtime on madsim. The log must refine the asynchronous world, and the
//! resulting path is checked like any other.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::Hasher;
use std::sync::Arc;

use crate::protocol::NodeId;
use crate::simulate::run::{Setup, with_conditional};
use crate::simulate::spread::Spread;
use crate::simulate::{GAVE_UP, Run, outcomes};
use crate::world::panics::catch;
use crate::world::refine::{RefinedPath, refined_path};
use crate::world::{
    AtQuiescence, Budget, Budgets, CALLS_RETURN, Cause, Digest, Evaluator, Finding, Instance,
    Prospect, RunEvidence, System, World,
};

use super::ClusterRun;
use super::madsim::ACTIONS_WAITED;
use super::visible_budgets::VisibleBudgets;

/// Runs one seed on madsim, and checks the scenario's properties on the resulting log.
///
/// The network draws losses and delays from one random stream, so a run without the faults would be
/// unrelated. This function therefore does not measure whether faults changed an outcome.
#[doc(alias = "run on madsim")]
pub fn hosted(instance: &Arc<Instance>, seed: u64) -> Run {
    // The runtime plans its faults by the settings alone.
    with_conditional(&Instance::entered(instance), &|instance| {
        judged(&super::run_cluster(&Arc::new(instance.without_excluded_budgets()), seed))
    })
}

/// Checks the scenario's properties on the log of a run.
pub(super) fn judged(cluster: &ClusterRun) -> Run {
    let ClusterRun { log, world, finished, counters, end, .. } = cluster;
    let mut digest = Digest::default();
    log.iter().for_each(|action| action.feed(world.machine(), &mut digest));
    let mut run = Run {
        digest: digest.finish(),
        events: log.len() as u64,
        messages: counters.deliveries,
        violation: None,
        finding: None,
        undecided: None,
        skipped: Vec::new(),
        faults: faults(counters.faults),
        marks: BTreeSet::new(),
        outcomes: 0,
        seed: None,
        setup: Setup::default(),
        spread: Spread::default(),
        world: Arc::clone(world),
        log: log.iter().cloned().collect(),
    };
    if let Ok(refined) = refined_path(world, log) {
        run.outcomes = outcomes(world.machine(), &refined.world.system);
        check(&refined, cluster, &mut run);
    }
    if run.finding.is_none() && !world.may_block && !finished {
        if matches!(end.prospect, Prospect::Stuck | Prospect::Repeats) {
            let reason = "a client was still waiting long after all faults had healed";
            run.finding = Some(Finding::new(CALLS_RETURN, Cause::NoProgress, reason));
        } else {
            let reason = format!("a call is still open after {ACTIONS_WAITED} more actions");
            run.undecided.get_or_insert(reason);
        }
    }
    run.close();
    run
}

/// How often each kind of fault happened. A late join is none.
fn faults(mut counted: Budgets) -> BTreeMap<&'static str, u64> {
    counted.joins = 0;
    let counts = Budget::ALL.map(|budget| (budget.words(), u64::from(*counted.of(budget))));
    counts.into_iter().filter(|(_, count)| *count > 0).collect()
}

/// Checks a refined path: every state, the history at its end, and the state in which its last
/// world is quiescent.
fn check(refined: &RefinedPath, cluster: &ClusterRun, run: &mut Run) {
    let (end, budgets) = (&cluster.end, VisibleBudgets::of(cluster));
    let evaluator = Evaluator::new(&run.world);
    let start = World::initial_with(&run.world, &refined.path[0].choices);
    let (mut world, _) = start.expect("a refined path begins with a start");
    let mut evidence = RunEvidence::default();
    evidence.note_nodes(&world.system);
    run.finding = check_state(&evaluator, &budgets.system_after(0, &world.system), None);
    for (index, action) in refined.path.iter().enumerate().skip(1) {
        if run.finding.is_some() {
            return;
        }
        world.execute(action).expect("a refined path can be replayed");
        for (_, mark) in &world.waiting.marks {
            run.marks.insert(mark.name);
            if run.world.layers().fault_id(mark.name).is_some() {
                *run.faults.entry(mark.name).or_default() += 1;
            }
        }
        evidence.note_nodes(&world.system);
        run.finding =
            check_state(&evaluator, &budgets.system_after(index, &world.system), action.node());
    }
    world.system = world.system.with_budgets(budgets.at_end);
    world.system.instance = budgets.instance;
    if run.finding.is_none() {
        let of_history = || evaluator.history(run.world.machine(), &world.system.history);
        run.finding = check_state(&evaluator, &world.system, None).or_else(of_history);
    }
    run.skipped = evidence.skipped(&world.system, &|n| evaluator.evaluations(n));
    if evaluator.undecided() > 0 {
        run.undecided = Some(GAVE_UP.to_owned());
    }
    if run.finding.is_none() {
        // Without time, a failure detector may suspect everybody again and again.
        let is_timed = end.instance.timed();
        let in_time = is_timed.then(|| Evaluator::new(&end.instance));
        let evaluator = in_time.unwrap_or(evaluator);
        match evaluator.rest(&end.in_time(world)) {
            AtQuiescence::Holds => {}
            AtQuiescence::Breaks(violation) => run.finding = Some(violation),
            AtQuiescence::Unsettled(name) => run.undecided = Some(evaluator.why_unsettled(name)),
            // If no call may block, that is judged, too.
            AtQuiescence::GoesOn if !run.world.may_block => {}
            AtQuiescence::GoesOn => {
                run.undecided = Some("the run ended before its clients were done".to_owned());
            }
        }
    }
}

/// Checks a state after an action that changed one node, or any node if `changed` is `None`.
fn check_state(evaluator: &Evaluator, system: &System, changed: Option<NodeId>) -> Option<Finding> {
    let all = NodeId::all(system.instance.nodes());
    let mut nodes = all.filter(|node| changed.is_none_or(|changed| changed == *node));
    let machine = system.instance.machine();
    let broken_by = |node| evaluator.node(machine, system, node);
    let broken = || evaluator.system(machine, system).or_else(|| nodes.find_map(broken_by));
    catch(broken).unwrap_or_else(Some)
}
