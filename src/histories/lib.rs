//! Histories of calls, and the sequential objects that they are calls on.
//!
//! This package is internal to seedbed, and has no stable interface. Use `seedbed-judge`, which
//! re-exports it.

mod call;
pub mod history;
pub mod object;
#[doc(hidden)]
pub mod subset_sums;
#[doc(hidden)]
pub mod value;
