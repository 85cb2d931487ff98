//! The life of a node: its starts, its steps and its log, its faults, and its end.

use std::collections::BTreeSet;
use std::hash::Hash;
use std::path::{Path, PathBuf};

use seedbed::world::digest_of;
use seedbed_supervisor::Failure;
use seedbed_supervisor::disk::Disk;
use seedbed_supervisor::local::{Devices, LocalProcess, Namespace};
use seedbed_supervisor::network::Interface;
use seedbed_support::markup::shortened;

use super::{Due, Pending, Phase, Progress, Simulation, Stop, Test};
use crate::cluster::{STAYS_UP, WITHIN_LIMITS};
use crate::message::excerpt;
use crate::random::Random;
use crate::run::Violation;
use crate::servers::cluster::{Node, Role};
use crate::servers::faults::Fault;
use crate::servers::file::{FileSystem, OnExit};
use crate::servers::host;
use crate::servers::run::{Event, LogLine};
use crate::settings::Nemesis;
use crate::time::{self, MILLISECOND, NANOSECONDS, SECOND, Time};

pub const RECOVERS: &str = "servers get ready after a restart";

/// The nodes that start together do so within this time.
const START_SPAN: Time = 100 * MILLISECOND;
/// The time after which a server that may exit is started again.
const RESTART_DELAY: Time = SECOND;
/// The work of a start, in steps.
const START_WORK: u64 = 500;

const LINE_MAX: usize = 2_000;
const RECORDED_BYTES_MAX: usize = 200_000_000;
/// So many lines of a log follow the message of an error.
const TAIL: usize = 40;

pub struct Machine {
    /// It is dropped before the devices.
    pub process: Option<LocalProcess>,
    /// There is none before the first start, and without power.
    pub interface: Option<Interface>,
    pub disk: Disk,
    pub namespace: Namespace,
    folder: PathBuf,
    starts: u64,
    is_scheduled: bool,
    /// Whether it has exited for good.
    pub has_left: bool,
    has_been_ready: bool,
    has_logged_readiness: bool,
    /// It is present while a server is yet to get ready.
    pub ready_timeout: Option<Due>,
    wake: Option<Due>,
    pub timer: Option<Due>,
    unfinished_line: String,
    /// A system call that the supervisor has just refused.
    unsupported_call: Option<&'static str>,
    refused_calls: BTreeSet<&'static str>,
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

impl<'a> Simulation<'a> {
    /// Starts the servers that wait for no other one, or else the load if all are ready.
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

    /// Gives a server its time to get ready, unless that is running already.
    fn await_readiness(&mut self, node: usize) {
        let server = self.cluster.nodes[node].server();
        if let Some(server) = server.filter(|_| self.machines[node].ready_timeout.is_none()) {
            // Faults may keep a restarted server from getting ready.
            let calm = match self.phase {
                Phase::Load => self.run.origin + self.plan.duration,
                _ => self.now,
            };
            let due = self.schedule(calm + server.timeout, Pending::ReadyTimeout { node });
            self.machines[node].ready_timeout = Some(due);
        }
    }

    /// Kills a node's processes. Its machine closes their sockets, if it still has power.
    pub(super) fn kill(&mut self, node: usize) {
        self.machines[node].process = None;
        let (wake, timeout) =
            (self.machines[node].wake.take(), self.machines[node].ready_timeout.take());
        self.cancel(wake);
        self.cancel(timeout);
        self.flush_log(node);
        self.serve_interface(node, None);
        self.abandon_calls(node);
    }

    /// Makes a node take a step at this time, unless it takes one earlier.
    pub(super) fn wake_by(&mut self, node: usize, time: Time) {
        let planned = self.machines[node].wake;
        if self.is_running(node) && planned.is_none_or(|due| due.time > time) {
            self.cancel(planned);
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
            // A server that exits at each start gets no more time by that.
            let timeout = self.machines[node].ready_timeout.take();
            self.kill(node);
            self.machines[node].ready_timeout = timeout;
            return self.note_exit(node, &failure);
        } else if self.recorded_bytes > RECORDED_BYTES_MAX {
            let megabytes = RECORDED_BYTES_MAX / 1_000_000;
            return Err(Stop::Incomplete(format!("the nodes print more than {megabytes} MB")));
        }
        self.serve_interface(node, None);
        if let Some(wake) = output.wake {
            self.wake_by(node, wake.div_ceil(NANOSECONDS));
        }
        Ok(())
    }

    fn log_text(&mut self, node: usize, text: &str) {
        for piece in text.split_inclusive('\n') {
            let line = &mut self.machines[node].unfinished_line;
            *line += piece;
            if piece.ends_with('\n') || line.len() > LINE_MAX {
                self.flush_log(node);
            }
        }
    }

    pub(super) fn flush_log(&mut self, node: usize) {
        let line = std::mem::take(&mut self.machines[node].unfinished_line);
        if !line.is_empty() {
            self.log_line(node, line.trim_end());
        }
    }

    fn log_line(&mut self, node: usize, line: &str) {
        let awaited = self.cluster.nodes[node].server().and_then(|server| server.log.as_ref());
        self.machines[node].has_logged_readiness |= awaited.is_some_and(|text| line.contains(text));
        self.recorded_bytes += line.len() + size_of::<LogLine>();
        self.run.logs.push(LogLine { time: self.now, node, text: shortened(line, LINE_MAX) });
    }

    /// What a server has yet to do to be ready. Only its first start must log the text.
    fn missing_readiness(&self, node: usize) -> Option<String> {
        let (server, machine) = (self.cluster.nodes[node].server()?, &self.machines[node]);
        let serves = |port: &u16| machine.interface.as_ref().is_some_and(|it| it.serves(*port));
        let port = server.port.filter(|port| !serves(port));
        let text = server.log.as_ref().filter(|_| !machine.has_logged_readiness);
        port.map(|port| format!("listen at port {port}"))
            .or_else(|| Some(format!("log \"{}\"", text?)))
    }

    fn note_readiness(&mut self, node: usize) {
        if self.machines[node].ready_timeout.is_some() && self.missing_readiness(node).is_none() {
            let timeout = self.machines[node].ready_timeout.take();
            self.cancel(timeout);
            self.machines[node].has_been_ready = true;
            if self.phase == Phase::Startup {
                self.start_next_servers();
            }
        }
    }

    /// The time is over in which a server had to get ready.
    pub(super) fn check_readiness(&mut self, node: usize) -> Progress {
        let timeout = self.cluster.nodes[node].server().map_or(0, |server| server.timeout);
        let missing = self.missing_readiness(node).unwrap_or_else(|| "stay up".to_owned());
        let deed = format!("does not {missing} within {} s", time::in_seconds(timeout));
        self.excuse(node, &deed)?;
        Err(match self.phase {
            Phase::Startup => self.unusable(node, &format!("never gets ready: it {deed}")),
            _ => self.violation(RECOVERS, node, &format!("has restarted, and {deed}")),
        })
    }

    fn note_exit(&mut self, node: usize, failure: &Failure) -> Progress {
        let (definition, how) = (&self.cluster.nodes[node], failure.to_string());
        self.record(Event::Exit { node, how: how.clone() });
        if failure.is_supervisor_limit() {
            return Err(self.incomplete(node, &how));
        }
        let has_been_ready = self.machines[node].has_been_ready;
        let on_exit = match &definition.role {
            Role::Server(server) if has_been_ready && !failure.is_resource_limit() => {
                server.on_exit
            }
            Role::ClientWithHistory if *failure == Failure::Exited(0) => OnExit::StayDown,
            _ => OnExit::Fail,
        };
        match on_exit {
            OnExit::StayDown => {
                self.machines[node].has_left = true;
                self.kill(node);
            }
            OnExit::Restart => {
                self.await_readiness(node);
                self.schedule(self.now + RESTART_DELAY, Pending::Start { node });
            }
            OnExit::Fail => {
                self.excuse(node, &how)?;
                return Err(match definition.role {
                    Role::Server(_) if !has_been_ready => {
                        self.unusable(node, &format!("never gets ready: it {how}"))
                    }
                    Role::Server(_) if failure.is_resource_limit() => {
                        self.violation(WITHIN_LIMITS, node, &how)
                    }
                    Role::Server(_) => self.violation(STAYS_UP, node, &how),
                    _ => self.unusable(node, &format!("is a client, and {how}")),
                });
            }
        }
        Ok(())
    }

    /// Fails if a node that gives up may do so because of an unsupported call.
    fn excuse(&mut self, node: usize, deed: &str) -> Progress {
        // Most servers try IPv6. One that has been ready does without it.
        let is_harmless = |call: &&str| *call == "socket" && self.machines[node].has_been_ready;
        let Some(call) = self.machines[node].unsupported_call.filter(|call| !is_harmless(call))
        else {
            return Ok(());
        };
        let detail = match call {
            "socket" => " (only IPv4 and Unix sockets exist)",
            "bind" => " (a Unix socket must be in the node's folder)",
            _ => "",
        };
        Err(self.incomplete(node, &format!("{deed}, after the unsupported call `{call}`{detail}")))
    }

    fn incomplete(&mut self, node: usize, deed: &str) -> Stop {
        self.run.culprit = Some(node);
        let name = self.cluster.name_of(node);
        Stop::Incomplete(format!("{name} {deed}. That may be a limit of the supervisor"))
    }

    fn violation(&mut self, property: &str, node: usize, deed: &str) -> Stop {
        self.run.culprit = Some(node);
        let name = self.cluster.name_of(node);
        Stop::Violated(Violation {
            property: property.to_owned(),
            reasons: vec![format!("At {}, {name} {deed}.", time::shown(self.now))],
            calls: Vec::new(),
            is_irrevocable: property != RECOVERS,
            anomaly: None,
        })
    }

    /// An error of the test itself, with the end of the node's log.
    pub(super) fn unusable(&mut self, node: usize, deed: &str) -> Stop {
        self.flush_log(node);
        let (name, log) = (self.cluster.name_of(node), self.run.log_of(node));
        let mut message = format!("with seed {}, {name} {deed}. ", self.plan.seed);
        let refused = Vec::from_iter(self.machines[node].refused_calls.iter().copied());
        if !refused.is_empty() {
            message += &format!("The supervisor has refused calls of {}. ", refused.join(", "));
        }
        message += if log.is_empty() { "Its log is empty" } else { "Its log ends:" };
        for line in &log[log.len().saturating_sub(TAIL)..] {
            message += &format!("\n  {}", excerpt(&line.text, 300));
        }
        Stop::Unusable(message)
    }

    pub(super) fn begin_fault(&mut self, fault: &'a Fault) -> Progress {
        self.faults.push(fault);
        self.record(Event::FaultBegins(fault.clone()));
        match *fault {
            Fault::Crash(node) => self.kill(node),
            Fault::PowerLoss(node) => {
                self.machines[node].interface = None;
                self.kill(node);
                let seed = digest_of(&(self.plan.seed, node as u64, self.machines[node].starts));
                let Machine { disk, folder, namespace, .. } = &self.machines[node];
                let loss =
                    host::clear_memory(folder, namespace).and_then(|()| disk.lose_power(seed));
                let loss = loss.map_err(|error| {
                    Stop::Unusable(format!("the files of a node can't be rewritten: {error}"))
                })?;
                self.record(Event::DiskChanges { node, loss });
            }
            Fault::ClockSkew { node, .. } | Fault::ClockJump { node, .. } => self.set_clock(node),
            _ => {}
        }
        Ok(())
    }

    pub(super) fn end_fault(&mut self, fault: &Fault) -> Progress {
        let place = self.faults.iter().position(|present| *present == fault);
        self.faults.remove(place.expect("a fault begins before it ends"));
        self.record(Event::FaultEnds(fault.clone()));
        match *fault {
            Fault::Crash(node) | Fault::PowerLoss(node) => self.start(node)?,
            Fault::Pause(node) => self.wake_by(node, self.now),
            Fault::ClockSkew { node, .. } | Fault::ClockJump { node, .. } => self.set_clock(node),
            _ => {}
        }
        Ok(())
    }

    /// Also wakes the node, since a thread may wait for a time of the wall clock.
    fn set_clock(&mut self, node: usize) {
        let offsets = self.faults.iter().map(|fault| match **fault {
            Fault::ClockSkew { node: hit, milliseconds }
            | Fault::ClockJump { node: hit, milliseconds }
                if hit == node =>
            {
                i64::from(milliseconds) * (MILLISECOND * NANOSECONDS).cast_signed()
            }
            _ => 0,
        });
        let offset = offsets.sum();
        self.machines[node].process.iter_mut().for_each(|process| process.set_clock_offset(offset));
        self.wake_by(node, self.now);
    }
}
