//! An interactive timeline of a whole history, as one self-contained HTML page.
//!
//! The lanes can be scrolled and zoomed, and filtered by key and process. The core of a violation
//! is red, faults are vertical lines, and each call has a mark at its linearization point and its
//! text as a tooltip.
//!
//! The page stays below two megabytes at 100,000 calls, because times are stored as differences,
//! numbers as variable-length integers, and texts are truncated to the space that is left. For a
//! longer history, the page shows the 100,000 calls around the core, and says so.

use std::ops::Range;

use seedbed_histories::history::SystemEvent;
use seedbed_histories::object::AbstractOp;
use seedbed_support::small::SmallSet;
use serde_json::json;

use crate::calls::Calls;
use crate::subject::{Span, Subject};
use crate::verdict::Core;

use seedbed_support::markup::{self, Assets};

use super::cycle::{self, Row};
use super::drawing;

/// The greatest number of calls on a page.
const MOST_CALLS: usize = 100_000;

/// The greatest number of keys that can be chosen.
const MOST_KEYS: usize = 2_000;

/// The size limit of a page in bytes.
const LARGEST: usize = 2_000_000;

/// The greatest total size of the calls' texts, and of the marks.
const TEXTS: usize = 950_000;
const MARKS: usize = 100_000;

/// The greatest size of a call's text, and the number of core calls that may have this size in any
/// case.
const LONGEST: usize = 60;
const FULL_TEXTS: usize = 1_000;

/// The greatest total size of the texts of an anomaly's transactions.
const CORE_TEXTS: usize = 60_000;

/// The greatest number of characters in a summary.
const LONGEST_SUMMARY: usize = 20_000;

/// The resolution of time on the page.
const MOMENTS: u64 = 1 << 22;

/// The page without its data.
const TEMPLATE: &str = include_str!("page/page.html");

/// The page's style sheet and scripts. `page/history.d.ts` documents the data that they read.
const ASSETS: Assets<'static> = Assets {
    styles: &[include_str!("page/page.css")],
    scripts: &[
        include_str!("page/calls.js"),
        include_str!("page/timeline.js"),
        include_str!("page/drawing.js"),
        include_str!("page/cycle.js"),
        include_str!("page/controls.js"),
    ],
};

/// What a page shows of a verdict.
#[derive(Clone, Copy)]
pub(crate) struct Evidence<'a> {
    /// The violation, which may be empty.
    pub core: &'a Core,
    /// A legal order, which may be partial.
    pub order: &'a [usize],
    /// The transactions of the violation, if the calls are transactions.
    pub rows: &'a [Row],
}

/// The text above the timeline.
#[derive(Clone)]
pub(super) struct Summary {
    verdict: String,
    explanation: String,
}

impl Summary {
    /// `words` is what the public functions take: a verdict, and perhaps further lines. The `steps`
    /// of an explanation follow these.
    pub(super) fn new(words: &str, steps: &[String]) -> Summary {
        let mut lines = words.lines();
        let verdict: String =
            lines.next().unwrap_or_default().chars().take(LONGEST_SUMMARY).collect();
        let room = LONGEST_SUMMARY.saturating_sub(verdict.chars().count() + 1);
        let lines = Vec::from_iter(lines.chain(steps.iter().map(String::as_str)));
        Summary { verdict, explanation: lines.join("\n").chars().take(room).collect() }
    }
}

/// Renders a history as HTML, with the core of a violation, which may be empty, and a summary of
/// the result. If the page would be too large, it shows fewer calls.
pub fn html(title: &str, calls: &Calls<'_>, core: &Core, words: &str) -> String {
    html_with_order(title, calls, (core, &[]), words)
}

/// Renders a history like [`html`], and marks the linearization points of `order`, which may be
/// partial.
pub fn html_with_order(
    title: &str,
    calls: &Calls<'_>,
    (core, order): (&Core, &[usize]),
    words: &str,
) -> String {
    html_with_evidence(title, calls, Evidence { core, order, rows: &[] }, &Summary::new(words, &[]))
}

/// Renders a history. A cycle or an anomaly is also drawn above the timeline.
pub(super) fn html_with_evidence(
    title: &str,
    calls: &Calls<'_>,
    evidence: Evidence<'_>,
    summary: &Summary,
) -> String {
    let figure = match evidence.rows {
        [] if evidence.core.cycle.is_empty() => String::new(),
        [] => drawing::svg(calls, evidence.core, "The calls of the violation"),
        rows => cycle::figure(rows),
    };
    let mut most = MOST_CALLS;
    loop {
        // Users' text is escaped, so only the template has this comment.
        let page =
            page(title, calls, evidence, summary, most).replacen("<!-- figure -->", &figure, 1);
        if page.len() < LARGEST || most < 1_000 {
            return page;
        }
        most /= 2;
    }
}

/// Renders a page with at most `most` calls.
fn page(
    title: &str,
    all: &Calls<'_>,
    Evidence { core, order, rows }: Evidence<'_>,
    summary: &Summary,
    most: usize,
) -> String {
    let (subject, size) = (all.subject(), all.subject().size());
    let core: Vec<usize> = core.calls.iter().chain(&core.free).copied().collect();
    let shown = around(size, &core, most);
    let calls: Vec<Span> = shown.clone().map(|call| subject.span(call)).collect();
    let begin = calls.first().map_or(0, |call| call.invoked);
    let ends = calls.iter().map(|call| call.returned.unwrap_or(call.invoked));
    let end = ends.max().unwrap_or(begin);
    let mut processes: Vec<u32> = calls.iter().map(|call| call.process).collect();
    processes.sort_unstable();
    processes.dedup();
    let longest = (TEXTS / calls.len().max(1)).min(LONGEST);
    // The calls of the core may have longer texts.
    let members: SmallSet<usize> = core.iter().take(FULL_TEXTS).copied().collect();
    let of_core = CORE_TEXTS.checked_div(rows.len()).unwrap_or(0).max(LONGEST);
    let room = |call: usize| if members.contains(&call) { of_core } else { longest };
    let texts = shown.clone().map(|call| text(subject, call, room(call)));
    let texts: Vec<String> = texts.collect();
    let marks = all.marks().iter().filter(|mark| (begin..=end).contains(&mark.time));
    let marks = marks.map(|mark| {
        let what = match &mark.what {
            SystemEvent::Fault(what) => what.chars().take(60).collect(),
            SystemEvent::Quiescence => "quiescence".to_owned(),
        };
        (scaled(mark.time, begin, end), what, mark.node)
    });
    let mut space = MARKS;
    let marks = marks.take_while(|(_, what, _)| {
        space = space.saturating_sub(what.len() + 30);
        space > 0
    });
    let (keys, of_calls) = keys(subject, shown.clone());
    let data = json!({
        "keys": keys,
        "of": base64(&varints(of_calls)),
        "order": base64(&varints(steps(order, shown.clone()))),
        "processes": processes,
        "columns": base64(&columns(&calls, &processes, (begin, end))),
        "texts": texts.join("\n"),
        "core": core.iter().filter(|call| shown.contains(call)).map(|call| call - shown.start)
            .collect::<Vec<_>>(),
        "cycle": cycle_members(rows, shown.start),
        "marks": marks.collect::<Vec<_>>(),
    });
    let cut = match size - calls.len() {
        0 => String::new(),
        cut => format!(
            " Not shown: {} further from the violation.",
            seedbed_support::plural::counted(cut, "more call")
        ),
    };
    let Summary { mut verdict, mut explanation } = summary.clone();
    let last = if explanation.is_empty() { &mut verdict } else { &mut explanation };
    last.push_str(&cut);
    let texts = [("title", title), ("verdict", &verdict), ("explanation", &explanation)];
    markup::page_with_assets(TEMPLATE, &[ASSETS], &texts, &data)
}

/// The labels and arrows of a cycle of transactions. `first` is the first call of the page.
fn cycle_members(rows: &[Row], first: usize) -> Vec<serde_json::Value> {
    let member = |(row, next): (&Row, &Row)| {
        let (arrow, cells) = (row.arrow.as_ref()?, row.cells(0));
        Some(json!({
            "call": row.call as i64 - first as i64,
            "cells": Vec::from_iter(cells.iter().map(|cell| &cell.text)),
            "from": cycle::cell_of(&cells, arrow.from_step),
            "to": cycle::cell_of(&next.cells(0), arrow.to_step),
        }))
    };
    if rows.len() > FULL_TEXTS {
        return Vec::new();
    }
    rows.iter().zip(rows.iter().cycle().skip(1)).filter_map(member).collect()
}

/// The names of the keys, and for each call its key's number from 1, or 0. Nothing without keys.
fn keys(subject: &dyn Subject, shown: Range<usize>) -> (Vec<String>, Vec<u64>) {
    let history = subject.numbered();
    let parts = SmallSet::from_iter(shown.clone().filter_map(|call| history.part_of(call)));
    let parts = Vec::from_iter(parts.into_iter().take(MOST_KEYS));
    let number = |call| parts.binary_search(&history.part_of(call)?).ok();
    let numbers =
        shown.filter(|_| !parts.is_empty()).map(|it| number(it).map_or(0, |at| at as u64 + 1));
    let name = |part: &u32| markup::shortened(history.part_name(*part), LONGEST);
    (parts.iter().map(name).collect(), numbers.collect())
}

/// An order as the steps from each shown call to the next: even forwards, odd backwards.
fn steps(order: &[usize], shown: Range<usize>) -> Vec<u64> {
    let mut before = shown.start;
    let step = |call: &usize| {
        let from = std::mem::replace(&mut before, *call);
        2 * from.abs_diff(*call) as u64 + u64::from(*call < from)
    };
    order.iter().filter(|call| shown.contains(call)).map(step).collect()
}

/// The range of shown calls: all, or as many as allowed, with the core in the middle.
fn around(calls: usize, core: &[usize], most: usize) -> Range<usize> {
    let (first, last) =
        (core.iter().min().copied().unwrap_or(0), core.iter().max().copied().unwrap_or(0));
    let spare = most.saturating_sub(last + 1 - first) / 2;
    let start = first.saturating_sub(spare).min(calls.saturating_sub(most));
    start..calls.min(start + most)
}

/// The operation and its response. The response is left out if it is always the same.
fn text(subject: &dyn Subject, call: usize, longest: usize) -> String {
    let shows_ret =
        !matches!(subject.numbered().calls[call].op, AbstractOp::Write(_) | AbstractOp::Put(_));
    let call = subject.shown(call);
    let ret = call.ret.filter(|_| shows_ret).map_or(String::new(), |ret| format!("→{ret}"));
    let text = format!("{}{ret}", call.op).replace(char::is_control, " ");
    match text.len() > longest {
        true => format!("{}…", &text[..text.floor_char_boundary(longest - 3)]),
        false => text,
    }
}

/// Converts a time to the page's unit.
fn scaled(time: u64, begin: u64, end: u64) -> u64 {
    (time - begin) / ((end - begin) / MOMENTS + 1)
}

/// For each call: the index of its process, the time since the previous invocation, and its
/// duration plus one, or 0 if it never returned.
fn columns(calls: &[Span], processes: &[u32], (begin, end): (u64, u64)) -> Vec<u8> {
    let mut before = 0;
    varints(calls.iter().flat_map(|call| {
        let from = scaled(call.invoked, begin, end);
        let to = call.returned.map(|returned| scaled(returned, begin, end));
        let lane = processes.partition_point(|process| *process < call.process) as u64;
        [lane, from - std::mem::replace(&mut before, from), to.map_or(0, |to| to - from + 1)]
    }))
}

fn varints(numbers: impl IntoIterator<Item = u64>) -> Vec<u8> {
    let mut bytes = Vec::new();
    for mut number in numbers {
        while number >= 0x80 {
            bytes.push(number as u8 | 0x80);
            number >>= 7;
        }
        bytes.push(number as u8);
    }
    bytes
}

fn base64(bytes: &[u8]) -> String {
    const DIGITS: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    let mut text = String::with_capacity(bytes.len().div_ceil(3) * 4);
    for three in bytes.chunks(3) {
        let word = three.iter().fold(0, |word, byte| word << 8 | u32::from(*byte));
        let word = word << (8 * (3 - three.len()));
        for digit in 0..4 {
            let is_there = digit <= three.len();
            let digit = DIGITS[(word >> (18 - 6 * digit)) as usize & 63];
            text.push(if is_there { char::from(digit) } else { '=' });
        }
    }
    text
}
