//! The part of a scenario that needs the protocol's types. It is compiled again for each protocol,
//! so every method here costs build time, and whatever can work on ids belongs elsewhere.

use std::any::Any;
use std::fmt::Debug;
use std::sync::{Arc, Mutex};

use crate::protocol::{Chooser, Circumstances, NodeId, Retries, Shown};
use crate::world::second_judge::SecondJudge;
use crate::world::{
    Caller, Event, Input, Judged, Linearizations, Op, Record, Running, Sort, State, StepContext,
    System,
};

use super::table::Erased;
use super::values::{Sent, Values};

/// An input of a node, and what the step needs besides its [`StepContext`].
#[derive(Clone, Copy)]
pub struct Step<'a> {
    pub me: NodeId,
    pub input: Input,
    pub values: &'a Values,
    pub retries: Retries,
}

/// Which of a step's results get the id of an equal value. The others get fresh ids, which is
/// faster.
#[derive(Clone, Copy)]
pub struct Interning {
    pub msgs: bool,
    pub disks: bool,
}

impl Interning {
    /// Equal values always have equal ids, as the model checker needs.
    pub const ALL: Interning = Interning { msgs: true, disks: true };
}

/// A running node with its state.
#[derive(Clone, Copy)]
pub struct NodeState<'a> {
    pub node: Running,
    pub state: &'a dyn Any,
}

/// Looks up the state of a node, given the id that a [`System`] has for it.
pub type States<'a, 'f> = &'f dyn Fn(NodeId, State) -> Option<&'a dyn Any>;

/// A condition of the property with this index.
#[derive(Clone, Copy)]
pub enum Condition {
    /// The property holds, or the goal of a liveness property is reached.
    Holds(usize),
    /// The state triggers a leads-to property.
    IsOwed(usize),
}

/// The result of a [`Condition`].
#[derive(Clone, Copy)]
pub struct Evaluation {
    pub is_true: bool,
    pub has_read_clock: bool,
    /// Whether the condition has had access to the fault budgets.
    pub may_have_read_budgets: bool,
}

/// The handlers, the workload and the properties of a scenario. A property is identified by its
/// index. The caller notes whose code runs, except for properties, which it does not know.
pub trait Handlers: Any + Send + Sync {
    /// The protocol's configuration.
    fn config(&self) -> &dyn Any;

    /// The contents of a disk before the first save.
    fn empty_disk(&self) -> Box<dyn Erased>;

    /// The monitors before the first event.
    fn fresh_monitors(&self) -> Box<dyn Erased>;

    /// Takes a step from an interned state, and interns its results. Returns the state after the
    /// step, and whether the step read its clock.
    fn step(
        &self,
        step: Step<'_>,
        state: State,
        ctx: &mut StepContext,
        circumstances: Option<&mut Circumstances>,
    ) -> (State, bool);

    /// Takes the same step, but interns nothing. Returns its effects and the next state as text.
    fn describe_step(
        &self,
        step: Step<'_>,
        state: State,
        ctx: &mut StepContext,
        circumstances: Option<&mut Circumstances>,
    ) -> String;

    /// A client's next call, with the workload's choices from `chooser`.
    fn next_call(
        &self,
        values: &Values,
        caller: &Caller,
        chooser: &Mutex<Chooser>,
    ) -> Option<(NodeId, Op)>;

    /// Passes events to the monitors. Returns the first monitor that saw a violation, by its index
    /// among the monitors, with the reason.
    fn watch(
        &self,
        values: &Values,
        sent: Option<&dyn Sent>,
        monitors: &mut dyn Any,
        events: &[Event],
        node: Option<NodeState<'_>>,
    ) -> Option<(usize, String)>;

    /// The first property that a node violates by itself.
    fn breaks_alone(&self, values: &Values, node: NodeState<'_>) -> Option<usize>;

    /// The first property that two nodes violate together.
    fn breaks_together(&self, values: &Values, nodes: [NodeState<'_>; 2]) -> Option<usize>;

    /// Evaluates a condition on a global state. A running system has `monitors` that are not
    /// among its values.
    fn evaluate<'a>(
        &'a self,
        condition: Condition,
        values: &'a Values,
        system: &'a System,
        states: States<'a, '_>,
        monitors: Option<&'a dyn Erased>,
    ) -> Evaluation;

    /// The verdict of a property on a history, which the `second` judge must confirm. Each judge
    /// that the property asks adds to `monitors` the state of its monitor, or that it has none.
    fn judge(
        &self,
        property: usize,
        values: &Values,
        history: &Record,
        second: Option<&SecondJudge>,
        monitors: Option<&Mutex<Vec<Option<Linearizations>>>>,
    ) -> Judged;

    /// A value as the protocol shows it to people; `None` for the monitors.
    fn shown(&self, sort: Sort, value: &dyn Any) -> Option<Shown>;

    /// The role that the protocol gives a node.
    fn node_role(&self, node: NodeId) -> Option<&'static str>;

    /// The nodes of a running system, none of which has booted.
    fn live(self: Arc<Self>, nodes: u8) -> Box<dyn LiveNodes>;
}

/// The state of a node in a running system. Unlike an [`Erased`] value, it need not be possible to
/// copy or compare it.
pub trait LiveState: Any + Debug {
    /// A digest that depends on nothing but the state.
    fn state_digest(&self) -> u64;
}

impl<P: Any + Debug + std::hash::Hash> LiveState for P {
    fn state_digest(&self) -> u64 {
        crate::world::digest_of(self)
    }
}

/// The nodes of a running system, whose states change in place, and the messages that they sent.
pub trait LiveNodes {
    /// Takes a step, and returns whether it read its clock.
    fn step(
        &mut self,
        step: Step<'_>,
        interning: Interning,
        ctx: &mut StepContext,
        circumstances: Option<&mut Circumstances>,
    ) -> bool;

    /// See [`Machine::breaks`](crate::world::Machine::breaks), which runs after every step.
    fn breaks(
        &self,
        values: &Values,
        me: Running,
        system: &System,
    ) -> Option<(usize, Option<NodeId>)>;

    /// The state of a node, if it has booted.
    fn state(&self, node: NodeId) -> Option<&dyn LiveState>;

    /// The messages that are not interned.
    fn sent(&self) -> &dyn Sent;

    /// Takes away the messages that are not interned.
    fn take_sent(&mut self) -> Box<dyn Sent>;
}
