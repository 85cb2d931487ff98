//! A run as SVG: a lane for each node, with its calls or its log, a band for each fault, a bar for
//! each leader, and the traffic.

use std::collections::BTreeSet;
use std::ops::Range;

use seedbed_supervisor::{Preemption, Switch};
use seedbed_support::markup::{self, escaped, shortened};
use seedbed_support::plural::counted;

use super::axis::Axis;
use crate::clusters::clues::{self, Leadership, MissedValue};
use crate::clusters::cluster::Cluster;
use crate::clusters::faults::{self, Fault};
use crate::clusters::run::{Call, Event, LogLine, TimedEvent};
use crate::clusters::targets::Link;
use crate::clusters::traffic::{Burst, Capture, Kind, Volume, WireEvent};
use crate::clusters::{Trace, listing};
use crate::harness::settings::name_of;
use crate::harness::time::{self, MILLISECOND, SECOND, Time};
use crate::harness::verdict::Outcome;

const STYLE: &str = include_str!("timeline.css");
const WIDTH: f64 = 1200.0;
/// The width of the left margin, which has the names of the lanes.
const LEFT: f64 = 90.0;
/// The height of the top margin, which has the time axis.
const TOP: f64 = 26.0;
/// The height of a row of labels.
const ROW: f64 = 15.0;
/// The number of rows of labels at the top of each lane.
const LABEL_ROWS: usize = 2;
/// The height of the labels in a lane, below which the lane has its bars.
const LABELS: f64 = LABEL_ROWS as f64 * ROW + 2.0;
/// The height of a call's bar, of the mark for lines of a log, and of the row of a link.
const BAR: f64 = 12.0;
/// The height of a leader's bar.
const LEADER_BAR: f64 = 5.0;
/// The width within which lines of a log share a mark.
const MARK_DISTANCE: f64 = 6.0;
/// The most lines of a log that a mark shows.
const LINES_OF_MARK: usize = 3;
/// The width of a letter in the monospace font of the labels.
const LETTER: f64 = 6.7;
/// The most calls that a timeline draws, since more could not be told apart. The calls of the
/// violation are always drawn, too.
const CALLS_MAX: usize = 5_000;
/// The most preemptions that a timeline draws.
const PREEMPTIONS_MAX: usize = 8;
/// The most arrows that a timeline draws. With more traffic, it draws only that of the clients
/// around the violation, or none.
const ARROWS_MAX: usize = 60;

/// The horizontal strip of a node, or of the network.
struct Lane {
    node: Option<usize>,
    top: f64,
    height: f64,
}

/// The picture of a run, while it is drawn.
struct Timeline<'a> {
    cluster: &'a Cluster,
    axis: Axis,
    /// The first lane is the network's.
    lanes: Vec<Lane>,
    /// The SVG elements of the shapes so far.
    shapes: String,
    /// The SVG elements of the texts so far, which no shape may cover.
    texts: String,
    /// The horizontal extent and the baseline of each label so far.
    labels: Vec<(Range<f64>, f64)>,
}

/// The width of `text`, in which a character beyond ASCII may be twice as wide as others.
fn width_of(text: &str) -> f64 {
    text.chars().map(|it| if it.is_ascii() { LETTER } else { 2.0 * LETTER }).sum()
}

/// The message of a log's `line`, if the line begins with a few words that end in a time of day.
/// These would take up most of a label.
fn after_timestamp(line: &str) -> &str {
    const WORDS_MAX: usize = 6;
    let is_time =
        |word: &str| word.replace(|it: char| it.is_ascii_digit(), "0").contains("00:00:00");
    let mut rest = line;
    for _ in 0..WORDS_MAX {
        let Some((word, later)) = rest.split_once(' ') else { break };
        if is_time(word) && !word.contains('"') {
            return later;
        }
        rest = later;
    }
    line
}

impl Timeline<'_> {
    fn lane(&self, node: Option<usize>) -> Option<&Lane> {
        self.lanes.iter().find(|lane| lane.node == node)
    }

    /// The top of the bars of `node`, if that has a lane.
    fn bars_of(&self, node: usize) -> Option<f64> {
        Some(self.lane(Some(node))?.top + LABELS)
    }

    fn bottom(&self) -> f64 {
        self.lanes.last().map_or(TOP, |lane| lane.top + lane.height)
    }

    fn text(&mut self, class: &str, [x, y]: [f64; 2], text: &str) {
        self.texts += &format!("<text class='{class}' x='{x:.1}' y='{y}'>{}</text>", escaped(text));
    }

    fn rectangle(&mut self, class: &str, times: &Range<Time>, [y, height]: [f64; 2], title: &str) {
        let x = self.axis.x(times.start);
        let title = escaped(title);
        let least = if ["core", "down", "log", "unusual"].contains(&class) { 4.0 } else { 1.5 };
        let width = (self.axis.x(times.end) - x).max(least);
        self.shapes += &format!(
            "<rect class='{class}' x='{x:.1}' y='{y}' width='{width:.1}' height='{height}'>\
             <title>{title}</title></rect>"
        );
    }

    /// Writes a label in the lane of `node` that begins at `time`, if one of its rows has room. So
    /// the most important labels must come first.
    fn label(&mut self, class: &str, node: Option<usize>, time: Time, text: &str) {
        let Some(top) = self.lane(node).map(|lane| lane.top) else { return };
        for length in [56, 24] {
            let label = shortened(text, length);
            let width = width_of(&label);
            let x = (self.axis.x(time) + 2.0).min(WIDTH - width);
            let overlaps = |used: &Range<f64>| used.start < x + width + LETTER && x < used.end;
            let is_free = |y: &f64| !self.labels.iter().any(|(it, at)| at == y && overlaps(it));
            if let Some(y) = (1..=LABEL_ROWS).map(|row| top + ROW * row as f64 - 2.0).find(is_free)
            {
                self.labels.push((x..x + width + LETTER, y));
                return self.text(class, [x, y], &label);
            }
        }
    }

    fn draw_grid(&mut self) {
        for time in self.axis.ticks(11.0 * LETTER) {
            let x = self.axis.x(time);
            let bottom = self.bottom();
            self.shapes += &format!("<path class='grid' d='M{x:.1} {}V{bottom}'/>", TOP - 6.0);
            let label = format!("{} s", time::in_seconds(time));
            self.text("tick", [x.min(WIDTH - width_of(&label) / 2.0), TOP - 10.0], &label);
        }
        for (node, top) in Vec::from_iter(self.lanes.iter().map(|lane| (lane.node, lane.top))) {
            self.shapes += &format!("<path class='grid' d='M0 {top}H{WIDTH}'/>");
            let name = node.map_or("network", |node| self.cluster.name_of(node));
            self.text("name", [6.0, top + ROW], &shortened(name, 11));
        }
    }

    fn draw_fault(&mut self, fault: &Fault, times: &Range<Time>) {
        let node = if fault.links().is_none() { fault.nodes().first().copied() } else { None };
        let class = match fault {
            Fault::Partition(_) => "partition",
            Fault::Crash(_) | Fault::PowerLoss(_) => "down",
            Fault::SlowLink { .. } | Fault::Hold { .. } | Fault::HoldData(_) => "pause",
            Fault::Pause(_) | Fault::Command { .. } | Fault::Stop(_) => "pause",
            _ => "other",
        };
        let description = fault.description(self.cluster);
        let title =
            format!("{} to {}: {description}", time::shown(times.start), time::shown(times.end));
        // A partition also covers the lanes of its smaller side.
        for covered in [node].into_iter().chain(fault.smaller_side().into_iter().map(Some)) {
            if let Some(&Lane { top, height, .. }) = self.lane(covered) {
                self.rectangle(class, times, [top, height], &title);
            }
        }
        let label = match *fault {
            Fault::Command { index, .. } => self.cluster.tasks.faults[index].name.clone(),
            Fault::Partition(ref links) => faults::sides(links, self.cluster),
            Fault::Stop(_) => "stop".to_owned(),
            _ if node.is_some() => name_of(&fault.kind()),
            _ => description,
        };
        self.label("fault", node, times.start, &label);
    }

    fn draw_leader(&mut self, &Leadership { node, begin, end }: &Leadership) {
        let Some(top) = self.bars_of(node) else { return };
        let name = self.cluster.name_of(node);
        let title = format!("from {} on, {name} is the latest leader", time::shown(begin));
        self.rectangle("leader", &(begin..end), [top, LEADER_BAR], &title);
        self.label("leads", Some(node), begin, "leader");
    }

    /// Marks the `lines` of a server's log. Lines that would overlap share a mark, whose text
    /// appears below the lanes while the mark has the pointer or the focus.
    fn draw_log(&mut self, class: &str, node: usize, lines: &[&LogLine]) {
        let Some(top) = self.bars_of(node) else { return };
        let slot = |line: &LogLine| (self.axis.x(line.time) / MARK_DISTANCE) as u64;
        for group in Vec::from_iter(lines.chunk_by(|one, next| slot(one) == slot(next))) {
            let name = self.cluster.name_of(node);
            let text = |line: &&LogLine| {
                shortened(&format!("{}  {name} | {}", time::shown(line.time), line.text), 175)
            };
            let mut texts = Vec::from_iter(group.iter().take(LINES_OF_MARK).map(text));
            if let more @ 1.. = group.len().saturating_sub(LINES_OF_MARK) {
                texts.push(format!("and {}", counted(more, "further line")));
            }
            self.shapes += "<g class='mark' tabindex='0'>";
            let time = group[0].time;
            self.rectangle(class, &(time..time), [top + LEADER_BAR + 2.0, BAR], &texts.join("\n"));
            for (row, text) in (1..).zip(&texts) {
                let y = self.bottom() + ROW * f64::from(row);
                self.shapes += &format!("<text x='6' y='{y}'>{}</text>", escaped(text));
            }
            self.shapes += "</g>";
        }
    }

    /// Draws the data that a server sends over the link of `volume`, in the `row` of its lane.
    fn draw_volume(&mut self, row: usize, Volume { link: [from, to], bursts }: &Volume) {
        let Some(top) = self.bars_of(*from) else { return };
        let base = top + LEADER_BAR + 2.0 + BAR * (row + 2) as f64;
        let name = format!("to {}", shortened(self.cluster.name_of(*to), 8));
        self.text("link", [12.0, base - 1.0], &name);
        for (class, is_delivered) in [("delivered", true), ("undelivered", false)] {
            let bytes_of = |it: &Burst| if is_delivered { it.delivered } else { it.undelivered };
            let mut path = String::new();
            for burst in bursts.iter().filter(|burst| bytes_of(burst) > 0) {
                let height =
                    f64::from(bytes_of(burst).ilog2().saturating_sub(4)).clamp(2.0, BAR - 1.0);
                path += &format!("M{:.1} {base}v-{height}", self.axis.x(burst.time));
            }
            if !path.is_empty() {
                self.shapes += &format!("<path class='{class}' d='{path}'/>");
            }
        }
    }

    fn draw_call(&mut self, call: &Call, is_core: bool, end_of_run: Time) {
        let end = call.end.as_ref().map_or(end_of_run, |end| end.timestamp.time);
        let Some(top) = self.bars_of(call.client) else { return };
        let class = match call.outcome() {
            _ if is_core => "core",
            Outcome::Ok => "ok",
            Outcome::Failed => "failed",
            Outcome::Unknown => "unknown",
        };
        let title = listing::call(self.cluster, call);
        self.rectangle(class, &(call.invoked.time..end), [top, BAR], &title);
    }

    /// Draws a line across all lanes at the end of `call`, and labels that with `what` happens.
    fn draw_moment(&mut self, call: &Call, what: &str) {
        let x = self.axis.x(call.last_time());
        self.shapes += &format!("<path class='moment' d='M{x:.1} {TOP}V{}'/>", self.bottom());
        self.label("label", Some(call.client), call.last_time(), what);
    }

    /// Draws an arrow for each message, stall and reset among `events`.
    fn draw_arrows(&mut self, mut events: Vec<WireEvent>, interest: &[Range<Time>]) {
        events.retain(|it| !matches!(it.kind, Kind::Connects { .. } | Kind::Closes));
        if events.len() > ARROWS_MAX {
            events.retain(|it| interest.iter().any(|period| period.contains(&it.time)));
        }
        if events.len() > ARROWS_MAX {
            events.retain(|it| it.link.iter().any(|node| self.cluster.clients().contains(node)));
        }
        if events.len() > ARROWS_MAX {
            return;
        }
        // The messages nearest to the violation get the room for their labels first.
        for event in events.iter().rev() {
            let [Some(from), Some(to)] = event.link.map(|it| self.bars_of(it)) else { continue };
            let class = match event.kind {
                Kind::Sends { is_lost: false, .. } | Kind::Resumes => "message",
                _ => "trouble",
            };
            let x = self.axis.x(event.time);
            let head = 6_f64.copysign(to - from);
            let title = format!("{}  {}", time::shown(event.time), event.description(self.cluster));
            self.shapes += &format!(
                "<path class='{class}' d='M{x:.1} {}V{}m-3 {back}l3 {head}l3 {back}'>\
                 <title>{}</title></path>",
                from + BAR / 2.0,
                to + BAR / 2.0 - head,
                escaped(&title),
                back = -head,
            );
            if let Kind::Sends { line, .. } = &event.kind {
                self.label("sent", Some(event.link[0]), event.time, line);
            }
        }
    }

    /// Draws the time for which the `preemption` of the event `timed` holds a thread of `node`.
    fn draw_preemption(&mut self, node: usize, preemption: &Preemption, timed: &TimedEvent) {
        let Some(top) = self.bars_of(node) else { return };
        let begin = timed.timestamp.time;
        let times = begin..begin + Time::from(preemption.delay);
        let title = listing::event(self.cluster, timed).unwrap_or_default();
        self.rectangle("pause", &times, [top - LABELS, LABELS], &title);
        let function = preemption.site.as_ref().and_then(|site| site.function.as_deref());
        let name = function.and_then(|path| path.rsplit('/').next());
        let label = name.map_or("preempted".to_owned(), |name| format!("preempted in {name}"));
        self.label("fault", Some(node), begin, &label);
    }

    /// Draws the faults, the exits and the panics of `trace`, and its preemptions if they are few.
    fn draw_events(&mut self, Trace { run, .. }: &Trace) {
        let has_few_preemptions = run.preemptions().count() <= PREEMPTIONS_MAX;
        for (index, timed) in run.events.iter().enumerate() {
            let begin = timed.timestamp.time;
            let (node, class) = match &timed.event {
                Event::FaultBegins(fault) => {
                    let end = run.end_of_fault(index).map_or(run.end, |end| end.time);
                    self.draw_fault(fault, &(begin..end));
                    continue;
                }
                Event::Switch { node, switch: Switch::Preempted { by, .. } }
                    if has_few_preemptions =>
                {
                    self.draw_preemption(*node, by, timed);
                    continue;
                }
                Event::Exit { node, .. } if run.failed_node != Some(*node) => (*node, "failed"),
                Event::Exit { node, .. }
                | Event::Panic { node, .. }
                | Event::AssertionFails { node, .. } => (*node, "core"),
                _ => continue,
            };
            if let Some(&Lane { top, height, .. }) = self.lane(Some(node)) {
                let text = listing::event(self.cluster, timed).unwrap_or_default();
                self.rectangle(class, &(begin..begin), [top, height], &text);
            }
        }
    }
}

/// The periods around the calls of the violation, or else the last second of a run that fails.
fn periods_of_interest(trace: &Trace) -> Vec<Range<Time>> {
    let around = |index: &usize| {
        let call = &trace.run.calls[*index];
        let margin = if call.is_final() { 10 * MILLISECOND } else { SECOND };
        call.invoked.time.saturating_sub(margin)..call.last_time() + margin
    };
    let mut periods = Vec::from_iter(trace.core().iter().map(around));
    if periods.is_empty() && trace.property().is_some() {
        periods.push(trace.run.end.saturating_sub(SECOND)..trace.run.end);
    }
    periods
}

/// The times at which something happens that a reader looks for.
fn landmarks(trace: &Trace, leaders: &[Leadership], arrows: &[WireEvent]) -> BTreeSet<Time> {
    let run = &trace.run;
    let mut times = BTreeSet::new();
    let events = run.events.iter().filter(|timed| !matches!(timed.event, Event::Switch { .. }));
    times.extend(events.map(|timed| timed.timestamp.time));
    let core = trace.core().iter().map(|index| &run.calls[*index]);
    times.extend(core.flat_map(|call| [call.invoked.time, call.last_time()]));
    times.extend(leaders.iter().map(|leader| leader.begin));
    times.extend(run.unusual_lines().map(|line| line.time));
    if arrows.len() <= ARROWS_MAX {
        times.extend(arrows.iter().map(|event| event.time));
    }
    times
}

/// The lanes of the network, the servers and the clients. A server's has a row for each of its
/// links among `volumes`.
fn lanes(cluster: &Cluster, trace: &Trace, volumes: &[Volume]) -> Vec<Lane> {
    let mut lanes = vec![Lane { node: None, top: TOP, height: LABELS }];
    let mut top = TOP + LABELS;
    for node in cluster.servers().chain(trace.plan.extra.clients.iter().copied()) {
        let links = volumes.iter().filter(|volume| volume.link[0] == node).count();
        let leader = if cluster.servers().contains(&node) { LEADER_BAR + 2.0 } else { 0.0 };
        let height = LABELS + leader + BAR * (1 + links) as f64 + 4.0;
        lanes.push(Lane { node: Some(node), top, height });
        top += height;
    }
    lanes
}

pub fn svg(cluster: &Cluster, trace: &Trace) -> String {
    let run = &trace.run;
    let Capture { mut events, mut volumes, .. } = run.traffic.capture();
    let is_among_servers = |link: &Link| link.iter().all(|node| cluster.servers().contains(node));
    volumes.retain(|volume| is_among_servers(&volume.link));
    let leaders = clues::leaders(cluster, run);
    let interest = periods_of_interest(trace);
    let core = Vec::from_iter(trace.core().iter().map(|call| &run.calls[*call]));
    // The bar of a call on an object says what its messages would.
    events.retain(|event| {
        let is_of = |call: &&Call| {
            event.link.contains(&call.client)
                && (call.invoked.time..=call.last_time()).contains(&event.time)
        };
        cluster.object.is_none() || is_among_servers(&event.link) || core.iter().any(is_of)
    });
    let landmarks = landmarks(trace, &leaders, &events);
    let mut timeline = Timeline {
        cluster,
        axis: Axis::new(landmarks, run.end + MILLISECOND, &interest, LEFT..WIDTH - 10.0),
        lanes: lanes(cluster, trace, &volumes),
        shapes: String::new(),
        texts: String::new(),
        labels: Vec::new(),
    };
    timeline.draw_grid();
    if let Some(MissedValue { write, read }) = clues::missed_value(run, trace.core()) {
        let value = &write.request["value"];
        timeline.draw_moment(write, &format!("{value} is acknowledged"));
        timeline.draw_moment(read, &format!("{value} is missed"));
    }
    for call in &core {
        timeline.label("label", Some(call.client), call.invoked.time, &listing::operation(call));
    }
    timeline.draw_events(trace);
    leaders.iter().for_each(|leader| timeline.draw_leader(leader));
    for server in cluster.servers() {
        let unusual = Vec::from_iter(run.unusual_lines().filter(|line| line.node == server));
        timeline.draw_log("log", server, &run.log_of(server));
        timeline.draw_log("unusual", server, &unusual);
        for line in unusual {
            timeline.label("rare", Some(server), line.time, after_timestamp(&line.text));
        }
        let links = volumes.iter().filter(|volume| volume.link[0] == server);
        links.enumerate().for_each(|(row, volume)| timeline.draw_volume(row, volume));
    }
    for call in run.calls.iter().step_by(1 + run.calls.len() / CALLS_MAX) {
        timeline.draw_call(call, false, run.end);
    }
    core.iter().for_each(|call| timeline.draw_call(call, true, run.end));
    timeline.draw_arrows(events, &interest);
    let height = timeline.bottom() + ROW * (LINES_OF_MARK + 1) as f64 + 6.0;
    let body = timeline.shapes + &timeline.texts;
    markup::svg((WIDTH as usize, height as usize), "timeline", STYLE, &body)
}

#[cfg(test)]
mod tests {
    use super::after_timestamp;

    #[test]
    fn a_label_begins_after_the_time_of_its_line() {
        assert_eq!(after_timestamp("4852:M 14 Nov 2023 22:13:30.416 # Corrupted"), "# Corrupted");
        assert_eq!(after_timestamp("2023-11-14T22:13:30Z drops its log"), "drops its log");
        for line in ["dial 10.0.0.2:2380: refused", r#"{"ts":"22:13:30","msg":"lost leader"}"#] {
            assert_eq!(after_timestamp(line), line);
        }
    }
}
