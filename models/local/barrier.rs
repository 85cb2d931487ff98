//! The cyclic barrier: a fixed number of threads wait for each other, repeatedly.
//!
//! Hensgen, Finkel and Manber ("Two Algorithms for Barrier Synchronization", 1988) describe the
//! difficulty: a fast thread may reach the next round before a slow one has left this one. So
//! threads wait for the end of their *round*, and not for a count. Guarantees that no thread leaves
//! a round before all have arrived, and that `wait` returns true for exactly one thread of each
//! round, the last to arrive.
//!
//! Broken variants: waiting for the count to reach zero, although a fast thread may increase it
//! again; waking only one thread.

use crate::sync::broken;
use crate::{Condvar, Mutex};

/// A barrier for a fixed number of threads.
///
/// ```
/// use models::local::barrier::Barrier;
///
/// let barrier = Barrier::new(3);
/// let last = std::thread::scope(|scope| {
///     let threads = [(); 3].map(|()| scope.spawn(|| barrier.wait()));
///     threads.map(|thread| thread.join().unwrap())
/// });
/// assert_eq!(last.iter().filter(|last| **last).count(), 1);
/// ```
#[derive(Debug)]
pub struct Barrier {
    parties: usize,
    state: Mutex<State>,
    round_ends: Condvar,
}

#[derive(Debug)]
struct State {
    here: usize,
    round: usize,
}

impl Barrier {
    /// A barrier for `parties` threads. A barrier for 0 threads behaves like a barrier for one.
    pub fn new(parties: usize) -> Self {
        let state = Mutex::new(State { here: 0, round: 0 });
        Barrier { parties, state, round_ends: Condvar::new() }
    }

    /// Waits until all threads have arrived. True if this thread was the last.
    pub fn wait(&self) -> bool {
        let mut state = self.state.lock().expect("nothing panics under this lock");
        state.here += 1;
        if state.here >= self.parties {
            state.here = 0;
            state.round += 1;
            if broken("barrier/wakes-one") {
                self.round_ends.notify_one();
            } else {
                self.round_ends.notify_all();
            }
            return true;
        }
        let round = state.round;
        let goes_on = |state: &State| match broken("barrier/no-rounds") {
            true => state.here > 0,
            false => state.round == round,
        };
        while goes_on(&state) {
            state = self.round_ends.wait(state).expect("nothing panics under this lock");
        }
        false
    }
}
