//! The local steps of a state: what is enabled about each topic, and what it changes. They come
//! from the transition cache, and the first time from the interpreter.

use crate::check::canonical::dead::Over;
use crate::check::canonical::symmetry;
use crate::check::reduce::InjectedBug;
use crate::check::space::prompt;
use crate::check::state::memo::{CacheIndex, NOTHING, Place, recall};
use crate::check::state::shared::Shared;
use crate::check::state::tables::Names;
use crate::check::state::vector::StateVector;
use crate::protocol::NodeId;
use crate::world::{Action, Content, Fate, InFlight, Part, Topic, World};

use super::cache::{Change, Enabled, Sort, Span, TransitionCache};
use super::deltas::{Edit, Edits, Subject};
use super::enabled::{About, Menus, OWN, Offer};
use super::observed::Learnt;
use super::prefilter::Judge;

/// With more steps of one kind than this, each may need so much memory that the limit is checked
/// after each of them.
const MANY_STEPS: usize = 100;

/// The position of a query in the cache: its index table, row and column.
#[derive(Clone, Copy)]
struct Spot(usize, u32, u32);

/// Lists the steps of states, but for the passing of time.
pub struct Steps {
    pub cache: TransitionCache,
    pub edits: Edits,
    pub learnt: Learnt,
    /// The steps of the last state that were listed; with partial-order reduction also topics
    /// without any.
    pub enabled: Vec<Enabled>,
    /// For each part its topics, then for each part its arrivals, and last the faults of links.
    indexes: Vec<CacheIndex>,
    pub menus: Menus,
    /// Room for the offers of a site.
    offers: Vec<Offer>,
    /// By the name of the calls, whether no client will ever make one there.
    is_idle: Vec<Option<bool>>,
    /// By the name of the budgets, whether any is left.
    may_fail: Vec<Option<bool>>,
}

impl Steps {
    /// Starts with an empty cache.
    pub fn new(shared: &Shared) -> Self {
        Steps {
            cache: TransitionCache::default(),
            edits: Edits::new(shared.instance.nodes()),
            learnt: Learnt::default(),
            enabled: Vec::new(),
            indexes: (0..=2 * shared.parts()).map(|_| CacheIndex::default()).collect(),
            menus: Menus::new(shared.form.nodes),
            offers: Vec::new(),
            is_idle: Vec::new(),
            may_fail: Vec::new(),
        }
    }

    /// Begins with a state that was read from its record, and adds the contents of its nodes.
    #[inline(always)]
    pub fn begin(&mut self, names: &mut Names<'_>, state: &mut StateVector) {
        self.enabled.clear();
        while !self.menus.open(state) {
            self.meet(names, state);
        }
    }

    /// Makes the menus that a state lacks.
    #[inline(never)]
    fn meet(&mut self, names: &mut Names<'_>, state: &mut StateVector) {
        for (node, site) in state.sites.iter().enumerate() {
            let known = self.menus.contents(node, *site);
            state.parts[Part::FIXED + node] =
                known.unwrap_or_else(|| names.site(node, *site).contents);
        }
        for (node, site) in state.sites.iter().enumerate() {
            if self.menus.contents(node, *site).is_none() {
                self.compose(names, &state.parts, node, *site);
            }
        }
    }

    /// Makes the menu of a site.
    fn compose(&mut self, names: &mut Names<'_>, parts: &[u32], node: usize, site: u32) {
        let (mut offers, inbox) = (std::mem::take(&mut self.offers), names.inbox(node, site));
        let arrivals = (0..inbox.len()).filter(|n| !names.waits(inbox, *n));
        let all = arrivals.map(|n| About::arrival(inbox[n])).chain((0..OWN.len()).map(About::own));
        offers.clear();
        offers.extend(all.map(|about| (about, NOTHING)));
        offers.retain_mut(|(about, place)| {
            *place = self.place_of(names, parts, about.topic(node)).0;
            *place != NOTHING
        });
        self.menus.add((names, &self.cache, &mut self.edits), (node, site), &offers);
        self.offers = offers;
    }

    /// Lists the plain steps in `enabled`.
    pub fn list_plain(&mut self, state: &StateVector) {
        for node in self.menus.with_plain() {
            let steps = self.menus.plain(node, state.sites[node]).iter();
            self.enabled.extend(steps.map(|step| step.listed(node, &self.cache)));
        }
    }

    /// Lists the steps of a state in `enabled`, but for the plain ones.
    #[inline(always)]
    pub fn list(&mut self, names: &mut Names<'_>, state: &StateVector) {
        let (parts, params) = (&state.parts[..], &names.shared.instance.params);
        for node in self.menus.with_offers() {
            for n in 0..self.menus.offers(node, state.sites[node]).len() {
                let (about, place) = self.menus.offers(node, state.sites[node])[n];
                let base = Part::Node(NodeId(node as u8));
                self.recall(names, parts, (about.topic(node), base), place);
            }
        }
        let calls = parts[Part::Calls.index()];
        if self.is_idle.get(calls as usize) != Some(&Some(true)) {
            let clients = 0..params.clients as usize;
            let asked = clients.filter(|n| self.ask(names, parts, Topic::Call(*n))).count();
            recall(&mut self.is_idle, calls, || asked == 0);
        }
        if params.faults.partitions > 0 {
            self.ask(names, parts, Topic::Heal);
        }
        // Each fault has a budget, and most states come after the last one.
        if self.may_fail(names, parts) {
            self.list_faults(names, state);
        }
    }

    /// Lists all steps of a state in which a site has changed.
    pub fn list_anew(&mut self, names: &mut Names<'_>, state: &mut StateVector) {
        self.begin(names, state);
        self.list(names, state);
        self.list_plain(state);
    }

    /// Whether any budget of faults is left.
    #[inline(always)]
    fn may_fail(&mut self, names: &mut Names<'_>, parts: &[u32]) -> bool {
        let is_left = || **names.content(parts, Part::Left) != Content::Left(Default::default());
        recall(&mut self.may_fail, parts[Part::Left.index()], is_left)
    }

    fn list_faults(&mut self, names: &mut Names<'_>, state: &StateVector) {
        let (parts, params) = (&state.parts[..], &names.shared.instance.params);
        for (node, site) in state.sites.iter().enumerate() {
            self.ask(names, parts, Topic::Faults(NodeId(node as u8)));
            if params.faults.losses | params.faults.duplicates == 0 {
                continue;
            }
            for n in 0..names.inbox(node, *site).len() {
                let inbox = names.inbox(node, *site);
                if !names.stands(inbox[n]) && names.is_newest(inbox, n) {
                    self.ask(names, parts, Topic::Link(inbox[n] as usize));
                }
            }
        }
        if params.faults.cancels > 0 {
            (0..params.clients as usize).for_each(|n| _ = self.ask(names, parts, Topic::Cancel(n)));
        }
        if params.faults.partitions > 0 {
            self.ask(names, parts, Topic::Partition);
        }
    }

    /// The contents of a node after each step of the last state that changes it.
    #[inline]
    pub fn changes(&self, node: usize, site: u32) -> impl Iterator<Item = u32> {
        let steps = self.enabled.iter().flat_map(|enabled| self.cache.steps(enabled.span));
        let listed =
            steps.flat_map(|step| step.parts()).filter(move |it| it.0 == Part::FIXED + node);
        listed.map(|it| it.1).chain(self.menus.plain(node, site).iter().map(|it| it.contents))
    }

    /// Whether the last state has a step that is no fault.
    #[inline]
    pub fn goes_on(&self) -> bool {
        self.menus.with_plain().next().is_some()
            || self.enabled.iter().any(|it| !it.span.is_empty() && !it.topic.is_fault())
    }

    /// The place of a query in the cache, and the part on which its steps always depend.
    #[inline(always)]
    fn place_of(&mut self, names: &mut Names<'_>, parts: &[u32], topic: Topic) -> (Place, Part) {
        let (Spot(index, row, column), base) = spot_of(names, parts, topic);
        let mut place = self.indexes[index].get(row, column);
        if place == 0 {
            self.find_out(names, parts, topic);
            place = self.indexes[index].get(row, column);
        }
        (place, base)
    }

    /// Lists the steps of a topic. Returns whether it may ever have some at its spot.
    #[inline(always)]
    fn ask(&mut self, names: &mut Names<'_>, parts: &[u32], topic: Topic) -> bool {
        let (place, base) = self.place_of(names, parts, topic);
        if place != NOTHING {
            self.recall(names, parts, (topic, base), place);
        }
        place != NOTHING
    }

    #[inline(always)]
    fn recall(
        &mut self,
        names: &mut Names<'_>,
        parts: &[u32],
        (topic, base): (Topic, Part),
        place: Place,
    ) {
        let known = self.cache.recall(place, parts);
        let span = known.unwrap_or_else(|| self.find_out(names, parts, topic));
        if !span.is_empty() || names.shared.reductions.lists_all() {
            self.enabled.push(Enabled { topic, span, base });
        }
    }

    /// Runs the interpreter for one topic, on the whole world but with only the subject message in
    /// flight.
    #[cold]
    fn find_out(&mut self, names: &mut Names<'_>, parts: &[u32], topic: Topic) -> Span {
        let (shared, (Spot(index, row, column), base)) =
            (names.shared, spot_of(names, parts, topic));
        let (topic, subject) = match topic {
            Topic::Arrival(name) => (Topic::Arrival(0), Some(name as u32)),
            Topic::Link(name) => (Topic::Link(0), Some(name as u32)),
            _ => (topic, None),
        };
        let world = names.world(parts, subject.as_slice());
        let mut actions = Vec::new();
        world.actions_about(topic, &mut actions);
        if let (Topic::Arrival(_), Some(name), Some(first)) = (topic, subject, actions.first())
            && first.choices.is_empty()
            && world.may_stay(names.flight(name).value.from, names.flight(name).value.to)
        {
            names.note_fate(parts, name, Fate::Noticed);
        }
        let (seen, renamings) = (world.system.seen.clone(), &shared.reductions.renamings);
        let (mut changes, mut steps) = (Vec::with_capacity(actions.len()), Vec::new());
        let are_many = actions.len() > MANY_STEPS;
        for action in actions {
            if are_many && shared.is_out_of_memory(0) {
                return Span::default();
            }
            let next = prompt::after(&world, &action).expect("an enabled action can be done");
            seen.add(&next.system.seen);
            let mut change = change_of(shared, (&world, &action, &next));
            self.add_edits(names, &mut change, (topic, subject), parts);
            self.learnt.note(&world, &action, &next);
            if shared.asks_for_cycles() && change.sort.number > 0 {
                self.learnt.steps.insert(change.local_step(parts, subject));
            }
            let is_forgotten =
                action.is_fault() && shared.reductions.injected_bug == InjectedBug::NoFaultRevives;
            if shared.reductions.drops_dead && !is_forgotten {
                self.learnt.note_moves(parts, &change, Over::needed_by(&world, &next));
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
        if shared.reductions.persists() && !topic.is_fault() {
            self.learnt.note_reach((base, row), &reads, &changes);
        }
        let place = self.indexes[index].get(row, column);
        let (place, span) = self.cache.learn(place, parts, &reads, &changes);
        self.indexes[index].set(row, column, place);
        span
    }

    /// Says what a change does to each site.
    fn add_edits(
        &mut self,
        names: &mut Names<'_>,
        change: &mut Change,
        (topic, subject): (Topic, Option<u32>),
        parts: &[u32],
    ) {
        let (mut after, nodes) = (parts.to_vec(), names.shared.instance.nodes());
        change.parts.iter().for_each(|(part, name)| after[usize::from(*part)] = *name);
        names.meet(&change.sent);
        let subject = subject.map(|name| match topic {
            Topic::Link(_) => {
                (name, Subject::Becomes(name, std::mem::take(&mut change.sent).len()))
            }
            _ => (name, Subject::Arrives(name)),
        });
        for to in NodeId::all(nodes) {
            let (part, mut cut) = (Part::Node(to).index(), 0);
            for from in NodeId::all(nodes).filter(|_| topic == Topic::Partition) {
                cut |= u64::from(names.is_cut(&after, (from, to), InFlight::Dropped)) << from.0;
            }
            let is_ours = |name: &u32| names.flight(*name).value.to == to;
            let edit = Edit {
                contents: Some(after[part]).filter(|it| *it != parts[part]),
                subject: subject.filter(|it| is_ours(&it.0)).map(|it| it.1),
                cut,
                sent: change.sent.iter().copied().filter(is_ours).collect(),
            };
            if edit != Edit::default() {
                change.edits.push([to.0.into(), self.edits.number(edit)]);
            }
        }
    }
}

/// The spot of a query, and the part on which its steps always depend.
#[inline(always)]
fn spot_of(names: &Names<'_>, parts: &[u32], topic: Topic) -> (Spot, Part) {
    let (base, column) = match topic {
        Topic::Arrival(name) => {
            let flight = names.flight(name as u32);
            let spot =
                Spot(parts.len() + flight.receiver(), parts[flight.receiver()], flight.column);
            return (spot, Part::Node(flight.value.to));
        }
        Topic::Link(name) => {
            return (Spot(2 * parts.len(), parts[Part::Left.index()], name as u32), Part::Left);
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
    (Spot(base.index(), parts[base.index()], column), base)
}

/// A step of the interpreter, as a change of names. It has no edits yet.
fn change_of(shared: &Shared, (world, action, next): (&World, &Action, &World)) -> Change {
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
    let sent = interner.names_of_flights(next);
    let (number, marks) = (interner.step_of(action, next), shared.liveness_marks(next));
    Change { parts, edits: Vec::new(), sent, sort: Sort { suspect, number, marks, asleep: 0 } }
}
