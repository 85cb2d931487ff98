//! The setting `subsumption`: what it saves, and where it is refused.

use seedbed::check::reduce::{InjectedBug, Reduce};
use seedbed::check::{CheckOptions, Search};
use seedbed::prelude::*;
use seedbed::run::Report;
use seedbed::scenario::{AnyScenario, named};

use crate::toys::{Toy, idle, ignore, quiet, toys};

/// Two nodes that do nothing but pause, at most three times in all.
fn pausing() -> Scenario<Toy> {
    let scenario = toys(quiet(2), idle, ignore).pauses(3).schedule(|it| it.subsumption(true));
    scenario.each_node("nothing is logged", |toy| toy.log.is_empty())
}

fn checked(scenario: impl Into<AnyScenario>, options: CheckOptions) -> Report {
    let scenario = scenario.into();
    scenario.model_check(&scenario.small_settings(), options).expect("it is checked")
}

#[test]
fn a_state_after_a_pause_that_has_ended_is_stored_but_not_expanded() {
    let full = checked(pausing().schedule(|it| it.subsumption(false)), CheckOptions::default());
    // With 3, 2, 1 and 0 pauses left, so many sets of nodes may be paused.
    assert_eq!((full.verdict.word(), full.states), ("holds", 1 + 3 + 4 + 4));
    let reduced = checked(pausing(), CheckOptions::default());
    // Each set is expanded once. After a resumption, three of them are stored once more.
    assert_eq!((reduced.verdict.word(), reduced.states), ("holds", 4 + 3));
    let on_system = pausing().always("all run", |system| system.nodes().count() == 2);
    assert_eq!(checked(on_system, CheckOptions::default()).states, reduced.states);
    let by_stateright = CheckOptions { search: Search::StaterightBfs, ..CheckOptions::default() };
    assert_eq!(reduced.difference(&checked(pausing(), by_stateright)), None);
}

#[test]
fn it_is_refused_where_a_property_can_read_the_budgets() {
    let scenario = pausing().always("a pause is left", |system| system.left.pauses > 0);
    let report = checked(scenario.clone(), CheckOptions::default());
    assert_eq!(report.verdict.word(), "violated");
    assert!(report.to_string().contains("subsumption is refused: an `always`"), "{report}");
    let injected_bug = InjectedBug::NobodyReadsBudgets;
    let careless = checked(scenario, CheckOptions { injected_bug, ..CheckOptions::default() });
    assert_eq!(careless.verdict.word(), "holds");
}

#[test]
fn the_search_begins_again_if_a_property_reads_the_budgets_late() {
    let count = |toy: &mut Toy, _, ctx: &mut Context<Toy>| {
        toy.log.push(0);
        if toy.log.len() < 8 {
            ctx.arm(0, 1);
        }
    };
    let scenario = toys(quiet(1), |_, _, ctx| ctx.arm(0, 1), count).pauses(3);
    let scenario = scenario.schedule(|it| it.subsumption(true)).always("it", |system| {
        system.nodes().all(|toy| toy.log.len() < 8) || system.left.pauses > 0
    });
    let report = checked(scenario, CheckOptions::default());
    // The start, eight firings, and three pauses of which two end.
    assert_eq!((report.verdict.word(), report.trace.len()), ("violated", 1 + 8 + 5));
}

#[test]
#[ignore = "slow"]
fn a_search_for_livelocks_has_the_limit_that_it_has_without_subsumption() {
    let all = models::scenarios();
    let scenario = named(&all, "failover/all-faults").expect("it is in the catalogue");
    let scenario = scenario.with_only_property("a node leads in the end").expect("it has that");
    let mut settings = scenario.small_settings();
    settings.set("partitions=40").expect("it is a budget");
    settings.subsumption = Some(true);
    let report = scenario.model_check(&settings, CheckOptions::default()).expect("it is checked");
    assert_eq!(report.verdict.word(), "holds", "{report}");
}

#[test]
fn it_is_refused_where_a_search_needs_other_states() {
    let default = CheckOptions::default();
    let with = |reduce| CheckOptions { reduce, ..default };
    for (scenario, options) in [
        (pausing(), with(Reduce::Order)),
        (pausing(), with(Reduce::Persistent)),
        (pausing(), with(Reduce::Quorum)),
        (pausing(), CheckOptions { fingerprints: true, ..default }),
        (pausing(), CheckOptions { search: Search::StaterightBfs, ..default }),
        (pausing().leads_to("a goal", |_| true, |_| true), default),
    ] {
        let report = checked(scenario.clone(), options);
        assert!(report.to_string().contains("subsumption is refused"), "{report}");
        let off = checked(scenario.schedule(|it| it.subsumption(false)), options);
        assert_eq!((report.states, report.transitions), (off.states, off.transitions));
    }
}

/// What a search of an included world has found.
fn found(scenario: &AnyScenario, subsumption: bool, threads: usize) -> Report {
    let mut settings = scenario.small_settings();
    settings.subsumption = Some(subsumption);
    let options = CheckOptions { threads, ..CheckOptions::default() };
    scenario.model_check(&settings, options).expect("it is checked")
}

#[test]
#[ignore = "slow"]
fn included_worlds_with_all_faults_keep_their_verdicts() {
    let (all, mut smaller) = (models::scenarios(), 0);
    for scenario in all.iter().filter(|it| it.name.ends_with("/all-faults") && it.checkable()) {
        let [full, reduced] = [false, true].map(|is_on| found(scenario, is_on, 1));
        assert_eq!((&reduced.verdict, &reduced.marks), (&full.verdict, &full.marks), "{reduced}");
        smaller += u32::from(reduced.transitions < full.transitions);
    }
    assert!(smaller >= 10, "only {smaller} searches are smaller");
}

#[test]
fn the_same_states_are_skipped_on_any_number_of_threads() {
    let all = models::scenarios();
    let scenario = named(&all, "gossip/push-pull").expect("it is in the catalogue");
    let [one, many] = [1, 16].map(|threads| found(scenario, true, threads));
    assert_eq!((many.states, many.transitions), (one.states, one.transitions));
    assert!(one.states > 20_000, "a smaller world has no level for several threads: {one}");
    assert!(one.transitions < found(scenario, false, 1).transitions, "{one}");
}
