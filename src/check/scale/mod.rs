//! One search beyond the memory of one process: over several processes, with checkpoints, and with
//! its states collapsed or on disk. Counts, verdict and counterexample are those of the plain
//! search.
//!
//! Every process runs the same search, level by level, on the states that it *owns*. In rounds it
//! expands some of them and sends the others their successors (`team`, `sender`). Each process
//! keeps its own numbers for values, and nothing is asked of a protocol: a process sends the few
//! states at which its interpreter had to take a step, the others take these steps too, and a
//! digest says which of their values a number means (`dictionary`). A checkpoint is the same, sent
//! to a process that comes later (`checkpoint`). The rounds travel on timely dataflow (`timely`,
//! over `sockets`).
//!
//! `docs/scale.md` is the manual.

mod checkpoint;
mod dictionary;
pub(super) mod link;
mod sender;
#[cfg(feature = "timely")]
mod sockets;
pub(super) mod team;
#[cfg(feature = "timely")]
mod timely;

pub use checkpoint::Checkpoint;
pub use link::{Link, Scale};
#[cfg(feature = "timely")]
pub use timely::Timely;
