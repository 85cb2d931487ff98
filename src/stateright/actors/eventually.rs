//! Judges `eventually` properties: is there a path from the start on which the condition is always
//! false? The path may end in a state without further events, like stateright's counterexamples, or
//! in a cycle.
//!
//! stateright remembers along each path which conditions were true, and abandons a path at a state
//! that another path has visited. So it misses every cycle, and every path that joins another one
//! on which the condition was true. This module explores only the states that can be reached while
//! the condition is false, and finds cycles as strongly connected components (Tarjan, 1972). A
//! cycle counts if it is weakly fair: an event that is enabled in all of its states (a delivery, a
//! timer, a choice, a recovery) happens in it. A timer that is armed anew is another timer, so it
//! need not fire, as in our own worlds. Losses and crashes happen only finitely often, so a cycle
//! has none, and a path may end where only they are enabled.

use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};

use stateright::Model;

use crate::check::bfs::{Sink, Worker as Expands};
use crate::check::scc::components;
use crate::check::{CheckOptions, Stop};
use crate::process;

use super::worker::{Event, Shared, Transition, Worker};
use super::{Acting, ActionOf, Actors, Discovery, Past};

/// The target of an edge that leaves the region.
const OUT: u32 = u32::MAX;

/// The number of states between two checks of the memory budget.
const PATIENCE: usize = 1 << 10;

/// The steps of a state, with their targets.
type Edges = Vec<(Transition, u32)>;

/// The states that can be reached while the condition is false, ordered by distance.
#[derive(Default)]
struct Region {
    numbers: HashMap<Box<[u8]>, u32>,
    states: Vec<Box<[u8]>>,
    edges: Vec<Edges>,
    /// The predecessor of each state on a shortest path, and the event between them.
    parents: Vec<Option<(u32, Event)>>,
    /// The sets of timers that steps replace.
    replaced: Vec<Vec<Event>>,
}

/// The successors of a state.
#[derive(Default)]
struct Successors(Vec<(Transition, Box<[u8]>)>);

impl Sink<Transition> for Successors {
    fn take(&mut self, record: &[u8], step: Transition) {
        self.0.push((step, record.into()));
    }
}

/// A shortest path that ends before the condition is ever true, or else a path with a cycle.
///
/// # Errors
/// If there are too many states, or an actor is not pure.
pub fn never<A: Acting, C: Sync, H: Past>(
    actors: &Actors<A, C, H>,
    property: usize,
    options: CheckOptions,
) -> Result<Option<Discovery<ActionOf<A>>>, Stop> {
    // The interner is new and used by one thread, so that the result depends on no other thread.
    let shared = Shared::new(actors);
    let mut worker = Worker::new(&shared, Vec::new());
    let (region, end) = explore(&shared, &mut worker, property, options)?;
    let retrace = |stem, cycle| match retrace(&shared, &worker, stem, cycle) {
        None => Err(Stop::Undecided(
            "an `eventually` property is decided by a path that can't be replayed".to_owned(),
        )),
        found => Ok(found),
    };
    if let Some(end) = end {
        return retrace(region.path_to(end), Vec::new());
    }
    let fair = region.components().into_iter().filter(|all| region.is_fair(all));
    let Some(all) = fair.min_by_key(|all| all.first().copied()) else { return Ok(None) };
    let (entry, cycle) = region.fair_cycle(&all);
    retrace(region.path_to(entry), cycle)
}

/// Explores the region, up to the first state without further events.
fn explore<A: Acting, C: Sync, H: Past>(
    shared: &Shared<'_, A, C, H>,
    worker: &mut Worker<'_, A, C, H>,
    property: usize,
    options: CheckOptions,
) -> Result<(Region, Option<u32>), Stop> {
    let (model, mut region) = (shared.model(), Region::default());
    for system in model.init_states().iter().filter(|start| Model::within_boundary(model, start)) {
        let record = shared.record_of(system);
        region.reach(record.into(), None, |record| worker.condition(record, property));
    }
    let (mut next, mut met) = (0, 0);
    while next < region.states.len() {
        if options.states_max.is_some_and(|most| met > most) {
            return Err(Stop::Undecided(
                "the search reached its state limit before it decided an `eventually` property"
                    .to_owned(),
            ));
        }
        if next.is_multiple_of(PATIENCE) {
            process::check_resources(options.bytes_max, 0)?;
        }
        let mut successors = Successors::default();
        worker.expand(&region.states[next].clone(), &mut successors);
        if successors.0.iter().all(|(step, _)| step.event == Event::Fault) {
            return Ok((region, Some(next as u32)));
        }
        met += successors.0.len();
        let edges = successors.0.into_iter().map(|(step, record)| {
            let parent = Some((next as u32, step.event));
            (step, region.reach(record, parent, |record| worker.condition(record, property)))
        });
        let edges = edges.collect();
        region.edges.push(edges);
        next += 1;
    }
    region.replaced.clone_from(&worker.replaced);
    Ok((region, None))
}

impl Region {
    /// The number of a state, or `OUT` if the condition is true there.
    fn reach(
        &mut self,
        record: Box<[u8]>,
        parent: Option<(u32, Event)>,
        is_met: impl FnOnce(&[u8]) -> bool,
    ) -> u32 {
        if let Some(number) = self.numbers.get(&record) {
            return *number;
        }
        let number = if is_met(&record) { OUT } else { self.states.len() as u32 };
        if number != OUT {
            self.states.push(record.clone());
            self.parents.push(parent);
        }
        self.numbers.insert(record, number);
        number
    }

    /// A shortest path to a state: its events, and the records of the states after them.
    fn path_to(&self, mut state: u32) -> Vec<(Event, &[u8])> {
        let mut path = Vec::new();
        while let Some((before, event)) = self.parents[state as usize] {
            path.push((event, &*self.states[state as usize]));
            state = before;
        }
        path.reverse();
        path
    }

    /// The edges that a cycle may take.
    fn onward(&self, state: u32) -> impl Iterator<Item = (Transition, u32)> {
        let edges = self.edges[state as usize].iter().copied();
        edges.filter(|(step, to)| *to != OUT && step.event != Event::Fault)
    }

    /// The events that a run owes no longer after a step.
    fn paid(&self, step: Transition) -> impl Iterator<Item = Event> {
        self.replaced[step.replaced as usize].iter().copied().chain([step.event])
    }

    /// The events that are enabled in a state.
    fn enabled(&self, state: u32) -> BTreeSet<Event> {
        let events = self.edges[state as usize].iter().map(|(step, _)| step.event);
        events.filter(|event| *event != Event::Fault).collect()
    }

    /// Whether a cycle through all of a component is fair: every event that is enabled in all of
    /// its states happens between two of them, or its timer is replaced there.
    fn is_fair(&self, all: &BTreeSet<u32>) -> bool {
        let mut owed = self.enabled(*all.first().expect("a component has a state"));
        all.iter().for_each(|state| owed = &owed & &self.enabled(*state));
        let inside = |state: &u32| self.onward(*state).filter(|(_, to)| all.contains(to));
        let steps = all.iter().flat_map(inside);
        let paid: BTreeSet<Event> = steps.flat_map(|(step, _)| self.paid(step)).collect();
        !paid.is_empty() && owed.is_subset(&paid)
    }

    /// A fair cycle in a fair component, and its first state. Every event that is enabled there
    /// happens, or its timer is replaced, or it is not enabled in some state of the cycle.
    fn fair_cycle<'a>(&'a self, all: &BTreeSet<u32>) -> (u32, Vec<(Event, &'a [u8])>) {
        let entry = *all.first().expect("a component has a state");
        let (mut at, mut path) = (entry, Vec::new());
        let mut owed = self.enabled(entry);
        loop {
            let is_paid = |(step, to): (Transition, u32)| {
                let can = self.enabled(to);
                self.paid(step).any(|paid| owed.contains(&paid))
                    || owed.iter().any(|owed| !can.contains(owed))
            };
            let is_back = |(_, to): (Transition, u32)| to == entry;
            let more = match owed.is_empty() {
                false => self.nearest(at, all, is_paid),
                true if at == entry && !path.is_empty() => break,
                true => self.nearest(at, all, is_back),
            };
            for (step, to) in more {
                owed = owed.intersection(&self.enabled(to)).copied().collect();
                owed.retain(|owed| self.paid(step).all(|paid| paid != *owed));
                path.push((step.event, &*self.states[to as usize]));
                at = to;
            }
        }
        (entry, path)
    }

    /// The shortest path in a component whose last edge is a goal.
    fn nearest(
        &self,
        from: u32,
        all: &BTreeSet<u32>,
        is_goal: impl Fn((Transition, u32)) -> bool,
    ) -> Edges {
        let mut parents: BTreeMap<u32, (u32, Transition)> = BTreeMap::new();
        let mut queue = VecDeque::from([from]);
        while let Some(state) = queue.pop_front() {
            for (step, to) in self.onward(state).filter(|(_, to)| all.contains(to)) {
                if is_goal((step, to)) {
                    let mut path = vec![(step, to)];
                    let mut at = state;
                    while at != from {
                        let (before, step) = parents[&at];
                        path.push((step, at));
                        at = before;
                    }
                    path.reverse();
                    return path;
                }
                if to != from && !parents.contains_key(&to) {
                    parents.insert(to, (state, step));
                    queue.push_back(to);
                }
            }
        }
        unreachable!("all of a component can be reached from each of its states")
    }

    /// The strongly connected components.
    fn components(&self) -> Vec<BTreeSet<u32>> {
        let edge = |state: u32, n: usize| {
            let (step, to) = self.edges[state as usize].get(n)?;
            Some((*to != OUT && step.event != Event::Fault).then_some(*to))
        };
        let (states, mut found) = (self.states.len(), Vec::new());
        components(states, 0..states as u32, edge, |all| found.push(all.iter().copied().collect()));
        found
    }
}

/// The actions of a path, by stateright's own rules; `None` if it can't be replayed.
fn retrace<A: Acting, C, H: Past>(
    shared: &Shared<'_, A, C, H>,
    worker: &Worker<'_, A, C, H>,
    stem: Vec<(Event, &[u8])>,
    cycle: Vec<(Event, &[u8])>,
) -> Option<Discovery<ActionOf<A>>> {
    let model = shared.model();
    let mut system = model.init_states().pop().expect("a system of actors has one start");
    let mut actions: Vec<ActionOf<A>> = Vec::new();
    let length = stem.len();
    for (event, record) in stem.into_iter().chain(cycle) {
        let mut steps = model.next_steps(&system).into_iter();
        let (action, next) = steps.find(|(action, next)| {
            worker.event_of(action) == event && shared.record_of(next) == record
        })?;
        actions.push(action);
        system = next;
    }
    let cycle = actions.split_off(length);
    Some(Discovery { actions, cycle })
}
