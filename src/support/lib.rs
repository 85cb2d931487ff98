//! What several packages of seedbed need besides their own subject: text, files, sorting and
//! resource limits.
//!
//! This package is internal to seedbed, and has no stable interface.

#[doc(hidden)]
pub mod allocator;
#[doc(hidden)]
pub mod delta;
#[doc(hidden)]
pub mod files;
#[doc(hidden)]
pub mod interner;
#[doc(hidden)]
pub mod limit;
pub mod markup;
#[doc(hidden)]
pub mod memory_usage;
#[doc(hidden)]
pub mod plural;
#[doc(hidden)]
pub mod sorting;
#[doc(hidden)]
pub mod spelling;
#[doc(hidden)]
pub mod supervision;
#[doc(hidden)]
pub mod wrap;
