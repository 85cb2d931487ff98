//! Crashes, torn steps, disks, joins and pauses.

use std::collections::BTreeSet;

use seedbed::check::CheckOptions;
use seedbed::protocol::{Context, Input, NodeId, Outcome, ProcessId};
use seedbed::scenario::{AnyScenario, Scenario};
use seedbed::simulate::{self, Campaign};
use seedbed::world::refine::refine;
use seedbed::world::{Action, ActionKind, Params, World};

use crate::toys::{
    Boot, N0, N1, Toy, can, go, idle, listen, log_of, quiet, start, toys, typed, words,
};

/// Records the contents of the disk.
fn reads_disk(toy: &mut Toy, disk: u8, ctx: &mut Context<Toy>) {
    toy.log.push(disk.into());
    ctx.arm(1, 1);
}

/// A call saves 1, sends a message to node 1, saves 2, syncs, saves 3 and replies.
fn saves(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    let Input::Call(call, _) = input else { return listen(toy, input, ctx) };
    toy.log.push(77);
    ctx.save(1);
    ctx.send(N1, 9);
    ctx.save(2);
    ctx.sync();
    ctx.save(3);
    ctx.reply(call, 0);
}

fn crashing(crashes: u32, torn: u32, lost_saves: u32) -> Params {
    let mut params = Params { clients: 1, calls: 2, ..quiet(2) };
    (params.faults.crashes, params.faults.torn) = (crashes, torn);
    params.faults.lost_saves = lost_saves;
    params
}

const CALL: &str = "p0#0 calls 0 at n0";

#[test]
fn a_crash_loses_state_and_timers_and_keeps_the_disk() {
    let world = go(&start(toys(crashing(1, 0, 0), reads_disk, saves)), &[CALL]);
    assert_eq!(log_of(&world, 0), [0, 77]);
    let down = go(&world, &["n0 crashes"]);
    assert!(down.system.state(N0).is_none());
    assert!(down.waiting.timers.iter().all(|armed| armed.node != N0), "its timers are gone");
    let back = go(&down, &["n0 restarts"]);
    assert_eq!(log_of(&back, 0), [3], "the boot reads the durable disk");
    assert!(can(&back, "n0's timer 1 fires") && !can(&back, "n0 crashes"));
}

/// All torn versions of the call's step. Each has the number of effects kept, whether unsynced
/// saves are lost, the disk, whether the message was sent, and whether the call has returned.
fn torn_calls(lost_saves: u32) -> Vec<(u16, bool, u8, bool, bool)> {
    let world = start(toys(crashing(1, 1, lost_saves), reads_disk, saves));
    let torn = world
        .enabled()
        .into_iter()
        .filter(|action| action.torn.is_some() && matches!(action.did, ActionKind::Call(..)));
    let outcome = |action: Action| {
        let torn = action.torn.unwrap();
        let after = world.after(&action).unwrap();
        assert!(after.system.state(N0).is_none(), "a torn step ends in a crash");
        let replied = after.system.clients[0].process == ProcessId(0);
        let disk = *typed(&after).durable(N0);
        (torn.kept, torn.loses_saves, disk, can(&after, "n1 gets 9 from n0"), replied)
    };
    torn.map(outcome).collect()
}

/// A crash after all effects is a complete step followed by a crash. As a torn step, that behaviour
/// would be listed twice.
#[test]
fn a_torn_step_keeps_any_proper_prefix_of_its_effects() {
    let expected = [
        (0, false, 0, false, false),
        (1, false, 1, false, false),
        (2, false, 1, true, false),
        (3, false, 2, true, false),
        (4, false, 2, true, false),
        (5, false, 3, true, false),
    ];
    assert_eq!(torn_calls(0), expected);
}

#[test]
fn a_torn_step_may_lose_what_it_has_not_synced() {
    let lost = torn_calls(1).into_iter().filter(|torn| torn.1).collect::<Vec<_>>();
    let expected = [
        (1, true, 0, false, false),
        (2, true, 0, true, false),
        (3, true, 0, true, false),
        (3, true, 1, true, false),
        (5, true, 2, true, false),
    ];
    assert_eq!(lost, expected);
}

#[test]
fn a_crash_between_steps_may_lose_unsynced_saves_where_there_is_a_budget() {
    let boot = |world: &World, crash: &str| {
        let back = go(world, &[crash, "n0 restarts"]);
        log_of(&back, 0).to_vec()
    };
    let loses = "n0 crashes and loses its unsynced saves";
    let world = go(&start(toys(crashing(1, 0, 1), reads_disk, saves)), &[CALL]);
    assert_eq!(boot(&world, "n0 crashes"), [3], "a disk cache may get written");
    assert_eq!(boot(&world, loses), [2], "what was synced is durable");
    let safe = go(&start(toys(crashing(1, 0, 0), reads_disk, saves)), &[CALL]);
    assert!(!can(&safe, loses), "without a budget a save is durable at once");
    assert!(!can(&start(toys(crashing(1, 0, 1), reads_disk, saves)), loses), "nothing was saved");
}

#[test]
fn a_save_that_survives_a_crash_is_still_not_synced() {
    let world = go(&start(toys(crashing(2, 0, 1), reads_disk, saves)), &[CALL]);
    let back = go(&world, &["n0 crashes", "n0 restarts"]);
    assert_eq!((log_of(&back, 0), *typed(&back).durable(N0)), (&[3][..], 2));
    let again = go(&back, &["n0 crashes and loses its unsynced saves", "n0 restarts"]);
    assert_eq!(log_of(&again, 0), [2]);
}

/// A call saves 1, 2, 1, 3 and then the empty disk, and syncs nothing.
fn overwrites(_: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    if let Input::Call(call, _) = input {
        [1, 2, 1, 3, 0].into_iter().for_each(|disk| ctx.save(disk));
        ctx.reply(call, 0);
    }
}

#[test]
fn a_power_loss_keeps_any_prefix_of_the_unsynced_saves() {
    let world = go(&start(toys(crashing(2, 0, 2), reads_disk, overwrites)), &[CALL]);
    let losses: Vec<_> = words(&world).into_iter().filter(|it| it.contains("loses")).collect();
    assert_eq!(losses[2], "n0 crashes and loses its unsynced saves except the first 2");
    let disk_after = |loss: &String| {
        let back = go(&world, &[loss, "n0 restarts"]);
        assert!(!back.system.has_unsynced_saves(N0), "what survives a power loss is on the disk");
        log_of(&back, 0)[0]
    };
    assert_eq!(Vec::from_iter(losses.iter().map(disk_after)), [0, 2, 1, 3]);
}

#[test]
fn seeds_keep_every_prefix_of_the_unsynced_saves() {
    let instance = toys(crashing(2, 1, 2), reads_disk, overwrites).instance();
    let mut durable = BTreeSet::new();
    for seed in 0..400 {
        let run = simulate::run(&instance, seed);
        let end = refine(&run.world, &run.trace()).expect("the log refines the model").world;
        durable.insert(*typed(&end).durable(N0));
    }
    assert_eq!(durable, BTreeSet::from([0, 1, 2, 3]));
}

#[test]
fn torn_steps_and_lost_saves_are_crashes_within_their_budgets() {
    let torn = |params| {
        let world = start(toys(params, reads_disk, saves));
        world.enabled().into_iter().filter(|action| action.torn.is_some()).count()
    };
    assert_eq!((torn(crashing(0, 1, 0)), torn(crashing(1, 0, 0))), (0, 0));
    assert!(torn(crashing(1, 1, 0)) > 0);
    let world = start(toys(crashing(2, 1, 1), reads_disk, saves));
    let torn = go(
        &world,
        &[&format!("{CALL}, and crashes after 3 of its effects without its unsynced saves")],
    );
    let left = &torn.system.left;
    assert_eq!((left.crashes, left.torn, left.lost_saves), (1, 0, 0));
}

#[test]
fn a_boot_can_be_torn_too() {
    let saves = |_: &mut Toy, disk: u8, ctx: &mut Context<Toy>| {
        ctx.save(disk + 1);
        ctx.send(N1, disk);
    };
    let instance = toys(crashing(2, 1, 0), saves, listen).instance();
    let down = go(&World::started(&instance, &[]).expect("it starts").0, &["n0 crashes"]);
    let torn = go(&down, &["n0 restarts, and crashes after 1 of its effects"]);
    assert_eq!(*typed(&torn).durable(N0), 2);
    assert_eq!(torn.waiting.flights.len(), 2, "only the first boots of both sent");
}

/// For each start in which `n0` crashes: the number of its messages, and its durable save.
fn torn_starts(scenario: Scenario<Toy>) -> Vec<(usize, u8)> {
    let instance = scenario.schedule(|it| it.faulty_nodes([N0])).instance();
    let worlds = World::starts(&instance).map(|(world, _)| world);
    let remains = |world: World| {
        let sent = world.waiting.flights.iter().filter(|flight| flight.from == N0).count();
        (sent, *typed(&world).durable(N0))
    };
    worlds.filter(|world| world.system.state(N0).is_none()).map(remains).collect()
}

fn sends_twice(_: &mut Toy, _: u8, ctx: &mut Context<Toy>) {
    (0..2).for_each(|msg| ctx.send(N1, msg));
}

/// Announces two numbers, each after its save, and syncs nothing.
fn announces(_: &mut Toy, disk: u8, ctx: &mut Context<Toy>) {
    for number in [disk + 1, disk + 2] {
        ctx.save(number);
        ctx.send(N1, number);
    }
    ctx.sync();
}

#[test]
fn a_first_boot_is_torn_where_that_leaves_something_new() {
    let starts = |params, boot: Boot| torn_starts(toys(params, boot, listen));
    assert_eq!(starts(crashing(1, 0, 0), announces), []);
    assert_eq!(starts(crashing(1, 1, 0), announces), [(0, 1), (1, 1), (1, 2)]);
    assert_eq!(starts(crashing(1, 1, 1), announces)[3..], [(1, 0), (2, 0), (2, 1)]);
    let syncs: Boot = |_, _, ctx| {
        ctx.save(1);
        ctx.sync();
        ctx.arm(1, 1);
    };
    assert_eq!(starts(crashing(1, 1, 1), syncs), []);
    assert_eq!(starts(crashing(2, 1, 1), syncs), [(0, 0)], "a power loss may follow");
}

#[test]
fn a_first_boot_without_a_save_is_torn_unless_a_restart_repeats_it() {
    let world = || toys(crashing(1, 1, 0), sends_twice, listen);
    assert_eq!(torn_starts(world()), []);
    assert_eq!(torn_starts(world().schedule(|it| it.crash_stop([N0]))), [(0, 0), (1, 0)]);
    let chooses: Boot = |toy, disk, ctx| {
        if toy.me == N0 && ctx.choose(2) == 1 {
            sends_twice(toy, disk, ctx);
        }
    };
    assert_eq!(torn_starts(toys(crashing(1, 1, 0), chooses, listen)), [(1, 0)]);
}

/// Both engines find that `n1` gets a message twice, and each seed refines the model.
#[track_caller]
fn assert_repeats_a_message(scenario: Scenario<Toy>, repeats: bool) {
    let scenario = scenario.schedule(|it| it.faulty_nodes([N0])).large(|world| world);
    let scenario = scenario.each_node("no message comes twice", |toy| {
        BTreeSet::from_iter(&toy.log).len() == toy.log.len()
    });
    let scenario = AnyScenario::from(scenario);
    let checked = scenario.check(&scenario.small, CheckOptions::default()).expect("it fits");
    assert_eq!(checked.verdict.violation().is_some(), repeats, "{checked}");
    let seeds = scenario
        .campaign(&Campaign::of_seeds(0..300).refine().keep_going().jobs(1))
        .expect("it fits");
    assert!(seeds.unrefined.is_empty(), "{seeds}");
    assert_eq!(!seeds.violations.is_empty(), repeats, "{seeds}");
}

#[test]
fn a_first_boot_that_sends_before_it_saves_is_found() {
    // Only the first boot is wrong, so no torn restart shows the mistake.
    let boot: Boot = |toy, disk, ctx| {
        if toy.me == N0 && disk == 0 {
            ctx.send(N1, 1);
            ctx.save(1);
        }
    };
    let world = toys(quiet(2).crashes(1), boot, listen);
    assert_repeats_a_message(world.clone(), false);
    assert_repeats_a_message(world.torn(1), true);
    let saves_first: Boot = |toy, disk, ctx| {
        if toy.me == N0 {
            announces(toy, disk, ctx);
        }
    };
    let world = toys(quiet(2).crashes(1).torn(1), saves_first, listen);
    assert_repeats_a_message(world.clone(), false);
    assert_repeats_a_message(world.power_losses(1), true);
}

#[test]
fn the_choices_of_eager_calls_follow_those_of_torn_first_boots() {
    let chooses = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        if let Input::Call(..) = input {
            toy.log.push(ctx.choose(2));
        }
    };
    let scenario = toys(crashing(1, 1, 0), announces, chooses).eager();
    let instance = scenario.schedule(|it| it.faulty_nodes([N0])).instance();
    let starts = Vec::from_iter(World::starts(&instance).map(|(_, start)| start));
    let choices = ["0 0", "0 1", "1", "2", "3"].map(|it| format!("start, choosing {it}"));
    assert_eq!(instance.trace(&starts), choices);
    for seed in 0..100 {
        let run = simulate::run(&instance, seed);
        refine(&run.world, &run.trace()).expect("the log refines the model");
    }
}

/// The first boot of `n0` arms a timer, which saves twice, tells `n1`, and exits. Each boot syncs.
fn exiting(params: Params) -> Scenario<Toy> {
    let boot: Boot = |toy, disk, ctx| {
        ctx.sync();
        if toy.me == N0 && disk < 2 {
            ctx.arm(1, 1);
        }
    };
    toys(params, boot, |toy, input, ctx| {
        let Input::Fired(_) = input else { return listen(toy, input, ctx) };
        (1..=2).for_each(|disk| ctx.save(disk));
        ctx.send(N1, 2);
        ctx.exit();
    })
}

#[test]
fn a_node_that_has_exited_with_unsynced_saves_may_lose_power() {
    let down = go(&start(exiting(quiet(2).crashes(2).power_losses(2))), &["n0's timer 1 fires"]);
    let losses = |world: &World| {
        Vec::from_iter(words(world).into_iter().filter(|it| it.starts_with("n0 crashes and loses")))
    };
    let lost = Vec::from_iter(losses(&down).iter().map(|loss| go(&down, &[loss])));
    assert_eq!(Vec::from_iter(lost.iter().map(|world| *typed(world).durable(N0))), [0, 1]);
    assert!(lost.iter().all(|world| losses(world).is_empty()));
    assert_repeats_a_message(exiting(quiet(2).crashes(1)), false);
    assert_repeats_a_message(exiting(quiet(2).crashes(1).power_losses(1)), true);
}

/// The crash itself could have been the power loss, at a lower cost.
#[test]
fn without_files_no_power_loss_follows_a_crash_that_could_have_been_one() {
    let down = go(&start(toys(crashing(2, 0, 1), reads_disk, saves)), &[CALL, "n0 crashes"]);
    assert!(!can(&down, "n0 crashes and loses its unsynced saves"));
}

/// Process ids are reproducible, and they identify the client: with `n` clients, process `p`
/// belongs to client `p mod n`.
#[test]
fn a_crash_leaves_open_calls_unknown_and_a_new_process_goes_on() {
    let mut scenario = toys(crashing(1, 0, 0), idle, listen);
    scenario = scenario.history(seedbed::world::HistoryForm::RealTime);
    let called = go(&start(scenario), &[CALL]);
    let crashed = go(&called, &["n0 crashes"]);
    let client = &crashed.system.clients[0];
    assert_eq!(client.process, ProcessId(1), "there is one client, so its next process is 1");
    assert_eq!((client.made, typed(&crashed).last(0)), (1, Some((&0, Outcome::Unknown))));
    let entry = crashed.system.history.entries().next().unwrap();
    assert_eq!((entry.ret, entry.returned), (None, None), "it may yet take effect");
    let next = go(&crashed, &["n0 restarts", "p1#1 calls 1 at n0"]);
    assert_eq!(next.system.history.entries().count(), 2);
}

#[test]
fn an_answer_after_the_process_retired_comes_too_late() {
    // Node 1 replies to node 0's call.
    let mut params = crashing(1, 0, 0);
    params.calls = 1;
    let scenario = toys(params, idle, |_, input, ctx| match input {
        Input::Call(_, _) => ctx.send(N1, 1),
        Input::Recv(..) => {
            ctx.reply(seedbed::protocol::CallId { process: ProcessId(0), number: 0 }, 5)
        }
        _ => {}
    });
    let late = go(&start(scenario), &[CALL, "n0 crashes", "n1 gets 1 from n0"]);
    assert_eq!(typed(&late).last(0), Some((&0, Outcome::Unknown)));
}

#[test]
fn a_restart_is_no_fault_and_is_always_possible() {
    let down = go(&start(toys(crashing(1, 0, 0), idle, listen)), &["n0 crashes"]);
    assert_eq!(words(&down), ["n0 restarts"], "its client waits for the node");
    assert!(down.can_go_on());
}

#[test]
fn a_node_that_joins_boots_once_within_the_budget() {
    let mut params = Params { clients: 2, ..quiet(2) };
    params.faults.joins = 1;
    let world = start(toys(params, reads_disk, listen));
    assert!(world.system.state(N1).is_none());
    assert_eq!(words(&world), ["n0's timer 1 fires", CALL, "n1 joins"]);
    let joined = go(&world, &["n1 joins"]);
    assert_eq!(log_of(&joined, 1), [0]);
    assert!(can(&joined, "p1#0 calls 0 at n1") && !can(&joined, "n1 joins"));
}

#[test]
fn a_paused_node_takes_no_inputs_and_loses_nothing() {
    let mut params = Params { clients: 2, ..quiet(2) };
    params.faults.pauses = 1;
    let boots = |toy: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        ctx.send(N0, 10 + toy.me.0);
        ctx.arm(1, 1);
    };
    let paused =
        go(&start(toys(params, boots, listen)), &[CALL, "n0 gets 10 from n0", "n0 pauses"]);
    assert_eq!(words(&paused), ["n1's timer 1 fires", "p1#0 calls 0 at n1", "n0 resumes"]);
    let resumed = go(&paused, &["n0 resumes", "n0 gets 11 from n1", "n0's timer 1 fires"]);
    assert_eq!(log_of(&resumed, 0), [200, 10, 11, 101]);
    assert!(resumed.system.clients[0].open.is_some(), "its call is still open");
}

/// In practice, paused hosts get killed.
#[test]
fn a_paused_node_may_crash_and_then_is_no_longer_paused() {
    let mut params = quiet(1);
    (params.faults.pauses, params.faults.crashes) = (1, 1);
    let world = go(&start(toys(params, idle, listen)), &["n0 pauses", "n0 crashes"]);
    assert_eq!(words(&world), ["n0 restarts"]);
    assert_eq!(words(&go(&world, &["n0 restarts"])), Vec::<String>::new());
}

/// In a search, and with seeds.
#[test]
fn steady_servers_never_fail() {
    let mut params = Params { jump: 1, ..crashing(1, 1, 0) };
    (params.faults.pauses, params.faults.jumps) = (1, 1);
    let fail = |actions: &[Action], node: NodeId| {
        let fails = |action: &Action| match action.did {
            ActionKind::Crash(failed, _) | ActionKind::Pause(failed) => failed == node,
            ActionKind::Jump(failed, _) => failed == node,
            ActionKind::Call(_, called, _) => called == node && action.torn.is_some(),
            _ => false,
        };
        actions.iter().filter(|action| fails(action)).count()
    };
    let free = toys(params, reads_disk, saves).servers(1);
    let steady = free.clone().steady_servers();
    let [free_world, steady_world] = [&free, &steady].map(|it| start(it.clone()).enabled());
    assert!(fail(&free_world, N0) > 4, "it crashes, pauses, jumps, and a step is torn");
    assert_eq!((fail(&steady_world, N0), fail(&steady_world, N1)), (0, 4));
    let by_seed = |scenario: &Scenario<Toy>, node| {
        let instance = scenario.instance();
        let failures = |seed| fail(&simulate::run(&instance, seed).trace(), node);
        (0..100).map(failures).sum::<usize>()
    };
    assert!(by_seed(&free, N0) > 0 && by_seed(&steady, N1) > 0);
    assert_eq!(by_seed(&steady, N0), 0);
}
