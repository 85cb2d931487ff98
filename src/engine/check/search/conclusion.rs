//! The verdict of a search, and the shortest path to a violating state.

use std::collections::HashSet;

use crate::check::fallback::{NO_PROOF, NOT_PURE};
use crate::check::{CheckOptions, Verdict};
use crate::world::{Action, Violation, World};

use super::Search;

/// How a search has ended.
pub(super) struct Conclusion {
    pub verdict: Verdict,
    /// The path to the violation, if there is one.
    pub trace: Vec<Action>,
    /// The number of steps before the cycle.
    pub cycle: Option<usize>,
}

impl Conclusion {
    pub fn without_path(verdict: Verdict) -> Conclusion {
        Conclusion { verdict, trace: Vec::new(), cycle: None }
    }
}

pub(super) fn incomplete(reason: String) -> Conclusion {
    Conclusion::without_path(Verdict::Incomplete { reason })
}

impl Search<'_> {
    /// What follows from the levels, of which the last may have violating states.
    pub(super) fn conclusion(
        &mut self,
        verdict: Verdict,
        mut goals: HashSet<Vec<u8>>,
        options: CheckOptions,
    ) -> Conclusion {
        let mut level = self.bfs.depth() - 1;
        let (first, zeno) = self.first_zeno_states();
        if !zeno.is_empty() && (goals.is_empty() || first < level) {
            (level, goals) = (first, zeno);
        } else if first == level {
            goals.extend(zeno);
        }
        let (checker, scale) = (&self.shared.property_checker, self.peers.scale);
        let conclusion = match self
            .undecided_state()
            .map_or(verdict, |reason| Verdict::Incomplete { reason })
        {
            _ if !goals.is_empty() => self.violated(level, goals, |world| checker.examine(world)),
            Verdict::Holds => self.whole_runs(options),
            verdict => Conclusion::without_path(verdict),
        };
        let Some(why) = scale.failure() else { return conclusion };
        self.exhausted = false;
        incomplete(format!("{why}; the last complete level is {}", self.levels))
    }

    /// The violation in one of these states of one level, and a shortest path to it. There is none
    /// if the model does something else when it is run again.
    pub(super) fn violated(
        &mut self,
        level: usize,
        goals: HashSet<Vec<u8>>,
        violation: impl Fn(&World) -> Option<Violation>,
    ) -> Conclusion {
        if self.shared.reductions.proof_only.is_some() {
            return incomplete(NO_PROOF.to_owned());
        }
        let trace = self.shortest(level, goals);
        let end = trace.as_ref().and_then(|trace| self.shared.space.end_of(trace));
        match (end.as_ref().and_then(violation), trace) {
            (Some(violation), Some(trace)) => {
                Conclusion { verdict: Verdict::Violated(violation), trace, cycle: None }
            }
            _ => {
                let known = self.bfs.nondeterminism(&self.workers[0]);
                let reason = known.unwrap_or_else(|| {
                    format!(
                        "{NOT_PURE}: the path to a violation had a different outcome when repeated"
                    )
                });
                incomplete(reason)
            }
        }
    }

    /// The first of the shortest paths to one of these states of one level.
    fn shortest(&mut self, level: usize, goals: HashSet<Vec<u8>>) -> Option<Vec<Action>> {
        let (space, mut canonicalizer) =
            (&self.shared.space, self.workers[0].next.canonicalizer.twin());
        let steps = |world: Option<&World>| -> Vec<_> {
            match world {
                Some(world) => space.steps(world).collect(),
                None => space.starts().map(|(world, start)| (start, world)).collect(),
            }
        };
        let union = &mut |packed_states| self.peers.union(packed_states);
        self.bfs.shortest(
            &mut self.workers[0],
            level,
            goals,
            steps,
            |world| canonicalizer.of(world),
            union,
        )
    }
}
