//! The reachable states, one key at a time. The invariants are judged on the way.

use std::collections::BTreeMap;
use std::rc::Rc;

use crate::check::state::ids::KeyId;
use crate::protocol::NodeId;

use super::Symbolic;
use super::diagram::Set;
use super::halt::Halt;
use super::keys::Rank;
use super::regions::Region;
use super::steps::Top;
use super::successors::Job;

/// The states that have yet to be added, and their keys.
struct Frontier {
    states: Region,
    keys: BTreeMap<(Rank, KeyId), ()>,
}

impl Symbolic<'_> {
    /// Adds all reachable states to `reached`, or returns some of them that violate an invariant.
    pub(super) fn explore(&mut self) -> Result<Option<Region>, Halt> {
        let mut frontier = Frontier { states: self.regions.add(), keys: BTreeMap::new() };
        let starts = self.starts.clone();
        for (world, _) in self.space.initial_states() {
            if !self.encoding.keeps_homes(&world) {
                return Err(Halt::ClientMoves);
            }
            self.marks.extend(world.waiting.marks.iter().map(|(_, mark)| mark.name));
            self.insert(&starts, &world);
            self.between_keys()?;
        }
        for key in starts.keys() {
            self.add_to(&mut frontier, key, starts.get(key));
        }
        if self.allowance.is_alone {
            self.breadth_first = Some(self.begin_breadth_first());
        }
        while let Some(((_, key), ())) = frontier.keys.pop_first() {
            let entering = frontier.states.get(key);
            frontier.states.set(key, Set::EMPTY);
            let violating = self.expand(key, entering, &mut frontier)?;
            if !violating.is_empty() {
                let region = self.regions.add();
                region.set(key, violating);
                return self.between_keys().map(|()| Some(region));
            }
            self.between_keys()?;
            if let Some(search) = self.breadth_first.take_if(|it| it.violating.is_some()) {
                self.states = self.states.max(self.size(&search.seen));
                self.reached = search.seen;
                return Ok(search.violating);
            }
        }
        Ok(None)
    }

    fn add_to(&mut self, frontier: &mut Frontier, key: KeyId, set: Set) {
        if !set.is_empty() {
            frontier.states.set(key, self.diagram.union(frontier.states.get(key), set));
            frontier.keys.insert((self.facts_of(key).rank, key), ());
        }
    }

    /// Adds some states with one key, and all that follow with that key. Their other successors go
    /// to the frontier. Returns new states that violate an invariant.
    fn expand(&mut self, key: KeyId, entering: Set, frontier: &mut Frontier) -> Result<Set, Halt> {
        self.enter(key);
        if self.is_violating_key(key) {
            self.reached.set(key, entering);
            return Ok(entering);
        }
        let new = self.close(key, entering)?;
        if new.is_empty() {
            return Ok(Set::EMPTY);
        }
        let violating = self.violating(key, new);
        if violating.is_empty() {
            let new = self.within_bounds(key, new);
            for (next, set) in self.successors_with_other_keys(key, new) {
                self.add_to(frontier, next, set);
            }
        }
        Ok(violating)
    }

    /// The successors of a set with the current key by its outer steps, and by the global steps
    /// that change the key. Each comes with its key.
    pub(super) fn successors_with_other_keys(&mut self, key: KeyId, set: Set) -> Vec<(KeyId, Set)> {
        let mut ends = Vec::new();
        for step in &Rc::clone(&self.current).global_steps {
            if !step.keeps_key() {
                ends.push((self.key_after(key, step.change), self.image(set, 0, step.transducer)));
            }
        }
        for node in NodeId::all(self.instance.nodes()) {
            self.add_outer_successors(key, set, Job::new(node, Top::Key), &mut ends);
        }
        for (next, _) in &ends {
            self.keys.note_step(key, *next);
        }
        ends
    }

    /// The successors of a set by a tick, if that keeps the current key.
    pub(super) fn after_tick(&mut self, set: Set) -> Set {
        let tick = self.current.global_steps.iter().find(|step| step.keeps_key()).copied();
        tick.map_or(Set::EMPTY, |tick| self.image(set, 0, tick.transducer))
    }

    /// Adds the successors of a set by the outer steps of a job to `ends`, each with its key.
    fn add_outer_successors(
        &mut self,
        key: KeyId,
        set: Set,
        job: Job,
        ends: &mut Vec<(KeyId, Set)>,
    ) {
        for place in self.successors(set, 0, job) {
            let successors = self.caches.listed[place];
            match self.end_of_step(key, successors.above) {
                (next, None) => ends.push((next, successors.set)),
                (next, Some(answers)) => {
                    self.enter(next);
                    self.add_outer_successors(next, successors.set, answers, ends);
                    self.enter(key);
                }
            }
        }
    }

    /// Adds some states to `reached`, with all that follow by inner steps and by the ticks that
    /// keep the key. Returns those that are new.
    fn close(&mut self, key: KeyId, entering: Set) -> Result<Set, Halt> {
        // Only regions survive a collection of garbage.
        let [before, waiting] = [self.reached.get(key), entering].map(|set| {
            let region = self.regions.add();
            region.set(KeyId::FIRST, set);
            region
        });
        loop {
            let known = self.reached.get(key);
            let front = self.diagram.difference(waiting.get(KeyId::FIRST), known);
            if front.is_empty() {
                return Ok(self.diagram.difference(known, before.get(KeyId::FIRST)));
            }
            self.note_cut_off(key, front);
            let within = self.within_bounds(key, front);
            let closed = self.saturate(within, 0);
            if self.is_overtaken() {
                return Ok(Set::EMPTY);
            }
            let mut all = self.diagram.union(known, closed);
            if within != front {
                all = self.diagram.union(all, front);
            }
            self.reached.set(key, all);
            let added = self.diagram.size(all) - self.diagram.size(known);
            self.states = self.states.saturating_add(added);
            self.states_in_progress = 0;
            waiting.set(KeyId::FIRST, self.after_tick(closed));
            self.between_keys()?;
        }
    }
}
