//! The graph of all stored states, in which a shortest counterexample to a liveness property is
//! found.
//!
//! States are numbered in the order in which they are stored. With several threads this order
//! differs from run to run, so no output depends on it. Edges are found by expanding every state
//! once more with the transition cache. Each takes 12 bytes.

use std::cell::RefCell;
use std::collections::HashMap;

use crate::check::bfs::{Sink, Worker as Expands};
use crate::check::canonical::Canonicalizer;
use crate::check::expand::cache::TransitionInfo;
use crate::check::expand::conditions::ConditionCache;
use crate::check::space::Queues;
use crate::check::state::ids::StepNumber;
use crate::check::state::shared::Shared;
use crate::check::state::vector::hash_of;
use crate::check::store::Store;
use crate::check::worker::Worker;
use crate::check::{CheckOptions, Stop, scc};
use crate::process;
use crate::world::World;

use super::fairness::{Fairness, Obligation};

/// The number of a state.
pub type State = u32;

/// The distance of an unreachable state.
pub const FAR: u32 = u32::MAX;

/// The memory budget is checked once for this many states.
const CHECK_INTERVAL: usize = 1 << 12;

/// The memory for each state that components and distances need, besides the reversed edges.
const BYTES_TO_ANALYSE: usize = 32;

/// An edge: a transition to another state.
#[derive(Clone, Copy, Debug)]
pub struct Edge {
    /// The target.
    pub to: State,
    /// See [`TransitionInfo::number`].
    pub step: StepNumber,
    /// See [`TransitionInfo::marks`].
    pub marks: u16,
}

/// All states, and the edges between them.
pub struct Graph<'a> {
    shared: &'a Shared,
    store: &'a Store,
    canonicalizer: RefCell<Canonicalizer<'a>>,
    /// For each shard, the number of its first state, and where each packed state begins and the
    /// last one ends.
    begins: Vec<(State, Vec<u32>)>,
    /// The index of the first edge of each state, and the end of the last state's edges.
    first: Vec<u32>,
    edges: Vec<Edge>,
    pub fairness: Fairness,
    /// The obligations of states that have no edge, because the space holds their actions back.
    held_back: HashMap<State, Vec<Obligation>>,
}

/// The edges in reverse.
pub struct Back {
    first: Vec<u32>,
    from: Vec<State>,
}

/// Collects edges.
struct Follow<'a, 'g>(&'a mut Vec<Edge>, &'a Graph<'g>);

impl Sink<TransitionInfo> for Follow<'_, '_> {
    fn take(&mut self, packed: &[u8], TransitionInfo { number, marks, .. }: TransitionInfo) {
        let to = self.1.number_of(packed).expect("all successors are stored");
        self.0.push(Edge { to, step: number, marks });
    }
}

impl<'a> Graph<'a> {
    /// The graph of all states that a search has stored, with all of their successors; or the limit
    /// that stopped it.
    pub fn of<'w: 'a>(
        shared: &'a Shared,
        worker: &mut Worker<'w>,
        store: &'a Store,
        options: CheckOptions,
    ) -> Result<Self, Stop> {
        if let Some(obstacle) = store.not_whole() {
            return Err(Stop::Undecided(format!(
                "a liveness property may be violated, and to decide that needs all states in \
                 memory, but {obstacle}"
            )));
        } else if store.ends().iter().any(|end| u32::try_from(*end).is_err()) {
            return Err(Stop::Undecided("there are too many states for the graph".to_owned()));
        }
        let mut graph = Graph {
            shared,
            store,
            canonicalizer: RefCell::new(worker.next.canonicalizer.twin()),
            begins: Vec::new(),
            first: vec![0],
            edges: Vec::new(),
            fairness: Fairness::default(),
            held_back: HashMap::new(),
        };
        process::check_resources(
            options.bytes_max,
            (2 * size_of::<u32>() * store.states()) as u64,
        )?;
        graph.number();
        let mut edges = Vec::new();
        for state in graph.states() {
            worker.expand(&graph.packed(state), &mut Follow(&mut edges, &graph));
            graph
                .first
                .push(u32::try_from(edges.len()).expect("there are fewer edges than numbers"));
            if (state as usize).is_multiple_of(CHECK_INTERVAL) {
                let next = process::bytes_to_double::<Edge>(edges.len(), edges.capacity());
                process::check_resources(options.bytes_max, next)?;
            }
        }
        let analysis = edges.len() * size_of::<State>() + graph.first.len() * BYTES_TO_ANALYSE;
        process::check_resources(options.bytes_max, analysis as u64)?;
        graph.edges = edges;
        graph.fairness.update(shared);
        if shared.space.queues == Queues::Backpressure {
            for state in graph.states() {
                graph.note_held_back(state);
            }
        }
        Ok(graph)
    }

    fn note_held_back(&mut self, state: State) {
        for action in self.shared.space.held_back(&self.world_of(state)) {
            let obligation = self.fairness.obligation_of(action.kind);
            self.held_back.entry(state).or_default().push(obligation);
        }
    }

    /// The fairness obligations of a state, some of them more than once.
    pub fn obligations_of(&self, state: State) -> impl Iterator<Item = Obligation> + Clone {
        let own = self.edges(state).iter().filter_map(|edge| self.fairness.obligation(edge.step));
        own.chain(self.held_back.get(&state).into_iter().flatten().copied())
    }

    /// The result of a condition on the system, for each state.
    pub fn labels<T: Copy>(&self, evaluate: impl Fn(&World) -> T) -> Vec<T> {
        let tables = &mut self.canonicalizer.borrow_mut().tables;
        let mut cache = ConditionCache::new(self.shared);
        let mut vector = self.shared.layout.vector();
        let label = |state: State| {
            tables.unpack(&self.packed(state), &mut vector);
            cache.get(tables, &vector.parts, &evaluate)
        };
        self.states().map(label).collect()
    }

    fn number(&mut self) {
        let (mut first, mut vector) = (0, self.shared.layout.vector());
        for (shard, end) in self.store.ends().into_iter().enumerate() {
            let shard = self.store.shard(shard);
            let packed_states = &*shard.packed_states(0, end);
            let (mut begins, mut begin) = (Vec::new(), 0);
            while begin < packed_states.len() {
                begins.push(begin as u32);
                begin += self.shared.layout.read(&packed_states[begin..], &mut vector);
            }
            let states = begins.len() as State;
            begins.push(begin as u32);
            self.begins.push((first, begins));
            first += states;
        }
    }

    /// All states.
    pub fn states(&self) -> std::ops::Range<State> {
        let (first, begins) = self.begins.last().expect("there are shards");
        0..first + begins.len() as State - 1
    }

    /// A state in its packed form.
    fn packed(&self, state: State) -> Vec<u8> {
        let (shard, begin) = self.place(state);
        let (first, begins) = &self.begins[shard];
        let end = begins[(state - first) as usize + 1] as usize;
        self.store.shard(shard).packed_states(begin, end).to_vec()
    }

    /// The shard of a state, and where the state begins there.
    fn place(&self, state: State) -> (usize, usize) {
        let shard = self.begins.partition_point(|(first, _)| *first <= state) - 1;
        let (first, begins) = &self.begins[shard];
        (shard, begins[(state - first) as usize] as usize)
    }

    /// The number of a packed state.
    fn number_of(&self, packed: &[u8]) -> Option<State> {
        let hash = hash_of(packed);
        let shard = self.store.shard_of(hash);
        let begin = self.store.shard(shard).find(hash, packed)?;
        let (first, begins) = &self.begins[shard];
        Some(first + index_of(begins, begin as u32)? as State)
    }

    /// The number of a world's state.
    pub fn state_of(&self, world: &World) -> Option<State> {
        self.number_of(&self.canonicalizer.borrow_mut().of(world))
    }

    /// The world of a state.
    pub fn world_of(&self, state: State) -> World {
        self.shared.world_of(&self.packed(state))
    }

    /// The edges from a state.
    pub fn edges(&self, state: State) -> &[Edge] {
        let [begin, end] = [0, 1].map(|n| self.first[state as usize + n] as usize);
        &self.edges[begin..end]
    }

    /// The edges in reverse.
    pub fn back(&self) -> Back {
        let mut first = vec![0; self.first.len()];
        for edge in &self.edges {
            first[edge.to as usize + 1] += 1;
        }
        for n in 1..first.len() {
            first[n] += first[n - 1];
        }
        let (mut next, mut from) = (first.clone(), vec![0; self.edges.len()]);
        for state in self.states() {
            for edge in self.edges(state) {
                let place = &mut next[edge.to as usize];
                from[*place as usize] = state;
                *place += 1;
            }
        }
        Back { first, from }
    }

    /// Passes the members of each strongly connected component to `take`. Only states in `inside`
    /// and edges in `goes` count.
    pub fn components(
        &self,
        inside: impl Fn(State) -> bool,
        goes: impl Fn(&Edge) -> bool,
        take: impl FnMut(&[State]),
    ) {
        let edge = |state: State, n: usize| {
            let edge = self.edges(state).get(n)?;
            Some((goes(edge) && inside(edge.to)).then_some(edge.to))
        };
        let roots = self.states().filter(|state| inside(*state));
        scc::components(self.first.len(), roots, edge, take);
    }
}

/// The index of a state, given where each state begins and the last one ends.
fn index_of(begins: &[u32], begin: u32) -> Option<usize> {
    // Mostly all states have the same length, which spares the cache misses of a binary search.
    let guess = begin.checked_div(*begins.get(1)?)? as usize;
    if begins.get(guess) == Some(&begin) { Some(guess) } else { begins.binary_search(&begin).ok() }
}

impl Back {
    /// The distance of each state to the nearest seed. Each seed has an initial distance. Only
    /// edges in `allowed` count.
    pub fn distances(
        &self,
        mut seeds: Vec<(u32, State)>,
        allowed: impl Fn(State, State) -> bool,
    ) -> Vec<u32> {
        let mut near = vec![FAR; self.first.len()];
        seeds.sort_unstable();
        let mut seeds = seeds.into_iter().peekable();
        let (mut front, mut distance): (Vec<State>, u32) = (Vec::new(), 0);
        while !front.is_empty() || seeds.peek().is_some() {
            if let (true, Some((next, _))) = (front.is_empty(), seeds.peek()) {
                distance = *next;
            }
            while let Some((_, seed)) = seeds.next_if(|(at, _)| *at == distance) {
                if near[seed as usize] == FAR {
                    near[seed as usize] = distance;
                    front.push(seed);
                }
            }
            distance += 1;
            let mut next = Vec::new();
            for state in front {
                let [begin, end] = [0, 1].map(|n| self.first[state as usize + n] as usize);
                for before in &self.from[begin..end] {
                    if near[*before as usize] == FAR && allowed(*before, state) {
                        near[*before as usize] = distance;
                        next.push(*before);
                    }
                }
            }
            front = next;
        }
        near
    }
}

#[cfg(test)]
mod tests {
    use super::index_of;

    #[test]
    fn states_of_any_lengths_are_found_by_their_beginnings() {
        for begins in [[0, 16, 32, 48], [0, 16, 34, 50], [0, 40, 56, 72]] {
            for (index, begin) in begins[..3].iter().enumerate() {
                assert_eq!(index_of(&begins, *begin), Some(index));
            }
            assert_eq!(index_of(&begins, 17), None);
        }
    }
}
