//! A *region* is a set of states with any keys. This file has the operations on whole regions.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::{Rc, Weak};

use crate::check::state::ids::{KeyId, SelectionId, id_at};
use crate::protocol::NodeId;
use crate::world::World;

use super::Symbolic;
use super::diagram::{Combination, Diagram, Set};
use super::halt::Halt;
use super::labels::{Selection, Wanted};
use super::predecessors::Followed;
use super::steps::Top;
use super::successors::{Job, Successors};

/// For each key, a set of vectors. A clone is another handle of the same region.
///
/// Garbage is collected only between two keys, and then no set stays valid but those in regions.
#[derive(Clone)]
pub struct Region(Rc<RefCell<Vec<Set>>>);

impl Region {
    pub fn get(&self, key: KeyId) -> Set {
        self.0.borrow().get(key.index()).copied().unwrap_or(Set::EMPTY)
    }

    pub fn set(&self, key: KeyId, set: Set) {
        let mut sets = self.0.borrow_mut();
        if key.index() < sets.len() {
            sets[key.index()] = set;
        } else if !set.is_empty() {
            sets.resize(key.index(), Set::EMPTY);
            sets.push(set);
        }
    }

    pub fn is_empty(&self) -> bool {
        self.0.borrow().iter().all(|set| set.is_empty())
    }

    /// The keys that have a state.
    pub fn keys(&self) -> Vec<KeyId> {
        let sets = self.0.borrow();
        (0..sets.len()).filter(|index| !sets[*index].is_empty()).map(id_at).collect()
    }
}

impl PartialEq for Region {
    fn eq(&self, other: &Region) -> bool {
        let length = self.0.borrow().len().max(other.0.borrow().len());
        (0..length).map(id_at).all(|key| self.get(key) == other.get(key))
    }
}

/// The regions of a search that may still exist.
#[derive(Default)]
pub struct Regions(Vec<Weak<RefCell<Vec<Set>>>>);

impl Regions {
    /// A new region without states.
    pub fn add(&mut self) -> Region {
        self.0.retain(|region| region.strong_count() > 0);
        let region = Region(Rc::default());
        self.0.push(Rc::downgrade(&region.0));
        region
    }

    pub fn collect_garbage(&self, diagram: &mut Diagram) {
        let regions = Vec::from_iter(self.0.iter().filter_map(Weak::upgrade));
        let mut borrowed = Vec::from_iter(regions.iter().map(|region| region.borrow_mut()));
        diagram
            .collect_garbage(&mut Vec::from_iter(borrowed.iter_mut().flat_map(|it| it.iter_mut())));
    }
}

impl Symbolic<'_> {
    /// The region in which each of some keys has the set that `compute` returns.
    pub(super) fn region_by_key(
        &mut self,
        keys: Vec<KeyId>,
        compute: &mut dyn FnMut(&mut Self, KeyId) -> Set,
    ) -> Result<Region, Halt> {
        let region = self.regions.add();
        for key in keys {
            self.enter(key);
            region.set(key, compute(self, key));
            self.between_keys()?;
        }
        Ok(region)
    }

    fn combine(
        &mut self,
        [one, other]: [&Region; 2],
        combine: Combination,
    ) -> Result<Region, Halt> {
        let keys = (0..self.keys.len()).map(id_at);
        let keys = keys.filter(|key| !one.get(*key).is_empty() || !other.get(*key).is_empty());
        self.region_by_key(keys.collect(), &mut |this, key| {
            combine(&mut this.diagram, one.get(key), other.get(key))
        })
    }

    pub(super) fn either(&mut self, one: &Region, other: &Region) -> Result<Region, Halt> {
        self.combine([one, other], Diagram::union)
    }

    pub(super) fn both(&mut self, one: &Region, other: &Region) -> Result<Region, Halt> {
        self.combine([one, other], Diagram::intersection)
    }

    pub(super) fn without(&mut self, one: &Region, other: &Region) -> Result<Region, Halt> {
        self.combine([one, other], Diagram::difference)
    }

    pub(super) fn size(&mut self, region: &Region) -> u64 {
        let sizes = region.keys().into_iter().map(|key| self.diagram.size(region.get(key)));
        sizes.fold(0, u64::saturating_add)
    }

    pub(super) fn contains(&mut self, region: &Region, world: &World) -> bool {
        let key = self.key_of(world);
        let vector = self.encoding.vector_of(world);
        self.diagram.contains(region.get(key), &vector)
    }

    pub(super) fn insert(&mut self, region: &Region, world: &World) {
        let key = self.key_of(world);
        let vector = self.encoding.vector_of(world);
        let set = self.diagram.singleton(&vector);
        region.set(key, self.diagram.union(region.get(key), set));
    }

    /// The vectors of a set with the current key whose outer or global steps lead among `targets`.
    fn outer_sources(
        &mut self,
        key: KeyId,
        set: Set,
        targets: &Region,
        selection: SelectionId,
    ) -> Set {
        let mut found = Set::EMPTY;
        for step in &Rc::clone(&self.current).global_steps {
            if self.is_selected(selection, step.label) {
                let targets = targets.get(self.key_after(key, step.change));
                let mut transducer = step.transducer;
                if self.selections.value(selection).is_for_cycles {
                    transducer = self.transducers.for_cycles(transducer);
                }
                let more = self.preimage(set, targets, 0, transducer);
                found = self.diagram.union(found, more);
            }
        }
        for node in NodeId::all(self.instance.nodes()) {
            if found != set {
                let job = Job::new(node, Top::Key);
                let more = self.sources_by_job(key, set, targets, (job, selection));
                found = self.diagram.union(found, more);
            }
        }
        found
    }

    /// Like [`outer_sources`](Self::outer_sources), for the steps of one job.
    fn sources_by_job(
        &mut self,
        key: KeyId,
        set: Set,
        targets: &Region,
        (job, selection): (Job, SelectionId),
    ) -> Set {
        let mut found = Set::EMPTY;
        for place in self.successors(set, 0, job) {
            if found == set {
                break;
            }
            let Successors { above, set: after } = self.caches.listed[place];
            let (next, answers) = self.end_of_step(key, above);
            let Some(answers) = answers else {
                let steps = Followed { job, above, selection };
                let more = self.sources(set, targets.get(next), 0, steps);
                found = self.diagram.union(found, more);
                continue;
            };
            // A chain is of the wanted kind if its first step is, or a later one.
            let any = self.selections.intern(self.selections.value(selection).with(Wanted::Any));
            let mut cases = vec![(selection, any), (any, selection)];
            cases.dedup();
            for (selection, later) in cases {
                self.enter(next);
                let leading = self.sources_by_job(next, after, targets, (answers, later));
                self.enter(key);
                let more = self.sources(set, leading, 0, Followed { job, above, selection });
                found = self.diagram.union(found, more);
            }
        }
        found
    }

    /// The keys of `region` from which one step may lead to a key of `targets`.
    fn keys_before(&self, region: &Region, targets: &Region) -> Vec<KeyId> {
        let mut is_before = vec![false; self.keys.len()];
        for key in targets.keys() {
            for before in self.keys.predecessors(key).iter().chain([&key]) {
                is_before[before.index()] = true;
            }
        }
        region.keys().into_iter().filter(|key| is_before[key.index()]).collect()
    }

    /// The states of a region with a selected step that leads among the `targets`.
    pub(super) fn predecessors(
        &mut self,
        region: &Region,
        targets: &Region,
        selection: Selection,
    ) -> Result<Region, Halt> {
        let selection = self.selections.intern(selection);
        self.region_by_key(self.keys_before(region, targets), &mut |this, key| {
            let set = this.within_bounds(key, region.get(key));
            let inner = this.inner_sources(set, targets.get(key), 0, selection);
            let outer = this.outer_sources(key, set, targets, selection);
            this.diagram.union(inner, outer)
        })
    }

    /// The states of a region that have a selected step.
    pub(super) fn enabling(
        &mut self,
        region: &Region,
        selection: Selection,
    ) -> Result<Region, Halt> {
        let reached = self.reached.clone();
        self.predecessors(region, &reached, selection)
    }

    /// The states of a region that reach its subset `goals` within the region, by selected steps.
    pub(super) fn reaching(
        &mut self,
        region: &Region,
        goals: &Region,
        selection: Selection,
    ) -> Result<Region, Halt> {
        let selection = self.selections.intern(selection);
        let found = self.region_by_key(goals.keys(), &mut |_, key| goals.get(key))?;
        let mut waiting = BTreeMap::new();
        for key in self.keys_before(region, goals) {
            waiting.insert((self.facts_of(key).rank, key), ());
        }
        while let Some(((_, key), ())) = waiting.pop_last() {
            self.enter(key);
            let mut has_grown = false;
            while found.get(key) != region.get(key) {
                let set = self.within_bounds(key, region.get(key));
                let outer = self.outer_sources(key, set, &found, selection);
                let all = self.diagram.union(found.get(key), outer);
                let all = self.saturate_backwards(region.get(key), all, 0, selection);
                if all == found.get(key) {
                    break;
                }
                found.set(key, all);
                has_grown = true;
                self.between_keys()?;
            }
            for before in self.keys.predecessors(key).to_vec() {
                if has_grown && found.get(before) != region.get(before) {
                    waiting.insert((self.facts_of(before).rank, before), ());
                }
            }
            self.between_keys()?;
        }
        Ok(found)
    }
}
