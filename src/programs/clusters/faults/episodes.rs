//! Arranges outages in episodes, between which a cluster can recover.
//!
//! An episode is one outage, or several of which each begins just after the one before has ended,
//! while the nodes that were hit catch up. Some messages of a server that is hit are held, and
//! arrive when the others may have elected another leader.

use super::{Fault, HeldLinks, LeaderFault};
use crate::clusters::cluster::Cluster;
use crate::harness::period::PlannedFault;
use crate::harness::random::Random;
use crate::harness::settings::Nemesis;
use crate::harness::time::{MILLISECOND, SECOND, Time};

/// The number of fault intervals over which the outages are drawn that episodes take.
pub const SUPPLY: u64 = 64;
/// The most time by which a hold begins before its outage.
const HOLD_LEAD_MAX: Time = 300 * MILLISECOND;
/// The most time by which a hold outlasts its outage. It is the delay of the slowest link, so it
/// also bounds a whole hold of that kind.
const HOLD_LAG_MAX: Time = SECOND;

/// What the episodes of one seed have in common.
#[derive(Clone)]
pub struct Shape {
    /// Whether the run has only one episode.
    pub is_single: bool,
    /// The most outages in one episode.
    pub outages_max: u64,
    /// The length of the longest outage.
    pub length_max: Time,
    /// The mean calm time between two episodes, and the longest gap within one.
    pub gap_mean: Time,
    /// The kinds of fault as which messages may be held.
    pub hold_kinds: Vec<Nemesis>,
}

/// Draws a time below `bound` that is as likely to be in one of the ten highest octaves as in
/// another. A catch-up may take milliseconds or seconds.
fn of_any_magnitude(bound: Time, random: &mut Random) -> Time {
    let half = bound >> (1 + random.below(10));
    half + random.below(half)
}

/// Draws the hold that comes with `outage`; `None` if that has no links which may be held. A fault
/// of the user has none, since it may leave its server at work.
fn draw_hold(
    cluster: &Cluster,
    outage: &PlannedFault<Fault>,
    kinds: &[Nemesis],
    random: &mut Random,
) -> Option<PlannedFault<Fault>> {
    if kinds.is_empty() || outage.fault.kind() == Nemesis::Command {
        return None;
    }
    // A partition would drop the messages that are released while it lasts, and may outlast the
    // delay of any slow link.
    let is_partition = outage.fault.kind() == Nemesis::Partition;
    let drawn = kinds[random.index(kinds.len())];
    let kind = if is_partition { Nemesis::Partition } else { drawn };
    let peer = random.index(cluster.servers().len() - 1);
    let links = [HeldLinks::ToAll, HeldLinks::To(peer), HeldLinks::From(peer)][random.index(3)];
    let fault = match &outage.fault {
        Fault::AtLeader(_) => Fault::AtLeader(LeaderFault::Hold { links, kind }),
        other => {
            let mut victims = other.victims().into_iter();
            links.hold(victims.find(|node| cluster.servers().contains(node))?, kind, cluster)?
        }
    };
    let end = outage.end?;
    let earliest = if is_partition { end } else { outage.begin };
    let latest = end + HOLD_LAG_MAX.min(end - outage.begin);
    let begin = outage.begin.saturating_sub(random.below(HOLD_LEAD_MAX));
    let mut release = earliest + 1 + random.below(latest - earliest);
    if kind == Nemesis::SlowLink {
        release = release.min(begin + HOLD_LAG_MAX);
    }
    Some(PlannedFault { begin, end: Some(release), fault })
}

/// Whether `hold` is a slow link that may take the messages which one of the `earlier` faults
/// releases. Together they would be slower than any link.
fn prolongs_delay(hold: &PlannedFault<Fault>, earlier: &[PlannedFault<Fault>]) -> bool {
    hold.fault.kind() == Nemesis::SlowLink
        && earlier.iter().any(|it| it.fault.is_hold() && it.end >= Some(hold.begin))
}

/// The faults of the episodes in a load of this `duration`. They are those of the `supply`, in its
/// order but at other times. The first one begins in the first half of the load.
pub fn arrange(
    cluster: &Cluster,
    shape: &Shape,
    supply: &[PlannedFault<Fault>],
    seed: u64,
    duration: Time,
) -> Vec<PlannedFault<Fault>> {
    let random = &mut Random::new(seed, "episodes");
    let mut faults = Vec::new();
    let mut begin = random.below(if shape.is_single { duration / 2 } else { 2 * shape.gap_mean });
    let mut left_in_episode = 1 + random.below(shape.outages_max);
    for outage in supply.chunk_by(PlannedFault::is_with).cycle() {
        if begin >= duration {
            break;
        }
        let end = duration.min(begin + 1 + random.below(shape.length_max));
        for planned in outage {
            let end = planned.end.and(Some(end));
            faults.push(PlannedFault { begin, end, fault: planned.fault.clone() });
        }
        if let Some(last) = faults.last()
            && let Some(hold) = draw_hold(cluster, last, &shape.hold_kinds, random)
            && !prolongs_delay(&hold, &faults)
        {
            faults.push(PlannedFault { end: hold.end.min(Some(duration)), ..hold });
        }
        begin = end + 1 + of_any_magnitude(shape.gap_mean, random);
        left_in_episode -= 1;
        if left_in_episode == 0 {
            if shape.is_single {
                break;
            }
            begin += shape.gap_mean / 2 + random.below(shape.gap_mean);
            left_in_episode = 1 + random.below(shape.outages_max);
        }
    }
    faults
}
