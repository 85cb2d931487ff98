//! Steps that are not well-formed: what a user's code may do wrong is a finding, with the run that
//! leads there, and no panic of the testbed.

use std::process::Command;

use seedbed::prelude::*;
use seedbed::scenario::AnyScenario;
use seedbed::world::{Faults, Params};

use super::{checked, simulated, violation};
use crate::toys::{N0, N1, Step, Toy, idle, ignore, toys};

/// Two nodes; one client makes a call at node 0.
fn one_call(step: Step) -> Scenario<Toy> {
    let params = Params { nodes: 2, clients: 1, calls: 1, ..Params::default() };
    toys(params, idle, step).named("toy/broken")
}

const CALL: &str = "p0#0 calls 0 at n0";

/// Answers a call, and puts nothing else out.
fn answers(_: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    if let Call(call, _) = input {
        ctx.reply(call, 0);
    }
}

#[track_caller]
fn assert_says(scenario: impl Into<AnyScenario>, said: &str, steps: &[&str]) {
    let (found, trace) = violation(scenario);
    assert_eq!(found, said);
    assert_eq!(trace, steps);
}

/// `well-formed steps: n1 panicked at FILE:LINE: no quorum`, for a line of this file.
fn panicked(who: &str, line: u32, message: &str) -> String {
    format!("well-formed steps: {who} panicked at {}:{line}: {message}", file!())
}

#[test]
fn a_handler_that_panics_is_named_with_its_node_and_line() {
    const LINE: u32 = line!() + 4;
    let panics: Step = |_, input, ctx| match input {
        Call(..) => ctx.send(N1, 7),
        Recv(_, 7) => {
            ctx.nodes().find(|node| node.0 > 9).expect("a quorum");
        }
        _ => {}
    };
    let said = panicked("n1", LINE, "a quorum");
    assert_says(one_call(panics), &said, &["start", CALL, "n1 gets 7 from n0"]);
}

#[test]
fn what_a_step_chose_before_it_panicked_is_in_its_trace() {
    const LINE: u32 = line!() + 2;
    let panics: Step = |_, _, ctx| {
        assert_eq!([ctx.choose(3), ctx.choose(2)].len(), 3, "choices");
    };
    let message = "assertion `left == right` failed: choices, left: 2, right: 3";
    let call = "p0#0 calls 0 at n0, choosing 0 0";
    assert_says(one_call(panics), &panicked("n0", LINE, message), &["start", call]);
}

#[test]
fn arithmetic_that_overflows_is_a_finding() {
    const LINE: u32 = line!() + 2;
    let overflows: Step = |toy, _, _| {
        toy.log.push(u32::try_from(toy.log.len()).unwrap() - 1);
    };
    let said = panicked("n0", LINE, "attempt to subtract with overflow");
    assert_says(one_call(overflows), &said, &["start", CALL]);
}

#[test]
fn a_boot_that_panics_is_a_finding() {
    const LINE: u32 = line!() + 3;
    let boots = |toy: &mut Toy, disk: u8, ctx: &mut Context<Toy>| {
        if toy.me == N1 {
            assert!(disk == 0, "a damaged disk");
            ctx.save(1);
        }
    };
    let faults = Faults { crashes: 1, ..Faults::default() };
    let params = Params { nodes: 2, clients: 0, faults, ..Params::default() };
    let scenario: AnyScenario = toys(params.clone(), boots, ignore).into();
    let report = checked(&scenario);
    let found = report.verdict.violation().expect("the second boot panics");
    assert_eq!(found.to_string(), panicked("n1", LINE, "a damaged disk"));
    assert_eq!(report.trace, ["start", "n1 crashes", "n1 restarts"]);
    let always = |_: &mut Toy, _: u8, _: &mut Context<Toy>| panic!("at once");
    let said = panicked("n0", line!() - 1, "at once");
    assert_says(toys(params, always, ignore), &said, &["start"]);
}

#[test]
fn a_message_or_a_call_to_no_node_is_a_finding() {
    let sends: Step = |_, _, ctx| ctx.broadcast([N1, NodeId(2)], 3);
    let said = "well-formed steps: n0 sends 3 to n2, and there is no such node";
    assert_says(one_call(sends), said, &["start", CALL]);
    let calls = one_call(answers).workload(|client| (NodeId(9 * client.number as u8), 5));
    let said = "well-formed steps: p0#1 calls 5 at n9, and there is no such node";
    assert_says(calls.calls(2), said, &["start", "p0#0 calls 5 at n0"]);
}

#[test]
fn an_answer_that_nobody_waits_for_is_a_finding() {
    let twice: Step = |_, input, ctx| {
        if let Call(call, _) = input {
            ctx.reply(call, 1);
            ctx.reply(call, 1);
        }
    };
    let said = "well-formed steps: n0 answers p0#0, which was answered before";
    assert_says(one_call(twice), said, &["start", CALL]);
    let never: Step = |_, _, ctx| ctx.reply(CallId { process: ProcessId(0), number: 3 }, 1);
    let said = "well-formed steps: n0 answers p0#3, and there is no such call";
    assert_says(one_call(never), said, &["start", CALL]);
}

#[test]
fn properties_and_monitors_that_panic_are_findings() {
    let it = |name: &str, line, message: &str| panicked(name, line, message);
    let always = one_call(answers).always("tidy", |system| {
        assert!(system.clients[0].made == 0, "of a system");
        true
    });
    let said = it("the property \"tidy\"", line!() - 3, "of a system");
    assert_says(always, &said, &["start", CALL]);
    let each = one_call(|toy, input, ctx| {
        toy.log.push(1);
        answers(toy, input, ctx);
    });
    let each = each.each_node("tidy", |node| node.log.is_empty() || panic!("of a node"));
    let said = it("the property \"tidy\"", line!() - 1, "of a node");
    assert_says(each, &said, &["start", CALL]);
    let watched = one_call(answers).monitor("tidy", (), |_, event| match event {
        Event::Ended(..) => unreachable!("of a monitor"),
        _ => Ok(()),
    });
    let message = "internal error: entered unreachable code: of a monitor";
    assert_says(watched, &it("a monitor", line!() - 4, message), &["start", CALL]);
    let rests = one_call(answers).in_the_end("tidy", |_| panic!("of the end"));
    let said = it("the property \"tidy\"", line!() - 1, "of the end");
    assert_says(rests, &said, &["start", CALL]);
}

#[test]
fn goals_that_panic_are_findings_of_the_checker() {
    let goal = one_call(answers).eventually("done", |system| system.clients[7].made > 0);
    let report = checked(&goal.into());
    let found = report.verdict.violation().expect("there is no client 7").to_string();
    let message = "index out of bounds: the len is 1 but the index is 7";
    assert_eq!(found, panicked("the property \"done\"", line!() - 4, message));
    assert_eq!(report.trace, ["start"]);
}

#[test]
fn workloads_that_panic_are_findings() {
    let calls = one_call(answers).calls(2).workload(|client| {
        assert!(client.last.is_none(), "one call is enough");
        (N0, 0)
    });
    let said = panicked("the workload of client 0", line!() - 3, "one call is enough");
    assert_says(calls, &said, &["start", CALL]);
}

#[test]
fn scenarios_that_panic_are_listed_and_are_findings() {
    let adapts = one_call(answers).adapt(|scenario| match scenario.params.nodes {
        2 => panic!("two are too few"),
        _ => scenario,
    });
    let said = panicked("the scenario", line!() - 3, "two are too few");
    assert_says(adapts.clone(), &said, &["start"]);
    let adapts = AnyScenario::from(adapts);
    assert_eq!(adapts.expect(&adapts.small).to_string(), "holds");
    assert!(adapts.checkable());
    let enlarges = one_call(answers).large(|_| panic!("it has no large world"));
    let said = panicked("the scenario", line!() - 1, "it has no large world");
    assert_says(enlarges, &said, &["start"]);
}

#[test]
fn no_number_of_liveness_properties_is_a_panic() {
    let mut scenario = one_call(answers);
    for _ in 0..40 {
        scenario = scenario.eventually("done", |system| system.clients[0].last.is_some());
    }
    let report = checked(&scenario.into());
    assert_eq!(report.verdict.word(), "holds", "{report}");
}

/// Runs in a process of its own, which says what it prints.
#[test]
fn panics_that_are_findings_print_nothing_and_others_do() {
    const NAME: &str = "SEEDBED_TEST_PANICS";
    let test = "end_to_end::well_formed::panics_that_are_findings_print_nothing_and_others_do";
    if std::env::var_os(NAME).is_some() {
        let panics: AnyScenario = one_call(|_, _, _| panic!("a finding")).into();
        assert!(checked(&panics).verdict.violation().is_some());
        assert_eq!(simulated(&panics, 0..50).violations.len(), 50);
        panic!("somebody else's");
    }
    let program = std::env::current_exe().expect("a test is a program");
    let mut command = Command::new(program);
    let output = command.args([test, "--exact", "--nocapture"]).env(NAME, "1").output();
    let printed = String::from_utf8(output.expect("it runs").stderr).expect("text");
    assert_eq!(printed.matches("panicked at").count(), 1, "{printed}");
    assert!(printed.contains("somebody else's") && !printed.contains("a finding"), "{printed}");
}

/// The listing of a report replays the panic, here while another one is being raised.
#[test]
#[should_panic(expected = "p0#0 calls 0 at n0")]
fn the_report_of_a_panic_can_be_the_message_of_a_panic() {
    let report = one_call(|_, _, _| panic!("no quorum")).check();
    panic!("{report}");
}
