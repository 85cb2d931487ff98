//! Stops and resumes the explorer's search, for which stateright has no function.
//!
//! A model that withheld its successors would end the search, but stateright would then report that
//! every property holds. So the thread of a stopped search blocks, and keeps its queue.

use std::sync::{Condvar, Mutex, MutexGuard};

use serde::Serialize;

/// What the user has last asked of the search. Only stateright knows whether it is complete.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum Phase {
    #[default]
    NotStarted,
    Running,
    Stopped,
}

/// The point that a search passes for each transition.
#[derive(Default)]
pub(super) struct Gate {
    phase: Mutex<Phase>,
    resumed: Condvar,
}

impl Gate {
    fn locked(&self) -> MutexGuard<'_, Phase> {
        self.phase.lock().expect("nothing here panics")
    }

    pub(super) fn phase(&self) -> Phase {
        *self.locked()
    }

    /// Notes that the search starts, or resumes it.
    pub(super) fn run(&self) {
        *self.locked() = Phase::Running;
        self.resumed.notify_all();
    }

    /// Stops a running search at its next transition.
    pub(super) fn stop(&self) {
        let mut phase = self.locked();
        if *phase == Phase::Running {
            *phase = Phase::Stopped;
        }
    }

    /// Blocks while the search is stopped.
    pub(super) fn pass(&self) {
        drop(self.resumed.wait_while(self.locked(), |phase| *phase == Phase::Stopped));
    }
}
