//! Tests of the adapters to and from stateright.
//!
//! This module shadows the crate `stateright` in `main.rs`, and only there.

mod actors;
mod testers;
