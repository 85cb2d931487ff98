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
        let facts = Rc::clone(&self.current);
        if facts.is_judged && self.is_violating_key(key) {
            self.reached.set(key, entering);
            return Ok(entering);
        }
        let new = self.close(key, entering)?;
        if new.is_empty() {
            return Ok(Set::EMPTY);
        }
        let violating = if facts.is_judged { self.violating(key, new) } else { Set::EMPTY };
        if !violating.is_empty() {
            return Ok(violating);
        }
        let new = self.within_bounds(key, new);
        for step in &facts.global_steps {
            if !step.keeps_key() {
                let next = self.key_after(key, step.change);
                let set = self.image(new, 0, step.transducer);
                self.keys.note_step(key, next);
                self.add_to(frontier, next, set);
            }
        }
        for node in NodeId::all(self.instance.nodes()) {
            let mut ends = Vec::new();
            self.add_outer_successors(key, new, Job::new(node, Top::Key), &mut ends);
            for (next, set) in ends {
                self.keys.note_step(key, next);
                self.add_to(frontier, next, set);
            }
        }
        Ok(Set::EMPTY)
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
        let tick = self.current.global_steps.iter().find(|step| step.keeps_key()).copied();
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
            let mut all = self.diagram.union(known, closed);
            if within != front {
                all = self.diagram.union(all, front);
            }
            self.reached.set(key, all);
            let added = self.diagram.size(all) - self.diagram.size(known);
            self.states = self.states.saturating_add(added);
            self.states_in_progress = 0;
            let later = tick.map_or(Set::EMPTY, |tick| self.image(closed, 0, tick.transducer));
            waiting.set(KeyId::FIRST, later);
            self.between_keys()?;
        }
    }
}
