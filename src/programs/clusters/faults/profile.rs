//! The fault profile of a seed: which of the test's faults it uses, and how densely.
//!
//! Under all kinds of fault at once, a replicated system is unavailable for most of a run, and one
//! fault often mends what another has broken. So the seeds take turns, as in swarm testing. A
//! profile only leaves out or shortens what the test allows.

use super::HOLD_KINDS;
use super::episodes::Shape;
use crate::clusters::cluster::Cluster;
use crate::harness::random::Random;
use crate::harness::settings::{Nemesis, Settings, Target};
use crate::harness::time::{self, Time};

/// How the outages of a seed follow each other.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Schedule {
    /// Each kind comes and goes independently of the others.
    Independent,
    /// The run has one outage.
    Single,
    /// Many short outages each hit one node, which keeps the cluster at work.
    Brief,
    /// Up to three outages follow each other closely, and messages are held.
    Chained,
    /// The same, with shorter outages, and with crashes at crash points in between.
    ChainedAndAimed,
}

/// The faults that one seed uses.
pub struct Profile {
    /// The kinds of fault that the seed has after the first boot.
    pub kinds: Vec<Nemesis>,
    /// Whether the seed may kill a server after the first boot, by a fault or after a disk error.
    pub restarts_servers: bool,
    schedule: Schedule,
}

/// The schedule of `seed`. Long faults need the independent one, in the seeds 2, 6, 10 and so on.
fn schedule_of(seed: u64) -> Schedule {
    match seed % 16 {
        3 | 4 | 11 | 12 => Schedule::Brief,
        5 | 13 => Schedule::Chained,
        7 | 15 => Schedule::ChainedAndAimed,
        9 => Schedule::Single,
        _ => Schedule::Independent,
    }
}

impl Profile {
    pub fn of(cluster: &Cluster, settings: &Settings, seed: u64) -> Profile {
        let mut kinds = settings.nemesis.clone();
        // Any later restart would mend a server that is stuck after a disk error.
        if cluster.survives_disk_errors && seed % 8 == 3 {
            kinds.retain(|kind| !kind.kills() && *kind != Nemesis::Command);
            return Profile { kinds, restarts_servers: false, schedule: Schedule::Independent };
        }
        let outages = Vec::from_iter(kinds.iter().copied().filter(|kind| kind.is_outage()));
        // A required availability refers to the density that the test has asked for.
        if cluster.servers().len() < 2 || outages.is_empty() || settings.availability > 0.0 {
            return Profile { kinds, restarts_servers: true, schedule: Schedule::Independent };
        }
        let schedule = schedule_of(seed);
        // Any two consecutive seeds have every kind, and so does each of the first three.
        if seed % 2 == 1 && seed > 1 {
            let mut random = Random::new(seed, "profile");
            let kept = outages[random.index(outages.len())];
            kinds.retain(|kind| *kind == kept || schedule != Schedule::Single && random.one_in(2));
        }
        Profile { kinds, restarts_servers: true, schedule }
    }

    /// The `settings` with only the kinds of fault and the targets of this profile.
    pub(super) fn narrow(&self, settings: &Settings) -> Settings {
        let mut narrowed = Settings { nemesis: self.kinds.clone(), ..settings.clone() };
        let targets = &settings.nemesis_targets;
        let may_hit_one = targets.is_empty() || targets.contains(&Target::One);
        if self.schedule == Schedule::Brief && may_hit_one {
            narrowed.nemesis_targets = vec![Target::One];
        }
        narrowed
    }

    /// The kinds of fault that may be aimed at points after the first boot.
    pub fn aimed_kinds(&self) -> Vec<Nemesis> {
        let aims_crashes =
            matches!(self.schedule, Schedule::Independent | Schedule::ChainedAndAimed);
        self.kinds.iter().copied().filter(|kind| aims_crashes || !kind.kills()).collect()
    }

    /// The shape of the episodes in a load of this `duration`, unless the seed has none.
    pub(super) fn shape(&self, settings: &Settings, duration: Time) -> Option<Shape> {
        // A load that is short for its fault interval still gets several episodes.
        let interval = time::from_seconds(settings.nemesis_interval).min(duration / 5);
        let can_hold = |kind: &Nemesis| settings.nemesis.contains(kind);
        let chained = Shape {
            is_single: false,
            outages_max: 3,
            length_max: 2 * interval,
            gap_mean: interval / 2,
            hold_kinds: HOLD_KINDS.into_iter().filter(can_hold).collect(),
        };
        let unchained = Shape { outages_max: 1, hold_kinds: Vec::new(), ..chained };
        match self.schedule {
            Schedule::Independent => None,
            Schedule::Single => Some(Shape { is_single: true, ..unchained }),
            Schedule::Brief => {
                Some(Shape { length_max: interval / 8, gap_mean: interval / 4, ..unchained })
            }
            Schedule::Chained => Some(chained),
            Schedule::ChainedAndAimed => Some(Shape { length_max: interval, ..chained }),
        }
    }
}
