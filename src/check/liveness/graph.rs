//! The graph of all stored states, for properties that no single state can show.
//!
//! States are numbered in the order in which they are stored. With several threads this order
//! differs from run to run, so no output depends on it. Edges are found by expanding every state
//! once more with the transition cache. Each takes 12 bytes.

use std::cell::RefCell;
use std::collections::HashMap;

use crate::check::bfs::{Sink, Worker as Expands};
use crate::check::canonical::Canonicalizer;
use crate::check::expand::cache::TransitionInfo;
use crate::check::space::Queues;
use crate::check::state::ids::{StepNumber, ValueId};
use crate::check::state::shared::Shared;
use crate::check::state::vector::hash_of;
use crate::check::store::Store;
use crate::check::worker::Worker;
use crate::check::{CheckOptions, scc};
use crate::process;
use crate::world::{ActionKind, Part, World};

/// The number of a state.
pub type State = u32;

/// The distance of an unreachable state.
pub const FAR: u32 = u32::MAX;

/// The memory budget is checked once for this many states.
const PATIENCE: usize = 1 << 12;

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
    /// For each state, the id of its calls.
    calls: Vec<ValueId>,
    /// For each id of calls, whether one is open.
    open: Vec<bool>,
    /// What each step does, by its number less 1.
    fairness: Vec<Fairness>,
    /// The action of each fairness obligation, by the number of the obligation less 1.
    pub obligations: Vec<ActionKind>,
    /// The obligations of states that have no edge, because the space holds their actions back.
    held_back: HashMap<State, Vec<u32>>,
}

/// What a step does, for fairness. Obligations are numbered from 1.
struct Fairness {
    /// The obligation that is the step's own action.
    obligation: u32,
    /// The other obligations that it discharges: an armed timer need not fire any more if a step
    /// arms it anew or disarms it.
    replaced: Vec<u32>,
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
    /// that stopped it. Without liveness properties it has only the edges that
    /// [`Graph::unanswered`] needs.
    pub fn of<'w: 'a>(
        shared: &'a Shared,
        worker: &mut Worker<'w>,
        store: &'a Store,
        options: CheckOptions,
    ) -> Result<Self, String> {
        if store.is_spilled() {
            return Err(
                "cycle detection needs all states in memory, but some are on disk".to_owned()
            );
        } else if store.ends().iter().any(|end| u32::try_from(*end).is_err()) {
            return Err("there are too many states for cycle detection".to_owned());
        }
        let interner = shared.interner();
        let calls = interner.parts[Part::Calls.index()].values().iter();
        let open = calls.map(|calls| calls.calls().is_some_and(|(_, open)| open)).collect();
        drop(interner);
        let (begins, first, edges, calls) = (Vec::new(), vec![0], Vec::new(), Vec::new());
        let (fairness, obligations) = (Vec::new(), Vec::new());
        let canonicalizer = RefCell::new(worker.next.canonicalizer.twin());
        let mut graph = Graph {
            shared,
            store,
            canonicalizer,
            begins,
            first,
            edges,
            calls,
            open,
            fairness,
            obligations,
            held_back: HashMap::new(),
        };
        process::within_budget(options.bytes_max, (3 * size_of::<u32>() * store.states()) as u64)?;
        graph.number();
        let has_liveness = shared.instance.liveness().next().is_some();
        let mut edges = Vec::new();
        for state in graph.states() {
            let begin = edges.len();
            if has_liveness || graph.is_open(state) {
                worker.expand(&graph.packed(state), &mut Follow(&mut edges, &graph));
            }
            if !has_liveness {
                graph.keep_steps(state, begin, &mut edges);
            }
            graph
                .first
                .push(u32::try_from(edges.len()).expect("there are fewer edges than numbers"));
            if (state as usize).is_multiple_of(PATIENCE) {
                let next = process::bytes_to_double::<Edge>(edges.len(), edges.capacity());
                process::within_budget(options.bytes_max, next)?;
            }
        }
        let analysis = edges.len() * size_of::<State>() + graph.first.len() * BYTES_TO_ANALYSE;
        process::within_budget(options.bytes_max, analysis as u64)?;
        graph.edges = edges;
        (graph.fairness, graph.obligations) = fairness_of(shared);
        if has_liveness && shared.space.queues == Queues::Backpressure {
            graph.states().for_each(|state| graph.note_held_back(state));
        }
        Ok(graph)
    }

    fn note_held_back(&mut self, state: State) {
        for action in self.shared.space.held_back(&self.world_of(state)) {
            let known = self.obligations.iter().position(|obligation| *obligation == action.did);
            let place = known.unwrap_or(self.obligations.len());
            if known.is_none() {
                self.obligations.push(action.did);
            }
            self.held_back.entry(state).or_default().push(place as u32 + 1);
        }
    }

    /// The fairness obligations of a state, some of them more than once.
    pub fn obligations_of(&self, state: State) -> impl Iterator<Item = u32> {
        let own = self
            .edges(state)
            .iter()
            .map(|edge| self.obligation(edge))
            .filter(|obligation| *obligation > 0);
        own.chain(self.held_back.get(&state).into_iter().flatten().copied())
    }

    /// Removes the faults from the last edges, which are those of a state. If one of the others
    /// changes the calls, it is enough.
    fn keep_steps(&self, state: State, begin: usize, edges: &mut Vec<Edge>) {
        let mut own = edges.split_off(begin);
        own.retain(|edge| !edge.step.is_fault());
        match own.iter().find(|edge| self.changes_calls(state, edge)) {
            Some(edge) => edges.push(*edge),
            None => edges.extend(own),
        }
    }

    fn is_open(&self, state: State) -> bool {
        self.open[self.calls[state as usize].index()]
    }

    fn changes_calls(&self, state: State, edge: &Edge) -> bool {
        !edge.step.is_fault() && self.calls[state as usize] != self.calls[edge.to as usize]
    }

    /// The states with an open call from which no run without faults ends a call or makes one.
    /// Clients make finitely many calls. So there is such a state if and only if some call can't be
    /// answered any more, whatever the other clients do.
    pub fn unanswered(&self) -> Vec<State> {
        let makes_progress = |state: &State| {
            !self.is_open(*state)
                || self.edges(*state).iter().any(|edge| self.changes_calls(*state, edge))
        };
        let goals = self.states().filter(makes_progress).map(|state| (0, state)).collect();
        let near = self.back().distances(goals, |from, to| {
            self.edges(from).iter().any(|edge| edge.to == to && !edge.step.is_fault())
        });
        self.states().filter(|state| near[*state as usize] == FAR).collect()
    }

    /// The obligation that is an edge's own action; 0 for a fault.
    pub fn obligation(&self, edge: &Edge) -> u32 {
        edge.step.index().map_or(0, |step| self.fairness[step].obligation)
    }

    /// The obligations that an edge discharges.
    pub fn discharged(&self, edge: &Edge) -> impl Iterator<Item = u32> {
        let fairness = edge.step.index().map(|step| &self.fairness[step]);
        fairness
            .into_iter()
            .flat_map(|fairness| fairness.replaced.iter().copied().chain([fairness.obligation]))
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
                self.calls.push(vector.parts[Part::Calls.index()]);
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
    pub fn packed(&self, state: State) -> Vec<u8> {
        let (shard, begin) = self.place(state);
        let (first, begins) = &self.begins[shard];
        let end = begins[(state - first) as usize + 1] as usize;
        self.store.shard(shard).packed_states(begin, end).to_vec()
    }

    /// The shard of a state, and where the state begins there.
    pub fn place(&self, state: State) -> (usize, usize) {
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
        let n = begins.binary_search(&(begin as u32)).ok()?;
        Some(first + n as State)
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

    /// Whether some run never ends.
    pub fn has_cycle(&self) -> bool {
        let mut found = false;
        self.components(
            |_| true,
            |_| true,
            |members| {
                let first = members[0];
                found |= members.len() > 1 || self.edges(first).iter().any(|edge| edge.to == first);
            },
        );
        found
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

/// What each step does, and the action of each fairness obligation.
fn fairness_of(shared: &Shared) -> (Vec<Fairness>, Vec<ActionKind>) {
    let (mut numbers, mut obligations) = (HashMap::new(), Vec::new());
    let mut obligation = |did: ActionKind| {
        *numbers.entry(did).or_insert_with(|| {
            obligations.push(did);
            obligations.len() as u32
        })
    };
    let interner = shared.interner();
    let steps = interner.steps.values().iter().map(|step| {
        let (did, replaced) = &**step;
        let replaced =
            replaced.iter().map(|(node, timer)| obligation(ActionKind::Fire(*node, *timer)));
        let replaced = replaced.collect();
        Fairness { obligation: obligation(*did), replaced }
    });
    (steps.collect(), obligations)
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
