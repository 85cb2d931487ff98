//! The calls that would tell a process with [fixed addresses](crate::linux::layout) from one whose
//! addresses Linux has not randomised.
//!
//! The address space that the tracer has reserved must count towards no limit of the program. And
//! Linux draws the address of each mapping with `MAP_32BIT` anew.
#![allow(non_upper_case_globals, reason = "libc names system calls so")]

use nix::Result;
use nix::libc::*;
use zerocopy::FromZeros;

use super::Kernel;
use super::thread::{Action, Id, Syscall};
use crate::linux::abi::Rlimit;
use crate::linux::injection::with_thread;
use crate::linux::mappings::regions;
use crate::linux::sys::page_size;
use crate::linux::tracee::ProcFile;

/// The address from which Linux looks upwards for room for a mapping with `MAP_32BIT`.
const LOW_MAPPINGS: u64 = 0x4000_0000;

impl Kernel {
    /// The bytes of address space that the program itself has mapped in the process of `thread`.
    pub(super) fn mapped_bytes(&self, thread: Id) -> u64 {
        let thread = &self.tasks.threads[&thread];
        let sizes = ProcFile::read(thread.tracee.0, "statm").into_text();
        let pages: u64 = sizes.split(' ').next().and_then(|it| it.parse().ok()).unwrap_or(0);
        let image = &self.tasks.processes[&thread.process].image;
        (pages * page_size()).saturating_sub(image.hidden_bytes())
    }

    /// Does the work of a `prlimit64` on `RLIMIT_AS`, for the thread `id` or for the caller if that
    /// is 0. `new` and `old` are the addresses of the limits, or null.
    fn limit_address_space(&mut self, call: &Syscall, id: Id, [new, old]: [u64; 2]) -> Result<()> {
        let image = &self.process(call.process)?.image;
        let shared = image.shared;
        let reserved = image.hidden_bytes();
        let real = if id == 0 { 0 } else { self.thread(id)?.tracee.0.as_raw() };
        let shifted = |address: u64, shift: fn(u64, u64) -> u64| {
            let Rlimit { cur, max } = call.tracee.read_value(address)?;
            let shift = |limit| if limit == RLIM_INFINITY { limit } else { shift(limit, reserved) };
            Result::Ok(Rlimit { cur: shift(cur), max: shift(max) })
        };
        with_thread(call.tracee, shared, |injector| {
            let new =
                if new == 0 { 0 } else { injector.push(&shifted(new, u64::saturating_add)?)? };
            injector.call(SYS_prlimit64, &[real as u64, RLIMIT_AS as u64, new, old])
        })?;
        if old == 0 {
            Ok(())
        } else {
            call.tracee.write_value(old, &shifted(old, u64::saturating_sub)?)
        }
    }

    pub(super) fn prlimit(&mut self, call: &mut Syscall) -> Result<Action> {
        let [id, resource, new, old, ..] = call.arguments();
        if self.process(call.process)?.image.hidden_bytes() == 0
            || resource as i32 != RLIMIT_AS as i32
        {
            return self.with_real_id(call);
        }
        self.limit_address_space(call, id as Id, [new, old])?;
        // The actions are those of `with_real_id`, so that threads switch as on any other host.
        match id as Id {
            0 => call.answer(0).map(|()| Action::Pass),
            _ => call.execute(call.number(), &[0, resource, 0, 0]).map(Action::Executed),
        }
    }

    /// Runs a `getrlimit` or a `setrlimit` on `RLIMIT_AS`, and returns its result.
    pub(super) fn own_address_limit(&mut self, call: &Syscall) -> Result<i64> {
        let limit = call.arguments()[1];
        let new_and_old = if call.number() == SYS_setrlimit { [limit, 0] } else { [0, limit] };
        self.limit_address_space(call, 0, new_and_old).map(|()| 0)
    }

    /// The result of an `mlockall` with `MCL_CURRENT`; `None` if Linux has the right one. No memory
    /// is locked, which a program can't tell in virtual time.
    pub(super) fn lock_memory(&mut self, call: &Syscall) -> Result<Option<i64>> {
        let limit =
            with_thread(call.tracee, self.process(call.process)?.image.shared, |injector| {
                let limit = injector.push(&Rlimit::new_zeroed())?;
                injector.call(SYS_prlimit64, &[0, RLIMIT_MEMLOCK as u64, 0, limit])?;
                call.tracee.read_value::<Rlimit>(limit)
            })?;
        Ok((self.mapped_bytes(call.thread) <= limit.cur).then_some(0))
    }

    /// Runs an anonymous `mmap` with `MAP_32BIT`, and returns its result. Without an address, it
    /// gets the lowest free one.
    pub(super) fn map_low(&mut self, call: &Syscall) -> Result<i64> {
        let mut arguments = call.arguments();
        if let [address @ 0, length, ..] = &mut arguments {
            *address = LOW_MAPPINGS;
            for taken in regions(call.tracee).into_iter().map(|region| region.addresses) {
                if taken.end > *address && taken.start < address.saturating_add(*length) {
                    *address = taken.end;
                }
            }
        }
        let shared = self.process(call.process)?.image.shared;
        with_thread(call.tracee, shared, |it| it.call(SYS_mmap, &arguments)).map(u64::cast_signed)
    }
}
