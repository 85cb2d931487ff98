//! The readings of a clock that reach the tracer.
//!
//! The vDSO serves most readings without a stop. But each reading is a system call while a delay
//! waits for one, and at the beginning of an existing test. The tracer can then count the readings,
//! and give two of them the same value.

use nix::Result;

use super::Kernel;
use super::pending::Occasion;
use super::thread::{Action, Id, Syscall};
use crate::DelayPoint;
use crate::linux::abi::Timezone;
use crate::linux::arch::{self, Registers, libc};
use crate::linux::clock::is_wall;
use crate::linux::vdso_layout::TICK;
use crate::time::{MICROSECOND, NANOSECOND, SECOND, Time};

/// The number of a test's readings that are observed. Each costs a ptrace stop.
const OBSERVED_MAX: u32 = 1_000;
/// The most instructions between two readings that are equal. They take a fraction of a
/// microsecond, which is the resolution of the wall clock on many systems.
const EQUAL_WITHIN_STEPS: u32 = 1_000;

/// What the tracer keeps between two readings.
#[derive(Default)]
pub(super) struct ClockReadings {
    /// Whether each reading is a system call.
    are_trapped: bool,
    /// The time of the reading whose value the next one is to repeat.
    repeated: Option<Time>,
}

/// The clock that `call` reads, if it reads one.
pub(super) fn clock_of(call: &Syscall) -> Option<i32> {
    match call.number() {
        libc::SYS_time | libc::SYS_gettimeofday => Some(libc::CLOCK_REALTIME),
        libc::SYS_clock_gettime => Some(call.arguments()[0] as i32),
        _ => None,
    }
}

impl Kernel {
    /// Decides whether each reading is a system call, until the running thread next stops.
    pub(super) fn update_trap_of_readings(&mut self) {
        let is_observed = self.devices.test.is_some()
            && self.usage.passes_of(DelayPoint::ClockReading) < OBSERVED_MAX;
        let are_trapped =
            is_observed || self.pending.awaits(Occasion::Delay(DelayPoint::ClockReading));
        if std::mem::replace(&mut self.readings.are_trapped, are_trapped) != are_trapped {
            self.clock.trap_readings(are_trapped);
        }
    }

    /// Single-steps the thread `id` if the last reading is to be repeated, and gives that up unless
    /// the thread soon stops. Returns the wait status of its stop.
    pub(super) fn step_to_next_reading(&mut self, id: Id) -> Result<Option<i32>> {
        if self.readings.repeated == Some(self.clock.now()) && !self.may_end_process {
            let tracee = self.thread(id)?.tracee;
            for _ in 0..EQUAL_WITHIN_STEPS {
                let address = Registers::of(tracee)?.pc();
                self.children.shared_state.discount_stop();
                if arch::hidden_depth_change(tracee, address).is_none() {
                    break;
                } else if let Some(status) = arch::step(tracee, address)? {
                    if status >> 16 != libc::PTRACE_EVENT_SECCOMP {
                        self.readings.repeated = None;
                    }
                    return Ok(Some(status));
                }
            }
        }
        self.readings.repeated = None;
        Ok(None)
    }

    /// Counts a reading of `clock` by the thread `id`, and returns by how much it is behind the
    /// clock.
    fn observe_reading(&mut self, id: Id, clock: i32) -> Time {
        let Some(test) = self.devices.test.filter(|_| !self.is_harness_thread(id)) else {
            return Time::ZERO;
        };
        let now = self.clock.now();
        if is_wall(clock) && self.readings.are_trapped {
            if test.marked_reading == Some(self.usage.wall_readings) {
                self.usage.time_of_marked_reading = Some(now.unsigned_nanos());
            }
            self.usage.wall_readings += 1;
        }
        if self.readings.repeated.take() == Some(now - TICK) {
            return TICK;
        }
        let count = self.usage.passes_of(DelayPoint::ClockReading);
        if test.repeated_reading.is_some_and(|number| number.checked_add(1) == Some(count)) {
            self.readings.repeated = Some(now);
        }
        Time::ZERO
    }

    /// Handles `clock_gettime`, `gettimeofday` and `time`.
    pub(super) fn read_clock(&mut self, call: &mut Syscall) -> Result<Action> {
        let clock = clock_of(call).expect("the table has this handler only for such calls");
        let lag = self.observe_reading(call.thread, clock);
        let time = self.clock.read(clock) - lag;
        let mut result = 0;
        match (call.number(), call.arguments()) {
            (libc::SYS_time, [address, ..]) => {
                result = time / SECOND;
                call.tracee.write_value(address, &result)?;
            }
            (libc::SYS_gettimeofday, [address, zone, ..]) => {
                call.tracee.write_time(address, time, MICROSECOND)?;
                call.tracee.write_value(zone, &Timezone { minutes_west: 0, dst_time: 0 })?;
            }
            (_, [_, address, ..]) => call.tracee.write_time(address, time, NANOSECOND)?,
        }
        // Without the trap, the vDSO makes a system call only for a thread that polls the clock.
        Ok(if self.readings.are_trapped { Action::Return(result) } else { Action::Polled(result) })
    }
}
