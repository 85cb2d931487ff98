//! The space-time diagram as SVG: a lane for each client and node, time downwards, and each step's
//! sentence beside the lanes. The file is self-contained: it has colours for light and dark themes,
//! no script and no font.

mod captions;
mod layout;
mod wrap;

use std::fmt::Write;

use seedbed_support::markup::{self, escaped};

use crate::world::{NodeNames, Status, TimeFormat};

use super::diagram::{Call, Diagram, Fate, Kind, Message, Row, Span};
use layout::{COLUMN, LINE, Layout, MARGIN};

/// The vertical scale.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "cli", derive(clap::ValueEnum))]
pub enum Scale {
    /// Each step directly below the previous one, whatever time has passed.
    #[default]
    Step,
    /// Distances by time, but no two steps on one line.
    Time,
}

/// The distance from the middle of a line of text to its baseline.
const BASELINE: f64 = 4.0;

/// The radius of the dot of a step.
const DOT: f64 = 4.5;

/// The part of its way that the arrow of a message covers if the message does not arrive.
const UNFINISHED: f64 = 0.45;

/// Draws a diagram.
pub fn draw(diagram: &Diagram, scale: Scale) -> String {
    draw_named(diagram, &NodeNames::default(), scale)
}

/// Draws a diagram whose lanes have these names.
pub fn draw_named(diagram: &Diagram, names: &NodeNames, scale: Scale) -> String {
    draw_in_units(diagram, names, TimeFormat::default(), scale)
}

/// Draws a diagram whose lanes have these names, and whose times have this format.
pub fn draw_in_units(
    diagram: &Diagram,
    names: &NodeNames,
    time_format: TimeFormat,
    scale: Scale,
) -> String {
    let layout = Layout::new(diagram, names, time_format, scale);
    let mut sheet = Sheet { diagram, names, time_format, layout: &layout, svg: String::new() };
    diagram.partitions.iter().for_each(|(from, to, text)| sheet.partition(*from, *to, text));
    diagram.spans.iter().for_each(|span| sheet.span(span));
    sheet.lanes();
    diagram.calls.iter().enumerate().for_each(|(index, call)| sheet.call(index, call));
    diagram.messages.iter().for_each(|message| sheet.message(message));
    diagram.rows.iter().enumerate().for_each(|(n, row)| sheet.row(n, row));
    sheet.point_of_no_return();
    sheet.verdict();
    sheet.heads();
    let size = (layout.width.ceil() as usize, layout.height().ceil() as usize);
    markup::svg(size, "sd", include_str!("style.css"), &sheet.svg)
}

/// A picture that is being drawn.
struct Sheet<'a> {
    diagram: &'a Diagram,
    names: &'a NodeNames,
    time_format: TimeFormat,
    layout: &'a Layout,
    svg: String,
}

impl Sheet<'_> {
    /// The middle of a node's lane.
    fn node(&self, node: usize) -> f64 {
        self.layout.lanes.x(self.diagram.clients + node)
    }

    /// Begins a group with a tooltip. It is faint unless the violation depends on it.
    fn begin(&mut self, attributes: &str, matters: bool, title: &str) {
        let class = if matters { "" } else { " class='past'" };
        let _ = write!(self.svg, "<g{class}{attributes}><title>{}</title>", escaped(title));
    }

    fn end(&mut self) {
        self.svg.push_str("</g>\n");
    }

    fn line(&mut self, class: &str, (x1, y1): (f64, f64), (x2, y2): (f64, f64)) {
        let _ = write!(self.svg, "<path class='{class}' d='M{x1:.0} {y1:.0}L{x2:.0} {y2:.0}'/>");
    }

    fn rectangle(&mut self, class: &str, (x, y): (f64, f64), (width, height): (f64, f64)) {
        let _ = write!(
            self.svg,
            "<rect class='{class}' x='{x:.0}' y='{y:.0}' width='{width:.0}' height='{height:.0}' \
             rx='5'/>"
        );
    }

    fn cross(&mut self, (x, y): (f64, f64)) {
        let (left, top) = (x - 4.0, y - 4.0);
        let _ = write!(self.svg, "<path class='cross' d='M{left:.0} {top:.0}l8 8m0 -8l-8 8'/>");
    }

    /// Writes a line of text whose middle is at the height `y`. `anchor` says which part is at `x`.
    fn text(&mut self, class: &str, anchor: &str, (x, y): (f64, f64), text: &str) {
        let _ = write!(
            self.svg,
            "<text class='{class}' x='{x:.0}' y='{:.0}' text-anchor='{anchor}'>{}</text>",
            y + BASELINE,
            escaped(text)
        );
    }

    /// Draws a partition as a band across the lanes of the nodes.
    fn partition(&mut self, from: usize, to: usize, text: &str) {
        let Layout { lanes, y, .. } = self.layout;
        let left = lanes.edges[self.diagram.clients];
        self.begin("", true, &format!("partition: {text}"));
        self.rectangle(
            "cut",
            (left, y[from] - 8.0),
            (lanes.right() - left, y[to] - y[from] + 16.0),
        );
        self.end();
    }

    /// Draws a time in which a node took no inputs.
    fn span(&mut self, span: &Span) {
        let (class, why) = match span.status {
            Status::Paused => ("paused", "paused"),
            Status::Absent => ("paused", "yet to join"),
            _ => ("down", "down"),
        };
        let (top, end) = (self.layout.y[span.from] - 7.0, self.layout.y[span.to] + 7.0);
        self.begin("", true, &format!("{} is {why}", self.names.name(span.node)));
        self.rectangle(class, (self.node(span.node) - 7.0, top), (14.0, end - top));
        self.end();
    }

    fn lanes(&mut self) {
        let Layout { lanes, top, bottom, .. } = self.layout;
        for lane in 0..lanes.names.len() {
            self.line("lane", (lanes.x(lane), *top), (lanes.x(lane), bottom - BASELINE));
        }
    }

    /// Writes the headings. They are one opaque group on top of all else, so that a page can keep
    /// them in view while the picture scrolls.
    fn heads(&mut self) {
        let Layout { lanes, top, numbers, times, .. } = self.layout;
        let last_line = top - LINE * 0.75;
        let _ = write!(self.svg, "<g class='heads'><rect width='100%' height='{top:.0}'/>");
        for (lane, name) in lanes.names.iter().enumerate() {
            let x = lanes.x(lane);
            if lanes.is_vertical {
                let _ = write!(self.svg, "<g transform='rotate(-90 {x:.0} {top:.0})'>");
                self.text("head", "start", (x + BASELINE, *top), &name.concat());
                self.end();
            } else {
                for (n, line) in name.iter().enumerate() {
                    let y = last_line - (name.len() - 1 - n) as f64 * LINE;
                    self.text("head", "middle", (x, y), line);
                }
            }
        }
        self.text("soft", "end", (*numbers, last_line), "step");
        if self.diagram.timed {
            self.text("soft", "end", (*times, last_line), "time");
        }
        self.end();
    }

    /// Draws a call: a bar on its client's lane from call to return, and links to its node.
    fn call(&mut self, index: usize, call: &Call) {
        let Layout { lanes, y, bottom, .. } = self.layout;
        let (x, node, top) = (lanes.x(call.client), self.node(call.node), y[call.from]);
        let (end, outcome) = match &call.end {
            Some((row, result)) => (y[*row], captions::response(result)),
            None => (bottom - 2.0 * BASELINE - DOT, "is still open".to_owned()),
        };
        let open = if call.end.is_none() { " open" } else { "" };
        let core = if self.diagram.contradicting.contains(&index) { " contradicts" } else { "" };
        let title = format!("{}, and {outcome}", captions::invocation(call, self.names));
        self.begin("", self.diagram.rows[call.from].matters, &title);
        let size = (10.0, end - top + 2.0 * DOT);
        self.rectangle(&format!("call{open}{core}"), (x - 5.0, top - DOT), size);
        self.line("ask", (x + 5.0, top), (node, top));
        // A reply within the call's own step needs no second line.
        if call.end.is_some() && end > top {
            self.line("ask", (x + 5.0, end), (node, end));
        }
        self.end();
    }

    fn message(&mut self, message: &Message) {
        let y = &self.layout.y;
        let (x1, y1) = (self.node(message.from), y[message.sent]);
        let (class, fate, part, drop) = match message.fate {
            Fate::Arrived(row) => ("msg", "", 1.0, y[row] - y1),
            Fate::Lost(row) => ("msg lost", "lost: ", UNFINISHED, (y[row] - y1).max(LINE)),
            Fate::InFlight => ("msg fly", "in flight: ", UNFINISHED, LINE),
        };
        let (dx, dy) = ((self.node(message.to) - x1) * part, drop * part);
        let (path, end) = if message.from == message.to {
            let (out, end) = (x1 - 28.0, (x1 - DOT, y1 + dy));
            (format!("Q{out:.0} {:.0} {:.0} {:.0}", y1 + dy / 2.0, end.0, end.1), end)
        } else {
            // The line ends at the edge of the step's dot.
            let kept = 1.0 - (DOT + 1.0) / dx.hypot(dy);
            let end = (x1 + dx * kept, y1 + dy * kept);
            (format!("L{:.0} {:.0}", end.0, end.1), end)
        };
        let arrives = matches!(message.fate, Fate::Arrived(_));
        let tip = if arrives { " marker-end='url(#tip)'" } else { "" };
        let title = format!("{fate}{}", captions::envelope(message, self.names));
        self.begin("", self.diagram.carries(message), &title);
        let _ = write!(self.svg, "<path class='{class}' d='M{x1:.0} {y1:.0}{path}'{tip}/>");
        if let Fate::Lost(_) = message.fate {
            self.cross(end);
        }
        self.end();
    }

    /// Draws a step: its dot, a line from there to its number, and its caption.
    fn row(&mut self, n: usize, row: &Row) {
        let Layout { lanes, numbers, times, text, captions, .. } = self.layout;
        let (y, step) = (self.layout.y[n], row.step);
        self.begin(&format!(" data-step='{step}'"), row.matters, &format!("{step}. {}", row.words));
        let left = row.node.map_or(lanes.edges[self.diagram.clients], |node| self.node(node));
        self.line("rule", (left, y), (lanes.right(), y));
        if row.node.is_some() {
            let class = match row.kind {
                Kind::Arrival => "delivery",
                Kind::Call => "client",
                Kind::Timer => "timer",
                Kind::Fault => "fault",
                Kind::Start | Kind::Recovery | Kind::Time => "soft",
            };
            let centre = format!("cx='{left:.0}' cy='{y:.0}'");
            let _ = write!(self.svg, "<circle class='{class}' {centre} r='{DOT}'/>");
        }
        self.text("soft", "end", (*numbers, y), &step.to_string());
        if self.diagram.timed {
            self.text("soft", "end", (*times, y), &self.time_format.units(row.time));
        }
        for (n, line) in captions[n].iter().enumerate() {
            let place = (text + line.indent as f64 * COLUMN, y + n as f64 * LINE);
            self.text(line.class, "start", place, &line.text);
        }
        self.end();
    }

    fn point_of_no_return(&mut self) {
        const LABEL: &str = "point of no return";
        let Some(row) = self.diagram.no_return else { return };
        let (y, right) = (self.layout.turn(row), self.layout.width - MARGIN);
        self.begin("", true, "from here on, only another fault could prevent the violation");
        self.line("turn", (MARGIN, y), (right - (LABEL.len() + 1) as f64 * COLUMN, y));
        self.text("verdict", "end", (right, y), LABEL);
        self.end();
    }

    /// Writes the violation below the lanes.
    fn verdict(&mut self) {
        let Layout { bottom, width, verdict, .. } = self.layout;
        let Some(broken) = &self.diagram.broken else { return };
        self.begin("", true, broken);
        let size = (width - 2.0 * MARGIN, self.layout.verdict_height());
        self.rectangle("broken", (MARGIN, *bottom), size);
        for (n, line) in verdict.iter().enumerate() {
            self.text("verdict", "start", (2.0 * MARGIN, bottom + (n + 1) as f64 * LINE), line);
        }
        self.end();
    }
}
