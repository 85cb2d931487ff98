//! Deterministic simulation of unchanged services, from a `#[test]`. It finds bugs that need a
//! crash, a partition or a race, and repeats them. It needs [Linux](#platforms).
//!
//! A [`Cluster`] has servers and clients, which are closures or outside commands. Each is a *node*:
//! a process on a simulated machine, with a host name and a disk. A seed decides the latencies, the
//! faults, the order of threads and all random bytes, and time is virtual. Your code and its
//! dependencies stay as they are, because a supervisor intercepts their system calls.
//!
//! # Example
//!
//! Two clients deposit money in a bank, under partitions and power losses. A *step* is one piece of
//! a client's work, here one deposit. The client marks a step as *ok* if it has succeeded.
//!
//! ```no_run
//! # mod bank {
//! #     pub async fn serve(_: std::net::SocketAddr) {}
//! #     pub async fn deposit(_: &str, _: &str) -> Option<u64> { None }
//! #     pub async fn balance(_: &str, _: &str) -> Option<u64> { None }
//! # }
//! use seedbed_cluster::{Cluster, Fault};
//!
//! Cluster::new()
//!     .servers(["bank"], 8080, async |node| bank::serve(node.listen_address()).await)
//!     .clients(2, async |mut client| {
//!         let (mut sent, mut confirmed) = (0, 0);
//!         // The seed chooses the moment of each step.
//!         while let Some(step) = client.next().await {
//!             sent += 1;
//!             if let Some(balance) = bank::deposit("bank:8080", client.name()).await {
//!                 confirmed += 1;
//!                 assert!((confirmed..=sent).contains(&balance));
//!                 step.ok();
//!             }
//!         }
//!         // The faults have ended, and the servers have had time to recover.
//!         assert!(bank::balance("bank:8080", client.name()).await >= Some(confirmed));
//!     })
//!     .faults([Fault::Partition, Fault::PowerLoss])
//!     .simulate(0..20)
//!     .assert_holds();
//! ```
//!
//! A [script](Cluster::script) chooses faults by itself, between its own requests. A [`CrashTest`]
//! needs no cluster: it crashes one closure at each system call that changes or syncs a file.
//!
//! # Where to go next
//!
//! `seedbed new NAME --service` creates a crate with such a test. In the manual, which is in
//! seedbed's repository, `docs/unchanged-code/first-service.md` finds, reads, fixes and keeps a
//! first bug.
//!
//! | you want to | use |
//! |---|---|
//! | find a flaky test among those that you have | `cargo seedbed test` |
//! | test servers or crash a command without writing Rust | `seedbed test`, `seedbed crash` |
//! | check a design in every interleaving | the crate `seedbed` |
//! | check a recorded history of any system | the crate `seedbed-judge` |
//!
//! # A run
//!
//! 1. The [servers](Server) start. When all are ready, the program
//!    [before the load](Cluster::before_load) runs, and then the clients start.
//! 2. The *load* lasts for the [`duration`](Cluster::duration): the clients get steps, and faults
//!    come and go. A step is left out if all clients are busy. A crashed server starts again, with
//!    its files. In one seed in four, a [long fault](Cluster::long_faults) prolongs the load.
//! 3. After the [`recovery`](Cluster::recovery), each client gets a step a second until one is ok.
//! 4. The clients get no further step, make their last checks, and return.
//!
//! # Properties
//!
//! The module [`property`] has constants for these names.
//!
//! | property | a run violates it if |
//! |---|---|
//! | `no node panics` | any thread or task of a closure panics |
//! | `steps end` | a step or the last checks outlast [`Cluster::step_timeout`] |
//! | `the cluster serves calls when it has no fault` | a client has no ok step after the recovery |
//! | `clients exit with 0` | a client's closure returns an error, or its process is killed |
//! | `nodes keep running` | a server returns or exits, even when its last client has left |
//! | `servers get ready after a restart` | a server does not listen 20 seconds after the faults |
//! | `nodes stay within their limits` | a node exceeds its limit on CPU time or memory |
//! | the message of an assertion | an Antithesis *always* is false, or an *unreachable* reached |
//! | the name of an [invariant](Cluster::invariant) | the published values contradict it |
//! | a consistency model | the clients' history contradicts it; see `Cluster::history` |
//!
//! A test that violates no property still fails if it has tested too little. It is *vacuous* if:
//!
//! - no step is ok;
//! - one of its kinds of fault never hits anything before a step that is ok;
//! - one of its regression traces no longer has a step that is ok;
//! - its clients all return before the recovery from its faults;
//! - no server answers a client after its last start; or
//! - a [required](Cluster::require) assertion never holds.
//!
//! Panics are seen through a panic hook. A service may set its own, but it must then call or drop
//! the one that it takes. Of an outside command, only the exit is seen.
//!
//! # Placeholders
//!
//! An outside command, and a file or a variable of a [`Server`], may differ from node to node:
//!
//! | placeholder | value |
//! |---|---|
//! | `{name}`, `{address}` | the node's host name, and its IPv4 address |
//! | `{number}` | its position among the nodes with the same program, from 1 |
//! | `{db.address}`, `{db.ipv6}` | the addresses of the node `db` |
//! | `{folder}`, `{here}` | the node's own folder, and that of the package |
//! | `{duration}`, `{recovery}` | the seconds of the load, and of the recovery |
//!
//! `{{name}}` is the text `{name}`. JSON and a shell's `${NAME}` need no escapes.
//!
//! # Each node runs the test again
//!
//! A node starts the test program again, runs the test's function up to [`Cluster::simulate`], and
//! then runs its closure instead. So:
//!
//! - Closures share no memory, and what the test does before `simulate` happens in every node. It
//!   must build the same cluster there.
//! - A node's working folder is its own, and is empty at first. It has only the variables of
//!   [`Cluster::env`], and `CARGO_MANIFEST_DIR` and `LD_LIBRARY_PATH`. Name a fixture by its
//!   absolute path.
//! - A test may simulate several clusters. In the nodes of a later one, an earlier one does
//!   nothing.
//! - `simulate` must be called on the thread of a `#[test]` or a `#[tokio::test]`, and in no
//!   documentation test.
//!
//! # Environment variables
//!
//! | variable | effect |
//! |---|---|
//! | `SEEDBED_SEEDS=A..B`, `SEEDBED_SEED=7` | replaces the seeds, except for fixed ones |
//! | `SEEDBED_FOR=60s` | simulates further seeds for this long |
//! | `SEEDBED_REPLAY=FILE` | replays a trace, with `RUST_LOG` and `RUST_BACKTRACE` |
//! | `SEEDBED_CORE=NODE[@SECONDS]` | writes a core file in a replay, by default at its end |
//! | `SEEDBED_RECHECK=FOLDER` | runs a [`CrashTest`]'s check in a saved state, with backtraces |
//! | `SEEDBED_KEEP=1` | keeps the trace of a failure in `reports/regressions/clusters` |
//! | `SEEDBED_KEEP=FILE` | assigns a trace to the test that runs, and keeps it |
//! | `SEEDBED_JUNIT=FILE` | writes one JUnit XML file for all tests of a run |
//! | `GITHUB_ACTIONS` | reports failures as GitHub annotations, too |
//!
//! # Platforms
//!
//! The supervisor needs Linux on x86-64 or arm64, and permission to use ptrace. Elsewhere a test
//! fails, and says why. To skip it there, give it the attribute
//! `#[cfg_attr(not(target_os = "linux"), ignore)]`.

mod case;
mod client;
mod cluster;
mod crash;
mod definition;
mod failure;
mod fault;
mod groups;
mod node;
#[cfg(feature = "history")]
pub mod objects;
mod program;
pub mod property;
mod regressions;
mod reply;
mod report;
mod script;
mod simulation;
mod tasks;
mod verdict;

#[cfg(feature = "tokio")]
pub use client::Client;
pub use client::{BlockingClient, Object, Steps};
pub use cluster::Cluster;
pub use crash::{CrashTest, Promises};
pub use fault::{CrashPoint, Fault, FileSystem, LatencyDistribution, PartitionKind, Target};
pub use groups::{ClientGroup, OnExit, Server};
pub use node::Node;
pub use program::Program;
pub use reply::{Reply, Step};
pub use report::Report;
pub use script::{Script, Seen, Wait};
pub use tasks::{CustomFault, Leader};
pub use verdict::Verdict;
