//! The event loop that executes a plan.
//!
//! The servers start, and when all are ready, the step before the load runs. Then the clients make
//! their calls while faults come and go. The servers get time to recover, and the clients make
//! their final calls.

mod aimed;
mod backoff;
mod clients;
mod contacts;
mod control_runs;
mod core_file;
mod coverage;
mod final_calls;
mod health;
mod holds;
mod injection;
mod life;
mod links;
mod logs;
mod machines;
mod oracles;
mod pending;
mod preemptions;
mod published;
mod readiness;
mod recovery;
mod script;
mod stacks;
mod tasks;
mod waits;

pub use control_runs::execute;
pub use core_file::write_core;
pub use stacks::take_stacks;

use std::collections::{BTreeMap, BTreeSet};
use std::hash::Hasher;
use std::path::Path;

use seedbed_supervisor::disk::Uncovered;
use seedbed_supervisor::local::{Coverage, OutsideFiles, Tracer, with_tracer};
use seedbed_support::digest::Digest;
use seedbed_support::small::SmallMap;

use super::Test;
use super::cluster::Cluster;
use super::faults::Fault;
use super::host::{self, Commands};
use super::plan::{Plan, PlannedCall};
use super::recovery::CLIENT_STARTUP;
use super::run::{Event, Run, TimedEvent, Timestamp};
use crate::harness::aim::Aimer;
use crate::harness::outside::Outside;
use crate::harness::queue::{Due, EventQueue};
use crate::harness::scratch;
use crate::harness::settings::Nemesis;
use crate::harness::test::Execution;
use crate::harness::time::{MILLISECOND, Time};
use crate::harness::verdict::Stop;

use clients::Client;
use contacts::Contacts;
use final_calls::FinalCalls;
use holds::Hold;
use life::Life;
use links::Links;
use machines::Machine;
use pending::Pending;
use published::Published;
use recovery::Recovery;
use tasks::Undos;
use waits::Wait;

/// The time after which a run looks again whether what it waits for has ended.
const POLL_INTERVAL: Time = 100 * MILLISECOND;

/// The result of handling an event: the run goes on, or it ends early.
type Progress = Result<(), Stop>;

/// The phases of a cluster's run, in their order.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// The servers start and get ready, and the step before the load runs.
    Startup,
    /// The clients make the planned calls, while faults come and go.
    Load,
    Recovery,
    /// The clients make their final calls. Other calls must end by `deadline`.
    Ending {
        deadline: Time,
    },
}

/// The state of a cluster's run while its plan is executed.
struct Simulation<'a> {
    test: &'a Test,
    cluster: &'a Cluster,
    commands: &'a Commands,
    plan: &'a Plan,
    tracer: &'a Tracer,
    /// The machine of each node, by the node's index.
    machines: Vec<Machine>,
    /// The state of each client of the plan, by its node index.
    clients: SmallMap<usize, Client>,
    links: Links<'a>,
    holds: Vec<Hold>,
    contacts: Contacts,
    outside: OutsideFiles,
    /// The faults that are present, in the order in which they began, each with its index. A
    /// fault at the leader has its target.
    faults: Vec<(usize, Fault)>,
    aimer: Aimer,
    /// The present faults of the script, each with its index.
    scripted: Vec<(usize, Fault)>,
    /// The waits of the script that have not ended.
    waits: Vec<Wait>,
    published: Published,
    /// The index of the next fault that is aimed at a point, or that the script begins.
    next_unplanned_index: usize,
    /// The scheduled event at which the first boot ends, while all servers are ready.
    end_of_boot: Option<Due>,
    undos: Undos,
    /// In the coverage run, the coverage of each program, by the `group` of its nodes.
    coverage: BTreeMap<usize, Coverage>,
    /// The server that was the last to log that it is the leader, unless it has stopped since.
    logged_leader: Option<usize>,
    recovery: Recovery,
    final_calls: FinalCalls,
    phase: Phase,
    now: Time,
    queue: EventQueue<Pending>,
    /// The number of timestamps that have been issued, which is the position of the latest.
    positions: u64,
    /// The number of processes in the history.
    processes: usize,
    /// The approximate size of all that the nodes have printed, which is limited.
    recorded_bytes: usize,
    /// The digest of all packets and all output so far.
    digest: Digest,
    /// The record of the run so far.
    run: Run,
    /// The planned calls that were handed to a client, each with that client and its actual
    /// request.
    made: Vec<PlannedCall>,
    /// What the run has cost so far: the steps of all nodes, plus a surcharge for each start.
    work: u64,
}

/// Calls `work` with a new simulation of `plan`, and with the folder of its run. If that run has
/// a busy loop which the plan lacks, `work` is called again.
fn with_simulation<T: Send>(
    test: &Test,
    commands: &Commands,
    plan: &Plan,
    work: impl Fn(Simulation<'_>, &Path) -> T + Sync,
) -> Result<T, String> {
    let unwritable =
        |error: std::io::Error| format!("the nodes' folders can't be created: {error}");
    let simulate = |tracer: &Tracer| {
        tracer.with_busy_loops(&plan.busy_loops, |busy_loops| {
            let plan = &Plan { busy_loops, ..plan.clone() };
            let folder = scratch::folder()?;
            Ok(work(Simulation::new(test, commands, plan, tracer, folder.path())?, folder.path()))
        })
    };
    // The tracer's thread has its own descriptors, so none may pass to or from it. `simulate`
    // captures only paths and plain data, and its result has no file.
    with_tracer(simulate)
        .map_err(|error| format!("the supervisor can't be started: {error}"))?
        .map_err(unwritable)
}

impl<'a> Simulation<'a> {
    fn new(
        test: &'a Test,
        commands: &'a Commands,
        plan: &'a Plan,
        tracer: &'a Tracer,
        folder: &Path,
    ) -> std::io::Result<Simulation<'a>> {
        let folders =
            (folder, commands.prepared.as_ref().filter(|it| it.supervisor_failure.is_none()));
        let machines =
            (0..test.cluster.nodes.len()).map(|it| Machine::new(test, it, folders, plan.seed));
        Ok(Simulation {
            test,
            cluster: &test.cluster,
            commands,
            plan,
            tracer,
            machines: machines.collect::<Result<_, _>>()?,
            clients: plan.extra.clients.iter().map(|client| (*client, Client::default())).collect(),
            links: Links::new(test, plan),
            holds: Vec::new(),
            contacts: Contacts::default(),
            outside: OutsideFiles::new(folder),
            faults: Vec::new(),
            aimer: Aimer::new(&plan.aims, test.behaviours().disk_errors, || {
                plan.scope(&test.cluster, &test.settings)
            }),
            next_unplanned_index: plan.faults.len(),
            scripted: Vec::new(),
            waits: Vec::new(),
            published: Published::default(),
            end_of_boot: None,
            undos: Undos::default(),
            coverage: BTreeMap::new(),
            logged_leader: None,
            recovery: Recovery::new(test.cluster.recovery),
            final_calls: FinalCalls::default(),
            phase: Phase::Startup,
            now: 0,
            queue: EventQueue::default(),
            positions: 0,
            processes: test.cluster.clients().len(),
            recorded_bytes: 0,
            digest: Digest::default(),
            run: Run::default(),
            made: Vec::new(),
            work: 0,
        })
    }

    fn run_to_end(&mut self) -> Progress {
        self.begin()?;
        self.run_while(&|_| true)?;
        if !self.plan.extra.is_cut {
            self.check_that_clients_print()?;
            self.check_own_histories()?;
        }
        Ok(())
    }

    fn begin(&mut self) -> Progress {
        if let Some(prepared) = &self.commands.prepared
            && let Some(reason) = &prepared.supervisor_failure
        {
            return Err(Stop::Incomplete(reason.clone()));
        }
        for (index, planned) in self.plan.faults.iter().enumerate() {
            if matches!(planned.fault, Fault::ClockSkew { .. }) {
                self.begin_planned_fault(index)?;
            }
        }
        self.start_next_servers()
    }

    /// Handles events for as long as the run has not ended, and `goes_on` holds.
    fn run_while(&mut self, goes_on: &dyn Fn(&Self) -> bool) -> Progress {
        while !self.has_ended()
            && goes_on(self)
            && let Some((due, pending)) = self.queue.pop()
        {
            if seedbed_support::interrupt::interrupted() {
                return Err(Stop::Incomplete("interrupted".to_owned()));
            }
            assert!(self.now <= due.time, "time does not go back");
            self.now = due.time;
            self.handle(pending)?;
            self.check_invariants()?;
            self.machines.iter().for_each(Machine::assert_invariants);
        }
        Ok(())
    }

    fn handle(&mut self, pending: Pending) -> Progress {
        match pending {
            Pending::Start { node } => self.start(node)?,
            Pending::Join { node } => self.join(node)?,
            Pending::ReadyTimeout { node } => self.check_readiness(node)?,
            Pending::EndOfBoot => self.end_first_boot()?,
            Pending::Wake { node } => self.step(node)?,
            Pending::Timer { node } => self.serve_interface(node, None),
            Pending::Arrival { node, packet } => self.serve_interface(node, Some(packet)),
            Pending::Call { index } => self.assign_call(index),
            Pending::Preemption { index } => self.arm_preemption(index),
            Pending::FaultBegins { index } => self.begin_planned_fault(index)?,
            Pending::FaultEnds { index } => self.end_fault(index)?,
            Pending::Script { action, requested } => self.take_action(action, requested)?,
            Pending::ScriptTimeout { node } => self.check_script(node)?,
            Pending::WaitTimeout { id } => self.time_out_wait(id),
            Pending::Continue { client } => self.make_next_call(client),
            Pending::TaskTimeout { node } => self.end_task(node, None)?,
            Pending::UndoRetry { task } => self.retry_undo(task)?,
            Pending::FinalCallRetry { client } => self.make_final_call(client),
            Pending::FinalCallTimeout { client } => self.give_up_final_calls(client)?,
            Pending::ExitTimeout { client } => return Err(self.hang(client, None)),
            Pending::FinalRound => self.begin_rounds(),
            Pending::EndOfLoad if self.plan.extra.is_cut => self.queue.clear(),
            Pending::EndOfLoad => self.begin_recovery(),
            Pending::FinalPhase => self.end_recovery()?,
            Pending::Deadline => {}
        }
        Ok(())
    }

    fn begin_load(&mut self) {
        self.phase = Phase::Load;
        let plan = self.plan;
        let origin = (self.now + CLIENT_STARTUP).next_multiple_of(MILLISECOND);
        self.run.origin = origin;
        self.aimer.note_load(origin);
        self.record(Event::LoadBegins);
        self.note_servers_on_loopback();
        for client in &plan.extra.clients {
            if self.cluster.script() == Some(*client) {
                self.schedule_script(*client);
            } else {
                self.schedule_first_start(*client);
            }
        }
        for node in self.cluster.servers() {
            if let Some(time) = self.cluster.nodes[node].joins_at() {
                // Shrinking may have shortened the load.
                self.schedule(origin + time.min(plan.duration), Pending::Join { node });
            }
        }
        for (index, planned) in plan.faults.iter().enumerate() {
            if !matches!(planned.fault, Fault::ClockSkew { .. }) {
                self.schedule(origin + planned.begin, Pending::FaultBegins { index });
            }
            if let Some(end) = planned.end {
                self.schedule(origin + end, Pending::FaultEnds { index });
            }
        }
        for (index, planned) in plan.preemptions.iter().enumerate() {
            self.schedule(origin + planned.time, Pending::Preemption { index });
        }
        for (index, call) in plan.calls.iter().enumerate() {
            self.schedule(origin + call.time, Pending::Call { index });
        }
        self.schedule(origin + plan.duration, Pending::EndOfLoad);
    }

    fn has_ended(&self) -> bool {
        let Phase::Ending { deadline } = self.phase else { return false };
        (self.now >= deadline || self.are_clients_done())
            && self.final_calls.are_done()
            && self.now >= self.final_calls.settled
            && self.machines.iter().all(|machine| machine.ready_timeout.is_none())
    }

    fn finish(mut self, stop: Option<Stop>, folder: &Path) -> Execution<Test> {
        let mut inputs = BTreeSet::new();
        let mut outside = Outside::of(&self.outside);
        if let Some(prepared) = &self.commands.prepared {
            inputs.clone_from(&prepared.inputs);
            outside.written.extend(prepared.outside_writes.iter().cloned());
        }
        if self.test.behaviours().notes_unreached_servers {
            self.run.unreached = self.unreached_servers();
            self.run.are_servers_unheard = self.are_servers_unheard();
        }
        self.run.idle_upgrades.0 = self.idle_upgrades();
        if self.test.behaviours().has_assertions {
            self.run.unflushed.0 = self.unflushed_nodes();
        }
        if self.test.behaviours().notes_unstopped_servers {
            let is_stopping = |it: &usize| matches!(self.machines[*it].life, Life::Stopping(_));
            self.run.unstopped.extend(self.cluster.servers().filter(is_stopping));
        }
        if self.test.behaviours().notes_down_servers {
            let is_down = |it: &usize| !self.machines[*it].life.is_up();
            self.run.down = self.cluster.servers().filter(is_down).collect();
            self.run.looping =
                self.cluster.servers().filter(|it| self.is_in_crash_loop(*it)).collect();
        }
        for node in 0..self.machines.len() {
            self.flush_log(node);
            let machine = &self.machines[node];
            inputs.extend(machine.namespace.inputs());
            if !self.test.settings.nemesis.contains(&Nemesis::PowerLoss) {
                continue;
            }
            for way in machine.disk.uncovered() {
                // Without `disk_ignores_files_in_memory`, the disk also reports those files.
                if !matches!(&way, Uncovered::OutsideFolder(path) if host::is_in_memory(path)) {
                    way.add_to(&mut self.run.uncovered);
                }
            }
        }
        inputs.retain(|path| !path.starts_with(folder));
        self.run.end = self.now;
        self.run.digest = format!("{:016x}", self.digest.finish());
        let (aims, points) = self.aimer.finish();
        self.run.points.0 = points;
        let plan = Plan { calls: self.made, pins_clients: true, aims, ..self.plan.clone() };
        Execution { plan, run: self.run, stop, inputs, outside, work: self.work }
    }

    /// Schedules an event at `time`, or now if that time has passed.
    fn schedule(&mut self, time: Time, pending: Pending) -> Due {
        self.queue.schedule(time.max(self.now), pending)
    }

    fn next_timestamp(&mut self) -> Timestamp {
        self.positions += 1;
        Timestamp { time: self.now, position: self.positions }
    }

    fn record(&mut self, event: Event) {
        let timestamp = self.next_timestamp();
        self.run.events.push(TimedEvent { timestamp, event, hit: None });
    }
}
