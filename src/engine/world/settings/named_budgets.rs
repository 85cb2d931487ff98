//! What is left of the budgets of named faults in a state.

use crate::protocol::Layers;
use crate::protocol::layers::DeclaredFault;
use crate::protocol::named_fault::FaultId;

use super::Settings;

/// The remaining budget of each named fault, by its id.
///
/// The list never ends in 0. So equal budgets are equal values, and a world without named faults
/// allocates nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct NamedBudgets(Vec<u32>);

impl NamedBudgets {
    /// The budgets at the start of a run.
    pub(crate) fn of(layers: &Layers, settings: &Settings) -> NamedBudgets {
        let budget = |declared: &DeclaredFault| settings.budget(declared.fault.name).unwrap_or(0);
        NamedBudgets::trimmed(layers.faults.iter().map(budget).collect())
    }

    fn trimmed(mut budgets: Vec<u32>) -> NamedBudgets {
        while budgets.pop_if(|last| *last == 0).is_some() {}
        NamedBudgets(budgets)
    }

    pub(crate) fn is_empty(&self) -> bool {
        debug_assert_ne!(self.0.last(), Some(&0));
        self.0.is_empty()
    }

    /// The sum of all budgets.
    pub(crate) fn total(&self) -> u32 {
        self.0.iter().sum()
    }

    /// Whether each budget is at least as large as in `other`.
    pub(crate) fn covers(&self, other: &NamedBudgets) -> bool {
        self.0.len() >= other.0.len() && self.0.iter().zip(&other.0).all(|(ours, its)| ours >= its)
    }

    pub(crate) fn left(&self, fault: FaultId) -> u32 {
        self.0.get(fault.index()).copied().unwrap_or(0)
    }

    /// The budgets after these faults, if they suffice.
    pub(crate) fn after(&self, faults: impl IntoIterator<Item = FaultId>) -> Option<NamedBudgets> {
        let mut budgets = self.0.clone();
        for fault in faults {
            let left = budgets.get_mut(fault.index())?;
            *left = left.checked_sub(1)?;
        }
        Some(NamedBudgets::trimmed(budgets))
    }
}
