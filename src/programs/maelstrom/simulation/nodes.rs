//! The life of a node: its setup, its inputs and timers, and its faults.

use std::collections::{BTreeMap, BTreeSet};

use seedbed_support::small::by_insertion;
use serde_json::{Value, json};

use super::overlap::Backlog;
use super::{INITIALIZES, Pending, Phase, Progress, Simulation, WELL_FORMED};
use crate::harness::colours::ColourFilter;
use crate::harness::nemesis::Fault;
use crate::harness::preemptions::PlannedPreemption;
use crate::harness::queue::Due;
use crate::harness::settings::{Nemesis, Workload};
use crate::harness::text::excerpt;
use crate::harness::time::{SECOND, Time};
use crate::harness::verdict::{Stop, Violation};
use crate::maelstrom::message::{Address, Message};
use crate::maelstrom::run::{Event, MessageId};
use crate::maelstrom::workload::response::check_fields;

/// The time without faults in which a node must answer `init` and `topology`.
const SETUP_TIMEOUT: Time = 10 * SECOND;

/// The cost of a boot for the budget of shrinking, in steps.
const BOOT_WORK: u64 = 200;

/// A request that sets up a node. The discriminant is the request's `msg_id`.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Setup {
    Init = 1,
    Topology = 2,
}

impl Setup {
    fn name(self) -> &'static str {
        if self == Setup::Init { "init" } else { "topology" }
    }
}

/// How far a node has come with its setup.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Status {
    #[default]
    Down,
    /// The node has yet to answer this request.
    Starting(Setup),
    Ready,
}

/// The identity of a client's request.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub struct RequestId {
    pub client: usize,
    pub msg_id: u64,
}

/// A message that waits for a paused node, with the event of the step that will deliver it.
struct Input {
    event: Event,
    message: Message,
}

/// The simulation's state of one incarnation of a node. A crash resets it.
#[derive(Default)]
pub struct Node {
    status: Status,
    /// The scheduled event at which the node's setup times out.
    setup_timeout: Option<Due>,
    /// Whether the node's disk has failed, in its last step or before.
    pub has_disk_error: bool,
    /// The scheduled event at which the node runs next.
    pub wake: Option<Due>,
    /// When the node's own next timer is due. `wake` may be earlier or later, to make inputs
    /// overlap.
    pub timer: Option<Time>,
    /// The inputs for which the node has not run yet.
    pub backlog: Option<Backlog>,
    /// The messages that have arrived during the node's pause.
    inbox: Vec<Input>,
    /// The number of messages that the node has received, from which their `id`s are derived.
    received: usize,
    /// The requests that the node has answered, to detect a second response.
    pub answered: BTreeSet<RequestId>,
    /// For each type of request, the index of the first call since the node last answered one of
    /// that type. The indices are in ascending order.
    pub unanswered: Vec<usize>,
    /// The last step in which a client of the node got a response.
    pub last_response: Option<usize>,
    /// A system call that the supervisor has refused when the node last ran.
    pub unsupported_call: Option<&'static str>,
    /// The filter of the node's standard error.
    pub colours: ColourFilter,
}

impl Node {
    pub fn is_ready(&self) -> bool {
        self.status == Status::Ready
    }
}

impl Simulation<'_> {
    pub(super) fn boot(&mut self, node: usize) -> Progress {
        let started = self.host.start(node, self.plan, self.aimer.start(node));
        let name = self.run.names.of_node(node);
        started.map_err(|error| Stop::of_start(&name, &error))?;
        self.work += BOOT_WORK;
        self.nodes[node].colours = ColourFilter::default();
        self.set_clock(node);
        // Faults may keep a restarted node from answering.
        let is_loaded = self.phase == Phase::Load;
        let calm = if is_loaded { self.run.origin + self.plan.duration } else { self.now };
        let timeout = self.queue.schedule(calm + SETUP_TIMEOUT, Pending::SetupTimeout { node });
        self.nodes[node].setup_timeout = Some(timeout);
        self.nodes[node].status = Status::Starting(Setup::Init);
        let all = Vec::from_iter((0..self.plan.extra.nodes).map(|one| self.run.names.of_node(one)));
        self.set_up(node, Setup::Init, json!({ "node_id": name, "node_ids": all }))
    }

    pub(super) fn send_topology(&mut self, node: usize) -> Progress {
        let nodes = self.plan.extra.nodes;
        let name = |one| self.run.names.of_node(one);
        let topology: BTreeMap<_, _> = by_insertion((0..nodes).map(|one| {
            let neighbours = self.settings.topology.neighbours(nodes, one).map(name);
            (name(one), Vec::from_iter(neighbours))
        }));
        self.set_up(node, Setup::Topology, json!({ "topology": topology }))
    }

    fn set_up(&mut self, node: usize, setup: Setup, mut body: Value) -> Progress {
        if self.nodes[node].status != Status::Starting(setup) {
            return Ok(());
        }
        body["type"] = setup.name().into();
        body["msg_id"] = (setup as u64).into();
        let src = Address::Client(self.clients.len() + node);
        let event = if setup == Setup::Init { Event::Boot } else { Event::Topology };
        self.offer(node, event, Message { src, dest: Address::Node(node), body: body.to_string() })
    }

    pub(super) fn take_setup_response(&mut self, node: usize, response: MessageId) -> Progress {
        let Status::Starting(setup) = self.nodes[node].status else { return Ok(()) };
        let response = self.run.message(response);
        if response.fields().get("in_reply_to") != Some(setup as u64) {
            return Ok(());
        }
        let description =
            format!("answers `{}` with {}", setup.name(), excerpt(&response.body, 200));
        if response.fields().kind() != format!("{}_ok", setup.name()) {
            if self.nodes[node].has_disk_error {
                // The node gets its setup again when the end of that fault restarts it.
                self.queue.cancel(self.nodes[node].setup_timeout);
                return Ok(());
            }
            return Err(self.violation(INITIALIZES, node, &description));
        }
        // Maelstrom has no schema for `init_ok`.
        if setup == Setup::Topology && self.behaviours.refuses_unknown_fields {
            check_fields(self.settings.workload, setup.name(), &response.fields()).map_err(
                |why| self.violation(WELL_FORMED, node, &format!("{description}, but {why}")),
            )?;
        }
        self.host.end_boot(node);
        self.aimer.note_ready(node, self.now);
        if setup == Setup::Init && self.settings.workload == Workload::Broadcast {
            self.nodes[node].status = Status::Starting(Setup::Topology);
            self.queue.schedule(self.now, Pending::Topology { node });
        } else {
            self.nodes[node].status = Status::Ready;
            self.queue.cancel(self.nodes[node].setup_timeout);
        }
        Ok(())
    }

    pub(super) fn time_out_setup(&self, node: usize) -> Progress {
        let Status::Starting(setup) = self.nodes[node].status else { return Ok(()) };
        let at = Some(Address::Node(node));
        let name = setup.name();
        let mut steps = self.run.steps.iter();
        let asked = steps
            .rposition(|step| step.at == at && matches!(step.event, Event::Boot | Event::Topology));
        let step = asked.unwrap_or(0) + 1;
        let seconds = SETUP_TIMEOUT / SECOND;
        let who = self.run.names.of_node(node);
        let what =
            format!("in step {step}, {who} gets `{name}`, and does not answer within {seconds} s");
        self.fail_if_unsupported(node, &what)?;
        let mut violation = Violation::new(INITIALIZES, what, None);
        let advice =
            format!("it must write a line of type `{name}_ok` with `in_reply_to`, and flush it");
        violation.reasons.push(advice);
        Err(Stop::Violated(violation))
    }

    pub(super) fn is_paused(&self, node: usize) -> bool {
        self.faults.contains(&Fault::Pause { node })
    }

    /// Gives a node a message in a new step, now or after its pause.
    pub(super) fn offer(&mut self, node: usize, event: Event, message: Message) -> Progress {
        if self.is_paused(node) {
            self.nodes[node].inbox.push(Input { event, message });
        } else if !self.is_cut_off(message.dest) {
            self.record(Some(message.dest), event);
            self.self_sends.note_input(node, event);
            self.nodes[node].received += 1;
            let id = self.nodes[node].received * self.plan.extra.nodes + node;
            self.host.queue(node, &message.line(id, &self.run.names));
            self.note_input(node)?;
        }
        Ok(())
    }

    pub(super) fn arm_preemption(&mut self, index: usize) {
        let PlannedPreemption { node, ref preemption, .. } = self.plan.preemptions[index];
        if self.nodes[node].is_ready() {
            self.host.preempt(node, preemption);
        }
    }

    pub(super) fn arrive(&mut self, id: MessageId) -> Progress {
        self.in_flight -= 1;
        let message = self.run.message(id).clone();
        let is_blocked = self.network.is_blocked(&message, &self.faults);
        match message.dest {
            Address::Node(node) if is_blocked || self.nodes[node].status == Status::Down => {
                self.run.lost.insert(id);
                if is_blocked {
                    self.note_hit(Nemesis::Partition);
                }
            }
            Address::Node(node) => self.offer(node, Event::Deliver(id), message)?,
            Address::Service(service) if !self.is_cut_off(message.dest) => {
                self.record(Some(message.dest), Event::Deliver(id));
                let response = self.services.respond(service, &message);
                let Some(Address::Node(asker)) = self.run.steps[id.step].at else {
                    unreachable!("services don't talk to each other");
                };
                self.send(asker, response)?;
            }
            Address::Service(_) | Address::Client(_) => {}
        }
        Ok(())
    }

    pub(super) fn begin_fault(&mut self, fault: Fault) -> Progress {
        self.faults.push(fault);
        match fault.kind(self.phase == Phase::Setup) {
            kind if kind.is_of_network() => self.unhit.push(kind),
            kind => self.run.hits.push(kind),
        }
        self.record(None, Event::FaultBegins(fault));
        match fault {
            Fault::Crash { node } => self.crash(node),
            Fault::PowerLoss { node } => {
                self.crash(node);
                let loss = self.host.lose_power(node, self.plan, self.now).map_err(|error| {
                    let name = self.run.names.of_node(node);
                    Stop::Incomplete(format!("the folder of {name} can't be rewritten: {error}"))
                })?;
                let step = self.current_step();
                self.run.steps[step].power_loss = Some(Box::new(loss));
            }
            Fault::ClockOffset { node, .. } => self.set_clock(node),
            _ => {}
        }
        Ok(())
    }

    pub(super) fn crash(&mut self, node: usize) {
        self.host.kill(node);
        let crashed = std::mem::take(&mut self.nodes[node]);
        self.queue.cancel(crashed.wake);
        self.queue.cancel(crashed.setup_timeout);
    }

    pub(super) fn end_fault(&mut self, fault: Fault) -> Progress {
        let place = self.faults.iter().position(|present| *present == fault);
        self.faults.remove(place.expect("a fault begins before it ends"));
        self.unhit.retain(|kind| *kind != fault.kind(false));
        if let Fault::DiskError { node } = fault {
            self.end_disk_error(node)?;
            let is_down = self.faults.iter().any(|it| it.stops_same_node(Fault::Crash { node }));
            return if is_down { Ok(()) } else { self.boot(node) };
        }
        // Of a crash and a power loss that overlap, only the later end is a step.
        if self.faults.iter().any(|other| other.stops_same_node(fault)) {
            return Ok(());
        }
        self.record(None, Event::FaultEnds(fault));
        match fault {
            Fault::Crash { node } | Fault::PowerLoss { node } => self.boot(node)?,
            Fault::Pause { node } => {
                for Input { event, message } in std::mem::take(&mut self.nodes[node].inbox) {
                    // An aimed fault may have hit the node at an earlier message.
                    if self.nodes[node].status != Status::Down {
                        self.offer(node, event, message)?;
                    }
                }
                self.wake(node)?;
            }
            Fault::ClockOffset { node, .. } => self.set_clock(node),
            _ => {}
        }
        Ok(())
    }

    fn set_clock(&mut self, node: usize) {
        let offsets = self.faults.iter().map(|fault| match *fault {
            Fault::ClockOffset { node: other, milliseconds } if other == node => milliseconds,
            _ => 0,
        });
        self.host.set_clock_offset(node, offsets.map(i64::from).sum());
        // A thread may wait for a time of the wall clock.
        if self.nodes[node].wake.is_some() {
            self.queue.schedule(self.now, Pending::Wake { node });
        }
    }
}
