//! Ticks, intervals and urgency; stopwatches and node clocks.

use seedbed::protocol::{Context, Input, NodeId};
use seedbed::scenario::Scenario;
use seedbed::world::{Clocks, Params, World};

use crate::toys::{N0, N1, Toy, can, go, idle, ignore, listen, log_of, quiet, start, toys, words};

fn perfect(nodes: u32) -> Params {
    Params { clocks: Clocks::Perfect, ..quiet(nodes) }
}

fn bounded(nodes: u32, drift: u32) -> Params {
    Params { clocks: Clocks::Bounded, drift, ..quiet(nodes) }
}

fn arms_three(_: &mut Toy, _: u8, ctx: &mut Context<Toy>) {
    ctx.arm(1, 3);
}

const TICK: &str = "tick 1";
const FIRES: &str = "n0's timer 1 fires";

/// The ticks at which the timer can fire, and the last possible tick.
fn fires_at(params: Params) -> (Vec<u32>, u32) {
    let mut world = start(toys(params, arms_three, listen));
    let (mut at, mut ticks) = (Vec::new(), 0);
    loop {
        at.extend(can(&world, FIRES).then_some(ticks));
        if !can(&world, TICK) {
            return (at, ticks);
        }
        world = go(&world, &[TICK]);
        ticks += 1;
    }
}

#[test]
fn asynchronous_worlds_have_no_ticks_and_fire_at_any_time() {
    assert_eq!(words(&start(toys(quiet(1), arms_three, listen))), [FIRES]);
}

#[test]
fn perfect_timers_fire_on_their_tick_and_hold_up_the_next() {
    assert_eq!(fires_at(perfect(1)), (vec![3], 3));
}

#[test]
fn bounded_timers_fire_within_the_drift() {
    assert_eq!(fires_at(bounded(1, 1)), (vec![2, 3, 4], 4));
    assert_eq!(fires_at(bounded(1, 5)), ((0..=8).collect(), 8));
}

/// A scenario describes the same world at every scale. A finer drift needs smaller units.
#[test]
fn a_unit_has_scale_ticks_and_the_drift_is_in_units() {
    assert_eq!(fires_at(Params { scale: 4, ..perfect(1) }), (vec![12], 12));
    assert_eq!(fires_at(Params { scale: 4, ..bounded(1, 1) }), ((8..=16).collect(), 16));
}

#[test]
fn a_range_of_lengths_is_widened_by_the_drift_at_both_ends() {
    let scenario = toys(bounded(1, 1), |_, _, ctx| ctx.arm(1, 2..=5), listen);
    let world = go(&start(scenario), &[TICK]);
    assert!(can(&world, FIRES), "{world:?}");
    assert!(!can(&go(&world, &[TICK; 5]), TICK));
}

#[test]
fn no_tick_is_enabled_that_changes_nothing() {
    assert_eq!(words(&start(toys(perfect(1), idle, listen))), Vec::<String>::new());
    // Without bounds on delays, a message in flight is no reason for time to pass.
    let scenario = toys(perfect(2), |toy, _, ctx| ctx.send(NodeId(1 - toy.me.0), 1), listen);
    assert_eq!(words(&start(scenario)), ["n1 gets 1 from n0", "n0 gets 1 from n1"]);
}

#[test]
fn arming_replaces_and_disarming_takes_away() {
    let rearm = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        listen(toy, input, ctx);
        ctx.arm(1, 3);
        ctx.disarm(2);
    };
    let boots = |_: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        ctx.arm(0, 1);
        ctx.arm(1, 2);
        ctx.arm(2, 2);
    };
    let world = go(&start(toys(perfect(1), boots, rearm)), &[TICK, "n0's timer 0 fires"]);
    let late = go(&world, &[TICK, TICK, TICK]);
    assert_eq!(words(&late), [FIRES]);
}

/// A world whose timer 1 is rare. It is armed again whenever it fires.
fn with_rare_timer(mut params: Params, budget: u32) -> World {
    params.faults.rare_timers = budget;
    let rearms = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        listen(toy, input, ctx);
        ctx.arm(1, 3);
    };
    start(toys(params, arms_three, rearms).rare(|timer| *timer == 1))
}

/// The expiry of a lease on a server models a client that is slow or partitioned. No protocol may
/// rely on that happening, so such a timer behaves like a fault. A budget in the protocol's own
/// state would clutter the protocol, and `--set` could not change it.
#[test]
fn rare_timers_fire_only_within_their_budget() {
    assert_eq!(words(&with_rare_timer(quiet(1), 0)), Vec::<String>::new());
    let twice = go(&with_rare_timer(quiet(1), 2), &[FIRES, FIRES]);
    assert_eq!(log_of(&twice, 0), [101, 101]);
    assert!(!can(&twice, FIRES), "the budget is spent");
}

#[test]
fn rare_timers_never_fire_early_and_hold_up_nothing() {
    let due = go(&with_rare_timer(Params { horizon: 9, ..perfect(1) }, 1), &[TICK, TICK]);
    assert!(!can(&due, FIRES), "it is too early");
    let late = go(&due, &[TICK; 5]);
    assert!(can(&late, FIRES) && can(&late, TICK), "it need not fire");
    for params in [quiet(1), perfect(1)] {
        let rest = with_rare_timer(params, 1).settle(3).expect("no rare timer is waited for");
        assert!(log_of(&rest, 0).is_empty());
    }
}

#[test]
fn nothing_is_urgent_at_a_node_that_takes_no_inputs() {
    let mut params = Params { pause: 9, ..perfect(1) };
    params.faults.pauses = 1;
    let paused = go(&start(toys(params, arms_three, listen)), &["n0 pauses"]);
    let overdue = go(&paused, &[TICK; 5]);
    assert!(!can(&overdue, FIRES), "a paused node takes no inputs");
    let resumed = go(&overdue, &["n0 resumes"]);
    assert!(can(&resumed, FIRES) && !can(&resumed, TICK), "it is overdue");
    let mut params = Params { delay: Some((1, 1)), ..perfect(2) };
    params.faults.crashes = 1;
    let sends = |toy: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        if toy.me.0 == 0 {
            ctx.send(N1, 1);
        }
        ctx.arm(1, if toy.me.0 == 0 { 9 } else { 3 });
    };
    let down = go(&start(toys(params, sends, listen)), &["n1 crashes", TICK]);
    assert!(!can(&down, TICK), "the message is lost in time");
    let lost = go(&down, &["n1 gets 1 from n0", TICK, TICK]);
    assert!(can(&lost, TICK), "nothing else is urgent at n1");
}

#[test]
fn a_pause_ends_within_its_bound_where_there_are_ticks() {
    let mut params = Params { pause: 2, scale: 2, ..perfect(1) };
    params.faults.pauses = 1;
    let paused = go(&start(toys(params.clone(), arms_three, listen)), &["n0 pauses"]);
    assert!(can(&paused, "n0 resumes"));
    assert!(!can(&go(&paused, &[TICK; 4]), TICK), "four ticks are two units");
    params.clocks = Clocks::Asynchronous;
    let paused = go(&start(toys(params, arms_three, listen)), &["n0 pauses"]);
    assert_eq!(words(&paused), ["n0 resumes"]);
}

#[test]
fn messages_take_what_their_bounds_say() {
    let params = Params { delay: Some((1, 2)), ..perfect(2) };
    let sends = |_: &mut Toy, _: u8, ctx: &mut Context<Toy>| ctx.send(N1, 7);
    let scenario = |scale| toys(Params { scale, ..params.clone() }, sends, listen);
    let arrives = "n1 gets 7 from n0";
    let sent = go(&start(scenario(1)), &["n1 gets 7 from n1"]);
    assert!(!can(&sent, arrives));
    let one = go(&sent, &[TICK]);
    assert!(can(&one, arrives) && can(&one, TICK));
    assert!(!can(&go(&one, &[TICK]), TICK), "it must arrive now");
    let fine = go(&start(scenario(3)), &["n1 gets 7 from n1", TICK, TICK]);
    assert!(!can(&fine, arrives) && can(&go(&fine, &[TICK]), arrives));
}

/// Node 0 sends four messages at once. One sets out at once, and one after each unit.
///
/// At most `n` messages depart in any window of one unit, wherever the window begins. With windows
/// that begin at fixed times, the state would have to include the time. The rule also still holds
/// after the times of a log are rounded down to whole units.
#[test]
fn messages_wait_for_their_turn_where_the_bandwidth_is_bounded() {
    let sends = |toy: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        let peer = NodeId(1 - toy.me.0);
        ctx.send(peer, 9);
        if toy.me == N0 {
            (1..4).for_each(|msg| ctx.send(peer, msg));
        }
    };
    let arrive = |bandwidth: u32, scale: u32| -> Vec<Vec<u32>> {
        let params = Params { bandwidth, scale, delay: Some((2, 2)), ..perfect(2) };
        let mut world = start(toys(params, sends, listen));
        let mut arrived = Vec::new();
        while can(&world, TICK) {
            world = go(&world, &vec![TICK; scale as usize]);
            let before = log_of(&world, 1).len();
            while let Some(next) = words(&world).into_iter().find(|action| action != TICK) {
                world = go(&world, &[&next]);
            }
            arrived.push(log_of(&world, 1)[before..].to_vec());
        }
        arrived
    };
    for scale in [1, 3] {
        assert_eq!(arrive(0, scale), [vec![], vec![1, 2, 3, 9]]);
        assert_eq!(arrive(1, scale), [vec![], vec![9], vec![1], vec![2], vec![3]]);
        assert_eq!(arrive(2, scale), [vec![], vec![1, 9], vec![2, 3]]);
    }
}

/// A link that was used may be used again after a unit, and a copy needs no turn.
#[test]
fn a_link_is_free_again_after_a_unit_and_copies_need_no_turn() {
    let mut params = Params { bandwidth: 1, delay: Some((0, 0)), ..perfect(2) };
    params.faults.duplicates = 1;
    let boots = |toy: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        if toy.me == N0 {
            ctx.send(N1, 1);
            ctx.arm(1, 1..=2);
        }
    };
    let sends = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Input::Fired(_) => ctx.send(N1, 2),
        input => listen(toy, input, ctx),
    };
    let world = go(&start(toys(params, boots, sends)), &["duplicated: 1 from n0 to n1"]);
    let world = go(&world, &["n1 gets 1 from n0", "n1 gets 1 from n0", TICK, FIRES]);
    assert!(can(&world, "n1 gets 2 from n0"), "{:?}", words(&world));
}

#[test]
fn bounds_on_links_are_refused_where_they_mean_nothing() {
    let refused = |params: Params| {
        let fits = toys(params, idle, listen).instance().fits();
        fits.err().map(|refused| refused.to_string())
    };
    let delay = Some((0, 1));
    let narrow = Params { bandwidth: 1, delay, ..perfect(2) };
    assert_eq!(refused(narrow.clone()), None);
    for params in [Params { delay: None, ..narrow.clone() }, Params { delay, ..quiet(2) }] {
        let refused = refused(Params { bandwidth: 1, ..params }).expect("it means nothing");
        assert!(refused.contains("bandwidth has no effect"), "{refused}");
    }
    let long = Params { shortest_partition: 3, ..perfect(2) };
    assert_eq!(refused(long.clone()), None);
    for params in [Params { clocks: Clocks::Asynchronous, ..long.clone() }, long.lasting(true)] {
        let refused = refused(params).expect("it means nothing");
        assert!(refused.contains("shortest_partition has no effect"), "{refused}");
    }
}

/// Such a message does not cross the network. It is urgent, so it must be delivered even if it
/// changes nothing. Otherwise time could not advance.
#[test]
fn messages_of_a_node_to_itself_take_no_time_where_there_are_ticks() {
    let sends = |toy: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        ctx.send(toy.me, 7);
        ctx.arm(1, 3);
    };
    for delay in [None, Some((2, 3))] {
        let params = Params { delay, ..perfect(1) };
        let heard = start(toys(params.clone(), sends, listen));
        assert_eq!(words(&heard), ["n0 gets 7 from n0"]);
        // Without an effect, it must still be delivered, or time could not pass.
        let unheard = start(toys(params, sends, ignore));
        assert_eq!(words(&unheard), ["n0 gets 7 from n0"]);
        assert!(can(&go(&unheard, &["n0 gets 7 from n0"]), TICK));
    }
}

/// Arms a timer of 2 to 4, and records what its stopwatch shows when a message arrives.
fn reads_stopwatch(params: Params, ticks: usize) -> Vec<Vec<u32>> {
    let boots = |toy: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        ctx.arm(1, 2..=4);
        if toy.me.0 == 1 {
            ctx.send(N0, 0);
        }
    };
    let reads = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        if matches!(input, Input::Recv(..)) {
            toy.log.extend([ctx.left(&1).unwrap(), ctx.left(&9).map_or(99, |_| 0)]);
        }
    };
    let mut scenario = toys(params, boots, reads);
    scenario = scenario.stopwatches();
    let world = go(&start(scenario), &vec![TICK; ticks]);
    let reads = world.enabled().into_iter();
    let reads = reads.filter(|action| world.system.instance.words(action).starts_with("n0 gets"));
    reads.map(|action| log_of(&world.after(&action).unwrap(), 0).to_vec()).collect()
}

#[test]
fn a_stopwatch_may_show_whatever_the_timer_may_have_left() {
    let shown = |of: &[u32]| of.iter().map(|left| vec![*left, 99]).collect::<Vec<_>>();
    assert_eq!(reads_stopwatch(perfect(2), 0), shown(&[2, 3, 4]));
    assert_eq!(reads_stopwatch(perfect(2), 1), shown(&[1, 2, 3]));
    assert_eq!(reads_stopwatch(quiet(2), 0), shown(&[0, 1, 2, 3, 4]));
    // Clocks that drift never show more than the timer's length.
    assert_eq!(reads_stopwatch(bounded(2, 1), 0), shown(&[1, 2, 3, 4]));
    // Only whole units are shown.
    assert_eq!(reads_stopwatch(Params { scale: 2, ..perfect(2) }, 1), shown(&[1, 2, 3]));
}

/// A step must read the same stopwatches when it is listed as enabled and when it is executed. For
/// the same reason a boot sees no armed timer: the simulator reuses its step buffer, which may
/// still contain the stopwatches of another step.
#[test]
fn a_timer_that_fires_is_no_longer_armed() {
    let reads = |toy: &mut Toy, _: Input<Toy>, ctx: &mut Context<Toy>| {
        toy.log.push(ctx.left(&1).unwrap_or(99));
    };
    let mut scenario = toys(quiet(1), arms_three, reads);
    scenario = scenario.stopwatches();
    let world = start(scenario);
    assert_eq!(words(&world), [FIRES], "there is no choice");
    assert_eq!(log_of(&go(&world, &[FIRES]), 0), [99]);
}

/// A world in which node 0 records its clock when it gets a message from the other node.
fn reads_clock(params: &Params) -> Scenario<Toy> {
    let boots = |toy: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        toy.log.push(ctx.now());
        if toy.me.0 == 1 {
            ctx.send(N0, 0);
        }
    };
    let reads = |toy: &mut Toy, _: Input<Toy>, ctx: &mut Context<Toy>| toy.log.push(ctx.now());
    toys(params.clone(), boots, reads)
}

const READ: &str = "n0 gets 0 from n1";

/// Only a search stops the clocks, because a state that included the unbounded time would never
/// recur. To learn whether a step depends on the time, the checker executes it at later times: 11
/// for a counterexample, and about 80 for the note in a passing report.
#[test]
fn node_clocks_count_units_beyond_the_horizon() {
    let clocks = Params { horizon: 2, scale: 2, ..perfect(2) };
    let mut world = start(reads_clock(&clocks));
    for shown in [0, 0, 1, 1, 2] {
        assert_eq!(log_of(&go(&world, &[READ]), 0), [0, shown]);
        world = if can(&world, TICK) { go(&world, &[TICK]) } else { world };
    }
    assert!(!can(&world, TICK), "after the horizon a tick changes no state");
    let later = world.after(&seedbed::world::ActionKind::Tick(6).into()).unwrap();
    assert_eq!(log_of(&go(&later, &[READ]), 0), [0, 5]);
    let still = Params { clocks: Clocks::Asynchronous, ..clocks };
    assert!(!can(&start(reads_clock(&still)), TICK));
}

#[test]
fn skews_are_chosen_at_the_start_for_each_node() {
    let instance = reads_clock(&Params { skew: 2, ..quiet(2) }).instance();
    let starts = World::starts(&instance).collect::<Vec<_>>();
    let shown = starts.iter().map(|(world, start)| {
        let shown = [log_of(world, 0)[0], log_of(world, 1)[0]];
        assert_eq!(instance.words(start), format!("start, choosing {} {}", shown[0], shown[1]));
        shown
    });
    let expected = (0..3).flat_map(|one| (0..3).map(move |other| [one, other]));
    assert!(shown.eq(expected));
}

/// The setting `drift` affects only timers. A few jumps approximate a slow clock, and keep the
/// state space small.
#[test]
fn clocks_jump_within_their_bound_and_never_below_zero() {
    let mut params = Params { jump: 2, ..quiet(2) };
    params.faults.jumps = 1;
    let world = start(reads_clock(&params));
    for (by, shown) in [("-2", 0), ("-1", 0), ("+1", 1), ("+2", 2)] {
        let jumped = go(&world, &[&format!("n0's clock jumps by {by}"), READ]);
        assert_eq!(log_of(&jumped, 0), [0, shown]);
    }
    assert!(!can(&world, "n0's clock jumps by +0") && !can(&world, "n0's clock jumps by +3"));
    let jumped = go(&world, &["n1's clock jumps by +1"]);
    assert_eq!(words(&jumped), [READ], "the budget is spent");
}
