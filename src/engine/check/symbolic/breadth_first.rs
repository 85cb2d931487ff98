//! A breadth-first search on the diagram, which runs beside the saturation.
//!
//! Saturation finds all states of a key before it judges one, and a broken protocol often has no
//! end of states. So a search that has no explicit one beside it spends a share of its work on the
//! states near the start, one step at a time. That finds the violations of invariants among them.

use std::collections::VecDeque;
use std::rc::Rc;

use crate::check::state::ids::KeyId;

use super::Symbolic;
use super::diagram::Set;
use super::regions::Region;

/// The breadth-first search gets one part in `SHARE` of the work.
const SHARE: u64 = 8;

pub struct BreadthFirst {
    /// The states that it has judged.
    pub seen: Region,
    /// The successors of those, and their keys in the order in which they are expanded.
    waiting: Region,
    keys: VecDeque<KeyId>,
    work: u64,
    /// Some states that violate an invariant, once it has found any.
    pub violating: Option<Region>,
}

impl Symbolic<'_> {
    /// A breadth-first search that has yet to expand the initial states.
    pub(super) fn begin_breadth_first(&mut self) -> BreadthFirst {
        let waiting = self.regions.add();
        let keys = VecDeque::from(self.starts.keys());
        for key in &keys {
            waiting.set(*key, self.starts.get(*key));
        }
        BreadthFirst { seen: self.regions.add(), waiting, keys, work: 0, violating: None }
    }

    /// Lets the breadth-first search catch up with its share of the work. Returns whether it has
    /// found a violation. It collects no garbage, so the caller's sets stay valid.
    #[inline]
    pub(super) fn is_overtaken(&mut self) -> bool {
        let Some(search) = &self.breadth_first else { return false };
        if search.violating.is_some() {
            return true;
        }
        self.is_due(search) && self.catch_up()
    }

    fn is_due(&self, search: &BreadthFirst) -> bool {
        SHARE * search.work < self.diagram.work
    }

    #[cold]
    fn catch_up(&mut self) -> bool {
        let Some(mut search) = self.breadth_first.take() else { return false };
        let interrupted = Rc::clone(&self.current);
        while search.violating.is_none() && self.is_due(&search) && self.may_go_on() {
            // After its last state, the search is not put back.
            let Some(key) = search.keys.pop_front() else {
                self.current = interrupted;
                return false;
            };
            let before = self.diagram.work;
            self.take_one_step(&mut search, key);
            search.work += self.diagram.work - before;
        }
        self.current = interrupted;
        self.breadth_first.insert(search).violating.is_some()
    }

    /// Judges the waiting states of a key, and lets their successors wait.
    fn take_one_step(&mut self, search: &mut BreadthFirst, key: KeyId) {
        self.enter(key);
        let seen = search.seen.get(key);
        let new = self.diagram.difference(search.waiting.get(key), seen);
        search.waiting.set(key, Set::EMPTY);
        if new.is_empty() {
            return;
        }
        search.seen.set(key, self.diagram.union(seen, new));
        let violating = if self.is_violating_key(key) { new } else { self.violating(key, new) };
        if !violating.is_empty() {
            search.violating.insert(self.regions.add()).set(key, violating);
            return;
        }
        self.note_cut_off(key, new);
        let new = self.within_bounds(key, new);
        let mut successors = self.successors_with_other_keys(key, new);
        successors.push((key, self.inner_successors(new, 0)));
        successors.push((key, self.after_tick(new)));
        for (next, set) in successors {
            let waiting = search.waiting.get(next);
            if waiting.is_empty() && !set.is_empty() {
                search.keys.push_back(next);
            }
            search.waiting.set(next, self.diagram.union(waiting, set));
        }
    }
}
