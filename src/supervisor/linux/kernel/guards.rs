//! The system calls by which a program would cut the tracer off, get at the real time, or notice
//! what the tracer has done to it.
//!
//! Which of them are trapped depends on the host. So they have a seccomp filter of their own, and
//! the scheduler does not see them: a seed gives the same run with and without them.
#![allow(non_upper_case_globals, reason = "libc names system calls so")]

use nix::Result;
use nix::libc::*;
use seedbed_support::small::by_insertion;

use super::syscalls::{argument_has, argument_is};
use super::thread::Syscall;
use super::{Kernel, user_ids};
use crate::linux::arch::LOW_MAPPING;
use crate::linux::credentials;
use crate::linux::seccomp::Trapped;

/// The guarded options of `prctl`.
const OPTIONS: [i32; 4] = [PR_GET_DUMPABLE, PR_SET_CHILD_SUBREAPER, PR_SET_DUMPABLE, PR_SET_TSC];
/// The guarded commands of `fcntl`, which return the real id of a lock's owner.
const LOCK_QUERIES: [i32; 2] = [F_GETLK, F_OFD_GETLK];

/// The flags of a guarded `mmap`, if the processor has them.
fn low_memory() -> Option<i32> {
    LOW_MAPPING.map(|flag| flag | MAP_ANONYMOUS)
}

/// The guarded calls for a program of this thread, which `is_moved` to other addresses or not.
pub(super) fn trapped(is_moved: bool) -> Trapped {
    let options = OPTIONS.map(|option| argument_is(0, option).seccomp_rule());
    let mut all: Trapped = by_insertion([
        (SYS_prctl, options.into()),
        (SYS_fcntl, LOCK_QUERIES.map(|command| argument_is(1, command).seccomp_rule()).into()),
        (SYS_chroot, Vec::new()),
        (SYS_rt_sigaction, vec![argument_is(0, SIGSEGV).seccomp_rule()]),
    ]);
    if credentials::may_lose_access() {
        let numbers = user_ids::SETTERS.iter().chain(&user_ids::GETTERS);
        all.extend(numbers.map(|number| (*number, Vec::new())));
    }
    if is_moved {
        let conditions = [
            (SYS_getrlimit, argument_is(0, RLIMIT_AS as i32)),
            (SYS_setrlimit, argument_is(0, RLIMIT_AS as i32)),
            (SYS_mlockall, argument_has(0, MCL_CURRENT)),
        ];
        let low = low_memory().map(|flags| (SYS_mmap, argument_has(3, flags)));
        let conditions = conditions.into_iter().chain(low);
        all.extend(conditions.map(|(number, condition)| (number, vec![condition.seccomp_rule()])));
    }
    all
}

impl Kernel {
    /// Handles `call` if it is guarded, and returns whether it is. Its thread can then be resumed.
    pub(super) fn guard(&mut self, call: &mut Syscall) -> Result<bool> {
        let answer = match call.number() {
            SYS_prctl if OPTIONS.contains(&(call.arguments()[0] as i32)) => self.guard_prctl(call),
            SYS_fcntl if LOCK_QUERIES.contains(&(call.arguments()[1] as i32)) => {
                self.query_lock(call).map(Some)
            }
            number if user_ids::SETTERS.contains(&number) => self.set_ids(call).map(Some),
            number if user_ids::GETTERS.contains(&number) => self.get_ids(call),
            SYS_getrlimit | SYS_setrlimit => self.own_address_limit(call).map(Some),
            SYS_chroot => self.chroot(call).map(Some),
            SYS_rt_sigaction => self.note_segv_handler(call).map(|()| None),
            SYS_mlockall => self.lock_memory(call),
            SYS_mmap if low_memory().is_some_and(|it| call.arguments()[3] as i32 & it == it) => {
                self.map_low(call).map(Some)
            }
            _ => return Ok(false),
        };
        match answer {
            Ok(None) => {}
            Ok(Some(result)) => call.answer(result)?,
            Err(error) => call.answer(-(error as i64))?,
        }
        Ok(true)
    }

    /// The result of a guarded `prctl`; `None` if Linux is to run it. The process stays dumpable,
    /// which only the tracer notices, and reads of the processor's counter keep trapping.
    fn guard_prctl(&mut self, call: &Syscall) -> Result<Option<i64>> {
        let [option, value, ..] = call.arguments();
        let process = self.process(call.process)?;
        let seems_undumpable = &mut process.image.seems_undumpable;
        Ok(match option as i32 {
            PR_SET_DUMPABLE if value <= 1 => {
                *seems_undumpable = value == 0;
                seems_undumpable.then_some(0)
            }
            PR_SET_CHILD_SUBREAPER => {
                process.is_subreaper = value != 0;
                None
            }
            PR_GET_DUMPABLE => seems_undumpable.then_some(0),
            PR_SET_TSC if value as i32 == PR_TSC_ENABLE => Some(0),
            _ => None,
        })
    }
}
