//! Counters, sets and registers whose replicas merge without conflict.
//!
//! These are the PN-counter, the observed-remove set, and the last-writer-wins and multi-value
//! registers of <cite>Shapiro, Preguiça, Baquero and Zawirski, A comprehensive study of convergent
//! and commutative replicated data types (2011)</cite>. A replica applies an update to its own
//! state, and sends the whole state to the others.
//!
//! Guarantees: merging is commutative, associative and idempotent, and an update makes a state
//! greater. Monitors test these laws on all pairs and triples of the states that any replica has
//! had in a run. So replicas agree in the end, however messages are reordered and duplicated.
//! `membership/counter.rs` adds losses and crashes.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use seedbed::prelude::*;

use crate::parts::vector_clock::{self, Clock};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Bug {
    Sums,
    OneVector,
    NoTombstones,
    NoTieBreak,
    OneClock,
}

pub type Item = u32;

/// Of a counter these add or take 1. A register takes the item, or 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Op {
    Add(Item),
    Remove(Item),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Crdt {
    /// What each replica has added, and what it has taken.
    Counter(Clock, Clock),
    /// Each addition under the name of its call, and those that were removed.
    Set(BTreeSet<(Item, CallId)>, BTreeSet<(Item, CallId)>),
    /// The value after its stamp.
    LastWriter(u32, NodeId, Item),
    /// The values that no later write has seen, in order.
    MultiValue(Vec<(Item, Clock)>),
}

impl Crdt {
    pub fn value(&self) -> Vec<i64> {
        let sum = |clock| i64::from(vector_clock::rank(clock));
        let mut value = match self {
            Crdt::Counter(up, down) => vec![sum(up) - sum(down)],
            Crdt::Set(added, gone) => added.difference(gone).map(|it| it.0.into()).collect(),
            Crdt::LastWriter(.., item) => vec![(*item).into()],
            Crdt::MultiValue(values) => values.iter().map(|it| it.0.into()).collect(),
        };
        value.dedup();
        value
    }

    pub fn update(&mut self, me: NodeId, call: CallId, op: Op, bug: Option<Bug>) {
        let written = if let Op::Add(item) = op { item } else { 0 };
        match (&mut *self, op) {
            (Crdt::Counter(up, _), Op::Add(_)) => _ = vector_clock::tick(up, me),
            (Crdt::Counter(up, _), _) if bug == Some(Bug::OneVector) => up[me.index()] -= 1,
            (Crdt::Counter(_, down), _) => _ = vector_clock::tick(down, me),
            (Crdt::Set(added, _), Op::Add(item)) => _ = added.insert((item, call)),
            (Crdt::Set(added, _), Op::Remove(item)) if bug == Some(Bug::NoTombstones) => {
                added.retain(|it| it.0 != item)
            }
            (Crdt::Set(added, gone), Op::Remove(item)) => {
                gone.extend(added.iter().filter(|it| it.0 == item))
            }
            (Crdt::LastWriter(time, ..), _) => *self = Crdt::LastWriter(*time + 1, me, written),
            (Crdt::MultiValue(values), _) => {
                let mut clock = joined(values);
                vector_clock::tick(&mut clock, me);
                *values = vec![(written, clock)];
            }
        }
    }

    #[must_use]
    pub fn merged(&self, other: &Crdt, bug: Option<Bug>) -> Crdt {
        let mut merged = self.clone();
        match (&mut merged, other) {
            (Crdt::Counter(up, down), Crdt::Counter(ups, downs)) => {
                if bug == Some(Bug::Sums) {
                    up.iter_mut().zip(ups).for_each(|(ours, theirs)| *ours += theirs);
                }
                vector_clock::merge(up, ups);
                vector_clock::merge(down, downs);
            }
            (Crdt::Set(added, gone), Crdt::Set(more, fewer)) => {
                added.extend(more);
                gone.extend(fewer);
            }
            (Crdt::LastWriter(time, node, _), Crdt::LastWriter(then, by, _)) => {
                if *then > *time || then == time && *by > *node && bug != Some(Bug::NoTieBreak) {
                    return other.clone();
                }
            }
            (Crdt::MultiValue(values), Crdt::MultiValue(theirs)) => {
                let all = [&values[..], theirs].concat();
                let is_seen = |clock: &Clock| {
                    all.iter().any(|it| it.1 != *clock && vector_clock::covers(&it.1, clock))
                };
                values.clear();
                for (item, clock) in all.iter().filter(|it| !is_seen(&it.1)) {
                    let value = (
                        *item,
                        if bug == Some(Bug::OneClock) { joined(&all) } else { clock.clone() },
                    );
                    if let Err(place) = values.binary_search(&value) {
                        values.insert(place, value);
                    }
                }
            }
            _ => panic!("{self:?} and {other:?} are of different types"),
        }
        merged
    }
}

fn joined(values: &[(Item, Clock)]) -> Clock {
    let mut all = Clock::new();
    values.iter().for_each(|(_, clock)| vector_clock::merge(&mut all, clock));
    all
}

/// A replica knows its bug, so that monitors merge as it does.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Replica {
    state: Crdt,
    bug: Option<Bug>,
}

const CHANGES: Marker<NodeId> = Marker::new("a state changes");
const CONCURRENT: Marker<NodeId> = Marker::new("a merge does not just take what came");

impl Protocol for Replica {
    // The configuration is the first state.
    types!(Config = Crdt, Msg = Crdt, Op = Op, Ret = Vec<i64>);

    fn boot(ctx: &mut Context<Self>) -> Self {
        let bugs = [Bug::Sums, Bug::OneVector, Bug::NoTombstones, Bug::NoTieBreak, Bug::OneClock];
        Replica { state: ctx.config.clone(), bug: bugs.into_iter().find(|bug| ctx.has(*bug)) }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, op) => {
                self.state.update(ctx.me, call, op, self.bug);
                ctx.broadcast(ctx.others(), self.state.clone());
                ctx.reply(call, self.state.value());
            }
            Recv(from, theirs) => {
                self.state = self.state.merged(&theirs, self.bug);
                if self.state != theirs {
                    ctx.mark(CONCURRENT, from);
                }
            }
            Fired(()) | Cancel(_) => return,
        }
        ctx.mark(CHANGES, ctx.me);
    }
}

const LAWS: &str = "the laws of merging";
const OWN: &str = "a write returns its own value";
const AGREE: &str = "replicas agree";

/// Tests a replica's state against all that any replica has had.
fn laws(had: &mut Vec<(NodeId, Crdt)>, me: NodeId, replica: &Replica) -> Result<(), String> {
    let (new, merge) = (&replica.state, |a: &Crdt, b: &Crdt| a.merged(b, replica.bug));
    let place = had.partition_point(|(node, _)| *node <= me);
    if had[..place].last().is_some_and(|(node, last)| (*node, last) == (me, new)) {
        return Ok(());
    }
    had.insert(place, (me, new.clone()));
    for (node, old) in &*had {
        let both = merge(new, old);
        let law = match () {
            () if merge(new, new) != *new => "idempotent",
            () if both != merge(old, new) => "commutative",
            () if *node == me && both != *new => "monotonic",
            () if had.iter().any(|(_, it)| merge(&both, it) != merge(new, &merge(old, it))) => {
                "associative"
            }
            () => continue,
        };
        return Err(format!("it is not {law} for {new:?} and {old:?}"));
    }
    Ok(())
}

/// Each client adds an item, and removes the first client's.
pub fn scenarios() -> Vec<Scenario<Replica>> {
    let of = |name: &str, first| {
        Scenario::<Replica>::with_config(first)
            .named(format!("crdt/{name}"))
            .small(|world| world.nodes(2).calls(2).duplicates(1))
            .large(|world| world.nodes(3).clients(3).partitions(2).pauses(2))
            .workload(|it| {
                (
                    it.node(),
                    if it.number % 2 == 0 {
                        Op::Add(1 + u32::from(it.id % 2))
                    } else {
                        Op::Remove(1)
                    },
                )
            })
            .monitor_nodes(LAWS, Vec::new(), |had, event, node| match (event, node) {
                (Event::Marked(..), Some(node)) => laws(had, node.id, node),
                _ => Ok(()),
            })
            .in_the_end(AGREE, |system| {
                system.nodes().all(|it| Some(it.state()) == system.state(NodeId(0)))
            })
            .covers([CONCURRENT.name])
            .deployable()
    };
    let counter = of("counter", Crdt::Counter(Clock::new(), Clock::new()));
    let set = of("set", Crdt::Set(BTreeSet::new(), BTreeSet::new()));
    let last = of("last-writer", Crdt::LastWriter(0, NodeId(0), 0)).unaffected(["bridge"], OWN);
    let multi = of("multi-value", Crdt::MultiValue(Vec::new()))
        .large(|world| world.clients(2))
        .unaffected(["bridge"], OWN);
    vec![
        counter.clone().about("Additions and subtractions are counted apart, so both only grow."),
        counter.breaks(Bug::Sums, LAWS).about("Merging adds the counts: it is not idempotent."),
        counter
            .breaks(Bug::OneVector, LAWS)
            .about("A subtraction lowers a count, and a merge undoes it."),
        set.clone().about("A removal takes the additions that it has seen, and no concurrent one."),
        set.breaks(Bug::NoTombstones, AGREE).about("A removed item stays at other replicas."),
        last.clone().about("The highest stamp wins, and of equal ones the highest node."),
        last.breaks(Bug::NoTieBreak, LAWS)
            .about("Of equal stamps each keeps its own: it is not commutative."),
        multi.clone().about("Concurrent values are all kept, each with its own clock."),
        multi
            .breaks(Bug::OneClock, LAWS)
            .about("Concurrent values share one clock: it is not associative."),
    ]
}
