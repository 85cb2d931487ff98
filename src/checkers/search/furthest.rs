//! The order that gets furthest in a history that has no linearization.

use super::{Constraint, End, Limits, Plan, PreparedHistory, Search};

impl PreparedHistory<'_> {
    /// A legal order that passes as many returns as any other, or as the limits allow.
    ///
    /// The search has no goal, because a goal excludes the orders that fail only later.
    pub(crate) fn furthest_order(&mut self, limits: Limits) -> Vec<usize> {
        let plan = Plan::new(self, &vec![Constraint::Bound; self.calls.len()]);
        let mut search = Search::new(self, plan, limits);
        match search.run() {
            End::Explained => search.order.iter().map(|call| *call as usize).collect(),
            End::Stuck | End::OutOfBudget => search.best.order(),
        }
    }
}
