//! State-based CRDTs: counters, sets and registers whose replicas merge without conflicts.
//!
//! These are the PN-counter, the observed-remove set, the last-writer-wins register and the
//! multi-value register of <cite>Shapiro, Preguiça, Baquero and Zawirski, A Comprehensive Study of
//! Convergent and Commutative Replicated Data Types (2011)</cite>,
//! <https://hal.inria.fr/inria-00555588>. A replica applies an update to its own state, and sends
//! the whole state to the other replicas.
//!
//! Guarantees: merging is commutative, associative and idempotent, and updates are monotonic.
//! Monitors check these laws on all pairs and triples of the states that any replica has had in a
//! run. The replicas therefore converge. An update changes the value at its own replica as it would
//! change a sequential object, and returns the new value.
//!
//! Tolerates: reordering, delays, duplication, partitions, pauses. It handles neither message loss
//! nor crashes, unlike the protocol of `membership/counter.rs`.

mod words;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use models_parts::vector_clock::{self, Clock};
use seedbed::prelude::*;
use seedbed::scenario::Node;
use seedbed::{Shown, holds, show};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Bug {
    Sums,
    OneVector,
    NoTombstones,
    NoTieBreak,
    OneClock,
}

/// Bugs of a replica that leave its data type correct.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum ReplicaBug {
    /// A replica computes its response before it applies the update.
    AnswersFirst,
}

pub type Item = u32;

/// An update. On a counter, `Add` increments and `Remove` decrements. On a register, `Add` writes
/// the item and `Remove` writes 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Op {
    Add(Item),
    Remove(Item),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Crdt {
    /// A PN-counter: the increments and the decrements of each replica.
    #[doc(alias = "PN-counter")]
    Counter(Clock, Clock),
    /// An observed-remove set: the additions, each tagged with its call, and the tombstones.
    #[doc(alias = "OR-set")]
    Set(BTreeSet<(Item, CallId)>, BTreeSet<(Item, CallId)>),
    /// A last-writer-wins register: the timestamp, the writer and the value.
    #[doc(alias = "LWW-register")]
    LastWriter(u32, NodeId, Item),
    /// A multi-value register: the sorted values that no later write has seen, with their vector
    /// clocks.
    #[doc(alias = "MV-register")]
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

/// A replica. It stores its injected bug, so that monitors use the same merge function.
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
                let stale = ctx.has(ReplicaBug::AnswersFirst).then(|| self.state.value());
                self.state.update(ctx.me, call, op, self.bug);
                ctx.broadcast(ctx.others(), self.state.clone());
                ctx.reply(call, stale.unwrap_or_else(|| self.state.value()));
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

    fn node_role(_: NodeId, _: &Self::Config) -> Option<&'static str> {
        Some("replica")
    }

    fn show_msg(state: &Crdt) -> Shown {
        words::payload(state)
    }

    fn show_erased_op(op: &Op, first: &Crdt) -> Shown {
        words::operation(*op, first)
    }

    fn show_ret(value: &Vec<i64>) -> Shown {
        show!("Value({value:?})")
    }

    fn show_state(replica: &Self) -> Shown {
        words::payload(&replica.state)
    }
}

const LAWS: &str = "the laws of merging";
const OWN: &str = "a write returns its own value";
const AGREE: &str = "replicas agree";
const EFFECT: &str = "an update takes effect";

/// The value of a sequential object of the same type as `crdt`, after an update.
fn specified(crdt: &Crdt, before: &[i64], op: Op) -> Vec<i64> {
    let items = before.iter().copied();
    match (crdt, op) {
        (Crdt::Counter(..), Op::Add(_)) => vec![before[0] + 1],
        (Crdt::Counter(..), Op::Remove(_)) => vec![before[0] - 1],
        (Crdt::Set(..), Op::Add(item)) => {
            BTreeSet::from_iter(items.chain([item.into()])).into_iter().collect()
        }
        (Crdt::Set(..), Op::Remove(item)) => items.filter(|it| *it != i64::from(item)).collect(),
        (_, Op::Add(item)) => vec![item.into()],
        (_, Op::Remove(_)) => vec![0],
    }
}

/// Tests the response to each update. `values` has the value that each replica should have.
fn takes_effect(
    values: &mut BTreeMap<NodeId, Vec<i64>>,
    event: &Event<'_, Replica>,
    node: Option<&Node<'_, Replica>>,
) -> Result<(), String> {
    let Some(node) = node else { return Ok(()) };
    let value = values.entry(node.id).or_insert_with(|| node.config.value());
    match event {
        Event::Called(_, _, op) => *value = specified(node.config, value, **op),
        Event::Ended(call, Outcome::Ok(ret)) if ret != value => {
            return Err(format!("{call} returns {ret:?} instead of {value:?}"));
        }
        Event::Marked(..) => *value = node.state.value(),
        _ => {}
    }
    Ok(())
}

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
        let doubled = merge(new, new);
        if doubled != *new {
            return Err(words::law("merge(a, a) = a", &[("a", new), ("merge(a, a)", &doubled)]));
        }
        let (a, b, a_b) = (("a", new), ("b", old), ("merge(a, b)", &both));
        let swapped = merge(old, new);
        if both != swapped {
            let terms = [a, b, a_b, ("merge(b, a)", &swapped)];
            return Err(words::law("merge(a, b) = merge(b, a)", &terms));
        }
        if *node == me && both != *new {
            let law = format!("merge(a, b) = a, where {me} had b before a,");
            return Err(words::law(&law, &[a, b, a_b]));
        }
        for (_, third) in &*had {
            let (left, right) = (merge(&both, third), merge(new, &merge(old, third)));
            if left != right {
                let terms = [a, b, ("c", third), ("left", &left), ("right", &right)];
                return Err(words::law("merge(merge(a, b), c) = merge(a, merge(b, c))", &terms));
            }
        }
    }
    Ok(())
}

fn replicas_agree(system: &System<'_, Replica>) -> bool {
    let first = NodeId(0);
    let expected = system.state(first);
    system.nodes().all(|other| {
        holds!(
            Some(other.state()) == expected,
            "{first} has {}, but {} has {}",
            expected.map_or(show!("crashed"), Replica::show_state),
            other.id,
            Replica::show_state(&other)
        )
    })
}

/// The scenarios. Each client adds an item, and removes the first client's item.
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
            .in_the_end(AGREE, replicas_agree)
            .monitor_nodes(EFFECT, BTreeMap::new(), takes_effect)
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
        counter
            .clone()
            .about("Increments and decrements are counted separately, so both only grow."),
        counter.breaks(Bug::Sums, LAWS).about("Merge adds counts, so it is not idempotent."),
        counter
            .breaks(Bug::OneVector, LAWS)
            .about("A decrement lowers a replica's count, and a merge undoes it."),
        set.clone().about("A removal cancels only the additions that it has observed."),
        set.breaks(Bug::NoTombstones, AGREE)
            .about("Without tombstones, a removal does not spread."),
        last.clone().about("The highest timestamp wins, and the node id breaks ties."),
        last.breaks(Bug::NoTieBreak, LAWS).about(
            "On equal timestamps each replica keeps its value, so merge is not commutative.",
        ),
        multi.clone().about("All concurrent values are kept, each with its own vector clock."),
        multi
            .breaks(Bug::OneClock, LAWS)
            .about("Concurrent values share one vector clock, so merge is not associative."),
        set.breaks(ReplicaBug::AnswersFirst, EFFECT)
            .about("An update returns the value from before the update."),
    ]
}
