//! Existing libraries under test: the adapter, three published crates, and async programs.
//!
//! These tests are a package of their own, so that no other test waits for those crates.

#![allow(deprecated, reason = "these tests also cover the released `CheckReport::file`")]

mod async_programs;
mod endings;
mod equal_texts;
mod features;
mod foca;
mod identities;
mod nondeterminism;
mod omnipaxos;
mod raft;
mod random;
mod shared_values;
mod toys;
