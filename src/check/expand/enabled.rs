//! The *enabled set* of a local state has its enabled transitions, and is computed when a search
//! first meets that local state. So a state needs no look at the messages that nobody notices now,
//! and most of its steps need no look at the cache.

use std::ops::Range;

use crate::check::state::memo::CacheSlot;
use crate::check::state::tables::Tables;
use crate::check::state::vector::StateVector;
use crate::protocol::NodeId;
use crate::world::{DigestMap, Part, Topic};

use super::cache::{Enabled, Step, TransitionCache};
use super::deltas::Deltas;

/// The topics of a node without a message or a fault.
pub const OWN: [fn(NodeId) -> Topic; 3] = [Topic::Timers, Topic::Resume, Topic::Restart];

/// What a query of a local state is about: the id of a message, or from `u32::MAX` down one of
/// [`OWN`].
#[derive(Clone, Copy)]
pub struct QuerySubject(u32);

impl QuerySubject {
    pub fn arrival(id: u32) -> QuerySubject {
        QuerySubject(id)
    }

    pub fn own(n: usize) -> QuerySubject {
        QuerySubject(!(n as u32))
    }

    #[inline]
    pub fn topic(self, node: usize) -> Topic {
        let own = OWN.get(!self.0 as usize);
        own.map_or(Topic::Arrival(self.0 as usize), |topic| topic(NodeId(node as u8)))
    }
}

/// A query that may have steps at a local state, and its slot in the cache.
pub type CachedQuery = (QuerySubject, CacheSlot);

/// The only step of a query, if it is *simple*: it reads and changes no part but its node, and is
/// neither a candidate violation nor marked. Most steps are.
#[derive(Clone, Copy)]
pub struct SimpleTransition {
    query: CachedQuery,
    /// The value of its node after it, the [pair key](Tables::pair_key), and the local state.
    pub value: u32,
    pub pair_key: u32,
    pub local: u32,
    /// See [`TransitionInfo::number`](super::cache::TransitionInfo::number).
    pub number: u32,
    /// Its deltas of other local states.
    sends: Run,
}

impl SimpleTransition {
    /// The same as any other step.
    pub fn listed(&self, node: usize, cache: &TransitionCache) -> Enabled {
        let span = cache.only(self.query.1).expect("it is the only step");
        Enabled { topic: self.query.0.topic(node), span, base: Part::Node(NodeId(node as u8)) }
    }
}

/// Some neighbours in a list.
#[derive(Clone, Copy)]
struct Run(u32, u32);

impl Run {
    /// What a list has from a place on.
    fn since<T>(begin: usize, list: &[T]) -> Run {
        Run(begin as u32, u32::try_from(list.len()).expect("there are fewer steps than numbers"))
    }

    #[inline(always)]
    fn range(self) -> Range<usize> {
        self.0 as usize..self.1 as usize
    }
}

/// The value of a local state's node with its pair key, its simple transitions, and its other
/// queries.
#[derive(Clone, Copy)]
struct EnabledSet {
    value: u32,
    pair_key: u32,
    simple: Run,
    queries: Run,
}

/// The enabled set of a local state that was not met yet.
const NEW: EnabledSet =
    EnabledSet { value: u32::MAX, pair_key: 0, simple: Run(0, 0), queries: Run(0, 0) };

/// The enabled sets of all local states so far.
#[derive(Default)]
pub struct EnabledSets {
    /// For each node, by the id of its local state.
    all: Vec<Vec<EnabledSet>>,
    simple: Vec<SimpleTransition>,
    queries: Vec<CachedQuery>,
    sends: Vec<[u32; 2]>,
    /// The sends of each simple transition, by its slot in the cache.
    sends_of: DigestMap<CacheSlot, Run>,
    /// In the last state: the pair keys of the nodes' values, the nodes with simple transitions,
    /// and those with other queries, one bit each.
    pub pair_keys: Vec<u32>,
    with_simple: u64,
    with_queries: u64,
}

impl EnabledSets {
    pub fn new(nodes: usize) -> EnabledSets {
        EnabledSets {
            all: vec![Vec::new(); nodes],
            pair_keys: vec![0; nodes],
            ..EnabledSets::default()
        }
    }

    /// Begins with a state, and adds the values of its nodes. Returns whether all its local states
    /// have an enabled set.
    #[inline(always)]
    pub fn open(&mut self, state: &mut StateVector) -> bool {
        let nodes = self.all.len();
        let (value, locals) = (&mut state.parts[Part::FIXED..][..nodes], &state.locals[..nodes]);
        let (pair_keys, mut with_simple, mut with_queries) = (&mut self.pair_keys[..nodes], 0, 0);
        for node in (0..nodes).rev() {
            let set = self.all[node].get(locals[node] as usize);
            let Some(set) = set.filter(|it| it.value != NEW.value) else { return false };
            (value[node], pair_keys[node]) = (set.value, set.pair_key);
            with_simple = 2 * with_simple + u64::from(set.simple.0 < set.simple.1);
            with_queries = 2 * with_queries + u64::from(set.queries.0 < set.queries.1);
        }
        (self.with_simple, self.with_queries) = (with_simple, with_queries);
        true
    }

    /// The value of a local state's node, if it has an enabled set.
    #[inline]
    pub fn value(&self, node: usize, local: u32) -> Option<u32> {
        self.all[node].get(local as usize).map(|it| it.value).filter(|it| *it != NEW.value)
    }

    /// The nodes that have simple transitions in the last state.
    #[inline(always)]
    pub fn with_simple(&self) -> impl Iterator<Item = usize> + use<> {
        ones(self.with_simple)
    }

    /// Those that have other queries.
    #[inline(always)]
    pub fn with_queries(&self) -> impl Iterator<Item = usize> + use<> {
        ones(self.with_queries)
    }

    /// The simple transitions of a local state.
    #[inline(always)]
    pub fn simple(&self, node: usize, local: u32) -> &[SimpleTransition] {
        &self.simple[self.all[node][local as usize].simple.range()]
    }

    /// Its other queries.
    #[inline(always)]
    pub fn queries(&self, node: usize, local: u32) -> &[CachedQuery] {
        &self.queries[self.all[node][local as usize].queries.range()]
    }

    /// The other nodes whose local states a simple transition changes, each with the delta.
    #[inline(always)]
    pub fn sends(&self, step: &SimpleTransition) -> &[[u32; 2]] {
        &self.sends[step.sends.range()]
    }

    /// Makes the enabled set of a local state from its queries.
    pub fn add(
        &mut self,
        (tables, cache, deltas): (&mut Tables<'_>, &TransitionCache, &mut Deltas),
        (node, local): (usize, u32),
        queries: &[CachedQuery],
    ) {
        let is_own = |delta: &&[u32; 2]| delta[0] as usize == node;
        let is_simple = |step: &Step<'_>| {
            let is_alone = step.parts().all(|(part, _)| part == Part::FIXED + node);
            is_alone && !step.info.is_candidate && step.info.marks == 0
        };
        let begins = (self.simple.len(), self.queries.len());
        for &query in queries {
            let Some(step) = cache.only(query.1).and_then(|it| cache.steps(it).find(is_simple))
            else {
                self.queries.push(query);
                continue;
            };
            let own = step.deltas.iter().find(is_own);
            let local = own.map_or(local, |[_, delta]| deltas.apply(tables, node, local, *delta));
            let sends = *self.sends_of.entry(query.1).or_insert_with(|| {
                let begin = self.sends.len();
                self.sends.extend(step.deltas.iter().filter(|delta| !is_own(delta)));
                Run::since(begin, &self.sends)
            });
            let (value, number) = (tables.local(node, local).value, step.info.number);
            let pair_key = tables.pair_key(node, value);
            self.simple.push(SimpleTransition { query, value, pair_key, local, number, sends });
        }
        let (enabled_sets, value) = (&mut self.all[node], tables.local(node, local).value);
        enabled_sets.resize(enabled_sets.len().max(local as usize + 1), NEW);
        enabled_sets[local as usize] = EnabledSet {
            value,
            pair_key: tables.pair_key(node, value),
            simple: Run::since(begins.0, &self.simple),
            queries: Run::since(begins.1, &self.queries),
        };
    }
}

/// The places of the bits that are set.
#[inline(always)]
fn ones(mut bits: u64) -> impl Iterator<Item = usize> {
    std::iter::from_fn(move || {
        let lowest = (bits != 0).then(|| bits.trailing_zeros() as usize);
        bits &= bits.wrapping_sub(1);
        lowest
    })
}
