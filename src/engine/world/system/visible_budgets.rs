//! The fault budgets as properties see them.
//!
//! A property sees the budgets that its run has not spent, also when no fault can happen any more:
//! on the way to quiescence, and in the final phase. Such budgets are *forfeited*.
//!
//! Few conditions depend on the budgets, and a search does much less work for the others. A
//! condition reads them as a plain field, so only its results can show whether it depends on them.

use std::borrow::Cow;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use crate::world::base::{CALLS_RETURN, Kind};
use crate::world::settings::{Budget, Budgets, NamedBudgets};

use super::System;
use super::instance::Instance;
use super::read_set::Part;

/// If the budgets have more combinations of values, a condition that may read them is taken to
/// depend on them.
const COMBINATIONS_MAX: u32 = 256;

impl Instance {
    /// Whether a property or a bound has a condition on the whole system, which has the budgets.
    pub(crate) fn shows_budgets(&self) -> bool {
        let mut own = self.properties.iter().filter(|it| it.name != CALLS_RETURN);
        own.any(|it| matches!(it.kind, Kind::System | Kind::Quiescent | Kind::Liveness(_)))
            || self.has_bound()
    }

    /// Whether an evaluation so far has shown that a search must not abstract from the budgets.
    pub(crate) fn depends_on_budgets(&self) -> bool {
        self.machine.annotations().depends_on_budgets.load(Relaxed)
    }

    pub(crate) fn note_dependence_on_budgets(&self) {
        self.machine.annotations().depends_on_budgets.store(true, Relaxed);
    }

    /// Whether a condition may notice the loss or duplication of a message by the budgets alone.
    pub(crate) fn sees_link_faults(&self) -> bool {
        self.has_link_faults() && self.depends_on_budgets()
    }

    /// Whether a condition may notice the loss or duplication of a repeatable message. A timed
    /// world has no such messages.
    pub(crate) fn sees_idle_link_faults(&self) -> bool {
        self.sees_link_faults() && !self.timed()
    }

    fn has_link_faults(&self) -> bool {
        let Budgets { losses, duplicates, .. } = self.budgets();
        losses | duplicates > 0
    }
}

impl System {
    /// Forfeits all budgets, so that no further fault is enabled.
    #[doc(hidden)]
    pub fn end_faults(&mut self) {
        if self.budgets() != Budgets::default() && self.instance.shows_budgets() {
            self.seen.note(Part::Ghosts);
            self.forfeited = self.forfeited.take().or_else(|| Some(Arc::new(self.budgets())));
        }
        self.set_budgets(Budgets::default());
        self.named_left = NamedBudgets::default();
    }

    /// This system with the budgets that a property sees.
    #[inline]
    pub(crate) fn for_properties(&self) -> Cow<'_, System> {
        match &self.forfeited {
            None => Cow::Borrowed(self),
            Some(forfeited) => Cow::Owned(self.with_budgets(**forfeited)),
        }
    }

    /// A copy of this system in which these budgets are left, also for properties.
    #[doc(hidden)]
    #[inline(never)]
    #[must_use]
    pub fn with_budgets(&self, budgets: Budgets) -> System {
        let mut copy = self.clone();
        copy.set_budgets(budgets);
        copy.forfeited = None;
        copy
    }

    /// Notes in the instance if a condition of this kind `differs` with other budgets for which a
    /// search lets this system stand. At quiescence these are all budgets. For an invariant they
    /// are those after further losses and duplicates.
    pub(crate) fn test_other_budgets(&self, kind: Kind, differs: &dyn Fn(&System) -> bool) {
        let instance = &self.instance;
        let (varied, most): (&[Budget], _) = match kind {
            _ if instance.depends_on_budgets() => return,
            Kind::Quiescent => (&Budget::ALL, instance.budgets()),
            Kind::System if instance.has_link_faults() && !instance.timed() => {
                (&[Budget::Losses, Budget::Duplicates], self.budgets())
            }
            _ => return,
        };
        let combinations = varied.iter().map(|it| most.get(*it) + 1).fold(1, u32::saturating_mul);
        let mut other = None;
        let differs_with = |mut combination: u32| {
            let mut budgets = most;
            for budget in varied {
                *budgets.of(*budget) = combination % (most.get(*budget) + 1);
                combination /= most.get(*budget) + 1;
            }
            budgets != self.budgets() && {
                let other = other.get_or_insert_with(|| self.with_budgets(budgets));
                other.set_budgets(budgets);
                differs(other)
            }
        };
        if combinations > COMBINATIONS_MAX || (0..combinations).any(differs_with) {
            instance.note_dependence_on_budgets();
        }
    }
}
