//! Programs for earlier versions of the models still compile.

#![allow(deprecated, reason = "these are the old names")]

use models::{coordination, exclusion, replication};

#[test]
fn the_old_paths_lead_to_the_protocols() {
    assert_eq!(coordination::kv_lock::scenarios()[0].name, "kv-lock/over-server");
    assert_eq!(coordination::term_election::scenarios()[0].name, "term-election/majority");
    assert!(replication::abd::scenarios()[0].config.single_writer);
    let lock = exclusion::lease_lock::scenarios().remove(0).interchangeable(2..);
    assert!(lock.config.lease > 0);
}
