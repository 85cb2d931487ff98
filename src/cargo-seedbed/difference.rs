//! Why a test that passes natively fails under every seed.

use std::fmt::{self, Display};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::{Duration, SystemTime};

use seedbed_supervisor::local::Denied;
use serde::Serialize;

use crate::kind::Trace;
use crate::simulation::Simulation;
use crate::simulation::machine::Machine;

/// What the wall clock of a simulation shows at its start, since 1970.
const EPOCH: Duration = Duration::from_secs(1_700_000_000);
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
    OtherMachine(SocketAddr),
    RefusedCall(&'static str),
    HiddenFile(PathBuf),
    BusyLoop,
    Unknown,
}

impl Cause {
    /// Runs `failure` on machines that are more like the host, and looks at what it was denied.
    pub fn of(simulation: &Simulation, failure: &Trace) -> Cause {
        let passes = |change: &dyn Fn(&mut Machine<'_>)| {
            let mut machine = simulation.machine();
            change(&mut machine);
            machine.run(&failure.plan).is_ok_and(|record| record.stop.is_none())
        };
        let today = (SystemTime::UNIX_EPOCH + EPOCH).elapsed().unwrap_or_default();
        let cores = std::thread::available_parallelism().map_or(1, |it| it.get().min(64) as u8);
        match (failure.run.unreachable, failure.run.denied.last()) {
            _ if passes(&|machine| machine.date = today.as_nanos() as i64) => Cause::Date,
            _ if passes(&|machine| machine.processors = cores) => Cause::Processors(cores),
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
                "likely cause: the simulated date is in November 2023. It passes with today's",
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
