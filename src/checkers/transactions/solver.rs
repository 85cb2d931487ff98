//! The search for a version order of the writes that no list reveals. For registers the problem is
//! NP-complete (Papadimitriou, 1979), so the search has a budget.
//!
//! The search maintains a topological order of all nodes, which also orders the writers of each
//! key. If the edges that follow from that version order point forwards too, the level holds.
//! Otherwise the search decides the order of two conflicting writers: it takes the only order that
//! closes no cycle, or guesses. If both orders close a cycle, it backjumps to the last guess that
//! the two cycles depend on, and takes the other order. A backjump keeps the topological order, and
//! only the versions next to a moved node are checked again, so all work is local.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::graph::{Graph, Link, TENTATIVE, Why};
use super::history::Keys;
use super::models::{Level, Order, Rule};
use super::readers::Readers;
use super::schedule::{Schedule, Version};
use super::trail::{Decision, Reason, Trail};
use super::versions::{Pair, Read};
use super::{misses, pruning};
use crate::search::Limits;
use crate::subject::NONE;

/// Why the search ends without a version order.
enum Stop {
    Spent,
    /// Neither order of two writers is possible, whatever is guessed.
    BothOrders(Pair),
    Cycle(Vec<Link>),
}

/// The order of the commits, or a forbidden cycle; `None` if the budget is spent.
pub(super) fn judge(
    mut graph: Graph<'_>,
    level: Level,
    limits: Limits,
) -> Option<Result<Vec<u32>, Vec<Link>>> {
    let readers = &Readers::new(&graph);
    readers.add_certain(&mut graph);
    let schedule = match Schedule::new(graph) {
        Ok(schedule) => schedule,
        Err(cycle) => return Some(Err(cycle)),
    };
    let mut solver = Solver { schedule, readers, trail: Trail::default(), level, limits };
    let searched = if solver.counts_misses() { solver.avoid_misses() } else { solver.serialize() };
    match searched {
        Ok(()) => Some(Ok(solver.confirmed())),
        Err(Stop::Spent) => None,
        Err(Stop::BothOrders(pair)) => Some(Err(solver.cycle(pair))),
        Err(Stop::Cycle(cycle)) => Some(Err(cycle)),
    }
}

struct Solver<'a> {
    schedule: Schedule<'a>,
    readers: &'a Readers<'a>,
    trail: Trail,
    level: Level,
    limits: Limits,
}

impl Solver<'_> {
    fn counts_misses(&self) -> bool {
        matches!(self.level.rule, Rule::OneMiss | Rule::Updates)
    }

    fn spend(&mut self, steps: usize) -> Result<(), Stop> {
        self.schedule.steps += steps as u64;
        let is_spent = self.schedule.steps > self.limits.steps || self.limits.is_late();
        if is_spent { Err(Stop::Spent) } else { Ok(()) }
    }

    /// How far the dependencies of a pair lead backwards.
    fn setback(&self, pair: Pair) -> u32 {
        self.readers.links(pair).map(|link| self.schedule.setback(link)).max().unwrap_or(0)
    }

    /// A version and its successor, if one of their dependencies leads backwards.
    fn conflicting(&self, version: Version) -> Option<Pair> {
        self.schedule.with_successor(version).filter(|pair| self.setback(*pair) > 0)
    }

    fn all_conflicting(&self) -> Vec<Version> {
        let pairs = self.schedule.pairs().filter(|pair| self.setback(*pair) > 0);
        pairs.map(|pair| Version { writer: pair.first, key: pair.key }).collect()
    }

    /// Makes all dependencies lead forwards. It guesses only if nothing is forced, and then for the
    /// earliest conflict, so that a backjump takes back few unrelated decisions.
    fn serialize(&mut self) -> Result<(), Stop> {
        // Real time keeps all paths short. Without it, a wrong guess may show only far away.
        if self.level.order != Order::RealTime
            && self.schedule.graph.history.kind == Keys::Registers
            && !self.all_conflicting().is_empty()
        {
            self.prune()?;
        }
        self.schedule.changed = self.all_conflicting();
        let mut unforced = BinaryHeap::new();
        loop {
            let mut changed = std::mem::take(&mut self.schedule.changed);
            changed.sort_unstable();
            changed.dedup();
            self.schedule.steps += changed.len() as u64;
            for version in changed {
                if let Some(pair) = self.conflicting(version)
                    && !self.force(pair)?
                {
                    unforced.push(Reverse((self.schedule.commit_place(pair.second), version)));
                }
            }
            while self.schedule.changed.is_empty() {
                let Some(Reverse((_, version))) = unforced.pop() else { return Ok(()) };
                if let Some(pair) = self.conflicting(version)
                    && !self.force(pair)?
                {
                    let turns = self.setback(pair.turned()) < self.setback(pair);
                    self.decide(if turns { pair.turned() } else { pair }, None);
                }
            }
        }
    }

    /// Decides the pairs that are forced before any guess.
    fn prune(&mut self) -> Result<(), Stop> {
        loop {
            let edges = self.schedule.graph.size().1;
            self.spend(edges)?;
            for pair in pruning::forced_pairs(&self.schedule, self.readers) {
                self.spend(1)?;
                if self.obstacle(pair).is_some() {
                    return Err(Stop::BothOrders(pair));
                }
                if self.trail.index_of(pair).is_none() {
                    self.decide(pair, Some(Reason::new()));
                    self.schedule.changed.clear();
                }
            }
            // The search finds the last few at a lower cost than another pass.
            if self.schedule.graph.size().1 - edges <= edges / 1_000 {
                return Ok(());
            }
        }
    }

    /// Changes the version order until it has no forbidden cycle with one anti-dependency.
    fn avoid_misses(&mut self) -> Result<(), Stop> {
        loop {
            self.schedule.changed.clear();
            match misses::suspects(&mut self.schedule, &self.trail, self.level, self.limits) {
                Ok(suspects) if suspects.is_empty() => return self.spend(0),
                Ok(suspects) => self.turn_suspects(&suspects)?,
                Err(cycle) => self.backjump(reason_of(&cycle), Stop::Cycle(cycle))?,
            }
            let versions = self.schedule.graph.versions;
            self.spend(versions.reads.len() + versions.count())?;
        }
    }

    /// Decides the pairs that are forced. If there are none, it guesses the opposite of each pair.
    fn turn_suspects(&mut self, suspects: &[Pair]) -> Result<(), Stop> {
        let mut has_forced = false;
        for &pair in suspects {
            has_forced |= self.trail.is_open(pair) && self.force(pair)?;
        }
        for &pair in suspects.iter().filter(|_| !has_forced) {
            if self.trail.is_open(pair) && !self.force(pair)? {
                self.decide(pair.turned(), None);
            }
        }
        Ok(())
    }

    /// Takes the only possible order of two writers, or backjumps if there is none. Returns false
    /// if both are possible.
    fn force(&mut self, pair: Pair) -> Result<bool, Stop> {
        self.spend(1)?;
        match (self.obstacle(pair), self.obstacle(pair.turned())) {
            (Some(one), Some(other)) => {
                self.schedule.changed.push(Version { writer: pair.first, key: pair.key });
                self.backjump([one, other].concat(), Stop::BothOrders(pair))?;
            }
            (Some(reason), None) => self.decide(pair.turned(), Some(reason)),
            (None, Some(reason)) => self.decide(pair, Some(reason)),
            (None, None) => return Ok(false),
        }
        Ok(true)
    }

    /// The decisions that rule out this order of two writers.
    fn obstacle(&mut self, pair: Pair) -> Option<Reason> {
        // A nogood leaves no cycle to show, and only a graph with all dependencies can supply one.
        let learnt = self.trail.learnt_obstacle(pair).filter(|_| !self.counts_misses());
        learnt.or_else(|| {
            let path = self.readers.links(pair).find_map(|link| self.schedule.path_back(link))?;
            Some(reason_of(&path))
        })
    }

    fn decide(&mut self, pair: Pair, reason: Option<Reason>) {
        let mark = self.schedule.graph.size().1;
        let assumed = self.trail.push(Decision { pair, mark, reason });
        self.readers.links(pair).for_each(|link| self.schedule.add(Link { assumed, ..link }));
    }

    fn backjump(&mut self, conflict: Reason, otherwise: Stop) -> Result<(), Stop> {
        let Decision { pair, mark, reason } = self.trail.backjump(conflict).ok_or(otherwise)?;
        self.schedule.graph.truncate(mark);
        self.decide(pair, reason);
        Ok(())
    }

    /// A cycle for two writers that have no order. It prefers the order that the flow of
    /// information does not rule out at once.
    fn cycle(&mut self, pair: Pair) -> Vec<Link> {
        let cycles = [pair, pair.turned()].map(|pair| self.cycle_with(&[pair]));
        let has_miss = |cycle: &Vec<Link>| cycle.iter().any(|link| link.why == Why::Rw);
        let shortest = cycles.into_iter().flatten().filter(has_miss).min_by_key(Vec::len);
        let found = shortest.or_else(|| self.cycle_with(&Vec::from_iter(self.schedule.pairs())));
        found.expect("every version order has a cycle")
    }

    fn cycle_with(&mut self, pairs: &[Pair]) -> Option<Vec<Link>> {
        let graph = &mut self.schedule.graph;
        let edges = graph.size().1;
        for link in pairs.iter().flat_map(|pair| self.readers.links(*pair)) {
            graph.add(Link { assumed: TENTATIVE, ..link });
        }
        let cycle = graph.acyclic().err();
        graph.truncate(edges);
        cycle
    }

    /// The order of the commits, if every read has to see the last write before it. That order is
    /// replayed.
    ///
    /// # Panics
    /// If it explains some read wrongly: that is a bug in seedbed, not in the history.
    fn confirmed(&self) -> Vec<u32> {
        let (graph, versions) = (&self.schedule.graph, self.schedule.graph.versions);
        let (mut last, mut commits) = (vec![NONE; versions.writers.len()], Vec::new());
        if !graph.rule.implies(Rule::Prefix) {
            return commits;
        }
        for &node in &self.schedule.nodes {
            let Some(own) = graph.transaction(node) else { continue };
            let is_right = |read: &Read| last[read.key as usize] == read.from;
            let is_explained =
                node != graph.start(own) || versions.reads_of(own).iter().all(is_right);
            assert!(is_explained, "a witness is refuted by its replay, which is a bug in seedbed");
            if node == graph.commit(own) {
                versions.writes_of(own).iter().for_each(|(key, _)| last[*key as usize] = own);
                commits.push(own);
            }
        }
        commits
    }
}

/// The decisions that some edges follow from.
fn reason_of(edges: &[Link]) -> Reason {
    edges.iter().map(|edge| edge.assumed).filter(|decision| *decision != NONE).collect()
}
