//! Edits of a lease lock and of its scenario, after a trace was kept.

use seedbed::prelude::*;
use seedbed::report::regressions::TestEffect;
use seedbed::scenario::{AnyScenario, Clocks};
use seedbed::trace::Trace;

const SERVER: NodeId = NodeId(0);
const ONE_HOLDER: &str = "one holder";

#[derive(Clone, Copy, Debug)]
struct Times {
    lease: u32,
    /// How much longer than the holder the server waits. It must exceed the delay of a grant.
    margin: u32,
    /// For how long the server refuses requests after its boot.
    warm_up: u32,
    /// Whether the server has a deadline on its clock instead of a timer.
    reads_clock: bool,
}

/// The margin suffices for delays of 1.
const TIMES: Times = Times { lease: 3, margin: 2, warm_up: 0, reads_clock: false };

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Op {
    Hello,
    Lock,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Msg {
    Request,
    Grant,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Lock {
    is_held: bool,
    deadline: u32,
}

impl Protocol for Lock {
    types!(Config = Times, Msg = Msg, Op = Op);

    fn boot(ctx: &mut Context<Self>) -> Self {
        let is_held = ctx.me == SERVER && ctx.config.warm_up > 0;
        if is_held {
            ctx.arm((), ctx.config.warm_up);
        }
        Lock { is_held, deadline: 0 }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let Times { lease, margin, reads_clock, .. } = *ctx.config;
        match input {
            Call(call, op) => {
                ctx.broadcast((op == Op::Lock).then_some(SERVER), Msg::Request);
                ctx.reply(call, ());
            }
            Recv(from, Msg::Request) if reads_clock && ctx.now() >= self.deadline => {
                self.deadline = ctx.now() + lease + margin;
                ctx.send(from, Msg::Grant);
            }
            Recv(from, Msg::Request) if !reads_clock && !self.is_held => {
                self.is_held = true;
                ctx.arm((), lease + margin);
                ctx.send(from, Msg::Grant);
            }
            Recv(_, Msg::Grant) => {
                self.is_held = true;
                ctx.arm((), lease);
            }
            Fired(()) => self.is_held = false,
            _ => {}
        }
    }
}

fn lock(times: Times, delay: u32) -> Scenario<Lock> {
    Scenario::<Lock>::with_config(times)
        .named("lock")
        .servers(1)
        .clocks(Clocks::Perfect)
        .delay(0..=delay)
        .workload(|client| (client.node(), Op::Lock))
        .each_pair(ONE_HOLDER, |one, other| {
            [one, other].iter().any(|node| node.id == SERVER || !node.is_held)
        })
}

/// The counterexample of a check, as a test would keep it.
fn kept(broken: &Scenario<Lock>) -> Trace {
    let report = broken.check();
    report.assert_violated(ONE_HOLDER);
    Trace::read(&report.file.expect("it was written")).expect("it is a trace")
}

fn fails() -> TestEffect {
    TestEffect::Fails(ONE_HOLDER.to_owned())
}

#[test]
fn a_trace_waits_for_a_deadline_on_a_clock() {
    let paused = |lease| lock(Times { lease, reads_clock: true, ..TIMES }, 1).horizon(6).pauses(1);
    let trace = kept(&paused(3));
    for lease in [4, 6, 12, 3_000] {
        assert_eq!(TestEffect::of(&paused(lease).into(), &trace), fails(), "{lease}");
    }
}

#[test]
fn a_trace_waits_until_a_server_is_ready() {
    let paused = |warm_up| lock(Times { warm_up, ..TIMES }, 1).pauses(1);
    let trace = kept(&paused(0));
    for warm_up in [4, 60] {
        let again = AnyScenario::from(paused(warm_up)).reproduce(&trace);
        assert!(again.expect("it is adapted").is_some(), "{warm_up}");
    }
}

#[test]
fn a_trace_gets_the_new_bounds_on_time() {
    let trace = kept(&lock(TIMES, 2));
    let wider = Times { margin: 4, ..TIMES };
    for broken in [lock(wider, 4), lock(wider, 2).drift(1)] {
        assert_eq!(TestEffect::of(&broken.into(), &trace), fails());
    }
    lock(TIMES, 1).check().assert_holds();
    assert_ne!(TestEffect::of(&lock(TIMES, 1).into(), &trace), fails());
}

#[test]
fn a_new_first_call_gets_a_warning() {
    let broken = lock(TIMES, 1).crashes(1);
    let trace = kept(&broken);
    let greeting = broken
        .calls(2)
        .workload(|client| (client.node(), if client.number == 0 { Op::Hello } else { Op::Lock }));
    assert_eq!(TestEffect::of(&greeting.into(), &trace), TestEffect::Warns);
}
