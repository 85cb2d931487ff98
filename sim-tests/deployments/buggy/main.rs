//! Each workload of reports/findings/service-bugs.md shows its symptom with the release that has
//! the bug.

#[path = "../reported/mod.rs"]
mod reported;
#[path = "../servers.rs"]
mod servers;

/// The release for `chitchat_dead_member`.
use chitchat9 as membership;

#[test]
fn redis_response() {
    reported::redis_response::cluster()
        .simulate(0..400)
        .assert_panics("a command gets the response to another");
}

#[test]
fn bb8_waiters() {
    reported::bb8_waiters::cluster()
        .simulate(0..400)
        .assert_panics("the pool times out without a failed connect");
}

#[test]
fn nats_silence() {
    reported::nats_silence::cluster()
        .simulate(0..400)
        .assert_panics("a silent server still counts as connected");
}

#[test]
fn chitchat_dead_member() {
    reported::chitchat_dead_member::cluster()
        .simulate(0..400)
        .assert_panics("a removed member comes back");
}

#[test]
fn chitchat_deletions() {
    reported::chitchat_deletions::cluster()
        .simulate(0..400)
        .assert_panics("monotonic_property_after >= monotonic_property_before");
}

#[test]
fn postgres_transaction() {
    reported::postgres_transaction::cluster()
        .simulate(0..400)
        .assert_panics("a transaction outlives its request");
}
