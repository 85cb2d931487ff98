//! The graph of a world, from the interpreter alone: no cache, no reduction and no abstraction.

use std::sync::Arc;

use seedbed::world::{Instance, Transition, TransitionKind, World};

use crate::hashing::{StateMap, StateSet};

/// A world with more messages in flight is not expanded, because their number may have no bound.
const MESSAGES_MAX: usize = 4;

pub struct Edge {
    pub to: usize,
    pub action: Transition,
    /// What fairness counts as done: the action, and the firing of each timer that it replaces.
    discharges: Vec<TransitionKind>,
}

/// For each world, whether it is in a set.
pub type Set = Vec<bool>;

/// Worlds in breadth-first order.
pub struct Graph {
    pub worlds: Vec<World>,
    pub edges: Vec<Vec<Edge>>,
    /// The worlds whose successors are unknown.
    pub frontier: Set,
    pub starts: usize,
}

impl Graph {
    /// The graph from these starts; `None` if it has too many worlds.
    #[expect(clippy::mutable_key_type, reason = "the read set is no part of a world")]
    pub fn explore(starts: Vec<World>, worlds_max: usize) -> Option<Graph> {
        let mut numbers: StateMap<World, usize> = starts.iter().cloned().zip(0..).collect();
        let (edges, frontier) = (Vec::new(), Set::new());
        let mut graph = Graph { starts: starts.len(), worlds: starts, edges, frontier };
        while let Some(world) = graph.worlds.get(graph.edges.len()).cloned() {
            let is_left_out = world.waiting.flights.len() > MESSAGES_MAX;
            let actions = if is_left_out { Vec::new() } else { world.enabled_transitions() };
            let edges = actions.into_iter().map(|action| {
                let next = world.next_state(&action).expect("it is enabled");
                let replaced = next.waiting.replaced.iter();
                let replaced = replaced.map(|(node, timer)| TransitionKind::Fire(*node, *timer));
                let discharges = replaced.chain([action.kind]).collect();
                let to = *numbers.entry(next).or_insert_with_key(|next| {
                    graph.worlds.push(next.clone());
                    graph.worlds.len() - 1
                });
                Edge { to, action, discharges }
            });
            graph.edges.push(edges.collect());
            graph.frontier.push(is_left_out);
            if graph.worlds.len() > worlds_max {
                return None;
            }
        }
        Some(graph)
    }

    pub fn is_complete(&self) -> bool {
        !self.frontier.contains(&true)
    }

    pub fn has_cycle(&self) -> bool {
        let next = self.edges.iter().map(|edges| edges.iter().map(|edge| edge.to).collect());
        let next: Vec<Vec<usize>> = next.collect();
        components(&next).iter().any(|it| it.len() > 1 || next[it[0]].contains(&it[0]))
    }

    pub fn set(&self, test: impl Fn(usize) -> bool) -> Set {
        (0..self.worlds.len()).map(test).collect()
    }

    /// The edges of a world that are no faults.
    pub fn steps(&self, world: usize) -> impl Iterator<Item = &Edge> {
        self.edges[world].iter().filter(|edge| !edge.action.is_fault())
    }

    /// The worlds from which some of the edges lead into a set.
    pub fn leading_to(&self, mut set: Set, follows: &dyn Fn(usize, &Edge) -> bool) -> Set {
        let mut back = vec![Vec::new(); set.len()];
        for (from, edges) in self.edges.iter().enumerate() {
            edges.iter().filter(|it| follows(from, it)).for_each(|it| back[it.to].push(from));
        }
        let mut open = Vec::from_iter((0..set.len()).filter(|world| set[*world]));
        while let Some(world) = open.pop() {
            open.extend(back[world].iter().filter(|it| !std::mem::replace(&mut set[**it], true)));
        }
        set
    }

    /// The worlds from which a run without faults may reach one that passes a test.
    pub fn may_reach(&self, test: impl Fn(usize) -> bool) -> Set {
        let goals = self.set(|world| self.frontier[world] || test(world));
        self.leading_to(goals, &|_, edge| !edge.action.is_fault())
    }

    /// The sets of worlds in which a fair run can stay for ever, or end. It takes only the steps
    /// that it `follows`, and is fair to all actions that it `owes`.
    pub fn fair_ends(
        &self,
        follows: &dyn Fn(usize, &Edge) -> bool,
        owes: &dyn Fn(TransitionKind) -> bool,
    ) -> Vec<Vec<usize>> {
        let followed = |from: usize| self.steps(from).filter(move |edge| follows(from, edge));
        let all = 0..self.worlds.len();
        let next = Vec::from_iter(all.map(|from| followed(from).map(|it| it.to).collect()));
        let is_fair = |members: &Vec<usize>| {
            let is_done = |kind| {
                let mut edges = members.iter().flat_map(|member| followed(*member));
                edges.any(|edge| edge.discharges.contains(&kind) && members.contains(&edge.to))
            };
            let is_disabled =
                |kind| members.iter().any(|it| self.steps(*it).all(|it| it.action.kind != kind));
            let mut enabled = self.steps(members[0]).map(|edge| edge.action.kind);
            !self.frontier[members[0]]
                && enabled.all(|kind| !owes(kind) || is_done(kind) || is_disabled(kind))
        };
        components(&next).into_iter().filter(is_fair).collect()
    }
}

/// All worlds of an instance; `None` if they are too many, or if messages pile up.
pub fn reachable(instance: &Arc<Instance>, worlds_max: usize) -> Option<Vec<World>> {
    let mut open: Vec<_> = World::starts(instance).map(|(world, _)| world).collect();
    let (mut seen, mut all) = (StateSet::from_iter(open.clone()), Vec::new());
    while let Some(world) = open.pop() {
        let next = world.enabled().into_iter().map(|it| world.after(&it).expect("it is enabled"));
        open.extend(next.filter(|next| seen.insert(next.clone())));
        if seen.len() > worlds_max || world.waiting.flights.len() > 12 {
            return None;
        }
        all.push(world);
    }
    Some(all)
}

/// The strongly connected components, by Kosaraju's algorithm.
pub fn components(next: &[Vec<usize>]) -> Vec<Vec<usize>> {
    fn finish(node: usize, next: &[Vec<usize>], seen: &mut Set, order: &mut Vec<usize>) {
        if !std::mem::replace(&mut seen[node], true) {
            next[node].iter().for_each(|to| finish(*to, next, seen, order));
            order.push(node);
        }
    }
    let (mut seen, mut order) = (vec![false; next.len()], Vec::new());
    let mut back = vec![Vec::new(); next.len()];
    for (from, successors) in next.iter().enumerate() {
        finish(from, next, &mut seen, &mut order);
        successors.iter().for_each(|to| back[*to].push(from));
    }
    seen.fill(false);
    let component = |root| {
        let mut members = Vec::new();
        finish(root, &back, &mut seen, &mut members);
        members
    };
    order.into_iter().rev().map(component).filter(|members| !members.is_empty()).collect()
}
