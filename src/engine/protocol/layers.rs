//! What a scenario adds to the core model: named faults, power losses, files, lanes and
//! connections.

use std::sync::Arc;

use super::NodeId;
use super::connections::SocketTable;
use super::files::{RealFiles, RecordCodec, WriteOrder};
use super::identity::StateClasses;
use super::named_fault::{ANY_SERIES, FaultId, FaultPoint, NamedFault, SECOND_SERIES};

/// The layers of a scenario, and their settings.
#[doc(hidden)]
#[derive(Clone, Debug)]
pub struct Layers {
    /// The named faults, by their ids.
    #[doc(hidden)]
    pub faults: Vec<DeclaredFault>,
    /// The nodes at which named faults may happen, one bit each.
    #[doc(hidden)]
    pub faulty_nodes: u64,
    /// Whether any crash may be a power loss, of which the next boot learns.
    #[doc(hidden)]
    pub reports_power_loss: bool,
    /// What a power loss keeps, if the disks have files.
    #[doc(hidden)]
    pub files: Option<WriteOrder>,
    #[doc(hidden)]
    pub record_codec: Option<RecordCodec>,
    /// Whether FIFO order holds only within each lane of a link.
    #[doc(hidden)]
    pub has_lanes: bool,
    #[doc(hidden)]
    pub connections: Option<ConnectionSettings>,
    /// Whether the nodes are those of a library.
    #[doc(hidden)]
    pub is_library: bool,
    /// The classes of the nodes' states, in a search that merges states.
    #[doc(hidden)]
    pub state_classes: Option<Arc<dyn StateClasses>>,
}

/// A named fault that a scenario has.
#[derive(Clone, Copy, Debug)]
#[doc(hidden)]
pub struct DeclaredFault {
    pub fault: NamedFault,
    /// Whether the settings give the fault a budget. Otherwise no step has an opportunity for it.
    pub is_possible: bool,
}

/// How the nodes of a scenario use connections.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[doc(hidden)]
pub struct ConnectionSettings {
    /// Whether the protocol opens and closes them. Otherwise it only sends messages.
    pub is_explicit: bool,
    /// How many messages of one direction may be unread.
    pub window: Option<u32>,
    /// Within how many units an end that writes nothing detects a break.
    pub keep_alive: Option<u32>,
}

impl Layers {
    /// No layers.
    pub(crate) const NONE: &Layers = &Layers {
        faults: Vec::new(),
        faulty_nodes: 0,
        reports_power_loss: false,
        files: None,
        record_codec: None,
        has_lanes: false,
        connections: None,
        is_library: false,
        state_classes: None,
    };

    /// Whether steps have [`Circumstances`].
    #[doc(hidden)]
    pub fn affect_steps(&self) -> bool {
        !self.faults.is_empty() || self.reports_power_loss
    }

    /// The ids of all named faults.
    pub(crate) fn fault_ids(&self) -> impl Iterator<Item = FaultId> {
        (0..).map(FaultId).take(self.faults.len())
    }

    /// The id of the fault with this name.
    #[doc(hidden)]
    pub fn fault_id(&self, name: &str) -> Option<FaultId> {
        self.fault_ids().find(|id| self.fault(*id).name == name)
    }

    #[doc(hidden)]
    pub fn fault(&self, id: FaultId) -> NamedFault {
        self.faults[id.index()].fault
    }

    pub(crate) fn is_possible(&self, id: FaultId) -> bool {
        self.faults[id.index()].is_possible
    }

    /// The faults that have a budget.
    #[doc(hidden)]
    pub fn possible_faults(&self) -> impl Iterator<Item = NamedFault> {
        self.faults.iter().filter(|it| it.is_possible).map(|it| it.fault)
    }

    pub(crate) fn node_may_fail(&self, node: NodeId) -> bool {
        self.faulty_nodes >> node.0 & 1 == 1
    }
}

/// What a step and its engine tell each other in a scenario with layers.
#[doc(hidden)]
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Circumstances {
    /// In a boot: whether the node has lost power.
    #[doc(hidden)]
    pub lost_power: bool,
    /// In a boot with connections: how often the node has crashed.
    #[doc(hidden)]
    pub incarnation: u16,
    /// In the step that begins a call at a deployed node: the generation of the call's identifier.
    #[doc(hidden)]
    pub generation: u64,
    /// The faults that happen if the step gets to them.
    #[doc(hidden)]
    pub injected: Vec<FaultPoint>,
    /// The opportunities for faults that the step has had, in order.
    #[doc(hidden)]
    pub points: Vec<FaultPoint>,
    /// The node's connections, if the protocol opens and closes them.
    pub(crate) sockets: Option<SocketTable>,
    /// Whether the node runs on real sockets, where a reset that arrives is noticed.
    pub(crate) is_deployed: bool,
    /// Whether the step has ended its process, so that it must change no real file any more.
    pub(crate) has_exited: bool,
    /// The node's files, if it runs on a real file system.
    #[doc(hidden)]
    pub real_files: Option<Arc<dyn RealFiles>>,
}

impl Circumstances {
    /// The circumstances of a node that runs on real sockets.
    #[doc(hidden)]
    pub fn deployed() -> Self {
        Circumstances { is_deployed: true, ..Circumstances::default() }
    }

    /// Notes an opportunity for a fault, and returns whether the fault happens.
    pub(crate) fn fails(&mut self, fault: FaultId) -> bool {
        self.fails_in_series(fault, 0)
    }

    /// Notes an opportunity for `fault` in the series whose ordinals begin with `first`, and
    /// returns whether the fault happens.
    pub(crate) fn fails_in_series(&mut self, fault: FaultId, first: u16) -> bool {
        let earlier = self.points.iter().filter(|point| point.fault == fault);
        let planned = usize::from(ANY_SERIES) + earlier.clone().count();
        let in_series = earlier.filter(|it| (first..first + SECOND_SERIES).contains(&it.ordinal));
        let point = FaultPoint { fault, ordinal: first + in_series.count() as u16 };
        let is_planned =
            |it: &&mut FaultPoint| it.fault == fault && usize::from(it.ordinal) == planned;
        if let Some(injected) = self.injected.iter_mut().find(is_planned) {
            *injected = point;
        }
        self.points.push(point);
        self.injected.contains(&point)
    }

    /// The faults that have happened in the step, in order.
    #[doc(hidden)]
    pub fn happened(&self) -> impl Iterator<Item = FaultPoint> {
        self.points.iter().copied().filter(|point| self.injected.contains(point))
    }
}
