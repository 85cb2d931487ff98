//! What the runs of a cluster must have tested together, so that it may pass.

use serde::{Deserialize, Serialize};

use super::statistics::{Incident, Statistics, unused_kinds};
use super::{Summary, Test};
use crate::harness::aim::NO_DISK_ERROR;
use crate::harness::front_end::{FrontEnd, Setting};
use crate::harness::settings::{Nemesis, name_of};
use crate::harness::verdict::{Skip, Verdict};

/// The cluster that a summary is about.
#[derive(Serialize, Deserialize)]
pub struct Subject {
    /// The name of the cluster, which comes from the path of its file.
    pub name: String,
    /// The values of `--set`.
    pub set: Vec<String>,
    /// Whether faults are aimed at a leader.
    #[serde(default)]
    has_leader: bool,
    /// The messages of the assertions that must each hold in some run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    required_assertions: Vec<String>,
    /// The servers that have an `upgrade`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    upgradable: Vec<String>,
    /// The servers without each of which the cluster must serve its clients.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    dispensable: Vec<String>,
}

impl Subject {
    pub fn of(Test { cluster, settings, .. }: &Test) -> Subject {
        let can_be_aimed = settings.stops_nodes()
            || [Nemesis::Partition, Nemesis::Command]
                .iter()
                .any(|it| settings.nemesis.contains(it));
        let upgradable = cluster.nodes.iter().filter(|node| node.upgrade().is_some());
        let dispensable =
            if cluster.may_stay_down > 0 { cluster.faulty_servers() } else { Vec::new() };
        Subject {
            name: cluster.source.name(),
            set: cluster.source.set.clone(),
            has_leader: can_be_aimed && cluster.tasks.leader.is_some(),
            required_assertions: cluster.required_assertions.clone(),
            upgradable: upgradable.map(|node| node.name.clone()).collect(),
            dispensable: dispensable.into_iter().map(|it| cluster.name_of(it).into()).collect(),
        }
    }
}

/// What no run has tested.
enum Gap<'a> {
    /// The required assertion with this `message`, of which no node may even have told.
    Assertion {
        message: &'a str,
        is_reported: bool,
    },
    Leader,
    Fault(Nemesis),
    /// A disk error that ends without a restart.
    ErrorWithoutRestart,
    /// The delays of a slow machine.
    Delay,
    /// One of the user's several faults, by its name.
    CustomFault(&'a str),
    /// The `upgrade` of this server.
    Upgrade(&'a str),
    /// That this server stays down.
    Absence(&'a str),
}

impl Gap<'_> {
    /// The first gap in the runs of a summary.
    fn first_of(Summary { subject, settings, totals, .. }: &Summary) -> Option<Gap<'_>> {
        let Statistics { assertions, custom_faults, incidents, aimed, .. } = &totals.statistics;
        let runs = |message: &String| assertions.get(message).copied();
        let lacks = |incident, server: &String| !incidents.of(incident).contains_key(server);
        let unused = unused_kinds(totals);
        let is_used = |kind: Nemesis| !unused.contains(&kind);
        let is_untested = |kind: &&Nemesis| is_used(**kind) && !totals.has_tested(**kind);
        let is_outage = |kind: &Nemesis| is_used(*kind) && kind.is_outage();
        if let Some(message) = subject.required_assertions.iter().find(|it| runs(it) < Some(1)) {
            Some(Gap::Assertion { message, is_reported: runs(message).is_some() })
        } else if subject.has_leader && *aimed == 0 && settings.nemesis.iter().any(is_outage) {
            Some(Gap::Leader)
        } else if let Some(kind) = settings.nemesis.iter().find(is_untested) {
            Some(Gap::Fault(*kind))
        } else if totals.statistics.errors_without_restart == Some(0) && is_used(Nemesis::DiskError)
        {
            Some(Gap::ErrorWithoutRestart)
        } else if totals.statistics.delays == Some(0) {
            Some(Gap::Delay)
        } else if let Some((name, _)) = custom_faults.iter().find(|(_, runs)| **runs == 0)
            && is_used(Nemesis::Command)
        {
            Some(Gap::CustomFault(name))
        } else if let Some(server) =
            subject.upgradable.iter().find(|it| lacks(Incident::Upgraded, it))
        {
            Some(Gap::Upgrade(server))
        } else {
            let server = subject.dispensable.iter().find(|it| lacks(Incident::StayedDown, it))?;
            Some(Gap::Absence(server))
        }
    }

    fn reason(&self, front_end: FrontEnd) -> String {
        match self {
            Gap::Assertion { message, is_reported: true } => {
                format!("the assertion \"{message}\" is never reached, or never true")
            }
            Gap::Assertion { message, .. } => format!("no node reports an assertion \"{message}\""),
            Gap::Leader => format!(
                "no fault hits the leader: `{}` has found none, or only spared ones",
                front_end.name(Setting::Leader)
            ),
            Gap::Fault(Nemesis::Command) => {
                let of_file = "no `[[fault]]` is tested: none exits with 0, or sends its signal,";
                let of_builder = "no `Fault::Stop` or `custom_fault` takes effect";
                format!("{} before a call that succeeds", front_end.spell(of_file, of_builder))
            }
            Gap::Fault(Nemesis::DiskError) => NO_DISK_ERROR.to_owned(),
            Gap::Fault(kind) => format!(
                "no {} is tested: none hits a node or a packet before a call that succeeds{}",
                name_of(kind),
                front_end
                    .spell(". Only `faulty-links` or `beside` exposes the link of a client", "")
            ),
            Gap::ErrorWithoutRestart => format!(
                "no disk error has ended without a restart: `{}` needs more seeds",
                front_end.name(Setting::SurvivesDiskErrors)
            ),
            Gap::Delay => "`max_delay` has delayed no thread: it needs more seeds".to_owned(),
            Gap::CustomFault(name) => {
                format!("the fault `{name}` never takes effect before a call that succeeds")
            }
            Gap::Upgrade(server) => format!(
                "the `upgrade` of {server} is never tested: a fault must restart it, and it must \
                 then serve a call that succeeds, and stay up"
            ),
            Gap::Absence(server) => format!(
                "{server} stays down in no run: `{}` needs three seeds for every two servers, and \
                 a call that succeeds after the loss",
                front_end.name(Setting::MayStayDown)
            ),
        }
    }
}

/// The verdict *vacuous* if the runs of `summary` have not tested enough.
pub fn missing(summary: &Summary) -> Option<Verdict> {
    let gap = Gap::first_of(summary)?;
    let kind = match gap {
        Gap::Assertion { .. } => Skip::AssertionNeverHolds,
        _ => Skip::FaultNeverHappens,
    };
    Some(Verdict::vacuous(kind, gap.reason(summary.front_end)))
}
