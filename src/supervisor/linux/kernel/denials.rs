//! The system calls and files that the supervisor has recently denied a program.
//!
//! Most denials are harmless, because the program falls back on something else. So a denial is
//! forgotten once the program has done further work. Waiting and logging are no work, since a
//! program that has given up does these too.

use std::collections::VecDeque;

use super::Kernel;
use super::thread::Syscall;
use crate::linux::arch::libc::*;
use crate::output::{Denial, Denied};

/// The number of further system calls that are work, after which a denial is forgotten.
const WORK_AFTER_DENIAL: u64 = 150;
/// The most denials that are kept.
const DENIALS_MAX: usize = 3;

/// The system calls that a program also makes while it is idle.
#[rustfmt::skip]
pub(super) const IDLE_CALLS: [i64; 20] = [
    SYS_clock_gettime, SYS_clock_nanosleep, SYS_epoll_pwait, SYS_epoll_pwait2, SYS_epoll_wait,
    SYS_futex, SYS_getpid, SYS_getrusage, SYS_gettid, SYS_gettimeofday, SYS_nanosleep, SYS_poll,
    SYS_ppoll, SYS_pselect6, SYS_sched_getaffinity, SYS_sched_yield, SYS_select, SYS_tgkill,
    SYS_time, SYS_timerfd_settime,
];

/// The latest denials of a program.
#[derive(Clone, Default)]
pub(super) struct Denials {
    /// The denials, oldest first, each with the value of `work` at its time.
    latest: VecDeque<(Denial, u64)>,
    /// The number of system calls that were work while `latest` was not empty.
    work: u64,
}

impl Denials {
    pub fn recent(&self) -> Vec<Denial> {
        self.latest.iter().map(|(denial, _)| denial.clone()).collect()
    }
}

impl Kernel {
    pub(super) fn note_denial(&mut self, what: Denied) {
        let (time, denials) = (self.clock.now().unsigned_nanos(), &mut self.denials);
        denials.latest.retain(|(earlier, _)| earlier.what != what);
        denials.latest.push_back((Denial { time, what }, denials.work));
        if denials.latest.len() > DENIALS_MAX {
            denials.latest.pop_front();
        }
    }

    /// Counts `call` as work unless it only waits or logs, and forgets the denials that are old.
    pub(super) fn count_work(&mut self, call: &Syscall) {
        if self.denials.latest.is_empty() || IDLE_CALLS.contains(&call.number()) {
            return;
        }
        let is_logging = [SYS_write, SYS_writev].contains(&call.number())
            && matches!(call.arguments()[0] as i32, STDOUT_FILENO | STDERR_FILENO);
        let Denials { latest, work } = &mut self.denials;
        *work += u64::from(!is_logging);
        latest.retain(|(_, then)| *work - then <= WORK_AFTER_DENIAL);
    }
}
