//! Deterministic simulation of real servers and their clients: `seedbed test cluster.toml`, which
//! `docs/servers.md` describes.
//!
//! As for Maelstrom's nodes, a seed becomes a plan, and a run is a function of its plan. But the
//! programs talk over virtual TCP, so a run records no messages: it has the clients' calls, the
//! logs, and a digest of all packets.
//!
//! A trace also has digests of the executables, and of the files that were read from the folder of
//! the cluster file. A sync takes 0.5 to 5 ms, and a TCP sender blocks when 128 KiB are
//! unacknowledged. A server with `on-exit = "restart"` starts again after a second. A client that
//! is still busy is restarted for its final call, and one with its own history has until 10 seconds
//! after the recovery to exit.
//!
//! Each module depends only on those above it.
//!
//! | module | contents |
//! |---|---|
//! | `file`, `template`, `targets`, `cluster` | the cluster file, and what it means |
//! | `workload`, `faults`, `plan` | what a seed draws |
//! | `host` | the programs and their folders |
//! | `run`, `simulation` | the record of a run, and the event loop that makes it |
//! | `verdict`, `trace`, `shrink`, `tally` | what runs show |
//! | `listing`, `page` | how a trace is shown |

pub mod cluster;
pub mod faults;
pub mod file;
pub mod host;
pub mod listing;
pub mod page;
pub mod plan;
pub mod run;
pub mod shrink;
pub mod simulation;
pub mod tally;
mod targets;
mod template;
pub mod trace;
pub mod verdict;
mod workload;
