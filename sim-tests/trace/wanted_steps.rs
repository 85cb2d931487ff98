//! A replay accepts exactly the steps that a world lists, although it does not list them.

use std::sync::Arc;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

use seedbed::protocol::{Context, Input, NodeId};
use seedbed::trace::lenient_replay::nearest;
use seedbed::trace::replay;
use seedbed::world::refine::refine;
use seedbed::world::{
    Action, ActionKind, Clocks, CrashPoint, Faults, Instance, Links, Params, World,
};

use crate::toys::{Toy, toys};

fn boot(_: &mut Toy, disk: u8, ctx: &mut Context<Toy>) {
    let timer = if disk > 0 { ctx.choose(2) as u8 } else { ctx.me.0 };
    ctx.arm(timer, 1);
}

/// Ignores messages for some choices, makes choices that depend on earlier ones, saves several
/// times in one step, and may panic.
fn step(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    let other = NodeId(1 - toy.me.0);
    match input {
        Input::Recv(_, 0) => {}
        Input::Recv(_, msg) => match ctx.choose(4) {
            0 => toy.log.push(ctx.choose(u32::from(msg) + 1)),
            2 => ctx.send(other, msg - 1),
            _ => {}
        },
        Input::Fired(timer) => {
            ctx.save(1 + toy.log.len() as u8);
            ctx.save(50 + timer);
            ctx.send(other, timer + 1);
            ctx.arm(timer, 1);
        }
        Input::Call(call, op) => {
            ctx.send(other, op);
            if ctx.choose(2) == 1 {
                ctx.reply(call, op);
            }
        }
        Input::Cancel(_) => assert_eq!(ctx.choose(3), 0, "it does not like that"),
    }
}

fn instance(variant: u64) -> Arc<Instance> {
    let faults = Faults {
        losses: 1,
        duplicates: 1,
        partitions: 1,
        crashes: 3,
        torn: 2,
        lost_saves: 2,
        pauses: 1,
        cancels: 1,
        joins: u32::from(variant % 5 == 4),
        rare_timers: 2,
        ..Faults::default()
    };
    let mut params = Params { nodes: 2, clients: 2, calls: 3, faults, ..Params::default() };
    match variant % 4 {
        1 => params.links = Links::Fifo,
        2 => (params.clocks, params.delay) = (Clocks::Perfect, Some((0, 2))),
        _ => {}
    }
    let scenario = toys(params, boot, step).rare(|timer| *timer == 1).may_block();
    if variant % 7 == 3 { scenario.eager().instance() } else { scenario.instance() }
}

/// An action with other choices or another crash point.
fn changed(action: &Action, below: &mut impl FnMut(usize) -> usize) -> Action {
    let mut action = action.clone();
    match below(6) {
        0 => action.choices.push(below(3) as u32),
        1 => _ = action.choices.pop(),
        2 => action.choices.iter_mut().rev().take(1).for_each(|choice| *choice += 1),
        3 => action.choices.extend([u32::MAX, 1 + below(2) as u32]),
        4 => action.torn = None,
        _ => action.torn = Some(CrashPoint { kept: below(5) as u16, loses_saves: below(2) == 0 }),
    }
    action
}

/// Compares all that follow one step with the list of the `world` at the end of `run`. Returns
/// whether the step is in that list.
fn compare(world: &World, run: &[Action], wanted: &Action) -> bool {
    let (instance, enabled) = (&world.system.instance, world.enabled());
    let run = [run, std::slice::from_ref(wanted)].concat();
    let words = instance.trace(&run);
    let listed = enabled.iter().find(|action| instance.words(action) == instance.words(wanted));
    let end = replay(instance, &words).ok().and_then(|mut replayed| replayed.path.pop());
    let expected = listed.map(|action| world.after(action).expect("it is enabled"));
    assert!(end.map(|(end, _)| end) == expected, "{words:#?}");
    // The log of a simulation may have any of the choices with which a message is ignored.
    let (is_listed, is_no_op) = (enabled.contains(wanted), world.is_in_vain(wanted));
    assert_eq!(world.allows(wanted), is_listed && !is_no_op, "{words:#?}");
    assert_eq!(refine(instance, &run).is_ok(), is_listed || is_no_op, "{words:#?}");
    let near = nearest(world, wanted, instance.params.clients);
    assert!(near.as_ref().is_none_or(|near| enabled.contains(near)), "{words:#?}");
    assert_eq!(near.as_ref() == Some(wanted), is_listed, "{words:#?}");
    is_listed
}

#[test]
#[ignore = "slow"]
fn a_replay_accepts_the_enabled_steps_and_no_others() {
    let (mut accepted, mut refused, mut with_survivors) = (0, 0, 0);
    for seed in 0..60 {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mut below = |n: usize| rng.next_u32() as usize % n;
        let (mut world, start) = World::starts(&instance(seed)).last().expect("it starts");
        let (mut run, mut earlier) = (vec![start], Vec::new());
        while run.len() < 14 && world.system.broken.is_none() {
            let enabled = world.enabled();
            if enabled.is_empty() {
                break;
            }
            earlier.extend(enabled.iter().cloned());
            for _ in 0..5 {
                let now = &enabled[below(enabled.len())];
                let old = earlier[below(earlier.len())].clone();
                for wanted in [changed(now, &mut below), now.clone(), old] {
                    // Any number of ticks may pass in one step, and a world lists only one.
                    if matches!(wanted.did, ActionKind::Tick(_)) {
                        continue;
                    }
                    let is_listed = compare(&world, &run, &wanted);
                    *(if is_listed { &mut accepted } else { &mut refused }) += 1;
                    with_survivors += usize::from(is_listed && wanted.choices.contains(&u32::MAX));
                }
            }
            // Most enabled actions are faults, and a run of these alone would get nowhere.
            let drawn = [0; 3].map(|_| &enabled[below(enabled.len())]);
            let action = drawn.into_iter().min_by_key(|action| action.is_fault()).expect("three");
            world = world.after(action).expect("it is enabled");
            run.push(action.clone());
        }
    }
    assert!(accepted > 1_000 && refused > 1_000 && with_survivors > 0, "{accepted}, {refused}");
}
