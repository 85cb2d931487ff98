//! What a program's runs cost and achieve: latencies, messages, and preemptions.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::AddAssign;

use seedbed_supervisor::Switch;
use seedbed_supervisor::disk::PowerLoss;
use seedbed_support::small::by_insertion;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::message::Address;
use super::run::{Event, Run};
use super::workload::response::kind;
use crate::harness::front_end::FrontEnd;
use crate::harness::long_faults::LongestFaults;
use crate::harness::nemesis::Fault;
use crate::harness::settings::Workload;
use crate::harness::time::{self, MILLISECOND, Time};
use crate::harness::totals::{Outcomes, Totals, add};
use crate::harness::verdict::Outcome;

/// A number of power losses, and what they have done together to unsynced operations.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct PowerLosses {
    count: u64,
    #[serde(flatten)]
    pub operations: PowerLoss,
}

impl PowerLosses {
    fn add(&mut self, PowerLosses { count, operations: more }: PowerLosses) {
        add(&mut self.count, count);
        let PowerLoss { kept, dropped, torn, .. } = &mut self.operations;
        for (sum, more) in [(kept, more.kept), (dropped, more.dropped), (torn, more.torn)] {
            *sum = sum.saturating_add(more);
        }
    }
}

/// A histogram of durations: how often each number of milliseconds has occurred. A file has a list
/// of pairs, since serde can't read the integer keys of a map within a flattened struct.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(from = "Vec<(u64, u64)>", into = "Vec<(u64, u64)>")]
struct Histogram(BTreeMap<u64, u64>);

impl From<Vec<(u64, u64)>> for Histogram {
    fn from(pairs: Vec<(u64, u64)>) -> Histogram {
        Histogram(by_insertion(pairs))
    }
}

impl From<Histogram> for Vec<(u64, u64)> {
    fn from(histogram: Histogram) -> Self {
        histogram.0.into_iter().collect()
    }
}

/// The percentiles of a histogram, in milliseconds.
#[derive(Serialize)]
struct Percentiles {
    median: u64,
    p95: u64,
    p99: u64,
    maximum: u64,
}

impl Histogram {
    fn add(&mut self, time: Time) {
        *self.0.entry((time + MILLISECOND / 2) / MILLISECOND).or_default() += 1;
    }

    fn add_all(&mut self, more: Histogram) {
        for (milliseconds, count) in more.0 {
            add(self.0.entry(milliseconds).or_default(), count);
        }
    }

    fn percentile(&self, percent: u128) -> Option<u64> {
        let rank = (self.0.values().copied().map(u128::from).sum::<u128>() * percent).div_ceil(100);
        let mut seen = 0;
        self.0.iter().find_map(|(milliseconds, count)| {
            seen += u128::from(*count);
            (seen >= rank).then_some(*milliseconds)
        })
    }

    fn percentiles(&self) -> Option<Percentiles> {
        Some(Percentiles {
            median: self.percentile(50)?,
            p95: self.percentile(95)?,
            p99: self.percentile(99)?,
            maximum: self.percentile(100)?,
        })
    }
}

/// The counts of a range of seeds that only the test of a program has.
#[derive(Default, Serialize, Deserialize)]
pub struct Statistics {
    /// The number of faults that have begun, whether or not they have hit anything.
    begun_faults: u64,
    /// The number of partitions that have begun.
    pub partitions: u64,
    /// The length of the longest fault after which a call has succeeded, in the runs that hold.
    #[serde(default)]
    pub longest_fault: Time,
    /// The same for each kind of fault. An older shard has only the longest of all.
    #[serde(default)]
    pub longest_faults: LongestFaults,
    pub power_losses: PowerLosses,
    /// The number of preemptions that have stopped a thread.
    pub preemptions: u64,
    /// Whether a thread has spun on memory.
    pub has_spins: bool,
    /// The number of instructions at which threads may be preempted.
    pub preemption_points: usize,
    /// The time from invocation to response, for each successful call.
    latencies: Histogram,
    /// For each element of a set, the time from its acknowledgement to the last read that lacks it.
    stable_latencies: Histogram,
    /// The number of messages to nodes and services. Responses to clients don't count.
    messages: u64,
    steps: u64,
}

impl AddAssign for Statistics {
    fn add_assign(&mut self, next: Statistics) {
        add(&mut self.begun_faults, next.begun_faults);
        add(&mut self.partitions, next.partitions);
        add(&mut self.preemptions, next.preemptions);
        add(&mut self.messages, next.messages);
        add(&mut self.steps, next.steps);
        self.power_losses.add(next.power_losses);
        self.longest_fault = self.longest_fault.max(next.longest_fault);
        self.longest_faults.add(next.longest_faults);
        self.has_spins = self.has_spins || next.has_spins;
        self.preemption_points = self.preemption_points.max(next.preemption_points);
        self.latencies.add_all(next.latencies);
        self.stable_latencies.add_all(next.stable_latencies);
    }
}

impl Statistics {
    /// The counts of one run.
    pub fn of(workload: Workload, run: &Run) -> Statistics {
        let preemptions = run.preemptions().count() as u64;
        let steps = run.steps.len() as u64;
        let mut counts = Statistics { preemptions, steps, ..Statistics::default() };
        for call in run.workload_calls().iter().filter(|call| call.outcome() == Outcome::Ok) {
            counts.latencies.add(run.steps[call.last_step()].time - run.steps[call.invoked].time);
        }
        for step in &run.steps {
            let sent = step.sent.iter().filter(|it| !matches!(it.dest, Address::Client(_)));
            counts.messages += sent.count() as u64;
            counts.has_spins |= step.switches.iter().any(|it| matches!(it, Switch::Spins { .. }));
            if let Event::FaultBegins(fault) = step.event {
                counts.begun_faults += 1;
                counts.partitions += u64::from(matches!(fault, Fault::Partition(_)));
            }
            if let Some(loss) = &step.power_loss {
                counts
                    .power_losses
                    .add(PowerLosses { count: 1, operations: PowerLoss::clone(loss) });
            }
        }
        match workload {
            Workload::Broadcast => counts.add_stable_latencies(run, "message", "messages"),
            Workload::GSet => counts.add_stable_latencies(run, "element", "value"),
            _ => {}
        }
        counts
    }

    /// Adds for each element the time from its acknowledgement to the last read that lacks it. The
    /// field `added` of a request has the element, and the field `read` of a response the set.
    fn add_stable_latencies(&mut self, run: &Run, added: &str, read: &str) {
        let successful = run.workload_calls().iter().filter(|call| call.outcome() == Outcome::Ok);
        let mut acknowledged: BTreeMap<u64, Time> =
            by_insertion(successful.clone().filter_map(|call| {
                Some((call.request[added].as_u64()?, run.steps[call.last_step()].time))
            }));
        for call in successful.rev().filter(|call| kind(&call.request) == "read") {
            let elements = run.response(call).and_then(|response| response.fields().get(read));
            let elements: BTreeSet<u64> = elements.unwrap_or_default();
            for (_, since) in acknowledged.extract_if(.., |element, _| !elements.contains(element))
            {
                self.stable_latencies.add(run.steps[call.invoked].time.saturating_sub(since));
            }
        }
        acknowledged.values().for_each(|_| self.stable_latencies.add(0));
    }
}

/// The longest faults of `run` after whose end a call has succeeded. A pause counts only if
/// one process lives through it.
pub fn longest_faults(run: &Run) -> LongestFaults {
    let successes = run.calls.iter().filter(|call| call.outcome() == Outcome::Ok);
    let last = successes.map(|call| call.last_step()).max().unwrap_or(0);
    let mut present: Vec<(Fault, Time)> = Vec::new();
    let mut longest = LongestFaults::default();
    for step in &run.steps[..last] {
        if let Event::FaultBegins(fault) = step.event {
            if let Fault::Crash { node } | Fault::PowerLoss { node } = fault {
                present.retain(|(other, _)| *other != Fault::Pause { node });
            }
            let is_down = |node| {
                let kills = [Fault::Crash { node }, Fault::PowerLoss { node }];
                present.iter().any(|(other, _)| kills.contains(other))
            };
            if !matches!(fault, Fault::Pause { node } if is_down(node)) {
                present.push((fault, step.time));
            }
        } else if let Event::FaultEnds(ended) = step.event
            && let Some(index) = present.iter().position(|(fault, _)| *fault == ended)
        {
            let (_, begin) = present.remove(index);
            longest.note(ended.kind(false), step.time - begin);
        }
    }
    longest
}

/// The share of the requests that have succeeded, and the number of messages for each request.
fn rates(totals: &Totals<Statistics>) -> (f64, f64) {
    let sum = |count: fn(&Outcomes) -> u64| totals.calls.values().map(|it| count(it) as f64).sum();
    let ok: f64 = sum(|it| it.ok);
    let fail = sum(|it| it.fail);
    let info = sum(|it| it.info);
    let requests = (ok + fail + info).max(1.0);
    // The sum of no floats is negative zero.
    (ok.abs() / requests, totals.statistics.messages as f64 / requests)
}

/// The field `statistics` of a report in JSON, without the keys that every kind of test has.
pub fn json(totals: &Totals<Statistics>) -> Value {
    let counts = &totals.statistics;
    let (availability, messages_per_request) = rates(totals);
    let requests = totals.calls.iter().map(|(kind, Outcomes { ok, fail, info })| {
        (kind, json!({ "ok": ok, "failed": fail, "unknown": info }))
    });
    let mut statistics = json!({
        "requests": by_insertion::<BTreeMap<_, _>, _>(requests),
        "availability": availability,
        "latency_ms": counts.latencies.percentiles(),
        "stable_latency_ms": counts.stable_latencies.percentiles(),
        "messages": counts.messages,
        "messages_per_request": messages_per_request,
        "faults": counts.begun_faults,
        "longest_fault_microseconds": counts.longest_fault,
        "longest_fault_microseconds_by_kind": counts.longest_faults,
        "preemptions": counts.preemptions,
        "preemption_sites": counts.preemption_points,
        "steps": counts.steps,
    });
    if counts.power_losses.count > 0 {
        statistics["power_losses"] = json!(counts.power_losses);
    }
    statistics
}

/// The statistics as lines of text.
pub fn lines(totals: &Totals<Statistics>) -> Vec<String> {
    let counts = &totals.statistics;
    let (availability, messages_per_request) = rates(totals);
    let Statistics { messages, begun_faults, steps, .. } = counts;
    let seconds = time::in_seconds(totals.microseconds);
    let mut lines =
        vec![format!("simulated: {seconds:.0} s; steps: {steps}; faults: {begun_faults}")];
    if let longest @ 1.. = counts.longest_fault {
        lines.push(format!("the longest fault lasts {}", time::shown(longest)));
    }
    lines.extend(counts.longest_faults.line(FrontEnd::COMMAND_LINE));
    lines.push(match (counts.preemptions, counts.preemption_points) {
        (0, _) => "preemptions: none, so races between threads go unseen".to_owned(),
        (count, 0) => format!("preemptions: {count}, only at writes"),
        (count, points) => format!("preemptions: {count}, at writes and at {points} instructions"),
    });
    if let PowerLosses { count: count @ 1.., operations } = &counts.power_losses {
        lines.push(format!("power losses: {count}, in which {operations}"));
    }
    lines.extend(totals.points.line());
    for (kind, Outcomes { ok, fail, info }) in &totals.calls {
        lines.push(format!("{kind}: {ok} ok, {fail} failed, {info} unknown"));
    }
    lines.push(format!("availability: {availability:.4}"));
    lines.push(format!("messages: {messages}, or {messages_per_request:.2} per request"));
    for (name, times) in
        [("latency", &counts.latencies), ("stable latency", &counts.stable_latencies)]
    {
        if let Some(Percentiles { median, p95, p99, maximum }) = times.percentiles() {
            let times = format!("median {median}, p95 {p95}, p99 {p99}, maximum {maximum}");
            lines.push(format!("{name} in ms: {times}"));
        }
    }
    lines
}
