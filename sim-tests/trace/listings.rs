//! What a listing shows of disks, messages and calls.

use seedbed::prelude::*;
use seedbed::scenario::Property;
use seedbed::{Shown, show};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Body {
    Elect { candidate: u8 },
    Truncate { keep: u8 },
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Disk {
    term: u8,
}

/// Node 1 counts its messages, and wrongly resets the term on its disk at the second one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Voter {
    messages: u8,
}

impl Protocol for Voter {
    types!(Msg = (u8, Body), Disk = Disk);

    fn boot(ctx: &mut Context<Self>) -> Self {
        if ctx.me == NodeId(0) {
            ctx.send(NodeId(1), (7, Body::Elect { candidate: 0 }));
            ctx.send(NodeId(1), (7, Body::Truncate { keep: 0 }));
        }
        Voter::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let Recv(from, (term, body)) = input else { return };
        if ctx.me == NodeId(1) {
            self.messages += 1;
            ctx.save(Disk { term: if matches!(body, Body::Elect { .. }) { term } else { 3 } });
            ctx.send(from, (term, body));
        }
    }
}

fn assert_says(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "it does not say `{part}`:\n{text}");
    }
}

#[test]
fn a_step_that_changes_the_state_also_shows_its_change_of_the_disk() {
    let voter = Scenario::<Voter>::new().nodes(2).fifo().always("the term stays", |system| {
        system.state(NodeId(1)).unwrap().messages < 2 || system.durable(NodeId(1)).term == 7
    });
    let parts = [
        "n1.messages: 1 -> 2",
        "n1's disk.term: 0 -> 7\n",
        "n1's disk.term: 7 -> 3\n",
        "n1 is Voter { messages: 2 }, and its disk is Disk { term: 3 }\n",
        "still in flight: (7, Elect) to n0\n",
    ];
    assert_says(&voter.check().to_string(), &parts);
}

/// A node whose first call writes to the page cache, and whose second call syncs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Writer {
    calls: u8,
}

impl Protocol for Writer {
    types!(Disk = u8);

    fn boot(_: &mut Context<Self>) -> Self {
        Writer::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let Call(call, ()) = input else { return };
        self.calls += 1;
        if self.calls == 1 {
            ctx.save(5)
        } else {
            ctx.sync()
        }
        ctx.reply(call, ());
    }
}

#[test]
fn a_save_and_its_sync_are_two_changes() {
    let listing = |calls: u8| {
        let writer = Scenario::<Writer>::new().nodes(1).clients(1).calls(2).crashes(1);
        let writer = writer.power_losses(1).workload(|_| (NodeId(0), ()));
        writer.each_node("few calls", move |node| node.calls < calls).check().to_string()
    };
    let saved = "n0's disk: 0 -> 5 (not synced)";
    assert_says(&listing(1), &[saved, "and its disk is 5 (synced: 0)\n"]);
    assert_says(&listing(2), &[saved, "n0's disk: 0 -> 5 (synced)", "and its disk is 5\n"]);
}

/// A register that forgets every write. `PANICS` says whether showing a result does.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Forgetful<const PANICS: bool>;

impl<const PANICS: bool> Protocol for Forgetful<PANICS> {
    types!(Op = Option<u8>, Ret = u8);

    fn boot(_: &mut Context<Self>) -> Self {
        Forgetful
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        if let Call(call, _) = input {
            ctx.reply(call, 0);
        }
    }

    fn show_op(op: &Option<u8>) -> Shown {
        op.map_or(show!(Load), |value| show!(Store { value }))
    }

    fn show_ret(value: &u8) -> Shown {
        assert!(!PANICS, "it can't be shown");
        show!(Is { value })
    }
}

/// The reasons that the model checker and a seed give.
fn reasons<const PANICS: bool>(model: &str) -> [String; 2] {
    use seedbed::judge::object::register::{Op, Register, Ret};

    let as_access = |op: &Option<u8>, ret: Option<&u8>| match op {
        Some(value) => Some((Op::Write(*value), ret.map(|_| Ret::Done))),
        None => Some((Op::Read, ret.map(|value| Ret::Value(*value)))),
    };
    let scenario = Scenario::<Forgetful<PANICS>>::new().nodes(1).clients(1).calls(2);
    let scenario = scenario
        .workload(|client| (NodeId(0), client.last.is_none().then_some(1)))
        .property(Property::consistent(model, Register { initial: 0 }, as_access));
    [scenario.check(), scenario.simulate(0..1)].map(|report| report.to_string())
}

#[test]
fn a_reason_has_the_calls_as_the_steps_show_them() {
    let calls = "p0#0 Store { value: 1 } -> Is { value: 0 }, p0#1 Load -> Is { value: 0 }\n";
    let missed = "\n  p0#1 missed p0#0, an earlier write of the same process: it returned the \
                  initial value. The calls: ";
    for model in ["sequential", "causal", "pram", "read-your-writes"] {
        for text in reasons::<false>(model) {
            assert_says(&text, &[&format!("{missed}{calls}")]);
        }
    }
    for text in reasons::<false>("linearizable") {
        assert_says(&text, &[&format!("\n  no order explains {calls}")]);
    }
}

#[test]
fn a_result_that_can_not_be_shown_hides_no_violation() {
    for text in reasons::<true>("pram") {
        assert_says(&text, &["violates \"pram\"", "p0#0 Store { value: 1 } -> 0, p0#1 Load -> 0"]);
    }
}
