//! A period of a run as SVG: a lane for each node, with its calls or its log, a band for each
//! fault, and arrows for the traffic.

use std::ops::Range;

use seedbed_support::markup::{self, escaped, shortened};
use seedbed_support::plural::counted;

use crate::clusters::Trace;
use crate::clusters::cluster::Cluster;
use crate::clusters::faults::{self, Fault};
use crate::clusters::listing;
use crate::clusters::run::{Call, Event, LogLine};
use crate::clusters::traffic::{Kind, WireEvent};
use crate::harness::settings::name_of;
use crate::harness::time::{self, Time};
use crate::harness::verdict::Outcome;

const STYLE: &str = include_str!("timeline.css");
const WIDTH: f64 = 1200.0;
/// The width of the left margin, which has the names of the lanes.
const LEFT: f64 = 90.0;
/// The height of the top margin, which has the time axis.
const TOP: f64 = 26.0;
/// The height of a lane.
const LANE: f64 = 46.0;
/// The height of a call's bar.
const BAR: f64 = 12.0;
/// The height of the mark for lines of a log.
const MARK: f64 = 9.0;
/// The width within which lines of a log share a mark.
const MARK_DISTANCE: f64 = 6.0;
/// The most lines of a log that a mark shows.
const LINES_OF_MARK: usize = 3;
/// The approximate width of a letter.
const LETTER: f64 = 6.5;
/// The most calls that a timeline draws, since more could not be told apart. The calls of the
/// violation are always drawn, too.
const CALLS_MAX: usize = 5_000;
/// The most arrows that a timeline draws. With more traffic, it draws only that of the clients, or
/// none.
const ARROWS_MAX: usize = 100;

/// The picture of a period of a run, while it is drawn.
struct Timeline<'a> {
    cluster: &'a Cluster,
    period: Range<Time>,
    /// The node of each lane. The first lane is the network's, and has `None`.
    lanes: Vec<Option<usize>>,
    /// The SVG elements that have been drawn so far.
    body: String,
    /// The horizontal extent and the baseline of each label so far.
    labels: Vec<(Range<f64>, f64)>,
}

impl Timeline<'_> {
    fn x(&self, time: Time) -> f64 {
        let Range { start, end } = self.period;
        let share = (time.clamp(start, end) - start) as f64 / (end - start) as f64;
        LEFT + share * (WIDTH - LEFT - 10.0)
    }

    /// The top of the lane of `node`, or of the network's lane for `None`, if that lane exists.
    fn y(&self, node: Option<usize>) -> Option<f64> {
        Some(TOP + LANE * self.lanes.iter().position(|lane| *lane == node)? as f64)
    }

    fn bottom(&self) -> f64 {
        TOP + LANE * self.lanes.len() as f64
    }

    fn overlaps(&self, times: &Range<Time>) -> bool {
        times.start <= self.period.end && times.end >= self.period.start
    }

    fn text(&mut self, class: &str, [x, y]: [f64; 2], text: &str) {
        self.body += &format!("<text class='{class}' x='{x:.1}' y='{y}'>{}</text>", escaped(text));
    }

    fn rectangle(&mut self, class: &str, times: &Range<Time>, [y, height]: [f64; 2], title: &str) {
        let x = self.x(times.start);
        let title = escaped(title);
        let width =
            (self.x(times.end) - x).max(if ["core", "down"].contains(&class) { 4.0 } else { 1.5 });
        self.body += &format!(
            "<rect class='{class}' x='{x:.1}' y='{y}' width='{width:.1}' height='{height}'>\
             <title>{title}</title></rect>"
        );
    }

    fn draw_grid(&mut self) {
        let length = self.period.end - self.period.start;
        let mut steps = (2..12).flat_map(|power| [1, 2, 5].map(|digit| digit * 10_u64.pow(power)));
        let step = steps.find(|step| length / step < 12).unwrap_or(length);
        for time in
            (self.period.start.next_multiple_of(step)..self.period.end).step_by(step as usize)
        {
            let x = self.x(time);
            let bottom = self.bottom();
            self.body += &format!("<path class='grid' d='M{x:.1} {}V{bottom}'/>", TOP - 6.0);
            self.text("tick", [x, TOP - 10.0], &format!("{} s", time::in_seconds(time)));
        }
        for (index, lane) in self.lanes.clone().into_iter().enumerate() {
            let y = TOP + LANE * index as f64;
            self.body += &format!("<path class='grid' d='M0 {y}H{WIDTH}'/>");
            let name = lane.map_or("network", |node| self.cluster.name_of(node));
            self.text("name", [6.0, y + LANE / 2.0 + 4.0], &shortened(name, 12));
        }
    }

    fn draw_fault(&mut self, fault: &Fault, times: &Range<Time>) {
        if !self.overlaps(times) {
            return;
        }
        let node = if fault.links().is_none() { fault.nodes().first().copied() } else { None };
        let Some(top) = self.y(node) else { return };
        // Faults of different kinds may overlap.
        let (class, row) = match fault {
            Fault::Partition(_) => ("partition", 0.0),
            Fault::Crash(_) => ("down", 0.0),
            Fault::PowerLoss(_) => ("down", 1.0),
            Fault::Loss(_) | Fault::ClockSkew { .. } | Fault::ClockJump { .. } => ("other", 1.0),
            Fault::Reset(_) => ("other", 0.0),
            Fault::SlowLink { .. } | Fault::Hold { .. } | Fault::HoldData(_) => ("pause", 1.0),
            Fault::Pause(_) => ("pause", 2.0),
            Fault::Duplication(_) | Fault::AtLeader(_) => ("other", 2.0),
            Fault::Command { .. } | Fault::Stop(_) => ("pause", 0.0),
            Fault::DiskError(_) | Fault::DiskErrorWithoutRestart(_) => ("other", 0.0),
        };
        let description = fault.description(self.cluster);
        let title =
            format!("{} to {}: {description}", time::shown(times.start), time::shown(times.end));
        // A partition covers the lanes of its smaller side, and any other network fault all lanes.
        let side =
            Vec::from_iter(fault.smaller_side().into_iter().filter_map(|it| self.y(Some(it))));
        let covers_all = node.is_none() && !matches!(fault, Fault::Partition(_));
        let height = if covers_all { self.bottom() - top } else { LANE };
        for top in [top].into_iter().chain(side) {
            self.rectangle(class, times, [top, height], &title);
        }
        // The name of a node's fault is short, and may go beyond its band.
        let width = if node.is_some() { WIDTH } else { self.x(times.end) };
        let room = ((width - self.x(times.start) - 6.0) / LETTER) as usize;
        let label = match *fault {
            Fault::Command { index, .. } => self.cluster.tasks.faults[index].name.clone(),
            Fault::Partition(ref links) => faults::sides(links, self.cluster),
            Fault::Stop(_) => "stop".to_owned(),
            _ if node.is_some() => name_of(&fault.kind()),
            _ => description,
        };
        if room > 3 {
            let place = [self.x(times.start) + 4.0, top + 13.0 + 14.0 * row];
            let label = shortened(&label, room);
            self.labels
                .push((place[0]..place[0] + LETTER * label.chars().count() as f64, place[1]));
            self.text("fault", place, &label);
        }
    }

    /// Marks the `lines` of a server's log at the bottom of its lane. Lines that would overlap
    /// share a mark.
    fn draw_log(&mut self, node: usize, mut lines: Vec<&LogLine>) {
        let Some(top) = self.y(Some(node)) else { return };
        lines.retain(|line| self.period.contains(&line.time));
        let slot = |line: &LogLine| (self.x(line.time) / MARK_DISTANCE) as u64;
        for group in Vec::from_iter(lines.chunk_by(|one, next| slot(one) == slot(next))) {
            let text = |line: &&LogLine| {
                format!("{}  {}", time::shown(line.time), shortened(&line.text, 160))
            };
            let mut title = Vec::from_iter(group.iter().take(LINES_OF_MARK).map(text));
            let more = group.len().saturating_sub(LINES_OF_MARK);
            if more > 0 {
                title.push(format!("and {}", counted(more, "further line")));
            }
            let time = group[0].time;
            self.rectangle("log", &(time..time), [top + LANE - MARK, MARK], &title.join("\n"));
        }
    }

    fn draw_call(&mut self, call: &Call, is_core: bool, end_of_run: Time) {
        let times =
            call.invoked.time..call.end.as_ref().map_or(end_of_run, |end| end.timestamp.time);
        if !self.overlaps(&times) {
            return;
        }
        let Some(top) = self.y(Some(call.client)) else { return };
        let class = match call.outcome() {
            _ if is_core => "core",
            Outcome::Ok => "ok",
            Outcome::Failed => "failed",
            Outcome::Unknown => "unknown",
        };
        let title = listing::call(self.cluster, call);
        self.rectangle(class, &times, [top + (LANE - BAR) / 2.0, BAR], &title);
    }

    /// Writes a label that begins at `x`, above or below the bars of the lane at `top`, if there is
    /// room.
    fn label(&mut self, class: &str, [x, top]: [f64; 2], text: &str) {
        let label = shortened(text, 48);
        let width = LETTER * label.chars().count() as f64;
        let x = x.min(WIDTH - width);
        let is_free = |y: &f64| {
            !self
                .labels
                .iter()
                .any(|(used, at)| (at - y).abs() < BAR && used.start < x + width && x < used.end)
        };
        if let Some(y) = [top + 13.0, top + LANE - 5.0].into_iter().find(is_free) {
            self.labels.push((x..x + width + LETTER, y));
            self.text(class, [x, y], &label);
        }
    }

    /// Labels the calls of the violation.
    fn label_core(&mut self, core: &[&Call]) {
        let period = self.period.clone();
        for call in core.iter().filter(|call| period.contains(&call.invoked.time)) {
            let Some(top) = self.y(Some(call.client)) else { continue };
            self.label("label", [self.x(call.invoked.time), top], &listing::operation(call));
        }
    }

    /// Draws an arrow for each message, stall and reset among `events`.
    fn draw_traffic(&mut self, mut events: Vec<WireEvent>) {
        events.retain(|it| {
            self.period.contains(&it.time)
                && !matches!(it.kind, Kind::Connects { .. } | Kind::Closes)
        });
        if events.len() > ARROWS_MAX {
            events.retain(|it| it.link.iter().any(|node| self.cluster.clients().contains(node)));
        }
        if events.len() > ARROWS_MAX {
            return;
        }
        // The messages nearest to the violation get the room for their labels first.
        for event in events.iter().rev() {
            let [Some(from), Some(to)] = event.link.map(|it| self.y(Some(it))) else { continue };
            let class = match event.kind {
                Kind::Sends { is_lost: false, .. } | Kind::Resumes => "message",
                _ => "trouble",
            };
            let x = self.x(event.time);
            let head = 6_f64.copysign(to - from);
            let title = format!("{}  {}", time::shown(event.time), event.description(self.cluster));
            self.body += &format!(
                "<path class='{class}' d='M{x:.1} {}V{}m-3 {back}l3 {head}l3 {back}'>\
                 <title>{}</title></path>",
                from + LANE / 2.0,
                to + LANE / 2.0 - head,
                escaped(&title),
                back = -head,
            );
            if let Kind::Sends { line, .. } = &event.kind {
                self.label("sent", [x + 5.0, from], line);
            }
        }
    }
}

pub fn svg(cluster: &Cluster, trace: &Trace, period: Range<Time>) -> String {
    let nodes = cluster.servers().chain(trace.plan.extra.clients.iter().copied());
    let lanes = [None].into_iter().chain(nodes.map(Some)).collect();
    let mut timeline = Timeline { cluster, period, lanes, body: String::new(), labels: Vec::new() };
    let run = &trace.run;
    timeline.draw_grid();
    for (index, timed) in run.events.iter().enumerate() {
        let begin = timed.timestamp.time;
        match &timed.event {
            Event::FaultBegins(fault) => {
                let end = run.end_of_fault(index).map_or(run.end, |end| end.time);
                timeline.draw_fault(fault, &(begin..end));
            }
            Event::Exit { node, how, .. } if timeline.period.contains(&begin) => {
                let Some(top) = timeline.y(Some(*node)) else { continue };
                let class = if run.failed_node == Some(*node) { "core" } else { "failed" };
                timeline.rectangle(class, &(begin..begin), [top, LANE], how);
            }
            Event::Panic { node, .. } | Event::AssertionFails { node, .. }
                if timeline.period.contains(&begin) =>
            {
                let Some(top) = timeline.y(Some(*node)) else { continue };
                let text = listing::event(cluster, timed).unwrap_or_default();
                timeline.rectangle("core", &(begin..begin), [top, LANE], &text);
            }
            _ => {}
        }
    }
    cluster.servers().for_each(|server| timeline.draw_log(server, run.log_of(server)));
    let core = Vec::from_iter(trace.core().iter().map(|call| &run.calls[*call]));
    let others = run
        .calls
        .iter()
        .filter(|it| timeline.overlaps(&(it.invoked.time..it.last_time())) || it.end.is_none());
    let others = Vec::from_iter(others);
    for call in others.iter().step_by(1 + others.len() / CALLS_MAX) {
        timeline.draw_call(call, false, run.end);
    }
    core.iter().for_each(|call| timeline.draw_call(call, true, run.end));
    timeline.label_core(&core);
    timeline.draw_traffic(run.traffic.capture().events);
    markup::svg((WIDTH as usize, timeline.bottom() as usize + 2), "timeline", STYLE, &timeline.body)
}
