//! Measures of the staleness of reads: k-atomicity, in versions, and Δ-atomicity, in time.

mod delta_atomicity;
pub mod epochs;
mod k_atomicity;
mod measure;

pub use measure::{Allowed, Amount, Cluster, Measure, Timed, confirms};

/// All staleness measures.
pub const MEASURES: [&Measure; 2] = [&k_atomicity::MEASURE, &delta_atomicity::MEASURE];
