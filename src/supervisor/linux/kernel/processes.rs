//! How threads and processes begin and end, and their virtual ids.
//!
//! To Linux every process is a child of the tracer, which can thus reap them all. The tree that the
//! program sees, with its groups, zombies and `SIGCHLD`, is emulated.

use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;

use nix::Result;
use nix::errno::Errno;
use nix::unistd::Pid;
use zerocopy::{FromZeros, IntoBytes};

use super::Kernel;
use super::futex::ANY_BIT;
use super::process::Process;
use super::process::SignalInfo;
use super::tasks::{INIT, Zombie};
use super::thread::{Action, Event, Id, Ids, Position, Syscall, Thread};
use super::timers::TimerId;
use crate::core_files::Moment;
use crate::linux::abi::{Rusage, SiginfoHead};
use crate::linux::arch::libc;
use crate::linux::arch::{Registers, reorder_clone_arguments};
use crate::linux::tracee::Tracee;
use crate::linux::{coverage, loader, source_coverage, sys};
use crate::time::Time;
use crate::{DelayPoint, Failure};

/// The most threads that all processes of a program have together.
const THREADS_MAX: usize = 4096;

impl Zombie {
    fn signal(&self) -> SignalInfo {
        let (code, value) = match libc::WTERMSIG(self.status) {
            0 => (libc::CLD_EXITED, libc::WEXITSTATUS(self.status)),
            signal => (libc::CLD_KILLED, signal),
        };
        SignalInfo { number: libc::SIGCHLD, code, sender: self.id, value: value as u64 }
    }
}

impl Kernel {
    pub(super) fn clone_task(&mut self, call: &mut Syscall) -> Result<Action> {
        let [first, second, third, fourth, fifth, _] = call.arguments();
        let [flags, stack, parent_tid, child_tid, tls] = match call.number() {
            libc::SYS_fork => [0; 5],
            libc::SYS_vfork => [(libc::CLONE_VM | libc::CLONE_VFORK) as u64, 0, 0, 0, 0],
            _ => reorder_clone_arguments([first, second, third, fourth, fifth]),
        };
        let has = |flag: i32| flags & flag as u64 != 0;
        if self.tasks.threads.len() >= THREADS_MAX {
            // Linux allows more, so a failure after the error would be no fault of the program.
            if self.behaviours.thread_limit_is_fatal {
                self.failure.get_or_insert(Failure::ThreadLimit(THREADS_MAX));
            }
            return Err(Errno::EAGAIN);
        }
        if !has(libc::CLONE_THREAD) {
            // The child would inherit the counts and the breakpoints.
            source_coverage::collect(call.tracee);
            let image = &mut self.process(call.process)?.image;
            image.breakpoints.clear(call.tracee);
            image.coverage = coverage::Progress::default();
        }
        let gets_file = has(libc::CLONE_PIDFD) && self.behaviours.has_pidfds;
        let emulated = if gets_file { libc::CLONE_PIDFD } else { 0 };
        let removed = (libc::CLONE_VFORK | libc::CLONE_UNTRACED | emulated) as u64;
        let real_flags = (flags & !removed) | libc::CLONE_PARENT as u64;
        let arguments = reorder_clone_arguments([real_flags, stack, parent_tid, child_tid, tls]);
        let real = call.execute(libc::SYS_clone, &arguments)?;
        if real < 0 {
            return Ok(Action::Executed(real));
        }
        let tracee = Tracee(Pid::from_raw(real as i32));
        self.tasks.last_id += 1;
        self.usage.further_threads += 1;
        let id = self.tasks.last_id;
        let mut thread = Thread::new(tracee, call.process);
        thread.apparent_ids = self.thread(call.thread)?.apparent_ids;
        thread.test = self.test_of_child(call.thread, id);
        if !has(libc::CLONE_THREAD) {
            self.children.shared_state.processes().insert(tracee.0);
            let parent = self.process(call.process)?;
            let mut child = Process::new(tracee.0, call.process, [parent.group, parent.session]);
            child.set_image(parent.image.forked());
            child.started = self.clock.read(libc::CLOCK_MONOTONIC);
            self.tasks.processes.insert(id, child);
            thread.process = id;
        }
        if has(libc::CLONE_CHILD_CLEARTID) {
            thread.exit_futex = child_tid;
        }
        self.tasks.threads.insert(id, thread);
        call.registers.with_result(0).with_memory_of(first_stop(tracee)?).store(tracee)?;
        if has(libc::CLONE_PARENT_SETTID) {
            call.tracee.write_int(parent_tid, id)?;
        }
        if has(libc::CLONE_CHILD_SETTID) {
            tracee.write_int(child_tid, id)?;
        }
        if gets_file {
            let fd = self.create_process_file(call, id, 0, Position::AfterCall)?;
            call.tracee.write_int(parent_tid, fd)?;
        }
        self.thread(call.thread)?.held_by = if has(libc::CLONE_VFORK) { Some(id) } else { None };
        if let Some(length) = self.due_delay(call.thread, DelayPoint::Start) {
            if has(libc::CLONE_VFORK) {
                self.thread(id)?.delay_after_exec = length;
            } else {
                self.delay(id, length)?;
            }
        }
        self.pending.note_new_code();
        Ok(Action::Executed(id.into()))
    }

    /// Handles `exit_group`, `execve` and `execveat`. Linux runs the call, after which any thread
    /// of the process may be the next to report to the tracer.
    pub(super) fn end_image(&mut self, call: &mut Syscall) -> Result<Action> {
        if call.number() == libc::SYS_exit_group {
            if call.arguments()[0] as u8 != 0 {
                self.note_moment(call.thread, Moment::Exit);
            }
            if call.process == self.tasks.root {
                self.usage.is_ended_by_later_thread = call.thread != call.process;
            }
            self.release_robust_futexes(call.process, None);
        }
        source_coverage::collect(call.tracee);
        self.may_end_process = true;
        Ok(Action::Pass)
    }

    pub(super) fn after_exec(&mut self, process: Id) -> Result<()> {
        let tracee = Tracee(self.process(process)?.real);
        let ids = self.tasks.threads.get(&process).and_then(|thread| thread.apparent_ids);
        let apparent_ids = ids.map(|both| both.map(|ids| Ids { saved: ids.effective, ..ids }));
        let old = self.tasks.threads.get(&process);
        let test = old.and_then(|thread| thread.test);
        let delay = old.map_or(Time::ZERO, |thread| thread.delay_after_exec);
        self.tasks.forget_threads(process);
        self.tasks
            .threads
            .insert(process, Thread { apparent_ids, test, ..Thread::new(tracee, process) });
        self.delay(process, delay)?;
        self.timers.retain(|(owner, id), _| *owner != process || !matches!(id, TimerId::Posix(_)));
        self.async_io.forget(process);
        self.process(process)?.descriptors.forget(&(0..=u32::MAX));
        self.releases += 1;
        tracee.run_to_call_boundary()?;
        self.prepare_image(process, loader::take_over(tracee)?)?;
        self.pending.note_new_code();
        Ok(())
    }

    pub(super) fn exit_thread(&mut self, call: &mut Syscall) -> Result<Action> {
        self.release_robust_futexes(call.process, Some(call.thread));
        let futex = std::mem::take(&mut self.thread(call.thread)?.exit_futex);
        // A thread may have unmapped its futex, together with its stack.
        if call.tracee.write_int(futex, 0).is_ok() {
            self.futex_wake(call.process, futex, ANY_BIT, 1)?;
        }
        // The first thread stays to the end, since the files of a process are reached through it.
        if call.thread == call.process && !self.has_happened(call, &Event::Alone) {
            return Ok(Action::wait_for(Event::Alone));
        }
        sys::resume(call.tracee.0, 0)?;
        // `reap` would make Linux look at all threads.
        if call.thread != call.process
            && let Ok(status) = sys::wait_for(call.tracee.0)
            && !libc::WIFSTOPPED(status)
        {
            self.note_death(call.tracee.0, status)?;
        }
        self.reap(call.thread).map(|()| Action::Pass)
    }

    /// Waits until the dying `thread` is gone. The first thread of a process goes only with its
    /// process.
    pub(super) fn reap(&mut self, thread: Id) -> Result<()> {
        while self.tasks.threads.contains_key(&thread) {
            let (real, status) = sys::wait_in(self.children.group)?;
            if !libc::WIFSTOPPED(status) {
                self.note_death(real, status)?;
            }
        }
        Ok(())
    }

    pub(super) fn note_death(&mut self, real: Pid, status: i32) -> Result<()> {
        if let Some(thread) = self.tasks.threads.with_real_id(real) {
            self.tasks.threads.remove(thread);
        }
        let ended = self.tasks.processes.extract_if(.., |_, process| process.real == real).next();
        let Some((id, Process { parent, group, .. })) = ended else { return Ok(()) };
        self.children.shared_state.processes().remove(&real);
        self.releases += 1;
        self.tasks.forget_threads(id);
        self.timers.retain(|(owner, _), _| *owner != id);
        self.async_io.forget(id);
        let reaper = self.tasks.reaper_from(parent);
        let orphans =
            Vec::from_iter(self.tasks.zombies.extract_if(.., |zombie| zombie.parent == id));
        for zombie in orphans.into_iter().filter(|_| reaper != INIT) {
            self.tasks.zombies.push(Zombie { parent: reaper, ..zombie });
            self.send_signal(reaper, None, zombie.signal())?;
        }
        self.show_exit(id);
        let mut death_signals = Vec::new();
        for (orphan, process) in self.tasks.processes.iter_mut().filter(|(_, it)| it.parent == id) {
            process.parent = reaper;
            death_signals.push((*orphan, process.death_signal));
        }
        if id == self.tasks.root {
            self.failure = Some(Failure::from_status(ExitStatus::from_raw(status)));
        } else if parent != INIT {
            let zombie = Zombie { id, parent, group, status };
            self.tasks.zombies.push(zombie);
            self.send_signal(parent, None, zombie.signal())?;
        }
        for (orphan, number) in death_signals {
            let info = SignalInfo { number, code: libc::SI_USER, sender: id, value: 0 };
            if self.tasks.processes.contains_key(&orphan) && self.failure.is_none() {
                self.send_signal(orphan, None, info)?;
            }
        }
        Ok(())
    }

    pub(super) fn wait_for_child(&mut self, call: &mut Syscall) -> Result<Action> {
        let (selector, status, info, options, usage) = match (call.number(), call.arguments()) {
            (libc::SYS_wait4, [id, status, options, usage, ..]) => (id, status, 0, options, usage),
            (_, [kind, id, info, options, usage, _]) => match kind as u32 {
                libc::P_ALL => (u64::MAX, 0, info, options, usage),
                libc::P_PID => (id, 0, info, options, usage),
                libc::P_PGID => (id.wrapping_neg(), 0, info, options, usage),
                libc::P_PIDFD if self.behaviours.has_pidfds => {
                    let child = self.process_of_file(call, id as i32)?.ok_or(Errno::ECHILD)?;
                    (child as u64, 0, info, options, usage)
                }
                _ => return Err(Errno::EINVAL),
            },
        };
        let parent = call.process;
        let selector = selector as Id;
        let options = options as i32;
        let Some(index) = self.tasks.find_zombie(parent, selector) else {
            return if !self.tasks.has_child(parent, selector) {
                Err(Errno::ECHILD)
            } else if options & libc::WNOHANG != 0 {
                call.tracee
                    .write_value(info, &SiginfoHead::new_zeroed())
                    .map(|()| Action::Polled(0))
            } else {
                Ok(Action::wait_for(Event::Child(selector)))
            };
        };
        let zombie = self.tasks.zombies[index];
        if options & libc::WNOWAIT == 0 {
            self.tasks.zombies.remove(index);
        }
        call.tracee.write_int(status, zombie.status)?;
        call.tracee.write_value(info, &zombie.signal().siginfo())?;
        call.tracee.write_value(usage, &Rusage::new_zeroed())?;
        Ok(Action::Return(if call.number() == libc::SYS_wait4 { zombie.id.into() } else { 0 }))
    }

    pub(super) fn set_tid_address(&mut self, call: &mut Syscall) -> Result<Action> {
        self.thread(call.thread)?.exit_futex = call.arguments()[0];
        self.move_later_mappings(call)?;
        Ok(Action::Return(call.thread.into()))
    }

    pub(super) fn getpid(&mut self, call: &mut Syscall) -> Result<Action> {
        Ok(Action::Return(call.process.into()))
    }

    pub(super) fn gettid(&mut self, call: &mut Syscall) -> Result<Action> {
        Ok(Action::Return(call.thread.into()))
    }

    pub(super) fn getsid(&mut self, call: &mut Syscall) -> Result<Action> {
        let id = Some(call.arguments()[0] as Id).filter(|id| *id != 0).unwrap_or(call.process);
        Ok(Action::Return(self.process(id)?.session.into()))
    }

    /// Handles the `prctl`s that set and get the signal for the end of the parent. To Linux, the
    /// parent is the tracer.
    pub(super) fn death_signal(&mut self, call: &mut Syscall) -> Result<Action> {
        let [option, argument, ..] = call.arguments();
        let signal = &mut self.process(call.process)?.death_signal;
        match (option as i32, argument) {
            (libc::PR_SET_PDEATHSIG, 0..=64) => *signal = argument as i32,
            (libc::PR_GET_PDEATHSIG, address) => call.tracee.write_int(address, *signal)?,
            _ => return Err(Errno::EINVAL),
        }
        Ok(Action::Return(0))
    }

    /// Lets Linux run a `capget` or a `capset`, whose header has the virtual id of a thread.
    pub(super) fn capabilities(&mut self, call: &mut Syscall) -> Result<Action> {
        if let Ok([version, id @ (1..)]) = call.tracee.read_value::<[i32; 2]>(call.arguments()[0]) {
            let header = [version, self.thread(id)?.tracee.0.as_raw()];
            call.replace_argument(0, self.lend(call, 0, header.as_bytes())?);
        }
        Ok(Action::Pass)
    }

    pub(super) fn getppid(&mut self, call: &mut Syscall) -> Result<Action> {
        Ok(Action::Return(self.process(call.process)?.parent.into()))
    }

    pub(super) fn process_group(&mut self, call: &mut Syscall) -> Result<Action> {
        let [id, group, ..] = match call.number() {
            libc::SYS_getpgrp | libc::SYS_setsid => [0; 6],
            _ => call.arguments().map(|argument| argument as Id),
        };
        let id = if id == 0 { call.process } else { id };
        let process = self.process(id)?;
        if matches!(call.number(), libc::SYS_setpgid | libc::SYS_setsid) {
            process.group = if group <= 0 { id } else { group };
        }
        if call.number() == libc::SYS_setsid {
            process.session = id;
        }
        Ok(Action::Return(if call.number() == libc::SYS_setpgid {
            0
        } else {
            process.group.into()
        }))
    }

    /// Lets Linux run `ioprio_get` or `ioprio_set`, with the real id in the place of a virtual one.
    pub(super) fn io_priority(&mut self, call: &mut Syscall) -> Result<Action> {
        const WHO_PROCESS: u64 = 1;
        if let [WHO_PROCESS, id @ (1..), ..] = call.arguments() {
            call.replace_argument(1, self.thread(id as Id)?.tracee.0.as_raw() as u64);
        }
        Ok(Action::Pass)
    }

    /// Lets Linux run a call whose first argument is the virtual id of a thread, with the real id
    /// in its place. An id of 0 stands for the caller.
    pub(super) fn with_real_id(&mut self, call: &mut Syscall) -> Result<Action> {
        match call.arguments()[0] as Id {
            0 => Ok(Action::Pass),
            id => {
                let real = self.thread(id)?.tracee.0.as_raw();
                call.execute(call.number(), &[real as u64]).map(Action::Executed)
            }
        }
    }
}

/// Waits until the new thread `tracee` has stopped, and returns its registers. The stop may have
/// been reported already.
fn first_stop(tracee: Tracee) -> Result<Registers> {
    loop {
        match Registers::of(tracee) {
            Err(Errno::ESRCH) if libc::WIFSTOPPED(sys::wait_for(tracee.0)?) => {}
            result => return result,
        }
    }
}
