//! The examples of `docs/designs/connections.md`.

use seedbed::connections::{BREAKS, ConnectionId, SocketEvent, Sockets};
use seedbed::prelude::*;

const SERVER: NodeId = NodeId(0);

/// A client's connection and its open call. The server needs neither.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Ping {
    connection: Option<ConnectionId>,
    call: Option<CallId>,
}

impl Protocol for Ping {
    types!(Msg = SocketEvent<()>);

    fn boot(_: &mut Context<Self>) -> Self {
        Ping::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, ()) => {
                let connection = *self.connection.get_or_insert_with(|| ctx.connect(SERVER));
                ctx.write(connection, ()).expect("a closed connection is forgotten");
                self.call = Some(call);
            }
            Recv(SERVER, SocketEvent::Data(..)) => ctx.reply(self.call.take().unwrap(), ()),
            Recv(SERVER, SocketEvent::Closed(_)) => {
                self.connection = None;
                if let Some(call) = self.call.take() {
                    ctx.give_up(call);
                }
            }
            Recv(_, SocketEvent::Data(connection, ())) => _ = ctx.write(connection, ()),
            _ => {}
        }
    }
}

fn ping() -> Scenario<Ping> {
    Scenario::<Ping>::new()
        .sockets()
        .small(|world| world.nodes(2).clients(1).calls(2))
        .fault_budget(BREAKS, 1)
        .workload(|_| (NodeId(1), ()))
}

#[test]
fn a_call_hangs_on_a_half_open_connection_unless_there_are_keep_alives() {
    super::assert_shown("docs/designs/connections.md", &ping().check().to_string());
    ping().schedule(|schedule| schedule.keep_alive(30)).check().assert_holds();
}
