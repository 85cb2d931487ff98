//! The candidates that remove many faults of a replicated system at once.
//!
//! Removing a fault changes all that follows it, such as the winner of each later election. So a
//! candidate without an early fault often passes although that fault is not needed, and removing
//! faults one by one needs luck in each step. These candidates first cut the end of the load, which
//! needs none. The causes are then among the last faults, and each guess at them gets several
//! schedules.

use std::collections::BTreeSet;

use seedbed_support::small::by_insertion;

use crate::clusters::Trace;
use crate::clusters::clues;
use crate::clusters::cluster::Cluster;
use crate::clusters::faults::{Fault, LeaderFault};
use crate::clusters::plan::Plan;
use crate::harness::period::Period;
use crate::harness::preemptions::LONG_DELAY_MAX;
use crate::harness::settings::Nemesis;
use crate::harness::time::Time;

/// With fewer faults than this, the general passes are as good.
const FAULTS_MIN: usize = 3;

/// The guesses at the causes, in their order: the number of last occurrences that are kept, and
/// what is added to the seed.
const GUESSES: [(usize, u64); 9] =
    [(1, 0), (2, 0), (3, 0), (1, 1), (2, 1), (4, 1), (2, 2), (3, 2), (1, 2)];

/// The times at which the faults of `plan` begin, or wait for their points. A hold belongs to the
/// outage that follows it.
fn beginnings(plan: &Plan) -> Vec<Time> {
    let random = plan.faults.iter().filter(|planned| !planned.fault.is_hold());
    let times: BTreeSet<Time> = by_insertion(random.map(|it| it.begin).chain(plan.aims.times()));
    times.into_iter().collect()
}

/// The plans whose load ends before one of the faults, the earliest first. A missed value must have
/// been acknowledged by then.
pub fn without_later(best: &Trace) -> Vec<Plan> {
    let plan = &best.plan;
    if plan.fault_count() < FAULTS_MIN || plan.extra.is_cut {
        return Vec::new();
    }
    let missed = clues::missed_value(&best.run, best.core());
    let earliest = missed.map_or(0, |it| it.write.last_time().saturating_sub(best.run.origin));
    let later = Vec::from_iter(beginnings(plan).into_iter().skip(1).filter(|it| *it > earliest));
    let ends = [0, 1, 2, 4, 8, 16, 32].into_iter().filter_map(|index| later.get(index));
    let cut = |&end: &Time| {
        plan.with(|plan| {
            plan.aims.faults.retain(|fault| fault.from < Some(end));
            plan.faults.retain(|planned| planned.begin < end);
            plan.remove_time(&Period::rest(end, plan.duration));
        })
    };
    ends.map(cut).collect()
}

/// The plan of `best` in which each fault that has hit only the leader is aimed at the leader, so
/// that it finds its target after other elections too.
pub fn aimed_at_leaders(cluster: &Cluster, best: &Trace) -> Plan {
    let leaders = clues::leaders(cluster, &best.run);
    let mut plan = best.plan.clone();
    for planned in &mut plan.faults {
        let time = best.run.origin + planned.begin;
        let leader = leaders.iter().find(|leader| (leader.begin..=leader.end).contains(&time));
        let is_alone = best.plan.faults.iter().filter(|it| it.begin == planned.begin).count() == 1;
        if let Some((leader, aimed)) = leader.zip(LeaderFault::like(&planned.fault))
            && is_alone
            && planned.end.is_some()
            && aimed.at(leader.node, cluster).as_ref() == Some(&planned.fault)
        {
            planned.fault = Fault::AtLeader(aimed);
        }
    }
    plan
}

/// Removes the faults of `plan` that begin before `first`, and all holds. Of its preemptions, only
/// the long ones before the remaining faults are left.
fn keep_from(plan: &mut Plan, first: Time) {
    plan.faults.retain(|planned| planned.begin >= first && !planned.fault.is_hold());
    plan.aims.faults.retain(|fault| fault.from >= Some(first));
    plan.preemptions.retain(|planned| {
        let delay = Time::from(planned.preemption.delay);
        delay > LONG_DELAY_MAX && planned.time + delay >= first
    });
}

/// The plans with only the last few faults, and those without a whole kind of fault.
pub fn without_many(cluster: &Cluster, best: &Trace) -> Vec<Plan> {
    let count = best.plan.fault_count();
    if count < FAULTS_MIN || cluster.servers().len() < 2 {
        return Vec::new();
    }
    let plan = aimed_at_leaders(cluster, best);
    let beginnings = beginnings(&plan);
    let mut candidates = Vec::new();
    for (kept, offset) in GUESSES {
        let Some(&first) = beginnings.get(beginnings.len().saturating_sub(kept)) else { continue };
        let mut candidate = plan.with(|plan| keep_from(plan, first));
        candidate.seed = candidate.seed.wrapping_add(offset);
        // Under another schedule, the violation may be complete later.
        candidate.extra.is_cut = false;
        candidates.push(candidate);
    }
    candidates.push(plan.with(|plan| plan.aims.faults.clear()));
    candidates.push(plan.with(|plan| plan.faults.retain(|planned| !planned.fault.is_hold())));
    for kind in Nemesis::ALL {
        candidates.push(plan.with(|plan| {
            plan.faults.retain(|planned| planned.fault.kind() != kind);
            plan.aims.faults.retain(|fault| fault.effect.kind() != kind);
        }));
    }
    candidates.retain(|candidate| (1..count).contains(&candidate.fault_count()));
    let mut distinct = Vec::new();
    for candidate in candidates {
        if !distinct.contains(&candidate) {
            distinct.push(candidate);
        }
    }
    distinct
}
