//! The space-time diagram for terminals: a column for each client and node, a line for each step,
//! and its description at the right.

use seedbed_support::markup::shortened;

use crate::world::{NodeNames, Status, TimeFormat};

use super::diagram::{Diagram, Fate, TEXT_MAX};

const LANE: usize = 6;

/// Draws a diagram. Steps that the violation does not need are in brackets.
pub fn draw(diagram: &Diagram) -> String {
    draw_named(diagram, &NodeNames::default())
}

/// Draws a diagram whose nodes have these names.
pub fn draw_named(diagram: &Diagram, names: &NodeNames) -> String {
    draw_in_units(diagram, names, TimeFormat::default())
}

/// Draws a diagram, after a line that says which name belongs to which of its narrow columns. If
/// a name is the identifier of another node, that would mislead, so the columns have the names.
pub fn draw_in_units(diagram: &Diagram, names: &NodeNames, times: TimeFormat) -> String {
    let legend = Vec::from_iter((0..diagram.nodes).map(|n| format!("n{n} = {}", names.name(n))));
    let is_misleading = |node: usize| {
        (0..diagram.nodes).any(|other| other != node && names.name(node) == format!("n{other}"))
    };
    let shows_names = names.is_empty() || (0..diagram.nodes).any(is_misleading);
    let legend = if shows_names { String::new() } else { legend.join(", ") + "\n" };
    let lanes = diagram.clients + diagram.nodes;
    let names = (0..lanes).map(|lane| match lane.checked_sub(diagram.clients) {
        None => format!("p{lane}"),
        Some(node) if shows_names => names.name(node),
        Some(node) => format!("n{node}"),
    });
    let names: String = names.map(|name| format!("{name:^LANE$}")).collect();
    let width = diagram.time_width(times).max("time".len());
    let cell = |time: &str| if diagram.timed { format!("  {time:>width$}") } else { String::new() };
    let mut text = format!("{legend}step{}  {}\n", cell("time"), names.trim_end());
    for n in 1..diagram.rows.len() {
        let row = &diagram.rows[n];
        let time = cell(&times.units(row.time));
        let lanes: String = line(diagram, n).into_iter().collect();
        let marks: String = row.marks.iter().map(|mark| format!(" [{mark}]")).collect();
        let words = shortened(&row.words, TEXT_MAX);
        let words = if row.matters { words } else { format!("({words})") };
        text += &format!("{:>4}{time}  {lanes}  {words}{marks}\n", row.step);
        if diagram.no_return == Some(n) {
            text += &format!("{}-- point of no return --\n", " ".repeat(6));
        }
    }
    match &diagram.broken {
        Some(broken) => text + &format!("violated: {broken}\n"),
        None => text + "no property is violated\n",
    }
}

/// The characters of the lanes in one row.
fn line(diagram: &Diagram, row: usize) -> Vec<char> {
    let at = |lane: usize| lane * LANE + LANE / 2 - 1;
    let node = |node: usize| at(diagram.clients + node);
    let mut line = vec![' '; (diagram.clients + diagram.nodes) * LANE];
    for lane in 0..diagram.nodes {
        let here = |s: &&super::diagram::Span| s.node == lane && s.from < row && row < s.to;
        line[node(lane)] = match diagram.spans.iter().find(here).map(|span| span.status) {
            None | Some(Status::Up) => '│',
            Some(Status::Paused) => '┊',
            Some(Status::Absent | Status::Down) => ' ',
        };
    }
    for call in &diagram.calls {
        let end = call.end.as_ref().map_or(usize::MAX, |end| end.0);
        line[at(call.client)] = match row {
            _ if row == call.from && row == end => '◆',
            _ if row == call.from => '┏',
            _ if row == end => '┗',
            _ if (call.from..end).contains(&row) => '┃',
            _ => line[at(call.client)],
        };
        if row == call.from || row == end {
            connect(&mut line, at(call.client), node(call.node), '╌');
        }
    }
    for message in &diagram.messages {
        let (Fate::Arrived(end) | Fate::Lost(end)) = message.fate else { continue };
        if end == row && message.from != message.to {
            let (from, to) = (node(message.from), node(message.to));
            connect(&mut line, from, to, '─');
            let arrow = if from < to { '▶' } else { '◀' };
            let tip = if from < to { to - 1 } else { to + 1 };
            line[tip] = if message.fate == Fate::Arrived(row) { arrow } else { '✗' };
        }
    }
    if let Some(here) = diagram.rows[row].node {
        line[node(here)] = '●';
    }
    line
}

/// Draws a line between two columns. It covers only blanks and lanes.
fn connect(line: &mut [char], from: usize, to: usize, with: char) {
    let between = line.iter_mut().take(from.max(to)).skip(from.min(to) + 1);
    for place in between {
        *place = match *place {
            ' ' => with,
            '│' => '┼',
            other => other,
        };
    }
}
