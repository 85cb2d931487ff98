//! The compact engine against stateright: both find the same states, transitions, depth, marks and
//! verdict in every kind of world.

use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

use models::scenarios;
use seedbed::check::{CheckOptions, Search, Verdict};
use seedbed::prelude::*;
use seedbed::protocol::Checkable;
use seedbed::stateright::check;
use seedbed::world::{Links, Params};

use crate::busy_worlds::{busy_world, kinds_of_time, pairs, with_all_faults};
use crate::toys::{N0, N1, Toy, idle, quiet, toys};

/// Asserts that both engines find the same, and returns the number of states.
fn same(scenario: Scenario<Toy>, depth_max: Option<usize>, what: &str) -> usize {
    let instance = scenario.instance();
    let found = |search, threads| {
        let options = CheckOptions { search, threads, depth_max, ..CheckOptions::full() };
        let found = check(&instance, options);
        let counts = (found.states, found.transitions, found.depth, found.histories);
        (counts, found.marks, found.verdict, found.trace)
    };
    let oracle = found(Search::StaterightBfs, 1);
    assert_eq!(found(Search::Compact, 1), oracle, "{what}");
    assert_eq!(found(Search::Compact, 2), oracle, "{what} on two threads");
    oracle.0.0
}

/// The depth of a quick search of the n-th of the `pairs`. It is 4 for each kind of fault in one of
/// the five models of time.
pub(super) fn quick_depth(n: usize) -> usize {
    if n.is_multiple_of(5) { 4 } else { 3 }
}

#[test]
#[ignore = "slow"]
fn the_engines_agree_under_each_kind_of_fault() {
    compare_under_each_fault(quick_depth);
}

#[test]
#[ignore = "nightly"]
fn nightly_the_engines_agree_under_each_kind_of_fault_in_each_model_of_time() {
    compare_under_each_fault(|_| 4);
}

fn compare_under_each_fault(depth: fn(usize) -> usize) {
    let mut states = 0;
    for (n, (time, params, kind, allow, links)) in pairs().into_iter().enumerate() {
        let mut params = Params { skew: 0, ..params };
        allow(&mut params);
        let what = format!("{time}, {kind}, {links:?}");
        states += same(busy_world(&params, links, true), Some(depth(n)), &what);
    }
    assert!(states > 10_000, "{states} states are few");
}

#[test]
fn the_engines_agree_under_all_faults_at_once() {
    compare_under_all_faults(3);
}

#[test]
#[ignore = "nightly"]
fn nightly_the_engines_agree_on_longer_runs_under_all_faults() {
    compare_under_all_faults(4);
}

fn compare_under_all_faults(depth: usize) {
    for (time, params) in kinds_of_time() {
        for links in [Links::Unordered, Links::Fifo] {
            let params = with_all_faults(Params { skew: 0, ..params.clone() });
            same(busy_world(&params, links, true), Some(depth), &format!("{time}, {links:?}"));
        }
    }
}

#[test]
fn the_engines_agree_on_eager_worlds() {
    let step = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Input::Call(call, _) => {
            toy.calls.push(call);
            ctx.arm(1, 1);
        }
        _ => toy.calls.drain(..).for_each(|call| ctx.reply(call, 1)),
    };
    let mut params = Params { clients: 2, calls: 4, ..quiet(2) };
    (params.faults.crashes, params.faults.pauses) = (2, 2);
    let mut scenario = toys(params, idle, step);
    // After an unknown outcome a client switches to the other node.
    scenario = scenario.workload(|client| {
        let node = if client.process.0 / 2 % 2 == 0 { N0 } else { N1 };
        (client.number < 4).then_some((node, 0))
    });
    let scenario = scenario.eager().may_block();
    assert!(same(scenario, None, "eager") > 100);
}

#[test]
#[ignore = "slow"]
fn the_engines_agree_on_the_smallest_worlds_of_the_catalogue() {
    let compared = compare_on_the_catalogue(400);
    assert!(compared > 70, "only {compared} scenarios are small");
}

/// `seedbed run` compares still larger worlds.
#[test]
#[ignore = "nightly"]
fn nightly_the_engines_agree_on_the_catalogue() {
    let compared = compare_on_the_catalogue(20_000);
    assert!(compared > 500, "only {compared} scenarios are small");
}

/// The states of a scenario's search without reductions, if `reports/reduction.md` has them.
fn recorded_states(report: &str, name: &str) -> Option<usize> {
    let (_, row) = report.split_once(&format!("\n| `{name}` | "))?;
    row.split(" | ").nth(1)?.parse().ok()
}

/// Asserts that both engines find the same in each scenario that generates at most `most_states`
/// states, and returns the number of these scenarios.
fn compare_on_the_catalogue(most_states: usize) -> usize {
    let report = concat!(env!("CARGO_MANIFEST_DIR"), "/../reports/reduction.md");
    let report = std::fs::read_to_string(report).expect("there is a report");
    let mut compared = 0;
    for scenario in scenarios().iter().filter(|scenario| scenario.checkable()) {
        let (name, small) = (&scenario.name, &scenario.small);
        // Most of the time would go into searches that only show that a world is too large.
        if recorded_states(&report, name).is_some_and(|states| states > 2 * most_states) {
            continue;
        }
        let check = |search, states_max| {
            let options = CheckOptions { search, states_max, ..CheckOptions::full() };
            scenario.check(small, options).expect("it is checkable")
        };
        let ours = check(Search::Compact, Some(most_states));
        if matches!(ours.verdict, Verdict::Incomplete { .. }) {
            continue;
        }
        compared += 1;
        let theirs = check(Search::StaterightBfs, None);
        assert_eq!(ours.difference(&theirs), None, "{name}");
        if let Verdict::Incomplete { reason } = &theirs.verdict {
            assert!(reason.contains("liveness"), "{name}: {reason}");
            continue;
        }
        let verdicts = [&ours, &theirs].map(|r| (&r.verdict, r.trace.len()));
        assert_eq!(verdicts[0], verdicts[1], "{name}");
        // Of several starts, stateright takes the last one first.
        if ours.trace.first() == theirs.trace.first() {
            assert_eq!(ours.trace, theirs.trace, "{name}");
        }
        if ours.verdict == Verdict::Holds {
            let counts = [&ours, &theirs].map(|r| (r.states, r.transitions, r.depth, r.histories));
            assert_eq!(counts[0], counts[1], "{name}");
            assert_eq!(ours.marks, theirs.marks, "{name}");
        }
    }
    compared
}

/// Why a search on the compact engine is incomplete.
fn incomplete<P: Checkable>(scenario: Scenario<P>, states_max: Option<usize>) -> String {
    let options = CheckOptions { search: Search::Compact, states_max, ..CheckOptions::full() };
    match check(&scenario.instance(), options).verdict {
        Verdict::Incomplete { reason } => reason,
        other => panic!("{other:?}"),
    }
}

/// Counts up to 20 with a timer.
fn counts(toy: &mut Toy, step: u32, ctx: &mut Context<Toy>) {
    toy.log[0] += step;
    if toy.log[0] < 20 {
        ctx.arm(1, 1);
    }
}

fn starts_to_count(toy: &mut Toy, _: u8, ctx: &mut Context<Toy>) {
    toy.log.push(0);
    ctx.arm(1, 1);
}

#[test]
fn an_impure_handler_is_named() {
    static STEPS: AtomicU32 = AtomicU32::new(0);
    let impure = |toy: &mut Toy, _: Input<Toy>, ctx: &mut Context<Toy>| {
        counts(toy, 1 + STEPS.fetch_add(1, Relaxed) % 5, ctx);
    };
    let reason = incomplete(toys(quiet(2), starts_to_count, impure), Some(100_000));
    assert!(reason.contains("not pure") && reason.contains("timer 1 fires"), "{reason}");
}

#[test]
fn an_unbounded_counter_is_named() {
    let endless = |toy: &mut Toy, _: Input<Toy>, ctx: &mut Context<Toy>| {
        toy.log[0] += 1;
        ctx.arm(1, 1);
    };
    let reason = incomplete(toys(quiet(1), starts_to_count, endless), Some(500));
    assert!(reason.contains("n0 has the most states") && reason.contains("log: ["), "{reason}");
}

#[test]
fn a_budget_that_is_too_small_is_named() {
    let instance = toys(quiet(1), starts_to_count, |toy, _, ctx| counts(toy, 1, ctx)).instance();
    let budgets = [("stopped at 0 transitions", Some(0), None), ("than 1 bytes", None, Some(1))];
    for (words, states_max, bytes_max) in budgets {
        let found =
            check(&instance, CheckOptions { states_max, bytes_max, ..CheckOptions::full() });
        let Verdict::Incomplete { reason } = found.verdict else { panic!("{:?}", found.verdict) };
        assert!(reason.contains(words) && reason.contains("beyond depth 1 are not"), "{reason}");
        assert_eq!((found.states, found.transitions, found.depth), (1, 1, 1));
    }
}

/// Each of three nodes chooses one of a thousand numbers, so the search stops within the wide third
/// level.
#[test]
fn an_incomplete_search_reports_the_same_on_any_number_of_threads() {
    let boot = |_: &mut Toy, _: u8, ctx: &mut Context<Toy>| ctx.arm(0, 1);
    let step = |toy: &mut Toy, _: Input<Toy>, ctx: &mut Context<Toy>| {
        toy.log.push(ctx.choose(1_000));
        ctx.mark("drawn", 0);
        if toy.me == N0 && toy.log[0] == 500 {
            ctx.send(N1, 1);
        }
    };
    let instance = toys(quiet(3), boot, step).instance();
    let reports = [1, 2, 4].map(|threads| {
        let options = CheckOptions { threads, states_max: Some(50_000), ..CheckOptions::full() };
        let found = check(&instance, options);
        let counts = (found.states, found.transitions, found.depth, found.histories);
        (counts, found.marks, found.verdict)
    });
    assert_eq!(reports[0].0, (3_001, 3_001, 2, 0));
    assert!(reports[0].1.contains("drawn"));
    let Verdict::Incomplete { reason } = &reports[0].2 else { panic!("{:?}", reports[0].2) };
    let said = "the search stopped at 50000 transitions; \
        states beyond depth 2 are not counted; n0 has \
                the most states, 1001, which differ in log: ";
    assert!(reason.starts_with(said), "{reason}");
    assert!(reports.iter().all(|other| *other == reports[0]), "{reports:#?}");
}

/// Violates the contracts of its traits: equal values may have different hashes, and the order
/// ignores `note`.
#[derive(Clone)]
struct Sloppy {
    count: u8,
    note: u8,
}

impl PartialEq for Sloppy {
    fn eq(&self, other: &Self) -> bool {
        (self.count, self.note / 2) == (other.count, other.note / 2)
    }
}

impl Eq for Sloppy {}

impl Hash for Sloppy {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (self.count, self.note).hash(state);
    }
}

impl Debug for Sloppy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Sloppy {{ count: {} }}", self.count)
    }
}

/// A node whose state, or whose messages, are sloppy.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Careless(Sloppy);

impl Protocol for Careless {
    types!(Config = bool, Msg = Sloppy, Timer = u8);

    fn boot(ctx: &mut Context<Self>) -> Self {
        let sends = ctx.config;
        ctx.arm(0, 1);
        ctx.arm(if *sends { 2 } else { 1 }, 1);
        Careless(Sloppy { count: 0, note: 0 })
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let sends = ctx.config;
        if let Input::Fired(note) = input {
            let sloppy = Sloppy { count: 1, note };
            if *sends { ctx.send(NodeId(0), sloppy) } else { self.0 = sloppy }
        }
    }
}

#[test]
fn types_whose_words_hash_and_equality_disagree_are_named() {
    for (sends, words) in [(false, "`Eq` and `Hash`"), (true, "both shown as")] {
        let scenario = Scenario::<Careless>::with_config(sends).params(quiet(1));
        let reason = incomplete(scenario, None);
        assert!(reason.contains(words) && reason.contains("count: 1"), "{reason}");
    }
}

#[test]
fn with_fingerprints_no_verdict_is_holds() {
    let (_, params) = kinds_of_time()[0].clone();
    let params = Params { skew: 0, calls: 1, clients: 1, ..params };
    let found = |depth_max, fingerprints| {
        let search = Search::Compact;
        let options = CheckOptions { search, depth_max, fingerprints, ..CheckOptions::full() };
        check(&busy_world(&params, Links::Unordered, false).instance(), options)
    };
    let (exact, lossy) = (found(Some(7), false), found(Some(7), true));
    assert_eq!((exact.states, exact.transitions), (lossy.states, lossy.transitions));
    let counter = |fingerprints| {
        let step = |toy: &mut Toy, _: Input<Toy>, ctx: &mut Context<Toy>| counts(toy, 1, ctx);
        let mut scenario = toys(quiet(1), starts_to_count, step);
        if fingerprints == 2 {
            scenario = scenario.each_node("below 5", |toy| toy.log[0] < 5);
        }
        let options = CheckOptions { fingerprints: fingerprints > 0, ..CheckOptions::full() };
        check(&scenario.instance(), options)
    };
    assert_eq!(counter(0).verdict, Verdict::Holds);
    let Verdict::Incomplete { reason } = counter(1).verdict else {
        panic!("the verdict must not be holds")
    };
    assert!(reason.contains("probability"), "{reason}");
    let waits = toys(quiet(1), starts_to_count, |_, _, _| ()).eventually("it counts", |_| true);
    let options = CheckOptions { fingerprints: true, ..CheckOptions::full() };
    let Verdict::Incomplete { reason } = check(&waits.instance(), options).verdict else {
        panic!("liveness needs whole states")
    };
    assert!(reason.ends_with("fingerprints can't check \"it counts\""), "{reason}");
    let broken = counter(2);
    assert_eq!((broken.verdict.word(), broken.trace.len()), ("violated", 6));
}
