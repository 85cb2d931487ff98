//! Long preemptions that end in a fault of their node.
//!
//! While one thread is held, the node's other threads may store or send its half-done work, as a
//! periodic commit does. That is harmless if the thread goes on, and shows only if the node crashes
//! or is cut off first. These preemptions precede the faults that a seed has anyway, so they add no
//! fault, and hit no node that the test spares.

use std::collections::BTreeMap;
use std::ops::Range;

use seedbed_supervisor::Preemption;
use seedbed_support::sorting::CompactSort;

use super::cluster::Cluster;
use super::faults::Fault;
use super::plan::Plan;
use crate::harness::preemptions::{PlannedPreemption, PreemptionPoints};
use crate::harness::random::Random;
use crate::harness::time::{MILLISECOND, Time};

/// By how much a preemption may precede its fault. Most servers commit, and send heartbeats, every
/// 100 ms or more often.
const LEADS: Range<Time> = 100 * MILLISECOND..400 * MILLISECOND;
/// One in `UNPREEMPTED_ONE_IN` nodes of a fault gets no such preemption.
const UNPREEMPTED_ONE_IN: u64 = 4;

/// The nodes that `fault` kills or cuts off.
fn victims(fault: &Fault) -> Vec<usize> {
    match *fault {
        Fault::Crash(node) | Fault::PowerLoss(node) => vec![node],
        _ => fault.smaller_side(),
    }
}

/// Adds the long preemptions to `plan`. `points` has the preemption points of each program.
pub fn add(plan: &mut Plan, cluster: &Cluster, points: &BTreeMap<usize, PreemptionPoints>) {
    let random = &mut Random::new(plan.seed, "long preemptions");
    for planned in &plan.faults {
        for node in victims(&planned.fault) {
            if random.one_in(UNPREEMPTED_ONE_IN) || !cluster.targets.nodes.contains(&node) {
                continue;
            }
            let Some(points) = points.get(&cluster.nodes[node].group) else { continue };
            let Some(site) = points.draw_by_package(random) else { continue };
            let lead = planned.begin.min(LEADS.start + random.below(LEADS.end - LEADS.start));
            let preemption = Preemption::new(Some(site), 0, (lead + MILLISECOND) as u32);
            let time = planned.begin - lead;
            plan.preemptions.push(PlannedPreemption { time, node, preemption });
        }
    }
    plan.preemptions.compact_sort_by_key(|planned| planned.time);
}
