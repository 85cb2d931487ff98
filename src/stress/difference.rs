//! Why a test that passes natively fails under every seed.

use std::fmt::{self, Display};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::{Duration, SystemTime};

use seedbed_supervisor::local::Denied;
use serde::Serialize;

use crate::simulation::machine::Machine;
use crate::simulation::{Simulation, Trace};

/// What the wall clock of a simulation shows at its start, since 1970.
const EPOCH: Duration = Duration::from_secs(1_700_000_000);

/// The likely cause of a difference between the simulation and the host.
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
        f.write_str("likely cause: ")?;
        match self {
            Cause::Date => {
                f.write_str("the simulated date is in November 2023. It passes with today's")
            }
            Cause::Processors(count) => write!(f, "it sees 2 processors, and passes with {count}"),
            Cause::OtherMachine(address) => {
                write!(f, "it sends to {address}, and no packet leaves the simulation")
            }
            Cause::RefusedCall(name) => write!(f, "the supervisor refuses its call of `{name}`"),
            Cause::HiddenFile(path) => write!(f, "the simulation has no {}", path.display()),
            Cause::BusyLoop => {
                f.write_str("a loop without a system call is far slower than natively")
            }
            Cause::Unknown => f.write_str(
                "computing takes no simulated time, threads take turns, files have no holes, and \
                 the servers and processes of your machine can't be reached",
            ),
        }
    }
}
