//! After the last level: in how many states each property was evaluated, and whether the calls of
//! the final phase have results.

use std::collections::HashSet;

use crate::check::Stop;
use crate::check::expand::conditions::SharedResults;
use crate::check::space::{ConcreteRun, prompt};
use crate::check::state::ids::ValueId;
use crate::check::state::memo::{Memo, memoize};
use crate::check::worker::Worker;
use crate::protocol::NodeId;
use crate::world::{Evaluations, FinalResult, Kind, Part, PropertyEvidence, Skip, Transition};

use super::Search;
use super::bound::CutOff;

/// What a search that found no violation has really tested.
#[derive(Debug, Default)]
#[doc(hidden)]
pub struct SearchEvidence {
    /// The counts of each property.
    pub properties: Vec<PropertyEvidence>,
    /// Why calls of the final phase show nothing in some runs or in all, if that is so.
    pub final_calls: Option<Skip>,
    /// A shortest run to a final call without a result, if there is one.
    pub skipping_run: Vec<Transition>,
    /// Whether the calls must return, and no cycle can keep one open.
    pub has_no_cycle: bool,
    /// What the declared bound has cut off.
    pub cut_off: CutOff,
}

impl Search<'_> {
    /// Goes through the states once for each kind of property that a state may skip.
    pub(super) fn evidence(&mut self) -> Result<SearchEvidence, Stop> {
        let instance = &self.shared.instance;
        let cut_off = self.count_cut_off()?;
        self.cut_off = cut_off;
        let mut kinds = instance.enabled_properties().map(|(_, property)| property.kind);
        let reads_nodes = kinds.any(|kind| matches!(kind, Kind::EachNode | Kind::EachPair));
        let by_running = if reads_nodes { self.states_by_running_nodes()? } else { Vec::new() };
        let mut all: Vec<Evaluations> = Vec::new();
        for (n, property) in instance.properties.iter().enumerate() {
            let same_kind = instance.properties[..n].iter().position(|it| it.kind == property.kind);
            let mut counts = Evaluations::default();
            match (property.kind, same_kind) {
                (kind @ (Kind::EachNode | Kind::EachPair), _) => {
                    for (running, states) in by_running.iter().enumerate() {
                        counts.count(kind.skip_with(running), *states);
                    }
                }
                (Kind::History, _) => counts = self.evaluations_of_histories(n),
                (Kind::Quiescent, Some(first)) => counts = all[first].clone(),
                (Kind::Quiescent, None) => counts = self.evaluations_in_states(n)?,
                _ if property.needs_trigger() => counts = self.evaluations_in_states(n)?,
                _ => counts.count(None, self.counts.states as u64),
            }
            all.push(counts);
        }
        let properties = instance.evidence(&mut |n| all[n].clone());
        let has_no_cycle = instance.wants_answers()
            && !cut_off.has_open_call
            && !self.peers.scale.all(self.may_cycle(true)).contains(&true);
        Ok(SearchEvidence { properties, has_no_cycle, cut_off, ..self.evidence_of_final_calls()? })
    }

    /// For each number of running nodes, how many states have it.
    fn states_by_running_nodes(&mut self) -> Result<Vec<u64>, Stop> {
        let (shared, nodes) = (self.shared, self.shared.layout.nodes);
        if !self.peers.scale.all(self.have_all_nodes_run()).contains(&false) {
            let mut counts = vec![0; nodes + 1];
            counts[nodes] = self.counts.states as u64;
            return Ok(counts);
        }
        let own = self.states().each(&|worker, share| {
            let (tables, mut state) = (worker.tables(), shared.layout.vector());
            let mut runs = vec![Memo::<ValueId, bool>::default(); nodes];
            let mut counts = vec![0_u64; nodes + 1];
            share.each(|packed| {
                tables.unpack(packed, &mut state);
                let mut running = 0;
                for (me, runs) in NodeId::all(nodes as u8).zip(&mut runs) {
                    let part = Part::Node(me);
                    running += usize::from(memoize(runs, state.parts[part.index()], || {
                        let node = tables.content(&state.parts, part).node();
                        node.is_some_and(|node| node.running(me).is_some())
                    }));
                }
                counts[running] += 1;
            })?;
            Ok(counts)
        })?;
        let all = self.peers.scale.all(own).concat();
        Ok(Vec::from_iter((0..=nodes).map(|running| all.iter().map(|it| it[running]).sum())))
    }

    /// Whether each node runs in all values that this process has met.
    fn have_all_nodes_run(&self) -> bool {
        let interner = self.shared.interner();
        let values = interner.parts.iter().flat_map(|table| table.values());
        values.filter_map(|value| value.node()).all(|node| node.state.is_some())
    }

    /// Each process judges the histories of all of them.
    fn evaluations_of_histories(&self, property: usize) -> Evaluations {
        let all = self.peers.scale.all(self.shared.evaluator.evaluations(property));
        all.into_iter().max_by_key(Evaluations::total).expect("this process is one")
    }

    fn evaluations_in_states(&mut self, property: usize) -> Result<Evaluations, Stop> {
        let (shared, results) = (self.shared, SharedResults::new(self.shared));
        let reads_only_calls = shared.instance.properties[property].kind == Kind::Quiescent
            && shared.instance.calls_tell_what_is_ahead();
        let own = self.states().each(&|worker, share| {
            let (tables, mut state) = (worker.tables(), shared.layout.vector());
            let (mut cache, mut by_calls) = (results.cache(shared.parts()), Memo::default());
            let mut counts = Evaluations::default();
            share.each(|packed| {
                shared.layout.read(packed, &mut state);
                let calls = state.parts[Part::Calls.index()];
                let mut skip = || {
                    tables.unpack(packed, &mut state);
                    cache.get(tables, &state.parts, |it| it.system.skips(property))
                };
                let skip = match reads_only_calls {
                    true => memoize(&mut by_calls, calls, skip),
                    false => skip(),
                };
                counts.count(skip, 1);
            })?;
            Ok(counts)
        })?;
        let mut sum = Evaluations::default();
        for counts in self.peers.scale.all(own).into_iter().flatten() {
            sum.count(None, counts.evaluated);
            counts.skipped.into_iter().for_each(|(skip, times)| sum.count(Some(skip), times));
        }
        Ok(sum)
    }

    fn evidence_of_final_calls(&mut self) -> Result<SearchEvidence, Stop> {
        let (shared, mut evidence) = (self.shared, SearchEvidence::default());
        if !shared.instance.has_final_phase() {
            return Ok(evidence);
        }
        let results = SharedResults::new(shared);
        let reader = || {
            let (mut cache, mut state) = (results.cache(shared.parts()), shared.layout.vector());
            move |worker: &mut Worker<'_>, packed: &[u8]| {
                worker.tables().unpack(packed, &mut state);
                cache.get(worker.tables(), &state.parts, |it| it.system.final_result())
            }
        };
        let mut has_result = |is_it: fn(FinalResult) -> bool| {
            self.states().any(&|worker, share| {
                let mut result_in = reader();
                share.any(|packed, _| Ok(result_in(worker, packed).is_some_and(is_it)))
            })
        };
        if !has_result(|result| result == FinalResult::Returned)? {
            evidence.final_calls = has_result(|_| true)?.then_some(Skip::NoFinalResult);
            return Ok(evidence);
        }
        let may_block = !shared.instance.calls_must_return();
        let lacking = self.states().first(&|worker, share| {
            let mut result_in = reader();
            share.first(|packed| match result_in(worker, packed) {
                Some(FinalResult::Missing) => Ok(true),
                Some(FinalResult::Open) => Ok(may_block && shared.world_of(packed).is_quiescent()),
                _ => Ok(false),
            })
        })?;
        if let Some((level, goals)) = lacking {
            evidence.final_calls = Some(Skip::MissingFinalResult);
            evidence.skipping_run = self.run_to(level, goals).unwrap_or_default();
        }
        Ok(evidence)
    }

    /// A shortest run of the world to one of this process's states of a level, or of another's.
    fn run_to(&mut self, level: usize, own: HashSet<Vec<u8>>) -> Option<Vec<Transition>> {
        // Such a search leaves out steps of the shortest paths.
        if self.shared.reductions.proof_only.is_some() {
            return None;
        }
        let (space, goals) = (&self.shared.space, self.peers.union(own));
        let mut run = self.shortest(level, goals)?;
        if let Some(repeatable) = space.repeatable.filter(|_| self.resends.has_repeatable) {
            run = ConcreteRun::of(repeatable, &space.instance, &run)?.trace;
        }
        Some(prompt::each_arrival(&space.instance, run, None).0)
    }
}
