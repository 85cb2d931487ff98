//! Model checking beyond the memory of one process: several processes, checkpoints, and states that
//! are compressed or on disk.
//!
//! Build a [`Scale`] and pass it to [`check_with`](super::check_with). The counts, the verdict and
//! the counterexample are those of a search in one process. `docs/model-checking.md` is the manual.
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
