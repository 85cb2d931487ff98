//! A reduction that does not fit a world is given up, and nobody's code is blamed for it.

use seedbed::check::reduce::Reduce;
use seedbed::check::{CheckOptions, Checked, check};
use seedbed::prelude::*;
use seedbed::scenario::{Interchange, Renaming};

fn reduced<P: Protocol>(scenario: &Scenario<P>, reduce: Reduce) -> Checked {
    check(&scenario.instance(), CheckOptions { reduce, ..CheckOptions::default() })
}

/// Node 0 waits for two votes, and then for `go`. It ignores a `go` that comes before the votes.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Early {
    votes: u8,
    is_done: bool,
}

impl Protocol for Early {
    types!(Msg = &'static str);

    fn boot(ctx: &mut Context<Self>) -> Self {
        if ctx.me.0 > 0 {
            ctx.send(NodeId(0), "vote");
        }
        if ctx.me.0 == 2 {
            ctx.send(NodeId(0), "go");
        }
        Early { votes: 0, is_done: false }
    }

    fn step(&mut self, input: Input<Self>, _: &mut Context<Self>) {
        match input {
            Recv(_, "vote") => self.votes += 1,
            Recv(..) if self.votes == 2 => self.is_done = true,
            _ => {}
        }
    }
}

#[test]
fn a_message_that_only_looks_dead_is_no_impure_handler() {
    let scenario = Scenario::<Early>::new().clients(0).in_the_end("node 0 is done", |system| {
        system.state(NodeId(0)).is_some_and(|node| node.is_done)
    });
    let full = reduced(&scenario, Reduce::None);
    assert!(full.verdict.violation().is_some(), "{full:?}");
    for reduce in [Reduce::Dead, Reduce::All, Reduce::Persistent, Reduce::Quorum] {
        let found = reduced(&scenario, reduce);
        assert_eq!((&found.verdict, found.trace.len()), (&full.verdict, full.trace.len()));
    }
}

/// Nodes 1 and 2 each send a coin to node 0, which keeps the first that arrives.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct First(Option<u32>);

impl Protocol for First {
    types!(Msg = u32);

    fn boot(ctx: &mut Context<Self>) -> Self {
        if ctx.me != NodeId(0) {
            let coin = ctx.choose(2);
            ctx.send(NodeId(0), coin);
        }
        First(None)
    }

    fn step(&mut self, input: Input<Self>, _: &mut Context<Self>) {
        if let Recv(_, coin) = input {
            self.0.get_or_insert(coin);
        }
    }
}

impl Interchange for First {
    fn renamed(&self, _: &Renaming) -> Self {
        self.clone()
    }
}

#[test]
fn a_quiescent_state_that_depends_on_the_order_of_names_is_judged_without_symmetry() {
    let scenario = Scenario::<First>::new().clients(0).interchangeable(1..);
    let scenario = scenario.in_the_end("node 0 has heads", |system| {
        system.state(NodeId(0)).is_some_and(|node| node.0 == Some(0))
    });
    let full = reduced(&scenario, Reduce::None);
    assert!(full.verdict.violation().is_some(), "{full:?}");
    for reduce in [Reduce::Symmetry, Reduce::Both, Reduce::All] {
        let found = reduced(&scenario, reduce);
        assert_eq!(found.verdict, full.verdict);
        let refused = found.reduction.expect("one was requested").refused;
        assert!(refused.iter().any(|why| why.starts_with("symmetry: ")), "{refused:?}");
    }
}

/// Node 0 counts its timeouts, and sends each count with a coin to node 1, which ignores both.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Reporter(u8);

impl Protocol for Reporter {
    types!(Msg = (u8, u32));

    fn boot(ctx: &mut Context<Self>) -> Self {
        if ctx.me == NodeId(0) {
            ctx.arm((), 1);
        }
        Reporter(0)
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        if let Fired(()) = input {
            self.0 += 1;
            let coin = ctx.choose(2);
            ctx.send(NodeId(1), (self.0, coin));
            if self.0 < 20 {
                ctx.arm((), 1);
            }
        }
    }
}

#[test]
fn a_violation_stays_if_the_search_with_all_messages_meets_a_limit() {
    let scenario = Scenario::<Reporter>::new().nodes(2).clients(1).calls(1).may_block();
    let scenario = scenario.workload(|_| (NodeId(1), ()));
    let scenario = scenario.always("it counts to 19", |it| it.nodes().all(|node| node.0 < 20));
    let verdict = |scenario: Scenario<Reporter>, reduce| {
        let options = CheckOptions { reduce, states_max: Some(2_000), ..CheckOptions::default() };
        check(&scenario.instance(), options).verdict.word()
    };
    let with_an_end = scenario.in_the_end("it ends", |_| true);
    assert_eq!(verdict(with_an_end.clone(), Reduce::None), "incomplete");
    assert_eq!(verdict(with_an_end, Reduce::Dead), "violated");
}
