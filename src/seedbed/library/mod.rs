//! Model checking and simulation of an existing sans-IO library, without a change to it.
//!
//! Implement [`Library`] for a type that owns the library's node, and write scenarios of
//! [`Adapter<YourType>`](Adapter). The node needs no `Clone`, `Eq`, `Hash`, `Debug` or `Send`: for
//! the model checker its state is the sequence of its inputs since its boot, and the node is
//! rebuilt from them. A simulation keeps the live node.
//!
//! `docs/designs/first-library.md` has an example, and `docs/designs/libraries.md` explains the
//! choice of an [`Identity`], as in
//! `.schedule(|schedule| schedule.identity(Identity::CompleteView))`.
//!
//! # The default search
//!
//! A check that has a budget of states or time, as in `cargo test` or with `--for`, first searches
//! 50,000 transitions by inputs. If that decides nothing, it looks for a violation with a refined
//! view, and then makes the whole search by inputs.
//!
//! If a timer fires for ever, that search stops after two million transitions. With `--for`, or
//! with `identity=inputs` and a budget of states, it spends that budget instead.
//!
//! # The audit of merged states
//!
//! The audit runs the real node along these paths between merged states:
//!
//! 1. every two steps of which the first one merges;
//! 2. random paths of 12 steps;
//! 3. each step that leaves the view unchanged, and each short cycle of steps, followed by each
//!    other step. It is repeated 10,000 times if a timer fires in it, and otherwise 1,000 times,
//!    which finds a hidden count of ticks. With many cycles the bound is lower, and the report
//!    states it. For a refined view it is 100.
//!
//! A difference is reported with the two pasts and the inputs that tell them apart, which need not
//! be those of a possible run.
//!
//! A counterexample of merged states is replayed on unmerged nodes. These take all pending inputs
//! before a final call, so with a periodic timer they confirm no violation that needs quiescence.
//! A search of merged states has one thread and takes no checkpoints. Simulation, replay, shrinking
//! and the explorer always compare inputs.
//!
//! # The tests after a search
//!
//! - Each step is repeated on a new node, in each of 64 fresh threads, for at most 150,000 steps.
//!   An outcome that comes once in five times is missed in less than one of a million checks.
//! - In these repetitions the node gets each message, timer, operation or disk that has the same
//!   text as the original. That finds two values that [`Opaque`] takes for one, such as packets
//!   whose `Debug` shows only their length.
//! - After a pass, up to 32 random walks run in the same world on live nodes, without the final
//!   phase and `in_the_end`. They find a violation that the search has missed, also through results
//!   with the same text. A walk that can be replayed becomes the counterexample, and a note counts
//!   the walks that have no verdict.
//!
//! A simulation makes none of these tests. It too takes timers, operations and results with the
//! same text for one, and such messages on FIFO links.

mod adapter;
mod environment;
mod opaque;
pub(crate) mod probe;

use std::fmt::Debug;

use crate::protocol::{self, NodeId, Shown, Value};

pub use crate::protocol::identity::Identity;
pub use adapter::Adapter;
pub use environment::{Clock, rng, seed};
pub use opaque::Opaque;

/// The context of a step of a [`Library`].
pub type Context<'a, L> = protocol::Context<'a, Adapter<L>>;

/// An input of a [`Library`].
pub type Input<L> = protocol::Input<Adapter<L>>;

/// A node whose state can't be copied or compared, because it belongs to a library.
///
/// This is [`Protocol`](protocol::Protocol) with a [`View`](Self::View), and
/// [`types!`](crate::types) declares its other types. The node must be deterministic: the same
/// inputs must have the same effects. Wrap a message, timer or disk of the library in [`Opaque`] if
/// it lacks `Eq` or `Hash`.
#[doc(alias("sans-io", "black box", "external crate"))]
pub trait Library: Sized + 'static {
    /// The configuration, which all nodes share.
    type Config: Debug + Clone + Send + Sync + 'static;
    /// A message between nodes.
    type Msg: Value;
    /// The name of a timer.
    type Timer: Value;
    /// What survives a crash.
    type Disk: Value + Default;
    /// An operation that a client calls.
    type Op: Value;
    /// The result of an operation.
    type Ret: Value;
    /// What properties and traces see of a node. It need not be the whole state.
    type View: Value;

    /// Starts a node, at first and after each crash.
    fn boot(ctx: &mut Context<'_, Self>) -> Self;

    /// Passes one input to the library, and its outputs to the context.
    fn step(&mut self, input: Input<Self>, ctx: &mut Context<'_, Self>);

    /// The node's view. It is taken after each step.
    fn view(&self) -> Self::View;

    /// The role by which counterexamples name a node.
    fn node_role(_node: NodeId, _config: &Self::Config) -> Option<&'static str> {
        None
    }

    /// A message in a counterexample. Those of libraries often need a short form.
    fn show_msg(msg: &Self::Msg) -> Shown {
        Shown::debug(msg)
    }

    /// A timer in a counterexample.
    fn show_timer(timer: &Self::Timer) -> Shown {
        Shown::debug(timer)
    }

    /// An operation in a counterexample.
    fn show_op(op: &Self::Op) -> Shown {
        Shown::debug(op)
    }

    /// A result in a counterexample.
    fn show_ret(ret: &Self::Ret) -> Shown {
        Shown::debug(ret)
    }

    /// A disk in a counterexample.
    fn show_disk(disk: &Self::Disk) -> Shown {
        Shown::debug(disk)
    }
}
