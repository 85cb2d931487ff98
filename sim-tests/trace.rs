//! Tests of traces: how counterexamples are replayed, shrunk and explained.

mod adaptation;
mod causes;
mod explanations;
mod feasibility;
mod regressions;
mod shrinking;
