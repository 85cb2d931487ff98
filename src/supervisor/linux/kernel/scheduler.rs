//! Runs one thread at a time, in an order that the seed decides, until all wait.

use nix::Result;
use rand_chacha::rand_core::Rng;

use super::syscalls::Refusal;
use super::thread::{Action, Event, Id, Polling, Priority, Syscall, Thread, Wait};
use super::{Kernel, locks, syscalls};
use crate::linux::mappings::note_secret_memory;
use crate::linux::sys::BRIEF_WAIT;
use crate::linux::tracer_error::TracerError;
use crate::output::Denied;
use crate::time::{MILLISECOND, Time};
use crate::{Rules, Switch};

/// Under [`Rules::V1`], the next thread is drawn anew after one in `PREEMPTION_ODDS` emulated
/// calls.
const PREEMPTION_ODDS: u32 = 4;
/// The number of system calls after which a time slice ends, since [`Rules::V2`].
pub(super) const SLICE_CALLS: u32 = 200;
/// How often the clock may jump within one step, to end a wait of at most `BRIEF_WAIT`. The next
/// such wait ends the step, so that a thread that keeps sleeping can't prolong it without end.
pub(super) const BRIEF_WAITS_MAX: u32 = 16;
/// The longest preemption that can end within its step.
const BRIEF_PREEMPTION: Time = BRIEF_WAIT.times(2);
/// The number of empty polls without a wait beyond which a thread is taken to poll busily.
const EMPTY_POLLS_MAX: u64 = 1000;
/// The number of short sleeps in a row beyond which a thread is taken to poll busily.
pub(super) const SHORT_SLEEPS_MAX: u32 = 100;
/// Since [`Rules::V2`], one in `OVERSLEEP_ONE_IN` consecutive sleeps of at most `BRIEF_WAIT` lasts
/// `OVERSLEEP`. Go's monitor thread would sleep 60 times before it takes the processor from a
/// thread that has waited 10 ms for input.
pub(super) const OVERSLEEP_ONE_IN: u32 = 12;
/// The length to which one in `OVERSLEEP_ONE_IN` very short sleeps is extended, unless there is
/// input or output.
const OVERSLEEP: Time = MILLISECOND.times(10);
/// The number of polls that a busily polling thread may make between two pauses.
const BURST_MAX: u64 = 4;
const PAUSE_MIN: Time = MILLISECOND;
const PAUSE_MAX: Time = MILLISECOND.times(50);
/// The time that passes before threads that have exceeded the CPU limit go on, so that the sleeps
/// of other threads end.
const OVER_LIMIT_DELAY: Time = MILLISECOND.times(100);

/// The state of a time slice, which lasts from the scheduler's choice of a thread until its next
/// choice.
#[derive(Clone, Default)]
pub(super) struct TimeSlice {
    /// The number of system calls in the time slice, without those that take no virtual time.
    pub calls: u32,
    /// The time until which no other thread gets ready by itself.
    pub horizon: Time,
    /// Whether the call that Linux is about to run may end all threads of the process.
    pub may_end_process: bool,
    /// Whether the time slice has ended with a poll, so that its thread may be waiting for any
    /// other.
    has_polled: bool,
}

impl Kernel {
    /// Runs threads until all wait, one stops at a point, or the program fails. Returns the time at
    /// which the program has to be woken, if there is one.
    pub(super) fn run_until_idle(&mut self) -> Result<Option<Time>> {
        if let Some(id) = self.cloned_thread.take() {
            self.run_thread(id)?;
        } else {
            self.brief_waits = 0;
            self.reset_priority(Priority::Low);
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
            ready.clear();
            ready.extend(self.threads.keys().filter(|id| self.is_ready(&self.threads[id])));
            if !ready.is_empty() {
                let next = self.choose(&mut ready);
                self.run_thread(next)?;
            } else if self.threads.values().any(|thread| thread.priority == Priority::OverCpuLimit)
            {
                self.clock.advance_to(self.clock.now() + OVER_LIMIT_DELAY);
                self.reset_priority(Priority::OverCpuLimit);
            } else {
                match self.next_wake(None) {
                    Some(time) if self.brief_waits < BRIEF_WAITS_MAX && self.has_brief_wait() => {
                        self.brief_waits += 1;
                        self.clock.advance_to(time);
                    }
                    wake => return Ok(wake),
                }
            }
        }
        Ok(None)
    }

    fn reset_priority(&mut self, priority: Priority) {
        for thread in self.threads.values_mut().filter(|thread| thread.priority == priority) {
            thread.priority = Priority::Normal;
        }
    }

    /// Draws one of the `ready` threads, and begins its time slice.
    fn choose(&mut self, ready: &mut Vec<Id>) -> Id {
        let horizon = match ready[..] {
            [only] => self.next_wake(Some(only)).unwrap_or(Time::MAX),
            _ => Time::ZERO,
        };
        let last =
            std::mem::replace(&mut self.slice, TimeSlice { horizon, ..TimeSlice::default() });
        let is_normal = |id: &Id| self.threads[id].priority == Priority::Normal;
        if !last.has_polled && last.calls < SLICE_CALLS && ready.iter().any(is_normal) {
            ready.retain(is_normal);
        }
        match ready[..] {
            [only] => only,
            _ => ready[self.schedule.next_u32() as usize % ready.len()],
        }
    }

    /// Notes that the program has had input or output, which ends the pauses of polling threads.
    pub(super) fn note_activity(&mut self) {
        self.last_activity = self.clock.now();
        for thread in self.threads.values_mut() {
            thread.polling.burst = 0;
            thread.polling.paused_until = Time::ZERO;
        }
    }

    fn is_ready(&self, thread: &Thread) -> bool {
        let is_barred = match thread.priority {
            Priority::Preempted { until } => until > self.clock.now(),
            priority => priority == Priority::OverCpuLimit,
        };
        if is_barred || thread.held_by.is_some() || thread.polling.paused_until > self.clock.now() {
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
                self.find_zombie(call.process, *selector).is_some()
                    || !self.has_child(call.process, *selector)
            }
            Event::Alone => self.threads_of(call.process).count() == 1,
            Event::Acknowledged(socket) => !self.lingers(*socket),
            Event::Writer(pipe) => locks::has_writer(pipe),
            Event::Release { count } => self.releases > *count,
            Event::Sleep { .. } | Event::Futex { .. } | Event::Signals(_) | Event::Disk => false,
        }
    }

    fn wake_of(&self, thread: &Thread) -> Option<Time> {
        let paused_until = thread.polling.paused_until;
        match (&thread.waiting, thread.priority) {
            (Some((_, wait)), _) => Some(self.clock.due(wait.deadline)?.max(paused_until)),
            (None, Priority::Preempted { until }) => Some(until.max(paused_until)),
            (None, _) => (paused_until > self.clock.now()).then_some(paused_until),
        }
    }

    /// The earliest deadline of a timer, or of a thread other than `except`.
    fn next_wake(&self, except: Option<Id>) -> Option<Time> {
        let threads = self.threads.iter().filter(|(id, _)| Some(**id) != except);
        threads.filter_map(|(_, thread)| self.wake_of(thread)).chain(self.next_timer()).min()
    }

    fn has_brief_wait(&self) -> bool {
        self.threads.values().any(|thread| match (self.wake_of(thread), &thread.waiting) {
            (Some(wake), Some((call, _))) => wake - call.began <= BRIEF_WAIT,
            (Some(wake), None) if matches!(thread.priority, Priority::Preempted { .. }) => {
                wake - self.clock.now() <= BRIEF_PREEMPTION
            }
            _ => false,
        })
    }

    /// Runs the thread `id` for one time slice.
    fn run_thread(&mut self, id: Id) -> Result<()> {
        let cpu = self.cpu;
        let thread = self.thread(id)?;
        thread.placement.move_to(thread.tracee.0, cpu);
        thread.spin = None;
        let (waiting, unhandled) = (thread.waiting.take(), thread.unhandled.take());
        if matches!(thread.priority, Priority::Preempted { .. }) {
            thread.priority = Priority::Low;
            self.note_switch(Switch::Resumed { thread: self.number_of(id) });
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
            && !self.preempts_call(&call)?
            && !self.lags_before(&call)?
        {
            self.patch_if_frequent(&call);
            self.count_call(&call);
            if !self.handle(call)? {
                break;
            }
        }
        Ok(())
    }

    /// Handles the system call `call`, and returns whether its thread keeps running.
    pub(super) fn handle(&mut self, mut call: Syscall) -> Result<bool> {
        let is_observed = !syscalls::is_unobserved(call.number(), self.rules);
        if is_observed {
            self.streams.feed();
            self.slice.calls += 1;
        }
        self.count_work(&call);
        let action = self.dispatch(&mut call);
        call.is_resumed = matches!(action, Ok(Action::Stop(_)));
        let error = action.as_ref().err().copied();
        if error == Some(nix::Error::EFAULT) {
            note_secret_memory(call.tracee);
        }
        if let Some(name) = error.and_then(|it| syscalls::denied_call(&call, it, self.rules)) {
            self.note_denial(Denied::Call(name));
        }
        if is_observed {
            self.refusal = Refusal::after(self.refusal, &call, error, self.rules);
            self.refused_calls.extend(self.refusal.map(|refusal| refusal.name));
        }
        if self.failure.is_some() || !self.threads.contains_key(&call.thread) {
            return Ok(false);
        }
        match action.unwrap_or_else(|error| Action::Return(-(error as i64))) {
            Action::Pass => return Ok(true),
            Action::Repeat => return call.tracee.rewind_call(call.registers).map(|()| true),
            Action::Return(result) => return call.answer(result).map(|()| self.keeps_slice()),
            Action::Executed(result) => return call.finish(result).map(|()| !is_observed),
            Action::Polled(result) => {
                call.answer(result)?;
                self.count_empty_poll(call.thread)?;
            }
            Action::Wait(wait) => self.begin_wait(call, wait)?,
            Action::Stop(point) => {
                self.stopped = Some((call.thread, point));
                self.thread(call.thread)?.unhandled = Some(call);
            }
        }
        Ok(false)
    }

    pub(super) fn sched_yield(&mut self, _: &mut Syscall) -> Result<Action> {
        Ok(Action::Polled(0))
    }

    /// Whether the running thread's time slice goes on after an emulated call.
    fn keeps_slice(&mut self) -> bool {
        let is_alone = self.threads.len() == 1 && self.timers.is_empty();
        match self.rules {
            Rules::V1 => is_alone || !self.schedule.next_u32().is_multiple_of(PREEMPTION_ODDS),
            _ => self.slice.calls < SLICE_CALLS,
        }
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

    fn end_of_pause(&self) -> Time {
        let now = self.clock.now();
        now + (now - self.last_activity).clamp(PAUSE_MIN, PAUSE_MAX)
    }

    pub(super) fn count_empty_poll(&mut self, id: Id) -> Result<()> {
        self.slice.has_polled = true;
        let end_of_pause = self.end_of_pause();
        let polling = &mut self.thread(id)?.polling;
        polling.empty_polls += 1;
        polling.burst += 1;
        if polling.empty_polls > EMPTY_POLLS_MAX && polling.burst >= BURST_MAX {
            polling.burst = 0;
            polling.paused_until = end_of_pause;
        }
        Ok(())
    }

    fn begin_wait(&mut self, mut call: Syscall, wait: Wait) -> Result<()> {
        let (length, end_of_pause) = (self.clock.remaining(wait.deadline), self.end_of_pause());
        let may_oversleep = self.rules != Rules::V1 && length <= BRIEF_WAIT;
        let end_of_oversleep = self.clock.now() + OVERSLEEP;
        let thread = self.thread(call.thread)?;
        // A loop that only sleeps for a millisecond may be counting ticks, and is left alone.
        let short = if thread.polling.empty_polls > 0 { PAUSE_MIN } else { BRIEF_WAIT };
        let is_short_sleep = matches!(wait.event, Event::Sleep { .. }) && length <= short;
        let short_sleeps = if is_short_sleep { thread.polling.short_sleeps + 1 } else { 0 };
        let paused_until = match short_sleeps {
            0 => Time::ZERO,
            count if count > SHORT_SLEEPS_MAX => end_of_pause,
            count if may_oversleep && count.is_multiple_of(OVERSLEEP_ONE_IN) => end_of_oversleep,
            _ => Time::ZERO,
        };
        thread.polling = Polling { short_sleeps, paused_until, ..Polling::default() };
        thread.may_have_signal |= wait.mask != 0;
        call.deadline = Some(wait.deadline);
        thread.waiting = Some((call, wait));
        Ok(())
    }
}
