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
    ///
    /// # With each kind of search
    /// - The reduction `dead` works, except with `in_the_end` or clocks. `symmetry` works if the
    ///   bound treats the nodes alike. All other reductions are refused, and so is subsumption.
    /// - stateright's checker cuts off the same states, and has the same counts. Its explorer
    ///   ignores the bound.
    /// - The symbolic search cuts off the same states. It leaves liveness and `in_the_end` to the
    ///   explicit search.
    /// - The search by novelty keeps to the bound. The tries of a long check have no random runs.
    /// - With `--checkpoint` the verdict is *incomplete*, because a checkpoint can't tell whether
    ///   the bound has changed.
    /// - `--collapse`, `--spill` and `--processes` work for safety. For liveness, one process needs
    ///   the whole state graph in memory, and with several processes a livelock beyond the bound is
    ///   only *incomplete*.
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
