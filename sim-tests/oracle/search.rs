//! A plain search of a case, and the states in which its fair runs can stay.

use std::collections::BTreeSet;

use crate::hashing::StateMap;
use crate::random::components;

use super::case::{Case, Observation};
use super::semantics::{Label, State};

const STATES_MAX: usize = 600;
const MESSAGES_MAX: usize = 5;

pub type Observations = BTreeSet<Observation>;

struct Edge {
    from: usize,
    to: usize,
    label: Label,
}

/// All states of a case. The first one is its start.
pub struct Graph {
    pub observed: Vec<Observation>,
    edges: Vec<Vec<Edge>>,
    beyond_bound: Option<Observation>,
}

impl Graph {
    /// `None` if the case has too many states or messages.
    pub fn of(case: &Case) -> Option<Graph> {
        let (mut states, mut edges) = (vec![State::first(case)], Vec::new());
        let mut numbers = StateMap::with_capacity_and_hasher(STATES_MAX, Default::default());
        numbers.insert(State::first(case), 0);
        while let Some(state) = states.get(edges.len()) {
            if states.len() > STATES_MAX || state.in_flight() > MESSAGES_MAX {
                return None;
            }
            let from = edges.len();
            let is_cut_off = Some(state.observed(case)) == case.beyond_bound;
            let successors = if is_cut_off { Vec::new() } else { state.successors(case) };
            edges.push(Vec::from_iter(successors.into_iter().map(|(label, next)| {
                let to = *numbers.entry(next).or_insert_with_key(|next| {
                    states.push(next.clone());
                    states.len() - 1
                });
                Edge { from, to, label }
            })));
        }
        let observed = states.iter().map(|it| it.observed(case)).collect();
        Some(Graph { observed, edges, beyond_bound: case.beyond_bound })
    }

    /// Whether each state has a step that is no fault.
    pub fn never_ends(&self) -> bool {
        self.edges.iter().all(|edges| edges.iter().any(|edge| edge.label.event.is_some()))
    }

    /// What a fair run can observe infinitely often, or in its last state.
    pub fn recurring(&self) -> Observations {
        let states = self.fair_states(&Vec::from_iter(self.edges.iter().flatten()));
        states.into_iter().map(|state| self.observed[state]).collect()
    }

    /// Whether a fair run from one of the `triggers` never observes the goal.
    pub fn can_avoid(&self, goal: &Observations, triggers: Vec<usize>) -> bool {
        let (mut reached, mut open) = (BTreeSet::new(), triggers);
        while let Some(state) = open.pop() {
            if !goal.contains(&self.observed[state]) && reached.insert(state) {
                open.extend(self.edges[state].iter().map(|edge| edge.to));
            }
        }
        let edges = Vec::from_iter(reached.iter().flat_map(|state| &self.edges[*state]));
        !self.fair_states(&edges).is_disjoint(&reached)
    }

    /// The states in which a fair run can end, or to which it can keep returning by these edges.
    /// The run takes some set of outcomes infinitely often, and each set is tried.
    fn fair_states(&self, edges: &[&Edge]) -> BTreeSet<usize> {
        let outcome = |edge: &Edge| edge.label.event.zip(edge.label.outcome);
        let offered = |edge: &Edge| {
            let siblings =
                self.edges[edge.from].iter().filter(|it| it.label.event == edge.label.event);
            BTreeSet::from_iter(siblings.filter_map(outcome))
        };
        let in_cycles = self.components(edges).into_iter().flat_map(|(_, inner)| inner);
        let in_cycles = Vec::from_iter(in_cycles.map(|edge| (edge, offered(edge))));
        let mut sets = BTreeSet::from([BTreeSet::new()]);
        for offer in BTreeSet::from_iter(in_cycles.iter().map(|(_, offer)| offer)) {
            sets.extend(Vec::from_iter(sets.iter().map(|set| set | offer)));
        }
        let mut fair = BTreeSet::new();
        for set in sets {
            let usable = in_cycles.iter().filter(|(_, offer)| offer.is_subset(&set));
            let usable = self.without_risks(usable.map(|it| it.0).collect());
            for (members, inner) in self.components(&usable) {
                let taken = BTreeSet::from_iter(inner.iter().filter_map(|edge| outcome(edge)));
                if taken == set && self.is_weakly_fair(&members, &inner) {
                    fair.extend(members);
                }
            }
        }
        fair.retain(|state| Some(self.observed[*state]) != self.beyond_bound);
        fair
    }

    /// The edges that a run can take infinitely often with a probability above 0, if it has only
    /// these. It then has each other outcome of their draws infinitely often, and must come back.
    fn without_risks<'a>(&self, mut edges: Vec<&'a Edge>) -> Vec<&'a Edge> {
        loop {
            let mut own = vec![Vec::<&Edge>::new(); self.edges.len()];
            edges.iter().for_each(|edge| own[edge.from].push(edge));
            let leads_back = |outcome: &Edge| {
                let (mut seen, mut open) = (vec![false; own.len()], vec![outcome.to]);
                while let Some(state) = open.pop().filter(|_| !seen[outcome.from]) {
                    if !std::mem::replace(&mut seen[state], true) {
                        open.extend(own[state].iter().map(|edge| edge.to));
                    }
                }
                seen[outcome.from] && own[outcome.from].iter().any(|it| std::ptr::eq(*it, outcome))
            };
            let is_safe = |edge: &&Edge| {
                let Label { event, draw, .. } = edge.label;
                let all = self.edges[edge.from].iter();
                let mut outcomes =
                    all.filter(|it| (it.label.event, it.label.draw) == (event, draw));
                draw.is_none() || outcomes.all(leads_back)
            };
            let safe = Vec::from_iter(edges.iter().copied().filter(is_safe));
            if safe.len() == edges.len() {
                return safe;
            }
            edges = safe;
        }
    }

    /// The strongly connected components by some edges, each with the edges within it.
    fn components<'a>(&self, edges: &[&'a Edge]) -> Vec<(Vec<usize>, Vec<&'a Edge>)> {
        let mut own = vec![Vec::new(); self.edges.len()];
        edges.iter().for_each(|edge| own[edge.from].push(*edge));
        let next = Vec::from_iter(own.iter().map(|edges| edges.iter().map(|it| it.to).collect()));
        Vec::from_iter(components(&next).into_iter().map(|members| {
            let edges = members.iter().flat_map(|state| own[*state].iter().copied());
            let inner = edges.filter(|edge| members.contains(&edge.to)).collect();
            (members, inner)
        }))
    }

    fn is_weakly_fair(&self, members: &[usize], inner: &[&Edge]) -> bool {
        let enabled = |state: usize| self.edges[state].iter().filter_map(|edge| edge.label.event);
        enabled(members[0]).all(|event| {
            inner
                .iter()
                .any(|it| it.label.event == Some(event) || it.label.replaced.contains(&event))
                || members.iter().any(|state| enabled(*state).all(|other| other != event))
        })
    }
}
