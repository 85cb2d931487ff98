//! Carries out the pending preemptions.
//!
//! A preempted thread does not run for its delay, and then comes last until the step ends. An
//! interpreter's threads need both: the delay makes a waiting thread ask for the global lock, and
//! the low priority lets that thread keep the lock.

use nix::{Result, libc};

use super::Kernel;
use super::pending::{Occasion, PendingPreemptions};
use super::thread::{Event, Id, Priority, Syscall, Wait};
use crate::linux::callers::Callers;
use crate::linux::sites::{self, Location};
use crate::linux::tracee::Tracee;
use crate::time::MICROSECOND;
use crate::{Preemption, Site, Switch};

/// The most switches that a step reports. With `has_unlimited_preemptions`, it also reports further
/// preemptions.
const SWITCHES_MAX: usize = 100;

impl Kernel {
    pub fn arm_preemption(&mut self, preemption: Preemption) {
        let addresses = self.attend(|kernel| {
            kernel.pending.make_room();
            kernel.remove_unused_breakpoints();
            preemption.site.as_ref().map(|site| kernel.set_breakpoints_at(site)).unwrap_or_default()
        });
        self.pending.add(preemption, addresses);
    }

    pub fn add_unarmed_preemption(&mut self, preemption: Preemption) {
        self.pending.add(preemption, Vec::new());
    }

    /// Sets the breakpoints of preemptions and of busy loops again, if code may lack them.
    pub(super) fn renew_breakpoints(&mut self) {
        if self.pending.has_new_code() && !self.tasks.has_shared_code() {
            self.set_breakpoints_in_loops();
            self.watch_panics();
            let mut pending =
                std::mem::replace(&mut self.pending, PendingPreemptions::new(self.behaviours));
            pending.renew(&mut |site| self.set_breakpoints_at(site));
            self.pending = pending;
        }
    }

    /// Sets breakpoints at the instructions that stand for `site`, and returns their addresses.
    pub(super) fn set_breakpoints_at(&mut self, site: &Site) -> Vec<u64> {
        let is_in_place = self.tasks.processes.values().any(|process| {
            process.image.breakpoints.code(Tracee(process.real), site.address) == Some(site.code)
        });
        let locations = match is_in_place {
            true => vec![Location { address: site.address, code: site.code }],
            false => sites::find(site, self.tasks.processes.values().map(|it| Tracee(it.real))),
        };
        if !self.tasks.has_shared_code() {
            for process in self.tasks.processes.values_mut() {
                for &Location { address, code } in &locations {
                    let tracee = Tracee(process.real);
                    let breakpoints = &mut process.image.breakpoints;
                    if self.behaviours.breaks_after_lock_byte
                        || !breakpoints.follows_lock_byte(tracee, address)
                    {
                        breakpoints.insert(tracee, address, code);
                    }
                }
            }
        }
        // The file may be mapped by the time that another preemption sets the same breakpoint.
        if locations.is_empty() {
            return vec![site.address];
        }
        locations.iter().map(|location| location.address).collect()
    }

    fn remove_unused_breakpoints(&mut self) {
        // With coverage, an unused breakpoint is removed when a thread gets there.
        let is_unused =
            |address: &u64| self.first_covered.is_none() && !self.busy_loops.is_at(*address);
        for address in self.pending.take_unused().into_iter().filter(is_unused) {
            for process in self.tasks.processes.values_mut() {
                process.image.breakpoints.remove(Tracee(process.real), address);
            }
        }
    }

    pub(super) fn awaits_write_to_preempt(&self) -> bool {
        self.tasks.threads.len() > 1 && self.pending.awaits(Occasion::Write)
    }

    /// Counts `occasion` for a thread with these `callers`. Returns the preemption that is due, if
    /// the program has another thread.
    pub(super) fn due_preemption(
        &mut self,
        occasion: Occasion,
        callers: &Callers,
    ) -> Option<Preemption> {
        let due = self.pending.count(occasion, callers);
        self.remove_unused_breakpoints();
        due.filter(|_| self.tasks.threads.len() > 1)
    }

    pub(super) fn preempt(
        &mut self,
        id: Id,
        by: Preemption,
        descriptor: Option<i32>,
    ) -> Result<()> {
        // Threads with equal delays then resume in the order of their preemptions.
        if self.behaviours.preemptions_take_time {
            self.clock.tick();
        }
        if let Some((_, target)) = self.coverage_of(id) {
            target.progress.history.note_preemption(&by);
        }
        let until = self.clock.now() + MICROSECOND.times(by.delay.into());
        self.thread(id)?.priority = Priority::Preempted { until };
        self.note_switch(Switch::Preempted { thread: self.tasks.number_of(id), by, descriptor });
        Ok(())
    }

    pub(super) fn note_switch(&mut self, switch: Switch) {
        let is_needed =
            self.behaviours.has_unlimited_preemptions && matches!(switch, Switch::Preempted { .. });
        if is_needed || self.step.switches.len() < SWITCHES_MAX {
            if let Switch::Preempted { thread, .. } = switch {
                self.inspect_preempted(thread);
            }
            self.step.switches.push(switch);
        }
    }

    /// Preempts the thread of `call` before the call is handled, if it is a write at which a
    /// pending preemption is due. Returns whether the thread is preempted.
    pub(super) fn preempts_call(&mut self, call: &Syscall) -> Result<bool> {
        let is_write = matches!(call.number(), libc::SYS_write | libc::SYS_writev);
        if is_write
            && self.awaits_write_to_preempt()
            && let Some(preemption) = self.due_preemption(Occasion::Write, &Vec::new())
        {
            self.preempt(call.thread, preemption, Some(call.arguments()[0] as i32))?;
            self.thread(call.thread)?.unhandled = Some(*call);
            return Ok(true);
        }
        Ok(false)
    }

    /// Ends the `wait` that `call` is about to begin, if a spurious wake-up is due. Returns whether
    /// it is.
    pub(super) fn wakes_spuriously(&mut self, call: &Syscall, wait: &Wait) -> Result<bool> {
        if matches!(wait.event, Event::Futex { .. })
            && let Some(preemption) = self.due_preemption(Occasion::FutexWait, &Vec::new())
        {
            self.preempt(call.thread, preemption, None)?;
            return call.answer(0).map(|()| true);
        }
        Ok(false)
    }
}
