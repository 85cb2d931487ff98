//! The reductions that a search gives up before it starts again.
//!
//! A reduced search may end without a verdict that can be trusted. That need not be the fault of
//! the user's code, so the search is repeated without the reduction before it reports anything.

use super::Verdict;
use super::reduce::{InjectedBug, Reductions, judges_rest, needs_every_message};
use super::space::Space;

/// Why a search with a proof-only reduction gives no counterexample: it would not be a shortest
/// one.
pub const NO_PROOF: &str =
    "a property may be violated, and this reduction gives no counterexamples";

/// How the reason begins if a repeated step had another outcome.
pub const NOT_PURE: &str = "a handler is not pure";

/// How the reason begins if a renamed state behaves differently.
pub const NOT_SYMMETRIC: &str = "the declared symmetry does not hold";

/// The reductions that earlier searches of one space have given up.
#[derive(Default)]
pub struct GivenUp {
    /// Why persistent sets or quorum steps prove nothing.
    proof_only: Option<String>,
    /// Why symmetry reduction is not sound.
    symmetry: Option<String>,
    dead_messages: bool,
    /// A difference between two runs of a step that no reduction explains.
    impurity: Option<String>,
}

impl GivenUp {
    /// Turns these reductions off for a new search.
    pub fn apply(&self, reductions: &mut Reductions) {
        if let Some(why) = &self.proof_only {
            reductions.give_up_proof_only(why);
        }
        if let Some(why) = &self.symmetry {
            reductions.give_up_symmetry(why);
        }
        reductions.drops_dead &= !self.dead_messages;
    }

    /// Gives up a reduction that casts doubt on the verdict of a search. Returns whether it did.
    pub fn grows(
        &mut self,
        space: &Space,
        reductions: &Reductions,
        verdict: &Verdict,
        has_dropped: bool,
    ) -> bool {
        let instance = &space.instance;
        let has_bug = reductions.injected_bug != InjectedBug::None;
        match verdict {
            Verdict::Holds => return false,
            Verdict::Incomplete { reason } if reductions.proof_only.is_some() => {
                self.proof_only = Some(reason.clone());
            }
            _ if reductions.proof_only.is_some() => self.proof_only = Some(NO_PROOF.to_owned()),
            Verdict::Incomplete { reason } if reason.starts_with(NOT_SYMMETRIC) && !has_bug => {
                self.symmetry = Some(reason.clone());
            }
            Verdict::Incomplete { reason } if reason.starts_with(NOT_PURE) && has_dropped => {
                // Quiescence lies beyond the levels for which dropped messages are proven dead.
                self.impurity = (!judges_rest(instance)).then(|| reason.clone());
                self.dead_messages = true;
                return !has_bug;
            }
            Verdict::Violated(violation)
                if has_dropped && needs_every_message(instance, &violation.property) =>
            {
                self.dead_messages = true;
                return reductions.injected_bug != InjectedBug::TrustsTheEnd;
            }
            _ => return false,
        }
        true
    }

    /// The verdict of the last search. It can't be *holds* if a handler was seen to be impure.
    pub fn verdict(&self, last: Verdict) -> Verdict {
        match (last, &self.impurity) {
            (Verdict::Holds, Some(reason)) => Verdict::Incomplete { reason: reason.clone() },
            (last, _) => last,
        }
    }
}
