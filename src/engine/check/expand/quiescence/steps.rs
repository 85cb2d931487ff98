//! The cached steps of a world on its way to quiescence.
//!
//! Beside the world, this keeps the id of each of its parts. A cached step replaces some parts and
//! puts some messages in flight. The ids are not those of the search: these runs reach values
//! before the search does, and what the search has interned must follow from its levels alone.

use crate::check::state::concurrent::SharedMap;
use crate::check::state::ids::{Id, ValueId};
use crate::check::state::memo::{Memo, memoize};
use crate::protocol::NodeId;
use crate::world::{
    Component, DigestMap, EffectSink, InFlightMessage, Interpreter, Interval, Msg, Part, Seen,
    Transition, TransitionKind, Uncached, World,
};

use super::read_sets::{ReadSet, ReadSetCache};

/// The enabled deliveries of a message.
#[derive(Clone)]
struct Deliveries {
    with_effect: Box<[Transition]>,
    no_op: Option<Box<Transition>>,
}

/// What an action does, besides taking away the message that it delivers.
#[derive(Clone)]
struct Effects {
    parts: Box<[(Part, ValueId)]>,
    sent: Box<[InFlightMessage]>,
    /// Whether the action changes a node's state or disk.
    changes_state: bool,
}

/// An action in a form that is quick to hash and to compare.
#[derive(PartialEq, Eq, Hash)]
enum ActionKey {
    Plain(TransitionKind),
    /// The action's id in [`CachedSteps::detailed`].
    Detailed(u32),
}

/// The ids of two values that nearly every step reads: that of the part at which it happens, and
/// the time. With these in the query, most results need no second look-up.
#[derive(PartialEq, Eq, Hash)]
struct BaseAndTime(u64);

impl BaseAndTime {
    #[inline]
    fn at(base: Part, parts: &[ValueId]) -> BaseAndTime {
        let word = |part: Part| u64::from(parts[part.index()].word());
        BaseAndTime(word(base) << 32 | word(Part::Now))
    }
}

/// A handle of the values of one part.
#[derive(Clone, Default)]
struct Values(SharedMap<Component>);

impl Values {
    fn intern(&mut self, content: Component) -> ValueId {
        ValueId::from_word(self.0.intern(content, || ()) as u32)
    }

    #[inline]
    fn value(&self, id: ValueId) -> &Component {
        self.0.key(id.word() as usize)
    }
}

/// Takes the steps of one world, which nothing else may change but for its messages in flight. A
/// clone is for another thread, and shares the values and the steps.
#[derive(Clone)]
pub struct CachedSteps {
    /// The values of each part, and the id of the one that the world has.
    values: Vec<Values>,
    parts: Vec<ValueId>,
    /// The query of each is its subject, with the values that it mostly reads.
    deliveries: ReadSetCache<(NodeId, NodeId, Msg, BaseAndTime), Deliveries>,
    firings: ReadSetCache<(NodeId, BaseAndTime), Box<[Transition]>>,
    effects: ReadSetCache<(ActionKey, BaseAndTime), Effects>,
    /// The actions that are more than their event.
    detailed: SharedMap<Transition>,
    /// For each part, its value after one tick. `later` has its value after a given number of
    /// ticks.
    next: Vec<Memo<ValueId, ValueId>>,
    later: DigestMap<(Part, ValueId, u32), ValueId>,
}

impl CachedSteps {
    pub fn new(nodes: u8) -> CachedSteps {
        let parts = Part::all(nodes).count();
        CachedSteps {
            values: (0..parts).map(|_| Values::default()).collect(),
            parts: vec![ValueId::NONE; parts],
            deliveries: ReadSetCache::default(),
            firings: ReadSetCache::default(),
            effects: ReadSetCache::default(),
            detailed: SharedMap::default(),
            next: vec![Memo::default(); parts],
            later: DigestMap::default(),
        }
    }

    /// Makes the look-ups faster for what other threads have added.
    pub fn refresh(&mut self) {
        self.values.iter_mut().for_each(|values| values.0.refresh());
        self.deliveries.refresh();
        self.firings.refresh();
        self.effects.refresh();
        self.detailed.refresh();
    }

    /// The ids of the world's parts.
    pub fn parts(&self) -> &[ValueId] {
        &self.parts
    }

    pub fn intern(&mut self, part: Part, content: Component) -> ValueId {
        self.values[part.index()].intern(content)
    }

    /// Gives a part of the world another value.
    #[inline]
    pub fn load(&mut self, world: &mut World, part: Part, id: ValueId) {
        if self.parts[part.index()] != id {
            self.parts[part.index()] = id;
            world.set_component(part, self.values[part.index()].value(id));
        }
    }

    /// A tick changes each part by itself, and runs no code of the protocol.
    fn pass_time(&mut self, world: &mut World, ticks: u32) {
        world.execute(&TransitionKind::Tick(ticks).into()).expect("a tick is never refused");
        for part in Part::all(world.system.instance.nodes()) {
            if !matches!(part, Part::Left | Part::Ghosts) {
                let (id, values) = (&mut self.parts[part.index()], &mut self.values[part.index()]);
                let intern = || values.intern(world.component(part));
                *id = match ticks {
                    1 => memoize(&mut self.next[part.index()], *id, intern),
                    _ => *self.later.entry((part, *id, ticks)).or_insert_with(intern),
                };
            }
        }
    }
}

impl Interpreter for CachedSteps {
    fn deliveries(
        &mut self,
        world: &World,
        n: usize,
        actions: &mut Vec<Transition>,
    ) -> Option<Transition> {
        if !world.may_arrive(n) {
            return None;
        }
        let flight = world.waiting.flights[n];
        let receiver = Part::Node(flight.to);
        let query = (flight.from, flight.to, flight.msg, BaseAndTime::at(receiver, &self.parts));
        let known = self.deliveries.get(query, &self.parts, || {
            let (world, mut with_effect) = (isolated(world, Some(flight)), Vec::new());
            let no_op = Uncached::default().deliveries(&world, 0, &mut with_effect).map(Box::new);
            (Deliveries { with_effect: with_effect.into(), no_op }, reads(&world, receiver))
        });
        actions.extend_from_slice(&known.with_effect);
        known.no_op.as_deref().cloned()
    }

    fn firings(&mut self, world: &World, node: NodeId, actions: &mut Vec<Transition>) {
        let query = (node, BaseAndTime::at(Part::Node(node), &self.parts));
        let known = self.firings.get(query, &self.parts, || {
            let (world, mut firings) = (isolated(world, None), Vec::new());
            Uncached::default().firings(&world, node, &mut firings);
            (firings.into(), reads(&world, Part::Node(node)))
        });
        actions.extend_from_slice(known);
    }

    fn apply(&mut self, world: &mut World, action: &Transition) -> bool {
        let mut delivered = None;
        match action.kind {
            TransitionKind::Tick(ticks) => {
                self.pass_time(world, ticks);
                return false;
            }
            TransitionKind::Deliver(from, to, msg) => {
                world.waiting.delivered(from, to, msg).expect("only what is enabled is done");
                delivered = Some(InFlightMessage { from, to, msg, wait: Interval::AT_ONCE });
            }
            _ => {}
        }
        // The only other action without a node is the end of a partition.
        let base = action.node().map_or(Part::Partition, Part::Node);
        let CachedSteps { values, parts, effects, detailed, .. } = self;
        let subject = if action.is_plain() {
            ActionKey::Plain(action.kind)
        } else {
            let known = detailed.number(action);
            ActionKey::Detailed(known.unwrap_or_else(|| detailed.insert(action.clone(), ())) as u32)
        };
        let effects = effects.get((subject, BaseAndTime::at(base, parts)), parts, || {
            let mut next = isolated(world, delivered);
            let changes_state = Uncached::default().apply(&mut next, action);
            let mut parts = Vec::new();
            for part in Part::all(world.system.instance.nodes()) {
                if !world.agrees(&next, part) {
                    next.system.seen.note(part);
                    parts.push((part, values[part.index()].intern(next.component(part))));
                }
            }
            let reads = reads(&next, base);
            let sent = next.waiting.flights.into();
            (Effects { parts: parts.into(), sent, changes_state }, reads)
        });
        for &(part, id) in &effects.parts {
            parts[part.index()] = id;
            world.set_component(part, values[part.index()].value(id));
        }
        for flight in &effects.sent {
            world.waiting.insert_flight(*flight);
        }
        effects.changes_state
    }
}

/// A copy of a world with at most one message in flight, and with an empty read set.
fn isolated(world: &World, flight: Option<InFlightMessage>) -> World {
    let mut copy = world.clone();
    copy.keep_only(flight);
    copy.system.seen = Seen::default();
    copy
}

/// The parts that were read, but for the [`BaseAndTime`], and the budgets, which are empty.
fn reads(world: &World, base: Part) -> ReadSet {
    let (parts, known) = (Part::all(world.system.instance.nodes()), [base, Part::Now, Part::Left]);
    parts.filter(|part| world.system.seen.has(*part) && !known.contains(part)).collect()
}
