//! Counts the anomalies of a history by kind.
//!
//! Flawed reads are counted exactly. There may be exponentially many cycles, so the census takes
//! the shortest cycle of certain dependencies through each transaction, and counts those of one
//! kind that share no dependency. That is a lower bound.

use std::collections::BTreeSet;

use seedbed_support::small::SmallSet;

use super::anomaly::steps_of_link;
use super::checker::Checker;
use super::flaws::Tally;
use super::graph::{CycleFinder, Link, TENTATIVE, Why};
use super::history::Map;
use super::models::{Level, Order, Rule};
use super::readers::Readers;
use super::shape::{Class, Shape};
use super::versions::Read;
use crate::anomaly::Anomaly;
use crate::subject::NONE;

/// The steps for the cycles of one graph.
const EFFORT: usize = 5_000_000;

/// The anomalies that one of some levels forbids. `holds` says whether a level is known to have no
/// forbidden cycle.
pub(super) fn take(
    checker: &Checker<'_>,
    levels: &[Level],
    holds: &dyn Fn(Level) -> bool,
) -> Vec<Tally> {
    let forbids_dirt = levels.iter().any(|level| level.rule != Rule::Writes);
    let flaws = checker.inferred.flaws.kinds.iter();
    let flaws = flaws.filter(|(flaw, _)| forbids_dirt || !flaw.is_dirty_read());
    let mut census = Census {
        checker,
        levels,
        tallies: flaws.map(|(_, tally)| tally.clone()).collect(),
        counted: BTreeSet::new(),
        is_involved: vec![false; checker.history.transactions.len()],
    };
    census.compare_reads();
    let graphs = [
        (Rule::Writes, Class::G0),
        (Rule::Reads, Class::G1c),
        (Rule::Snapshot, Class::Single),
        (Rule::Serial, Class::G2),
    ];
    for order in Order::RealTime.and_weaker() {
        for (rule, class) in graphs {
            let is_affected = |level: &Level| {
                level.order >= order && Class::last_of(level.rule) >= class && !holds(*level)
            };
            if levels.iter().any(is_affected)
                && !holds(rule.with(order))
                && !checker.limits.is_late()
            {
                census.search_graph(rule.with(order));
            }
        }
    }
    census.tallies
}

struct Census<'a> {
    checker: &'a Checker<'a>,
    levels: &'a [Level],
    tallies: Vec<Tally>,
    /// For each counted dependency the kind of its cycle, its source and its key.
    counted: BTreeSet<(&'static str, u32, u32)>,
    /// For each transaction whether it is in a counted cycle.
    is_involved: Vec<bool>,
}

impl Census<'_> {
    /// Finds the non-repeatable reads and the lost updates that exist in every version order.
    fn compare_reads(&mut self) {
        let versions = &self.checker.inferred.versions;
        let mut last_reads: Vec<Option<Read>> = vec![None; versions.writers.len()];
        // For each version the first reader that overwrites it, and that write's place.
        let mut updaters: Map<(u32, u32), (u32, u32)> = Map::default();
        let miss = |reader, key, writer, is_free: bool| Link {
            assumed: if is_free { TENTATIVE } else { NONE },
            ..Link::new(reader, Why::Rw, key, writer)
        };
        for read @ &Read { by, key, from, seen } in &versions.reads {
            let previous = last_reads[key as usize].replace(*read);
            if let Some(other) = previous.filter(|other| other.by == by && other.from != from) {
                let writer = if from == NONE || seen < other.seen { other.from } else { from };
                let is_free = read.is_of_free() && other.is_of_free();
                self.count(vec![
                    Link::new(writer, Why::Wr, key, by),
                    miss(by, key, writer, is_free),
                ]);
            }
            let Some(place) = versions.place(by, key) else { continue };
            let other = *updaters.entry((key, from)).or_insert((place, by));
            let ((place, first), (_, second)) = (other.min((place, by)), other.max((place, by)));
            if first != second {
                let overwrite = Link::new(first, Why::Ww, key, second);
                self.count(vec![overwrite, miss(second, key, first, place == NONE)]);
            }
        }
    }

    fn search_graph(&mut self, level: Level) {
        let mut graph = self.checker.graph(level);
        Readers::new(&graph).add_certain(&mut graph);
        let mut finder = CycleFinder::new(&graph);
        // Short cycles come first, so that a few long searches do not use up the effort.
        for longest in [2, 4, usize::MAX] {
            finder.steps = 0;
            for transaction in graph.versions.committed() {
                // Session order and real-time order turn one anomaly into many similar cycles.
                let is_known = level.order > Order::None && self.is_involved[transaction as usize];
                for node in graph.start(transaction)..=graph.commit(transaction) {
                    if !is_known
                        && finder.steps < EFFORT
                        && let Some(cycle) = finder.through(node, longest)
                    {
                        self.count(cycle);
                    }
                }
            }
        }
    }

    fn count(&mut self, cycle: Vec<Link>) {
        let history = self.checker.history;
        let shape = Shape::of(history, &cycle);
        let kind = shape.known_as.unwrap_or(shape.name());
        let is_telling = |link: &&Link| match shape.class {
            Class::G0 | Class::G1c => link.key != NONE,
            _ => link.why == Why::Rw,
        };
        let marks = cycle.iter().filter(is_telling).map(|link| (kind, link.from, link.key));
        if marks.clone().any(|mark| self.counted.contains(&mark)) {
            return;
        }
        let step = |why: Why, end: usize| {
            steps_of_link(history, cycle.iter().find(|link| link.why == why)?)[end]
        };
        let saw_first = step(Why::Wr, 1) < step(Why::Rw, 0);
        let members = SmallSet::from_iter(cycle.iter().map(|link| link.from));
        let is_forbidden = |level: &Level| shape.is_forbidden(*level, &cycle, saw_first);
        if members.len() < cycle.len().max(2) || !self.levels.iter().any(is_forbidden) {
            return;
        }
        self.counted.extend(marks);
        members.into_iter().for_each(|member| self.is_involved[member as usize] = true);
        match self.tallies.iter_mut().find(|tally| tally.example.kind() == kind) {
            Some(tally) => tally.count += 1,
            None => self.tallies.push(Tally { example: self.checker.anomaly(cycle), count: 1 }),
        }
    }
}

/// Makes an anomaly the example of its kind.
pub(super) fn include(tallies: &mut Vec<Tally>, example: Anomaly) {
    match tallies.iter_mut().find(|tally| tally.example.kind() == example.kind()) {
        Some(tally) => tally.example = example,
        None => tallies.push(Tally { example, count: 1 }),
    }
}
