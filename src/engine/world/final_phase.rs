//! The final phase of a run: faults end, the system settles, and clients make the scenario's final
//! calls, one after the other.
//!
//! The phase has no action of its own. It begins with the first final call, which is enabled only
//! in a settled world. So every trace that has a final call also has the steps that led there, and
//! shrinking can't remove them.

use crate::protocol::{Marker, NodeId};

use super::verify::ROUNDS_TO_SETTLE;
use super::{Action, Disk, Instance, Interval, Op, Part, State, Status, System, World};

/// The mark that the first final call emits. Monitors can observe it, and a result is vacuous if no
/// run has it.
pub const FINAL_PHASE: Marker<()> = Marker::new("the final phase begins");

/// Why a run has no final phase although its clients are done.
pub(crate) const NEVER_SETTLES: &str = "the final phase does not begin, because the system does \
     not become quiescent: bound the delays of messages, and set `final_delay`";

/// A call of the final phase.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct FinalCall {
    /// The client that makes it.
    pub client: usize,
    /// The node that is called.
    pub node: NodeId,
    /// The operation.
    pub op: Op,
}

impl Instance {
    /// Whether runs end with final calls.
    #[doc(hidden)]
    pub fn has_final_phase(&self) -> bool {
        self.machine.final_calls() > 0 && self.schedule().final_phase != Some(false)
    }

    /// Whether to wait is a way to settle. Without bounds on delays, the model may let any time
    /// pass while nothing arrives. A protocol that is only simulated has no model.
    pub(crate) fn can_delay_final_phase(&self) -> bool {
        self.delay_bounds().is_some() || !self.machine.keeps_states()
    }

    /// After how many calm ticks the final phase may begin; `None` if it begins at quiescence.
    pub(crate) fn final_delay(&self) -> Option<u32> {
        let units = self.schedule().final_delay.unwrap_or(0);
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
            && (self.partition.is_none() || self.instance.params.lasting)
    }
}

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
    pub(super) fn never_settles(&self) -> bool {
        self.system.awaits_final_phase()
            && self.system.instance.final_delay().is_none()
            && self.settle(ROUNDS_TO_SETTLE).is_none()
    }

    /// Updates what is pending after an action in a world whose final phase had not begun.
    ///
    /// The countdown to the final phase is kept as the patience of client 0, which has no open call
    /// at that time. Each fault restarts it.
    pub(super) fn approach_final_phase(&mut self, action: &Action) {
        let World { system, waiting } = self;
        if system.final_calls_made() > 0 {
            // As at quiescence, no old copies of repeatable messages are left.
            waiting.flights.retain(|flight| !flight.wait.stands());
            waiting.patience.fill(None);
        } else if let Some(ticks) = system.instance.final_delay()
            && system.clients.first().is_some_and(|client| client.open.is_none())
        {
            let countdown = &mut waiting.patience[0];
            if !system.awaits_final_phase() {
                *countdown = None;
            } else if countdown.is_none() || action.is_fault() {
                *countdown = Some(Interval { lo: ticks, hi: Interval::FOREVER });
            }
        }
    }
}
