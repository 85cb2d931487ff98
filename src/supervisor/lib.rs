//! Runs unchanged programs deterministically, with virtual time and seeded randomness.
//!
//! This package has no stable interface. To test your code under the supervisor, use the crate
//! `seedbed-cluster`, or the commands `cargo seedbed test`, `seedbed test` and `seedbed crash`.
//!
//! A [`Process`] turns a program that talks in lines into a function: a step takes a time and
//! perhaps a line, and returns the lines written and the time of the next wake-up. The same
//! [`Launch`] and the same steps give the same [`Output`]s. That needs Linux 5.11 or newer on
//! x86-64 or arm64; see [`availability`]. A [`RealProcess`] runs anywhere, in real time.
//!
//! A seed repeats its run only under the same revision of the [`Rules`]. This page describes the
//! latest one, [`Rules::V6`], which a caller must select in [`Launch::rules`]. The default is the
//! first revision. The documentation of each revision says what it adds.
//!
//! On x86-64, a node in each of these runtimes has given the same run 20 times, without special
//! settings: Go 1.19 and 1.26, Rust, CPython 3.11, Ruby 3.1, Node.js 26, Deno 2.8, Bun 1.3, OpenJDK
//! 17, .NET 10 and Erlang/OTP 29. On arm64, seedbed has run only under emulation, and its
//! `docs/workflow/containers-and-macs.md` has the limits that differ from those below.
//!
//! # Design
//!
//! The program runs under ptrace, one thread at a time. A seccomp filter stops it at system calls
//! that may block, or that deal with time, randomness or process ids. The supervisor emulates such
//! a call, or holds the thread until the real call would not block. Then the seed decides which
//! thread goes on; see [`Rules`]. A step ends when all threads of all the program's processes wait.
//!
//! - **Time** passes between steps, and by a few microseconds with each such call or reading of a
//!   clock. Up to 16 waits of at most 100 µs end within a step. So a program's clock can be
//!   slightly ahead of the caller's. The wall clock starts at 2023-11-14 22:13:20 UTC.
//! - **Busy polling** is slowed down. A thread that polls or yields 1,000 times without waiting, or
//!   keeps polling between sleeps of at most 1 ms, is paused for as long as the program has had
//!   neither input nor output: 1 to 50 ms. Input ends the pause.
//! - **A thread that spins** in a cycle of up to 4,096 instructions, after which its registers and
//!   memory are the same again, waits until that memory changes or it gets a signal. Noticing a
//!   spin takes 1 to 20 ms on an idle host, but the thread always stops at the same point.
//! - **The machine** of a [`Process`] has no network. The only sockets are those of `socketpair`.
//!   The servers of `seedbed test cluster.toml` get virtual TCP and UDP, their own `/tmp`, `/proc`
//!   and `/sys`, and files whose metadata repeat.
//! - **A container** needs no option: the supervisor does without `personality`, `pidfd_getfd` and
//!   `CAP_SYS_PTRACE`. If one of its own system calls fails, the step ends in
//!   [`Failure::Unsupervised`], and the program never sees the error.
//!
//! # Limits
//!
//! - This is no sandbox. A program can read and write all files of its user.
//! - A thread that counts while it spins runs into [`Launch::cpu_max`]. The step then goes on for a
//!   while with preemption, only to tell a spin from an endless loop. It is [`Failure::Spinning`]
//!   if there are several threads, and the step ends or has written a line.
//! - Computing takes no time. So a loop that does ever more work between two readings of a clock,
//!   to measure its speed over a millisecond or more, ends in [`Failure::FrozenClock`].
//! - Files are real, with their times, inode numbers and order in directories, and so are `/proc`,
//!   `/sys` and the path of the working directory. `/proc/self` works, but `/proc/PID` does not.
//!   Only the contents of `/proc/uptime` and `/proc/sys/kernel/random/uuid` are virtual.
//!   All that was written survives the program's end. `fsync` does nothing, unless `seedbed test`
//!   gives the program a disk that can lose power. Such a loss undoes no write outside the working
//!   directory, and no change of permissions, owners, times or extended attributes.
//! - The instructions `rdrand` and `rdseed` (C++'s `std::random_device`) are seeded, and `cpuid`
//!   does not tell which real processor runs a thread. Neither holds in the dynamic linker, or in
//!   code without an entry in `.eh_frame`.
//! - `rdtsc` and these instructions unblock `SIGSEGV` in a thread that blocks it. Its handler is
//!   then lost if it has `SA_RESETHAND`, and may be lost unless the thread also blocks `SIGBUS`.
//! - A run repeats with the same binaries, libraries and environment on the same kind of machine.
//! - seedbed's `docs/reference/system-calls.md` has the limits of each system call. Some fail with
//!   `ENOSYS`, such as those of `io_uring`. [`Output::unsupported_call`] names such a call. Waiting
//!   in a call that is not emulated ends in [`Failure::Blocked`].
//! - Frequent system calls have their code patched. A program that checks its own code sees that,
//!   and a bad pointer in such a call raises `SIGSEGV`, and gives no `EFAULT`.
//! - A breakpoint or a probe for a spin resets the handler of `SIGTRAP`, if the thread blocks that.
//!   An emulated instruction does the same to `SIGSEGV`.
//! - CPU time and memory are sampled, so the step that exceeds their limits may vary.
//! - The host's soft limit on open files is raised to its hard limit.

#[cfg_attr(not(supervised), allow(dead_code))]
mod busy_loops;
mod cancellation;
mod core_files;
mod devices;
#[doc(hidden)]
pub mod disk;
mod function_names;
mod identity;
mod launch;
#[cfg(supervised)]
mod linux;
#[doc(hidden)]
pub mod local;
mod namespace;
#[doc(hidden)]
pub mod network;
mod output;
mod outside;
mod packages;
#[doc(hidden)]
pub mod point;
mod preemption;
mod process;
mod real;
mod resources;
#[doc(hidden)]
pub mod stack;
mod time;
#[cfg(not(supervised))]
mod unsupported;
mod usage;

#[cfg(supervised)]
use linux as platform;
#[cfg(not(supervised))]
use unsupported as platform;

pub use launch::{Launch, Rules};
pub use output::{Failure, Output};
pub use preemption::{DelayPoint, Preemption, Site, SiteKind, Switch};
pub use process::Process;
pub use real::RealProcess;

/// The numbers of the system calls and the manual's page on them, exported for tests.
#[cfg(supervised)]
#[doc(hidden)]
pub mod syscalls {
    pub use crate::linux::syscall_page::{numbers, page};
}

/// Whether this operating system and processor have a supervisor. Even then it may lack a
/// permission: see [`availability`].
#[doc(hidden)]
pub const IS_SUPPORTED: bool = cfg!(supervised);

/// Checks whether a [`Process`] can run here, by supervising a shell. The error says why not.
pub fn availability() -> Result<(), String> {
    let mut launch = Launch::new("/bin/sh", "/");
    launch.arguments = vec!["-c".into(), "read line; echo $line; read line".into()];
    let mut process = Process::spawn(&launch).map_err(|error| error.to_string())?;
    let output = process.step(0, Some("ready"));
    match output.failure {
        Some(failure) => Err(format!("a supervised shell {failure}")),
        None if output.stdout == ["ready"] => Ok(()),
        None => Err("a supervised shell does not answer".into()),
    }
}
