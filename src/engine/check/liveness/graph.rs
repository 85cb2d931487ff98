//! The graph of all stored states, in which a shortest counterexample to a liveness property is
//! found.
//!
//! All threads find the edges, by expanding every state once more with the transition cache. Each
//! edge takes 12 bytes.

use std::cell::RefCell;
use std::collections::{HashMap, HashSet, VecDeque};
use std::ops::Range;

use crate::check::bfs::{Sink, Worker as Expands};
use crate::check::canonical::Canonicalizer;
use crate::check::expand::cache::TransitionInfo;
use crate::check::expand::conditions::ConditionCache;
use crate::check::space::Queues;
use crate::check::state::ids::StepNumber;
use crate::check::state::shared::Shared;
use crate::check::store::Store;
use crate::check::threads::{enough_for, on_threads};
use crate::check::worker::Worker;
use crate::check::{CheckOptions, Stop, scc};
use crate::process;
use crate::world::World;

use super::fairness::{Fairness, Obligation};
use super::numbering::Numbering;

pub use super::numbering::State;

/// The distance of an unreachable state.
pub const FAR: u32 = u32::MAX;

/// The least number of states to expand for each thread at which a further thread is started.
const STATES_PER_THREAD_MIN: usize = 1 << 9;

/// The most states that a thread expands before the memory budget is checked.
const STATES_PER_THREAD_MAX: usize = 1 << 12;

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
    numbering: Numbering<'a>,
    canonicalizer: RefCell<Canonicalizer<'a>>,
    /// The index of the first edge of each state, and the end of the last state's edges.
    first: Vec<u32>,
    edges: Vec<Edge>,
    pub fairness: Fairness,
    /// The obligations of states that have no edge, because the space holds their actions back.
    held_back: HashMap<State, Vec<Obligation>>,
    /// For each state whether it lies beyond the declared bound; empty without a bound.
    cut_off: Vec<bool>,
}

/// The edges in reverse.
pub struct Back {
    first: Vec<u32>,
    from: Vec<State>,
}

/// The edges of consecutive states.
struct Edges {
    all: Vec<Edge>,
    /// The index of the first edge of each state, and the end of the last state's edges.
    first: Vec<u32>,
}

impl Edges {
    /// Expands some states on this thread.
    fn of(states: Range<State>, numbering: &Numbering<'_>, worker: &mut Worker<'_>) -> Edges {
        let mut edges = Edges { all: Vec::new(), first: vec![0] };
        worker.refresh();
        for state in states {
            worker.expand(numbering.packed(state), &mut Follow(&mut edges.all, numbering));
            edges.first.push(edges.all.len() as u32);
        }
        edges
    }

    /// Expands all states, in rounds in which each thread gets some.
    fn of_all(
        numbering: &Numbering<'_>,
        workers: &mut [Worker<'_>],
        bytes_max: Option<u64>,
    ) -> Result<Edges, Stop> {
        let mut edges = Edges { all: Vec::new(), first: vec![0] };
        let mut left = numbering.states();
        while !left.is_empty() {
            let workers = enough_for(workers, left.len(), STATES_PER_THREAD_MIN);
            let share = left.len().div_ceil(workers.len()).min(STATES_PER_THREAD_MAX);
            let begin = |thread: usize| left.start + left.len().min(thread * share) as State;
            let end = begin(workers.len());
            for more in on_threads(workers, |thread, worker| {
                Edges::of(begin(thread)..begin(thread + 1), numbering, worker)
            }) {
                let length = edges.all.len() + more.all.len();
                let next = process::bytes_to_double::<Edge>(length, edges.all.capacity());
                process::check_resources(bytes_max, next)?;
                u32::try_from(length).map_err(|_| too_large())?;
                let earlier = edges.all.len() as u32;
                edges.first.extend(more.first[1..].iter().map(|first| earlier + first));
                edges.all.extend(more.all);
            }
            left.start = end;
        }
        Ok(edges)
    }
}

/// Collects edges.
struct Follow<'a, 'n>(&'a mut Vec<Edge>, &'a Numbering<'n>);

impl Sink<TransitionInfo> for Follow<'_, '_> {
    fn take(&mut self, packed: &[u8], TransitionInfo { number, marks, .. }: TransitionInfo) {
        let to = self.1.number_of(packed).expect("all successors are stored");
        self.0.push(Edge { to, step: number, marks });
    }
}

fn too_large() -> Stop {
    Stop::Undecided("there are too many states for the graph".to_owned())
}

impl<'a> Graph<'a> {
    /// The graph of all states that a search has stored, with all of their successors; or the limit
    /// that stopped it.
    pub fn of<'w: 'a>(
        shared: &'a Shared,
        workers: &mut [Worker<'w>],
        store: &'a mut Store,
        options: CheckOptions,
    ) -> Result<Self, Stop> {
        let bytes_to_number = 2 * size_of::<u32>() * store.states();
        let stored = store.whole_states().map_err(|obstacle| {
            Stop::Undecided(format!(
                "a liveness property may be violated, and to decide that needs all states in \
                 memory, but {obstacle}"
            ))
        })?;
        process::check_resources(options.bytes_max, bytes_to_number as u64)?;
        let numbering = Numbering::of(stored, &shared.layout).ok_or_else(too_large)?;
        let Edges { all: edges, first } = Edges::of_all(&numbering, workers, options.bytes_max)?;
        let analysis = edges.len() * size_of::<State>() + first.len() * BYTES_TO_ANALYSE;
        process::check_resources(options.bytes_max, analysis as u64)?;
        let mut graph = Graph {
            shared,
            numbering,
            canonicalizer: RefCell::new(workers[0].next.canonicalizer.twin()),
            first,
            edges,
            fairness: Fairness::default(),
            held_back: HashMap::new(),
            cut_off: Vec::new(),
        };
        if shared.instance.has_bound() {
            graph.cut_off = graph.labels(|world| world.system.is_cut_off());
        }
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

    /// Whether the space holds back some step of an event in a state.
    pub fn holds_back(&self, state: State, event: Obligation) -> bool {
        self.held_back.get(&state).is_some_and(|events| events.contains(&event))
    }

    /// The events whose choices the scenario declares random.
    pub fn random_events(&self) -> HashSet<Obligation> {
        let (instance, fairness) = (&self.shared.instance, &self.fairness);
        fairness.all().filter(|it| instance.has_random_choices(fairness.action(*it))).collect()
    }

    /// Whether a state has no edges only because it lies beyond the declared bound.
    pub fn is_cut_off(&self, state: State) -> bool {
        self.cut_off.get(state as usize) == Some(&true)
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
            tables.unpack(self.numbering.packed(state), &mut vector);
            cache.get(tables, &vector.parts, &evaluate)
        };
        self.states().map(label).collect()
    }

    /// All states.
    pub fn states(&self) -> Range<State> {
        self.numbering.states()
    }

    /// The number of a world's state.
    pub fn state_of(&self, world: &World) -> Option<State> {
        self.numbering.number_of(&self.canonicalizer.borrow_mut().of(world))
    }

    /// The initial states.
    pub fn starts(&self) -> impl Iterator<Item = State> {
        self.shared.space.initial_states().filter_map(|(world, _)| self.state_of(&world))
    }

    /// The packed form of a state.
    pub fn packed(&self, state: State) -> &'a [u8] {
        self.numbering.packed(state)
    }

    /// The distance of each state from the nearest source, on paths that leave only the states
    /// which are `passable`.
    pub fn distances_from(
        &self,
        sources: Vec<State>,
        passable: &dyn Fn(State) -> bool,
    ) -> Vec<u32> {
        let mut distances = vec![FAR; self.states().len()];
        sources.iter().for_each(|source| distances[*source as usize] = 0);
        let mut waiting = VecDeque::from(sources);
        while let Some(state) = waiting.pop_front() {
            for edge in self.edges(state).iter().filter(|_| passable(state)) {
                if distances[edge.to as usize] == FAR {
                    distances[edge.to as usize] = distances[state as usize] + 1;
                    waiting.push_back(edge.to);
                }
            }
        }
        distances
    }

    /// The world of a state.
    pub fn world_of(&self, state: State) -> World {
        self.shared.world_of(self.numbering.packed(state))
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
        goes: impl Fn(State, &Edge) -> bool,
        take: impl FnMut(&[State]),
    ) {
        let edge = |state: State, n: usize| {
            let edge = self.edges(state).get(n)?;
            Some((goes(state, edge) && inside(edge.to)).then_some(edge.to))
        };
        let roots = self.states().filter(|state| inside(*state));
        scc::components(self.first.len(), roots, edge, take);
    }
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
