//! The reductions that a search gives up before it starts again.
//!
//! A reduced search may end without a verdict that can be trusted. That need not be the fault of
//! the user's code, so the search is repeated without the reduction before it reports anything.

use crate::check::Stop;

use super::CheckOutcome;
use super::reduce::{InjectedBug, Reductions, judges_rest, needs_every_message};
use super::space::Space;

/// The reductions that earlier searches of one space have given up.
#[derive(Default)]
pub struct GivenUp {
    /// Why persistent sets or quorum steps prove nothing.
    proof_only: Option<Stop>,
    /// Why symmetry reduction is not sound.
    symmetry: Option<Stop>,
    dead_messages: bool,
    /// Whether all histories are kept apart.
    pub merged_histories: bool,
    /// Whether dead messages must stay in flight as long as they can be lost or duplicated.
    faults_of_dead_messages: bool,
    /// A difference between two runs of a step that no reduction explains.
    impurity: Option<Stop>,
}

impl GivenUp {
    /// Turns these reductions off for a new search.
    pub fn apply(&self, reductions: &mut Reductions) {
        if let Some(why) = &self.proof_only {
            reductions.give_up_proof_only(&why.to_string());
        }
        if let Some(why) = &self.symmetry {
            reductions.give_up_symmetry(&why.to_string());
        }
        reductions.drops_dead &= !self.dead_messages;
        reductions.shows_budgets |= self.faults_of_dead_messages;
    }

    /// Gives up a reduction that casts doubt on the verdict of a search. Returns whether it did.
    pub fn grows(
        &mut self,
        space: &Space,
        reductions: &Reductions,
        verdict: &CheckOutcome,
        has_dropped: bool,
    ) -> bool {
        let instance = &space.instance;
        let has_bug = reductions.injected_bug != InjectedBug::None;
        let hides_faults = has_dropped && !reductions.shows_budgets;
        match verdict {
            CheckOutcome::Holds if hides_faults && instance.sees_link_faults() && !has_bug => {
                self.faults_of_dead_messages = true;
            }
            CheckOutcome::Holds => return false,
            CheckOutcome::Incomplete { reason } if reductions.proof_only.is_some() => {
                self.proof_only = Some(reason.clone());
            }
            _ if reductions.proof_only.is_some() => self.proof_only = Some(Stop::NoCounterexample),
            CheckOutcome::Incomplete { reason: Stop::NoCounterexample } if has_dropped => {
                self.dead_messages = true;
            }
            CheckOutcome::Incomplete { reason: reason @ Stop::NotSymmetric(_) } if !has_bug => {
                self.symmetry = Some(reason.clone());
            }
            CheckOutcome::Incomplete { reason } if reason.is_impurity() && has_dropped => {
                // Quiescence lies beyond the levels for which dropped messages are proven dead.
                self.impurity = (!judges_rest(instance)).then(|| reason.clone());
                self.dead_messages = true;
                return !has_bug;
            }
            CheckOutcome::Violated(violation)
                if has_dropped && needs_every_message(instance, &violation.property) =>
            {
                self.dead_messages = true;
                return reductions.injected_bug != InjectedBug::TrustsTheEnd;
            }
            _ => return false,
        }
        true
    }

    /// The verdict of the last search. It is no pass, and gives way to none, if a handler was
    /// seen to be impure.
    pub fn verdict(&self, last: CheckOutcome) -> CheckOutcome {
        match (last, &self.impurity) {
            (
                CheckOutcome::Holds | CheckOutcome::Incomplete { reason: Stop::Superseded },
                Some(reason),
            ) => CheckOutcome::Incomplete { reason: reason.clone() },
            (last, _) => last,
        }
    }
}
