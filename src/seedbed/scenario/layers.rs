//! The builder methods for named faults, power losses, files, lanes and connections, and the layers
//! that result from them.

use std::any::Any;
use std::sync::Arc;

use seedbed_engine::machines::{Values, downcast};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::protocol::connections::{BREAKS, ConnectionId, Notice, SocketEvent};
use crate::protocol::files::{self, FileDisk, Files, RecordCodec};
use crate::protocol::layers::{ConnectionSettings, DeclaredFault};
use crate::protocol::{Layers, NamedFault, NodeId, Protocol, Value, recover_files};
use crate::world::{BUDGET_MAX, Ignored, InFlight, Links, Msg, Params, SettingRow, Settings};

use super::draft::Declared;
use super::{Scenario, schema};

/// Named faults, power losses, files, lanes and connections.
impl<P: Protocol> Scenario<P> {
    /// Sets how often a named fault may happen in a run of the small world.
    /// `--set` knows the budget by the fault's name. Like any other budget, it is at most 10,000.
    ///
    /// As with the other budgets, the large world has ten times as many, unless the scenario calls
    /// [`large`](Self::large) or [`large_fault_budget`](Self::large_fault_budget).
    ///
    /// # Panics
    /// If another setting has the fault's name.
    pub fn fault_budget(mut self, fault: NamedFault, budget: u32) -> Self {
        self.declare().add_fault(fault);
        self.declare().schedule.settings_mut().state_budget(fault.name, budget);
        self
    }

    /// Sets how often a named fault may happen in a run of the large world.
    ///
    /// # Panics
    /// If another setting has the fault's name.
    pub fn large_fault_budget(mut self, fault: NamedFault, budget: u32) -> Self {
        self.declare().add_fault(fault);
        self.declare().large_budgets.push((fault.name, budget));
        self
    }

    /// Declares that the firing of some timers is a named fault. Like a [rare](Self::rare) timer,
    /// such a timer need not fire, but the fault's own budget pays for it.
    ///
    /// # Panics
    /// If another setting has the fault's name.
    pub fn fault_timers(
        mut self,
        fault: NamedFault,
        is_fault: impl Fn(&P::Timer) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.declare().add_fault(fault);
        let is_fault = move |timer: &dyn Any| is_fault(downcast(timer));
        self.declare().hooks.fault_timers.push((fault, Arc::new(is_fault)));
        self
    }

    /// Lets a boot ask [`Context::lost_power`](crate::protocol::Context::lost_power). Any crash
    /// may then be a power loss, within the budget `power_losses`, even if the node has nothing
    /// unsynced. The scenario need not have files.
    pub fn report_power_loss(mut self) -> Self {
        self.declare().reports_power_loss = true;
        self
    }

    /// Gives each node a directory of [files]. The budget `power_losses` says how many
    /// crashes are power losses.
    #[doc(alias("fsync", "filesystem"))]
    pub fn files(mut self) -> Self
    where
        P::Disk: FileDisk,
    {
        self.declare().hooks.is_durable = Some(|disk| downcast::<P::Disk>(disk).is_durable());
        self.recover = Some(recover_files);
        self
    }

    /// Like [`deployable`](Self::deployable), for a protocol with files. On real sockets, its nodes
    /// then use real files.
    pub fn deployable_on_files<R>(mut self) -> Self
    where
        R: Value + Serialize + DeserializeOwned,
        P: Protocol<Disk = Files<R>, Msg: Serialize + DeserializeOwned>,
    {
        self.declare().record_codec =
            Some(RecordCodec { encode: encode_record::<R>, decode: decode_record::<R> });
        self.files().deployable()
    }

    /// Makes links FIFO within each lane. Messages in different lanes may overtake each other, like
    /// those of different connections or streams.
    #[doc(alias = "streams")]
    pub fn lanes(mut self, lane: impl Fn(&P::Msg) -> u32 + Send + Sync + 'static) -> Self {
        self.declare().hooks.lane = Some(Arc::new(move |msg| lane(downcast(msg))));
        self.fifo()
    }

    /// Lets the protocol open and close [connections](crate::connections), with the methods of
    /// [`Sockets`](crate::connections::Sockets).
    #[doc(alias = "tcp")]
    pub fn sockets<M>(mut self) -> Self
    where
        P: Protocol<Msg = SocketEvent<M>>,
    {
        self.declare().hooks.socket_event = Some(socket_event::<P, M>);
        self.fifo()
    }

    /// Tells a protocol without sockets when one of its connections has broken or was refused, so
    /// that it can send again what may be lost. The node receives the connection's identifier as a
    /// message from its peer. This has no effect in a world without connections.
    ///
    /// Each connection carries messages one way, from its `client`. The sender learns of a break
    /// at once, or in a timed world possibly only after a further message. The receiver may never.
    #[doc(alias("reconnect", "disconnect"))]
    pub fn report_breaks(mut self) -> Self
    where
        P::Msg: From<ConnectionId>,
    {
        let declared = self.declare();
        declared.hooks.socket_event = Some(reported_break::<P>);
        declared.reports_breaks = true;
        self
    }
}

impl Declared {
    pub(super) fn has_connections(&self) -> bool {
        self.has_sockets() || self.schedule.settings().connections == Some(true)
    }

    fn has_sockets(&self) -> bool {
        self.hooks.socket_event.is_some() && !self.reports_breaks
    }

    fn add_fault(&mut self, fault: NamedFault) {
        if files::FAULTS.contains(&fault) || fault == BREAKS || self.faults.contains(&fault) {
            return;
        }
        let name = fault.name;
        let is_free =
            SettingRow::named(name).is_none() && self.faults.iter().all(|other| other.name != name);
        assert!(is_free, "`{name}` is the name of another setting");
        self.faults.push(fault);
    }

    /// The layers of a scenario that nothing changes any more.
    pub(super) fn layers(&self, params: &Params) -> Layers {
        let (schedule, has_files) = (self.schedule.settings(), self.hooks.is_durable.is_some());
        let unsteady = self.steady()..params.nodes;
        let positive = |value: Option<u32>| value.filter(|value| *value > 0);
        let connections = self.has_connections().then(|| ConnectionSettings {
            is_explicit: self.has_sockets(),
            window: positive(schedule.window),
            keep_alive: positive(schedule.keep_alive),
        });
        let of_files = files::FAULTS.into_iter().filter(|_| has_files);
        let faults = of_files.chain(connections.map(|_| BREAKS)).chain(self.faults.clone());
        let declared = |fault: NamedFault| DeclaredFault {
            fault,
            is_possible: positive(schedule.budget(fault.name)).is_some(),
        };
        let nodes = unsteady.filter(|node| *node < u64::BITS).map(|node| NodeId(node as u8));
        let faulty = nodes.filter(|node| schedule.node_may_fail(*node));
        Layers {
            faults: faults.map(declared).collect(),
            faulty_nodes: faulty.map(|node| 1 << node.0).sum(),
            reports_power_loss: self.reports_power_loss,
            files: has_files.then(|| schedule.write_order.unwrap_or_default()),
            record_codec: self.record_codec,
            has_lanes: self.hooks.lane.is_some() || connections.is_some(),
            connections,
            is_library: (self.new_state_classes)().is_some(),
            state_classes: self.state_classes.clone(),
        }
    }

    /// What the scenario's layers need, and its world does not have.
    pub(super) fn lack(&self, layers: &Layers, params: &Params) -> Option<&'static str> {
        let has_connections = layers.connections.is_some();
        if self.hooks.lane.is_some() && has_connections {
            Some("either lanes of its own or connections")
        } else if has_connections && *params != over_connections(params.clone()) {
            Some(
                "`links=fifo`, `in_flight=held`, and no `losses`, `duplicates` or `prompt`: \
                 connections retransmit, and lose messages only by `breaks` and crashes",
            )
        } else {
            None
        }
    }

    /// The budgets of the named faults in the large world.
    pub(super) fn large_budgets(&self) -> Settings {
        let factor = if self.enlarge.is_empty() { 10 } else { 1 };
        let mut large = Settings::default();
        for (name, budget) in self.schedule.settings().budgets() {
            large.state_budget(name, budget.saturating_mul(factor).min(BUDGET_MAX));
        }
        self.large_budgets.iter().for_each(|(name, budget)| large.state_budget(name, *budget));
        large
    }
}

/// The message in which a protocol with sockets receives a notice.
fn socket_event<P: Protocol<Msg = SocketEvent<M>>, M>(values: &Values, notice: Notice) -> Msg {
    intern_msg::<P>(values, notice.event())
}

/// The message in which a protocol without sockets learns that a connection has ended.
fn reported_break<P: Protocol<Msg: From<ConnectionId>>>(values: &Values, notice: Notice) -> Msg {
    let Notice::Closed(connection) = notice else {
        unreachable!("only sockets are accepted without a message, or have a window")
    };
    intern_msg::<P>(values, connection.into())
}

/// In this function, the compiler knows that a message is a value, even if its type is given.
fn intern_msg<P: Protocol>(values: &Values, msg: P::Msg) -> Msg {
    Msg(values.msgs.number(msg))
}

/// Returns `params` with the only model of links that connections have: reliable and FIFO.
pub(super) fn over_connections(params: Params) -> Params {
    let reliable = params.losses(0).duplicates(0).in_flight(InFlight::Held);
    reliable.links(Links::Fifo).ignored(Ignored::UsedUp).prompt(false)
}

/// Encodes a record after a digest of its types, which its bytes don't tell.
fn encode_record<R: Any + Serialize>(record: &dyn Any) -> Vec<u8> {
    let record: &R = record.downcast_ref().expect("it is a record of the protocol");
    let mut bytes = schema::digest(record).to_le_bytes().to_vec();
    postcard::to_extend(record, &mut bytes).expect("records are plain values");
    bytes
}

fn decode_record<R: Any + Serialize + DeserializeOwned>(bytes: &[u8]) -> Option<Box<dyn Any>> {
    let (types, bytes) = bytes.split_first_chunk()?;
    let record: R = postcard::from_bytes(bytes).ok()?;
    (schema::digest(&record) == u64::from_le_bytes(*types)).then(|| Box::new(record) as _)
}
