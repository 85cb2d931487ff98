//! Clients that are done don't count as the mark that must stay reachable.

use seedbed::prelude::*;
use seedbed::world::Params;

use super::words;
use crate::toys::{N0, N1, Toy, idle, quiet, toys};

/// Node 1 serves calls until a late message takes the session away from it.
fn session(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    match input {
        Input::Call(call, 0) => {
            ctx.send(N1, 1);
            ctx.reply(call, 0);
        }
        Input::Call(call, _) if toy.log.is_empty() => {
            ctx.mark("served", 0);
            ctx.reply(call, 1);
        }
        Input::Call(call, _) => ctx.fail(call),
        Input::Recv(_, takeover) => toy.log.push(takeover.into()),
        _ => {}
    }
}

const REFUSED: &str = "\
toy violates \"it can be served\": 6 states (nodes=2 clients=1 calls=2)
  after the last step, \"served\" can't be reached without a fault
   1  p0#0 calls 0 at n0   p0#0 ends: Ok(0)
   2  n1 gets 1 from n0    n1.log: [] -> [1]";

#[test]
fn a_client_that_is_refused_for_ever_is_not_served() {
    let params = Params { clients: 1, calls: 2, ..quiet(2) };
    let scenario = toys(params, idle, session)
        .workload(|client| (if client.number == 0 { N0 } else { N1 }, client.number as u8))
        .property(seedbed::scenario::Property::always_reachable("it can be served", "served"));
    assert_eq!(words(&scenario.check()), REFUSED);
}
