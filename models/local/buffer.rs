//! Producers and consumers with a bounded buffer (Dijkstra, EWD 123, 1965), as a monitor: the
//! correct use of a condition variable.
//!
//! Three rules make it correct. A thread waits in a loop, because another thread may act before the
//! one that was woken. Producers and consumers wait in separate queues, so that waking *one* thread
//! wakes one that can continue. A thread that changes a condition notifies its waiters, under the
//! lock or after releasing it. Guarantees FIFO order, that the buffer never holds more items than
//! its capacity, and that no item is lost or duplicated.
//!
//! Broken variants: `if` instead of the loop, so that a woken producer overfills the buffer; and
//! one queue for both kinds of waiters, where the woken thread may be unable to continue, which
//! ends in a deadlock.

use std::collections::VecDeque;

use crate::sync::broken;
use crate::{Condvar, Mutex, MutexGuard};

/// A buffer with a fixed capacity.
///
/// ```
/// use models::local::buffer::Buffer;
///
/// let buffer = Buffer::new(1);
/// std::thread::scope(|scope| {
///     scope.spawn(|| (1..=3).for_each(|item| buffer.put(item)));
///     assert_eq!([(); 3].map(|()| buffer.take()), [1, 2, 3]);
/// });
/// ```
#[derive(Debug)]
pub struct Buffer<T> {
    capacity: usize,
    items: Mutex<VecDeque<T>>,
    has_room: Condvar,
    has_items: Condvar,
}

type Items<'a, T> = MutexGuard<'a, VecDeque<T>>;

impl<T> Buffer<T> {
    /// A buffer with the given capacity, at least one.
    ///
    /// # Panics
    /// If the capacity is zero: nothing could ever be put in.
    pub fn new(capacity: usize) -> Self {
        assert!(capacity > 0, "a buffer has room for something");
        let items = Mutex::new(VecDeque::new());
        Buffer { capacity, items, has_room: Condvar::new(), has_items: Condvar::new() }
    }

    /// Waits until there is room, and appends an item.
    pub fn put(&self, item: T) {
        let items = self.items.lock().expect("nothing panics under this lock");
        let mut items = wait_while(items, &self.has_room, |items| items.len() >= self.capacity);
        items.push_back(item);
        self.consumers().notify_one();
    }

    /// Waits until there is an item, and removes the oldest one.
    pub fn take(&self) -> T {
        let items = self.items.lock().expect("nothing panics under this lock");
        let mut items = wait_while(items, self.consumers(), |items| items.is_empty());
        let item = items.pop_front().expect("one waits until there is an item");
        self.has_room.notify_one();
        item
    }

    /// The number of items. It may have changed when the caller uses it.
    pub fn count(&self) -> usize {
        self.items.lock().expect("nothing panics under this lock").len()
    }

    /// The queue of consumers.
    fn consumers(&self) -> &Condvar {
        if broken("buffer/one-queue") { &self.has_room } else { &self.has_items }
    }
}

/// Waits while a condition holds.
fn wait_while<'a, T>(
    mut items: Items<'a, T>,
    queue: &Condvar,
    condition: impl Fn(&VecDeque<T>) -> bool,
) -> Items<'a, T> {
    while condition(&items) {
        items = queue.wait(items).expect("nothing panics under this lock");
        if broken("buffer/if") {
            break;
        }
    }
    items
}
