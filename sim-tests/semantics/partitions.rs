//! Which links each kind of partition blocks, and the fate of the messages.

use seedbed::protocol::{Context, Input, NodeId};
use seedbed::testing::Verdict;
use seedbed::world::{Action, ActionKind, Clocks, InFlight, Params, PartitionKind, World};

use crate::toys::{N0, Toy, can, go, listen, number_of, quiet, start, toys, words};

const NODES: u8 = 7;

/// Whether a partition blocks messages from one node to another.
type Blocks = Box<dyn Fn(u8, u8) -> bool>;

/// Parses a partition's words, independently of the code under test.
fn meaning(words: &str) -> Blocks {
    let node = || words.chars().last().unwrap().to_digit(10).unwrap() as u8;
    if let Some(rest) = words.strip_prefix("partition: split ") {
        let names = rest.strip_suffix(" from the others").unwrap().split(',');
        let side: Vec<u8> = names.map(|name| name[1..].parse().unwrap()).collect();
        return Box::new(move |from, to| side.contains(&from) != side.contains(&to));
    }
    if words.starts_with("partition: ring") {
        // A majority of seven is four. With two neighbours on each side, each node hears five.
        return Box::new(|from, to| matches!((from + NODES - to) % NODES, 3 | 4));
    }
    let one = node();
    match words.split(' ').nth(1).unwrap() {
        "isolate" => Box::new(move |from, to| (from == one) != (to == one)),
        "mute" => Box::new(move |from, _| from == one),
        "deafen" => Box::new(move |_, to| to == one),
        "bridge" => Box::new(move |from, to| from.min(to) < one && one < from.max(to)),
        other => panic!("there is no partition `{other}`"),
    }
}

/// Every node sends 1 to every other when it starts, and 2 when its timer fires.
fn world(kind: PartitionKind, in_flight: InFlight) -> World {
    let mut params = Params { partition_kinds: vec![kind], in_flight, ..quiet(NODES.into()) };
    params.faults.partitions = 1;
    let boots = |toy: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        ctx.broadcast(NodeId::all(NODES).filter(|node| *node != toy.me), 1);
        ctx.arm(1, 1);
    };
    let steps = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Input::Fired(_) => ctx.broadcast(NodeId::all(NODES).filter(|n| *n != toy.me), 2),
        input => listen(toy, input, ctx),
    };
    start(toys(params, boots, steps))
}

/// The messages 1 or 2 that can arrive, by sender and receiver.
fn arriving(world: &World, wanted: u8) -> Vec<(u8, u8)> {
    let wanted = number_of(&world.system.instance, wanted);
    let pairs = world.enabled().into_iter().filter_map(|action| match action.did {
        ActionKind::Deliver(from, to, msg) if msg == wanted => Some((from.0, to.0)),
        _ => None,
    });
    pairs.collect()
}

fn links(may: impl Fn(u8, u8) -> bool) -> Vec<(u8, u8)> {
    let pairs = (0..NODES).flat_map(|from| (0..NODES).map(move |to| (from, to)));
    pairs.filter(|(from, to)| from != to && may(*from, *to)).collect()
}

fn partitions(world: &World) -> Vec<Action> {
    let actions = world.enabled().into_iter();
    actions.filter(|action| matches!(action.did, ActionKind::Partition(_))).collect()
}

fn each(in_flight: InFlight, judge: impl Fn(&World, &World, &Blocks, &str)) {
    let kinds = [
        (PartitionKind::Split, 63),
        (PartitionKind::Isolate, 7),
        (PartitionKind::OneWay, 14),
        (PartitionKind::Bridge, 5),
        (PartitionKind::Ring, 1),
    ];
    for (kind, count) in kinds {
        let world = world(kind, in_flight);
        let partitions = partitions(&world);
        assert_eq!(partitions.len(), count, "{kind:?}");
        for partition in partitions {
            let words = world.system.instance.words(&partition);
            let mut during = world.after(&partition).unwrap();
            for n in 0..NODES {
                during = go(&during, &[&format!("n{n}'s timer 1 fires")]);
            }
            let healed = go(&during, &["the partition heals"]);
            judge(&during, &healed, &meaning(&words), &words);
        }
    }
}

#[test]
fn held_messages_wait_for_the_heal_and_so_do_those_sent_meanwhile() {
    each(InFlight::Held, |during, healed, blocks, words| {
        for msg in [1, 2] {
            assert_eq!(arriving(during, msg), links(|from, to| !blocks(from, to)), "{words}");
            assert_eq!(arriving(healed, msg), links(|_, _| true), "{words}");
        }
    });
}

#[test]
fn dropped_messages_are_gone_and_so_are_those_sent_meanwhile() {
    each(InFlight::Dropped, |during, healed, blocks, words| {
        for msg in [1, 2] {
            assert_eq!(arriving(during, msg), links(|from, to| !blocks(from, to)), "{words}");
            assert_eq!(arriving(healed, msg), links(|from, to| !blocks(from, to)), "{words}");
        }
    });
}

#[test]
fn delivered_messages_still_arrive_but_those_sent_meanwhile_are_lost() {
    each(InFlight::Delivered, |during, healed, blocks, words| {
        assert_eq!(arriving(during, 1), links(|_, _| true), "{words}");
        for world in [during, healed] {
            assert_eq!(arriving(world, 2), links(|from, to| !blocks(from, to)), "{words}");
        }
    });
}

#[test]
fn there_is_one_partition_at_a_time_within_the_budget_and_its_end_is_no_fault() {
    let mut params = quiet(2);
    params.faults.partitions = 2;
    let world = start(toys(params, |toy, _, ctx| ctx.send(N0, toy.me.0), listen));
    let partition = go(&world, &["partition: isolate n0"]);
    assert_eq!(words(&partition), ["n0 gets 0 from n0", "the partition heals"]);
    let heal =
        partition.enabled().into_iter().find(|action| action.did == ActionKind::Heal).unwrap();
    assert!(!heal.is_fault() && partition.can_go_on());
    let again =
        go(&partition, &["the partition heals", "partition: isolate n1", "the partition heals"]);
    assert!(!can(&again, "partition: isolate n0"), "two were allowed");
}

/// Not even when all other faults do.
#[test]
fn a_lasting_partition_never_ends() {
    let mut params = quiet(2).lasting(true);
    params.faults.partitions = 2;
    let world = start(toys(params, |toy, _, ctx| ctx.send(N0, toy.me.0), listen));
    let partition = go(&world, &["partition: isolate n0"]);
    assert_eq!(words(&partition), ["n0 gets 0 from n0"]);
    let asks = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Input::Call(call, _) => {
            ctx.send(NodeId(1), 7);
            ctx.reply(call, 0);
        }
        input => listen(toy, input, ctx),
    };
    let alone = |params: Params| params.clients(1).partitions(1).in_flight(InFlight::Held);
    let asked = |lasting| {
        let scenario = toys(alone(quiet(2)).lasting(lasting), |_, _, _| {}, asks);
        let reached = scenario
            .in_the_end("node 1 is asked", |system| system.nodes().any(|node| node.log == [7]));
        reached.check().verdict
    };
    assert_eq!(asked(false), Verdict::Holds);
    let Verdict::Violated(found) = asked(true) else { panic!("{:?}", asked(true)) };
    assert_eq!(found.property, "node 1 is asked");
}

/// It does not end earlier either when all faults do, and a run of the simulator waits for that.
#[test]
fn a_partition_lasts_as_long_as_the_shortest() {
    let clocks = Clocks::Perfect;
    let mut params = Params { clocks, shortest_partition: 2, scale: 2, ..quiet(2) };
    params.faults.partitions = 1;
    let partition = |params: &Params| {
        let world = start(toys(params.clone(), |_, _, _| {}, listen));
        go(&world, &["partition: isolate n0"])
    };
    let begun = partition(&params);
    let (heals, tick) = ("the partition heals", "tick 1");
    assert_eq!(words(&begun), [tick]);
    assert!(!can(&go(&begun, &[tick; 3]), heals));
    assert_eq!(words(&go(&begun, &[tick; 4])), [heals]);
    let (_, way) = begun.settled(9).expect("it becomes quiescent");
    assert_eq!(begun.system.instance.trace(&way), ["tick 4", heals]);
    params.shortest_partition = 0;
    assert_eq!(words(&partition(&params)), [heals]);
}
