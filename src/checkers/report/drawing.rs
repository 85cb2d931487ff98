//! SVG drawings of a violation: one lane per process, one interval per call, and one arrow per edge
//! of the cycle.
//!
//! Times are drawn as ranks, so that no interval is too narrow to read.

use std::fmt::Write;

use seedbed_histories::history::SystemEvent;
use seedbed_support::markup::{escaped, shortened, svg as frame};
use seedbed_support::wrap::{Rules, wrapped};

use crate::calls::Calls;
use crate::reason::{DEPENDENCIES, Edge, describe};
use crate::subject::Shown;
use crate::verdict::Core;

/// The greatest number of drawn calls, marks and edges. It limits the size of the file.
pub(super) const MOST: usize = 60;

/// The greatest length of a call's text.
const LONGEST: usize = 60;

/// The greatest length of a tooltip.
const LONGEST_TIP: usize = 280;

/// The greatest number of reasons below the drawing, and the greatest length of each.
const REASONS: usize = 20;
const REASON: usize = 160;

/// The greatest width of a drawing.
pub(super) const WIDEST: usize = 1_200;

pub(super) const STYLE: &str = "\
.core{--paper:#fff;--ink:#1d2129;--soft:#6b7280;--line:#c9ced6;--edge:#2f6fde;--call:#d5e3fb;\
--open:#f1f4f9;--bad:#c22f2f;--event:#97600f;background:var(--paper);font:12px sans-serif}\
@media(prefers-color-scheme:dark){.core{--paper:#14171c;--ink:#e6e9ee;--soft:#98a1ae;\
--line:#3a414c;--edge:#7aa7ff;--call:#24406b;--open:#222831;--bad:#ff7b72;--event:#e3b341}}\
.core text{fill:var(--ink)}.core .soft{fill:var(--soft)}.core .lane{stroke:var(--line)}\
.core .call{fill:var(--call);stroke:var(--edge)}.core .open{fill:var(--open);\
stroke-dasharray:4 3}.core .event{fill:var(--event)}.core path.event{stroke:var(--event);\
stroke-dasharray:3 3}.core .tip,.core .bad{fill:var(--bad)}.core path.arrow{fill:none;\
stroke:var(--bad);stroke-width:1.5}.core .number{fill:var(--bad);font-weight:bold;\
text-anchor:middle;paint-order:stroke;stroke:var(--paper);stroke-width:5}";

const LANE: usize = 64;
/// The minimal width of a column.
const STEP: usize = 46;
/// The height of a line, and the approximate width of a letter.
pub(super) const LINE: usize = 18;
const LETTER: usize = 7;
const LEFT: usize = 110;
const TOP: usize = 74;

/// Draws the core of a violation as SVG, with the reason for each edge, or with the explanation if
/// there is no cycle. The drawing says if anything was omitted for lack of space.
pub fn svg(calls: &Calls<'_>, core: &Core, words: &str) -> String {
    let subject = calls.subject();
    let mut places: Vec<usize> = core.calls.iter().chain(&core.free).copied().collect();
    let all = places.len();
    places.truncate(MOST);
    places.sort_unstable();
    let shown: Vec<Shown> = places.iter().map(|place| subject.shown(*place)).collect();
    // The dependencies of transactions name their ends themselves.
    let is_named = core.algorithm == DEPENDENCIES;
    let said = |edge: &Edge| if is_named { edge.why.clone() } else { describe(edge, subject) };
    let reasons = core.cycle.iter().take(REASONS);
    let mut reasons: Vec<String> = reasons.map(|edge| shortened(&said(edge), REASON)).collect();
    if reasons.is_empty() {
        let lines = core.explanation.iter().take(REASONS).flat_map(|line| reason_lines(line));
        reasons = lines.take(REASONS).collect();
    }
    let mut stage = Stage::of(&shown, &reasons);
    stage.longest = stage.longest.max(words.chars().count());
    let mut out = stage.title(words, core.cycle.iter().any(|edge| edge.cycle), all - shown.len());
    stage.lanes(&mut out);
    for mark in calls.marks().iter().filter(|mark| stage.within(mark.time)).take(MOST) {
        let what = match &mark.what {
            SystemEvent::Fault(what) => shortened(what, LONGEST),
            SystemEvent::Quiescence => "quiescence".to_owned(),
        };
        let node = mark.node.map_or(String::new(), |node| format!(" at node {node}"));
        stage.mark(&mut out, mark.time, &format!("{what}{node}"));
    }
    for (place, call) in places.iter().zip(&shown) {
        stage.call(&mut out, call, core.free.contains(place));
    }
    let mut number = 0;
    for (line, why) in reasons.iter().enumerate() {
        let cycle = core.cycle.get(line).is_some_and(|edge| edge.cycle);
        number += usize::from(cycle);
        stage.reason(&mut out, line + 1, cycle.then_some(number), why);
    }
    let call = |place: Option<usize>| Some(&shown[places.binary_search(&place?).ok()?]);
    for (number, edge) in (1..).zip(core.cycle.iter().filter(|edge| edge.cycle)).take(MOST) {
        if let (Some(before), Some(after)) = (call(edge.before), call(edge.after)) {
            stage.arrow(&mut out, number, before, after, &edge.why);
        }
    }
    frame((stage.width(), stage.height()), "core", STYLE, &out) + "\n"
}

/// The layout of the drawing.
struct Stage {
    processes: Vec<u32>,
    /// The relevant times, sorted. The index of a time is its rank.
    times: Vec<u64>,
    /// The width of a rank.
    step: usize,
    /// The number of reasons below the drawing, and the length of the longest line of text.
    reasons: usize,
    longest: usize,
}

impl Stage {
    fn of(calls: &[Shown], reasons: &[String]) -> Stage {
        // A call takes at least a column and a half, and its text should fit in that.
        let letters = calls.iter().map(|call| text(call, false).chars().count().min(LONGEST));
        let wide = (letters.max().unwrap_or(0) * LETTER + 10) * 2 / 3;
        let mut processes: Vec<u32> = calls.iter().map(|call| call.process).collect();
        processes.sort_unstable();
        processes.dedup();
        let mut times: Vec<u64> =
            calls.iter().flat_map(|call| [call.invoked].into_iter().chain(call.returned)).collect();
        times.sort_unstable();
        times.dedup();
        let step = if times.len() > 30 { STEP } else { wide.max(STEP) };
        let step = step.min((WIDEST - LEFT - 40) / (times.len() + 1));
        let longest = reasons.iter().map(|why| why.chars().count()).max().unwrap_or(0);
        Stage { processes, times, step, reasons: reasons.len(), longest }
    }

    fn width(&self) -> usize {
        let below = (self.longest + 4) * LETTER;
        (LEFT + self.step * (self.times.len() + 1) + 40).max(below).clamp(720, WIDEST)
    }

    fn height(&self) -> usize {
        self.bottom() + LINE * self.reasons + 10
    }

    fn bottom(&self) -> usize {
        TOP + LANE * self.processes.len() + 10
    }

    fn x(&self, time: Option<u64>) -> usize {
        let rank = |time| self.times.partition_point(|other| *other < time);
        LEFT + self.step * time.map_or(self.times.len(), rank)
    }

    fn y(&self, process: u32) -> usize {
        TOP + LANE * self.processes.partition_point(|other| *other < process) + LANE / 2
    }

    fn within(&self, time: u64) -> bool {
        self.times.first().is_some_and(|first| *first <= time)
            && self.times.last().is_some_and(|last| time <= *last)
    }

    fn title(&self, words: &str, cycle: bool, left_out: usize) -> String {
        let red = "; red arrows form a cycle";
        let cycle = if cycle { red } else { "" };
        let words = escaped(&shortened(words, LONGEST_TIP));
        let more = match left_out {
            0 => String::new(),
            more => format!(
                "; {} not drawn",
                seedbed_support::plural::counted_as(more, "more call is", "more calls are")
            ),
        };
        format!(
            "<text x=\"10\" y=\"20\">{words}.</text><text x=\"10\" y=\"38\" class=\"soft\">\
             Time runs to the right, not to scale{cycle}{more}.</text>\n"
        )
    }

    fn lanes(&self, out: &mut String) {
        for &process in &self.processes {
            let (y, end) = (self.y(process), self.width() - 10);
            // Writing to a string can't fail.
            let _ = writeln!(
                out,
                "<text x=\"10\" y=\"{}\" class=\"soft\">process {process}</text>\
                 <path d=\"M{LEFT} {y}H{end}\" class=\"lane\"/>",
                y + 4
            );
        }
    }

    fn mark(&self, out: &mut String, time: u64, what: &str) {
        let (x, bottom) = (self.x(Some(time)), self.bottom());
        let _ = writeln!(
            out,
            "<path d=\"M{x} 48V{bottom}\" class=\"event\"/>\
             <text x=\"{}\" y=\"58\" class=\"event\">{}</text>",
            x + 3,
            escaped(what)
        );
    }

    /// Draws a call's interval. It is open to the right if the return is unknown or the call is
    /// free.
    fn call(&self, out: &mut String, call: &Shown, free: bool) {
        let end = call.returned.filter(|_| !free);
        let (x, y) = (self.x(Some(call.invoked)), self.y(call.process) - 11);
        let width = self.x(end) - x + self.step / 2;
        let text = text(call, free);
        let never = if free { "; whenever it took effect, if it did" } else { "" };
        let class = if end.is_none() { "call open" } else { "call" };
        let lines = match (call.line, call.return_line) {
            (Some(from), Some(to)) => format!(", lines {from} to {to}"),
            (Some(line), None) => format!(", line {line}"),
            _ => String::new(),
        };
        let whole = escaped(&shortened(&text, LONGEST_TIP));
        let short = shortened(&text, LONGEST.min((width / LETTER).max(4)));
        let _ = writeln!(
            out,
            "<g><title>{whole}{never}{lines}</title><rect x=\"{x}\" y=\"{y}\" width=\"{width}\" \
             height=\"22\" rx=\"4\" class=\"{class}\"/><text x=\"{}\" \
             y=\"{}\">{}</text></g>",
            x + 5,
            y + 15,
            escaped(&short)
        );
    }

    /// Writes the reason for an arrow below the lanes. Premises are grey.
    fn reason(&self, out: &mut String, line: usize, number: Option<usize>, why: &str) {
        let (y, why) = (self.bottom() + LINE * line, escaped(why));
        let (number, class) = match number {
            Some(number) => (format!("{number}: "), "bad"),
            None => (String::new(), "soft"),
        };
        let _ = writeln!(out, "<text x=\"10\" y=\"{y}\" class=\"{class}\">{number}{why}</text>");
    }

    fn arrow(&self, out: &mut String, number: usize, before: &Shown, after: &Shown, why: &str) {
        // Arrows in opposite directions are drawn side by side.
        let back = before.invoked > after.invoked;
        let aside = if back { 36 } else { 12 };
        let (from, to) =
            (self.x(Some(before.invoked)) + aside, self.x(Some(after.invoked)) + aside);
        let (up, down) = (self.y(before.process), self.y(after.process));
        let bend = match (up == down, back) {
            (true, _) => up + 32 + usize::from(back) * 14,
            (false, false) => up.midpoint(down) - 24,
            (false, true) => up.midpoint(down) + 24,
        };
        let (up, down) = if up <= down { (up + 11, down - 11) } else { (up - 11, down + 11) };
        let down = if before.process == after.process { down + 22 } else { down };
        let middle = from.midpoint(to);
        // The middle of the curve.
        let at = (up + 2 * bend + down) / 4 + 4;
        let _ = writeln!(
            out,
            "<g><title>{number}: {}</title><path d=\"M{from} {up}Q{middle} {bend} {to} {down}\" \
             class=\"arrow\" marker-end=\"url(#tip)\"/><text x=\"{middle}\" y=\"{at}\" \
             class=\"number\">{number}</text></g>",
            escaped(&shortened(why, LONGEST_TIP))
        );
    }
}

/// The operation and its response.
fn text(call: &Shown, free: bool) -> String {
    let ret = call.ret.as_ref().filter(|_| !free);
    let never = if free { ", or never" } else { "" };
    format!("{}{}{never}", call.op, ret.map_or(String::new(), |ret| format!(" → {ret}")))
}

/// The lines of a reason below a drawing. Each ends in a space, so that copied text has its words.
pub(super) fn reason_lines(text: &str) -> Vec<String> {
    let words = Vec::from_iter(text.split_whitespace().map(|word| shortened(word, REASON)));
    let lines = wrapped(&words.join(" "), REASON - 1, REASON - 1, Rules::PLAIN);
    lines.into_iter().map(|line| line + " ").collect()
}
