//! What a scenario declares for a deployment, and the world of a deployed node.

use std::any::Any;
use std::sync::Arc;

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::protocol::Protocol;

use super::Scenario;
use super::codec::codecs;
use super::draft::Adapt;

#[cfg(feature = "runtime")]
mod world;
#[cfg(feature = "runtime")]
pub(crate) use world::DeployedWorld;

/// Deployment.
impl<P: Protocol> Scenario<P> {
    /// Allows the runtime to run the protocol, on sockets and files or on madsim. The protocol's
    /// messages and disk must be serializable.
    #[doc(alias = "serializable")]
    pub fn deployable(mut self) -> Self
    where
        P::Msg: Serialize + DeserializeOwned,
        P::Disk: Serialize + DeserializeOwned,
    {
        self.declare().hooks.codecs = Some(codecs::<P::Msg, P::Disk>());
        self
    }

    /// Transforms the scenario for a `Deployment` only, after [`configure`](Self::configure) and
    /// [`adapt`](Self::adapt). Use it to lift a limit that only keeps the state space small, or to
    /// refuse such a limit with [`needs`](Self::needs).
    pub fn when_deployed(mut self, change: impl Fn(Self) -> Self + Send + Sync + 'static) -> Self {
        self.declare().when_deployed.push(Self::erased_change(change));
        self
    }

    /// Declares that a deployed node may give a new call the identifier of an earlier call at the
    /// same node, once it has used all its process identifiers. Otherwise its calls then fail.
    ///
    /// The earlier call has ended by then. The runtime drops all messages that are older than that,
    /// and the replies to them. So the declaration is right unless a node's state, disk or timers
    /// keep the identifier of a call beyond its end, as a table for deduplication does. Such a
    /// protocol can keep [`call_generation`](crate::protocol::Context::call_generation) with it.
    ///
    /// The declaration has no effect with FIFO links or connections, which drop no message.
    pub fn reuses_call_ids(mut self) -> Self {
        self.declare().reuses_call_ids = true;
        self
    }

    /// Makes a `Deployment` refuse the scenario for this reason, for example because the protocol
    /// models only one transaction. A [deployable](Self::deployable) one still runs on madsim.
    pub fn never_deployed(mut self, reason: &'static str) -> Self {
        self.declare().never_deployed = Some(reason);
        self
    }

    /// A change of this scenario as a change of a draft.
    pub(super) fn erased_change(change: impl Fn(Self) -> Self + Send + Sync + 'static) -> Adapt {
        Arc::new(move |draft| {
            let draft: Box<dyn Any> = draft;
            Box::new(change(*draft.downcast().expect("it is a draft of this scenario")))
        })
    }
}
