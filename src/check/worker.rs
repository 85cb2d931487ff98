//! Expands states: puts their successors together from cached local steps.

use std::ops::Range;

use crate::protocol::NodeId;
use crate::world::{ActionKind, Fate, InFlight, Part, Topic};

use super::bfs::{self, All, Sink, Worker as Expands};
use super::expand::cache::{Enabled, Sort, Step};
use super::expand::cycles::LocalStep;
use super::expand::deltas::{Edit, Subject};
use super::expand::successors::Successors;
use super::expand::ticks::Ticks;
use super::expand::transitions::Steps;
use super::fallback::NOT_PURE;
use super::por::persistent::Persistent;
use super::por::quorum::{Quorum, is_silent};
use super::por::sleep::Sleep;
use super::reduce::Reduce;
use super::space::Space;
use super::space::repeatable::{OLD_COPIES_USED_UP, STANDING_MAX};
use super::state::growth::{Growth, busiest_link};
use super::state::memo::recall;
use super::state::shared::Shared;
use super::state::tables::Names;
use super::state::vector::{Draft, Order, SleepSet, StateVector};

/// Expands states. Each thread has one worker with its own caches.
pub struct Worker<'a> {
    shared: &'a Shared,
    pub steps: Steps,
    pub next: Successors<'a>,
    ticks: Option<Ticks>,
    sleep: Option<Sleep>,
    pub persistent: Option<Persistent>,
    quorum: Option<Quorum>,
    /// Whether the record after a plain step may be a copy of the one before it.
    may_copy: bool,
    state: StateVector,
    /// Whether the interpreter alone has expanded it.
    is_unlisted: bool,
    /// The parts after a tick; empty if none is enabled.
    later: Vec<u32>,
    /// The sleep set of the next state to expand.
    asleep: SleepSet,
    /// By the name of a message, the edit that takes it away.
    removals: Vec<Option<u32>>,
    /// The states and transitions that the expanded states represent.
    pub represented: (usize, usize),
}

impl bfs::Step for Sort {
    fn is_suspect(self) -> bool {
        self.suspect
    }

    fn asleep(self) -> SleepSet {
        self.asleep
    }
}

impl Expands for Worker<'_> {
    type Step = Sort;

    fn expand(&mut self, records: &[u8], sink: &mut impl Sink<Sort>) -> usize {
        let (shared, names) = (self.shared, &mut self.next.records.names);
        let end = shared.form.read(records, &mut self.state);
        self.steps.begin(names, &mut self.state);
        (self.next.count, self.is_unlisted) = (0, false);
        let marks = if shared.sends_again() { self.marks() } else { 0 };
        if shared.space.needs_interpreter() || marks > STANDING_MAX {
            self.expand_plainly(sink);
            return end;
        }
        let Worker { steps, next, state, .. } = self;
        steps.list(&mut next.records.names, state);
        // A step that was new may have shown that something is sent again.
        let may_copy = self.may_copy && !shared.sends_again();
        let draft = if may_copy { Draft::of(&records[..end]) } else { None };
        match draft.as_ref().filter(|_| shared.reductions.shortcut.is_none()) {
            Some(draft) => next.take_plain((state, draft), steps, sink),
            None => steps.list_plain(state),
        }
        if self.sleep.is_some() {
            self.take_awake_steps(marks > 0, sink);
        } else if shared.reductions.shortcut.is_some() && self.takes_shortcut(&draft, sink) {
            return end;
        } else if !self.steps.enabled.is_empty() {
            self.take_listed(&draft, |_, _| true, sink);
        }
        self.pass_time(sink);
        self.use_up(0..shared.form.nodes, sink);
        if marks > 0 {
            self.use_up_old_copies(sink);
        }
        end
    }

    fn set_sleep_set(&mut self, asleep: SleepSet) {
        self.asleep = asleep;
    }

    /// This engine does not distinguish properties, so the number is always 0.
    #[inline]
    fn judge(&mut self, mut decides: impl FnMut(usize)) {
        let states = self.next.records.orbit(&self.state);
        self.represented.0 += states;
        self.represented.1 += states * self.next.count;
        let is_stuck = !self.shared.instance.may_block
            && self.later.is_empty()
            && (self.is_unlisted || !self.steps.goes_on())
            && self.next.records.names.is_called(&self.state.parts);
        if is_stuck || self.next.judge.suspects_system(&mut self.next.records.names, &self.state) {
            decides(0);
        }
    }

    /// The caches and the interpreter differ if a handler is not a pure function of its node's
    /// state and its input. They would also if a step read a part that the interpreter did not
    /// note.
    fn audit(&mut self, record: &[u8]) -> Option<String> {
        // Beyond a shortcut lie states that the search leaves out, so they make no claims.
        let has_shortcut = self.shared.reductions.shortcut.is_some();
        let twin = self.next.records.dead.as_ref().filter(|_| has_shortcut);
        let twin = twin.map(|dead| dead.twin(self.shared));
        let dead = twin.and_then(|twin| self.next.records.dead.replace(twin));
        let (shortcuts, mut remembered) =
            ((self.persistent.take(), self.quorum.take()), All::default());
        self.expand(record, &mut remembered);
        (self.persistent, self.quorum) = shortcuts;
        let (space, world) = (&self.shared.space, self.shared.world_of(record));
        let steps = space.steps(&world).filter(|(_, next)| !space.gives_up(next));
        let steps = steps.map(|(action, next)| (action, self.next.records.of(&next)));
        let difference = remembered.difference(steps, |action| space.instance.words(action));
        dead.into_iter().for_each(|dead| self.next.records.dead = Some(dead));
        difference.map(|it| format!("{NOT_PURE}: {it}"))
    }

    fn disagreement(&self) -> Option<String> {
        let refuted = self.shared.interner().refuted.clone();
        refuted.or_else(|| self.shared.instance.machine.disagreement())
    }

    fn out_of_memory(&self) -> Option<&String> {
        self.shared.out_of_memory.get()
    }

    fn most_varied(&self) -> (String, Growth) {
        self.shared.interner().most_varied()
    }

    fn busiest_link(&self, records: &[u8]) -> Option<(usize, String)> {
        let (shared, interner) = (self.shared, self.shared.interner());
        let link_of = |flight: u32| {
            let flight = &interner.flights.values()[flight as usize];
            (flight.from, flight.to)
        };
        let states = shared.form.each(records).map(|record| shared.read(record).1);
        let (count, (from, to)) = busiest_link(states, link_of)?;
        Some((count, format!("from {from} to {to}")))
    }
}

impl<'a> Worker<'a> {
    /// A worker with empty caches.
    pub fn new(shared: &'a Shared) -> Self {
        let (params, reductions) = (&shared.instance.params, &shared.reductions);
        let sleep =
            || Sleep::new((params.nodes, params.clients), shared.order, reductions.injected_bug);
        Worker {
            shared,
            steps: Steps::new(shared),
            next: Successors::new(shared),
            ticks: Ticks::new(shared),
            sleep: reductions.sleeps.then(sleep),
            persistent: reductions.persists().then(Persistent::default),
            quorum: (reductions.shortcut == Some(Reduce::Quorum))
                .then(|| Quorum::new(shared.form.vector())),
            may_copy: !reductions.sleeps && reductions.renamings.is_empty(),
            state: shared.form.vector(),
            is_unlisted: false,
            later: Vec::new(),
            asleep: 0,
            removals: Vec::new(),
            represented: (0, 0),
        }
    }

    /// A number that grows whenever it learns something that is not in its caches.
    pub fn lessons(&self) -> usize {
        let claims = self.next.records.dead.as_ref().map_or(0, |dead| dead.claims.len());
        self.shared.namings() + self.steps.learnt.steps.len() + claims
    }

    /// Counts what the workers of an earlier run have found.
    pub fn adopt(
        &mut self,
        (states, transitions): (usize, usize),
        [drops, stood, gives_up]: [bool; 3],
    ) {
        self.represented = (self.represented.0 + states, self.represented.1 + transitions);
        let copies = &mut self.next.copies;
        copies.drops_resends |= drops;
        copies.has_stood |= stood;
        copies.gives_up |= gives_up;
    }

    /// Takes those of the listed steps that are wanted.
    #[inline(never)]
    fn take_listed(
        &mut self,
        draft: &Option<Draft>,
        is_wanted: impl Fn(&Enabled, Step<'_>) -> bool,
        sink: &mut impl Sink<Sort>,
    ) {
        let Steps { cache, edits, enabled, menus, .. } = &mut self.steps;
        for it in &*enabled {
            for step in cache.steps(it.span).filter(|step| is_wanted(it, *step)) {
                self.next.take((&self.state, draft), (it.topic, step), (&menus.ids, edits), sink);
            }
        }
    }

    /// Takes only a persistent set, or quorum steps, if the state has such a shortcut.
    #[inline(never)]
    fn takes_shortcut(&mut self, draft: &Option<Draft>, sink: &mut impl Sink<Sort>) -> bool {
        let Worker { steps, next, state, persistent, quorum, .. } = self;
        let names = &mut next.records.names;
        if let Some(node) = persistent.as_mut().and_then(|it| it.node(names, steps, state)) {
            self.take_some(draft, &|it, _| it.is_of(node), node..node + 1, sink);
            return true;
        }
        let Some(quorum) = quorum.take_if(|it| it.can_wait(steps, next, state)) else {
            return false;
        };
        let is_loud = |it: &Enabled, step: Step<'_>| !is_silent(it, step, quorum.lasting);
        for (node, sites) in quorum.sites.iter().enumerate().filter(|it| it.1.len() > 1) {
            for site in sites.iter().rev() {
                self.state.sites[node] = *site;
                self.steps.list_anew(&mut self.next.records.names, &mut self.state);
                if *site != sites[0] {
                    let is_wanted =
                        |it: &Enabled, step: Step<'_>| it.reads(node) && is_loud(it, step);
                    self.take_some(&None, &is_wanted, node..node + 1, sink);
                }
            }
        }
        self.take_some(draft, &is_loud, 0..quorum.sites.len(), sink);
        self.quorum = Some(quorum);
        true
    }

    /// Takes some of the listed steps, and the deliveries without effect at some nodes.
    fn take_some(
        &mut self,
        draft: &Option<Draft>,
        is_wanted: &dyn Fn(&Enabled, Step<'_>) -> bool,
        nodes: Range<usize>,
        sink: &mut impl Sink<Sort>,
    ) {
        self.take_listed(draft, is_wanted, sink);
        self.use_up(nodes, sink);
    }

    /// How many messages stand.
    fn marks(&mut self) -> usize {
        let names = &mut self.next.records.names;
        names.flights_of(&self.state).into_iter().filter(|name| names.stands(*name)).count()
    }

    /// Takes the steps that are not in the sleep set.
    #[inline(never)]
    fn take_awake_steps(&mut self, has_marks: bool, sink: &mut impl Sink<Sort>) {
        // Which copies are kept depends on the order of steps, so then none of them sleeps.
        let all_matter = has_marks || self.may_resend();
        let Worker { sleep: Some(sleep), next, steps, .. } = self else { return };
        let (asleep, inbox) = (std::mem::take(&mut self.asleep), Successors::receiver);
        sleep.begin(&steps.cache, &steps.enabled, |name| inbox(next, name));
        for (asked, sleeps) in sleep.topics(asleep) {
            let Enabled { topic, span, .. } = asked.enabled;
            // A message can be lost before the step that makes it dead, but not after it.
            let may_vanish = next.records.dead.is_some() && matches!(topic, Topic::Link(_));
            for mut step in steps.cache.steps(span) {
                if sleeps {
                    next.count += 1;
                    continue;
                } else if !all_matter && !may_vanish {
                    step.sort.asleep = sleep.after(asleep, asked, step, |name| inbox(next, name));
                }
                next.take(
                    (&self.state, &None),
                    (topic, step),
                    (&steps.menus.ids, &mut steps.edits),
                    sink,
                );
            }
        }
    }

    /// Whether a node can send something again and again, now or after the next step.
    fn may_resend(&mut self) -> bool {
        let Worker { state: StateVector { parts, sites }, steps, next, .. } = self;
        self.shared.sends_again()
            && NodeId::all(sites.len() as u8).any(|node| {
                let part = Part::Node(node).index();
                let after = steps.changes(node.index(), sites[node.index()]);
                after.chain([parts[part]]).any(|name| {
                    with_part(parts, part, name, |parts| {
                        !next
                            .copies
                            .sent_again(&mut next.records.names, parts, node, None)
                            .is_empty()
                    })
                })
            })
    }

    /// A tick changes no node's state, no call and no monitor, so there is no suspect.
    #[inline]
    fn pass_time(&mut self, sink: &mut impl Sink<Sort>) {
        let Worker { ticks: Some(ticks), next, .. } = self else { return };
        self.later.clear();
        if ticks.pass(&mut next.records.names, &self.state, &mut next.state) {
            self.later.clone_from(&next.state.parts);
            next.hand_over(Sort { number: ticks.number, ..Sort::default() }, sink);
        }
    }

    /// Takes the deliveries without effect that matter: see `space::used_up`.
    #[inline(always)]
    fn use_up(&mut self, nodes: Range<usize>, sink: &mut impl Sink<Sort>) {
        // Where messages keep an order of their own, each arrival is among the steps.
        if self.shared.space.uses_up && self.shared.order == Order::ByName {
            self.use_up_at(nodes, sink);
        }
    }

    #[inline(never)]
    fn use_up_at(&mut self, nodes: Range<usize>, sink: &mut impl Sink<Sort>) {
        for node in nodes {
            let site = self.state.sites[node];
            for n in 0..self.next.records.names.inbox(node, site).len() {
                let names = &self.next.records.names;
                let (inbox, name) = (names.inbox(node, site), names.inbox(node, site)[n]);
                if !names.stands(name) && !names.waits(inbox, n) && self.is_last_chance(name) {
                    self.remove(node, name, sink);
                }
            }
        }
    }

    /// Takes the delivery that only takes a message away.
    fn remove(&mut self, node: usize, name: u32, sink: &mut impl Sink<Sort>) {
        let Worker { steps: Steps { edits, learnt, .. }, next, .. } = self;
        let edit = recall(&mut self.removals, name, || {
            if self.shared.instance.wants_answers() {
                let (changes, sent) = Default::default();
                learnt.steps.insert(LocalStep { changes, arrived: Some(name), sent });
            }
            edits.number(Edit { subject: Some(Subject::Arrives(name)), ..Edit::default() })
        });
        let names = &mut next.records.names;
        let (from, to, msg) = names.flight(name).value.what();
        let site = edits.after(names, node, self.state.sites[node], edit);
        next.reset(&self.state);
        next.state.sites[node] = site;
        next.hand_over_after(ActionKind::Deliver(from, to, msg), sink);
    }

    #[inline]
    fn is_last_chance(&mut self, name: u32) -> bool {
        let (parts, names) = (&mut self.state.parts, &mut self.next.records.names);
        let (fate, flight) = (names.fate(parts, name), *names.flight(name));
        let mut is_noticed = |parts: &[u32]| names.fate(parts, name) == Fate::Noticed;
        let matters = match fate {
            Fate::Noticed | Fate::Waits => false,
            Fate::ByChance => true,
            Fate::InVain => {
                let (part, node) = (flight.receiver(), flight.value.to.index());
                let mut moves = self.steps.changes(node, self.state.sites[node]);
                moves.any(|after| with_part(parts, part, after, &mut is_noticed))
                    || !self.later.is_empty() && is_noticed(&self.later)
            }
        };
        matters && !names.is_cut(parts, (flight.value.from, flight.value.to), InFlight::Held)
    }

    /// Takes the step after which only that stands which can still be sent, if a call is open.
    fn use_up_old_copies(&mut self, sink: &mut impl Sink<Sort>) {
        let Worker { state, next, .. } = self;
        next.reset(state);
        let names = &mut next.records.names;
        if self.shared.instance.wants_answers() && names.is_called(&state.parts) {
            let is_kept = |names: &Names<'_>, name| !names.stands(name);
            if next.copies.keep(names, &mut next.state, true, is_kept) && next.state != *state {
                next.hand_over_after(OLD_COPIES_USED_UP, sink);
            }
        }
    }

    /// Expands the state with the interpreter alone. That is slow, and rarely needed.
    #[cold]
    fn expand_plainly(&mut self, sink: &mut impl Sink<Sort>) {
        let (shared, space) = (self.shared, &self.shared.space);
        let Successors { records, copies, count, .. } = &mut self.next;
        let flights = records.names.flights_of(&self.state);
        let world = records.names.world(&self.state.parts, &flights);
        // So the property checker is asked whether this is a deadlock.
        self.is_unlisted = true;
        copies.gives_up |= space.gives_up(&world);
        for (action, next) in space.steps(&world) {
            if space.gives_up(&next) {
                copies.gives_up = true;
                continue;
            }
            copies.has_stood |= Space::has_standing(&next);
            self.steps.learnt.note(&world, &action, &next);
            let suspect = shared.property_checker.examine(&next).is_some();
            let number = shared.interner_mut().step_of(&action, &next);
            let sort = Sort { suspect, number, marks: shared.liveness_marks(&next), asleep: 0 };
            *count += 1;
            sink.take(&records.of(&next), sort);
        }
    }
}

/// Asks something of these parts, with other contents of one of them.
#[inline]
fn with_part(parts: &mut [u32], part: usize, name: u32, ask: impl FnOnce(&[u32]) -> bool) -> bool {
    let before = std::mem::replace(&mut parts[part], name);
    let answer = ask(parts);
    parts[part] = before;
    answer
}
