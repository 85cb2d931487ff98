//! The local steps of a state: what is enabled about each topic, and what it changes. They come
//! from the transition cache, and the first time from the interpreter.

use crate::check::canonical::dead::Spent;
use crate::check::canonical::symmetry;
use crate::check::reduce::InjectedBug;
use crate::check::space::prompt;
use crate::check::state::concurrent::SharedMatrix;
use crate::check::state::ids::{LocalId, MsgId, ValueId, id_at};
use crate::check::state::loaded::LoadedWorld;
use crate::check::state::memo::{CacheSlot, Memo, NOTHING, memoize};
use crate::check::state::shared::Shared;
use crate::check::state::tables::Tables;
use crate::check::state::vector::StateVector;
use crate::protocol::NodeId;
use crate::world::{Component, Fate, InFlight, Part, Seen, Topic, Transition, World};

use super::cache::{Change, Enabled, Span, TransitionCache, TransitionInfo};
use super::deltas::{Delta, Deltas, NodeDelta, Subject};
use super::enabled::{CachedQuery, Caches, EnabledSets, Local, OWN, QuerySubject};
use super::observed::Observed;
use super::prefilter::Prefilter;

/// With more steps of one kind than this, each may need so much memory that the limit is checked
/// after each of them.
const MANY_STEPS: usize = 100;

/// The key of a query in the cache: its index table, row and column.
#[derive(Clone, Copy)]
struct CacheKey(usize, ValueId, u32);

/// Lists the steps of states, but for the passing of time.
pub struct Steps {
    pub cache: TransitionCache,
    pub deltas: Deltas,
    pub observed: Observed,
    /// The steps of the last state that were listed; with partial-order reduction also topics
    /// without any.
    pub enabled: Vec<Enabled>,
    /// The cache slots of queries: for each part its topics, then for each part its arrivals, and
    /// last the faults of links.
    indexes: Vec<SharedMatrix>,
    pub enabled_sets: EnabledSets,
    /// Scratch buffers for the queries of a local state, and for its messages that a fault can hit.
    queries: Vec<CachedQuery>,
    hit: Vec<MsgId>,
    /// Whether no client can call, memoised by the id of `Part::Calls`.
    is_idle: Memo<ValueId, bool>,
    /// Whether any fault budget is left, memoised by the id of `Part::Left`.
    may_fail: Memo<ValueId, bool>,
    /// The spare worlds of the interpreter: the one before its last step, and the one after it.
    before: Option<Box<LoadedWorld>>,
    after: Option<Box<LoadedWorld>>,
}

impl Steps {
    /// Starts with an empty cache.
    pub fn new(shared: &Shared) -> Self {
        Steps {
            cache: TransitionCache::new(shared.threads),
            deltas: Deltas::new(shared.instance.nodes()),
            observed: Observed::default(),
            enabled: Vec::new(),
            indexes: (0..=2 * shared.parts()).map(|_| SharedMatrix::default()).collect(),
            enabled_sets: EnabledSets::new(shared.layout.nodes),
            queries: Vec::new(),
            hit: Vec::new(),
            is_idle: Memo::default(),
            may_fail: Memo::default(),
            before: None,
            after: None,
        }
    }

    /// The steps of another thread, with the same caches. A step is observed only by the thread
    /// that adds it to them.
    pub fn sibling(&self) -> Self {
        Steps {
            cache: self.cache.clone(),
            deltas: self.deltas.clone(),
            observed: Observed::default(),
            enabled: Vec::new(),
            indexes: self.indexes.clone(),
            enabled_sets: self.enabled_sets.clone(),
            queries: Vec::new(),
            hit: Vec::new(),
            is_idle: Memo::default(),
            may_fail: Memo::default(),
            before: None,
            after: None,
        }
    }

    /// Makes the steps quick to find that other threads have added.
    pub fn refresh(&mut self) {
        self.cache.refresh();
        self.enabled_sets.refresh();
        self.deltas.refresh();
    }

    /// Lets go of the tables that another thread has replaced.
    pub fn release_replaced(&mut self) {
        self.indexes.iter_mut().for_each(SharedMatrix::refresh);
    }

    /// Begins with a state that was unpacked, and adds the values of its nodes.
    #[inline(always)]
    pub fn begin(&mut self, tables: &mut Tables<'_>, state: &mut StateVector) {
        self.enabled.clear();
        while !self.enabled_sets.open(state) {
            self.add_enabled_sets(tables, state);
        }
    }

    /// Makes the enabled sets that a state lacks.
    #[inline(never)]
    fn add_enabled_sets(&mut self, tables: &mut Tables<'_>, state: &mut StateVector) {
        for (node, local) in state.locals.iter().enumerate() {
            let known = self.enabled_sets.value(node, *local);
            state.parts[Part::FIXED + node] =
                known.unwrap_or_else(|| tables.value_at(node, *local));
        }
        for (node, local) in state.locals.iter().enumerate() {
            if self.enabled_sets.value(node, *local).is_none() {
                self.add_enabled_set(tables, &state.parts, node, *local);
            }
        }
    }

    /// Makes the enabled set of a local state.
    fn add_enabled_set(
        &mut self,
        tables: &mut Tables<'_>,
        parts: &[ValueId],
        node: usize,
        local: LocalId,
    ) {
        let (mut queries, inbox) = (std::mem::take(&mut self.queries), tables.inbox(node, local));
        let arrivals = (0..inbox.len()).filter(|n| !tables.waits(inbox, *n));
        let all = arrivals
            .map(|n| QuerySubject::arrival(inbox.at(n)))
            .chain((0..OWN.len()).map(QuerySubject::own));
        queries.clear();
        queries.extend(all.map(|about| CachedQuery { about, slot: NOTHING }));
        queries.retain_mut(|CachedQuery { about, slot }| {
            *slot = self.slot_of(tables, parts, about.topic(node)).0;
            *slot != NOTHING
        });
        let caches = Caches { tables, results: &self.cache, deltas: &mut self.deltas };
        self.enabled_sets.add(caches, Local { node, id: local }, &queries);
        self.queries = queries;
    }

    /// Lists the simple transitions in `enabled`.
    pub fn list_simple(&mut self) {
        for node in self.enabled_sets.with_simple() {
            let steps = self.enabled_sets.simple(node);
            self.enabled.extend(steps.map(|step| step.listed(node, &self.cache)));
        }
    }

    /// Lists the steps of a state in `enabled`, but for the simple transitions.
    #[inline(always)]
    pub fn list(&mut self, tables: &mut Tables<'_>, state: &StateVector) {
        self.list_without_faults(tables, state);
        // Each fault has a budget, and most states come after the last one.
        if self.may_fail(tables, &state.parts) {
            self.list_faults(tables, state);
        }
    }

    /// The first part of [`Steps::list`]: all topics but those that have only faults.
    #[inline(always)]
    pub fn list_without_faults(&mut self, tables: &mut Tables<'_>, state: &StateVector) {
        let (parts, instance) = (&state.parts[..], &tables.shared.instance);
        for node in self.enabled_sets.with_queries() {
            let (at, base) =
                (Local { node, id: state.locals[node] }, Part::Node(NodeId(node as u8)));
            for place in self.enabled_sets.queries(node) {
                let (CachedQuery { about, slot }, guard) = self.enabled_sets.query(place);
                let (topic, mut guarded) = (about.topic(node), None);
                let span = self.result(tables, parts, topic, slot);
                if !span.is_empty() {
                    let caches = Caches { tables, results: &self.cache, deltas: &mut self.deltas };
                    guarded = self.enabled_sets.guarded_for(caches, at, (place, guard), span);
                }
                self.push(tables, Enabled { topic, span, base, guarded });
            }
        }
        let calls = parts[Part::Calls.index()];
        if self.is_idle.get(calls) != Some(true) {
            let clients = 0..instance.settings().clients as usize;
            let asked = clients.filter(|n| self.ask(tables, parts, Topic::Call(*n))).count();
            memoize(&mut self.is_idle, calls, || asked == 0);
        }
        if instance.budgets().partitions > 0 {
            self.ask(tables, parts, Topic::Heal);
        }
    }

    /// Lists all steps of a state in which a local state has changed.
    pub fn list_anew(&mut self, tables: &mut Tables<'_>, state: &mut StateVector) {
        self.begin(tables, state);
        self.list(tables, state);
        self.list_simple();
    }

    /// Whether any budget of faults is left.
    #[inline(always)]
    fn may_fail(&mut self, tables: &mut Tables<'_>, parts: &[ValueId]) -> bool {
        let is_left = || **tables.content(parts, Part::Left) != Component::no_budgets();
        memoize(&mut self.may_fail, parts[Part::Left.index()], is_left)
    }

    fn list_faults(&mut self, tables: &mut Tables<'_>, state: &StateVector) {
        let (parts, settings) = (&state.parts[..], tables.shared.instance.settings());
        for (node, local) in state.locals.iter().enumerate() {
            self.ask(tables, parts, Topic::Faults(NodeId(node as u8)));
            if settings.faults.losses | settings.faults.duplicates == 0 {
                continue;
            }
            let (inbox, mut hit) = (tables.inbox(node, *local), std::mem::take(&mut self.hit));
            let is_hit =
                |n: &usize| !tables.is_repeatable(inbox.at(*n)) && tables.is_newest(inbox, *n);
            hit.extend((0..inbox.len()).filter(is_hit).map(|n| inbox.at(n)));
            for id in hit.drain(..) {
                self.ask(tables, parts, Topic::Link(id.index()));
            }
            self.hit = hit;
        }
        if settings.faults.cancels > 0 {
            for client in 0..settings.clients as usize {
                self.ask(tables, parts, Topic::Cancel(client));
            }
        }
        if settings.faults.partitions > 0 {
            self.ask(tables, parts, Topic::Partition);
        }
    }

    /// The value of a node after each step of the last state that changes it.
    #[inline]
    pub fn changes(&self, node: usize) -> impl Iterator<Item = ValueId> {
        let steps = self.enabled.iter().flat_map(|enabled| self.cache.steps(enabled.span));
        let listed =
            steps.flat_map(|step| step.parts()).filter(move |it| it.0 == Part::FIXED + node);
        listed.map(|it| it.1).chain(self.enabled_sets.simple(node).map(|it| it.value))
    }

    /// Whether the last state has a step that is no fault.
    #[inline]
    pub fn has_fault_free_step(&self) -> bool {
        self.enabled_sets.with_simple().next().is_some()
            || self.enabled.iter().any(|it| !it.span.is_empty() && !it.topic.is_fault())
    }

    /// The slot of a query in the cache, and the part on which its steps always depend.
    #[inline(always)]
    fn slot_of(
        &mut self,
        tables: &mut Tables<'_>,
        parts: &[ValueId],
        topic: Topic,
    ) -> (CacheSlot, Part) {
        let (CacheKey(index, row, column), base) = cache_key_of(tables, parts, topic);
        let mut slot = self.indexes[index].get(row, column);
        if slot == 0 {
            slot = self.run_interpreter(tables, parts, topic, 0).0;
            // If another thread does the same, both slots remain valid.
            self.indexes[index].set(row, column, slot);
        }
        (slot, base)
    }

    /// Lists the steps of `topic`. Returns whether the topic may ever have steps under its cache
    /// key.
    #[inline(always)]
    fn ask(&mut self, tables: &mut Tables<'_>, parts: &[ValueId], topic: Topic) -> bool {
        let (slot, base) = self.slot_of(tables, parts, topic);
        if slot != NOTHING {
            let span = self.result(tables, parts, topic, slot);
            self.push(tables, Enabled { topic, span, base, guarded: None });
        }
        slot != NOTHING
    }

    /// The steps about one topic, which are not listed.
    pub fn about(&mut self, tables: &mut Tables<'_>, parts: &[ValueId], topic: Topic) -> Span {
        let (slot, _) = self.slot_of(tables, parts, topic);
        if slot == NOTHING { Span::default() } else { self.result(tables, parts, topic, slot) }
    }

    /// The steps of a query in a state.
    #[inline(always)]
    fn result(
        &mut self,
        tables: &mut Tables<'_>,
        parts: &[ValueId],
        topic: Topic,
        slot: CacheSlot,
    ) -> Span {
        let known = self.cache.look_up(slot, parts);
        known.unwrap_or_else(|| self.run_interpreter(tables, parts, topic, slot).1)
    }

    #[inline(always)]
    fn push(&mut self, tables: &Tables<'_>, enabled: Enabled) {
        if !enabled.span.is_empty() || tables.shared.reductions.lists_all() {
            self.enabled.push(enabled);
        }
    }

    /// Runs the interpreter for one topic, on the whole world but with only the subject message in
    /// flight. Adds the result to the query with this slot, or for 0 to a new one.
    #[cold]
    fn run_interpreter(
        &mut self,
        tables: &mut Tables<'_>,
        parts: &[ValueId],
        topic: Topic,
        slot: CacheSlot,
    ) -> (CacheSlot, Span) {
        let (shared, (_, base)) = (tables.shared, cache_key_of(tables, parts, topic));
        // The interpreter names a message by its position, and here it is the only one in flight.
        let (topic, subject) = match topic {
            Topic::Arrival(id) => (Topic::Arrival(0), Some(id_at(id))),
            Topic::Link(id) => (Topic::Link(0), Some(id_at(id))),
            _ => (topic, None),
        };
        let mut before = tables.load(self.before.take(), parts);
        before.world.keep_only(subject.map(|id| tables.flight(id).value));
        let world = &before.world;
        let mut actions = Vec::new();
        // The messages in flight are missing here, so `FinalPhase` takes care of such a call.
        if !matches!(topic, Topic::Call(_)) || !world.system.final_call_depends_on_pending() {
            world.transitions_about(topic, &mut actions);
        }
        if let (Topic::Arrival(_), Some(id), Some(first)) = (topic, subject, actions.first())
            && first.choices.is_empty()
            && first.faults.is_empty()
            && world.may_stay(tables.flight(id).value.from, tables.flight(id).value.to)
        {
            tables.note_fate(parts, id, Fate::Noticed);
        }
        let (seen, renamings) = (world.system.seen.clone(), &shared.reductions.renamings);
        let (mut changes, mut steps) = (Vec::with_capacity(actions.len()), Vec::new());
        let are_many = actions.len() > MANY_STEPS;
        for action in actions {
            if are_many && shared.is_out_of_memory(0) {
                return (slot, Span::default());
            }
            let mut after = tables.load(self.after.take(), parts);
            let next = &mut after.world;
            next.keep_only(world.waiting.flights.first().copied());
            next.system.seen.add(&world.system.seen);
            prompt::take(world, &action, next).expect("an enabled action can be done");
            seen.add(&next.system.seen);
            if !std::sync::Arc::ptr_eq(&next.system.history, &world.system.history) {
                shared.evaluator.merge_history(&mut next.system);
            }
            let mut change = change_of(shared, world, &action, next);
            after.note_changes(&change.parts);
            let next = &after.world;
            self.add_deltas(tables, &mut change, (topic, base), subject, after.parts());
            self.observed.note(shared, world, &action, next);
            if shared.asks_for_cycles() && !change.info.number.is_fault() {
                self.observed.steps.insert(change.local_step(parts, subject));
            }
            let is_forgotten =
                action.is_fault() && shared.reductions.injected_bug == InjectedBug::NoFaultRevives;
            if shared.reductions.drops_dead && !is_forgotten {
                self.observed.note_moves(parts, &change, Spent::needed_by(world, next));
            }
            if !renamings.is_empty() {
                steps.push((action, next.clone()));
            }
            self.after = Some(after);
            changes.push(change);
        }
        if let Some((by, why)) = symmetry::difference(renamings, world, topic, &steps) {
            shared.refuse(by, &why);
        }
        self.before = Some(before);
        let reads = other_reads(shared, &seen, base);
        if shared.reductions.persists() && !topic.is_fault() {
            self.observed.note_reach(base, parts[base.index()], &reads, &changes);
        }
        self.cache.insert(slot, parts, &reads, &changes)
    }

    /// Says what a change does to each local state. It leads to the parts `after`.
    fn add_deltas(
        &mut self,
        tables: &mut Tables<'_>,
        change: &mut Change,
        (topic, base): (Topic, Part),
        subject: Option<MsgId>,
        after: &[ValueId],
    ) {
        let nodes = tables.shared.instance.nodes();
        let subject = subject.map(|id| match topic {
            // What is in flight after a fault of a link are the copies of the message itself.
            Topic::Link(_) => (id, Subject::Becomes(id, std::mem::take(&mut change.sent).len())),
            _ => (id, Subject::Arrives(id)),
        });
        for to in NodeId::all(nodes) {
            let (part, mut cut) = (Part::Node(to).index(), 0);
            if topic == Topic::Partition {
                for from in NodeId::all(nodes) {
                    cut |= u64::from(tables.is_cut(after, from, to, InFlight::Dropped)) << from.0;
                }
            }
            let is_ours = |id: &MsgId| tables.flight(*id).value.to == to;
            let delta = Delta {
                value: change.parts.iter().find(|it| usize::from(it.0) == part).map(|it| it.1),
                subject: subject.filter(|it| is_ours(&it.0)).map(|it| it.1),
                cut,
                sent: change.sent.iter().copied().filter(is_ours).collect(),
            };
            if delta != Delta::default() {
                let place = if Part::Node(to) == base { 0 } else { change.deltas.len() };
                let delta = NodeDelta { node: to.0.into(), delta: self.deltas.intern(delta) };
                change.deltas.insert(place, delta);
            }
        }
    }
}

/// The cache key of a query, and the part on which its steps always depend.
#[inline(always)]
fn cache_key_of(tables: &Tables<'_>, parts: &[ValueId], topic: Topic) -> (CacheKey, Part) {
    let (base, column) = match topic {
        Topic::Arrival(id) => {
            let flight = tables.flight(id_at(id));
            let key =
                CacheKey(parts.len() + flight.receiver(), parts[flight.receiver()], flight.column);
            return (key, Part::Node(flight.value.to));
        }
        Topic::Link(id) => {
            return (CacheKey(2 * parts.len(), parts[Part::Left.index()], id as u32), Part::Left);
        }
        Topic::Timers(node) => (Part::Node(node), 0),
        Topic::Resume(node) => (Part::Node(node), 1),
        Topic::Restart(node) => (Part::Node(node), 2),
        Topic::Faults(node) => (Part::Node(node), 3),
        Topic::Call(client) => (Part::Calls, 2 * client as u32),
        Topic::Cancel(client) => (Part::Calls, 2 * client as u32 + 1),
        Topic::Heal => (Part::Partition, 0),
        Topic::Partition => (Part::Partition, 1),
        Topic::Time => unreachable!("ticks have a cache of their own"),
    };
    (CacheKey(base.index(), parts[base.index()], column), base)
}

/// The indices of the parts in a read set, but for the one on which a query always depends.
fn other_reads(shared: &Shared, seen: &Seen, base: Part) -> Vec<u8> {
    let parts = Part::all(shared.instance.nodes()).filter(|it| seen.has(*it) && *it != base);
    parts.map(|part| part.index() as u8).collect()
}

/// A step of the interpreter, as a change of ids. It has no deltas yet.
fn change_of(shared: &Shared, world: &World, action: &Transition, next: &World) -> Change {
    let (mut parts, mut is_candidate) = (Vec::new(), false);
    for part in Part::all(shared.instance.nodes()).filter(|part| !world.agrees(next, *part)) {
        assert!(next.system.seen.has(part), "a step that changes {part:?} has read it");
        // The user's code may take long, so it runs without the interner's lock.
        let content = next.component(part);
        is_candidate |= Prefilter::flags_part(shared, part, &content);
        let known = shared.interner().parts[part.index()].get(&content);
        let id = known.unwrap_or_else(|| {
            if let Part::Node(node) = part {
                shared.note_repeats(next, node);
            }
            shared.interner_mut().parts[part.index()].intern(content)
        });
        parts.push((part.index() as u8, id));
    }
    let mut interner = shared.interner_mut();
    let sent = interner.intern_flights(next);
    let (number, marks) = (interner.step_of(world, action, next), shared.liveness_marks(next));
    Change {
        parts,
        deltas: Vec::new(),
        sent,
        info: TransitionInfo { is_candidate, number, marks, asleep: 0 },
    }
}
