//! The life of a node: its starts, its steps, and its end.

use std::collections::BTreeSet;
use std::hash::Hash;
use std::path::{Path, PathBuf};

use seedbed_supervisor::disk::Disk;
use seedbed_supervisor::local::{Devices, LocalProcess, Namespace};
use seedbed_supervisor::network::Interface;
use seedbed_support::digest::digest_of;

use super::{Due, Pending, Progress, Simulation, Stop, Test};
use crate::harness::random::Random;
use crate::harness::settings::Nemesis;
use crate::harness::time::{MILLISECOND, NANOSECONDS, Time};
use crate::servers::cluster::{Node, Role};
use crate::servers::faults::Fault;
use crate::servers::file::FileSystem;
use crate::servers::host;
use crate::servers::run::Event;

/// The longest random delay of a node's first start.
const START_SPAN: Time = 100 * MILLISECOND;
/// The cost of starting a node for the budget of shrinking, in steps.
const START_WORK: u64 = 500;

/// The amount of output of all nodes at which a run ends as incomplete.
const RECORDED_BYTES_MAX: usize = 200_000_000;

/// The simulated machine of one node: its process, its devices, and the state of its life cycle.
pub struct Machine {
    /// The node's process; `None` while the node is down. This field comes first, so that the
    /// process is dropped before the devices.
    pub process: Option<LocalProcess>,
    /// The network interface; `None` before the first start, and while the machine has no power.
    pub interface: Option<Interface>,
    pub disk: Disk,
    /// The host name and the mounts that the node sees.
    pub namespace: Namespace,
    /// The real path of the node's own folder.
    pub folder: PathBuf,
    /// How often the node's process has been started.
    pub starts: u64,
    /// Whether the node's first start has been scheduled.
    is_scheduled: bool,
    /// Whether the node has exited for good.
    pub has_left: bool,
    /// Whether the server has been ready at any time in the run.
    pub has_been_ready: bool,
    /// Whether the server has logged the text of its `ready` at any time in the run.
    pub has_logged_readiness: bool,
    /// The scheduled event by which the server must be ready; `None` unless it is yet to get ready.
    pub ready_timeout: Option<Due>,
    /// The scheduled event at which the node takes its next step.
    wake: Option<Due>,
    /// The scheduled event at which the next timer of the node's TCP is due.
    pub timer: Option<Due>,
    /// What the node has written to standard error since the last line of its log.
    pub unfinished_line: String,
    /// A system call that the supervisor has refused in the node's latest step.
    pub unsupported_call: Option<&'static str>,
    /// All system calls of the node that the supervisor has refused, for error messages.
    pub refused_calls: BTreeSet<&'static str>,
}

impl Machine {
    pub fn new(test: &Test, node: &Node, run: &Path) -> std::io::Result<Machine> {
        let (folder, namespace) = host::prepare(&test.cluster, node, run)?;
        let mut targets = test.cluster.targets.nodes.iter();
        let may_lose_power = test.settings.nemesis.contains(&Nemesis::PowerLoss)
            && targets.any(|target| test.cluster.name_of(*target) == node.name);
        let disk = match test.cluster.file_system {
            _ if !may_lose_power => Disk::without_power_loss(),
            FileSystem::Posix => Disk::new(&folder)?,
            FileSystem::Journaled => Disk::new(&folder)?.with_journaled_names(),
        };
        Ok(Machine {
            process: None,
            interface: None,
            disk,
            namespace,
            folder,
            starts: 0,
            is_scheduled: false,
            has_left: false,
            has_been_ready: false,
            has_logged_readiness: false,
            ready_timeout: None,
            wake: None,
            timer: None,
            unfinished_line: String::new(),
            unsupported_call: None,
            refused_calls: BTreeSet::new(),
        })
    }
}

impl Simulation<'_> {
    /// Schedules the start of the servers that wait for no other server, or begins the load if all
    /// servers are ready.
    pub(super) fn start_next_servers(&mut self) {
        let is_ready = |node: &usize| self.machines[*node].has_been_ready;
        let servers = 0..self.cluster.clients().start;
        if servers.clone().all(|node| is_ready(&node)) {
            return self.begin_load();
        }
        let is_next = |node: &usize| {
            let server = self.cluster.nodes[*node].server();
            !self.machines[*node].is_scheduled
                && server.is_some_and(|it| it.after.iter().all(is_ready))
        };
        for node in Vec::from_iter(servers.filter(is_next)) {
            self.schedule_first_start(node);
        }
    }

    pub(super) fn schedule_first_start(&mut self, node: usize) {
        self.machines[node].is_scheduled = true;
        let delay = Random::new(self.plan.seed, ("start", node as u64)).below(START_SPAN);
        self.schedule(self.now + delay, Pending::Start { node });
    }

    fn has(&self, fault: &Fault) -> bool {
        self.faults.contains(&fault)
    }

    pub(super) fn is_running(&self, node: usize) -> bool {
        self.machines[node].process.is_some() && !self.has(&Fault::Pause(node))
    }

    /// Starts a node, as far as its faults allow.
    pub(super) fn start(&mut self, node: usize) -> Progress {
        if !self.machines[node].is_scheduled || self.has(&Fault::PowerLoss(node)) {
            return Ok(());
        }
        let is_crashed = self.has(&Fault::Crash(node));
        let (machine, definition) = (&mut self.machines[node], &self.cluster.nodes[node]);
        let seed = digest_of(&(self.plan.seed, node as u64, machine.starts));
        machine.interface.get_or_insert_with(|| Interface::new(definition.address, seed));
        if is_crashed || machine.process.is_some() || machine.has_left {
            return Ok(());
        }
        let mut launch = self.commands.launch(self.cluster, node, &machine.folder);
        (launch.seed, launch.memory_max) = (seed, self.test.memory_max);
        let devices = Devices {
            disk: Some(machine.disk.clone()),
            interface: machine.interface.clone(),
            namespace: Some(machine.namespace.clone()),
        };
        let unusable =
            |error| Stop::Unusable(format!("{} can't be started: {error}", definition.name));
        machine.process = Some(self.tracer.spawn_with(&launch, devices).map_err(unusable)?);
        machine.starts += 1;
        self.work += START_WORK;
        if self.machines[node].starts > 1 {
            self.record(Event::Restart { node });
        }
        self.await_readiness(node);
        if definition.server().is_none() {
            self.schedule(self.now, Pending::Continue { client: node });
        }
        self.set_clock(node);
        Ok(())
    }

    /// Kills a node's processes. The node's machine closes their sockets, if it still has power.
    pub(super) fn kill(&mut self, node: usize) {
        self.machines[node].process = None;
        let (wake, timeout) =
            (self.machines[node].wake.take(), self.machines[node].ready_timeout.take());
        self.queue.cancel(wake);
        self.queue.cancel(timeout);
        self.flush_log(node);
        self.serve_interface(node, None);
        self.abandon_calls(node);
    }

    /// Makes a running node take a step at `time`, unless it takes one earlier.
    pub(super) fn wake_by(&mut self, node: usize, time: Time) {
        let planned = self.machines[node].wake;
        if self.is_running(node) && planned.is_none_or(|due| due.time > time) {
            self.queue.cancel(planned);
            self.machines[node].wake = Some(self.schedule(time, Pending::Wake { node }));
        }
    }

    pub(super) fn step(&mut self, node: usize) -> Progress {
        let is_running = self.is_running(node);
        let machine = &mut self.machines[node];
        machine.wake = None;
        let Some(process) = machine.process.as_mut().filter(|_| is_running) else { return Ok(()) };
        let output = process.step(self.now * NANOSECONDS);
        machine.unsupported_call = output.unsupported_call;
        machine.refused_calls.extend(&output.refused_calls);
        self.work += 1;
        if !output.stdout.is_empty() || !output.stderr.is_empty() {
            (self.now, node as u64, &output.stdout, &output.stderr).hash(&mut self.digest);
        }
        self.log_text(node, &output.stderr);
        for line in output.stdout {
            self.recorded_bytes += line.len();
            match self.cluster.nodes[node].role {
                Role::Server(_) => self.log_line(node, &line),
                _ => self.take_event(node, &line)?,
            }
        }
        if output.failure.is_none() || self.machines[node].starts == 1 {
            self.note_readiness(node);
        }
        if let Some(failure) = output.failure {
            // A server that exits at each start gains no further time to get ready.
            let timeout = self.machines[node].ready_timeout.take();
            self.kill(node);
            self.machines[node].ready_timeout = timeout;
            return self.note_exit(node, &failure);
        } else if self.recorded_bytes > RECORDED_BYTES_MAX {
            let megabytes = RECORDED_BYTES_MAX / 1_000_000;
            return Err(Stop::TooLarge(format!("the nodes print more than {megabytes} MB")));
        }
        self.serve_interface(node, None);
        if let Some(wake) = output.wake {
            self.wake_by(node, wake.div_ceil(NANOSECONDS));
        }
        Ok(())
    }
}
