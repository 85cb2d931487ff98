//! The states of a search: how each was first reached, and which one is worked on next.
//!
//! A state is chosen in three draws. Each kind of feature gets an equal share, so the kind with
//! the most states does not drown the others. Within a kind, so does each [`Spending`], although
//! the states with many faults far outnumber the others. Among a sample of those states, the one
//! with the rarest new feature wins.

use crate::check::state::keys::KeyTable;
use crate::world::Random;

use super::features::{Feature, Features, KINDS, NewFeatures};
use super::spending::Spending;

/// The largest sample from which a state is expanded, and from which a walk starts.
const EXPANSION_SAMPLE: usize = 32;
const WALK_SAMPLE: usize = 64;

/// While novel states are open, one expansion in `ORDINARY_PERIOD` is that of an ordinary state.
const ORDINARY_PERIOD: usize = 48;

/// No walk starts after a longer path: in an endless world, a counter alone keeps states novel.
const WALK_DEPTH_MAX: u32 = 400;

/// The number of a state, in the order of discovery.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StateId(u32);

struct Entry {
    /// The state from which this state was first reached. An initial state is its own parent.
    parent: StateId,
    /// The number of states on the path by which this state was first reached.
    depth: u32,
    is_expanded: bool,
    /// Whether runs end here, because a property is violated or a limit is reached.
    is_end: bool,
}

/// A state that may be chosen.
#[derive(Clone, Copy)]
struct Candidate {
    id: StateId,
    /// One of the state's new features, if it has any.
    feature: Option<Feature>,
    /// How many walks have started here.
    walks: u32,
}

/// Candidates by what they have spent. No list is empty.
#[derive(Default)]
struct Strata(Vec<(Spending, Vec<Candidate>)>);

impl Strata {
    fn push(&mut self, spending: Spending, candidate: Candidate) {
        match self.0.iter_mut().find(|(other, _)| *other == spending) {
            Some((_, candidates)) => candidates.push(candidate),
            None => self.0.push((spending, vec![candidate])),
        }
    }

    /// The stratum and the index of the rarest candidate in a sample of at most this size.
    fn choose(&self, random: &mut Random, sample: usize, features: &Features) -> (usize, usize) {
        let stratum = random.below(self.0.len());
        let candidates = &self.0[stratum].1;
        let visits = |index: &usize| {
            let Candidate { feature, walks, .. } = candidates[*index];
            walks.saturating_add(feature.map_or(0, |feature| features.hits(feature)))
        };
        let sample = (0..=random.below(sample)).map(|_| random.below(candidates.len()));
        (stratum, sample.min_by_key(visits).expect("a sample is not empty"))
    }

    fn pop(&mut self, random: &mut Random, sample: usize, features: &Features) -> StateId {
        let (stratum, index) = self.choose(random, sample, features);
        let Candidate { id, .. } = self.0[stratum].1.swap_remove(index);
        if self.0[stratum].1.is_empty() {
            self.0.swap_remove(stratum);
        }
        id
    }
}

/// Every state that a search has reached.
#[derive(Default)]
pub struct Archive {
    states: KeyTable<Entry>,
    /// The states to expand: those with a new feature of each kind, and the others.
    open: [Strata; KINDS],
    ordinary: Strata,
    /// The states with a new feature of each kind, from which walks start.
    novel: [Strata; KINDS],
    /// The greatest depth of a state.
    pub depth: u32,
}

impl Archive {
    pub fn len(&self) -> usize {
        self.states.len()
    }

    /// The memory that the next growth needs, if that comes soon.
    pub fn bytes_ahead(&self) -> u64 {
        self.states.bytes_ahead()
    }

    /// The id of a state, and whether it is new.
    pub fn intern(&mut self, packed: &[u8], parent: Option<StateId>) -> (StateId, bool) {
        let next = StateId(self.len() as u32);
        let depth = parent.map_or(0, |parent| self.entry(parent).depth) + 1;
        let parent = parent.unwrap_or(next);
        let entry = || Entry { parent, depth, is_expanded: false, is_end: false };
        let id = StateId(self.states.intern(packed, entry) as u32);
        if id == next {
            self.depth = self.depth.max(depth);
        }
        (id, id == next)
    }

    pub fn packed(&self, id: StateId) -> &[u8] {
        self.states.key(id.0 as usize)
    }

    fn entry(&self, id: StateId) -> &Entry {
        self.states.value(id.0 as usize)
    }

    fn entry_mut(&mut self, id: StateId) -> &mut Entry {
        self.states.value_mut(id.0 as usize)
    }

    pub fn is_end(&self, id: StateId) -> bool {
        self.entry(id).is_end
    }

    pub fn end_at(&mut self, id: StateId) {
        self.entry_mut(id).is_end = true;
    }

    /// The packed states from an initial one to this one.
    pub fn path_to(&self, id: StateId) -> Vec<&[u8]> {
        let parent = |id: &StateId| Some(self.entry(*id).parent).filter(|parent| parent != id);
        let back = std::iter::successors(Some(id), parent);
        let mut path = Vec::from_iter(back.map(|id| self.packed(id)));
        path.reverse();
        path
    }

    /// Queues a new state.
    pub fn push(&mut self, id: StateId, new: NewFeatures, spending: Spending) {
        let candidate = |feature| Candidate { id, feature, walks: 0 };
        if new == NewFeatures::default() {
            return self.ordinary.push(spending, candidate(None));
        }
        for (kind, feature) in new.into_iter().enumerate().filter(|(_, it)| it.is_some()) {
            self.open[kind].push(spending, candidate(feature));
            if self.entry(id).depth <= WALK_DEPTH_MAX {
                self.novel[kind].push(spending, candidate(feature));
            }
        }
    }

    /// The next state to expand; `None` once all are expanded.
    pub fn pop(&mut self, random: &mut Random, features: &Features) -> Option<StateId> {
        loop {
            let has_ordinary = !self.ordinary.0.is_empty();
            let id = match any_kind(&mut self.open, random) {
                Some(open) if !has_ordinary || !random.one_in(ORDINARY_PERIOD) => {
                    open.pop(random, EXPANSION_SAMPLE, features)
                }
                _ if has_ordinary => self.ordinary.pop(random, 1, features),
                _ => return None,
            };
            // A state is queued for each kind of which it has a new feature.
            if !std::mem::replace(&mut self.entry_mut(id).is_expanded, true) {
                return Some(id);
            }
        }
    }

    /// The state at which the next walk starts, if any is novel.
    pub fn start_of_walk(&mut self, random: &mut Random, features: &Features) -> Option<StateId> {
        let strata = any_kind(&mut self.novel, random)?;
        let (stratum, index) = strata.choose(random, WALK_SAMPLE, features);
        let candidate = &mut strata.0[stratum].1[index];
        candidate.walks = candidate.walks.saturating_add(1);
        Some(candidate.id)
    }
}

/// Chooses at random one of the `kinds` that have candidates.
fn any_kind<'a>(kinds: &'a mut [Strata; KINDS], random: &mut Random) -> Option<&'a mut Strata> {
    let weights = kinds.each_ref().map(|strata| u32::from(!strata.0.is_empty()));
    Some(&mut kinds[random.weighted(&weights)?])
}
