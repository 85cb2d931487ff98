//! Where a thread is to be preempted, and where threads have switched.

use serde::{Deserialize, Serialize};

/// An instruction of a program or of one of its libraries.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Site {
    /// Its address in the process.
    pub address: u64,
    /// The eight bytes there. A process that has other bytes gets no breakpoint.
    pub code: u64,
    /// The name of its executable or library.
    pub file: String,
    /// Its address in that file, as `addr2line` and `objdump` have it.
    pub offset: u64,
    /// Its function, unless the file lacks symbols.
    pub function: Option<String>,
    /// What it does.
    pub kind: SiteKind,
}

/// Why a race may depend on a switch before an instruction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum SiteKind {
    /// It writes memory outside the stack.
    Store,
    /// It follows such an instruction.
    AfterStore,
    /// It makes a system call.
    SystemCall,
}

/// An order to take the processor from a thread, as an operating system may do at any time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Preemption {
    /// The instruction before which the thread stops. Without one, it stops before a `write`.
    pub site: Option<Site>,
    /// How often threads get there first without being stopped.
    pub skips: u32,
    /// For how many microseconds the thread does not run.
    pub delay: u32,
}

impl Preemption {
    /// A preemption with these fields.
    pub fn new(site: Option<Site>, skips: u32, delay: u32) -> Self {
        Self { site, skips, delay }
    }
}

/// A change of threads that is not due to a wait. Threads count from 0, in their order of creation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Switch {
    /// A thread was preempted.
    Preempted {
        /// Its number.
        thread: u32,
        /// The order that was carried out.
        by: Preemption,
        /// The file descriptor to which it was about to write, if the order has no site.
        descriptor: Option<i32>,
    },
    /// A preempted thread went on.
    Resumed {
        /// Its number.
        thread: u32,
    },
    /// A thread was found to spin, and waits until the memory changes that it reads.
    Spins {
        /// Its number.
        thread: u32,
    },
}
