//! The delays of a busy machine: some syncs are slow, and now and then a thread falls behind.

use std::ops::Range;

use nix::Result;
use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

use super::Kernel;
use super::thread::{Priority, Syscall};
use crate::time::{MILLISECOND, Time};

/// On average, one in `SLOW_SYNC_ONE_IN` syncs is slow.
const SLOW_SYNC_ONE_IN: u32 = 32;
/// The time that a slow sync takes longer than a usual one.
const SLOW_SYNC: Range<Time> = MILLISECOND.times(10)..MILLISECOND.times(100);
/// The time for which a thread stands still when it falls behind.
const LAG: Range<Time> = MILLISECOND..MILLISECOND.times(10);
/// The mean times between two lags, of which each start of a program draws one.
const LAG_INTERVALS: [Time; 3] =
    [MILLISECOND.times(50), MILLISECOND.times(200), MILLISECOND.times(800)];
/// The most system calls between the time of a lag and the call before which it happens. Without
/// them, a lag would always hit the first call after an idle period.
const CALLS_BEFORE_LAG_MAX: u32 = 24;

/// The source of a program's delays.
pub(super) struct Jitter {
    random: ChaCha8Rng,
    /// The mean time between two lags.
    interval: Time,
    /// The time from which system calls count towards the next lag.
    next_lag: Time,
    /// The number of calls that are yet to be made after `next_lag` before a thread lags.
    calls_left: u32,
}

impl Jitter {
    pub fn new(seed: u64) -> Self {
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        random.set_stream(1);
        let interval = LAG_INTERVALS[random.next_u32() as usize % LAG_INTERVALS.len()];
        Self { random, interval, next_lag: Time::ZERO, calls_left: CALLS_BEFORE_LAG_MAX }
    }

    fn draw(&mut self, Range { start, end }: Range<Time>) -> Time {
        start + Time::from_nanos((self.random.next_u64() >> 1).cast_signed()) % (end - start)
    }

    /// Draws the time that the next sync takes longer than a usual one.
    pub fn delay_of_sync(&mut self) -> Time {
        match self.random.next_u32() % SLOW_SYNC_ONE_IN {
            0 => self.draw(SLOW_SYNC),
            _ => Time::ZERO,
        }
    }

    /// Counts a system call at the time `now`. Returns the end of its thread's lag, if one is due.
    fn lag_at(&mut self, now: Time) -> Option<Time> {
        if now < self.next_lag {
            return None;
        } else if let Some(left) = self.calls_left.checked_sub(1) {
            self.calls_left = left;
            return None;
        }
        let end = now + self.draw(LAG);
        self.next_lag = end + self.draw(Time::ZERO..self.interval.times(2));
        self.calls_left = self.random.next_u32() % CALLS_BEFORE_LAG_MAX;
        Some(end)
    }
}

impl Kernel {
    /// Lets the thread of `call` fall behind the others before the call is handled, if a lag is
    /// due. Returns whether it does.
    pub(super) fn lags_before(&mut self, call: &Syscall) -> Result<bool> {
        let (now, has_others) = (self.clock.now(), self.tasks.threads.len() > 1);
        let jitter = self.jitter.as_mut().filter(|_| has_others);
        let Some(until) = jitter.and_then(|jitter| jitter.lag_at(now)) else { return Ok(false) };
        let thread = self.thread(call.thread)?;
        (thread.priority, thread.unhandled) = (Priority::Preempted { until }, Some(*call));
        Ok(true)
    }
}
