//! Messages of which nothing comes: one that its receiver ignores, or that arrives at a node that
//! is down, is used up, and doesn't come again until somebody understands it.

use seedbed::prelude::*;
use seedbed::scenario::Ignored;
use seedbed::testing::Verdict;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Msg {
    Ask,
    Done,
}

/// Node 0 asks node 1, which may be ready after a while only.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Party {
    ready: bool,
    call: Option<CallId>,
}

/// What the two do.
#[derive(Clone, Debug, Default)]
struct Habits {
    /// The server is ready after a while.
    late: bool,
    /// The client asks until it is answered.
    asks_again: bool,
}

impl Protocol for Party {
    types!(Config = Habits, Msg = Msg);

    fn boot(ctx: &mut Context<Self>) -> Self {
        let late = ctx.config.late && ctx.me == NodeId(1);
        if late {
            ctx.arm((), 5);
        }
        Party { ready: !late, call: None }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, ()) => self.call = Some(call),
            Fired(()) if self.call.is_none() => return self.ready = true,
            Fired(()) => {}
            Recv(from, Msg::Ask) if self.ready => return ctx.send(from, Msg::Done),
            Recv(_, Msg::Done) => {
                ctx.disarm(());
                return self.call.take().into_iter().for_each(|call| ctx.reply(call, ()));
            }
            Recv(..) | Cancel(_) => return,
        }
        ctx.send(NodeId(1), Msg::Ask);
        if ctx.config.asks_again {
            ctx.arm((), 3);
        }
    }
}

fn asks(late: bool, asks_again: bool) -> Scenario<Party> {
    let scenario = Scenario::<Party>::with_config(Habits { late, asks_again });
    scenario.nodes(2).clients(1).workload(|_| (NodeId(0), ())).calls_return()
}

#[test]
fn a_request_that_comes_too_early_is_lost() {
    let report = asks(true, false).named("asks/early").check();
    let said = "asks/early violates \"every call returns\": 8 states (nodes=2 clients=1 calls=1)";
    assert!(report.to_string().starts_with(said), "{report}");
    let steps = ["p0#0 calls () at n0", "n1 gets Ask from n0", "n1's timer () fires"];
    for (step, told) in steps.iter().zip(&report.steps) {
        assert!(told.ends_with(step), "{report}");
    }
    assert!(matches!(asks(true, false).simulate(0..100).verdict, Verdict::Violated(_)));
}

#[test]
fn a_request_that_arrives_at_a_node_that_is_down_is_lost() {
    let report = asks(false, false).crashes(1).named("asks/once").check();
    let said = "asks/once violates \"every call returns\"";
    assert!(report.to_string().starts_with(said), "{report}");
}

/// With this setting, a message that arrives in vain arrives again.
#[test]
fn deferred_messages_come_again() {
    let early = asks(true, false).named("asks/early").ignored(Ignored::Deferred);
    let once = asks(false, false).crashes(1).named("asks/once").ignored(Ignored::Deferred);
    for scenario in [early, once] {
        scenario.check().assert_holds();
    }
}

#[test]
fn a_request_that_is_sent_until_it_is_answered_survives_a_crash() {
    let report = asks(false, true).crashes(1).named("asks/again").check();
    report.assert_holds();
    assert!(matches!(asks(false, true).simulate(0..100).verdict, Verdict::Holds));
}
