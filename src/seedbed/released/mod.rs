//! The released interface of scenarios and reports, as a facade.
//!
//! Programs can build these structs by literals, so they can never grow. seedbed itself works on
//! `Trace`, `Report` and `Settings`, and each function here converts on the way in and out. The
//! other modules re-export these items under their released paths. The packages below this one
//! have the same for their own types.
//!
//! Most functions are `#[inline]`, so that only a program that calls one compiles it.

pub(crate) mod reports;
mod scenario;
pub(crate) mod shrinking;
