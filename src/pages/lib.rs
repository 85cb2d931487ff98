//! How a run is shown: explanations, listings, diagrams, exports and the trace viewer.
//!
//! This package is internal to seedbed, and has no stable interface. Use `seedbed`, whose module
//! `trace` re-exports it.

#![warn(clippy::print_stdout, clippy::print_stderr, reason = "they panic on a closed pipe")]

mod causes;
#[doc(hidden)]
pub mod diagram;
#[doc(hidden)]
pub mod explanation;
#[doc(hidden)]
pub mod external;
#[doc(hidden)]
pub mod itf;
pub mod listing;
mod released;
#[doc(hidden)]
pub mod shiviz;
#[doc(hidden)]
pub mod step;
#[doc(hidden)]
pub mod svg;
#[doc(hidden)]
pub mod text;
mod unsent;
#[doc(hidden)]
pub mod viewer;

use seedbed_engine::{protocol, world};

pub use released::drawn;
