//! What a thread does at a breakpoint, which may serve preemptions, a busy loop and coverage.

use nix::Result;

use super::Kernel;
use super::pending::Occasion;
use super::thread::{Id, Thread};
use crate::core_files::Moment;
use crate::linux::arch::{BREAKPOINT_ADVANCE, Registers, is_at_retry};
use crate::linux::coverage::{Coverage, Executable, Target};
use crate::linux::displaced::Displaced;
use crate::linux::spin::Repetitions;

/// How a thread goes on after a breakpoint.
pub(super) enum AfterBreakpoint {
    Runs,
    /// The thread goes on with a copy of its instruction.
    Displaced(Displaced),
    /// The thread's time slice has ended.
    Preempted,
    /// The thread has often come here with the same registers.
    MaySpin,
    /// The thread has stopped again, with this wait status.
    Stopped(i32),
}

impl Kernel {
    /// Handles a stop of the thread `id` for `SIGTRAP`. Returns `None` unless the stop is at a
    /// breakpoint of the tracer.
    pub(super) fn at_breakpoint(
        &mut self,
        id: Id,
        repetitions: &mut Repetitions,
    ) -> Result<Option<AfterBreakpoint>> {
        let &mut Thread { tracee, process, .. } = self.thread(id)?;
        let registers = Registers::of(tracee)?;
        let address = registers.pc().wrapping_sub(BREAKPOINT_ADVANCE);
        if !self.process(process)?.image.breakpoints.contains(address) {
            return Ok(None);
        }
        let registers = registers.with_pc(address);
        registers.store(tracee)?;
        self.children.shared_state.discount_stop();
        let is_resumed = self.thread(id)?.stopped_at.take() == Some(address);
        let breakpoints = &self.process(process)?.image.breakpoints;
        // Whether a thread retries differs from run to run, so nothing may count such a pass.
        let is_pass = !is_at_retry(&registers, &|at, length| breakpoints.read(tracee, at, length));
        if is_pass && self.ends_slice_at(id, &registers, is_resumed)? {
            if self.behaviours.recognises_resumed_passes {
                self.thread(id)?.stopped_at = Some(address);
            }
            return Ok(Some(AfterBreakpoint::Preempted));
        }
        let mut is_needed = self.pending.is_at(address) || self.busy_loops.is_at(address);
        if self.process(process)?.image.panic_function == Some(address) {
            self.note_moment(id, Moment::Panic);
            is_needed = true;
        }
        if let Some(number) = self.thread(id)?.number_in_coverage
            && let Some((coverage, mut target)) = self.coverage_of(id)
        {
            coverage.visit(&mut target, number, &registers);
            is_needed |= coverage.is_watched(address);
        }
        let may_spin = is_pass
            && is_needed
            && self.behaviours.probes_spins_at_breakpoints
            && repetitions.are_suspicious(&registers);
        let image = &mut self.tasks.processes.get_mut(&process).ok_or(nix::Error::ESRCH)?.image;
        let breakpoints = &mut image.breakpoints;
        if !is_needed {
            breakpoints.remove(tracee, address);
            return Ok(Some(AfterBreakpoint::Runs));
        } else if self.behaviours.has_displaced_stepping
            && !may_spin
            && let Some(copy) = breakpoints.copy(tracee, address)
        {
            let displaced =
                Displaced::begin(tracee, registers, copy, (&self.shared, image.shared))?;
            return Ok(Some(AfterBreakpoint::Displaced(displaced)));
        } else if let Some(status) = breakpoints.step(tracee, address)? {
            return Ok(Some(AfterBreakpoint::Stopped(status)));
        } else if let Some((coverage, mut target)) = self.coverage_of(id) {
            coverage.note_step(&mut target, address)?;
        }
        Ok(Some(if may_spin { AfterBreakpoint::MaySpin } else { AfterBreakpoint::Runs }))
    }

    /// Counts a pass of the thread `id`, which is at a breakpoint with `registers`. Returns whether
    /// that ends its time slice.
    fn ends_slice_at(&mut self, id: Id, registers: &Registers, is_resumed: bool) -> Result<bool> {
        let (tracee, process) = (self.thread(id)?.tracee, self.thread(id)?.process);
        let occasion = Occasion::Instruction { address: registers.pc(), is_resumed };
        let callers = match self.pending.needs_callers(occasion) {
            true => self.process(process)?.image.unwinder.callers(tracee, registers).names,
            false => Vec::new(),
        };
        if let Some(preemption) = self.due_preemption(occasion, &callers) {
            return self.preempt(id, preemption, None).map(|()| true);
        }
        Ok(!is_resumed && self.count_iteration(id, registers.pc())?)
    }

    /// Prepares the breakpoints before the thread `id` runs.
    pub(super) fn prepare_breakpoints(&mut self, id: Id) -> Result<()> {
        self.renew_breakpoints();
        self.prepare_coverage(id)?;
        let thread = self.tasks.threads.get_mut(&id).ok_or(nix::Error::ESRCH)?;
        let has_none = |address: &mut u64| {
            !self.tasks.processes[&thread.process].image.breakpoints.contains(*address)
        };
        thread.stopped_at.take_if(has_none);
        Ok(())
    }

    pub(super) fn coverage_of(&mut self, id: Id) -> Option<(&mut Executable, Target<'_>)> {
        let coverage = self.step.coverage.as_mut()?;
        let thread = self.tasks.threads.get(&id)?;
        let image = &mut self.tasks.processes.get_mut(&thread.process)?.image;
        let (breakpoints, unwinder, progress) =
            (&mut image.breakpoints, &mut image.unwinder, &mut image.coverage);
        let (tracee, handover) = (thread.tracee, thread.handover);
        let mut target = Target { tracee, handover, breakpoints, unwinder, progress };
        Some((coverage.of(&mut target), target))
    }

    /// Lets coverage follow the thread `id`, unless the program has never had another one.
    fn prepare_coverage(&mut self, id: Id) -> Result<()> {
        let follows =
            |it: &Coverage| it.has_begun && !(it.skips_first_thread && id == self.tasks.root);
        if !self.step.coverage.as_ref().is_some_and(follows)
            || self.tasks.last_id == self.tasks.root
            || self.tasks.has_shared_code()
        {
            return Ok(());
        }
        let is_second = *self.first_covered.get_or_insert(id) != id;
        self.step.coverage.iter_mut().for_each(|coverage| coverage.has_second_thread |= is_second);
        let number = self.thread(id)?.number_in_coverage;
        let (coverage, mut target) = self.coverage_of(id).ok_or(nix::Error::ESRCH)?;
        let number = number.map_or_else(|| coverage.add_thread(&mut target), Ok)?;
        coverage.set_breakpoints(&mut target);
        self.thread(id)?.number_in_coverage = Some(number);
        Ok(())
    }
}
