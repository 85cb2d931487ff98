//! Checks fairness: a thread that waits must not be overtaken by one that arrives later.
//!
//! A thread *comes* when it calls `lock`. It *waits* once it has checked without success, which is
//! after it has joined the queue, if the lock has one. Then it *enters*. Loom sees none of this, so
//! it adds no interleavings.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use super::trace::me;
use super::violation::always;

/// The property of a first-come-first-served lock.
pub const IN_TURN: &str = "no waiting thread is overtaken";

thread_local! {
    static QUEUE: RefCell<Queue> = RefCell::default();
}

#[derive(Default)]
struct Queue {
    /// For each thread that has come and not entered, the threads that were already waiting.
    ahead: BTreeMap<usize, BTreeSet<usize>>,
    waiting: BTreeSet<usize>,
}

/// Starts an execution.
pub fn begin() {
    QUEUE.take();
}

/// Records that the running thread comes.
pub fn comes() {
    QUEUE.with_borrow_mut(|queue| {
        let ahead = queue.waiting.clone();
        queue.ahead.insert(me(), ahead);
    });
}

/// Records that the running thread waits.
pub fn waits() {
    QUEUE.with_borrow_mut(|queue| {
        if queue.ahead.contains_key(&me()) {
            queue.waiting.insert(me());
        }
    });
}

/// Records that the running thread enters. All threads that waited before it came must have
/// entered.
pub fn enters() {
    let ahead = QUEUE.with_borrow_mut(|queue| {
        queue.waiting.remove(&me());
        let ahead = queue.ahead.remove(&me()).unwrap_or_default();
        queue.ahead.values_mut().for_each(|others| _ = others.remove(&me()));
        ahead
    });
    always(IN_TURN, ahead.is_empty());
}
