//! A script's wait for an event.

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Poll, Waker};
use std::{fmt, thread};

use seedbed_programs::clusters::closures::Notice;
use serde_json::Value;

use super::inbox;

/// The event that has ended a [`Wait`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Seen<T> {
    /// The name of the node that has logged, published or sent the value.
    pub node: String,
    /// The line, the published value, or the data.
    pub value: T,
}

/// A wait of a [`Script`](super::Script) for an event, which gives `None` after its timeout.
///
/// The wait has begun when you get this value. So you can begin it first, then cause the event, and
/// only then `.await` it, or call [`block`](Self::block).
#[must_use = "the script waits only at `.await` or `block`"]
pub struct Wait<T> {
    pub(super) id: u64,
    /// Converts an event, unless the script goes on waiting after it.
    pub(super) accept: Box<dyn FnMut(Value) -> Option<T> + Send>,
}

impl<T> Wait<T> {
    /// Blocks this thread until the event has happened, or the time is over.
    #[must_use = "the event may not have happened"]
    pub fn block(mut self) -> Option<Seen<T>> {
        while let Notice::Seen { node, value, .. } = inbox::receive(Some(self.id)) {
            if let Some(value) = (self.accept)(value) {
                return Some(Seen { node, value });
            }
        }
        None
    }
}

/// What the thread of an awaited [`Wait`] shares with its task.
struct Shared<T> {
    result: Option<Option<Seen<T>>>,
    waker: Waker,
}

/// A further thread blocks, so that the script's other tasks go on.
impl<T: Send + 'static> IntoFuture for Wait<T> {
    type Output = Option<Seen<T>>;
    type IntoFuture = Pin<Box<dyn Future<Output = Self::Output> + Send>>;

    fn into_future(self) -> Self::IntoFuture {
        let shared = Arc::new(Mutex::new(Shared { result: None, waker: Waker::noop().clone() }));
        let of_thread = shared.clone();
        thread::spawn(move || {
            let result = self.block();
            let mut shared = of_thread.lock().unwrap_or_else(PoisonError::into_inner);
            shared.result = Some(result);
            shared.waker.wake_by_ref();
        });
        Box::pin(poll_fn(move |context| {
            let mut shared = shared.lock().unwrap_or_else(PoisonError::into_inner);
            shared.waker.clone_from(context.waker());
            shared.result.take().map_or(Poll::Pending, Poll::Ready)
        }))
    }
}

impl<T> fmt::Debug for Wait<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Wait").finish_non_exhaustive()
    }
}
