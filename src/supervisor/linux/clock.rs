//! The virtual clock, in memory that the program's vDSO shares. Times are nanoseconds.

use std::fs::File;
use std::io;
use std::rc::Rc;

use nix::libc;

use super::shared::{Shared, read_word};
use super::sys::{HASH_OFFSET, READS_MAX, TICK, UPTIME, Word};
use crate::Rules;

pub(super) const NANOSECOND: i64 = 1;
pub(super) const MICROSECOND: i64 = 1000;
pub(super) const MILLISECOND: i64 = 1_000_000;
pub(super) const SECOND: i64 = 1_000_000_000;
/// Deadlines from here on, after 73 years, never come. Sums of a few such times don't overflow.
pub(super) const FOREVER: i64 = i64::MAX / 4;
const EPOCH: i64 = 1_700_000_000 * SECOND;

#[derive(Clone, Copy)]
pub(super) enum Deadline {
    Never,
    /// A time since the run began.
    At(i64),
    /// A reading of the wall clock, which may jump.
    Wall(i64),
}

pub(super) struct Clock(Rc<Shared>);

/// The shared words at some moment, as another thread than the tracer sees them.
#[derive(Clone, Copy, Debug)]
pub(super) struct Snapshot {
    now: i64,
    reads_left: i64,
    tick_max: i64,
}

impl Snapshot {
    /// Reads the file at [`Shared::path`].
    pub fn take(path: &str) -> Option<Self> {
        let file = File::open(path).ok()?;
        Some(Self {
            now: read_word(&file, Word::Now)?,
            reads_left: read_word(&file, Word::ReadsLeft)?,
            tick_max: read_word(&file, Word::TickMax)?,
        })
    }

    /// Whether the program has read the clock since an earlier snapshot, but only a few times.
    pub fn has_few_reads_since(self, earlier: Self) -> bool {
        self.reads_left != earlier.reads_left
            && self.now.saturating_sub(earlier.now) < self.tick_max.saturating_mul(READS_MAX)
    }
}

fn is_wall(clock: i32) -> bool {
    use libc::{CLOCK_REALTIME, CLOCK_REALTIME_ALARM, CLOCK_REALTIME_COARSE, CLOCK_TAI};
    matches!(clock, CLOCK_REALTIME | CLOCK_REALTIME_COARSE | CLOCK_REALTIME_ALARM | CLOCK_TAI)
}

fn is_cpu_time(clock: i32) -> bool {
    matches!(clock, ..0 | libc::CLOCK_PROCESS_CPUTIME_ID | libc::CLOCK_THREAD_CPUTIME_ID)
}

impl Clock {
    pub fn new(shared: Rc<Shared>, rules: Rules) -> io::Result<Self> {
        shared.set(Word::TickMax, if rules == Rules::V1 { TICK } else { 10 * TICK });
        if rules == Rules::V3 {
            // The vDSO gets `gettimeofday` and `time`.
            shared.write_code(HASH_OFFSET, [1, 4, 3].map(u32::to_le_bytes).as_flattened())?;
        }
        Ok(Self(shared))
    }

    pub fn now(&self) -> i64 {
        self.0.get(Word::Now).clamp(0, FOREVER)
    }

    fn idle(&self) -> i64 {
        self.0.get(Word::Idle).clamp(0, FOREVER)
    }

    fn wall_zero(&self) -> i64 {
        self.0.get(Word::WallZero).clamp(0, 2 * FOREVER)
    }

    pub fn set_offset(&self, offset: i64) {
        self.0.set(Word::WallZero, EPOCH + offset.clamp(-EPOCH, FOREVER));
    }

    pub fn advance_to(&self, time: i64) {
        let time = time.clamp(self.now(), FOREVER);
        self.0.set(Word::Idle, self.idle() + time - self.now());
        self.0.set(Word::Now, time);
    }

    pub fn tick(&self) {
        self.0.set(Word::Now, self.now() + TICK);
        self.0.set(Word::ReadsLeft, READS_MAX);
    }

    pub fn read(&self, clock: i32) -> i64 {
        if is_cpu_time(clock) {
            return self.now() - self.idle();
        }
        self.now() + if is_wall(clock) { self.wall_zero() } else { UPTIME }
    }

    pub fn after(&self, duration: Option<i64>) -> Deadline {
        self.deadline(libc::CLOCK_MONOTONIC, false, duration)
    }

    pub fn deadline(&self, clock: i32, is_absolute: bool, time: Option<i64>) -> Deadline {
        match time.filter(|_| !is_cpu_time(clock)) {
            None => Deadline::Never,
            Some(time) if !is_absolute => Deadline::At(self.now().saturating_add(time)),
            Some(time) if is_wall(clock) => Deadline::Wall(time),
            Some(time) => Deadline::At(time - UPTIME),
        }
    }

    /// The time of a deadline since the run began, if it ever comes.
    pub fn due(&self, deadline: Deadline) -> Option<i64> {
        let time = match deadline {
            Deadline::Never => return None,
            Deadline::At(time) => time,
            Deadline::Wall(time) => time - self.wall_zero(),
        };
        (time < FOREVER).then_some(time)
    }

    pub fn remaining(&self, deadline: Deadline) -> i64 {
        self.due(deadline).map_or(FOREVER, |time| (time - self.now()).max(0))
    }
}
