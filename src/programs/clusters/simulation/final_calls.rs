//! The calls that clients make after the recovery. Each is repeated until it is served, or until
//! its client gives up.

use std::collections::{BTreeSet, VecDeque};

use seedbed_support::small::SmallMap;
use serde_json::{Value, json};

use super::life::Transition;
use super::{Due, POLL_INTERVAL, Pending, Phase, Progress, Simulation};
use crate::clusters::run::{Call, Event};
use crate::clusters::workload::{Callers, FinalCall};
use crate::harness::time::{SECOND, Time};
use crate::harness::verdict::Outcome;

/// The time after which a final call that is not served is made again.
const RETRY_DELAY: Time = SECOND;
/// The time for which a run goes on after a self-checking client has exited. So a server that fails
/// when a connection closes does so in every run, and not only if the close wins a race with the
/// end.
const SETTLING: Time = SECOND / 5;
/// The number of mean latencies for which a run goes on, besides `SETTLING`.
const SETTLING_LATENCIES: u64 = 10;
/// The attempts after which a client stops trying to release a lock.
const RELEASE_ATTEMPTS: u32 = 3;

/// The final calls of one client in the current round.
struct Turn {
    /// The calls that are yet to be served, of which the client is making the first.
    calls: VecDeque<FinalCall>,
    /// How often the first of `calls` has not been served.
    failures: u32,
    /// The number of values that the client has dequeued.
    dequeued: usize,
    /// The scheduled event at which the client gives up.
    timeout: Due,
    /// Whether the client has got more time, so that its open call can end.
    is_extended: bool,
}

impl Turn {
    /// The call that must precede the next attempt at the current one, which is not served.
    fn preparation(&self, outcome: Outcome, may_be_empty: bool) -> Option<FinalCall> {
        let is_unknown = outcome == Outcome::Unknown;
        match self.calls.front()? {
            // A client may hold the lock after an `acquire` whose outcome is unknown.
            FinalCall::Acquire if is_unknown => Some(FinalCall::Release),
            // That dequeue may have taken the value which marks the end of the queue.
            FinalCall::DequeueAll if is_unknown && !may_be_empty => Some(FinalCall::Enqueue),
            FinalCall::Dequeue => Some(FinalCall::Enqueue),
            FinalCall::Cas { key } => Some(FinalCall::Reread { key: key.clone() }),
            _ => None,
        }
    }

    /// The operation that the client tries in vain, if other calls succeed between its attempts.
    fn refused_operation(&self) -> Option<&'static str> {
        match (self.calls.front()?, self.calls.get(1)) {
            (FinalCall::Cas { .. } | FinalCall::Reread { .. }, _) => Some("cas"),
            (FinalCall::Dequeue, _) | (_, Some(FinalCall::Dequeue)) => Some("dequeue"),
            _ => None,
        }
    }
}

/// A round that is yet to begin.
struct Round {
    /// The clients that may take part.
    clients: Vec<usize>,
    /// The number of them that do, of those that have not given up.
    count: usize,
    calls: Vec<FinalCall>,
}

/// The state of the final calls of a run.
#[derive(Default)]
pub struct FinalCalls {
    rounds: VecDeque<Round>,
    /// The turn of each client that is still busy with the current round.
    turns: SmallMap<usize, Turn>,
    given_up: BTreeSet<usize>,
    /// The self-checking clients whose input has ended, each with the event by which it must exit.
    exits: SmallMap<usize, Due>,
    /// The time by which the servers have seen the end of the last self-checking client.
    pub settled: Time,
}

impl FinalCalls {
    pub fn are_done(&self) -> bool {
        self.turns.is_empty() && self.rounds.is_empty() && self.exits.is_empty()
    }

    pub fn has_given_up(&self, client: usize) -> bool {
        self.given_up.contains(&client)
    }
}

impl Simulation<'_> {
    /// Begins the final calls. A client that is still busy is restarted first, unless it is
    /// self-checking: that would forget what it knows.
    pub(super) fn begin_final_calls(&mut self) -> Progress {
        let Some(workload) = &self.test.workload else { return Ok(()) };
        self.clients.values_mut().for_each(|client| client.backlog.clear());
        let is_up =
            |node: &usize| self.cluster.is_driven(*node) && self.machines[*node].life.is_up();
        let clients = Vec::from_iter(self.plan.extra.clients.iter().copied().filter(is_up));
        let has_rounds = self.test.behaviours().has_final_rounds;
        let count = if has_rounds { usize::MAX } else { workload.final_readers() };
        for &node in clients.iter().take(count) {
            if !self.client(node).open.is_empty() && !self.cluster.is_self_checking(node) {
                self.kill(node);
                self.start(node)?;
            }
            if !has_rounds {
                self.client(node).backlog.extend(workload.final_read());
            }
            self.make_next_call(node);
        }
        let made = Vec::from_iter(self.made.iter().map(|call| &call.request));
        let rounds =
            if has_rounds { workload.final_rounds(&made, &self.test.settings) } else { Vec::new() };
        for round in rounds {
            let of = |clients: &[usize], count| Round {
                clients: clients.to_vec(),
                count,
                calls: round.calls.clone(),
            };
            self.final_calls.rounds.extend(match round.callers {
                Callers::All => vec![of(&clients, clients.len())],
                Callers::InTurn => clients.chunks(1).map(|client| of(client, 1)).collect(),
                Callers::One => vec![of(&clients, 1)],
            });
        }
        self.begin_rounds();
        Ok(())
    }

    /// Begins the next round that has anything to do, if the current round has ended.
    pub(super) fn begin_rounds(&mut self) {
        while self.final_calls.turns.is_empty()
            && let Some(Round { mut clients, count, calls }) = self.final_calls.rounds.pop_front()
        {
            clients.retain(|client| {
                !self.final_calls.has_given_up(*client) && !self.machines[*client].life.has_left()
            });
            if matches!(calls[..], [FinalCall::Write { .. }]) && !self.may_write_last() {
                let has_time =
                    matches!(self.phase, Phase::Ending { deadline } if self.now < deadline);
                if has_time && self.is_any_history_recorded() {
                    self.final_calls.rounds.push_front(Round { clients, count, calls });
                    self.schedule(self.now + POLL_INTERVAL, Pending::FinalRound);
                    return;
                }
                continue;
            }
            for client in clients.into_iter().take(count) {
                let timeout = self.schedule(
                    self.now + self.cluster.step_timeout,
                    Pending::FinalCallTimeout { client },
                );
                let calls = calls.clone().into();
                let turn = Turn { calls, failures: 0, dequeued: 0, timeout, is_extended: false };
                self.final_calls.turns.insert(client, turn);
                self.schedule(self.now, Pending::FinalCallRetry { client });
            }
        }
        if self.final_calls.turns.is_empty() {
            self.excuse_unserved_clients();
            self.end_inputs();
        }
    }

    /// Ends the input of each self-checking client, which then makes its last checks.
    fn end_inputs(&mut self) {
        for &client in
            self.plan.extra.clients.iter().filter(|it| self.cluster.is_self_checking(**it))
        {
            if let Some(process) = self.machines[client].life.process_mut()
                && !self.final_calls.exits.contains_key(&client)
            {
                process.end_input();
                self.record(Event::InputEnds { node: client });
                self.wake_by(client, self.now);
                let deadline = self.now + self.cluster.step_timeout;
                let timeout = self.schedule(deadline, Pending::ExitTimeout { client });
                self.final_calls.exits.insert(client, timeout);
            }
        }
    }

    /// Notes that a self-checking client has exited with 0. The run records that only if the
    /// client has left before the end of its input.
    pub(super) fn note_exit_of_client(&mut self, client: usize) {
        self.machines[client].life.change(Transition::Leave);
        self.client(client).backlog.clear();
        let timeout = self.final_calls.exits.remove(&client);
        self.queue.cancel(timeout);
        self.let_servers_settle();
        if timeout.is_none() {
            let how = "exits before its last step".to_owned();
            self.record(Event::Exit { node: client, how, is_requested: false });
        }
        if let Some(turn) = self.final_calls.turns.remove(&client) {
            self.queue.cancel(Some(turn.timeout));
            self.begin_rounds();
        }
    }

    /// Lets the run go on until the servers have seen the end of a client that has just exited.
    pub(super) fn let_servers_settle(&mut self) {
        let latency = self.plan.extra.latency.unwrap_or(self.test.settings.mean_latency());
        self.final_calls.settled = self.now + SETTLING + SETTLING_LATENCIES * latency;
        self.schedule(self.final_calls.settled, Pending::Deadline);
    }

    /// Whether a final write is due. It would hide that no write of the load has succeeded, and a
    /// client with its own history might read it.
    fn may_write_last(&self) -> bool {
        let has_written = |call: &Call| call.writes() && !call.is_final() && call.has_succeeded();
        self.run.calls.iter().any(has_written) && !self.is_any_history_recorded()
    }

    /// Whether a client with its own history is still running.
    fn is_any_history_recorded(&self) -> bool {
        let is_running = |node: &usize| self.machines[*node].life.is_up();
        self.plan.extra.clients.iter().any(|it| !self.cluster.is_driven(*it) && is_running(it))
    }

    /// Whether the final dequeues have reached the value of a final enqueue.
    fn has_dequeued_all(&self) -> bool {
        let finals =
            |f| self.run.calls.iter().filter(move |it| it.is_final() && it.function() == f);
        let is_last = |call: &Call| {
            let value = call.end.as_ref().map(|end| &end.response["value"]);
            finals("enqueue").any(|enqueue| Some(&enqueue.request["value"]) == value)
        };
        finals("dequeue").any(is_last)
    }

    /// Whether `read` has succeeded, and shows the final write of its client. That of another
    /// client counts too, if it may have replaced that write.
    fn shows_final_write(&self, read: &Call) -> bool {
        let (earlier, closing) = self.run.calls.split_at(self.run.closing_calls(self.cluster));
        let earlier = earlier.iter().rev().filter(|call| call.client == read.client);
        // If the clients write in turn, the read of the previous one has the state before.
        let is_in_turn = self.cluster.each_takes_writes;
        let of_others = closing
            .iter()
            .rev()
            .filter(|it| is_in_turn && it.is_read() && it.client != read.client);
        let earlier =
            of_others.chain(earlier).filter_map(Call::result).next().unwrap_or(&Value::Null);
        self.test.workload.as_ref().zip(read.result()).is_some_and(|(workload, result)| {
            let counts = |call: &Call| {
                call.client == read.client || !is_in_turn && !workload.keeps_all_writes()
            };
            let mut writes = closing.iter().filter(|call| call.writes() && counts(call));
            writes.any(|write| workload.shows_write(result, &write.request["value"], earlier))
        })
    }

    /// Whether `client` leaves out this final `call`. A final `cas` or `dequeue` would hide that
    /// none of the load has succeeded, and another consumer might take the value.
    fn is_needless(&self, client: usize, call: &FinalCall) -> bool {
        let mut of_load = self.run.calls.iter().filter(|call| !call.is_final());
        let is_left_out = !self.test.behaviours().has_final_cas_and_dequeue;
        match call {
            FinalCall::Release => !self.clients[&client].may_hold_lock,
            FinalCall::Cas { .. } => {
                is_left_out
                    || !of_load.any(|it| {
                        it.function() == "cas"
                            && it.has_succeeded()
                            && self.cluster.is_driven(it.client)
                    })
            }
            FinalCall::Dequeue => {
                is_left_out || self.is_any_history_recorded() || !of_load.any(Call::has_dequeued)
            }
            _ => false,
        }
    }

    /// Lets `client` make its current final call, or ends its turn if none is left.
    pub(super) fn make_final_call(&mut self, client: usize) {
        let next = self.final_calls.turns.get(&client).and_then(|turn| turn.calls.front());
        let is_needless = next.is_some_and(|call| self.is_needless(client, call));
        let Some(turn) = self.final_calls.turns.get_mut(&client) else { return };
        if is_needless {
            turn.calls.pop_front();
        }
        let name = self.cluster.name_of(client);
        let workload = self.test.workload.as_ref().expect("only a workload has rounds");
        let fresh = || {
            // The plan of a replay lacks the calls that were left out, so only the run counts.
            let used = self.run.calls.iter().filter_map(|it| it.request["value"].as_u64());
            used.max().unwrap_or(0).saturating_add(1 + self.run.calls.len() as u64)
        };
        let request = match self.final_calls.turns[&client].calls.front() {
            Some(FinalCall::Request(request)) => request.clone(),
            Some(FinalCall::Generated { like }) => {
                let object = self.test.own_object().expect("only an own object has such calls");
                let waiting = self.clients.values().flat_map(|client| &client.backlog);
                let requests = self.run.calls.iter().map(|call| &call.request).chain(waiting);
                let numbers = requests.filter_map(|request| request["number"].as_u64());
                let reads = self.final_calls.turns[&client].calls.iter();
                let reads = Vec::from_iter(reads.filter_map(|call| match call {
                    FinalCall::Request(read) => Some(read),
                    _ => None,
                }));
                let mut request = object.update_like(
                    like,
                    &reads,
                    &self.run,
                    self.plan.seed,
                    numbers.max().unwrap_or(0) + 1,
                );
                request["final"] = true.into();
                request
            }
            Some(FinalCall::Enqueue) => json!({ "f": "enqueue", "value": fresh(), "final": true }),
            Some(FinalCall::Write { key }) => workload.final_write(key, fresh()),
            Some(FinalCall::ReadBack { key } | FinalCall::Reread { key }) => {
                workload.final_read_of(key)
            }
            Some(FinalCall::Cas { key }) => {
                workload.final_cas(key, self.latest_value(key), fresh())
            }
            Some(FinalCall::Dequeue | FinalCall::DequeueAll) => {
                json!({ "f": "dequeue", "final": true })
            }
            Some(FinalCall::Acquire) => json!({ "f": "acquire", "value": name, "final": true }),
            Some(FinalCall::Release) => json!({ "f": "release", "value": name, "final": true }),
            None => {
                let timeout = self.final_calls.turns.remove(&client).map(|turn| turn.timeout);
                self.queue.cancel(timeout);
                return self.begin_rounds();
            }
        };
        self.client(client).backlog.push_back(request);
        self.make_next_call(client);
    }

    /// Goes on after the final call with the index `index` has ended, and returns the time at which
    /// its client may make its next call.
    pub(super) fn end_final_call(&mut self, index: usize) -> Time {
        let call = &self.run.calls[index];
        let client = call.client;
        let outcome = call.outcome();
        if !self.test.behaviours().has_final_rounds && outcome != Outcome::Ok {
            let request = call.request.clone();
            self.client(client).backlog.push_back(request);
            return self.now + RETRY_DELAY;
        }
        // The enqueues that follow a final dequeue don't count, or a drain might never end.
        let is_earlier = |call: &&Call| !call.is_final() || call.function() != "dequeue";
        let earlier = self.run.calls.iter().take_while(is_earlier);
        let enqueues = || earlier.clone().filter(|it| it.function() == "enqueue").count();
        let may_be_empty = outcome != Outcome::Ok && self.has_dequeued_all();
        let current = self.final_calls.turns.get(&client).and_then(|turn| turn.calls.front());
        // A late answer to an update of an earlier round says nothing about this round's.
        if matches!(current, Some(FinalCall::Generated { like }) if like["f"] != call.request["f"])
        {
            return self.now;
        }
        let is_stale =
            matches!(current, Some(FinalCall::ReadBack { .. })) && !self.shows_final_write(call);
        let Some(turn) = self.final_calls.turns.get_mut(&client) else { return self.now };
        let (is_served, is_last) = match turn.calls.front() {
            Some(FinalCall::Release) => {
                (outcome == Outcome::Ok || turn.failures + 1 == RELEASE_ATTEMPTS, true)
            }
            // Some clients report an empty queue as a failure.
            Some(FinalCall::DequeueAll) if outcome == Outcome::Failed => (may_be_empty, true),
            Some(FinalCall::DequeueAll) => {
                let has_value =
                    call.end.as_ref().is_some_and(|end| !end.response["value"].is_null());
                turn.dequeued += usize::from(outcome == Outcome::Ok);
                (outcome == Outcome::Ok, !has_value || turn.dequeued > enqueues())
            }
            Some(FinalCall::Dequeue) => (call.has_dequeued(), true),
            _ => (call.has_succeeded() && !is_stale, true),
        };
        turn.failures = if is_served { 0 } else { turn.failures + 1 };
        let mut time = self.now + RETRY_DELAY;
        if let Some(call) = turn.preparation(outcome, may_be_empty)
            && !is_served
        {
            turn.calls.push_front(call);
            turn.failures = 0;
        } else if is_served {
            let served = if is_last { turn.calls.pop_front() } else { None };
            time = self.now;
            if !matches!(
                served,
                Some(FinalCall::Release | FinalCall::Enqueue | FinalCall::Reread { .. })
            ) {
                self.queue.cancel(Some(turn.timeout));
                turn.timeout = self.queue.schedule(
                    self.now + self.cluster.step_timeout,
                    Pending::FinalCallTimeout { client },
                );
            }
            if let Some(FinalCall::Write { key }) = &served {
                let read = FinalCall::ReadBack { key: key.clone() };
                turn.calls = [read, FinalCall::Cas { key: key.clone() }].into();
            }
            // The other clients may talk to read-only replicas.
            if matches!(served, Some(FinalCall::Write { .. } | FinalCall::Generated { .. })) {
                let others = self.final_calls.turns.iter_mut().filter(|it| *it.0 != client);
                others.for_each(|(_, turn)| turn.calls.clear());
            }
        }
        self.schedule(time, Pending::FinalCallRetry { client });
        self.now
    }

    /// Ends the final calls of `client`, because one has not been served in time. Ends the run if a
    /// call of a self-checking client has been open for all that time.
    pub(super) fn give_up_final_calls(&mut self, client: usize) -> Progress {
        let open = self.client(client).open.values().next().copied();
        if let Some(call) = open
            && self.cluster.is_self_checking(client)
        {
            let deadline = self.run.calls[call].invoked.time + self.cluster.step_timeout;
            if deadline <= self.now {
                return Err(self.hang(client, Some(call)));
            } else if let Some(turn) = self.final_calls.turns.get_mut(&client)
                && !std::mem::replace(&mut turn.is_extended, true)
            {
                turn.timeout = self.queue.schedule(deadline, Pending::FinalCallTimeout { client });
                return Ok(());
            }
        }
        let turn = self.final_calls.turns.remove(&client);
        let refused = turn.as_ref().and_then(Turn::refused_operation);
        if turn.is_some_and(|turn| turn.calls.is_empty()) {
            // Another client's write has ended the round.
            self.begin_rounds();
            return Ok(());
        }
        self.final_calls.given_up.insert(client);
        self.client(client).backlog.clear();
        let is_last =
            |call: &Call| call.client == client && refused.is_none_or(|it| it == call.function());
        self.run.unserved.extend(self.run.calls.iter().rposition(is_last));
        // A late answer to an open read might show the final write.
        self.kill(client);
        self.begin_rounds();
        Ok(())
    }

    /// Forgets the clients that have given up because their server is down for good.
    fn excuse_unserved_clients(&mut self) {
        let mut unserved = std::mem::take(&mut self.run.unserved);
        unserved.retain(|call| !self.is_excused(self.run.calls[*call].client));
        self.run.unserved = unserved;
    }
}
