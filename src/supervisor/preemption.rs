//! Where a thread is to be preempted, and where threads have switched.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::function_names;

/// A preemption point: an instruction of a program or of one of its libraries, before which a
/// thread can be preempted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
#[doc(alias = "preemption point")]
pub struct Site {
    /// The instruction's address in the process in which it was found. In a process that has other
    /// code there, the instruction is looked for by `file` and `offset`, or else by `function`.
    pub address: u64,
    /// The eight bytes at `address`, by which the instruction is recognised.
    pub code: u64,
    /// The name of the executable or library that contains the instruction.
    pub file: String,
    /// The instruction's address in `file`, as `addr2line` and `objdump` show it.
    pub offset: u64,
    /// The function that contains the instruction, unless the file lacks symbols.
    #[serde(default, deserialize_with = "function_names::read_one")]
    pub function: Option<String>,
    /// Why the instruction is a preemption point.
    pub kind: SiteKind,
    /// The innermost callers with which a pass counts, without those of a language's runtime. If
    /// there are none, each pass counts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[serde(deserialize_with = "function_names::read_all")]
    pub callers: Vec<String>,
}

/// A preemption point at which threads synchronise or share memory, as coverage has observed it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SyncPoint {
    /// The instruction, with its callers.
    pub site: Site,
    /// Whether the instruction is known to be atomic, or follows a system call.
    pub is_synchronising: bool,
    /// Whether the instruction follows a system call that may wake or start another thread.
    pub follows_wake_up: bool,
    /// The most passes in one round of the coverage.
    pub passes: u32,
    /// The number of rounds in which a thread has passed the point.
    pub rounds: u32,
    /// Some of the observed passes, and at least one.
    pub samples: Vec<Sample>,
    /// The indices of the points at which another thread uses the same memory, if either writes.
    pub conflicts: BTreeSet<usize>,
    /// The indices of the points that a thread passes just before or after this one.
    pub neighbours: BTreeSet<usize>,
}

/// One observed pass of a [`SyncPoint`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sample {
    /// The `skips` of a preemption that would have struck this pass.
    pub skips: u32,
    /// The last preemptions before the pass, without which a thread may not get there.
    pub causes: Arc<[Preemption]>,
}

/// The first crate in the name of a Rust `function`: `moka` for `<&moka::Cache as Clone>::clone`.
pub fn crate_of(function: &str) -> Option<&str> {
    function
        .split_once("::")?
        .0
        .rsplit(|letter: char| !letter.is_alphanumeric() && letter != '_')
        .next()
}

/// Whether code of the file at `path` belongs to the C library, or by the name of its `function` to
/// the standard library of Rust, the test harness or the runtime of Go.
pub(crate) fn is_of_runtime(path: &str, function: Option<&str>) -> bool {
    const LIBRARIES: [&str; 5] = ["ld", "libc", "libgcc_s", "libpthread", "libstdc++"];
    const CRATES: [&str; 6] = ["__rustc", "alloc", "core", "seedbed_cluster", "std", "test"];
    const PREFIXES: [&str; 4] = ["__rust_", "internal/runtime/", "runtime.", "runtime/"];
    let name = function.unwrap_or_default();
    stem(path).is_some_and(|stem| LIBRARIES.contains(&stem))
        || crate_of(name).is_some_and(|name| CRATES.contains(&name))
        || PREFIXES.iter().any(|prefix| name.starts_with(prefix))
        || is_outline_atomic(name)
}

/// Whether `function` is one that compilers for arm64 call for an atomic read-modify-write.
pub(crate) fn is_outline_atomic(function: &str) -> bool {
    function.starts_with("__aarch64_")
}

/// The name of a file without its version or hash: `libc` for `libc.so.6` and for `libc-2.31.so`.
fn stem(path: &str) -> Option<&str> {
    path.rsplit('/').next()?.split(['-', '.']).next()
}

impl Site {
    /// Whether the file at `path` is, by its name, a version of the one with this instruction.
    #[doc(hidden)]
    pub fn is_in_file(&self, path: &str) -> bool {
        stem(&self.file) == stem(path)
    }

    /// Whether the instruction is in the C library, or in the runtime of Rust or Go.
    #[doc(hidden)]
    pub fn is_in_runtime(&self) -> bool {
        is_of_runtime(&self.file, self.function.as_deref())
    }
}

/// The kind of a preemption point: why a race may depend on a thread switch before its instruction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum SiteKind {
    /// The instruction writes memory outside the stack.
    Store,
    /// The instruction follows one that writes memory outside the stack.
    AfterStore,
    /// The instruction makes a system call.
    SystemCall,
    /// The instruction is an atomic read-modify-write, such as that of a lock.
    Atomic,
    /// The instruction follows an atomic read-modify-write, such as that of an unlock.
    AfterAtomic,
    /// The instruction follows a system call, such as a write.
    AfterSystemCall,
    /// The instruction reads memory outside the stack, as an atomic load does.
    Load,
    /// The instruction is in a loop that makes no system call.
    Loop,
}

/// A request to take the processor from a thread, as an operating system may do at any time.
///
/// The traces of `seedbed test` store preemptions, and this type reads them. A
/// [`Process`](crate::Process) takes none.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Preemption {
    /// The preemption point before which the thread stops. With `None`, the thread stops before a
    /// `write` or a `writev`.
    pub site: Option<Site>,
    /// How many times threads pass the preemption point before one of them is stopped.
    pub skips: u32,
    /// For how many microseconds the preempted thread does not run.
    pub delay: u32,
    /// Whether a preemption without a `site` strikes a wait for a futex instead of a write. That
    /// wait then ends after `delay` without a cause, as POSIX allows.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_spurious_wake_up: bool,
    /// The event at which a preemption without a `site` strikes instead of a write. Such a
    /// preemption is a *delay*, as of a slow machine.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delay_point: Option<DelayPoint>,
}

/// A kind of event that happens late on a slow machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum DelayPoint {
    /// A sleep ends.
    Sleep,
    /// Any other wait ends by its timeout.
    Timeout,
    /// A new thread or child process starts.
    Start,
    /// A wait ends by the event that the thread waits for.
    WakeUp,
    /// A thread reads a clock.
    ClockReading,
    /// A thread makes any other system call that the supervisor traps.
    SystemCall,
}

impl DelayPoint {
    /// All kinds in ascending order, which begins with those that explain a failure best.
    #[doc(hidden)]
    pub const ALL: [DelayPoint; 6] = [
        DelayPoint::Sleep,
        DelayPoint::Timeout,
        DelayPoint::Start,
        DelayPoint::WakeUp,
        DelayPoint::ClockReading,
        DelayPoint::SystemCall,
    ];
}

impl Preemption {
    /// A preemption at `site`, which skips `skips` arrivals there and then stops a thread for
    /// `delay` microseconds.
    pub fn new(site: Option<Site>, skips: u32, delay: u32) -> Self {
        Self { site, skips, delay, is_spurious_wake_up: false, delay_point: None }
    }

    /// A delay that skips `skips` events of the kind `point`, and makes the next one happen `delay`
    /// microseconds late.
    pub fn delay_at(point: DelayPoint, skips: u32, delay: u32) -> Self {
        Self { delay_point: Some(point), ..Self::new(None, skips, delay) }
    }
}

/// A switch between threads that is not due to a wait. Threads are numbered from 0, in their order
/// of creation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Switch {
    /// A thread was preempted.
    Preempted {
        /// The number of the preempted thread.
        thread: u32,
        /// The preemption that was carried out.
        by: Preemption,
        /// The file descriptor to which the thread was about to write, if `by` has no preemption
        /// point.
        descriptor: Option<i32>,
    },
    /// A preempted thread was resumed.
    Resumed {
        /// The number of the resumed thread.
        thread: u32,
    },
    /// A thread was found to spin, and waits until the memory that it reads changes.
    Spins {
        /// The number of the spinning thread.
        thread: u32,
    },
}
