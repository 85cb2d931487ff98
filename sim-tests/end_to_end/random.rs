//! Random protocols whose calls may get stuck: our engine and stateright find the same, and where
//! they find nothing, no seed of any scheduler does. Nodes ignore messages, also by chance, and
//! send them again.

use seedbed::check::{CheckOptions, Search, Verdict};
use seedbed::scenario::AnyScenario;
use seedbed::simulate::{Campaign, Scheduler};

use crate::random::Feature::*;
use crate::random::{Dice, Machine, Mix};
use crate::random_cases::is_needed;

const COGS: Mix = Mix {
    clients: &[1, 1, 2],
    timers: 2,
    always: &[Timers, Busy, Resends, Cycles, Choices, Ignores, LateAnswers],
    sometimes: &[
        (Echoes, 50),
        (Clocks, 25),
        (Losses, 16),
        (Duplicates, 16),
        (Partitions, 16),
        (Crashes, 16),
        (Pauses, 16),
    ],
    ..Mix::SMALL
};

/// The protocols of `COGS`, sometimes with aimed faults, a workload that makes choices, or a final
/// phase.
const SCHEDULED: Mix = Mix {
    sometimes: &[
        (Echoes, 50),
        (Clocks, 25),
        (Faults, 70),
        (AimedFaults, 80),
        (Duplicates, 16),
        (Pauses, 16),
        (DrawnCalls, 33),
        (FinalPhase, 33),
    ],
    ..COGS
};

/// Whether a small world holds, and its size, or the number of steps to the violation; `None` if it
/// is not small. Several properties may be violated after as many steps.
fn found(scenario: &AnyScenario, search: Search) -> Option<(bool, usize, usize)> {
    let options = CheckOptions { search, states_max: Some(2_000), ..CheckOptions::full() };
    let found = scenario.check(&scenario.small, options).expect("it can be checked");
    match &found.verdict {
        // So it is called if the cache of the search and the rules disagree.
        Verdict::Incomplete { reason } if reason.contains("not pure") => panic!("{found}"),
        Verdict::Violated(violation) => {
            let replayed = scenario.replay(&found.file()?).expect("it is a run");
            assert_eq!(
                replayed.violation.map(|it| it.property).as_ref(),
                Some(&violation.property)
            );
            Some((false, found.trace.len(), 0))
        }
        Verdict::Holds => Some((true, found.states, found.transitions)),
        _ => None,
    }
}

/// Compares the engines on random worlds. More than `wanted` must hold, and be violated.
fn compare(seed: u64, cases: u32, mix: Mix, wanted: (u32, u32)) {
    let mut dice = Dice::new(seed);
    let (mut holds, mut violated) = (0, 0);
    for case in 0.. {
        if !is_needed(case, cases, holds > wanted.0 && violated > wanted.1) {
            break;
        }
        let (drawn, scenario) = mix.case(&mut dice);
        let Some(ours) = found(&scenario, Search::Compact) else { continue };
        let Some(theirs) = found(&scenario, Search::StaterightBfs) else { continue };
        assert_eq!(ours, theirs, "case {case}: {:?}", scenario.small);
        if !ours.0 {
            violated += 1;
            continue;
        }
        holds += 1;
        let campaign = Campaign::of_seeds(0..45).scheduler(Scheduler::Mix).refine().jobs(1);
        let seeds = scenario.campaign(&campaign).expect("it can be simulated");
        assert!(seeds.unrefined.is_empty(), "case {case}: {seeds}");
        // A call that some run answers may still be open in the end.
        let strict = || drawn.with_settings(&drawn.bare::<Machine>().calls_return().into());
        let may_hang = || found(&strict().expect("it has the same settings"), Search::Compact);
        let is_told = seeds.violations.is_empty() || may_hang().is_none_or(|(holds, ..)| !holds);
        assert!(is_told, "case {case}: {seeds}");
    }
    assert!(holds > wanted.0 && violated > wanted.1, "{holds} hold, {violated} are violated");
}

#[test]
#[ignore = "slow"]
fn every_engine_finds_the_same_calls_that_get_stuck() {
    compare(27, 50, COGS, (8, 33));
}

#[test]
#[ignore = "full size"]
fn full_size_every_engine_finds_the_same_stuck_calls_in_more_worlds() {
    compare(27, 150, COGS, (25, 100));
}

#[test]
#[ignore = "slow"]
fn every_engine_finds_the_same_under_a_schedule() {
    compare(63, 40, SCHEDULED, (4, 28));
}

#[test]
#[ignore = "full size"]
fn full_size_every_engine_finds_the_same_under_more_schedules() {
    compare(63, 100, SCHEDULED, (10, 70));
}
