//! Carries out the pending preemptions, and sets the breakpoints of coverage.
//!
//! A preempted thread does not run for its delay, and then comes last until the step ends. An
//! interpreter's threads need both: the delay makes a waiting thread ask for the global lock, and
//! the low priority lets that thread keep the lock.

use nix::sys::ptrace;
use nix::{Result, libc};

use super::Kernel;
use super::thread::{Id, Priority, Syscall};
use crate::linux::coverage::{Coverage, Target};
use crate::linux::sites::{self, Location};
use crate::linux::tracee::Tracee;
use crate::time::MICROSECOND;
use crate::{Preemption, Site, Switch};

const PENDING_MAX: usize = 8;
const SWITCHES_MAX: usize = 100;

/// A preemption that the caller has requested, and that is yet to happen.
pub(super) struct PendingPreemption {
    preemption: Preemption,
    /// How many more times threads pass the preemption point before one is stopped.
    skips_left: u32,
    /// The addresses of the instructions that stand for the preemption point in this program.
    addresses: Vec<u64>,
}

impl PendingPreemption {
    /// Whether the preemption is at the instruction with `address`, or before a write for `None`.
    fn is_at(&self, address: Option<u64>) -> bool {
        address.map_or(self.preemption.site.is_none(), |address| self.addresses.contains(&address))
    }
}

/// How many different threads have run since the warm-up. Coverage begins when a second thread
/// runs, since no race is possible until then.
#[derive(Clone, Copy, Default)]
pub(super) enum Runners {
    #[default]
    None,
    One(Id),
    Several,
}

/// How a thread goes on after a breakpoint.
pub(super) enum AfterBreakpoint {
    Runs,
    Preempted,
    /// The thread has stopped again, with this wait status.
    Stopped(i32),
}

impl Kernel {
    pub fn arm_preemption(&mut self, preemption: Preemption) {
        let addresses = self.attend(|kernel| {
            if kernel.pending_preemptions.len() == PENDING_MAX {
                kernel.withdraw_preemption(0);
            }
            preemption.site.as_ref().map(|site| kernel.set_breakpoints_at(site)).unwrap_or_default()
        });
        let skips_left = preemption.skips;
        self.pending_preemptions.push(PendingPreemption { preemption, skips_left, addresses });
    }

    /// Sets breakpoints at the instructions that stand for `site`, and returns their addresses.
    fn set_breakpoints_at(&mut self, site: &Site) -> Vec<u64> {
        let is_in_place = self.processes.values().any(|process| {
            process.image.breakpoints.code(Tracee(process.real), site.address) == Some(site.code)
        });
        let locations = match is_in_place {
            true => vec![Location { address: site.address, code: site.code }],
            false => sites::find(site, self.processes.values().map(|it| Tracee(it.real))),
        };
        if !self.has_shared_code() {
            for process in self.processes.values_mut() {
                for &Location { address, code } in &locations {
                    process.image.breakpoints.insert(Tracee(process.real), address, code);
                }
            }
        }
        // The file may be mapped by the time that another preemption sets the same breakpoint.
        let recorded = locations.is_empty().then_some(site.address);
        locations.iter().map(|location| location.address).chain(recorded).collect()
    }

    /// Whether the child of a `vfork` shares its parent's memory, and so would run into the
    /// parent's breakpoints.
    fn has_shared_code(&self) -> bool {
        self.threads.values().any(|thread| thread.held_by.is_some())
    }

    fn withdraw_preemption(&mut self, index: usize) -> Preemption {
        let pending = self.pending_preemptions.remove(index);
        let others = &self.pending_preemptions;
        let is_unused = |address: &u64| !others.iter().any(|other| other.is_at(Some(*address)));
        for address in pending.addresses.into_iter().filter(is_unused) {
            for process in self.processes.values_mut() {
                process.image.breakpoints.remove(Tracee(process.real), address);
            }
        }
        pending.preemption
    }

    pub(super) fn awaits_write_to_preempt(&self) -> bool {
        self.threads.len() > 1 && self.pending_preemptions.iter().any(|pending| pending.is_at(None))
    }

    /// Notes that a thread has reached the preemption point at `address`, or a write for `None`.
    /// Removes and returns the first pending preemption there, if it has no skips left.
    fn due_preemption(&mut self, address: Option<u64>) -> Option<Preemption> {
        let index = self.pending_preemptions.iter().position(|pending| pending.is_at(address))?;
        if let Some(left) = self.pending_preemptions[index].skips_left.checked_sub(1) {
            self.pending_preemptions[index].skips_left = left;
            return None;
        }
        Some(self.withdraw_preemption(index))
    }

    fn preempt(&mut self, id: Id, by: Preemption, descriptor: Option<i32>) -> Result<()> {
        let until = self.clock.now() + MICROSECOND.times(by.delay.into());
        self.thread(id)?.priority = Priority::Preempted { until };
        self.note_switch(Switch::Preempted { thread: self.number_of(id), by, descriptor });
        Ok(())
    }

    pub(super) fn number_of(&self, thread: Id) -> u32 {
        (thread - self.root).cast_unsigned()
    }

    pub(super) fn note_switch(&mut self, switch: Switch) {
        if self.switches.len() < SWITCHES_MAX {
            self.switches.push(switch);
        }
    }

    /// Preempts the thread of `call` before the call is handled, if it is a write at which a
    /// pending preemption is due. Returns whether the thread is preempted.
    pub(super) fn preempts_call(&mut self, call: &Syscall) -> Result<bool> {
        let is_write = matches!(call.number(), libc::SYS_write | libc::SYS_writev);
        if is_write
            && self.awaits_write_to_preempt()
            && let Some(preemption) = self.due_preemption(None)
        {
            self.preempt(call.thread, preemption, Some(call.arguments()[0] as i32))?;
            self.thread(call.thread)?.unhandled = Some(*call);
            return Ok(true);
        }
        Ok(false)
    }

    /// Handles a stop of the thread `id` for `SIGTRAP`. Returns `None` unless the stop is at a
    /// breakpoint of the tracer.
    pub(super) fn at_breakpoint(&mut self, id: Id) -> Result<Option<AfterBreakpoint>> {
        let (tracee, process) = (self.thread(id)?.tracee, self.thread(id)?.process);
        let mut registers = ptrace::getregs(tracee.0)?;
        registers.rip = registers.rip.wrapping_sub(1);
        if !self.process(process)?.image.breakpoints.contains(registers.rip) {
            return Ok(None);
        }
        ptrace::setregs(tracee.0, registers)?;
        let other_stop = if let Some((coverage, mut target)) = self.coverage_of(id) {
            coverage.explore(&mut target)?
        } else {
            if let Some(preemption) = self.due_preemption(Some(registers.rip))
                && self.threads.len() > 1
            {
                return self
                    .preempt(id, preemption, None)
                    .map(|()| Some(AfterBreakpoint::Preempted));
            }
            let breakpoints = &self.process(process)?.image.breakpoints;
            match breakpoints.contains(registers.rip) {
                true => breakpoints.step(tracee, registers.rip)?,
                false => None,
            }
        };
        Ok(Some(other_stop.map_or(AfterBreakpoint::Runs, AfterBreakpoint::Stopped)))
    }

    fn coverage_of(&mut self, id: Id) -> Option<(&mut Coverage, Target<'_>)> {
        let coverage = self.coverage.as_mut()?;
        let thread = self.threads.get(&id)?;
        let image = &mut self.processes.get_mut(&thread.process)?.image;
        let (breakpoints, progress) = (&mut image.breakpoints, &mut image.coverage);
        Some((coverage, Target { tracee: thread.tracee, breakpoints, progress }))
    }

    /// Sets the breakpoints that coverage needs before the thread `id` runs.
    pub(super) fn prepare_coverage(&mut self, id: Id) -> Result<()> {
        if !self.coverage.as_ref().is_some_and(|coverage| coverage.has_begun) {
            return Ok(());
        }
        self.runners = match self.runners {
            Runners::None => Runners::One(id),
            Runners::One(only) if only == id => Runners::One(id),
            _ => Runners::Several,
        };
        if matches!(self.runners, Runners::Several) && !self.has_shared_code() {
            let is_new = !std::mem::replace(&mut self.thread(id)?.is_covered, true);
            let (coverage, mut target) = self.coverage_of(id).ok_or(nix::Error::ESRCH)?;
            if is_new {
                let next = ptrace::getregs(target.tracee.0)?.rip;
                coverage.watch(&mut target, next);
            }
            coverage.set_breakpoints(&mut target);
        }
        Ok(())
    }
}
