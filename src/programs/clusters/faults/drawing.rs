//! Draws the faults of a seed. They are drawn as for Maelstrom's nodes, and then mapped to the
//! cluster's targets.

use std::ops::Range;

use seedbed_support::small::{SmallSet, by_insertion};
use seedbed_support::sorting::CompactSort;

use super::episodes;
use super::profile::Profile;
use super::{Fault, LeaderFault, links_between, sites};
use crate::clusters::cluster::Cluster;
use crate::harness::front_end::Setting;
use crate::harness::nemesis;
use crate::harness::options::table;
use crate::harness::period::PlannedFault;
use crate::harness::random::Random;
use crate::harness::settings::{Nemesis, Settings, Target};
use crate::harness::time::{self, Time};

/// The milliseconds that a slow link may add to the latency of each packet.
const SLOW_LINK_DELAYS: Range<u16> = 50..1_000;

/// A copy of `settings` for `count` nodes, with only the network faults if `of_network`, and
/// otherwise with only the faults of nodes.
fn part(settings: &Settings, of_network: bool, count: usize) -> Settings {
    let mut part = Settings { node_count: count, ..settings.clone() };
    part.nemesis.retain(|kind| kind.is_of_network() == of_network);
    part
}

/// Refuses invalid settings, and faults that have no target in the cluster.
pub fn validate(cluster: &Cluster, settings: &Settings) -> Result<(), String> {
    let targets = &cluster.targets;
    let front_end = cluster.front_end;
    let of_nodes = part(settings, false, targets.nodes.len().max(1));
    if let Some(kind) = of_nodes.nemesis.first()
        && targets.nodes.is_empty()
    {
        return Err(format!("{} hits no node: all are spared", kind.request(front_end)));
    }
    if settings.nemesis.contains(&Nemesis::Command) {
        if cluster.tasks.faults.is_empty() {
            return Err("`--faults command` needs a `[[fault]]` in the cluster file".into());
        } else if cluster.faulty_servers().is_empty() {
            let request = Nemesis::Command.request(front_end);
            return Err(format!("{request} hits no server: all are spared"));
        }
    }
    if cluster.survives_disk_errors && !settings.nemesis.contains(&Nemesis::DiskError) {
        let key = front_end.name(Setting::SurvivesDiskErrors);
        let request = Nemesis::DiskError.request(front_end);
        return Err(format!("`{key}` has no effect without {request}"));
    }
    if settings.long_faults && cluster.has_own_histories() {
        let long = table::LONG_FAULTS.spelling(front_end);
        let own = front_end.name(Setting::OwnHistory);
        return Err(format!("`{long}` prolongs the load, which a client with `{own}` can't know"));
    }
    if cluster.script().is_some_and(|script| targets.nodes.contains(&script)) {
        return Err(format!("`{}` can't name the script", front_end.name(Setting::FaultyNodes)));
    }
    let restarts = settings.nemesis.iter().any(|kind| kind.kills());
    if targets.crash_stop.iter().any(|node| !restarts || !targets.nodes.contains(node)) {
        let name = front_end.name(Setting::CrashStop);
        return Err(format!("`{name}` has no effect on a node that never crashes"));
    }
    let settings = Settings { node_count: of_nodes.node_count, ..settings.clone() };
    settings.validate().map_err(|wrong| wrong.message(front_end))
}

/// Draws faults that come and go like the pauses of one of `nodes`. `fault_at` draws each of them
/// for its node.
fn draw_like_pauses(
    settings: &Settings,
    nodes: &[usize],
    duration: Time,
    mut random: Random,
    fault_at: &dyn Fn(usize, &mut Random) -> Fault,
) -> Vec<PlannedFault<Fault>> {
    let nemesis = vec![Nemesis::Pause];
    let nemesis_targets = vec![Target::One];
    let like_pauses =
        Settings { node_count: nodes.len(), nemesis, nemesis_targets, ..settings.clone() };
    let pauses = nemesis::faults(&like_pauses, random.below(u64::MAX), duration);
    let replace = |PlannedFault { begin, end, fault }: PlannedFault<nemesis::Fault>| {
        Some(PlannedFault { begin, end, fault: fault_at(nodes[fault.node()?], &mut random) })
    };
    pauses.into_iter().filter_map(replace).collect()
}

/// Draws the faults that Maelstrom's nodes lack: those that the cluster file defines, which hit one
/// server, and resets and slow links, which hit the links of one node.
fn draw_own_kinds(
    cluster: &Cluster,
    settings: &Settings,
    seed: u64,
    duration: Time,
) -> Vec<PlannedFault<Fault>> {
    let links = links_between(&sites(cluster), cluster, &|_, _| true);
    let links_of = |node| by_insertion(links.iter().copied().filter(|link| link.contains(&node)));
    let linked = Vec::from_iter(SmallSet::from_iter(links.iter().flatten().copied()));
    let mut faults = Vec::new();
    let mut add = |kind, purpose: &str, nodes: &[usize], at: &dyn Fn(_, &mut Random) -> _| {
        if settings.nemesis.contains(&kind) && !nodes.is_empty() {
            faults.extend(draw_like_pauses(
                settings,
                nodes,
                duration,
                Random::new(seed, purpose),
                at,
            ));
        }
    };
    add(Nemesis::Command, "commands", &cluster.faulty_servers(), &|node, random| Fault::Command {
        index: random.index(cluster.tasks.faults.len()),
        node,
    });
    add(Nemesis::Reset, "resets", &linked, &|node, _| Fault::Reset(links_of(node)));
    add(Nemesis::SlowLink, "slow links", &linked, &|node, random| {
        let milliseconds = SLOW_LINK_DELAYS.start + random.index(SLOW_LINK_DELAYS.len()) as u16;
        Fault::SlowLink { links: links_of(node), milliseconds }
    });
    faults
}

/// Aims the `share` of `faults` at the leader. The faults of one kind that begin together are
/// replaced by one.
fn aim(faults: &[PlannedFault<Fault>], share: f64, seed: u64) -> Vec<PlannedFault<Fault>> {
    const STEPS: u64 = 1 << 20;
    let mut random = Random::new(seed, "leader");
    let mut all = Vec::new();
    for group in faults.chunk_by(PlannedFault::is_with) {
        let is_aimed = (random.below(STEPS) as f64) < share * STEPS as f64;
        let end = group.iter().find_map(|planned| planned.end);
        if is_aimed
            && end.is_some()
            && let Some(aimed) = LeaderFault::like(&group[0].fault)
        {
            all.push(PlannedFault { begin: group[0].begin, end, fault: Fault::AtLeader(aimed) });
        } else {
            all.extend_from_slice(group);
        }
    }
    all
}

/// The faults of a seed, in the order in which they begin.
pub fn draw(
    cluster: &Cluster,
    settings: &Settings,
    seed: u64,
    duration: Time,
) -> Vec<PlannedFault<Fault>> {
    let profile = Profile::of(cluster, settings, seed);
    let narrowed = profile.narrow(settings);
    let mut faults = draw_independent(cluster, &narrowed, seed, duration);
    let Some(shape) = profile.shape(settings, duration) else { return faults };
    faults.retain(|planned| !planned.fault.kind().is_outage());
    let interval = time::from_seconds(settings.nemesis_interval);
    let mut outages = draw_independent(cluster, &narrowed, seed, episodes::SUPPLY * interval);
    outages.retain(|planned| planned.fault.kind().is_outage());
    faults.extend(episodes::arrange(cluster, &shape, &outages, seed, duration));
    faults.compact_sort_by_key(|planned| planned.begin);
    faults
}

/// Draws faults of each kind that come and go independently of the other kinds.
fn draw_independent(
    cluster: &Cluster,
    settings: &Settings,
    seed: u64,
    duration: Time,
) -> Vec<PlannedFault<Fault>> {
    let sites = sites(cluster);
    let targets = &cluster.targets;
    let links = |is_hit: &dyn Fn(usize, usize) -> bool| links_between(&sites, cluster, is_hit);
    let mut drawn = nemesis::faults(&part(settings, true, sites.len()), seed, duration);
    drawn.extend(nemesis::faults(&part(settings, false, targets.nodes.len()), seed, duration));
    let mut faults = draw_own_kinds(cluster, settings, seed, duration);
    for PlannedFault { begin, mut end, fault: abstract_fault } in drawn {
        let node = abstract_fault.node().map_or(0, |index| targets.nodes[index]);
        let fault = match abstract_fault {
            nemesis::Fault::Partition(_) => {
                Fault::Partition(links(&|from, to| abstract_fault.blocks(sites.len(), from, to)))
            }
            nemesis::Fault::Loss => Fault::Loss(links(&|_, _| true)),
            nemesis::Fault::Duplication => Fault::Duplication(links(&|_, _| true)),
            nemesis::Fault::Pause { .. } => Fault::Pause(node),
            nemesis::Fault::Crash { .. } => Fault::Crash(node),
            nemesis::Fault::PowerLoss { .. } => Fault::PowerLoss(node),
            nemesis::Fault::DiskError { .. } => Fault::DiskError(node),
            nemesis::Fault::ClockOffset { milliseconds, .. } => match end {
                Some(_) => Fault::ClockJump { node, milliseconds },
                None => Fault::ClockSkew { node, milliseconds },
            },
        };
        if fault.kills() && targets.crash_stop.contains(&node) {
            end = None;
        }
        if fault.links().is_none_or(|links| !links.is_empty()) {
            faults.push(PlannedFault { begin, end, fault });
        }
    }
    faults.compact_sort_by_key(|fault| fault.begin);
    match &cluster.tasks.leader {
        Some(leader) => aim(&faults, leader.share, seed),
        None => faults,
    }
}
