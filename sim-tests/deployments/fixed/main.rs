//! Each workload of reports/findings/service-bugs.md holds with a fixed release.

#[path = "../ledger.rs"]
mod ledger;
#[path = "../reported/mod.rs"]
mod reported;
#[path = "../servers.rs"]
mod servers;

/// The release for `chitchat_dead_member`.
use chitchat as membership;

#[test]
fn redis_response() {
    reported::redis_response::cluster().simulate(0..40).assert_holds();
}

#[test]
fn bb8_waiters() {
    reported::bb8_waiters::cluster().simulate(0..40).assert_holds();
}

#[test]
fn nats_silence() {
    reported::nats_silence::cluster().simulate(0..40).assert_holds();
}

#[test]
fn chitchat_dead_member() {
    reported::chitchat_dead_member::cluster().simulate(0..40).assert_holds();
}

#[test]
fn chitchat_deletions() {
    reported::chitchat_deletions::cluster().simulate(0..40).assert_holds();
}

#[test]
fn postgres_transaction() {
    reported::postgres_transaction::cluster().simulate(0..40).assert_holds();
}
