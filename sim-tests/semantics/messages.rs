//! Links, loss, duplication, and deliveries without effect.

use seedbed::check::space::Space;
use seedbed::protocol::{Context, Input};
use seedbed::scenario::Scenario;
use seedbed::world::{Clocks, Links, Params, World};

use crate::toys::{
    N0, N1, Step, Toy, can, go, ignore, listen, log_of, quiet, start, started, toys, words,
};

/// The world in which node 0 sends messages to node 1 when it starts.
fn sends(params: Params, links: Links, boot: crate::toys::Boot, step: Step) -> World {
    start(toys(params, boot, step).links(links))
}

fn one_two(toy: &mut Toy, _: u8, ctx: &mut Context<Toy>) {
    if toy.me == N0 {
        ctx.send(N1, 1);
        ctx.send(N1, 2);
    }
}

fn one_two_one(toy: &mut Toy, disk: u8, ctx: &mut Context<Toy>) {
    one_two(toy, disk, ctx);
    if toy.me == N0 {
        ctx.send(N1, 1);
    }
}

const ONE: &str = "n1 gets 1 from n0";
const TWO: &str = "n1 gets 2 from n0";

#[test]
fn unordered_links_deliver_in_any_order() {
    let world = sends(quiet(2), Links::Unordered, one_two, listen);
    assert_eq!(words(&world), [ONE, TWO]);
    assert_eq!(log_of(&go(&world, &[TWO, ONE]), 1), [2, 1]);
}

#[test]
fn equal_networks_are_equal_worlds_on_unordered_links_only() {
    let backwards = |toy: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        if toy.me == N0 {
            ctx.send(N1, 2);
            ctx.send(N1, 1);
        }
    };
    for (links, equal) in [(Links::Unordered, true), (Links::Fifo, false)] {
        let instance = |boot| toys(quiet(2), boot, listen).links(links).instance();
        let forth = started(&instance(one_two));
        // Worlds can be compared only if they share their values.
        let back = started(&instance(backwards).sharing(&forth.system.instance));
        assert_eq!(forth.waiting == back.waiting, equal, "{links:?}");
    }
}

#[test]
fn fifo_links_deliver_in_the_order_sent() {
    let world = sends(quiet(2), Links::Fifo, one_two, listen);
    assert_eq!(words(&world), [ONE]);
    assert_eq!(words(&go(&world, &[ONE])), [TWO]);
}

#[test]
fn fifo_orders_each_link_alone() {
    let boots = |toy: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        ctx.send(N0, 10 + toy.me.0);
        ctx.send(N1, 10 + toy.me.0);
    };
    assert_eq!(words(&sends(quiet(2), Links::Fifo, boots, listen)).len(), 4);
}

#[test]
fn equal_messages_are_counted_and_listed_once() {
    let world = sends(quiet(2), Links::Unordered, one_two_one, listen);
    assert_eq!(words(&world), [ONE, TWO]);
    assert_eq!(words(&go(&world, &[ONE, ONE])), [TWO], "two were sent");
}

#[test]
fn a_duplicate_is_one_more_message_within_the_budget() {
    let mut params = quiet(2);
    params.faults.duplicates = 1;
    let world = sends(params, Links::Unordered, one_two, listen);
    let twice = go(&world, &["duplicated: 1 from n0 to n1"]);
    assert!(
        !can(&twice, "duplicated: 1 from n0 to n1") && !can(&twice, "duplicated: 2 from n0 to n1")
    );
    assert_eq!(log_of(&go(&twice, &[ONE, TWO, ONE]), 1), [1, 2, 1]);
    assert_eq!(words(&go(&world, &[ONE, TWO])), Vec::<String>::new(), "what arrived is gone");
}

/// A FIFO link must not reorder messages, so a duplicate can't arrive after messages that were sent
/// after its original.
#[test]
fn on_fifo_links_a_duplicate_follows_its_original_at_once() {
    let mut params = quiet(2);
    params.faults.duplicates = 1;
    let world = sends(params, Links::Fifo, one_two, listen);
    let end = go(&world, &["duplicated: 1 from n0 to n1", ONE, ONE, TWO]);
    assert_eq!(words(&end), Vec::<String>::new());
}

#[test]
fn a_loss_takes_one_message_within_the_budget() {
    let mut params = quiet(2);
    params.faults.losses = 1;
    let world = sends(params, Links::Unordered, one_two_one, listen);
    let lost = go(&world, &["lost: 1 from n0 to n1"]);
    assert_eq!(words(&lost), [ONE, TWO]);
    assert_eq!(words(&go(&lost, &[ONE])), [TWO], "one of the two is left");
}

/// A message that is lost as it is sent is the newest one. Losing it later would add no behaviour,
/// unless one step sends equal messages on one FIFO link, with other messages between them.
#[test]
fn a_loss_takes_the_newest_of_equal_messages() {
    let mut params = quiet(2);
    params.faults.losses = 1;
    let world = sends(params, Links::Fifo, one_two_one, listen);
    assert!(can(&world, "lost: 1 from n0 to n1"));
    let lost = go(&world, &["lost: 1 from n0 to n1", ONE, TWO]);
    assert_eq!(words(&lost), Vec::<String>::new());
}

/// Node 0 sends a message 5, and an equal one a tick later; delays are 1 to 3.
fn an_older_and_a_newer(losses: u32) -> World {
    let mut params = Params { clocks: Clocks::Perfect, delay: Some((1, 3)), ..quiet(2) };
    params.faults.losses = losses;
    let boots = |toy: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        if toy.me == N0 {
            ctx.send(N1, 5);
            ctx.arm(1, 1);
        }
    };
    let again = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Input::Fired(_) => ctx.send(N1, 5),
        input => listen(toy, input, ctx),
    };
    go(&start(toys(params, boots, again)), &["tick 1", "n0's timer 1 fires", "tick 1"])
}

/// The less urgent message can still do everything that the more urgent one could. The rule
/// therefore excludes no behaviour, and equal messages need no identities.
#[test]
fn of_equal_messages_the_most_urgent_arrives_first() {
    let world = go(&an_older_and_a_newer(0), &["n1 gets 5 from n0"]);
    // The newer one is left, with two ticks.
    let ticked = go(&world, &["tick 1", "tick 1"]);
    assert!(!can(&ticked, "tick 1"));
}

#[test]
fn of_equal_messages_the_least_urgent_is_lost() {
    let world = go(&an_older_and_a_newer(1), &["lost: 5 from n0 to n1"]);
    // The older one is left, with one tick.
    assert!(!can(&go(&world, &["tick 1"]), "tick 1"));
}

#[test]
fn messages_of_a_node_to_itself_suffer_no_faults() {
    let mut params = quiet(2);
    (params.faults.losses, params.faults.duplicates, params.faults.partitions) = (1, 1, 1);
    let boots = |toy: &mut Toy, _: u8, ctx: &mut Context<Toy>| ctx.send(toy.me, 1);
    let world = start(toys(params, boots, listen));
    let partitions = ["partition: isolate n0", "partition: isolate n1"];
    assert_eq!(words(&world)[2..], partitions);
    assert!(can(&go(&world, &[partitions[0]]), "n0 gets 1 from n0"));
}

/// If an ignored message stayed in flight, it would be redelivered until the receiver could handle
/// it. That would hide the most common liveness bug, in which a request arrives too early and is
/// lost.
#[test]
fn an_ignored_message_is_used_up() {
    let perfect = Params { clocks: Clocks::Perfect, ..quiet(2) };
    for params in [quiet(2), perfect] {
        let world = sends(params, Links::Unordered, one_two, ignore);
        assert_eq!(words(&world), [ONE, TWO]);
        assert_eq!(words(&go(&world, &[ONE])), [TWO]);
        assert_eq!(words(&go(&world, &[ONE, TWO])), Vec::<String>::new());
    }
}

/// A no-op delivery only removes a message, and on unordered links without delay bounds no other
/// message waits behind it. So the nodes reach the same states without it.
#[test]
fn a_search_uses_up_a_message_only_before_it_would_be_noticed() {
    let boots = |toy: &mut Toy, disk: u8, ctx: &mut Context<Toy>| {
        one_two(toy, disk, ctx);
        if toy.me == N1 {
            ctx.arm(1, 1);
        }
    };
    // It takes notice of message 2 after the timer, and never of message 1.
    let waits = |toy: &mut Toy, input: Input<Toy>, _: &mut Context<Toy>| match input {
        Input::Fired(_) => toy.log.push(0),
        Input::Recv(_, 2) if !toy.log.is_empty() => toy.log.push(2),
        _ => {}
    };
    let searched = |scenario: Scenario<Toy>| {
        let world = start(scenario);
        world.system.instance.trace(&Space::new(&world.system.instance).actions(&world))
    };
    let world = || toys(quiet(2), boots, waits);
    assert_eq!(searched(world()), ["n1's timer 1 fires", TWO]);
    assert_eq!(searched(world().may_block()), ["n1's timer 1 fires"], "only states are judged");
}

#[test]
fn a_delivery_with_an_effect_is_a_transition() {
    let marks = |_: &mut Toy, _: Input<Toy>, ctx: &mut Context<Toy>| ctx.mark("heard", 0);
    assert_eq!(words(&sends(quiet(2), Links::Unordered, one_two, marks)), [ONE, TWO]);
}

#[test]
fn a_delivery_that_changes_nothing_is_a_step_on_fifo_links_and_under_bounds() {
    let fifo = sends(quiet(2), Links::Fifo, one_two, ignore);
    assert_eq!(words(&go(&fifo, &[ONE, TWO])), Vec::<String>::new());
    let bounds = Params { clocks: Clocks::Perfect, delay: Some((0, 0)), ..quiet(2) };
    let bounded = sends(bounds, Links::Unordered, one_two, ignore);
    assert_eq!(words(&go(&bounded, &[ONE, TWO])), Vec::<String>::new());
}

#[test]
fn timers_and_calls_that_change_nothing_are_steps() {
    let params = Params { clients: 1, ..quiet(1) };
    let world = start(toys(params, |_, _, ctx| ctx.arm(1, 1), ignore));
    assert_eq!(words(&go(&world, &["n0's timer 1 fires"])), ["p0#0 calls 0 at n0"]);
}

/// If the message were held until the restart, a request that is sent only once would survive every
/// crash. Retransmissions to a node that is down would also accumulate, and worlds with heartbeats
/// would have infinite state spaces.
#[test]
fn a_message_that_arrives_at_a_node_that_is_down_is_lost() {
    for links in [Links::Unordered, Links::Fifo] {
        let mut params = quiet(2);
        params.faults.crashes = 1;
        let down = go(&sends(params, links, one_two, listen), &["n1 crashes"]);
        assert!(can(&down, "n1 restarts") && can(&down, ONE));
        assert!(can(&go(&down, &["n1 restarts"]), ONE), "it may also be late");
        let lost = go(&down, &[ONE, "n1 restarts"]);
        assert_eq!(words(&lost), [TWO]);
        assert_eq!(log_of(&go(&lost, &[TWO]), 1), [2]);
    }
}

#[test]
fn messages_wait_for_a_node_that_has_not_joined() {
    let mut params = quiet(2);
    params.faults.joins = 1;
    let absent = sends(params, Links::Unordered, one_two, listen);
    assert_eq!(words(&absent), ["n1 joins"]);
    assert_eq!(words(&go(&absent, &["n1 joins"])), [ONE, TWO]);
}

#[test]
fn actions_are_listed_in_a_fixed_order() {
    let mut params = Params { clients: 1, clocks: Clocks::Perfect, ..quiet(2) };
    params.partition_kinds = vec![seedbed::world::PartitionKind::Split];
    let faults = &mut params.faults;
    (faults.losses, faults.duplicates, faults.partitions) = (1, 1, 1);
    (faults.crashes, faults.pauses) = (1, 1);
    let boots = |toy: &mut Toy, disk: u8, ctx: &mut Context<Toy>| {
        one_two(toy, disk, ctx);
        ctx.arm(9, 0..=1);
    };
    let expected = [
        ONE,
        TWO,
        "n0's timer 9 fires",
        "n1's timer 9 fires",
        "p0#0 calls 0 at n0",
        "tick 1",
        "lost: 1 from n0 to n1",
        "duplicated: 1 from n0 to n1",
        "lost: 2 from n0 to n1",
        "duplicated: 2 from n0 to n1",
        "partition: split n1 from the others",
        "n0 crashes",
        "n0 pauses",
        "n1 crashes",
        "n1 pauses",
    ];
    assert_eq!(words(&sends(params, Links::Unordered, boots, listen)), expected);
}
