//! The wait group (Go's `sync.WaitGroup`): waits until all added tasks are done.
//!
//! It can be reused. When the count reaches zero, a *round* ends, and all its waiters continue,
//! even if the next round has begun when they wake. Guarantees that a wait ends when its round
//! does, and not before all tasks are done that were added before it began. Tasks have to be added
//! before a thread waits for them. Adding a task from within itself is a bug that no wait group can
//! detect; `sim-tests/local/programs.rs` shows it.
//!
//! Broken variants: waiting for the count instead of the round, which misses a zero that lasts only
//! briefly; waking only one of several waiters.

use crate::sync::broken;
use crate::{Condvar, Mutex, MutexGuard};

/// A count of unfinished tasks.
///
/// ```
/// use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
///
/// use models::local::wait_group::WaitGroup;
///
/// let (group, sum) = (WaitGroup::new(), AtomicUsize::new(0));
/// group.add(3);
/// std::thread::scope(|scope| {
///     for n in 1..=3 {
///         let (group, sum) = (&group, &sum);
///         scope.spawn(move || {
///             sum.fetch_add(n, Relaxed);
///             group.done();
///         });
///     }
///     group.wait();
///     assert_eq!(sum.load(Relaxed), 6);
/// });
/// ```
#[derive(Debug)]
pub struct WaitGroup {
    state: Mutex<State>,
    done: Condvar,
}

#[derive(Debug)]
struct State {
    count: usize,
    round: usize,
    waiting: usize,
}

impl Default for WaitGroup {
    fn default() -> Self {
        WaitGroup::new()
    }
}

impl WaitGroup {
    /// A group without tasks.
    pub fn new() -> Self {
        let state = Mutex::new(State { count: 0, round: 0, waiting: 0 });
        WaitGroup { state, done: Condvar::new() }
    }

    /// Adds tasks.
    pub fn add(&self, tasks: usize) {
        self.state().count += tasks;
    }

    /// Marks one task as done.
    ///
    /// # Panics
    /// If no task is left.
    pub fn done(&self) {
        let mut state = self.state();
        let left = state.count.checked_sub(1);
        let Some(left) = left else {
            drop(state);
            panic!("more tasks are done than were added");
        };
        state.count = left;
        if left == 0 {
            state.round += 1;
            if broken("wait-group/wakes-one") {
                self.done.notify_one();
            } else {
                self.done.notify_all();
            }
        }
    }

    /// Waits until all tasks that were added so far are done.
    pub fn wait(&self) {
        let mut state = self.state();
        let round = state.round;
        state.waiting += 1;
        while state.count > 0 && (state.round == round || broken("wait-group/no-rounds")) {
            state = self.done.wait(state).expect("nothing panics under this lock");
        }
        state.waiting -= 1;
    }

    /// The number of waiting threads. It may have changed when the caller uses it.
    pub fn waiting(&self) -> usize {
        self.state().waiting
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("nothing panics under this lock")
    }
}
