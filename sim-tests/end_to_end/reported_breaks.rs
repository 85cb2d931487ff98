//! A protocol without sockets that is told of its broken connections.

use seedbed::connections::{BREAKS, ConnectionId};
use seedbed::prelude::*;
use seedbed::scenario::Assumption;

use super::{checked_twice, simulated};

const SENDER: NodeId = NodeId(0);
const RECEIVER: NodeId = NodeId(1);

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Msg {
    Greeting,
    Disconnected(ConnectionId),
}

impl From<ConnectionId> for Msg {
    fn from(connection: ConnectionId) -> Msg {
        Msg::Disconnected(connection)
    }
}

/// Whether the node has sent or received the greeting.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Greeter(bool);

impl Protocol for Greeter {
    types!(Msg = Msg);

    fn boot(_: &mut Context<Self>) -> Self {
        Greeter(false)
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, ()) => {
                self.0 = true;
                ctx.send(RECEIVER, Msg::Greeting);
                ctx.reply(call, ());
            }
            Recv(_, Msg::Greeting) => self.0 = true,
            Recv(peer, Msg::Disconnected(connection)) if connection.client == ctx.me => {
                ctx.send(peer, Msg::Greeting);
            }
            _ => {}
        }
    }
}

fn greeting() -> Scenario<Greeter> {
    Scenario::<Greeter>::new()
        .nodes(2)
        .clients(1)
        .workload(|_| (SENDER, ()))
        .in_the_end("the greeting arrives", |system| system.nodes().all(|node| node.0))
}

#[test]
fn a_sender_that_learns_of_a_break_can_send_again() {
    let breaking = greeting().schedule(|it| it.connections(true)).fault_budget(BREAKS, 2);
    assert_eq!(checked_twice(breaking.clone()).verdict.word(), "violated");
    assert_eq!(checked_twice(breaking.clone().report_breaks()).verdict.word(), "holds");
    assert!(simulated(&breaking.report_breaks().into(), 0..20).violations.is_empty());
}

#[test]
fn reports_of_breaks_add_no_connections() {
    let report = checked_twice(greeting().report_breaks().losses(1));
    assert_eq!(report.verdict.word(), "violated", "{report}");
}

#[test]
fn no_loss_excuses_a_broken_connection() {
    let breaking = greeting().schedule(|it| it.connections(true)).fault_budget(BREAKS, 1);
    let assuming =
        |it| breaking.clone().always("any", |_| true).assumes("the greeting arrives", &[it]);
    assuming(Assumption::NoLoss).check().assert_holds();
    assuming(Assumption::NoLoss).simulate(0..50).assert_holds();
    assuming(Assumption::NoRandomLoss).check().assert_violated("the greeting arrives");
}
