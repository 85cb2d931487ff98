//! Retransmissions on FIFO links, for safety properties: an over-approximation with finitely many
//! states.
//!
//! A retry or a heartbeat makes a FIFO queue of any length. So a queue here is a sequence of single
//! messages and *segments*. A segment is a set of messages, and means any number of them in any
//! order (a *simple regular expression*). In the state, its messages are flags with its number.
//!
//! After each step, each link ends in a segment with all that can be sent on it without any other
//! change: by a timer, or in answer to a message of a segment at the head of a link. A message of
//! such a segment may arrive at any time and is not consumed. A step of the search's own drops the
//! segment, and then what follows it may arrive.
//!
//! **Every state of the world is covered.** A step that changes nothing only sends what the last
//! segments contain, and every other step is taken here as it is there. Where a run ends, the
//! segments are empty. The converse fails, because a segment forgets which messages were sent
//! together. So a violation in this space is only a candidate.
//!
//! A loop of several steps, such as a retry with a pause, sends copies with changes between them.
//! So once a queue has more than a few copies of a message, all that repeats in it becomes
//! segments, too (*widening*).

use std::collections::{BTreeMap, BTreeSet};

use seedbed_support::small::by_insertion;
use seedbed_support::sorting::CompactSort;

use crate::protocol::NodeId;
use crate::world::{
    InFlightMessage, Instance, Interval, Msg, PacketKind, Part, Refused, Topic, Transition,
    TransitionKind, World,
};

use super::repeatable::{REPEATABLE_MAX, has_flags, may_repeat, repeatable_steps};

/// How many single copies of a message a link keeps, and how many segments in a row.
const COPIES_MAX: usize = 4;
const SEGMENTS_MAX: usize = 4;

/// A link, by its sender and its receiver. Each of its lanes has a queue of its own.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Link {
    from: NodeId,
    to: NodeId,
    lane: u64,
}

impl Link {
    fn of(flight: &InFlightMessage, instance: &Instance) -> Link {
        Link { from: flight.from, to: flight.to, lane: instance.lane(flight.msg).number }
    }
}

/// A part of a queue.
#[derive(Clone, PartialEq, Eq)]
enum Item {
    Single(Msg),
    Segment(BTreeSet<Msg>),
}

/// The queue of each link that has one, the head first.
struct Queues(BTreeMap<Link, Vec<Item>>);

impl Queues {
    fn of(world: &World) -> Queues {
        let mut queues: BTreeMap<Link, Vec<Item>> = BTreeMap::new();
        let link = |flight: &InFlightMessage| Link::of(flight, &world.system.instance);
        let is_same_segment = |one: &InFlightMessage, next: &InFlightMessage| {
            one.wait.stands() && one.wait == next.wait && link(one) == link(next)
        };
        for flights in world.waiting.flights.chunk_by(is_same_segment) {
            let InFlightMessage { msg, wait, .. } = flights[0];
            let segment = || Item::Segment(flights.iter().map(|flight| flight.msg).collect());
            let item = if wait.stands() { segment() } else { Item::Single(msg) };
            queues.entry(link(&flights[0])).or_default().push(item);
        }
        Queues(queues)
    }

    /// The messages in flight of a state with these queues.
    fn flights(&self, instance: &Instance) -> Vec<InFlightMessage> {
        let mut flights = Vec::new();
        for (link, queue) in &self.0 {
            let mut segments = 0;
            for item in queue {
                match item {
                    Item::Single(msg) => flights.push(copy(*link, *msg)),
                    Item::Segment(messages) => {
                        segments += 1;
                        let wait = Interval::batch(segments);
                        let flags = in_order(messages, instance).into_iter();
                        flights
                            .extend(flags.map(|msg| InFlightMessage { wait, ..copy(*link, msg) }));
                    }
                }
            }
        }
        flights
    }

    /// The segments at the heads of links.
    fn heads(&self) -> impl Iterator<Item = (Link, &BTreeSet<Msg>)> {
        self.0.iter().filter_map(|(link, queue)| match queue.first()? {
            Item::Segment(messages) => Some((*link, messages)),
            Item::Single(_) => None,
        })
    }

    /// Widens each queue with too many copies of a message, and joins segments that add nothing.
    fn widen(&mut self) {
        for queue in self.0.values_mut() {
            let mut copies: BTreeMap<Msg, usize> = BTreeMap::new();
            for item in queue.iter() {
                if let Item::Single(msg) = item {
                    *copies.entry(*msg).or_default() += 1;
                }
            }
            let has_too_many = copies.values().any(|count| *count > COPIES_MAX);
            for item in std::mem::take(queue) {
                match item {
                    Item::Segment(messages) if has_too_many => join_segment(queue, messages),
                    Item::Segment(messages) => push_segment(queue, messages),
                    Item::Single(msg) if has_too_many && copies[&msg] > 1 => {
                        join_segment(queue, by_insertion([msg]));
                    }
                    Item::Single(_) => queue.push(item),
                }
            }
        }
    }
}

/// Adds messages to the segment at the end of a queue, or appends one.
fn join_segment(queue: &mut Vec<Item>, messages: BTreeSet<Msg>) {
    match queue.last_mut() {
        Some(Item::Segment(last)) => last.extend(messages),
        _ => queue.push(Item::Segment(messages)),
    }
}

/// Appends a segment. Of two neighbours of which one contains the other, the larger means both.
fn push_segment(queue: &mut Vec<Item>, mut messages: BTreeSet<Msg>) {
    let is_segment = |item: &&Item| matches!(item, Item::Segment(_));
    while let Some(Item::Segment(last)) = queue.last() {
        let is_full = queue.iter().rev().take_while(is_segment).count() >= SEGMENTS_MAX;
        if !(is_full || last.is_subset(&messages) || last.is_superset(&messages)) {
            break;
        }
        messages.extend(last);
        queue.pop();
    }
    queue.push(Item::Segment(messages));
}

/// Messages in the order of their values, which does not depend on threads.
fn in_order(messages: &BTreeSet<Msg>, instance: &Instance) -> Vec<Msg> {
    let mut sorted = Vec::from_iter(messages.iter().copied());
    sorted.compact_sort_by(|one, other| instance.compare(*one, *other));
    sorted
}

fn copy(Link { from, to, .. }: Link, msg: Msg) -> InFlightMessage {
    InFlightMessage { from, to, msg, wait: Interval::ANY_TIME }
}

impl Queues {
    /// The search's own step that drops the segment at the head of a link. Without clocks no other
    /// ticks exist.
    fn drop_head(&self, link: Link) -> TransitionKind {
        let earlier_lanes = self.0.range(Link { lane: 0, ..link }..link).count() as u32;
        TransitionKind::Tick(
            earlier_lanes << 16 | u32::from(link.from.0) << 8 | u32::from(link.to.0),
        )
    }
}

/// Ends each link in a segment with all that can be sent on it without any other change.
pub fn close(world: &mut World) {
    let nodes = NodeId::all(world.system.instance.nodes());
    let repeating = Vec::from_iter(nodes.filter(|node| may_repeat(world, *node)));
    if repeating.is_empty() && !has_flags(world) && world.waiting.flights.len() <= COPIES_MAX {
        return;
    }
    let (instance, mut queues) = (&world.system.instance, Queues::of(world));
    queues.widen();
    let mut sendable: BTreeMap<Link, BTreeSet<Msg>> = BTreeMap::new();
    let mut answered = BTreeSet::new();
    let timers = repeating
        .into_iter()
        .flat_map(|node| repeatable_steps(world, Topic::Timers(node), None, false));
    let mut steps = Vec::from_iter(timers);
    loop {
        for flight in steps.drain(..).flat_map(|(_, sent)| sent) {
            let (link, receiver) = (Link::of(&flight, instance), world.system.state(flight.to));
            // A lane without a socket is discarded, unless its SYN is still in flight.
            if queues.0.contains_key(&link) || instance.machine.has_socket(receiver, flight.msg) {
                sendable.entry(link).or_default().insert(flight.msg);
            }
        }
        for (link, messages) in &sendable {
            push_segment(queues.0.entry(*link).or_default(), messages.clone());
        }
        for (link, messages) in queues.heads() {
            for msg in messages.iter().filter(|msg| answered.insert((link, **msg))) {
                steps.extend(repeatable_steps(
                    world,
                    Topic::Arrival(0),
                    Some(copy(link, *msg)),
                    false,
                ));
            }
        }
        // Answers to answers may have no end.
        if steps.is_empty() || answered.len() > REPEATABLE_MAX {
            break;
        }
    }
    world.waiting.flights = queues.flights(&world.system.instance);
}

/// Whether more messages can be sent again than a search looks at.
pub fn has_too_many(world: &World) -> bool {
    world.waiting.flights.iter().filter(|flight| flight.wait.stands()).count() > REPEATABLE_MAX
}

/// The actions that the segments at the heads of links add to those of the world.
pub fn actions(world: &World) -> Vec<Transition> {
    let mut actions = Vec::new();
    if !has_flags(world) {
        return actions;
    }
    let mut alone = world.clone();
    let queues = Queues::of(world);
    for (link, messages) in queues.heads() {
        for msg in in_order(messages, &world.system.instance) {
            alone.keep_only(Some(copy(link, msg)));
            alone.transitions_about(Topic::Arrival(0), &mut actions);
        }
        if without_head(world, link) != *world {
            actions.push(queues.drop_head(link).into());
        }
    }
    actions
}

fn without_head(world: &World, link: Link) -> World {
    let mut next = world.clone();
    let head = |flight: &InFlightMessage| {
        flight.wait == Interval::batch(1) && Link::of(flight, &world.system.instance) == link
    };
    next.waiting.flights.retain(|flight| !head(flight));
    next.waiting.marks.clear();
    next.waiting.replaced.clear();
    close(&mut next);
    next
}

/// The state after an action.
pub fn successor(world: &World, action: &Transition) -> Result<World, Refused> {
    let mut next = world.clone();
    let mut may_be_repeated = matches!(action.kind, TransitionKind::Fire(..));
    match action.kind {
        TransitionKind::Tick(_) => {
            let queues = Queues::of(world);
            let head = queues.heads().find(|(link, _)| queues.drop_head(*link) == action.kind);
            let (link, _) = head.ok_or_else(|| Refused("there are no old copies".to_owned()))?;
            return Ok(without_head(world, link));
        }
        TransitionKind::Deliver(from, to, msg) => {
            let head = world.waiting.lane_of(from, to, msg).start;
            let flights = &mut next.waiting.flights;
            let is_reset = world.system.instance.lane(msg).kind == PacketKind::Reset;
            may_be_repeated = !is_reset && flights.get(head).is_some_and(|it| it.wait.stands());
            if may_be_repeated {
                flights.insert(head, InFlightMessage { from, to, msg, wait: Interval::ANY_TIME });
            }
        }
        _ => {}
    }
    next.execute(action)?;
    let mut parts = Part::all(world.system.instance.nodes());
    if may_be_repeated && parts.all(|part| world.agrees(&next, part)) {
        // The last segments contain what it sends.
        next.waiting.flights.clone_from(&world.waiting.flights);
    } else {
        close(&mut next);
    }
    Ok(next)
}
