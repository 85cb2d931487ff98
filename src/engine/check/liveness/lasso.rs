//! Liveness properties, judged on the graph of all states. A fair run that never fulfils a property
//! violates it. Such a run exists exactly if there is one that reaches a strongly connected
//! component and stays there, or that ends where fairness obliges it to no action.
//!
//! A state beyond the declared bound has no edges, but no run ends there.
//!
//! The counterexample is a lasso: a shortest stem to a violating component, and a fair cycle in it.
//! Both are found by distances and then replayed in the world, always by the first action that
//! follows them. So they do not depend on how the graph is numbered.

use std::cell::RefCell;
use std::collections::HashMap;

use seedbed_support::small::SmallSet;

use crate::check::Stop;
use crate::check::space::Livelock;
use crate::check::state::shared::{MARKS_MAX, Shared};
use crate::world::panics::catch;
use crate::world::{Cause, FINAL_PHASE, Finding, Liveness, Node, Transition, WELL_FORMED, World};

use super::fair_choices::{self, Banned};
use super::fair_sccs::Property;
use super::fairness::Obligation;
use super::graph::{Back, Edge, FAR, Graph, State};

/// A run that violates a liveness property.
pub struct Lasso {
    /// The violation.
    pub violation: Finding,
    /// The actions of the lasso, with the start first.
    pub trace: Vec<Transition>,
    /// The number of steps before the cycle; `None` if the run ends.
    pub cycle: Option<usize>,
}

/// The first liveness property that is violated in the graph of all states; or why that can't be
/// judged.
pub fn broken<'a>(shared: &'a Shared, graph: &'a Graph<'a>) -> Result<Option<Lasso>, Stop> {
    let marks = shared.liveness_mark_count();
    if marks > MARKS_MAX {
        return Err(Stop::Undecided(format!(
            "the liveness properties use {marks} marks, but the limit is {MARKS_MAX}"
        )));
    }
    let mut judged = Property::all(&shared.instance).map(|property| {
        let checker = LivenessChecker::new(shared, graph, property);
        match property.liveness {
            Liveness::AlwaysReachable(mark) => checker.lost(mark),
            _ => checker.lasso(),
        }
    });
    match catch(|| judged.find_map(|lasso| lasso)) {
        Ok(found) => Ok(found),
        // If no state panics again, the condition is not pure, and nothing is known.
        Err(panic) => LivenessChecker::of_panics(shared, graph)
            .panicking()
            .map(Some)
            .ok_or(Stop::Undecided(panic.reason)),
    }
}

/// Whether [`broken`] may find a violation. That needs no path in the world, so the graph may lack
/// states. No choice counts as fair then.
pub fn may_be_broken<'a>(shared: &'a Shared, graph: &'a Graph<'a>) -> bool {
    let may_be_violated = |property: Property| {
        let checker = LivenessChecker::new(shared, graph, property);
        match property.liveness {
            Liveness::AlwaysReachable(_) => !checker.lost_states().is_empty(),
            _ => checker.fair_sccs(&Banned::default()).iter().any(|scc| *scc > 0),
        }
    };
    shared.liveness_mark_count() > MARKS_MAX
        || catch(|| Property::all(&shared.instance).any(may_be_violated)).unwrap_or(true)
}

/// A fair run in which the nodes change for ever, although no client has a call to make.
pub fn livelock<'a>(shared: &'a Shared, graph: &'a Graph<'a>, sought: Livelock) -> Option<Lasso> {
    let open = graph.labels(|World { system, .. }| {
        !system.may_call() && (sought.property.is_some() || system.has_final_calls_left())
    });
    let numbers = RefCell::new(HashMap::new());
    let contents = graph.labels(|world| {
        let mut numbers = numbers.borrow_mut();
        let next = numbers.len();
        *numbers
            .entry(Vec::from_iter(world.system.nodes.iter().map(Node::contents)))
            .or_insert(next)
    });
    let checker = LivenessChecker {
        name: sought.property.unwrap_or(FINAL_PHASE.name),
        may_end: true,
        triggered: open.clone(),
        open,
        contents: Some(contents),
        ..LivenessChecker::of_panics(shared, graph)
    };
    checker.lasso()
}

/// Checks one liveness property.
pub(super) struct LivenessChecker<'a> {
    shared: &'a Shared,
    graph: &'a Graph<'a>,
    name: &'static str,
    /// The bit of the mark that a violating cycle does not emit; 0 if there is none.
    mark: u16,
    /// Whether a run that ends fulfils the property.
    may_end: bool,
    /// Whether only a cycle counts that begins in a triggering state.
    is_persistence: bool,
    /// The states that trigger the property.
    pub triggered: Vec<bool>,
    /// The states that do not fulfil it yet.
    pub open: Vec<bool>,
    /// If only a cycle counts in which a node changes: for each state, a number for the states and
    /// disks of its nodes.
    contents: Option<Vec<usize>>,
    back: Back,
}

impl<'a> LivenessChecker<'a> {
    pub fn new(shared: &'a Shared, graph: &'a Graph<'a>, property: Property) -> Self {
        let labels = graph.labels(|world| property.label(&world.system));
        let mut triggered = Vec::from_iter(labels.iter().map(|label| label.triggers));
        if property.liveness == Liveness::Eventually {
            for start in graph.starts() {
                triggered[start as usize] = true;
            }
        }
        LivenessChecker {
            shared,
            graph,
            name: property.name,
            mark: property.mark(shared),
            may_end: property.may_end(),
            is_persistence: property.is_persistence,
            triggered,
            open: labels.iter().map(|label| label.is_open).collect(),
            contents: None,
            back: graph.back(),
        }
    }

    /// Checks nothing but whether the user's code panics in some state.
    fn of_panics(shared: &'a Shared, graph: &'a Graph<'a>) -> Self {
        let (triggered, open) = (Vec::new(), Vec::new());
        let back = graph.back();
        LivenessChecker {
            shared,
            graph,
            name: WELL_FORMED,
            mark: 0,
            may_end: false,
            is_persistence: false,
            triggered,
            open,
            contents: None,
            back,
        }
    }

    /// A shortest path to a state in which a condition of a liveness property panics.
    fn panicking(&self) -> Option<Lasso> {
        let violation = |world: &World| self.shared.evaluator.so_far(world);
        let panics = |state: &State| violation(&self.graph.world_of(*state)).is_some();
        let panics = self.graph.states().filter(panics).map(|state| (0, state));
        let near = self.back.distances(panics.collect(), |_, _| true);
        let mut walk = Walk::to_nearest(self, &near)?;
        walk.down(&near, |_, _| true);
        Some(Lasso { violation: violation(&walk.world)?, trace: walk.trace, cycle: None })
    }

    fn goes(&self, edge: &Edge) -> bool {
        edge.marks & self.mark == 0
    }

    /// Whether a cycle through these two states has the change of a node that it needs, if any.
    fn changes_enough(&self, one: State, other: State) -> bool {
        self.contents.as_ref().is_none_or(|it| it[one as usize] != it[other as usize])
    }

    fn may_begin_cycle(&self, state: State) -> bool {
        !self.is_persistence || self.triggered[state as usize]
    }

    fn has_obligation(&self, state: State, obligation: Obligation) -> bool {
        self.graph.obligations_of(state).any(|pending| pending == obligation)
    }

    fn obligations(&self, state: State) -> SmallSet<Obligation> {
        self.graph.obligations_of(state).collect()
    }

    fn discharges(&self, edge: &Edge, obligation: Obligation) -> bool {
        self.graph.fairness.discharges(edge.step, obligation)
    }

    /// For each state the number of its component, from 1, if a fair run may stay there for ever
    /// and violate the property; otherwise 0.
    fn fair_sccs(&self, banned: &Banned) -> Vec<u32> {
        let mut fair_sccs = vec![0; self.open.len()];
        let mut number = 0;
        let inside = |state: State| self.open[state as usize];
        let goes =
            |from: State, edge: &Edge| self.goes(edge) && !banned.has(self.graph, from, edge);
        self.graph.components(inside, goes, |members| {
            number += 1;
            for state in members.iter() {
                fair_sccs[*state as usize] = number;
            }
            let stays =
                |from, edge: &Edge| fair_sccs[edge.to as usize] == number && goes(from, edge);
            let changes = members.iter().any(|state| self.changes_enough(members[0], *state));
            let may_begin = members.iter().any(|state| self.may_begin_cycle(*state));
            let is_cut_off = self.graph.is_cut_off(members[0]);
            if !changes || !may_begin || is_cut_off || !self.is_fair(members, stays) {
                for state in members.iter() {
                    fair_sccs[*state as usize] = 0;
                }
            }
        });
        fair_sccs
    }

    /// Whether a fair run may stay in a component, by the edges that stay there.
    fn is_fair(&self, members: &[State], stays: impl Fn(State, &Edge) -> bool + Copy) -> bool {
        let obligations = members.iter().map(|state| self.graph.obligations_of(*state));
        let inner_edges = members.iter().flat_map(|state| {
            self.graph.edges(*state).iter().filter(move |edge| stays(*state, edge))
        });
        self.graph.fairness.is_fair(obligations, inner_edges.map(|edge| edge.step), self.may_end)
    }

    /// A shortest path to an open state, at whose end the goal is owed. Its start comes first.
    pub fn owing_path_to(&self, state: State) -> Option<Vec<Transition>> {
        if !self.is_persistence {
            return Some(self.stem_to(vec![(0, state)])?.trace);
        }
        let near = self.back.distances(vec![(0, state)], |_, _| true);
        let mut walk = Walk::to_nearest(self, &near)?;
        walk.down(&near, |_, _| true);
        Some(walk.trace)
    }

    /// A shortest walk that triggers the property, and then stays in open states until it reaches
    /// one that is `caught`.
    fn stem_to(&self, caught: Vec<(u32, State)>) -> Option<Walk<'_, 'a>> {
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
        walk.down(&triggered, |_, _| true);
        Some(walk)
    }

    /// A shortest lasso that violates the property.
    fn lasso(&self) -> Option<Lasso> {
        let banned = Banned::of(self.graph, &self.open, &|edge| self.goes(edge));
        let fair_sccs = self.fair_sccs(&banned);
        let caught = self.graph.states().filter(|state| fair_sccs[*state as usize] > 0);
        let caught = caught.filter(|state| self.may_begin_cycle(*state));
        let mut walk = self.stem_to(caught.map(|state| (0, state)).collect())?;
        let stem = walk.trace.len() - 1;
        let (begin, before) = (walk.state, walk.edges.len());
        self.walk_cycle(&mut walk, &fair_sccs, &banned);
        self.cut_loops(begin, walk.edges.split_off(before), &mut walk.trace);
        let length = walk.trace.len() - 1 - stem;
        let cause = if self.contents.is_some() { Cause::NeverQuiescent } else { Cause::NoProgress };
        let violation = Finding::new(self.name, cause, "").with_cycle(stem, length);
        Some(Lasso { violation, trace: walk.trace, cycle: (length > 0).then_some(stem) })
    }

    /// Walks, within a component, a cycle that discharges every fairness obligation: it takes the
    /// action, or visits a state in which the action is not enabled. It also takes each outcome of
    /// its fair choices.
    fn walk_cycle(&self, walk: &mut Walk<'_, '_>, fair_sccs: &[u32], banned: &Banned) {
        let (begin, stem) = (walk.state, walk.edges.len());
        let stays = |from: State, edge: &Edge| {
            fair_sccs[edge.to as usize] == fair_sccs[begin as usize]
                && self.goes(edge)
                && !banned.has(self.graph, from, edge)
        };
        let is_member = |state: &State| fair_sccs[*state as usize] == fair_sccs[begin as usize];
        let members = Vec::from_iter(self.graph.states().filter(is_member));
        let near = |goal: &dyn Fn(State) -> bool| {
            let goals = members.iter().filter(|state| goal(**state)).map(|state| (0, *state));
            self.back.distances(goals.collect(), |from, to| {
                fair_sccs[from as usize] == fair_sccs[begin as usize]
                    && self.graph.edges(from).iter().any(|edge| edge.to == to && stays(from, edge))
            })
        };
        let machine = &*self.shared.instance.machine;
        let words =
            |obligation: &Obligation| self.graph.fairness.action(*obligation).words(machine);
        let mut pending: Vec<_> = self.obligations(begin).into_iter().collect();
        pending.sort_by_cached_key(words);
        while let Some(obligation) = pending.first().copied() {
            let done = |from, edge: &Edge| self.discharges(edge, obligation) && stays(from, edge);
            let near = near(&|state| {
                !self.has_obligation(state, obligation)
                    || self.graph.edges(state).iter().any(|edge| done(state, edge))
            });
            while pending.contains(&obligation) {
                let distance = near[walk.state as usize];
                let edge = walk.step(|from, edge| match distance {
                    0 => done(from, edge),
                    _ => stays(from, edge) && near[edge.to as usize] == distance - 1,
                });
                pending.retain(|obligation| {
                    !self.discharges(&edge, *obligation)
                        && self.has_obligation(edge.to, *obligation)
                });
            }
        }
        // `cut_loops` takes this detour out again if the cycle has a change without it.
        walk.down(&near(&|state| self.changes_enough(begin, state)), stays);
        let to_begin = near(&|state| state == begin);
        loop {
            walk.down(&to_begin, stays);
            let omitted = fair_choices::omitted(self.graph, begin, &walk.edges[stem..]);
            if omitted.is_empty() {
                break;
            }
            let takes = |from, edge: &Edge| {
                let outcome = self.graph.fairness.outcome(edge.step);
                outcome.is_some_and(|it| omitted.contains(&it)) && stays(from, edge)
            };
            walk.down(
                &near(&|from| self.graph.edges(from).iter().any(|it| takes(from, it))),
                stays,
            );
            walk.step(takes);
        }
    }

    /// Leaves out the loops of a cycle without which it is still fair, the longest first. `edges`
    /// are its edges, and its actions are the last ones of `trace`.
    fn cut_loops(&self, begin: State, mut edges: Vec<Edge>, trace: &mut Vec<Transition>) {
        let obligations = self.obligations(begin);
        let is_fair = |edges: &[Edge]| {
            let discharged = |obligation: Obligation| {
                edges.iter().any(|edge| {
                    self.discharges(edge, obligation) || !self.has_obligation(edge.to, obligation)
                })
            };
            edges.iter().any(|edge| self.changes_enough(begin, edge.to))
                && obligations.iter().all(|obligation| discharged(*obligation))
                && fair_choices::omitted(self.graph, begin, edges).is_empty()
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

    /// The states from which neither the mark nor the bound can be reached without a fault.
    fn lost_states(&self) -> Vec<State> {
        let goal = |edge: &Edge| !edge.step.is_fault() && !self.goes(edge);
        let good = |state: &State| {
            self.graph.is_cut_off(*state) || self.graph.edges(*state).iter().any(goal)
        };
        let goals = self.graph.states().filter(good).map(|state| (0, state)).collect();
        let near = self.back.distances(goals, |from, to| {
            self.graph.edges(from).iter().any(|edge| edge.to == to && !edge.step.is_fault())
        });
        let is_lost = |state: &State| self.open[*state as usize] && near[*state as usize] == FAR;
        self.graph.states().filter(is_lost).collect()
    }

    /// A shortest path to one of the [`lost_states`](Self::lost_states).
    fn lost(&self, mark: &str) -> Option<Lasso> {
        let lost = self.lost_states().into_iter();
        let near = self.back.distances(lost.map(|state| (0, state)).collect(), |_, _| true);
        let mut walk = Walk::to_nearest(self, &near)?;
        walk.down(&near, |_, _| true);
        Some(Lasso { violation: lost_mark(self.name, mark), trace: walk.trace, cycle: None })
    }
}

/// The violation of the property `always_reachable` in a state that can't reach its mark.
pub fn lost_mark(property: &str, mark: &str) -> Finding {
    let reason = format!("after the last step, \"{mark}\" can't be reached without a fault");
    Finding::new(property, Cause::NoProgress, reason)
}

/// A run in the world, and its position in the graph.
struct Walk<'j, 'a> {
    checker: &'j LivenessChecker<'a>,
    world: World,
    state: State,
    trace: Vec<Transition>,
    edges: Vec<Edge>,
}

impl<'j, 'a> Walk<'j, 'a> {
    /// Starts in the initial state with the least distance; `None` if it can't be reached from any.
    fn to_nearest(checker: &'j LivenessChecker<'a>, near: &[u32]) -> Option<Self> {
        let starts = checker.shared.space.initial_states().map(|(world, action)| {
            let state = checker.graph.state_of(&world).expect("every start is stored");
            Walk { checker, world, state, trace: vec![action], edges: Vec::new() }
        });
        let walk = starts.min_by_key(|walk| near[walk.state as usize])?;
        (near[walk.state as usize] < FAR).then_some(walk)
    }

    /// Takes the first action, in the world's order, whose edge is accepted.
    fn step(&mut self, pick: impl Fn(State, &Edge) -> bool) -> Edge {
        let LivenessChecker { shared, graph, .. } = self.checker;
        let found = shared.space.successors(&self.world).find_map(|(action, next)| {
            let number = shared.interner_mut().step_of(&self.world, &action, &next);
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
    fn down(&mut self, near: &[u32], goes: impl Fn(State, &Edge) -> bool) {
        while near[self.state as usize] > 0 {
            let distance = near[self.state as usize];
            self.step(|from, edge| goes(from, edge) && near[edge.to as usize] == distance - 1);
        }
    }
}
