//! The size of a trace, and what a kind of test tells shrinking about its plans.

use seedbed_support::plural::counted;
use seedbed_support::small::SmallMap;
use serde::Serialize;

use super::time::{self, MILLISECOND, Time};

/// The shortest time to which shrinking reduces a gap between two calls or faults.
pub const GAP_MIN: Time = 10 * MILLISECOND;

/// The cost of a trace, which shrinking lowers. The most important field comes first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub struct Cost {
    /// The total number of calls, faults, preemptions, and nodes or clients in the plan.
    pub parts: usize,
    /// The number of steps that a report would list; 0 if the kind of test has no numbered steps.
    pub steps: usize,
}

/// How many runs a kind of test can afford.
pub struct Effort {
    /// The length above which a gap in a plan is worth the runs that shorten it.
    pub gap_min: Time,
    /// Shrinking tries to keep 0 quarters of such a gap, then 1, and so on up to this number.
    pub quarters_max: usize,
    /// Whether shrinking tries the candidates of a long run or of a race under further seeds.
    pub tries_further_seeds: bool,
    /// The other schedules of a replay on request, if its trace has no measured failure rate.
    pub replay_schedules: u32,
}

/// The shrinking passes whose candidates only a kind of test can propose.
#[derive(Clone, Copy)]
pub enum OwnPass {
    /// Ends the plan as soon as its violation is complete.
    Cut,
    /// Ends the load before one of its faults, which leaves the run as it is until then.
    LaterFaults,
    /// Aims faults at the roles of their targets, so that the plan fails under more schedules.
    Retarget,
    /// Keeps only the last few faults, or leaves out a whole kind.
    ManyFaults,
    /// Keeps only the calls that contradict each other, or similar ones.
    Core,
    /// Removes one client.
    Client,
    /// Removes one node.
    Node,
    /// Replaces a fault by a milder one.
    Milder,
}

/// What a trace was like before it was shrunk.
pub struct Unshrunk {
    pub from: String,
    pub seed: u64,
    pub size: Size,
}

/// A quantity in which the size of a trace is measured. A report lists the measures in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Measure {
    Steps,
    Calls,
    Faults,
    Nodes,
    Clients,
    Tests,
    Preemptions,
    Delays,
    Microseconds,
}

/// The size of a trace, in the measures that its kind of test has.
pub type Size = SmallMap<Measure, usize>;

impl Measure {
    /// A number of this measure, as exactly as a report shows it. Times are tenths of a second.
    pub fn rounded(self, number: usize) -> usize {
        const TENTH: usize = 100 * MILLISECOND as usize;
        if self == Measure::Microseconds { (number + TENTH / 2) / TENTH } else { number }
    }

    /// A change of this measure in words, such as `12 calls to 2`.
    pub fn change(self, before: usize, after: usize) -> String {
        let noun = match self {
            Measure::Steps => "step",
            Measure::Calls => "call",
            Measure::Faults => "fault",
            Measure::Nodes => "node",
            Measure::Clients => "client",
            Measure::Tests => "test",
            Measure::Preemptions => "preemption",
            Measure::Delays => "delay",
            Measure::Microseconds => {
                let before = time::in_seconds(before as Time);
                let after = time::in_seconds(after as Time);
                return format!("{before:.1} s to {after:.1}");
            }
        };
        format!("{} to {after}", counted(before, noun))
    }
}
