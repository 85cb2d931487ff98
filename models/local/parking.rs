//! The queue of sleeping threads that all blocking locks use.
//!
//! It corresponds to the futex of Franke, Russell and Kirkwood (Ottawa Linux Symposium 2002) in a
//! kernel, and to the "parking lot" of WebKit and `parking_lot` in user space. A thread checks a
//! condition and joins the queue *atomically*, and a thread that changes the condition wakes the
//! sleepers afterwards. So no wake-up is lost between the check and the sleep. A test-and-set lock
//! protects the queue, and is held for only a few instructions.
//!
//! Guarantees that a thread whose condition was true sleeps until another thread wakes it, and that
//! sleepers are woken first come, first served, and see what happened before the wake-up. Assumes
//! that the condition becomes false before the wake-up. Broken variants: checking the condition
//! before joining the queue, which loses the wake-up; waking the last thread first.

use std::collections::VecDeque;
use std::sync::Arc;

use crate::SpinLock;
use crate::sync::Ordering::{Acquire, Release};
use crate::sync::thread::{self, Thread};
use crate::sync::{AtomicBool, broken, mark};

/// A queue of sleeping threads.
///
/// It uses [`thread::park`]. So a thread that sleeps here may consume an `unpark` that was meant
/// for another wait of the same thread, as with the standard library's channels.
///
/// ```
/// use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
///
/// use models::local::parking::Parking;
///
/// let (closed, sleepers) = (AtomicBool::new(true), Parking::default());
/// std::thread::scope(|scope| {
///     scope.spawn(|| sleepers.sleep_if(|| closed.load(SeqCst)));
///     closed.store(false, SeqCst);
///     sleepers.wake_all();
/// });
/// ```
#[derive(Debug)]
#[doc(alias = "futex")]
pub struct Parking {
    sleepers: SpinLock<VecDeque<Arc<Sleeper>>>,
}

#[derive(Debug)]
struct Sleeper {
    thread: Thread,
    woken: AtomicBool,
}

impl Default for Parking {
    fn default() -> Self {
        Parking { sleepers: SpinLock::new(VecDeque::new()) }
    }
}

impl Parking {
    /// Sleeps until woken, if the condition holds. True if the thread slept.
    ///
    /// The condition is checked while the queue is locked, so it must not use this queue.
    pub fn sleep_if(&self, condition: impl FnOnce() -> bool) -> bool {
        let sleeper =
            Arc::new(Sleeper { thread: thread::current(), woken: AtomicBool::new(false) });
        if broken("parking/looks-first") {
            if !condition() {
                return false;
            }
            self.sleepers.lock().push_back(Arc::clone(&sleeper));
        } else {
            let mut sleepers = self.sleepers.lock();
            if !condition() {
                return false;
            }
            sleepers.push_back(Arc::clone(&sleeper));
        }
        mark("a thread slept");
        // Other code may unpark the thread, too, so it checks its own flag.
        while !sleeper.woken.load(Acquire) {
            thread::park();
        }
        true
    }

    /// Wakes the thread that has slept longest, if any.
    pub fn wake_one(&self) -> bool {
        let first = match broken("parking/last-first") {
            true => self.sleepers.lock().pop_back(),
            false => self.sleepers.lock().pop_front(),
        };
        first.is_some_and(|sleeper| {
            sleeper.wake();
            true
        })
    }

    /// Wakes all sleeping threads.
    pub fn wake_all(&self) {
        let all = std::mem::take(&mut *self.sleepers.lock());
        for sleeper in all {
            sleeper.wake();
        }
    }
}

impl Sleeper {
    fn wake(&self) {
        // The thread may have ended once the flag is set, but its handle stays valid.
        self.woken.store(true, Release);
        self.thread.unpark();
    }
}
