//! Tests of traces: how counterexamples are replayed, shrunk and explained.

mod adaptation;
mod causes;
mod explanations;
mod feasibility;
mod format;
mod listings;
mod regressions;
mod same_bug;
mod shrinking;
mod wanted_steps;
mod work;
