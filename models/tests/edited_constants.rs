//! A law of regression traces: after an edit of a time constant, the trace of a bug that is still
//! there fails its test or warns, and a protocol that is still correct passes.
//!
//! With `--nocapture`, the tests print how often each result occurs.

mod catalogue;

use std::collections::{BTreeMap, BTreeSet};

use seedbed::check::{CheckOptions, CheckOutcome};
use seedbed::report::known_bugs::correct_version;
use seedbed::report::regressions::TestEffect;
use seedbed::scenario::{AnyScenario, Clocks};
use seedbed::trace::Trace;

use catalogue::{Constant, Edit, WITHOUT_CONSTANTS};

const EDITS: [Edit; 4] =
    [|it| it.saturating_add(1), |it| it.saturating_sub(1), |it| it.saturating_mul(2), |it| it / 2];

/// The limit of the check that decides whether an edited scenario has its bug.
const TRANSITIONS_MAX: usize = 1_000_000;

/// The result of one edit of one variant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Case {
    Refused,
    /// The constant would be 0. A timer with that period stops time, so `check` has no verdict.
    SkippedZero,
    CheckIsIncomplete,
    /// The broken variant holds now, or violates another property.
    BugIsGone,
    BugFails,
    BugFailsAsStale,
    BugWarns,
    /// This breaks the law.
    BugPasses,
    /// The edit has broken the correct variant.
    CorrectIsBroken,
    CorrectPasses,
    CorrectWarns,
    /// This breaks the law.
    CorrectFails,
}

/// The verdict on the small world. A guide is left out if the edit has made it impossible.
fn verdict(scenario: &AnyScenario) -> CheckOutcome {
    let options = CheckOptions { states_max: Some(TRANSITIONS_MAX), ..CheckOptions::default() };
    let check = |it: &AnyScenario| it.model_check(&it.small_settings(), options);
    check(scenario).or_else(|_| check(&scenario.without_guide())).expect("it is valid").verdict
}

fn with_bug(scenario: &AnyScenario, trace: &Trace) -> Case {
    let property = &trace.violation.as_ref().expect("it is a counterexample").property;
    let case = match TestEffect::of(scenario, trace) {
        // The run itself shows that the bug is still there.
        TestEffect::Fails(violated) if violated == *property => return Case::BugFails,
        TestEffect::Fails(_) | TestEffect::IsUndecided => Case::BugFails,
        TestEffect::IsStale => Case::BugFailsAsStale,
        TestEffect::Warns => Case::BugWarns,
        _ => Case::BugPasses,
    };
    match verdict(scenario) {
        CheckOutcome::Violated(found) if found.property == *property => case,
        CheckOutcome::Incomplete { .. } => Case::CheckIsIncomplete,
        _ => Case::BugIsGone,
    }
}

fn without_bug(scenario: &AnyScenario, trace: &Trace) -> Case {
    match TestEffect::of(scenario, trace) {
        TestEffect::Passes => Case::CorrectPasses,
        TestEffect::Warns => Case::CorrectWarns,
        // The proof of a guided scenario need not cover the trace.
        _ => match verdict(&scenario.without_guide()) {
            CheckOutcome::Holds => Case::CorrectFails,
            CheckOutcome::Incomplete { .. } => Case::CheckIsIncomplete,
            _ => Case::CorrectIsBroken,
        },
    }
}

/// The result of each distinct edit of a constant, with the edit in words.
fn cases(constant: &Constant, judge: &dyn Fn(&AnyScenario) -> Case) -> Vec<(Case, String)> {
    let Constant { scenario, name, value, edited } = constant;
    let mut seen = BTreeSet::from([*value]);
    let case = |edit: Edit| {
        let edited = edited(edit);
        let case = match edited.fitted(&edited.small) {
            Err(_) => Case::Refused,
            Ok(_) if edit(*value) == 0 => Case::SkippedZero,
            Ok(_) => judge(&edited),
        };
        (case, format!("{scenario}, {name} from {value} to {}", edit(*value)))
    };
    EDITS.into_iter().filter(|edit| seen.insert(edit(*value))).map(case).collect()
}

fn is_timed_and_broken(scenario: &&AnyScenario) -> bool {
    let small = scenario.fitted(&scenario.small).expect("it is valid");
    small.clocks != Clocks::Asynchronous && scenario.expect(&small).violated().is_some()
}

/// Returns the percentage of the remaining bugs whose traces fail with a violation.
fn assert_law(is_chosen: impl Fn(&AnyScenario) -> bool) -> usize {
    let (all, constants) = (models::scenarios(), catalogue::all());
    let mut results: BTreeMap<Case, Vec<String>> = BTreeMap::new();
    for broken in all.iter().filter(|it| is_chosen(it)).filter(is_timed_and_broken) {
        if !constants.iter().any(|it| it.scenario == broken.name) {
            continue;
        }
        let report = broken.model_check(&broken.small_settings(), CheckOptions::default());
        let trace = report.expect("it is valid").counterexample().expect("it is broken");
        // A variant with other settings is not proved in the trace's world.
        let correct = correct_version(&all, broken).filter(|it| it.small == broken.small);
        for constant in &constants {
            let judge = match &constant.scenario {
                name if *name == broken.name => with_bug,
                name if correct.is_some_and(|it| it.name == *name) => without_bug,
                _ => continue,
            };
            for (case, edit) in cases(constant, &|edited| judge(edited, &trace)) {
                results.entry(case).or_default().push(format!("the trace of {broken:?} in {edit}"));
            }
        }
    }
    results.iter().for_each(|(case, edits)| println!("{:>5}  {case:?}", edits.len()));
    let unlawful = [Case::BugPasses, Case::CorrectFails].map(|case| results.get(&case));
    assert_eq!(unlawful, [None, None], "{unlawful:#?}");
    let count = |case| results.get(&case).map_or(0, Vec::len);
    assert!(count(Case::CorrectPasses) + count(Case::CorrectWarns) > 0);
    let others = count(Case::BugWarns) + count(Case::BugFailsAsStale);
    100 * count(Case::BugFails) / (count(Case::BugFails) + others)
}

#[test]
fn the_trace_of_a_paused_lease_holder_survives_each_edit() {
    assert_eq!(assert_law(|it| it.name == "dsm/relies-on-timer"), 100);
}

/// With a much shorter lease, no search near these traces finds their bugs.
#[test]
#[ignore = "slow"]
fn a_timer_that_expires_earlier_gets_a_warning() {
    assert_law(|it| ["lease-lock/unfenced-paused", "quorum-lock/no-margin"].contains(&&*it.name));
}

#[test]
#[ignore = "nightly"]
fn nightly_each_trace_survives_each_edit() {
    assert!(assert_law(|_| true) >= 90);
}

#[test]
fn the_constants_of_all_protocols_are_listed() {
    let (all, constants) = (models::scenarios(), catalogue::all());
    let has_constant = |it: &&AnyScenario| constants.iter().any(|other| other.scenario == it.name);
    let listed = BTreeSet::from_iter(all.iter().filter(has_constant).map(AnyScenario::protocol));
    let timed = all.iter().filter(is_timed_and_broken).map(AnyScenario::protocol);
    assert_eq!(&BTreeSet::from_iter(timed) - &listed, BTreeSet::from(WITHOUT_CONSTANTS));
}
