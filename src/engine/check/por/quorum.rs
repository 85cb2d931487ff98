//! Quorum steps (Bokor and others, "Efficient Model Checking of Fault-Tolerant Distributed
//! Protocols", 2011): a node that waits for answers takes a sufficient set of them at once.
//!
//! A protocol declares nothing. An arrival is *silent* if it sends nothing and changes only its
//! receiver, like each vote before the one that makes a majority. No other node can tell when it
//! happens. So it can wait until just before the next step of its receiver that is not silent, and
//! the two are one step of the search (Lipton, "Reduction", 1975).
//!
//! **Nothing is missed.** Each state of the world is one of the search, followed by silent
//! arrivals. These states are not stored, but they are judged. If one of them may violate a
//! property or be a deadlock, the arrivals are taken one by one there, as in any search.

use crate::check::expand::cache::{Enabled, Step};
use crate::check::expand::successors::Successors;
use crate::check::expand::transitions::Steps;
use crate::check::reduce::InjectedBug;
use crate::check::state::ids::{LocalId, PartSet, ValueId};
use crate::check::state::tables::Tables;
use crate::check::state::vector::StateVector;
use crate::world::{Component, InFlight, Part, Topic};

/// If silent arrivals lead from a state to more states, they are taken one by one.
const SKIPPED_MAX: usize = 4_096;

/// Whether a step is silent. `lasting` has the parts that can't change any more.
pub fn is_silent(enabled: &Enabled, step: Step<'_>, lasting: PartSet) -> bool {
    matches!(enabled.topic, Topic::Arrival(_))
        && enabled.span.reads & !lasting == 0
        && step.sent().len() == 0
        && !step.info.is_candidate
}

/// Whether a partition may still drop what is in flight. It can tell what has arrived.
fn may_be_dropped(tables: &mut Tables<'_>, parts: &[ValueId]) -> bool {
    let shared = tables.shared;
    shared.instance.settings().in_flight == InFlight::Dropped
        && matches!(
            &**tables.content(parts, Part::Left),
            Component::Left(left, _) if left.partitions > 0
        )
        && shared.reductions.injected_bug != InjectedBug::NoFaultComes
}

/// Finds the local states that silent arrivals lead to. Each thread has its own.
pub struct Quorum {
    /// For each node its local state in the last state, and then those after silent arrivals.
    pub locals: Vec<Vec<LocalId>>,
    /// The parts that can't change any more in that state.
    pub lasting: PartSet,
    skipped: StateVector,
}

impl Quorum {
    pub fn new(state: StateVector) -> Quorum {
        Quorum { locals: vec![Vec::new(); state.locals.len()], lasting: 0, skipped: state }
    }

    /// Follows the silent arrivals of a state whose steps are listed. Returns whether there are
    /// some, and they can wait. Afterwards the steps of the state are listed again.
    pub fn can_wait(
        &mut self,
        steps: &mut Steps,
        next: &mut Successors<'_>,
        state: &mut StateVector,
    ) -> bool {
        let (shared, tables) = (next.canonicalizer.tables.shared, &mut next.canonicalizer.tables);
        self.lasting = tables.lasting(&state.parts).unwrap_or(0);
        let has_silent =
            |it: &Enabled| steps.cache.steps(it.span).any(|step| is_silent(it, step, self.lasting));
        if !steps.enabled.iter().any(has_silent) || may_be_dropped(tables, &state.parts) {
            return false;
        }
        let (mut may_rest, mut are_apart) = (true, true);
        for node in 0..state.locals.len() {
            let (rests, is_apart) = self.follow(steps, next, state, node);
            (may_rest, are_apart) = (may_rest && rests, are_apart && is_apart);
        }
        let count = self.locals.iter().fold(1, |all: usize, it| all.saturating_mul(it.len()));
        let bug = shared.reductions.injected_bug;
        let may_be_stuck = may_rest && shared.instance.wants_answers();
        are_apart
            && count <= SKIPPED_MAX
            && (!may_be_stuck || bug == InjectedBug::NoSilenceBlocks)
            && (bug == InjectedBug::NobodySeesSilence || !self.has_candidate(next, state, count))
    }

    /// Finds the local states of a node. Returns whether it has no step at one of them, and whether
    /// no step reads two nodes.
    fn follow(
        &mut self,
        steps: &mut Steps,
        next: &mut Successors<'_>,
        state: &mut StateVector,
        node: usize,
    ) -> (bool, bool) {
        let (locals, tables) = (&mut self.locals[node], &mut next.canonicalizer.tables);
        let (mut rests, mut is_apart, mut n) = (false, true, 0);
        locals.clear();
        locals.push(state.locals[node]);
        loop {
            let own = || steps.enabled.iter().filter(|it| it.is_of(node));
            rests |= own().all(|it| it.span.is_empty() || it.topic.is_fault());
            is_apart &= steps.enabled.iter().all(|it| it.nodes().count_ones() < 2);
            for enabled in own() {
                let all = steps.cache.steps(enabled.span);
                for step in all.filter(|step| is_silent(enabled, *step, self.lasting)) {
                    let own = step.deltas().next().expect("an arrival changes its receiver");
                    let after = steps.deltas.after(tables, node, locals[n], own.delta);
                    if !locals.contains(&after) {
                        locals.push(after);
                    }
                }
            }
            n = if n + 1 < locals.len() && locals.len() <= SKIPPED_MAX { n + 1 } else { 0 };
            if locals.len() > 1 {
                state.locals[node] = locals[n];
                steps.list_anew(tables, state);
            }
            if n == 0 {
                return (rests, is_apart);
            }
        }
    }

    /// Whether one of the states after silent arrivals may violate a property.
    fn has_candidate(
        &mut self,
        next: &mut Successors<'_>,
        state: &StateVector,
        count: usize,
    ) -> bool {
        let (tables, prefilter, skipped) =
            (&mut next.canonicalizer.tables, &mut next.prefilter, &mut self.skipped);
        skipped.clone_from(state);
        (1..count).any(|mut number| {
            for (node, locals) in self.locals.iter().enumerate() {
                skipped.locals[node] = locals[number % locals.len()];
                skipped.parts[Part::FIXED + node] = tables.local(node, skipped.locals[node]).value;
                number /= locals.len();
            }
            let mut moved =
                (0..state.locals.len()).filter(|n| state.locals[*n] != skipped.locals[*n]);
            moved.any(|node| {
                let before = tables.pair_key(node, state.parts[Part::FIXED + node]);
                prefilter.flags_pairs(tables, &skipped.parts, node, before)
            }) || prefilter.flags_system(tables, skipped)
        })
    }
}
