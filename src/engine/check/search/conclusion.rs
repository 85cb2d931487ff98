//! The verdict of a search, and the shortest path to a violating state.

use std::collections::HashSet;

use crate::check::{CheckOptions, CheckOutcome, Stop};
use crate::world::{Finding, Transition, World};

use super::Search;

/// How the loop over the levels has ended.
pub(super) enum Levels {
    /// Every state was explored, and none violates a property by itself.
    AllSafe,
    /// These packed states of the last level violate a property. There is at least one.
    Violating(HashSet<Vec<u8>>),
    Stopped(Stop),
}

/// How a search has ended.
pub(super) struct Conclusion {
    pub verdict: CheckOutcome,
    /// The path to the violation, if there is one.
    pub trace: Vec<Transition>,
    /// The number of steps before the cycle.
    pub cycle: Option<usize>,
}

impl Conclusion {
    pub fn without_path(verdict: CheckOutcome) -> Conclusion {
        Conclusion { verdict, trace: Vec::new(), cycle: None }
    }
}

pub(super) fn incomplete(reason: Stop) -> Conclusion {
    Conclusion::without_path(CheckOutcome::Incomplete { reason })
}

impl Search<'_> {
    /// What follows from the levels, of which the last may have violating states.
    pub(super) fn conclusion(&mut self, levels: Levels, options: CheckOptions) -> Conclusion {
        let (mut goals, stop) = match levels {
            Levels::AllSafe => (HashSet::new(), None),
            Levels::Violating(states) => (states, None),
            Levels::Stopped(Stop::Superseded) => return incomplete(Stop::Superseded),
            Levels::Stopped(stop) => (HashSet::new(), Some(stop)),
        };
        let mut level = self.bfs.depth() - 1;
        let (first, zeno) = self.first_zeno_states();
        if !zeno.is_empty() && (goals.is_empty() || first < level) {
            (level, goals) = (first, zeno);
        } else if first == level {
            goals.extend(zeno);
        }
        let (checker, scale) = (&self.shared.evaluator, self.peers.scale);
        let conclusion = match self.undecided_state().or(stop) {
            _ if !goals.is_empty() => self.violated(level, goals, |world| checker.examine(world)),
            // A world is not idle if its runs have deliveries that the search has left out.
            None if self.bfs.depth() == 1 && self.has_left_out_deliveries() => {
                incomplete(Stop::NoCounterexample)
            }
            None => self.whole_runs(options),
            Some(stop) => incomplete(stop),
        };
        let Some(why) = scale.failure() else { return conclusion };
        self.exhausted = false;
        incomplete(Stop::Io(format!("{why}; the last complete level is {}", self.levels)))
    }

    /// Whether the search has left out steps that a counterexample needs.
    pub(super) fn can_only_prove(&self) -> bool {
        self.shared.reductions.proof_only.is_some() || self.has_left_out_deliveries()
    }

    /// Whether the search has dropped dead messages that a run must deliver in time.
    pub(super) fn has_left_out_deliveries(&self) -> bool {
        self.shared.instance.timed() && self.proof.has_dropped
    }

    /// The violation in one of these states of one level, and a shortest path to it. There is none
    /// if the model does something else when it is run again.
    pub(super) fn violated(
        &mut self,
        level: usize,
        goals: HashSet<Vec<u8>>,
        violation: impl Fn(&World) -> Option<Finding>,
    ) -> Conclusion {
        if self.can_only_prove() {
            return incomplete(Stop::NoCounterexample);
        }
        let trace = self.shortest(level, goals);
        let end = trace.as_ref().and_then(|trace| self.shared.space.last_state(trace));
        match (end.as_ref().and_then(violation), trace) {
            (Some(violation), Some(trace)) => {
                Conclusion { verdict: CheckOutcome::Violated(violation), trace, cycle: None }
            }
            _ => {
                let known = self.bfs.nondeterminism(&self.workers[0]);
                let reason = known.unwrap_or_else(|| {
                    let step = "the path to a violation had a different outcome when repeated";
                    Stop::NotPure(step.to_owned())
                });
                incomplete(reason)
            }
        }
    }

    /// The first of the shortest paths to one of these states of one level.
    pub(super) fn shortest(
        &mut self,
        level: usize,
        goals: HashSet<Vec<u8>>,
    ) -> Option<Vec<Transition>> {
        let (space, mut canonicalizer) =
            (&self.shared.space, self.workers[0].next.canonicalizer.twin());
        let steps = |world: Option<&World>| -> Vec<_> {
            match world {
                Some(world) => space.successors(world).collect(),
                None => space.initial_states().map(|(world, start)| (start, world)).collect(),
            }
        };
        let union = &mut |packed_states| self.peers.union(packed_states);
        self.bfs.shortest(
            &mut self.workers,
            level,
            goals,
            steps,
            |world| canonicalizer.of(world),
            union,
        )
    }
}
