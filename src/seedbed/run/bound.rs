//! What a declared bound has left out of a check, as the report states it.

use std::fmt;

use seedbed_support::plural::counted;
use serde::Serialize;

use crate::check::SearchResult;
use crate::world::Instance;

use super::checked_properties::quoted;

/// The declared bounds of a search that has explored all states within them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct BoundSummary {
    /// The names of the bounds.
    pub names: Vec<&'static str>,
    /// The number of states that were checked, but not expanded. They are among the report's
    /// `states`.
    pub cut_off: usize,
}

impl BoundSummary {
    /// `None` if the scenario declares no bound, or the search has stopped early.
    pub(super) fn of(instance: &Instance, found: &SearchResult) -> Option<BoundSummary> {
        (instance.has_bound() && found.exhausted).then(|| BoundSummary {
            names: instance.bounds().iter().map(|bound| bound.name).collect(),
            cut_off: found.evidence.cut_off.states,
        })
    }
}

impl fmt::Display for BoundSummary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let subject = match self.names.len() {
            1 => format!("the bound {} cuts", quoted(&self.names)),
            _ => format!("the bounds {} cut", quoted(&self.names)),
        };
        match self.cut_off {
            0 => write!(f, "{subject} off no state"),
            states => {
                write!(f, "{subject} off {}; what follows is not proved", counted(states, "state"))
            }
        }
    }
}

/// The reason for a vacuous pass in which the bound has let nothing happen, or no call end.
pub(super) fn cut_off_too_early(instance: &Instance, found: &SearchResult) -> Option<String> {
    let cut_off = found.evidence.cut_off;
    let when = if cut_off.states > 0 && found.depth == 1 {
        "at its start"
    } else if instance.wants_answers() && cut_off.has_open_call && !cut_off.has_ended_call {
        "before a call returns"
    } else {
        return None;
    };
    Some(format!("the bound cuts off every run {when}: raise the bound"))
}
