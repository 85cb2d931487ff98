//! Programs for earlier versions of the models still compile.

#![allow(deprecated, reason = "these are the old names")]

use models::etcd::{mutex, rw_mutex};
use models::locks::{lease_lock, lock_server};
use models::{coordination, exclusion, replication};
use seedbed::prelude::*;
use seedbed::protocol::Checkable;

#[test]
fn the_old_paths_lead_to_the_protocols() {
    assert_eq!(coordination::kv_lock::scenarios()[0].name, "kv-lock/over-server");
    assert_eq!(coordination::term_election::scenarios()[0].name, "term-election/majority");
    assert!(replication::abd::scenarios()[0].config.single_writer);
    let lock = exclusion::lease_lock::scenarios().remove(0).interchangeable(2..);
    assert!(lock.config.lease > 0);
}

/// Asserts that a switch breaks a correct scenario.
fn breaks<P: Checkable>(
    all: Vec<Scenario<P>>,
    name: &str,
    switch: impl FnOnce(&mut P::Config),
    property: &'static str,
) {
    let correct = all.into_iter().find(|it| it.name == name).expect("it is listed");
    correct.with(switch).violates(property).check().assert_violated(property);
}

#[test]
fn the_old_fields_switch_bugs_on() {
    let forgetful =
        lease_lock::Config { lease: 6, belief: 3, fenced: true, saves_first: true, waits: false };
    breaks(lease_lock::scenarios(), "lease-lock/fenced", |it| *it = forgetful, "one live lease");
    let own_clock = lock_server::Expiry::OwnClock;
    breaks(
        lock_server::scenarios(),
        "lock-server/timer",
        |it| it.expiry = own_clock,
        "only the newest grant is used",
    );
    breaks(
        mutex::scenarios(),
        "etcd-mutex/current",
        |it| it.recipe::<mutex::Mutex>().bugs = vec![mutex::Bug::NoLastLook],
        "no phantom acquire",
    );
    let all = rw_mutex::scenarios();
    let name = all[0].name.to_string();
    breaks(
        all,
        &name,
        |it| it.recipe::<rw_mutex::RwMutex>().no_last_look = true,
        "no phantom acquire",
    );
}
