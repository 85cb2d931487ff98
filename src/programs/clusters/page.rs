//! The page of a trace: a timeline of its calls, faults and traffic, and each node's log.

mod axis;
mod timeline;

use std::ops::Range;

use seedbed_support::markup::{self, Assets, escaped, shortened};
use seedbed_support::plural::counted;
use seedbed_support::sorting::CompactSort;

use super::Trace;
use super::clues::{self, MissedValue};
use super::cluster::Cluster;
use super::listing;
use super::run::{Call, Event, LogLine, TimedEvent};
use super::traffic::{Burst, Volume, WireEvent};
use crate::harness::show::Selection;
use crate::harness::time::{self, SECOND, Time};
pub use timeline::svg;

const TEMPLATE: &str = include_str!("page/page.html");
const ASSETS: Assets<'static> = Assets { styles: &[include_str!("page/page.css")], scripts: &[] };

/// The most lines of each log that a page shows for the period of the violation.
const LINES_DURING: usize = 400;
/// The most folded lines of each log that a page has before the violation, and again after it.
const LINES_AROUND: usize = 200;

/// The period in which the violation happens. For a value that a final read misses, that is the
/// second around its acknowledgement. If the violation cites no call, it is the run's last second.
fn period_of_violation(trace: &Trace) -> Range<Time> {
    if let Some(MissedValue { write, read }) = clues::missed_value(&trace.run, trace.core())
        && read.is_final()
    {
        return write.invoked.time.saturating_sub(SECOND)..write.last_time() + SECOND;
    }
    let core = || trace.core().iter().map(|call| &trace.run.calls[*call]);
    let begin = core().map(|call| call.invoked.time).min();
    let end = core().map(|call| call.last_time()).max();
    begin.unwrap_or(trace.run.end.saturating_sub(SECOND))..end.unwrap_or(trace.run.end)
}

/// What the cluster is like when `call` ends, in sentences: who has answered it, who leads, and
/// which faults are present.
fn circumstances(cluster: &Cluster, trace: &Trace, call: &Call) -> String {
    let run = &trace.run;
    let now = call.last_time();
    let mut sentences = Vec::new();
    let has_answered = |volume: &&Volume| {
        let is_in_call = |burst: &Burst| (call.invoked.time..=now).contains(&burst.time);
        volume.link[1] == call.client && volume.bursts.iter().any(is_in_call)
    };
    let volumes = run.traffic.capture().volumes;
    if let [only] = Vec::from_iter(volumes.iter().filter(has_answered))[..]
        && let Some(server) = cluster.nodes.get(only.link[0])
    {
        sentences.push(format!("The answer comes from {}.", server.name));
    }
    if let Some(leader) = clues::leaders(cluster, run).iter().rfind(|it| it.begin <= now) {
        let name = cluster.name_of(leader.node);
        sentences
            .push(format!("The latest leader is {name}, since {}.", time::shown(leader.begin)));
    }
    for (index, timed) in run.events.iter().enumerate() {
        if let Event::FaultBegins(fault) = &timed.event
            && timed.timestamp.time <= now
            && run.end_of_fault(index).is_none_or(|end| now < end.time)
        {
            let begin = time::shown(timed.timestamp.time);
            sentences.push(format!("Since {begin}: {}.", fault.description(cluster)));
        }
    }
    sentences.join(" ")
}

/// The HTML with which a page opens if a read misses a value: where that was acknowledged, and
/// where it was missed.
fn missed_value(cluster: &Cluster, trace: &Trace) -> String {
    let Some(missed) = clues::missed_value(&trace.run, trace.core()) else { return String::new() };
    let entry = |term: &str, call| {
        let line = escaped(&shortened(&listing::call(cluster, call), 120));
        let details = escaped(&circumstances(cluster, trace, call));
        format!("<dt>{term}</dt><dd><code>{line}</code><br>{details}</dd>")
    };
    let mut entries = entry("Acknowledged", missed.write) + &entry("Missed", missed.read);
    if let Some(sentence) = clues::divergence(cluster, &trace.run, &missed) {
        entries += &format!("<dt>Diverged</dt><dd>{}</dd>", escaped(&sentence));
    }
    format!("<dl id='value'>{entries}</dl>")
}

/// All recorded events of the traffic, as lines of text.
fn traffic(cluster: &Cluster, trace: &Trace) -> String {
    let line =
        |it: &WireEvent| format!("{:>11}  {}\n", time::shown(it.time), it.description(cluster));
    trace.run.traffic.capture().events.iter().map(line).collect()
}

fn log_lines(lines: &[&LogLine]) -> String {
    let line = |it: &&LogLine| {
        format!("<time>{:>10}</time>  {}\n", time::shown(it.time), escaped(&it.text))
    };
    lines.iter().map(line).collect()
}

/// The HTML of folded log `lines`, which a click opens. They are a part of `count` lines, and
/// `when` says whether those come before or after the violation.
fn folded(lines: &[&LogLine], count: usize, when: &str) -> String {
    let part = if lines.len() < count { format!("{} of ", lines.len()) } else { String::new() };
    match count {
        0 => String::new(),
        _ => {
            let summary = format!("{part}{} {when}", counted(count, "line"));
            format!(
                "<details><summary>{summary}</summary><pre>{}</pre></details>",
                log_lines(lines)
            )
        }
    }
}

/// The events that concern a node, as lines to insert into its log.
fn marks(cluster: &Cluster, trace: &Trace, node: usize) -> Vec<LogLine> {
    let events = trace.run.events.iter().filter(|it| it.event.nodes().contains(&node));
    let mark = |timed: &TimedEvent| {
        let text = format!("=== {} ===", listing::event(cluster, timed)?);
        Some(LogLine {
            time: timed.timestamp.time,
            node,
            text,
            after: Some(timed.timestamp.position),
        })
    };
    events.filter_map(mark).collect()
}

/// The HTML of a node's log, which is unfolded from a few lines before `period` to a few after it.
fn log(cluster: &Cluster, trace: &Trace, node: usize, period: &Range<Time>) -> String {
    const CONTEXT: usize = 5;
    let mut lines = trace.run.log_of(node);
    if lines.is_empty() && cluster.nodes[node].server().is_none() {
        return String::new();
    }
    let marks = marks(cluster, trace, node);
    lines.splice(..0, &marks);
    lines.compact_sort_by_key(|line| (line.time, line.after.unwrap_or(u64::MAX)));
    let end = lines.len().min(lines.partition_point(|line| line.time <= period.end) + CONTEXT);
    let begin = lines.partition_point(|line| line.time < period.start).saturating_sub(CONTEXT);
    let begin = begin.clamp(end.saturating_sub(LINES_DURING), end);
    let before = &lines[..begin];
    let after = &lines[end..];
    let commands = cluster.commands().filter(|(owner, _)| *owner == node);
    let commands =
        Vec::from_iter(commands.map(|(_, it)| escaped(&crate::harness::text::quoted(it))));
    format!(
        "<section><h3>{}</h3><p class='command'><code>{}</code></p>{}<pre>{}</pre>{}</section>",
        escaped(cluster.name_of(node)),
        commands.join("<br>"),
        folded(&before[begin.saturating_sub(LINES_AROUND)..], before.len(), "before"),
        if lines.is_empty() {
            "It logs nothing.".to_owned()
        } else {
            log_lines(&lines[begin..end])
        },
        folded(&after[..after.len().min(LINES_AROUND)], after.len(), "after"),
    )
}

/// The page of a trace, with the lines of its `explanation`.
pub fn html(cluster: &Cluster, trace: &Trace, explanation: &[String]) -> String {
    let period = period_of_violation(trace);
    let logs = (0..cluster.nodes.len()).map(|node| log(cluster, trace, node, &period));
    let texts = [
        ("title", format!("{}: {}", cluster.source.name(), trace.verdict.clause(""))),
        ("from", [std::slice::from_ref(&trace.from), &cluster.source.set].concat().join(", ")),
        ("explanation", explanation.join("\n")),
        ("listing", listing::lines(cluster, trace, &Selection::all(false)).join("\n")),
        ("traffic", traffic(cluster, trace)),
        ("file", cluster.source.text.clone()),
    ];
    let texts = texts.each_ref().map(|(name, text)| (*name, text.as_str()));
    // Users' text is escaped, so only the template has these comments.
    markup::page_with_assets(TEMPLATE, &[ASSETS], &texts, &serde_json::Value::Null)
        .replacen("<!-- value -->", &missed_value(cluster, trace), 1)
        .replacen("<!-- timeline -->", &svg(cluster, trace), 1)
        .replacen("<!-- logs -->", &logs.collect::<String>(), 1)
}
