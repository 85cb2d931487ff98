//! What a scenario declares about its properties, besides their conditions.
//!
//! A property that assumes the absence of a fault is *conditional* in a world that has the fault.
//! It is checked in an instance of its own, which has the same settings and states, but in which
//! the fault is never enabled. The beginning of any run, up to that fault, is a run of this
//! instance. So is each whole run without the fault, because fairness never requires one.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use crate::protocol::named_fault::FaultId;
use crate::world::base::Kind;
use crate::world::settings::{Budget, Budgets};

use super::instance::Instance;
use super::{Annotations, System};

/// The faults that a conditional property excludes, of those that its world has.
#[derive(Clone)]
pub struct Exclusion {
    /// The name of the property.
    pub property: &'static str,
    /// The budgets from which nothing is spent.
    pub budgets: Vec<Budget>,
    /// The names of the named faults that never happen.
    pub named_faults: Vec<&'static str>,
    /// What the property assumes, for people: `no crashes`.
    pub assumption: String,
}

impl Annotations {
    /// The annotations of a model that has none.
    pub(super) fn none() -> &'static Annotations {
        static NONE: std::sync::LazyLock<Annotations> =
            std::sync::LazyLock::new(Annotations::default);
        &NONE
    }
}

#[doc(hidden)]
impl Instance {
    /// The faults that never happen in this instance, if it is that of a conditional property.
    pub fn exclusion(&self) -> Option<&Exclusion> {
        self.machine.annotations().exclusion.as_ref()
    }

    /// Whether a step so far has called `Context::left`, although the scenario has no stopwatches.
    pub fn lacks_stopwatches(&self) -> bool {
        self.machine.annotations().lacks_stopwatches.load(Relaxed)
    }

    /// Whether a condition on the system has read the history so far.
    pub fn reads_history(&self) -> bool {
        self.machine.annotations().reads_history.load(Relaxed)
    }

    /// The instance of each conditional property, with the faults that it excludes.
    pub fn conditional(&self) -> impl Iterator<Item = (&Arc<Instance>, &Exclusion)> {
        let instances = self.machine.annotations().conditional.iter();
        instances.filter_map(|instance| Some((instance, instance.exclusion()?)))
    }

    /// The same instance without a budget for any excluded fault.
    pub fn without_excluded_budgets(&self) -> Instance {
        let Some(exclusion) = self.exclusion() else { return self.clone() };
        self.with_settings(self.settings().with(|settings| {
            settings.faults = exclusion.applied_to(settings.faults);
            exclusion.named_faults.iter().for_each(|name| settings.state_budget(name, 0));
        }))
    }

    /// Whether the property with this index is a persistence property: `eventually_always`.
    pub fn is_persistence(&self, index: usize) -> bool {
        self.machine.annotations().persistence.contains(&index)
            && matches!(self.properties[index].kind, Kind::Liveness(_))
    }

    /// The persistence properties, each with its index and its name.
    pub fn persistence(&self) -> impl Iterator<Item = (usize, &'static str)> {
        let all = self.liveness().filter(|(index, ..)| self.is_persistence(*index));
        all.map(|(index, name, _)| (index, name))
    }

    /// Whether a named fault never happens in this instance, whatever its budget is.
    pub(crate) fn excludes(&self, fault: FaultId) -> bool {
        let name = || self.layers().fault(fault).name;
        self.exclusion().is_some_and(|exclusion| exclusion.named_faults.contains(&name()))
    }
}

impl Exclusion {
    /// The words before a reason that concerns only this property.
    pub fn context(&self) -> String {
        format!("for \"{}\", in the runs with {}: ", self.property, self.assumption)
    }

    fn applied_to(&self, mut budgets: Budgets) -> Budgets {
        self.budgets.iter().for_each(|budget| *budgets.of(*budget) = 0);
        budgets
    }
}

impl System {
    /// The budgets from which a fault may be paid. Those of excluded faults stay in the state,
    /// because a property can read them.
    pub(crate) fn spendable(&self) -> Budgets {
        match self.instance.exclusion() {
            None => self.budgets(),
            Some(exclusion) => exclusion.applied_to(self.budgets()),
        }
    }
}
