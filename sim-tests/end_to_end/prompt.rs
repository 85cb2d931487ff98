//! Prompt servers: a search delivers their answers in the step that sends them.

use seedbed::check::Verdict;
use seedbed::prelude::*;

use super::{checked_twice, violation};

/// What two clients of a counter do: they read it, and then write what they read, plus one.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Party {
    value: u8,
    open: Option<CallId>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Msg {
    Read,
    Write(u8),
    Value(u8),
    Written,
}

const SERVER: NodeId = NodeId(0);

impl Protocol for Party {
    types!(Msg = Msg);

    fn boot(_: &mut Context<Self>) -> Self {
        Party { value: 0, open: None }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, ()) => {
                self.open = Some(call);
                ctx.send(SERVER, Msg::Read);
            }
            Recv(from, Msg::Read) => ctx.send(from, Msg::Value(self.value)),
            Recv(from, Msg::Write(value)) => {
                self.value = value;
                ctx.send(from, Msg::Written);
            }
            Recv(from, Msg::Value(value)) => ctx.send(from, Msg::Write(value + 1)),
            Recv(_, Msg::Written) => {
                self.open.take().into_iter().for_each(|call| ctx.reply(call, ()));
            }
            _ => {}
        }
    }
}

const COUNTED: &str = "both are counted";

fn counting(clients: u32) -> Scenario<Party> {
    Scenario::<Party>::new()
        .nodes(1 + clients)
        .servers(1)
        .clients(clients)
        .workload(|client| (client.node(), ()))
        .in_the_end(COUNTED, move |system| {
            system.nodes().all(|node| node.id != SERVER || u32::from(node.value) == clients)
        })
}

#[test]
fn a_search_with_prompt_servers_has_fewer_states_and_the_same_verdict() {
    for clients in [1, 2] {
        let [every, prompt] = [counting(clients), counting(clients).prompt()].map(checked_twice);
        assert_eq!(every.verdict, prompt.verdict);
        assert_eq!(every.verdict == Verdict::Holds, clients == 1);
        assert!(prompt.states < every.states, "{every}\n{prompt}");
    }
}

#[test]
fn every_arrival_is_a_step_of_the_trace() {
    let (found, steps) = violation(counting(2).prompt());
    assert!(found.starts_with(COUNTED), "{found}");
    assert!(steps.iter().any(|step| step == "n1 gets Value(0) from n0"), "{steps:?}");
}

#[test]
fn prompt_servers_are_refused_where_a_message_may_be_late() {
    let refusal = |scenario: Scenario<Party>| scenario.instance().fits().unwrap_err().to_string();
    let prompt = counting(2).prompt();
    prompt.instance().fits().expect("nothing comes between");
    let lossy = refusal(prompt.clone().losses(1));
    assert!(lossy.contains("prompt=true can't be combined with losses"), "{lossy}");
    let divided = refusal(prompt.clone().partitions(1));
    assert!(divided.contains("with partitions"), "{divided}");
    assert!(refusal(prompt.clone().drift(1)).contains("with clocks"));
    assert!(refusal(prompt.servers(0)).contains("has no servers"));
}

/// A client that draws what it does with an answer has every choice, and one that was down gets the
/// answer when it is back.
#[test]
fn answers_that_can_not_be_taken_at_once_are_steps_of_their_own() {
    #[derive(Clone, Debug, PartialEq, Eq, Hash)]
    struct Dice(Option<u32>);
    impl Protocol for Dice {
        types!(Msg = bool);
        fn boot(_: &mut Context<Self>) -> Self {
            Dice(None)
        }
        fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
            match input {
                Call(call, ()) => {
                    ctx.send(SERVER, false);
                    ctx.reply(call, ());
                }
                Recv(from, false) => ctx.send(from, true),
                Recv(_, true) => self.0 = Some(ctx.choose(3)),
                _ => {}
            }
        }
    }
    let scenario = |crashes: u32| {
        let client = Scenario::<Dice>::new().nodes(2).servers(1).steady_servers();
        client.clients(1).crashes(crashes).workload(|client| (client.node(), ())).prompt()
    };
    let drawn = |value: u32| {
        move |system: &System<'_, Dice>| system.nodes().all(|node| node.0 != Some(value))
    };
    for value in 0..3 {
        let (found, _) = violation(scenario(0).always("not drawn", drawn(value)));
        assert!(found.starts_with("not drawn"), "{found}");
    }
    let (_, steps) = violation(scenario(1).always("not drawn", drawn(2)));
    assert_eq!(steps.len(), 4, "{steps:?}");
}
