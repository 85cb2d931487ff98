//! Ends a program in which a thread retries a refused system call without end.
//!
//! Such a thread keeps its step from ending. Only counts decide, so the failure repeats. A thread
//! that falls back on another call makes progress, and so does one that waits beyond its step.
#![allow(non_upper_case_globals, reason = "libc names system calls so")]

use std::collections::BTreeMap;

use nix::errno::Errno;
use nix::libc::*;

use super::denials::IDLE_CALLS;
use super::thread::{Id, Syscall};
use super::{Kernel, syscalls};
use crate::linux::shim::{Entry, Served};
use crate::output::Stream;
use crate::{Failure, Rules};

/// The number of refusals without progress at which a program fails.
const REFUSALS_MAX: u32 = 5_000;
const SYS_futex_wake: i64 = 454;
const SYS_futex_requeue: i64 = 456;

/// The refusals of one thread since its last progress.
#[derive(Clone, Default)]
struct Streak {
    refusals: u32,
    /// The number of the last refused call.
    refused: i64,
}

impl Streak {
    /// Whether the call `number` can replace the refused one, although it is usually no work.
    fn has_fallback(&self, number: i64) -> bool {
        match self.refused {
            SYS_futex | SYS_futex_waitv | SYS_futex_wake..=SYS_futex_requeue => number == SYS_futex,
            SYS_rt_sigqueueinfo | SYS_rt_tgsigqueueinfo => number == SYS_tgkill,
            SYS_pwritev2 | SYS_tee | SYS_vmsplice => matches!(number, SYS_write | SYS_writev),
            _ => false,
        }
    }
}

/// The threads that have made no progress since a refusal.
#[derive(Clone, Default)]
pub(super) struct Retries(BTreeMap<Id, Streak>);

impl Kernel {
    /// Whether `stream` is a log. A program without a network sends its messages to stdout.
    fn is_log(&self, stream: Stream) -> bool {
        stream == Stream::Stderr || self.sockets.is_some()
    }

    /// Counts `call`, which has failed with `error` or not, as a refusal or as progress.
    pub(super) fn count_retry(&mut self, call: &Syscall, error: Option<Errno>) {
        if self.rules < Rules::V5 {
            return;
        }
        if let Some(name) = error.and_then(|it| syscalls::refused_call(call, it, self.rules)) {
            let streak = self.retries.0.entry(call.thread).or_default();
            *streak = Streak { refusals: streak.refusals + 1, refused: call.number() };
            if streak.refusals >= REFUSALS_MAX {
                self.failure.get_or_insert(Failure::RetryLoop(name));
            }
        } else if let Some(streak) = self.retries.0.get(&call.thread) {
            let is_idle = match call.number() {
                SYS_write | SYS_writev => {
                    let stream = self.file(call).ok().and_then(|file| self.streams.find(&file));
                    stream.is_some_and(|stream| self.is_log(stream))
                }
                number => IDLE_CALLS.contains(&number),
            };
            if !is_idle || streak.has_fallback(call.number()) {
                self.retries.0.remove(&call.thread);
            }
        }
    }

    /// Looks for progress in the calls that the shim has `served` for the thread `id`.
    pub(super) fn note_served_progress(&mut self, id: Id, served: &Served) {
        let Some(streak) = self.retries.0.get(&id) else { return };
        let is_progress = |entry: &Entry| match entry {
            Entry::Write(stream, _) => !self.is_log(*stream) || streak.has_fallback(SYS_write),
            Entry::Wake(_) => false,
        };
        // The log lacks the calls of `futex` that wake nobody.
        if served.calls > 0 && streak.has_fallback(SYS_futex) || served.log.iter().any(is_progress)
        {
            self.retries.0.remove(&id);
        }
    }

    /// Forgets the refusals of the threads that have ended, or that wait between two steps.
    pub(super) fn forget_idle_retries(&mut self) {
        self.retries.0.retain(|id, _| self.threads.get(id).is_some_and(|it| it.waiting.is_none()));
    }
}
