//! **seedbed** finds bugs that need a crash, a partition or a race, and repeats them. It has two
//! ways in, and it also checks recorded histories:
//!
//! | you want to | use |
//! |---|---|
//! | run your code unchanged, on Linux | the crate `seedbed-cluster`, or the commands below |
//! | check a design that you write as a state machine | this crate |
//! | check a recorded history of any system | the crate `seedbed-judge`, which is [`judge`] here |
//!
//! For unchanged code, a supervisor controls the program's time, network, disk and threads.
//! `seedbed-cluster` runs a service that way in a `#[test]`, `cargo seedbed test` runs the tests
//! that you have, `seedbed test` runs real servers, and `seedbed crash` crashes one command.
//!
//! With this crate, you write a protocol once, as a sans-IO state machine. The model checker
//! explores every interleaving of a small configuration. The simulator runs many seeds of a large
//! one, with fault injection.
//!
//! # Example
//!
//! A [`Protocol`](protocol::Protocol) defines how a node boots and how it handles an input. A
//! [`Scenario`](scenario::Scenario) adds the number of nodes, the workload, the fault budgets and
//! the properties to check.
//!
//! ```should_panic
//! use seedbed::prelude::*;
//!
//! /// Whether this node holds the token. Node 0 starts with it, and passes it to node 1.
//! #[derive(Clone, Debug, PartialEq, Eq, Hash)]
//! struct Token(bool);
//!
//! impl Protocol for Token {
//!     types!();
//!
//!     fn boot(ctx: &mut Context<Self>) -> Self {
//!         Token(ctx.me == NodeId(0))
//!     }
//!
//!     fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
//!         match input {
//!             Call(call, ()) => {
//!                 if self.0 {
//!                     self.0 = false;
//!                     ctx.send(NodeId(1), ());
//!                 }
//!                 ctx.reply(call, ());
//!             }
//!             Recv(_, ()) => self.0 = true,
//!             _ => {}
//!         }
//!     }
//! }
//!
//! let scenario = Scenario::<Token>::new()
//!     .crashes(1)
//!     .workload(|_| (NodeId(0), ()))
//!     .always("one token", |system| system.nodes().filter(|node| node.0).count() <= 1);
//! scenario.check().assert_holds();
//! ```
//!
//! The check finds a violation of the invariant: after a crash, node 0 has forgotten that it gave
//! the token away. The panic message shows the counterexample, which has four steps. The invariant
//! holds if the node records the handover on its disk, with `types!(Disk = bool)`, `&& !ctx.disk()`
//! in `boot`, and `ctx.save(true)` before the send.
//!
//! # Where to start
//!
//! - [`protocol::Context`] has everything that a node can do: messages, timers, the disk, random
//!   choices and replies.
//! - [`scenario::Scenario`] has a method for each setting, fault budget and kind of property, and
//!   `check` and `simulate` to run them.
//! - The manual is in the repository's `docs` folder. `docs/designs/first-protocol.md` builds a
//!   first protocol, and `docs/reference/glossary.md` explains seedbed's own words.
//! - The search box of this documentation also knows the field's terms: a search for *invariant*
//!   finds `Scenario::always`.
//!
//! # Modules
//!
//! Each module depends only on those above it. The model checker and the simulator share one
//! interpreter, which implements the rules of `docs/internals/semantics.md`. It refers to a
//! protocol's values by interned ids, so the engines are compiled once and not for each protocol.
//!
//! | module | contents |
//! |---|---|
//! | [`judge`] | consistency checkers for histories, and sequential objects; a separate package |
//! | [`protocol`] | the trait that a protocol implements, and the context of a step |
//! | [`files`], [`connections`] | files with `fsync` and power loss, and connections as over TCP |
//! | [`scenario`] | a protocol with its settings, workload, fault budgets and properties |
//! | [`client`] | clients of a service, written as `async fn`s |
//! | [`library`] | an existing library, whose state can't be copied or compared, as a protocol |
//! | [`check`] | the model checker, which explores every interleaving of a small configuration |
//! | [`simulate`] | the deterministic simulator, which runs many seeds of a large configuration |
//! | [`trace`] | replay, shrinking, explanations and diagrams of counterexamples |
//! | `runtime` | runs a protocol on real sockets and files, or on madsim (feature `runtime`) |
//! | `stateright` | adapters to and from the stateright model checker (feature `stateright`) |
//! | [`run`] | checks, simulates, replays and shrinks a scenario, and defines the results |
//! | [`report`] | tables and pages on what each protocol guarantees, and under which faults |
//! | [`testing`] | runs scenarios in `cargo test`, individually or as a list |
//! | `cli` | the command line, for any list of scenarios (feature `cli`) |

#![warn(clippy::print_stdout, clippy::print_stderr, reason = "they panic: see `cli::print`")]

#[cfg(feature = "cli")]
pub mod cli;
pub mod client;
pub mod library;
pub mod prelude;
pub(crate) mod released;
pub mod report;
pub mod run;
#[cfg(feature = "runtime")]
pub mod runtime;
pub mod scenario;
#[cfg(feature = "stateright")]
pub mod stateright;
pub mod testing;
pub mod trace;

#[doc(hidden)]
pub use seedbed_engine::process;
#[doc(inline)]
pub use seedbed_engine::protocol::{Shown, connections, files};
#[doc(inline)]
pub use seedbed_engine::{check, holds, holds_eq, protocol, show, simulate, types, world};
pub use seedbed_judge as judge;

#[cfg(feature = "cli")]
pub use cli::main;
