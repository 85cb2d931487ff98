//! Shrinking: which steps are left out, which stay, and how a trace is replayed in another world.

use std::sync::Arc;

use models::scenarios;
use seedbed::protocol::{CallId, Context, Input, NodeId, ProcessId};
use seedbed::run::{Runner, Shrinking};
use seedbed::scenario::AnyScenario;
use seedbed::scenario::named;
use seedbed::simulate::{self, SimulateOptions};
use seedbed::trace::lenient_replay::{lenient_replay, nearest};
use seedbed::trace::shrink::{ShrinkOptions, Shrunk, Size, Unshrinkable, shortest, shrink};
use seedbed::trace::{TraceFile, VERSION, replay};
use seedbed::world::refine::refine;
use seedbed::world::{ActionKind, CALLS_RETURN, Faults, Instance, Op, Params, Timer};

use crate::toys::{N0, N1, Toy, go, idle, listen, number_of, start, toys};

/// A call at a node sends a message to the next node, which records it. A restart clears the
/// record.
fn forward(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    if let Input::Call(call, op) = input {
        let next = NodeId(toy.me.0 + 1);
        ctx.send(if toy.me == N0 { next } else { N0 }, 10 + op);
        ctx.reply(call, op);
    } else {
        listen(toy, input, ctx);
    }
}

fn large() -> Params {
    let faults = Faults { losses: 3, duplicates: 3, crashes: 2, pauses: 2, ..Faults::default() };
    Params { nodes: 4, clients: 3, calls: 4, faults, ..Params::default() }
}

/// Violated once node 1 has received two messages.
fn two_arrive(params: &Params) -> Arc<Instance> {
    let mut scenario = toys(params.clone(), idle, forward);
    scenario = scenario.each_node("few arrive", |toy| toy.me != N1 || toy.log.len() < 2);
    scenario = scenario.may_block();
    scenario.instance()
}

/// The longest run that violates the property: its world, and its trace in words.
fn failing_run(build: fn(&Params) -> Arc<Instance>) -> (Arc<Instance>, Vec<String>) {
    let instance = build(&Params { scale: 100, ..large() });
    let runs = (0..200).map(|seed| simulate::run(&instance, seed));
    let long = runs.filter(|run| run.violation.is_some()).max_by_key(|run| run.trace().len());
    let run = long.expect("a seed violates it");
    let refined = refine(&instance, &run.trace_in(&instance)).expect("it refines the model");
    let words = instance.trace(&refined.path);
    (instance, words)
}

/// Fewer steps than by default: they suffice for small worlds.
const FEW: ShrinkOptions = ShrinkOptions { steps_max: 100_000, states_max: 400_000 };

/// Shrinks a failing run. Also returns the smallest run in words.
fn shrunk(build: fn(&Params) -> Arc<Instance>) -> (Shrunk, Vec<String>) {
    let (instance, words) = failing_run(build);
    let found = shrink(&instance, &build, &words, 2, FEW);
    let found = found.expect("it violates a property");
    let words = instance.trace(&found.smallest.actions);
    (found, words)
}

#[test]
fn unneeded_steps_are_left_out() {
    let (found, words) = shrunk(two_arrive);
    assert!(found.before.steps > 4, "{:?}", found.before);
    let least = Size { faults: 0, calls: 2, processes: 1, nodes: 2, steps: 4, params: 2 };
    assert_eq!(found.after, least, "{words:?}");
    assert_eq!(found.smallest.violation.property, "few arrive");
    assert!(!found.gave_up);
    let instance = two_arrive(&found.smallest.params);
    let best = shortest(&instance, "few arrive", ShrinkOptions::default()).expect("it is small");
    assert_eq!(best.actions.len(), found.smallest.actions.len());
}

/// Violated once node 1 has restarted after a message.
fn forgets(params: &Params) -> Arc<Instance> {
    let boot =
        |toy: &mut Toy, disk: u8, _: &mut Context<Toy>| toy.log.extend((disk > 0).then_some(7));
    let save = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        if matches!(input, Input::Recv(..)) {
            ctx.save(1);
        }
        forward(toy, input, ctx);
    };
    let mut scenario = toys(params.clone(), boot, save);
    scenario = scenario.each_node("boots fresh", |toy| toy.me != N1 || !toy.log.contains(&7));
    scenario = scenario.may_block();
    scenario.instance()
}

#[test]
fn a_needed_fault_stays() {
    let (found, words) = shrunk(forgets);
    assert_eq!((found.after.faults, found.after.calls, found.after.nodes), (1, 1, 2));
    let expected =
        ["start", "p0#0 calls 0 at n0", "n1 gets 10 from n0", "n1 crashes", "n1 restarts"];
    assert_eq!(words, expected);
    let faults = &found.smallest.params.faults;
    assert_eq!(
        *faults,
        Faults { crashes: 1, ..Faults::default() },
        "budgets are what the run uses"
    );
}

/// Violated once node 0 has received a message, from any node.
fn one_hears(params: &Params) -> Arc<Instance> {
    let mut scenario = toys(params.clone(), idle, forward);
    scenario = scenario.each_node("hears nothing", |toy| toy.me != N0 || toy.log.is_empty());
    scenario = scenario.may_block();
    scenario.instance()
}

#[test]
fn the_remaining_nodes_are_renumbered() {
    let trace = ["start", "p2#0 calls 0 at n2", "n0 gets 10 from n2"].map(str::to_owned);
    let instance = one_hears(&large());
    let found = shrink(&instance, &one_hears, &trace, 2, FEW).expect("it violates a property");
    let words = instance.trace(&found.smallest.actions);
    assert_eq!(words, ["start", "p1#0 calls 0 at n1", "n0 gets 10 from n1"]);
    assert_eq!((found.after.processes, found.after.nodes), (2, 2));
}

/// Shrinks the first failing run of a scenario's large world, without the checker.
fn first_failure_shrunk(name: &str) -> Shrinking {
    failure_shrunk(name, 0)
}

/// Like [`first_failure_shrunk`], for the seeds from `first_seed` on.
fn failure_shrunk(name: &str, first_seed: u64) -> Shrinking {
    let catalogue = scenarios();
    let scenario = named(&catalogue, name).expect("it is in the catalogue");
    let options = ShrinkOptions { states_max: 0, ..ShrinkOptions::default() };
    scenario.shrink(&first_failure(scenario, first_seed), options).expect("it violates a property")
}

/// The first run of a scenario's large world that fails, from `first_seed` on.
fn first_failure(scenario: &AnyScenario, first_seed: u64) -> TraceFile {
    let how = SimulateOptions {
        seeds: first_seed..2000,
        jobs: 1,
        until_failure: true,
        refine: 0,
        check_determinism: false,
        progress: false,
    };
    let large = &scenario.large;
    let report = scenario.simulate(large, Runner::Fast, &how).expect("it can be simulated");
    let failure = report.violations.into_iter().next().expect("a seed fails");
    TraceFile {
        version: VERSION,
        scenario: report.scenario,
        from: format!("simulate, seed {}", failure.seed),
        violation: Some(failure.violation),
        kept_by: None,
        params: failure.params,
        hosted: None,
        trace: failure.log.trace(),
        cycle: None,
    }
}

/// The violation is a write that loses to an earlier one. It is the ninth call of its client, so
/// the eight before it must stay. In a run of a smaller world it can be an earlier call.
#[test]
#[ignore = "slow"]
fn a_run_that_cannot_shrink_is_replaced_by_that_of_a_fresh_seed() {
    let found = failure_shrunk("gossip/skewed", 40);
    assert!(found.before.calls > 10 && found.before.steps > 100, "{:?}", found.before);
    assert!(found.after.calls <= 4 && found.after.steps <= 20, "{:?}", found.after);
}

/// Each client uses the same variable in every second section of three calls, so the violation may
/// already occur in its first section. Only six calls of one client can be left out together. The
/// client then gets its next lock from another node.
#[test]
#[ignore = "slow"]
fn a_client_makes_its_first_calls_where_it_made_later_ones() {
    let found = first_failure_shrunk("lazy-release/unordered-diffs");
    assert!(found.before.calls > 90, "{:?}", found.before);
    assert!(found.after.calls <= 14 && found.after.steps <= 30, "{:?}", found.after);
}

/// The run of a call that never returns is one to `replay` and `shrink`, too, although timers go on
/// at its end.
#[test]
fn a_call_that_never_returns_is_found_again() {
    let catalogue = scenarios();
    let scenario = named(&catalogue, "term-election/refuses-again").expect("it is there");
    let file = first_failure(scenario, 0);
    let again = scenario.replay(&file).expect("it can be replayed").violation;
    let property = again.map(|violation| violation.property);
    assert_eq!(property.as_deref(), Some(CALLS_RETURN));
    let options = ShrinkOptions { states_max: 0, steps_max: 50_000 };
    let found = scenario.shrink(&file, options).expect("it violates a property");
    assert!(found.after.steps < found.before.steps, "{:?}", found.after);
}

#[test]
fn an_exhausted_budget_is_reported() {
    let (instance, words) = failing_run(two_arrive);
    let options = ShrinkOptions { steps_max: 3, states_max: 0 };
    let found = shrink(&instance, &two_arrive, &words, 2, options).expect("it violates a property");
    assert!(found.gave_up);
    assert!(shortest(&instance, "few arrive", options).is_none());
}

#[test]
fn a_trace_without_a_violation_is_refused() {
    let instance = two_arrive(&large());
    let shrunk = |words: &[&str]| {
        let words: Vec<_> = words.iter().map(|words| (*words).to_owned()).collect();
        shrink(&instance, &two_arrive, &words, 2, ShrinkOptions::default())
    };
    let refused = shrunk(&["start"]);
    assert!(matches!(refused, Err(Unshrinkable::NothingBroken)), "{refused:?}");
    let refused = shrunk(&["start", "n0 flies"]);
    assert!(matches!(refused, Err(Unshrinkable::Trace(_))), "{refused:?}");
}

/// A call sends messages to both other nodes, with other contents than `forward`.
fn forward_to_both(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    if let Input::Call(call, op) = input {
        [N1, NodeId(2)].into_iter().for_each(|node| ctx.send(node, 90 + op));
        ctx.reply(call, op);
    } else {
        listen(toy, input, ctx);
    }
}

/// A message with other contents is delivered; a step without a similar one is dropped.
#[test]
fn a_lenient_replay_drops_impossible_steps() {
    let theirs = toys(large(), idle, forward_to_both).instance();
    let trace = ["start", "p0#0 calls 0 at n0", "n2 gets 90 from n0", "n1 gets 90 from n0"];
    let trace = replay(&theirs, &trace.map(str::to_owned)).expect("it is a trace of theirs");
    let ours = two_arrive(&large()).sharing(&theirs);
    let followed = lenient_replay(&ours, &trace.actions(), 3);
    assert_eq!(ours.trace(&followed.trace), ["start", "p0#0 calls 0 at n0", "n1 gets 10 from n0"]);
    assert_eq!(followed.violation, None);
}

/// The nodes and clients must be the same; the contents may differ.
#[test]
fn similar_steps_differ_only_in_contents() {
    let arm = |_: &mut Toy, _: u8, ctx: &mut Context<Toy>| ctx.arm(3, 1);
    let world = start(toys(Params { clients: 2, ..large() }, arm, forward));
    let world = go(&world, &["p0#0 calls 0 at n0"]);
    let (msg, n2) = (number_of(&world.system.instance, 99), NodeId(2));
    let call = |process| CallId { process: ProcessId(process), number: 7 };
    let (timer, op) = (Timer(0), Op(0));
    for (wish, expected) in [
        (ActionKind::Deliver(N0, N1, msg), Some("n1 gets 10 from n0")),
        (ActionKind::Deliver(n2, N1, msg), None),
        (ActionKind::Lose(N0, N1, msg), Some("lost: 10 from n0 to n1")),
        (ActionKind::Fire(N1, timer), Some("n1's timer 3 fires")),
        (ActionKind::Call(call(4), n2, op), Some("p1#0 calls 0 at n1")),
        (ActionKind::Call(call(5), N1, op), None),
        (ActionKind::Crash(N1, false), Some("n1 crashes")),
        (ActionKind::Restart(N1), None),
    ] {
        let near = nearest(&world, &wish.into(), 3);
        let near = near.map(|action| world.system.instance.words(&action));
        assert_eq!(near.as_deref(), expected, "{wish:?}");
    }
}
