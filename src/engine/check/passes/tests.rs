//! Searches that go through every packed encoding. In CI, the unit tests run with debug assertions,
//! so these searches also test the invariants that the encodings assert.

use crate::protocol::{CallId, Context, Input, NodeId, Protocol};
use crate::scenario::Scenario;
use crate::types;
use crate::world::{Clocks, Faults, Links, Params};

use crate::check::reduce::Reduce;
use crate::check::scale::Scale;
use crate::check::{CheckOptions, CheckOutcome, model_check, model_check_with};

#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
enum Msg {
    Write,
    Ack,
}

/// Node 0 sends a write to the others until one has acknowledged it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Replica {
    has_value: bool,
    open: Option<CallId>,
}

impl Protocol for Replica {
    types!(Msg = Msg, Disk = bool);

    fn boot(ctx: &mut Context<Self>) -> Self {
        Replica { has_value: *ctx.disk(), open: None }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Input::Call(call, ()) => self.open = Some(call),
            Input::Fired(()) | Input::Cancel(_) => {}
            Input::Recv(from, Msg::Write) => {
                if !self.has_value {
                    self.has_value = true;
                    ctx.save(true);
                }
                return ctx.send(from, Msg::Ack);
            }
            Input::Recv(_, Msg::Ack) => {
                if let Some(call) = self.open.take() {
                    ctx.reply(call, ());
                }
            }
        }
        if self.open.is_some() {
            ctx.broadcast(ctx.others(), Msg::Write);
            ctx.arm((), 2);
        }
    }
}

#[test]
fn reductions_stores_and_threads_agree_with_the_full_search() {
    let faults = Faults { losses: 1, crashes: 1, torn: 1, ..Faults::default() };
    let untimed = Params { nodes: 3, clients: 1, calls: 1, faults, ..Params::default() };
    let timed = Params { clocks: Clocks::Perfect, delay: Some((0, 1)), ..untimed.clone() };
    for params in [Params { links: Links::Fifo, ..timed.clone() }, timed, untimed] {
        let scenario = Scenario::<Replica>::new().params(params).workload(|_| (NodeId(0), ()));
        let instance = scenario
            .calls_return()
            .always("node 0 stores nothing", |system| !system.durable(NodeId(0)))
            .in_the_end("no call is open", |system| system.nodes().all(|it| it.open.is_none()))
            .instance();
        let full = model_check(&instance, CheckOptions::full());
        assert_eq!(full.verdict, CheckOutcome::Holds);
        assert!(full.states > 100, "{} states are few", full.states);
        let order =
            model_check(&instance, CheckOptions { reduce: Reduce::Order, ..CheckOptions::full() });
        let two_threads = CheckOptions { threads: 2, ..CheckOptions::full() };
        let collapsed = model_check_with(&instance, two_threads, &Scale::default().collapsed());
        for found in [order, collapsed] {
            assert_eq!((found.verdict, found.states), (CheckOutcome::Holds, full.states));
        }
        let reduced = model_check(&instance, CheckOptions::default());
        assert!(reduced.verdict == CheckOutcome::Holds && reduced.states <= full.states);
    }
}
