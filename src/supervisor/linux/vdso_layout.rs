//! The layout of the memory that the tracer shares with the vDSO and the shim inside a program.
#![allow(dead_code, reason = "not every processor has the shim")]

use std::ops::Range;

use crate::time::{MICROSECOND, Time};

/// The size of the page of code, with which the shared memory begins.
pub(super) const CODE_SIZE: usize = 4096;
/// The virtual time that a system call takes. The nth reading of a clock since then takes n ticks,
/// up to [`Word::TickMax`].
pub(super) const TICK: Time = MICROSECOND;

/// The number of clock readings after which the vDSO makes a system call, so that a polling thread
/// stops.
pub(super) const READS_MAX: i64 = 100;
/// The longest wait that can end within a step. Go runs a handler only after a few such waits.
pub(super) const BRIEF_WAIT: Time = MICROSECOND.times(100);
/// Where `clock_gettime` begins in the page of code.
pub(super) const CLOCK_OFFSET: usize = 832;
/// Where the hash table of the vDSO's symbols is in the page of code.
pub(super) const HASH_OFFSET: usize = 992;
/// Where the shim begins in the page of code.
pub(super) const SHIM_OFFSET: usize = 1024;
/// Where the loop for injected system calls begins in the page of code.
pub(super) const INJECTION_OFFSET: usize = 1760;
/// Where the arguments of injected system calls are in the page of code.
pub(super) const INJECTION_BUFFER: Range<u64> = 1792..2048;
pub(super) const WAITERS_MAX: usize = 48;
pub(super) const WORDS: usize = 2048;
/// The size of the code and the words together.
pub(super) const SHARED_SIZE: usize = CODE_SIZE + WORDS * size_of::<i64>();
pub(super) const LOG_WORDS: usize = WORDS - Word::Log as usize;

/// The indices of the 64-bit words that follow the page of code in the shared memory. Times are
/// nanoseconds.
#[derive(Clone, Copy)]
pub(super) enum Word {
    /// The time since the run began.
    Now,
    /// What the wall clock shows at time 0.
    WallZero,
    /// The number of clock readings that remain before the vDSO makes a system call.
    ReadsLeft,
    /// The most virtual time that one clock reading takes.
    TickMax,
    /// The part of `Now` that has passed while the program waited.
    Idle,
    /// The number of system calls that the shim may still serve.
    CallsLeft,
    /// The bit set of the descriptors whose writes the shim serves.
    Streams,
    /// The number of sleeps that the shim may still serve.
    SleepsLeft,
    /// The time before which a sleep must end, for the shim to serve it.
    Horizon,
    /// The length of `Waiters`, or -1 if the waiters don't fit.
    WaiterCount,
    /// The number of bytes in `Log`.
    LogEnd,
    /// Two words in which the shim saves registers, since it must not use the thread's stack.
    Saved,
    /// What the monotonic clocks show at time 0, which is negative if the machine boots later.
    MonotonicZero = 13,
    /// The value to which a system call resets `ReadsLeft`: `READS_MAX`, or 0 while the tracer
    /// observes each reading.
    ReadsPerCall,
    /// The array of the addresses of the futexes for which threads wait.
    Waiters = 16,
    /// The shim's log of the writes and the futex wake-ups that it has served.
    Log = 16 + WAITERS_MAX as isize,
}

impl Word {
    pub const fn offset(self) -> usize {
        self as usize * size_of::<i64>()
    }
}
