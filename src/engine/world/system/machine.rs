//! The interface between worlds and protocols.
//!
//! A world is plain data. It holds a protocol's states, messages, timers, disks, operations and
//! returns as numbers, and only a [`Machine`] knows their values. So the interpreter and every
//! engine over it are compiled once, whatever the protocols are.
//!
//! For this reason most types exist twice: with values in `crate::protocol` and `crate::scenario`,
//! for authors, and with numbers here. They are enums on both sides, since programs import their
//! variants, which an alias does not allow. And only a machine takes a boot as an input.

use std::any::Any;
use std::cmp::Ordering;
use std::sync::Arc;

use seedbed_checkers::verdict::Verdict as HistoryVerdict;

use crate::protocol::connections::{ConnectionId, Notice};
use crate::protocol::named_fault::FaultId;
use crate::protocol::{
    Attempt, Chooser, Circumstances, Layers, NodeId, Outcome, ProcessId, Retries,
};
use crate::released::{Context, Schedule};
use crate::world::base::{Disk, Monitors, Msg, Numbered, Op, Renaming, Ret, Sort, State, Timer};
use crate::world::settings::Settings;
use crate::world::step::{Event, Input, Lane, StepContext};

use super::history::Record;
use super::judged::Judged;
use super::linearizations::Linearizations;
use super::second_judge::SecondJudge;
use super::{Annotations, Running, System};

/// A client at the moment when it is asked for its next call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Caller {
    /// Which client, from 0.
    pub client: u16,
    /// The process that runs the client now.
    pub process: ProcessId,
    /// The number of the next call, from 0.
    pub number: u16,
    /// The last call and its outcome.
    pub last: Option<(Op, Outcome<Ret>)>,
}

/// What nodes do with the clocks that they read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClockUse {
    /// No clock was read.
    Unread,
    /// Some clocks were read.
    Read,
    /// The clocks stand still, and a node does something else if its clock shows another time.
    Decides,
}

/// A protocol in a scenario: its handlers, its clients' workloads, and its properties. A property
/// is identified by its index in the scenario.
pub trait Machine {
    /// Takes one step of a node in this state, and returns the state after it. Equal states, inputs
    /// and choices give equal states and effects.
    /// A step has `circumstances` in a scenario with layers.
    fn handle(
        &self,
        me: NodeId,
        state: State,
        input: Input,
        ctx: &mut StepContext,
        circumstances: Option<&mut Circumstances>,
    ) -> State {
        ctx.as_released(|ctx| match circumstances {
            None => self.step(me, state, input, ctx),
            Some(circumstances) => self.step_in(me, state, input, ctx, circumstances),
        })
    }

    /// The released form of [`handle`](Self::handle) without layers.
    fn step(&self, me: NodeId, state: State, input: Input, ctx: &mut Context) -> State;

    /// The released form of [`handle`](Self::handle) with layers.
    fn step_in(
        &self,
        me: NodeId,
        state: State,
        input: Input,
        ctx: &mut Context,
        _circumstances: &mut Circumstances,
    ) -> State {
        self.step(me, state, input, ctx)
    }

    /// What the scenario adds to the core model.
    fn layers(&self) -> &Layers {
        Layers::NONE
    }

    /// What a timer is, if it is a fault timer or belongs to a connection. Such a timer is rare.
    fn fault_timer(&self, _timer: Timer) -> Option<FaultTimer> {
        None
    }

    /// Whether a power loss can change the files of a disk.
    fn has_unsynced_files(&self, _disk: Disk) -> bool {
        false
    }

    /// The lane of a message on a FIFO link.
    fn lane(&self, _msg: Msg) -> Lane {
        Lane::default()
    }

    /// Whether a node in this state has a socket that takes a message, if the message needs one.
    fn has_socket(&self, _state: Option<State>, _msg: Msg) -> bool {
        true
    }

    /// The connections that a node has closed, and on which it may still be sending. Each is given
    /// by its peer and its reset.
    fn closed_ends(&self, _me: NodeId, _state: State) -> Vec<(NodeId, Msg)> {
        Vec::new()
    }

    /// What a node without a socket answers to a packet: a refusal to a SYN, and otherwise a reset.
    fn refusal(&self, _msg: Msg) -> Option<Msg> {
        None
    }

    /// The message in which a protocol with sockets receives a notice.
    fn socket_event(&self, _notice: Notice) -> Option<Msg> {
        None
    }

    /// The protocol's own state within the state of a node with connections.
    fn protocol_state(&self, state: State) -> State {
        state
    }

    /// Whether the last step of a running system may have read its node's clock.
    fn has_read_clock(&self) -> bool {
        true
    }

    /// Whether a property of a running system may have read a clock.
    #[doc(hidden)]
    fn judges_by_clock(&self) -> bool {
        true
    }

    /// A client's next call, and the node that it calls; `None` when the client is done.
    fn next_call(&self, caller: &Caller) -> Option<(NodeId, Op)>;

    /// A client's next call and its node, with the workload's choices from `chooser`. In
    /// [`Machine::next_call`], each choice is 0.
    #[doc(hidden)]
    fn choose_call(&self, caller: &Caller, _chooser: &mut Chooser) -> Option<(NodeId, Op)> {
        self.next_call(caller)
    }

    /// Passes events to the monitors, and the node at which they happened, if it runs. Returns the
    /// monitors' new states, and the first property that a monitor saw violated, with the reason.
    fn watch(
        &self,
        monitors: Monitors,
        events: &[Event],
        node: Option<Running>,
    ) -> (Monitors, Option<(usize, String)>);

    /// The first property that a node violates by itself.
    fn breaks_alone(&self, node: Running) -> Option<usize>;

    /// The first property that two nodes violate together.
    fn breaks_together(&self, one: Running, other: Running) -> Option<usize>;

    /// The first property that a node violates, by itself or together with another node, which is
    /// returned too. A simulator calls this after every step.
    fn breaks(&self, me: Running, system: &System) -> Option<(usize, Option<NodeId>)> {
        first_violation(self, me, system)
    }

    /// Whether a property of the nodes or of the whole system holds, or the goal of a liveness
    /// property.
    fn holds(&self, property: usize, system: &System) -> bool;

    /// Whether this state triggers a leads-to property.
    fn is_owed(&self, property: usize, system: &System) -> bool;

    /// Whether the goal of a liveness property may read a clock in this state.
    #[doc(hidden)]
    fn goal_reads_clock(&self, _property: usize, _system: &System) -> bool {
        true
    }

    /// Whether the scenario calls this timer rare: it need not fire, and there is a budget for it.
    fn is_rare(&self, timer: Timer) -> bool;

    /// Whether the scenario declares that this reply to an operation means an unknown outcome.
    #[doc(hidden)]
    fn means_unknown(&self, _op: Op, _ret: Ret) -> bool {
        false
    }

    /// The verdict of a history's judge.
    fn judge(&self, property: usize, history: &Record) -> HistoryVerdict;

    /// The verdict of a history's judge. If the property is linearizability or sequential
    /// consistency, the second judge checks the history, too.
    #[doc(hidden)]
    fn judge_twice(
        &self,
        property: usize,
        history: &Record,
        _second: &SecondJudge,
    ) -> HistoryVerdict {
        self.judge(property, history)
    }

    /// The verdict of `property` on `history`, with the reason if the judge had nothing to compare.
    /// A `second` judge is also asked, if there is one.
    #[doc(hidden)]
    fn judged(&self, property: usize, history: &Record, second: Option<&SecondJudge>) -> Judged {
        let verdict = match second {
            Some(second) => self.judge_twice(property, history, second),
            None => self.judge(property, history),
        };
        Judged::new(verdict, None)
    }

    /// The state of the monitor of linearizability after `history`, if `property` depends on
    /// nothing else.
    #[doc(hidden)]
    fn linearizations(&self, _property: usize, _history: &Record) -> Option<Linearizations> {
        None
    }

    /// A value as text.
    fn show(&self, sort: Sort, number: u32) -> String;

    /// A digest of a value. It depends on nothing but the value.
    fn digest(&self, sort: Sort, number: u32) -> u64;

    /// The number of the same value in another machine of the same protocol.
    fn moved(&self, sort: Sort, number: u32, to: &dyn Model) -> u32;

    /// Moves the nodes of a running system to one that has the values of `to`, a machine of the
    /// same protocol. Returns that system with its number for `state`, or `None` if this machine is
    /// no running system. This machine has no nodes afterwards.
    #[doc(hidden)]
    fn move_nodes(&self, _state: State, _to: &dyn Model) -> Option<(Box<dyn Machine>, State)> {
        None
    }
}

/// [`Machine::breaks`], by way of the machine's answers for one node and for two.
pub(crate) fn first_violation(
    machine: &(impl Machine + ?Sized),
    me: Running,
    system: &System,
) -> Option<(usize, Option<NodeId>)> {
    let alone = machine.breaks_alone(me).map(|property| (property, None));
    let others = system.running().filter(|other| other.id != me.id);
    let beside = others.filter_map(|other| {
        machine.breaks_together(me, other).map(|property| (property, Some(other.id)))
    });
    alone.into_iter().chain(beside).min_by_key(|(property, _)| *property)
}

/// A machine that gives equal values equal numbers, so that worlds can be compared by their
/// numbers. The numbers depend on the order in which values were first seen, and so on threads.
/// Whatever is shown or chosen is therefore ordered by value.
pub trait Model: Machine + Send + Sync {
    /// A value as the protocol shows it to people. Traces store the text of [`Machine::show`].
    fn shown(&self, sort: Sort, number: u32) -> String {
        self.show(sort, number)
    }

    /// The names of the properties that a variant does not check, because it expects a violation of
    /// another one.
    fn properties_set_aside(&self) -> Vec<&'static str> {
        Vec::new()
    }

    /// What the scenario declares about its properties, besides their conditions.
    #[doc(hidden)]
    fn annotations(&self) -> &Annotations {
        Annotations::none()
    }

    /// Whether some evaluation of an `always` property so far may have read the fault budgets.
    #[doc(hidden)]
    fn may_have_read_budgets(&self) -> bool {
        true
    }

    /// Whether the scenario declares the choices of the steps with this input fair, or random.
    #[doc(hidden)]
    fn is_fair(&self, _input: Input) -> bool {
        false
    }

    /// Whether the scenario declares the choices of the steps with this input random.
    #[doc(hidden)]
    fn is_random(&self, _input: Input) -> bool {
        false
    }

    /// The role of each node that has one.
    fn node_roles(&self) -> Vec<Option<String>> {
        Vec::new()
    }

    /// The settings of the world.
    fn settings(&self) -> &Settings {
        self.schedule().settings()
    }

    /// The released view of the optional settings.
    fn schedule(&self) -> &Schedule {
        Schedule::unstated()
    }

    /// The number of calls in the scenario's final phase.
    fn final_calls(&self) -> usize {
        0
    }

    /// The call of the final phase with this index.
    fn final_call(&self, _index: usize) -> Option<FinalCall> {
        None
    }

    /// Why a quiescent system violates a property, if that is a monitor's verdict.
    fn failure_at_end(&self, _property: usize, _system: &System) -> Option<String> {
        None
    }

    /// Compares two values of a sort that has an order.
    fn compare(&self, sort: Sort, one: u32, other: u32) -> Ordering;

    /// Whether two messages or timers are the same enum variant, whatever it contains.
    fn same_kind(&self, sort: Sort, one: u32, other: u32) -> bool;

    /// The value after a renaming.
    fn renamed(&self, sort: Sort, number: u32, by: &Renaming) -> u32;

    /// A running system of `nodes` nodes. Its numbers are those of this machine, except for states:
    /// the state of a node has the node's number. It is faster if equal messages need not have
    /// equal numbers. A machine has at most one such system. Its log can be read after the system
    /// was dropped.
    fn live(&self, nodes: u8, finds_equals: bool) -> Box<dyn Machine>;

    /// A copy of this machine without any values yet.
    fn without_values(&self) -> Arc<dyn Model>;

    /// Like [`Model::without_values`], but faster, because it does not look for a
    /// [`disagreement`](Model::disagreement) among its values.
    fn without_audit(&self) -> Arc<dyn Model> {
        self.without_values()
    }

    /// A copy of this machine with the numbers of `other`, a machine of the same protocol.
    fn sharing(&self, other: &dyn Model) -> Arc<dyn Model>;

    /// A copy of this machine with the same numbers, whose clients identify their retries in the
    /// given way.
    #[doc(hidden)]
    fn with_retries(&self, _: Retries) -> Option<Arc<dyn Model>> {
        None
    }

    /// How the clients of this machine identify their retries.
    #[doc(hidden)]
    fn retries(&self) -> Retries {
        Retries::Exact
    }

    /// Describes a client's request or its response, given the states of its sender and its
    /// receiver; `None` for any other message.
    #[doc(hidden)]
    fn attempt(&self, _: Msg, _: [Option<State>; 2]) -> Option<Attempt<Msg>> {
        None
    }

    /// What the scenario needs, and its configuration or its world does not have.
    fn lacks(&self) -> Option<&'static str> {
        None
    }

    /// Whether states can be copied and compared. If not, only running systems are possible.
    fn keeps_states(&self) -> bool;

    /// Where the `Ord`, `Hash` and `Eq` of the protocol's types contradict each other, if they do.
    fn disagreement(&self) -> Option<String>;

    /// What the nodes do with their clocks, as far as it is known.
    fn clock_use(&self) -> ClockUse {
        ClockUse::Read
    }

    /// Whether a step at the horizon would have done something else at a later time.
    fn depends_on_horizon(&self) -> bool {
        false
    }

    /// Whether values can be serialized, so that the protocol can be deployed.
    fn is_deployable(&self) -> bool;

    /// A value as bytes, for networks and files.
    fn write(&self, sort: Sort, number: u32) -> Vec<u8>;

    /// The number of the value that these bytes encode; `None` if they encode none.
    fn read(&self, sort: Sort, bytes: &[u8]) -> Option<u32>;

    /// A digest of the types of a message's parts, which its bytes don't tell. By default it is
    /// the same for all messages, so a change of their types is not detected.
    fn msg_types(&self, _msg: Msg) -> u64 {
        0
    }

    /// The types of a disk's parts, in words. By default there are no words, so a change of the
    /// types is not detected.
    fn disk_types(&self, _disk: Disk) -> String {
        String::new()
    }

    /// The machine itself, for callers that know the protocol.
    fn as_any(&self) -> &dyn Any;

    /// The values that a machine with connections has besides those of the protocol.
    fn connection_values(&self) -> Option<&dyn Any> {
        None
    }
}

/// Methods for numbers that carry their sort.
pub trait Words: Machine {
    /// A value as text.
    fn words(&self, value: impl Numbered) -> String {
        self.show(sort_of(value), value.number())
    }

    /// A digest of a value.
    fn digest_of(&self, value: impl Numbered) -> u64 {
        self.digest(sort_of(value), value.number())
    }

    /// Translates `value` of this machine to the equal value in the machine `to`.
    fn move_to<V: Numbered>(&self, to: &dyn Model, value: V) -> V {
        V::new(self.moved(V::SORT, value.number(), to))
    }

    /// The outcome of a call as text.
    fn outcome(&self, outcome: &Outcome<Ret>) -> String {
        match outcome {
            Outcome::Ok(ret) => format!("Ok({})", self.words(*ret)),
            Outcome::Failed => "Failed".to_owned(),
            Outcome::Unknown => "Unknown".to_owned(),
        }
    }
}

impl<M: Machine + ?Sized> Words for M {}

fn sort_of<V: Numbered>(_: V) -> Sort {
    V::SORT
}

/// A timer that need not fire, and that `rare_timers` does not pay for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct FaultTimer {
    /// The named fault that the timer's firing is; `None` if it never fires.
    pub(crate) fault: Option<FaultId>,
    /// If the timer belongs to a connection: the peer, and the reset that a crash sends there.
    pub(crate) reset: Option<(NodeId, Msg)>,
    /// The connection to which the timer belongs. It is there exactly if `reset` is.
    pub(crate) connection: Option<ConnectionId>,
}

/// A call of the final phase.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct FinalCall {
    /// The client that makes the call.
    pub client: usize,
    /// The node that is called.
    pub node: NodeId,
    /// The operation.
    pub op: Op,
}

/// The environment of a step: the protocol, the context, and the sink for pending events.
pub struct StepEnv<'a, W> {
    /// The protocol.
    pub machine: &'a dyn Machine,
    /// Where the step puts its effects.
    pub out: &'a mut StepContext,
    /// Receives the effects that have to wait.
    pub pending: &'a mut W,
}
