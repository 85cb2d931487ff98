//! Partial-order reduction: skips interleavings of independent steps.
//!
//! `sleep` sets save transitions and preserve every state. `persistent` sets and `quorum` steps
//! also save states, but do not preserve shortest paths, so they are *proof-only*: if they find a
//! violation, a search without them finds the counterexample. All three derive independence from
//! the read sets in the transition cache, so a protocol declares nothing.

pub(super) mod persistent;
pub(super) mod quorum;
pub(super) mod sleep;
