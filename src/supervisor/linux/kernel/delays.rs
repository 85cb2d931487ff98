//! The delays of a slow machine: the pending preemptions that strike at a [`DelayPoint`].
//!
//! A delayed thread stays where it is, even within a wait, and is not run until its delay is over.
//! So a delay needs no breakpoint and no coverage run.

use nix::Result;

use super::Kernel;
use super::clock_readings::clock_of;
use super::pending::Occasion;
use super::thread::{Event, Id, Syscall};
use crate::time::{MICROSECOND, Time};
use crate::{DelayPoint, Switch};

impl Kernel {
    /// Counts an event of the kind `point` in the thread `id`. If a delay is due, this reports it
    /// with the stack of that thread, and returns its length.
    pub(super) fn due_delay(&mut self, id: Id, point: DelayPoint) -> Option<Time> {
        if self.is_harness_thread(id) {
            return None;
        }
        let count = &mut self.usage.delay_points[point as usize];
        *count = count.saturating_add(1);
        let by = self.pending.count(Occasion::Delay(point), &Vec::new())?;
        let length = MICROSECOND.times(by.delay.into());
        let thread = self.tasks.number_of(id);
        self.note_switch(Switch::Preempted { thread, by, descriptor: None });
        Some(length)
    }

    /// Keeps the thread `id` from running for the time `length`.
    pub(super) fn delay(&mut self, id: Id, length: Time) -> Result<()> {
        self.thread(id)?.delayed_until = self.clock.now() + length;
        Ok(())
    }

    /// Delays the thread `id` if its wait has just ended and a delay is due. Returns whether it is.
    pub(super) fn delays_end_of_wait(&mut self, id: Id) -> Result<bool> {
        if !std::mem::take(&mut self.thread(id)?.has_begun_wait) {
            return Ok(false);
        }
        let point = match &self.tasks.threads[&id].waiting {
            Some((_, wait)) if self.clock.remaining(wait.deadline) == Time::ZERO => {
                match wait.event {
                    Event::Sleep { .. } => DelayPoint::Sleep,
                    Event::Disk => DelayPoint::WakeUp,
                    _ => DelayPoint::Timeout,
                }
            }
            _ => DelayPoint::WakeUp,
        };
        let Some(length) = self.due_delay(id, point) else { return Ok(false) };
        self.delay(id, length).map(|()| true)
    }

    /// Delays the thread of `call` before the call is handled, if a delay is due. Returns whether
    /// it is.
    pub(super) fn delays_call(&mut self, call: &Syscall) -> Result<bool> {
        let point = match clock_of(call) {
            Some(_) => DelayPoint::ClockReading,
            None => DelayPoint::SystemCall,
        };
        let Some(length) = self.due_delay(call.thread, point) else { return Ok(false) };
        self.thread(call.thread)?.unhandled = Some(*call);
        self.delay(call.thread, length).map(|()| true)
    }
}
