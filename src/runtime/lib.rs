//! The runtime, which runs a protocol's nodes on sockets and files, or on madsim.
//!
//! This package is internal to seedbed, and has no stable interface. Use `seedbed`, whose module
//! `runtime` re-exports and explains it.

#![warn(clippy::print_stdout, clippy::print_stderr, reason = "they panic on a closed pipe")]

// A node, which is the same on madsim and on a real machine.
mod call_ids;
#[cfg_attr(not(madsim), allow(dead_code, reason = "only tests on madsim use some parts"))]
mod client;
mod disk;
mod fifo;
mod frames;
#[cfg_attr(not(madsim), allow(dead_code, reason = "only tests on madsim use some parts"))]
mod inbox;
mod names;
mod node;
mod observer;
mod peers;
mod platform;
mod socket;
mod tables;
mod tcp;
mod time;
mod timers;
mod transport;
mod wire;

#[doc(hidden)]
pub mod deployed;

// A cluster of such nodes on madsim.
#[cfg(madsim)]
mod hosted;
#[cfg(madsim)]
mod link_faults;
#[cfg(madsim)]
mod log;
#[cfg(madsim)]
mod madsim;
#[cfg(madsim)]
mod network;
#[cfg(madsim)]
mod recording;
#[cfg(madsim)]
mod released;
#[cfg(madsim)]
mod timeline;
#[cfg(madsim)]
mod visible_budgets;

use seedbed_engine::{process, protocol, simulate, world};

pub use self::deployed::serve::{Place, serve};
#[cfg(madsim)]
pub use self::hosted::hosted;
#[cfg(madsim)]
pub use self::madsim::Counters;
#[cfg(madsim)]
pub(crate) use self::madsim::{ClusterRun, run_cluster};
#[cfg(madsim)]
#[doc(hidden)]
pub use self::recording::{RecordedRun, record};
#[cfg(madsim)]
pub use self::released::{RuntimeRun, host};

#[cfg(all(test, madsim))]
mod tests;
