//! A livelock in which numbers grow, as a check reports it.

use std::fmt;

use serde::Serialize;

use crate::check::MissedGoal;
use crate::world::{Growth, Recurrence};

/// A fair run without further faults that misses a goal, while its states repeat except for numbers
/// that grow. That is no proof of a violation, because such a number may still reach a bound.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct SuspectedLivelock {
    /// The name of the liveness property.
    pub property: &'static str,
    /// How often the cycle was repeated, and the numbers that have grown.
    #[serde(flatten)]
    pub growth: Growth,
    /// The start, the stem and one repetition of the cycle, as a trace file spells them.
    pub trace: Vec<String>,
    /// The number of steps before the cycle.
    pub cycle: usize,
    /// The steps in the protocol's words.
    #[serde(skip)]
    pub(super) lines: Vec<String>,
}

impl SuspectedLivelock {
    /// The suspicion that a search has raised; `None` if its run is a violation.
    pub(super) fn of(run: &MissedGoal) -> Option<SuspectedLivelock> {
        let MissedGoal { goal, first, lasso, .. } = run;
        let Recurrence::Shape(growth) = &lasso.recurrence else { return None };
        let instance = &first.system.instance;
        let given = run.beginning();
        let earlier = given.len() - 1;
        Some(SuspectedLivelock {
            property: goal.name,
            growth: growth.clone(),
            trace: instance.stored_steps(&[&given[..], &lasso.actions].concat()),
            cycle: earlier + lasso.cycle?,
            lines: lasso.listed(*goal, first, earlier),
        })
    }
}

impl fmt::Display for SuspectedLivelock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.growth.suspicion(self.property))?;
        self.lines.iter().try_for_each(|line| write!(f, "\n{line}"))
    }
}
