//! Tests of `cargo seedbed`, on the crate in `fixture`.
#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod bad_input;
mod commands;
mod failures;
mod project;
mod verdicts;
