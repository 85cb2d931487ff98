//! Random protocols with all features in combination. On each one, the verdict of the model checker
//! is that of a plain search by the definitions, no seed violates what the checker proves, each
//! simulated run refines the model, and each counterexample replays and shrinks.
//!
//! Tests with other oracles draw their protocols from the same generator, through a [`Mix`].

mod automaton;
mod case;
mod comparison;
mod definitions;
mod evidence;
mod excuse;
mod features;
mod graph;
mod laws;
mod mix;
mod regressions;
mod subsumption;
mod symbolic;
mod table;

use std::collections::BTreeSet;

use seedbed::world::CALLS_RETURN;

use crate::random_cases::{is_needed, times};
use case::{Case, ENDS_WELL, INVARIANT, MONITOR, PROGRESS, STABLE};
use comparison::{Disagreement, compare};
use evidence::Evidence;
use excuse::{EXCUSES, Excuse};
use features::Feature::*;
use features::{Features, SWITCHES};

pub use automaton::{Machine, Op, PHASE_MARKS};
pub use features::{Dice, Feature};
pub use graph::{components, reachable};
pub use mix::{Mix, sum};
pub use table::{Instruction, Role, Table, Trigger, table_of};

const CASES: usize = 120;

/// The maximum number of further cases that seek what the planned ones have not had.
const FURTHER_MAX: usize = 1_000;

/// The size of a graph in the first cases. Later ones may be three times as large.
const WORLDS_MAX: usize = 100;

/// How many cases may be too large in a row.
const DRAWS_MAX: usize = 500;

/// Features whose bugs show only in few of the cases that have them all.
const THEMES: [&[Feature]; 6] = [
    &[Cycles, Resends, InTheEnd],
    &[Eager, Blocking],
    &[Cycles, FinalPhase],
    &[Cycles, Resends, FinalPhase, Blocking],
    &[Disks, Faults],
    &[Connections, Faults],
];

/// The features of which each two must meet in a case that is decided.
const COMBINED: [Feature; 12] = [
    Timers,
    Clocks,
    Disks,
    Files,
    Connections,
    Eager,
    LateJoins,
    Exits,
    AimedFaults,
    FinalPhase,
    Blocking,
    Library,
];

fn pairs() -> Vec<[Feature; 2]> {
    let all = COMBINED.into_iter().flat_map(|one| COMBINED.map(|other| [one, other]));
    all.filter(|[one, other]| one < other).collect()
}

/// The features that the case with this number must have. It gets others by chance.
fn given(number: usize) -> Vec<Feature> {
    let (pairs, turn) = (pairs(), number / 3);
    match number % 3 {
        0 => THEMES[turn % THEMES.len()].to_vec(),
        1 => [&pairs[2 * turn % pairs.len()][..], &[SWITCHES[turn % SWITCHES.len()].0]].concat(),
        _ => pairs[(2 * turn + 1) % pairs.len()].to_vec(),
    }
}

/// Takes parts out of a case as long as the engines still break the same rule.
fn minimal(mut case: Case, mut found: Disagreement, worlds_max: usize) -> (Case, Disagreement) {
    let fails = |case: Case, rule| {
        Some((compare(&case, worlds_max).err().filter(|it| it.rule == rule)?, case))
    };
    while let Some(smaller) = case.simpler().into_iter().find_map(|it| fails(it, found.rule)) {
        (found, case) = smaller;
    }
    (case, found)
}

/// Compares the engines on the first case of a number that is small enough.
fn compared(
    number: usize,
    given: &[Feature],
    excuse: Option<Excuse>,
) -> (Features, BTreeSet<Evidence>) {
    let mut dice = Dice::new(number as u64);
    let worlds_max = if number < 2 * CASES { WORLDS_MAX } else { 3 * WORLDS_MAX };
    for _ in 0..DRAWS_MAX {
        let mut case = Case::random(&mut dice, given);
        if given.contains(&EventuallyAlways) {
            case = case.without(Library).without(InTheEnd);
            case.features.insert(EventuallyAlways);
        }
        if excuse.is_some() {
            // The given steps of a guide might pass a goal.
            case = Case { excuse, ..case.without(Guide) };
        }
        match compare(&case, worlds_max) {
            Ok(evidence) if evidence.is_empty() => {}
            Ok(evidence) => return (case.features, evidence),
            Err(found) => {
                println!("case {number} breaks the rule that {}:\n{case}", found.rule);
                let (case, Disagreement { rule, details }) = minimal(case, found, worlds_max);
                panic!("a part of case {number} breaks the rule that {rule}:\n{case}{details}");
            }
        }
    }
    panic!("no case with {given:?} is small");
}

/// The verdicts and the kinds of step that must occur, with the features that make them likely.
fn wanted() -> Vec<(Evidence, &'static [Feature])> {
    use Evidence::*;
    let violation = |property: &str| Violation(property.to_owned());
    vec![
        (violation(INVARIANT), &[]),
        (violation(MONITOR), &[]),
        (violation(CALLS_RETURN), &[]),
        (violation(ENDS_WELL), &[InTheEnd]),
        (violation(PROGRESS), &[Eventually]),
        (Find(INVARIANT.to_owned()), &[]),
        (Find(MONITOR.to_owned()), &[]),
        (Find(CALLS_RETURN.to_owned()), &[]),
        (Find(ENDS_WELL.to_owned()), &[InTheEnd]),
        (EndlessProof, &[Resends, Blocking]),
        (Livelock, &[Cycles, Resends, InTheEnd]),
        (NoFinalPhase, &[Cycles, Resends, FinalPhase]),
        (FailedSeed, &[]),
        (Timer, &[Timers]),
        (Tick, &[Clocks]),
        (Join, &[LateJoins]),
        (Exit, &[Exits]),
        (PowerLoss, &[Disks, Faults]),
        (Break, &[Connections, Faults]),
        (EagerChoice, &[Eager]),
        (FinalCall, &[FinalPhase]),
        (FinalCallAfterBlockedCall, &[FinalPhase, Blocking]),
        (FinalCallAtAbsentNode, &[FinalPhase, LateJoins]),
    ]
}

/// What no case has had yet, and the features with which a further one may have it.
fn missing(results: &[(Features, BTreeSet<Evidence>)]) -> Option<(String, Vec<Feature>)> {
    let lacks = |features: &[Feature], test: &dyn Fn(&Evidence) -> bool| {
        let mut cases =
            results.iter().filter(|(all, _)| features.iter().all(|it| all.contains(it)));
        !cases.any(|(_, evidence)| evidence.iter().any(test))
    };
    let is_proof = |it: &Evidence| *it == Evidence::Proof;
    let is_violation = |it: &Evidence| matches!(it, Evidence::Violation(_));
    let mut switches = SWITCHES.into_iter().map(|(feature, ..)| [feature]);
    let is_verdict = |it: &Evidence| is_proof(it) || is_violation(it);
    if let Some(one) = switches.find(|it| lacks(it, &is_proof) || lacks(it, &is_violation)) {
        Some(("a proof or a violation".to_owned(), one.to_vec()))
    } else if let Some(pair) = pairs().into_iter().find(|pair| lacks(pair, &is_verdict)) {
        Some(("a verdict".to_owned(), pair.to_vec()))
    } else {
        let first = wanted().into_iter().find(|(wanted, _)| lacks(&[], &|it| it == wanted));
        first.map(|(wanted, features)| (format!("{wanted:?}"), features.to_vec()))
    }
}

#[test]
#[ignore = "slow"]
fn all_engines_agree_with_the_definitions() {
    let planned = CASES * times() as usize;
    let mut results =
        Vec::from_iter((0..planned).map(|number| compared(number, &given(number), None)));
    // A change of the rules changes which cases are small, so no fixed number is sure to suffice.
    while let Some((what, features)) = missing(&results) {
        assert!(results.len() < planned + FURTHER_MAX, "no case has {what} with {features:?}");
        println!("case {} seeks {what} with {features:?}", results.len());
        results.push(compared(results.len(), &features, None));
    }
}

#[test]
fn eventually_always_agrees_with_its_definition() {
    let themes: [&[Feature]; 3] =
        [&[Cycles, Timers], &[Cycles, Resends], &[Cycles, Clocks, Faults]];
    let (mut proofs, mut violations) = (0, 0);
    for number in 0.. {
        if !is_needed(number, 30, proofs >= 3 && violations >= 5) {
            break;
        }
        let given =
            [themes[number as usize % themes.len()], &[EventuallyAlways, Blocking]].concat();
        let (_, evidence) = compared(number as usize, &given, None);
        proofs += u32::from(evidence.contains(&Evidence::Proof));
        violations += u32::from(evidence.contains(&Evidence::Violation(STABLE.to_owned())));
    }
    assert!(proofs >= 3 && violations >= 5, "{proofs} proofs, {violations} violations");
}

#[test]
#[ignore = "slow"]
fn properties_that_read_budgets_disks_and_clocks_agree_with_their_definitions() {
    let kinds = [InTheEnd, Eventually, InTheEnd, EventuallyAlways];
    let violations = [INVARIANT, ENDS_WELL, PROGRESS, STABLE].map(str::to_owned);
    let mut missing = BTreeSet::from(violations.map(Evidence::Violation));
    missing.insert(Evidence::Proof);
    for number in 0.. {
        if !is_needed(number as u32, 80, missing.is_empty()) {
            break;
        }
        let (excuse, features) = EXCUSES[number % EXCUSES.len()];
        let given = [features, &[kinds[number / EXCUSES.len() % kinds.len()], Blocking]].concat();
        missing = &missing - &compared(number, &given, Some(excuse)).1;
    }
    assert!(missing.is_empty(), "no case has {missing:?}");
}
