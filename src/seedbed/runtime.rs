//! The runtime: an asynchronous program that runs a protocol's nodes on sockets, timers and files,
//! with ordinary asynchronous clients beside them.
//!
//! The same code runs in two environments. With `--cfg madsim`, madsim provides the executor, the
//! network, the clock and the files. `host` then runs a scenario from a seed, lets madsim choose
//! the schedule, and injects faults within the scenario's budgets, as the simulator does. Without
//! that flag, tokio provides these services, and `serve` runs one node in this process on real
//! sockets and files.
//!
//! # Refinement
//!
//! In both environments the runtime logs the model's actions, in the order in which steps *begin*.
//! In the runtime a step takes time: its effects happen one by one, interleaved with the steps of
//! other nodes. In the model they are atomic. The two agree, because nothing can depend on an
//! effect that has not happened yet: the path on which all effects happen at the beginning of their
//! step is a path of the asynchronous model. The log must be such a path, that is, it must *refine*
//! the model. Refinement fails if the runtime reorders effects, answers a call twice, delivers a
//! message that was never sent, or restarts a node with the wrong disk contents.
//!
//! # Network and storage
//!
//! The runtime does not retransmit lost messages. Each message has a sequence number on its link.
//! If the scenario needs FIFO links, a message that overtakes others waits for them. On madsim,
//! a partition delays the messages of such a link, and does not drop them. On real sockets, `serve`
//! refuses FIFO links unless the scenario has connections, which are TCP streams there.
//!
//! The runtime assumes that datagrams may be lost, delayed and reordered, but are never duplicated
//! or undetectably corrupted, and that a synced file keeps its contents.
//!
//! On real sockets, a node may be restarted with another build, or run beside one. Messages and
//! disk records therefore carry a description of their types, so that a value is never decoded as
//! another type. A restarted node gives its clients new process identifiers, because other nodes
//! may remember the calls from before the restart.
//!
//! # How the model maps to a machine
//!
//! The effects of a step happen in order, and each completes before the next begins.
//!
//! | in the protocol | under `serve` |
//! |---|---|
//! | a message | one UDP datagram of at most 65,507 bytes, encoded with postcard |
//! | a unit of time | 10 milliseconds |
//! | `ctx.now()` | the time since this process started, or 0 if the scenario has no clocks |
//! | `ctx.save` | a write to one of two alternating files, with a sequence number and a checksum |
//! | `ctx.sync` | a sync of that file; without a budget for `power_losses`, every save is synced |
//! | `boot` | reads the intact save with the highest sequence number, and syncs it |
//!
//! With connections, each connection is a TCP stream, and a message has at most 16 MiB. A stream
//! that can't be opened, or that fails, gives `Closed` at once. A node counts its boots in its
//! folder, so that the identifiers of its connections differ from those before a restart.
//!
//! With files, node 0 keeps them in `n0.files` within its folder. A record takes one block of 4,096
//! bytes with a checksum, so it has at most 4,074 encoded bytes. `serve` returns an error if a file
//! has records of other types. A file stays open from a write to its `fsync`, because Linux may
//! otherwise forget that the write has failed. With more than 128 unsynced files, the node syncs
//! them early, and keeps their errors for the next `fsync`.
//!
//! `ctx.lost_power()` is true if the machine has been restarted since the node's last boot. Outside
//! Linux, it is true after every restart of the node.

#[doc(inline)]
pub use seedbed_runtime::*;
