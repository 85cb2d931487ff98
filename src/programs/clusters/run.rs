//! The record of a run: the clients' calls, what happened to the nodes, and their logs.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::ops::Range;

use seedbed_supervisor::disk::{PowerLoss, Uncovered};
use seedbed_supervisor::{Preemption, Switch};
use seedbed_support::small::by_insertion;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::closures::Panic;
use super::cluster::Cluster;
use super::faults::Fault;
use super::traffic::Traffic;
use crate::harness::aim::Hit;
use crate::harness::long_faults::{LENGTHS, LongestFaults};
use crate::harness::points::RunPoints;
use crate::harness::settings::Nemesis;
use crate::harness::stacks::Stacks;
use crate::harness::time::Time;
use crate::harness::verdict::Outcome;

/// When an invocation, a response or an event happens in a cluster's run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Timestamp {
    pub time: Time,
    /// The rank among all timestamps of the run, from 1. It orders those that have the same time.
    pub position: u64,
}

/// A call that a client has made in a cluster's run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Call {
    /// The node index of the client.
    pub client: usize,
    /// The call's process in the history. A client that prints its own history may have several.
    pub process: usize,
    /// The fields of the invocation, such as `f`, `key` and `value`.
    pub request: Value,
    pub invoked: Timestamp,
    /// How the call has ended; `None` if it was still open at the end of the run.
    pub end: Option<End>,
}

/// How and when a call has ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct End {
    #[serde(rename = "moment")]
    pub timestamp: Timestamp,
    pub outcome: Outcome,
    /// The fields that the client has printed, such as `value` and `error`.
    pub response: Value,
}

/// Something other than a call that happens in a cluster's run. A `node` is an index.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Event {
    /// All servers are ready, and the clients start.
    LoadBegins,
    FaultBegins(Fault),
    FaultEnds(Fault),
    /// A power loss has kept, dropped or torn the unsynced operations on a node's files.
    DiskChanges {
        node: usize,
        loss: PowerLoss,
    },
    /// At the end of a disk error, so many `pages` of failed syncs read as on the disk again.
    LostPages {
        node: usize,
        pages: usize,
    },
    Restart {
        node: usize,
        /// Whether the server runs its `upgrade` for the first time.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        is_upgrade: bool,
    },
    /// A server starts that has been left out before the load.
    Join {
        node: usize,
    },
    /// A node's process has ended without a fault that kills it, as the clause `how` describes.
    Exit {
        node: usize,
        how: String,
        /// Whether a fault of the user has asked the server to stop.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        is_requested: bool,
    },
    /// A fault is to be aimed at the leader, and this server is found to be that.
    Leader {
        node: usize,
    },
    /// The servers have had time to recover, and the final calls begin.
    FinalPhase,
    /// A thread of a node is preempted.
    Switch {
        node: usize,
        switch: Switch,
    },
    /// The input of a self-checking client ends, so that it makes its last checks and exits.
    InputEnds {
        node: usize,
    },
    /// The closure of a node publishes another value.
    Publishes {
        node: usize,
        value: Value,
    },
    /// The closure of the script has returned.
    ScriptEnds,
    /// A thread of a closure panics.
    Panic {
        node: usize,
        panic: Panic,
    },
    /// A node reports that its assertion with this message is violated.
    AssertionFails {
        node: usize,
        message: String,
    },
}

/// An event of a cluster's run, with its timestamp.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TimedEvent {
    #[serde(rename = "moment")]
    pub timestamp: Timestamp,
    pub event: Event,
    /// Where the fault that begins has struck, if it was aimed at a point of its node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hit: Option<Box<Hit>>,
}

/// A line of a node's log.
#[derive(Clone, Debug, Eq, Serialize, Deserialize)]
pub struct LogLine {
    pub time: Time,
    pub node: usize,
    pub text: String,
    /// The position of the last timestamp before the line; `None` in older traces.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<u64>,
}

/// A line equals that of an older trace, which lacks its position.
impl PartialEq for LogLine {
    fn eq(&self, other: &LogLine) -> bool {
        (self.time, self.node, &self.text) == (other.time, other.node, &other.text)
    }
}

/// Nodes that a trace does not store. They don't count when runs are compared, or else a replay
/// would differ from its trace.
#[derive(Clone, Debug, Default, Eq)]
pub struct UnstoredNodes(pub Vec<usize>);

impl PartialEq for UnstoredNodes {
    fn eq(&self, _: &UnstoredNodes) -> bool {
        true
    }
}

/// Indices of lines of the logs. They come from shrinking, and don't count when runs are compared.
#[derive(Clone, Debug, Default, Eq, Serialize, Deserialize)]
pub struct MarkedLines(pub Vec<usize>);

impl MarkedLines {
    fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl PartialEq for MarkedLines {
    fn eq(&self, _: &MarkedLines) -> bool {
        true
    }
}

/// The record of a cluster's run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Run {
    /// The beginning of the load, from which the times of the plan count.
    pub origin: Time,
    /// The time at which the run has ended.
    pub end: Time,
    pub calls: Vec<Call>,
    pub events: Vec<TimedEvent>,
    /// The log lines of all nodes, in the order of their times.
    pub logs: Vec<LogLine>,
    /// The first line of each kind that no passing run has logged while this one was shrunk.
    #[serde(default, skip_serializing_if = "MarkedLines::is_empty")]
    pub unusual_logs: MarkedLines,
    /// The node whose failure has ended the run early, if one has.
    #[serde(rename = "culprit")]
    pub failed_node: Option<usize>,
    /// The writes of any node that no power loss can undo.
    pub uncovered: BTreeSet<Uncovered>,
    /// The network faults that have hit a packet, and the user's faults that have had an effect.
    /// Each is given by the position of the timestamp at which it begins.
    pub hits: BTreeSet<u64>,
    /// The positions at which the faults of the script begin.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub scripted: BTreeSet<u64>,
    /// The names of the outcomes that the script has noted.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub outcomes: BTreeSet<String>,
    /// For a script without clients, the time of its last answered request or of the last value
    /// for an invariant, or else 0. The script's return shows nothing about later faults.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_answer: Option<Time>,
    /// The first client with its own history that had not exited when the run ended.
    pub unfinished: Option<usize>,
    /// A client with its own history whose last calls fail, but perhaps only because a server has
    /// been slow to restart, or the commands of a fault have outlasted the load.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub impatient: Option<usize>,
    /// For each client that has given up its final calls, the index of its last call. A client is
    /// left out if its server is down for good.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unserved: Vec<usize>,
    /// The servers that no successful call has reached after their last restart or their join.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unreached: Vec<usize>,
    /// Whether no client has heard from any server since that server's last start. With an object
    /// or only a script, an earlier answer counts too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub are_servers_unheard: bool,
    /// The servers that have not obeyed a signal to stop, by the end or until they were killed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unstopped: Vec<usize>,
    /// The machine of a fault of the user whose `undo` has not succeeded by the end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub not_undone: Option<usize>,
    /// The time at which an `undo` has last succeeded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_undo: Option<Time>,
    /// The servers that no other node could reach when they were ready, each with the loopback
    /// address at which it listened.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub on_loopback: BTreeMap<usize, SocketAddr>,
    /// For each node, the system calls that the supervisor has refused it.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub refused: BTreeMap<usize, BTreeSet<String>>,
    /// The assertions that are meant to be reached or have been tested, by their messages, and
    /// whether each has been tested.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub assertions: BTreeMap<String, bool>,
    /// The nodes whose assertions may still have been in a buffer at the end.
    #[serde(skip)]
    pub unflushed: UnstoredNodes,
    /// The upgraded servers whose new version has served nothing.
    #[serde(skip)]
    pub idle_upgrades: UnstoredNodes,
    /// The servers that are down at the end.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub down: Vec<usize>,
    /// The servers that still fail after each start at the end.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub looping: Vec<usize>,
    /// The crash points that the nodes have reached.
    #[serde(skip)]
    pub points: RunPoints,
    #[serde(default)]
    pub traffic: Traffic,
    /// The stacks of a failure that is shown. They don't count when runs are compared.
    #[serde(default, skip_serializing_if = "Stacks::is_empty")]
    pub stacks: Stacks,
    /// The number of packets that the nodes have sent.
    pub packets: u64,
    /// A digest of all packets and all output, with their times.
    pub digest: String,
}

impl Event {
    /// The nodes that the event is about.
    pub fn nodes(&self) -> BTreeSet<usize> {
        match self {
            Event::FaultBegins(fault) | Event::FaultEnds(fault) => fault.nodes(),
            Event::DiskChanges { node, .. }
            | Event::LostPages { node, .. }
            | Event::Restart { node, .. }
            | Event::Join { node }
            | Event::Leader { node }
            | Event::Switch { node, .. }
            | Event::InputEnds { node }
            | Event::Publishes { node, .. }
            | Event::Panic { node, .. }
            | Event::AssertionFails { node, .. }
            | Event::Exit { node, .. } => by_insertion([*node]),
            Event::LoadBegins | Event::ScriptEnds | Event::FinalPhase => BTreeSet::new(),
        }
    }
}

/// Whether `request` is one of an own object, and not read-only.
pub fn is_update(request: &Value) -> bool {
    request["is_update"] == true
}

impl Call {
    /// The name of the call's operation, which is the field `f` of its request.
    pub fn function(&self) -> &str {
        self.request["f"].as_str().unwrap_or_default()
    }

    pub fn outcome(&self) -> Outcome {
        self.end.as_ref().map_or(Outcome::Unknown, |end| end.outcome)
    }

    /// Whether the call has returned `ok`, and was not refused with the value `false`, as a `cas`,
    /// an `acquire` or a `release` may be.
    pub fn has_succeeded(&self) -> bool {
        let is_attempt = matches!(self.function(), "cas" | "acquire" | "release");
        self.end.as_ref().is_some_and(|end| {
            end.outcome == Outcome::Ok && !(is_attempt && end.response["value"] == false)
        })
    }

    /// The value that the call has returned, if it has succeeded.
    pub fn result(&self) -> Option<&Value> {
        if !self.has_succeeded() {
            return None;
        }
        self.end.as_ref().map(|end| &end.response["value"])
    }

    /// Whether the call is a `dequeue` that has returned a value.
    pub fn has_dequeued(&self) -> bool {
        self.function() == "dequeue" && self.result().is_some_and(|value| !value.is_null())
    }

    pub fn is_read(&self) -> bool {
        matches!(self.function(), "read" | "get")
    }

    /// The JSON of each key that the call reads, if it only reads. A call without a key has `null`.
    pub fn keys_of_read(&self) -> Vec<String> {
        if self.function() == "txn" && !self.writes() {
            let steps = self.request["value"].as_array().into_iter().flatten();
            return steps.map(|step| step[1].to_string()).collect();
        }
        if self.is_read() { vec![self.request["key"].to_string()] } else { Vec::new() }
    }

    pub fn is_final(&self) -> bool {
        self.request["final"] == true
    }

    /// Whether this call writes, adds or appends.
    pub fn writes(&self) -> bool {
        let mut steps = self.request["value"].as_array().into_iter().flatten();
        match self.function() {
            "txn" => steps.any(|step| step[0] != "r"),
            function => matches!(function, "write" | "add"),
        }
    }

    /// Whether this call [writes](Self::writes), or updates the test's own object.
    pub fn updates(&self) -> bool {
        self.writes() || is_update(&self.request)
    }

    pub fn last_time(&self) -> Time {
        self.end.as_ref().map_or(self.invoked.time, |end| end.timestamp.time)
    }
}

impl Run {
    /// Whether the `fault` that has begun at `begin` has hit a node or a packet.
    fn has_hit(&self, fault: &Fault, begin: Timestamp) -> bool {
        let may_miss = fault.links().is_some() || matches!(fault, Fault::Command { .. });
        !may_miss || self.hits.contains(&begin.position)
    }

    /// The faults whose effects a call could show. Such a fault has hit a node or a packet, and a
    /// call has succeeded that began after the fault did, or after its end if it is a disk error or
    /// kills a node that restarts. The faults of the script are left out. If only a script checks
    /// the run, the fault must also come between its start and its last answer.
    pub fn tested_faults(&self) -> Vec<&Fault> {
        let successes = self.calls.iter().filter(|call| call.has_succeeded());
        let last_success = successes.map(|call| call.invoked.position).max().unwrap_or(0);
        let mut tested = Vec::new();
        for (index, begin) in self.events.iter().enumerate() {
            let Event::FaultBegins(fault) = &begin.event else { continue };
            let since = if (fault.kills() || fault.kind() == Nemesis::DiskError)
                && let Some(end) = self.end_of_fault(index)
            {
                end
            } else {
                begin.timestamp
            };
            let has_hit = self.has_hit(fault, begin.timestamp);
            let is_random = !self.scripted.contains(&begin.timestamp.position);
            let is_seen = self.last_answer.map_or(since.position < last_success, |last| {
                self.origin <= begin.timestamp.time && since.time < last
                    || matches!(fault, Fault::ClockSkew { .. })
            });
            if is_random && has_hit && is_seen {
                tested.push(fault);
            }
        }
        tested
    }

    /// The number of disk errors without a restart that are tested. Either the server has exited by
    /// itself, or its process has lived to the end of the run, and a later call has succeeded.
    pub fn errors_without_restart(&self) -> usize {
        let is_tested = |(index, begin): &(usize, &TimedEvent)| {
            let Event::FaultBegins(Fault::DiskErrorWithoutRestart(server)) = begin.event else {
                return false;
            };
            let end_of_process = self.events[*index..].iter().find(|timed| match &timed.event {
                Event::FaultBegins(fault) => fault.kills_node(server),
                event => matches!(event, Event::Exit { node, .. } if *node == server),
            });
            let end = self.end_of_fault(*index);
            let is_evidence =
                |call: &Call| call.has_succeeded() && end.is_some_and(|end| end < call.invoked);
            // A later error may be the cause of the exit, and so mend what this one has left stuck.
            let has_later_error = |exit: Timestamp| {
                let mut later =
                    self.events[index + 1..].iter().take_while(|it| it.timestamp < exit);
                later.any(|it| it.event == begin.event)
            };
            match end_of_process {
                Some(TimedEvent { event, timestamp, .. }) => {
                    matches!(event, Event::Exit { is_requested: false, .. })
                        && !has_later_error(*timestamp)
                }
                None => self.calls.iter().any(is_evidence),
            }
        };
        self.events.iter().enumerate().filter(is_tested).count()
    }

    /// The index from which the calls are closing calls: the writes that follow all final reads,
    /// and the reads that are to show such a write.
    pub fn closing_calls(&self, cluster: &Cluster) -> usize {
        let is_closing =
            |call: &Call| call.is_final() && call.writes() && cluster.is_driven(call.client);
        self.calls.iter().position(is_closing).unwrap_or(self.calls.len())
    }

    /// The number of calls that have got no answer: they are open at the end of the run, or their
    /// client was restarted for the final calls.
    pub fn unanswered(&self) -> usize {
        let final_phase = self.events.iter().find(|timed| timed.event == Event::FinalPhase);
        let is_abandoned = |call: &Call| {
            call.outcome() == Outcome::Unknown
                && !call.is_final()
                && final_phase.is_some_and(|phase| phase.timestamp.time == call.last_time())
        };
        self.calls.iter().filter(|call| call.end.is_none() || is_abandoned(call)).count()
    }

    /// The node whose panic has ended the run, and that panic.
    pub fn panic(&self) -> Option<(usize, &Panic)> {
        self.events.iter().rev().find_map(|timed| match &timed.event {
            Event::Panic { node, panic } => Some((*node, panic)),
            _ => None,
        })
    }

    /// Whether the last event of the run is the exit of `node`.
    pub fn ends_with_exit_of(&self, node: usize) -> bool {
        let last = self.events.last().map(|timed| &timed.event);
        matches!(last, Some(Event::Exit { node: exited, .. }) if *exited == node)
    }

    /// Whether the server `node` is in a crash loop, or has exited by itself since its upgrade and
    /// has served no call since its last start.
    pub fn may_keep_failing(&self, node: usize) -> bool {
        let is_exit = |timed: &TimedEvent| match timed.event {
            Event::Exit { node: exited, is_requested: false, .. } => exited == node,
            _ => false,
        };
        let is_silent = self.unreached.contains(&node) || self.down.contains(&node);
        let upgrade = Event::Restart { node, is_upgrade: true };
        let mut later = self.events.iter().skip_while(|timed| timed.event != upgrade);
        self.looping.contains(&node) || is_silent && later.any(is_exit)
    }

    /// The positions of the events at which a node publishes a value.
    pub fn publications(&self) -> impl DoubleEndedIterator<Item = u64> {
        let all = self.events.iter().filter(|it| matches!(it.event, Event::Publishes { .. }));
        all.map(|timed| timed.timestamp.position)
    }

    pub fn unusual_lines(&self) -> impl Iterator<Item = &LogLine> {
        self.unusual_logs.0.iter().filter_map(|index| self.logs.get(*index))
    }

    /// The planned preemptions that have stopped a thread.
    pub fn preemptions(&self) -> impl Iterator<Item = &Preemption> {
        self.events.iter().filter_map(|timed| match &timed.event {
            Event::Switch { switch: Switch::Preempted { by, .. }, .. } => Some(by),
            _ => None,
        })
    }

    /// Whether the last writes of `client` fail: ten after one that has succeeded, or else three,
    /// among which is a final one.
    pub fn has_stopped_writing(&self, client: usize) -> bool {
        let is_own = |call: &&Call| call.client == client && call.updates();
        let writes = || self.calls.iter().rev().filter(is_own);
        let failures = writes().take_while(|call| !call.has_succeeded()).count();
        failures >= 10 && failures < writes().count()
            || failures >= 3 && writes().next().is_some_and(Call::is_final)
    }

    /// When the fault ends that begins with the event at `index`; `None` if it never ends, or if
    /// that event begins no fault.
    pub fn end_of_fault(&self, index: usize) -> Option<Timestamp> {
        let Event::FaultBegins(fault) = &self.events[index].event else { return None };
        // A fault of the script may overlap an equal random one.
        let mut present = 0;
        let is_end = |timed: &&TimedEvent| {
            present += i32::from(matches!(&timed.event, Event::FaultBegins(it) if it == fault));
            present -= i32::from(matches!(&timed.event, Event::FaultEnds(it) if it == fault));
            present == 0
        };
        self.events[index..].iter().find(is_end).map(|end| end.timestamp)
    }

    /// The periods of the faults that have ended.
    fn ended_faults(&self) -> impl Iterator<Item = Range<Time>> {
        self.events.iter().enumerate().filter_map(|(index, TimedEvent { timestamp, .. })| {
            Some(timestamp.time..self.end_of_fault(index)?.time)
        })
    }

    /// The periods of the long faults that have ended.
    pub fn long_faults(&self) -> impl Iterator<Item = Range<Time>> {
        self.ended_faults().filter(|it| it.end - it.start >= *LENGTHS.start())
    }

    /// The time at which the last successful call has ended, or that of the `last_answer`.
    pub fn last_success(&self) -> Option<Time> {
        self.last_answer.or(self.calls.iter().rfind(|it| it.has_succeeded()).map(Call::last_time))
    }

    /// Whether a fault that kills `node` is present at any time of the `period`.
    fn is_killed_within(&self, node: usize, period: Range<Timestamp>) -> bool {
        self.events.iter().enumerate().any(|(index, timed)| {
            matches!(&timed.event, Event::FaultBegins(fault) if fault.kills_node(node))
                && timed.timestamp < period.end
                && self.end_of_fault(index).is_none_or(|end| period.start < end)
        })
    }

    /// The longest faults that have taken effect, and after which a call has succeeded. A fault of
    /// the user without an `undo` has a duration only if it has stopped its server, and a pause
    /// only if one process lives through it.
    pub fn longest_faults(&self, cluster: &Cluster) -> LongestFaults {
        let last_success = self.last_success();
        let mut longest = LongestFaults::default();
        for (index, TimedEvent { timestamp: begin, event, .. }) in self.events.iter().enumerate() {
            let Event::FaultBegins(fault) = event else { continue };
            let Some(end) = self.end_of_fault(index) else { continue };
            let mut during = self.events[index..].iter().take_while(|it| it.timestamp < end);
            let has_duration = match *fault {
                Fault::Command { index, node: target } => {
                    !cluster.tasks.faults[index].undo.is_empty()
                        || during.any(
                            |it| matches!(it.event, Event::Exit { node, .. } if node == target),
                        )
                }
                Fault::Pause(node) => !self.is_killed_within(node, *begin..end),
                _ => true,
            };
            let has_effect = self.has_hit(fault, *begin) || self.scripted.contains(&begin.position);
            if has_duration && has_effect && !fault.is_hold() && Some(end.time) <= last_success {
                longest.note(fault.kind(), end.time - begin.time);
            }
        }
        longest
    }

    /// The nodes that a fault keeps down at the end of the run, each with the time of that fault.
    pub fn killed_for_good(&self) -> BTreeMap<usize, Time> {
        let mut all = BTreeMap::new();
        for (index, timed) in self.events.iter().enumerate() {
            if let Event::FaultBegins(Fault::Crash(node) | Fault::PowerLoss(node)) = timed.event
                && self.end_of_fault(index).is_none()
            {
                all.insert(node, timed.timestamp.time);
            }
        }
        all
    }

    /// The time at which the last fault has ended, been undone, or killed a node for good.
    pub fn end_of_faults(&self) -> Option<Time> {
        let is_end = |timed: &&TimedEvent| matches!(timed.event, Event::FaultEnds(_));
        let end = self.events.iter().rfind(is_end).map(|end| end.timestamp.time);
        end.max(self.last_undo).max(self.killed_for_good().into_values().max())
    }

    /// The sentences on what may have kept the calls of this run from succeeding.
    pub fn obstacles(&self, cluster: &Cluster) -> Vec<String> {
        let on_loopback = self.on_loopback.iter().map(|(node, address)| {
            format!(
                "{} listens only on {address}, which no other node can reach",
                cluster.name_of(*node)
            )
        });
        let refused = self.refused.iter().map(|(node, calls)| {
            let calls = Vec::from_iter(calls.iter().map(|name| format!("`{name}`"))).join(", ");
            format!("The supervisor has refused {} calls of {calls}", cluster.name_of(*node))
        });
        on_loopback.chain(refused).collect()
    }

    pub fn log_of(&self, node: usize) -> Vec<&LogLine> {
        self.logs.iter().filter(|line| line.node == node).collect()
    }

    /// Whether a run from a file refers only to its own calls and to what `cluster` has, and its
    /// calls only to times up to its end.
    pub fn is_valid(&self, cluster: &Cluster) -> bool {
        let has_valid_fault = |timed: &TimedEvent| match &timed.event {
            Event::FaultBegins(fault) | Event::FaultEnds(fault) => fault.is_valid(cluster),
            _ => true,
        };
        let mut named = (self.events.iter().flat_map(|timed| timed.event.nodes()))
            .chain(self.calls.iter().map(|call| call.client))
            .chain(self.logs.iter().map(|line| line.node))
            .chain(self.stacks.threads.iter().map(|thread| thread.node))
            .chain(self.traffic.capture().events.into_iter().flat_map(|event| event.link))
            .chain(self.failed_node)
            .chain(self.not_undone)
            .chain(self.unstopped.iter().chain(&self.down).chain(&self.looping).copied())
            .chain(
                self.unreached
                    .iter()
                    .chain(self.on_loopback.keys())
                    .chain(self.refused.keys())
                    .copied(),
            )
            .chain(self.impatient)
            .chain(self.unfinished);
        named.all(|node| node < cluster.nodes.len())
            && self.events.iter().all(has_valid_fault)
            && self.unserved.iter().all(|call| *call < self.calls.len())
            && self.end < Time::MAX / 4
            && self
                .calls
                .iter()
                .all(|call| (call.invoked.time..=self.end).contains(&call.last_time()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_equals_its_stored_form() {
        let nodes = UnstoredNodes(vec![1]);
        let run = Run { unflushed: nodes.clone(), idle_upgrades: nodes, ..Run::default() };
        let stored: Run = serde_json::from_str(&serde_json::to_string(&run).unwrap()).unwrap();
        assert_eq!(stored, run);
    }
}
