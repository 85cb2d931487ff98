//! Puts the successors of a state together from cached steps, and hands them over.

use std::mem::replace;

use crate::check::bfs::Sink;
use crate::check::canonical::Records;
use crate::check::canonical::dead::{Dead, Over};
use crate::check::state::shared::Shared;
use crate::check::state::tables::Names;
use crate::check::state::vector::{Draft, StateVector};
use crate::world::{ActionKind, Part, Topic};

use super::cache::{Sort, Step};
use super::copies::Copies;
use super::deltas::Edits;
use super::prefilter::Judge;
use super::transitions::Steps;

/// The successors of the state that a worker expands.
pub struct Successors<'a> {
    shared: &'a Shared,
    /// A state after a step.
    pub state: StateVector,
    pub records: Records<'a>,
    pub copies: Copies,
    pub judge: Judge,
    /// How many there are so far, including those of sleeping steps.
    pub count: usize,
}

impl<'a> Successors<'a> {
    pub fn new(shared: &'a Shared) -> Self {
        Successors {
            shared,
            state: shared.form.vector(),
            records: Records::new(shared),
            copies: Copies::default(),
            judge: Judge::new(&shared.instance),
            count: 0,
        }
    }

    /// Goes back to the state before a step.
    #[inline]
    pub fn reset(&mut self, state: &StateVector) {
        self.state.parts.copy_from_slice(&state.parts);
        self.state.sites.copy_from_slice(&state.sites);
    }

    /// The node to which a message is sent.
    pub fn receiver(&self, name: u32) -> u8 {
        self.records.names.flight(name).value.to.0
    }

    /// Hands over the states after the plain steps of a state. The record of each is a copy with a
    /// few other names. If one of these has another length, the step is listed instead.
    #[inline(always)]
    pub fn take_plain(
        &mut self,
        (state, before): (&mut StateVector, &Draft),
        steps: &mut Steps,
        sink: &mut impl Sink<Sort>,
    ) {
        let Successors { records: Records { names, dead, .. }, judge, count, .. } = self;
        let Steps { menus, edits, cache, enabled, .. } = steps;
        let mut dead = dead.as_mut().and_then(|it| Some((it.over_in(names, &state.parts)?, it)));
        for node in menus.with_plain() {
            for step in menus.plain(node, state.sites[node]) {
                let mut draft = *before;
                let mut fits = draft.replace(node, live(&mut dead, names, (node, step.site)));
                for &[to, edit] in menus.sends(step) {
                    let to = to as usize;
                    let site = edits.after(names, to, state.sites[to], edit);
                    fits &= draft.replace(to, live(&mut dead, names, (to, site)));
                }
                if !fits {
                    enabled.push(step.listed(node, cache));
                    continue;
                }
                let contents = replace(&mut state.parts[Part::FIXED + node], step.contents);
                let suspect = !judge.trusts(step.id, &menus.ids)
                    && judge.suspects_pairs(names, &state.parts, (node, menus.ids[node]));
                let sort = Sort { suspect, number: step.number, ..Sort::default() };
                sink.take_with_parts(draft.record(), &state.parts, sort);
                (state.parts[Part::FIXED + node], *count) = (contents, *count + 1);
            }
        }
    }

    /// Hands over the state after a step, if the search enters it. `ids` are those of the state
    /// before it, and `draft` is its record, if that may be copied.
    #[inline(always)]
    pub fn take(
        &mut self,
        (before, draft): (&StateVector, &Option<Draft>),
        (topic, step): (Topic, Step<'_>),
        (ids, edits): (&[u32], &mut Edits),
        sink: &mut impl Sink<Sort>,
    ) {
        self.reset(before);
        let Successors { shared, state, records: Records { names, dead, .. }, judge, .. } = self;
        let (mut draft, mut sort, mut nodes) = (*draft, step.sort, 0);
        let mut fits = draft.is_some();
        for (part, name) in step.parts() {
            state.parts[part] = name;
            nodes += usize::from(part >= Part::FIXED);
            // With other budgets or another partition, the other parts may have other names.
            let is_local = part >= Part::Calls.index();
            if part < Part::FIXED {
                fits = fits && is_local && replaced(&mut draft, shared.form.slot(part), name);
            }
        }
        for (part, contents) in step.parts().filter(|it| it.0 >= Part::FIXED) {
            let node = part - Part::FIXED;
            sort.suspect = sort.suspect
                || !(nodes == 1 && judge.trusts(names.id(node, contents), ids))
                    && judge.suspects_pairs(names, &state.parts, (node, ids[node]));
        }
        let dead = dead.as_mut().filter(|_| fits);
        let mut dead = dead.and_then(|it| Some((it.over_in(names, &state.parts)?, it)));
        for &[node, edit] in step.edits {
            let (node, site) = (node as usize, &mut state.sites[node as usize]);
            *site = edits.after(names, node, *site, edit);
            fits = fits && replaced(&mut draft, node, live(&mut dead, names, (node, *site)));
        }
        if let Some(draft) = draft.as_ref().filter(|_| fits) {
            self.count += 1;
            sink.take_with_parts(draft.record(), &state.parts, sort);
        } else if !shared.sends_again() || self.keep_copies(before, topic, step) {
            self.hand_over(sort, sink);
        }
    }

    /// Keeps the copies that the space keeps after a step. Returns whether the search goes on.
    #[inline(never)]
    fn keep_copies(&mut self, before: &StateVector, topic: Topic, step: Step<'_>) -> bool {
        let (names, changes) = (&mut self.records.names, step.parts().next().is_some());
        let may_be_repeated = match topic {
            Topic::Arrival(name) => names.stands(name as u32),
            _ => matches!(topic, Topic::Timers(_)),
        };
        if !changes && may_be_repeated && self.shared.space.standing.is_some() {
            // What it sends stands already.
            self.reset(before);
            return true;
        }
        self.copies.keep(names, &mut self.state, changes, |_, _| true)
    }

    /// Passes `state` to the sink.
    #[inline(never)]
    pub fn hand_over(&mut self, mut sort: Sort, sink: &mut impl Sink<Sort>) {
        self.count += 1;
        let (record, by) = self.records.write(&mut self.state);
        if by > 0 {
            sort.asleep = self.shared.sleep_set_under(by, sort.asleep);
        }
        sink.take_with_parts(record, &self.state.parts, sort);
    }

    /// The same after a step that only takes messages away.
    pub fn hand_over_after(&mut self, did: ActionKind, sink: &mut impl Sink<Sort>) {
        let is_owed = self.shared.instance.liveness().next().is_some();
        let number = if is_owed { self.shared.number_of(did) } else { 1 };
        self.hand_over(Sort { number, ..Sort::default() }, sink);
    }
}

/// A site without its dead messages, if they are dropped.
#[inline(always)]
fn live(dead: &mut Option<(Over, &mut Dead)>, names: &mut Names<'_>, site: (usize, u32)) -> u32 {
    dead.as_mut().map_or(site.1, |(over, dead)| dead.live(names, site, *over))
}

#[inline(always)]
fn replaced(draft: &mut Option<Draft>, slot: usize, name: u32) -> bool {
    draft.as_mut().is_some_and(|it| it.replace(slot, name))
}
