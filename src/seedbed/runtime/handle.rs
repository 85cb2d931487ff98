//! The handle through which a program calls its node.

use std::any::Any;
use std::fmt::{self, Debug, Formatter};
use std::io;
use std::marker::PhantomData;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use crate::protocol::{Outcome, Protocol};
use crate::runtime::deployed::{OpenCall, RunningNode};

/// A running node of a [`Deployment`](super::Deployment).
///
/// The node has a thread of its own, so its calls work in any async runtime and without one. Clones
/// of a handle share the node. Dropping the last one [stops](Self::stop) it.
#[doc(alias("client", "node"))]
#[must_use = "the node stops when its last handle is dropped"]
pub struct Handle<P> {
    node: Arc<RunningNode>,
    timeout: Duration,
    protocol: PhantomData<fn() -> P>,
}

impl<P: Protocol> Handle<P> {
    pub(super) fn new(node: RunningNode, timeout: Duration) -> Self {
        Handle { node: Arc::new(node), timeout, protocol: PhantomData }
    }

    /// Begins a call at once. Await it, or block with [`wait`](PendingCall::wait). The protocol
    /// gets the calls in the order in which they begin.
    ///
    /// A call that has not ended within the deployment's timeout is cancelled, and its outcome is
    /// [`Unknown`](Outcome::Unknown). It is [`Failed`](Outcome::Failed) if the protocol has not
    /// seen the call, because it was still queued or the node had ended. An awaited call times out
    /// only between two steps of the protocol, or while a step waits for a save.
    ///
    /// Calls that overlap have different processes, and a process makes no further call after an
    /// unknown outcome. The items of a streamed response are dropped.
    pub fn call(&self, op: P::Op) -> PendingCall<P::Ret> {
        self.call_with_timeout(op, self.timeout)
    }

    /// Like [`call`](Self::call), with another timeout. With `Duration::MAX` there is none.
    pub fn call_with_timeout(&self, op: P::Op, timeout: Duration) -> PendingCall<P::Ret> {
        PendingCall { call: self.node.call(Box::new(op), timeout), ret: PhantomData }
    }

    /// Whether the node has neither been stopped nor ended by itself.
    pub fn is_running(&self) -> bool {
        self.node.is_running()
    }

    /// Stops the node between two steps, and blocks until its address and its folder are free. To
    /// the protocol this is a crash, and open calls end as after their timeout. Within the node's
    /// [log](super::Deployment::log), this returns without waiting.
    ///
    /// # Errors
    /// If the node had ended by itself: see [`join`](Self::join).
    #[doc(alias = "shutdown")]
    pub fn stop(&self) -> io::Result<()> {
        self.node.stop()
    }

    /// Blocks until the node has ended.
    ///
    /// # Errors
    /// If the node has ended by itself: its disk has failed, or the protocol has panicked or
    /// [exited](crate::protocol::Context::exit). Start it again, or end the process. It is also an
    /// error to call this within the node's [log](super::Deployment::log).
    pub fn join(&self) -> io::Result<()> {
        self.node.join()
    }
}

/// A derived implementation would require `P: Clone`.
impl<P> Clone for Handle<P> {
    fn clone(&self) -> Self {
        Handle { node: Arc::clone(&self.node), ..*self }
    }
}

impl<P> Debug for Handle<P> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.debug_struct("Handle").field("is_running", &self.node.is_running()).finish()
    }
}

/// A call that has begun, and a future of its [`Outcome`]. Dropping it cancels the call.
#[must_use = "a call is cancelled when it is dropped"]
pub struct PendingCall<R> {
    call: Arc<OpenCall>,
    ret: PhantomData<fn() -> R>,
}

impl<R: Any> PendingCall<R> {
    /// Blocks this thread until the call has ended.
    ///
    /// # Panics
    /// If the call has been awaited to its end already.
    #[doc(alias("blocking", "block_on"))]
    pub fn wait(self) -> Outcome<R> {
        self.call.wait().map(typed)
    }

    /// Cancels the call, unless it has ended. The protocol gets
    /// [`Input::Cancel`](crate::protocol::Input::Cancel), and the outcome is then unknown unless
    /// that step completes the call. A call that was still queued fails.
    pub fn cancel(&self) {
        self.call.cancel();
    }
}

fn typed<R: Any>(ret: Box<dyn Any + Send>) -> R {
    *ret.downcast().expect("it is a return value of the protocol")
}

impl<R: Any> Future for PendingCall<R> {
    type Output = Outcome<R>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Outcome<R>> {
        self.call.poll(context.waker()).map(|outcome| outcome.map(typed))
    }
}

impl<R> Drop for PendingCall<R> {
    fn drop(&mut self) {
        self.call.cancel();
    }
}

impl<R> Debug for PendingCall<R> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.debug_struct("PendingCall").finish_non_exhaustive()
    }
}
