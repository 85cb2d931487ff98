//! Deterministic simulation of programs in any language that speak the protocol of Jepsen's
//! [Maelstrom](https://github.com/jepsen-io/maelstrom). This is the command `seedbed test`, which
//! `docs/programs.md` describes. It also simulates real servers: see `docs/servers.md`.
//!
//! A seed becomes a *plan*: calls, faults and preemptions, each with its time. A cluster of
//! processes executes the plan, and the judges check the history of that *run*. Under the
//! supervisor, a run is a function of its plan, so a replay executes the plan again, and shrinking
//! makes it smaller.
//!
//! Each module depends only on those above it.
//!
//! | module | contents |
//! |---|---|
//! | `time`, `random`, `scratch` | microseconds, random streams, and temporary folders |
//! | `message` | Maelstrom's protocol |
//! | `topology`, `settings` | the options of a test |
//! | `services` | Maelstrom's services |
//! | `workload`, `nemesis`, `interleaving`, `plan` | what a seed draws |
//! | `program`, `runtimes`, `host` | the command, and its processes in virtual or real time |
//! | `run`, `network`, `cluster` | the record of a run, and the event loop that makes it |
//! | `history`, `skip`, `findings`, `verdict`, `statistics` | what a run shows |
//! | `trace`, `delta`, `shrink` | counterexamples |
//! | `folding`, `switches`, `listing`, `headline`, `cards`, `diagram` | how they are shown |
//! | `servers` | the same for real servers over TCP, from a cluster file |
//! | `cli` | the commands |

mod cards;
mod cli;
mod cluster;
mod delta;
mod diagram;
mod findings;
mod folding;
mod headline;
mod history;
mod host;
mod interleaving;
mod listing;
mod message;
mod nemesis;
mod network;
mod plan;
mod program;
mod random;
mod run;
mod runtimes;
mod scratch;
mod servers;
mod services;
mod settings;
mod shrink;
mod skip;
mod statistics;
mod switches;
mod time;
mod topology;
mod trace;
mod verdict;
mod workload;

pub use cli::extension;
