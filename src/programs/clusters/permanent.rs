//! The crashes and power losses from which servers never come back, as `may-stay-down` allows.

use super::cluster::Cluster;
use super::faults::Fault;
use crate::harness::front_end::Setting;
use crate::harness::period::PlannedFault;
use crate::harness::random::Random;
use crate::harness::settings::{Nemesis, Settings};
use crate::harness::time::Time;

/// In the last of each `PERIOD` seeds, all servers come back.
const PERIOD: u64 = 3;

/// Refuses a number of servers that can't stay down, or whose absence would not be checked.
pub fn validate(cluster: &Cluster, settings: &Settings) -> Result<(), String> {
    let name = |setting| cluster.front_end.name(setting);
    let most = cluster.faulty_servers().len().min(cluster.servers().len().saturating_sub(1));
    let reason = if cluster.may_stay_down == 0 {
        return Ok(());
    } else if !settings.nemesis.iter().any(|kind| kind.kills()) {
        let crash = Nemesis::Crash.request(cluster.front_end);
        format!("has no effect without {crash} or a power loss")
    } else if cluster.may_stay_down > most {
        format!("can be at most {most}: one server must be left, and spared ones never crash")
    } else if cluster.may_stay_unavailable {
        format!("contradicts `{}`", name(Setting::MayStayUnavailable))
    } else if !cluster.targets.crash_stop.is_empty() {
        format!("contradicts `{}`", name(Setting::CrashStop))
    } else if cluster.nodes.iter().any(|node| node.joins_at().is_some()) {
        format!("can't be combined with `{}`, whose server is absent too", name(Setting::JoinsAt))
    } else {
        return Ok(());
    };
    Err(format!("`{}` {reason}", name(Setting::MayStayDown)))
}

/// Adds the permanent faults of a seed to its `faults`. They begin together, in the second half of
/// the `duration`, and replace the faults of their kind from then on.
pub fn add(
    cluster: &Cluster,
    settings: &Settings,
    seed: u64,
    duration: Time,
    faults: &mut Vec<PlannedFault<Fault>>,
) {
    if cluster.may_stay_down == 0 || seed % PERIOD == PERIOD - 1 {
        return;
    }
    let mut random = Random::new(seed, "permanent");
    let mut servers = cluster.faulty_servers();
    let kinds = Vec::from_iter(settings.nemesis.iter().copied().filter(|kind| kind.kills()));
    let kind = kinds[random.index(kinds.len())];
    let begin = duration / 2 + random.below(duration / 2);
    // A hold may belong to one of the replaced faults.
    let is_replaced = |fault: &Fault| fault.kind() == kind || fault.is_hold();
    faults.retain(|it| !is_replaced(&it.fault) || it.end.is_some_and(|end| end < begin));
    // The servers take turns, so that a few seeds try each of them.
    let turn = (seed - seed / PERIOD) % servers.len() as u64;
    let mut hit = vec![servers.remove(turn as usize)];
    for _ in 0..random.index(cluster.may_stay_down) {
        hit.push(servers.remove(random.index(servers.len())));
    }
    let fault = if kind == Nemesis::Crash { Fault::Crash } else { Fault::PowerLoss };
    for node in hit {
        let place = faults.partition_point(|it| it.begin <= begin);
        faults.insert(place, PlannedFault { begin, end: None, fault: fault(node) });
    }
}
