//! A bounded channel that can be closed (Hoare's CSP, 1978, as in Go).
//!
//! Senders wait for room, and receivers for items. Closing the channel wakes all of them. A sender
//! then gets its item back. A receiver gets the remaining items, and then the end. Guarantees FIFO
//! order, that an accepted item is received if receivers continue until the end, and that nothing
//! is received after the end.
//!
//! Broken variants: a close that wakes only one of several waiters; a close that drops the
//! remaining items; a close that does not notify a select; and a sender that checks whether the
//! channel is closed only before it waits, and sends into a closed one.

use std::collections::VecDeque;
use std::sync::Arc;

use crate::sync::broken;
use crate::{Condvar, Mutex, MutexGuard};

/// A queue between threads with a fixed capacity.
///
/// ```
/// use models::local::channel::{Channel, Closed, Refused};
///
/// let channel = Channel::new(1);
/// std::thread::scope(|scope| {
///     scope.spawn(|| {
///         (1..=3).try_for_each(|item| channel.send(item)).expect("nobody else closes it");
///         channel.close();
///     });
///     let received: Vec<u32> = std::iter::from_fn(|| channel.receive()).collect();
///     assert_eq!(received, [1, 2, 3]);
/// });
/// assert_eq!(channel.send(4), Err(Closed(4)));
/// assert_eq!(channel.try_send(4), Err(Refused::Closed(4)));
/// ```
#[derive(Debug)]
pub struct Channel<T> {
    capacity: usize,
    state: Mutex<State<T>>,
    has_room: Condvar,
    has_items: Condvar,
}

#[derive(Debug)]
struct State<T> {
    items: VecDeque<T>,
    closed: bool,
    /// The selects that wait for this channel and for others.
    watchers: Vec<Arc<Watcher>>,
}

/// The error of a send on a closed channel. It contains the item.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Closed<T>(pub T);

/// The error of [`Channel::try_send`]. It contains the item.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refused<T> {
    /// The channel is full.
    Full(T),
    /// The channel is closed.
    Closed(T),
}

/// The result of an attempt to receive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Found<T> {
    /// An item.
    Item(T),
    /// There is no item yet.
    Nothing,
    /// The channel is closed and empty.
    End,
}

impl<T> Channel<T> {
    /// A channel with the given capacity, at least one.
    ///
    /// # Panics
    /// If the capacity is zero: that is a [`Rendezvous`](super::rendezvous::Rendezvous).
    pub fn new(capacity: usize) -> Self {
        assert!(capacity > 0, "a channel without room is a rendezvous");
        let state = State { items: VecDeque::new(), closed: false, watchers: Vec::new() };
        let state = Mutex::new(state);
        Channel { capacity, state, has_room: Condvar::new(), has_items: Condvar::new() }
    }

    /// Waits until there is room, and sends an item.
    ///
    /// # Errors
    /// If the channel is closed, or gets closed before there is room.
    pub fn send(&self, item: T) -> Result<(), Closed<T>> {
        let mut state = self.state();
        if state.closed {
            return Err(Closed(item));
        }
        while state.items.len() == self.capacity && !state.closed {
            state = self.has_room.wait(state).expect("nothing panics under this lock");
        }
        if state.closed && !broken("channel/sends-after-close") {
            return Err(Closed(item));
        }
        self.put(&mut state, item);
        Ok(())
    }

    /// Sends an item if there is room now.
    ///
    /// # Errors
    /// If the channel is full or closed.
    pub fn try_send(&self, item: T) -> Result<(), Refused<T>> {
        let mut state = self.state();
        if state.closed {
            return Err(Refused::Closed(item));
        }
        if state.items.len() >= self.capacity {
            return Err(Refused::Full(item));
        }
        self.put(&mut state, item);
        Ok(())
    }

    /// Waits until there is an item, and receives the oldest one. Returns `None` if the channel is
    /// closed and empty.
    pub fn receive(&self) -> Option<T> {
        let mut state = self.state();
        while state.items.is_empty() && !state.closed {
            state = self.has_items.wait(state).expect("nothing panics under this lock");
        }
        match self.look(&mut state) {
            Found::Item(item) => Some(item),
            Found::Nothing | Found::End => None,
        }
    }

    /// Receives an item if there is one now.
    pub fn try_receive(&self) -> Found<T> {
        self.look(&mut self.state())
    }

    /// Closes the channel. Closing it again has no effect.
    pub fn close(&self) {
        let mut state = self.state();
        state.closed = true;
        if !broken("channel/close-tells-no-select") {
            state.tell_watchers();
        }
        if broken("channel/close-wakes-one") {
            self.has_items.notify_one();
            self.has_room.notify_one();
        } else {
            self.has_items.notify_all();
            self.has_room.notify_all();
        }
    }

    /// Registers a select that waits for this channel and for others.
    pub(super) fn watch(&self, watcher: &Arc<Watcher>) {
        self.state().watchers.push(Arc::clone(watcher));
    }

    /// Removes a select.
    pub(super) fn unwatch(&self, watcher: &Arc<Watcher>) {
        self.state().watchers.retain(|other| !Arc::ptr_eq(other, watcher));
    }

    fn put(&self, state: &mut State<T>, item: T) {
        state.items.push_back(item);
        self.has_items.notify_one();
        state.tell_watchers();
    }

    fn look(&self, state: &mut State<T>) -> Found<T> {
        let drops = state.closed && broken("channel/close-drops");
        match state.items.pop_front().filter(|_| !drops) {
            Some(item) => {
                self.has_room.notify_one();
                Found::Item(item)
            }
            None if state.closed => Found::End,
            None => Found::Nothing,
        }
    }

    fn state(&self) -> MutexGuard<'_, State<T>> {
        self.state.lock().expect("nothing panics under this lock")
    }
}

impl<T> State<T> {
    fn tell_watchers(&self) {
        for watcher in &self.watchers {
            watcher.tell();
        }
    }
}

/// A thread that waits for several channels.
#[derive(Debug)]
pub(super) struct Watcher {
    told: Mutex<bool>,
    changed: Condvar,
}

impl Watcher {
    pub(super) fn new() -> Self {
        Watcher { told: Mutex::new(false), changed: Condvar::new() }
    }

    /// Reports that a channel has changed.
    fn tell(&self) {
        *self.told.lock().expect("nothing panics under this lock") = true;
        self.changed.notify_one();
    }

    /// Waits until a channel has changed since this watcher was created.
    pub(super) fn sleep(&self) {
        let mut told = self.told.lock().expect("nothing panics under this lock");
        while !*told {
            told = self.changed.wait(told).expect("nothing panics under this lock");
        }
    }
}
