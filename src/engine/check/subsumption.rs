//! Subsumption: a state is not expanded if the search also has it with larger fault budgets.
//!
//! Many faults leave no trace but a smaller budget: a partition that has healed, a pause that has
//! ended, a duplicate that was ignored. A budget only enables steps. So the state with the larger
//! budgets has every run of the *subsumed* one, through states that differ only in their budgets.
//!
//! **Nothing is missed.** A level is pruned before it is expanded, when the store has just that
//! level and the earlier ones. So a subsuming state is no deeper, and the one with the largest
//! budgets is expanded. By induction, each reachable state is subsumed by an expanded one, or is
//! one, at no greater depth. Both violate the same properties, unless a property reads the budgets.
//! The counterexample therefore keeps its length, and no result depends on the threads.

use crate::world::{Budget, Component, Instance, Part};

use super::reduce::{InjectedBug, Reduce};
use super::state::ids::{ValueId, id_at};
use super::state::shared::Shared;
use super::state::vector::{Layout, StateVector};
use super::store::WholeStates;
use super::{CheckOptions, Search};

/// Why a search that spills, collapses, saves or divides its states has no subsumption.
pub const NEEDS_WHOLE_STATES: &str = "it needs all states whole in the memory of one process";

/// Why a check goes without subsumption, although its settings ask for it. Whether a property reads
/// the budgets shows only during a search, which then begins again.
pub fn obstacle(instance: &Instance, options: &CheckOptions) -> Option<&'static str> {
    if options.search != Search::Compact {
        Some("stateright's engines have no reductions")
    } else if options.fingerprints {
        Some(NEEDS_WHOLE_STATES)
    } else if options.reduce.order()
        || matches!(options.reduce, Reduce::Persistent | Reduce::Quorum)
    {
        Some("partial-order reduction relies on the steps that it would leave out")
    } else if instance.has_bound() {
        Some("a declared bound may cut off the state with the larger budgets")
    } else if instance.liveness().next().is_some() {
        Some("a liveness property needs all successors of each state")
    } else if instance.has_final_phase() {
        Some("the final phase depends on the faults that are left")
    } else if instance.machine.may_have_read_budgets()
        && options.injected_bug != InjectedBug::NobodyReadsBudgets
    {
        Some("an `always` property reads the untyped system, which has the fault budgets")
    } else if instance.depends_on_budgets()
        && options.injected_bug != InjectedBug::NobodyReadsBudgets
    {
        Some("a condition at quiescence depends on the fault budgets")
    } else {
        None
    }
}

/// For each value of the budgets that a search has seen, the larger ones.
#[derive(Default)]
pub(super) struct LargerBudgets(Vec<Vec<ValueId>>);

impl LargerBudgets {
    /// Adds the values that are new.
    pub fn update(&mut self, shared: &Shared) {
        let interner = shared.interner();
        let values = interner.parts[Part::Left.index()].values();
        for new in self.0.len()..values.len() {
            self.0.push(Vec::new());
            for old in 0..new {
                if covers(&values[new], &values[old]) {
                    self.0[old].push(id_at(new));
                } else if covers(&values[old], &values[new]) {
                    self.0[new].push(id_at(old));
                }
            }
        }
    }

    /// Whether a state is stored with larger budgets. `scratch` is that of the layout.
    pub fn subsumes(
        &self,
        (stored, layout): (&WholeStates<'_>, &Layout),
        state: &mut StateVector,
        scratch: &mut [u8],
    ) -> bool {
        let own = state.parts[Part::Left.index()];
        let is_subsumed = self.0[own.index()].iter().any(|larger| {
            state.parts[Part::Left.index()] = *larger;
            stored.find(layout.write(state, scratch)).is_some()
        });
        state.parts[Part::Left.index()] = own;
        is_subsumed
    }
}

/// Whether each budget of `one` is at least as large as that of `other`.
fn covers(one: &Component, other: &Component) -> bool {
    let (Component::Left(one, named), Component::Left(other, other_named)) = (one, other) else {
        unreachable!("this part has the budgets")
    };
    Budget::ALL.into_iter().all(|budget| one.get(budget) >= other.get(budget))
        && named.covers(other_named)
}
