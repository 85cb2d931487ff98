//! The released interface of traces, as a facade over `Trace`, `ReplayedRun` and `Settings`.
//!
//! Most functions are `#[inline]`, so that only a program that calls one compiles it.

pub(crate) mod analysis;
pub(crate) mod replay;
pub(crate) mod shrinking;
pub(crate) mod trace_file;
