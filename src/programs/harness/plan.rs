//! The plan of a run, which is all that the run depends on, besides the test and its programs.

use std::collections::BTreeSet;

use seedbed_supervisor::Site;
use seedbed_support::small::by_insertion;
use serde::{Deserialize, Serialize};

use super::aim::Aims;
use super::period::{Period, PlannedFault};
use super::preemptions::PlannedPreemption;
use super::time::Time;

/// A call that a plan schedules, with a request of the type `R`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlannedCall<R> {
    pub time: Time,
    /// The client that makes the call. Unless the plan pins clients, an idle one may stand in for
    /// it.
    pub client: usize,
    pub request: R,
}

/// The timed calls, faults and preemptions of one run. Its times count from the beginning of the
/// load.
///
/// A kind of test has its own requests `R`, its own faults `F`, and further parts `X`. It also has
/// its own stored form, because the name of a kept trace has a digest of that JSON.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plan<R, F, X> {
    /// The seed of all random choices that the run makes while it executes the plan: latencies,
    /// power losses, the order of threads, and random bytes.
    pub seed: u64,
    /// The length of the load: no planned call or fault is later.
    pub duration: Time,
    pub calls: Vec<PlannedCall<R>>,
    /// Whether a call waits while its client is busy. Otherwise the next idle client makes the
    /// call, and the call is left out if no client is idle.
    pub pins_clients: bool,
    pub faults: Vec<PlannedFault<F>>,
    pub aims: Aims,
    pub preemptions: Vec<PlannedPreemption>,
    /// An instruction of each loop in which a time slice ends without a system call.
    pub busy_loops: Vec<Site>,
    pub extra: X,
}

impl<R, F, X> Plan<R, F, X> {
    /// A plan without calls, faults and preemptions.
    pub fn empty(seed: u64, extra: X) -> Self {
        Plan {
            seed,
            duration: 0,
            calls: Vec::new(),
            pins_clients: false,
            faults: Vec::new(),
            aims: Aims::default(),
            preemptions: Vec::new(),
            busy_loops: Vec::new(),
            extra,
        }
    }

    /// The number of random and aimed faults.
    pub fn fault_count(&self) -> usize {
        self.faults.len() + self.aims.faults.len()
    }

    /// Whether a thread is preempted at an instruction, which only a coverage run can find again.
    pub fn has_sites(&self) -> bool {
        self.preemptions.iter().any(|planned| planned.preemption.site.is_some())
    }

    /// The times at which something is planned, with the beginning and the end of the load.
    pub fn times(&self) -> BTreeSet<Time> {
        let mut times: BTreeSet<_> = by_insertion([0, self.duration]);
        times.extend(self.calls.iter().map(|call| call.time));
        times.extend(self.faults.iter().flat_map(PlannedFault::times));
        times.extend(self.aims.times());
        times.extend(self.preemptions.iter().map(|preemption| preemption.time));
        times
    }

    /// Removes a period from the plan, with all that lies within it. Everything later happens
    /// earlier.
    pub fn remove_time(&mut self, period: &Period) {
        period.remove_from_events(&mut self.calls, |call| &mut call.time);
        period.remove_from_events(&mut self.preemptions, |preemption| &mut preemption.time);
        period.remove_from_faults(&mut self.faults);
        self.aims.remove_time(period);
        self.duration = period.moved(self.duration);
    }
}

impl<R: Clone, F: Clone, X: Clone> Plan<R, F, X> {
    /// A copy of the plan with this `change`.
    pub fn with(&self, change: impl FnOnce(&mut Self)) -> Self {
        let mut copy = self.clone();
        change(&mut copy);
        copy
    }
}
