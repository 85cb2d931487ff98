//! How the command `seedbed` presents the included protocols.
//!
//! `seedbed list` says what each protocol is, in the first sentence of the protocol's file. The
//! sources are too large to embed, and some are in other packages. So `UPDATE=1 cargo test` copies
//! these sentences into `summaries.list`, each after the first scenario of its file.

use seedbed::report::document::Section;

/// The first sentence of a protocol's file, if this is the file's first scenario.
pub fn summary(scenario: &str) -> Option<&'static str> {
    let mut lines = include_str!("summaries.list").lines();
    lines.find_map(|line| line.strip_prefix(scenario)?.strip_prefix(": "))
}

/// The five consistency models with their protocols. `guarantees.md` and plain `seedbed` begin with
/// them.
pub fn consistency_models() -> Vec<Section<'static>> {
    vec![
        Section::new("Distributed shared memory (DSM)", &["dsm"]),
        Section::new("PRAM consistency", &["pram"]),
        Section::new("Release consistency", &["eager-release", "lazy-release"]),
        Section::new("Atomic consistency (linearizability)", &["abd"]),
        Section::new("Master-slave replication", &["master-slave", "sentinel"]),
    ]
}
