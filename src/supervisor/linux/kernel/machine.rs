//! What a program learns about its machine: clocks, random bytes, processors and load.

use nix::{Error, Result};
use rand_chacha::rand_core::Rng;
use zerocopy::FromZeros;

use super::Kernel;
use super::thread::{Action, Id, Syscall, Thread};
use crate::linux::abi::{Rusage, Sysinfo, Timespec, Timex, Tms};
use crate::linux::arch::libc;
use crate::linux::arch::{Patch, Source, Trap};
use crate::linux::patches;
use crate::linux::tracee::checked;
use crate::linux::tracer_error::TracerResult;
use crate::time::{MICROSECOND, MILLISECOND, NANOSECOND, SECOND};

/// The bytes of memory that the machine seems to have. Half of them seem to be free.
pub(super) const MEMORY: u64 = 4 << 30;
const RANDOM_BYTES_MAX: u64 = 1 << 25;

impl Kernel {
    pub(super) fn clock_getres(&mut self, call: &mut Syscall) -> Result<Action> {
        call.tracee.write_time(call.arguments()[1], NANOSECOND, NANOSECOND)?;
        Ok(Action::Return(0))
    }

    /// Emulates the instruction at which the thread `id` has got `signal`, if it is one that the
    /// supervisor has made trap, and returns whether it is.
    pub(super) fn emulate_instruction(&mut self, id: Id, signal: i32) -> Result<bool> {
        let &mut Thread { tracee, process, .. } = self.thread(id)?;
        let breakpoints = &self.process(process)?.image.breakpoints;
        let read = |address, length| breakpoints.read(tracee, address, length);
        let trap = Trap::at(tracee, signal, &read)?;
        let Some(trap) = trap.filter(|it| self.behaviours.patches_instructions || !it.is_patch())
        else {
            return Ok(false);
        };
        let value = match trap.source() {
            Source::Counter => {
                self.clock.tick();
                self.clock.read(libc::CLOCK_MONOTONIC).unsigned_nanos()
            }
            Source::Random => self.entropy(size_of::<u64>()).next_u64(),
            Source::Fixed => 0,
        };
        trap.complete(value).store(tracee).map(|()| true)
    }

    /// Handles an `mmap` of code, and patches the instructions in it that must trap.
    pub(super) fn map_code(&mut self, call: &mut Syscall) -> Result<Action> {
        let [_, length, access, flags, fd, offset] = call.arguments();
        let is_private_code = access as i32 & libc::PROT_EXEC != 0
            && flags as i32 & (libc::MAP_SHARED | libc::MAP_ANONYMOUS) == 0;
        if !is_private_code {
            return Ok(Action::Pass);
        } else if self.tasks.last_id != self.tasks.root {
            self.pending.note_library();
        }
        let all = patches::of(&call.tracee.descriptor_path(fd as i32));
        let is_mapped = |patch: &&Patch| {
            patch.offset >= offset && patch.offset - offset + patch.trap.len() as u64 <= length
        };
        if !all.iter().any(|patch| is_mapped(&patch)) {
            return Ok(Action::Pass);
        }
        let address = call.execute(call.number(), &[])?;
        for patch in all.iter().filter(is_mapped).filter(|_| checked(address).is_ok()) {
            let place = address as u64 + (patch.offset - offset);
            call.tracee.write_code(place, &patch.trap).of_tracer("patching a library")?;
        }
        Ok(Action::Executed(address))
    }

    /// Handles `adjtimex` and `clock_adjtime`, which may only read the state of a synchronised
    /// clock.
    pub(super) fn adjtimex(&mut self, call: &mut Syscall) -> Result<Action> {
        let address = call.arguments()[usize::from(call.number() == libc::SYS_clock_adjtime)];
        let modes = call.tracee.read_value::<Timex>(address)?.modes;
        if ![0, libc::ADJ_OFFSET_SS_READ].contains(&modes) {
            return Err(Error::EPERM);
        }
        let time = Timespec::of(self.clock.read(libc::CLOCK_REALTIME), MICROSECOND);
        let (maxerror, precision, tick) = (1_000, 1, 10_000);
        let state = Timex { modes, time, maxerror, precision, tick, ..Timex::new_zeroed() };
        call.tracee.write_value(address, &state).map(|()| Action::Return(libc::TIME_OK.into()))
    }

    pub(super) fn getrusage(&mut self, call: &mut Syscall) -> Result<Action> {
        let [_, address, ..] = call.arguments();
        let utime = Timespec::of(self.clock.read(libc::CLOCK_PROCESS_CPUTIME_ID), MICROSECOND);
        call.tracee.write_value(address, &Rusage { utime, ..Rusage::new_zeroed() })?;
        Ok(Action::Return(0))
    }

    pub(super) fn times(&mut self, call: &mut Syscall) -> Result<Action> {
        let ticks = |clock| self.clock.read(clock) / MILLISECOND.times(10);
        let utime = ticks(libc::CLOCK_PROCESS_CPUTIME_ID);
        call.tracee.write_value(call.arguments()[0], &Tms { utime, ..Tms::new_zeroed() })?;
        Ok(Action::Return(ticks(libc::CLOCK_MONOTONIC)))
    }

    pub(super) fn sysinfo(&mut self, call: &mut Syscall) -> Result<Action> {
        let info = Sysinfo {
            uptime: self.clock.read(libc::CLOCK_BOOTTIME) / SECOND,
            totalram: MEMORY,
            freeram: MEMORY / 2,
            procs: 1,
            mem_unit: 1,
            ..Sysinfo::new_zeroed()
        };
        call.tracee.write_value(call.arguments()[0], &info)?;
        Ok(Action::Return(0))
    }

    pub(super) fn getrandom(&mut self, call: &mut Syscall) -> Result<Action> {
        let [address, length, ..] = call.arguments();
        let bytes = self.random_bytes(length.min(RANDOM_BYTES_MAX) as usize);
        call.tracee.write(address, &bytes)?;
        Ok(Action::Return(bytes.len() as i64))
    }

    /// Handles `getpriority` and `setpriority`. All threads of the program share one nice value,
    /// which changes no schedule. `getpriority` returns 20 minus that value.
    pub(super) fn priority(&mut self, call: &mut Syscall) -> Result<Action> {
        if call.number() == libc::SYS_getpriority {
            return Ok(Action::Return((20 - self.nice).into()));
        } else if self.behaviours.keeps_nice_value {
            self.nice = (call.arguments()[2] as i32).clamp(-20, 19);
        }
        Ok(Action::Return(0))
    }

    /// Lets a call succeed without any effect.
    pub(super) fn ignore(&mut self, _: &mut Syscall) -> Result<Action> {
        Ok(Action::Return(0))
    }

    pub(super) fn getcpu(&mut self, call: &mut Syscall) -> Result<Action> {
        let [cpu, node, ..] = call.arguments();
        call.tracee.write_int(cpu, 0)?;
        call.tracee.write_int(node, 0)?;
        Ok(Action::Return(0))
    }

    pub(super) fn sched_getaffinity(&mut self, call: &mut Syscall) -> Result<Action> {
        let [_, (8..), address, ..] = call.arguments() else { return Err(Error::EINVAL) };
        call.tracee.write_value(address, &(u64::MAX >> (64 - self.processors)))?;
        Ok(Action::Return(8))
    }
}
