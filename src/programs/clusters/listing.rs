//! A run as lines of text.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use seedbed_supervisor::Switch;
use seedbed_support::plural::counted;
use seedbed_support::small::by_insertion;
use seedbed_support::sorting::CompactSort;
use serde_json::Value;

use super::Trace;
use super::clues;
use super::cluster::Cluster;
use super::faults::Fault;
use super::run::{Call, Event, Run, TimedEvent, Timestamp};
use super::traffic::{Capture, Kind, WireEvent};
use crate::harness::aim;
use crate::harness::show::Selection;
use crate::harness::stacks::Stack;
use crate::harness::switches;
use crate::harness::text::excerpt;
use crate::harness::time::{self, Time};
use crate::harness::verdict::Outcome;

/// The number of calls that a listing has without `--full`, besides those of the violation.
const CALLS_MAX: usize = 40;
/// The number of last preemptions that a listing has without `--full`.
const PREEMPTIONS_MAX: usize = 8;
/// The number of last published values that a listing has without `--full`.
const VALUES_MAX: usize = 20;
/// The number of events of the traffic that a listing has without `--full`.
const TRAFFIC_MAX: usize = 30;
/// The number of further events that it has from the first fault on.
const TRAFFIC_AFTER_FAULT: usize = 10;
/// The number of last lines of the failed node's log that a listing has.
const LOG_TAIL: usize = 15;
/// The most characters of a value that a listing shows.
const VALUE_MAX: usize = 200;
/// The duration from which a call's line in a listing also says when the call ends. A call is
/// listed where it begins.
const SLOW_CALL: Time = 50 * time::MILLISECOND;

fn shown(value: &Value) -> String {
    excerpt(&value.to_string(), VALUE_MAX)
}

/// A call without its client and its times, such as `read k1 -> "3"`.
pub fn operation(call: &Call) -> String {
    let mut text = if call.is_final() { "final " } else { "" }.to_owned() + call.function();
    match &call.request["key"] {
        Value::Null => {}
        Value::String(key) => text += &format!(" {key}"),
        key => text += &format!(" {key}"),
    }
    if !call.request["value"].is_null() {
        text += &format!(" {}", shown(&call.request["value"]));
    }
    // A step may be open because its client panics at the answer that it has got.
    let open = if call.function() == "step" { " -> not ended" } else { " -> no answer" };
    let Some(end) = &call.end else { return excerpt(&text, usize::MAX) + open };
    let error = end.response["error"].as_str().map(|error| format!(" ({})", excerpt(error, 100)));
    let result = match (end.outcome, end.response.get("value")) {
        (Outcome::Ok, Some(value)) if *value != call.request["value"] || value.is_null() => {
            shown(value)
        }
        (Outcome::Ok, _) => "ok".to_owned(),
        (Outcome::Failed, _) => "fail".to_owned() + &error.unwrap_or_default(),
        (Outcome::Unknown, _) => "info".to_owned() + &error.unwrap_or_default(),
    };
    format!("{} -> {result}", excerpt(&text, usize::MAX))
}

/// A call with its client and its times.
pub fn call(cluster: &Cluster, call: &Call) -> String {
    let client = cluster.name_of(call.client);
    let begin = time::shown(call.invoked.time);
    let end = call.end.as_ref().map(|end| format!(" to {}", time::shown(end.timestamp.time)));
    let process = call.process;
    let operation = operation(call);
    format!("{client} (process {process}), {begin}{}: {operation}", end.unwrap_or_default())
}

fn switch_in(node: &str, switch: &Switch, stack: Option<&Stack>) -> String {
    format!("in {node}, {}", excerpt(&switches::line(switch, stack), 300))
}

/// An event in words; `None` for the end of a fault that a restart reports, or of a clock skew.
pub fn event(cluster: &Cluster, timed: &TimedEvent) -> Option<String> {
    Some(match &timed.event {
        Event::FaultBegins(fault)
            if let Some((hit, node)) = timed.hit.as_ref().zip(fault.nodes().first()) =>
        {
            excerpt(&hit.sentence(cluster.name_of(*node)), 500)
        }
        Event::LoadBegins => "the servers are ready, and the clients start".to_owned(),
        Event::FaultBegins(fault) => fault.description(cluster),
        Event::FaultEnds(fault) => fault.ending(cluster)?,
        Event::DiskChanges { node, loss } => {
            format!("on {}'s disk, {loss}", cluster.name_of(*node))
        }
        Event::LostPages { node, pages } => {
            format!("on {}'s disk, {}", cluster.name_of(*node), aim::lost_pages(*pages))
        }
        Event::Join { node } => format!("{} joins", cluster.name_of(*node)),
        Event::Restart { node, is_upgrade: true } => {
            format!("{} restarts with its upgrade", cluster.name_of(*node))
        }
        Event::Restart { node, .. } => format!("{} restarts", cluster.name_of(*node)),
        Event::Exit { node, how, .. } => {
            format!("{} {}", cluster.name_of(*node), excerpt(how, 200))
        }
        Event::Leader { node } => format!("{} is the leader", cluster.name_of(*node)),
        Event::Publishes { node, value } => {
            format!("{} publishes {}", cluster.name_of(*node), shown(value))
        }
        Event::ScriptEnds => "the script returns".to_owned(),
        Event::FinalPhase => "the final calls begin".to_owned(),
        Event::Switch { node, switch } => switch_in(cluster.name_of(*node), switch, None),
        Event::InputEnds { node } => format!("{} makes its last checks", cluster.name_of(*node)),
        Event::Panic { node, panic } => {
            format!("{} {}", cluster.name_of(*node), excerpt(&panic.to_string(), 300))
        }
        Event::AssertionFails { node, message } => {
            format!("{} violates \"{}\"", cluster.name_of(*node), excerpt(message, 200))
        }
    })
}

/// The time up to which a listing has the last calls and traffic. For a missed value, that is its
/// acknowledgement, since the read may be much later. Otherwise the violation is complete by then.
fn time_of_interest(trace: &Trace) -> Time {
    if let Some(missed) = clues::missed_value(&trace.run, trace.core())
        && missed.read.is_final()
    {
        return missed.write.last_time();
    }
    let ends = trace.core().iter().map(|call| trace.run.calls[*call].end.as_ref());
    ends.map(|end| end.map_or(Time::MAX, |end| end.timestamp.time)).max().unwrap_or(Time::MAX)
}

/// The indices of the calls that a listing has without `--full`: the calls of the violation, and
/// the last ones before the time of interest. Of a client's final calls, it has only the first.
fn listed_calls(trace: &Trace) -> BTreeSet<usize> {
    let calls = &trace.run.calls;
    let time = time_of_interest(trace);
    let end = trace.core().iter().max().map_or(calls.len(), |last| last + 1);
    let end = end.min(calls.partition_point(|call| call.invoked.time <= time));
    let mut final_callers = BTreeSet::new();
    let is_listed = |it: &usize| !calls[*it].is_final() || final_callers.insert(calls[*it].client);
    let earlier = Vec::from_iter((0..end).filter(is_listed));
    by_insertion(earlier.into_iter().rev().take(CALLS_MAX).chain(trace.core().iter().copied()))
}

/// The ranges of the indices below `count` that are not `listed`.
fn gaps(listed: &BTreeSet<usize>, count: usize) -> impl Iterator<Item = Range<usize>> {
    let starts = [0].into_iter().chain(listed.iter().map(|index| index + 1));
    let ranges = starts.zip(listed.iter().copied().chain([count])).map(|(start, end)| start..end);
    ranges.filter(|range| !range.is_empty())
}

/// An item of a listing: its time, its position, and one or more lines.
type Item = (Time, u64, String);

/// The items for the events of `run`. Only the last preemptions and published values are among
/// them, unless `is_full`.
fn events(cluster: &Cluster, run: &Run, is_full: bool) -> Vec<Item> {
    let count = run.preemptions().count();
    let hidden = if is_full { 0 } else { count.saturating_sub(PREEMPTIONS_MAX) };
    let mut stacks = run.stacks.of_preemptions(count).enumerate();
    let last_hidden =
        if is_full { 0 } else { run.publications().nth_back(VALUES_MAX).unwrap_or(0) };
    let item = |timed: &TimedEvent| {
        let text = match &timed.event {
            Event::Switch { node, switch: switch @ Switch::Preempted { .. } } => match stacks
                .next()?
            {
                (0, _) if hidden > 0 => format!("... {} not listed", counted(hidden, "preemption")),
                (index, _) if index < hidden => return None,
                (_, stack) => {
                    let mut lines = vec![switch_in(cluster.name_of(*node), switch, stack)];
                    lines.extend(stack.iter().flat_map(|stack| stack.lines(is_full)));
                    lines.join("\n")
                }
            },
            Event::Publishes { .. } if timed.timestamp.position < last_hidden => return None,
            _ if timed.timestamp.position == last_hidden => "... earlier values not listed".into(),
            _ => event(cluster, timed)?,
        };
        Some((timed.timestamp.time, timed.timestamp.position, text))
    };
    run.events.iter().filter_map(item).collect()
}

/// The items for the traffic of the selected nodes. Without `--full`, these are the last events up
/// to the violation and the first after a fault, and the messages of clients take precedence.
fn traffic(cluster: &Cluster, trace: &Trace, selection: &Selection<usize>) -> Vec<Item> {
    let Capture { mut events, is_partial, .. } = trace.run.traffic.capture();
    events.retain(|event| selection.node.is_none_or(|node| event.link.contains(&node)));
    let end = time_of_interest(trace);
    events.retain(|event| selection.full || event.time <= end);
    let first = events.first().map(|event| (event.time, event.after));
    let count = events.len();
    if !selection.full && count > TRAFFIC_MAX {
        let is_routine = |it: &WireEvent| matches!(it.kind, Kind::Connects { .. } | Kind::Closes);
        let is_among_servers =
            |it: &WireEvent| it.link.iter().all(|node| cluster.servers().contains(node));
        for is_omitted in [&is_routine as &dyn Fn(&WireEvent) -> bool, &is_among_servers] {
            let excess = events.len() - TRAFFIC_MAX;
            events.extract_if(.., |event| is_omitted(event)).take(excess).for_each(drop);
        }
        let last = events.split_off(events.len().saturating_sub(TRAFFIC_MAX));
        let fault = trace.run.events.iter().find(|timed| match &timed.event {
            // The skew of a clock is there from the start.
            Event::FaultBegins(fault) => !matches!(fault, Fault::ClockSkew { .. }),
            _ => false,
        });
        events.retain(|event| fault.is_some_and(|it| it.timestamp.position <= event.after));
        events.truncate(TRAFFIC_AFTER_FAULT);
        events.extend(last);
    }
    let note = match count - events.len() {
        _ if is_partial => Some("... only a part of the traffic is recorded".to_owned()),
        0 => None,
        omitted => Some(format!("... {} of the traffic not listed", counted(omitted, "event"))),
    };
    let item = |event: &WireEvent| {
        (event.time, event.after, format!("  {}", excerpt(&event.description(cluster), 300)))
    };
    let (time, after) = first.unwrap_or_default();
    note.map(|note| (time, after, note)).into_iter().chain(events.iter().map(item)).collect()
}

/// The item for the threads of `node`, if `run` ends in a hang. The hanging node comes last.
fn threads(cluster: &Cluster, run: &Run, node: usize, is_full: bool) -> Option<Item> {
    let lines = run.stacks.threads_of(node, is_full);
    if lines.is_empty() {
        return None;
    }
    let text = format!("the threads of {}:\n  {}", cluster.name_of(node), lines.join("\n  "));
    let position = u64::MAX - u64::from(run.failed_node != Some(node));
    Some((run.end, position, text))
}

/// The lines of `items`, in the order in which the items have happened.
fn in_order(mut items: Vec<Item>) -> Vec<String> {
    items.compact_sort_by_key(|(time, position, _)| (*time, *position));
    let mut lines = Vec::new();
    for (time, _, text) in items {
        let mut time = time::shown(time);
        lines.extend(text.lines().map(|line| format!("{:>11}  {line}", std::mem::take(&mut time))));
    }
    lines
}

/// Lists the events and calls of a run. A selected node is listed with its log, and a full
/// selection has the logs of all nodes.
pub fn lines(cluster: &Cluster, trace: &Trace, selection: &Selection<usize>) -> Vec<String> {
    let run = &trace.run;
    let &Selection { full, node, .. } = selection;
    let is_selected = |other: usize| node.is_none_or(|node| node == other);
    let mut lines = events(cluster, run, full);
    let mut restarts = BTreeMap::new();
    for timed in &run.events {
        let Timestamp { time, position } = timed.timestamp;
        if let Event::Restart { node, .. } = timed.event {
            restarts.insert((node, time), position);
        }
    }
    let calls = if full { by_insertion(0..run.calls.len()) } else { listed_calls(trace) };
    for (index, call) in calls.iter().map(|index| (index, &run.calls[*index])) {
        let mark = if trace.core().contains(index) { "  <- violation" } else { "" };
        let is_slow = call.last_time() - call.invoked.time >= SLOW_CALL;
        let end =
            if is_slow { format!(" at {}", time::shown(call.last_time())) } else { "".into() };
        let text = format!("{}: {}{end}{mark}", cluster.name_of(call.client), operation(call));
        if is_selected(call.client) {
            lines.push((call.invoked.time, call.invoked.position, text));
        }
    }
    for gap in gaps(&calls, run.calls.len()) {
        let Timestamp { time, position } = run.calls[gap.start].invoked;
        lines.push((time, position, format!("... {} not listed", counted(gap.len(), "call"))));
    }
    let tail = run.failed_node.map_or(Vec::new(), |node| run.log_of(node));
    let tail = &tail[tail.len().saturating_sub(LOG_TAIL)..];
    let leaders = clues::leaders(cluster, run);
    for (index, line) in run.logs.iter().enumerate() {
        let is_unusual = run.unusual_logs.0.contains(&index);
        let is_listed = full
            || node.is_some()
            || is_unusual
            || clues::begins_leadership(cluster, &leaders, line)
            || tail.iter().any(|last| std::ptr::eq(*last, line));
        if !is_listed || !is_selected(line.node) {
            continue;
        }
        let mark = if is_unusual { "  <- in no passing run" } else { "" };
        let text = format!("  {} | {}{mark}", cluster.name_of(line.node), excerpt(&line.text, 300));
        // A line without a position comes first at its time, unless its node restarts then.
        let position = line.after.or(restarts.get(&(line.node, line.time)).copied()).unwrap_or(0);
        lines.push((line.time, position, text));
    }
    lines.extend(traffic(cluster, trace, selection));
    let selected = (0..cluster.nodes.len()).filter(|node| is_selected(*node));
    lines.extend(selected.filter_map(|node| threads(cluster, run, node, full)));
    let mut lines = in_order(lines);
    lines.extend(trace.plan.busy_loops.iter().map(|it| format!("  {}", switches::busy_loop(it))));
    let missed = clues::missed_value(run, trace.core());
    let divergence = missed.and_then(|missed| clues::divergence(cluster, run, &missed));
    lines.extend(divergence.map(|sentence| format!("  {sentence}")));
    lines.extend(run.stacks.advice().map(|advice| format!("  {advice}")));
    if calls.len() < run.calls.len() {
        let omitted = counted(run.calls.len() - calls.len(), "further call");
        let how = cluster.front_end.spell("`--full`", "a replay");
        lines.push(format!("  {how} lists {omitted}, more traffic, and the logs"));
    }
    lines
}
