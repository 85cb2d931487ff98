//! A producer and a consumer on two machines, with a bounded buffer between them.
//!
//! This is Dijkstra's bounded buffer with the call semantics of <cite>Spector, Performing Remote
//! Operations Efficiently on a Local Computer Network (CACM 1982)</cite>. The buffer, a [`Belt`],
//! is on the disk of node 0, the consumers' machine. A producer *waits* while the buffer is full,
//! and a consumer while it is empty. An operation that ends either condition *signals* the other
//! side.
//!
//! Under message loss, an item arrives *at most once* if it is sent once, and *at least once* if it
//! is retransmitted until it is acknowledged. It arrives *exactly once* if the buffer also records
//! each producer's last item. Only then is the channel linearizable, under message loss,
//! duplication, partitions, pauses and crashes.
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, pauses, crashes, torn steps, lost
//! saves, cancels. The item of a cancelled send may still arrive. An item is gone if a torn step
//! takes it from the buffer and does not return it.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use seedbed::judge::object::{Channel, channel};
use seedbed::prelude::*;
use seedbed::scenario::Assumption::{NoCrash, NoLoss, NoPartition, NoPause, NoTornStep};
use seedbed::scenario::{Client, HistoryForm};
use seedbed::{Shown, holds, show};

use crate::parts::{recovery, worlds};

const BELT: NodeId = NodeId(0);

pub type Item = u32;
pub type Op = channel::Op<Item>;
pub type Ret = channel::Ret<Item>;

#[derive(Debug, PartialEq)]
pub enum Bug {
    NoWait,
    NoSignal,
}

/// The delivery semantics.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Once {
    /// At most once: a send returns even if it is not acknowledged in time.
    AtMost,
    AtLeast,
    Exactly,
}

#[derive(Clone, Debug)]
pub struct Config {
    pub length: usize,
    pub once: Once,
    pub timeout: u32,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Msg {
    Put(CallId, Item),
    Taken(CallId),
}

/// The bounded buffer, which is on disk.
#[doc(alias = "bounded buffer")]
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Belt {
    items: Vec<Item>,
    /// The last call of each process whose item was put.
    last: Vec<CallId>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Machine {
    /// The producers that wait for space in the buffer.
    producers: Vec<(NodeId, CallId, Item)>,
    consumers: Vec<CallId>,
    /// The open calls of this machine's producers.
    sends: Vec<(CallId, Item)>,
}

const FULL: Marker<Item> = Marker::new("a producer waits");
const OVERDUE: Marker<Item> = Marker::new("an acknowledgement is overdue");

impl Protocol for Machine {
    types!(Config = Config, Msg = Msg, Timer = (CallId, Item), Disk = Belt, Op = Op, Ret = Ret);

    fn boot(ctx: &mut Context<Self>) -> Self {
        recovery::sync_at_boot(ctx);
        Machine::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let Config { once, timeout, .. } = *ctx.config;
        match input {
            Call(call, Op::Send(item)) => {
                self.sends.push((call, item));
                ctx.send(BELT, Msg::Put(call, item));
                ctx.arm((call, item), timeout);
            }
            Fired((call, item)) => {
                ctx.mark(OVERDUE, item);
                if once == Once::AtMost {
                    return self.sent(call, ctx);
                }
                ctx.send(BELT, Msg::Put(call, item));
                ctx.arm((call, item), timeout);
            }
            Recv(_, Msg::Taken(call)) => self.sent(call, ctx),
            Recv(from, Msg::Put(call, item)) => {
                let is_later = |it: &CallId| it.process == call.process && it.number >= call.number;
                if once != Once::AtLeast && ctx.disk().last.iter().any(is_later) {
                    ctx.send(from, Msg::Taken(call));
                } else if !self.producers.contains(&(from, call, item)) {
                    self.producers.push((from, call, item));
                    while self.put(ctx) || !ctx.has(Bug::NoSignal) && self.take(ctx) {}
                }
            }
            Call(call, Op::Receive) if ctx.me == BELT => {
                self.consumers.push(call);
                while self.take(ctx) || self.put(ctx) {}
            }
            Call(call, _) => ctx.fail(call),
            Cancel(call) => self.consumers.retain(|other| *other != call),
        }
    }

    fn node_role(node: NodeId, _: &Self::Config) -> Option<&'static str> {
        Some(if node == BELT { "buffer" } else { "producer" })
    }

    fn show_msg(msg: &Self::Msg) -> Shown {
        match msg {
            Msg::Put(call, item) => show!(Put { call, item }),
            Msg::Taken(call) => show!(PutAck { call }),
        }
    }

    fn show_timer((call, item): &Self::Timer) -> Shown {
        show!("acknowledgement timeout" { call, item })
    }

    fn show_disk(belt: &Belt) -> Shown {
        show!(Buffer { items: belt.items, last_puts: belt.last })
    }

    fn show_state(state: &Self) -> Shown {
        let puts = state.producers.iter().map(|(from, call, item)| show!(Put { from, call, item }));
        let sends = state.sends.iter().map(|(call, item)| show!(Send { call, item }));
        show!(Machine {
            waiting_producers: Vec::from_iter(puts),
            waiting_consumers: state.consumers,
            pending_sends: Vec::from_iter(sends),
        })
    }
}

impl Machine {
    fn sent(&mut self, call: CallId, ctx: &mut Context<Self>) {
        for send in self.sends.extract_if(.., |it| it.0 == call) {
            ctx.disarm(send);
            ctx.reply(call, Ret::Done);
        }
    }

    /// Lets the first producer go on, if it can.
    fn put(&mut self, ctx: &mut Context<Self>) -> bool {
        let Some(&(from, call, item)) = self.producers.first() else { return false };
        let mut belt = ctx.disk().clone();
        if belt.items.len() >= ctx.config.length && !ctx.has(Bug::NoWait) {
            ctx.mark(FULL, item);
            return false;
        }
        self.producers.remove(0);
        belt.items.push(item);
        belt.last.retain(|it| it.process != call.process || it.number > call.number);
        belt.last.push(call);
        ctx.save(belt);
        ctx.sync();
        ctx.send(from, Msg::Taken(call));
        true
    }

    /// Lets the first consumer go on, if it can.
    fn take(&mut self, ctx: &mut Context<Self>) -> bool {
        let mut belt = ctx.disk().clone();
        if belt.items.is_empty() || self.consumers.is_empty() {
            return false;
        }
        let item = belt.items.remove(0);
        ctx.save(belt);
        ctx.sync();
        ctx.reply(self.consumers.remove(0), Ret::Item(item));
        true
    }
}

const AT_MOST: &str = "no item arrives twice";
const AT_LEAST: &str = "each sent item arrives";
const PROGRESS: &str = "a call waits only for a full or empty buffer";

/// Even clients consume as much as odd ones produce. The producers are spread over all nodes but
/// the buffer's.
fn produce_or_consume(client: &Client<'_, Machine>) -> (NodeId, Op) {
    let machine = NodeId(1 + (u32::from(client.id / 2) % (client.params.nodes - 1)) as u8);
    match client.id % 2 {
        0 => (BELT, Op::Receive),
        _ => (machine, Op::Send(client.unique())),
    }
}

fn belt(name: &str, once: Once) -> Scenario<Machine> {
    Scenario::<Machine>::with_config(Config { length: 1, once, timeout: 0 })
        .named(format!("remote-channel/{name}"))
        .small(|world| worlds::cut(world).nodes(2).calls(3).pause(1))
        .large(|world| worlds::rough(world).clients(4).calls(5))
        .configure(|config, world| config.timeout = worlds::timeout(world))
        .needs("a belt with a length of at least 1", |config, _| config.length > 0)
        .nodes_min(2)
        .workload(produce_or_consume)
        .may_block()
        .covers([FULL.name, OVERDUE.name])
        .deployable()
}

fn at_most(scenario: Scenario<Machine>) -> Scenario<Machine> {
    scenario.monitor(AT_MOST, BTreeSet::new(), |got, event| match event {
        Event::Ended(_, Outcome::Ok(Ret::Item(item))) if !got.insert(*item) => {
            Err(format!("item {item} is received a second time"))
        }
        _ => Ok(()),
    })
}

fn at_least(scenario: Scenario<Machine>) -> Scenario<Machine> {
    scenario.history(HistoryForm::ProgramOrder).in_the_end(AT_LEAST, |system| {
        let Some(machine) = system.state(BELT) else { return holds!(false, "{BELT} is down") };
        // What is left when the consumers are done is as good as received.
        let left = machine.producers.iter().map(|it| &it.2).chain(&system.durable(BELT).items);
        let left: Vec<_> = left.filter(|_| machine.consumers.is_empty()).collect();
        let calls = || system.history.entries();
        calls().all(|call| match (call.op, call.ret) {
            (Op::Send(item), Some(_)) => holds!(
                left.contains(&item) || calls().any(|it| it.ret == Some(&Ret::Item(*item))),
                "Send({item}) has returned, but no call has received the item; {BELT} has the \
                 items {:?} and the waiting consumers {:?}",
                system.durable(BELT).items,
                machine.consumers
            ),
            _ => true,
        })
    })
}

/// Whether each open call has a reason to wait: a receive for an item, and a send for space for an
/// item that is not in the buffer yet. No consumer may have been refused instead.
fn waits_with_reason(system: &System<'_, Machine>) -> bool {
    let (Belt { items, last }, capacity) = (system.durable(BELT), system.config.length);
    let has_reason = |(call, node): (CallId, NodeId)| match node {
        BELT => holds!(items.is_empty(), "the receive {call} waits, but {BELT} has {items:?}"),
        _ => holds!(
            items.len() == capacity && !last.contains(&call),
            "the send {call} waits, but {BELT} has {items:?} with a capacity of {capacity}, and \
             its last puts are {last:?}"
        ),
    };
    let is_accepted = |client| {
        let is_refused = matches!(system.last(client), Some((_, Outcome::Failed)));
        holds!(!is_refused, "the last receive of a consumer at {BELT} has failed")
    };
    system.clients.iter().filter_map(|client| client.open).all(has_reason)
        && (0..system.clients.len()).step_by(2).all(is_accepted)
}

/// Client 3 first tries to receive at its own machine, which has no buffer.
fn all_faults() -> Scenario<Machine> {
    at_most(belt("all-faults", Once::Exactly))
        .about("Despite crashes and cancellations, a call waits only while the buffer makes it.")
        .small(|world| world.calls(2).cancels(1))
        .large(|world| worlds::crashing(world).nodes(3).cancels(3))
        .workload(|client| match (client.id, client.number) {
            (3, 0) => (NodeId(1), Op::Receive),
            _ => produce_or_consume(client),
        })
        .linearizable(Channel::new(1))
        .in_the_end(PROGRESS, waits_with_reason)
}

/// Adds that each sent item arrives, unless a crash may take an item with its consumer.
fn at_least_without_crashes(scenario: Scenario<Machine>) -> Scenario<Machine> {
    match scenario.params.faults.crashes {
        0 => at_least(scenario).history(HistoryForm::RealTime),
        _ => scenario,
    }
}

/// A large world with delays, but without faults.
fn lossless(_: Params) -> Params {
    worlds::timed(Params::default()).delay(0..=2).nodes(2).clients(4).calls(5)
}

pub fn scenarios() -> Vec<Scenario<Machine>> {
    let exactly = belt("exactly-once", Once::Exactly)
        .about("Items are retransmitted until acknowledged, and the buffer drops duplicates.")
        .linearizable(Channel::new(1));
    let served = at_most(at_least(exactly.clone())).history(HistoryForm::RealTime);
    vec![
        served.clone().assumes(AT_LEAST, &[NoTornStep]),
        served
            .breaks(Bug::NoWait, "linearizable")
            .about("A producer does not wait, and the buffer overflows."),
        served
            .breaks(Bug::NoSignal, AT_LEAST)
            .about("A producer does not signal, so a consumer waits although there is an item."),
        at_most(belt("at-most-once", Once::AtMost))
            .about("Each item is sent once, and none arrives twice."),
        at_least(belt("loses", Once::AtMost))
            .violates(AT_LEAST)
            .about("At most once: a partition loses an item."),
        at_least(belt("at-least-once", Once::AtLeast))
            .assumes(AT_LEAST, &[NoTornStep])
            .about("Each item is retransmitted until it arrives."),
        at_most(belt("repeats", Once::AtLeast))
            .violates(AT_MOST)
            .about("At least once: a late or lost acknowledgement duplicates an item."),
        exactly
            .variant("crashes")
            .about("The buffer is on disk, so a crash loses only the items of pending calls.")
            .small(|world| world.partitions(0).crashes(1).torn(1).power_losses(1))
            .large(worlds::crashing),
        all_faults().adapt(at_least_without_crashes),
        all_faults()
            .breaks(Bug::NoSignal, PROGRESS)
            .named("remote-channel/lost-wakeup")
            .about("Without a signal, a receive stays blocked although the buffer is full."),
        at_most(belt("overtaken", Once::AtMost))
            .about("An item overtakes an earlier one whose send timed out, and still arrives once.")
            .small(|world| world.calls(4).partitions(0).duplicates(1))
            .asynchronous(),
        belt("lossless", Once::AtLeast)
            .assumes(PROGRESS, &[NoLoss, NoPartition, NoTornStep])
            .about("Without message loss, a send returns as soon as its item is in the buffer.")
            .small(|world| world.partitions(0))
            .large(lossless)
            .covers([FULL.name])
            .in_the_end(PROGRESS, waits_with_reason),
        at_least(belt("sent-once", Once::AtMost))
            .assumes(AT_LEAST, &[NoLoss, NoPartition, NoPause, NoCrash])
            .about("Without message loss, an item that is sent only once arrives.")
            .small(|world| world.partitions(0))
            .large(lossless)
            .covers([FULL.name]),
    ]
}
