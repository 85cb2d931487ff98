//! Laws between the verdicts of related checks. They need no oracle.

use std::collections::BTreeSet;

use seedbed::check::{CheckOptions, CheckOutcome};
use seedbed::run::Report;
use seedbed::world::WELL_FORMED;

use crate::random_cases::is_needed;

use super::case::Case;
use super::excuse::Excuse;
use super::features::Dice;
use super::features::Feature::{self, *};

const CASES: u32 = 40;

/// Larger worlds are left out.
const STATES_MAX: usize = 1_500;

/// The features of a case, in turns.
const THEMES: [&[Feature]; 4] = [
    &[],
    &[Cycles, Resends, InTheEnd],
    &[Cycles, Timers, Choices, InTheEnd],
    &[Cycles, FinalPhase],
];

fn checked_up_to(case: &Case, states_max: usize) -> Option<Report> {
    let scenario = case.scenario()?;
    let options = CheckOptions { states_max: Some(states_max), ..CheckOptions::default() };
    scenario.model_check(&scenario.small_settings(), options).ok()
}

fn checked(case: &Case) -> Option<Report> {
    checked_up_to(case, STATES_MAX)
}

fn is_pass(report: &Report) -> bool {
    matches!(report.verdict, CheckOutcome::Holds | CheckOutcome::Vacuous { .. })
}

fn with(case: &Case, feature: Feature) -> Case {
    let mut case = case.clone();
    case.features.insert(feature);
    case
}

/// Tests a law on random cases, until it has applied to enough of them. `law` says whether it has.
fn for_cases(seed: u64, mut law: impl FnMut(&Case) -> bool) {
    let (mut dice, mut applied) = (Dice::new(seed), 0);
    for number in 0.. {
        if !is_needed(number, CASES, applied >= 10) {
            break;
        }
        applied += u32::from(law(&Case::random(&mut dice, THEMES[number as usize % THEMES.len()])));
    }
    assert!(applied >= 10, "the law applied to only {applied} cases");
}

/// Asserts that no stricter case passes if the milder one is violated. Returns whether that is so.
fn stays_violated(milder: &Case, stricter: &[Case]) -> bool {
    let Some(first) = checked(milder).filter(|it| it.verdict.violation().is_some()) else {
        return false;
    };
    let reports = Vec::from_iter(stricter.iter().filter_map(|case| Some((case, checked(case)?))));
    for (case, second) in &reports {
        assert!(!is_pass(second), "{first}\n{second}\n{case}");
    }
    !reports.is_empty()
}

/// The case with each of several larger fault budgets.
fn with_more_faults(case: &Case) -> [Case; 5] {
    ["crashes=2", "losses=2", "duplicates=2", "pauses=2", "partitions=2"].map(|budget| {
        let mut case = case.clone();
        case.settings.push(budget);
        case
    })
}

#[test]
#[ignore = "slow"]
fn a_larger_fault_budget_never_turns_a_violation_into_a_pass() {
    for_cases(1, |case| stays_violated(case, &with_more_faults(case)));
}

#[test]
#[ignore = "slow"]
fn nor_does_a_budget_for_an_excluded_fault() {
    for_cases(5, |case| {
        let case = with(case, Assumes);
        stays_violated(&case, &with_more_faults(&case))
    });
}

#[test]
#[ignore = "slow"]
fn nor_does_a_budget_that_the_properties_read() {
    for_cases(7, |case| {
        let case = Case { excuse: Some(Excuse::AnyFault), ..with(case, InTheEnd) };
        stays_violated(&case, &with_more_faults(&case))
    });
}

/// So a claim with assumptions is never violated where the one without them holds.
#[test]
#[ignore = "slow"]
fn with_assumptions_only_a_run_without_the_faults_is_a_violation() {
    for_cases(6, |case| {
        let case = with(case, Assumes);
        let is_proved = |case: &Case| checked(case).is_some_and(|it| is_pass(&it));
        if case.has(Faults) || !is_proved(&case.without(Assumes)) {
            return false;
        }
        for faulty in with_more_faults(&case) {
            let Some(report) = checked(&faulty) else { continue };
            let violated = report.verdict.violation().map(|it| it.property.as_str());
            assert!(matches!(violated, None | Some(WELL_FORMED)), "{report}\n{faulty}");
        }
        true
    });
}

#[test]
fn a_further_property_never_turns_a_violation_into_a_pass() {
    for_cases(2, |case| {
        let plain = case.without(InTheEnd).without(Eventually).without(Library);
        stays_violated(&plain, &[InTheEnd, Eventually, EventuallyAlways].map(|it| with(&plain, it)))
    });
}

#[test]
#[ignore = "slow"]
fn calls_that_may_block_are_the_weaker_claim() {
    for_cases(3, |case| stays_violated(&with(case, Blocking), &[case.without(Blocking)]));
}

#[test]
#[ignore = "slow"]
fn a_search_with_a_limit_has_the_verdict_of_the_whole_search_or_none() {
    let mut seen = BTreeSet::new();
    for_cases(4, |case| {
        let Some(whole) = checked(case).filter(|it| it.verdict.stop().is_none()) else {
            return false;
        };
        let all = whole.transitions;
        for limit in [all / 2, all, all + 1, 2 * all] {
            let part = checked_up_to(case, limit).expect("it was checked before");
            let word = part.verdict.word();
            let is_lawful = word == "incomplete" || word == whole.verdict.word();
            assert!(is_lawful, "with a limit of {limit}:\n{part}\n{whole}\n{case}");
            seen.insert(word);
        }
        true
    });
    assert!(["holds", "incomplete", "violated"].iter().all(|it| seen.contains(it)), "{seen:?}");
}
