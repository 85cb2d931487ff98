//! The record of a run: its steps, with all that the nodes wrote, and the clients' calls.

use std::collections::BTreeSet;
use std::num::NonZeroUsize;

use seedbed_supervisor::disk::{PowerLoss, Uncovered};
use seedbed_supervisor::{Preemption, Switch};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::harness::aim::Hit;
use crate::harness::nemesis::Fault;
use crate::harness::points::RunPoints;
use crate::harness::settings::{Names, Nemesis};
use crate::harness::stacks::Stacks;
use crate::harness::time::Time;
use crate::harness::verdict::{Outcome, Violation};
use crate::maelstrom::message::{Address, Message};
use crate::maelstrom::plan::Plan;

/// A message, by the index of the step that sent it and its index among that step's messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct MessageId {
    pub step: usize,
    pub index: usize,
}

/// What happens in a step of a program's run. A field `call` is an index into the run's calls.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Event {
    /// A node's process starts, and gets `init`.
    Boot,
    /// A node gets the request `topology`.
    Topology,
    /// A client makes a call.
    Call {
        call: usize,
    },
    /// A node gets the request of a call that was made while the node was paused.
    LateRequest {
        call: usize,
    },
    /// A client stops waiting for the response to a call.
    Timeout {
        call: usize,
    },
    /// A node or a service receives a message.
    Deliver(MessageId),
    /// A node's timer fires, and the node writes or has a thread preempted. A timer without a
    /// visible effect is no step.
    Timer,
    /// A node runs for the inputs of earlier steps, or a preempted thread goes on.
    Running,
    /// A node writes output, in a run in real time.
    Output,
    FaultBegins(Fault),
    FaultEnds(Fault),
    /// A node exits after an error of its disk.
    Exit,
    /// The nodes have had time to recover, and the final reads begin.
    FinalPhase,
    /// The workload has ended. Further calls only show whether silent nodes still answer.
    Probing,
}

/// One step of a program's run: an event, and the output that it causes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Step {
    pub time: Time,
    /// The node or the service that takes the step; `None` for a fault, a timeout or a new phase.
    pub at: Option<Address>,
    pub event: Event,
    /// The messages that are sent in the step.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sent: Vec<Message>,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub stderr: String,
    /// The switches between the node's threads in the step, such as preemptions.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub switches: Vec<Switch>,
    /// What a power loss that begins in this step does to the node's files.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub power_loss: Option<Box<PowerLoss>>,
    /// Where the fault that begins in this step has struck, if it was aimed at a point.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hit: Option<Box<Hit>>,
    /// The number of pages that failed syncs have lost, if a disk error ends in this step.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lost_pages: Option<NonZeroUsize>,
}

/// A call that a client has made in a program's run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Call {
    pub client: usize,
    /// The call's process in the history. A client becomes a new process after an unknown outcome.
    pub process: usize,
    /// The `msg_id` of the request. Each client counts from 1.
    pub msg_id: u64,
    /// The body of the request, without `msg_id`.
    pub request: Value,
    /// The index of the step that makes the call.
    pub invoked: usize,
    /// How the call has ended; `None` if it was still open at the end of the run.
    pub end: Option<End>,
}

/// How and when a call has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct End {
    /// The index of the step in which the call ends.
    pub step: usize,
    pub outcome: Outcome,
    /// The response; `None` if the call has timed out, or its node was not ready.
    pub response: Option<MessageId>,
}

/// The record of a program's run.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Run {
    /// The beginning of the load, from which the times of the plan count.
    pub origin: Time,
    /// The names by which programs know the nodes. An `Address` has only a node's number.
    #[serde(default, skip_serializing_if = "Names::is_empty")]
    pub names: Names,
    pub steps: Vec<Step>,
    pub calls: Vec<Call>,
    /// The messages that the network has dropped, or that found their receiver down.
    pub lost: BTreeSet<MessageId>,
    /// The ways in which nodes have written that a power loss can't undo.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub uncovered: BTreeSet<Uncovered>,
    /// The stacks of a failure that is shown. They don't count when runs are compared.
    #[serde(default, skip_serializing_if = "Stacks::is_empty")]
    pub stacks: Stacks,
    /// The kind of each fault that has hit a node or a message. A trace's file does not store them.
    #[serde(skip)]
    pub hits: Vec<Nemesis>,
    /// The crash points that the nodes have reached.
    #[serde(skip)]
    pub points: RunPoints,
}

impl Call {
    pub fn name(&self) -> String {
        format!("c{}#{}", self.client, self.msg_id)
    }

    pub fn outcome(&self) -> Outcome {
        self.end.map_or(Outcome::Unknown, |end| end.outcome)
    }

    pub fn last_step(&self) -> usize {
        self.end.map_or(self.invoked, |end| end.step)
    }
}

impl Run {
    pub fn message(&self, id: MessageId) -> &Message {
        &self.steps[id.step].sent[id.index]
    }

    pub fn response(&self, call: &Call) -> Option<&Message> {
        Some(self.message(call.end?.response?))
    }

    /// The planned preemptions that have stopped a thread.
    pub fn preemptions(&self) -> impl Iterator<Item = &Preemption> {
        self.steps.iter().flat_map(|step| &step.switches).filter_map(|switch| match switch {
            Switch::Preempted { by, .. } => Some(by),
            _ => None,
        })
    }

    /// The index of the step with which the final phase begins.
    pub fn final_phase(&self) -> Option<usize> {
        self.steps.iter().rposition(|step| step.event == Event::FinalPhase)
    }

    /// The calls of the workload, without the probes that follow them.
    pub fn workload_calls(&self) -> &[Call] {
        let probing = self.steps.iter().rposition(|step| step.event == Event::Probing);
        let end = probing.unwrap_or(usize::MAX);
        &self.calls[..self.calls.partition_point(|call| call.invoked < end)]
    }

    /// For each step, whether it is in the causal past of the calls that `violation` cites, or of
    /// the last step if it cites none. Faults always count.
    pub fn causal_past(&self, violation: &Violation) -> Vec<bool> {
        let mut past = vec![false; self.steps.len()];
        for call in violation.calls.iter().map(|call| &self.calls[*call]) {
            past[call.invoked] = true;
            past[call.last_step()] = true;
        }
        if let Some(last) = past.last_mut()
            && violation.calls.is_empty()
        {
            *last = true;
        }
        let mut involved = BTreeSet::new();
        for (index, step) in self.steps.iter().enumerate().rev() {
            // No call is made before all nodes are ready.
            past[index] |= step.time < self.origin;
            past[index] |= step.at.is_some_and(|at| involved.contains(&at));
            if past[index] {
                involved.extend(step.at);
                if let Event::Deliver(message) = step.event {
                    past[message.step] = true;
                }
            }
            // An aimed fault needs the steps that lead its node to the point.
            if let Event::FaultBegins(fault) = step.event
                && step.hit.is_some()
            {
                involved.extend(fault.node().map(Address::Node));
            }
            past[index] |= step.at.is_none() && !matches!(step.event, Event::Timeout { .. });
        }
        past
    }

    /// Whether a run from a file refers only to steps, calls and nodes that exist.
    pub fn is_valid(&self, plan: &Plan) -> bool {
        let exists =
            |id: MessageId| self.steps.get(id.step).is_some_and(|step| id.index < step.sent.len());
        let is_valid_step = |(index, step): (usize, &Step)| {
            let mut addresses = step.sent.iter().map(|message| message.dest).chain(step.at);
            addresses.all(|address| plan.has(address))
                && !matches!(step.at, Some(Address::Client(_)))
                && match step.event {
                    Event::Call { call }
                    | Event::LateRequest { call }
                    | Event::Timeout { call } => call < self.calls.len(),
                    Event::Deliver(id) => id.step < index && exists(id),
                    Event::FaultBegins(fault) | Event::FaultEnds(fault) => {
                        fault.node() < Some(plan.extra.nodes)
                    }
                    _ => true,
                }
        };
        let is_valid_call = |call: &Call| {
            call.client < plan.extra.client_nodes.len()
                && (call.invoked..self.steps.len()).contains(&call.last_step())
                && call.end.and_then(|end| end.response).is_none_or(exists)
        };
        self.steps.is_sorted_by_key(|step| step.time)
            && self.steps.iter().enumerate().all(is_valid_step)
            && self.calls.iter().all(is_valid_call)
    }
}
