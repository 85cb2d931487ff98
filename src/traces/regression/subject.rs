//! The trace that is searched for, and which violations count as its failure.

use std::sync::Arc;

use crate::world::{Cause, Finding, Instance, Transition, with_choices_up_to};
use crate::{Trace, replay_recorded};

/// A run that a search has found. It counts only if a replay confirms its violation.
pub(super) struct Candidate {
    /// All its actions, the start first.
    pub actions: Vec<Transition>,
    /// The number of steps before the cycle, if it is a lasso.
    pub cycle: Option<usize>,
}

/// A regression trace in the world that its scenario has today.
pub(super) struct Subject<'a> {
    pub instance: &'a Arc<Instance>,
    pub file: &'a Trace,
    /// The property that the scenario is expected to violate, which is no regression.
    pub expected: Option<&'a str>,
}

impl Subject<'_> {
    /// The name that the trace's violated property has today.
    pub fn property(&self) -> Option<&str> {
        let recorded = self.file.violation.as_ref()?;
        Some(self.instance.current_property(&recorded.property))
    }

    /// Shrinking has given the trace a world in which a correct protocol may make no progress: with
    /// one call for each client, nobody releases a lock. So a lack of progress counts only for the
    /// trace's own property.
    pub fn is_regression(&self, violation: &Finding) -> bool {
        use Cause::{AtQuiescence, Deadlock, NeverQuiescent, NoProgress, Unanswered};
        let property = violation.property.as_str();
        let lacks_progress = matches!(
            violation.cause,
            AtQuiescence | Deadlock | NeverQuiescent | NoProgress | Unanswered
        );
        let is_other = self.property().is_some_and(|own| own != property);
        Some(property) != self.expected && !(lacks_progress && is_other)
    }

    /// The trace of a run, if its replay has a violation that is a regression.
    pub fn confirmed(&self, Candidate { actions, cycle }: &Candidate) -> Option<Trace> {
        let recorded = self.file.violation.as_ref();
        // A search may leave out choices, and so see a deadlock where there is none.
        let replay = || replay_recorded(self.instance, actions, recorded, *cycle);
        let replayed = with_choices_up_to(u32::MAX, replay).ok()?.ok()?;
        let violation = replayed.violation.filter(|found| self.is_regression(found))?;
        Some(Trace {
            trace: self.instance.stored_steps(actions),
            cycle: *cycle,
            violation: Some(violation),
            ..self.file.clone()
        })
    }
}
