//! The calls that clients get, and the events that they print.

use std::collections::{BTreeMap, VecDeque};

use serde_json::{Map, Value, json};

use super::{Pending, Phase, Progress, Simulation};
use crate::clusters::plan::PlannedCall;
use crate::clusters::run::{Call, End};
use crate::clusters::workload::Workload;
use crate::harness::text::excerpt;
use crate::harness::verdict::Outcome;

/// The operations of workloads whose successful response must have a `value`.
const RETURNING: [&str; 5] = ["read", "dequeue", "drain", "generate", "txn"];
/// The number of latest calls that are searched for the value that a `cas` should expect.
const RECENT_CALLS: usize = 100;
/// The most processes that one client may name in its own history.
const PROCESSES_MAX: usize = 1_000;

/// The simulation's state of one client.
#[derive(Default)]
pub struct Client {
    /// For each `process` that the client has printed, as JSON text, its number in the history.
    processes: BTreeMap<String, usize>,
    /// The index of each open call of the client, by the number of the call's process.
    pub open: BTreeMap<usize, usize>,
    /// The requests that wait until the client is idle.
    pub backlog: VecDeque<Value>,
    /// Whether the client has printed any event.
    pub has_printed: bool,
    /// Whether an `acquire` of the client may have succeeded since its last successful `release`.
    pub may_hold_lock: bool,
    /// Whether the client's latest call is a `release` that has failed.
    has_failed_to_release: bool,
}

impl Client {
    /// The operation that the client makes next on a lock. After a failed `release`, the client
    /// can't know whether `acquire` or `release` will succeed, so it tries both in turn.
    fn next_call_of_lock(&self) -> &'static str {
        if self.may_hold_lock && !self.has_failed_to_release { "release" } else { "acquire" }
    }

    fn note_call_of_lock(&mut self, call: &Call) {
        let is_release = call.function() == "release";
        self.has_failed_to_release = is_release && call.outcome() == Outcome::Failed;
        if is_release {
            self.may_hold_lock &= call.outcome() != Outcome::Ok;
        } else {
            self.may_hold_lock |= call.has_succeeded() || call.outcome() == Outcome::Unknown;
        }
    }
}

impl Simulation<'_> {
    pub(super) fn client(&mut self, node: usize) -> &mut Client {
        self.clients.get_mut(&node).expect("only the clients of the plan are started")
    }

    /// The number of the client `node` as a process of the history. Clients count from 1, in the
    /// order of the cluster file.
    fn first_process(&self, node: usize) -> usize {
        node + 1 - self.cluster.clients().start
    }

    pub(super) fn assign_call(&mut self, index: usize) {
        let PlannedCall { time, mut client, mut request } = self.plan.calls[index].clone();
        if !self.plan.pins_clients {
            let is_lock = self.test.workload.as_ref().is_some_and(Workload::is_lock);
            let can_call = |(node, state): &(&usize, &Client)| {
                self.cluster.is_driven(**node)
                    && self.is_running(**node)
                    && state.open.is_empty()
                    && (!is_lock || request["f"] == state.next_call_of_lock())
            };
            let mut in_turn = self.clients.range(client..).chain(self.clients.range(..client));
            let Some((&idle, _)) = in_turn.find(can_call) else { return };
            client = idle;
            if is_lock {
                request["value"] = self.cluster.name_of(client).into();
            } else if request["f"] == "cas"
                && let Some(latest) = self.latest_value(&request["key"])
            {
                request["value"][0] = latest.clone();
            }
        }
        self.made.push(PlannedCall { time, client, request: request.clone() });
        self.client(client).backlog.push_back(request);
        self.make_next_call(client);
    }

    /// The value of `key` according to the latest successful call on it, if that is among the last
    /// `RECENT_CALLS` calls. A `cas` expects this value and not the planned one, because a planned
    /// write may fail.
    pub(super) fn latest_value(&self, key: &Value) -> Option<&Value> {
        let mut recent = self.run.calls.iter().rev().take(RECENT_CALLS);
        let call = recent.find(|it| it.request["key"] == *key && it.has_succeeded())?;
        let value = match call.function() {
            "write" => &call.request["value"],
            "cas" => &call.request["value"][1],
            _ => &call.end.as_ref()?.response["value"],
        };
        if value.is_null() { None } else { Some(value) }
    }

    pub(super) fn make_next_call(&mut self, node: usize) {
        if !self.machines[node].life.is_up() || !self.client(node).open.is_empty() {
            return;
        }
        let Some(request) = self.client(node).backlog.pop_front() else { return };
        let line = request.to_string();
        self.invoke(node, self.first_process(node), request);
        if let Some(process) = self.machines[node].life.process_mut() {
            process.queue(&line);
        }
        self.wake_by(node, self.now);
    }

    pub(super) fn invoke(&mut self, client: usize, process: usize, request: Value) {
        let invoked = self.next_timestamp();
        let index = self.run.calls.len();
        self.client(client).open.insert(process, index);
        self.run.calls.push(Call { client, process, request, invoked, end: None });
    }

    pub(super) fn complete(&mut self, index: usize, outcome: Outcome, response: Value) {
        let timestamp = self.next_timestamp();
        let call = &mut self.run.calls[index];
        call.end = Some(End { timestamp, outcome, response });
        let Some(client) = self.clients.get_mut(&call.client) else { return };
        client.open.remove(&call.process);
        client.note_call_of_lock(call);
        let node = call.client;
        let since = call.invoked.time;
        let is_final = call.is_final();
        if outcome == Outcome::Ok {
            self.note_success(node, since);
        }
        let time = if is_final && self.cluster.is_driven(node) {
            self.end_final_call(index)
        } else {
            self.now
        };
        if !self.client(node).backlog.is_empty() {
            self.schedule(time, Pending::Continue { client: node });
        }
    }

    /// Ends the open calls of a killed client with an unknown outcome.
    pub(super) fn abandon_calls(&mut self, node: usize) {
        let open = self.clients.get(&node).map(|client| client.open.clone());
        for call in open.unwrap_or_default().into_values() {
            self.complete(call, Outcome::Unknown, json!({ "error": "the client is killed" }));
        }
    }

    /// Records the invocation or the response in a line of a client's standard output.
    pub(super) fn take_event(&mut self, node: usize, line: &str) -> Progress {
        if line.trim().is_empty() {
            return Ok(());
        }
        self.client(node).has_printed = true;
        self.end_boot(node);
        self.try_to_take_event(node, line).map_err(|reason| {
            self.unusable(node, &format!("prints `{}`, but {reason}", excerpt(line, 200)))
        })
    }

    fn try_to_take_event(&mut self, node: usize, line: &str) -> Result<(), &'static str> {
        let mut fields: Map<String, Value> = serde_json::from_str(line)
            .map_err(|_| "that is no JSON object: other output belongs on standard error")?;
        let kind = fields.remove("type").unwrap_or_default();
        let named = fields.remove("process");
        fields.remove("time");
        let process = match named {
            Some(name) if !self.cluster.is_driven(node) => self.process_named(node, &name)?,
            _ => self.first_process(node),
        };
        let open = self.client(node).open.get(&process).copied();
        let outcome = match kind.as_str() {
            Some("invoke") if self.cluster.is_driven(node) => {
                return Err(self.cluster.front_end.spell(
                    "only a client with `own-history = true` prints invocations",
                    "only a client of `own_history` prints invocations",
                ));
            }
            Some("invoke") if open.is_some() => return Err("its process has an open call"),
            Some("invoke") if !fields.get("f").is_some_and(Value::is_string) => {
                return Err("an invocation needs the name of its operation in `f`");
            }
            Some("invoke") => {
                self.invoke(node, process, fields.into());
                return Ok(());
            }
            Some("ok") => Outcome::Ok,
            Some("fail") => Outcome::Failed,
            Some("info") => Outcome::Unknown,
            _ => return Err("its `type` must be \"ok\", \"fail\" or \"info\""),
        };
        let call = open.ok_or("no call is open")?;
        let has_result = RETURNING.contains(&self.run.calls[call].function());
        if outcome == Outcome::Ok
            && has_result
            && self.cluster.is_driven(node)
            && !fields.contains_key("value")
        {
            return Err("its call needs a `value`, which may be null");
        }
        self.complete(call, outcome, fields.into());
        Ok(())
    }

    fn process_named(&mut self, node: usize, name: &Value) -> Result<usize, &'static str> {
        let next = self.processes + 1;
        let known = &mut self.client(node).processes;
        let process = *known.entry(name.to_string()).or_insert(next);
        if known.len() > PROCESSES_MAX {
            return Err("a client may have only 1,000 processes");
        }
        self.processes = self.processes.max(process);
        Ok(process)
    }

    pub(super) fn are_clients_done(&self) -> bool {
        self.clients.iter().all(|(node, client)| {
            let is_idle = client.open.is_empty() && client.backlog.is_empty();
            !self.machines[*node].life.is_up() || self.cluster.is_driven(*node) && is_idle
        })
    }

    /// Checks the clients with their own history at the end of a run. Fails for a client that seems
    /// to buffer its output, and notes the first client that has not exited.
    pub(super) fn check_own_histories(&mut self) -> Progress {
        for &node in &self.plan.extra.clients {
            if !self.cluster.has_own_history(node) {
                continue;
            }
            let updates = self.run.calls.iter().filter(|call| {
                call.client == node && call.outcome() == Outcome::Ok && !call.is_read()
            });
            let (instant, others): (Vec<_>, Vec<_>) =
                updates.partition(|call| call.last_time() == call.invoked.time);
            if instant.len() > others.len() {
                let description =
                    "prints most updates together with their ends. It must flush each line";
                return Err(self.unusable(node, description));
            }
            if self.machines[node].life.is_up() {
                self.run.unfinished.get_or_insert(node);
            }
        }
        Ok(())
    }

    /// Fails for a client that has been silent, unless a fault may be the reason.
    pub(super) fn check_that_clients_print(&mut self) -> Progress {
        let is_silent = |node: &&usize| {
            let has_work = !self.cluster.is_driven(**node)
                || self.run.calls.iter().any(|it| it.client == **node);
            // A closure that takes no step makes the run vacuous.
            has_work
                && !self.clients[*node].has_printed
                && !self.cluster.nodes[**node].program.is_closure()
        };
        let is_excused =
            self.clients.values().any(|client| client.has_printed) && !self.plan.faults.is_empty();
        match self.plan.extra.clients.iter().find(is_silent) {
            Some(node) if !is_excused && self.phase != Phase::Startup => Err(self.unusable(
                *node,
                "prints no event. A client must end each call with a line of JSON, flush that, \
                 and have timeouts",
            )),
            _ => Ok(()),
        }
    }
}
