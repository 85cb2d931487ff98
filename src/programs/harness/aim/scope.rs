//! The settings and the plan of a run, as far as they concern its aimed faults.

use std::ops::Range;

use crate::harness::points::Pattern;
use crate::harness::settings::{Nemesis, Settings};
use crate::harness::time::Time;

/// What the aimed faults of a run depend on, besides the points. Times count from the beginning of
/// the load.
pub struct Scope {
    pub settings: Settings,
    pub seed: u64,
    /// The kinds of fault that may be aimed after the first boot, in which all of the settings may.
    pub later_kinds: Vec<Nemesis>,
    /// The nodes that aimed faults may hit.
    pub nodes: Vec<usize>,
    pub spared: Vec<Pattern>,
    /// The nodes at which some or all disk errors end without a restart.
    pub surviving_nodes: Range<usize>,
    /// Whether half of the disk errors of the `surviving_nodes` end with a restart, or else none.
    pub restarts_survivors: bool,
    /// The length of the load.
    pub duration: Time,
    /// The times of the planned calls.
    pub call_times: Vec<Time>,
    /// The kind and the period of each random fault.
    pub random_faults: Vec<(Nemesis, Range<Time>)>,
}
