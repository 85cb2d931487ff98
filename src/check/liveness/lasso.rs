//! Liveness properties, judged on the graph of all states. A fair run that never fulfils a property
//! violates it. Such a run exists exactly if there is one that reaches a strongly connected
//! component and stays there, or that ends where no action is owed.
//!
//! A run that stays in a component is fair to an action if it takes the action there, or visits a
//! state in which the action is not enabled. A timer that a step arms anew is another timer, so the
//! run is fair to the old one. The run may visit all states and take all edges of its component. So
//! it is enough to check each maximal component once (Lichtenstein and Pnueli,
//! "Checking that finite state concurrent programs satisfy their linear specification", 1985).
//!
//! The counterexample is a lasso: a shortest stem to a violating component, and a fair cycle in it.
//! Both are found by distances and then replayed in the world, always by the first action that
//! follows them. So they do not depend on how the graph is numbered.

use std::collections::BTreeSet;

use crate::check::state::shared::{MARKS_MAX, Shared};
use crate::world::panics::caught;
use crate::world::verify::{Violation, WELL_FORMED, repeated};
use crate::world::{Action, CALLS_RETURN, Liveness, System, World};

use super::graph::{Back, Edge, FAR, Graph, State};

/// A run that violates a liveness property.
pub struct Lasso {
    /// The violation.
    pub violation: Violation,
    /// Its actions, with the start first.
    pub trace: Vec<Action>,
    /// The number of steps before the cycle; `None` if the run ends.
    pub cycle: Option<usize>,
}

/// The first liveness property that is violated in the graph of all states; or why that can't be
/// judged.
pub fn broken<'a>(shared: &'a Shared, graph: &'a Graph<'a>) -> Result<Option<Lasso>, String> {
    let marks = shared.liveness_mark_count();
    if marks > MARKS_MAX {
        return Err(format!(
            "the liveness properties use {marks} marks, but the limit is {MARKS_MAX}"
        ));
    }
    let mut judged = shared.instance.liveness().map(|liveness| {
        let judge = Judge::new(shared, graph, liveness);
        match liveness.2 {
            Liveness::AlwaysReachable(mark) => judge.lost(mark),
            _ => judge.lasso(),
        }
    });
    match caught(|| judged.find_map(|lasso| lasso)) {
        Ok(found) => Ok(found),
        // If no state panics again, the condition is not pure, and nothing is known.
        Err(reason) => Judge::of_panics(shared, graph).panicking().map(Some).ok_or(reason),
    }
}

/// Whether a fair run may stay where it owes something. That needs no path in the world, so the
/// graph may lack states.
pub fn has_trap<'a>(shared: &'a Shared, graph: &'a Graph<'a>) -> bool {
    let mut judges = shared.instance.liveness().map(|it| Judge::new(shared, graph, it));
    shared.liveness_mark_count() > MARKS_MAX
        || judges.any(|judge| judge.traps().iter().any(|trap| *trap > 0))
}

/// Why a liveness property that no run violates means nothing, if one does: no run asks for it.
pub fn vacuous(shared: &Shared, graph: &Graph<'_>) -> Option<String> {
    let machine = &shared.instance.machine;
    shared.instance.liveness().find_map(|(property, name, liveness)| match liveness {
        Liveness::LeadsTo => {
            // A call that is answered at once is open in no state, and has returned all the same.
            let has_called = |system: &System| {
                name == CALLS_RETURN && system.clients.iter().any(|client| client.made > 0)
            };
            let is_triggered = |state: State| {
                let system = graph.world_of(state).system;
                machine.is_owed(property, &system) || has_called(&system)
            };
            let reason = || format!("no state triggers \"{name}\"");
            (!graph.states().any(is_triggered)).then(reason)
        }
        Liveness::InfinitelyOften(_) => (!graph.has_cycle())
            .then(|| format!("every run terminates, so \"{name}\" applies to none")),
        Liveness::Eventually | Liveness::AlwaysReachable(_) => None,
    })
}

/// Judges one liveness property.
struct Judge<'a> {
    shared: &'a Shared,
    graph: &'a Graph<'a>,
    name: &'static str,
    /// The bit of the mark that a violating cycle does not emit; 0 if there is none.
    mark: u16,
    /// Whether a run that ends fulfils the property.
    may_end: bool,
    /// The states that trigger the property.
    triggered: Vec<bool>,
    /// The states that do not fulfil it yet.
    open: Vec<bool>,
    back: Back,
}

impl<'a> Judge<'a> {
    fn new(
        shared: &'a Shared,
        graph: &'a Graph<'a>,
        (property, name, liveness): (usize, &'static str, Liveness),
    ) -> Self {
        let starts: BTreeSet<_> =
            shared.space.starts().filter_map(|(world, _)| graph.state_of(&world)).collect();
        let machine = &shared.instance.machine;
        let judge = |state: State| {
            let system = graph.world_of(state).system;
            match liveness {
                Liveness::Eventually => {
                    (starts.contains(&state), !machine.holds(property, &system))
                }
                Liveness::LeadsTo => {
                    (machine.is_owed(property, &system), !machine.holds(property, &system))
                }
                Liveness::InfinitelyOften(_) => (true, true),
                Liveness::AlwaysReachable(_) => {
                    (true, (0..system.clients.len()).any(|client| system.unfinished(client)))
                }
            }
        };
        let (triggered, open) = graph.states().map(judge).unzip();
        let mark = liveness.mark().and_then(|mark| shared.bit_of(mark)).unwrap_or(0);
        let may_end = matches!(liveness, Liveness::InfinitelyOften(_));
        Judge { shared, graph, name, mark, may_end, triggered, open, back: graph.back() }
    }

    /// Judges nothing but whether the user's code panics in some state.
    fn of_panics(shared: &'a Shared, graph: &'a Graph<'a>) -> Self {
        let (triggered, open) = (Vec::new(), Vec::new());
        let back = graph.back();
        Judge { shared, graph, name: WELL_FORMED, mark: 0, may_end: false, triggered, open, back }
    }

    /// A shortest path to a state in which a condition of a liveness property panics.
    fn panicking(&self) -> Option<Lasso> {
        let violation = |world: &World| self.shared.property_checker.so_far(world);
        let panics = |state: &State| violation(&self.graph.world_of(*state)).is_some();
        let panics = self.graph.states().filter(panics).map(|state| (0, state));
        let near = self.back.distances(panics.collect(), |_, _| true);
        let mut walk = Walk::to_nearest(self, &near)?;
        walk.down(&near, |_| true);
        Some(Lasso { violation: violation(&walk.world)?, trace: walk.trace, cycle: None })
    }

    fn goes(&self, edge: &Edge) -> bool {
        edge.marks & self.mark == 0
    }

    fn owes(&self, state: State, duty: u32) -> bool {
        self.graph.owed(state).any(|owed| owed == duty)
    }

    fn duties(&self, state: State) -> BTreeSet<u32> {
        self.graph.owed(state).collect()
    }

    fn pays(&self, edge: &Edge, duty: u32) -> bool {
        self.graph.paid(edge).any(|paid| paid == duty)
    }

    /// For each state the number of its component, from 1, if a fair run may stay there for ever
    /// and violate the property; otherwise 0.
    fn traps(&self) -> Vec<u32> {
        let mut traps = vec![0; self.open.len()];
        let mut number = 0;
        let inside = |state: State| self.open[state as usize];
        self.graph.components(
            inside,
            |edge| self.goes(edge),
            |members| {
                number += 1;
                members.iter().for_each(|state| traps[*state as usize] = number);
                let stays = |edge: &&Edge| traps[edge.to as usize] == number && self.goes(edge);
                if !self.is_fair(members, stays) {
                    members.iter().for_each(|state| traps[*state as usize] = 0);
                }
            },
        );
        traps
    }

    /// Whether a run that stays in a component is fair: it takes every action that is enabled in
    /// all states of the component, or replaces the timer that would fire.
    fn is_fair(&self, members: &[State], stays: impl Fn(&&Edge) -> bool) -> bool {
        let edges = |state: &State| self.graph.edges(*state).iter().filter(&stays);
        if members.iter().all(|state| edges(state).next().is_none()) {
            return !self.may_end && self.duties(members[0]).is_empty();
        }
        let mut owed = self.duties(members[0]);
        for state in members {
            owed.retain(|duty| self.owes(*state, *duty));
        }
        for edge in members.iter().flat_map(edges) {
            owed.retain(|duty| !self.pays(edge, *duty));
        }
        owed.is_empty()
    }

    /// A shortest lasso that violates the property.
    fn lasso(&self) -> Option<Lasso> {
        let traps = self.traps();
        let caught = self.graph.states().filter(|state| traps[*state as usize] > 0);
        let caught: Vec<_> = caught.map(|state| (0, state)).collect();
        let open = |state: State| self.open[state as usize];
        // Distances after the property was triggered, and before.
        let triggered = self.back.distances(caught, |from, to| open(from) && open(to));
        let begins =
            |state: &State| self.triggered[*state as usize] && triggered[*state as usize] < FAR;
        let begins = self.graph.states().filter(begins);
        let begins = begins.map(|state| (triggered[state as usize], state)).collect();
        let before = self.back.distances(begins, |_, _| true);
        let mut walk = Walk::to_nearest(self, &before)?;
        let is_triggered = |state: State| {
            self.triggered[state as usize] && triggered[state as usize] == before[state as usize]
        };
        while !is_triggered(walk.state) {
            walk.step(|from, edge| before[edge.to as usize] == before[from as usize] - 1);
        }
        walk.down(&triggered, |_| true);
        let stem = walk.trace.len() - 1;
        let (begin, before) = (walk.state, walk.edges.len());
        self.walk_cycle(&mut walk, &traps);
        self.cut_loops(begin, walk.edges.split_off(before), &mut walk.trace);
        let length = walk.trace.len() - 1 - stem;
        let violation = Violation::new(self.name, repeated(stem, length));
        Some(Lasso { violation, trace: walk.trace, cycle: (length > 0).then_some(stem) })
    }

    /// Walks a cycle in a component that takes every owed action or visits a state in which it is
    /// not enabled.
    fn walk_cycle(&self, walk: &mut Walk<'_, '_>, traps: &[u32]) {
        let begin = walk.state;
        let stays =
            |edge: &Edge| traps[edge.to as usize] == traps[begin as usize] && self.goes(edge);
        let members: Vec<_> = self.graph.states().collect();
        let members = members.into_iter();
        let members = members.filter(|state| traps[*state as usize] == traps[begin as usize]);
        let members: Vec<State> = members.collect();
        let near = |goal: &dyn Fn(State) -> bool| {
            let goals = members.iter().filter(|state| goal(**state)).map(|state| (0, *state));
            self.back.distances(goals.collect(), |from, to| {
                traps[from as usize] == traps[begin as usize]
                    && self.graph.edges(from).iter().any(|edge| edge.to == to && stays(edge))
            })
        };
        let machine = &*self.shared.instance.machine;
        let words = |duty: &u32| self.graph.duties[*duty as usize - 1].words(machine);
        let mut owed: Vec<_> = self.duties(begin).into_iter().collect();
        owed.sort_by_cached_key(words);
        while let Some(duty) = owed.first().copied() {
            let done = |edge: &Edge| self.pays(edge, duty) && stays(edge);
            let near =
                near(&|state| !self.owes(state, duty) || self.graph.edges(state).iter().any(done));
            while owed.contains(&duty) {
                let distance = near[walk.state as usize];
                let edge = walk.step(|_, edge| match distance {
                    0 => done(edge),
                    _ => stays(edge) && near[edge.to as usize] == distance - 1,
                });
                owed.retain(|duty| !self.pays(&edge, *duty) && self.owes(edge.to, *duty));
            }
        }
        walk.down(&near(&|state| state == begin), stays);
    }

    /// Leaves out the loops of a cycle without which it is still fair, the longest first. `edges`
    /// are its edges, and its actions are the last ones of `trace`.
    fn cut_loops(&self, begin: State, mut edges: Vec<Edge>, trace: &mut Vec<Action>) {
        let duties = self.duties(begin);
        let is_fair = |edges: &[Edge]| {
            let paid = |duty: u32| {
                edges.iter().any(|edge| self.pays(edge, duty) || !self.owes(edge.to, duty))
            };
            !edges.is_empty() && duties.iter().all(|duty| paid(*duty))
        };
        let stem = trace.len() - edges.len();
        let mut first = 0;
        while first < edges.len() {
            let from = if first == 0 { begin } else { edges[first - 1].to };
            let ends = (first..edges.len()).rev().filter(|last| edges[*last].to == from);
            let shorter = ends.map(|last| (last, [&edges[..first], &edges[last + 1..]].concat()));
            match shorter.into_iter().find(|(_, edges)| is_fair(edges)) {
                Some((last, shorter)) => {
                    trace.drain(stem + first..=stem + last);
                    edges = shorter;
                }
                None => first += 1,
            }
        }
    }

    /// A shortest path to a state from which the mark can't be reached without a fault.
    fn lost(&self, mark: &str) -> Option<Lasso> {
        let goal = |edge: &Edge| edge.step > 0 && !self.goes(edge);
        let good = |state: &State| self.graph.edges(*state).iter().any(goal);
        let goals = self.graph.states().filter(good).map(|state| (0, state)).collect();
        let near = self.back.distances(goals, |from, to| {
            self.graph.edges(from).iter().any(|edge| edge.to == to && edge.step > 0)
        });
        let is_lost = |state: &State| self.open[*state as usize] && near[*state as usize] == FAR;
        let lost = self.graph.states().filter(is_lost);
        let near = self.back.distances(lost.map(|state| (0, state)).collect(), |_, _| true);
        let mut walk = Walk::to_nearest(self, &near)?;
        walk.down(&near, |_| true);
        let reason = format!("after the last step, \"{mark}\" can't be reached without a fault");
        let violation = Violation::new(self.name, reason);
        Some(Lasso { violation, trace: walk.trace, cycle: None })
    }
}

/// A run in the world, and its position in the graph.
struct Walk<'j, 'a> {
    judge: &'j Judge<'a>,
    world: World,
    state: State,
    trace: Vec<Action>,
    edges: Vec<Edge>,
}

impl<'j, 'a> Walk<'j, 'a> {
    /// Starts in the initial state with the least distance; `None` if it can't be reached from any.
    fn to_nearest(judge: &'j Judge<'a>, near: &[u32]) -> Option<Self> {
        let starts = judge.shared.space.starts().map(|(world, action)| {
            let state = judge.graph.state_of(&world).expect("every start is stored");
            Walk { judge, world, state, trace: vec![action], edges: Vec::new() }
        });
        let walk = starts.min_by_key(|walk| near[walk.state as usize])?;
        (near[walk.state as usize] < FAR).then_some(walk)
    }

    /// Takes the first action, in the world's order, whose edge is accepted.
    fn step(&mut self, pick: impl Fn(State, &Edge) -> bool) -> Edge {
        let Judge { shared, graph, .. } = self.judge;
        let found = shared.space.steps(&self.world).find_map(|(action, next)| {
            let number = shared.interner_mut().step_of(&action, &next);
            // The world can lose a dead message, and the graph can't.
            let to = graph.state_of(&next)?;
            let edge = Edge { to, step: number, marks: shared.liveness_marks(&next) };
            pick(self.state, &edge).then_some((action, next, edge))
        });
        let (action, world, edge) = found.expect("some action has the wanted edge");
        (self.world, self.state) = (world, edge.to);
        self.trace.push(action);
        self.edges.push(edge);
        edge
    }

    /// Walks to a state with distance 0, along accepted edges.
    fn down(&mut self, near: &[u32], goes: impl Fn(&Edge) -> bool) {
        while near[self.state as usize] > 0 {
            let distance = near[self.state as usize];
            self.step(|_, edge| goes(edge) && near[edge.to as usize] == distance - 1);
        }
    }
}
