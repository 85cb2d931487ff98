//! The machine of a node: its starts, its steps, and its end.

use std::collections::VecDeque;
use std::hash::Hash;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::Duration;

use seedbed_supervisor::Failure;
use seedbed_supervisor::disk::Disk;
use seedbed_supervisor::local::{Boot, Denial, Devices, Namespace};
use seedbed_supervisor::network::Interface;
use seedbed_support::digest::digest_of;

use super::life::{Life, Transition};
use super::logs::Order;
use super::tasks::Job;
use super::{Due, Pending, Phase, Progress, Simulation, Stop, Test};
use crate::clusters::TestKind;
use crate::clusters::assertions;
use crate::clusters::cluster::Role;
use crate::clusters::faults::Fault;
use crate::clusters::file::FileSystem;
use crate::clusters::host::{self, Prepared};
use crate::clusters::run::Event;
use crate::harness::aim::Effect;
use crate::harness::random::Random;
use crate::harness::time::{MILLISECOND, NANOSECONDS, SECOND, Time};

/// The time for which a machine has been up when a run begins.
const FIRST_UPTIME: Range<Time> = 60 * SECOND..10 * 86_400 * SECOND;
/// The time for which a machine has been up when its power is back, and its node starts.
const UPTIME_AFTER_REBOOT: Range<Time> = 2 * SECOND..20 * SECOND;
/// The longest random delay of a node's first start.
const START_SPAN: Time = 100 * MILLISECOND;
/// The cost of starting a node for the budget of shrinking, in steps.
const START_WORK: u64 = 500;

/// The further CPU time of a step with coverage. The limit counts the tracer's time, too, and where
/// it struck would decide which preemption points are found.
const COVERAGE_TIME: Duration = Duration::from_secs(40);

/// The amount of output of all nodes at which a run ends as incomplete.
const RECORDED_BYTES_MAX: usize = 200_000_000;

/// What the lines of a process's standard output are.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Stdout {
    /// The log or the events of an outside command.
    Plain,
    /// What libtest prints before a closure begins.
    Libtest,
    /// The reports and the events of a closure.
    Reports,
}

/// The simulated machine of one node: its process, its devices, and the state of its life cycle.
pub struct Machine {
    /// This field comes first, so that the node's process is dropped before its devices.
    pub life: Life,
    /// The network interface; `None` before the first start, and while the machine has no power.
    pub interface: Option<Interface>,
    /// The machine's latest boot; `None` while it has no power.
    pub boot: Option<Boot>,
    pub disk: Disk,
    /// The host name and the mounts that the node sees.
    pub namespace: Namespace,
    /// The real path of the node's own folder.
    pub folder: PathBuf,
    /// How often the node's process has been started.
    pub starts: u64,
    /// When the server has first restarted with its `upgrade`.
    pub upgraded: Option<Time>,
    /// Whether a successful call has reached the server since its upgrade.
    pub has_upgrade_served: bool,
    /// When the node's process was last started.
    pub started: Time,
    /// The time of the last denial before the node has got ready or printed an event, in the
    /// supervisor's nanoseconds.
    pub last_harmless_denial: Option<u64>,
    /// Whether a successful call has reached the server since its last start.
    pub is_reached: bool,
    /// The time up to which a fault of the user explains a clean exit of the server.
    pub may_stop_until: Option<Time>,
    /// Whether a disk error has ended without a restart since the node's last start.
    pub has_outlived_disk_error: bool,
    /// When the server has exited with an error and was to be restarted, the last two times.
    pub failures: [Option<Time>; 2],
    /// The tasks that the machine is to run, of which the first one is running.
    pub jobs: VecDeque<Job>,
    /// Whether the server has been ready at any time in the run.
    pub has_been_ready: bool,
    /// Whether the server has logged the text of its `ready` at any time in the run.
    pub has_logged_readiness: bool,
    /// The scheduled event by which the server must be ready; `None` unless it is yet to get ready.
    pub ready_timeout: Option<Due>,
    /// What the standard output of the node's latest process has.
    pub stdout: Stdout,
    /// The file for the node's assertions; `None` without the behaviour `has_assertions`.
    pub assertions: Option<assertions::Output>,
    /// The time up to which the node waits for further packets before it takes a step.
    pub batches_until: Time,
    /// The scheduled event at which the node takes its next step.
    wake: Option<Due>,
    /// The scheduled event at which the next timer of the node's TCP is due.
    pub timer: Option<Due>,
    /// What the node has written to standard error since the last line of its log.
    pub unfinished_line: String,
    /// A system call that the supervisor has refused in the node's latest step.
    pub unsupported_call: Option<&'static str>,
    /// A refused system call that the node kept retrying when it last ran.
    pub retried_call: Option<&'static str>,
    /// What the supervisor had recently denied the node at the end of its latest step.
    pub denials: Vec<Denial>,
}

/// Draws the boot of a machine that has been up for some time within `uptime` at the time `now`.
fn draw_boot(test: &Test, mut random: Random, uptime: Range<Time>, now: Time) -> Boot {
    if !test.behaviours().has_own_boots {
        return Boot::default();
    }
    let uptime = uptime.start + random.below(uptime.end - uptime.start);
    let id = u128::from(random.below(u64::MAX)) << 64 | u128::from(random.below(u64::MAX));
    Boot { time: (now.cast_signed() - uptime.cast_signed()) * NANOSECONDS.cast_signed(), id }
}

impl Machine {
    /// The machine of the node `index` in the run of `seed`. `folders` are those of the run and of
    /// the setups.
    pub fn new(
        test: &Test,
        index: usize,
        folders: (&Path, Option<&Prepared>),
        seed: u64,
    ) -> std::io::Result<Machine> {
        let node = &test.cluster.nodes[index];
        let behaviours = test.behaviours();
        let (folder, mut namespace) = host::prepare(&test.cluster, node, folders, behaviours)?;
        let may_lose_writes =
            test.settings.loses_writes() && test.cluster.targets.nodes.contains(&index);
        let mut disk = match test.cluster.file_system {
            _ if !may_lose_writes => Disk::without_power_loss(),
            FileSystem::Posix => Disk::new(&folder)?,
            FileSystem::Journaled => Disk::new(&folder)?.with_journaled_names(),
        };
        if may_lose_writes && behaviours.power_loss_covers_tmp {
            let tmp = folder.with_file_name(host::TMP);
            disk = if host::has_separate_tmp(&test.cluster, behaviours) {
                disk.with_separate_tmp(&tmp)?
            } else {
                disk.with_directory(&tmp)?
            };
        }
        if may_lose_writes && behaviours.power_loss_covers_mappings {
            disk = disk.with_mapped_pages();
        }
        if behaviours.has_sector_writeback {
            disk = disk.with_sector_writeback();
        }
        if behaviours.disk_ignores_files_in_memory {
            disk = disk.with_files_in_memory(host::is_in_memory);
        }
        let boot = draw_boot(test, Random::new(seed, ("boot", index as u64)), FIRST_UPTIME, 0);
        let mut assertions = None;
        if behaviours.has_assertions {
            assertions = Some(assertions::Output::create(&folder)?);
            namespace = namespace.with_report_file(assertions::real_path(&folder))?;
        }
        Ok(Machine {
            assertions,
            stdout: Stdout::Plain,
            batches_until: 0,
            life: Life::Unscheduled,
            interface: None,
            boot: Some(boot),
            disk,
            namespace,
            folder,
            starts: 0,
            upgraded: None,
            has_upgrade_served: false,
            started: 0,
            last_harmless_denial: None,
            is_reached: false,
            may_stop_until: None,
            has_outlived_disk_error: false,
            failures: [None; 2],
            jobs: VecDeque::new(),
            has_been_ready: false,
            has_logged_readiness: false,
            ready_timeout: None,
            wake: None,
            timer: None,
            unfinished_line: String::new(),
            unsupported_call: None,
            retried_call: None,
            denials: Vec::new(),
        })
    }

    /// Asserts what holds between any two events.
    pub fn assert_invariants(&self) {
        let has_power = self.interface.is_some() && self.boot.is_some();
        assert!(has_power || !self.life.is_up(), "a machine without power has no process");
        assert!(self.life.is_up() || self.wake.is_none(), "a node that is down has no wake-up");
    }
}

impl Simulation<'_> {
    /// Schedules the start of the servers that wait for no other server, or goes on towards the
    /// load if all servers are ready.
    pub(super) fn start_next_servers(&mut self) -> Progress {
        let is_ready = |node: &usize| self.machines[*node].has_been_ready;
        let servers = self.cluster.initial_servers();
        if servers.clone().all(|node| is_ready(&node)) {
            return self.await_end_of_boot();
        }
        let is_next = |node: &usize| {
            let server = self.cluster.nodes[*node].server();
            !self.machines[*node].life.is_scheduled()
                && server.is_some_and(|it| it.after.iter().all(is_ready))
        };
        for node in Vec::from_iter(servers.filter(is_next)) {
            self.schedule_first_start(node);
        }
        Ok(())
    }

    pub(super) fn schedule_first_start(&mut self, node: usize) {
        self.machines[node].life.change(Transition::Schedule);
        let delay = Random::new(self.plan.seed, ("start", node as u64)).below(START_SPAN);
        self.schedule(self.now + delay, Pending::Start { node });
    }

    /// Starts a server that has been left out before the load.
    pub(super) fn join(&mut self, node: usize) -> Progress {
        self.record(Event::Join { node });
        self.machines[node].life.change(Transition::Schedule);
        self.start(node)
    }

    pub(super) fn has(&self, fault: &Fault) -> bool {
        self.faults.iter().any(|(_, present)| present == fault)
    }

    pub(super) fn is_running(&self, node: usize) -> bool {
        self.machines[node].life.is_up() && !self.has(&Fault::Pause(node))
    }

    /// Whether threads lag and syncs are slow at random. In one round, only the plan's preemptions
    /// delay a thread, so that a report shows all that a race needs.
    fn has_jitter(&self) -> bool {
        let behaviours = self.test.behaviours();
        match self.test.kind() {
            TestKind::OneRoundOfClients if behaviours.one_round_lacks_jitter => false,
            _ => behaviours.has_jitter,
        }
    }

    /// Starts a node, as far as its faults allow.
    pub(super) fn start(&mut self, node: usize) -> Progress {
        if !self.machines[node].life.is_scheduled() || self.has(&Fault::PowerLoss(node)) {
            return Ok(());
        }
        // The next process sees what a disk error has lost, as after a restart at its end.
        if !self.machines[node].life.is_up()
            && std::mem::take(&mut self.machines[node].has_outlived_disk_error)
        {
            self.evict_lost_pages(node)?;
        }
        let is_kept_down = self.has(&Fault::Crash(node)) || self.has(&Fault::Stop(node));
        let has_jitter = self.has_jitter();
        let machine = &mut self.machines[node];
        let definition = &self.cluster.nodes[node];
        let seed = digest_of(&(self.plan.seed, node as u64, machine.starts));
        machine.interface.get_or_insert_with(|| Interface::new(definition.address, seed));
        let reboot =
            || draw_boot(self.test, Random::new(seed, "boot"), UPTIME_AFTER_REBOOT, self.now);
        let boot = *machine.boot.get_or_insert_with(reboot);
        if is_kept_down || !matches!(machine.life, Life::Down) {
            return Ok(());
        }
        let task = machine.jobs.front().map(|job| &self.cluster.tasks.all[job.task.0]);
        let may_upgrade = machine.starts > 0 && self.phase != Phase::Startup;
        let upgrade = if may_upgrade { definition.upgrade() } else { None };
        let is_upgrade = upgrade.is_some() && machine.upgraded.is_none();
        if is_upgrade {
            machine.upgraded = Some(self.now);
        }
        let program = task.map(|task| &task.program).or(upgrade).unwrap_or(&definition.program);
        let limits = self.test.limits;
        let behaviours = self.test.behaviours();
        let mut launch =
            self.commands.launch(self.cluster, (node, program), &machine.folder, behaviours);
        launch.seed = seed;
        launch.memory_max = limits.memory_max;
        launch.cpu_max = limits.of_step(true);
        let devices = Devices {
            disk: Some(machine.disk.clone()),
            interface: machine.interface.clone(),
            namespace: Some(machine.namespace.clone()),
            boot,
            has_jitter,
            outside: Some(self.outside.clone()),
            observer: self.aimer.start(node),
            ..Devices::default()
        };
        let unusable = |error| Stop::of_start(&definition.name, &error);
        machine.assertions.iter_mut().try_for_each(assertions::Output::clear).map_err(unusable)?;
        machine.stdout = if program.is_closure() { Stdout::Libtest } else { Stdout::Plain };
        let process = self.tracer.spawn_with(&launch, devices).map_err(unusable)?;
        machine.life.change(Transition::Start(Box::new(process)));
        machine.starts += 1;
        machine.started = self.now;
        machine.is_reached = false;
        machine.last_harmless_denial = None;
        self.work += START_WORK;
        if self.machines[node].starts > 1 && task.is_none() {
            self.record(Event::Restart { node, is_upgrade });
        }
        self.await_readiness(node);
        if self.clients.contains_key(&node) {
            self.schedule(self.now, Pending::Continue { client: node });
        }
        self.set_clock(node);
        Ok(())
    }

    /// Notes that a node works: a server has got ready, or a client has printed an event. Its steps
    /// get the usual limit on CPU time from now on.
    pub(super) fn end_boot(&mut self, node: usize) {
        self.aimer.note_ready(node, self.now);
        let machine = &mut self.machines[node];
        let last_denial = machine.denials.last().map(|denial| denial.time);
        machine.last_harmless_denial = machine.last_harmless_denial.max(last_denial);
        if let Some(process) = machine.life.process_mut() {
            process.set_cpu_max(self.test.limits.of_step(false));
        }
    }

    /// Kills a node's processes. The node's machine closes their sockets, if it still has power.
    pub(super) fn kill(&mut self, node: usize) {
        self.machines[node].life.change(Transition::Kill);
        let wake = self.machines[node].wake.take();
        let timeout = self.machines[node].ready_timeout.take();
        self.queue.cancel(wake);
        self.queue.cancel(timeout);
        self.flush_log(node);
        self.published.remove(node);
        self.logged_leader.take_if(|leader| *leader == node);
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

    /// Handles a line of the standard output of `node`.
    pub(super) fn take_line(&mut self, node: usize, line: &str) -> Progress {
        self.recorded_bytes += line.len();
        match self.cluster.nodes[node].role {
            _ if self.take_report(node, line)? => {}
            _ if assertions::is_banner(line) => self.log_line(node, line),
            Role::Server(_) => self.log_line(node, line),
            Role::Tasks => {
                self.log_line(node, line);
                if let Some(job) = self.machines[node].jobs.front_mut()
                    && !line.trim().is_empty()
                {
                    line.clone_into(&mut job.last_line);
                }
            }
            Role::Client(_) => self.take_event(node, line)?,
        }
        Ok(())
    }

    pub(super) fn step(&mut self, node: usize) -> Progress {
        let is_running = self.is_running(node);
        self.aimer.begin_step(self.now, self.may_strike(node));
        let machine = &mut self.machines[node];
        machine.wake = None;
        if !is_running {
            return Ok(());
        }
        let Some(process) = machine.life.process_mut() else { return Ok(()) };
        let coverage = self.coverage.get_mut(&self.cluster.nodes[node].group);
        let output = match coverage {
            Some(coverage) if self.cluster.preempted_nodes().contains(&node) => {
                let is_starting = self.phase == Phase::Startup;
                process.set_cpu_max(self.test.limits.of_step(is_starting) + COVERAGE_TIME);
                process.step_with_coverage(self.now * NANOSECONDS, coverage)
            }
            _ => process.step(self.now * NANOSECONDS),
        };
        machine.unsupported_call = output.unsupported_call;
        machine.denials = output.denials;
        machine.retried_call = output.retried_call;
        if self.test.behaviours().notes_obstacles && !output.refused_calls.is_empty() {
            let names = output.refused_calls.into_iter().map(str::to_owned);
            self.run.refused.entry(node).or_default().extend(names);
        }
        self.work += 1;
        if !output.stdout.is_empty() || !output.stderr.is_empty() {
            (self.now, node as u64, &output.stdout, &output.stderr).hash(&mut self.digest);
        }
        let lines_before_preemptions = output.lines_before_preemptions;
        let order = Order { start: self.positions, lines_before_preemptions };
        self.log_stderr(node, &output.stderr, &order);
        self.record_preemptions(node, output.switches);
        let mut strikes = self.aimer.take_strikes();
        let last = strikes.pop_if(|it| !matches!(it.hit.effect, Effect::DiskError { .. }));
        strikes.into_iter().try_for_each(|strike| self.begin_aimed_fault(node, strike))?;
        self.take_assertions(node)?;
        self.take_stdout(node, &output.stdout, &order)?;
        if let Some(failure @ Failure::Unsupervised(_)) = &output.failure {
            self.machines[node].life.change(Transition::Kill);
            return self.note_exit(node, failure);
        } else if let Some(strike) = last {
            // What the node has sent before its point is on its way.
            self.serve_interface(node, None);
            return self.begin_aimed_fault(node, strike);
        } else if !self.machines[node].life.is_up() {
            return Ok(());
        } else if let Some(failure) =
            output.failure.as_ref().filter(|it| self.has_given_up(node, it))
        {
            self.give_up(node, failure.to_string());
            return Ok(());
        } else if output.failure.is_none() || self.machines[node].starts == 1 {
            self.note_readiness(node)?;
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
