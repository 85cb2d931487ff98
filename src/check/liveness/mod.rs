//! Liveness: the properties of whole runs, which are checked after the last level.
//!
//! `graph` builds the graph of all stored states, and finds calls that can't be answered any more.
//! `lasso` looks in it for a fair strongly connected component that violates a property, and makes
//! the counterexample: a stem and a cycle.

pub(super) mod graph;
pub(super) mod lasso;
