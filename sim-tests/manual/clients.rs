//! The examples of `docs/designs/async-clients.md`, with tests of what that page says about them.

use std::ops::ControlFlow::{Break, Continue};

use seedbed::client::{self, AnyValue, Connection, Recipe, Unanswered};
use seedbed::prelude::*;

/// The service: a register with compare-and-swap.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Register(u8);

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Request {
    Read,
    Write { new: u8 },
    CompareAndSwap { old: u8, new: u8 },
}

impl Protocol for Register {
    // Every request returns the value that the register had before.
    types!(Op = Request, Ret = u8);

    fn boot(_: &mut Context<Self>) -> Self {
        Register(0)
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let Call(call, request) = input else { return };
        ctx.reply(call, self.0);
        match request {
            Request::Write { new } => self.0 = new,
            Request::CompareAndSwap { old, new } if old == self.0 => self.0 = new,
            Request::Read | Request::CompareAndSwap { .. } => {}
        }
    }
}

#[derive(Debug, PartialEq)]
enum Bug {
    /// The client writes without a comparison.
    BlindWrite,
}

/// The client program: it increments the register, and returns the new value.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Increment;

impl Recipe for Increment {
    type Service = Register;
    type Op = ();
    type Ret = Result<u8, Unanswered>;

    async fn run(&mut self, (): (), register: &Connection<'_, Register>) -> Self::Ret {
        let attempt = async |()| {
            let old = register.ask(Request::Read, |value| value).await?;
            let new = old + 1;
            if register.has(Bug::BlindWrite) {
                return register.ask(Request::Write { new }, |_| Break(new)).await;
            }
            let swap = Request::CompareAndSwap { old, new };
            let swapped = register.ask(swap, |before| before == old).await?;
            Ok(if swapped { Break(new) } else { Continue(()) })
        };
        register.repeat((), attempt).await
    }

    fn is_unknown(ret: &Self::Ret) -> bool {
        matches!(ret, Err(Unanswered::TimedOut | Unanswered::Cancelled))
    }
}

const NO_LOST_UPDATE: &str = "no update is lost";

fn scenarios() -> Vec<Scenario<client::Node<Register>>> {
    let correct = client::scenario(Increment, ())
        .named("increment/compare-and-swap")
        .clients(2)
        .calls(1)
        .workload(|client| (client.node(), AnyValue::new(())))
        .in_the_end(NO_LOST_UPDATE, |system| {
            let Params { clients, calls, .. } = system.instance.params;
            client::servers(system).all(|register| u32::from(register.0) == clients * calls)
        });
    vec![correct.breaks(Bug::BlindWrite, NO_LOST_UPDATE), correct]
}

#[test]
fn only_a_blind_write_loses_an_update() {
    for scenario in scenarios() {
        scenario.check().assert_expected();
        scenario.simulate(0..100).assert_expected();
    }
}

#[test]
fn a_request_without_a_timeout_waits_for_ever_after_a_loss() {
    let lossy = client::scenario(Increment, ())
        .clients(1)
        .losses(1)
        .workload(|client| (client.node(), AnyValue::new(())));
    lossy.check().assert_violated("every call returns");
}

/// A client program that reads the highest value from a majority of three registers.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct QuorumRead;

impl Recipe for QuorumRead {
    type Service = Register;
    type Op = ();
    type Ret = Result<Option<u8>, Unanswered>;

    async fn run(&mut self, (): (), service: &Connection<'_, Register>) -> Self::Ret {
        let highest = |responses: Vec<(NodeId, u8)>| responses.iter().map(|(_, v)| *v).max();
        service.at(NodeId::all(3)).within(5).gather(2, Request::Read, highest).await
    }
}

#[test]
fn a_quorum_read_with_a_timeout_returns_despite_losses() {
    let scenario = client::scenario(QuorumRead, ())
        .servers(3)
        .clients(1)
        .losses(2)
        .workload(|client| (client.node(), AnyValue::new(())));
    scenario.check().assert_holds();
}
