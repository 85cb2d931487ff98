//! The plan of a simulated run: all that it depends on, besides the test's files and variables.

use seedbed_programs::harness::date::Date;
use seedbed_programs::harness::period::PlannedFault;
use seedbed_programs::harness::plan::{self, PlannedCall};
use seedbed_programs::harness::preemptions::PlannedPreemption;
use seedbed_supervisor::{Preemption, Site};
use serde::{Deserialize, Serialize};

use super::clock::ClockFault;
use super::revision::Revision;
use crate::case::Case;

/// The calls of a plan are the names of the tests that run together, so a single test has none. Its
/// faults are those of the clock, and all its preemptions and delays are pending from the start.
/// Its seed also decides its addresses, its process ids and the time of day.
pub type Plan = plan::Plan<String, ClockFault, Extra>;

/// The parts that only the plan of an existing test has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Extra {
    pub revision: Revision,
    pub date: Date,
    /// How several tests share their process; `None` for a single test.
    pub sharing: Option<Sharing>,
}

/// How several tests run in one process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sharing {
    /// The number of tests that run at a time. With one, they keep libtest's order.
    pub threads: usize,
    /// If this is set, the threads switch before one in so many system calls.
    pub switch_odds: Option<u32>,
}

/// The plan of seed 0 of `case`. It has no preemption, and runs one test at a time.
pub fn baseline(case: &Case, date: Date) -> Plan {
    let sharing = case.id.is_together.then_some(Sharing { threads: 1, switch_odds: None });
    let extra = Extra { revision: Revision::default(), date, sharing };
    Plan { calls: calls_for(case.group.tests.clone()), ..Plan::empty(0, extra) }
}

fn calls_for(tests: Vec<String>) -> Vec<PlannedCall<String>> {
    tests.into_iter().map(|request| PlannedCall { time: 0, client: 0, request }).collect()
}

/// The names of the tests that `plan` runs together.
pub fn tests_of(plan: &Plan) -> Vec<String> {
    plan.calls.iter().map(|call| call.request.clone()).collect()
}

pub fn add_preemptions(plan: &mut Plan, all: impl IntoIterator<Item = Preemption>) {
    let planned = |preemption| PlannedPreemption { time: 0, node: 0, preemption };
    plan.preemptions.extend(all.into_iter().map(planned));
}

pub fn add_clock_faults(plan: &mut Plan, all: impl IntoIterator<Item = ClockFault>) {
    plan.faults.extend(all.into_iter().map(|fault| PlannedFault { begin: 0, end: None, fault }));
}

pub fn clock_faults(plan: &Plan) -> impl Iterator<Item = ClockFault> {
    plan.faults.iter().map(|planned| planned.fault)
}

/// A plan as files have it. The name of a kept trace has a digest of this JSON.
#[derive(Serialize, Deserialize)]
pub struct StoredPlan {
    seed: u64,
    preemptions: Vec<PlannedPreemption>,
    busy_loops: Vec<Site>,
    #[serde(default = "Revision::first")]
    revision: Revision,
    #[serde(default)]
    date: Date,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    clock: Vec<ClockFault>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    tests: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    sharing: Option<Sharing>,
}

impl From<Plan> for StoredPlan {
    fn from(plan: Plan) -> StoredPlan {
        let clock = clock_faults(&plan).collect();
        let tests = tests_of(&plan);
        let Plan { seed, preemptions, busy_loops, extra, .. } = plan;
        let Extra { revision, date, sharing } = extra;
        StoredPlan { seed, preemptions, busy_loops, revision, date, clock, tests, sharing }
    }
}

impl From<StoredPlan> for Plan {
    fn from(stored: StoredPlan) -> Plan {
        let StoredPlan { seed, preemptions, busy_loops, revision, date, clock, tests, sharing } =
            stored;
        let empty = Plan::empty(seed, Extra { revision, date, sharing });
        let mut plan = Plan { calls: calls_for(tests), preemptions, busy_loops, ..empty };
        add_clock_faults(&mut plan, clock);
        plan
    }
}
