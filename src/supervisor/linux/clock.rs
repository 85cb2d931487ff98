//! The virtual clock, in memory that the program's vDSO shares.

use std::fs::File;
use std::io;
use std::rc::Rc;

use nix::libc;

use super::behaviours::Behaviours;
use super::shared::{Shared, read_word};
use super::vdso_layout::{HASH_OFFSET, READS_MAX, TICK, Word};
use crate::devices::Boot;
use crate::time::{FOREVER, SECOND, Time};

/// What the wall clock shows when a run begins, unless it has an offset.
pub(super) const EPOCH: Time = SECOND.times(1_700_000_000);

/// The time at which a wait ends or a timer expires.
#[derive(Clone, Copy)]
pub(super) enum Deadline {
    Never,
    /// The deadline is this time since the run began.
    At(Time),
    /// The deadline is this reading of the wall clock, which may jump.
    Wall(Time),
}

/// A program's virtual clock, whose state is in the memory that the tracer shares with the program.
pub(super) struct Clock(Rc<Shared>);

/// The clock's shared words at one moment, as the watchdog's thread reads them.
#[derive(Clone, Copy, Debug)]
pub(super) struct Snapshot {
    now: i64,
    reads_left: i64,
    tick_max: i64,
}

impl Snapshot {
    /// Reads a snapshot from the file at `path`, which is [`Shared::path`].
    pub fn take(path: &str) -> Option<Self> {
        let file = File::open(path).ok()?;
        Some(Self {
            now: read_word(&file, Word::Now)?,
            reads_left: read_word(&file, Word::ReadsLeft)?,
            tick_max: read_word(&file, Word::TickMax)?,
        })
    }

    /// Whether the program has read the clock since the snapshot `earlier`, but only a few times.
    pub fn has_few_reads_since(self, earlier: Self) -> bool {
        self.reads_left != earlier.reads_left
            && self.now.saturating_sub(earlier.now) < self.tick_max.saturating_mul(READS_MAX)
    }
}

pub(super) fn is_wall(clock: i32) -> bool {
    use libc::{CLOCK_REALTIME, CLOCK_REALTIME_ALARM, CLOCK_REALTIME_COARSE, CLOCK_TAI};
    matches!(clock, CLOCK_REALTIME | CLOCK_REALTIME_COARSE | CLOCK_REALTIME_ALARM | CLOCK_TAI)
}

fn is_cpu_time(clock: i32) -> bool {
    matches!(clock, ..0 | libc::CLOCK_PROCESS_CPUTIME_ID | libc::CLOCK_THREAD_CPUTIME_ID)
}

impl Clock {
    pub fn new(shared: Rc<Shared>, behaviours: &Behaviours, boot: Boot) -> io::Result<Self> {
        shared.set(Word::MonotonicZero, boot.time.saturating_neg());
        let tick_max = if behaviours.clock_ticks_grow { TICK.times(10) } else { TICK };
        shared.set(Word::TickMax, tick_max.nanos());
        shared.set(Word::ReadsPerCall, READS_MAX);
        if !behaviours.vdso_has_time_of_day {
            // The vDSO loses `gettimeofday` and `time`.
            shared.write_code(HASH_OFFSET, [1, 3, 2].map(u32::to_le_bytes).as_flattened())?;
        }
        Ok(Self(shared))
    }

    /// The time in the shared `word`, clamped between 0 and `max`, since the program may have
    /// overwritten it.
    fn get(&self, word: Word, max: Time) -> Time {
        Time::from_nanos(self.0.get(word)).clamp(Time::ZERO, max)
    }

    fn set(&self, word: Word, time: Time) {
        self.0.set(word, time.nanos());
    }

    /// The time since the run began.
    pub fn now(&self) -> Time {
        self.get(Word::Now, FOREVER)
    }

    fn idle(&self) -> Time {
        self.get(Word::Idle, FOREVER)
    }

    fn wall_zero(&self) -> Time {
        self.get(Word::WallZero, FOREVER.times(2))
    }

    fn monotonic_zero(&self) -> Time {
        Time::from_nanos(self.0.get(Word::MonotonicZero)).clamp(FOREVER.times(-1), FOREVER)
    }

    pub fn set_offset(&self, offset: Time) {
        self.set(Word::WallZero, EPOCH + offset.clamp(EPOCH.times(-1), FOREVER));
    }

    pub fn advance_to(&self, time: Time) {
        let time = time.clamp(self.now(), FOREVER);
        self.set(Word::Idle, self.idle() + time - self.now());
        self.set(Word::Now, time);
    }

    pub fn tick(&self) {
        self.set(Word::Now, self.now() + TICK);
        self.0.set(Word::ReadsLeft, self.0.get(Word::ReadsPerCall));
    }

    /// Sets whether the vDSO makes a system call for each reading.
    pub fn trap_readings(&self, is_on: bool) {
        if is_on {
            self.0.set(Word::ReadsPerCall, 0);
            self.0.set(Word::ReadsLeft, 0);
        } else {
            self.0.set(Word::ReadsPerCall, READS_MAX);
        }
    }

    pub fn read(&self, clock: i32) -> Time {
        if is_cpu_time(clock) {
            return self.now() - self.idle();
        }
        self.now() + if is_wall(clock) { self.wall_zero() } else { self.monotonic_zero() }
    }

    pub fn after(&self, duration: Option<Time>) -> Deadline {
        self.deadline(libc::CLOCK_MONOTONIC, false, duration)
    }

    pub fn deadline(&self, clock: i32, is_absolute: bool, time: Option<Time>) -> Deadline {
        match time.filter(|_| !is_cpu_time(clock)) {
            None => Deadline::Never,
            Some(time) if !is_absolute => Deadline::At(self.now().saturating_add(time)),
            Some(time) if is_wall(clock) => Deadline::Wall(time),
            Some(time) => Deadline::At(time.min(FOREVER.times(2)) - self.monotonic_zero()),
        }
    }

    /// The time since the run began at which `deadline` comes; `None` if it never does.
    pub fn due(&self, deadline: Deadline) -> Option<Time> {
        let time = match deadline {
            Deadline::Never => return None,
            Deadline::At(time) => time,
            Deadline::Wall(time) => time - self.wall_zero(),
        };
        (time < FOREVER).then_some(time)
    }

    pub fn remaining(&self, deadline: Deadline) -> Time {
        self.due(deadline).map_or(FOREVER, |time| (time - self.now()).max(Time::ZERO))
    }
}
