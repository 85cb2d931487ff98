//! Where a thread is to be preempted, and where threads have switched.

use serde::{Deserialize, Serialize};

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
    pub function: Option<String>,
    /// Why the instruction is a preemption point.
    pub kind: SiteKind,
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
}

impl Preemption {
    /// A preemption at `site`, which skips `skips` arrivals there and then stops a thread for
    /// `delay` microseconds.
    pub fn new(site: Option<Site>, skips: u32, delay: u32) -> Self {
        Self { site, skips, delay }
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
