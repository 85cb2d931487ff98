//! The keys of a search, and the steps that belong to no node: ticks, partitions and faults of
//! links.

use std::cmp::Reverse;
use std::rc::Rc;
use std::sync::Arc;

use crate::check::state::ids::{
    CommonId, EditId, HistoryId, KeyId, LabelId, NodeSet, TransducerId, ValueId,
};
use crate::check::state::interner::Table;
use crate::protocol::NodeId;
use crate::world::{
    Budget, DigestMap, InFlight, InFlightMessage, Interval, Msg, Part, Record, Topic,
    TransitionKind, World,
};

use super::Symbolic;
use super::encoding::{Key, callee};
use super::labels::Label;
use super::steps::{KeyChange, WORK_OF_STEP, only};
use super::transducers::{LinkFault, Tick, Transducer};

/// The cost of finding the key after a step, in visits of edges.
const WORK_OF_KEY: u64 = 5;

/// How far a run has got. Hardly any step lowers it, so most keys are expanded only once if they
/// are taken in this order.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Rank {
    budgets: Reverse<u32>,
    calls: u32,
    now: u32,
    is_healed: bool,
    countdowns: Reverse<u64>,
}

impl Rank {
    fn of(World { system, waiting }: &World) -> Rank {
        let budgets = system.budgets();
        let clients = system.clients.iter();
        let patience = waiting.patience.iter().flatten().map(|wait| u64::from(wait.lo));
        Rank {
            budgets: Reverse(Budget::ALL.into_iter().map(|it| budgets.get(it)).sum()),
            calls: clients.map(|it| 2 * u32::from(it.made) - u32::from(it.open.is_some())).sum(),
            now: system.now,
            is_healed: system.partition.is_none(),
            countdowns: Reverse(waiting.links.heals + patience.sum::<u64>()),
        }
    }
}

/// A step that belongs to no node.
#[derive(Clone, Copy)]
pub struct GlobalStep {
    pub transducer: TransducerId,
    pub change: KeyChange,
    pub label: LabelId,
}

impl GlobalStep {
    /// Only a tick can keep the key.
    pub fn keeps_key(&self) -> bool {
        self.change == KeyChange::NONE
    }
}

/// What follows from the common parts alone.
#[derive(Default)]
pub struct Facts {
    pub common: CommonId,
    /// The common parts that inner steps may read.
    pub context: CommonId,
    pub rank: Rank,
    /// The nodes at which a client may call or cancel.
    pub callees: NodeSet,
    pub global_steps: Vec<GlobalStep>,
    /// Whether the space judges these states.
    pub is_judged: bool,
}

#[derive(Default)]
pub struct Keys {
    pub table: Table<Key, KeyId>,
    facts: DigestMap<CommonId, Rc<Facts>>,
    edited: DigestMap<(HistoryId, EditId, ValueId), HistoryId>,
    /// For each key, the keys from which a step leads to it.
    predecessors: Vec<Vec<KeyId>>,
}

impl Keys {
    pub fn len(&self) -> usize {
        self.table.values().len()
    }

    pub fn get(&self, id: KeyId) -> Key {
        **self.table.value(id)
    }

    pub fn note_step(&mut self, from: KeyId, to: KeyId) {
        self.predecessors.resize(self.len(), Vec::new());
        let known = &mut self.predecessors[to.index()];
        if from != to && !known.contains(&from) {
            known.push(from);
        }
    }

    pub fn predecessors(&self, key: KeyId) -> &[KeyId] {
        self.predecessors.get(key.index()).map_or(&[], Vec::as_slice)
    }
}

impl Symbolic<'_> {
    /// The bits of the common parts that make a context. Where a crash may tear a step, each step
    /// reads the budgets.
    pub(super) fn context_parts(&self) -> u8 {
        let has_torn_steps = self.instance.budgets().torn > 0;
        let parts = [Part::Partition, Part::Now, Part::Ghosts].into_iter();
        let parts = parts.chain(has_torn_steps.then_some(Part::Left));
        parts.fold(0, |bits, part| bits | 1 << part.index())
    }

    /// Makes a key the one whose steps are taken.
    pub(super) fn enter(&mut self, key: KeyId) {
        self.current = self.facts_of(key);
    }

    pub(super) fn key_of(&mut self, world: &World) -> KeyId {
        let mut system = world.system.clone();
        self.evaluator.merge_history(&mut system);
        let common = self.encoding.common_of(world);
        let history = self.encoding.histories.intern(system.history);
        self.keys.table.intern(Key { common, history })
    }

    pub(super) fn key_after(&mut self, key: KeyId, change: KeyChange) -> KeyId {
        self.diagram.work += WORK_OF_KEY;
        let Key { common, mut history } = self.keys.get(key);
        let mut parts = **self.encoding.commons.value(common);
        for (part, new) in parts.iter_mut().zip(change.parts) {
            if new != ValueId::NONE {
                *part = new;
            }
        }
        let common = self.encoding.commons.intern(parts);
        if change.edit.is_some() || change.parts[Part::Calls.index()] != ValueId::NONE {
            history = self.history_after(history, change.edit, common);
        }
        self.keys.table.intern(Key { common, history })
    }

    /// The history that represents one after an edit, in states with these common parts.
    fn history_after(
        &mut self,
        id: HistoryId,
        edit: Option<EditId>,
        common: CommonId,
    ) -> HistoryId {
        let calls = self.encoding.commons.value(common)[Part::Calls.index()];
        let memo = (id, edit.unwrap_or(EditId::NONE), calls);
        if let Some(known) = self.keys.edited.get(&memo) {
            return *known;
        }
        self.diagram.work += 5 * WORK_OF_STEP;
        let mut system = self.encoding.world_of_key(Key { common, history: id }).system;
        if let Some(edit) = edit {
            let (mut world, action) = self.steps.samples[edit.index()].clone();
            world.system.history = Arc::clone(&system.history);
            world.execute(&action).expect("it has been done before");
            // A copy has no spare capacity, and histories may take most of the memory.
            system.history = Arc::new(Record::clone(&world.system.history));
        }
        self.evaluator.merge_history(&mut system);
        let after = self.encoding.histories.intern(system.history);
        self.keys.edited.insert(memo, after);
        after
    }

    pub(super) fn facts_of(&mut self, key: KeyId) -> Rc<Facts> {
        let common = self.keys.get(key).common;
        if let Some(known) = self.keys.facts.get(&common) {
            return Rc::clone(known);
        }
        let world = self.encoding.partial_world(common);
        let context = only(self.encoding.commons.value(common), self.context_parts());
        let facts = Rc::new(Facts {
            common,
            context: self.encoding.commons.intern(context),
            rank: Rank::of(&world),
            callees: self.callees(&world),
            is_judged: !self.space.skips_horizon || world.system.ticks_to_horizon() > 0,
            global_steps: self.global_steps(world),
        });
        self.keys.facts.insert(common, Rc::clone(&facts));
        facts
    }

    fn callees(&self, world: &World) -> NodeSet {
        let clients = &world.system.clients;
        if clients.iter().any(|client| client.chooses) {
            return NodeSet::MAX;
        }
        let homes = self.encoding.homes.iter().flatten().copied();
        homes.chain(clients.iter().filter_map(callee)).fold(0, |all, node| all | 1 << node.0)
    }

    fn global_steps(&mut self, mut world: World) -> Vec<GlobalStep> {
        let mut actions = Vec::new();
        // A tick is always offered. Where it changes nothing, it stands for the end of a run.
        if self.instance.timed() {
            actions.push(TransitionKind::Tick(1).into());
        }
        world.transitions_about(Topic::Heal, &mut actions);
        world.transitions_about(Topic::Partition, &mut actions);
        // A fault costs the same whichever message it hits, so a placeholder shows that.
        let may_fail = |(from, to): &(NodeId, NodeId)| {
            from != to && self.instance.settings().link_may_fail(*from, *to)
        };
        if let Some((from, to)) = self.instance.all_links().find(may_fail) {
            let wait = Interval::ANY_TIME;
            world.waiting.flights.push(InFlightMessage { from, to, msg: Msg(0), wait });
            world.transitions_about(Topic::Link(0), &mut actions);
        }
        let in_flight = self.instance.in_flight();
        let mut steps = Vec::new();
        for action in actions {
            self.diagram.work += WORK_OF_STEP;
            let transducer = match action.kind {
                TransitionKind::Tick(_) => {
                    let holding_partition =
                        world.system.partition.filter(|_| in_flight == InFlight::Held);
                    Transducer::Tick(Tick {
                        holding_partition,
                        deaf: 0,
                        awaited: 0,
                        is_for_cycles: false,
                    })
                }
                TransitionKind::Partition(partition) if in_flight == InFlight::Dropped => {
                    Transducer::Cut(partition)
                }
                TransitionKind::Partition(_) | TransitionKind::Heal => Transducer::Identity,
                fault => Transducer::Fault(LinkFault::of(fault)),
            };
            let next = world.next_state(&action).expect("an enabled action can be done");
            steps.push(GlobalStep {
                transducer: self.transducers.table.intern(transducer),
                change: self.key_change(&world, &action, &next),
                label: self.steps.labels.intern(Label::of(&world, &action, &next)),
            });
        }
        steps
    }
}
