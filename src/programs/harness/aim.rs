//! Faults that are aimed at crash points.
//!
//! Computing takes no virtual time, so a fault at a random time hits a node only while all its
//! threads wait. An aimed fault strikes before a system call. The points of a run are not known in
//! advance, so the run of a seed draws these faults as it goes. Its trace lists those that have
//! struck, and a replay or a shrunk plan has only the listed ones.
//!
//! An aimed fault never overlaps another fault of its kind, and ends with the load.

mod aimer;
mod draw;
mod scope;

use seedbed_supervisor::point::DiskError;
use seedbed_support::plural::counted;
use serde::{Deserialize, Serialize};

use super::period::{Period, PlannedFault};
use super::points::{CrashPoint, Pattern};
use super::settings::{Nemesis, SECONDS_MAX, Settings};
use super::time::{self, MILLISECOND, Time};
pub use aimer::{Aimer, BOOT_END, ErrorRules, Strike};
pub use scope::Scope;

/// Why a test with the fault `disk-error` is vacuous, if none has been tested.
pub const NO_DISK_ERROR: &str = "no disk-error is tested: that needs a use of a file in a node's \
                                 folder during the load, and a later call that succeeds";

/// The time for which most aimed faults keep a node down.
const SHORT_OUTAGE: Time = 50 * MILLISECOND;

/// The kinds of fault that are aimed at points.
const KINDS: [Nemesis; 3] = [Nemesis::Crash, Nemesis::PowerLoss, Nemesis::DiskError];

/// What an aimed fault does at its point.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Effect {
    Crash,
    PowerLoss,
    /// The call fails with `error`. If the error `is_lasting`, so do the node's later calls
    /// that can have this error, until the fault ends.
    DiskError {
        error: DiskError,
        is_lasting: bool,
        /// Whether the node goes on running when the fault ends. Otherwise it is restarted.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        has_no_restart: bool,
    },
}

impl Effect {
    pub fn kind(self) -> Nemesis {
        match self {
            Effect::Crash => Nemesis::Crash,
            Effect::PowerLoss => Nemesis::PowerLoss,
            Effect::DiskError { .. } => Nemesis::DiskError,
        }
    }
}

/// Where and how an aimed fault has struck, as a run records it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hit {
    pub effect: Effect,
    pub point: CrashPoint,
    /// The bytes that the write at the point has still stored, if a full disk has cut it short.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub short_write: Option<u64>,
}

impl Hit {
    /// The fault in words, such as `s1 crashes before write binlog.4, after remove binlog.2`.
    pub fn sentence(&self, node: &str) -> String {
        let point = &self.point;
        let short = |length| format!("a short write of {} and then ", counted(length, "byte"));
        let short = self.short_write.map(short).unwrap_or_default();
        match self.effect {
            Effect::Crash => format!("{node} crashes before {point}"),
            Effect::PowerLoss => format!("{node} loses power before {point}"),
            Effect::DiskError { error, is_lasting: false, .. } => {
                format!("{node} gets {short}{error} once, at {point}")
            }
            Effect::DiskError { error, .. } => {
                format!("{node} gets {short}{error} from now on, at {point}")
            }
        }
    }
}

/// The clause that says what is lost at the end of a disk error, which is so many `pages`.
pub fn lost_pages(pages: usize) -> String {
    format!("a failed sync has lost {}", counted(pages, "page"))
}

/// An aimed fault that a plan lists.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AimedFault {
    pub node: usize,
    pub effect: Effect,
    /// The key of the point. Without `after`, it matches the call in any context.
    pub point: CrashPoint,
    /// The time of the load from which the node's visits to the point count; `None` if all do. It
    /// is that of the last call before the fault, so the fault stays with that call while a plan
    /// is shrunk.
    pub from: Option<Time>,
    /// The number of counted visits before the one at which the fault strikes.
    pub skips: u32,
    /// For how long the fault lasts.
    pub length: Time,
    /// The further nodes that crash or lose power at the same moment.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub others: Vec<usize>,
}

/// How a run gets its aimed faults.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Source {
    /// The run has none, and its points are not observed.
    #[default]
    None,
    /// The run draws them from its seed.
    Drawn,
    /// The plan lists them.
    Listed,
}

/// The aimed faults of a plan.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Aims {
    pub source: Source,
    pub faults: Vec<AimedFault>,
    /// The time that a long fault has inserted into the load. It brings no further drawn faults.
    #[serde(skip)]
    pub inserted: Period,
}

impl Aims {
    /// The aimed faults of a seed. `faults` are its random faults of any `kind`, which may hit
    /// `nodes` nodes. No fault strikes at the `spared` points.
    ///
    /// A single node that is down for half of the load seldom gets to a compaction or a snapshot.
    /// So in odd seeds, its random crashes and power losses are made short.
    pub fn of_seed<F>(
        settings: &Settings,
        (seed, nodes, spared): (u64, usize, &[Pattern]),
        faults: &mut [PlannedFault<F>],
        kind: fn(&F) -> Nemesis,
    ) -> Aims {
        let has_kind = KINDS.iter().any(|kind| settings.nemesis.contains(kind));
        if !has_kind || spared.iter().any(Pattern::is_all) {
            return Aims::default();
        }
        let is_shortened = |planned: &&mut PlannedFault<F>| {
            nodes == 1 && seed % 2 == 1 && KINDS.contains(&kind(&planned.fault))
        };
        for planned in faults.iter_mut().filter(is_shortened) {
            planned.end = planned.end.map(|end| end.min(planned.begin + SHORT_OUTAGE));
        }
        Aims { source: Source::Drawn, ..Aims::default() }
    }

    /// Whether the run has no aimed faults, and does not observe its points.
    pub fn is_off(&self) -> bool {
        self.source == Source::None
    }

    /// Whether faults from a file fit a run with `nodes` nodes, whose load lasts `duration`.
    pub fn is_valid(&self, nodes: usize, duration: Time) -> bool {
        self.faults.iter().all(|fault| {
            fault.others.iter().chain([&fault.node]).all(|node| *node < nodes)
                && fault.from <= Some(duration)
                && (1..=time::from_seconds(SECONDS_MAX)).contains(&fault.length)
        })
    }

    /// Lets each fault hit only the node at whose point it strikes.
    pub fn spare_companions(&mut self) {
        self.faults.iter_mut().for_each(|fault| fault.others.clear());
    }

    /// The times from which the faults wait for their points.
    pub fn times(&self) -> impl Iterator<Item = Time> {
        self.faults.iter().filter_map(|fault| fault.from)
    }

    /// Removes a period from the plan. A fault that waits from within it then waits from its
    /// beginning.
    pub fn remove_time(&mut self, period: &Period) {
        for fault in &mut self.faults {
            fault.from = fault.from.map(|from| period.moved(from));
        }
    }
}
