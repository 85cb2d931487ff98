//! Existing libraries under test: the adapter, three published crates, and async programs.
//!
//! These tests are a package of their own, so that no other test waits for those crates.

mod async_programs;
mod features;
mod foca;
mod identities;
mod nondeterminism;
mod omnipaxos;
mod raft;
mod random;
mod toys;
