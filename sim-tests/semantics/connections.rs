//! Lanes, and connections: their order, their ends, their breaks and their windows.

use std::collections::BTreeSet;

use seedbed::check::CheckOptions;
use seedbed::connections::BREAKS;
use seedbed::prelude::*;
use seedbed::scenario::Link;
use seedbed::simulate::{Campaign, Scheduler};
use seedbed::world::{Clocks, World};

use crate::connections::script::Do::{Close, Connect, Exit, Send, SetReading, Write};
use crate::connections::script::Seen::{
    Accepted, Closed, Data, Received, Restart, Timer, WouldBlock, Writable, WriteFailed, Wrote,
};
use crate::connections::script::{Do, On, Script, Seen};
use crate::connections::scripted::{Peer, Recorded, Scripted, Sender, peers, senders};
use crate::toys::{N0, N1, go, words};

/// The logs with which a node can end a run.
#[track_caller]
fn ends<P: Scripted>(world: Scenario<P>, node: NodeId) -> BTreeSet<Vec<Seen>> {
    let outcomes = Recorded::new(world).checked(CheckOptions::full());
    outcomes.at_end.into_iter().filter_map(|mut logs| logs.swap_remove(node.index())).collect()
}

#[track_caller]
fn ends_without_timers<P: Scripted>(world: Scenario<P>, node: NodeId) -> BTreeSet<Vec<Seen>> {
    let without_timers = |log: Vec<Seen>| log.into_iter().filter(|seen| *seen != Timer).collect();
    ends(world, node).into_iter().map(without_timers).collect()
}

fn set(logs: &[&[Seen]]) -> BTreeSet<Vec<Seen>> {
    logs.iter().map(|log| log.to_vec()).collect()
}

fn on(event: On, operations: &[Do]) -> Script {
    vec![(event, operations.to_vec())]
}

/// `n0` opens a connection at the start and goes on with these operations. `n1` only listens.
fn client(operations: &[Do]) -> Scenario<Peer> {
    peers([on(On::Start, &[&[Connect(N1)], operations].concat()), Script::new()])
}

/// The orders in which `n1` can get its messages.
#[track_caller]
fn orders<P: Scripted>(world: Scenario<P>) -> Vec<Vec<u8>> {
    let message = |seen: Seen| match seen {
        Data(_, message) | Received(_, message) => Some(message),
        _ => None,
    };
    let messages = |log: Vec<Seen>| Vec::from_iter(log.into_iter().filter_map(message));
    BTreeSet::from_iter(ends(world, N1).into_iter().map(messages)).into_iter().collect()
}

#[test]
fn each_lane_is_fifo_and_lanes_overtake_each_other() {
    let world = senders([on(On::Start, &[Send(N1, 1), Send(N1, 2), Send(N1, 3)]), Script::new()]);
    assert_eq!(orders(world.clone()), [[1, 2, 3]]);
    let by_parity = world.lanes(|message| u32::from(message % 2));
    assert_eq!(orders(by_parity), [[1, 2, 3], [1, 3, 2], [2, 1, 3]]);
}

#[test]
fn messages_follow_accepted_in_order_even_across_a_partition() {
    let world = client(&[Write(0, 1), Write(0, 2)]);
    let whole = set(&[&[Accepted(0), Data(0, 1), Data(0, 2)]]);
    assert_eq!(ends(world.clone(), N1), whole);
    assert_eq!(ends(world.clone().partitions(1), N1), whole);
    let held = set(&[&[], &[Accepted(0)], &[Accepted(0), Data(0, 1)]]);
    assert_eq!(ends(world.partitions(1).lasting(), N1), &whole | &held);
}

#[test]
fn old_data_may_arrive_after_new() {
    let world = client(&[Write(0, 1), Close(0), Connect(N1), Write(1, 2)]);
    assert_eq!(orders(world), [[1, 2], [2, 1]]);
}

#[test]
fn a_close_follows_the_data_and_the_closing_node_gets_nothing_more() {
    let closes = on(On::Start, &[Connect(N1), Write(0, 1), Close(0)]);
    let world = peers([closes, on(On::Message, &[Write(0, 2)])]);
    assert_eq!(ends(world.clone(), N1), set(&[&[Accepted(0), Data(0, 1), Wrote(2), Closed(0)]]));
    assert_eq!(ends(world, N0), set(&[&[Wrote(1)]]));
}

#[test]
fn data_that_reaches_a_closed_end_resets_the_connection() {
    let closes = on(On::Start, &[Connect(N1), Write(0, 1), Close(0)]);
    assert_eq!(
        ends(peers([closes, on(On::Accepted, &[Write(0, 2)])]), N1),
        set(&[
            &[Accepted(0), Wrote(2), Data(0, 1), Closed(0)],
            &[Accepted(0), Wrote(2), Closed(0)]
        ])
    );
}

#[test]
fn a_close_with_unread_data_resets_the_connection() {
    let world = |reads| {
        let accepts = on(On::Accepted, &[SetReading(0, reads)]);
        let server = [accepts, on(On::Timer, &[Write(0, 2), Close(0)])].concat();
        let client = on(On::Start, &[Connect(N0), Write(0, 1)]);
        peers([server, client]).clocks(Clocks::Perfect).delay(0..=0)
    };
    assert_eq!(orders(world(true)), [[2]]);
    assert_eq!(orders(world(false)), [&[][..], &[2]]);
}

/// Traces of earlier releases count the effects of a close without its reset.
#[test]
fn the_reset_of_a_close_shifts_no_crash_of_a_stored_trace() {
    let accepts = on(On::Accepted, &[SetReading(0, false)]);
    let server = [accepts, on(On::Timer, &[Close(0), Connect(N1), Write(1, 2)])].concat();
    let client = on(On::Start, &[Connect(N0), Write(0, 1)]);
    let instance = peers([server, client]).crashes(1).torn(1).instance();
    let mut world = World::started(&instance, &[]).expect("it starts").0;
    while let Some(arrival) = words(&world).into_iter().find(|it| it.starts_with("n0 gets")) {
        world = go(&world, &[&arrival]);
    }
    let packets_after = |kept: u32| {
        let step = format!("n0's timer () fires, and crashes after {kept} of its effects");
        go(&world, &[&step]).waiting.flights.len()
    };
    // The FIN and a reset; then the new connection's SYN and reset, too.
    assert_eq!([1, 2, 3, 4].map(packets_after), [2, 2, 2, 4]);
}

#[test]
fn a_power_loss_breaks_a_closed_connection_and_a_crash_does_not() {
    let world = client(&[Write(0, 1), Close(0)]).crashes(1).schedule(|it| it.faulty_nodes([N0]));
    assert_eq!(orders(world.clone()), [[1]]);
    let logs = ends(world.clone().power_losses(1), N1);
    assert!(logs.iter().any(|log| log.contains(&Accepted(0)) && !log.contains(&Data(0, 1))));
    let campaign = Campaign::of_seeds(0..200).scheduler(Scheduler::Mix).refine().jobs(1);
    world.power_losses(1).always("any state", |_| true).campaign(campaign).assert_holds();
}

#[test]
fn a_break_loses_a_suffix_of_each_direction() {
    let world = client(&[Write(0, 1), Write(0, 2)]).fault_budget(BREAKS, 1);
    assert!(ends(world.clone(), N1).contains(&Vec::new()), "not even `Accepted` arrives");
    assert_eq!(orders(world), [&[][..], &[1], &[1, 2]]);
    let answers =
        peers([on(On::Accepted, &[Write(0, 1), Write(0, 2)]), on(On::Start, &[Connect(N0)])]);
    assert_eq!(orders(answers.fault_budget(BREAKS, 1)), [&[][..], &[1], &[1, 2]]);
}

#[test]
fn a_connection_may_break_in_the_step_that_closes_it() {
    let client = on(On::Timer, &[Connect(N1), Write(0, 1), Close(0)]);
    let world = peers([client, Script::new()]).fault_budget(BREAKS, 1);
    assert!(ends(world, N1).contains(&Vec::new()));
}

#[test]
fn a_connection_breaks_only_if_one_of_its_links_may_fail() {
    let client = on(On::Timer, &[Connect(N1), Write(0, 1), Close(0)]);
    let world = peers([client, Script::new(), Script::new()]).fault_budget(BREAKS, 1);
    let aimed = |link| orders(world.clone().schedule(|it| it.faulty_links([link])));
    assert_eq!(aimed(Link::between(N0, NodeId(2))), [[1]]);
    assert_eq!(aimed(Link::one_way(N1, N0)), [&[][..], &[1]]);
}

/// `n0` connects, and reacts to its timer in these ways. `n1` exits when it accepts.
fn with_exiting_server(timers: &[&[Do]]) -> Scenario<Peer> {
    let mut client = on(On::Start, &[Connect(N1)]);
    client.extend(timers.iter().map(|operations| (On::Timer, operations.to_vec())));
    peers([client, on(On::Accepted, &[Exit])])
}

#[test]
fn an_idle_end_need_not_notice_a_break_without_keep_alive() {
    let world = with_exiting_server(&[]);
    assert_eq!(ends(world.clone(), N0), set(&[&[], &[Closed(0)]]));
    assert_eq!(ends(world.schedule(|it| it.keep_alive(5)), N0), set(&[&[Closed(0)]]));
}

#[test]
fn a_write_after_a_break_succeeds_and_is_followed_by_closed() {
    // The break reaches `n0` at the time 2, and it writes at 3.
    let world = with_exiting_server(&[&[], &[], &[Write(0, 1)]]);
    assert_eq!(
        ends_without_timers(world.clocks(Clocks::Perfect).delay(1..=1), N0),
        set(&[&[Wrote(1), Closed(0)], &[Closed(0), WriteFailed(1)]])
    );
}

#[test]
fn a_blocked_writer_notices_a_break() {
    let client = on(On::Start, &[Connect(N1), Write(0, 1), Write(0, 2)]);
    let world = peers([client, on(On::Accepted, &[Exit])]).schedule(|it| it.window(1));
    assert_eq!(ends(world, N0), set(&[&[Wrote(1), WouldBlock(2), Closed(0)]]));
}

#[test]
fn closed_comes_within_a_round_trip_of_the_write_or_within_keep_alive() {
    // The timer fires at each unit. The server exits at 1, which the client can know at 2.
    let latest = |world: Scenario<Peer>| {
        let time_of_closed = |log: Vec<Seen>| {
            let closed = log.iter().position(|seen| *seen == Closed(0)).expect("it notices");
            log[..closed].iter().filter(|seen| **seen == Timer).count()
        };
        let logs = ends(world.clocks(Clocks::Perfect).delay(1..=1), N0);
        logs.into_iter().map(time_of_closed).max()
    };
    let mut timers: [&[Do]; 9] = [&[]; 9];
    assert_eq!(latest(with_exiting_server(&timers).schedule(|it| it.keep_alive(5))), Some(2 + 5));
    timers[2] = &[Write(0, 1)];
    assert_eq!(latest(with_exiting_server(&timers)), Some(3 + 2));
}

#[test]
fn a_connection_belongs_to_one_incarnation() {
    let world = client(&[Write(0, 1), Write(0, 2)]).crashes(1);
    let whole = [Accepted(0), Data(0, 1), Data(0, 2)];
    assert_eq!(
        ends(world.clone().schedule(|it| it.faulty_nodes([N1])), N1),
        set(&[&whole, &[Restart], &[&[Restart], &whole[..]].concat()])
    );
    assert_eq!(orders(world.schedule(|it| it.faulty_nodes([N0]))), [&[][..], &[1], &[1, 2]]);
}

#[test]
fn a_node_that_is_down_refuses_a_connection() {
    // `n0` connects when it knows that `n1` is down for good.
    let client = on(On::Closed, &[Connect(N1)]);
    let world = peers([client, on(On::Start, &[Connect(N0)])]).crashes(1);
    let world = world.schedule(|it| it.faulty_nodes([N1]).crash_stop([N1]));
    assert_eq!(ends(world, N0), set(&[&[], &[Accepted(0)], &[Accepted(0), Closed(0), Closed(1)]]));
}

#[test]
fn a_full_window_blocks_until_a_message_is_read() {
    let start = on(On::Start, &[Connect(N1), Write(0, 1), Write(0, 2), Write(0, 3)]);
    let client = [start, on(On::Writable, &[Write(0, 3)])].concat();
    let world = |server| peers([client.clone(), server]).schedule(|it| it.window(2));
    assert_eq!(
        ends(world(Script::new()), N0),
        set(&[&[Wrote(1), Wrote(2), WouldBlock(3), Writable(0), Wrote(3)]])
    );
    let stalled = world(on(On::Accepted, &[SetReading(0, false)]));
    assert_eq!(ends(stalled, N0), set(&[&[Wrote(1), Wrote(2), WouldBlock(3)]]));
}

#[test]
fn the_window_of_a_broken_connection_fills_too() {
    let world = with_exiting_server(&[&[Write(0, 1), Write(0, 2)]]).schedule(|it| it.window(1));
    assert_eq!(
        ends(world, N0),
        set(&[
            &[Timer, Wrote(1), WouldBlock(2), Closed(0)],
            &[Closed(0), Timer, WriteFailed(1), WriteFailed(2)]
        ])
    );
}

#[test]
fn a_node_that_does_not_read_keeps_messages_and_the_close_until_a_break() {
    let client = on(On::Start, &[Connect(N1), Write(0, 1), Write(0, 2), Close(0)]);
    let server = [on(On::Accepted, &[SetReading(0, false)]), on(On::Timer, &[SetReading(0, true)])];
    let world = peers([client, server.concat()]).clocks(Clocks::Perfect).delay(0..=0);
    let whole = [Accepted(0), Timer, Data(0, 1), Data(0, 2), Closed(0)];
    assert_eq!(ends(world.clone(), N1), set(&[&whole]));
    let discarded = vec![Accepted(0), Timer, Closed(0)];
    assert!(ends(world.fault_budget(BREAKS, 1), N1).contains(&discarded));
}

#[test]
fn a_write_to_a_closed_connection_is_an_error() {
    assert_eq!(ends(client(&[Close(0), Write(0, 1), Close(0)]), N0), set(&[&[WriteFailed(1)]]));
    let told = peers([on(On::Start, &[Connect(N1), Close(0)]), on(On::Closed, &[Write(0, 1)])]);
    assert_eq!(ends(told, N1), set(&[&[Accepted(0), Closed(0), WriteFailed(1)]]));
}

/// `n0` sends 1 and 2 to a node at the start, and 3 later.
fn three_messages(to: NodeId) -> Scenario<Sender> {
    let sender = [on(On::Start, &[Send(to, 1), Send(to, 2)]), on(On::Timer, &[Send(to, 3)])];
    senders([sender.concat(), Script::new()]).schedule(|it| it.connections(true))
}

#[test]
fn a_protocol_that_only_sends_connects_again_after_a_break() {
    assert_eq!(orders(three_messages(N1)), [[1, 2, 3]]);
    let on_one: [&[u8]; 4] = [&[], &[1], &[1, 2], &[1, 2, 3]];
    let on_two: [&[u8]; 5] = [&[1, 3], &[1, 3, 2], &[3], &[3, 1], &[3, 1, 2]];
    assert_eq!(orders(three_messages(N1).fault_budget(BREAKS, 1)), [&on_one[..], &on_two].concat());
}

#[test]
fn messages_of_a_node_to_itself_need_no_connection() {
    assert_eq!(
        ends_without_timers(three_messages(N0).fault_budget(BREAKS, 1), N0),
        set(&[&[Received(N0, 1), Received(N0, 2), Received(N0, 3)]])
    );
}
