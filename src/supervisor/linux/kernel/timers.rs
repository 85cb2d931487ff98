//! Sleeps, alarms, POSIX timers and `timerfd`.
//!
//! A `timerfd` is really an `eventfd`, to which the tracer adds the expirations.

use std::rc::Rc;

use nix::errno::Errno;
use nix::poll::PollFlags;
use nix::unistd::Pid;
use nix::{Result, libc};

use super::Kernel;
use super::descriptors::{File, open_descriptors};
use super::process::SignalInfo;
use super::thread::{Action, Event, Id, Syscall, Wait};
use crate::linux::abi::{Itimerspec, Sigevent, Timespec};
use crate::linux::clock::Deadline;
use crate::linux::tracee::{ProcFile, checked};
use crate::time::{MICROSECOND, NANOSECOND, SECOND, Time};

/// The id of a timer within its process.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum TimerId {
    /// The timer of `setitimer` or `alarm` of this kind, such as `ITIMER_REAL`.
    Interval(i32),
    /// The timer for which `timer_create` has returned this id.
    Posix(i32),
    /// The `timerfd` that was created at this time.
    File(Time),
}

/// An interval timer, a POSIX timer or a `timerfd`.
#[derive(Clone, Copy)]
pub(super) struct Timer {
    /// The timer's next expiration; `Never` if it is disarmed, or counts CPU time.
    pub deadline: Deadline,
    /// The period of the timer; zero if it expires only once.
    interval: Time,
    /// The id of the timer's clock, such as `CLOCK_MONOTONIC`.
    clock: i32,
    notification: Notification,
}

/// How a timer tells its process that it has expired.
#[derive(Clone, Copy)]
enum Notification {
    /// The timer sends a signal.
    Signal {
        /// The thread that gets the signal; `None` for any thread of the process.
        thread: Option<Id>,
        info: SignalInfo,
    },
    /// The timer adds its expirations to an `eventfd`, which stands for a `timerfd`.
    File {
        /// The descriptor with which the file was created.
        fd: i32,
        /// The number by which Linux knows the `eventfd`.
        eventfd_id: u64,
    },
}

impl Timer {
    fn new(clock: i32, notification: Notification) -> Self {
        Self { deadline: Deadline::Never, interval: Time::ZERO, clock, notification }
    }
}

pub(super) fn eventfd_id(process: Pid, fd: i32) -> Option<u64> {
    ProcFile::read(process, &format!("fdinfo/{fd}")).number("eventfd-id", 10)
}

impl Kernel {
    pub(super) fn sleep(&mut self, call: &mut Syscall) -> Result<Action> {
        let (clock, is_absolute, time, remaining) = match (call.number(), call.arguments()) {
            (libc::SYS_nanosleep, [time, rest, ..]) => (libc::CLOCK_MONOTONIC, false, time, rest),
            (_, [clock, flags, time, rest, ..]) => match flags as i32 & libc::TIMER_ABSTIME {
                0 => (clock as i32, false, time, rest),
                _ => (clock as i32, true, time, 0),
            },
        };
        if call.deadline.is_some() {
            return Ok(Action::Return(0));
        }
        let time = call.tracee.read_time(time, NANOSECOND)?.ok_or(Errno::EFAULT)?;
        let deadline = self.clock.deadline(clock, is_absolute, Some(time));
        Ok(self.wait_or(call, Wait { event: Event::Sleep { remaining }, deadline, mask: 0 }, 0))
    }

    fn interval_timer(&mut self, process: Id, which: i32) -> &mut Timer {
        let clock = match which {
            libc::ITIMER_REAL => libc::CLOCK_MONOTONIC,
            _ => libc::CLOCK_PROCESS_CPUTIME_ID,
        };
        let info = SignalInfo { number: libc::SIGALRM, code: libc::SI_KERNEL, sender: 0, value: 0 };
        let timer = Timer::new(clock, Notification::Signal { thread: None, info });
        self.timers.entry((process, TimerId::Interval(which))).or_insert(timer)
    }

    pub(super) fn alarm(&mut self, call: &mut Syscall) -> Result<Action> {
        let time = SECOND.times((call.arguments()[0] as u32).into());
        let deadline = self.clock.after((time > Time::ZERO).then_some(time));
        let timer = self.interval_timer(call.process, libc::ITIMER_REAL);
        let old = std::mem::replace(timer, Timer { deadline, interval: Time::ZERO, ..*timer });
        Ok(Action::Return((self.time_left(&old) + SECOND - NANOSECOND) / SECOND))
    }

    pub(super) fn itimer(&mut self, call: &mut Syscall) -> Result<Action> {
        let [which, setting, old, ..] = call.arguments();
        if !(libc::ITIMER_REAL..=libc::ITIMER_PROF).contains(&(which as i32)) {
            return Err(Errno::EINVAL);
        }
        let timer = *self.interval_timer(call.process, which as i32);
        if call.number() == libc::SYS_getitimer {
            return self.write_setting(call, setting, &timer, MICROSECOND);
        }
        *self.interval_timer(call.process, which as i32) =
            self.read_setting(call, setting, timer, false, MICROSECOND)?;
        self.write_setting(call, old, &timer, MICROSECOND)
    }

    pub(super) fn timer_create(&mut self, call: &mut Syscall) -> Result<Action> {
        let [clock, event, result, ..] = call.arguments();
        let key = |id| (call.process, TimerId::Posix(id));
        let id =
            (0..i32::MAX).find(|id| !self.timers.contains_key(&key(*id))).ok_or(Errno::EAGAIN)?;
        let (signo, notify) = (libc::SIGALRM, libc::SIGEV_SIGNAL);
        let Sigevent { value, signo, notify, thread_id, .. } = match event {
            0 => Sigevent { value: id as u64, signo, notify, thread_id: 0, padding: 0 },
            _ => call.tracee.read_value(event)?,
        };
        let (number, thread) = match (notify, signo) {
            (libc::SIGEV_NONE, _) => (0, None),
            (libc::SIGEV_SIGNAL, number @ 1..=64) => (number, None),
            (libc::SIGEV_THREAD_ID, number @ 1..=64) => (number, Some(thread_id)),
            _ => return Err(Errno::EINVAL),
        };
        let info = SignalInfo { number, code: libc::SI_TIMER, sender: id, value };
        call.tracee.write_int(result, id)?;
        self.timers
            .insert(key(id), Timer::new(clock as i32, Notification::Signal { thread, info }));
        Ok(Action::Return(0))
    }

    pub(super) fn timer_delete(&mut self, call: &mut Syscall) -> Result<Action> {
        self.timers.remove(&self.find_timer(call)?);
        Ok(Action::Return(0))
    }

    pub(super) fn timerfd_create(&mut self, call: &mut Syscall) -> Result<Action> {
        let [clock, flags, ..] = call.arguments();
        self.forget_closed_eventfds();
        let fd = checked(call.execute(libc::SYS_eventfd2, &[0, flags])?)? as i32;
        let eventfd_id = eventfd_id(call.tracee.0, fd).ok_or(Errno::ENOSYS)?;
        let timer = Timer::new(clock as i32, Notification::File { fd, eventfd_id });
        self.timers.insert((call.process, TimerId::File(call.began)), timer);
        Ok(Action::Executed(fd.into()))
    }

    /// Handles `eventfd` and `eventfd2`, which Linux runs. The new file may get the id of a closed
    /// `timerfd` or `signalfd`, so those are forgotten first.
    pub(super) fn eventfd(&mut self, _: &mut Syscall) -> Result<Action> {
        self.forget_closed_eventfds();
        Ok(Action::Pass)
    }

    pub(super) fn forget_closed_eventfds(&mut self) {
        self.forget_closed_signal_files();
        let mut timers = std::mem::take(&mut self.timers);
        timers.retain(|(process, _), timer| match timer.notification {
            Notification::File { fd, eventfd_id } => {
                self.eventfd_file(*process, fd, eventfd_id).is_some()
            }
            Notification::Signal { .. } => true,
        });
        self.timers = timers;
    }

    /// The `eventfd` of `process` that has the id `id`, unless it is closed. It is looked for at
    /// `fd` first, and then at all other descriptors.
    pub(super) fn eventfd_file(&self, process: Id, fd: i32, id: u64) -> Option<Rc<File>> {
        let process = self.tasks.processes.get(&process)?;
        let has_id = |fd: &i32| eventfd_id(process.real, *fd) == Some(id);
        let elsewhere = || open_descriptors(process.real).into_iter().find(has_id);
        let fd = Some(fd).filter(has_id).or_else(elsewhere)?;
        process.descriptors.get(fd).ok()
    }

    fn find_timer(&self, call: &Syscall) -> Result<(Id, TimerId)> {
        let name = call.arguments()[0] as i32;
        let found =
            if matches!(call.number(), libc::SYS_timerfd_settime | libc::SYS_timerfd_gettime) {
                let id = eventfd_id(call.tracee.0, name);
                self.timers.iter().find(|(_, timer)| match timer.notification {
                    Notification::File { eventfd_id, .. } => Some(eventfd_id) == id,
                    Notification::Signal { .. } => false,
                })
            } else {
                self.timers.get_key_value(&(call.process, TimerId::Posix(name)))
            };
        found.map(|(key, _)| *key).ok_or(Errno::EINVAL)
    }

    pub(super) fn timer_settime(&mut self, call: &mut Syscall) -> Result<Action> {
        let [_, flags, setting, old, ..] = call.arguments();
        let key = self.find_timer(call)?;
        let (timer, is_absolute) = (self.timers[&key], flags as i32 & libc::TIMER_ABSTIME != 0);
        self.timers.insert(key, self.read_setting(call, setting, timer, is_absolute, NANOSECOND)?);
        if let Notification::File { .. } = timer.notification {
            let file = self.file(call)?;
            if !file.events(PollFlags::POLLIN).is_empty() {
                nix::unistd::read(&file.fd, &mut [0; 8])?;
            }
        }
        self.write_setting(call, old, &timer, NANOSECOND)
    }

    pub(super) fn timer_gettime(&mut self, call: &mut Syscall) -> Result<Action> {
        let timer = &self.timers[&self.find_timer(call)?];
        self.write_setting(call, call.arguments()[1], timer, NANOSECOND)
    }

    fn time_left(&self, timer: &Timer) -> Time {
        self.clock.due(timer.deadline).map_or(Time::ZERO, |_| self.clock.remaining(timer.deadline))
    }

    /// Returns `timer` with the setting of the `itimerspec` or `itimerval` at `address`, whose
    /// fractions count `unit`s.
    fn read_setting(
        &self,
        call: &Syscall,
        address: u64,
        timer: Timer,
        is_absolute: bool,
        unit: Time,
    ) -> Result<Timer> {
        let setting: Itimerspec = call.tracee.read_value(address)?;
        let interval = setting.interval.time(unit)?;
        let first = Some(setting.value.time(unit)?).filter(|time| *time > Time::ZERO);
        Ok(Timer {
            deadline: self.clock.deadline(timer.clock, is_absolute, first),
            interval,
            ..timer
        })
    }

    fn write_setting(
        &self,
        call: &Syscall,
        address: u64,
        timer: &Timer,
        unit: Time,
    ) -> Result<Action> {
        let [interval, value] =
            [timer.interval, self.time_left(timer)].map(|it| Timespec::of(it, unit));
        call.tracee.write_value(address, &Itimerspec { interval, value })?;
        Ok(Action::Return(0))
    }

    /// The time at which the next timer expires, or the next asynchronous request completes.
    pub(super) fn next_timer(&self) -> Option<Time> {
        let expirations = self.timers.values().filter_map(|timer| self.clock.due(timer.deadline));
        expirations.chain(self.async_io.next_completion()).min()
    }

    pub(super) fn expire_timers(&mut self) -> Result<()> {
        let now = self.clock.now();
        self.async_io.complete(now);
        while let Some((&key, timer)) = self
            .timers
            .iter_mut()
            .find(|(_, timer)| self.clock.remaining(timer.deadline) == Time::ZERO)
        {
            let late = now - self.clock.due(timer.deadline).unwrap_or(now);
            let interval = Some(timer.interval).filter(|interval| *interval > Time::ZERO);
            let expirations = 1 + interval.map_or(0, |interval| late / interval);
            let next = interval.map(|interval| interval - late % interval);
            timer.deadline = self.clock.after(next);
            let (process, _) = key;
            let notified = match timer.notification {
                Notification::Signal { thread, info } => self.send_signal(process, thread, info),
                Notification::File { fd, eventfd_id } => {
                    self.eventfd_file(process, fd, eventfd_id).ok_or(Errno::EBADF).and_then(
                        |file| nix::unistd::write(&file.fd, &expirations.to_le_bytes()).map(drop),
                    )
                }
            };
            match notified {
                Err(Errno::ESRCH | Errno::EBADF) => drop(self.timers.remove(&key)),
                other => other?,
            }
        }
        Ok(())
    }
}
