//! A node's inbox, through which all its inputs come.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use tokio::sync::mpsc::UnboundedSender;

use crate::protocol::{CallId, Choice, NodeId, Outcome};
use crate::world::{Model, Msg, Op, Ret, Timer};

use super::wire::decode_msg;

/// Takes what a person should know.
pub(super) type Tell = Arc<dyn Fn(&str) + Send + Sync>;

/// An input for a node.
pub(super) enum Arrival {
    /// A message from a node, with its number on the link.
    Message(NodeId, u64, Msg),
    /// The next packet of a TCP stream.
    #[cfg(not(madsim))]
    Packet(NodeId, Msg),
    /// A timer has expired. It counts only if it was not armed again since.
    Timer(Timer, u64),
    /// A named fault has become due, so that this fault timer may fire.
    Fault(Timer),
    /// A call, and the channel for its answers.
    Call(Request, UnboundedSender<Answer>),
    /// A client gives up its open call.
    GiveUp(CallId),
}

/// A client's call.
#[derive(Clone)]
pub(super) struct Request {
    pub(super) call: CallId,
    pub(super) op: Op,
    /// The choices that the workload has made for this call.
    pub(super) drawn: Vec<Choice>,
}

/// A node's message to a caller.
pub(super) enum Answer {
    /// The node has accepted the call. If the node crashes now, the outcome is unknown.
    Accepted,
    /// The call has ended.
    Ended(Outcome<Ret>),
}

/// The inbox, as the tasks that read sockets use it.
pub(super) struct Inbox {
    machine: Arc<dyn Model>,
    pub(super) arrivals: UnboundedSender<Arrival>,
    tell: Tell,
    /// The nodes that have sent messages of other types.
    strangers: Mutex<BTreeSet<NodeId>>,
}

impl Inbox {
    pub(super) fn new(
        machine: Arc<dyn Model>,
        arrivals: UnboundedSender<Arrival>,
        tell: Tell,
    ) -> Inbox {
        Inbox { machine, arrivals, tell, strangers: Mutex::default() }
    }

    /// Decodes a message. A node that sends other types is named once.
    pub(super) fn decode(&self, from: NodeId, bytes: &[u8]) -> Option<Msg> {
        let msg = decode_msg(self.machine(), bytes);
        if msg.is_none() && self.strangers.lock().is_ok_and(|mut named| named.insert(from)) {
            (self.tell)(&format!(
                "{from} sends messages of other types, which are dropped: run the same build on \
                 all nodes"
            ));
        }
        msg
    }

    pub(super) fn machine(&self) -> &dyn Model {
        &*self.machine
    }

    #[cfg(not(madsim))]
    pub(super) fn packet(&self, from: NodeId, packet: Msg) {
        let _ = self.arrivals.send(Arrival::Packet(from, packet));
    }
}
