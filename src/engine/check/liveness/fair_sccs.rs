//! Proves a liveness property without the graph of all states, and has the tests for its vacuity.
//!
//! A fair run violates a property if it reaches a state that *triggers* it, and from there on stays
//! in states in which it is *open*: not fulfilled yet. Such a run ends up in a fair strongly
//! connected component of the open states. So there are two proofs:
//!
//! 1. The open states have no fair component at all. A component has no irreversible step, so each
//!    search stays near its root.
//! 2. No triggering state reaches one. These searches follow all steps between open states.
//!
//! A persistence property (`eventually_always`) is open in every state, and triggered where its
//! goal is false. It is violated only by a fair component that itself has a triggering state.
//!
//! The obligations that a space holds back are ignored here. That only makes more components fair.

use crate::check::expand::cache::TransitionInfo;
use crate::check::expand::conditions::{ConditionCache, SharedResults};
use crate::check::state::ids::ValueId;
use crate::check::state::shared::Shared;
use crate::check::state::tables::Tables;
use crate::check::state::vector::StateVector;
use crate::check::worker::Worker;
use crate::world::panics::catch;
use crate::world::{CALLS_RETURN, Instance, Kind, Liveness, System};

use super::fairness::Fairness;
use super::irreversible::LocalComponents;
use super::on_the_fly::{DepthFirst, Follow, Halt, Query, Room, Scc};

/// A liveness property of the scenario.
#[derive(Clone, Copy)]
pub struct Property {
    /// The property's position among all properties.
    pub number: usize,
    pub name: &'static str,
    pub liveness: Liveness,
    /// Whether the property is `eventually_always`. Its kind is then `LeadsTo`.
    pub is_persistence: bool,
}

/// What a property says of one state.
#[derive(Clone, Copy)]
pub struct Label {
    /// Whether the state triggers the property. `Eventually` is triggered by the initial states
    /// instead.
    pub triggers: bool,
    pub is_open: bool,
}

impl Property {
    pub fn all(instance: &Instance) -> impl Iterator<Item = Property> {
        instance.liveness().map(|(number, ..)| Property::at(instance, number))
    }

    /// The property with this position among all properties, which is a liveness property.
    pub fn at(instance: &Instance, number: usize) -> Property {
        let property = instance.properties[number];
        let Kind::Liveness(liveness) = property.kind else { unreachable!("it is of liveness") };
        let is_persistence = instance.is_persistence(number);
        Property { number, name: property.name, liveness, is_persistence }
    }

    /// Why the property means nothing, if no run puts it to the test.
    pub fn why_vacuous(self) -> String {
        let name = self.name;
        if self.may_end() {
            format!("every run terminates, so \"{name}\" applies to none")
        } else if self.is_persistence {
            format!("the goal of \"{name}\" holds in every state: use `always`")
        } else {
            format!("no state triggers \"{name}\"")
        }
    }

    /// Evaluates the property's conditions on `system`. They may panic.
    pub fn label(self, system: &System) -> Label {
        let machine = &system.instance.machine;
        let triggers = match self.liveness {
            Liveness::Eventually => false,
            Liveness::LeadsTo => machine.is_owed(self.number, system),
            Liveness::InfinitelyOften(_) | Liveness::AlwaysReachable(_) => true,
        };
        let is_open = match self.liveness {
            _ if self.is_persistence => true,
            Liveness::Eventually | Liveness::LeadsTo => !machine.holds(self.number, system),
            Liveness::InfinitelyOften(_) => true,
            Liveness::AlwaysReachable(_) => (0..system.clients.len()).any(|n| system.unfinished(n)),
        };
        Label { triggers, is_open }
    }

    /// The bit of the mark that a violating cycle does not emit; 0 if there is none.
    pub fn mark(self, shared: &Shared) -> u16 {
        self.liveness.mark().and_then(|mark| shared.bit_of(mark)).unwrap_or(0)
    }

    /// Whether a run that ends fulfils it.
    pub fn may_end(self) -> bool {
        matches!(self.liveness, Liveness::InfinitelyOften(_))
    }

    /// Whether a state shows that this property of the kind `LeadsTo` is not vacuous.
    pub fn is_exercised(self, system: &System) -> bool {
        // A call that is answered at once is open in no state, and has returned all the same.
        let has_called = system.clients.iter().any(|client| client.made > 0);
        self.label(system).triggers || self.name == CALLS_RETURN && has_called
    }
}

/// Looks for a fair component of open states.
struct FairOpenScc<'a, 'c> {
    shared: &'a Shared,
    property: Property,
    mark: u16,
    /// If components are given, the search does not follow irreversible steps.
    components: Option<&'c LocalComponents>,
    /// The label of each state; `None` if a condition panics.
    labels: ConditionCache<Option<Label>>,
    fairness: Fairness,
}

impl FairOpenScc<'_, '_> {
    #[inline]
    fn label(&mut self, tables: &mut Tables<'_>, parts: &[ValueId]) -> Option<Label> {
        self.labels.get(tables, parts, |world| catch(|| self.property.label(&world.system)).ok())
    }

    /// Whether a state of a component triggers the property, or its condition panics there.
    fn is_triggered_in(&mut self, tables: &mut Tables<'_>, scc: Scc<'_>) -> bool {
        let mut state = self.shared.layout.vector();
        scc.packed_states().any(|packed| {
            tables.unpack(packed, &mut state);
            self.label(tables, &state.parts).is_none_or(|label| label.triggers)
        })
    }
}

impl Query for FairOpenScc<'_, '_> {
    #[inline]
    fn follow(
        &mut self,
        tables: &mut Tables<'_>,
        from: &[ValueId],
        to: &[ValueId],
        step: TransitionInfo,
    ) -> Follow {
        if !self.fairness.knows(step.number) {
            self.fairness.update(self.shared);
        }
        if step.marks & self.mark != 0 || self.components.is_some_and(|it| it.separate(from, to)) {
            return Follow::No;
        }
        match self.label(tables, to) {
            Some(Label { is_open: true, .. }) => Follow::Yes,
            Some(Label { is_open: false, .. }) => Follow::No,
            None => Follow::Goal,
        }
    }

    fn is_goal(&mut self, tables: &mut Tables<'_>, scc: Scc<'_>) -> bool {
        let fairness = &self.fairness;
        let obligations = scc.enabled().map(|steps| steps.filter_map(|it| fairness.obligation(it)));
        fairness.is_fair(obligations, scc.inner_steps(), self.property.may_end())
            && (!self.property.is_persistence || self.is_triggered_in(tables, scc))
    }
}

/// A proof of a liveness property: either the open states have no fair component, or no triggering
/// state reaches one.
pub struct Proof<'w, 'a, 'c> {
    search: DepthFirst<'w, 'a, FairOpenScc<'a, 'c>>,
    state: StateVector,
}

impl<'w, 'a, 'c> Proof<'w, 'a, 'c> {
    /// The first proof with `components`, and the second one without.
    pub fn new(
        worker: &'w mut Worker<'a>,
        property: Property,
        components: Option<&'c LocalComponents>,
        labels: &SharedResults<Option<Label>>,
        room: Room,
    ) -> Self {
        let shared = worker.tables().shared;
        let query = FairOpenScc {
            shared,
            property,
            mark: property.mark(shared),
            components,
            labels: labels.cache(shared.parts()),
            fairness: Fairness::default(),
        };
        Proof { search: DepthFirst::new(worker, query, room), state: shared.layout.vector() }
    }

    /// Whether the proof fails at a packed state: a search from there finds a fair component, or a
    /// condition panics.
    ///
    /// # Errors
    /// If the memory or the room runs out, or the process is interrupted.
    pub fn fails_at(&mut self, packed: &[u8], is_initial: bool) -> Result<bool, Halt> {
        let DepthFirst { worker, query, .. } = &mut self.search;
        worker.tables().unpack(packed, &mut self.state);
        let Some(label) = query.label(worker.tables(), &self.state.parts) else { return Ok(true) };
        let is_root = label.is_open
            && match query.components {
                Some(components) => may_stay(worker, components, packed),
                None => {
                    label.triggers || is_initial && query.property.liveness == Liveness::Eventually
                }
            };
        Ok(is_root && self.search.reaches_goal(packed)?)
    }
}

/// Whether a search for fair components has to begin at a state. Ticks and no-op deliveries alone
/// make no cycle. So a fair component has a state with a local step that is not irreversible, or it
/// is a single state without any local step.
fn may_stay(worker: &mut Worker<'_>, components: &LocalComponents, packed: &[u8]) -> bool {
    let mut has_step = false;
    let is_reversible = |is_irreversible: bool| {
        has_step = true;
        !is_irreversible
    };
    let is_irreversible = |part, from, to| components.is_irreversible(part, from, to);
    worker.any_local_step(packed, is_irreversible, is_reversible) || !has_step
}

/// Looks for any cycle, among the steps that are not irreversible.
pub struct Cycle<'c>(pub Option<&'c LocalComponents>);

impl Query for Cycle<'_> {
    fn follow(
        &mut self,
        _: &mut Tables<'_>,
        from: &[ValueId],
        to: &[ValueId],
        _: TransitionInfo,
    ) -> Follow {
        if self.0.is_some_and(|it| it.separate(from, to)) { Follow::No } else { Follow::Yes }
    }

    fn is_goal(&mut self, _: &mut Tables<'_>, scc: Scc<'_>) -> bool {
        scc.inner_steps().next().is_some()
    }
}
