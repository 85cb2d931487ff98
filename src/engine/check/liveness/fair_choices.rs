//! Fair and random choices on the graph of all states.
//!
//! A run that stays in a component can't keep having an event in a state where that offers an
//! outcome which the component lacks. So these edges are *banned*. Without them the component may
//! fall apart, and its parts are examined again, as in the emptiness check of a Streett automaton.
//!
//! An event with random choices is banned in each state where one of its outcomes leaves the
//! component, since a run that keeps having it there leaves with probability 1. What remains are
//! the maximal *end components* of a Markov decision process. A scheduler can keep a run in one for
//! ever, and take each of its edges infinitely often.

use std::collections::{BTreeSet, HashSet};

use seedbed_support::small::by_insertion;

use super::fairness::{Obligation, Outcome};
use super::graph::{Edge, Graph, State};

/// The events that no fair cycle has, each with its state.
#[derive(Default)]
pub struct Banned(HashSet<(State, Obligation)>);

impl Banned {
    /// The bans for the cycles through states that are `inside`, along edges that `goes` accepts.
    pub fn of(graph: &Graph<'_>, inside: &[bool], goes: &dyn Fn(&Edge) -> bool) -> Banned {
        let mut banned = Banned::default();
        let random = graph.random_events();
        while graph.fairness.has_fair_choices() || !random.is_empty() {
            let goes = |from: State, edge: &Edge| goes(edge) && !banned.has(graph, from, edge);
            let (mut new, mut is_member) = (Vec::new(), vec![false; inside.len()]);
            let examine = |members: &[State]| {
                members.iter().for_each(|state| is_member[*state as usize] = true);
                let edges =
                    members.iter().flat_map(|from| graph.edges(*from).iter().map(|it| (*from, it)));
                let inner = Vec::from_iter(
                    edges.filter(|(from, it)| is_member[it.to as usize] && goes(*from, it)),
                );
                let taken: BTreeSet<_> = by_insertion(
                    inner.iter().filter_map(|(_, it)| graph.fairness.outcome(it.step)),
                );
                for (from, edge) in inner {
                    let Some(event) = graph.fairness.obligation(edge.step) else { continue };
                    let leaves = |other: &Edge| !is_member[other.to as usize] || !goes(from, other);
                    // The graph lacks the outcomes that its space holds back.
                    let may_leave =
                        || graph.holds_back(from, event) || siblings(graph, from, edge).any(leaves);
                    if offered(graph, from, edge).any(|outcome| !taken.contains(&outcome))
                        || random.contains(&event) && may_leave()
                    {
                        new.push((from, event));
                    }
                }
                members.iter().for_each(|state| is_member[*state as usize] = false);
            };
            graph.components(|state| inside[state as usize], goes, examine);
            if new.is_empty() {
                break;
            }
            banned.0.extend(new);
        }
        banned
    }

    pub fn has(&self, graph: &Graph<'_>, from: State, edge: &Edge) -> bool {
        !self.0.is_empty()
            && graph.fairness.obligation(edge.step).is_some_and(|it| self.0.contains(&(from, it)))
    }
}

/// The edges of a state that have the event of one of them.
fn siblings<'g>(graph: &'g Graph<'_>, from: State, edge: &Edge) -> impl Iterator<Item = &'g Edge> {
    let (fairness, event) = (&graph.fairness, graph.fairness.obligation(edge.step));
    graph.edges(from).iter().filter(move |it| fairness.obligation(it.step) == event)
}

/// The outcomes of fair choices that the event of an edge has in its state.
fn offered(graph: &Graph<'_>, from: State, edge: &Edge) -> impl Iterator<Item = Outcome> {
    siblings(graph, from, edge).filter_map(|it| graph.fairness.outcome(it.step))
}

/// The outcomes that a cycle from `begin` is offered, and does not take.
pub fn omitted(graph: &Graph<'_>, begin: State, cycle: &[Edge]) -> BTreeSet<Outcome> {
    if !graph.fairness.has_fair_choices() {
        return BTreeSet::new();
    }
    let sources = std::iter::once(begin).chain(cycle.iter().map(|edge| edge.to));
    let mut all: BTreeSet<_> =
        by_insertion(sources.zip(cycle).flat_map(|(from, it)| offered(graph, from, it)));
    for taken in cycle.iter().filter_map(|edge| graph.fairness.outcome(edge.step)) {
        all.remove(&taken);
    }
    all
}
