//! What follows the last reply: a run of the simulator goes on, and a trace shows the steps that
//! decide what the quiescent state is.

use seedbed::check::Verdict;
use seedbed::prelude::*;
use seedbed::run::Runner;
use seedbed::scenario::AnyScenario;
use seedbed::simulate::SimulateOptions;
use seedbed::world::{Clocks, InFlight};

use super::{checked, checked_twice, simulated, violation};
use crate::toys::{N0, N1, Step, Toy, idle, quiet, toys};

/// Node 0 answers at once, and tells node 1 later.
fn replicates(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    match input {
        Input::Call(call, op) => {
            ctx.reply(call, 0);
            ctx.send(N1, op);
        }
        Input::Recv(_, msg) => toy.log.push(msg.into()),
        _ => {}
    }
}

fn one_call() -> Params {
    Params { clients: 1, calls: 1, ..quiet(2) }
}

#[test]
fn a_run_goes_on_after_the_last_reply() {
    let scenario = toys(one_call(), idle, replicates).named("toy/replicates");
    let scenario =
        scenario.always("nothing arrives", |world| world.state(N1).unwrap().log.is_empty());
    let (words, _) = violation(scenario);
    assert_eq!(words, "nothing arrives: it does not hold in the last state");
}

#[test]
fn a_world_without_clients_does_something() {
    let boot = |toy: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        if toy.me == N0 {
            ctx.send(N1, 1);
        }
    };
    let returns = |_: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        if let Input::Recv(from, msg) = input {
            ctx.send(from, msg);
        }
    };
    let scenario = toys(quiet(2), boot, returns).named("toy/ping-pong").into();
    let report = simulated(&scenario, 0..10);
    assert_eq!((report.messages, report.events_afterwards), (2_800, 280));
    let said = "a run ends when nothing is pending, or 280 events after the last reply";
    assert!(report.to_string().contains(said), "{report}");
}

/// Two messages to node 1: the later one stays.
#[test]
fn a_trace_ends_with_the_late_message_that_decides() {
    let boot = |toy: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        if toy.me == N0 {
            ctx.send(N1, 1);
            ctx.send(N1, 2);
        }
    };
    let keeps_last = |toy: &mut Toy, input: Input<Toy>, _: &mut Context<Toy>| {
        if let Input::Recv(_, msg) = input {
            toy.log = vec![msg.into()];
        }
    };
    let scenario = toys(quiet(2), boot, keeps_last).named("toy/last-wins");
    let scenario = scenario.in_the_end("2 wins", |world| world.state(N1).unwrap().log == [2]);
    let report = checked(&scenario.into());
    assert_eq!(report.trace, ["start", "n1 gets 2 from n0", "n1 gets 1 from n0"]);
}

/// Node 0 asks node 1 until it is answered, and much more often than messages arrive.
fn asks_until_answered(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    match input {
        Input::Call(call, _) => toy.calls.push(call),
        Input::Recv(N0, question) => return ctx.send(N0, question),
        Input::Recv(..) => return toy.calls.drain(..).for_each(|call| ctx.reply(call, 0)),
        _ => {}
    }
    if !toy.calls.is_empty() {
        ctx.send(N1, 1);
        ctx.arm(0, 1);
    }
}

/// A run ends with faults that end, and so do late messages: on a FIFO link, one would hold up all
/// that are sent again. The messages that have piled up by then must arrive, too.
#[test]
fn no_late_message_holds_up_a_link_for_ever() {
    let params = Params { calls: 3, ..one_call() };
    let unordered = toys(params, idle, asks_until_answered);
    for scenario in [unordered.clone().fifo(), unordered] {
        let report = simulated(&scenario.named("toy/asks").into(), 0..200);
        assert!(report.violations.is_empty(), "{report}");
    }
}

/// Remembers who called. Node 0 never answers.
fn is_silent(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    if let Input::Call(call, op) = input {
        toy.log.push(op.into());
        if toy.me != N0 {
            ctx.reply(call, op);
        }
    }
}

/// What every engine says of a scenario in which a call may wait for ever: the violated property.
#[track_caller]
fn verdicts(scenario: Scenario<Toy>) -> [Option<String>; 3] {
    let scenario = AnyScenario::from(scenario.named("toy/blocked"));
    let found = checked_twice(scenario.clone());
    assert!(found.verdict.violation().is_some() || found.verdict == Verdict::Holds, "{found}");
    let options = SimulateOptions {
        seeds: 0..3,
        jobs: 1,
        until_failure: false,
        refine: u64::MAX,
        check_determinism: false,
        progress: false,
    };
    let seeds = [Runner::Fast, Runner::Madsim].map(|runner| {
        let seeds = scenario.simulate(&scenario.small, runner, &options).expect("it is simulated");
        assert!(seeds.undecided.is_empty() && seeds.unrefined.is_empty(), "{seeds}");
        assert!(seeds.violations.is_empty() || seeds.violations.len() == 3, "{seeds}");
        seeds.violations.first().map(|failed| failed.violation.property.clone())
    });
    let ours = found.verdict.violation().map(|violation| violation.property.clone());
    let [fast, madsim] = seeds;
    [ours, fast, madsim]
}

#[cfg_attr(not(madsim), ignore = "needs madsim")]
#[test]
fn a_call_that_waits_for_ever_does_not_hide_the_end() {
    for clients in [1, 2] {
        let params = Params { clients, ..one_call() };
        let silent = toys(params, idle, is_silent).may_block();
        let nobody =
            |system: &System<'_, Toy>| system.nodes().all(|toy| toy.state().log.is_empty());
        let found = verdicts(silent.clone().in_the_end("nobody called", nobody));
        assert_eq!(found, [(); 3].map(|()| Some("nobody called".to_owned())), "{clients}");
        let called = move |system: &System<'_, Toy>| {
            system.nodes().filter(|toy| !toy.state().log.is_empty()).count() == clients as usize
        };
        assert_eq!(verdicts(silent.in_the_end("all called", called)), [None, None, None]);
    }
}

/// A lock: a call takes it, or waits until the owner's timer gives it back.
fn lends(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    match input {
        Input::Call(call, _) => toy.calls.push(call),
        Input::Fired(_) => toy.log.clear(),
        _ => {}
    }
    if toy.log.is_empty() && !toy.calls.is_empty() {
        let call = toy.calls.remove(0);
        toy.log.push(1);
        ctx.reply(call, 0);
        ctx.arm(1, 100);
    }
}

/// A lock like that of `lends`, which its owner never gives back.
fn keeps(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    if !matches!(input, Input::Fired(_)) {
        lends(toy, input, ctx);
    }
}

/// In the state after the second call, it waits, and that is not the end.
#[cfg_attr(not(madsim), ignore = "needs madsim")]
#[test]
fn a_call_that_can_still_return_is_not_the_end() {
    for clocks in [Clocks::Asynchronous, Clocks::Perfect] {
        let params = Params { clients: 2, clocks, ..Params { nodes: 1, ..one_call() } };
        let free = |system: &System<'_, Toy>| {
            system.nodes().all(|toy| toy.state().log.is_empty() && toy.state().calls.is_empty())
        };
        let lock = |step: Step| {
            toys(params.clone(), idle, step).may_block().in_the_end("nobody waits", free)
        };
        assert_eq!(verdicts(lock(lends)), [None, None, None]);
        let broken = [(); 3].map(|()| Some("nobody waits".to_owned()));
        assert_eq!(verdicts(lock(keeps)), broken);
    }
}

#[test]
fn what_a_blocked_call_leads_to_is_judged() {
    let called = |system: &System<'_, Toy>| system.nodes().any(|toy| !toy.state().log.is_empty());
    let silent = toys(one_call(), idle, is_silent).may_block().named("toy/leads-to");
    let forgets = silent.leads_to("it forgets", called, move |system| !called(system));
    let found = checked(&forgets.into());
    assert_eq!(found.verdict.violation().expect("it does not").property, "it forgets");
}

/// Counts timers up to 1,500.
fn counts(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    if let (N0, Input::Fired(timer)) = (toy.me, input) {
        toy.log = vec![toy.log.first().map_or(1, |count| count + 1)];
        if toy.log[0] < 1_500 {
            ctx.arm(timer, 1);
        }
    }
}

#[test]
fn a_long_way_to_rest_is_no_violation() {
    let boot = |_: &mut Toy, _: u8, ctx: &mut Context<Toy>| ctx.arm(1, 1);
    let counter = toys(quiet(2), boot, counts).named("toy/counts");
    let counted =
        |most: u32| move |system: &System<'_, Toy>| system.state(N0).unwrap().log == [most];
    let scenario = AnyScenario::from(counter.clone().in_the_end("it has counted", counted(1_500)));
    assert_eq!(checked(&scenario).verdict, Verdict::Holds);
    let seeds = simulated(&scenario, 0..5);
    assert!(seeds.violations.is_empty() && seeds.undecided.is_empty(), "{seeds}");
    let (words, _) = violation(counter.in_the_end("one less", counted(1_499)));
    assert_eq!(words, "one less: it does not hold in the quiescent state");
}

#[test]
fn a_world_that_never_rests_violates_what_holds_at_rest() {
    let boot = |_: &mut Toy, _: u8, ctx: &mut Context<Toy>| ctx.arm(1, 1);
    let turns = |toy: &mut Toy, _: Input<Toy>, ctx: &mut Context<Toy>| {
        toy.log = if toy.log.is_empty() { vec![1] } else { Vec::new() };
        ctx.arm(1, 1);
    };
    let scenario = toys(quiet(1), boot, turns).named("toy/turns").in_the_end("idle", |_| true);
    assert_eq!(violation(scenario).0, "idle: the system never becomes quiescent");
}

/// Answers a call after 100 units of time. Meanwhile all nodes send each other heartbeats.
fn answers_late(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    match input {
        Input::Call(call, _) => {
            toy.calls.push(call);
            ctx.arm(2, 100);
        }
        Input::Fired(1) => {
            ctx.broadcast(ctx.others(), 0);
            ctx.arm(1, 1);
        }
        Input::Fired(_) => toy.calls.drain(..).for_each(|call| ctx.reply(call, 0)),
        _ => {}
    }
}

fn with_heartbeats(step: Step) -> AnyScenario {
    let boot = |_: &mut Toy, _: u8, ctx: &mut Context<Toy>| ctx.arm(1, 1);
    let params = Params { nodes: 5, calls: 5, delay: Some((1, 1)), ..one_call() };
    let params = Params { clocks: Clocks::Perfect, ..params };
    toys(params, boot, step).named("toy/slow").into()
}

#[test]
#[ignore = "slow"]
fn a_slow_call_is_no_violation_and_one_without_an_answer_is() {
    let seeds = simulated(&with_heartbeats(answers_late), 0..5);
    assert!(seeds.violations.is_empty() && seeds.undecided.is_empty(), "{seeds}");
    let never = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        if !matches!(input, Input::Fired(2)) {
            answers_late(toy, input, ctx);
        }
    };
    let seeds = simulated(&with_heartbeats(never), 0..5);
    assert_eq!(seeds.violations.len(), 5, "{seeds}");
    // The heartbeats are counted, so no state comes again, and nothing is proved.
    let for_ever = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Input::Fired(2) => {}
        Input::Recv(..) => toy.log = vec![toy.log.first().map_or(1, |count| count + 1)],
        _ => answers_late(toy, input, ctx),
    };
    let seeds = simulated(&with_heartbeats(for_ever), 0..1);
    let said = "p0#0 is open at n0 after 100000 more events";
    assert_eq!((seeds.violations.len(), seeds.undecided[0].1.as_str()), (0, said), "{seeds}");
}

/// What a first boot sends can be lost, and faults may come before it arrives.
#[cfg_attr(not(madsim), ignore = "needs madsim")]
#[test]
fn the_first_messages_suffer_faults_like_all_others() {
    let boot = |toy: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        if toy.me == N0 {
            ctx.send(N1, 1);
        }
    };
    let listens = |toy: &mut Toy, input: Input<Toy>, _: &mut Context<Toy>| {
        if let Input::Recv(_, msg) = input {
            toy.log.push(msg.into());
        }
    };
    type Kind = (&'static str, fn(&mut Params));
    let kinds: [Kind; 4] = [
        ("losses", |params| params.faults.losses = 1),
        ("duplicates", |params| params.faults.duplicates = 1),
        ("partitions", |params| {
            (params.faults.partitions, params.in_flight) = (1, InFlight::Dropped);
        }),
        ("crashes", |params| params.faults.crashes = 1),
    ];
    for (fault, allow) in kinds {
        let mut params = Params { delay: Some((1, 1)), clocks: Clocks::Perfect, ..quiet(2) };
        allow(&mut params);
        let heard = |system: &System<'_, Toy>| system.state(N1).unwrap().log == [1];
        let scenario = toys(params, boot, listens).named("toy/first").in_the_end("once", heard);
        let scenario = AnyScenario::from(scenario);
        assert!(checked(&scenario).verdict.violation().is_some(), "{fault}");
        let options = SimulateOptions {
            seeds: 0..1_000,
            jobs: 1,
            until_failure: true,
            refine: 0,
            check_determinism: false,
            progress: false,
        };
        for runner in [Runner::Fast, Runner::Madsim] {
            let found = scenario.simulate(&scenario.small, runner, &options).expect("it runs");
            assert!(!found.violations.is_empty(), "{fault}: {found}");
        }
    }
}

/// Node 1 passes on what it gets again and again, each time to a node of its choice. In the end all
/// know it: what its receiver draws differs from one arrival to the next.
#[test]
fn a_receiver_draws_every_choice_before_the_end() {
    let boot = |toy: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        if toy.me == N0 {
            ctx.arm(0, 1);
        }
    };
    let step = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Input::Fired(_) => {
            ctx.send(N1, 1);
            ctx.arm(0, 1);
        }
        Input::Recv(_, 1) => {
            let to = NodeId(2 + u8::from(ctx.choose(2) == 1));
            ctx.send(to, 2);
        }
        Input::Recv(..) => toy.log = vec![2],
        _ => {}
    };
    let know = |system: &System<'_, Toy>, all| {
        system.nodes().filter(|toy| !toy.log.is_empty()).count() == all
    };
    let passes = toys(quiet(4), boot, step).named("toy/passes-on");
    let both = passes.clone().in_the_end("both know", move |system| know(system, 2)).into();
    assert_eq!(checked(&both).verdict, Verdict::Holds);
    let seeds = simulated(&both, 0..50);
    assert!(seeds.violations.is_empty() && seeds.undecided.is_empty(), "{seeds}");
    let one = passes.in_the_end("only one knows", move |system| know(system, 1)).into();
    assert!(checked(&one).verdict.violation().is_some());
    assert!(!simulated(&one, 0..50).violations.is_empty());
}

/// Where a call may wait for ever, nothing else says that the end was not judged.
#[test]
fn an_end_that_is_not_judged_is_told() {
    let silent = toys(one_call(), idle, is_silent).named("toy/silent").may_block().calls_return();
    let silent = silent.in_the_end("any", |_| true);
    assert_eq!(simulated(&silent.clone().into(), 0..3).violations.len(), 3);
    // With deferred messages, seeds don't test `calls_return`.
    let defer = |world: Params| world.ignored(seedbed::scenario::Ignored::Deferred);
    let seeds = simulated(&silent.small(defer).large(defer).into(), 0..3);
    assert_eq!((seeds.violations.len(), seeds.undecided.len()), (0, 3), "{seeds}");
}

/// Nothing but the same message is ever sent, and nothing changes.
#[test]
fn what_only_heartbeats_could_bring_never_comes() {
    let boot = |toy: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        if toy.me == N0 {
            ctx.arm(0, 1);
        }
    };
    let step = |_: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        if let Input::Fired(_) = input {
            ctx.send(N1, 1);
            ctx.arm(0, 1);
        }
    };
    let heard = |system: &System<'_, Toy>| !system.state(N1).unwrap().log.is_empty();
    let scenario = toys(quiet(2), boot, step).named("toy/beats").eventually("n1 heard it", heard);
    let found = checked(&scenario.into());
    let violated = found.verdict.violation().map(|violation| violation.property.as_str());
    assert_eq!(violated, Some("n1 heard it"), "{found}");
}

#[test]
fn a_world_that_never_rests_shows_the_steps_that_repeat() {
    let arms = |_: &mut Toy, _: u8, ctx: &mut Context<Toy>| ctx.arm(0, 1);
    let flips = |toy: &mut Toy, _: Input<Toy>, ctx: &mut Context<Toy>| {
        toy.log = vec![u32::from(toy.log == [0])];
        ctx.arm(0, 1);
    };
    let scenario = toys(crate::toys::quiet(1), arms, flips).in_the_end("anything", |_| true);
    let scenario = seedbed::scenario::AnyScenario::from(scenario);
    let report = super::checked(&scenario);
    assert_eq!((report.trace.len(), report.cycle), (4, Some(1)), "{report}");
    let seed = super::simulated(&scenario, 0..1).violations[0].file(&scenario.name);
    let shrunk = scenario.shrink(&seed, Default::default()).expect("it can be shrunk");
    assert_eq!((&shrunk.best().trace, shrunk.best().cycle), (&report.trace, report.cycle));
    for file in [report.file().expect("it is violated"), seed] {
        let listing = scenario.replay(&file).expect("it can be replayed").listing;
        let text = listing.text(&Default::default());
        assert!(
            text.lines().rev().nth(2).is_some_and(|line| line.ends_with("repeat for ever:")),
            "{text}"
        );
    }
}
