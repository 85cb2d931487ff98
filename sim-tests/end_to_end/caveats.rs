//! A pass has a note on each property that a variant has dropped, and on each setting that weakens
//! it.

use seedbed::prelude::*;
use seedbed::scenario::AnyScenario;

use super::{checked, simulated};

/// The last node passes each call on to the server, which is node 0.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Relay;

impl Protocol for Relay {
    types!(Msg = CallId);

    fn boot(_: &mut Context<Self>) -> Self {
        Relay
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, ()) => ctx.send(NodeId(0), call),
            Recv(NodeId(0), call) => ctx.reply(call, ()),
            Recv(from, call) => ctx.send(from, call),
            _ => {}
        }
    }
}

fn relay() -> Scenario<Relay> {
    let scenario = Scenario::<Relay>::new().nodes(2).servers(1).clients(1);
    scenario
        .workload(|client| (client.node(), ()))
        .always("kept", |_| true)
        .always("other", |_| true)
}

/// The only note of a pass has this text.
#[track_caller]
fn assert_note(scenario: Scenario<Relay>, text: &str) {
    let scenario = AnyScenario::from(scenario);
    let report = scenario.model_check(&scenario.small_settings(), Default::default()).unwrap();
    assert_eq!(report.verdict.word(), "holds", "{report}");
    assert!(matches!(&report.notes[..], [note] if note.contains(text)), "{report}");
    if !scenario.small.prompt {
        let seeds = simulated(&scenario, 0..20);
        assert!(seeds.notes.iter().any(|note| note.contains(text)), "{seeds}");
    }
}

fn without_other(mut scenario: Scenario<Relay>) -> Scenario<Relay> {
    scenario.properties.retain(|property| property.name() != "other");
    scenario
}

#[test]
fn a_property_that_is_missing_is_named() {
    assert_eq!(checked(&relay().into()).notes, Vec::<String>::new());
    assert_note(without_other(relay().variant("less")), "drops it: \"other\"");
    assert_note(relay().adapt(without_other), "drops it: \"other\"");
    let only_large = relay().adapt(|scenario| match scenario.params.calls {
        1 => scenario,
        _ => scenario.always("many calls", |_| true),
    });
    assert_note(only_large, "only with other settings: \"many calls\"");
}

#[test]
fn a_setting_that_weakens_a_pass_is_named() {
    assert_note(relay().prompt(), "prompt=true");
    assert_note(relay().eager(), "eager clients");
    assert_note(relay().may_block(), "calls may block");
    assert_note(relay().steady_servers().pauses(1), "the servers are steady");
    let final_calls = relay().final_calls(|node| (node == NodeId(1)).then_some(()));
    assert_note(final_calls.schedule(|it| it.final_phase(false)), "no final call is made");
    assert_note(relay().final_calls(|_| None), "lists no call for any node");
}
