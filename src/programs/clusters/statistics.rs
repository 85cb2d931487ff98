//! What is counted in the runs of a cluster.

use std::collections::BTreeMap;
use std::ops::AddAssign;

use seedbed_support::digest::digest_of;
use seedbed_support::small::by_insertion;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::cluster::{ClientKind, Role};
use super::faults::{Fault, Profile};
use super::host::Commands;
use super::run::Event;
use super::{Test, Trace};
use crate::harness::long_faults::LongestFaults;
use crate::harness::settings::Nemesis;
use crate::harness::time::Time;
use crate::harness::totals::{Totals, add};
use crate::harness::verdict::Verdict;

/// Something that is counted for each node. A variant names the nodes that it has happened to.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Incident {
    /// The servers that have exited by themselves.
    Exited,
    /// The servers that are in a crash loop at the end.
    Looping,
    /// The script, if it passes by an invariant without an answer of any server.
    UnansweredScript,
    /// The nodes whose values an invariant has checked.
    Publishers,
    /// The clients that have exited before their last step, or with an error.
    Left,
    /// The servers that have exited cleanly during a fault of the user.
    Stopped,
    /// The servers that no successful call has reached after their last restart.
    Unreached,
    /// The servers that have not exited after a signal to stop.
    Unstopped,
    /// The nodes whose assertions may have stayed in a buffer.
    Unflushed,
    /// The clients whose last writes have all failed.
    UnableToWrite,
    /// The faults of the user whose command has failed, and the search for the leader if it has.
    FailedTasks,
    /// The servers that have restarted with their `upgrade`, in the runs with a verdict.
    Upgraded,
    /// The nodes that a fault has kept down to the end, in the runs with a verdict.
    StayedDown,
}

/// The runs in which an incident has occurred at one node.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub struct Occurrences {
    pub runs: u64,
    /// The seed of the first such run.
    pub seed: u64,
}

/// The occurrences of each incident, by the name of the node.
#[derive(Default, Serialize, Deserialize)]
#[serde(try_from = "BTreeMap<String, Value>")]
pub struct Incidents(BTreeMap<Incident, BTreeMap<String, Occurrences>>);

/// Reads the further keys of a shard's counts, and ignores those that name no incident.
impl TryFrom<BTreeMap<String, Value>> for Incidents {
    type Error = serde_json::Error;

    fn try_from(fields: BTreeMap<String, Value>) -> serde_json::Result<Incidents> {
        let mut incidents = Incidents::default();
        for (key, by_node) in fields {
            if let Ok(incident) = serde_json::from_value(key.into()) {
                incidents.0.insert(incident, serde_json::from_value(by_node)?);
            }
        }
        Ok(incidents)
    }
}

impl Incidents {
    pub fn of(&self, incident: Incident) -> &BTreeMap<String, Occurrences> {
        static NONE: BTreeMap<String, Occurrences> = BTreeMap::new();
        self.0.get(&incident).unwrap_or(&NONE)
    }

    /// The incidents of one run.
    fn of_run(test: &Test, Trace { plan, run, verdict, .. }: &Trace) -> Incidents {
        let cluster = &test.cluster;
        let mut incidents = Incidents::default();
        let mut count = |incident, nodes: &[usize]| {
            for node in nodes {
                let by_node = incidents.0.entry(incident).or_default();
                by_node.insert(
                    cluster.name_of(*node).into(),
                    Occurrences { runs: 1, seed: plan.seed },
                );
            }
        };
        let holds = *verdict == Verdict::Holds;
        let last_success = run.last_success();
        for timed in &run.events {
            // A script may be done before a server is upgraded or lost.
            let is_tested = holds && Some(timed.timestamp.time) <= last_success;
            match timed.event {
                Event::Exit { node, is_requested: true, .. } => count(Incident::Stopped, &[node]),
                Event::Exit { node, .. } => match cluster.nodes[node].role {
                    Role::Server(_) => count(Incident::Exited, &[node]),
                    Role::Client(ClientKind::Judged | ClientKind::SelfChecking) => {
                        count(Incident::Left, &[node])
                    }
                    Role::Tasks => count(Incident::FailedTasks, &[node]),
                    Role::Client(ClientKind::OwnHistory | ClientKind::Script) => {}
                },
                Event::Publishes { node, .. } if holds && !test.invariants.is_empty() => {
                    count(Incident::Publishers, &[node]);
                }
                Event::Restart { node, is_upgrade: true }
                    if is_tested
                        && !run.may_keep_failing(node)
                        && !run.idle_upgrades.0.contains(&node) =>
                {
                    count(Incident::Upgraded, &[node]);
                }
                _ => {}
            }
        }
        let unable = Vec::from_iter(cluster.clients().filter(|it| run.has_stopped_writing(*it)));
        count(Incident::UnableToWrite, &unable);
        count(Incident::Unreached, &run.unreached);
        count(Incident::Unstopped, &run.unstopped);
        count(Incident::Unflushed, &run.unflushed.0);
        if holds {
            count(Incident::Looping, &run.looping);
            if run.are_servers_unheard {
                count(Incident::UnansweredScript, cluster.script().as_slice());
            }
            for (node, time) in run.killed_for_good() {
                if Some(time) < last_success {
                    count(Incident::StayedDown, &[node]);
                }
            }
        }
        incidents
    }
}

/// The counts of a range of seeds that only the test of a cluster has.
#[derive(Default, Serialize, Deserialize)]
pub struct Statistics {
    /// The number of calls that have got no answer.
    pub unanswered: u64,
    /// The number of unsynced operations that power losses have found, in the runs with a verdict.
    pub unsynced: u64,
    /// The number of unsynced operations that power losses have dropped or torn, in the runs with a
    /// verdict.
    pub undone: u64,
    pub packets: u64,
    /// The number of preemptions that have stopped a thread.
    #[serde(default)]
    pub preemptions: u64,
    /// The number of preemptions in each package outside the standard libraries.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub preempted_packages: BTreeMap<String, u64>,
    /// The number of delays that have happened; `None` unless the test has a slow machine.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delays: Option<u64>,
    /// The number of disk errors without a restart that the runs which hold have tested; `None`
    /// unless the test has such errors.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub errors_without_restart: Option<u64>,
    /// Whether the preemptions come from a coverage run that has not followed all code.
    #[serde(default)]
    pub is_coverage_partial: bool,
    /// For the message of each assertion, the number of runs with a verdict that have tested it.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub assertions: BTreeMap<String, u64>,
    /// If the user has several faults, the number of runs with a verdict that have tested each.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub custom_faults: BTreeMap<String, u64>,
    /// The nodes at which each kind of incident has occurred.
    #[serde(flatten)]
    pub incidents: Incidents,
    /// The length of the longest fault after which a call has succeeded, in the runs that hold.
    #[serde(default)]
    pub longest_fault: Time,
    /// The same for each kind of fault. An older shard has only the longest of all.
    #[serde(default)]
    pub longest_faults: LongestFaults,
    /// The number of runs at whose end all servers are up. An older shard has not counted these.
    #[serde(default)]
    pub runs_with_all_servers: u64,
    /// The number of faults that the script has begun.
    #[serde(default)]
    pub scripted: u64,
    /// For each outcome that the script has noted, the number of runs with it.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub outcomes: BTreeMap<String, u64>,
    /// The number of faults for which the leader was found.
    #[serde(default)]
    pub aimed: u64,
    /// The number of tested faults that have held messages.
    #[serde(default)]
    pub holds: u64,
    /// For each kind of fault, the number of runs whose profile leaves it out.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub runs_without_kind: BTreeMap<Nemesis, u64>,
    /// The number of runs that have checked the recovery. Those of an older shard have not.
    #[serde(default)]
    pub runs_with_recovery: u64,
    /// The number of runs under the rules that follow seedbed 0.3.0. Those of an older shard had no
    /// separate `/tmp`, and milder long faults and disk errors. Any upgrade has counted in them.
    #[serde(default, rename = "runs_with_tmp_setting")]
    pub runs_with_latest_rules: u64,
}

impl AddAssign for Statistics {
    fn add_assign(&mut self, next: Statistics) {
        add(&mut self.unanswered, next.unanswered);
        add(&mut self.unsynced, next.unsynced);
        add(&mut self.undone, next.undone);
        add(&mut self.packets, next.packets);
        add(&mut self.aimed, next.aimed);
        add(&mut self.holds, next.holds);
        for (kind, runs) in next.runs_without_kind {
            add(self.runs_without_kind.entry(kind).or_default(), runs);
        }
        add(&mut self.preemptions, next.preemptions);
        for (package, preemptions) in next.preempted_packages {
            add(self.preempted_packages.entry(package).or_default(), preemptions);
        }
        if let Some(delays) = next.delays {
            add(self.delays.get_or_insert(0), delays);
        }
        if let Some(errors) = next.errors_without_restart {
            add(self.errors_without_restart.get_or_insert(0), errors);
        }
        self.is_coverage_partial = self.is_coverage_partial || next.is_coverage_partial;
        for (message, runs) in next.assertions {
            add(self.assertions.entry(message).or_default(), runs);
        }
        for (name, runs) in next.custom_faults {
            add(self.custom_faults.entry(name).or_default(), runs);
        }
        add(&mut self.runs_with_recovery, next.runs_with_recovery);
        add(&mut self.runs_with_latest_rules, next.runs_with_latest_rules);
        add(&mut self.runs_with_all_servers, next.runs_with_all_servers);
        self.longest_fault = self.longest_fault.max(next.longest_fault);
        self.longest_faults.add(next.longest_faults);
        add(&mut self.scripted, next.scripted);
        for (name, runs) in next.outcomes {
            add(self.outcomes.entry(name).or_default(), runs);
        }
        for (incident, by_node) in next.incidents.0 {
            let sums = self.incidents.0.entry(incident).or_default();
            for (name, more) in by_node {
                sums.entry(name).and_modify(|sum| add(&mut sum.runs, more.runs)).or_insert(more);
            }
        }
    }
}

/// The kinds of fault that the profiles of all runs leave out. Consecutive seeds have none.
pub fn unused_kinds(totals: &Totals<Statistics>) -> Vec<Nemesis> {
    let all = totals.statistics.runs_without_kind.iter();
    all.filter(|(_, runs)| **runs == totals.runs()).map(|(kind, _)| *kind).collect()
}

/// For each of the user's faults, 1 if a run that holds has tested it, and else 0. The counts of a
/// single fault are those of its kind.
fn custom_faults(test: &Test, trace: &Trace) -> BTreeMap<String, u64> {
    let all = &test.cluster.tasks.faults;
    let mut counts = BTreeMap::new();
    if all.len() > 1 && test.settings.nemesis.contains(&Nemesis::Command) {
        let tested = trace.run.tested_faults();
        for (own, fault) in all.iter().enumerate() {
            let is_own = |it: &&Fault| matches!(it, Fault::Command { index, .. } if *index == own);
            *counts.entry(fault.name.clone()).or_default() |= u64::from(tested.iter().any(is_own));
        }
    }
    counts
}

/// The totals of one seed, whose run is `trace`.
pub fn of_run(test: &Test, commands: &Commands, trace: &Trace) -> Totals<Statistics> {
    let Trace { plan, run, verdict, .. } = trace;
    let events = || run.events.iter().map(|timed| &timed.event);
    let delays = run.preemptions().filter(|it| it.delay_point.is_some()).count() as u64;
    let mut statistics = Statistics {
        unanswered: run.unanswered() as u64,
        packets: run.packets,
        is_coverage_partial: test.cluster.has_preemptions
            && plan.seed > 0
            && test.covered(commands, test.stage_of(plan.seed)).is_ok_and(|it| it.is_partial),
        preemptions: run.preemptions().count() as u64 - delays,
        delays: test.cluster.max_delay.and(Some(delays)),
        errors_without_restart: test.cluster.survives_disk_errors.then_some(0),
        incidents: Incidents::of_run(test, trace),
        aimed: events().filter(|event| matches!(event, Event::Leader { .. })).count() as u64,
        scripted: run.scripted.len() as u64,
        outcomes: by_insertion(run.outcomes.iter().map(|name| (name.clone(), 1))),
        runs_with_recovery: 1,
        runs_with_latest_rules: 1,
        runs_with_all_servers: (run.down.is_empty() && run.looping.is_empty()).into(),
        ..Statistics::default()
    };
    for package in run.preemptions().filter_map(|it| it.site.as_ref()?.package()) {
        *statistics.preempted_packages.entry(package.to_owned()).or_default() += 1;
    }
    let mut totals = Totals {
        uncovered: run.uncovered.clone(),
        microseconds: run.end,
        digest: digest_of(&(plan.seed, &run.digest)),
        ..Totals::of_verdict(plan.seed, verdict)
    };
    run.calls.iter().for_each(|call| totals.count_call(call.function(), call.outcome()));
    for fault in run.tested_faults() {
        if fault.is_hold() {
            statistics.holds += 1;
        } else {
            totals.count_fault(fault.kind());
        }
    }
    let mut used = Profile::of(&test.cluster, &test.settings, plan.seed).kinds;
    // A server that stays down does so whatever the profile.
    used.extend(plan.faults.iter().filter(|it| it.end.is_none()).map(|it| it.fault.kind()));
    for kind in test.settings.nemesis.iter().filter(|kind| !used.contains(kind)) {
        statistics.runs_without_kind.insert(*kind, 1);
    }
    totals.count_points(&run.points.0);
    if *verdict == Verdict::Holds {
        statistics.longest_faults = run.longest_faults(&test.cluster);
        statistics.longest_fault = statistics.longest_faults.of_any_kind();
        statistics.custom_faults = custom_faults(test, trace);
        if let Some(errors) = &mut statistics.errors_without_restart {
            *errors = run.errors_without_restart() as u64;
        }
    }
    for (message, is_tested) in &run.assertions {
        statistics.assertions.insert(message.clone(), totals.evaluated * u64::from(*is_tested));
    }
    if totals.evaluated > 0 {
        for event in events() {
            if let Event::DiskChanges { loss, .. } = event {
                statistics.undone += (loss.dropped + loss.torn) as u64;
                statistics.unsynced += (loss.dropped + loss.torn + loss.kept) as u64;
            }
        }
    }
    Totals { statistics, ..totals }
}
