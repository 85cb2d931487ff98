//! Deterministic simulation of real servers, and of programs that speak the protocol of Jepsen's
//! [Maelstrom](https://github.com/jepsen-io/maelstrom). This package has the commands
//! `seedbed test` and `seedbed crash`, which `docs/reference/cluster-file.md`,
//! `docs/reference/maelstrom.md` and `docs/unchanged-code/crash-safety.md` describe. It has no
//! stable interface: in a `#[test]`, use `seedbed-cluster`.
//!
//! A seed becomes a *plan*: calls, faults and preemptions, each with its time. Real processes
//! execute the plan, and the judges check the history of that *run*. Under the supervisor, a run is
//! a function of its plan, so a replay executes the plan again, and shrinking makes it smaller.
//!
//! | module | contents | imports |
//! |---|---|---|
//! | `harness` | the driver of seeds, replays, shrinking and files, for any kind of test | |
//! | `clusters` | real servers over virtual TCP, from a cluster file | `harness` |
//! | `maelstrom` | programs that exchange messages over standard input and output | `harness` |
//! | `crash` | one command, crashed where it changes or syncs a file | `harness`, `clusters` |
//! | `cli` | the commands | all |
//!
//! The default feature `cli` adds `cli`, and `maelstrom`, whose pages need the package `seedbed`.
//! Without it, this package depends on neither clap nor the engine, and only the feature `judge`
//! adds the checkers of histories. The feature `options` adds only clap, for `cargo-seedbed`.
//! `harness`, `clusters` and `crash` are public only for other packages of seedbed.

#![warn(clippy::print_stdout, clippy::print_stderr, reason = "they panic on a closed pipe")]

#[cfg(feature = "cli")]
mod cli;
#[doc(hidden)]
pub mod clusters;
#[doc(hidden)]
pub mod crash;
#[doc(hidden)]
pub mod harness;
#[cfg(feature = "cli")]
mod maelstrom;

#[cfg(feature = "cli")]
pub use cli::{extension, open_trace};
