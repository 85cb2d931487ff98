//! Runs one thread at a time, in the order that the scheduler decides, until all wait.

use nix::Result;

use super::scheduler::reset_priority;
use super::thread::{Action, Event, Id, Priority, Syscall, Thread, Wait};
use super::{Kernel, locks, syscalls};
use crate::linux::coverage::Handover;
use crate::linux::mappings::note_secret_memory;
use crate::linux::tracer_error::TracerError;
use crate::output::Denied;
use crate::time::{MILLISECOND, Time};
use crate::{Failure, Switch};

/// The time that passes before threads that have exceeded the CPU limit go on, so that the sleeps
/// of other threads end.
const OVER_LIMIT_DELAY: Time = MILLISECOND.times(100);

impl Kernel {
    /// Runs threads until all wait, one stops at a point, or the program fails. Returns the time at
    /// which the program has to be woken, if there is one.
    pub(super) fn run_until_idle(&mut self) -> Result<Option<Time>> {
        if let Some(id) = self.cloned_thread.take() {
            self.run_thread(id)?;
        } else {
            self.scheduler.begin_step(&mut self.tasks.threads);
            self.note_waits_between_retries();
        }
        let mut ready = Vec::new();
        if let Some((id, _)) = self.stopped.take() {
            self.run_thread(id)?;
        }
        while self.failure.is_none() && !TracerError::is_recorded() {
            if self.stopped.is_some() {
                return Ok(Some(self.clock.now()));
            }
            self.streams.feed();
            self.update_sockets()?;
            self.expire_timers()?;
            self.interrupt_waits()?;
            self.find_ready(&mut ready);
            if !ready.is_empty() {
                let horizon = match ready[..] {
                    [only] => self.next_wake(Some(only)).unwrap_or(Time::MAX),
                    _ => Time::ZERO,
                };
                let next = self.scheduler.choose(&self.tasks.threads, &mut ready, horizon);
                self.run_thread(next)?;
            } else if self
                .tasks
                .threads
                .unindexed()
                .any(|(_, thread)| thread.priority == Priority::OverCpuLimit)
            {
                self.clock.advance_to(self.clock.now() + OVER_LIMIT_DELAY);
                reset_priority(&mut self.tasks.threads, Priority::OverCpuLimit);
            } else {
                match self.next_wake(None) {
                    Some(time)
                        if self.scheduler.grants_brief_wait(&self.tasks.threads, &self.clock) =>
                    {
                        self.clock.advance_to(time);
                    }
                    wake => return Ok(wake),
                }
            }
        }
        Ok(None)
    }

    /// Fills `ready` with the threads that are ready, in ascending order.
    fn find_ready(&mut self, ready: &mut Vec<Id>) {
        self.tasks.threads.update_indexes(&self.clock);
        ready.clear();
        ready.extend_from_slice(self.tasks.threads.indexed_ready());
        for (id, _) in self.tasks.threads.unindexed().filter(|(_, thread)| self.is_ready(thread)) {
            ready.insert(ready.partition_point(|other| other < id), *id);
        }
    }

    pub(super) fn note_activity(&mut self) {
        self.scheduler.note_activity(&mut self.tasks.threads, self.clock.now());
    }

    pub(super) fn is_ready(&self, thread: &Thread) -> bool {
        if thread.is_barred(self.clock.now()) {
            return false;
        }
        if let Some(spin) = &thread.spin {
            return thread.may_have_signal || spin.has_changed(thread.tracee);
        }
        let Some((call, wait)) = &thread.waiting else { return true };
        self.clock.remaining(wait.deadline) == Time::ZERO || self.has_happened(call, &wait.event)
    }

    pub(super) fn has_happened(&self, call: &Syscall, event: &Event) -> bool {
        match event {
            Event::Files(files) => {
                files.iter().any(|(fd, wanted)| !self.file_events(call, *fd, *wanted).is_empty())
            }
            Event::Socket(file, wanted) => !file.events(*wanted).is_empty(),
            Event::Child(selector) => {
                self.tasks.find_zombie(call.process, *selector).is_some()
                    || !self.tasks.has_child(call.process, *selector)
            }
            Event::Alone => self.tasks.threads_of(call.process).nth(1).is_none(),
            Event::Completions { context, count } => self.async_io.has_completed(*context, *count),
            Event::Acknowledged(socket) => !self.lingers(*socket),
            Event::Writer(pipe) => locks::has_writer(pipe),
            Event::Release { count } => self.releases > *count,
            Event::Sleep { .. } | Event::Futex { .. } | Event::Signals(_) | Event::Disk => false,
        }
    }

    /// The earliest deadline of a timer, or of a thread other than `except`. No thread but that one
    /// may have been ready at the last `find_ready`.
    fn next_wake(&self, except: Option<Id>) -> Option<Time> {
        let threads = self.tasks.threads.unindexed().filter(|(id, _)| Some(**id) != except);
        let wakes = threads.filter_map(|(_, thread)| thread.wake(&self.clock));
        wakes.chain(self.tasks.threads.indexed_deadline()).chain(self.next_timer()).min()
    }

    /// Runs the thread `id` for one time slice.
    fn run_thread(&mut self, id: Id) -> Result<()> {
        self.end_computation();
        self.current = id;
        if self.delays_end_of_wait(id)? {
            return Ok(());
        }
        let cpu = self.step.cpu;
        let thread = self.thread(id)?;
        thread.placement.move_to(thread.tracee.0, cpu);
        thread.spin = None;
        let (waiting, unhandled) = (thread.waiting.take(), thread.unhandled.take());
        if matches!(thread.priority, Priority::Preempted { .. }) {
            thread.priority = Priority::Low;
            self.note_switch(Switch::Resumed { thread: self.tasks.number_of(id) });
        }
        // The wait is dropped only after its call, because it may hold a named pipe open.
        let goes_on = match (waiting, unhandled) {
            (Some((call, Wait { event: Event::Release { .. }, .. })), _) => {
                call.tracee.rewind_call(call.registers).map(|()| true)?
            }
            (Some((call, Wait { event: Event::Socket(file, _), .. })), _) => {
                self.resume_on_socket(file);
                self.handle(call)?
            }
            (Some((call, _)), _) | (None, Some(call)) => self.handle(call)?,
            (None, None) => true,
        };
        while goes_on
            && let Some(call) = self.run_to_call(id)?
            && self.failure.is_none()
            && !self.delays_call(&call)?
            && !self.preempts_call(&call)?
            && !self.lags_before(&call)?
            && !self.switches_before(&call)?
        {
            self.patch_if_frequent(&call);
            self.count_call(&call);
            if !self.handle(call)? {
                break;
            }
        }
        Ok(())
    }

    /// Ends the time slice before `call` is handled, if the scheduler draws that. Returns whether
    /// it does.
    fn switches_before(&mut self, call: &Syscall) -> Result<bool> {
        if self.tasks.threads.len() == 1 || !self.scheduler.draws_switch() {
            return Ok(false);
        }
        self.thread(call.thread)?.unhandled = Some(*call);
        Ok(true)
    }

    /// Handles the system call `call`, and returns whether its thread keeps running.
    pub(super) fn handle(&mut self, mut call: Syscall) -> Result<bool> {
        let is_observed = !syscalls::is_unobserved(call.number(), &self.behaviours);
        if is_observed {
            self.streams.feed();
            self.scheduler.count_call();
            self.count_usage();
        }
        self.count_work(&call);
        let action = self.dispatch(&mut call);
        call.is_resumed = matches!(action, Ok(Action::Stop(_)));
        let error = action.as_ref().err().copied();
        if error == Some(nix::Error::EFAULT) {
            note_secret_memory(call.tracee);
        }
        if let Some(name) = error.and_then(|it| syscalls::denied_call(&call, it, &self.behaviours))
        {
            self.note_denial(Denied::Call(name));
        }
        self.count_retry(&call, error);
        if is_observed {
            self.refusals.count(&call, error, &self.behaviours);
        }
        if self.failure.is_some() || !self.tasks.threads.contains_key(&call.thread) {
            return Ok(false);
        }
        let has_waited = call.deadline.is_some() || matches!(action, Ok(Action::Wait(_)));
        if has_waited || call.may_wake() && action.is_ok() {
            self.thread(call.thread)?.handover = Handover { next: call.registers.pc(), has_waited };
        }
        match action.unwrap_or_else(|error| Action::Return(-(error as i64))) {
            Action::Pass => return Ok(true),
            Action::Repeat => return call.tracee.rewind_call(call.registers).map(|()| true),
            Action::Return(result) => {
                let is_alone = self.tasks.threads.len() == 1
                    && self.timers.is_empty()
                    && self.async_io.next_completion().is_none();
                return call.answer(result).map(|()| self.scheduler.keeps_slice(is_alone));
            }
            Action::Executed(result) => return call.finish(result).map(|()| !is_observed),
            Action::Polled(result) => {
                call.answer(result)?;
                self.count_empty_poll(call.thread)?;
            }
            Action::Wait(wait) if self.wakes_spuriously(&call, &wait)? => {}
            Action::Wait(wait) => self.begin_wait(call, wait)?,
            Action::Stop(point) => {
                self.stopped = Some((call.thread, point));
                self.thread(call.thread)?.unhandled = Some(call);
            }
        }
        Ok(false)
    }

    /// Counts a system call or the like, and ends the program if that is one too many.
    pub(super) fn count_usage(&mut self) {
        self.usage.calls += 1;
        self.usage.has_timer |= !self.timers.is_empty();
        if let Some(most) = self.devices.calls_max.filter(|most| self.usage.calls > *most) {
            self.failure.get_or_insert(Failure::CallLimit(most));
        }
    }

    pub(super) fn sched_yield(&mut self, _: &mut Syscall) -> Result<Action> {
        Ok(Action::Polled(0))
    }

    /// The action that makes `call` wait for `wait`, or return `timed_out` if the deadline has
    /// passed. A call that has waited before keeps its first deadline.
    pub(super) fn wait_or(&self, call: &Syscall, mut wait: Wait, timed_out: i64) -> Action {
        wait.deadline = call.deadline.unwrap_or(wait.deadline);
        match self.clock.remaining(wait.deadline) {
            Time::ZERO if call.deadline.is_some() => Action::Return(timed_out),
            Time::ZERO => Action::Polled(timed_out),
            _ => Action::Wait(wait),
        }
    }

    pub(super) fn count_empty_poll(&mut self, id: Id) -> Result<()> {
        let thread = self.tasks.threads.get_mut(&id).ok_or(nix::Error::ESRCH)?;
        self.scheduler.count_empty_poll(thread, self.clock.now());
        Ok(())
    }

    fn begin_wait(&mut self, mut call: Syscall, wait: Wait) -> Result<()> {
        let thread = self.tasks.threads.get_mut(&call.thread).ok_or(nix::Error::ESRCH)?;
        self.scheduler.count_wait(thread, &wait, &self.clock);
        self.usage.has_timer |= self.clock.due(wait.deadline).is_some();
        thread.may_have_signal |= wait.mask != 0;
        call.deadline = Some(wait.deadline);
        thread.waiting = Some((call, wait));
        thread.has_begun_wait = true;
        Ok(())
    }
}
