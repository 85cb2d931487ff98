//! Runs one thread from one trapped system call to the next, and handles its other stops.

use nix::{Result, libc};

use super::breakpoint_stops::AfterBreakpoint;
use super::thread::{Id, Priority, Syscall, Thread};
use super::{Kernel, syscalls};
use crate::linux::arch::{BREAKPOINT_CODE, Registers};
use crate::linux::displaced::Displaced;
use crate::linux::spin::{self, Probe, Reach, Repetitions};
use crate::linux::sys;
use crate::linux::tracer_error::TracerError;
use crate::{Failure, Switch};

/// The most single steps that the first probe for a spin takes. Later probes are ever longer and
/// rarer, so that they cost a small part of a long computation.
const PROBE_STEPS_MIN: usize = 64;
const PROBE_STEPS_MAX: usize = 4096;
/// The most single steps of a probe for a spin through a breakpoint.
const STEPS_FROM_BREAKPOINT: usize = 192;
/// The number of emulated instructions without a system call that count as one poll.
const EMULATED_INSTRUCTIONS_MAX: u32 = 1000;

/// What the tracer does after a ptrace stop of the running thread.
enum Next {
    /// The thread goes on, with this signal unless that is 0.
    Resume(i32),
    /// The thread has stopped again, with this wait status.
    Stopped(i32),
    /// The thread has entered this system call, which is to be handled.
    Syscall(Box<Syscall>),
    /// The time slice ends, and the scheduler chooses the next thread.
    Switch,
}

/// What has happened to a thread in its run since the last trapped system call.
#[derive(Default)]
struct SinceSyscall {
    /// How many times the watchdog has interrupted the thread.
    interruptions: usize,
    /// How many instructions were emulated for the thread, such as reads of the counter.
    emulated_instructions: u32,
    /// Whether the watchdog's `SIGSTOP` may still be pending.
    is_signal_pending: bool,
    repetitions: Repetitions,
    /// The last instruction that the thread has executed as a copy.
    displaced: Option<Displaced>,
}

impl Kernel {
    /// Runs the thread `id` to its next trapped system call. Returns `None` if it ends, calls
    /// `exec`, spins or is preempted before that.
    pub(super) fn run_to_call(&mut self, id: Id) -> Result<Option<Syscall>> {
        // The watchdog's interruptions differ from run to run, so one fast-path budget spans them.
        let process = self.thread(id)?.process;
        self.allow_fast_calls(id);
        self.update_trap_of_readings();
        let marks = self.streams.capture.mark_count();
        let call = self.run_through_stops(id);
        self.complete_fast_calls(id, process);
        self.streams.capture.renew_marks(marks);
        call
    }

    fn run_through_stops(&mut self, id: Id) -> Result<Option<Syscall>> {
        let mut since_syscall = SinceSyscall::default();
        let mut next = self.step_to_next_reading(id)?.map_or(Next::Resume(0), Next::Stopped);
        loop {
            next = match next {
                Next::Resume(0) if self.busy_loops.is_probing() => match self.probe_for_loop(id)? {
                    Some(status) => Next::Stopped(status),
                    None if self.failure.is_some() => Next::Switch,
                    None => Next::Resume(0),
                },
                Next::Resume(signal) => self
                    .run_to_stop(id, signal, &mut since_syscall)?
                    .map_or(Next::Switch, Next::Stopped),
                Next::Stopped(status) => self.at_stop(id, status, &mut since_syscall)?,
                Next::Syscall(call) => return Ok(Some(*call)),
                Next::Switch => return Ok(None),
            };
        }
    }

    /// Resumes the thread `id` with `signal`, and returns the wait status of its next stop; `None`
    /// if it ends or calls `exec`.
    fn run_to_stop(
        &mut self,
        id: Id,
        signal: i32,
        since_syscall: &mut SinceSyscall,
    ) -> Result<Option<i32>> {
        self.prepare_breakpoints(id)?;
        if TracerError::is_recorded() {
            return Err(nix::Error::ECANCELED);
        }
        let &mut Thread { tracee, process, .. } = self.thread(id)?;
        let real_process = self.process(process)?.real;
        let may_end = signal != 0 || std::mem::take(&mut self.may_end_process);
        self.children.shared_state.begin_running(real_process, tracee.0);
        sys::resume(tracee.0, signal)?;
        let mut event = match may_end {
            true => sys::wait_in(self.children.group),
            false => sys::wait_for(tracee.0).map(|status| (tracee.0, status)),
        };
        // If the thread dies here, so does its process, whose first thread is reported last.
        let status = loop {
            match event {
                Ok((ended, status)) if !libc::WIFSTOPPED(status) => {
                    self.note_death(ended, status)?
                }
                Ok((_, status)) if status >> 16 == libc::PTRACE_EVENT_EXEC => {
                    self.children.shared_state.end_running();
                    return self.after_exec(process).map(|()| None);
                }
                Ok((stopped, status)) if stopped == tracee.0 => break Some(status),
                // The first stop of a new thread, or the watchdog has released this one.
                _ => {}
            }
            if !self.tasks.processes.contains_key(&process) {
                break None;
            }
            event = Ok(sys::wait_in(self.children.group)?);
        };
        since_syscall.is_signal_pending = self.children.shared_state.end_running();
        Ok(status)
    }

    fn at_stop(&mut self, id: Id, status: i32, since_syscall: &mut SinceSyscall) -> Result<Next> {
        let &mut Thread { tracee, process, .. } = self.thread(id)?;
        if status >> 16 == libc::PTRACE_EVENT_SECCOMP {
            let registers = Registers::of(tracee)?;
            // The signal must not interrupt the call, so the thread takes it first.
            if std::mem::take(&mut since_syscall.is_signal_pending) {
                return tracee.rewind_call(registers).map(|()| Next::Resume(0));
            }
            // A guarded or watched call is unobserved, too.
            if !syscalls::is_unobserved(registers.call(), &self.behaviours) {
                self.clock.tick();
                self.pending.note_call();
                self.leave_loops(id)?;
            } else if self.busy_loops.count_unobserved_call() {
                self.look_at_computation(id)?;
            }
            let mut call = Syscall {
                thread: id,
                process,
                tracee,
                registers,
                began: self.clock.now(),
                deadline: None,
                written: 0,
                messages: 0,
                replaced_arguments: None,
                is_resumed: false,
                has_own_root: self.has_own_root(tracee),
            };
            return Ok(if self.is_only_watched(&call)? || self.guard(&mut call)? {
                self.record_call(&call);
                Next::Resume(0)
            } else {
                Next::Syscall(call.into())
            });
        }
        self.at_signal(id, libc::WSTOPSIG(status), since_syscall)
    }

    fn at_signal(&mut self, id: Id, signal: i32, since_syscall: &mut SinceSyscall) -> Result<Next> {
        let &mut Thread { tracee, process, .. } = self.thread(id)?;
        self.busy_loops.end_probe();
        let is_trap = signal == libc::SIGTRAP && tracee.signal_code()? == BREAKPOINT_CODE;
        if let Some(displaced) = since_syscall.displaced.filter(|_| !is_trap)
            && let Some(registers) = displaced.own_registers(tracee)?
        {
            // The watchdog must not make the thread pass its breakpoint twice.
            if signal == libc::SIGSTOP {
                return Ok(Next::Resume(0));
            }
            registers.store(tracee)?;
        }
        Ok(match signal {
            libc::SIGSTOP if self.children.shared_state.is_over_cpu_limit() => {
                self.yield_over_cpu_limit(id)?
            }
            libc::SIGSTOP => self.at_interruption(id, since_syscall)?,
            _ if is_trap
                && let Some(after) = self.at_breakpoint(id, &mut since_syscall.repetitions)? =>
            {
                match after {
                    AfterBreakpoint::Runs => Next::Resume(0),
                    AfterBreakpoint::Displaced(displaced) => {
                        since_syscall.displaced = Some(displaced);
                        Next::Resume(0)
                    }
                    AfterBreakpoint::MaySpin => {
                        let passed = Some(&since_syscall.repetitions);
                        self.probe_for_spin(id, Reach { steps: STEPS_FROM_BREAKPOINT, passed })?
                    }
                    AfterBreakpoint::Preempted => Next::Switch,
                    AfterBreakpoint::Stopped(status) => Next::Stopped(status),
                }
            }
            _ if self.emulate_instruction(id, signal)? => {
                self.restore_segv_handler(tracee, process)?;
                since_syscall.emulated_instructions += 1;
                if since_syscall.emulated_instructions < EMULATED_INSTRUCTIONS_MAX {
                    return Ok(Next::Resume(0));
                }
                self.count_empty_poll(id)?;
                Next::Switch
            }
            signal => {
                self.note_signal(id, signal);
                // A write to a mapping of a file raises this signal if the disk is full.
                if signal == libc::SIGBUS {
                    self.note_full_tmpdir();
                }
                Next::Resume(self.deliver(tracee, process, signal)?)
            }
        })
    }

    /// Handles a stop by the watchdog, whose place differs from run to run.
    fn at_interruption(&mut self, id: Id, since_syscall: &mut SinceSyscall) -> Result<Next> {
        since_syscall.interruptions += 1;
        self.look_at_computation(id)?;
        let steps = match since_syscall.interruptions {
            // A spin must not be taken for a busy loop.
            _ if self.busy_loops.is_probing() => PROBE_STEPS_MAX,
            count if count.is_power_of_two() => PROBE_STEPS_MAX.min(PROBE_STEPS_MIN * count),
            _ => return Ok(Next::Resume(0)),
        };
        self.probe_for_spin(id, Reach { steps, passed: None })
    }

    fn probe_for_spin(&mut self, id: Id, reach: Reach<'_>) -> Result<Next> {
        // A spin that nothing could end is an endless loop.
        if !self.tasks.has_contenders() && self.next_timer().is_none() {
            return Ok(Next::Resume(0));
        }
        let &mut Thread { tracee, process, .. } = self.thread(id)?;
        let behaviours = self.behaviours;
        let probe =
            spin::probe(tracee, &self.process(process)?.image.breakpoints, reach, &behaviours)?;
        Ok(match probe {
            Probe::Computes => Next::Resume(0),
            Probe::Stopped(status) => Next::Stopped(status),
            Probe::Spins(spin) => {
                let thread = self.thread(id)?;
                (thread.spin, thread.may_have_signal) = (Some(spin), false);
                self.children.shared_state.set_spun();
                self.note_switch(Switch::Spins { thread: self.tasks.number_of(id) });
                Next::Switch
            }
        })
    }

    /// Preempts the thread `id` so that the other threads go first, in a step that has exceeded its
    /// CPU limit. Without other threads, the step fails.
    fn yield_over_cpu_limit(&mut self, id: Id) -> Result<Next> {
        self.thread(id)?.priority = Priority::OverCpuLimit;
        if self.tasks.has_contenders() {
            self.children.shared_state.set_contended();
        } else if !self.children.shared_state.is_contended() {
            self.failure = Some(Failure::CpuLimit(self.step.cpu_max));
        }
        Ok(Next::Switch)
    }
}
