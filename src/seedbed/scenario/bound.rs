//! The builder method that bounds the states which `check` expands.

use std::sync::Arc;

use crate::protocol::Protocol;
use crate::world::{BoundResult, StateBound};

use super::{Scenario, System};

/// Bounds for protocols whose state space is infinite.
impl<P: Protocol> Scenario<P> {
    /// Declares a bound on the states that `check` expands, like TLC's `CONSTRAINT`.
    ///
    /// A state in which `is_within` is false is *cut off*: its properties are evaluated, but its
    /// successors are not explored. No run ends there, so neither it nor a state before it counts
    /// as a deadlock. A pass has the bound's `name` and the number of cut-off states. With several
    /// bounds, a state must be within all of them.
    ///
    /// A cut-off run that still owes the goal of a liveness property is continued, to find a
    /// livelock beyond the bound. If every run is cut off before the goal, a pass is vacuous.
    ///
    /// Seeds and replays ignore the bound.
    #[doc(alias("constraint", "state constraint", "boundary", "within_boundary"))]
    pub fn bound(
        mut self,
        name: &'static str,
        is_within: impl Fn(&System<'_, P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        let evaluate = Arc::new(move |plain: &crate::world::System| {
            let system = System::of(plain);
            let is_within = is_within(&system);
            BoundResult { is_within, may_have_read_budgets: system.is_dereferenced() }
        });
        self.declare().bounds.push(StateBound { name, evaluate });
        self
    }
}
