//! Worlds that use every effect, under each model of time and each kind of fault. The tests of the
//! model checker and of the simulator share them.

use seedbed::protocol::{Context, Input, NodeId};
use seedbed::scenario::Scenario;
use seedbed::world::{Clocks, InFlight, Links, Params, PartitionKind};

use crate::toys::{Toy, toys};

const NODES: u8 = 3;

/// Records everything that it can read at its start, and starts a timer.
fn busy_boot(toy: &mut Toy, disk: u8, ctx: &mut Context<Toy>) {
    toy.log.push(disk.into());
    toy.log.push(ctx.now());
    toy.log.push(ctx.left(&0).unwrap_or(1_000));
    toy.log.push(ctx.choose(2));
    ctx.arm(0, 3..=5);
    ctx.send(toy.me, 1);
    ctx.mark("boots", 0);
}

/// Uses every effect, makes choices, and reads its clock and its stopwatches. A call sends a
/// request (0) to every other node, with a message that nobody handles (9) in between. Each reply
/// (1 or 2) ends the latest call.
fn busy(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    match input {
        Input::Recv(from, 0) => {
            ctx.save(u8::try_from(toy.log.len() % 256).unwrap());
            let answer = 1 + u8::try_from(ctx.choose(2)).unwrap();
            ctx.send(from, answer);
        }
        Input::Recv(_, 9) => {}
        Input::Recv(_, answer) => {
            toy.log.push(answer.into());
            match toy.calls.pop() {
                Some(call) if answer == 1 => ctx.reply(call, answer),
                Some(call) => ctx.fail(call),
                None => {}
            }
        }
        Input::Fired(timer) => {
            toy.log.extend([u32::from(timer), ctx.now(), ctx.left(&0).unwrap_or(1_000)]);
            ctx.sync();
            if timer < 3 {
                ctx.arm(timer + 1, 1..=2);
                ctx.broadcast(NodeId::all(NODES).filter(|node| *node != toy.me), 0);
            }
        }
        Input::Call(call, _) => {
            toy.calls.push(call);
            for msg in [0, 9, 0] {
                ctx.broadcast(NodeId::all(NODES).filter(|node| *node != toy.me), msg);
            }
            ctx.item(call, 5);
            ctx.arm(1, 2);
        }
        Input::Cancel(call) => toy.calls.retain(|open| *open != call),
    }
}

/// A busy world, whose calls need not finish.
pub(crate) fn busy_world(params: &Params, links: Links, stopwatches: bool) -> Scenario<Toy> {
    let scenario = toys(params.clone(), busy_boot, busy);
    let scenario = scenario.links(links).may_block();
    let has_rare = params.faults.rare_timers > 0;
    let scenario = scenario.rare(move |timer| has_rare && timer % 2 == 0);
    if stopwatches { scenario.stopwatches() } else { scenario }
}

/// Every model of time: its name and its parameters.
pub(crate) fn kinds_of_time() -> [(&'static str, Params); 5] {
    let base = Params { nodes: NODES.into(), clients: 2, calls: 2, ..Params::default() };
    let clocks = Params { horizon: 20, skew: 1, jump: 2, pause: 4, patience: 2, ..base };
    let delay = Some((1, 3));
    let narrow = Params { delay, bandwidth: 2, shortest_partition: 3, ..clocks.clone() };
    [
        ("asynchronous", clocks.clone()),
        ("perfect", Params { clocks: Clocks::Perfect, ..clocks.clone() }),
        ("perfect, narrow links", Params { clocks: Clocks::Perfect, ..narrow }),
        ("perfect, bounded delay", Params { clocks: Clocks::Perfect, delay, ..clocks.clone() }),
        ("bounded", Params { clocks: Clocks::Bounded, drift: 1, delay, ..clocks }),
    ]
}

/// Gives a world a budget of one kind of fault.
type Budget = fn(&mut Params);

/// Every kind of fault: the simulator's name for it, and a budget.
fn kinds_of_fault() -> Vec<(&'static str, Budget)> {
    vec![
        ("losses", |n| n.faults.losses = 5),
        ("duplicates", |n| n.faults.duplicates = 5),
        ("partitions", |n| (n.faults.partitions, n.in_flight) = (2, InFlight::Held)),
        ("partitions", |n| (n.faults.partitions, n.in_flight) = (2, InFlight::Dropped)),
        ("partitions", |n| (n.faults.partitions, n.in_flight) = (2, InFlight::Delivered)),
        ("crashes", |n| n.faults.crashes = 3),
        ("crashes", |n| (n.faults.crashes, n.faults.torn, n.faults.lost_saves) = (3, 2, 2)),
        ("pauses", |n| n.faults.pauses = 3),
        ("jumps", |n| n.faults.jumps = 3),
        ("cancelled calls", |n| n.faults.cancels = 3),
        ("rare timers", |n| n.faults.rare_timers = 3),
        ("", |n| n.faults.joins = 1),
    ]
}

/// A model of time, a kind of fault, and an order of messages.
type Pairs = (&'static str, Params, &'static str, Budget, Links);

/// Worlds in which each model of time meets each kind of fault, and each of both meets each order
/// of messages.
pub(crate) fn pairs() -> Vec<Pairs> {
    let times = kinds_of_time().into_iter().enumerate();
    let with_each_fault = |(t, (time, params)): (usize, (&'static str, Params))| {
        let kinds = kinds_of_fault().into_iter().enumerate();
        kinds.map(move |(k, (kind, allow))| {
            let links = [Links::Unordered, Links::Fifo][(t + k) % 2];
            (time, params.clone(), kind, allow, links)
        })
    };
    times.flat_map(with_each_fault).collect()
}

/// Gives a world some of every kind of fault.
pub(crate) fn with_all_faults(mut params: Params) -> Params {
    kinds_of_fault().iter().for_each(|(_, allow)| allow(&mut params));
    params.partition_kinds = vec![
        PartitionKind::Split,
        PartitionKind::Isolate,
        PartitionKind::OneWay,
        PartitionKind::Bridge,
    ];
    params
}
