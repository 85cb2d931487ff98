//! Signals within a program. None can be sent to a process outside.
//!
//! The tracer sends a real signal while its target is stopped, so it arrives at a definite point:
//! when that thread next runs. Masks, handlers and the restarting of calls are left to Linux.

use nix::Result;
use nix::errno::Errno;
use nix::sys::ptrace;

use super::Kernel;
use super::process::SignalInfo;
use super::thread::{Action, Event, Id, Syscall, Thread, Wait};
use crate::linux::arch::libc;
use crate::linux::clock::Deadline;
use crate::linux::tracee::{ProcFile, Tracee};
use crate::linux::{source_coverage, sys};
use crate::time::NANOSECOND;

/// The result by which Linux restarts an interrupted call, unless a signal handler without
/// `SA_RESTART` runs.
const ERESTARTSYS: i64 = -512;
/// The result by which Linux restarts an interrupted call, unless a signal handler runs.
const ERESTARTNOHAND: i64 = -514;
const STOPPING: u64 =
    bit(libc::SIGSTOP) | bit(libc::SIGTSTP) | bit(libc::SIGTTIN) | bit(libc::SIGTTOU);
const IGNORED_BY_DEFAULT: u64 =
    bit(libc::SIGCHLD) | bit(libc::SIGURG) | bit(libc::SIGWINCH) | bit(libc::SIGCONT);

pub(super) const fn bit(signal: i32) -> u64 {
    1 << (signal - 1)
}

/// The signal sets of a thread, as masks in which bit 0 stands for signal 1.
struct Sets {
    pending: u64,
    blocked: u64,
    ignored: u64,
    /// The signals for which the thread waits in `rt_sigtimedwait`.
    awaited: u64,
}

impl Sets {
    fn of(thread: &Thread) -> Self {
        let status = ProcFile::read(thread.tracee.0, "status");
        let set = |name| status.number(name, 16).unwrap_or(0);
        let mut sets = Self {
            pending: set("SigPnd") | set("ShdPnd"),
            blocked: set("SigBlk"),
            ignored: set("SigIgn") | (IGNORED_BY_DEFAULT & !set("SigCgt")),
            awaited: 0,
        };
        if let Some((_, wait)) = &thread.waiting {
            match (&wait.event, thread.tracee.read_value(wait.mask)) {
                (Event::Alone | Event::Disk | Event::Acknowledged(_), _) => sets.blocked = u64::MAX,
                (Event::Signals(awaited), _) => sets.awaited = *awaited,
                (_, Ok(mask)) => sets.blocked = mask,
                _ => {}
            }
        }
        sets
    }

    fn accepts(&self, signal: i32) -> bool {
        (!self.blocked | self.awaited) & bit(signal) != 0
    }
}

impl Kernel {
    pub(super) fn kill(&mut self, call: &mut Syscall) -> Result<Action> {
        let [selector, number, ..] = call.arguments().map(|argument| argument as i32);
        let mut targets: Vec<Id> = self.tasks.processes.keys().copied().collect();
        targets.retain(|id| {
            self.tasks.selects(call.process, selector, *id, self.tasks.processes[id].group)
        });
        if targets.is_empty() && !self.tasks.zombies.iter().any(|zombie| zombie.id == selector) {
            return Err(Errno::ESRCH);
        }
        let info = SignalInfo { number, code: libc::SI_USER, sender: call.process, value: 0 };
        targets.into_iter().try_for_each(|target| self.send_signal(target, None, info))?;
        Ok(Action::Return(0))
    }

    pub(super) fn kill_thread(&mut self, call: &mut Syscall) -> Result<Action> {
        let ((libc::SYS_tkill, [thread, number, ..]) | (_, [_, thread, number, ..])) =
            (call.number(), call.arguments().map(|argument| argument as i32));
        let process = self.thread(thread)?.process;
        let info = SignalInfo { number, code: libc::SI_TKILL, sender: call.process, value: 0 };
        self.send_signal(process, Some(thread), info).map(|()| Action::Return(0))
    }

    /// Sends the signal `info` to `thread`, or without one to the first thread of `process` that
    /// accepts it. Stop signals are dropped.
    pub(super) fn send_signal(
        &mut self,
        process: Id,
        thread: Option<Id>,
        info: SignalInfo,
    ) -> Result<()> {
        let real = self.process(process)?.real;
        match info.number {
            ..0 | 65.. => return Err(Errno::EINVAL),
            number if number == 0 || bit(number) & STOPPING != 0 => return Ok(()),
            libc::SIGKILL => {
                source_coverage::collect(Tracee(real));
                self.release_robust_futexes(process, None);
                sys::send_signal(real, None, libc::SIGKILL)?;
                return self.reap(process);
            }
            number => self.process(process)?.signals.insert(number, info),
        };
        let accepts = |(_, thread): &(&Id, &Thread)| Sets::of(thread).accepts(info.number);
        let target =
            thread.or_else(|| self.tasks.threads_of(process).find(accepts).map(|(id, _)| *id));
        let mut real_thread = None;
        if let Some(target) = target {
            let target = self.thread(target)?;
            target.may_have_signal = true;
            real_thread = Some(target.tracee.0);
        }
        sys::send_signal(real, real_thread, info.number)?;
        self.show_pending_signals(process)
    }

    /// Handles a stop of `tracee` for the signal `number`. Returns the signal that the thread gets,
    /// or 0 for none.
    pub(super) fn deliver(&mut self, tracee: Tracee, process: Id, number: i32) -> Result<i32> {
        if bit(number) & STOPPING != 0 {
            return Ok(0);
        }
        self.process(process)?.image.has_had_segv |= number == libc::SIGSEGV;
        if matches!(ptrace::getsiginfo(tracee.0)?.si_code, libc::SI_USER | libc::SI_TKILL) {
            sys::set_signal_info(tracee.0, self.signal_info(process, number).siginfo())?;
        }
        if bit(number) & IGNORED_BY_DEFAULT == 0 {
            source_coverage::collect(tracee);
        }
        if bit(number) & IGNORED_BY_DEFAULT == 0 && self.holds_robust_futexes(process) {
            let status = ProcFile::read(tracee.0, "status");
            let is_in = |set| status.number(set, 16).is_some_and(|set| set & bit(number) != 0);
            if !is_in("SigCgt") && !is_in("SigIgn") {
                self.release_robust_futexes(process, None);
            }
        }
        Ok(number)
    }

    /// Sends the signals that the caller has queued to the program's first process.
    pub(super) fn send_queued_signals(&mut self) -> Result<()> {
        for number in std::mem::take(&mut self.arrivals.signals) {
            let info = SignalInfo { number, code: libc::SI_USER, sender: 1, value: 0 };
            if self.failure.is_none() {
                self.send_signal(self.tasks.root, None, info)?;
            }
        }
        Ok(())
    }

    pub(super) fn signal_info(&self, process: Id, number: i32) -> SignalInfo {
        let own = SignalInfo { number, code: libc::SI_USER, sender: process, value: 0 };
        self.tasks.processes[&process].signals.get(&number).copied().unwrap_or(own)
    }

    /// Ends the waits of threads that have a signal to take.
    pub(super) fn interrupt_waits(&mut self) -> Result<()> {
        let is_signalled = |thread: &Thread| {
            let waiting = thread.waiting.as_ref().filter(|_| thread.may_have_signal);
            waiting.is_some_and(|(call, wait)| !self.has_happened(call, &wait.event))
        };
        let signalled = self.tasks.threads.unindexed().filter(|(_, thread)| is_signalled(thread));
        for id in signalled.map(|(id, _)| *id).collect::<Vec<_>>() {
            let thread = self.thread(id)?;
            thread.may_have_signal = false;
            let sets = Sets::of(thread);
            let taken = sets.pending & (sets.awaited | !(sets.blocked | sets.ignored));
            match thread.waiting.take_if(|_| taken != 0) {
                Some((call, _)) if taken & sets.awaited != 0 => self.handle(call).map(drop)?,
                Some((call, wait)) => self.interrupt(&call, &wait)?,
                None => {}
            }
        }
        Ok(())
    }

    fn interrupt(&mut self, call: &Syscall, wait: &Wait) -> Result<()> {
        use libc::{SYS_epoll_pwait, SYS_epoll_pwait2, SYS_epoll_wait};
        use libc::{SYS_poll, SYS_ppoll, SYS_pselect6, SYS_select};
        let polls = [
            SYS_poll,
            SYS_ppoll,
            SYS_select,
            SYS_pselect6,
            SYS_epoll_wait,
            SYS_epoll_pwait,
            SYS_epoll_pwait2,
        ];
        let result = match (&wait.event, wait.deadline) {
            // Linux restarts no call on the objects of System V after a handler.
            (Event::Release { .. }, _) => match self.thread(call.thread)?.retry_deadline.take() {
                Some(_) => return call.finish(ERESTARTNOHAND),
                None => return call.finish(ERESTARTSYS),
            },
            (Event::Writer(_), _) => ERESTARTSYS,
            _ if call.partial_result() > 0 => call.partial_result(),
            _ if polls.contains(&call.number()) => ERESTARTNOHAND,
            (Event::Sleep { remaining }, deadline) => call
                .tracee
                .write_time(*remaining, self.clock.remaining(deadline), NANOSECOND)
                .map_or((-libc::EFAULT).into(), |()| ERESTARTNOHAND),
            (
                Event::Files(_) | Event::Socket(..) | Event::Child(_) | Event::Futex { .. },
                Deadline::Never,
            ) => ERESTARTSYS,
            _ => ERESTARTNOHAND,
        };
        // With a signal pending, this returns at once, and Linux restores the mask afterwards. It
        // ignores its first argument, with which Linux may restart the thread's own call.
        call.execute(libc::SYS_ppoll, &[call.registers.arguments()[0], 0, 0, wait.mask, 8])?;
        call.finish(result)
    }

    pub(super) fn suspend(&mut self, call: &mut Syscall) -> Result<Action> {
        let mask = if call.number() == libc::SYS_pause { 0 } else { call.arguments()[0] };
        let event = Event::Sleep { remaining: 0 };
        Ok(Action::Wait(Wait { event, deadline: Deadline::Never, mask }))
    }

    pub(super) fn sigtimedwait(&mut self, call: &mut Syscall) -> Result<Action> {
        let [set, info, timeout, ..] = call.arguments();
        let awaited: u64 = call.tracee.read_value(set)?;
        if Sets::of(self.thread(call.thread)?).pending & awaited == 0 {
            let deadline = self.clock.after(call.tracee.read_time(timeout, NANOSECOND)?);
            let wait = Wait { event: Event::Signals(awaited), deadline, mask: 0 };
            return Ok(self.wait_or(call, wait, (-libc::EAGAIN).into()));
        }
        let number = call.execute(call.number(), &[])?;
        if number > 0 {
            call.tracee
                .write_value(info, &self.signal_info(call.process, number as i32).siginfo())?;
        }
        Ok(Action::Executed(number))
    }
}
