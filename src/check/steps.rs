//! The local steps of a state: what is enabled about each topic, and what it changes. They come
//! from the transition cache, and the first time from the interpreter.

use std::collections::BTreeSet;

use crate::protocol::NodeId;
use crate::world::{Action, Content, Fate, Part, Topic, World};

use super::cache::{CacheIndex, Change, Enabled, NOTHING, Sort, Span, TransitionCache, recall};
use super::cycles::{Hurried, LocalSteps};
use super::dead::{Move, Over};
use super::judge::Judge;
use super::names::Names;
use super::reduce::InjectedBug;
use super::shared::Shared;
use super::space::prompt;
use super::symmetry;
use super::vector::StateVector;

/// With more steps of one kind than this, each may need so much memory that the limit is checked
/// after each of them.
const MANY_STEPS: usize = 100;

/// The position of a query in the cache: its index table, row and column.
#[derive(Clone, Copy)]
struct Spot(usize, u32, u32);

/// What the interpreter has shown besides the steps themselves.
#[derive(Default)]
pub struct Learnt {
    /// The marks that were emitted.
    pub marks: BTreeSet<&'static str>,
    /// What can't wait after each step, because of it.
    pub hurried: Hurried,
    /// The local steps without a fault, if calls must be answered or time must pass.
    pub steps: LocalSteps,
    /// From which contents a node went to which, until the proof about dead messages takes them.
    pub moves: Vec<Move>,
}

/// Lists the steps of states, but for the passing of time.
pub struct Steps {
    pub cache: TransitionCache,
    pub learnt: Learnt,
    /// The steps of the last state; with partial-order reduction also topics without any.
    pub enabled: Vec<Enabled>,
    /// For each part its topics, then for each part its arrivals, and last the faults of links.
    indexes: Vec<CacheIndex>,
    /// The topics that are about no message, by the part on which they always depend.
    topics: Vec<(Part, Vec<Topic>)>,
    /// For each part and its contents, whether nothing is ever enabled about it: without faults,
    /// and with them.
    idle: Vec<[Vec<bool>; 2]>,
    /// By the name of the budgets, whether any is left.
    may_fail: Vec<Option<bool>>,
}

impl Steps {
    /// Starts with an empty cache.
    pub fn new(shared: &Shared) -> Self {
        use Topic::*;
        let params = &shared.instance.params;
        let nodes = NodeId::all(shared.instance.nodes());
        let nodes =
            nodes.map(|n| (Part::Node(n), vec![Timers(n), Resume(n), Restart(n), Faults(n)]));
        let calls = (0..params.clients as usize).flat_map(|n| [Call(n), Cancel(n)]).collect();
        let partitions =
            (params.faults.partitions > 0).then(|| (Part::Partition, vec![Heal, Partition]));
        Steps {
            cache: TransitionCache::default(),
            learnt: Learnt::default(),
            enabled: Vec::new(),
            indexes: (0..=2 * shared.parts()).map(|_| CacheIndex::default()).collect(),
            topics: nodes.chain([(Part::Calls, calls)]).chain(partitions).collect(),
            idle: vec![Default::default(); shared.parts()],
            may_fail: Vec::new(),
        }
    }

    /// Lists the steps of a state in `enabled`.
    #[inline]
    pub fn list(&mut self, names: &mut Names<'_>, state: &StateVector) {
        let StateVector { parts, flights } = state;
        self.enabled.clear();
        for (n, name) in flights.iter().enumerate() {
            let flight = names.flight(*name);
            let spot =
                Spot(parts.len() + flight.receiver(), parts[flight.receiver()], flight.column);
            if !self.indexes[spot.0].is_nothing(spot.1, spot.2) && !names.waits(flights, n) {
                let base = Part::Node(flight.value.to);
                self.ask(names, state, Topic::Arrival(n), spot, base);
            }
        }
        // Each fault has a budget, and most states come after the last one.
        let is_left = || *names.content(parts, Part::Left) != Content::Left(Default::default());
        let may_fail = recall(&mut self.may_fail, parts[Part::Left.index()], is_left);
        for n in 0..self.topics.len() {
            let part = self.topics[n].0.index();
            if self.idle[part][usize::from(may_fail)].get(parts[part] as usize) != Some(&true) {
                self.ask_part(names, state, n, may_fail);
            }
        }
        let budgets = &names.shared.instance.params.faults;
        if may_fail && budgets.losses | budgets.duplicates > 0 {
            for (n, name) in flights.iter().enumerate() {
                if !names.stands(*name) && names.is_newest(flights, n) {
                    let spot = Spot(2 * parts.len(), parts[Part::Left.index()], *name);
                    self.ask(names, state, Topic::Link(n), spot, Part::Left);
                }
            }
        }
    }

    /// The parts that the listed steps change, with their new contents.
    #[inline]
    pub fn changes(&self) -> impl Iterator<Item = (usize, u32)> {
        let steps = self.enabled.iter().flat_map(|enabled| self.cache.steps(enabled.span));
        steps.flat_map(|at| self.cache.step(at).parts())
    }

    fn ask_part(&mut self, names: &mut Names<'_>, state: &StateVector, n: usize, may_fail: bool) {
        let part = self.topics[n].0;
        let (row, mut is_idle) = (state.parts[part.index()], true);
        for column in 0..self.topics[n].1.len() {
            let spot = Spot(part.index(), row, column as u32);
            let topic = self.topics[n].1[column];
            if may_fail || !topic.is_fault() {
                is_idle &= !self.ask(names, state, topic, spot, part);
            }
        }
        if is_idle {
            let idle = &mut self.idle[part.index()][usize::from(may_fail)];
            idle.resize(idle.len().max(row as usize + 1), false);
            idle[row as usize] = true;
        }
    }

    /// Lists the steps of a topic. Returns whether there may ever be some at this spot.
    #[inline(always)]
    fn ask(
        &mut self,
        names: &mut Names<'_>,
        state: &StateVector,
        topic: Topic,
        spot: Spot,
        base: Part,
    ) -> bool {
        let place = self.indexes[spot.0].get(spot.1, spot.2);
        if place == NOTHING {
            return false;
        }
        let known = self.cache.recall(place, state);
        let span = known.unwrap_or_else(|| self.find_out(names, state, topic, spot, base));
        if !span.is_empty() || names.shared.reductions.sleeps {
            self.enabled.push(Enabled { topic, span, base });
        }
        true
    }

    /// Runs the interpreter for one topic, on the whole world but with only the subject message in
    /// flight.
    #[cold]
    fn find_out(
        &mut self,
        names: &mut Names<'_>,
        state: &StateVector,
        topic: Topic,
        Spot(index, row, column): Spot,
        base: Part,
    ) -> Span {
        let shared = names.shared;
        let (topic, subject) = match topic {
            Topic::Arrival(n) => (Topic::Arrival(0), Some(state.flights[n])),
            Topic::Link(n) => (Topic::Link(0), Some(state.flights[n])),
            _ => (topic, None),
        };
        let world = names.world(&state.parts, subject.as_slice());
        let mut actions = Vec::new();
        world.actions_about(topic, &mut actions);
        if let (Topic::Arrival(_), Some(name), Some(first)) = (topic, subject, actions.first())
            && first.choices.is_empty()
            && world.may_stay(names.flight(name).value.from, names.flight(name).value.to)
        {
            names.note_fate(&state.parts, name, Fate::Noticed);
        }
        let (seen, renamings) = (world.system.seen.clone(), &shared.reductions.renamings);
        let (mut changes, mut steps) = (Vec::with_capacity(actions.len()), Vec::new());
        let are_many = actions.len() > MANY_STEPS;
        for action in actions {
            if are_many && shared.is_out_of_memory() {
                return Span::default();
            }
            let next = prompt::after(&world, &action).expect("an enabled action can be done");
            seen.add(&next.system.seen);
            let change = change_of(shared, topic, (&world, &action, &next));
            names.meet(&change.sent);
            self.learnt.note(&world, &action, &next);
            if (shared.instance.wants_answers() || shared.instance.timed())
                && change.sort.number > 0
            {
                self.learnt.steps.insert(change.local_step(state, subject));
            }
            let is_forgotten =
                action.is_fault() && shared.reductions.injected_bug == InjectedBug::NoFaultRevives;
            if shared.reductions.drops_dead && !is_forgotten {
                self.learnt.note_moves(state, &change, Over::needed_by(&world, &next));
            }
            changes.push(change);
            if !renamings.is_empty() {
                steps.push((action, next));
            }
        }
        if let Some((by, why)) = symmetry::difference(renamings, (&world, topic), &steps) {
            shared.refuse(by, &why);
        }
        let reads = Part::all(shared.instance.nodes()).filter(|it| seen.has(*it) && *it != base);
        let reads: Vec<u8> = reads.map(|part| part.index() as u8).collect();
        let place = self.indexes[index].get(row, column);
        let (place, span) = self.cache.learn(place, state, &reads, &changes);
        self.indexes[index].set(row, column, place);
        span
    }
}

impl Learnt {
    fn note_moves(&mut self, state: &StateVector, change: &Change, needs: Over) {
        for (part, to) in &change.parts {
            if let Some(node) = part.checked_sub(Part::FIXED as u8) {
                self.moves.push((
                    (Part::Node(NodeId(node)), state.parts[usize::from(*part)]),
                    *to,
                    needs,
                ));
            }
        }
    }

    /// Notes what a step of the interpreter shows.
    pub fn note(&mut self, world: &World, action: &Action, next: &World) {
        self.marks.extend(next.waiting.marks.iter().map(|(_, mark)| mark.name));
        let hurried = world.hurried(action, next);
        if !hurried.is_empty() {
            self.hurried.entry(action.did).or_default().extend(hurried);
        }
    }
}

/// A step of the interpreter, as a change of names.
fn change_of(
    shared: &Shared,
    topic: Topic,
    (world, action, next): (&World, &Action, &World),
) -> Change {
    let mut interner = shared.interner_mut();
    let (mut parts, mut suspect) = (Vec::new(), false);
    for part in Part::all(shared.instance.nodes()).filter(|part| !world.agrees(next, *part)) {
        assert!(next.system.seen.has(part), "a step that changes {part:?} has read it");
        let known = interner.parts[part.index()].values().len();
        let name = interner.name_of_part(next, part);
        if let Part::Node(node) = part
            && name as usize == known
        {
            shared.note_repeats(next, node);
        }
        parts.push((part.index() as u8, name));
        let content = &interner.parts[part.index()].values()[name as usize];
        suspect |= Judge::suspects_part(shared, part, content);
    }
    let flights = interner.names_of_flights(next);
    let (copies, sent) = match topic {
        Topic::Link(_) => (flights.len() as u8, Vec::new()),
        _ => (0, flights),
    };
    let (number, marks) = (interner.step_of(action, next), shared.liveness_marks(next));
    Change { parts, copies, sent, sort: Sort { suspect, number, marks, asleep: 0 } }
}
