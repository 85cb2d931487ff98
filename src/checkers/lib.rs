//! The checkers of linearizability, weaker consistency models and isolation levels, and the
//! evidence for their verdicts.
//!
//! This package is internal to seedbed, and has no stable interface. Use `seedbed-judge`, which
//! re-exports it.

mod anomaly;
pub mod calls;
#[doc(hidden)]
pub mod components;
pub mod coverage;
mod interleave;
#[doc(hidden)]
pub mod invariant;
pub mod judgement;
pub mod linearizable;
#[doc(hidden)]
pub mod memory;
pub mod model;
#[doc(hidden)]
pub mod reason;
pub mod report;
#[doc(hidden)]
pub mod search;
pub mod staleness;
#[doc(hidden)]
pub mod subject;
pub mod transactions;
pub mod verdict;
pub mod witness;
