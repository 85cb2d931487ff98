//! The runtime: an asynchronous program that runs a protocol's nodes on sockets, timers and files.
//!
//! A program starts a node with a [`Deployment`], and calls it through its [`Handle`].
//! `docs/designs/run-on-sockets.md` is the guide.
//!
//! The same node also runs on madsim, in a build with `--cfg madsim`. `host` then runs a scenario
//! from a seed, lets madsim choose the schedule, and injects faults within the scenario's budgets,
//! as the simulator does.
//!
//! # Refinement
//!
//! On madsim, the runtime logs the model's actions, in the order in which steps *begin*.
//! In the runtime a step takes time: its effects happen one by one, interleaved with the steps of
//! other nodes. In the model they are atomic. The two agree, because nothing can depend on an
//! effect that has not happened yet: the path on which all effects happen at the beginning of their
//! step is a path of the asynchronous model. The log must be such a path, that is, it must *refine*
//! the model. Refinement fails if the runtime reorders effects, answers a call twice, delivers a
//! message that was never sent, or restarts a node with the wrong disk contents.
//!
//! # How the model maps to a machine
//!
//! The effects of a step happen in order, and each completes before the next begins.
//!
//! | in the protocol | on a real machine |
//! |---|---|
//! | a message on an unordered link | one UDP datagram of at most 65,507 bytes, in postcard |
//! | a message on a FIFO link or a connection | a frame of at most 16 MiB in a TCP stream |
//! | `ctx.now()` | the units since this node's start; under [`serve`], 0 without clocks |
//! | `ctx.save` | a write to one of two alternating files, with a sequence number and a checksum |
//! | `ctx.sync` | a sync of that file; without `power_losses`, every save is synced |
//! | `boot` | reads the intact save with the highest sequence number, and syncs it |
//!
//! The runtime assumes that datagrams may be lost, delayed and reordered, but are never duplicated
//! or undetectably corrupted, and that a synced file keeps its contents. A node that reads its
//! clock ends with an error after 2³² units.
//!
//! A node may be restarted with another build, or run beside one. Messages and disk records
//! therefore carry a description of their types, so that a value is never decoded as another type.
//!
//! A FIFO link keeps each message until its receiver has it, and opens a new stream if one fails.
//! It is full with 8 MiB of such messages. If one of the scenario's worlds loses messages, or if
//! `when_deployed` adds `losses`, a full link drops new ones. Otherwise new calls wait, and the
//! node ends with an error at 64 MiB. A node that stops waits up to a second for its links to
//! empty.
//!
//! With connections, each connection is a TCP stream. A stream that can't be opened, or that fails,
//! gives `Closed` at once, and so does one with 65,536 unwritten messages. A node counts its boots
//! in its folder, so that the identifiers of its connections differ from those before a restart.
//!
//! With files, node 0 keeps them in `n0.files` within its folder. A record takes one block of 4,096
//! bytes with a checksum, so it has at most 4,074 encoded bytes. A node does not start if a file
//! has records of other types. A file stays open from a write to its `fsync`, because Linux may
//! otherwise forget that the write has failed. With more than 128 unsynced files, the node syncs
//! them early, and keeps their errors for the next `fsync`.
//!
//! `ctx.lost_power()` is true if the machine has been restarted since the node's last boot. Outside
//! Linux, it is true after every restart of the node.

mod deployment;
mod handle;

pub use deployment::Deployment;
pub use handle::{Handle, PendingCall};
#[doc(inline)]
pub use seedbed_runtime::*;
