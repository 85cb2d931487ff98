//! The stacks of a program's threads, and what the threads wait for.
//!
//! This is an interface for `seedbed-programs`, and it is not stable.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

/// The call stack of a thread at one moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stack {
    /// The thread's number, as in a [`Switch`](crate::Switch).
    pub thread: u32,
    /// The thread's name, of which Linux keeps 15 bytes.
    pub name: String,
    /// The frames as far as they can be unwound, the innermost first. An inlined call has its own.
    pub frames: Vec<Frame>,
}

/// A call of a function that has not returned.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Frame {
    /// The name of the executable or library with the code; `None` for generated code.
    pub object: Option<String>,
    /// An address within the frame's instruction, as `addr2line` takes it for `object`.
    pub offset: u64,
    /// The function's name, unless `object` lacks symbols. An inlined one may lack its module.
    pub function: Option<String>,
    /// The source file as the compiler has seen it, unless `object` lacks debug information.
    pub file: Option<PathBuf>,
    /// The line in `file`, if the instruction belongs to one.
    pub line: Option<u32>,
}

/// A thread between two steps of its program.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WaitingThread {
    /// What the thread waits for.
    pub awaited: Awaited,
    /// When the wait ends in any case, in nanoseconds since the run began.
    pub deadline: Option<u64>,
    /// Where the thread waits.
    pub stack: Stack,
}

/// What a thread waits for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Awaited {
    /// A wake-up of the futex at this address, as for a lock, a condition variable or a channel.
    Futex(u64),
    /// The end of the thread with this number.
    Thread(u32),
    /// The end of all other threads of the process.
    OtherThreads,
    /// An event of one of these file descriptors.
    Descriptors(Vec<i32>),
    /// The end of a sleep.
    Time,
    /// A signal.
    Signal,
    /// The end of a child process, or its `exec` after a `vfork`.
    Child,
    /// The end of a sync, or of asynchronous I/O.
    Disk,
    /// The acknowledgement of all that a socket has sent.
    Acknowledgement,
    /// A resource that another process has to provide, such as a file lock or the end of a pipe.
    Resource,
    /// A change of the memory on which the thread spins.
    Memory,
    /// Only its turn: the thread is preempted, or polls busily.
    Processor,
}
