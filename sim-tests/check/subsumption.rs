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

#[test]
fn included_worlds_with_many_faults_keep_their_verdicts_on_any_number_of_threads() {
    let (all, mut smaller) = (models::scenarios(), 0);
    let many = ["partitions=2", "pauses=2", "losses=2"].map(str::to_owned);
    let two_phase = named(&all, "two-phase-commit/all-faults").expect("it is in the catalogue");
    let worlds = all.iter().filter(|it| it.name.ends_with("/all-faults") && it.checkable());
    for (scenario, more) in worlds.map(|it| (it, &[][..])).chain([(two_phase, &many[..])]) {
        let check = |subsumption: bool, threads| {
            let mut settings = scenario.small_settings();
            more.iter().for_each(|budget| settings.set(budget).expect("it is a budget"));
            settings.subsumption = Some(subsumption);
            let options = CheckOptions { threads, ..CheckOptions::default() };
            let report = scenario.model_check(&settings, options).expect("it is checked");
            (report.transitions, report.verdict, report.marks, report.trace)
        };
        let (full, reduced) = (check(false, 1), check(true, 1));
        assert_eq!((&reduced.1, &reduced.2), (&full.1, &full.2), "{}", scenario.name);
        assert_eq!(check(true, 16), reduced, "{}", scenario.name);
        smaller += u32::from(reduced.0 < full.0);
    }
    assert!(smaller >= 10, "only {smaller} searches are smaller");
}
