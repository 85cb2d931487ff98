//! The calls of the final phase, and the conditions on the system under which they begin.

use crate::protocol::{Marker, NodeId};

use super::instance::Instance;
use super::machine::FinalCall;
use super::read_set::Part;
use super::{Status, System};

/// The mark that the first final call emits. Monitors can observe it, and a result is vacuous if no
/// run has it.
pub const FINAL_PHASE: Marker<()> = Marker::new("the final phase begins");

impl Instance {
    /// Whether runs end with final calls.
    #[doc(hidden)]
    pub fn has_final_phase(&self) -> bool {
        self.machine.final_calls() > 0 && self.settings().final_phase != Some(false)
    }

    /// Whether to wait is a way to settle. Without bounds on delays, the model may let any time
    /// pass while nothing arrives. A protocol that is only simulated has no model.
    pub(crate) fn can_delay_final_phase(&self) -> bool {
        self.delay_bounds().is_some() || !self.machine.keeps_states()
    }

    /// After how many calm ticks the final phase may begin; `None` if it begins at quiescence.
    pub(crate) fn final_delay(&self) -> Option<u32> {
        let units = self.settings().final_delay.unwrap_or(0);
        (units > 0 && self.can_delay_final_phase()).then(|| self.ticks(units))
    }
}

impl System {
    /// The number of final calls so far.
    pub(crate) fn final_calls_made(&self) -> usize {
        self.seen.note(Part::Calls);
        self.clients.iter().map(|client| usize::from(client.finals_made)).sum()
    }

    /// Whether the run has yet to make a final call.
    pub(crate) fn has_final_calls_left(&self) -> bool {
        let instance = &self.instance;
        instance.has_final_phase() && self.final_calls_made() < instance.machine.final_calls()
    }

    /// The next final call, if all earlier calls have ended and no fault is in effect.
    pub(crate) fn next_final_call(&self) -> Option<FinalCall> {
        if !self.has_final_calls_left() || !self.is_calm() {
            return None;
        }
        self.instance.machine.final_call(self.final_calls_made())
    }

    /// Whether the final phase has not begun, and only the settling of the system is missing.
    pub(crate) fn awaits_final_phase(&self) -> bool {
        self.has_final_calls_left() && self.final_calls_made() == 0 && self.is_calm()
    }

    /// Whether all clients are done, and every fault that can end has ended.
    fn is_calm(&self) -> bool {
        let is_recovered =
            |node| self.node(node).status == Status::Up || self.is_permanently_down(node);
        (0..self.clients.len()).all(|client| !self.unfinished(client))
            && NodeId::all(self.instance.nodes()).all(is_recovered)
            && (self.partition.is_none() || self.instance.settings().lasting)
    }
}
