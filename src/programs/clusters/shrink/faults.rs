//! The candidates that remove many faults of a replicated system at once.
//!
//! A run takes seconds, so there is no time to remove faults one by one. These candidates first cut
//! the end of the load, which leaves the run as it is until then. The causes are then among the
//! last faults. Without the earlier ones, another server may win an election, so the guesses at the
//! causes get several schedules.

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
use crate::harness::time::{SECOND, Time};

/// With fewer faults than this, the general passes are as good.
const FAULTS_MIN: usize = 3;

/// The load that a guess keeps before its first fault. Most servers elect a leader in that time.
const LEAD: Time = 2 * SECOND;

/// The guesses that are tried under other schedules, in their order: the number of last occurrences
/// that are kept, and what is added to the seed.
const LATER_GUESSES: [(usize, u64); 5] = [(3, 1), (2, 1), (1, 1), (4, 2), (2, 2)];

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
    if beginnings.is_empty() {
        return Vec::new();
    }
    let guess = |kept: usize, offset: u64| {
        let first = beginnings[beginnings.len().saturating_sub(kept)];
        plan.with(|plan| {
            keep_from(plan, first);
            // A run costs as much as its simulated time.
            plan.remove_time(&Period(0..first.saturating_sub(LEAD)));
            plan.seed = plan.seed.wrapping_add(offset);
            // Under another schedule, the violation may be complete later.
            plan.extra.is_cut = false;
        })
    };
    let mut candidates = vec![guess(1, 0), guess(2, 0), guess(beginnings.len().div_ceil(2), 0)];
    candidates.push(plan.with(|plan| plan.aims.faults.clear()));
    candidates.push(plan.with(|plan| plan.faults.retain(|planned| !planned.fault.is_hold())));
    for kind in Nemesis::ALL {
        candidates.push(plan.with(|plan| {
            plan.faults.retain(|planned| planned.fault.kind() != kind);
            plan.aims.faults.retain(|fault| fault.effect.kind() != kind);
        }));
    }
    candidates.extend(LATER_GUESSES.map(|(kept, offset)| guess(kept, offset)));
    candidates.retain(|candidate| (1..count).contains(&candidate.fault_count()));
    let mut distinct = Vec::new();
    for candidate in candidates {
        if !distinct.contains(&candidate) {
            distinct.push(candidate);
        }
    }
    distinct
}
