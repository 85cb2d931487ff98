//! Where the parts of a diagram go. From left to right there are the lanes, the numbers of the
//! steps, and their captions. A row is as high as its wrapped caption, so no text is cut.

use seedbed_support::wrap::wrapped;

use crate::diagram::Diagram;
use crate::world::{NodeNames, TimeFormat};

use super::Scale;
use super::captions::{Phrase, captions};
use super::wrap::{RULES, columns};

/// The width of a column of text. Monospaced fonts of 12 pixels need at most this much.
pub(super) const COLUMN: f64 = 7.25;

/// The height of a line of text.
pub(super) const LINE: f64 = 15.0;

/// The space around the picture, and between its parts.
pub(super) const MARGIN: f64 = 12.0;

/// The space between the captions of two rows.
const ROW_GAP: f64 = 10.0;

/// The additional space after the point of no return.
const TURN_GAP: f64 = 22.0;

/// Captions wrap at this width of the picture, unless they would get too few columns.
const WIDTH: f64 = 820.0;
const CAPTION_COLUMNS_MIN: usize = 50;

/// The least width of the picture, which leaves room for the violation.
const WIDTH_MIN: f64 = 560.0;

/// By how many columns the lines of a caption after the first are indented.
const INDENT: usize = 2;

/// The least widths of lanes with horizontal names.
const CLIENT_LANE: f64 = 26.0;
const NODE_LANE: f64 = 52.0;

/// Names are on one line if all lanes then fit into the first width, and have a line for each word
/// if they then fit into the second. Otherwise they are vertical.
const LANES_NARROW: f64 = 340.0;
const LANES_MAX: f64 = 660.0;

/// The least width of a lane with a vertical name.
const VERTICAL_LANE: f64 = 14.0;

/// One line of a caption.
pub(super) struct Line {
    pub(super) class: &'static str,
    pub(super) indent: usize,
    pub(super) text: String,
}

/// The lanes, clients first.
pub(super) struct Lanes {
    /// The lines of each name.
    pub(super) names: Vec<Vec<String>>,
    /// Whether the names are written upwards.
    pub(super) is_vertical: bool,
    /// The left edge of each lane, and the right edge of the last.
    pub(super) edges: Vec<f64>,
}

impl Lanes {
    fn new(diagram: &Diagram, names: &NodeNames) -> Lanes {
        let clients = (0..diagram.clients).map(|client| format!("p{client}"));
        let all = Vec::from_iter(clients.chain((0..diagram.nodes).map(|node| names.name(node))));
        let whole = Vec::from_iter(all.iter().map(|name| vec![name.clone()]));
        let narrow = Lanes::horizontal(whole.clone(), diagram.clients);
        if narrow.right() <= LANES_NARROW {
            return narrow;
        }
        let by_words = all.iter().map(|name| {
            let longest = name.split_whitespace().map(columns).max().unwrap_or(0);
            wrapped(name, longest, longest, RULES)
        });
        let stacked = Lanes::horizontal(by_words.collect(), diagram.clients);
        if stacked.right() <= LANES_MAX {
            return stacked;
        }
        let width = (LANES_MAX / all.len() as f64).clamp(VERTICAL_LANE, NODE_LANE);
        let edges = (0..=all.len()).map(|lane| MARGIN + width * lane as f64).collect();
        Lanes { names: whole, is_vertical: true, edges }
    }

    fn horizontal(names: Vec<Vec<String>>, clients: usize) -> Lanes {
        let mut edges = vec![MARGIN];
        for (lane, name) in names.iter().enumerate() {
            let least = if lane < clients { CLIENT_LANE } else { NODE_LANE };
            edges.push(edges[lane] + least.max(text_width(name) + MARGIN));
        }
        Lanes { names, is_vertical: false, edges }
    }

    /// The middle of a lane.
    pub(super) fn x(&self, lane: usize) -> f64 {
        (self.edges[lane] + self.edges[lane + 1]) / 2.0
    }

    pub(super) fn right(&self) -> f64 {
        self.edges[self.names.len()]
    }

    /// The height of the highest name.
    fn names_height(&self) -> f64 {
        let height = |name: &Vec<String>| match self.is_vertical {
            true => text_width(name),
            false => name.len() as f64 * LINE,
        };
        self.names.iter().map(height).fold(LINE, f64::max)
    }
}

fn text_width(lines: &[String]) -> f64 {
    lines.iter().map(|line| columns(line)).max().unwrap_or(0) as f64 * COLUMN
}

/// The positions in a picture, in pixels.
pub(super) struct Layout {
    pub(super) lanes: Lanes,
    /// The lower edge of the names of the lanes.
    pub(super) top: f64,
    /// The right edges of the numbers and of the times of the steps.
    pub(super) numbers: f64,
    pub(super) times: f64,
    /// The left edge of the captions.
    pub(super) text: f64,
    /// The caption of each row.
    pub(super) captions: Vec<Vec<Line>>,
    /// The middle of the first line of each row.
    pub(super) y: Vec<f64>,
    /// The lower end of the lanes.
    pub(super) bottom: f64,
    /// The lines of the violation.
    pub(super) verdict: Vec<String>,
    pub(super) width: f64,
}

impl Layout {
    pub(super) fn new(
        diagram: &Diagram,
        names: &NodeNames,
        time_format: TimeFormat,
        scale: Scale,
    ) -> Layout {
        let lanes = Lanes::new(diagram, names);
        let top = MARGIN + lanes.names_height();
        let step = diagram.rows.last().map_or(0, |row| row.step);
        // The headings `step` and `time` have four letters.
        let number_width = |characters: usize| characters.max(4) as f64 * COLUMN;
        let numbers = lanes.right() + MARGIN / 2.0 + number_width(step.to_string().len());
        let time_width = number_width(diagram.time_width(time_format));
        let times = if diagram.timed { numbers + MARGIN + time_width } else { numbers };
        let text = times + MARGIN;

        let room = columns_in(WIDTH - MARGIN - text).max(CAPTION_COLUMNS_MIN);
        let captions = captions(diagram, names);
        let captions = Vec::from_iter(captions.iter().map(|phrases| lines(phrases, room)));
        let longest = captions.iter().flatten().map(|line| line.indent + columns(&line.text)).max();
        let width = WIDTH_MIN.max(text + longest.unwrap_or(0) as f64 * COLUMN + MARGIN);

        let room = columns_in(width - 4.0 * MARGIN);
        let verdict = wrapped(diagram.broken.as_deref().unwrap_or_default(), room, room, RULES);
        let mut y = row_positions(diagram, &captions, top + LINE, scale);
        let bottom = y.pop().expect("the end has a position") - LINE / 2.0;
        Layout { lanes, top, numbers, times, text, captions, y, bottom, verdict, width }
    }

    /// The position of the line that marks the point of no return after a row.
    pub(super) fn turn(&self, row: usize) -> f64 {
        self.y[row] + row_height(&self.captions[row]) + (TURN_GAP - LINE - ROW_GAP) / 2.0
    }

    /// The height of the box around the violation.
    pub(super) fn verdict_height(&self) -> f64 {
        if self.verdict.is_empty() { 0.0 } else { (self.verdict.len() + 1) as f64 * LINE }
    }

    pub(super) fn height(&self) -> f64 {
        self.bottom + self.verdict_height() + MARGIN
    }
}

fn columns_in(width: f64) -> usize {
    (width / COLUMN) as usize
}

/// Wraps a caption.
fn lines(phrases: &[Phrase], room: usize) -> Vec<Line> {
    let mut lines = Vec::new();
    for (n, Phrase { class, text }) in phrases.iter().enumerate() {
        let first = if n == 0 { 0 } else { INDENT };
        let others = first + INDENT;
        for (n, text) in wrapped(text, room - first, room - others, RULES).into_iter().enumerate() {
            lines.push(Line { class, indent: if n == 0 { first } else { others }, text });
        }
    }
    lines
}

fn row_height(caption: &[Line]) -> f64 {
    caption.len() as f64 * LINE + ROW_GAP
}

/// The position of each row, and then the first position that is free.
fn row_positions(diagram: &Diagram, captions: &[Vec<Line>], first: f64, scale: Scale) -> Vec<f64> {
    // By time, the last tick is where the last row would be with equal steps.
    let ticks = diagram.rows.last().map_or(1, |row| row.time.max(1));
    let tick = match scale {
        Scale::Step => 0.0,
        Scale::Time => captions.iter().map(|it| row_height(it)).sum::<f64>() / ticks as f64,
    };
    let mut positions = Vec::with_capacity(captions.len() + 1);
    let mut free = first;
    for (n, (row, caption)) in diagram.rows.iter().zip(captions).enumerate() {
        let y = free.max(first + tick * row.time as f64);
        positions.push(y);
        free = y + row_height(caption) + if diagram.no_return == Some(n) { TURN_GAP } else { 0.0 };
    }
    positions.push(free);
    positions
}
