//! The host in `docs/designs/first-library.md`. It is that of `seedbed new --library`.

#[path = "../../src/seedbed/cli/new/library/stand_in.rs.txt"]
mod stand_in;

use stand_in::{Handover, Peer};

use seedbed::library::{Adapter, Context, Input, Library, Opaque};
use seedbed::prelude::*;

/// A node. It needs no `Clone`, `Eq`, `Hash`, `Debug` or `Send`.
pub struct Host(Peer);

/// What properties and counterexamples see of a node. It need not be the whole state.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct View {
    has_token: bool,
}

/// What a variant of the host does wrong.
#[derive(Debug, PartialEq)]
enum Bug {
    /// Node 0 forgets that it gave the token away.
    Forgetful,
}

impl Library for Host {
    // `Opaque` compares a message of the library by its `Debug` text.
    types!(Msg = Opaque<Handover>, Disk = bool);
    type View = View;

    /// Starts a node, also after a crash.
    fn boot(ctx: &mut Context<Self>) -> Self {
        Host(Peer::new(ctx.me == NodeId(0) && !ctx.disk()))
    }

    /// Passes an input to the library, and its outputs to the context.
    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, ()) => {
                self.0.pass_to(1);
                ctx.reply(call, ());
            }
            Recv(_, message) => self.0.receive(message.get()),
            Fired(()) | Cancel(_) => {}
        }
        while let Some(message) = self.0.poll_outgoing() {
            if !ctx.has(Bug::Forgetful) {
                ctx.save(true);
            }
            ctx.send(NodeId(message.to), Opaque::new(message));
        }
    }

    fn view(&self) -> View {
        View { has_token: self.0.has_token() }
    }
}

fn scenario() -> Scenario<Adapter<Host>> {
    Scenario::<Adapter<Host>>::new()
        .crashes(1)
        .workload(|_| (NodeId(0), ()))
        .each_pair("one token", |one, other| !(one.has_token && other.has_token))
}

#[test]
fn the_host_keeps_one_token_unless_it_forgets() {
    scenario().check().assert_holds();
    scenario().simulate(0..20).assert_holds();
    let report = scenario().breaks(Bug::Forgetful, "one token").check().to_string();
    assert!(report.contains("n1.has_token: false -> true"), "{report}");

    // The guide's listing has these steps. `...` stands for the rest of a step.
    let guide = include_str!("../../docs/designs/first-library.md");
    let listing = guide.split("```").find_map(|block| block.strip_prefix("text\n"));
    let without_spaces = |text: &str| String::from_iter(text.split_whitespace());
    for shown in listing.expect("the guide has a listing").lines().flat_map(|it| it.split("...")) {
        assert!(without_spaces(&report).contains(&without_spaces(shown)), "no `{shown}`: {report}");
    }
}
