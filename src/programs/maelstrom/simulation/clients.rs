//! The clients. Each has at most one open call, and talks to one node without delay or faults.

use std::collections::VecDeque;

use serde_json::{Value, json};

use super::nodes::RequestId;
use super::{Pending, Phase, Progress, Simulation, WELL_FORMED};
use crate::harness::settings::Workload;
use crate::harness::text::excerpt;
use crate::harness::time::{MILLISECOND, SECOND, Time};
use crate::harness::verdict::Outcome;
use crate::maelstrom::message::{Address, Message};
use crate::maelstrom::plan::PlannedCall;
use crate::maelstrom::run::{Call, End, Event, MessageId};
use crate::maelstrom::workload::consumer::Consumer;
use crate::maelstrom::workload::response;
use crate::maelstrom::workload::{self, Operation};

/// The time from a response to the next call of a client's backlog.
const TURNAROUND: Time = MILLISECOND;

/// The longest time for which the final polls of `kafka` go on.
const FINAL_POLLS: Time = 10 * SECOND;
/// The pause before the next final poll, after a poll that returns nothing or a call that does not
/// succeed.
const POLL_INTERVAL: Time = SECOND;

/// The state of one simulated client.
#[derive(Default)]
pub struct Client {
    /// The index of the open call.
    open: Option<usize>,
    /// The operations that wait until the client's open call has ended.
    backlog: VecDeque<Operation>,
    last_msg_id: u64,
    /// The indices of all the client's calls in the run. Their `msg_id`s count from 1.
    calls: Vec<usize>,
    /// How often the client has become a new process of the history.
    restarts: usize,
    consumer: Consumer,
}

impl Client {
    pub fn is_idle(&self) -> bool {
        self.open.is_none() && self.backlog.is_empty()
    }

    fn restart(&mut self) {
        self.restarts += 1;
        self.consumer = Consumer::default();
    }

    fn request(&mut self, operation: Operation) -> Value {
        let assign = |keys| json!({ "type": "list_committed_offsets", "keys": keys });
        match operation {
            Operation::Request(body) => body,
            Operation::Poll { keys } => self.consumer.poll().unwrap_or_else(|| assign(keys)),
            Operation::Assign { keys, is_new_consumer } => {
                if is_new_consumer {
                    self.restart();
                }
                assign(keys)
            }
        }
    }
}

impl Simulation<'_> {
    /// Hands the plan's call with the index `index` to a client, or leaves it out if none is free.
    pub(super) fn assign_call(&mut self, index: usize) -> Progress {
        let planned = &self.plan.calls[index];
        let mut candidates = (planned.client..self.clients.len()).chain(0..planned.client);
        let is_free = |client: &usize| self.plan.pins_clients || self.clients[*client].is_idle();
        let Some(client) = candidates.find(is_free) else { return Ok(()) };
        self.made.push(PlannedCall { client, ..planned.clone() });
        self.hand_over(client, planned.request.clone())
    }

    /// Lets a client make a call: now if it is idle, and otherwise after its earlier calls.
    pub(super) fn hand_over(&mut self, client: usize, operation: Operation) -> Progress {
        let was_idle = self.clients[client].is_idle();
        self.clients[client].backlog.push_back(operation);
        if was_idle { self.make_next_call(client) } else { Ok(()) }
    }

    pub(super) fn make_next_call(&mut self, client: usize) -> Progress {
        let node = self.plan.extra.client_nodes[client];
        let dest = Address::Node(node);
        if self.undecided != Some(node) {
            self.decide_overlap()?;
        }
        if self.is_cut_off(dest) {
            self.clients[client].backlog.clear();
        }
        let caller = &mut self.clients[client];
        let Some(operation) = caller.backlog.pop_front() else { return Ok(()) };
        let request = caller.request(operation);
        let call = self.run.calls.len();
        caller.open = Some(call);
        caller.calls.push(call);
        caller.last_msg_id += 1;
        let mut body = request.clone();
        body["msg_id"] = caller.last_msg_id.into();
        self.run.calls.push(Call {
            client,
            process: client + caller.restarts * self.plan.extra.client_nodes.len(),
            msg_id: caller.last_msg_id,
            request,
            invoked: self.run.steps.len(),
            end: None,
        });
        if !self.nodes[node].is_ready() {
            self.record(Some(dest), Event::Call { call });
            self.end_call(call, Outcome::Failed, None);
            return Ok(());
        }
        self.await_answer(node, call);
        self.queue.schedule(self.now + self.settings.client_timeout(), Pending::Timeout { call });
        let message = Message { src: Address::Client(client), dest, body: body.to_string() };
        if self.is_paused(node) {
            self.record(Some(dest), Event::Call { call });
            return self.offer(node, Event::LateRequest { call }, message);
        }
        self.offer(node, Event::Call { call }, message)
    }

    /// Takes the message `id`, by which `node` answers the request `to`. That ends the request's
    /// call, unless the call has timed out.
    pub(super) fn take_response(&mut self, node: usize, to: RequestId, id: MessageId) -> Progress {
        let number = to.msg_id.checked_sub(1).and_then(|number| usize::try_from(number).ok());
        if let Some(&call) = number.and_then(|number| self.clients[to.client].calls.get(number)) {
            self.note_answer(self.plan.extra.client_nodes[to.client], call);
        }
        let caller = &self.clients[to.client];
        if caller.last_msg_id != to.msg_id {
            return Ok(());
        }
        let Some(call) = caller.open else { return Ok(()) };
        let request = &self.run.calls[call].request;
        let response = self.run.message(id);
        let fields = response.fields();
        let malformed = |why: String| {
            let description =
                format!("answers {request} with {}, but {why}", excerpt(&response.body, 200));
            self.violation(WELL_FORMED, node, &description)
        };
        let workload = self.settings.workload;
        let outcome = response::outcome(workload, request, &fields).map_err(malformed)?;
        if self.behaviours.refuses_unknown_fields {
            response::check_fields(workload, response::kind(request), &fields)
                .map_err(malformed)?;
        }
        if outcome == Outcome::Ok && workload == Workload::Kafka {
            let caller = &mut self.clients[to.client];
            if let Some(commit) = caller.consumer.observe(request, &fields) {
                caller.backlog.push_front(Operation::Request(commit));
            }
            if let Some(key) = request["key"].as_str()
                && let Some(offset) = fields.get("offset")
            {
                let end = self.log_ends.entry(key.to_owned()).or_insert(offset);
                *end = offset.max(*end);
            }
        }
        self.end_call(call, outcome, Some(id));
        Ok(())
    }

    pub(super) fn time_out(&mut self, call: usize) {
        if self.run.calls[call].end.is_none() {
            self.record(None, Event::Timeout { call });
            self.end_call(call, Outcome::Unknown, None);
        }
    }

    /// Lets the open calls at `node` time out now. An aimed fault mostly strikes during a call, and
    /// a client that waited for its timeout would miss much of the load.
    pub(super) fn time_out_calls_at(&mut self, node: usize) {
        let clients = self.clients.iter().zip(&self.plan.extra.client_nodes);
        for call in clients.filter(|(_, at)| **at == node).filter_map(|(client, _)| client.open) {
            self.queue.schedule(self.now + TURNAROUND, Pending::Timeout { call });
        }
    }

    fn end_call(&mut self, call: usize, outcome: Outcome, response: Option<MessageId>) {
        self.run.calls[call].end = Some(End { step: self.current_step(), outcome, response });
        let Call { client, ref request, .. } = self.run.calls[call];
        let caller = &mut self.clients[client];
        caller.open = None;
        if outcome == Outcome::Unknown {
            caller.restart();
        }
        let mut pause = TURNAROUND;
        if matches!(self.phase, Phase::Final { since } if self.now < since + FINAL_POLLS)
            && caller.backlog.is_empty()
            && !caller.consumer.has_reached(&self.log_ends)
        {
            let keys = self.log_ends.keys().cloned().collect();
            caller.backlog.push_back(Operation::Poll { keys });
            if request["type"] == "poll" || outcome != Outcome::Ok {
                pause = POLL_INTERVAL;
            }
        }
        if !caller.backlog.is_empty() {
            self.queue.schedule(self.now + pause, Pending::Continue { client });
        }
    }

    /// Begins the final phase, in which the first client of each node reads everything.
    pub(super) fn begin_final_phase(&mut self) {
        self.phase = Phase::Final { since: self.now };
        self.record(None, Event::FinalPhase);
        let operation = if self.settings.workload == Workload::Kafka {
            Operation::Assign {
                keys: self.log_ends.keys().cloned().collect(),
                is_new_consumer: true,
            }
        } else {
            Operation::Request(workload::read())
        };
        for node in 0..self.plan.extra.nodes {
            if let Some(client) =
                self.plan.extra.client_nodes.iter().position(|client_node| *client_node == node)
            {
                self.clients[client].backlog.push_back(operation.clone());
                self.queue.schedule(self.now, Pending::Continue { client });
            }
        }
    }
}
