//! Model checking beyond the memory of one process: several processes, checkpoints, and states that
//! are compressed or on disk.
//!
//! Build a [`Scale`] and pass it to [`check_with`](super::check_with). The counts, the verdict and
//! the counterexample are those of a search in one process. `docs/designs/large-searches.md` is the
//! manual.
//!
//! # Several processes
//!
//! Every process runs the same breadth-first search on the states that it *owns*. In each round, a
//! process expands some of its states and sends the successors to their owners, over timely
//! dataflow.
//!
//! A protocol needs no serialization for this. Each process has its own ids for values. It sends
//! the few states in which its interpreter had to execute a step, the other processes execute those
//! steps too, and a digest tells them which of their values an id denotes.
//!
//! # Checkpoints
//!
//! A [`Checkpoint`] stores the packets of those rounds for a process that starts later. The later
//! process may be a different program, so it verifies the checkpoint. It must be the same
//! executable, its protocol must give the same result for each step that the earlier search
//! executed, and it must find no other violations. Otherwise the check starts again from the
//! beginning.
//!
//! So every rebuild that changes the executable makes a checkpoint stale. The files have format
//! version 4, and those of version 3 are stale. Liveness properties are checked after the last
//! level, so no level depends on them. The further search for a property with assumptions runs in
//! memory, and is not saved.
//!
//! # States on disk
//!
//! Spilling uses delayed duplicate detection: it appends successors to files, and compares them
//! with all earlier states when a level of the search is complete.
//!
//! # Limits
//!
//! - Fingerprints, stateright's engines, and all reductions except that of dead messages are
//!   refused. Compressed states can't be spilled.
//! - Whether an open call can still be answered is decided without the whole graph, and so is a
//!   liveness property that holds. Each process searches onwards from its own states, on one
//!   thread. Such a search stops at steps that are in no cycle, so it usually keeps few states in
//!   memory. It keeps more if the state graph has a large strongly connected component, if a call
//!   can't be answered, or if the goal of a `leads_to` can stay false for ever in a run that never
//!   triggers it.
//! - The counterexample to a liveness property, and `always_reachable`, need the whole graph in the
//!   memory of one process. With several processes or compressed states, process 0 searches once
//!   more for that, alone and with uncompressed states. If the states don't fit or have been
//!   spilled to disk, the verdict is incomplete, and the report says that the safety properties
//!   hold in every state.
//! - The local states of the nodes, with their inboxes and their steps, stay in the memory of every
//!   process and thread, and every process executes every local step once. So little is gained if
//!   single nodes have millions of local states. If two processes get different results for a step,
//!   a handler is not pure, and the verdict is incomplete.
//! - In each round, every process sends a packet to every other one and waits for the slowest. This
//!   overhead grows with the number of processes.

// `peers` and `sender` run the rounds, `dictionary` translates ids, and a `packet` travels over
// `timely` and `sockets`, after their `handshake`. `checkpoint`, `run_file` and `saved_levels`
// store the levels. On `resume`, `program` compares the executables, `recorder` and `verifier`
// compare the answer to each `query`, and `properties` compares the violations.

mod checkpoint;
mod dictionary;
#[cfg(feature = "timely")]
mod handshake;
pub(super) mod link;
mod packet;
pub(super) mod peers;
mod program;
mod properties;
mod query;
mod recorder;
pub(super) mod resume;
mod run_file;
mod saved_levels;
mod sender;
#[cfg(feature = "timely")]
mod sockets;
#[cfg(feature = "timely")]
mod timely;
mod verifier;

pub use checkpoint::Checkpoint;
pub use link::{Link, Scale};
#[cfg(feature = "timely")]
pub use timely::Timely;
