//! Ends a program in which a thread retries a refused system call without end.
//!
//! Such a thread keeps its step from ending. Only counts decide, so the failure repeats. A thread
//! that falls back on another call makes progress. One that waits between its attempts may just be
//! idle, so it goes on, and the caller only learns of its retries.
#![allow(non_upper_case_globals, reason = "libc names system calls so")]

use nix::errno::Errno;
use nix::libc::*;
use seedbed_support::small::SmallMap;

use super::denials::IDLE_CALLS;
use super::thread::{Id, Syscall};
use super::{Kernel, syscalls};
use crate::Failure;
use crate::linux::shim::{Entry, Served};
use crate::output::Stream;

/// The number of refusals without progress or a wait at which a program fails.
const REFUSALS_MAX: u32 = 5_000;
/// The number of refusals without progress from which on a call is reported as retried.
const REFUSALS_REPORTED: u32 = 20;
const SYS_futex_wake: i64 = 454;
const SYS_futex_requeue: i64 = 456;

/// The refusals of one thread since its last progress.
#[derive(Clone, Default)]
struct Streak {
    refusals: u32,
    /// The refusals since the thread last waited between two steps.
    since_wait: u32,
    /// The name of the last refused call.
    name: &'static str,
    /// The number of the last refused call.
    refused: i64,
}

impl Streak {
    /// Whether the call `number` can replace the refused one, although it is usually no work.
    fn has_fallback(&self, number: i64) -> bool {
        match self.refused {
            SYS_futex | SYS_futex_waitv | SYS_futex_wake..=SYS_futex_requeue => number == SYS_futex,
            SYS_rt_sigqueueinfo | SYS_rt_tgsigqueueinfo => number == SYS_tgkill,
            SYS_pwritev2 | SYS_tee | SYS_vmsplice => number == SYS_write,
            _ => false,
        }
    }
}

/// The threads that have made no progress since a refusal.
#[derive(Clone, Default)]
pub(super) struct Retries(SmallMap<Id, Streak>);

impl Retries {
    /// The name of a call that a thread has retried often.
    pub fn retried_call(&self) -> Option<&'static str> {
        self.0.values().find(|streak| streak.refusals >= REFUSALS_REPORTED).map(|it| it.name)
    }
}

impl Kernel {
    /// Whether a write to `stream` only logs. A program without a network sends its messages to
    /// stdout.
    fn is_log(&self, stream: Stream, streak: &Streak) -> bool {
        stream == Stream::Stderr || self.sockets.is_some() && !streak.has_fallback(SYS_write)
    }

    /// Counts `call`, which has failed with `error` or not, as a refusal or as progress.
    pub(super) fn count_retry(&mut self, call: &Syscall, error: Option<Errno>) {
        if !self.behaviours.detects_retry_loops {
            return;
        }
        let error = error.filter(|error| match call.number() {
            // Linux runs out of descriptors, too.
            SYS_socket => !matches!(error, Errno::EMFILE | Errno::ENFILE),
            // Without flags, the C library falls back on a call that may not be trapped.
            SYS_preadv2 | SYS_pwritev2 => call.arguments()[5] != 0,
            _ => true,
        });
        if let Some(name) = error.and_then(|it| syscalls::refused_call(call, it, &self.behaviours))
        {
            let streak = self.retries.0.entry(call.thread).or_default();
            (streak.name, streak.refused) = (name, call.number());
            streak.refusals = streak.refusals.saturating_add(1);
            streak.since_wait += 1;
            if streak.since_wait >= REFUSALS_MAX {
                self.failure.get_or_insert(Failure::RetryLoop(name));
            }
        } else if let Some(streak) = self.retries.0.get(&call.thread) {
            let is_idle = match call.number() {
                SYS_read | SYS_readv | SYS_write | SYS_writev => {
                    self.file(call).is_ok_and(|file| {
                        // An eventfd or a timerfd, which only wakes a thread, has no file type.
                        file.kind() == 0
                            || self.streams.find(&file).is_some_and(|it| self.is_log(it, streak))
                    })
                }
                number => IDLE_CALLS.contains(&number) && !streak.has_fallback(number),
            };
            if !is_idle {
                self.retries.0.remove(&call.thread);
            }
        }
    }

    /// Looks for progress in the calls that the shim has `served` for the thread `id`.
    pub(super) fn note_served_progress(&mut self, id: Id, served: &Served) {
        let Some(streak) = self.retries.0.get(&id) else { return };
        let is_progress = |entry: &Entry| match entry {
            Entry::Write(stream, _) => !self.is_log(*stream, streak),
            Entry::Wake(_) => false,
        };
        // The log lacks the calls of `futex` that wake nobody.
        if served.calls > 0 && streak.has_fallback(SYS_futex) || served.log.iter().any(is_progress)
        {
            self.retries.0.remove(&id);
        }
    }

    /// Notes which of the refused threads have ended or wait, between two steps. A task may move
    /// from thread to thread, so a wait counts only if no thread polls between its retries.
    pub(super) fn note_waits_between_retries(&mut self) {
        let streaks = &mut self.retries.0;
        streaks.retain(|id, _| self.tasks.threads.contains_key(id));
        let is_busy = |(id, streak): (&Id, &Streak)| {
            streak.since_wait >= REFUSALS_REPORTED && self.tasks.threads[id].waiting.is_none()
        };
        if !streaks.iter().any(is_busy) {
            let waiting =
                streaks.iter_mut().filter(|(id, _)| self.tasks.threads[id].waiting.is_some());
            waiting.for_each(|(_, streak)| streak.since_wait = 0);
        }
    }
}
