//! The states that a declared bound cuts off. They are reached and judged, but not expanded.

use std::rc::Rc;

use crate::check::CutOff;
use crate::check::state::ids::{KeyId, ValueId};
use crate::protocol::NodeId;
use crate::world::TransitionKind;

use super::Symbolic;
use super::conditions::Condition;
use super::diagram::Set;
use super::halt::Halt;
use super::labels::{Selection, Wanted};
use super::predecessors::Followed;
use super::regions::Region;
use super::steps::{Top, WORK_OF_STEP};
use super::successors::Job;

impl Symbolic<'_> {
    /// Notes which of some new vectors are cut off with a key.
    pub(super) fn note_cut_off(&mut self, key: KeyId, set: Set) {
        if self.instance.has_bound() {
            let beyond = self.select(key, set, Condition::IsCutOff);
            self.cut_off.set(key, self.diagram.union(self.cut_off.get(key), beyond));
        }
    }

    /// The vectors of a reached set that are not cut off with a key.
    pub(super) fn within_bounds(&mut self, key: KeyId, set: Set) -> Set {
        self.diagram.difference(set, self.cut_off.get(key))
    }

    pub(super) fn count_cut_off(&mut self) -> Result<CutOff, Halt> {
        if !self.instance.has_bound() {
            return Ok(CutOff::default());
        }
        let [reached, cut_off] = [&self.reached, &self.cut_off].map(Region::clone);
        Ok(CutOff {
            states: usize::try_from(self.size(&cut_off)).unwrap_or(usize::MAX),
            has_open_call: !self.satisfying(&cut_off, Condition::HasOpenCall)?.is_empty(),
            has_ended_call: !self.satisfying(&reached, Condition::HasEndedCall)?.is_empty(),
        })
    }

    /// A cut-off state that is a deadlock, or after which no time passes, if there is one. The
    /// diagram lacks what follows such a state, so the interpreter examines each that may be one.
    pub(super) fn stuck_at_bound(&mut self) -> Result<Region, Halt> {
        let cut_off = self.cut_off.clone();
        let mut suspects = self.regions.add();
        if !self.steps.urgent.is_empty() {
            suspects = self.region_by_key(cut_off.keys(), &mut |this, key| {
                this.without_tick(cut_off.get(key))
            })?;
        }
        if self.instance.wants_answers() {
            let open = self.satisfying(&cut_off, Condition::HasOpenCall)?;
            let idle = self.region_by_key(open.keys(), &mut |this, key| {
                this.without_change_of_node(open.get(key))
            })?;
            suspects = self.either(&suspects, &idle)?;
        }
        let stuck = self.regions.add();
        for key in suspects.keys() {
            if let Some(vector) = self.first_violating(key, suspects.get(key), &mut Vec::new())? {
                stuck.set(key, self.diagram.singleton(&vector));
                break;
            }
        }
        Ok(stuck)
    }

    /// The vectors of a set in which no tick is enabled, with the current key.
    fn without_tick(&mut self, set: Set) -> Set {
        let facts = Rc::clone(&self.current);
        let mut steps = facts.global_steps.iter();
        let Some(tick) =
            steps.find(|it| self.steps.labels.value(it.label).kind == TransitionKind::Tick(1))
        else {
            return Set::EMPTY;
        };
        let later = self.image(set, 0, tick.transducer);
        let ticking = self.preimage(set, later, 0, tick.transducer);
        self.diagram.difference(set, ticking)
    }

    /// The vectors of a set in which only a fault changes a node, with the current key.
    fn without_change_of_node(&mut self, mut set: Set) -> Set {
        let selection = self.selections.intern(Selection::default().with(Wanted::ChangeOfNode));
        for node in NodeId::all(self.instance.nodes()) {
            let job = Job::new(node, Top::Key);
            let all = set;
            for place in self.successors(all, 0, job) {
                let successors = self.caches.listed[place];
                let steps = Followed { job, above: successors.above, selection };
                let moving = self.sources(all, successors.set, 0, steps);
                set = self.diagram.difference(set, moving);
            }
        }
        set
    }

    /// The first vector that begins with `values`, goes on in `set`, and violates a property.
    fn first_violating(
        &mut self,
        key: KeyId,
        set: Set,
        values: &mut Vec<ValueId>,
    ) -> Result<Option<Vec<ValueId>>, Halt> {
        if set == Set::UNIT {
            self.diagram.work += WORK_OF_STEP;
            self.check_limits()?;
            let world = self.encoding.world_of(self.keys.get(key), values);
            return Ok(self.evaluator.examine(&world).map(|_| values.clone()));
        }
        for place in self.diagram.visit(set) {
            let edge = self.diagram.edge(place);
            values.push(edge.value);
            if let Some(vector) = self.first_violating(key, edge.rest, values)? {
                return Ok(Some(vector));
            }
            values.pop();
        }
        Ok(None)
    }
}
