//! The examples of `docs/designs/deep-bugs.md` and `docs/designs/large-searches.md`.

use std::collections::BTreeSet;

use seedbed::check::reduce::Reduce;
use seedbed::check::{CheckOptions, Verdict};
use seedbed::prelude::*;
use seedbed::run::CheckReport;
use seedbed::scenario::{AnyScenario, Interchange, Renaming};
use serde::{Deserialize, Serialize};

const COORDINATOR: NodeId = NodeId(0);

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
enum Msg {
    Prepare,
    Vote,
}

/// The coordinator asks all other nodes for their votes, and records the voters.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Poll {
    has_voted: bool,
    votes: BTreeSet<NodeId>,
}

impl Protocol for Poll {
    types!(Msg = Msg);

    fn boot(ctx: &mut Context<Self>) -> Self {
        if ctx.me == COORDINATOR {
            ctx.broadcast(ctx.others(), Msg::Prepare);
        }
        Poll::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Recv(coordinator, Msg::Prepare) => {
                self.has_voted = true;
                ctx.send(coordinator, Msg::Vote);
            }
            Recv(voter, Msg::Vote) => {
                self.votes.insert(voter);
            }
            _ => {}
        }
    }
}

impl Interchange for Poll {
    fn renamed(&self, by: &Renaming) -> Self {
        Poll { has_voted: self.has_voted, votes: by.nodes(&self.votes) }
    }
}

fn poll() -> Scenario<Poll> {
    Scenario::<Poll>::new().nodes(5).clients(0).each_pair("votes are real", |node, voter| {
        !node.votes.contains(&voter.id) || voter.has_voted
    })
}

fn check(scenario: Scenario<Poll>, reduce: Reduce) -> CheckReport {
    let scenario = AnyScenario::from(scenario);
    let options = CheckOptions { reduce, threads: 2, ..CheckOptions::default() };
    scenario.check(&scenario.small, options).expect("the scenario can be model-checked")
}

#[test]
fn symmetry_keeps_one_state_of_each_orbit() {
    let symmetric = poll().alike(1..);
    assert_eq!(check(symmetric.clone(), Reduce::None).states, 81);
    assert_eq!(check(symmetric.clone(), Reduce::Symmetry).states, 15);

    let report = check(symmetric, Reduce::Symmetry);
    assert_eq!(report.verdict, Verdict::Holds);
    let reduction = report.reduction.expect("a reduction was requested");
    assert_eq!((reduction.names, reduction.states), (24, 81));
}

#[test]
fn a_declaration_alone_reduces_nothing() {
    assert_eq!(check(poll().alike(1..), Reduce::default()).states, 81);
}

#[test]
fn a_renaming_can_be_written_by_hand() {
    assert_eq!(check(poll().interchangeable(1..), Reduce::Symmetry).states, 15);
}

#[test]
fn a_wrong_declaration_falls_back_to_the_full_search() {
    let report = check(poll().alike(0..), Reduce::Symmetry);
    assert_eq!((report.verdict, report.states), (Verdict::Holds, 81));
    assert_eq!(report.reduction.expect("a reduction was requested").refused.len(), 1);
}

#[test]
fn a_guided_start_explores_only_the_runs_with_its_prefix() {
    let guided = poll().begins_with(["n1 gets Prepare from n0", "n0 gets Vote from n1"]);
    assert_eq!(check(guided, Reduce::default()).states, 27);
}
