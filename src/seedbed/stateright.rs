//! Adapters between seedbed and the stateright model checker, in both directions.
//!
//! [`actors`] checks and simulates models that were written for stateright with seedbed's engines.
//!
//! In the other direction, [`check()`] runs a scenario in stateright's checker, as a cross-check of
//! seedbed's own, and the command `seedbed explore` shows it in stateright's web explorer. This
//! direction does not use `ActorModel`, whose timers have no durations, whose crashes happen only
//! between steps, and whose fingerprints collide. In stateright 0.31 a later discovery overwrites
//! an earlier one, so a latch keeps the first. A breadth-first search on one thread visits states
//! in order of depth, so its first counterexample is a shortest one.

#[doc(inline)]
pub use seedbed_stateright::*;
