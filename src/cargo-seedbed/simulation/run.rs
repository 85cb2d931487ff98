//! The plan of a simulated run, and its record.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::PathBuf;

use seedbed_programs::harness::plan::{self, Period};
use seedbed_programs::harness::preemptions::PlannedPreemption;
use seedbed_programs::harness::stacks::Stacks;
use seedbed_programs::harness::time::Time;
use seedbed_supervisor::local::{Denied, Usage};
use seedbed_supervisor::{Preemption, Site, Switch};
use serde::{Deserialize, Serialize};

use super::revision::Revision;

/// The property that a test exits with 0.
pub const PASSES: &str = "the test passes";
/// The property that a test does not hang.
pub const ENDS: &str = "the test ends";

/// All that a run depends on, besides the test's files and variables.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Plan {
    /// The seed of the order of threads, of random bytes, of process ids and of the time of day.
    pub seed: u64,
    pub preemptions: Vec<PlannedPreemption>,
    /// The loops without a system call in which time slices end.
    pub busy_loops: Vec<Site>,
    #[serde(default = "Revision::first")]
    pub revision: Revision,
}

impl Plan {
    pub fn new(seed: u64, preemptions: Vec<Preemption>, busy_loops: &[Site]) -> Plan {
        let planned = |preemption| PlannedPreemption { time: 0, node: 0, preemption };
        let preemptions = preemptions.into_iter().map(planned).collect();
        Plan { seed, preemptions, busy_loops: busy_loops.to_vec(), revision: Revision::default() }
    }
}

/// All preemptions are pending from the start, so a plan has no times.
impl plan::Plan for Plan {
    fn seed(&self) -> u64 {
        self.seed
    }

    fn times(&self) -> BTreeSet<Time> {
        BTreeSet::new()
    }

    fn remove_time(&mut self, _: &Period) {}
}

/// What a test has done in one run.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Run {
    pub stdout: Text,
    pub stderr: Text,
    /// The preemptions that have happened, in their order.
    pub preemptions: Vec<Switch>,
    pub stacks: Stacks,
    /// The simulated time at which the last step has begun.
    pub end: Time,
    #[serde(skip)]
    pub usage: Usage,
    /// Whether the run was ended for its length, although its threads might have gone on.
    #[serde(skip)]
    pub is_given_up: bool,
    /// Whether the process has exited with 0, but its harness has not run the test to its end.
    #[serde(skip)]
    pub lacks_evidence: bool,
    /// The long loops that have turned out to wait for no other thread.
    #[serde(skip)]
    pub computations: Vec<Site>,
    /// What the supervisor has denied the test shortly before its end.
    #[serde(skip)]
    pub denied: Vec<Denied>,
    /// The files in the user's folders that a native run would leave changed.
    #[serde(skip)]
    pub changes: BTreeSet<PathBuf>,
    /// The files there that the run may have written at any time, even if it has removed them.
    #[serde(skip)]
    pub writes: BTreeSet<PathBuf>,
    /// Whether the run has written in its `TMPDIR`.
    #[serde(skip)]
    pub uses_temporary_files: bool,
    /// Whether the run has left a change there.
    #[serde(skip)]
    pub leaves_temporary_files: bool,
    /// The first other machine to which the test has sent a packet, in vain.
    #[serde(skip)]
    pub unreachable: Option<SocketAddr>,
}

/// The end of what a test has written to one stream.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Text {
    pub text: String,
    /// Whether earlier output is missing.
    pub is_cut: bool,
}

impl Text {
    /// The bytes that are kept.
    const LENGTH: usize = 1_000_000;

    pub fn push(&mut self, piece: &str) {
        self.text.push_str(piece);
        if self.text.len() > 2 * Text::LENGTH {
            self.text.drain(..self.text.floor_char_boundary(self.text.len() - Text::LENGTH));
            self.is_cut = true;
        }
    }
}
