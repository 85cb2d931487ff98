//! The schedule of a scenario: the timing of calls and faults, the targets of faults, the final
//! phase, and the settings of files and connections. These settings stand beside
//! [`Params`](super::Params), and `--set` changes them, too.

use std::ops::RangeInclusive;

use crate::protocol::NodeId;
use crate::protocol::files::WriteOrder;
use crate::protocol::identity::Identity;

/// How long a simulated client waits before a call, unless the schedule states that.
#[doc(hidden)]
pub const USUAL_CALL_INTERVAL: RangeInclusive<u32> = 0..=4;

/// When calls and faults happen, which nodes and links may fail, and when the final phase begins.
///
/// Each method states one setting, which `--set` knows by the same name. Times are in time units.
/// The timing of calls and faults applies to the simulator's scheduler `latency`, and in a world
/// with clocks `call_interval` also binds the others. The targets of faults and the final phase are
/// part of the model, so they apply to the model checker and to every scheduler.
///
/// ```
/// use seedbed::protocol::NodeId;
/// use seedbed::scenario::{Link, Schedule};
///
/// let link = Link::between(NodeId(0), NodeId(1));
/// let schedule = Schedule::default().duration(500).faulty_links([link]);
/// assert_eq!(schedule.to_string(), "duration=500 faulty_links=[n0-n1]");
/// ```
#[doc(alias("nemesis", "fault schedule"))]
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Schedule {
    // A field is `None` if the setting is not stated.
    pub(crate) duration: Option<u32>,
    pub(crate) call_interval: Option<RangeInclusive<u32>>,
    pub(crate) fault_interval: Option<RangeInclusive<u32>>,
    pub(crate) partition_length: Option<RangeInclusive<u32>>,
    pub(crate) pause_length: Option<RangeInclusive<u32>>,
    pub(crate) downtime: Option<RangeInclusive<u32>>,
    pub(crate) faulty_nodes: Option<Vec<NodeId>>,
    pub(crate) spared_nodes: Option<Vec<NodeId>>,
    pub(crate) crash_stop: Option<Vec<NodeId>>,
    pub(crate) faulty_links: Option<Vec<Link>>,
    pub(crate) spared_links: Option<Vec<Link>>,
    #[doc(hidden)]
    pub final_phase: Option<bool>,
    pub(crate) final_delay: Option<u32>,
    #[doc(hidden)]
    pub write_order: Option<WriteOrder>,
    #[doc(hidden)]
    pub connections: Option<bool>,
    #[doc(hidden)]
    pub window: Option<u32>,
    #[doc(hidden)]
    pub keep_alive: Option<u32>,
    #[doc(hidden)]
    pub identity: Option<Identity>,
    /// The budgets of named faults, sorted by name.
    pub(crate) budgets: Vec<(String, u32)>,
}

/// Some directed links of the network, as a target of faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Link {
    /// `None` stands for every node.
    pub(crate) from: Option<NodeId>,
    pub(crate) to: Option<NodeId>,
    pub(crate) is_one_way: bool,
}

impl Link {
    /// Both directions between two nodes: `n0-n1` on the command line.
    pub fn between(one: NodeId, other: NodeId) -> Link {
        Link { from: Some(one), to: Some(other), is_one_way: false }
    }

    /// One direction between two nodes: `n0->n1` on the command line.
    pub fn one_way(from: NodeId, to: NodeId) -> Link {
        Link { from: Some(from), to: Some(to), is_one_way: true }
    }

    /// All links from and to a node: `n0-*` on the command line.
    pub fn all_of(node: NodeId) -> Link {
        Link { from: Some(node), to: None, is_one_way: false }
    }
}

impl Schedule {
    /// The schedule that states nothing.
    pub(crate) const UNSTATED: &Schedule = &Schedule {
        duration: None,
        call_interval: None,
        fault_interval: None,
        partition_length: None,
        pause_length: None,
        downtime: None,
        faulty_nodes: None,
        spared_nodes: None,
        crash_stop: None,
        faulty_links: None,
        spared_links: None,
        final_phase: None,
        final_delay: None,
        write_order: None,
        connections: None,
        window: None,
        keep_alive: None,
        identity: None,
        budgets: Vec::new(),
    };

    /// Sets how long the fault phase of a run lasts. Faults are spread over this time, and so are
    /// the calls, unless [`call_interval`](Self::call_interval) is stated.
    #[doc(alias = "time limit")]
    #[must_use]
    pub fn duration(self, units: u32) -> Self {
        Schedule { duration: Some(units), ..self }
    }

    /// Sets how long a client waits before each call of the fault phase: at least the first time,
    /// and less than the second one unless they are equal.
    ///
    /// In a world with clocks, this binds every scheduler. Without it, `walk` and `pct` let a
    /// client idle for any time, as the model checker does.
    #[doc(alias("rate", "think time"))]
    #[must_use]
    pub fn call_interval(self, units: RangeInclusive<u32>) -> Self {
        Schedule { call_interval: Some(units), ..self }
    }

    /// Sets the time from one crash, pause, partition or clock jump to the next.
    #[doc(alias = "nemesis interval")]
    #[must_use]
    pub fn fault_interval(self, units: RangeInclusive<u32>) -> Self {
        Schedule { fault_interval: Some(units), ..self }
    }

    /// Sets how long a partition lasts.
    #[must_use]
    pub fn partition_length(self, units: RangeInclusive<u32>) -> Self {
        Schedule { partition_length: Some(units), ..self }
    }

    /// Sets how long a pause lasts.
    #[must_use]
    pub fn pause_length(self, units: RangeInclusive<u32>) -> Self {
        Schedule { pause_length: Some(units), ..self }
    }

    /// Sets how long a crashed node is down.
    #[must_use]
    pub fn downtime(self, units: RangeInclusive<u32>) -> Self {
        Schedule { downtime: Some(units), ..self }
    }

    /// Lets only these nodes crash, pause or have clock jumps.
    #[must_use]
    pub fn faulty_nodes(self, nodes: impl IntoIterator<Item = NodeId>) -> Self {
        Schedule { faulty_nodes: Some(nodes.into_iter().collect()), ..self }
    }

    /// Exempts these nodes from crashes, pauses and clock jumps.
    #[must_use]
    pub fn spared_nodes(self, nodes: impl IntoIterator<Item = NodeId>) -> Self {
        Schedule { spared_nodes: Some(nodes.into_iter().collect()), ..self }
    }

    /// Makes the crashes of these nodes permanent: such a node never restarts, and a call at it
    /// fails at once.
    #[doc(alias("permanent crash", "fail-stop"))]
    #[must_use]
    pub fn crash_stop(self, nodes: impl IntoIterator<Item = NodeId>) -> Self {
        Schedule { crash_stop: Some(nodes.into_iter().collect()), ..self }
    }

    /// Lets only these links lose or duplicate messages, or be cut by a partition.
    #[must_use]
    pub fn faulty_links(self, links: impl IntoIterator<Item = Link>) -> Self {
        Schedule { faulty_links: Some(links.into_iter().collect()), ..self }
    }

    /// Exempts these links from message loss, duplication and partitions.
    #[must_use]
    pub fn spared_links(self, links: impl IntoIterator<Item = Link>) -> Self {
        Schedule { spared_links: Some(links.into_iter().collect()), ..self }
    }

    /// Turns the scenario's final calls (`Scenario::final_calls`) on or off.
    #[must_use]
    pub fn final_phase(self, is_on: bool) -> Self {
        Schedule { final_phase: Some(is_on), ..self }
    }

    /// Lets the final phase begin after so much time without a call or a fault, instead of at
    /// quiescence.
    #[doc(alias = "recovery time")]
    #[must_use]
    pub fn final_delay(self, units: u32) -> Self {
        Schedule { final_delay: Some(units), ..self }
    }
}
