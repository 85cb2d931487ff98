//! Histories of calls, the sequential objects that they are calls on, and their recorded values,
//! whose notation is EDN.
//!
//! This package is internal to seedbed, and has no stable interface. Use `seedbed-judge`, which
//! re-exports it.

mod call;
pub mod edn;
#[doc(hidden)]
pub mod fractions;
pub mod history;
pub mod object;
#[doc(hidden)]
pub mod subset_sums;
pub mod text;
#[doc(hidden)]
pub mod value;
