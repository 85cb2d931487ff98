//! Long preemptions that end in a fault of their node.
//!
//! While one thread is held, the node's other threads may store or send its half-done work, as a
//! periodic commit does. That is harmless if the thread goes on, and shows only if the node crashes
//! or is cut off first. These preemptions precede the faults that a seed has anyway, so they add no
//! fault, and hit no node that the test spares.

use std::collections::BTreeMap;

use seedbed_supervisor::Preemption;
use seedbed_support::sorting::CompactSort;

use super::cluster::Cluster;
use super::faults::Fault;
use super::plan::Plan;
use crate::harness::preemptions::{LONG_DELAY_MAX, PlannedPreemption, PreemptionPoints};
use crate::harness::random::Random;
use crate::harness::settings::{Nemesis, Settings};
use crate::harness::time::{MILLISECOND, Time};

/// The longest such preemption. The shortest lasts a quarter of that, since most servers commit,
/// and send heartbeats, every 100 ms or more often.
const DELAY_MAX: Time = 400 * MILLISECOND;
/// One in `UNPREEMPTED_ONE_IN` nodes of a fault gets no such preemption.
const UNPREEMPTED_ONE_IN: u64 = 4;

/// For how long a thread may be held before `fault`. After a partition the thread goes on, which a
/// program has to cope with only if its test has pauses or a `starvation`.
fn longest_delay(fault: &Fault, cluster: &Cluster, settings: &Settings) -> Time {
    let may_be_long = fault.kills() || settings.nemesis.contains(&Nemesis::Pause);
    let default = if may_be_long { DELAY_MAX } else { LONG_DELAY_MAX };
    cluster.starvation.unwrap_or(default).min(DELAY_MAX).min(cluster.step_timeout / 4)
}

/// Adds the long preemptions to `plan`. `points` has the preemption points of each program.
pub fn add(
    plan: &mut Plan,
    cluster: &Cluster,
    settings: &Settings,
    points: &BTreeMap<usize, PreemptionPoints>,
) {
    let random = &mut Random::new(plan.seed, "long preemptions");
    let may_be_held = |node: &usize| {
        cluster.targets.nodes.contains(node) && cluster.preempted_nodes().contains(node)
    };
    let kills_or_cuts_off = |fault: &Fault| fault.kills() || matches!(fault, Fault::Partition(_));
    for planned in plan.faults.iter().filter(|planned| kills_or_cuts_off(&planned.fault)) {
        let longest = longest_delay(&planned.fault, cluster, settings);
        for node in planned.fault.victims().into_iter().filter(may_be_held) {
            if random.one_in(UNPREEMPTED_ONE_IN) {
                continue;
            }
            let Some(points) = points.get(&cluster.nodes[node].group) else { continue };
            let Some(site) = points.draw_by_package(random) else { continue };
            let delay = longest / 4 + random.below(longest - longest / 4);
            let preemption = Preemption::new(Some(site), 0, delay as u32);
            // The thread is still held when the fault begins, however soon it reaches the point.
            let time = planned.begin.min((planned.begin + MILLISECOND).saturating_sub(delay));
            plan.preemptions.push(PlannedPreemption { time, node, preemption });
        }
    }
    plan.preemptions.compact_sort_by_key(|planned| planned.time);
}
