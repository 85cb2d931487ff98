//! The system calls by which a program would cut the tracer off, or get at the real time.
//!
//! Which of them are trapped depends on the tracer's capabilities. So they have a seccomp filter of
//! their own, and the scheduler does not see them: a seed gives the same run with and without them.
#![allow(non_upper_case_globals, reason = "libc names system calls so")]

use nix::Result;
use nix::libc::*;

use super::syscalls::argument_is;
use super::thread::Syscall;
use super::{Kernel, user_ids};
use crate::linux::credentials;
use crate::linux::seccomp::Trapped;

/// The guarded options of `prctl`.
const OPTIONS: [i32; 3] = [PR_GET_DUMPABLE, PR_SET_DUMPABLE, PR_SET_TSC];

/// The guarded calls for a program of this thread.
pub(super) fn trapped() -> Trapped {
    let options = OPTIONS.map(|option| argument_is(0, option).seccomp_rule());
    let mut all = Trapped::from([(SYS_prctl, options.into())]);
    if credentials::may_lose_access() {
        let numbers = user_ids::SETTERS.iter().chain(&user_ids::GETTERS);
        all.extend(numbers.map(|number| (*number, Vec::new())));
    }
    all
}

impl Kernel {
    /// Handles `call` if it is guarded, and returns whether it is. Its thread can then be resumed.
    pub(super) fn guard(&mut self, call: &Syscall) -> Result<bool> {
        let answer = match call.number() {
            SYS_prctl if OPTIONS.contains(&(call.arguments()[0] as i32)) => self.guard_prctl(call),
            number if user_ids::SETTERS.contains(&number) => self.set_ids(call).map(Some),
            number if user_ids::GETTERS.contains(&number) => self.get_ids(call),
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
    /// which only the tracer notices, and `rdtsc` keeps trapping.
    fn guard_prctl(&mut self, call: &Syscall) -> Result<Option<i64>> {
        let [option, value, ..] = call.arguments();
        let seems_undumpable = &mut self.process(call.process)?.image.seems_undumpable;
        Ok(match option as i32 {
            PR_SET_DUMPABLE if value <= 1 => {
                *seems_undumpable = value == 0;
                seems_undumpable.then_some(0)
            }
            PR_GET_DUMPABLE => seems_undumpable.then_some(0),
            PR_SET_TSC if value as i32 == PR_TSC_ENABLE => Some(0),
            _ => None,
        })
    }
}
