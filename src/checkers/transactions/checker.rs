//! Decides one isolation level for a history in which the source of each read is known.

use seedbed_support::sorting::SortByInteger;

use super::anomaly::Finding;
use super::flaws::Flaws;
use super::graph::{CycleFinder, Graph, Link, TENTATIVE};
use super::history::History;
use super::models::{Level, Order, Rule};
use super::options::Options;
use super::readers::Readers;
use super::shape::{Class, Shape};
use super::versions::{Pair, Versions};
use super::waiver_search::Search;
use super::writes::Writes;
use super::{key_order, reading, solver, visibility};
use crate::anomaly::Anomaly;
use crate::search::Limits;
use crate::subject::NONE;

/// What the reads of a history show.
#[derive(Debug)]
pub(super) struct Inferred {
    pub versions: Versions,
    pub flaws: Flaws,
}

impl Inferred {
    pub fn new(history: &History, writes: Writes, options: &Options) -> Inferred {
        let (mut versions, mut flaws) = reading::infer(history, writes);
        if options.linearizable_keys {
            key_order::assume(history, Order::RealTime, &mut versions, &mut flaws);
        } else if options.sequential_keys {
            key_order::assume(history, Order::Sessions, &mut versions, &mut flaws);
        }
        Inferred { versions, flaws }
    }

    /// The worst flaw that a rule forbids, and that is not waived.
    pub fn flaw(&self, rule: Rule, options: &Options) -> Option<&Anomaly> {
        let kinds = self.flaws.kinds.iter().filter(|(_, tally)| !options.waives(&tally.example));
        let (flaw, tally) = kinds.min_by_key(|(flaw, _)| flaw.is_dirty_read())?;
        (rule != Rule::Writes || !flaw.is_dirty_read()).then_some(&tally.example)
    }
}

pub(super) struct Checker<'a> {
    pub history: &'a History,
    pub inferred: &'a Inferred,
    pub options: &'a Options,
    pub limits: Limits,
}

impl Checker<'_> {
    pub fn decide(&self, level: Level) -> Finding {
        let Checker { options, limits, .. } = *self;
        if let Some(anomaly) = self.inferred.flaw(level.rule, options) {
            return Finding::Violated(anomaly.clone());
        }
        let Some(weakened) = options.weakened(level) else { return Finding::Holds(Vec::new()) };
        match self.without_waivers(weakened) {
            Some(Ok(commits)) if weakened == level => Finding::Holds(commits),
            Some(Ok(_)) => Finding::Holds(Vec::new()),
            _ if options.waives_part_of(weakened) => {
                match self.waiver_search().judge(level, options, limits) {
                    Some(Ok(())) => Finding::Holds(Vec::new()),
                    Some(Err(cycle)) => Finding::Violated(self.anomaly(cycle)),
                    None => Finding::Unknown,
                }
            }
            Some(Err(cycle)) => {
                let anomaly = self.anomaly(self.milder(weakened, &cycle).unwrap_or(cycle));
                if !options.waives(&anomaly) {
                    return Finding::Violated(anomaly);
                }
                // A lost update can look like G2-item, but it is G-single in every version order.
                let other = self.waiver_search().example(level, options, limits);
                Finding::Violated(other.map_or(anomaly, |cycle| self.anomaly(cycle)))
            }
            None => Finding::Unknown,
        }
    }

    pub fn graph(&self, level: Level) -> Graph<'_> {
        Graph::new(self.history, &self.inferred.versions, level)
    }

    pub fn anomaly(&self, cycle: Vec<Link>) -> Anomaly {
        let mut anomaly = Anomaly::of_cycle(self.history, cycle);
        key_order::explain(self.history, &self.inferred.versions, &mut anomaly);
        anomaly
    }

    /// The order of the commits if the level has one, or a forbidden cycle; `None` at a limit.
    fn without_waivers(&self, level: Level) -> Option<Result<Vec<u32>, Vec<Link>>> {
        if self.limits.is_late() {
            return None;
        }
        let graph = self.graph(level);
        let checked = match level.rule {
            Rule::Writes | Rule::Reads => graph.acyclic(),
            Rule::Sees(visible) => visibility::judge(graph, (visible, level.order), self.limits)?,
            _ => return solver::judge(graph, level, self.limits),
        };
        Some(checked.map(|()| Vec::new()))
    }

    /// To avoid a write skew, the search for a serial order may take a version order with a worse
    /// cycle. If snapshot isolation holds, this finds the nearest cycle in its version order.
    fn milder(&self, level: Level, cycle: &[Link]) -> Option<Vec<Link>> {
        let is_certain = cycle.iter().all(|link| link.assumed == NONE);
        if level.rule != Rule::Serial
            || is_certain
            || Shape::of(self.history, cycle).class == Class::G2
        {
            return None;
        }
        let in_real_time = self.history.is_timed() && level.order != Order::RealTime;
        let mut orders = in_real_time.then_some(Order::RealTime).into_iter().chain([level.order]);
        let mut commits =
            orders.find_map(|order| self.without_waivers(Rule::Snapshot.with(order))?.ok())?;
        let (mut graph, versions) = (self.graph(level), &self.inferred.versions);
        let readers = Readers::new(&graph);
        let mut last_writers = vec![None; versions.writers.len()];
        for &second in &commits {
            for (_, key) in versions.free_versions_of(second) {
                let Some(first) = last_writers[key as usize].replace(second) else { continue };
                for link in readers.links(Pair { key, first, second }) {
                    graph.add(Link { assumed: TENTATIVE, ..link });
                }
            }
        }
        commits.sort_by_integer(|number| {
            u64::from(cycle.iter().map(|link| link.from.abs_diff(*number)).min().unwrap_or(0))
        });
        let mut finder = CycleFinder::new(&graph);
        commits.into_iter().find_map(|number| finder.through(graph.commit(number), usize::MAX))
    }

    /// A search that begins with a version order that has few cycles.
    fn waiver_search(&self) -> Search<'_> {
        let versions = &self.inferred.versions;
        let order = if self.history.is_timed() { Order::RealTime } else { Order::Sessions };
        let witness = |rule: Rule| self.without_waivers(rule.with(order))?.ok();
        let commits = witness(Rule::Snapshot).or_else(|| witness(Rule::Prefix)).or_else(|| {
            let graph = self.graph(Rule::Reads.with(Order::None));
            Some(
                graph.sorted().ok()?.into_iter().filter_map(|node| graph.committer(node)).collect(),
            )
        });
        let commits = commits.unwrap_or_else(|| versions.committed().collect());
        Search::new(self.history, versions, &commits)
    }
}
