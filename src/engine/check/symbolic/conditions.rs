//! The states of a set that satisfy a condition.
//!
//! A condition reads neither messages nor remaining times, in which most states differ. So it is
//! evaluated once for each distinct projection of a state.

use crate::check::liveness::fair_sccs::Property;
use crate::check::state::ids::{CommonId, KeyId, NodeSet};
use crate::protocol::NodeId;
use crate::world::panics::catch;
use crate::world::{HistoryForm, Kind, Part, System, World};

use super::Symbolic;
use super::diagram::{Edge, Set};
use super::halt::{Halt, Obstacle};
use super::regions::Region;
use super::transducers::Transducer;
use super::variables::{Level, Variable};

/// The cost of one evaluation, in visits of edges.
const WORK_OF_EVALUATION: u64 = 5;

/// A condition on the system. A number is the index of a property.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub enum Condition {
    NodeViolates(NodeId),
    PairViolates(NodeId, NodeId),
    SystemViolates,
    IsCutOff,
    HasOpenCall,
    HasEndedCall,
    /// No client has a call to make.
    HasNoFurtherCall,
    /// No client has a call to make, or one that must return.
    HasNoCallAhead,
    /// A property of the quiescent state is false.
    ViolatesAtEnd,
    Skips(usize),
    Triggers(usize),
    IsOpen(usize),
    Exercises(usize),
}

impl Condition {
    /// Whether the condition describes a violation of an invariant. So does its panic.
    fn is_violation(self) -> bool {
        use Condition::*;
        matches!(self, NodeViolates(_) | PairViolates(..) | SystemViolates | ViolatesAtEnd)
    }
}

impl Symbolic<'_> {
    fn evaluate(&self, condition: Condition, system: &System) -> bool {
        let machine = self.instance.machine();
        let running = |node: NodeId| system.nodes[node.index()].running(node);
        let liveness = |index| Property::at(&self.instance, index);
        match condition {
            Condition::NodeViolates(node) => {
                running(node).is_some_and(|it| !self.evaluator.is_fine_alone(it))
            }
            Condition::PairViolates(one, other) => {
                let pair = running(one).zip(running(other));
                pair.is_some_and(|(one, other)| !self.evaluator.are_fine_together(one, other))
            }
            Condition::SystemViolates => {
                // No state violates a bound, but its condition may panic.
                system.is_within_bounds();
                self.evaluator.system(machine, system).is_some()
            }
            Condition::IsCutOff => system.is_cut_off(),
            Condition::HasEndedCall => system.has_ended_call(),
            Condition::HasOpenCall => system.is_called(),
            Condition::HasNoFurtherCall => !system.may_call(),
            Condition::HasNoCallAhead => !system.has_calls_ahead(),
            Condition::ViolatesAtEnd => {
                let mut properties = self.instance.properties.iter().enumerate();
                properties
                    .any(|(index, it)| it.kind == Kind::Quiescent && !machine.holds(index, system))
            }
            Condition::Skips(index) => system.skips(index).is_some(),
            Condition::Triggers(index) => liveness(index).label(system).triggers,
            Condition::IsOpen(index) => liveness(index).label(system).is_open,
            Condition::Exercises(index) => liveness(index).is_exercised(system),
        }
    }

    /// The nodes whose variables a condition reads.
    fn nodes_read_by(&self, condition: Condition) -> NodeSet {
        let are_calls_in_key =
            self.encoding.homes.is_none() && self.instance.calls_tell_what_is_ahead();
        match condition {
            Condition::NodeViolates(node) => 1 << node.0,
            Condition::PairViolates(one, other) => 1 << one.0 | 1 << other.0,
            Condition::HasOpenCall | Condition::HasNoFurtherCall | Condition::HasNoCallAhead
                if are_calls_in_key =>
            {
                0
            }
            _ => NodeSet::MAX,
        }
    }

    /// The vectors of a set that satisfy a condition, with a key.
    pub(super) fn select(&mut self, key: KeyId, set: Set, condition: Condition) -> Set {
        let nodes = self.nodes_read_by(condition);
        let [of_all, of_own] =
            [NodeSet::MAX, nodes].map(|it| self.transducers.table.intern(Transducer::Project(it)));
        // All conditions share the first projection, which does most of the work.
        let projected = self.image(set, 0, of_all);
        let projected = self.image(projected, 0, of_own);
        let key = self.keys.get(key);
        let scope = match condition {
            Condition::NodeViolates(_) | Condition::PairViolates(..) => CommonId::FIRST,
            _ => key.common,
        };
        let memo = (projected, condition, scope);
        // Nothing notes whether a bound reads the history.
        let may_read_history = self.instance.reads_history()
            || self.instance.has_bound() && self.instance.history != HistoryForm::None;
        let known = self.caches.selected.get(memo).filter(|_| !may_read_history);
        let selected = known.unwrap_or_else(|| {
            let mut world = self.encoding.world_of_key(key);
            let selected = self.select_below(projected, 0, &mut world, (condition, nodes));
            self.caches.selected.insert(memo, selected, self.diagram.cache_size());
            selected
        });
        if selected == projected { set } else { self.preimage(set, selected, 0, of_own) }
    }

    /// Evaluates a condition for each vector of a projection. `world` has the values above.
    fn select_below(
        &mut self,
        set: Set,
        level: Level,
        world: &mut World,
        (condition, nodes): (Condition, NodeSet),
    ) -> Set {
        if set.is_empty() || !self.may_go_on() {
            return Set::EMPTY;
        }
        if set == Set::UNIT {
            self.diagram.work += WORK_OF_EVALUATION;
            let result = catch(|| self.evaluate(condition, &world.system));
            if result.is_err() && !condition.is_violation() {
                self.halt = Some(Obstacle::Panic.into());
            }
            return if result == Ok(false) { Set::EMPTY } else { Set::UNIT };
        }
        let draft = self.diagram.draft();
        for place in self.diagram.visit(set) {
            let Edge { value, rest } = self.diagram.edge(place);
            if let Variable::Node(node) = self.encoding.variables.at(level)
                && nodes >> node.0 & 1 == 1
            {
                self.encoding.load(world, node, value);
            }
            let rest = self.select_below(rest, level + 1, world, (condition, nodes));
            self.diagram.push(value, rest);
        }
        self.diagram.finish(draft)
    }

    /// The states of a region that satisfy a condition.
    pub(super) fn satisfying(
        &mut self,
        region: &Region,
        condition: Condition,
    ) -> Result<Region, Halt> {
        self.region_by_key(region.keys(), &mut |this, key| {
            this.select(key, region.get(key), condition)
        })
    }

    /// Whether the monitors or the history of the current key violate a property.
    pub(super) fn is_violating_key(&self, key: KeyId) -> bool {
        if !self.current.is_judged {
            return false;
        }
        let key = self.keys.get(key);
        let history = self.encoding.histories.value(key.history);
        let monitors = Part::Ghosts.index();
        let value = self.encoding.commons.value(key.common)[monitors];
        self.encoding.parts[monitors].value(value).is_broken()
            || self.evaluator.history(self.instance.machine(), history).is_some()
    }

    /// Some of the vectors of a set that violate an invariant with the current key, if any does.
    pub(super) fn violating(&mut self, key: KeyId, set: Set) -> Set {
        if !self.current.is_judged {
            return Set::EMPTY;
        }
        let has = |kind| self.instance.properties.iter().any(|property| property.kind == kind);
        let reads_system = has(Kind::System) || self.instance.has_bound();
        let mut conditions = Vec::from_iter(reads_system.then_some(Condition::SystemViolates));
        for node in NodeId::all(self.instance.nodes()) {
            conditions.extend(has(Kind::EachNode).then_some(Condition::NodeViolates(node)));
            if has(Kind::EachPair) {
                conditions
                    .extend(NodeId::all(node.0).map(|one| Condition::PairViolates(one, node)));
            }
        }
        let mut selected = conditions.into_iter().map(|condition| self.select(key, set, condition));
        selected.find(|set| !set.is_empty()).unwrap_or(Set::EMPTY)
    }
}
