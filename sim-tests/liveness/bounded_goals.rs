//! Liveness properties under a declared bound.

use seedbed::check::scale::Scale;
use seedbed::check::{CheckOptions, Search};
use seedbed::prelude::*;
use seedbed::scenario::{AnyScenario, Property};

use super::bound::{Answer, Ticker, tickers};
use super::election::{self, Backoff, ELECTED, election};
use super::failover::{self, Member, SERVED, Silent, failover};
use super::{assert_replays, assert_says, searched};

fn rounds_up_to(most: u32, failover: Scenario<Member>) -> Scenario<Member> {
    failover.bound("few rounds", move |system| system.nodes().all(|node| node.round <= most))
}

fn some_count(is_wanted: fn(u32) -> bool) -> impl Fn(&System<'_, Ticker>) -> bool + Clone {
    move |system| system.nodes().any(|node| is_wanted(node.count))
}

#[test]
fn no_run_ends_at_the_bound() {
    let correct = rounds_up_to(1, failover());
    let own = searched(&correct, CheckOptions::full());
    assert_says(&own, &["holds within a bound", "\"few rounds\" cuts off"]);
    let search = Search::StaterightBfs;
    let other = searched(&correct, CheckOptions { search, ..CheckOptions::full() });
    assert_eq!((other.exhausted, &other.bound, own.difference(&other)), (true, &own.bound, None));
}

#[test]
fn a_livelock_that_counts_never_passes_under_a_bound() {
    for most in [0, 2] {
        let broken = rounds_up_to(most, failover().with_bug(Silent));
        let report = searched(&broken, CheckOptions::default());
        assert_says(&report, &["incomplete", "that the bound cuts off", "n1.round from"]);
        assert_says(&assert_replays(&failover::with_view(broken), SERVED), &["this assumes"]);
    }
}

#[test]
fn the_run_beyond_the_bound_depends_neither_on_threads_nor_on_the_store() {
    let fixed = election::with_view(election::bounded(election(Backoff::Fixed)));
    let report = assert_replays(&fixed, ELECTED);
    let threaded = searched(&fixed, CheckOptions { threads: 3, ..CheckOptions::default() });
    assert_eq!(threaded.trace, report.trace);
    let (fixed, scale) = (AnyScenario::from(fixed), Scale::default().collapsed());
    let collapsed = fixed.check_with((&fixed.small, None), CheckOptions::default(), &scale);
    assert_eq!(collapsed.unwrap().verdict.word(), "violated");
}

#[test]
fn only_a_run_that_still_owes_its_goal_is_continued() {
    let ticker = tickers(1, Answer::At(0));
    // The goal is false again at the bound, and stays so.
    ticker.clone().eventually("one", some_count(|count| count == 1)).check().assert_holds();
    let odd = ticker.leads_to("ends", some_count(|count| count % 2 == 1), some_count(|it| it == 2));
    assert_says(&searched(&odd, CheckOptions::default()), &["incomplete", "may be violated"]);
}

#[test]
fn a_run_that_really_ends_beyond_the_bound_is_a_violation() {
    let stopping = tickers(1, Answer::StopsAt(5)).eventually("six", some_count(|it| it == 6));
    assert_eq!(assert_replays(&stopping, "six").trace.len(), 6);
}

#[test]
fn a_goal_that_has_to_persist_is_watched_beyond_the_bound() {
    let ticker = tickers(1, Answer::At(0));
    ticker.clone().eventually_always("some", some_count(|it| it > 0)).check().assert_holds();
    let flapping = ticker.eventually_always("odd", some_count(|count| count % 2 == 1));
    assert_says(&searched(&flapping, CheckOptions::default()), &["incomplete", "may be violated"]);
}

#[test]
fn a_bound_before_the_goal_makes_a_pass_vacuous() {
    let ticker = tickers(1, Answer::At(0));
    for scenario in [
        ticker.clone().eventually("late", some_count(|count| count > 3)),
        ticker.clone().leads_to("late", some_count(|it| it == 1), some_count(|count| count > 3)),
        ticker.clone().eventually_always("late", some_count(|count| count > 3)),
        ticker.clone().property(Property::infinitely_often("late", "late")),
    ] {
        assert_says(&scenario.check(), &["is vacuous", "every run before the goal of \"late\""]);
    }
    ticker.eventually("at the bound", some_count(|count| count == 3)).check().assert_holds();
}

#[test]
fn a_mark_must_recur_beyond_the_bound_and_is_not_lost_there() {
    let ticker = tickers(1, Answer::At(0));
    let early = ticker.clone().property(Property::infinitely_often("again", "early"));
    assert_says(&searched(&early, CheckOptions::default()), &["incomplete", "may be violated"]);
    let called = ticker.clients(1).workload(|_| (NodeId(0), ()));
    called.property(Property::always_reachable("possible", "early")).check().assert_holds();
}

#[test]
fn a_condition_at_quiescence_is_judged_where_the_run_really_ends() {
    let stopping = tickers(1, Answer::StopsAt(5));
    let real = stopping.clone().in_the_end("five", some_count(|count| count == 5));
    assert_says(&searched(&real, CheckOptions::default()), &["holds", "not checked for livelocks"]);
    assert_replays(&stopping.in_the_end("three", some_count(|count| count == 3)), "three");
}
