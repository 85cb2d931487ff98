//! What a machine knows of its scenario without the protocol's types.

use std::any::Any;
use std::sync::Arc;

use crate::protocol::connections::Notice;
use crate::protocol::{Attempt, Layers, NamedFault, NodeId};
use crate::world::{Annotations, Input, Msg, Property, Renaming, Settings, Sort, State};

use super::handlers::Handlers;
use super::table::Erased;
use super::values::Values;

/// A condition on a value of the protocol.
pub type Predicate = Arc<dyn Fn(&dyn Any) -> bool + Send + Sync>;

/// Renames the value with this id, and returns the id of the result.
pub type Rename = Arc<dyn Fn(&dyn Handlers, &Values, Sort, u32, &Renaming) -> u32 + Send + Sync>;

/// Whether the reply to an operation means an unknown outcome.
type IsUnknown = Arc<dyn Fn(&dyn Any, &dyn Any) -> bool + Send + Sync>;

/// Whether a declaration covers the choices of the steps with an input.
pub type InputTest = Arc<dyn Fn(&Values, Input) -> bool + Send + Sync>;

/// The lane of a message.
type LaneOf = Arc<dyn Fn(&dyn Any) -> u32 + Send + Sync>;

/// The verdict of a monitor on a quiescent system, given the states of all monitors.
type EndCheck = Arc<dyn Fn(&dyn Any) -> Result<(), String> + Send + Sync>;

/// Describes a client's request or its response, given the states of its sender and its receiver.
pub type Attempts = fn(&Values, Msg, [Option<State>; 2]) -> Option<Attempt<Msg>>;

/// Whether a configuration and the settings satisfy a precondition.
type Precondition = Arc<dyn Fn(&dyn Any, &Settings) -> bool + Send + Sync>;

/// Makes the state of a node a value that can be copied and compared.
type AsErased = fn(&dyn Any) -> &dyn Erased;

/// A precondition of a scenario.
#[derive(Clone)]
pub struct Requirement {
    /// What the scenario needs, in words.
    pub what: &'static str,
    pub is_met: Precondition,
}

/// How the messages or the disks of a deployed protocol are written and read.
#[derive(Clone)]
pub struct Codec<Types> {
    pub write: fn(&dyn Any) -> Vec<u8>,
    pub read: fn(&[u8]) -> Option<Box<dyn Erased>>,
    /// The types of a value's parts, which its bytes don't tell.
    pub types: fn(&dyn Any) -> Types,
}

/// The codecs of a protocol that can be deployed.
#[derive(Clone)]
pub struct Codecs {
    /// The codec of messages. It gives their types as a digest, which goes with every message.
    pub msg: Codec<u64>,
    /// The codec of disks. It gives their types in words.
    pub disk: Codec<String>,
}

/// The optional functions of a scenario. The builder method that sets one erases its types, so a
/// protocol gets machine code only for those that it uses.
#[derive(Clone, Default)]
pub struct Hooks {
    /// Makes a node's state a value that can be copied and compared, if the protocol allows that.
    pub erased_state: Option<AsErased>,
    pub requirements: Vec<Requirement>,
    /// Whether a timer is rare.
    pub is_rare: Option<Predicate>,
    /// The named faults that are timers, each with the test for its timers.
    pub fault_timers: Vec<(NamedFault, Predicate)>,
    pub fair_inputs: Vec<InputTest>,
    pub random_inputs: Vec<InputTest>,
    pub lane: Option<LaneOf>,
    pub unknown_replies: Vec<IsUnknown>,
    /// Whether no power loss can change the files of a disk, if the scenario has files.
    pub is_durable: Option<fn(&dyn Any) -> bool>,
    /// The message in which a protocol with sockets receives a notice.
    pub socket_event: Option<fn(&Values, Notice) -> Msg>,
    pub attempt: Option<Attempts>,
    /// The monitors that are asked at the end, by the name of their property.
    pub end_checks: Vec<(&'static str, EndCheck)>,
    pub codecs: Option<Codecs>,
}

/// A scenario that nothing changes any more, apart from its [`Handlers`].
pub struct Definition {
    pub settings: Arc<Settings>,
    /// `settings` as a `Schedule`, for [`Model::schedule`](crate::world::Model::schedule).
    pub schedule: crate::released::Schedule,
    pub layers: Layers,
    pub hooks: Hooks,
    /// The number of nodes that are home to no client.
    pub servers: u32,
    /// The names of the nodes. If there are none, the protocol gives them roles.
    pub node_names: Vec<String>,
    /// The properties that are checked.
    pub properties: Vec<Property>,
    /// The names of the properties that a variant does not check.
    pub set_aside: Vec<&'static str>,
    pub annotations: Annotations,
    /// The calls of the final phase, in order.
    pub final_calls: Vec<(NodeId, Box<dyn Erased>)>,
    /// The function that renames nodes, if some nodes are interchangeable.
    pub rename: Option<Rename>,
    /// What the layers need, and the world does not have.
    pub layers_lack: Option<&'static str>,
}

/// The home node of the n-th client, in a system of `nodes` nodes whose first `servers` are
/// servers.
pub fn home(n: u32, servers: u32, nodes: u32) -> NodeId {
    let homes = nodes.saturating_sub(servers).max(1);
    NodeId(u8::try_from(servers + n % homes).expect("a world has few nodes"))
}

/// The number of nodes of a world.
#[inline]
pub fn node_count(nodes: u32) -> u8 {
    u8::try_from(nodes).expect("parameters are validated")
}
