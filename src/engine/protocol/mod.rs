//! Protocols as sans-IO state machines: the state of a node, and two deterministic functions.
//!
//! [`Protocol::boot`] starts a node, and [`Protocol::step`] handles one input. Both use only their
//! [`Context`], and never access a clock, a socket, a file or a random number generator directly.
//! The simulator, the model checker and the runtime can therefore all run the same code.
//!
//! The order of effects matters, because a crash in the middle of a step keeps only a prefix of
//! them. If data must be on disk before a message is sent, save (and sync) it first.

mod bugs;
mod comparison;
pub mod connections;
mod context;
pub mod files;
#[doc(hidden)]
pub mod identity;
#[doc(hidden)]
pub mod layers;
mod mark;
#[doc(hidden)]
pub mod named_fault;
pub(crate) mod names;
#[doc(hidden)]
pub mod notes;
mod shown;
mod topology;

pub use bugs::{Bug, Bugs};

pub use context::{Attempt, Chance, Choice, Chooser, Context, Layer, Reading, Retries, StepBuffer};
#[doc(hidden)]
pub use context::{Observed, Outputs, Surroundings, recover_files};
#[doc(hidden)]
pub use layers::{Circumstances, Layers};
pub use mark::{Marker, Name, Subject};
pub use named_fault::NamedFault;
pub use shown::Shown;
pub use topology::Topology;

use std::fmt::{self, Debug, Display};
use std::hash::Hash;

use serde::{Deserialize, Serialize};

/// The bounds on a protocol's messages, timers, disk, operations and return values.
///
/// Different values must have different `Debug` output, because traces store values as text.
pub trait Value: Clone + Eq + Hash + Debug + Send + Sync + 'static {}

impl<T: Clone + Eq + Hash + Debug + Send + Sync + 'static> Value for T {}

/// A distributed protocol, written as a sans-IO state machine. The implementing type is the
/// volatile state of one node.
///
/// `Hash` identifies a state in logs and digests. It must cover the whole state, or at least the
/// part that an external library exposes. If nodes have different roles, make the state an enum.
/// The macro [`types!`](crate::types) defines the associated types; the default of each is `()`.
#[doc(alias("actor", "state machine"))]
pub trait Protocol: Debug + Hash + Sized + 'static {
    /// The configuration. It is read-only, and not part of the state.
    type Config: Debug + Clone + Send + Sync + 'static;
    /// The messages between nodes.
    type Msg: Value;
    /// The names of a node's timers. Arming a timer that is already armed replaces it.
    type Timer: Value;
    /// The contents of a node's disk, which survive a crash.
    type Disk: Value + Default;
    /// The operations that clients can call.
    type Op: Value;
    /// The return values of calls.
    type Ret: Value;

    /// Starts a node, for the first time or after a crash. [`Context::disk`] returns the data that
    /// survived.
    #[doc(alias("init", "on_start", "recover"))]
    fn boot(ctx: &mut Context<'_, Self>) -> Self;

    /// Handles one input: updates the node's state, and records effects in `ctx`.
    ///
    /// The function must be deterministic: equal states, inputs, disks and choices must give equal
    /// states and effects.
    #[doc(alias("handler", "on_msg"))]
    fn step(&mut self, input: Input<Self>, ctx: &mut Context<'_, Self>);

    /// The role of a node, such as `store`, by which counterexamples name it. If several nodes have
    /// the same role, they are numbered: `client 1`, `client 2`.
    ///
    /// By default a node has no role, and is shown by its identifier, such as `n0`.
    /// `Scenario::node_names` overrides this function. A node's name also replaces its identifier
    /// inside values and in the reasons of violations, except in double quotes.
    fn node_role(_node: NodeId, _config: &Self::Config) -> Option<&'static str> {
        None
    }

    /// How counterexamples show a message: see [`show!`](crate::show).
    ///
    /// The default of every `show_` function is the `Debug` output. Trace files store that output
    /// in any case, so changing these functions invalidates no saved trace.
    fn show_msg(msg: &Self::Msg) -> Shown {
        Shown::debug(msg)
    }

    /// How counterexamples show a timer. A text in lower case is read as a noun phrase, as in
    /// "n0's election timeout fires".
    fn show_timer(timer: &Self::Timer) -> Shown {
        Shown::debug(timer)
    }

    /// How counterexamples show an operation.
    fn show_op(op: &Self::Op) -> Shown {
        Shown::debug(op)
    }

    /// How counterexamples show a return value.
    fn show_ret(ret: &Self::Ret) -> Shown {
        Shown::debug(ret)
    }

    /// How counterexamples show the contents of a disk.
    fn show_disk(disk: &Self::Disk) -> Shown {
        Shown::debug(disk)
    }

    /// How counterexamples show the state of a node. They list the fields that a step changes.
    fn show_state(state: &Self) -> Shown {
        Shown::debug(state)
    }

    /// Shows an operation whose type only the configuration knows, as with recipes.
    #[doc(hidden)]
    fn show_erased_op(op: &Self::Op, _: &Self::Config) -> Shown {
        Self::show_op(op)
    }

    /// Shows a return value whose type only the configuration knows.
    #[doc(hidden)]
    fn show_erased_ret(ret: &Self::Ret, _: &Self::Config) -> Shown {
        Self::show_ret(ret)
    }

    /// Whether the configuration itself enables a bug. Only protocols whose configuration has
    /// deprecated fields for bugs implement this.
    #[doc(hidden)]
    fn has_bug(_: &Self::Config, _: &dyn std::any::Any) -> bool {
        false
    }

    /// New classes of merged states, if this is the adapter of a library.
    #[doc(hidden)]
    fn state_classes() -> Option<std::sync::Arc<dyn identity::StateClasses>> {
        None
    }
}

/// Defines the associated types of a protocol. The default of each is `()`.
///
/// In an `impl Protocol`, `types!(Msg = u32);` defines all six associated types: `Config`, `Msg`,
/// `Timer`, `Disk`, `Op` and `Ret`. Name those that you need, in any order. They must be `pub` if
/// the protocol's type is.
#[macro_export]
macro_rules! types {
    ($($name:ident = $type:ty),* $(,)?) => {
        $(type $name = $type;)*
        $crate::types!(@default Config [$($name)*]);
        $crate::types!(@default Msg [$($name)*]);
        $crate::types!(@default Timer [$($name)*]);
        $crate::types!(@default Disk [$($name)*]);
        $crate::types!(@default Op [$($name)*]);
        $crate::types!(@default Ret [$($name)*]);
    };
    (@default Config [Config $($rest:ident)*]) => {};
    (@default Msg [Msg $($rest:ident)*]) => {};
    (@default Timer [Timer $($rest:ident)*]) => {};
    (@default Disk [Disk $($rest:ident)*]) => {};
    (@default Op [Op $($rest:ident)*]) => {};
    (@default Ret [Ret $($rest:ident)*]) => {};
    (@default $name:ident [$other:ident $($rest:ident)*]) => {
        $crate::types!(@default $name [$($rest)*]);
    };
    (@default $name:ident []) => { type $name = (); };
}

/// A protocol that can be model-checked, because its states can be cloned and compared.
#[doc(alias = "model-checkable")]
#[diagnostic::on_unimplemented(
    message = "`{Self}` can't be model-checked, because its states can't be cloned and compared",
    note = "derive `Clone, Debug, PartialEq, Eq, Hash` for `{Self}`. If the state of an external \
            library prevents this, implement `seedbed::library::Library` instead"
)]
pub trait Checkable: Protocol + Clone + Eq + Send + Sync {}

impl<P: Protocol + Clone + Eq + Send + Sync> Checkable for P {}

/// An input to [`Protocol::step`].
pub enum Input<P: Protocol> {
    /// A message arrives from the given node.
    Recv(NodeId, P::Msg),
    /// A timer fires. The timer is no longer armed.
    Fired(P::Timer),
    /// A client process invokes an operation. The call stays open until this step or a later one
    /// completes it, for example with [`Context::reply`].
    Call(CallId, P::Op),
    /// A client process cancels its call. Unless this step completes the call, its outcome is
    /// unknown.
    Cancel(CallId),
}

/// An output of a step. The methods of [`Context`] record effects, and the engine performs them in
/// order.
#[doc(alias = "output action")]
pub enum Effect<P: Protocol> {
    /// Writes the node's disk. The write is durable after the next `Sync`, or at once if the
    /// scenario has no `power_losses` budget.
    Save(P::Disk),
    /// Makes all earlier saves durable.
    Sync,
    /// Sends a message. A node may send messages to itself.
    Send(NodeId, P::Msg),
    /// Sets a timer, or restarts it if it is armed.
    Arm(P::Timer, Delay),
    /// Cancels a timer, if it is armed.
    Disarm(P::Timer),
    /// Sends one item of a streamed response. The call stays open.
    Item(CallId, P::Ret),
    /// Completes a call.
    Reply(CallId, Outcome<P::Ret>),
    /// Emits a mark, for monitors and as a coverage point.
    Mark(Mark),
}

/// The identifier of a node. Nodes are numbered from 0, and traces show them as `n0`, `n1`, and so
/// on, unless they have [names](Protocol::node_role).
#[doc(alias = "replica id")]
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Deserialize)]
pub struct NodeId(pub u8);

impl NodeId {
    /// The identifiers of the first `n` nodes, in ascending order.
    pub fn all(n: u8) -> impl DoubleEndedIterator<Item = NodeId> + Clone {
        (0..n).map(NodeId)
    }

    /// The node's number, as an index.
    pub fn index(self) -> usize {
        usize::from(self.0)
    }
}

/// The identifier of a logical client process, as in a Jepsen history.
///
/// A process makes one call at a time. If the outcome of a call is unknown, the process retires,
/// and its client continues as a new process. With `n` clients, process `p` belongs to client `p
/// mod n`.
#[doc(alias = "logical process")]
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Deserialize)]
pub struct ProcessId(pub u16);

/// The identifier of a call: its process, and its sequence number among the calls of the same
/// *client*.
///
/// When a client continues as a new process, the sequence numbers continue, too. Traces show the
/// first call of process 1 as `p1#0`.
#[doc(alias = "operation id")]
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct CallId {
    /// The calling process.
    pub process: ProcessId,
    /// The number of the call among those of its client, from 0.
    pub number: u16,
}

/// The outcome of a call. The variants correspond to Jepsen's `:ok`, `:fail` and `:info`.
#[doc(alias = "completion")]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Outcome<R> {
    /// The call took effect and returned a value.
    Ok(R),
    /// The call did not take effect, and never will.
    Failed,
    /// The call may have taken effect, or may still do so.
    Unknown,
}

impl<R> Outcome<R> {
    /// Applies a function to the return value of an `Ok` outcome, and leaves other outcomes
    /// unchanged.
    pub fn map<T>(self, to: impl FnOnce(R) -> T) -> Outcome<T> {
        match self {
            Outcome::Ok(ret) => Outcome::Ok(to(ret)),
            Outcome::Failed => Outcome::Failed,
            Outcome::Unknown => Outcome::Unknown,
        }
    }
}

/// The duration of a timer, in the scenario's time units. The engine chooses a value between the
/// inclusive bounds.
///
/// A `u32` or a `RangeInclusive<u32>` converts to a `Delay`.
#[doc(alias = "duration")]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Delay {
    /// The shortest duration.
    pub lo: u32,
    /// The longest duration.
    pub hi: u32,
}

impl From<u32> for Delay {
    fn from(units: u32) -> Self {
        Delay { lo: units, hi: units }
    }
}

impl From<std::ops::RangeInclusive<u32>> for Delay {
    fn from(units: std::ops::RangeInclusive<u32>) -> Self {
        assert!(units.start() <= units.end(), "an empty range of delays");
        Delay { lo: *units.start(), hi: *units.end() }
    }
}

impl<P: Protocol> Clone for Input<P> {
    fn clone(&self) -> Self {
        match self {
            Input::Recv(from, msg) => Input::Recv(*from, msg.clone()),
            Input::Fired(timer) => Input::Fired(timer.clone()),
            Input::Call(call, op) => Input::Call(*call, op.clone()),
            Input::Cancel(call) => Input::Cancel(*call),
        }
    }
}

impl<P: Protocol> Debug for Input<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Input::Recv(from, msg) => write!(f, "Recv({from}, {msg:?})"),
            Input::Fired(timer) => write!(f, "Fired({timer:?})"),
            Input::Call(call, op) => write!(f, "Call({call}, {op:?})"),
            Input::Cancel(call) => write!(f, "Cancel({call})"),
        }
    }
}

impl<P: Protocol> Clone for Effect<P> {
    fn clone(&self) -> Self {
        match self {
            Effect::Save(disk) => Effect::Save(disk.clone()),
            Effect::Sync => Effect::Sync,
            Effect::Send(to, msg) => Effect::Send(*to, msg.clone()),
            Effect::Arm(timer, delay) => Effect::Arm(timer.clone(), *delay),
            Effect::Disarm(timer) => Effect::Disarm(timer.clone()),
            Effect::Item(call, ret) => Effect::Item(*call, ret.clone()),
            Effect::Reply(call, outcome) => Effect::Reply(*call, outcome.clone()),
            Effect::Mark(mark) => Effect::Mark(*mark),
        }
    }
}

impl<P: Protocol> Debug for Effect<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Effect::Save(disk) => write_variant(f, "Save", &[disk]),
            Effect::Sync => f.write_str("Sync"),
            Effect::Send(to, msg) => write_variant(f, "Send", &[to, msg]),
            Effect::Arm(timer, delay) => write_variant(f, "Arm", &[timer, &(delay.lo..=delay.hi)]),
            Effect::Disarm(timer) => write_variant(f, "Disarm", &[timer]),
            Effect::Item(call, ret) => write_variant(f, "Item", &[call, ret]),
            Effect::Reply(call, outcome) => write_variant(f, "Reply", &[call, outcome]),
            Effect::Mark(mark) => write!(f, "Mark({} {})", mark.name, mark.value),
        }
    }
}

/// Writes a tuple variant on one line. It is not generic, so it is compiled once.
fn write_variant(f: &mut fmt::Formatter<'_>, name: &str, fields: &[&dyn Debug]) -> fmt::Result {
    write!(f, "{name}(")?;
    for (index, field) in fields.iter().enumerate() {
        write!(f, "{}{field:?}", if index == 0 { "" } else { ", " })?;
    }
    f.write_str(")")
}

impl Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "n{}", self.0)
    }
}

impl Debug for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Display::fmt(self, f)
    }
}

impl Display for ProcessId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "p{}", self.0)
    }
}

impl Debug for ProcessId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Display::fmt(self, f)
    }
}

impl Display for CallId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}#{}", self.process, self.number)
    }
}

impl Debug for CallId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Display::fmt(self, f)
    }
}

/// A named event that a protocol emits only for monitors and as a coverage point.
#[doc(alias = "coverage point")]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Mark {
    /// The name of the event, for example `enters`.
    pub name: &'static str,
    /// The subject, for example the number of a process, a token or a ballot.
    pub value: u64,
}
