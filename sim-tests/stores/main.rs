//! The bugs of Rust stores in reports/findings/crash-bugs.md, and their controls. A promise is a
//! key that has been stored, and a setup stores the key `old`.

mod fjall;
mod jammdb;
mod okaywal;
mod redb;
mod redb_repair;
mod sled;

type Outcome = Result<(), Box<dyn std::error::Error>>;

/// The keys that a store with a setup must have.
fn durable_keys(promised: &[String]) -> impl Iterator<Item = &str> {
    promised.iter().map(String::as_str).chain(["old"])
}
