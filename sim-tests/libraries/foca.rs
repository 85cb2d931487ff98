//! The `foca` crate, an implementation of the membership protocol SWIM, unchanged.
//!
//! In 0.11, two members that have declared each other down answer `TurnUndead` with `TurnUndead`
//! for ever (<https://github.com/caio/foca/issues/25>). Since 0.12 the receiver takes a new
//! identity, which ends the exchange. Members that can't renew their identities still flood in 2.0.

mod config;
mod member;
mod versions;
mod without_seedbed;
mod worlds;

use seedbed::check::{CheckOptions, Verdict};
use seedbed::library::{Adapter, Identity, Library};
use seedbed::prelude::*;
use seedbed::run::CheckReport;
use seedbed::scenario::AnyScenario;

use versions::{current, with_bug, with_fix};
use worlds::{NO_FLOOD, two_members};

/// The number of steps of the flood after which each member has declared the other down.
const STEPS_TO_MUTUAL_DOWN: usize = 12;

fn check<L: Library>(scenario: Scenario<Adapter<L>>, identity: Identity) -> CheckReport {
    let scenario = AnyScenario::from(scenario.schedule(|schedule| schedule.identity(identity)));
    scenario.check(&scenario.small, CheckOptions::default()).expect("it can be checked")
}

#[track_caller]
fn assert_floods(report: &CheckReport) {
    let violated = report.verdict.violation().map(|violation| violation.property.as_str());
    assert_eq!(violated, Some(NO_FLOOD), "{report}");
}

#[track_caller]
fn assert_proved(report: &CheckReport) {
    assert!(matches!(report.verdict, Verdict::Holds) && report.exhausted, "{report}");
}

#[test]
#[ignore = "slow"]
fn the_flood_is_found_in_the_version_with_the_bug_and_not_after_the_fix() {
    let flood = check(two_members::<with_bug::glue::Swim>(), Identity::RefinedView);
    assert_floods(&flood);
    let steps = &flood.trace[1..];
    assert!(steps.len() <= 29, "{flood}");

    // The whole world has about a million states, so these searches begin as the flood does.
    let beginning = &steps[..6];
    let before = two_members::<with_bug::glue::Swim>().begins_with(beginning);
    assert_floods(&check(before, Identity::Inputs));
    let after = two_members::<with_fix::glue::Swim>().begins_with(beginning);
    assert_proved(&check(after, Identity::Inputs));
}

/// The crate's own identities, such as `SocketAddr`, are never renewed.
#[test]
fn the_current_version_floods_only_if_identities_are_not_renewed() {
    let flood = check(two_members::<with_bug::glue::Swim>(), Identity::RefinedView);
    let mut mutually_down = flood.file().expect("the old version floods");
    mutually_down.trace.truncate(1 + STEPS_TO_MUTUAL_DOWN);
    mutually_down.violation = None;

    let check_from_there = |renews: bool| {
        let world = two_members::<current::glue::Swim>().with(|config| config.renews = renews);
        // The packets have other bytes if the identities differ.
        let (file, _) = AnyScenario::from(world.clone()).adapted(&mutually_down).unwrap();
        check(world.begins_with(&file.trace[1..]), Identity::Inputs)
    };
    assert_proved(&check_from_there(true));
    assert_floods(&check_from_there(false));
}

/// A search of these views alone finds no flood, because they lack the state of the probe.
#[test]
fn the_public_view_is_refuted() {
    let before = check(two_members::<with_bug::glue::Swim>(), Identity::CompleteView);
    let after = check(two_members::<with_fix::glue::Swim>(), Identity::CompleteView);
    for report in [before, after] {
        let Verdict::Incomplete { reason } = &report.verdict else { panic!("{report}") };
        assert!(reason.contains("the view is not complete"), "{report}");
    }
}

#[test]
fn two_members_hold_by_inputs_under_a_crash_and_a_partition() {
    assert_proved(&check(worlds::bounded(), Identity::Inputs));
}

#[test]
fn a_cluster_heals_after_all_faults() {
    worlds::simulated().simulate(0..200).assert_holds();
}
