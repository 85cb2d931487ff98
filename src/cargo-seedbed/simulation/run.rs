//! The record of a simulated run.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::PathBuf;

use seedbed_programs::harness::stacks::Stacks;
use seedbed_programs::harness::time::Time;
use seedbed_supervisor::local::{Denied, Resource, Usage};
use seedbed_supervisor::{Preemption, Site, Switch};
use serde::{Deserialize, Serialize};

/// The property that a test exits with 0.
pub const PASSES: &str = "the test passes";
/// The property that a test does not hang.
pub const ENDS: &str = "the test ends";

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
    /// Whether the run was ended for its use of memory.
    #[serde(skip)]
    pub exceeds_memory: bool,
    /// Whether the run has fewer tests at a time than its seed has drawn, for lack of memory.
    #[serde(skip)]
    pub has_fewer_threads: bool,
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
    /// The files and the ports that several tests have used, in a run that takes stacks.
    #[serde(skip)]
    pub shared: Vec<Resource>,
}

impl Run {
    /// The preemptions and the delays that have happened, in their order.
    pub fn preempted_by(&self) -> impl Iterator<Item = &Preemption> {
        self.preemptions.iter().filter_map(|switch| match switch {
            Switch::Preempted { by, .. } => Some(by),
            _ => None,
        })
    }

    /// The number of delays that have happened.
    pub fn delays(&self) -> usize {
        self.preempted_by().filter(|it| it.delay_point.is_some()).count()
    }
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
