//! The plan of a simulated run: all that it depends on, besides the test's files and variables.

use std::convert::Infallible;

use seedbed_programs::harness::plan;
use seedbed_programs::harness::preemptions::PlannedPreemption;
use seedbed_supervisor::{Preemption, Site};
use serde::{Deserialize, Serialize};

use super::revision::Revision;

/// A test gets no calls and no faults, and all its preemptions are pending from the start. Its seed
/// also decides its process ids and the time of day.
pub type Plan = plan::Plan<Infallible, Infallible, Revision>;

/// A plan with the latest revision.
pub fn new(seed: u64, preemptions: Vec<Preemption>, busy_loops: &[Site]) -> Plan {
    let planned = |preemption| PlannedPreemption { time: 0, node: 0, preemption };
    let preemptions = preemptions.into_iter().map(planned).collect();
    Plan { preemptions, busy_loops: busy_loops.to_vec(), ..Plan::empty(seed, Revision::default()) }
}

/// The plan of seed 0, which has no preemption.
pub fn baseline() -> Plan {
    new(0, Vec::new(), &[])
}

/// A plan as files have it. The name of a kept trace has a digest of this JSON.
#[derive(Serialize, Deserialize)]
pub struct StoredPlan {
    seed: u64,
    preemptions: Vec<PlannedPreemption>,
    busy_loops: Vec<Site>,
    #[serde(default = "Revision::first")]
    revision: Revision,
}

impl From<Plan> for StoredPlan {
    fn from(Plan { seed, preemptions, busy_loops, extra, .. }: Plan) -> StoredPlan {
        StoredPlan { seed, preemptions, busy_loops, revision: extra }
    }
}

impl From<StoredPlan> for Plan {
    fn from(StoredPlan { seed, preemptions, busy_loops, revision }: StoredPlan) -> Plan {
        Plan { preemptions, busy_loops, ..Plan::empty(seed, revision) }
    }
}
