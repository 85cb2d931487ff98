//! An assumption states a limit of a protocol, and hides no mistake of its model: with a further
//! fault, a property holds, or is violated for the reason that the protocol's header gives.

use seedbed::check::CheckOptions;
use seedbed::run::Report;
use seedbed::scenario::named;

/// Checks one property of a scenario with further settings.
fn checked(name: &str, property: &str, settings: &[&str]) -> Report {
    let catalogue = models::scenarios();
    let scenario = named(&catalogue, name).expect("it is in the catalogue");
    let scenario = scenario.with_only_property(property).expect("it has the property");
    let settings = Vec::from_iter(settings.iter().map(|setting| (*setting).to_owned()));
    let world = scenario.settings_with(&scenario.small_settings(), &settings);
    let world = world.expect("the settings are valid");
    scenario.model_check(&world, CheckOptions::default()).expect("it can be checked")
}

#[track_caller]
fn assert_holds(name: &str, property: &str, settings: &[&str]) {
    let report = checked(name, property, settings);
    assert_eq!(report.verdict.word(), "holds", "{report}");
}

#[test]
fn a_cancelled_dequeue_loses_an_item() {
    let report = checked("etcd-queue/current", "linearizable", &["cancels=1"]);
    let reason = &report.verdict.violation().expect("it is violated").reason;
    // Both items are in the queue, and the only Dequeue that returns an item gets the second.
    assert_eq!(reason.matches("-> done").count(), 2, "{report}");
    assert!(reason.ends_with("-> item 3") && !reason.contains("Cancelled"), "{report}");
}

#[test]
fn an_abandoned_lease_ends_although_messages_are_lost() {
    let ends = "a lease that nobody renews ends in time";
    assert_holds("etcd-lease/deadline", ends, &["losses=1"]);
    assert_holds("etcd-lease/deadline", ends, &["in_flight=dropped"]);
    assert_holds("etcd-lease/checkpoints", ends, &["losses=1"]);
}

#[test]
fn kafkas_replicas_agree_after_a_broken_connection() {
    assert_holds("kafka/no-timeouts", "replicas agree", &["breaks=1", "calls=1"]);
}

#[test]
#[ignore = "full size"]
fn full_size_kafkas_replicas_agree_after_a_failover_and_a_broken_connection() {
    assert_holds("kafka/failover", "replicas agree", &["breaks=1"]);
}

#[test]
#[ignore = "slow"]
fn a_cancelled_call_is_not_taken_for_a_successful_one() {
    let together = "nobody leaves before all have called Leave";
    assert_holds("etcd-double-barrier/three-clients", together, &["cancels=1"]);
    assert_holds("etcd-mutex-history/two-tasks", "an Unlock without a Lock fails", &["cancels=1"]);
    assert_holds("memcached/room-for-two", "the program goes on with 30", &["cancels=1"]);
}
