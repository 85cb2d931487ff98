//! The decisions of a search for a version order, with conflict-directed backjumping and the
//! learning of nogoods, as in SAT solvers.

use std::collections::BTreeSet;

use seedbed_support::small::by_insertion;

use super::history::Map;
use super::versions::Pair;

/// Some decisions, by their indices in the trail.
pub(super) type Reason = Vec<u32>;

pub(super) struct Decision {
    pub pair: Pair,
    /// The size to which the search truncates its own state when it takes the decision back.
    pub mark: usize,
    /// The decisions that force this one; `None` for a guess.
    pub reason: Option<Reason>,
}

/// A longer nogood is unlikely to apply again.
const LONGEST_NOGOOD: usize = 12;

/// The most nogoods that are kept for each pair.
const NOGOODS_PER_PAIR: usize = 64;

#[derive(Default)]
pub(super) struct Trail {
    decisions: Vec<Decision>,
    indices: Map<Pair, u32>,
    /// For each pair, sets of other pairs that rule it out.
    nogoods: Map<Pair, Vec<Vec<Pair>>>,
}

impl Trail {
    pub fn index_of(&self, pair: Pair) -> Option<u32> {
        self.indices.get(&pair).copied()
    }

    /// Whether neither order of the two writers is decided.
    pub fn is_open(&self, pair: Pair) -> bool {
        self.index_of(pair).is_none() && self.index_of(pair.turned()).is_none()
    }

    /// Appends a decision, and returns its index.
    pub fn push(&mut self, mut decision: Decision) -> u32 {
        if let Some(reason) = &mut decision.reason {
            reason.retain(|index| self.depends_on_guess(*index));
            reason.shrink_to_fit();
        }
        let index = self.decisions.len() as u32;
        self.indices.insert(decision.pair, index);
        self.decisions.push(decision);
        index
    }

    fn depends_on_guess(&self, index: u32) -> bool {
        self.decisions[index as usize].reason.as_ref().is_none_or(|reason| !reason.is_empty())
    }

    /// The decisions that rule out a pair, as an earlier conflict has shown.
    pub fn learnt_obstacle(&self, pair: Pair) -> Option<Reason> {
        let mut nogoods = self.nogoods.get(&pair)?.iter();
        nogoods.find_map(|others| others.iter().map(|other| self.index_of(*other)).collect())
    }

    /// Takes back the last guess that a conflict depends on, and all later decisions. Returns the
    /// opposite of that guess, which is now forced; `None` if the conflict depends on no guess.
    pub fn backjump(&mut self, mut conflict: Reason) -> Option<Decision> {
        conflict.retain(|index| self.depends_on_guess(*index));
        let mut causes: BTreeSet<_> = by_insertion(conflict);
        while let Some(reason) = &self.decisions[*causes.last()? as usize].reason {
            causes.pop_last();
            causes.extend(reason);
        }
        self.learn(&causes);
        let guess = causes.pop_last()? as usize;
        let Decision { pair, mark, .. } = self.decisions[guess];
        for undone in self.decisions.drain(guess..) {
            self.indices.remove(&undone.pair);
        }
        Some(Decision { pair: pair.turned(), mark, reason: Some(Vec::from_iter(causes)) })
    }

    fn learn(&mut self, causes: &BTreeSet<u32>) {
        if causes.len() > LONGEST_NOGOOD {
            return;
        }
        let pairs = causes.iter().map(|index| self.decisions[*index as usize].pair);
        for pair in pairs.clone() {
            let nogoods = self.nogoods.entry(pair).or_default();
            let place = nogoods.partition_point(|others| others.len() + 1 < causes.len());
            nogoods.insert(place, pairs.clone().filter(|other| *other != pair).collect());
            nogoods.truncate(NOGOODS_PER_PAIR);
        }
    }
}
