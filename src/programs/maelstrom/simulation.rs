//! The event loop that executes a plan.
//!
//! A run has Maelstrom's phases. The nodes are set up, and then the clients make their calls while
//! faults come and go. When the last call has ended, the nodes get some time to recover, and the
//! clients make their final reads. At last, the nodes that have fallen silent are probed.

mod aimed;
mod clients;
mod coverage;
mod nodes;
mod output;
mod overlap;
mod probes;
mod self_sends;
mod stacks;

use std::collections::BTreeSet;

use seedbed_supervisor::local::{Tracer, with_tracer};
use seedbed_support::small::SmallMap;

use crate::harness::aim::Aimer;
use crate::harness::long_faults;
use crate::harness::nemesis::Fault;
use crate::harness::queue::EventQueue;
use crate::harness::settings::{Nemesis, Settings};
use crate::harness::test::Execution;
use crate::harness::time::{MILLISECOND, SECOND, Time};
use crate::harness::verdict::{Stop, Violation};
use crate::maelstrom::Test;
use crate::maelstrom::host::{Host, Mode};
use crate::maelstrom::message::Address;
use crate::maelstrom::network::Network;
use crate::maelstrom::plan::{Plan, PlannedCall};
use crate::maelstrom::program::Program;
use crate::maelstrom::revision::Behaviours;
use crate::maelstrom::run::{Event, MessageId, Run, Step};
use crate::maelstrom::services::Services;
use crate::maelstrom::workload::consumer::Offsets;

use clients::Client;
use nodes::Node;
use self_sends::SelfSends;

/// The property that each node answers `init`, and `topology` if it gets that.
pub const INITIALIZES: &str = "nodes answer init";
/// The property that all output follows Maelstrom's protocol.
pub const WELL_FORMED: &str = "well-formed messages";
/// The property that no request gets two responses.
pub const ANSWERS_ONCE: &str = "a request is answered once";
/// The property that no node stops answering for good.
pub const KEEPS_ANSWERING: &str = "nodes keep answering";

/// The time that nodes get to recover before the final reads, and at least to answer each round of
/// probes.
const RECOVERY: Time = 10 * SECOND;

/// The result of handling an event: the run goes on, or it ends early.
type Progress = Result<(), Stop>;

/// The phases of a program's run, in their order.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// The nodes boot, and answer `init` and `topology`.
    Setup,
    /// The clients make the planned calls, while faults come and go.
    Load,
    /// The clients end their open calls.
    Drain,
    /// The nodes run without calls and faults, before the final reads.
    Recovery,
    /// The clients make their final reads, which began at the time `since`.
    Final {
        since: Time,
    },
    Probing,
}

/// An event that is yet to happen.
#[derive(Clone, Copy)]
enum Pending {
    Boot {
        node: usize,
    },
    Topology {
        node: usize,
    },
    /// The time is over in which a node had to answer `init` and `topology`.
    SetupTimeout {
        node: usize,
    },
    /// A node runs, for its timer or for inputs that were postponed.
    Wake {
        node: usize,
    },
    Arrival(MessageId),
    /// The time has come for the call with this index in the plan.
    Planned {
        index: usize,
    },
    /// The preemption with this index in the plan becomes pending at its node.
    Preemption {
        index: usize,
    },
    /// A client goes on with its backlog.
    Continue {
        client: usize,
    },
    Timeout {
        call: usize,
    },
    FaultBegins(Fault),
    FaultEnds(Fault),
    EndOfLoad,
    FinalPhase,
    /// The nodes that are still silent get a round of probes. Rounds count from 0.
    Probes {
        round: u64,
    },
}

/// The state of a program's run while its plan is executed.
struct Simulation<'a> {
    settings: &'a Settings,
    behaviours: Behaviours,
    plan: &'a Plan,
    host: Host<'a>,
    network: Network<'a>,
    services: Services,
    nodes: Vec<Node>,
    clients: Vec<Client>,
    /// The faults that are present.
    faults: Vec<Fault>,
    aimer: Aimer,
    /// The kinds of the present network faults that have not hit a message yet.
    unhit: Vec<Nemesis>,
    /// The node for which the current step has queued an input, until it runs or is postponed.
    undecided: Option<usize>,
    phase: Phase,
    now: Time,
    queue: EventQueue<Pending>,
    /// The number of messages whose arrival is scheduled.
    in_flight: usize,
    self_sends: SelfSends,
    /// The highest offset that a `send` has returned in each log.
    log_ends: Offsets,
    /// The number of steps that each node and service has taken, to compare with the plan's cut.
    steps_taken: SmallMap<Address, usize>,
    /// The approximate size of `run` in memory, which is limited.
    recorded_bytes: usize,
    /// The record of the run so far.
    run: Run,
    /// The planned calls that were handed to a client, each with that client.
    made: Vec<PlannedCall>,
    /// What the run has cost so far: how often a node has run, plus surcharges such as for a boot.
    work: u64,
}

/// The `Stop` for a run in which a program has met a limit of the supervisor, as `what` says.
fn limit_of_supervisor(what: &str) -> Stop {
    Stop::Incomplete(format!("{what}. That is a limit of the supervisor: try `--real-time`"))
}

impl Test {
    /// Executes a plan. No process is left when this returns.
    pub(super) fn simulate(
        &self,
        program: &Program,
        plan: &Plan,
    ) -> Result<Execution<Test>, String> {
        self.with_simulation(program, plan, |mut simulation| {
            let stop = simulation.start().and_then(|()| simulation.run_while(&|_| true)).err();
            if self.settings.nemesis.contains(&Nemesis::PowerLoss) {
                simulation.run.uncovered = simulation.host.uncovered();
            }
            let aims;
            (aims, simulation.run.points.0) = simulation.aimer.finish();
            let outside = simulation.host.outside();
            let Simulation { run, made, work, plan, .. } = simulation;
            let plan = Plan { calls: made, pins_clients: true, aims, ..plan.clone() };
            Execution { plan, run, stop, inputs: BTreeSet::new(), outside, work }
        })
    }

    /// Gives `work` a simulation that is yet to start, on a thread that can supervise its nodes.
    /// If its run has a busy loop which the plan lacks, `work` is called again.
    fn with_simulation<T: Send>(
        &self,
        program: &Program,
        plan: &Plan,
        work: impl Fn(Simulation<'_>) -> T + Sync,
    ) -> Result<T, String> {
        if self.mode == Mode::RealTime {
            return self.simulation(program, plan, None).map(work);
        }
        // The tracer's thread has its own descriptors, so none may pass to or from it. Its
        // simulation opens and closes all files itself, and `work` returns plain data.
        with_tracer(|tracer| {
            tracer.with_busy_loops(&plan.busy_loops, |busy_loops| {
                self.simulation(program, &Plan { busy_loops, ..plan.clone() }, Some(tracer))
                    .map(&work)
            })
        })
        .map_err(|error| format!("the supervisor can't be started: {error}"))?
    }

    fn simulation<'a>(
        &'a self,
        program: &'a Program,
        plan: &'a Plan,
        tracer: Option<&'a Tracer>,
    ) -> Result<Simulation<'a>, String> {
        let mut host = Host::new(self, program, tracer, plan.extra.nodes)
            .map_err(|error| format!("the nodes' folders can't be created: {error}"))?;
        if self.settings.loses_writes() {
            host.prepare_disks();
        }
        let behaviours = self.revision.behaviours();
        Ok(Simulation {
            settings: &self.settings,
            behaviours,
            plan,
            host,
            network: Network::new(&self.settings, plan),
            services: Services::new(plan.seed, behaviours),
            nodes: (0..plan.extra.nodes).map(|_| Node::default()).collect(),
            clients: plan.extra.client_nodes.iter().map(|_| Client::default()).collect(),
            faults: Vec::new(),
            aimer: Aimer::new(&plan.aims, behaviours.disk_errors, || plan.scope(&self.settings)),
            unhit: Vec::new(),
            undecided: None,
            phase: Phase::Setup,
            now: 0,
            queue: EventQueue::default(),
            in_flight: 0,
            self_sends: SelfSends::default(),
            log_ends: Offsets::new(),
            steps_taken: SmallMap::new(),
            recorded_bytes: 0,
            run: Run { names: self.settings.node_names.first(plan.extra.nodes), ..Run::default() },
            made: Vec::new(),
            work: 0,
        })
    }
}

impl Simulation<'_> {
    fn start(&mut self) -> Progress {
        for skew in self.plan.faults.iter().filter(|planned| planned.end.is_none()) {
            self.begin_fault(skew.fault)?;
        }
        for node in 0..self.plan.extra.nodes {
            self.queue.schedule(self.plan.boot_time(node), Pending::Boot { node });
        }
        Ok(())
    }

    /// Handles events until the run ends, or `goes_on` returns false.
    fn run_while(&mut self, goes_on: &dyn Fn(&Simulation<'_>) -> bool) -> Progress {
        loop {
            let is_in_burst = self.queue.iter().next().is_some_and(|(due, pending)| {
                due.time == self.now && matches!(pending, Pending::Planned { .. })
            });
            if !is_in_burst {
                self.decide_overlap()?;
            }
            let is_going_on = self.advance_phase() && goes_on(self);
            if !is_going_on {
                return Ok(());
            }
            let Some((&due, &pending)) = self.queue.iter().next() else {
                return Ok(());
            };
            let (now, written) = self.host.wait(due.time);
            self.now = now;
            if seedbed_support::interrupt::interrupted() {
                return Err(Stop::Incomplete("interrupted".to_owned()));
            }
            if let Some(written) = written {
                self.record(Some(Address::Node(written.node)), Event::Output);
                self.take_output(written.node, written.output)?;
            } else {
                self.queue.pop();
                self.handle(pending)?;
            }
        }
    }

    fn handle(&mut self, pending: Pending) -> Progress {
        match pending {
            Pending::Boot { node } => self.boot(node)?,
            Pending::Topology { node } => self.send_topology(node)?,
            Pending::SetupTimeout { node } => self.time_out_setup(node)?,
            Pending::Wake { node } => self.wake(node)?,
            Pending::Arrival(message) => self.arrive(message)?,
            Pending::Planned { index } => self.assign_call(index)?,
            Pending::Preemption { index } => self.arm_preemption(index),
            Pending::Continue { client } => self.make_next_call(client)?,
            Pending::Timeout { call } => self.time_out(call),
            Pending::FaultBegins(fault) => self.begin_fault(fault)?,
            Pending::FaultEnds(fault) => self.end_fault(fault)?,
            Pending::EndOfLoad => self.phase = Phase::Drain,
            Pending::FinalPhase => self.begin_final_phase(),
            Pending::Probes { round } => self.probe(round)?,
        }
        Ok(())
    }

    /// Begins the next phase if the current one is complete. Returns whether the run goes on.
    fn advance_phase(&mut self) -> bool {
        let are_clients_idle = || self.clients.iter().all(Client::is_idle);
        match self.phase {
            Phase::Setup if self.nodes.iter().all(Node::is_ready) => self.begin_load(),
            Phase::Drain if are_clients_idle() && self.settings.workload.has_final_phase() => {
                self.phase = Phase::Recovery;
                // A node that doubles its waits may wait for as long again as a fault has lasted.
                let backoff = if self.settings.long_faults {
                    long_faults::longest(&self.plan.faults).unwrap_or(0)
                } else {
                    0
                };
                self.queue.schedule(self.now + backoff + RECOVERY, Pending::FinalPhase);
            }
            Phase::Drain | Phase::Final { .. } if are_clients_idle() => {
                if !self.awaits_answers() {
                    return false;
                }
                self.phase = Phase::Probing;
                self.queue.schedule(self.now, Pending::Probes { round: 0 });
            }
            Phase::Probing if !self.awaits_answers() => return false,
            _ => {}
        }
        self.plan.extra.cut.as_ref().is_none_or(|cut| !cut.keys().all(|at| self.is_cut_off(*at)))
    }

    fn begin_load(&mut self) {
        self.phase = Phase::Load;
        let origin = (self.now + 1).next_multiple_of(10 * MILLISECOND);
        self.run.origin = origin;
        self.aimer.note_load(origin);
        for planned in &self.plan.faults {
            if let Some(end) = planned.end {
                self.queue.schedule(origin + planned.begin, Pending::FaultBegins(planned.fault));
                self.queue.schedule(origin + end, Pending::FaultEnds(planned.fault));
            }
        }
        for (index, preemption) in self.plan.preemptions.iter().enumerate() {
            self.queue.schedule(origin + preemption.time, Pending::Preemption { index });
        }
        for (index, call) in self.plan.calls.iter().enumerate() {
            self.queue.schedule(origin + call.time, Pending::Planned { index });
        }
        self.queue.schedule(origin + self.plan.duration, Pending::EndOfLoad);
    }

    /// Notes that the present network fault of `kind` has hit a message. Each fault counts once.
    fn note_hit(&mut self, kind: Nemesis) {
        self.run.hits.extend(self.unhit.extract_if(.., |present| *present == kind));
    }

    /// Appends a step for `event` to the run. The node or the service `at` takes the step.
    fn record(&mut self, at: Option<Address>, event: Event) {
        if let Some(at) = at {
            *self.steps_taken.entry(at).or_default() += 1;
        }
        self.recorded_bytes += size_of::<Step>();
        self.run.steps.push(Step {
            time: self.now,
            at,
            event,
            sent: Vec::new(),
            stderr: String::new(),
            switches: Vec::new(),
            power_loss: None,
            hit: None,
            lost_pages: None,
        });
    }

    fn current_step(&self) -> usize {
        self.run.steps.len() - 1
    }

    /// Whether a node or a service has taken all the steps that the plan's cut allows.
    fn is_cut_off(&self, at: Address) -> bool {
        self.plan.extra.cut.as_ref().is_some_and(|cut| self.steps_taken.get(&at) >= cut.get(&at))
    }

    fn in_current_step(&self, node: usize, description: &str) -> String {
        format!("in step {}, {} {description}", self.run.steps.len(), self.run.names.of_node(node))
    }

    /// The `Stop` for a violation of `property` in the current step, in which `node` does what
    /// `description` says.
    fn violation(&self, property: &str, node: usize, description: &str) -> Stop {
        Stop::Violated(Violation::irrevocable(
            property,
            self.in_current_step(node, description),
            None,
        ))
    }

    /// Ends the run as incomplete if the supervisor has just refused a system call of `node`, since
    /// that may be the cause of the failure that `what` describes.
    fn fail_if_unsupported(&self, node: usize, what: &str) -> Progress {
        self.nodes[node].unsupported_call.map_or(Ok(()), |call| {
            Err(limit_of_supervisor(&format!("{what}, after the unsupported system call `{call}`")))
        })
    }
}
