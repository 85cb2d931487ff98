//! An instance of a scenario: its settings, the names of its properties, and the protocol
//! behind its machine.

use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

use seedbed_support::plural::counted;

use crate::protocol::{NodeId, Retries, Topology};
use crate::released::{Action, Params};
use crate::world::base::{
    CALLS_RETURN, Cause, Expect, Finding, Kind, Liveness, Numbered, Partition, PartitionKind,
    Property, Renaming,
};
use crate::world::settings::{Budgets, Clocks, Ignored, InFlight, Links};

use super::history::HistoryForm;
use super::machine::{Machine, Model};

/// A scenario with fixed settings and with its types erased: the input of every engine.
///
/// `Scenario::instance` creates one.
#[doc(alias = "model")]
#[derive(Clone)]
pub struct Instance {
    /// The size, timing model, network and fault budgets.
    // The engines read `Instance::settings`, of which this field is a copy. A program may change
    // it, so each public entry point calls `Instance::entered`.
    pub params: Params,
    /// Whether a client makes its next call in the step in which the last one returned. This hides
    /// the real-time order. Use it only to reproduce published state counts.
    #[doc(hidden)]
    pub eager: bool,
    /// How much of the history is recorded.
    #[doc(hidden)]
    pub history: HistoryForm,
    /// The properties, in the order in which they are judged.
    #[doc(hidden)]
    pub properties: Vec<Property>,
    /// The marks that some run must reach. Otherwise a result of "holds" means nothing.
    #[doc(hidden)]
    pub covers: Vec<&'static str>,
    /// Whether a call may stay open for ever.
    #[doc(hidden)]
    pub may_block: bool,
    /// Whether steps read stopwatches.
    #[doc(hidden)]
    pub stopwatches: bool,
    /// Whether some timers are rare.
    #[doc(hidden)]
    pub has_rare: bool,
    /// Whether the scenario says how often rare timers may fire, in some of its worlds.
    #[doc(hidden)]
    pub counts_rare: bool,
    /// The expected verdict.
    pub expect: Expect,
    /// The least number of nodes that the protocol needs.
    #[doc(hidden)]
    pub nodes_min: u32,
    /// How many nodes, from the first, are servers.
    #[doc(hidden)]
    pub servers: u32,
    /// How many nodes, from the first, never fail.
    #[doc(hidden)]
    pub steady: u32,
    /// The renamings of nodes and clients that leave the scenario unchanged: a group, without the
    /// identity.
    #[doc(hidden)]
    pub renamings: Vec<Renaming>,
    /// Why the scenario has no world that means anything, if its own code panicked.
    #[doc(hidden)]
    pub ill_formed: Option<String>,
    /// The run after which a guided search begins, with its start; otherwise empty.
    #[doc(hidden)]
    pub prefix: Vec<Action>,
    /// The protocol in this scenario.
    #[doc(hidden)]
    pub machine: Arc<dyn Model>,
}

impl Instance {
    /// The partitions of this world that block at least one of its links.
    #[doc(hidden)]
    pub fn partitions(&self) -> Vec<Partition> {
        let Params { partition_kinds, topology, .. } = &self.params;
        let mut partitions = Partition::effective(partition_kinds, self.nodes(), *topology);
        self.retain_targeted(&mut partitions);
        partitions
    }

    /// Whether there is a link between two nodes.
    #[inline]
    #[doc(hidden)]
    pub fn links(&self, one: NodeId, other: NodeId) -> bool {
        let Params { topology, nodes, .. } = self.params;
        topology == Topology::Full || topology.links(nodes as u8, one, other)
    }

    /// Whether this node may crash, pause, and have a clock that jumps.
    #[doc(hidden)]
    pub fn may_fail(&self, node: NodeId) -> bool {
        u32::from(node.0) >= self.steady && self.settings().node_may_fail(node)
    }

    /// Returns the names of the properties, in the order in which they are checked.
    pub fn property_names(&self) -> Vec<&'static str> {
        // Some properties consist of a monitor and conditions on it, which share one name.
        let mut names = Vec::from_iter(self.properties.iter().map(|property| property.name));
        names.dedup();
        names
    }

    /// The liveness properties, each with its index among the properties and its name.
    #[doc(hidden)]
    pub fn liveness(&self) -> impl Iterator<Item = (usize, &'static str, Liveness)> + '_ {
        self.properties.iter().enumerate().filter_map(|(n, property)| match property.kind {
            Kind::Liveness(liveness) => Some((n, property.name, liveness)),
            _ => None,
        })
    }

    /// Whether a search lets messages arrive in vain. It need not if only the states of nodes are
    /// judged, and not where a run ends or goes on for ever.
    #[doc(hidden)]
    pub fn uses_up(&self) -> bool {
        let ends = |kind: Kind| matches!(kind, Kind::Quiescent | Kind::Liveness(_));
        let judges_ends = !self.may_block
            || self.properties.iter().any(|it| ends(it.kind))
            || self.has_final_phase();
        judges_ends && self.params.ignored == Ignored::UsedUp
    }

    /// Whether every call must be answered, if faults don't prevent it.
    #[doc(hidden)]
    pub fn wants_answers(&self) -> bool {
        !self.may_block && self.params.clients > 0
    }

    /// The same world with clients that identify their retries in another way; `None` if it has no
    /// such clients, or begins with given steps, which have the exact identifiers.
    pub(crate) fn with_retries(&self, retries: Retries) -> Option<Arc<Instance>> {
        let machine = self.machine.with_retries(retries).filter(|_| self.prefix.is_empty())?;
        Some(Arc::new(Instance { machine, ..self.clone() }))
    }

    /// How many equal copies of a resend a search keeps in flight, if it counts them. `None` where
    /// it keeps all: on FIFO links the later messages would arrive too early, and where time
    /// passes, delays bound the number of copies.
    #[doc(hidden)]
    pub fn resends_max(&self) -> Option<usize> {
        let is_bounded = self.params.links == Links::Unordered && !self.timed();
        is_bounded.then_some(self.params.resends as usize)
    }

    /// Whether a retransmission makes FIFO queues of any length, because no time passes.
    pub(crate) fn has_fifo_queues(&self) -> bool {
        self.params.links == Links::Fifo && !self.timed()
    }

    /// Why it means nothing that no property is violated, if that follows from the scenario alone.
    #[doc(hidden)]
    pub fn vacuous(&self) -> Option<String> {
        let mut judged = self.properties.iter().filter(|property| property.kind == Kind::History);
        let judged = judged.next().filter(|_| self.history == HistoryForm::None)?;
        Some(format!("\"{}\" needs a history, but the scenario records none", judged.name))
    }

    /// Whether a search delivers a message in the step that sends it.
    #[doc(hidden)]
    pub fn is_prompt(&self, from: NodeId, to: NodeId) -> bool {
        let is_server = |node: NodeId| u32::from(node.0) < self.servers;
        self.params.prompt && is_server(from) && !is_server(to)
    }

    /// How many nodes there are.
    #[inline]
    #[doc(hidden)]
    pub fn nodes(&self) -> u8 {
        u8::try_from(self.params.nodes).expect("parameters are validated")
    }

    /// A duration in ticks.
    #[inline]
    #[doc(hidden)]
    pub fn ticks(&self, units: u32) -> u32 {
        units * self.params.scale
    }

    /// Whether time passes at all.
    #[inline]
    #[doc(hidden)]
    pub fn timed(&self) -> bool {
        self.params.clocks != Clocks::Asynchronous
    }

    /// The shortest and the longest delay of a message, if they are bounded.
    #[doc(hidden)]
    pub fn delay_bounds(&self) -> Option<(u32, u32)> {
        self.params.delay.filter(|_| self.timed())
    }

    /// How many messages may set out on a link in each unit, if that is bounded.
    #[inline]
    #[doc(hidden)]
    pub fn bandwidth(&self) -> Option<u32> {
        Some(self.params.bandwidth).filter(|most| *most > 0 && self.delay_bounds().is_some())
    }

    /// Whether it matters which of several equal messages a network fault affects: they have an
    /// order on their link, or have to wait for their turns.
    #[doc(hidden)]
    pub fn tells_equals_apart(&self) -> bool {
        self.params.links == Links::Fifo || self.bandwidth().is_some()
    }

    /// For how many ticks a partition lasts at least.
    #[doc(hidden)]
    pub fn shortest_partition(&self) -> u32 {
        if self.timed() { self.ticks(self.params.shortest_partition) } else { 0 }
    }

    /// The protocol's machine.
    #[doc(hidden)]
    pub fn machine(&self) -> &dyn Machine {
        &*self.machine
    }

    /// Compares two values; equal ones have equal numbers.
    #[doc(hidden)]
    pub fn compare<V: Numbered + PartialEq>(&self, one: V, other: V) -> Ordering {
        if one == other {
            return Ordering::Equal;
        }
        self.machine.compare(V::SORT, one.number(), other.number())
    }

    /// The same scenario with an empty machine. Values that it meets are freed with it.
    #[must_use]
    #[doc(hidden)]
    pub fn without_values(&self) -> Arc<Instance> {
        Arc::new(Instance { machine: self.machine.without_values(), ..self.clone() })
    }

    /// Like [`Instance::without_values`], but the machine does not audit its values.
    pub(crate) fn without_audit(&self) -> Arc<Instance> {
        Arc::new(Instance { machine: self.machine.without_audit(), ..self.clone() })
    }

    /// This scenario with the numbers of another scenario of the same protocol. Then the actions of
    /// one are actions of the other.
    #[must_use]
    #[doc(hidden)]
    pub fn sharing(&self, other: &Instance) -> Arc<Instance> {
        Arc::new(Instance { machine: self.machine.sharing(&*other.machine), ..self.clone() })
    }

    /// The renamings for symmetry reduction.
    ///
    /// # Errors
    /// Why symmetry reduction is not possible.
    #[doc(hidden)]
    pub fn interchangeable(&self) -> Result<&[Renaming], String> {
        if self.renamings.is_empty() {
            return Err("the scenario declares no symmetry".to_owned());
        }
        if let Some((_, name, _)) = self.liveness().next() {
            // Fairness is about the actions of single nodes and clients, and an orbit does not say
            // of which.
            return Err(format!(
                "the liveness property \"{name}\" needs fairness for each node and client"
            ));
        }
        if self.has_final_phase() {
            return Err("the final calls have an order of nodes".to_owned());
        }
        let params = &self.params;
        let ordered =
            |kind: &PartitionKind| matches!(kind, PartitionKind::Bridge | PartitionKind::Ring);
        let many = params.nodes > 16 && params.partition_kinds.contains(&PartitionKind::Split);
        if params.faults.partitions > 0 && (many || params.partition_kinds.iter().any(ordered)) {
            return Err("some partitions depend on the order of node ids".to_owned());
        }
        let keeps_links = |by: &Renaming| {
            let links = |one| NodeId::all(self.nodes()).map(move |other| (one, other));
            let mut pairs = NodeId::all(self.nodes()).flat_map(links);
            pairs.all(|(a, b)| self.links(a, b) == self.links(by.node(a), by.node(b)))
        };
        if !self.renamings.iter().all(keeps_links) {
            return Err("the topology is not symmetric".to_owned());
        }
        let settings = self.settings();
        let keeps_targets = |by: &Renaming| {
            let role = |node| (settings.node_may_fail(node), settings.is_crash_stop(node));
            let may_fail = |from, to| settings.link_may_fail(from, to);
            NodeId::all(self.nodes()).all(|node| role(node) == role(by.node(node)))
                && self.all_links().all(|(a, b)| may_fail(a, b) == may_fail(by.node(a), by.node(b)))
        };
        if !self.renamings.iter().all(keeps_targets) {
            return Err("the targets of faults are not symmetric".to_owned());
        }
        Ok(&self.renamings)
    }
}

// The settings that are read in every step. `Instance::settings` costs a virtual call.
impl Instance {
    /// The delivery order on each link.
    #[inline]
    pub(crate) fn link_order(&self) -> Links {
        self.params.links
    }

    #[inline]
    pub(crate) fn topology(&self) -> Topology {
        self.params.topology
    }

    /// Whether each link delivers in the order of sending.
    #[inline]
    pub(crate) fn is_fifo(&self) -> bool {
        self.params.links == Links::Fifo
    }

    /// What a partition does to messages in flight.
    #[inline]
    pub(crate) fn in_flight(&self) -> InFlight {
        self.params.in_flight
    }

    /// The number of ticks in a time unit.
    #[inline]
    pub(crate) fn scale(&self) -> u32 {
        self.params.scale
    }

    /// The latest clock value that a search explores, in time units.
    #[inline]
    pub(crate) fn horizon(&self) -> u32 {
        self.params.horizon
    }

    /// The fault budgets of a whole run.
    #[inline]
    pub(crate) fn budgets(&self) -> Budgets {
        Budgets::from(&self.params.faults)
    }
}

impl fmt::Debug for Instance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.params)?;
        if self.has_final_phase() {
            write!(f, " and {}", counted(self.machine.final_calls(), "final call"))?;
        }
        self.settings().stated().iter().try_for_each(|setting| write!(f, " {setting}"))
    }
}

/// What earlier releases called [`CALLS_RETURN`] in `check`. Saved traces and tests still use it.
const FORMER_DEADLOCK: &str = "no deadlock";

impl Instance {
    /// The index of a violated property. A monitor that is also asked at the end is two properties
    /// with one name, and the cause tells which of them is violated.
    #[doc(hidden)]
    pub fn index_of_violated(&self, violation: &Finding) -> Option<usize> {
        let is_at_end = matches!(violation.cause, Cause::AtQuiescence | Cause::NeverQuiescent);
        let named = self.properties.iter().enumerate().filter(|it| it.1.name == violation.property);
        let fitting = named.clone().find(|(_, it)| (it.kind == Kind::Quiescent) == is_at_end);
        fitting.or(named.clone().next()).map(|(index, _)| index)
    }

    /// The name that a property has today, for one from a saved trace or an assertion.
    #[doc(hidden)]
    pub fn current_property<'a>(&self, name: &'a str) -> &'a str {
        let is_own = self.properties.iter().any(|property| property.name == name);
        if name == FORMER_DEADLOCK && !is_own { CALLS_RETURN } else { name }
    }
}
