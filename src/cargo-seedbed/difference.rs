//! Why a test that passes natively fails under nearly every seed.

use std::fmt::{self, Display};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::SystemTime;

use seedbed_programs::harness::date::Date;
use seedbed_programs::harness::time::SECOND;
use seedbed_supervisor::local::Denied;
use seedbed_supervisor::{DelayPoint, Preemption};
use serde::Serialize;

use crate::kind::Trace;
use crate::simulation::Simulation;
use crate::simulation::plan::{self, Plan};

/// The most events of each kind that are delayed, to see whether a failure needs a fast machine.
const DELAYS_MAX: u32 = 4;
const UNKNOWN: &str = "the cause is not known";

/// What is known of a difference between the simulation and the host. Only a run that passes
/// without a difference shows that it is the likely cause. The others have merely been observed.
#[derive(Serialize)]
#[serde(rename_all = "kebab-case", tag = "kind", content = "subject")]
pub enum Cause {
    /// The test passes with today's date.
    Date,
    /// The test passes with the host's number of processors.
    Processors(u8),
    /// The test passes if its work takes time.
    Speed,
    OtherMachine(SocketAddr),
    RefusedCall(&'static str),
    HiddenFile(PathBuf),
    BusyLoop,
    Unknown,
}

impl Cause {
    /// Runs `failure` on machines that are more like the host, and looks at what it was denied.
    pub fn of(simulation: &Simulation, failure: &Trace) -> Cause {
        let passes = |plan: &Plan, processors: Option<u8>| {
            let mut machine = simulation.machine();
            machine.processors = processors.unwrap_or(machine.processors);
            machine.run(plan).is_ok_and(|record| record.stop.is_none())
        };
        let today = failure.plan.with(|plan| plan.extra.date = Date::from(SystemTime::now()));
        let cores = std::thread::available_parallelism().map_or(1, |it| it.get().min(64) as u8);
        let mut slower =
            [DelayPoint::Start, DelayPoint::ClockReading].into_iter().flat_map(|point| {
                (0..failure.run.usage.passes_of(point).min(DELAYS_MAX)).map(move |skips| {
                    let delay = Preemption::delay_at(point, skips, SECOND as u32);
                    failure.plan.with(|plan| plan::add_preemptions(plan, [delay]))
                })
            });
        match (failure.run.unreachable, failure.run.denied.last()) {
            _ if passes(&today, None) => Cause::Date,
            _ if passes(&failure.plan, Some(cores)) => Cause::Processors(cores),
            _ if slower.any(|plan| passes(&plan, None)) => Cause::Speed,
            (Some(address), _) => Cause::OtherMachine(address),
            (_, Some(Denied::Call(name))) => Cause::RefusedCall(name),
            (_, Some(Denied::File(path))) => Cause::HiddenFile(path.clone()),
            _ if !failure.plan.busy_loops.is_empty() => Cause::BusyLoop,
            _ => Cause::Unknown,
        }
    }
}

impl Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Cause::Date => f.write_str(
                "likely cause: the simulated date. It passes with today's, which `--date` can set",
            ),
            Cause::Speed => f.write_str(
                "likely cause: computing takes no simulated time. It passes if its work is delayed",
            ),
            Cause::Processors(count) => {
                write!(f, "likely cause: it sees 2 processors, and passes with {count}")
            }
            Cause::OtherMachine(address) => {
                write!(f, "{UNKNOWN}. It sends to {address}, and no packet leaves the simulation")
            }
            Cause::RefusedCall(name) => {
                write!(f, "{UNKNOWN}. Before it fails, the supervisor refuses its call of `{name}`")
            }
            Cause::HiddenFile(path) => {
                let path = path.display();
                write!(f, "{UNKNOWN}. Before it fails, it misses {path}, which your machine has")
            }
            Cause::BusyLoop => write!(
                f,
                "{UNKNOWN}. It has a loop without a system call, which is far slower than natively"
            ),
            Cause::Unknown => {
                write!(f, "{UNKNOWN}. docs/reference/existing-tests.md says what a test sees")
            }
        }
    }
}
