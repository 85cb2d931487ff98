//! The `setup` of nodes, which runs once for a whole test. Each run starts from the folders that it
//! leaves.
//!
//! A setup runs under the supervisor, so it leaves the same files each time. Its machine reaches no
//! other, and its clock shows two days before that of the runs.

use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

use seedbed_supervisor::Failure;
use seedbed_supervisor::local::{Devices, OutsideFiles, Tracer, with_tracer};
use seedbed_supervisor::network::Interface;
use seedbed_support::digest::digest_of;

use super::closures::{BEFORE_CLOSURE, Report};
use super::cluster::Cluster;
use super::host::{self, Commands, Prepared};
use super::program::Program;
use super::revision::Behaviours;
use crate::harness::limits::Limits;
use crate::harness::one_shot::{Ending, GO_ON, RunLimit, run_to_exit};
use crate::harness::scratch;

/// For how long a setup may run.
const RUN_LIMIT: RunLimit = RunLimit { seconds: 600, steps: u64::MAX };
/// The nanoseconds by which the wall clock of a setup is ahead.
const CLOCK_OFFSET: i64 = -2 * 86_400 * 1_000_000_000;

/// Runs the setups of all nodes for a test with these `behaviours`; `None` if no node has one.
pub fn run_all(
    cluster: &Cluster,
    commands: &Commands,
    limits: Limits,
    behaviours: Behaviours,
) -> Result<Option<Prepared>, String> {
    if cluster.nodes.iter().all(|node| node.setup.is_none()) {
        return Ok(None);
    }
    let behaviours = behaviours.revision_of_setups.behaviours();
    let folder = scratch::folder().map_err(|error| format!("no setup can run: {error}"))?;
    let mut prepared = Prepared {
        folder,
        inputs: BTreeSet::new(),
        outside_writes: Default::default(),
        supervisor_failure: None,
    };
    let folder = prepared.folder.path();
    let run_each = |tracer: &Tracer| {
        let outside = OutsideFiles::new(folder);
        let setup = Setup { cluster, commands, limits, behaviours, tracer, folder, outside };
        for (index, node) in cluster.nodes.iter().enumerate() {
            let Some(program) = &node.setup else { continue };
            let sentence = |rest| format!("the setup of {} {rest}", node.name);
            let ending = setup.run(index, program, &mut prepared.inputs).map_err(sentence)?;
            if let Some(Failure::Unsupervised(_)) = ending.failure {
                prepared.supervisor_failure = Some(sentence(ending.clause()));
                break;
            } else if !ending.is_success() {
                return Err(sentence(ending.explanation()));
            }
        }
        prepared.inputs.retain(|path| !path.starts_with(folder));
        prepared.outside_writes = setup.outside.written();
        Ok(())
    };
    with_tracer(run_each)
        .map_err(|error| format!("the supervisor can't be started: {error}"))??;
    Ok(Some(prepared))
}

/// What the setups of all nodes share.
struct Setup<'a> {
    cluster: &'a Cluster,
    commands: &'a Commands,
    limits: Limits,
    behaviours: Behaviours,
    tracer: &'a Tracer,
    folder: &'a Path,
    outside: OutsideFiles,
}

impl Setup<'_> {
    /// Runs the setup `program` of the node `index`, and adds the files that it loads to `inputs`.
    /// The error completes a sentence about the setup.
    fn run(
        &self,
        index: usize,
        program: &Program,
        inputs: &mut BTreeSet<PathBuf>,
    ) -> Result<Ending, String> {
        let node = &self.cluster.nodes[index];
        let cannot_start = |error| format!("can't be started: {error}");
        let (folder, namespace) =
            host::prepare(self.cluster, node, (self.folder, None), self.behaviours)
                .map_err(cannot_start)?;
        let mut launch =
            self.commands.launch(self.cluster, (index, program), &folder, self.behaviours);
        launch.seed = digest_of(&("setup", index as u64));
        launch.memory_max = self.limits.memory_max;
        launch.cpu_max = self.limits.of_step(true);
        let interface = Interface::new(node.address, launch.seed);
        let devices = Devices {
            interface: Some(interface.clone()),
            namespace: Some(namespace.clone()),
            outside: Some(self.outside.clone()),
            ..Devices::default()
        };
        let mut process = match self.tracer.spawn_with(&launch, devices) {
            Ok(process) => process,
            Err(error) => return Ending::of_start(error, RUN_LIMIT).map_err(cannot_start),
        };
        process.set_clock_offset(self.cluster.date.offset() + CLOCK_OFFSET);
        let mut has_begun = !program.is_closure();
        let mut panic = None;
        let ending = run_to_exit((&mut process, &interface), RUN_LIMIT, &mut |output| {
            // The standard output of a closure has only its reports, and the lines of libtest.
            for line in output.stdout.extract_if(.., |_| program.is_closure()) {
                match serde_json::from_str(&line) {
                    Ok(Report::Start) => has_begun = true,
                    Ok(Report::Panic(reported)) => panic = Some(reported),
                    _ => {}
                }
            }
            if panic.is_some() { Ok(ControlFlow::Break(())) } else { GO_ON }
        })
        .map_err(|why| format!("is {why}"))?;
        if let Some(panic) = panic {
            return Err(panic.to_string());
        } else if ending.is_success() && !has_begun {
            return Err(format!("exits {BEFORE_CLOSURE}"));
        }
        inputs.extend(namespace.inputs());
        Ok(ending)
    }
}
