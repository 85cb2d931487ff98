//! The machine of a scenario with connections. It wraps the protocol's machine, and works on ids,
//! so it is compiled once, and any scenario can get it from a setting.
//!
//! A node's state gains a socket table, messages become packets, and timers gain those of the
//! sockets. Disks, operations, results and monitors keep their ids. `step` has what a node does
//! with a packet, and `values` has the new values. The interpreter adds the rest: each direction of
//! a connection is a lane (`world::state::lanes`), and a crash resets the node's connections. An
//! open connection is pending among the timers of its ends, so that a crash finds it. A break is a
//! transition that sends a reset.

mod step;
mod values;

use std::any::Any;
use std::cmp::Ordering;
use std::ops::Deref;
use std::sync::Arc;

use seedbed_checkers::verdict::Verdict as HistoryVerdict;

use crate::protocol::connections::{BREAKS, ConnectionId, Health, Notice};
use crate::protocol::layers::ConnectionSettings;
use crate::protocol::named_fault::FaultId;
use crate::protocol::{Attempt, Chooser, Circumstances, Layers, NodeId, Retries};
use crate::world::second_judge::SecondJudge;
use crate::world::{
    Caller, ClockUse, Clocks, Disk, Event, FaultTimer, FinalCall, Input, Judged, Lane,
    Linearizations, Machine, Model, Monitors, Msg, Op, Record, Renaming, Ret, Running, Settings,
    Sort, State, StepContext, System, Timer, first_violation,
};
use crate::{delegate, forward_settings, released_steps};

use values::{Alarm, Mapping, Packet, Values};

/// Adds connections to a protocol's machine, if its scenario has them.
pub(super) fn if_needed(inner: Arc<dyn Model>, settings: &Settings) -> Arc<dyn Model> {
    let Some(connections) = inner.layers().connections else { return inner };
    let network = Network {
        connections,
        is_timed: settings.clocks != Clocks::Asynchronous,
        round_trip: settings.delay.map(|(least, most)| (2 * least, 2 * most)),
        breaks: inner.layers().fault_id(BREAKS.name).expect("connections can break"),
        settings: inner.settings().clone(),
    };
    Arc::new(Connected { inner, network: Arc::new(network), values: Arc::new(Values::new()) })
}

/// A protocol's machine, or its running system, with connections.
struct Connected<M> {
    inner: M,
    network: Arc<Network>,
    values: Arc<Values>,
}

/// What the steps need to know of the scenario.
struct Network {
    connections: ConnectionSettings,
    is_timed: bool,
    /// The least and the most units that a message and its answer take, if that is bounded.
    round_trip: Option<(u32, u32)>,
    /// The id of [`BREAKS`].
    breaks: FaultId,
    settings: Settings,
}

impl<M> Connected<M> {
    /// Wraps `inner`, which has the same ids, in this machine's network and values.
    fn around<N>(&self, inner: N) -> Connected<N> {
        Connected { inner, network: Arc::clone(&self.network), values: Arc::clone(&self.values) }
    }

    /// Wraps `inner`, which has no values yet, in this machine's network.
    fn afresh(&self, inner: Arc<dyn Model>) -> Arc<dyn Model> {
        Arc::new(Connected { values: Arc::new(Values::new()), ..self.around(inner) })
    }

    /// A running node as the protocol's machine knows it.
    fn unwrapped(&self, node: Running) -> Running {
        Running { state: self.values.host(node.state).state, ..node }
    }

    fn reset(&self, connection: ConnectionId) -> Msg {
        self.values.msg(Packet::Reset(connection))
    }
}

fn values_of(model: &dyn Model) -> &Arc<Values> {
    let values = model.connection_values().and_then(|values| values.downcast_ref());
    values.expect("the other machine has connections, too")
}

// The default of a provided method would hide the answer of the inner machine.
#[deny(clippy::missing_trait_methods)]
impl<M: Deref<Target: Machine>> Machine for Connected<M> {
    released_steps!();

    fn handle(
        &self,
        me: NodeId,
        state: State,
        input: Input,
        ctx: &mut StepContext,
        circumstances: Option<&mut Circumstances>,
    ) -> State {
        let mut usual = Circumstances::default();
        step::take(self, me, state, input, ctx, circumstances.unwrap_or(&mut usual))
    }

    fn fault_timer(&self, timer: Timer) -> Option<FaultTimer> {
        match self.values.alarm(timer) {
            Alarm::Own(timer) => self.inner.fault_timer(timer),
            Alarm::Break { connection, peer } => {
                // A connection that carries messages one way needs to break only at its sender: the
                // receiver can tell no difference.
                let fires = self.network.connections.is_explicit || peer == connection.server;
                let reset = Some((peer, self.reset(connection)));
                Some(FaultTimer {
                    fault: fires.then_some(self.network.breaks),
                    reset,
                    connection: Some(connection),
                })
            }
            Alarm::Timeout(_) | Alarm::Read(_) => None,
        }
    }

    fn is_rare(&self, timer: Timer) -> bool {
        match self.values.alarm(timer) {
            Alarm::Own(timer) => self.inner.is_rare(timer),
            Alarm::Break { .. } => true,
            Alarm::Timeout(_) | Alarm::Read(_) => false,
        }
    }

    fn lane(&self, msg: Msg) -> Lane {
        self.values.packet(msg).lane()
    }

    fn has_socket(&self, state: Option<State>, msg: Msg) -> bool {
        let Some(connection) = self.values.packet(msg).connection() else { return true };
        let socket = state.and_then(|state| self.values.host(state).table.sockets.get(&connection));
        socket.is_some_and(|socket| matches!(socket.health, Health::Open | Health::Closed))
    }

    fn closed_ends(&self, me: NodeId, state: State) -> Vec<(NodeId, Msg)> {
        let sockets = self.values.host(state).table.sockets.iter();
        let closed = sockets.filter(|(_, socket)| socket.health == Health::Closed);
        closed.map(|(connection, _)| (connection.peer(me), self.reset(*connection))).collect()
    }

    fn refusal(&self, msg: Msg) -> Option<Msg> {
        match self.values.packet(msg) {
            Packet::Syn(connection, _) => Some(self.values.msg(Packet::Refusal(connection))),
            packet => packet.connection().map(|connection| self.reset(connection)),
        }
    }

    fn protocol_state(&self, state: State) -> State {
        self.values.host(state).state
    }

    fn watch(
        &self,
        monitors: Monitors,
        events: &[Event],
        node: Option<Running>,
    ) -> (Monitors, Option<(usize, String)>) {
        let own = |event: &Event| match *event {
            Event::Sent(from, to, msg) => {
                self.values.packet(msg).payload().map(|msg| Event::Sent(from, to, msg))
            }
            event => Some(event),
        };
        match Vec::from_iter(events.iter().filter_map(own)) {
            events if events.is_empty() => (monitors, None),
            events => self.inner.watch(monitors, &events, node.map(|node| self.unwrapped(node))),
        }
    }

    fn breaks_alone(&self, node: Running) -> Option<usize> {
        self.inner.breaks_alone(self.unwrapped(node))
    }

    fn breaks_together(&self, one: Running, other: Running) -> Option<usize> {
        self.inner.breaks_together(self.unwrapped(one), self.unwrapped(other))
    }

    fn breaks(&self, me: Running, system: &System) -> Option<(usize, Option<NodeId>)> {
        first_violation(self, me, system)
    }

    fn show(&self, sort: Sort, number: u32) -> String {
        let inner = &|sort, number| self.inner.show(sort, number);
        self.values.stored_text(sort, number, self.network.connections.is_explicit, inner)
    }

    fn digest(&self, sort: Sort, number: u32) -> u64 {
        self.values.digest(sort, number, &|sort, number| self.inner.digest(sort, number))
    }

    fn moved(&self, sort: Sort, number: u32, to: &dyn Model) -> u32 {
        let id = &|sort, number| self.inner.moved(sort, number, to);
        self.values.map(sort, number, Mapping { id, node: &|node| node }, values_of(to))
    }

    fn move_nodes(&self, state: State, to: &dyn Model) -> Option<(Box<dyn Machine>, State)> {
        let (inner, own_state) = self.inner.move_nodes(self.protocol_state(state), to)?;
        let id = &|sort, number| match sort {
            Sort::State => own_state.0,
            _ => self.inner.moved(sort, number, to),
        };
        let values = Arc::clone(values_of(to));
        let mapping = Mapping { id, node: &|node| node };
        let state = State(self.values.map(Sort::State, state.0, mapping, &values));
        Some((Box::new(Connected { values, ..self.around(inner) }), state))
    }

    delegate! {
        fn layers() -> &Layers;
        fn has_unsynced_files(disk: Disk) -> bool;
        fn socket_event(notice: Notice) -> Option<Msg>;
        fn has_read_clock() -> bool;
        fn judges_by_clock() -> bool;
        fn next_call(caller: &Caller) -> Option<(NodeId, Op)>;
        fn choose_call(caller: &Caller, chooser: &mut Chooser) -> Option<(NodeId, Op)>;
        fn means_unknown(op: Op, ret: Ret) -> bool;
        fn holds(property: usize, system: &System) -> bool;
        fn is_owed(property: usize, system: &System) -> bool;
        fn goal_reads_clock(property: usize, system: &System) -> bool;
        fn judge(property: usize, history: &Record) -> HistoryVerdict;
        fn judge_twice(property: usize, history: &Record, second: &SecondJudge) -> HistoryVerdict;
        fn judged(property: usize, history: &Record, second: Option<&SecondJudge>) -> Judged;
        fn linearizations(property: usize, history: &Record) -> Option<Linearizations>;
    }
}

impl Connected<Arc<dyn Model>> {
    /// The protocol's own message or timer within an input, if it has one.
    fn own_input(&self, input: Input) -> Option<Input> {
        match input {
            Input::Recv(from, msg) => {
                self.values.packet(msg).payload().map(|msg| Input::Recv(from, msg))
            }
            Input::Fired(timer) => match self.values.alarm(timer) {
                Alarm::Own(timer) => Some(Input::Fired(timer)),
                _ => None,
            },
            _ => None,
        }
    }
}

#[deny(clippy::missing_trait_methods)]
impl Model for Connected<Arc<dyn Model>> {
    forward_settings!();

    fn shown(&self, sort: Sort, number: u32) -> String {
        let inner = &|sort, number| self.inner.shown(sort, number);
        self.values.shown_text(sort, number, self.network.connections.is_explicit, inner)
    }

    fn compare(&self, sort: Sort, one: u32, other: u32) -> Ordering {
        let [(one, ours), (other, theirs)] = [one, other].map(|it| self.values.split(sort, it));
        one.cmp(&other).then_with(|| match ours.zip(theirs) {
            Some((ours, theirs)) if ours != theirs => self.inner.compare(sort, ours, theirs),
            _ => ours.is_some().cmp(&theirs.is_some()),
        })
    }

    fn same_kind(&self, sort: Sort, one: u32, other: u32) -> bool {
        match [one, other].map(|it| self.values.split(sort, it)) {
            [(_, Some(ours)), (_, Some(theirs))] => self.inner.same_kind(sort, ours, theirs),
            [(one, None), (other, None)] => one.variant == other.variant,
            _ => false,
        }
    }

    fn renamed(&self, sort: Sort, number: u32, by: &Renaming) -> u32 {
        let id = &|sort, number| self.inner.renamed(sort, number, by);
        self.values.map(sort, number, Mapping { id, node: &|node| by.node(node) }, &self.values)
    }

    /// A packet has the id of its message, so equal messages need equal ids.
    fn live(&self, nodes: u8, _: bool) -> Box<dyn Machine> {
        Box::new(self.around(self.inner.live(nodes, true)))
    }

    fn without_values(&self) -> Arc<dyn Model> {
        self.afresh(self.inner.without_values())
    }

    fn without_audit(&self) -> Arc<dyn Model> {
        self.afresh(self.inner.without_audit())
    }

    fn sharing(&self, other: &dyn Model) -> Arc<dyn Model> {
        let values = Arc::clone(values_of(other));
        Arc::new(Connected { values, ..self.around(self.inner.sharing(other)) })
    }

    fn with_retries(&self, retries: Retries) -> Option<Arc<dyn Model>> {
        Some(Arc::new(self.around(self.inner.with_retries(retries)?)))
    }

    fn attempt(&self, msg: Msg, ends: [Option<State>; 2]) -> Option<Attempt<Msg>> {
        let packet = self.values.packet(msg);
        let ends = ends.map(|end| end.map(|state| self.protocol_state(state)));
        let attempt = self.inner.attempt(packet.payload()?, ends)?;
        let retired = self.values.msg(packet.map(|_| attempt.retired, |it| it));
        Some(Attempt { retired, ..attempt })
    }

    fn write(&self, sort: Sort, number: u32) -> Vec<u8> {
        if sort != Sort::Msg {
            return self.inner.write(sort, number);
        }
        let packet = self.values.packet(Msg(number));
        let packet = packet.map(|msg| self.inner.write(sort, msg.0), |it| it);
        postcard::to_vec(&packet).expect("packets are plain values")
    }

    fn read(&self, sort: Sort, bytes: &[u8]) -> Option<u32> {
        if sort != Sort::Msg {
            return self.inner.read(sort, bytes);
        }
        let packet: Packet<&[u8]> = postcard::from_bytes(bytes).ok()?;
        let payload = match packet.payload() {
            Some(bytes) => Some(Msg(self.inner.read(sort, bytes)?)),
            None => None,
        };
        Some(self.values.msg(packet.map(|_| payload.expect("it has a payload"), |it| it)).0)
    }

    fn is_fair(&self, input: Input) -> bool {
        self.own_input(input).is_some_and(|input| self.inner.is_fair(input))
    }

    fn is_random(&self, input: Input) -> bool {
        self.own_input(input).is_some_and(|input| self.inner.is_random(input))
    }

    fn msg_types(&self, msg: Msg) -> u64 {
        self.values.packet(msg).payload().map_or(0, |msg| self.inner.msg_types(msg))
    }

    fn connection_values(&self) -> Option<&dyn Any> {
        Some(&self.values)
    }

    delegate! {
        fn properties_set_aside() -> Vec<&'static str>;
        fn annotations() -> &crate::world::Annotations;
        fn may_have_read_budgets() -> bool;
        fn node_roles() -> Vec<Option<String>>;
        fn final_calls() -> usize;
        fn final_call(index: usize) -> Option<FinalCall>;
        fn failure_at_end(property: usize, system: &System) -> Option<String>;
        fn retries() -> Retries;
        fn lacks() -> Option<&'static str>;
        fn keeps_states() -> bool;
        fn disagreement() -> Option<String>;
        fn clock_use() -> ClockUse;
        fn depends_on_horizon() -> bool;
        fn is_deployable() -> bool;
        fn disk_types(disk: Disk) -> String;
        fn as_any() -> &dyn Any;
    }
}
