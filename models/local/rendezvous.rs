//! A channel without a buffer (Hoare's CSP, 1978): a send and its receive are one event.
//!
//! A sender puts its item into the slot, and waits until a receiver has taken it. So when `send`
//! returns, the receive has begun. Closing the channel returns items that were not taken.
//! Guarantees that each item is either received once or returned, and that senders and receivers
//! meet in pairs.
//!
//! Broken variants: a sender that does not wait for the receiver; waking only one thread although
//! senders and receivers share one queue; closing without waking the waiters; and, after a close,
//! returning the item in the slot, which may be another sender's.

use crate::sync::broken;
use crate::{Condvar, Mutex, MutexGuard};

use super::channel::Closed;

/// A slot for one item.
///
/// ```
/// use models::local::{channel::Closed, rendezvous::Rendezvous};
///
/// let table = Rendezvous::new();
/// std::thread::scope(|scope| {
///     scope.spawn(|| table.send("here").expect("somebody receives"));
///     assert_eq!(table.receive(), Some("here"));
/// });
/// table.close();
/// assert_eq!(table.send("late"), Err(Closed("late")));
/// ```
#[derive(Debug)]
#[doc(alias = "unbuffered channel")]
pub struct Rendezvous<T> {
    state: Mutex<State<T>>,
    changed: Condvar,
}

#[derive(Debug)]
struct State<T> {
    table: Option<T>,
    /// How many items were put into the slot, and how many were taken.
    laid: usize,
    taken: usize,
    closed: bool,
}

impl<T> Default for Rendezvous<T> {
    fn default() -> Self {
        Rendezvous::new()
    }
}

impl<T> Rendezvous<T> {
    /// An empty channel.
    pub fn new() -> Self {
        let state = State { table: None, laid: 0, taken: 0, closed: false };
        Rendezvous { state: Mutex::new(state), changed: Condvar::new() }
    }

    /// Hands an item over to a receiver.
    ///
    /// # Errors
    /// If the channel is closed before the item is taken.
    pub fn send(&self, item: T) -> Result<(), Closed<T>> {
        let mut state = self.state();
        while state.table.is_some() && !state.closed {
            state = self.wait(state);
        }
        if state.closed {
            return Err(Closed(item));
        }
        state.table = Some(item);
        state.laid += 1;
        let mine = state.laid;
        self.tell();
        while state.taken < mine && !state.closed && !broken("rendezvous/sender-leaves") {
            state = self.wait(state);
        }
        let untaken = state.taken < mine || broken("rendezvous/gives-back-another");
        match state.table.take() {
            Some(item) if state.closed && untaken => Err(Closed(item)),
            other => {
                // The slot holds the item of the next sender.
                state.table = other;
                Ok(())
            }
        }
    }

    /// Waits until there is an item, and receives it. Returns `None` if the channel is closed.
    pub fn receive(&self) -> Option<T> {
        let mut state = self.state();
        while state.table.is_none() && !state.closed {
            state = self.wait(state);
        }
        let item = state.table.take();
        if item.is_some() {
            state.taken += 1;
            self.tell();
        }
        item
    }

    /// Closes the channel.
    pub fn close(&self) {
        self.state().closed = true;
        if !broken("rendezvous/closes-silently") {
            self.changed.notify_all();
        }
    }

    /// Wakes all waiters, since only they know what they wait for.
    fn tell(&self) {
        if broken("rendezvous/wakes-one") {
            self.changed.notify_one();
        } else {
            self.changed.notify_all();
        }
    }

    fn state(&self) -> MutexGuard<'_, State<T>> {
        self.state.lock().expect("nothing panics under this lock")
    }

    fn wait<'a>(&'a self, state: MutexGuard<'a, State<T>>) -> MutexGuard<'a, State<T>> {
        self.changed.wait(state).expect("nothing panics under this lock")
    }
}
