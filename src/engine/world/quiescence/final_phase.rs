//! The final phase of a run: faults end, the system settles, and clients make the scenario's final
//! calls, one after the other.
//!
//! The phase has no action of its own. It begins with the first final call, which is enabled only
//! in a settled world. So every trace that has a final call also has the steps that led there, and
//! shrinking can't remove them.

use crate::world::base::{Disk, Interval, State};
use crate::world::state::World;
use crate::world::system::FinalCall;

use super::ROUNDS_TO_SETTLE;

/// Why a run has no final phase although its clients are done.
pub(crate) const NEVER_SETTLES: &str = "the final phase does not begin, because the system does \
     not become quiescent: bound the delays of messages, and set `final_delay`";

impl World {
    /// The final call that a client can make now.
    pub(crate) fn enabled_final_call(&self, client: usize) -> Option<FinalCall> {
        let call = self.system.next_final_call().filter(|call| call.client == client)?;
        (self.system.final_calls_made() > 0 || self.has_settled()).then_some(call)
    }

    /// Whether the final phase may begin in a calm world.
    fn has_settled(&self) -> bool {
        match self.system.instance.final_delay() {
            Some(_) => self.waiting.patience[0].is_some_and(Interval::ready),
            None => self.is_quiescent(),
        }
    }

    /// Whether fair rounds reach quiescence without changing the state or the disk of any node.
    pub(crate) fn is_quiescent(&self) -> bool {
        let now = self.states_and_disks();
        let has_changed = |world: &World| world.states_and_disks() != now;
        // A round may list the enabled actions, and a final call among them would ask this again.
        // So the rounds run in a copy that has made all its final calls.
        let mut copy = self.clone();
        let final_calls = self.system.instance.machine.final_calls();
        copy.system.clients[0].finals_made = final_calls.try_into().expect("they are few");
        let end = copy.come_to_rest(ROUNDS_TO_SETTLE, |world, _| has_changed(world));
        end.is_ok_and(|(end, _)| !has_changed(&end))
    }

    fn states_and_disks(&self) -> Vec<(Option<State>, Disk)> {
        self.system.nodes.iter().map(|node| (node.state, node.disk())).collect()
    }

    /// Whether the final phase waits for a quiescent state that does not come.
    pub(crate) fn never_settles(&self) -> bool {
        self.system.awaits_final_phase()
            && self.system.instance.final_delay().is_none()
            && self.settle(ROUNDS_TO_SETTLE).is_none()
    }
}
