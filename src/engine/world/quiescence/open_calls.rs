//! What becomes of clients that are not done, if nothing fails any more.

use crate::world::base::{CALLS_RETURN, Cause, Finding};
use crate::world::state::World;
use crate::world::system::{Status, System};

use super::Restless;

/// Rounds in which a client may go on. Then it is not known whether one will.
const ROUNDS: usize = 64;

/// Whether the clients of a world make progress if no further fault happens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[doc(alias = "progress")]
pub enum Prospect {
    /// A client makes a call, or a call returns.
    GoesOn,
    /// The world becomes quiescent, and every open call waits for ever.
    Stuck,
    /// There is a run that repeats a state, and no call returns in it.
    Repeats,
    /// It is not known whether a client makes progress.
    Unclear,
}

impl System {
    /// Whether a client has a call to make. If its node never joins, it waits for ever.
    pub fn may_call(&self) -> bool {
        let mut next = (0..self.clients.len()).filter_map(|client| self.next_node(client));
        next.any(|node| self.node(node).status != Status::Absent)
    }

    /// Whether a client has a call to make, or an open one if `calls_must_return`.
    pub fn has_client_to_go_on(&self, calls_must_return: bool) -> bool {
        self.may_call() || calls_must_return && self.is_called()
    }
}

impl World {
    /// Whether the clients that are not done make progress if no further fault happens.
    #[doc(alias = "progress")]
    pub fn prospect(&self) -> Prospect {
        let clients = &self.system.clients;
        if self.system.may_call() {
            return Prospect::GoesOn;
        }
        let goes_on = |world: &World| world.system.clients != *clients;
        let prospect = |end: Result<World, Restless>| match end {
            Ok(end) if goes_on(&end) => Prospect::GoesOn,
            Ok(_) => Prospect::Stuck,
            Err(Restless::ForEver) if self.may_repeat_by_chance() => Prospect::Unclear,
            Err(Restless::ForEver) => Prospect::Repeats,
            Err(Restless::Undecided) => Prospect::Unclear,
        };
        let hangs = |prospect| matches!(prospect, Prospect::Stuck | Prospect::Repeats);
        let first = prospect(self.come_to_rest(ROUNDS, |world, _| goes_on(world)).map(|it| it.0));
        if !hangs(first) || !self.system.may_depend_on_time() {
            return first;
        }
        for attempt in self.attempts_to_settle(ROUNDS, goes_on) {
            let prospect = prospect(attempt.end);
            if !hangs(prospect) || !attempt.depends_on_stopped_clocks {
                return prospect;
            }
        }
        Prospect::Unclear
    }

    /// The violation if calls are open and none of them returns, unless something fails again.
    pub fn calls_that_hang(&self) -> Option<Finding> {
        let open = self.system.clients.iter().filter_map(|client| client.open);
        let open: Vec<_> = open.map(|(call, node)| format!("{call} is open at {node}")).collect();
        let hangs =
            !open.is_empty() && matches!(self.prospect(), Prospect::Stuck | Prospect::Repeats);
        hangs.then(|| Finding::new(CALLS_RETURN, Cause::NoProgress, open.join(", ")))
    }
}

/// The violation in a world from which no run without faults answers any open call.
#[doc(hidden)]
pub fn unanswered_calls(world: &World) -> Finding {
    let open = world.system.clients.iter().filter_map(|client| client.open);
    let open = open.map(|(call, _)| call.to_string()).collect::<Vec<_>>().join(" or ");
    let reason = format!("after the last step, no run without faults answers {open}");
    Finding::new(CALLS_RETURN, Cause::Unanswered, reason)
}
