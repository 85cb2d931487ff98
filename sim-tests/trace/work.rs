//! How many handlers it takes to replay, shrink and explain a run of 2,000 steps.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

use seedbed::prelude::*;
use seedbed::run::Shrinking;
use seedbed::scenario::AnyScenario;
use seedbed::trace::lenient_replay::lenient_replay;
use seedbed::trace::shrink::ShrinkOptions;
use seedbed::trace::{TraceFile, VERSION, replay};
use seedbed::world::refine::refine;
use seedbed::world::verify::PropertyChecker;
use seedbed::world::{Action, ActionKind, Instance, World};

/// The maximum number of handlers that may be executed. With a millisecond for each, they take two
/// minutes.
const HANDLERS_MAX: u64 = 120_000;

/// How many calls each of four clients makes. A call takes three steps.
const CALLS: u32 = 170;

/// A node that asks the next one before it answers a call.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Relay {
    /// A digest of all inputs, so that no step recurs after an earlier one was left out.
    past: u64,
    boots: u8,
    alarms: u32,
    asked: u32,
    answered: u32,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Msg {
    Ask(CallId),
    Answer(CallId),
}

/// The number of executed handlers, and the number of values of the choice that each call makes.
#[derive(Clone, Debug)]
struct Config {
    handlers: Arc<AtomicU64>,
    choices: u32,
}

impl Protocol for Relay {
    types!(Config = Config, Msg = Msg, Disk = u8);

    fn boot(ctx: &mut Context<Self>) -> Self {
        ctx.config.handlers.fetch_add(1, Relaxed);
        let boots = *ctx.disk() + 1;
        ctx.save(boots);
        if ctx.me == NodeId(0) {
            ctx.arm((), 1);
        }
        Relay { boots, ..Relay::default() }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        ctx.config.handlers.fetch_add(1, Relaxed);
        let news = match input {
            Input::Call(call, ()) => {
                self.asked += 1;
                ctx.send(NodeId((ctx.me.0 + 1) % ctx.nodes().count() as u8), Msg::Ask(call));
                4 + ctx.choose(ctx.config.choices)
            }
            Input::Recv(from, Msg::Ask(call)) => {
                self.answered += 1;
                ctx.send(from, Msg::Answer(call));
                1
            }
            Input::Recv(_, Msg::Answer(call)) => {
                ctx.reply(call, ());
                2
            }
            Input::Fired(()) => {
                self.alarms += 1;
                if self.alarms < ALARMS {
                    ctx.arm((), 1);
                }
                3
            }
            Input::Cancel(_) => 0,
        };
        self.past = self.past.wrapping_mul(1_000_003).wrapping_add(news.into());
    }
}

/// How often the timer of n0 fires.
const ALARMS: u32 = 12;

fn relays(handlers: &Arc<AtomicU64>, choices: u32) -> Scenario<Relay> {
    let scenario = Scenario::with_config(Config { handlers: Arc::clone(handlers), choices });
    let scenario = scenario.named("relay").nodes(2).clients(1).calls(1);
    let scenario =
        scenario.large(|world| world.nodes(4).clients(4).calls(CALLS).losses(1).crashes(2));
    scenario.workload(|client| (client.node(), ()))
}

/// A random run of calls and deliveries, to its end or to a violation. After each number of steps,
/// `special` may name other events, of which one is taken as soon as it is enabled.
fn run(instance: &Arc<Instance>, special: impl Fn(usize) -> Option<Events>) -> Vec<Action> {
    let mut rng = ChaCha8Rng::seed_from_u64(1);
    let property_checker = PropertyChecker::new(instance);
    let (mut world, start) = World::starts(instance).next().expect("it starts");
    let (mut run, mut owed) = (vec![start], None);
    while property_checker.so_far(&world).is_none() {
        let mut enabled = world.enabled();
        owed = owed.or(special(run.len()));
        let action = match owed.and_then(|owed| enabled.iter().find(|it| owed(it.did))) {
            Some(action) => {
                owed = None;
                action.clone()
            }
            None => {
                enabled.retain(|it| !it.is_fault() && !matches!(it.did, ActionKind::Fire(..)));
                if enabled.is_empty() {
                    break;
                }
                enabled.swap_remove(rng.next_u32() as usize % enabled.len())
            }
        };
        world = world.after(&action).expect("it is enabled");
        run.push(action);
    }
    assert!(run.len() > 1_950, "{}", run.len());
    run
}

/// Some kind of events.
type Events = fn(ActionKind) -> bool;

/// Shrinks a failing run with the default options and explains the result, within the budget.
fn shrunk(
    with_property: fn(Scenario<Relay>) -> Scenario<Relay>,
    special: impl Fn(usize) -> Option<Events>,
) -> Shrinking {
    let handlers = Arc::default();
    let scenario = AnyScenario::from(with_property(relays(&handlers, 1)));
    let instance = scenario.instance(&scenario.large);
    let run = run(&instance, special);
    let end = refine(&instance, &run).expect("it is a run").world;
    let file = TraceFile {
        version: VERSION,
        scenario: scenario.name.clone(),
        from: "simulate".to_owned(),
        violation: PropertyChecker::new(&instance).examine(&end).or_else(|| end.hanging_calls()),
        kept_by: None,
        params: scenario.large.clone(),
        hosted: None,
        trace: instance.trace(&run),
        cycle: None,
    };
    handlers.store(0, Relaxed);
    let found = scenario.shrink(&file, ShrinkOptions::default()).expect("it violates a property");
    let explained = scenario.replay(found.best()).expect("it is a run");
    assert_eq!(explained.violation.map(|it| it.property), file.violation.map(|it| it.property));
    assert!(handlers.load(Relaxed) <= HANDLERS_MAX, "{handlers:?}");
    found
}

#[test]
fn a_replay_executes_one_handler_for_each_step() {
    let handlers = Arc::default();
    let scenario = AnyScenario::from(relays(&handlers, 5).may_block());
    let instance = scenario.instance(&scenario.large);
    let run = run(&instance, |_| None);
    let words = instance.trace(&run);
    let followers: [&dyn Fn() -> usize; 3] = [
        &|| replay(&instance, &words).expect("it is a run").path.len(),
        &|| refine(&instance, &run).expect("it is a run").path.len(),
        &|| lenient_replay(&instance, &run, 4).trace.len(),
    ];
    for follow in followers {
        handlers.store(0, Relaxed);
        assert_eq!(follow(), run.len());
        // The four nodes boot, too, and perhaps twice.
        assert!(handlers.load(Relaxed) <= run.len() as u64 + 8, "{handlers:?}");
    }
}

#[test]
fn steps_that_matter_are_found_all_over_a_long_run() {
    let found = shrunk(
        |relays| relays.each_node("few alarms", |node| node.alarms < ALARMS),
        |step| (step % 167 == 0).then_some(|did| matches!(did, ActionKind::Fire(..))),
    );
    assert_eq!((found.after.steps, found.after.calls), (ALARMS as usize, 0));
}

#[test]
#[ignore = "slow"]
fn faults_that_matter_stay_in_a_long_run() {
    let found = shrunk(
        |relays| relays.each_node("wears out", |node| node.boots < 3 || node.answered < 2),
        |step| {
            let crashes: Events = |did| did == ActionKind::Crash(NodeId(1), false);
            [700, 1_960].contains(&step).then_some(crashes)
        },
    );
    assert!(found.after.faults == 2 && found.after.steps <= 10, "{:?}", found.after);
}

/// A request is lost near the end of the run.
fn late_loss(step: usize) -> Option<Events> {
    (step == 1_960).then_some(|did| matches!(did, ActionKind::Lose(..)))
}

#[test]
#[ignore = "slow"]
fn a_call_that_hangs_at_the_end_of_a_long_run_is_found_early() {
    let found = shrunk(|relays| relays, late_loss);
    assert!(found.after.faults == 1 && found.after.steps == 2, "{:?}", found.after);
}

/// No step can be left out, and no smaller world fails.
#[test]
#[ignore = "slow"]
fn the_budget_holds_if_nothing_can_be_left_out() {
    let found = shrunk(
        |relays| {
            relays.always("few answers", |system| {
                system.nodes().map(|node| node.answered).sum::<u32>() < 4 * CALLS
            })
        },
        |_| None,
    );
    assert!(found.gave_up && found.after.calls == 4 * CALLS as usize, "{:?}", found.after);
}
