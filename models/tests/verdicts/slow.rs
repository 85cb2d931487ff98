//! The tests that `cargo test` leaves to `.ci/run`, because each takes several seconds. The seeds
//! of every protocol stay in `cargo test`.

use libtest_mimic::Trial;

use crate::common::updates;

const SLOW: &[&str] = &[
    "consensus/raft",
    "etcd/double-barrier",
    "etcd/mutex",
    "etcd/over-raft",
    "kafka/replication",
    "locks/maekawa",
    "membership/gossip",
    "memory/eager-release",
    "memory/lazy-release",
    "replication/master-slave",
    "replication/sentinel",
    "reports: assumptions",
    "reports: broken cells",
    "reports: bugs of five models",
    "reports: claimed faults",
    "reports: contention",
    "reports: guarantees",
    "reports: kinds of fault",
    "reports: layout of guarantees",
    "reports: models",
    "reports: reduction",
    "reports: shortest runs",
    "reports: single faults",
    "reports: stateright",
    "storage/raft-log",
    "storage/wal",
    "zookeeper/lock",
];

/// Whether the test with this name is ignored as slow. `UPDATE=1` needs all of them.
pub fn is_slow(name: &str) -> bool {
    SLOW.contains(&name) && !updates()
}

/// Marks the test as ignored if it is slow. `.ci/slow` finds it by its kind.
pub fn ignore_if_slow(trial: Trial) -> Trial {
    if is_slow(trial.name()) { trial.with_kind("slow").with_ignored_flag(true) } else { trial }
}
