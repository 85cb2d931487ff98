//! The calls of a program, on their way from its threads to a node and back.

use std::any::Any;
use std::future::pending;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Condvar, Mutex};
use std::task::{Poll, Waker};
use std::time::Instant;

use seedbed_engine::machines::{Erased, Interned};
use tokio::sync::mpsc::{self, UnboundedReceiver};
use tokio::sync::{Notify, Semaphore};

use crate::protocol::Outcome;
use crate::world::{Op, Ret};

use super::call_ids::{CallIds, UniqueId};
use super::inbox::{Answer, Arrival, Inbox, Request, outcome};
use super::platform::{lock, race, sleep};
use super::tables::Held;

/// The outcome of a call, with a return value of the protocol.
type ErasedOutcome = Outcome<Box<dyn Any + Send>>;

/// A call, as its caller and the node's thread share it.
#[derive(Default)]
pub struct OpenCall {
    deadline: Option<Instant>,
    progress: Mutex<Progress>,
    ended: Condvar,
    /// Notified when the caller cancels the call, and when it times out.
    given_up: Notify,
}

#[derive(Default)]
struct Progress {
    stage: Stage,
    /// The outcome, from the call's end until the caller takes it.
    outcome: Option<ErasedOutcome>,
    waker: Option<Waker>,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Stage {
    /// The protocol has not seen the call, so it can still fail without an effect.
    #[default]
    Queued,
    Begun,
    Ended,
}

/// The caller's part.
impl OpenCall {
    /// Takes the outcome, or has `waker` woken when there is one.
    pub fn poll(&self, waker: &Waker) -> Poll<ErasedOutcome> {
        let mut progress = lock(&self.progress);
        progress.waker = Some(waker.clone());
        progress.outcome.take().map_or(Poll::Pending, Poll::Ready)
    }

    /// Blocks until the call has ended, and takes the outcome.
    ///
    /// # Panics
    /// If the outcome has been taken before.
    pub fn wait(&self) -> ErasedOutcome {
        let is_open = |progress: &mut Progress| progress.stage != Stage::Ended;
        // A step of the protocol may block the node's thread beyond the deadline.
        if let Some(deadline) = self.deadline {
            let left = deadline.saturating_duration_since(Instant::now());
            drop(self.ended.wait_timeout_while(lock(&self.progress), left, is_open));
            self.abandon();
        }
        let progress = self.ended.wait_while(lock(&self.progress), is_open);
        let outcome = progress.expect("nobody panics while holding the lock").outcome.take();
        outcome.expect("the call has been awaited already")
    }

    /// Cancels the call, unless it has ended.
    pub fn cancel(&self) {
        self.end_if(Stage::Queued, Outcome::Failed);
        self.given_up.notify_one();
    }
}

impl OpenCall {
    pub(super) fn new(deadline: Option<Instant>) -> OpenCall {
        OpenCall { deadline, ..OpenCall::default() }
    }

    /// Ends the call if it is at this stage, and returns whether it was.
    fn end_if(&self, stage: Stage, outcome: ErasedOutcome) -> bool {
        let mut progress = lock(&self.progress);
        if progress.stage != stage {
            return false;
        }
        progress.stage = Stage::Ended;
        progress.outcome = Some(outcome);
        let waker = progress.waker.take();
        drop(progress);
        self.ended.notify_all();
        if let Some(waker) = waker {
            waker.wake();
        }
        true
    }

    /// Ends the call without waiting for the protocol.
    fn abandon(&self) {
        self.cancel();
        self.end_if(Stage::Begun, Outcome::Unknown);
    }

    /// Allows the protocol to see the call. Returns false if the call has failed already.
    fn begin(&self) -> bool {
        let mut progress = lock(&self.progress);
        let is_queued = progress.stage == Stage::Queued;
        if is_queued {
            progress.stage = Stage::Begun;
        }
        is_queued
    }
}

/// A call on its way to the node. If the node ends and drops it, the call ends too.
pub(super) struct Submitted {
    pub(super) op: Box<dyn Erased>,
    pub(super) call: Arc<OpenCall>,
}

impl Drop for Submitted {
    fn drop(&mut self) {
        self.call.abandon();
    }
}

/// Passes calls to a node.
pub(super) struct Dispatcher {
    pub(super) inbox: Arc<Inbox>,
    pub(super) ids: Arc<CallIds>,
    /// Held by a call until it is in the inbox. Calls get it in the order in which they came.
    pub(super) turn: tokio::sync::Mutex<()>,
    /// A permit for each call that may be open. It is closed when the node is to stop.
    pub(super) permits: Arc<Semaphore>,
    /// Whether the log has said that no identifier is left.
    pub(super) has_warned: AtomicBool,
}

impl Dispatcher {
    /// Makes a call. It times out at its deadline, even while the node waits for a save.
    pub(super) async fn run(self: Arc<Self>, submitted: Submitted) {
        let timeout = async {
            if let Some(deadline) = submitted.call.deadline {
                let left = deadline.saturating_duration_since(Instant::now());
                if !left.is_zero() {
                    sleep(left).await;
                }
                submitted.call.abandon();
            }
            pending().await
        };
        race(timeout, self.make(&submitted)).await;
    }

    async fn make(&self, Submitted { op, call, .. }: &Submitted) {
        let given_up = async {
            call.given_up.notified().await;
            None
        };
        let admitted = async {
            let turn = self.turn.lock().await;
            Some((turn, self.permits.acquire().await.ok()?))
        };
        let Some((turn, _permit)) = race(given_up, admitted).await else { return };
        let Some(id) = self.new_id().await else { return };
        let mut answers = self.submit(id, &**op, call);
        drop(turn);
        let cancelling = async {
            call.given_up.notified().await;
            self.inbox.put(Arrival::GiveUp(id.call));
            pending().await
        };
        let Some(outcome) = race(outcome(&mut answers), cancelling).await else {
            return self.ids.give_back(id, true);
        };
        let is_known = !matches!(outcome, Outcome::Unknown);
        // After a timeout, the caller has another outcome than the protocol's.
        let is_told = call.end_if(Stage::Begun, outcome.map(|ret| erased(&ret)));
        self.ids.give_back(id, is_known && is_told);
    }

    async fn new_id(&self) -> Option<UniqueId> {
        let id = match self.ids.take().await {
            Ok(id) => id,
            Err(error) => {
                // The end of the node fails the call, so that its caller finds the node stopped.
                self.inbox.put(Arrival::Stop(Err(error)));
                pending().await
            }
        };
        if id.is_none() && !self.has_warned.swap(true, Relaxed) {
            (self.inbox.tell)(
                "calls fail, because this node has used all its process ids. To use them again, it \
                 needs unordered links, and a scenario that declares `reuses_call_ids`",
            );
        }
        id
    }

    /// Puts a call into the node's inbox, and returns the channel of the node's answers.
    fn submit(
        &self,
        id: UniqueId,
        op: &dyn Erased,
        call: &Arc<OpenCall>,
    ) -> UnboundedReceiver<Answer> {
        let model = self.inbox.tables.current();
        let value = Op(Interned::behind(&*model).values().ops.adopt(op));
        let call = Arc::clone(call);
        let permits = Arc::clone(&self.permits);
        let request = Request {
            call: id.call,
            generation: id.generation,
            op: Held { model, value },
            drawn: Vec::new(),
            may_begin: Some(Arc::new(move || !permits.is_closed() && call.begin())),
        };
        let (sender, answers) = mpsc::unbounded_channel();
        self.inbox.put(Arrival::Call(request, sender));
        answers
    }
}

fn erased(ret: &Held<Ret>) -> Box<dyn Any + Send> {
    Interned::behind(&*ret.model).values().rets.erased(ret.value.0).boxed_copy()
}
