//! Expansion: computes the successors of a state from cached local steps.
//!
//! `enabled` keeps the enabled set of each local state. `transitions` looks up the result of each
//! local step in the `cache`, and runs the interpreter on a miss. `successors` applies the cached
//! `deltas` to the state vector, `ticks` caches the passing of time, and `copies` limits the copies
//! of repeatable messages. The `prefilter` flags candidate violations, with a set of safe `pairs`,
//! the cached `conditions` on whole systems, and the shared runs to `quiescence`. The
//! `final_phase` finds the states whose final call the cache does not know, and `bound` those that
//! are not expanded.
//!
//! `observed` collects what else the interpreter has shown. From these local steps, `cycles`
//! decides whether the state graph may have a cycle.

pub(super) mod bound;
pub(super) mod cache;
pub(super) mod conditions;
pub(super) mod copies;
pub(super) mod cycles;
pub(super) mod deltas;
pub(super) mod enabled;
pub(super) mod final_phase;
pub(super) mod observed;
mod pairs;
pub(super) mod prefilter;
mod quiescence;
pub(super) mod successors;
pub(super) mod ticks;
pub(super) mod transitions;
