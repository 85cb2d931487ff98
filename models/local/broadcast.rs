//! A broadcast channel, which delivers each item to every follower, as a leader does with its
//! writes.
//!
//! An ordinary channel delivers each item to one receiver. Here each follower has its own cursor in
//! the queue, and an item is kept until the slowest follower has received it. Guarantees that every
//! follower receives every item, all in the same order, and that the number of buffered items never
//! exceeds the capacity.
//!
//! Broken variants: the followers share one cursor, so each item reaches only one of them; and a
//! send wakes only one follower.

use std::collections::VecDeque;

use crate::sync::broken;
use crate::{Condvar, Mutex, MutexGuard};

/// A channel with a fixed number of followers.
///
/// ```
/// use models::local::broadcast::Broadcast;
///
/// let writes = Broadcast::new(2, 8);
/// writes.send("x = 1");
/// writes.close();
/// assert_eq!([0, 1, 1].map(|it| writes.receive(it)), [Some("x = 1"), Some("x = 1"), None]);
/// ```
#[derive(Debug)]
pub struct Broadcast<T> {
    capacity: usize,
    state: Mutex<State<T>>,
    has_room: Condvar,
    has_items: Condvar,
}

#[derive(Debug)]
struct State<T> {
    items: VecDeque<T>,
    /// The cursor of each follower: the number of buffered items that it has received.
    places: Vec<usize>,
    is_closed: bool,
}

impl<T: Clone> Broadcast<T> {
    /// Creates a channel whose followers are numbered from 0.
    ///
    /// # Panics
    /// If there is no follower, or the capacity is zero.
    pub fn new(followers: usize, capacity: usize) -> Self {
        assert!(followers > 0 && capacity > 0, "a broadcast has a follower, and room for an item");
        let state = State { items: VecDeque::new(), places: vec![0; followers], is_closed: false };
        Broadcast {
            capacity,
            state: Mutex::new(state),
            has_room: Condvar::new(),
            has_items: Condvar::new(),
        }
    }

    /// Waits for room, and sends an item. Returns `false` if the channel is closed.
    pub fn send(&self, item: T) -> bool {
        let mut state = self.state();
        while state.items.len() >= self.capacity && !state.is_closed {
            state = self.has_room.wait(state).expect("nothing panics under this lock");
        }
        if !state.is_closed {
            state.items.push_back(item);
        }
        match broken("broadcast/wakes-one") {
            true => self.has_items.notify_one(),
            false => self.has_items.notify_all(),
        }
        !state.is_closed
    }

    /// Waits for a follower's next item. Returns `None` if the channel is closed and the follower
    /// has received every item.
    ///
    /// # Panics
    /// If there is no such follower.
    pub fn receive(&self, follower: usize) -> Option<T> {
        let mut state = self.state();
        if follower >= state.places.len() {
            drop(state);
            panic!("there is no follower {follower}");
        }
        while state.places[follower] == state.items.len() && !state.is_closed {
            state = self.has_items.wait(state).expect("nothing panics under this lock");
        }
        let item = state.items.get(state.places[follower])?.clone();
        state.places[follower] += 1;
        if broken("broadcast/shares-items") || !state.places.contains(&0) {
            state.items.pop_front();
            state.places.iter_mut().for_each(|place| *place = place.saturating_sub(1));
            self.has_room.notify_one();
        }
        Some(item)
    }

    /// Closes the channel. The followers still receive the items that were sent before.
    pub fn close(&self) {
        self.state().is_closed = true;
        self.has_room.notify_all();
        self.has_items.notify_all();
    }

    fn state(&self) -> MutexGuard<'_, State<T>> {
        self.state.lock().expect("nothing panics under this lock")
    }
}
