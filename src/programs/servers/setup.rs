//! The `setup` of nodes, which runs once for a whole test. Each run starts from the folders that it
//! leaves.
//!
//! A setup runs under the supervisor, so it leaves the same files each time. Its machine reaches no
//! other, and its clock shows two days before that of the runs.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use seedbed_supervisor::Failure;
use seedbed_supervisor::local::{Devices, LocalProcess, OutsideFiles, Tracer, with_tracer};
use seedbed_supervisor::network::Interface;
use seedbed_support::digest::digest_of;
use seedbed_support::interrupt::interrupted;

use super::cluster::Cluster;
use super::host::{self, Commands, Prepared};
use super::revision::Revision;
use crate::harness::limits::Limits;
use crate::harness::scratch;
use crate::harness::time::{NANOSECONDS, SECOND};

/// The simulated seconds that a setup may take.
const SECONDS_MAX: u64 = 600;
/// The nanoseconds by which the wall clock of a setup is ahead.
const CLOCK_OFFSET: i64 = -2 * 86_400 * 1_000_000_000;
/// The bytes of a setup's output that are kept for the message of an error.
const LOG_MAX: usize = 100_000;

/// Runs the setups of all nodes; `None` if no node has one.
pub fn run_all(
    cluster: &Cluster,
    commands: &Commands,
    limits: Limits,
) -> Result<Option<Prepared>, String> {
    if cluster.nodes.iter().all(|node| node.setup.is_none()) {
        return Ok(None);
    }
    let folder = scratch::folder().map_err(|error| format!("no setup can run: {error}"))?;
    let run_each = |tracer: &Tracer| {
        let outside = OutsideFiles::new(folder.path());
        let setup = Setup { cluster, commands, limits, tracer, folder: folder.path(), outside };
        let mut inputs = BTreeSet::new();
        for (index, node) in cluster.nodes.iter().enumerate() {
            let Some(command) = &node.setup else { continue };
            let loaded = setup.run(index, command);
            inputs.extend(loaded.map_err(|why| format!("the setup of {} {why}", node.name))?);
        }
        inputs.retain(|path: &PathBuf| !path.starts_with(folder.path()));
        Ok::<_, String>((inputs, setup.outside.written()))
    };
    let (inputs, outside_writes) = with_tracer(run_each)
        .map_err(|error| format!("the supervisor can't be started: {error}"))??;
    Ok(Some(Prepared { folder, inputs, outside_writes }))
}

/// What the setups of all nodes share.
struct Setup<'a> {
    cluster: &'a Cluster,
    commands: &'a Commands,
    limits: Limits,
    tracer: &'a Tracer,
    folder: &'a Path,
    outside: OutsideFiles,
}

impl Setup<'_> {
    /// Runs the setup `command` of the node `index`, and returns the files that it has loaded. The
    /// error completes a sentence about the setup.
    fn run(&self, index: usize, command: &[String]) -> Result<BTreeSet<PathBuf>, String> {
        let (node, cannot_start) =
            (&self.cluster.nodes[index], |error| format!("can't be started: {error}"));
        let (folder, namespace) =
            host::prepare(self.cluster, node, (self.folder, None), Revision::LATEST)
                .map_err(cannot_start)?;
        let mut launch =
            self.commands.launch(self.cluster, (index, command), &folder, Revision::LATEST);
        launch.seed = digest_of(&("setup", index as u64));
        (launch.memory_max, launch.cpu_max) = (self.limits.memory_max, self.limits.of_step(true));
        let interface = Interface::new(node.address, launch.seed);
        let devices = Devices {
            interface: Some(interface.clone()),
            namespace: Some(namespace.clone()),
            outside: Some(self.outside.clone()),
            ..Devices::default()
        };
        let mut process = self.tracer.spawn_with(&launch, devices).map_err(cannot_start)?;
        process.set_clock_offset(CLOCK_OFFSET);
        run_to_exit(&mut process, &interface).map(|()| namespace.inputs())
    }
}

/// Steps `process` until it exits with 0. The error completes a sentence about the process.
fn run_to_exit(process: &mut LocalProcess, interface: &Interface) -> Result<(), String> {
    let (mut now, mut log) = (0, String::new());
    while !interrupted() {
        interface.advance_to(now);
        let output = process.step(now);
        interface.take_sent();
        log.extend(output.stdout.iter().flat_map(|line| [line, "\n"]).chain([&*output.stderr]));
        log.drain(..log.floor_char_boundary(log.len().saturating_sub(LOG_MAX)));
        let next = output.wake.into_iter().chain(interface.next_timer()).min();
        let how =
            match (&output.failure, next.filter(|it| *it < SECONDS_MAX * SECOND * NANOSECONDS)) {
                (Some(Failure::Exited(0)), _) => return Ok(()),
                (Some(failure), _) => failure.to_string(),
                (None, Some(next)) => {
                    now = next;
                    continue;
                }
                (None, None) => format!("does not exit within {SECONDS_MAX} s"),
            };
        let denials = host::denials(output.denials.iter().map(|denial| &denial.what));
        return Err(format!("{how}. {denials}{}", host::log_tail(&Vec::from_iter(log.lines()))));
    }
    Err("is interrupted".to_owned())
}
