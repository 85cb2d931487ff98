//! Tells unoptimised Rust from optimised code.
//!
//! Unoptimised Rust calls a function for each atomic access. So its own loads and stores are no
//! atomic ones, and need not be observed. A crate may have code of both kinds, because its generic
//! functions are compiled with the crate that uses them. The linker keeps the code of each
//! compilation together, so the nearest evidence decides.

use std::collections::BTreeMap;

use seedbed_support::small::SmallSet;

use crate::preemption::{crate_of, is_of_runtime};

/// How the code at an address has been compiled.
#[derive(Clone, Copy, PartialEq)]
enum Build {
    Unoptimised,
    Optimised,
}

/// What is known about the optimisation of a program's code.
#[derive(Clone, Default)]
pub(super) struct Optimisation {
    /// The crates that have some unoptimised code.
    unoptimised: SmallSet<String>,
    /// The addresses of atomic accesses outside the standard library.
    evidence: BTreeMap<u64, Build>,
}

impl Optimisation {
    /// Notes that `function`, at `address`, calls an atomic load or store that is not inlined.
    pub fn note_call(&mut self, function: &str, address: u64) {
        if let Some(name) = crate_of(function) {
            self.unoptimised.insert(name.to_owned());
            self.evidence.insert(address, Build::Unoptimised);
        }
    }

    /// Notes that `function` has an atomic instruction at `address`.
    pub fn note_instruction(&mut self, function: &str, address: u64) {
        if crate_of(function).is_some() && !is_of_runtime("", Some(function)) {
            self.evidence.insert(address, Build::Optimised);
        }
    }

    /// Whether the load or store at `address` in `function` is known to be no atomic one.
    pub fn rules_out(&self, function: &str, address: u64) -> bool {
        // The standard library's locks and condition variables come optimised in any build.
        let is_generic =
            is_of_runtime("", Some(function)) && !function.contains("std::sys::sync::");
        let may_be_unoptimised = is_generic && !self.unoptimised.is_empty()
            || crate_of(function).is_some_and(|name| self.unoptimised.contains(name));
        let before = self.evidence.range(..address).next_back();
        let mut nearest = before.into_iter().chain(self.evidence.range(address..).next());
        may_be_unoptimised && (is_generic || nearest.all(|(_, it)| *it == Build::Unoptimised))
    }
}
