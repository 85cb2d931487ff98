//! Serves the commonest system calls inside the process, without a stop of ptrace.
//!
//! The instructions before a system call that is made often are replaced by a jump to a stub. The
//! stub executes them, and goes on to the shim in `vdso.s`. The shim logs a write to a standard
//! stream or the waking of a futex, and lets a short sleep pass. For every other call, and whenever
//! its [`FastPathBudget`] is used up, it jumps back to the system call. The tracer reads the log
//! afterwards.

use std::rc::Rc;

use super::arch::{SYSTEM_CALL, near_jump, stub_for};
use super::shared::Shared;
use super::tracee::Tracee;
use super::vdso_layout::{CODE_SIZE, LOG_WORDS, SHIM_OFFSET, WAITERS_MAX, Word};
use crate::output::Stream;
use crate::time::Time;

/// Where the stubs begin in the page of code. They take its second half.
const STUBS_OFFSET: usize = CODE_SIZE / 2;
const STUB_SIZE: usize = 32;

/// The fast-path budget: what the shim may do until the running thread's next trapped call.
pub(super) struct FastPathBudget {
    /// The number of system calls that the shim may serve.
    pub calls: u32,
    /// Whether the shim may serve writes to descriptor 1, and to descriptor 2.
    pub streams: [bool; 2],
    /// How many of the served calls may be sleeps.
    pub sleeps: u32,
    /// The time before which a sleep must end, for the shim to serve it.
    pub horizon: Time,
    /// The futex address of each thread of the process that waits for a futex.
    pub waiters: Vec<u64>,
}

/// An entry of the shim's log: a served call whose effect the tracer has yet to apply.
pub(super) enum Entry {
    /// The thread has written these bytes to stdout or stderr.
    Write(Stream, Vec<u8>),
    /// One waiter of the futex with this address is to be woken.
    Wake(u64),
}

/// What the shim has done with one fast-path budget.
pub(super) struct Served {
    /// The number of system calls that the shim has served.
    pub calls: u32,
    /// How many of the served calls were sleeps.
    pub sleeps: u32,
    pub log: Vec<Entry>,
}

/// The tracer's side of the shim, which patches system calls, grants fast-path budgets and reads
/// the log.
pub(super) struct Shim {
    shared: Rc<Shared>,
    /// The code of each stub, up to its jump to the shim. All processes share the stubs.
    pub stubs: Vec<Vec<u8>>,
    /// The number of calls in the current fast-path budget; 0 if there is no budget.
    calls_allowed: u32,
    /// The number of sleeps in the current fast-path budget.
    sleeps_allowed: u32,
}

impl Shim {
    pub fn new(shared: Rc<Shared>) -> Self {
        Self { shared, stubs: Vec::new(), calls_allowed: 0, sleeps_allowed: 0 }
    }

    /// Redirects the system call `number`, whose instruction ends at `next`, to the shim.
    /// Returns `None` unless the call's code has a known form, and a jump from it reaches one of
    /// the process's `mappings` of the shared memory.
    pub fn patch(
        &mut self,
        tracee: Tracee,
        mappings: &[u64],
        number: i64,
        next: u64,
    ) -> Option<()> {
        let call = next.checked_sub(SYSTEM_CALL.len() as u64)?;
        let code = tracee.read(call.checked_sub(8)?, 8 + SYSTEM_CALL.len()).ok()?;
        let (start, stub) = stub_for(number, call, &code)?;
        let index = self.stubs.iter().position(|known| *known == stub).unwrap_or(self.stubs.len());
        let offset = Some(STUBS_OFFSET + index * STUB_SIZE).filter(|offset| *offset < CODE_SIZE)?;
        let to_stub = mappings.iter().find_map(|base| near_jump(start, base + offset as u64))?;
        if index == self.stubs.len() {
            let to_shim = near_jump((offset + stub.len()) as u64, SHIM_OFFSET as u64)?;
            self.shared.write_code(offset, &[&stub[..], &to_shim].concat()).ok()?;
            self.stubs.push(stub);
        }
        tracee.write_code(start, &to_stub).ok()
    }

    pub fn allow(&mut self, budget: &FastPathBudget) {
        let FastPathBudget { calls, streams: [stdout, stderr], sleeps, horizon, ref waiters } =
            *budget;
        (self.calls_allowed, self.sleeps_allowed) = (calls, sleeps);
        self.shared.set(Word::CallsLeft, calls.into());
        self.shared.set(Word::Streams, i64::from(stdout) << 1 | i64::from(stderr) << 2);
        self.shared.set(Word::SleepsLeft, sleeps.into());
        self.shared.set(Word::Horizon, horizon.nanos());
        let count = if waiters.len() <= WAITERS_MAX { waiters.len() as i64 } else { -1 };
        self.shared.set(Word::WaiterCount, count);
        for (index, address) in waiters.iter().take(WAITERS_MAX).enumerate() {
            self.shared.set_element(Word::Waiters, index, address.cast_signed());
        }
    }

    /// Ends the current fast-path budget, and returns what the shim has done with it; `None` if
    /// there is no budget.
    pub fn take(&mut self) -> Option<Served> {
        if self.calls_allowed == 0 {
            return None;
        }
        let used =
            |word, allowed: u32| allowed - self.shared.get(word).clamp(0, allowed.into()) as u32;
        let calls = used(Word::CallsLeft, std::mem::take(&mut self.calls_allowed));
        let sleeps = used(Word::SleepsLeft, std::mem::take(&mut self.sleeps_allowed));
        let end = (self.shared.get(Word::LogEnd) as usize / size_of::<i64>()).min(LOG_WORDS);
        self.shared.set(Word::CallsLeft, 0);
        self.shared.set(Word::LogEnd, 0);

        // An entry is a descriptor, a length and bytes in whole words; or 0 and a futex's address.
        let mut words = (0..end).map(|index| self.shared.element(Word::Log, index));
        let mut log = Vec::new();
        while let (Some(descriptor), Some(argument)) = (words.next(), words.next()) {
            let stream = match descriptor {
                1 => Stream::Stdout,
                2 => Stream::Stderr,
                _ => {
                    log.push(Entry::Wake(argument.cast_unsigned()));
                    continue;
                }
            };
            let length = (argument as usize).min(LOG_WORDS * size_of::<i64>());
            let mut bytes = Vec::with_capacity(length + size_of::<i64>());
            for word in words.by_ref().take(length.div_ceil(size_of::<i64>())) {
                bytes.extend_from_slice(&word.to_le_bytes());
            }
            bytes.truncate(length);
            log.push(Entry::Write(stream, bytes));
        }
        Some(Served { calls, sleeps, log })
    }
}
