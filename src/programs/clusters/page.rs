//! The page of a trace: timelines of its calls, faults and traffic, and each node's log.

mod timeline;

use std::ops::Range;

use seedbed_support::markup::{self, Assets, escaped};
use seedbed_support::plural::counted;
use seedbed_support::sorting::CompactSort;

use super::Trace;
use super::cluster::Cluster;
use super::faults::Fault;
use super::listing;
use super::run::{Event, LogLine, TimedEvent};
use super::traffic::WireEvent;
use crate::harness::show::Selection;
use crate::harness::time::{self, MILLISECOND, SECOND, Time};

const TEMPLATE: &str = include_str!("page/page.html");
const ASSETS: Assets<'static> = Assets { styles: &[include_str!("page/page.css")], scripts: &[] };

/// The most lines of each log that a page shows for the period of the violation.
const LINES_DURING: usize = 400;
/// The most folded lines of each log that a page has before the violation, and again after it.
const LINES_AROUND: usize = 200;

/// The most faults before the violation with which the first timeline begins.
const LAST_FAULTS: usize = 3;

/// The period in which the violation happens. If it cites no call, that is the run's last second.
fn period_of_violation(trace: &Trace) -> Range<Time> {
    let core = || trace.core().iter().map(|call| &trace.run.calls[*call]);
    let begin = core().map(|call| call.invoked.time).min();
    let end = core().map(|call| call.last_time()).max();
    begin.unwrap_or(trace.run.end.saturating_sub(SECOND))..end.unwrap_or(trace.run.end)
}

/// The timeline of the whole run.
pub fn svg(cluster: &Cluster, trace: &Trace) -> String {
    timeline::svg(cluster, trace, 0..trace.run.end + MILLISECOND)
}

/// The timelines of a page. That of a violation opens with the period from its last faults on.
fn timelines(cluster: &Cluster, trace: &Trace, violation: &Range<Time>) -> String {
    let figure = |heading: &str, svg: String| format!("<h2>{heading}</h2><figure>{svg}</figure>");
    let around = |period: &Range<Time>| {
        let margin = (period.end - period.start).max(10 * MILLISECOND) / 8;
        timeline::svg(cluster, trace, period.start.saturating_sub(margin)..period.end + margin)
    };
    let is_earlier_fault = |timed: &&TimedEvent| {
        matches!(&timed.event, Event::FaultBegins(it) if !matches!(it, Fault::ClockSkew { .. }))
            && timed.timestamp.time <= violation.end
    };
    let fault = trace.run.events.iter().rev().filter(is_earlier_fault).take(LAST_FAULTS).last();
    let mut html = String::new();
    let mut shown = trace.run.end;
    if let Some(fault) = fault
        && trace.property().is_some()
    {
        let period = fault.timestamp.time.min(violation.start)..violation.end;
        html += &figure("From the fault to the violation", around(&period));
        shown = period.end - period.start;
    }
    if trace.property().is_some() && 2 * (violation.end - violation.start) < shown {
        html += &figure("Around the violation", around(violation));
    }
    html + &figure("The whole run", svg(cluster, trace))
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
        .replacen("<!-- timelines -->", &timelines(cluster, trace, &period), 1)
        .replacen("<!-- logs -->", &logs.collect::<String>(), 1)
}
