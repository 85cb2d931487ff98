//! Typed views of the global state, of a node and of the history: what a property reads.

use std::any::Any;
use std::fmt::Debug;
use std::marker::PhantomData;
use std::ops::Deref;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Mutex, OnceLock, PoisonError};

use seedbed_engine::machines::{Erased, Handlers, Interned, States, Values, downcast};

use crate::protocol::{CallId, NodeId, Outcome, Protocol};
use crate::world::panics::{Author, by, catch};
use crate::world::second_judge::SecondJudge;
use crate::world::{self, HistoryForm, Linearizations, Skip, Sort};

use super::Node;
use super::monitor::Watches;

/// The global state as a property sees it: nodes, disks, client processes, fault budgets and the
/// history. It does not include pending messages or timers.
///
/// It dereferences to the engine's untyped state, which has the parts that contain no values of the
/// protocol, such as the current `partition` and the fault budgets that are `left`.
#[doc(alias = "global state")]
pub struct System<'a, P: Protocol> {
    plain: &'a world::System,
    states: Vec<Option<&'a P>>,
    values: &'a Values,
    /// The monitors of a simulated system, which are not among the values.
    pub(super) live_monitors: Option<&'a dyn Erased>,
    has_read_clock: AtomicBool,
    /// Whether a property has had the untyped system, in which it can read the fault budgets.
    is_dereferenced: AtomicBool,
    /// The protocol's configuration.
    pub config: &'a P::Config,
    /// The history of the calls so far.
    pub history: Record<'a, P>,
}

/// The history of a run: the calls of each process, in program order. Failed calls are omitted.
#[doc(alias = "history")]
pub struct Record<'a, P: Protocol> {
    plain: &'a world::Record,
    values: &'a Values,
    /// The checker that must confirm verdicts on this history.
    pub(super) second_judge: Option<&'a SecondJudge>,
    /// Where a judge says why it has nothing to compare.
    pub(super) skip: Option<&'a OnceLock<Skip>>,
    /// Where a judge puts the state of its monitor of linearizability, if a search asks for it.
    pub(super) monitors: Option<&'a Mutex<Vec<Option<Linearizations>>>>,
    /// What shows operations and results in the protocol's words.
    pub(super) handlers: Option<&'a dyn Handlers>,
    /// The places of the calls whose replies mean an unknown outcome.
    pub(super) unknown: &'a [usize],
    protocol: PhantomData<fn(P) -> P>,
}

/// One call in a [`Record`].
///
/// Its times are *epochs*, which are logical: one call precedes another in real time if it returned
/// in an earlier epoch than the one in which the other was invoked.
pub struct Entry<'a, P: Protocol> {
    /// The identifier of the call.
    pub call: CallId,
    /// The node at which the operation was invoked.
    pub node: NodeId,
    /// The operation.
    pub op: &'a P::Op,
    /// The return value, or `None` if the call is open or its outcome is unknown.
    pub ret: Option<&'a P::Ret>,
    /// The items of the call's streamed response.
    pub items: Vec<&'a P::Ret>,
    /// The epoch of the invocation, or 0 if only program order is recorded.
    pub invoked: u32,
    /// The epoch of the response, or `None` as long as the call may still take effect.
    pub returned: Option<u32>,
}

impl<'a, P: Protocol> System<'a, P> {
    /// The typed view of an engine's state, for a caller that knows the protocol.
    ///
    /// # Panics
    /// If the state belongs to another protocol.
    #[doc(hidden)]
    pub fn of(plain: &'a world::System) -> Self {
        let machine = Interned::behind(&*plain.instance.machine);
        let states = |_, state| Some(machine.state_in(plain, state));
        System::new(plain, (machine.values(), downcast(machine.config())), &states)
    }

    pub(super) fn new(
        plain: &'a world::System,
        (values, config): (&'a Values, &'a P::Config),
        state: States<'a, '_>,
    ) -> Self {
        let mut states = Vec::with_capacity(plain.nodes.len());
        for (id, node) in (0..).map(NodeId).zip(&plain.nodes) {
            states.push(node.state.and_then(|it| state(id, it)).map(downcast));
        }
        let (history, has_read_clock) = (Record::new(&plain.history, values, None), false.into());
        let is_dereferenced = false.into();
        System {
            plain,
            states,
            values,
            live_monitors: None,
            has_read_clock,
            is_dereferenced,
            config,
            history,
        }
    }

    /// The time on a node's clock, in time units.
    pub fn clock(&self, node: NodeId) -> u32 {
        self.has_read_clock.store(true, Relaxed);
        self.plain.clock(node)
    }

    /// The monitors.
    pub(super) fn watches(&self) -> &'a Watches<P> {
        match self.live_monitors {
            Some(monitors) => downcast(monitors),
            None => self.values.monitors.get(self.plain.monitors.0),
        }
    }

    /// Whether [`System::clock`] was called.
    pub(super) fn has_read_clock(&self) -> bool {
        self.has_read_clock.load(Relaxed)
    }

    pub(super) fn is_dereferenced(&self) -> bool {
        self.is_dereferenced.load(Relaxed)
    }

    /// The state of a node that is up or paused, or `None` if the node is down or has not joined.
    pub fn state(&self, node: NodeId) -> Option<&'a P> {
        self.states[node.index()]
    }

    /// The running nodes: those that are up or paused.
    pub fn nodes(&self) -> impl Iterator<Item = Node<'a, P>> {
        let running = (0..).map(NodeId).zip(&self.plain.nodes).zip(&self.states);
        running.filter_map(|((id, node), state)| {
            let node = node.running(id)?;
            Some(Node::new(node, (*state)?, (self.values, self.config)))
        })
    }

    /// A client's last completed operation and its outcome, or `None` if there is none yet.
    pub fn last(&self, client: usize) -> Option<(&'a P::Op, Outcome<&'a P::Ret>)> {
        let (op, end) = self.plain.clients[client].last?;
        Some((self.values.ops.get(op.0), end.map(|ret| self.values.rets.get(ret.0))))
    }

    /// The contents of a node's disk that would survive any crash. The node need not be running.
    pub fn durable(&self, node: NodeId) -> &'a P::Disk {
        self.values.disks.get(self.plain.nodes[node.index()].durable().0)
    }

    /// Resolves the id of a message that is in flight, or that an action delivers.
    #[doc(hidden)]
    pub fn msg(&self, msg: world::Msg) -> &'a P::Msg {
        self.values.msgs.get(msg.0)
    }

    /// Resolves the id of a timer that is armed, or that an action fires.
    #[doc(hidden)]
    pub fn timer(&self, timer: world::Timer) -> &'a P::Timer {
        self.values.timers.get(timer.0)
    }
}

impl<P: Protocol> Deref for System<'_, P> {
    type Target = world::System;

    fn deref(&self) -> &world::System {
        self.is_dereferenced.store(true, Relaxed);
        self.plain
    }
}

impl<'a, P: Protocol> Record<'a, P> {
    /// The typed view of an engine's history, for a caller that knows the protocol.
    ///
    /// Reading its entries panics if the history belongs to another protocol.
    #[doc(hidden)]
    pub fn of(plain: &'a world::Record, instance: &'a world::Instance) -> Self {
        Record::new(plain, Interned::behind(&*instance.machine).values(), None)
    }

    pub(super) fn new(
        plain: &'a world::Record,
        values: &'a Values,
        second_judge: Option<&'a SecondJudge>,
    ) -> Self {
        Record {
            plain,
            values,
            second_judge,
            skip: None,
            monitors: None,
            handlers: None,
            unknown: &[],
            protocol: PhantomData,
        }
    }

    /// A copy of this history in which the calls at the places `unknown` are pending.
    pub(super) fn with_unknown(&self, unknown: &'a [usize]) -> Self {
        Record { unknown, ..*self }
    }

    /// The process under which the judges know the call at a place of the history.
    pub(super) fn process(&self, place: usize, call: CallId) -> u32 {
        judged_process(self.plain, self.unknown, place, call)
    }

    /// Notes why the judge has nothing to compare in this history, if that is so.
    pub(super) fn note_skip(&self, skip: Option<Skip>) {
        if let Some((noted, skip)) = self.skip.zip(skip) {
            noted.get_or_init(|| skip);
        }
    }

    /// Notes the result of `monitor`, if a search has asked for it. Otherwise a condition may have
    /// called the judge, and so reads the history.
    pub(super) fn note_linearizations(&self, monitor: &dyn Fn() -> Option<Linearizations>) {
        if let Some(monitors) = self.monitors {
            let state = monitor();
            monitors.lock().unwrap_or_else(PoisonError::into_inner).push(state);
        } else {
            world::Record::note_read();
        }
    }

    /// The name of the call at a place of the history.
    pub(super) fn name(&self, place: usize) -> String {
        let entry = self.plain.unwatched_entries().nth(place);
        entry.map(|entry| entry.call.to_string()).unwrap_or_default()
    }

    /// The calls at some places of the history, as the steps show them, with their results.
    pub(super) fn listed(&self, places: &[usize]) -> String {
        let entries = Vec::from_iter(self.unwatched_entries());
        let mut calls = Vec::new();
        for place in places {
            let Entry { call, op, ret, .. } = entries[*place];
            let ret = ret.map_or("?".to_owned(), |ret| shown(self.handlers, Sort::Ret, ret, ret));
            calls.push(format!("{call} {} -> {ret}", shown(self.handlers, Sort::Op, op, op)));
        }
        calls.join(", ")
    }

    /// The form in which the history is recorded.
    pub fn form(&self) -> HistoryForm {
        self.plain.form()
    }

    /// All calls, ordered by process and then in program order.
    ///
    /// # Panics
    /// If no history is recorded: see [`Scenario::history`](super::Scenario::history).
    pub fn entries(&self) -> impl Iterator<Item = Entry<'a, P>> + use<'a, P> {
        world::Record::note_read();
        self.unwatched_entries()
    }

    /// The [entries](Self::entries), for the judges that call `note_linearizations`.
    pub(super) fn unwatched_entries(&self) -> impl Iterator<Item = Entry<'a, P>> + use<'a, P> {
        let kept = self.plain.form() != HistoryForm::None;
        assert!(kept, "no history is kept: add `.history(HistoryForm::RealTime)` to the scenario");
        let Record { plain, values, unknown, .. } = *self;
        let ret = |ret: &world::Ret| values.rets.get(ret.0);
        with_outcomes(plain, unknown).map(move |(entry, is_known)| Entry {
            call: entry.call,
            node: entry.node,
            op: values.ops.get(entry.op.0),
            ret: if is_known { entry.ret.as_ref().map(ret) } else { None },
            items: entry.items.iter().map(ret).collect(),
            invoked: entry.invoked,
            returned: if is_known { entry.returned } else { None },
        })
    }
}

/// The calls of a history, each with whether its reply, if it has one, tells its outcome.
fn with_outcomes<'a>(
    plain: &'a world::Record,
    unknown: &'a [usize],
) -> impl Iterator<Item = (&'a world::Entry, bool)> {
    plain.unwatched_entries().enumerate().map(|(place, entry)| (entry, !unknown.contains(&place)))
}

/// A process has one pending call at most. So a call whose reply means an unknown outcome gets a
/// process of its own, because its client goes on.
fn judged_process(plain: &world::Record, unknown: &[usize], place: usize, call: CallId) -> u32 {
    let Some(rank) = unknown.iter().position(|other| *other == place) else {
        return call.process.0.into();
    };
    let last = plain.unwatched_entries().last().map_or(0, |entry| entry.call.process.0);
    u32::from(last) + 1 + rank as u32
}

/// A value in the protocol's words. A `show_` function that panics must not hide the violation, so
/// the value then has its `Debug` text.
fn shown(
    handlers: Option<&dyn Handlers>,
    sort: Sort,
    value: &dyn Any,
    plain: &dyn Debug,
) -> String {
    let words = catch(|| by(Author::Scenario, || handlers?.shown(sort, value)));
    words.ok().flatten().map_or_else(|| format!("{plain:?}"), |words| words.to_string())
}
