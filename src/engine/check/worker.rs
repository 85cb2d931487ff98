//! Expands states: puts their successors together from cached local steps.

mod single_steps;

use std::ops::Range;

use crate::check::Stop;
use crate::protocol::NodeId;
use crate::world::{Fate, InFlight, Part, Topic, Transition, TransitionKind, World};

use super::bfs::{self, All, Counts, Sink, Worker as Expands};
use super::expand::bound::{BoundCache, Side};
use super::expand::cache::{Enabled, Step, TransitionInfo};
use super::expand::copies::ResendFlags;
use super::expand::cycles::LocalStep;
use super::expand::deltas::{Delta, Subject};
use super::expand::final_phase::FinalPhase;
use super::expand::successors::{Source, Successors};
use super::expand::ticks::Ticks;
use super::expand::transitions::Steps;
use super::por::persistent::Persistent;
use super::por::quorum::{Quorum, is_silent};
use super::por::sleep::Sleep;
use super::reduce::Reduce;
use super::space::Space;
use super::space::repeatable::{REPEATABLE_MAX, SearchStep};
use super::state::growth::{Growth, busiest_link};
use super::state::ids::{DeltaId, MsgId, ValueId};
use super::state::memo::{Memo, memoize};
use super::state::shared::Shared;
use super::state::tables::Tables;
use super::state::vector::{Order, Patch, SleepSet, StateVector};
use super::store::WholeStates;
use super::subsumption::LargerBudgets;

/// Expands states. Each thread has one worker, and the workers of a search share their caches.
pub struct Worker<'a> {
    shared: &'a Shared,
    pub steps: Steps,
    pub next: Successors<'a>,
    ticks: Option<Ticks>,
    sleep: Option<Sleep>,
    pub persistent: Option<Persistent>,
    quorum: Option<Quorum>,
    final_phase: Option<FinalPhase>,
    pub bound: Option<BoundCache>,
    /// Where the last state lies that was tested against the bound.
    side: Side,
    /// Whether the packed state after a simple transition may be a patched copy of the one before
    /// it.
    may_copy: bool,
    state: StateVector,
    /// Whether its steps are not listed: the interpreter alone has expanded it, or it is cut off.
    is_unlisted: bool,
    /// The parts after a tick; empty if none is enabled.
    later: Vec<ValueId>,
    /// The sleep set of the next state to expand.
    asleep: SleepSet,
    /// A scratch buffer for the messages that can arrive at a node.
    ready: Vec<MsgId>,
    /// By the id of a message, the delta that takes it away.
    removals: Memo<MsgId, DeltaId>,
    /// The states and transitions that the expanded states represent.
    pub represented: Counts,
}

impl bfs::Step for TransitionInfo {
    fn is_candidate(self) -> bool {
        self.is_candidate
    }

    fn asleep(self) -> SleepSet {
        self.asleep
    }
}

impl Expands for Worker<'_> {
    type Step = TransitionInfo;

    fn expand(&mut self, packed_states: &[u8], sink: &mut impl Sink<TransitionInfo>) -> usize {
        let shared = self.shared;
        let end = shared.layout.read(packed_states, &mut self.state);
        // This comes first, because to list a step already counts its marks as reached.
        if self.bound.is_some() && self.stops_at_bound(packed_states) {
            return end;
        }
        self.steps.begin(&mut self.next.canonicalizer.tables, &mut self.state);
        (self.next.count, self.is_unlisted) = (0, false);
        let flags = if shared.sends_again() { self.count_repeatable() } else { 0 };
        if shared.space.needs_interpreter() || flags > REPEATABLE_MAX {
            self.expand_uncached(sink);
            return end;
        }
        let Worker { steps, next, state, final_phase, .. } = self;
        steps.list(&mut next.canonicalizer.tables, state);
        let tables = &mut next.canonicalizer.tables;
        let final_calls = final_phase.as_mut().and_then(|it| it.uncached_calls(tables, state));
        if let Some((world, calls)) = &final_calls
            && shared.space.has_last_chance_before(world, calls)
        {
            self.expand_uncached(sink);
            return end;
        }
        // A step that was new may have shown that something is sent again.
        let may_copy = self.may_copy && !shared.sends_again();
        let patch = if may_copy { Patch::of(&packed_states[..end]) } else { None };
        if let Some(before) = &patch
            && shared.reductions.proof_only.is_none()
        {
            next.take_simple(state, before, steps, sink);
            if steps.enabled.iter().any(|it| it.guarded.is_none()) {
                self.take_listed(&patch, |it| it.guarded.is_none(), |_, _| true, sink);
            }
        } else {
            steps.list_simple();
            if self.sleep.is_some() {
                self.take_awake_steps(flags > 0, sink);
            } else if shared.reductions.proof_only.is_some() && self.takes_reduced_set(&patch, sink)
            {
                return end;
            } else {
                self.take_listed(&patch, |_| true, |_, _| true, sink);
            }
        }
        self.pass_time(sink);
        self.take_no_ops(0..shared.layout.nodes, sink);
        if flags > 0 {
            self.discard_old_copies(sink);
        }
        if let Some((world, calls)) = final_calls {
            self.take_uncached(&world, calls, sink);
        }
        end
    }

    fn refresh(&mut self) {
        self.tables().refresh();
        self.steps.refresh();
        self.next.prefilter.refresh();
        self.final_phase.iter_mut().for_each(FinalPhase::refresh);
    }

    fn set_sleep_set(&mut self, asleep: SleepSet) {
        self.asleep = asleep;
    }

    /// This engine does not distinguish properties, so the number is always 0.
    #[inline]
    fn flag_candidates(&mut self, mut decides: impl FnMut(usize)) {
        let states = self.next.canonicalizer.orbit(&self.state);
        self.represented.states += states;
        self.represented.transitions += states * self.next.count;
        let is_stuck = !self.shared.instance.may_block
            && self.later.is_empty()
            && (self.is_unlisted || !self.steps.has_fault_free_step())
            && self.next.canonicalizer.tables.is_called(&self.state.parts);
        if is_stuck
            || self.side == Side::Panics
            || self.next.prefilter.flags_system(&mut self.next.canonicalizer.tables, &self.state)
        {
            decides(0);
        }
    }

    /// The caches and the interpreter differ if a handler is not a pure function of its node's
    /// state and its input. They would also if a step read a part that the interpreter did not
    /// note.
    fn audit(&mut self, packed: &[u8]) -> Option<Stop> {
        if self.cuts_off(packed) {
            return None;
        }
        // The audit reaches states that a proof-only reduction leaves out, so these make no claims.
        let is_proof_only = self.shared.reductions.proof_only.is_some();
        let dead = match &mut self.next.canonicalizer.dead {
            Some(dead) if is_proof_only => {
                let twin = dead.twin(self.shared);
                Some(std::mem::replace(dead, twin))
            }
            _ => None,
        };
        let (proof_only, mut remembered) =
            ((self.persistent.take(), self.quorum.take()), All::default());
        self.expand(packed, &mut remembered);
        (self.persistent, self.quorum) = proof_only;
        let (space, world) = (&self.shared.space, self.shared.world_of(packed));
        let steps = space.successors(&world).filter(|(_, next)| !space.gives_up(next));
        let steps = steps.map(|(action, next)| (action, self.next.canonicalizer.of(&next)));
        let difference = remembered.difference(steps, |action| space.instance.stored_step(action));
        if let Some(dead) = dead {
            self.next.canonicalizer.dead = Some(dead);
        }
        difference.map(Stop::NotPure)
    }

    fn disagreement(&self) -> Option<Stop> {
        let refuted = self.shared.interner().refuted.clone();
        refuted
            .or_else(|| self.shared.instance.machine.disagreement().map(Stop::InconsistentTraits))
    }

    fn out_of_memory(&self) -> Option<&Stop> {
        self.shared.out_of_memory.get()
    }

    fn most_varied(&self) -> (String, Growth) {
        self.shared.interner().most_varied()
    }

    fn busiest_link(&self, packed_states: &[u8]) -> Option<(usize, String)> {
        let (shared, interner) = (self.shared, self.shared.interner());
        let link_of = |flight: MsgId| {
            let flight = interner.flights.value(flight);
            (flight.from, flight.to)
        };
        let states = shared.layout.each(packed_states).map(|packed| shared.read(packed).1);
        let (count, (from, to)) = busiest_link(states, link_of)?;
        Some((count, format!("from {from} to {to}")))
    }
}

impl<'a> Worker<'a> {
    /// A worker with empty caches.
    pub fn new(shared: &'a Shared) -> Self {
        let (steps, next) = (Steps::new(shared), Successors::new(shared));
        let (ticks, final_phase) = (Ticks::new(shared), FinalPhase::new(shared));
        Worker::with_caches(steps, next, ticks, final_phase, BoundCache::new(shared))
    }

    /// A worker for each of `threads` threads, and at least one. They share caches that are empty.
    pub fn for_threads(shared: &'a Shared, threads: usize) -> Vec<Self> {
        let mut workers = vec![Worker::new(shared)];
        while workers.len() < threads {
            let Worker { steps, next, ticks, final_phase, bound, .. } = &workers[0];
            let final_phase = final_phase.as_ref().map(FinalPhase::sibling);
            let (steps, next) = (steps.sibling(), next.sibling());
            let worker =
                Worker::with_caches(steps, next, ticks.clone(), final_phase, bound.clone());
            workers.push(worker);
        }
        workers
    }

    fn with_caches(
        steps: Steps,
        next: Successors<'a>,
        ticks: Option<Ticks>,
        final_phase: Option<FinalPhase>,
        bound: Option<BoundCache>,
    ) -> Self {
        let shared = next.canonicalizer.tables.shared;
        let (settings, reductions) = (shared.instance.settings(), &shared.reductions);
        let sleep =
            || Sleep::new(settings.nodes, settings.clients, shared.order, reductions.injected_bug);
        Worker {
            shared,
            steps,
            next,
            ticks,
            sleep: reductions.sleeps.then(sleep),
            persistent: reductions.persists().then(Persistent::default),
            quorum: (reductions.proof_only == Some(Reduce::Quorum))
                .then(|| Quorum::new(shared.layout.vector())),
            final_phase,
            bound,
            side: Side::Within,
            may_copy: !reductions.sleeps && reductions.renamings.is_empty(),
            state: shared.layout.vector(),
            is_unlisted: false,
            later: Vec::new(),
            asleep: 0,
            ready: Vec::new(),
            removals: Memo::default(),
            represented: Counts::default(),
        }
    }

    /// Whether a packed state lies beyond the declared bound.
    pub fn cuts_off(&mut self, packed: &[u8]) -> bool {
        let Some(bound) = &mut self.bound else { return false };
        let tables = &mut self.next.canonicalizer.tables;
        tables.unpack(packed, &mut self.state);
        self.side = bound.side(tables, &self.state.parts);
        self.side != Side::Within
    }

    /// Ends the expansion of a packed state without any successor, if the state is cut off. Its
    /// properties are still evaluated, and the interpreter says whether it has a step.
    #[inline(never)]
    fn stops_at_bound(&mut self, packed: &[u8]) -> bool {
        let is_cut_off = self.cuts_off(packed);
        if is_cut_off {
            self.next.count = 0;
            self.is_unlisted = true;
            self.later.clear();
        }
        is_cut_off
    }

    /// Keeps the `packed_states` that no stored state subsumes.
    pub fn without_subsumed(
        &mut self,
        packed_states: &[u8],
        (stored, larger): (&WholeStates<'_>, &LargerBudgets),
    ) -> Vec<u8> {
        let (layout, canonicalizer) = (&self.shared.layout, &mut self.next.canonicalizer);
        let (mut kept, mut scratch) = (Vec::new(), layout.scratch());
        canonicalizer.tables.refresh();
        for packed in layout.each(packed_states) {
            canonicalizer.tables.unpack(packed, &mut self.state);
            if larger.subsumes((stored, layout), &mut self.state, &mut scratch) {
                self.represented.states += canonicalizer.orbit(&self.state);
            } else {
                kept.extend_from_slice(packed);
            }
        }
        kept
    }

    /// Lets go of the shared tables that another thread has replaced by larger ones. A worker that
    /// is idle, or has no cache miss, would keep them from being freed.
    pub fn release_replaced(&mut self) {
        self.steps.release_replaced();
        self.next.prefilter.release_replaced();
        self.next.canonicalizer.tables.release_replaced();
        self.next.canonicalizer.dead.iter_mut().for_each(|dead| dead.release_replaced());
    }

    pub fn tables(&mut self) -> &mut Tables<'a> {
        &mut self.next.canonicalizer.tables
    }

    /// The state that this worker has expanded last, and the values behind its ids.
    pub fn expanded(&mut self) -> (&StateVector, &mut Tables<'a>) {
        (&self.state, &mut self.next.canonicalizer.tables)
    }

    /// Goes through the local steps of `packed` that are no faults, without computing a successor.
    /// For each step, `stops` is told whether `is_wanted` accepts one of the step's changes: a
    /// part, with its value before and after. Returns whether `stops` has ended the iteration.
    pub fn any_local_step(
        &mut self,
        packed: &[u8],
        is_wanted: impl Fn(usize, ValueId, ValueId) -> bool,
        mut stops: impl FnMut(bool) -> bool,
    ) -> bool {
        let Worker { shared, steps, next, state, .. } = self;
        let tables = &mut next.canonicalizer.tables;
        shared.layout.read(packed, state);
        steps.begin(tables, state);
        let is_wanted = |(part, to): (usize, ValueId)| {
            state.parts[part] != to && is_wanted(part, state.parts[part], to)
        };
        for node in steps.enabled_sets.with_simple() {
            let mut simple = steps.enabled_sets.simple(node);
            if simple.any(|step| stops(is_wanted((Part::FIXED + node, step.value)))) {
                return true;
            }
        }
        steps.list_without_faults(tables, state);
        let mut listed = steps.enabled.iter().flat_map(|enabled| steps.cache.steps(enabled.span));
        listed.any(|step| !step.info.number.is_fault() && stops(step.parts().any(is_wanted)))
    }

    /// A number that grows with each miss in its caches.
    pub fn cache_miss_count(&self) -> usize {
        let claims = self.next.canonicalizer.dead.as_ref().map_or(0, |dead| dead.claims.len());
        self.shared.interner_writes() + self.steps.observed.steps.len() + claims
    }

    /// Counts what the workers of an earlier run have found.
    pub fn adopt(&mut self, represented: Counts, resends: ResendFlags) {
        self.represented.states += represented.states;
        self.represented.transitions += represented.transitions;
        self.next.copies.flags = self.next.copies.flags | resends;
    }

    /// Takes the wanted steps of those listed topics that are still `open`.
    #[inline(never)]
    fn take_listed(
        &mut self,
        patch: &Option<Patch>,
        is_open: impl Fn(&Enabled) -> bool,
        is_wanted: impl Fn(&Enabled, Step<'_>) -> bool,
        sink: &mut impl Sink<TransitionInfo>,
    ) {
        let Steps { cache, deltas, enabled, enabled_sets, .. } = &mut self.steps;
        for it in enabled.iter().filter(|it| is_open(it)) {
            for step in cache.steps(it.span).filter(|step| is_wanted(it, *step)) {
                let source =
                    Source { state: &self.state, patch, pair_keys: &enabled_sets.pair_keys };
                self.next.take(source, it.topic, step, deltas, sink);
            }
        }
    }

    /// Takes only a persistent set, or quorum steps, if that is possible in this state.
    #[inline(never)]
    fn takes_reduced_set(
        &mut self,
        patch: &Option<Patch>,
        sink: &mut impl Sink<TransitionInfo>,
    ) -> bool {
        let Worker { steps, next, state, persistent, quorum, .. } = self;
        let tables = &mut next.canonicalizer.tables;
        if let Some(node) = persistent.as_mut().and_then(|it| it.node(tables, steps, state)) {
            self.take_some(patch, &|it, _| it.is_of(node), node..node + 1, sink);
            return true;
        }
        let Some(quorum) = quorum.take_if(|it| it.can_wait(steps, next, state)) else {
            return false;
        };
        let is_loud = |it: &Enabled, step: Step<'_>| !is_silent(it, step, quorum.lasting);
        for (node, locals) in quorum.locals.iter().enumerate().filter(|it| it.1.len() > 1) {
            for local in locals.iter().rev() {
                self.state.locals[node] = *local;
                self.steps.list_anew(&mut self.next.canonicalizer.tables, &mut self.state);
                if *local != locals[0] {
                    let is_wanted =
                        |it: &Enabled, step: Step<'_>| it.reads(node) && is_loud(it, step);
                    self.take_some(&None, &is_wanted, node..node + 1, sink);
                }
            }
        }
        self.take_some(patch, &is_loud, 0..quorum.locals.len(), sink);
        self.quorum = Some(quorum);
        true
    }

    /// Takes some of the listed steps, and the no-op deliveries at some nodes.
    fn take_some(
        &mut self,
        patch: &Option<Patch>,
        is_wanted: &dyn Fn(&Enabled, Step<'_>) -> bool,
        nodes: Range<usize>,
        sink: &mut impl Sink<TransitionInfo>,
    ) {
        self.take_listed(patch, |_| true, is_wanted, sink);
        self.take_no_ops(nodes, sink);
    }

    /// How many messages are repeatable.
    fn count_repeatable(&mut self) -> usize {
        self.next.copies.count_flags(&mut self.next.canonicalizer.tables, &self.state)
    }

    /// Takes the steps that are not in the sleep set.
    #[inline(never)]
    fn take_awake_steps(&mut self, has_flags: bool, sink: &mut impl Sink<TransitionInfo>) {
        // Which copies are kept depends on the order of steps, so then none of them sleeps.
        let all_matter = has_flags || self.may_resend();
        let Worker { sleep: Some(sleep), next, steps, .. } = self else { return };
        let (asleep, inbox) = (std::mem::take(&mut self.asleep), Successors::receiver);
        sleep.begin(&steps.cache, &steps.enabled, |id| inbox(next, id));
        for (asked, sleeps) in sleep.topics(asleep) {
            let Enabled { topic, span, .. } = asked.enabled;
            // A message can be lost before the step that makes it dead, but not after it.
            let may_vanish = next.canonicalizer.dead.is_some() && matches!(topic, Topic::Link(_));
            for mut step in steps.cache.steps(span) {
                if sleeps {
                    next.count += 1;
                    continue;
                } else if !all_matter && !may_vanish {
                    step.info.asleep = sleep.after(asleep, asked, step, |id| inbox(next, id));
                }
                let pair_keys = &steps.enabled_sets.pair_keys;
                let source = Source { state: &self.state, patch: &None, pair_keys };
                next.take(source, topic, step, &mut steps.deltas, sink);
            }
        }
    }

    /// Whether a node can send something again and again, now or after the next step.
    fn may_resend(&mut self) -> bool {
        let Worker { state: StateVector { parts, locals }, steps, next, .. } = self;
        self.shared.sends_again()
            && NodeId::all(locals.len() as u8).any(|node| {
                let part = Part::Node(node).index();
                let after = steps.changes(node.index());
                after.chain([parts[part]]).any(|id| {
                    with_part(parts, part, id, |parts| {
                        !next
                            .copies
                            .sent_again(&mut next.canonicalizer.tables, parts, node, None)
                            .is_empty()
                    })
                })
            })
    }

    /// A tick changes no node's state, no call and no monitor, so there is no candidate violation.
    #[inline]
    fn pass_time(&mut self, sink: &mut impl Sink<TransitionInfo>) {
        let Worker { ticks: Some(ticks), next, steps, .. } = self else { return };
        self.later.clear();
        let moves = &mut steps.observed.moves;
        if ticks.pass(&mut next.canonicalizer.tables, &self.state, &mut next.state, moves) {
            self.later.clone_from(&next.state.parts);
            next.hand_over(
                TransitionInfo { number: ticks.number, ..TransitionInfo::default() },
                sink,
            );
        }
    }

    /// Takes the no-op deliveries that matter: see `space::no_op`.
    #[inline(always)]
    fn take_no_ops(&mut self, nodes: Range<usize>, sink: &mut impl Sink<TransitionInfo>) {
        // Where messages keep an order of their own, each arrival is among the steps.
        if self.shared.space.takes_no_ops && self.shared.order == Order::ById {
            self.take_no_ops_at(nodes, sink);
        }
    }

    #[inline(never)]
    fn take_no_ops_at(&mut self, nodes: Range<usize>, sink: &mut impl Sink<TransitionInfo>) {
        let mut ready = std::mem::take(&mut self.ready);
        for node in nodes {
            let tables = &self.next.canonicalizer.tables;
            let inbox = tables.inbox(node, self.state.locals[node]);
            let is_ready =
                |n: &usize| !tables.is_repeatable(inbox.at(*n)) && !tables.waits(inbox, *n);
            ready.extend((0..inbox.len()).filter(is_ready).map(|n| inbox.at(n)));
            for id in ready.drain(..) {
                if self.is_last_chance(id) {
                    self.remove(node, id, sink);
                }
            }
        }
        self.ready = ready;
    }

    /// Takes the delivery that only takes a message away.
    fn remove(&mut self, node: usize, id: MsgId, sink: &mut impl Sink<TransitionInfo>) {
        let Worker { steps: Steps { deltas, observed, .. }, next, .. } = self;
        let delta = memoize(&mut self.removals, id, || {
            if self.shared.instance.wants_answers() {
                let (changes, sent) = Default::default();
                observed.steps.insert(LocalStep { changes, arrived: Some(id), sent });
            }
            deltas.intern(Delta { subject: Some(Subject::Arrives(id)), ..Delta::default() })
        });
        let tables = &mut next.canonicalizer.tables;
        let (from, to, msg) = tables.flight(id).value.what();
        let local = deltas.after(tables, node, self.state.locals[node], delta);
        next.reset(&self.state);
        next.state.locals[node] = local;
        next.hand_over_after(TransitionKind::Deliver(from, to, msg), sink);
    }

    #[inline]
    fn is_last_chance(&mut self, id: MsgId) -> bool {
        let (parts, tables) = (&mut self.state.parts, &mut self.next.canonicalizer.tables);
        let (fate, flight) = (tables.fate(parts, id), *tables.flight(id));
        let mut is_noticed = |parts: &[ValueId]| tables.fate(parts, id) == Fate::Noticed;
        let matters = match fate {
            Fate::Noticed | Fate::Waits => false,
            Fate::ByChance => true,
            Fate::InVain => {
                let (part, node) = (flight.receiver(), flight.value.to.index());
                let mut moves = self.steps.changes(node);
                moves.any(|after| with_part(parts, part, after, &mut is_noticed))
                    || !self.later.is_empty() && is_noticed(&self.later)
            }
        };
        matters && !tables.is_cut(parts, flight.value.from, flight.value.to, InFlight::Held)
    }

    /// Takes the step after which only what can still be sent is repeatable, if a call is open.
    fn discard_old_copies(&mut self, sink: &mut impl Sink<TransitionInfo>) {
        let Worker { state, next, .. } = self;
        next.reset(state);
        let tables = &mut next.canonicalizer.tables;
        if self.shared.instance.wants_answers() && tables.is_called(&state.parts) {
            next.copies.remove_flags(tables, &mut next.state);
            if next.copies.keep(tables, &mut next.state, true) && next.state != *state {
                next.hand_over_after(SearchStep::DiscardOldCopies.encode(), sink);
            }
        }
    }

    /// Expands the state with the interpreter alone. That is slow, and rarely needed.
    #[cold]
    fn expand_uncached(&mut self, sink: &mut impl Sink<TransitionInfo>) {
        let (space, tables) = (&self.shared.space, &mut self.next.canonicalizer.tables);
        let flights = tables.flights_of(&self.state);
        let world = tables.world(&self.state.parts, &flights);
        // So the property checker is asked whether this is a deadlock.
        self.is_unlisted = true;
        self.next.copies.flags.gives_up |= space.gives_up(&world);
        self.take_uncached(&world, space.transitions(&world), sink);
    }

    /// Takes some enabled actions of the state's world with the interpreter.
    #[cold]
    fn take_uncached(
        &mut self,
        world: &World,
        actions: Vec<Transition>,
        sink: &mut impl Sink<TransitionInfo>,
    ) {
        let (shared, space) = (self.shared, &self.shared.space);
        let Successors { canonicalizer, copies, count, .. } = &mut self.next;
        for action in actions {
            let next = space.next_state(world, &action).expect("an enabled action can be done");
            if space.gives_up(&next) {
                copies.flags.gives_up = true;
                continue;
            }
            copies.flags.has_repeatable |= Space::has_standing(&next);
            self.steps.observed.note(shared, world, &action, &next);
            // With cached steps, each state is run to quiescence when it is expanded itself.
            let is_candidate = match self.final_phase {
                Some(_) => shared.evaluator.so_far(&next).is_some(),
                None => shared.evaluator.examine(&next).is_some(),
            };
            let number = shared.interner_mut().step_of(world, &action, &next);
            let info = TransitionInfo {
                is_candidate,
                number,
                marks: shared.liveness_marks(&next),
                asleep: 0,
            };
            *count += 1;
            sink.take(&canonicalizer.of(&next), info);
        }
    }
}

/// Calls `ask` on `parts` with the value `id` at the index `part`, and then restores the old value.
#[inline]
fn with_part(
    parts: &mut [ValueId],
    part: usize,
    id: ValueId,
    ask: impl FnOnce(&[ValueId]) -> bool,
) -> bool {
    let before = std::mem::replace(&mut parts[part], id);
    let answer = ask(parts);
    parts[part] = before;
    answer
}
