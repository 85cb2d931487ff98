//! What several packages of seedbed need besides their own subject: text, files, threads,
//! digests, sorting, small maps and resource limits.
//!
//! This package is internal to seedbed, and has no stable interface.

#[doc(hidden)]
pub mod allocator;
#[doc(hidden)]
pub mod corpus;
#[doc(hidden)]
pub mod delta;
pub mod digest;
#[doc(hidden)]
pub mod files;
pub mod in_order;
#[doc(hidden)]
pub mod interner;
pub mod interrupt;
#[doc(hidden)]
pub mod label;
#[doc(hidden)]
pub mod limit;
pub mod markup;
#[doc(hidden)]
pub mod memory_limit;
#[doc(hidden)]
pub mod memory_usage;
pub mod output;
#[doc(hidden)]
pub mod panics;
pub mod parallel;
pub mod parse;
pub mod partition;
#[doc(hidden)]
pub mod plural;
pub mod progress;
#[doc(hidden)]
pub mod shards;
#[doc(hidden)]
pub mod small;
#[doc(hidden)]
pub mod sorting;
#[doc(hidden)]
pub mod spelling;
#[doc(hidden)]
pub mod stack;
#[doc(hidden)]
pub mod text;
#[doc(hidden)]
pub mod wrap;
