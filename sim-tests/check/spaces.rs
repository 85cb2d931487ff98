//! Each space refines the world: whatever path a search takes, it stands for a run of enabled
//! actions that ends with the same nodes, clients and monitors. (Sleep sets are in
//! `sleep_sets`.)

use seedbed::check::space::{Resends, Space};
use seedbed::world::refine::refine;
use seedbed::world::{Action, ActionKind, ClockUse, World};

use crate::random::Dice;

/// A path of a space with its last state, and the run for which it stands with its last world.
struct Walk {
    path: Vec<Action>,
    state: World,
    run: Vec<Action>,
    world: World,
    has_used_up: bool,
}

fn walk(space: &Space, dice: &mut Dice) -> Walk {
    let (mut state, start) = space.starts().next().expect("a world starts");
    let (mut path, mut has_used_up) = (vec![start], false);
    for _ in 0..30 {
        let mut actions = space.actions(&state);
        // Beyond the horizon a space stops the clocks, and `check` replays what it finds there.
        let instance = &space.instance;
        let has_stopped = state.system.now == instance.ticks(instance.params.horizon);
        // Whether a protocol reads its clock is known only after a step has done so.
        let may_read =
            instance.params.horizon > 0 || instance.machine.clock_use() != ClockUse::Unread;
        if has_stopped && may_read {
            actions.retain(|action| !matches!(action.did, ActionKind::Tick(_)));
        }
        if actions.is_empty() {
            break;
        }
        let n = dice.place(actions.len());
        has_used_up |= state.is_in_vain(&actions[n]);
        state = space.successor(&state, &actions[n]).expect("it is enabled");
        path.push(actions.swap_remove(n));
    }
    let run = space.run(&path).expect("it is a path");
    let world = refine(&space.instance, &run).expect("each action is enabled").world;
    assert_eq!(world.system, state.system, "{:#?}", space.instance.trace(&run));
    Walk { path, state, run, world, has_used_up }
}

/// Walks through the small world of each model, and through random ones.
/// Some walks must show the interesting case.
fn refines(resends: Resends, is_prompt: bool, is_interesting: impl Fn(&Walk) -> bool) {
    let (mut dice, mut interesting) = (Dice::new(44), 0);
    let models = models::scenarios().into_iter().filter(|it| it.checkable());
    let random: Vec<_> =
        (0..100).map(|_| super::dead_messages::random_instance(&mut dice)).collect();
    for instance in models.map(|it| it.instance(&it.small)).chain(random) {
        let space = Space::with(&instance, resends);
        if space.instance.params.prompt == is_prompt {
            interesting += (0..12).filter(|_| is_interesting(&walk(&space, &mut dice))).count();
        }
    }
    assert!(interesting >= 5, "only {interesting} walks show it");
}

#[test]
fn the_answers_of_prompt_servers_are_steps_of_the_world() {
    refines(Resends::Counted, true, |walk| walk.run.len() > walk.path.len());
}

#[test]
#[ignore = "slow"]
fn a_message_is_used_up_by_a_step_of_the_world() {
    refines(Resends::Counted, false, |walk| walk.has_used_up);
}

#[test]
#[ignore = "slow"]
fn each_copy_of_a_standing_message_was_sent() {
    refines(Resends::Stand, false, |walk| walk.run.len() > walk.path.len());
}

#[test]
#[ignore = "slow"]
fn a_copy_that_is_not_counted_stays_in_flight() {
    refines(Resends::Counted, false, |walk| {
        walk.world.waiting.flights.len() > walk.state.waiting.flights.len()
    });
}
