//! A global state without its pending events: nodes, disks, clients, budgets, history and monitors.
//!
//! This file has the data and the monitors. `steps` runs the handlers and interprets their effects,
//! `calls` has the clients' calls, `disks` has the unsynced saves, and `layers` has what steps and
//! crashes do in a scenario with layers.
//!
//! A system has an [`Instance`], an instance has a [`Machine`], and a machine judges systems. So
//! all three are in this folder, and so are a machine's [`Annotations`], which have instances.
//!
//! The model checker caches a transition under the parts of the state that it touched. So a method
//! that reads or writes a part must note that part in [`System::seen`]. A part that can't change in
//! this configuration need not be noted.

mod annotations;
mod bound;
mod by_value;
mod calls;
mod disks;
mod exits;
mod faults;
mod final_calls;
mod first_boots;
mod forwarding;
mod history;
mod horizon;
mod instance;
mod invariants;
mod judged;
mod layers;
mod linearizations;
mod machine;
mod page_cache;
mod perform;
mod read_set;
pub mod second_judge;
mod steps;
mod targets;
mod visible_budgets;

pub use annotations::Exclusion;
pub use bound::{BoundResult, StateBound};
pub(crate) use final_calls::FinalResult;
pub use final_calls::{FINAL_CALLS, FINAL_PHASE};
pub use history::{Entry, HistoryForm, Record};
pub(crate) use horizon::{LATER_BY, many_later_times, needs_later_horizon};
pub use instance::Instance;
pub use judged::{Judged, Skip};
pub(crate) use layers::take_remarks;
pub use layers::{exit_index, refusal_of, resets_at_crash, resets_of_closes};
pub use linearizations::{Linearizations, ObjectCall, ObjectValue};
pub(crate) use machine::first_violation;
pub use machine::{Caller, ClockUse, FaultTimer, FinalCall, Machine, Model, StepEnv, Words};
pub use page_cache::PageCache;
pub use read_set::{Part, Seen};

use std::hash::{Hash, Hasher};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use crate::protocol::{CallId, NodeId, Outcome, ProcessId};
use crate::released::Faults;
use crate::world::base::panics::catch;
use crate::world::base::{
    Cause, Disk, Finding, Kind, Limit, Monitors, Op, Partition, Ret, State, WELL_FORMED,
};
use crate::world::settings::{Budgets, NamedBudgets, Settings};
use crate::world::step::{CrashPoint, Event};

/// Whether a node is running, paused, crashed or yet to join.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Status {
    /// The node has not joined yet.
    Absent,
    /// The node has crashed, and has not restarted yet.
    #[doc(alias = "crashed")]
    Down,
    /// The node is running and processes inputs.
    Up,
    /// The node keeps its state, but processes no inputs until it resumes.
    Paused,
}

impl Status {
    /// Whether messages to such a node stay in flight. A node that is down takes them, and loses
    /// them.
    #[inline]
    pub(crate) fn is_deaf(self) -> bool {
        matches!(self, Status::Absent | Status::Paused)
    }
}

/// How a node went down, as far as anything depends on that. Digests have it as one byte.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[repr(u8)]
pub(crate) enum Shutdown {
    /// The node runs, or nothing depends on it.
    Other,
    /// The node has lost power, and the scenario's layers need to know.
    PowerLoss,
    /// The node has exited in a world without files, and a power loss would change its next boot.
    Exit,
}

/// A node and its disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Node {
    /// The node's status.
    pub status: Status,
    /// The node's state, which is there exactly if the node is up or paused.
    pub state: Option<State>,
    /// The last save that was synced.
    pub(crate) durable: Disk,
    /// The last save, if it was not synced. It differs from `durable`.
    pub(crate) unsynced: Option<Disk>,
    /// How many units the node's clock is ahead, by skew and jumps.
    pub(crate) offset: i32,
    /// How the node went down, until its next boot.
    pub(crate) shutdown: Shutdown,
    /// How often the node has crashed, if it has connections.
    pub(crate) incarnation: u16,
}

/// A running node: it is up or paused.
#[derive(Clone, Copy, Debug)]
pub struct Running {
    /// The node's id.
    pub id: NodeId,
    /// The node's state.
    pub state: State,
    /// The node's last save.
    pub disk: Disk,
}

impl Node {
    /// A node that has never run.
    pub(crate) const ABSENT: Node = Node {
        status: Status::Absent,
        state: None,
        durable: Disk::EMPTY,
        unsynced: None,
        offset: 0,
        shutdown: Shutdown::Other,
        incarnation: 0,
    };

    /// The node's last save, synced or not.
    #[inline]
    pub fn disk(&self) -> Disk {
        self.unsynced.unwrap_or(self.durable)
    }

    /// What no longer changes at quiescence: its state and its disk.
    #[doc(hidden)]
    #[inline]
    pub fn contents(&self) -> (Option<State>, Disk) {
        (self.state, self.disk())
    }

    /// The running node with this name; `None` if it does not run.
    #[inline]
    pub fn running(&self, id: NodeId) -> Option<Running> {
        Some(Running { id, state: self.state?, disk: self.disk() })
    }

    /// The contents of the disk after a crash that loses the unsynced saves.
    pub fn durable(&self) -> Disk {
        self.durable
    }
}

/// A client and its current process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Client {
    /// The process. Its number modulo the number of clients is this client's index.
    pub process: ProcessId,
    /// How many calls the client has made.
    pub made: u16,
    /// The open call, and the node that was called.
    pub open: Option<(CallId, NodeId)>,
    /// The last call that ended, and its outcome.
    pub last: Option<(Op, Outcome<Ret>)>,
    /// The operation of the open call. It is there exactly if `open` is.
    pub(crate) asked: Option<Op>,
    /// The next call, if no call is open. It follows from the other fields, and is computed once.
    pub(crate) next: Option<(NodeId, Op)>,
    /// Whether the workload makes choices for the next call. Then `next` is only the first option.
    pub(crate) chooses: bool,
    /// How many of its calls belong to the final phase.
    pub(crate) finals_made: u16,
    /// Whether there were final calls before the latest one, and all of them have failed. Client
    /// 0 keeps this for all clients, and only if the scenario requires a result.
    pub(crate) lacks_final_results: bool,
    /// Whether its last call is a final one, with a reply that means an unknown outcome.
    pub(crate) has_unknown_reply: bool,
}

/// Nodes, disks, processes, budgets, history and monitors.
#[derive(Clone)]
pub struct System {
    /// What the scenario fixes.
    pub instance: Arc<Instance>,
    /// The nodes.
    pub nodes: Vec<Node>,
    /// The clients.
    pub clients: Vec<Client>,
    /// The partition, if there is one.
    pub partition: Option<Partition>,
    /// What is left of the fault budgets. The engines read it with [`System::budgets`].
    pub left: Faults,
    /// What is left of the budgets of the named faults. It belongs to the same part as `left`.
    pub(crate) named_left: NamedBudgets,
    /// The budgets that were left when the faults ended, if there were any and a property can see
    /// them. They belong to the same part as the monitors.
    pub(crate) forfeited: Option<Arc<Budgets>>,
    /// Ticks since the start, up to the horizon. [`System::clock`] goes on after that.
    pub now: u32,
    /// Ticks since the horizon, and so 0 before it. It is no part of the state.
    pub(crate) overtime: u64,
    /// The calls.
    pub history: Arc<Record>,
    /// The monitors of all properties that have one.
    pub monitors: Monitors,
    /// The first property that a step violated by itself, and the reason: a monitor's, or that
    /// steps are well-formed.
    pub broken: Option<(&'static str, String)>,
    /// The cause of that violation. It has its default as long as there is none.
    pub(crate) cause: Cause,
    /// The unsynced saves that later ones have overwritten, sorted by node, and the oldest of each
    /// node first. They are not in [`Node`], which is `Copy`.
    pub(crate) overwritten: Vec<(NodeId, Disk)>,
    /// The parts that the interpreter read; no part of the state.
    pub seen: Seen,
    /// Whether a client may have become able to call since the last check.
    pub(crate) has_calls_to_check: bool,
    /// Events that monitors have not seen yet. It is empty between two actions.
    pub(crate) new_events: Vec<Event>,
    /// Whether there are monitors.
    pub(crate) has_monitors: bool,
    /// The crash in the middle of the step that is being performed; `None` between transitions.
    crash_point: Option<CrashPoint>,
    /// Whether the scenario's layers affect steps.
    pub(crate) has_layers: bool,
}

impl System {
    /// A system whose nodes have not started.
    pub fn new(instance: Arc<Instance>, machine: &dyn Machine) -> Self {
        let client =
            |n| Client::new(ProcessId(u16::try_from(n).expect("parameters are validated")));
        let mut system = System::blank(Instance::entered(&instance));
        system.named_left = NamedBudgets::of(instance.layers(), instance.settings());
        let Settings { nodes, clients, .. } = *system.instance.settings();
        system.nodes = vec![Node::ABSENT; nodes as usize];
        system.clients = (0..clients).map(client).collect();
        system.has_calls_to_check = true;
        if let Some(reason) = system.instance.ill_formed.clone() {
            system.ill_formed(Cause::SOME_PANIC, reason);
        }
        // The workload is the user's code, so it may panic.
        let planned = catch(|| {
            for client in 0..system.clients.len() {
                system.plan_next_call(client, machine);
            }
        });
        if let Err(panic) = planned {
            system.note_panic(panic);
        }
        system
    }

    /// A system without nodes and clients. The caller adds them.
    pub(crate) fn blank(instance: Arc<Instance>) -> Self {
        debug_assert!(instance.is_entered(), "a public function has not entered its instance");
        System {
            nodes: Vec::new(),
            clients: Vec::new(),
            partition: None,
            left: instance.budgets().into(),
            named_left: NamedBudgets::default(),
            forfeited: None,
            now: 0,
            overtime: 0,
            history: Arc::new(Record::new(instance.history)),
            monitors: Monitors::FRESH,
            broken: None,
            cause: Cause::default(),
            overwritten: Vec::new(),
            seen: Seen::default(),
            has_calls_to_check: false,
            new_events: Vec::new(),
            has_monitors: instance.properties.iter().any(|property| property.kind == Kind::Events),
            crash_point: None,
            has_layers: instance.layers().affect_steps(),

            instance,
        }
    }

    #[inline]
    fn has_node(&self, node: NodeId) -> bool {
        node.index() < self.nodes.len()
    }

    /// Records that a step was not well-formed, unless there is an earlier violation.
    #[cold]
    fn ill_formed(&mut self, cause: Cause, reason: String) {
        self.seen.note(Part::Ghosts);
        if self.broken.is_none() {
            (self.broken, self.cause) = (Some((WELL_FORMED, reason)), cause);
        }
    }

    /// The first violation that a step has made by itself.
    pub fn finding(&self) -> Option<Finding> {
        let (property, reason) = self.broken.as_ref()?;
        Some(Finding::new(property, self.cause.clone(), reason))
    }

    /// Notes that the user's code panicked in the middle of an action. What the action did before
    /// stays; a node that could not boot is down.
    #[cold]
    pub fn note_panic(&mut self, panic: Finding) {
        self.ill_formed(panic.cause, panic.reason);
        self.new_events.clear();
        self.has_calls_to_check = false;
        self.crash_point = None;
        // A boot sets the status before its handler runs, and gets its state only afterwards.
        for node in NodeId::all(self.instance.nodes()) {
            let Node { status, state, .. } = self.nodes[node.index()];
            if state.is_none() && matches!(status, Status::Up | Status::Paused) {
                self.node_mut(node).status = Status::Down;
            }
        }
    }

    /// The crash in the middle of the action that panicked, if there was one.
    pub fn torn(&self) -> Option<CrashPoint> {
        self.crash_point
    }

    /// Returns a node, and notes that it was read.
    #[inline]
    pub fn node(&self, node: NodeId) -> &Node {
        self.seen.note(Part::Node(node));
        &self.nodes[node.index()]
    }

    /// The state of a node that is up or paused.
    #[inline]
    pub fn state(&self, node: NodeId) -> Option<State> {
        self.node(node).state
    }

    /// All nodes that run.
    pub fn running(&self) -> impl Iterator<Item = Running> {
        NodeId::all(self.instance.nodes()).filter_map(|node| self.node(node).running(node))
    }

    /// Whether a partition blocks the link between two nodes now.
    #[inline]
    pub fn blocked(&self, from: NodeId, to: NodeId) -> bool {
        if self.instance.budgets().partitions > 0 {
            self.seen.note(Part::Partition);
        }
        self.partition.is_some_and(|partition| self.instance.cuts(partition, from, to))
    }

    /// Whether a node has crashed and never restarts.
    #[inline]
    pub(crate) fn is_permanently_down(&self, node: NodeId) -> bool {
        self.node(node).status == Status::Down && self.instance.settings().is_crash_stop(node)
    }

    /// The reading of a node's clock, in units.
    #[inline]
    pub fn clock(&self, node: NodeId) -> u32 {
        if self.instance.horizon() > 0 {
            self.seen.note(Part::Now);
        }
        // Without clocks the time is always 0. That case avoids a slow division.
        let units = match self.time() {
            0 => 0,
            ticks => u32::try_from(ticks / u64::from(self.instance.scale())).unwrap_or(u32::MAX),
        };
        units.saturating_add_signed(self.node(node).offset)
    }

    #[inline]
    pub(crate) fn node_mut(&mut self, node: NodeId) -> &mut Node {
        self.seen.note(Part::Node(node));
        &mut self.nodes[node.index()]
    }

    /// Keeps an event until the next update of the monitors.
    #[inline]
    fn note_event(&mut self, event: Event) {
        // Without monitors, events need not be recorded.
        if self.has_monitors {
            self.seen.note(Part::Ghosts);
            self.new_events.push(event);
        }
    }

    /// Turns the monitors off: they see no further events.
    pub fn forget_monitors(&mut self) {
        self.new_events.clear();
        self.has_monitors = false;
    }

    /// Passes all new events to the monitors. The events happened at the node `me`.
    #[inline]
    fn update_monitors(&mut self, me: NodeId, machine: &dyn Machine) {
        if self.new_events.is_empty() {
            return;
        }
        let node = self.nodes[me.index()].running(me);
        let (monitors, violation) = machine.watch(self.monitors, &self.new_events, node);
        self.monitors = monitors;
        self.new_events.clear();
        // Only the first violation is kept.
        if self.broken.is_none()
            && let Some((property, reason)) = violation
        {
            self.broken = Some((self.instance.properties[property].name, reason));
        }
    }
}

impl PartialEq for System {
    fn eq(&self, other: &Self) -> bool {
        self.nodes == other.nodes
            && self.clients == other.clients
            && self.partition == other.partition
            && self.budgets() == other.budgets()
            && self.named_left == other.named_left
            && self.forfeited == other.forfeited
            && self.now == other.now
            && self.history == other.history
            && self.monitors == other.monitors
            && self.broken == other.broken
            && self.cause == other.cause
            && self.overwritten == other.overwritten
    }
}

impl Eq for System {}

impl Hash for System {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.nodes.hash(hasher);
        self.clients.hash(hasher);
        self.partition.hash(hasher);
        (self.budgets(), &self.named_left).hash(hasher);
        self.now.hash(hasher);
        self.history.hash(hasher);
        self.monitors.hash(hasher);
        self.broken.hash(hasher);
        // No length is hashed, so an empty list adds nothing to a digest.
        for save in &self.overwritten {
            save.hash(hasher);
        }
        self.forfeited.iter().for_each(|budgets| budgets.hash(hasher));
    }
}

impl System {
    /// Ends the run in this state, because of a limit.
    pub(crate) fn reach(&mut self, limit: Limit) {
        (self.broken, self.cause) = (Some((WELL_FORMED, limit.to_string())), Cause::Limit(limit));
    }

    /// Whether a limit has ended the run.
    pub(crate) fn has_reached_limit(&self) -> bool {
        matches!(self.cause, Cause::Limit(_))
    }
}

/// Computes a digest of a scenario's view of a system.
pub type View = Arc<dyn Fn(&System) -> u64 + Send + Sync>;

/// The annotations of one instance's properties.
#[derive(Clone, Default)]
pub struct Annotations {
    /// An instance for each conditional property. Each has an [`Exclusion`].
    pub conditional: Vec<Arc<Instance>>,
    /// The faults that never happen, if this is the instance of a conditional property.
    pub exclusion: Option<Exclusion>,
    /// The indices of the leads-to properties that stand for `eventually_always`. The negation of
    /// their goal triggers them.
    pub persistence: Vec<usize>,
    /// Computes a digest of the scenario's `liveness_view`, if it has one.
    pub view: Option<View>,
    /// The conditions on the states that a search expands.
    pub bounds: Vec<StateBound>,
    /// Whether the scenario has `random_choices`.
    pub declares_random_choices: bool,
    /// Whether the scenario has `final_calls`, and these list no call.
    pub lacks_final_calls: bool,
    /// The names of the properties that were added to the scenario, and later removed.
    pub dropped: Vec<&'static str>,
    /// Whether it is no violation if all final calls fail.
    pub final_calls_may_fail: bool,
    /// Why the scenario is refused in every world, if it is.
    pub refusal: Option<String>,
    /// Whether a step has called `Context::left`, although the scenario has no stopwatches. No
    /// property then says anything about the code that depends on the result.
    pub lacks_stopwatches: Arc<AtomicBool>,
    /// Whether a condition has had another result with other budgets.
    pub depends_on_budgets: Arc<AtomicBool>,
    /// Whether a condition on the system has read the history.
    pub reads_history: Arc<AtomicBool>,
}
