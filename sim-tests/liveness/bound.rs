//! A declared bound in each engine and under each reduction.

use seedbed::check::reduce::Reduce;
use seedbed::check::scale::{Checkpoint, Scale};
use seedbed::check::{CheckOptions, Engine, Search};
use seedbed::prelude::*;
use seedbed::run::Novelty;
use seedbed::scenario::{AnyScenario, CALLS_RETURN, Clocks, Interchange, Renaming};

use crate::both_searches::{Agreement, checked, compare};

use super::{assert_replays, assert_says, searched};

const LOW: &str = "the counts are low";

/// At which count a node answers its call.
#[derive(Clone, Copy, Debug)]
pub enum Answer {
    At(u32),
    /// The node stops counting there instead.
    StopsAt(u32),
}

/// A node that counts by a timer for ever.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Ticker {
    pub count: u32,
    call: Option<CallId>,
}

impl Protocol for Ticker {
    types!(Config = Answer);

    fn boot(ctx: &mut Context<Self>) -> Self {
        ctx.arm((), 1);
        Ticker::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        if let Call(call, ()) = input {
            return self.call = Some(call);
        }
        self.count += 1;
        ctx.mark(if self.count > 3 { "late" } else { "early" }, 0);
        match *ctx.config {
            Answer::StopsAt(last) if self.count >= last => return,
            Answer::At(first) if self.count >= first => {
                self.call.take().into_iter().for_each(|call| ctx.reply(call, ()));
            }
            _ => {}
        }
        ctx.arm((), 1);
    }
}

/// Counts up to 2 are expanded, so one node has the states 0 to 3.
pub fn tickers(nodes: u32, answer: Answer) -> Scenario<Ticker> {
    let scenario = Scenario::<Ticker>::with_config(answer).nodes(nodes).clients(0);
    scenario.bound("counts up to 2", |system| system.nodes().all(|node| node.count <= 2))
}

fn low(nodes: u32, most: u32) -> Scenario<Ticker> {
    tickers(nodes, Answer::At(0)).each_node(LOW, move |node| node.count <= most)
}

fn called(answer: Answer) -> Scenario<Ticker> {
    tickers(1, answer).clients(1).workload(|_| (NodeId(0), ()))
}

/// The verdict, the states and the cut-off states.
fn counts(report: &seedbed::run::Report) -> (&'static str, usize, Option<usize>) {
    (report.verdict.word(), report.states, report.bound.as_ref().map(|bound| bound.cut_off))
}

#[test]
fn a_state_beyond_the_bound_is_checked_but_not_expanded() {
    assert_eq!(counts(&searched(&low(1, 3), CheckOptions::default())), ("holds", 4, Some(1)));
    assert_eq!(assert_replays(&low(1, 2), LOW).trace.len(), 4);
    assert_says(&low(1, 3).covers(["late"]).check(), &["is vacuous", "no run covers \"late\""]);
}

#[test]
fn a_pass_names_the_bound_and_counts_the_cut_off_states() {
    let report = searched(&low(2, 3), CheckOptions::default());
    let note = "the bound \"counts up to 2\" cuts off 6 states";
    assert_says(&report, &[": holds within a bound, as expected", note]);
    assert_says(&low(2, 3).check(), &["holds: 15 states within a bound", note]);
    let json = serde_json::to_value(&report).expect("it is plain data");
    assert_eq!(json["bound"], serde_json::json!({"names": ["counts up to 2"], "cut_off": 6}));
    let wide = tickers(1, Answer::StopsAt(2)).each_node(LOW, |node| node.count <= 2);
    assert_says(&wide.check(), &["holds: 3 states (", "cuts off no state"]);
}

#[test]
fn a_state_must_be_within_all_bounds() {
    let report = searched(
        &low(2, 3).bound("sums up to 1", |it| it.nodes().map(|it| it.count).sum::<u32>() <= 1),
        CheckOptions::default(),
    );
    assert_eq!(counts(&report), ("holds", 6, Some(3)));
    assert_says(&report, &["the bounds \"counts up to 2\"", "\"sums up to 1\" cut off 3 states"]);
}

#[test]
fn a_state_that_reaches_the_bound_is_no_deadlock() {
    called(Answer::At(2)).check().assert_holds();
    // The second node may cross the bound while the first one still owes its answer.
    let two = called(Answer::At(2)).nodes(2);
    for scenario in [two.clone(), two.clocks(Clocks::Perfect)] {
        assert_says(&scenario.check(), &["holds", "rules out only deadlocks"]);
    }
    assert_replays(&called(Answer::StopsAt(2)), CALLS_RETURN);
}

#[test]
fn a_bound_before_every_step_or_reply_makes_a_pass_vacuous() {
    assert_says(&called(Answer::At(9)).check(), &["is vacuous", "before a call returns"]);
    assert_says(&low(1, 3).bound("none", |_| false).check(), &["is vacuous", "at its start"]);
}

#[test]
fn the_symbolic_search_cuts_off_the_same_states() {
    let agreement = |scenario: Scenario<Ticker>| compare(&scenario.into(), 100_000);
    let timed = called(Answer::At(2)).nodes(2).clocks(Clocks::Perfect).crashes(1);
    // The last three are vacuous.
    for scenario in [
        low(3, 3),
        // The breadth-first search meets the states after a crash before the saturation does.
        low(4, 3).crashes(2),
        timed,
        called(Answer::At(9)),
        low(1, 3).covers(["late"]),
        low(1, 3).bound("none", |_| false),
    ] {
        assert_eq!(agreement(scenario), Ok(Agreement::Proof));
    }
    let panicking = low(1, 3).bound("partial", |it| [true][it.nodes().count() - 1]).crashes(1);
    for (scenario, property) in [
        (low(2, 2), LOW),
        (called(Answer::StopsAt(2)), CALLS_RETURN),
        // This deadlock is a cut-off state.
        (called(Answer::StopsAt(3)), CALLS_RETURN),
        (panicking, "well-formed steps"),
    ] {
        assert_eq!(agreement(scenario), Ok(Agreement::Violation(property.to_owned())));
    }
}

#[test]
fn stateright_and_threads_give_the_same_counts() {
    let timed = called(Answer::At(2)).nodes(2).clocks(Clocks::Perfect).crashes(1);
    for scenario in [low(3, 3), called(Answer::At(2)).fifo(), timed] {
        let own = searched(&scenario, CheckOptions::full());
        assert!(own.is_bounded() && own.verdict.word() == "holds", "{own}");
        for (search, threads) in
            [(Search::StaterightBfs, 1), (Search::StaterightDfs, 1), (Search::Compact, 3)]
        {
            let other =
                searched(&scenario, CheckOptions { search, threads, ..CheckOptions::full() });
            assert_eq!((counts(&other), other.transitions), (counts(&own), own.transitions));
        }
    }
}

#[test]
fn reductions_that_reorder_or_skip_steps_are_refused() {
    // Only the order in which node 1 counts first stays within this bound.
    let counts_of = |it: &System<'_, Ticker>| Vec::from_iter(it.nodes().map(|node| node.count));
    let scenario = low(2, 3).bound("no lead of n0", move |it| counts_of(it).is_sorted()).crashes(1);
    let full = searched(&scenario, CheckOptions::full());
    for reduce in [Reduce::Order, Reduce::Persistent, Reduce::Quorum] {
        let reduced = searched(&scenario, CheckOptions { reduce, ..CheckOptions::default() });
        assert_eq!(counts(&reduced), counts(&full));
        assert_says(&reduced, &["not reduced by", "a declared bound may cut off one order"]);
    }
    let subsuming = searched(&scenario.schedule(|it| it.subsumption(true)), CheckOptions::full());
    assert_eq!(counts(&subsuming), counts(&full));
    assert_says(&subsuming, &["subsumption is refused: a declared bound"]);
}

impl Interchange for Ticker {
    fn renamed(&self, _: &Renaming) -> Self {
        self.clone()
    }
}

#[test]
fn symmetry_reduction_needs_a_symmetric_bound() {
    let options = CheckOptions { reduce: Reduce::Symmetry, ..CheckOptions::default() };
    let symmetric = low(2, 3).interchangeable_by(|_| Some(0));
    assert_eq!(counts(&searched(&symmetric, options)), ("holds", 9, Some(3)));
    for node in [NodeId(0), NodeId(1)] {
        let is_low = move |it: &System<'_, Ticker>| it.state(node).is_some_and(|it| it.count <= 1);
        let lopsided = symmetric.clone().bound("one node up to 1", is_low);
        let report = searched(&lopsided, options);
        assert_eq!(counts(&report), counts(&searched(&lopsided, CheckOptions::full())));
        assert_says(&report, &["not reduced by symmetry", "a bound has a different result"]);
    }
}

#[test]
fn a_checkpoint_is_refused_and_compressed_states_are_not() {
    let (scenario, folder) = (AnyScenario::from(low(2, 3)), tempfile::tempdir().unwrap());
    let check = |scale: Scale| {
        scenario.check_with((&scenario.small, None), CheckOptions::default(), &scale).unwrap()
    };
    let checkpoint = Checkpoint::create(folder.path(), "a search", (0, 1)).unwrap();
    assert_says(
        &check(Scale::default().saved(checkpoint)),
        &["incomplete", "without a checkpoint"],
    );
    assert_says(&check(Scale::default().collapsed()), &["holds", "cuts off 6 states"]);
}

#[test]
fn the_search_by_novelty_keeps_to_the_bound_and_seeds_ignore_it() {
    let budget = Novelty::of_transitions(2_000);
    assert_says(&low(2, 3).search_by_novelty(budget), &["is incomplete", "run out of states"]);
    low(2, 2).search_by_novelty(budget).assert_violated(LOW);
    low(2, 3).simulate(0..2).assert_violated(LOW);
}

#[test]
fn a_bound_that_panics_is_not_well_formed() {
    let scenario = low(1, 3).bound("partial", |it| [true][it.nodes().count() - 1]).crashes(1);
    assert_says(&assert_replays(&scenario, "well-formed steps"), &["the scenario panicked"]);
}

/// A node that counts without letting time pass.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Spinner(u32);

impl Protocol for Spinner {
    types!(Timer = u32);

    fn boot(ctx: &mut Context<Self>) -> Self {
        ctx.arm(0, 1);
        Spinner(0)
    }

    fn step(&mut self, _: Input<Self>, ctx: &mut Context<Self>) {
        self.0 += 1;
        ctx.arm(self.0, 0);
    }
}

#[test]
fn a_bound_does_not_hide_that_time_stands_still() {
    let scenario = Scenario::<Spinner>::new().nodes(1).clients(0).clocks(Clocks::Perfect);
    let bounded = scenario.bound("one step", |it| it.nodes().all(|node| node.0 == 0));
    assert_says(&searched(&bounded, CheckOptions::default()), &["incomplete", "time has not"]);
    let symbolic = checked(&bounded.into(), Engine::Symbolic, CheckOptions::default());
    assert_says(&symbolic, &["incomplete", "time has not"]);
}
