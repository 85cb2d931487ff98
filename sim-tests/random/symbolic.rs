//! The symbolic search against the explicit one, on random protocols.

use std::collections::BTreeMap;

use seedbed::check::CheckOptions;
use seedbed::world::CALLS_RETURN;

use crate::both_searches::{Agreement, compare};
use crate::random_cases::is_needed;

use super::case::{Case, ENDS_WELL, INVARIANT, MONITOR, PROGRESS, STABLE};
use super::features::Feature::*;
use super::features::{Dice, Feature};

const TRANSITIONS_MAX: usize = 10_000;

/// The features that the symbolic search leaves to the explicit one.
const OBSTACLES: [Feature; 4] = [Connections, Eager, FinalPhase, Library];

/// The features whose proofs and violations must occur among the cases.
const EXTENSIONS: [Feature; 2] = [Prompt, Bound];

const THEMES: [&[Feature]; 14] = [
    &[Clocks, Timers, Faults, Blocking],
    &[Clocks, Cycles, Resends, InTheEnd, Blocking],
    &[Clocks, Cycles, Resends, Eventually],
    &[Clocks, Cycles, EventuallyAlways, Blocking],
    &[Clocks, Horizon, Stopwatches, Fifo, Faults, Blocking],
    &[Clocks, Echoes, Choices, Blocking],
    &[Disks, Faults, Exits, Blocking],
    &[Files, Faults, AimedFaults, Blocking],
    &[DrawnCalls, LateJoins, History],
    &[Cycles, Echoes, Eventually, Assumes, Faults, Blocking],
    &[Prompt, Choices, Faults, Blocking],
    &[Prompt, Cycles, Echoes, Eventually, History],
    &[Bound, Timers, Faults],
    &[Bound, Clocks, Echoes, Cycles],
];

/// Compares the searches on some cases, and on further ones until each verdict has occurred.
fn compare_on(planned: u32) {
    let properties = [INVARIANT, MONITOR, CALLS_RETURN, ENDS_WELL, PROGRESS, STABLE];
    let violations = properties.map(|property| Agreement::Violation(property.to_owned()));
    let wanted = Vec::from_iter(violations.into_iter().chain([Agreement::Proof]));
    let mut counts = BTreeMap::<Agreement, u32>::new();
    let mut proved = BTreeMap::<Feature, u32>::new();
    let mut violated = BTreeMap::<Feature, u32>::new();
    for number in 0.. {
        let has_extensions = proved.len() + violated.len() == 2 * EXTENSIONS.len();
        let has_all = has_extensions && wanted.iter().all(|it| counts.contains_key(it));
        if !is_needed(number, planned, has_all) {
            break;
        }
        let mut dice = Dice::new(number.into());
        let theme = THEMES[number as usize % THEMES.len()];
        let mut cases = std::iter::repeat_with(|| Case::random(&mut dice, theme));
        let has_obstacle = |case: &Case| OBSTACLES.iter().any(|feature| case.has(*feature));
        let mut case = cases.find(|case| !has_obstacle(case)).expect("the list has no end");
        // The generator leaves these features to the tests that want them.
        let own = [EventuallyAlways, Assumes, History, Bound];
        case.features.extend(own.into_iter().filter(|feature| theme.contains(feature)));
        let Some(scenario) = case.scenario() else { continue };
        // The first violation would hide the others.
        let only = properties.get(number as usize / THEMES.len() % (properties.len() + 1));
        let selected = only.and_then(|property| scenario.with_only_property(property).ok());
        let no_search = CheckOptions { states_max: Some(0), ..CheckOptions::default() };
        let selected =
            selected.filter(|it| it.model_check(&it.small_settings(), no_search).is_ok());
        let agreement =
            compare(&selected.unwrap_or(scenario), TRANSITIONS_MAX).unwrap_or_else(|difference| {
                panic!("case {number}, for {only:?}:\n{case}{difference}")
            });
        for feature in EXTENSIONS.into_iter().filter(|feature| case.has(*feature)) {
            match agreement {
                Agreement::Proof => *proved.entry(feature).or_default() += 1,
                Agreement::Violation(_) => *violated.entry(feature).or_default() += 1,
                _ => {}
            }
        }
        *counts.entry(agreement).or_default() += 1;
    }
    println!("{counts:#?}\nproofs: {proved:?}\nviolations: {violated:?}");
    assert_eq!([proved.len(), violated.len()], [EXTENSIONS.len(); 2]);
    assert!(wanted.iter().all(|it| counts.contains_key(it)), "{counts:#?}");
}

#[test]
#[ignore = "slow"]
fn both_searches_agree_on_random_protocols() {
    compare_on(200);
}

#[test]
#[ignore = "nightly"]
fn nightly_both_searches_agree_on_many_random_protocols() {
    compare_on(4_000);
}
