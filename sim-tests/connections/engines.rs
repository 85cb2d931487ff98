//! On random scripts, all engines agree: searches with and without reductions, stateright, seeds,
//! checkpoints, replay and shrinking.

use seedbed::check::reduce::Reduce;
use seedbed::check::scale::{Checkpoint, Scale};
use seedbed::check::{CheckOptions, Search, Verdict};
use seedbed::prelude::*;
use seedbed::scenario::AnyScenario;
use seedbed::simulate::{Campaign, Scheduler};
use seedbed::trace::TraceFile;
use seedbed::trace::shrink::ShrinkOptions;

use super::brute_force::assert_allowed;
use super::check;
use super::random::{Case, Shape, cases};
use super::script::Logs;
use super::scripted::{Outcomes, Recorded, Scripted, logs};

const REDUCTIONS: [Reduce; 5] =
    [Reduce::Dead, Reduce::Order, Reduce::All, Reduce::Persistent, Reduce::Quorum];

fn reduced(reduce: Reduce) -> CheckOptions {
    CheckOptions { reduce, ..CheckOptions::default() }
}

fn stateright() -> CheckOptions {
    CheckOptions { search: Search::StaterightBfs, ..CheckOptions::full() }
}

/// Some worlds of each protocol, with the outcomes of the model.
fn recorded(seed: u64, count: u32) -> impl Iterator<Item = (Recorded, Case, Outcomes)> {
    let peers = cases(seed, count, Shape::Pair, true);
    let senders = cases(seed, count / 3, Shape::Pair, false);
    let peers = peers.map(|(case, expected)| (Recorded::new(case.peers()), case, expected));
    peers.chain(senders.map(|(case, expected)| (Recorded::new(case.senders()), case, expected)))
}

#[test]
fn stateright_counts_the_same_states_and_no_reduction_loses_an_outcome() {
    for (world, case, _) in recorded(11, 9) {
        let ours = check(&world.scenario, CheckOptions::full());
        let all = world.take();
        let theirs = check(&world.scenario, stateright());
        assert_eq!([&ours.verdict, &theirs.verdict], [&Verdict::Holds; 2], "{case:?}");
        assert_eq!(
            (ours.states, ours.transitions),
            (theirs.states, theirs.transitions),
            "{case:?}"
        );
        assert!(world.take() == all, "stateright: {case:?}");
        for reduce in REDUCTIONS {
            assert!(world.checked(reduced(reduce)) == all, "{reduce:?}: {case:?}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn the_orbits_of_symmetric_clients_cover_all_states() {
    let peers = cases(12, 5, Shape::Star, true).map(|(case, _)| case.peers().alike(1..).into());
    let senders = cases(12, 2, Shape::Star, false).map(|(it, _)| it.senders().alike(1..).into());
    for scenario in peers.chain(senders) {
        let scenario: AnyScenario = scenario;
        let full = check(&scenario, CheckOptions::full());
        let orbits = check(&scenario, reduced(Reduce::Symmetry));
        assert!(full.exhausted && orbits.verdict == full.verdict, "{full}\n{orbits}");
        let whole = orbits.reduction.as_ref().expect("a reduction was requested");
        assert_eq!((whole.states, whole.transitions), (full.states, full.transitions), "{orbits}");
        assert!(orbits.states < full.states, "{orbits}");
    }
}

#[test]
#[ignore = "slow"]
fn the_seeds_of_each_scheduler_have_only_outcomes_of_the_model() {
    let worlds = Vec::from_iter(recorded(13, 18));
    for scheduler in [Scheduler::Latency, Scheduler::Walk, Scheduler::Pct] {
        let (mut breaks, mut ends) = (0, 0);
        for (world, case, expected) in &worlds {
            let campaign = Campaign::of_seeds(0..30).scheduler(scheduler).refine().jobs(1);
            let seeds = world.scenario.campaign(&campaign).expect("it can be simulated");
            assert!(seeds.violations.is_empty() && seeds.unrefined.is_empty(), "{seeds}\n{case:?}");
            let found = world.take();
            assert_allowed(&found, expected, case);
            breaks += seeds.faults.get("breaks").unwrap_or(&0);
            ends += found.at_end.len();
        }
        assert!(breaks > 50 && ends > 60, "{scheduler}: {breaks} breaks, {ends} ends");
    }
}

#[test]
fn seeds_refine_the_model_with_clocks_partitions_and_pauses() {
    fn assert_refined<P: Scripted>(world: Scenario<P>, case: &Case, expected: &Outcomes) {
        let world = Recorded::new(world.drift(1).delay(1..=2).partitions(1).pauses(1));
        let campaign = Campaign::of_seeds(0..45).scheduler(Scheduler::Mix).refine().jobs(1);
        let seeds = world.scenario.campaign(&campaign).expect("it can be simulated");
        assert!(seeds.violations.is_empty() && seeds.unrefined.is_empty(), "{seeds}\n{case:?}");
        assert_eq!(seeds.refined, 45);
        assert_allowed(&world.take(), expected, case);
    }
    for (case, expected) in cases(14, 20, Shape::Pair, true) {
        assert_refined(case.peers(), &case, &expected);
    }
    for (case, expected) in cases(14, 6, Shape::Pair, false) {
        assert_refined(case.senders(), &case, &expected);
    }
}

/// A scenario that forbids one outcome.
fn forbidding<P: Scripted>(world: Scenario<P>, outcome: Logs) -> AnyScenario {
    world.always("not that outcome", move |system| logs(system) != outcome).into()
}

/// Saves and loads a counterexample, replays it, and shrinks it.
#[track_caller]
fn assert_reusable(scenario: &AnyScenario, file: &TraceFile) {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("trace.json");
    file.write(&path).unwrap();
    let loaded = TraceFile::read(&path).unwrap();
    assert_eq!(loaded, *file);
    assert_eq!(scenario.adapted(&loaded).expect("it is a run").1, None, "{file:?}");
    let replayed = scenario.replay(&loaded).expect("it is a run");
    assert_eq!(replayed.violation, file.violation, "{file:?}");
    let listing = replayed.listing.text(&Default::default());
    assert!(!listing.contains("choosing"), "{listing}");
    let options = ShrinkOptions { steps_max: 500, states_max: 500 };
    let shrunk = scenario.shrink(&loaded, options).expect("it can be shrunk");
    assert!(shrunk.after <= shrunk.before, "{file:?}");
    let replayed = scenario.replay(shrunk.best()).expect("it is a run");
    assert_eq!(replayed.violation, file.violation, "{:?}", shrunk.best());
}

#[test]
#[ignore = "slow"]
fn counterexamples_are_equally_long_and_are_saved_replayed_and_shrunk() {
    let mut failed_seeds = 0;
    for (world, case, _) in recorded(15, 9) {
        let campaign = Campaign::of_seeds(0..20).scheduler(Scheduler::Mix).jobs(1);
        world.scenario.campaign(&campaign).expect("it can be simulated");
        let outcome = world.take().at_end.pop_last().expect("some seed ends");
        let scenario = match case.settings.has_sockets {
            true => forbidding(case.peers(), outcome),
            false => forbidding(case.senders(), outcome),
        };
        let full = check(&scenario, CheckOptions::full());
        for options in REDUCTIONS.map(reduced).into_iter().chain([stateright()]) {
            let other = check(&scenario, options);
            assert_eq!((&other.verdict, other.trace.len()), (&full.verdict, full.trace.len()));
        }
        let file = full.file().unwrap_or_else(|| panic!("{full}\n{case:?}"));
        assert_reusable(&scenario, &file);
        let seeds = scenario.campaign(&campaign).expect("it can be simulated");
        if let Some(failed) = seeds.violations.first() {
            assert_reusable(&scenario, &failed.file(&scenario.name));
            failed_seeds += 1;
        }
    }
    assert!(failed_seeds >= 10, "seeds fail in {failed_seeds} worlds");
}

#[test]
fn a_search_resumes_from_a_checkpoint() {
    let mut interrupted = 0;
    for (world, case, _) in recorded(16, 6) {
        let (scenario, folder) = (&world.scenario, tempfile::tempdir().unwrap());
        let search = |checkpoint: Result<Checkpoint, String>, depth_max| {
            let scale = Scale::default().saved(checkpoint.unwrap());
            let options = CheckOptions { depth_max, ..CheckOptions::default() };
            let report = scenario.check_with((&scenario.small, None), options, &scale).unwrap();
            assert_eq!((scale.failure(), scale.stale()), (None, None), "{case:?}");
            report
        };
        let first = search(Checkpoint::create(folder.path(), "a search", (0, 1)), Some(4));
        interrupted += u32::from(!first.exhausted);
        let resumed = search(Checkpoint::resume(folder.path(), "a search", (0, 1)), None);
        let plain = check(scenario, CheckOptions::default());
        assert_eq!(resumed.verdict, Verdict::Holds, "{resumed}");
        assert_eq!((resumed.states, resumed.transitions), (plain.states, plain.transitions));
    }
    assert!(interrupted >= 5, "{interrupted} searches were interrupted");
}
