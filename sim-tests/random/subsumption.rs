//! On random protocols with many faults, subsumption changes neither the verdict, nor the length of
//! the counterexample, nor the marks.

use seedbed::check::reduce::Reduce;
use seedbed::check::{CheckOptions, CheckOutcome};
use seedbed::run::Report;

use crate::random_cases::is_needed;

use super::case::Case;
use super::features::Dice;
use super::features::Feature::{self, *};

const CASES: u32 = 120;

/// Larger worlds are left out.
const STATES_MAX: usize = 6_000;

/// The features of a case, in turns.
const THEMES: [&[Feature]; 8] = [
    &[Faults, Blocking],
    &[Faults, Timers],
    &[Faults, Disks, Blocking],
    &[Faults, Clocks, Timers, Blocking],
    &[Faults, InTheEnd, Blocking],
    &[Faults, Cycles, Resends],
    &[Faults, Connections, Blocking],
    &[Faults, Files, Blocking],
];

/// Further budgets, of which a case gets two.
const BUDGETS: [&str; 6] =
    ["crashes=2", "losses=2", "duplicates=1", "pauses=2", "partitions=2", "cancels=1"];

fn checked(case: &Case, reduce: Reduce, subsumption: &'static str) -> Option<Report> {
    let mut case = case.clone();
    case.settings.push(subsumption);
    let scenario = case.scenario()?;
    let options = CheckOptions { states_max: Some(STATES_MAX), reduce, ..CheckOptions::default() };
    scenario.model_check(&scenario.small_settings(), options).ok()
}

#[test]
#[ignore = "slow"]
fn subsumption_keeps_the_verdict_and_the_length_of_the_counterexample() {
    let (mut dice, mut proofs, mut violations) = (Dice::new(7), 0, 0);
    for number in 0.. {
        if !is_needed(number, CASES, proofs >= 10 && violations >= 10) {
            break;
        }
        let mut case = Case::random(&mut dice, THEMES[number as usize % THEMES.len()]);
        case =
            case.without(Library).without(Eventually).without(EventuallyAlways).without(FinalPhase);
        case.settings.retain(|it| !it.starts_with("final_delay"));
        case.settings.extend([dice.pick(&BUDGETS), dice.pick(&BUDGETS)]);
        let reduce = dice.pick(&[Reduce::None, Reduce::Dead, Reduce::Dead]);
        let full = checked(&case, reduce, "subsumption=false");
        let Some(full) = full.filter(|it| it.verdict.stop().is_none()) else { continue };
        let reduced = checked(&case, reduce, "subsumption=true").expect("it was checked before");
        let both = format!("{full}\n{reduced}\n{case}");
        assert!(!both.contains("subsumption is refused"), "{both}");
        assert_eq!(reduced.verdict.word(), full.verdict.word(), "{both}");
        // With retransmissions, a trace also has the steps that send the copies.
        assert!(full.has_standing || reduced.trace.len() == full.trace.len(), "{both}");
        let is_violated = matches!(full.verdict, CheckOutcome::Violated(_));
        assert!(is_violated || reduced.marks == full.marks, "{both}");
        let is_smaller = reduced.transitions < full.transitions;
        proofs += u32::from(is_smaller && !is_violated);
        violations += u32::from(is_smaller && is_violated);
    }
    assert!(proofs >= 10 && violations >= 10, "{proofs} proofs, {violations} violations");
}
