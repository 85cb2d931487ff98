//! The runtime, which runs a protocol's nodes on sockets and files, or on madsim.
//!
//! This package is internal to seedbed, and has no stable interface. Use `seedbed`, whose module
//! `runtime` re-exports and explains it.

#![warn(clippy::print_stdout, clippy::print_stderr, reason = "they panic on a closed pipe")]

// On real sockets nothing uses the supervisor's part.
#[cfg_attr(not(madsim), allow(dead_code))]
mod client;
mod disk;
// On madsim, files are simulated, and only the tests use real ones.
#[cfg(any(test, not(madsim)))]
mod files;
#[cfg_attr(not(madsim), allow(dead_code))]
mod inbox;
#[cfg_attr(not(madsim), allow(dead_code))]
mod link_faults;
#[cfg_attr(not(madsim), allow(dead_code))]
mod log;
// On madsim the world has a single life.
#[cfg_attr(madsim, allow(dead_code))]
mod names;
#[cfg_attr(not(madsim), allow(dead_code))]
mod node;
mod platform;
mod socket;
mod time;
#[cfg_attr(not(madsim), allow(dead_code))]
mod timeline;
mod transport;
mod wire;

#[cfg(not(madsim))]
mod boots;
#[cfg(madsim)]
mod hosted;
#[cfg(madsim)]
mod madsim;
#[cfg(madsim)]
mod network;
#[cfg(madsim)]
mod recording;
#[cfg(madsim)]
mod released;
#[cfg(not(madsim))]
mod sockets;
#[cfg(not(madsim))]
mod tcp;
#[cfg(madsim)]
mod visible_budgets;

#[cfg(madsim)]
use seedbed_engine::process;
use seedbed_engine::{protocol, simulate, world};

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
#[cfg(not(madsim))]
pub use self::sockets::{Place, serve};

#[cfg(all(test, madsim))]
mod tests;
