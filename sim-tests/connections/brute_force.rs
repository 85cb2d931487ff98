//! On random scripts, the model checker finds the same outcomes as the brute-force model.

use std::collections::BTreeSet;

use seedbed::check::CheckOptions;
use seedbed::prelude::*;

use super::model::{self, Settings};
use super::random::{Case, Shape, cases};
use super::script::{Logs, Seen};
use super::scripted::{Outcomes, Recorded, Scripted, senders};

fn outcomes<P: Scripted>(world: Scenario<P>) -> Outcomes {
    Recorded::new(world).checked(CheckOptions::default())
}

/// Panics with the shortest outcome that is only in the first set, if there is one.
#[track_caller]
pub fn assert_among(some: &BTreeSet<Logs>, all: &BTreeSet<Logs>, what: &str, case: &Case) {
    let length = |logs: &&Logs| logs.iter().flatten().map(Vec::len).sum::<usize>();
    if let Some(logs) = some.difference(all).min_by_key(length) {
        panic!("{what}: {logs:?}\nin {case:?}");
    }
}

/// Panics if seedbed has an outcome that the model lacks.
#[track_caller]
pub fn assert_allowed(found: &Outcomes, expected: &Outcomes, case: &Case) {
    assert_among(&found.reachable, &expected.reachable, "only seedbed reaches", case);
    assert_among(&found.at_end, &expected.at_end, "only seedbed ends with", case);
}

#[track_caller]
fn assert_same(found: &Outcomes, expected: &Outcomes, case: &Case) {
    assert_allowed(found, expected, case);
    assert_among(&expected.reachable, &found.reachable, "only the model reaches", case);
    assert_among(&expected.at_end, &found.at_end, "only the model ends with", case);
}

#[test]
fn protocols_with_sockets_have_the_outcomes_of_the_model() {
    compare_sockets(50, 3);
}

#[test]
#[ignore = "full size"]
fn full_size_more_protocols_with_sockets_have_the_outcomes_of_the_model() {
    compare_sockets(150, 8);
}

fn compare_sockets(pairs: u32, stars: u32) {
    let mut kinds = std::collections::HashSet::new();
    let all = cases(1, pairs, Shape::Pair, true).chain(cases(2, stars, Shape::Star, true));
    for (case, expected) in all {
        assert_same(&outcomes(case.peers()), &expected, &case);
        let seen = expected.reachable.iter().flatten().flatten().flatten();
        kinds.extend(seen.map(std::mem::discriminant::<Seen>));
    }
    assert_eq!(kinds.len(), 9, "each observation but `Received` occurs");
}

#[test]
#[ignore = "slow"]
fn protocols_that_only_send_have_the_outcomes_of_the_model() {
    compare_senders(12, 1);
}

#[test]
#[ignore = "full size"]
fn full_size_more_protocols_that_only_send_have_the_outcomes_of_the_model() {
    compare_senders(30, 3);
}

fn compare_senders(pairs: u32, stars: u32) {
    let all = cases(3, pairs, Shape::Pair, false).chain(cases(4, stars, Shape::Star, false));
    for (case, expected) in all {
        assert_same(&outcomes(case.senders()), &expected, &case);
    }
}

#[test]
fn partitions_and_pauses_only_delay() {
    for (case, expected) in cases(5, 12, Shape::Pair, true) {
        assert_same(&outcomes(case.peers().partitions(1)), &expected, &case);
        assert_same(&outcomes(case.peers().pauses(1)), &expected, &case);
    }
}

#[test]
#[ignore = "slow"]
fn a_timed_world_has_no_further_outcomes() {
    for (case, expected) in cases(6, 20, Shape::Pair, true) {
        assert_allowed(&outcomes(case.peers().drift(1).delay(0..=1)), &expected, &case);
    }
    for (case, expected) in cases(7, 6, Shape::Pair, false) {
        assert_allowed(&outcomes(case.senders().drift(1).delay(0..=1)), &expected, &case);
    }
}

#[test]
fn the_comparison_notices_a_model_with_one_wrong_setting() {
    type Mistake = fn(Settings) -> Settings;
    let mistakes: [(&str, Mistake); 4] = [
        ("a break less", |it| Settings { breaks: it.breaks.saturating_sub(1), ..it }),
        ("a crash less", |it| Settings { crashes: it.crashes.saturating_sub(1), ..it }),
        ("a larger window", |it| Settings { window: it.window.map(|size| size + 1), ..it }),
        ("no half-open connections", |it| Settings { keep_alive: true, ..it }),
    ];
    let mut unnoticed = mistakes.to_vec();
    for (case, _) in cases(1, 150, Shape::Pair, true) {
        let found = outcomes(case.peers());
        unnoticed.retain(|(_, mistake)| {
            let wrong = model::outcomes(&case.scripts, mistake(case.settings), usize::MAX);
            wrong.as_ref() == Some(&found)
        });
        if unnoticed.is_empty() {
            return;
        }
    }
    panic!("unnoticed: {:?}", Vec::from_iter(unnoticed.iter().map(|(name, _)| name)));
}

#[test]
fn the_comparison_tells_lossy_fifo_links_from_connections() {
    let (mut has_gap, mut lacks_late_data) = (false, false);
    for (case, expected) in cases(3, 10, Shape::Pair, false) {
        let Settings { breaks, crashes, .. } = case.settings;
        let found = outcomes(senders(case.scripts).losses(breaks).crashes(crashes));
        has_gap |= !found.reachable.is_subset(&expected.reachable);
        lacks_late_data |= !expected.reachable.is_subset(&found.reachable);
    }
    assert!(has_gap && lacks_late_data);
}
