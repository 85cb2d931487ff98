//! The declared bounds of a scenario, like TLC's `CONSTRAINT`.
//!
//! A bound belongs to the searches, which don't expand a state beyond it. It changes no step, so
//! seeds, replays and the runs to quiescence go on through such states.

use std::sync::Arc;

use crate::world::base::Kind;
use crate::world::base::panics::{Author, by, catch};

use super::System;
use super::instance::Instance;

/// A named condition on the states that a search expands.
#[derive(Clone)]
pub struct StateBound {
    /// The name under which a pass reports the bound.
    pub name: &'static str,
    /// Evaluates the condition.
    pub evaluate: Arc<dyn Fn(&System) -> BoundResult + Send + Sync>,
}

/// The result of a bound's condition in one state.
pub struct BoundResult {
    /// Whether the state is within the bound.
    pub is_within: bool,
    /// Whether the condition has had access to the fault budgets.
    pub may_have_read_budgets: bool,
}

#[doc(hidden)]
impl Instance {
    /// The declared bounds.
    pub fn bounds(&self) -> &[StateBound] {
        &self.machine.annotations().bounds
    }

    /// Whether the scenario declares a bound.
    pub fn has_bound(&self) -> bool {
        !self.bounds().is_empty()
    }
}

impl System {
    /// Whether this state is within all bounds. Their conditions may panic.
    pub(crate) fn is_within_bounds(&self) -> bool {
        self.instance.bounds().iter().all(|bound| {
            let evaluate = |system: &System| by(Author::Scenario, || (bound.evaluate)(system));
            let system = self.for_properties();
            let BoundResult { is_within, may_have_read_budgets } = evaluate(&system);
            if may_have_read_budgets {
                let differs = |other: &System| catch(|| evaluate(other).is_within) != Ok(is_within);
                system.test_other_budgets(Kind::System, &differs);
            }
            is_within
        })
    }

    /// Whether a call has ended. A pass in which the bound lets none end is vacuous.
    pub(crate) fn has_ended_call(&self) -> bool {
        self.clients.iter().any(|client| client.made > u16::from(client.open.is_some()))
    }

    /// Whether a search does not expand this state. A state in which a bound panics is not
    /// well-formed, which the evaluator reports.
    #[doc(hidden)]
    pub fn is_cut_off(&self) -> bool {
        self.instance.has_bound() && catch(|| self.is_within_bounds()) != Ok(true)
    }
}
