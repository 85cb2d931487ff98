//! Tests of the judges against definitions that are applied directly, published litmus tests and
//! recorded histories, and of their parts.

mod brute;
mod checks;
mod files;
mod fuzz;
mod history;
mod import;
mod litmus;
mod memory;
mod object;
mod oracle;
mod orders;
mod random;
mod recorded;
mod report;
mod search;
mod staleness;
mod stream;
mod told;
