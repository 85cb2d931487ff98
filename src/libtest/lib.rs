//! What a `#[test]` of seedbed knows of cargo, libtest and CI. The tests of scenarios and those of
//! clusters share it, so they have the same variables and folders, and write one JUnit file.
//!
//! This package is internal to seedbed, and has no stable interface.

#![allow(missing_docs, reason = "only other packages of seedbed use these items")]

pub mod annotation;
pub mod cargo_options;
pub mod commands;
pub mod junit;
pub mod listed_tests;
pub mod manifest;
pub mod ownership;
pub mod package;
pub mod run_of;
pub mod variables;
pub mod warning;
