//! Maps of vectors that work from the top down, one value at a time.
//!
//! A *transducer* reads a value, writes another, and hands the remainder to the next transducer. It
//! may have no output for a value, or several.

use std::ops::Range;

use crate::check::state::ids::{ChangeId, CommonId, NodeSet, TransducerId, ValueId};
use crate::check::state::interner::Table;
use crate::protocol::NodeId;
use crate::world::{DigestMap, EffectSink, InFlightMessage, Partition, Topic, TransitionKind};

use super::Symbolic;
use super::diagram::{Edge, Set};
use super::recurrence::Move;
use super::variables::{Level, Variable};

/// The cost of an output that the interpreter computes, in visits of edges.
const WORK_OF_OUTPUT: u64 = 30;

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub enum LinkFault {
    Loss,
    Duplicate,
}

impl LinkFault {
    pub fn of(kind: TransitionKind) -> LinkFault {
        if matches!(kind, TransitionKind::Lose(..)) {
            LinkFault::Loss
        } else {
            LinkFault::Duplicate
        }
    }
}

/// What a tick has to know of the key, and of the variables above.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Tick {
    /// The partition, if it holds messages.
    pub holding_partition: Option<Partition>,
    /// The nodes above that take no messages.
    pub deaf: NodeSet,
    /// The nodes below that have an urgent message. Time passes only if they take no messages.
    pub awaited: NodeSet,
    /// Whether the states may be left out whose tick is in no cycle.
    pub is_for_cycles: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub enum Transducer {
    Identity,
    /// Changes the links at one level.
    Change {
        level: Level,
        change: ChangeId,
        next: TransducerId,
    },
    Tick(Tick),
    /// Drops the messages that a partition blocks.
    Cut(Partition),
    /// Hits any one message.
    Fault(LinkFault),
    /// Keeps only what a property can read of some nodes. All other values become the first.
    Project(NodeSet),
}

/// A value, and the transducer for the remainder.
pub type Output = (ValueId, TransducerId);

/// The outputs for one value that have yet to be taken.
pub struct Outputs {
    single: Option<Output>,
    listed: Range<usize>,
}

pub struct Transducers {
    pub table: Table<Transducer, TransducerId>,
    outputs: Vec<Output>,
    spans: DigestMap<(TransducerId, Level, ValueId), Range<u32>>,
}

impl Transducers {
    pub fn new() -> Transducers {
        let mut table = Table::default();
        assert_eq!(TransducerId::IDENTITY, table.intern(Transducer::Identity));
        Transducers { table, outputs: Vec::new(), spans: DigestMap::default() }
    }

    /// A transducer that agrees with this one on all states that are in a cycle.
    pub fn for_cycles(&mut self, id: TransducerId) -> TransducerId {
        let Transducer::Tick(tick) = **self.table.value(id) else { return id };
        self.table.intern(Transducer::Tick(Tick { is_for_cycles: true, ..tick }))
    }

    #[inline]
    fn next(&self, outputs: &mut Outputs) -> Option<Output> {
        outputs.single.take().or_else(|| Some(self.outputs[outputs.listed.next()?]))
    }

    /// Whether a vector that ends with this transducer has an image.
    fn accepts(&self, id: TransducerId) -> bool {
        !matches!(**self.table.value(id), Transducer::Fault(_))
    }
}

fn bit(node: NodeId) -> NodeSet {
    1 << node.0
}

impl Symbolic<'_> {
    /// The images of the vectors of a set, which begin at `level`.
    pub(super) fn image(&mut self, set: Set, level: Level, id: TransducerId) -> Set {
        if id == TransducerId::IDENTITY {
            return set;
        }
        if set.is_leaf() {
            return if self.transducers.accepts(id) { set } else { Set::EMPTY };
        }
        if let Some(known) = self.caches.images.get((set, id)) {
            return known;
        }
        let draft = self.diagram.draft();
        for place in self.diagram.visit(set) {
            let Edge { value, rest } = self.diagram.edge(place);
            let mut outputs = self.outputs(id, level, value);
            while let Some((value, next)) = self.transducers.next(&mut outputs) {
                let rest = self.image(rest, level + 1, next);
                self.diagram.push(value, rest);
            }
        }
        let image = self.diagram.finish_unsorted(draft);
        self.caches.images.insert((set, id), image, self.diagram.cache_size());
        image
    }

    /// The vectors of a set that have an image among the `targets`.
    pub(super) fn preimage(
        &mut self,
        set: Set,
        targets: Set,
        level: Level,
        id: TransducerId,
    ) -> Set {
        if id == TransducerId::IDENTITY {
            return self.diagram.intersection(set, targets);
        }
        if set.is_leaf() || targets.is_leaf() {
            return if self.transducers.accepts(id) { set.min(targets) } else { Set::EMPTY };
        }
        if let Some(known) = self.caches.preimages.get((set, targets, id)) {
            return known;
        }
        let draft = self.diagram.draft();
        for place in self.diagram.visit(set) {
            let Edge { value, rest } = self.diagram.edge(place);
            let mut found = Set::EMPTY;
            let mut outputs = self.outputs(id, level, value);
            while let Some((output, next)) = self.transducers.next(&mut outputs) {
                let more =
                    self.preimage(rest, self.diagram.child(targets, output), level + 1, next);
                found = self.diagram.union(found, more);
            }
            self.diagram.push(value, found);
        }
        let preimage = self.diagram.finish(draft);
        self.caches.preimages.insert((set, targets, id), preimage, self.diagram.cache_size());
        preimage
    }

    #[inline]
    fn outputs(&mut self, id: TransducerId, level: Level, value: ValueId) -> Outputs {
        if let Transducer::Change { level: own, change, next } = **self.transducers.table.value(id)
        {
            let single = if own == level {
                self.encoding.links.changed(value, change).map(|value| (value, next))
            } else {
                Some((value, id))
            };
            return Outputs { single, listed: 0..0 };
        }
        let span = match self.transducers.spans.get(&(id, level, value)) {
            Some(known) => known.clone(),
            None => self.list_outputs(id, level, value),
        };
        Outputs { single: None, listed: span.start as usize..span.end as usize }
    }

    #[cold]
    fn list_outputs(&mut self, id: TransducerId, level: Level, value: ValueId) -> Range<u32> {
        self.diagram.work += WORK_OF_OUTPUT;
        let transducer = **self.transducers.table.value(id);
        let outputs = match (transducer, self.encoding.variables.at(level)) {
            (Transducer::Tick(tick), Variable::Node(node)) => {
                Vec::from_iter(self.tick_node(tick, node, value))
            }
            (Transducer::Tick(tick), Variable::Links) => {
                Vec::from_iter(self.tick_links(tick, level, value))
            }
            (Transducer::Cut(partition), Variable::Links) => {
                let mut pending = self.encoding.links.pending(value);
                pending.cut_off(&|from, to| self.instance.cuts(partition, from, to));
                vec![(self.encoding.links.intern(pending.flights), transducer)]
            }
            (Transducer::Fault(fault), Variable::Links) => {
                let hit = self.after_link_fault(fault, value).into_iter();
                hit.map(|it| (it, Transducer::Identity)).chain([(value, transducer)]).collect()
            }
            (Transducer::Project(nodes), Variable::Node(node)) if nodes & bit(node) != 0 => {
                let values = &mut self.encoding.nodes[node.index()];
                vec![(values.intern(values.value(value).without_pending()), transducer)]
            }
            (Transducer::Project(_), _) => vec![(ValueId::FIRST, transducer)],
            _ => vec![(value, transducer)],
        };
        let Transducers { table, outputs: all, spans } = &mut self.transducers;
        let start = all.len() as u32;
        all.extend(outputs.into_iter().map(|(value, next)| (value, table.intern(next))));
        spans.insert((id, level, value), start..all.len() as u32);
        start..all.len() as u32
    }

    fn tick_node(
        &mut self,
        mut tick: Tick,
        node: NodeId,
        value: ValueId,
    ) -> Option<(ValueId, Transducer)> {
        let mut world = self.encoding.partial_world(CommonId::FIRST);
        self.encoding.load(&mut world, node, value);
        if world.system.node(node).status.is_deaf() {
            tick.deaf |= bit(node);
            tick.awaited &= !bit(node);
        }
        if world.ticks_allowed_at(node) == 0 || tick.awaited & bit(node) != 0 {
            return None;
        }
        let kind = TransitionKind::Tick(1);
        world.execute(&kind.into()).expect("a tick is never refused");
        let to = self.encoding.value_of(&world, node);
        if tick.is_for_cycles && !self.recurrence.has_move(node, value, to) {
            return None;
        }
        let sent = Vec::new();
        self.steps.moves.insert(Move {
            node,
            from: value,
            to,
            kind,
            sent,
            changes_node: false,
            changes_monitors: false,
        });
        Some((to, Transducer::Tick(tick)))
    }

    fn tick_links(
        &mut self,
        mut tick: Tick,
        level: Level,
        value: ValueId,
    ) -> Option<(ValueId, Transducer)> {
        let mut pending = self.encoding.links.pending(value);
        for flight in pending.flights.iter().filter(|flight| flight.wait.urgent()) {
            if tick
                .holding_partition
                .is_some_and(|it| self.instance.cuts(it, flight.from, flight.to))
            {
                continue;
            }
            if self.encoding.variables.of_node(flight.to) > level {
                tick.awaited |= bit(flight.to);
            } else if tick.deaf & bit(flight.to) == 0 {
                return None;
            }
        }
        // A message that ages in a cycle must be sent again there.
        let may_recur = |it: &InFlightMessage| {
            let delivery = TransitionKind::Deliver(it.from, it.to, it.msg);
            it.wait.life() == 0 || self.recurrence.has_action(delivery)
        };
        if tick.is_for_cycles && !pending.flights.iter().all(may_recur) {
            return None;
        }
        pending.passed(1);
        Some((self.encoding.links.intern(pending.flights), Transducer::Tick(tick)))
    }

    /// The values of links after a fault has hit one of their messages, if the budget allows it.
    fn after_link_fault(&mut self, fault: LinkFault, value: ValueId) -> Vec<ValueId> {
        let mut world = self.encoding.partial_world(CommonId::FIRST);
        world.system.set_budgets(self.instance.budgets());
        world.waiting.flights = self.encoding.links.pending(value).flights;
        let mut actions = Vec::new();
        for index in 0..world.waiting.flights.len() {
            world.transitions_about(Topic::Link(index), &mut actions);
        }
        actions.retain(|action| LinkFault::of(action.kind) == fault);
        let after = |action| {
            let next = world.next_state(action).expect("an enabled action can be done");
            self.encoding.links.intern(next.waiting.flights)
        };
        actions.iter().map(after).collect()
    }
}
