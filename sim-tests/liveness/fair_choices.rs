//! Gossip with a random peer converges if the scenario declares that choice fair.

use seedbed::check::CheckOptions;
use seedbed::check::scale::{Checkpoint, Scale};
use seedbed::prelude::*;
use seedbed::report::fault_matrix::{Exhausted, Fault, FaultMatrixOptions};
use seedbed::scenario::{AnyScenario, Clocks};

use super::assert_says;

const ALL: &str = "all nodes have the value";

/// Node 2 ignores the value.
#[derive(Debug, PartialEq)]
struct Deaf;

/// A node that has the value sends it to a random peer in every period.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Gossip(bool);

impl Protocol for Gossip {
    types!();

    fn boot(ctx: &mut Context<Self>) -> Self {
        ctx.arm((), 3);
        Gossip(ctx.me == NodeId(0))
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let Fired(()) = input else { return self.0 = ctx.me != NodeId(2) || !ctx.has(Deaf) };
        if self.0 {
            let peer = ctx.choose_from("peer", ctx.others());
            ctx.send(peer, ());
        }
        ctx.arm((), 3);
    }
}

fn worlds() -> [Scenario<Gossip>; 3] {
    let untimed = Scenario::<Gossip>::new().eventually_always(ALL, |it| it.nodes().all(|it| it.0));
    let timed = untimed.clone().clocks(Clocks::Perfect).delay(1..=1);
    [untimed, timed.clone().losses(1), timed.schedule(|it| it.connections(true)).fifo()]
}

fn fair(gossip: Scenario<Gossip>) -> Scenario<Gossip> {
    gossip.fair_choices(|input| matches!(input, Fired(_)))
}

#[test]
fn a_cycle_that_always_takes_one_value_says_so() {
    for gossip in worlds() {
        let report = gossip.clone().fair_choices(|input| matches!(input, Recv(..))).check();
        assert_says(&report, &["never takes another value", "choosing peer = n", ".fair_choices("]);
        let replayed = AnyScenario::from(fair(gossip)).replay(&report.trace.expect("it fails"));
        assert_eq!(replayed.expect("it is a run").violation, None);
    }
}

#[test]
fn gossip_converges_with_a_fair_choice_and_in_seeds() {
    for gossip in worlds() {
        gossip.simulate(0..20).assert_holds();
        fair(gossip).check().assert_holds();
    }
}

#[test]
fn the_cycle_of_a_real_bug_takes_all_values() {
    for gossip in worlds() {
        let report = fair(gossip).with_bug(Deaf).check();
        assert_says(&report, &["violates", "n2 gets", "ignored", "Gossip(false)"]);
        assert!(!report.to_string().contains(".fair_choices("));
    }
}

#[test]
fn a_checkpoint_gives_the_verdict_for_the_choices_that_are_fair_now() {
    for gossip in worlds() {
        let folder = tempfile::tempdir().unwrap();
        for (run, is_fair) in [true, true, false, true].into_iter().enumerate() {
            let open = if run == 0 { Checkpoint::create } else { Checkpoint::resume };
            let scale = Scale::default().saved(open(folder.path(), "a search", (0, 1)).unwrap());
            let scenario = AnyScenario::from(gossip.clone().fair_choices(move |_| is_fair));
            let options = CheckOptions { states_max: Some(500_000), ..CheckOptions::default() };
            let report = scenario.check_with((&scenario.small, None), options, &scale);
            assert_eq!(report.unwrap().verdict.word() == "holds", is_fair);
            assert!(run != 1 || scale.stale().is_none(), "{:?}", scale.stale());
        }
    }
}

#[test]
fn a_cell_of_the_guarantee_matrix_has_the_lasso_of_its_check() {
    let [_, timed, _] = worlds();
    let scenario = AnyScenario::from(timed.losses(0).fifo().with_bug(Deaf));
    let checked = scenario.check(&scenario.small, CheckOptions::default()).expect("it fits");
    let options = FaultMatrixOptions { seeds: 0, states_max: 100_000 };
    let Exhausted::Breaks(cell) = scenario.exhaust(Fault::None, options) else { panic!() };
    assert_eq!(cell.trace, checked.trace);
}
