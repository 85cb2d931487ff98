//! A node's inbox, through which all its inputs come.

use std::collections::BTreeSet;
use std::io;
use std::sync::{Arc, Mutex};

use tokio::sync::mpsc::{self, UnboundedReceiver, UnboundedSender};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::protocol::{CallId, Choice, NodeId, Outcome};
use crate::world::{Msg, Op, Ret, Timer};

use super::platform::lock;
use super::tables::{Held, Tables};
use super::wire::decode_msg;

/// Takes what a person should know.
pub(super) type Tell = Arc<dyn Fn(&str) + Send + Sync>;

/// The place of one message in an inbox. It becomes free when this is dropped.
pub(super) type Room = OwnedSemaphorePermit;

/// An input for a node.
pub(super) enum Arrival {
    Message(Message),
    /// A peer tells its epoch, because it has dropped a message of an earlier one.
    Epoch(u64),
    /// The timer with this serial number has expired. It has another if it was armed again since.
    Timer(u64),
    /// A named fault has become due, so that this fault timer may fire.
    Fault(Timer),
    /// A call, and the channel for its answers.
    Call(Request, UnboundedSender<Answer>),
    /// A client gives up its open call.
    GiveUp(CallId),
    /// The node is to end with this result.
    Stop(io::Result<()>),
}

/// A message from a node.
pub(super) struct Message {
    pub(super) from: NodeId,
    /// The message's number on its link. Only a datagram on madsim has another than 0.
    pub(super) number: u64,
    /// The sender's epoch, unless the message has come over TCP.
    pub(super) epoch: Option<u64>,
    pub(super) msg: Held<Msg>,
    _room: Option<Room>,
}

impl Message {
    /// A message that is in order, and that no epoch makes stale.
    pub(super) fn new(from: NodeId, msg: Held<Msg>, room: Option<Room>) -> Message {
        Message { from, number: 0, epoch: None, msg, _room: room }
    }

    /// The same message with a number and an epoch.
    pub(super) fn with(self, number: u64, epoch: u64) -> Message {
        Message { number, epoch: Some(epoch), ..self }
    }
}

/// A client's call.
#[derive(Clone)]
pub(super) struct Request {
    pub(super) call: CallId,
    /// The generation of `call`.
    pub(super) generation: u64,
    pub(super) op: Held<Op>,
    /// The choices that the workload has made for this call.
    pub(super) drawn: Vec<Choice>,
    /// Asked just before the protocol gets the call. If it returns false, the node drops the call.
    pub(super) may_begin: Option<Arc<dyn Fn() -> bool + Send + Sync>>,
}

impl Request {
    /// The call of a client, which does not withdraw it.
    pub(super) fn of_client(call: CallId, op: Held<Op>, drawn: Vec<Choice>) -> Request {
        Request { call, generation: 0, op, drawn, may_begin: None }
    }
}

/// A node's message to a caller.
pub(super) enum Answer {
    /// The node has accepted the call. If the node crashes now, the outcome is unknown.
    Accepted,
    /// The call has ended.
    Ended(Outcome<Held<Ret>>),
}

/// Waits for the end of a call; `None` if the node has dropped the call without accepting it.
pub(super) async fn outcome(answers: &mut UnboundedReceiver<Answer>) -> Option<Outcome<Held<Ret>>> {
    let mut outcome = None;
    while let Some(answer) = answers.recv().await {
        match answer {
            Answer::Accepted => outcome = Some(Outcome::Unknown),
            Answer::Ended(outcome) => return Some(outcome),
        }
    }
    outcome
}

/// The inbox, as the tasks that fill it use it.
pub(super) struct Inbox {
    pub(super) tables: Arc<Tables>,
    pub(super) arrivals: UnboundedSender<Arrival>,
    pub(super) tell: Tell,
    room: Arc<Semaphore>,
    /// The nodes that have sent messages of other types.
    strangers: Mutex<BTreeSet<NodeId>>,
}

impl Inbox {
    /// An inbox with room for so many messages of other nodes, and the node's end of it.
    pub(super) fn new(
        tables: Arc<Tables>,
        messages: usize,
        tell: Tell,
    ) -> (Arc<Inbox>, UnboundedReceiver<Arrival>) {
        let (arrivals, receiver) = mpsc::unbounded_channel();
        let room = Arc::new(Semaphore::new(messages));
        (Arc::new(Inbox { tables, arrivals, tell, room, strangers: Mutex::default() }), receiver)
    }

    /// Gives the node an input, unless it has ended.
    pub(super) fn put(&self, arrival: Arrival) {
        let _ = self.arrivals.send(arrival);
    }

    /// Waits until there is room for a message. Further ones meanwhile stay with the kernel.
    pub(super) async fn room(&self) -> Option<Room> {
        Arc::clone(&self.room).acquire_owned().await.ok()
    }

    /// Decodes a message. A node that sends other types is named once.
    pub(super) fn decode(&self, from: NodeId, bytes: &[u8]) -> Option<Held<Msg>> {
        let model = self.tables.current();
        self.tables.grow(bytes.len());
        let msg = decode_msg(&*model, bytes);
        if msg.is_none() && lock(&self.strangers).insert(from) {
            (self.tell)(&format!(
                "{from} sends messages of other types, which are dropped: run the same build on \
                 all nodes"
            ));
        }
        Some(Held { model, value: msg? })
    }
}
