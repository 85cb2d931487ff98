//! An instance of a scenario: its parameters, the names of its properties, and the protocol
//! behind its machine.

use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

use seedbed_support::plural::counted;

use crate::protocol::{NodeId, Retries, Topology};

use super::{
    Action, BadParam, Clocks, HistoryForm, Ignored, Links, Machine, Model, Numbered, Params,
    Partition, PartitionKind, Renaming, settings,
};

/// The name of the built-in property that every call returns.
///
/// The model checker reports a deadlock or an unanswered call as a violation of this property. A
/// simulated run violates it if a call can no longer return after all faults have healed.
#[doc(alias("deadlock", "termination"))]
pub const CALLS_RETURN: &str = "every call returns";

/// What a property reads. An engine can judge a property once for each distinct value of that.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// The state of each node that is up.
    EachNode,
    /// The states of each two nodes that are up, in both orders.
    EachPair,
    /// The whole system, without pending events.
    System,
    /// The history.
    History,
    /// The events: the property has a monitor.
    Events,
    /// The quiescent system: faults have stopped, everything has healed, and one more fair round
    /// changes nothing.
    Quiescent,
    /// Whole runs: a liveness property. Only the checker can judge it.
    Liveness(Liveness),
}

/// What every fair run must do, or be able to do.
///
/// Only an infinite run violates a liveness property. No single state shows that, and no run of the
/// simulator, which ends. The checker decides it once it has all states. It assumes weak
/// fairness: an action that stays enabled happens in the end. That covers each message's arrival,
/// each timer, each client's next call, the passing of time and the end of faults. It covers no
/// fault and no particular choice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Liveness {
    /// The run reaches a state where the property holds.
    Eventually,
    /// After each state that triggers it, the property holds, then or later.
    LeadsTo,
    /// As long as a run goes on, this mark is emitted again and again.
    InfinitelyOften(&'static str),
    /// As long as some client is not done, this mark can still be reached without a fault.
    AlwaysReachable(&'static str),
}

impl Liveness {
    /// The mark of this property, if it has one.
    pub fn mark(self) -> Option<&'static str> {
        match self {
            Liveness::InfinitelyOften(mark) | Liveness::AlwaysReachable(mark) => Some(mark),
            Liveness::Eventually | Liveness::LeadsTo => None,
        }
    }
}

/// A property: its name, and what it reads. Its condition is in the machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Property {
    /// Its name.
    pub name: &'static str,
    /// What it reads.
    pub kind: Kind,
}

/// The expected verdict of a scenario.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[doc(alias = "expected failure")]
pub enum Expect {
    /// Every property holds.
    Holds,
    /// The model checker finds a violation of the named property. A simulation may need many seeds
    /// to find one.
    Violates(&'static str),
    /// The model checker finds a violation in a correct protocol, because the scenario breaks one
    /// of the assumptions of the protocol.
    ViolatesWithout {
        /// The name of the violated property.
        property: &'static str,
        /// The assumption that does not hold in the scenario.
        assumption: &'static str,
    },
}

impl Expect {
    /// Returns the name of the property that is expected to be violated, if any.
    pub fn violated(self) -> Option<&'static str> {
        match self {
            Expect::Holds => None,
            Expect::Violates(property) | Expect::ViolatesWithout { property, .. } => Some(property),
        }
    }
}

impl fmt::Display for Expect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Expect::Holds => write!(f, "holds"),
            Expect::Violates(property) => write!(f, "violates \"{property}\""),
            Expect::ViolatesWithout { property, assumption } => {
                write!(f, "violates \"{property}\" without {assumption}")
            }
        }
    }
}

/// A scenario with fixed settings and with its types erased: the input of every engine.
///
/// `Scenario::instance` creates one.
#[doc(alias = "model")]
#[derive(Clone)]
pub struct Instance {
    /// The settings: size, timing model, network and fault budgets.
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
    /// Checks that the settings are valid for this scenario.
    ///
    /// # Errors
    /// If the settings contradict each other or the scenario, or there are too few nodes.
    pub fn fits(&self) -> Result<(), BadParam> {
        let Params { nodes, .. } = self.params;
        if nodes < self.nodes_min {
            let least = counted(self.nodes_min, "node");
            let few = format!("the scenario needs at least {least}, but nodes is {nodes}");
            return Err(BadParam::Together(few));
        }
        let Params { topology, faults, .. } = &self.params;
        self.params.validate().map_err(BadParam::Together)?;
        if let Some(what) = self.machine.lacks() {
            return Err(BadParam::Together(format!("the scenario needs {what}")));
        }
        settings::check_declared(self).map_err(BadParam::Together)?;
        self.check_schedule().map_err(BadParam::Together)?;
        self.params.validate_prompt().map_err(BadParam::Together)?;
        if self.params.prompt && self.servers == 0 {
            let none = "prompt has no effect: the scenario has no servers".to_owned();
            return Err(BadParam::Together(none));
        }
        if faults.partitions > 0 && self.partitions().is_empty() {
            let kinds = self.params.get("partition_kinds").unwrap_or_default();
            let mut none = format!(
                "a world of {} has no partition of the kinds {kinds}",
                counted(nodes, "node")
            );
            if *topology != Topology::Full {
                let topology = self.params.get("topology").unwrap_or_default();
                none += &format!(" that cuts a link of the topology {topology}");
            }
            if self.schedule().targets_links() {
                none += ", on the links that may fail";
            }
            return Err(BadParam::Together(none));
        }
        Ok(())
    }

    /// Checks that the schedule fits this world.
    fn check_schedule(&self) -> Result<(), String> {
        self.schedule().validate(self.params.scale)?;
        self.check_targets()?;
        super::schedule::settings::check_layers(self)?;
        if self.has_final_phase() && self.params.clients == 0 {
            return Err("the final phase needs `clients` that make its calls".to_owned());
        } else if self.has_final_phase() && !settings::Need::Workload.is_met(self) {
            return Err("the final phase needs a workload that makes calls".to_owned());
        }
        Ok(())
    }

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
        u32::from(node.0) >= self.steady && self.schedule().node_may_fail(node)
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

    /// Formats an action as it appears in a trace.
    pub fn words(&self, action: &Action) -> String {
        action.words(&*self.machine)
    }

    /// Formats a sequence of actions as the steps of a trace.
    pub fn trace(&self, actions: &[Action]) -> Vec<String> {
        actions.iter().map(|action| self.words(action)).collect()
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
        let schedule = self.schedule();
        let keeps_targets = |by: &Renaming| {
            let role = |node| (schedule.node_may_fail(node), schedule.is_crash_stop(node));
            let may_fail = |from, to| schedule.link_may_fail(from, to);
            NodeId::all(self.nodes()).all(|node| role(node) == role(by.node(node)))
                && self.all_links().all(|(a, b)| may_fail(a, b) == may_fail(by.node(a), by.node(b)))
        };
        if !self.renamings.iter().all(keeps_targets) {
            return Err("the targets of faults are not symmetric".to_owned());
        }
        Ok(&self.renamings)
    }
}

impl fmt::Debug for Instance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.params)?;
        if self.has_final_phase() {
            write!(f, " and {}", counted(self.machine.final_calls(), "final call"))?;
        }
        self.schedule().stated().try_for_each(|setting| write!(f, " {setting}"))
    }
}
