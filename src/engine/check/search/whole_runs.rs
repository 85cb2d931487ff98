//! After the last level: the liveness properties, and that every open call can be answered.
//!
//! Each process goes through its own states, wherever they are stored, and the searches of
//! `liveness` compute what follows them. The processes then decide together.

use crate::check::bfs::Bfs;
use crate::check::expand::conditions::SharedResults;
use crate::check::liveness::answers::StuckStates;
use crate::check::liveness::cut_off::{self, Objection};
use crate::check::liveness::fair_sccs::{Cycle, Proof, Property};
use crate::check::liveness::graph::Graph;
use crate::check::liveness::irreversible::LocalComponents;
use crate::check::liveness::lasso::{self, Lasso};
use crate::check::liveness::on_the_fly::DepthFirst;
use crate::check::scale::link::Scale;
use crate::check::space::Livelock;
use crate::check::state::shared::MARKS_MAX;
use crate::check::{CheckOptions, CheckOutcome, Stop, Watch};
use crate::world::{Liveness, unanswered_calls};

use super::conclusion::{Conclusion, incomplete};
use super::{Search, search_once};

/// How the reason begins if a limit ends the search here.
pub(super) const UNCHECKED: &str =
    "safety holds in every state; liveness and deadlock were not checked";

impl From<Lasso> for Conclusion {
    fn from(Lasso { violation, trace, cycle }: Lasso) -> Self {
        Conclusion { verdict: CheckOutcome::Violated(violation), trace, cycle }
    }
}

/// What the graph of all states shows about the liveness properties.
enum InGraph {
    Decided(Conclusion),
    /// No run within the bound violates one.
    NoViolation(Option<Objection>),
}

impl Search<'_> {
    /// Judges what no single state shows. If a property is violated, the conclusion has the run.
    pub(super) fn whole_runs(&mut self, options: CheckOptions) -> Conclusion {
        self.try_whole_runs(options)
            .unwrap_or_else(|why| incomplete(why.explained(&format!("{UNCHECKED}: "), "")))
    }

    fn try_whole_runs(&mut self, options: CheckOptions) -> Result<Conclusion, Stop> {
        if let Some(livelock) = self.shared.space.livelock {
            return self.livelock(livelock, options);
        }
        // Where messages are repeatable, another search judges the liveness properties: here a
        // cycle could live on old copies for ever.
        let mut properties = Vec::from_iter(Property::all(&self.shared.instance));
        if self.resends.has_repeatable {
            properties.clear();
        }
        let may_get_stuck = self.peers.scale.all(self.may_get_stuck()).contains(&true);
        if properties.is_empty() && !may_get_stuck {
            return Ok(Conclusion::without_path(CheckOutcome::Holds));
        }
        let components = LocalComponents::new(self.shared, &self.workers);
        let components = components.as_ref();
        // What the cut-off runs show counts only if no run within the bound is a violation.
        let mut beyond_bound = None;
        if !self.proves_liveness(&properties, components)? {
            if !self.peers.is_alone() || self.peers.scale.collapses {
                return Ok(self.in_first_process(options));
            }
            match self.liveness_in_graph(options)? {
                InGraph::Decided(conclusion) => return Ok(conclusion),
                InGraph::NoViolation(objection) => beyond_bound = objection,
            }
        }
        if may_get_stuck && let Some(conclusion) = self.first_stuck_state(components)? {
            return Ok(conclusion);
        }
        if let Some(objection) = beyond_bound {
            return Ok(self.objected(objection));
        }
        for property in properties {
            if let Some(reason) = self.vacuity(property, components)? {
                return Ok(Conclusion::without_path(CheckOutcome::Vacuous { reason }));
            }
        }
        Ok(Conclusion::without_path(CheckOutcome::Holds))
    }

    /// The conclusion of a search that seeks only a livelock.
    fn livelock(&mut self, livelock: Livelock, options: CheckOptions) -> Result<Conclusion, Stop> {
        let graph = Graph::of(self.shared, &mut self.workers, &mut self.bfs.store, options)?;
        let lasso = lasso::livelock(self.shared, &graph, livelock);
        Ok(lasso.map_or(Conclusion::without_path(CheckOutcome::Holds), Conclusion::from))
    }

    /// Whether the properties can be proved without the graph of all states.
    fn proves_liveness(
        &mut self,
        properties: &[Property],
        components: Option<&LocalComponents>,
    ) -> Result<bool, Stop> {
        let has_cut_off = self.cut_off.states > 0;
        let (shared, mut states) = (self.shared, self.states());
        for property in properties {
            if has_cut_off
                || matches!(property.liveness, Liveness::AlwaysReachable(_))
                || shared.liveness_mark_count() > MARKS_MAX
            {
                return Ok(false);
            }
            let labels = SharedResults::new(shared);
            let mut proves = |components| {
                let fails = states.any(&|worker, share| {
                    let mut proof = Proof::new(worker, *property, components, &labels, share.room);
                    share.any(|packed, level| proof.fails_at(packed, level == 0))
                });
                fails.map(|fails| !fails)
            };
            // The second proof is about paths, which a proof-only reduction does not preserve.
            let has_all_paths = shared.reductions.proof_only.is_none();
            if !(components.is_some() && proves(components)? || has_all_paths && proves(None)?) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Judges the liveness properties on the graph of all states.
    fn liveness_in_graph(&mut self, options: CheckOptions) -> Result<InGraph, Stop> {
        let shared = self.shared;
        let can_only_prove = self.can_only_prove();
        let graph = Graph::of(shared, &mut self.workers, &mut self.bfs.store, options)?;
        let lasso = if !can_only_prove {
            lasso::broken(shared, &graph)
        } else if lasso::may_be_broken(shared, &graph) {
            Err(Stop::NoCounterexample)
        } else {
            Ok(None)
        };
        Ok(match lasso {
            Ok(None) if self.cut_off.states == 0 => InGraph::NoViolation(None),
            Ok(None) => InGraph::NoViolation(cut_off::objection(shared, &graph)?),
            Ok(Some(lasso)) => InGraph::Decided(lasso.into()),
            Err(reason) => InGraph::Decided(incomplete(reason)),
        })
    }

    /// The violation in the first level with a state from which no call can be answered, if any.
    fn first_stuck_state(
        &mut self,
        components: Option<&LocalComponents>,
    ) -> Result<Option<Conclusion>, Stop> {
        if components.is_some()
            && !self.states().any(&|worker, share| {
                let mut quickly = StuckStates::new(worker, components, share.room);
                share.any(|packed, _| quickly.is_stuck(packed))
            })?
        {
            return Ok(None);
        }
        let first = self.states().first(&|worker, share| {
            let mut exactly = StuckStates::new(worker, None, share.room);
            share.first(|packed| exactly.is_stuck(packed))
        })?;
        Ok(first.map(|(level, own)| {
            let stuck = self.peers.union(own);
            self.violated(level, stuck, |end| Some(unanswered_calls(end)))
        }))
    }

    /// Why a property that no run violates means nothing, if no run puts it to the test.
    fn vacuity(
        &mut self,
        property: Property,
        components: Option<&LocalComponents>,
    ) -> Result<Option<String>, Stop> {
        let shared = self.shared;
        match property.liveness {
            Liveness::LeadsTo => {
                let results = SharedResults::new(shared);
                let is_exercised = self.states().any(&|worker, share| {
                    let (tables, mut state) = (worker.tables(), shared.layout.vector());
                    let mut cache = results.cache(shared.parts());
                    share.any(|packed, _| {
                        tables.unpack(packed, &mut state);
                        Ok(cache.get(tables, &state.parts, |it| property.is_exercised(&it.system)))
                    })
                })?;
                Ok((!is_exercised).then(|| property.why_vacuous()))
            }
            // The runs that are cut off may go on for ever.
            Liveness::InfinitelyOften(_) if self.cut_off.states > 0 => Ok(None),
            Liveness::InfinitelyOften(_) => {
                let has_cycle = self.states().any(&|worker, share| {
                    let mut search = DepthFirst::new(worker, Cycle(components), share.room);
                    share.any(|packed, _| search.reaches_goal(packed))
                })?;
                Ok((!has_cycle).then(|| property.why_vacuous()))
            }
            Liveness::Eventually | Liveness::AlwaysReachable(_) => Ok(None),
        }
    }

    /// The graph needs all states whole in one memory. So the first process searches once more,
    /// alone, and tells the others the path by the places of its steps.
    fn in_first_process(&mut self, options: CheckOptions) -> Conclusion {
        let (space, scale) = (&self.shared.space, self.peers.scale);
        self.bfs = Bfs::new(CheckOptions { progress: false, ..options }, []);
        let own = (scale.place().0 == 0).then(|| {
            let found = search_once(self.shared, options, &Scale::default(), Watch::NONE)
                .0
                .expect("it has states");
            let verdict = match found.verdict {
                CheckOutcome::Incomplete { reason } if found.missed_goal.is_some() => {
                    // Such a run has no places by which the other processes could follow it.
                    self.missed_goal = found.missed_goal.filter(|_| self.peers.is_alone());
                    let advice = "; a check in a single process shows that run";
                    let advice = if self.peers.is_alone() { "" } else { advice };
                    CheckOutcome::Incomplete { reason: reason.explained("", advice) }
                }
                CheckOutcome::Incomplete { reason } if !found.exhausted => {
                    let reason =
                        reason.explained(&format!("{UNCHECKED}: in a single process, "), "");
                    CheckOutcome::Incomplete { reason }
                }
                verdict => verdict,
            };
            let mut actions = found.trace.iter();
            let places = space.walk(|steps| {
                actions.next().and_then(|next| steps.iter().position(|it| it == next))
            });
            (verdict, Vec::from_iter(places.into_iter().map(|it| it.0)), found.cycle)
        });
        let Some((verdict, places, cycle)) = scale.all(own).swap_remove(0) else {
            return incomplete(Stop::Io("process 0 did not respond".to_owned()));
        };
        let mut places = places.into_iter();
        let trace = space.walk(|_| places.next()).into_iter().map(|it| it.1).collect();
        Conclusion { verdict, trace, cycle }
    }
}
