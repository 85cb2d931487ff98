//! The model of a space-time diagram, independent of how it is drawn. It has a lane for each client
//! and node and a row for each step. Calls are intervals. Messages lead from the step that sent
//! them to the step that received them. Spans show when nodes and links did not work.

use std::collections::{HashMap, VecDeque};

use seedbed_support::sorting::CompactSort;
use seedbed_traces::ending::is_judged_at_rest;
use seedbed_traces::{evidence, needless, point_of_no_return};

use crate::protocol::{CallId, NodeId, Outcome};
use crate::world::{
    CALLS_RETURN, Evaluator, Finding, InFlightMessage, Model, Msg, Numbered, Status, TimeFormat,
    Transition, TransitionKind, Wording, World,
};

use super::explanation::{Explanation, cited_steps, explain};
use super::unsent;

pub use super::released::diagram;

/// The most characters of one text that a picture shows beside a row.
pub(super) const TEXT_MAX: usize = 1_000;

/// A run, ready to be drawn. Its texts are those that the protocol shows to people.
#[derive(Clone, Debug, Default)]
pub struct Diagram {
    /// The number of clients.
    pub clients: usize,
    /// The number of nodes.
    pub nodes: usize,
    /// Whether ticks pass.
    pub timed: bool,
    /// The steps, the start first.
    pub rows: Vec<Row>,
    /// The messages, in the order in which they were sent.
    pub messages: Vec<Message>,
    /// The calls, in the order in which they were made.
    pub calls: Vec<Call>,
    /// When nodes were down, paused or absent.
    pub spans: Vec<Span>,
    /// The partitions: the first row, the last row, and the partition's text.
    pub partitions: Vec<(usize, usize, String)>,
    /// The violation, if there is one.
    pub broken: Option<String>,
    /// The row after which the violation was inevitable.
    pub no_return: Option<usize>,
    /// The nodes whose states decide that the property is false after the last step, each with the
    /// row that it has its state from.
    pub deciding: Vec<(usize, usize)>,
    /// The calls that contradict each other, as indices into `calls`.
    pub contradicting: Vec<usize>,
    /// The rows that changed the monitor of the property, each with the change.
    pub monitored: Vec<(usize, String)>,
    /// The messages in flight with whose arrival the property would hold again.
    pub would_undo: Vec<String>,
}

/// One step.
#[derive(Clone, Debug)]
pub struct Row {
    /// The number of the step in the trace; 0 is the start.
    pub step: usize,
    /// The ticks that have passed.
    pub time: u64,
    /// What happened, in plain words.
    pub words: String,
    /// A short form that stands beside the node. It is empty for calls and messages, which are
    /// drawn.
    pub label: String,
    /// Whether a crash tore the step.
    pub torn: bool,
    /// The node at which the step happened, if there is one.
    pub node: Option<usize>,
    /// The kind of step.
    pub kind: Kind,
    /// The marks that the step set.
    pub marks: Vec<String>,
    /// Whether the violation may need this step: the run without all rows that don't matter still
    /// violates the property. True for all rows if there is no violation.
    pub matters: bool,
}

/// The kinds of step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// The world starts.
    Start,
    /// A message arrives.
    Arrival,
    /// A timer fires.
    Timer,
    /// A call is made.
    Call,
    /// A node starts or resumes, or a partition heals.
    Recovery,
    /// A fault.
    Fault,
    /// Time passes.
    Time,
}

/// The fate of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// The message arrived at the row with this index.
    Arrived(usize),
    /// The message was lost at the row with this index.
    Lost(usize),
    /// The message is still in flight.
    InFlight,
}

/// One message.
#[derive(Clone, Debug)]
pub struct Message {
    /// The sender.
    pub from: usize,
    /// The receiver.
    pub to: usize,
    /// The contents of the message.
    pub text: String,
    /// The row that sent the message.
    pub sent: usize,
    /// Whether the message arrived, was lost, or is still in flight.
    pub fate: Fate,
    /// Whether the message is a copy of another one.
    pub copy: bool,
}

/// One call.
#[derive(Clone, Debug)]
pub struct Call {
    /// The client that made the call.
    pub client: usize,
    /// The name of the call, such as `p0#1`.
    pub name: String,
    /// The node at which the call was made.
    pub node: usize,
    /// The operation.
    pub op: String,
    /// The row that made the call.
    pub from: usize,
    /// The row that ended the call, and the result; `None` if the call is still open.
    pub end: Option<(usize, String)>,
}

/// A span in which a node took no inputs.
#[derive(Clone, Copy, Debug)]
pub struct Span {
    /// The node.
    pub node: usize,
    /// The first row.
    pub from: usize,
    /// The last row.
    pub to: usize,
    /// The node's status in this span.
    pub status: Status,
}

/// The diagram of a path of worlds and the actions between them.
pub fn diagram_of(path: &[(World, Option<Transition>)], violation: Option<&Finding>) -> Diagram {
    let Some((first, _)) = path.first() else { return Diagram::default() };
    let mut builder = Builder::new(first);
    let (mut time, mut passed) = (0, 0);
    for (n, step) in path.windows(2).enumerate() {
        let [(before, Some(action)), (after, _)] = step else { continue };
        let TransitionKind::Tick(ticks) = action.kind else {
            passed = 0;
            builder.step(n + 1, time, before, action, after);
            continue;
        };
        // Consecutive ticks share one row.
        if passed > 0 {
            builder.drawn.rows.pop();
        }
        (time, passed) = (time + u64::from(ticks), passed + ticks);
        let row = Row::worded(n + 1, time, &TransitionKind::Tick(passed).into(), &builder.wording);
        builder.drawn.rows.push(row);
    }
    let Builder { mut drawn, wording, .. } = builder;
    drawn.end();
    drawn.broken = violation.zip(path.last()).map(|(violation, (last, _))| {
        let reason = wording.names.substituted(&evidence::reason(last, violation));
        format!("{}: {reason}", violation.property)
    });
    // Each step may have led to a deadlock, or to a run that never does what it should.
    let mut liveness = first.system.instance.liveness().map(|(_, name, _)| name);
    let mut depends_on_all =
        |it: &Finding| it.property == CALLS_RETURN || liveness.any(|name| name == it.property);
    if let Some(violation) = violation.filter(|it| !depends_on_all(it)) {
        let explained = explain(path, violation);
        let of_states = explained.of_states;
        drawn.explain(explained, &wording);
        // Each step has brought the run closer to quiescence.
        if !is_judged_at_rest(&first.system.instance, violation) {
            let proposed = drawn.steps_outside_past(&cited_steps(path, violation), of_states);
            let needless = needless::confirmed(path, violation, &proposed);
            for row in &mut drawn.rows {
                row.matters = needless.binary_search(&row.step).is_err();
            }
        }
    }
    drawn
}

impl Row {
    /// The row of an action at a time.
    pub(crate) fn of_step(step: usize, time: u64, action: &Transition, machine: &dyn Model) -> Row {
        Row::worded(step, time, action, &Wording::new(machine))
    }

    /// The marks of the step on one line, if it has any.
    pub(super) fn marks_line(&self) -> Option<String> {
        (!self.marks.is_empty()).then(|| format!("mark: {}", self.marks.join(", ")))
    }

    pub(super) fn worded(
        step: usize,
        time: u64,
        action: &Transition,
        wording: &Wording<'_>,
    ) -> Row {
        let words = wording.action(action);
        let label = match action.kind {
            TransitionKind::Call(..) | TransitionKind::Deliver(..) => String::new(),
            TransitionKind::Fire(_, timer)
            | TransitionKind::FireRare(_, timer)
            | TransitionKind::FireFault(_, timer)
            | TransitionKind::Break(_, timer) => {
                format!("◷ {}", wording.names.substituted(&wording.value(timer)))
            }
            kind if kind.deed().is_empty() => words.clone(),
            kind => kind.deed().to_owned(),
        };
        Row {
            step,
            time,
            words,
            label,
            torn: action.torn.is_some(),
            node: action.node().map(NodeId::index),
            kind: kind_of(action),
            marks: Vec::new(),
            matters: true,
        }
    }
}

fn kind_of(action: &Transition) -> Kind {
    match action.kind {
        _ if action.is_fault() && !matches!(action.kind, TransitionKind::Join(_)) => Kind::Fault,
        TransitionKind::Start => Kind::Start,
        TransitionKind::Deliver(..) => Kind::Arrival,
        TransitionKind::Fire(..) => Kind::Timer,
        TransitionKind::Call(..) => Kind::Call,
        TransitionKind::Tick(_) => Kind::Time,
        _ => Kind::Recovery,
    }
}

impl Diagram {
    /// The number of characters of the latest time.
    pub(crate) fn time_width(&self, times: TimeFormat) -> usize {
        times.units(self.rows.last().map_or(0, |row| row.time)).len()
    }

    /// Notes what decides the violation.
    fn explain(&mut self, explained: Explanation, wording: &Wording<'_>) {
        let row = |step| self.rows.iter().position(|row| row.step >= step).unwrap_or(0);
        let Explanation { nodes, calls, monitor, would_undo, .. } = explained;
        self.deciding = nodes.into_iter().map(|(node, step)| (node.index(), row(step))).collect();
        self.deciding.compact_sort_by_key(|(_, row)| *row);
        let named = |text: &str| wording.names.substituted(text);
        self.monitored = monitor.iter().map(|(step, change)| (row(*step), named(change))).collect();
        let calls = calls.into_iter().map(|call| call.to_string());
        let place = |name: String| self.calls.iter().position(|call| call.name == name);
        self.contradicting = calls.filter_map(place).collect();
        self.contradicting.sort_unstable();
        self.would_undo = would_undo.iter().map(|it| named(&wording.message(it))).collect();
        self.would_undo.dedup();
    }

    /// Ends open spans and partitions at the last row.
    fn end(&mut self) {
        let last = self.rows.len() - 1;
        self.spans.iter_mut().for_each(|span| span.to = span.to.min(last));
        self.partitions.iter_mut().for_each(|partition| partition.1 = partition.1.min(last));
    }
}

/// A message with its sender and its receiver.
type Envelope = (NodeId, NodeId, Msg);

/// Makes a diagram, one step after the other.
struct Builder<'a> {
    drawn: Diagram,
    wording: Wording<'a>,
    /// The indices of the equal messages that are in flight, the oldest first.
    in_flight: HashMap<Envelope, VecDeque<usize>>,
}

impl<'a> Builder<'a> {
    /// A diagram that has only the start.
    fn new(first: &'a World) -> Self {
        let wording = Wording::of(first);
        let mut start = Row::worded(0, 0, &TransitionKind::Start.into(), &wording);
        if let Some(crashes) = wording.crashes_at_start(first) {
            start.words += &format!("; {crashes}");
            start.torn = true;
        }
        let drawn = Diagram {
            clients: first.system.clients.len(),
            nodes: first.system.nodes.len(),
            timed: first.system.instance.timed(),
            rows: vec![start],
            ..Diagram::default()
        };
        let mut builder = Builder { drawn, wording, in_flight: HashMap::new() };
        for message in &first.waiting.flights {
            builder.send(message.what(), 0, false);
        }
        builder.statuses(None, first, 0);
        builder
    }

    fn text(&self, value: impl Numbered) -> String {
        self.wording.names.substituted(&self.wording.value(value))
    }

    fn step(&mut self, step: usize, time: u64, before: &World, action: &Transition, after: &World) {
        let row = self.drawn.rows.len();
        let shown = self.wording.step(before, action);
        let plain = Row::worded(step, time, action, &self.wording);
        self.drawn.rows.push(Row { words: shown.sentence, marks: shown.marks, ..plain });
        let mut old = Vec::from_iter(before.waiting.flights.iter().map(InFlightMessage::what));
        let ended = match action.kind {
            TransitionKind::Deliver(from, to, msg) => Some(((from, to, msg), Fate::Arrived(row))),
            TransitionKind::Lose(from, to, msg) => Some(((from, to, msg), Fate::Lost(row))),
            _ => None,
        };
        if let Some((message, fate)) = ended {
            take(&mut old, message);
            self.end(message, fate);
        }
        let now = after.waiting.flights.iter().map(InFlightMessage::what);
        let sent: Vec<_> = now.filter(|message| !take(&mut old, *message)).collect();
        for gone in old {
            self.end(gone, Fate::Lost(row));
        }
        for message in sent {
            self.send(message, row, matches!(action.kind, TransitionKind::Duplicate(..)));
        }
        for message in unsent::missing(before, action, after).messages {
            let lost = self.message(message.what(), row, Fate::Lost(row));
            self.drawn.messages.push(lost);
        }
        self.statuses(Some(before), after, row);
        self.calls(before, action, after, row);
    }

    fn message(&self, (from, to, msg): Envelope, sent: usize, fate: Fate) -> Message {
        Message {
            from: from.index(),
            to: to.index(),
            text: self.text(msg),
            sent,
            fate,
            copy: false,
        }
    }

    fn send(&mut self, envelope: Envelope, row: usize, copy: bool) {
        let message = Message { copy, ..self.message(envelope, row, Fate::InFlight) };
        self.in_flight.entry(envelope).or_default().push_back(self.drawn.messages.len());
        self.drawn.messages.push(message);
    }

    /// Ends the oldest of several equal messages.
    fn end(&mut self, envelope: Envelope, fate: Fate) {
        if let Some(oldest) = self.in_flight.get_mut(&envelope).and_then(VecDeque::pop_front) {
            self.drawn.messages[oldest].fate = fate;
        }
    }

    fn statuses(&mut self, before: Option<&World>, after: &World, row: usize) {
        let Diagram { spans, partitions, .. } = &mut self.drawn;
        for (node, new) in after.system.nodes.iter().enumerate() {
            let old = before.map(|world| world.system.nodes[node].status);
            if old == Some(new.status) {
                continue;
            }
            let open = |span: &&mut Span| span.node == node && span.to == usize::MAX;
            if let Some(span) = spans.iter_mut().find(open) {
                span.to = row;
            }
            if new.status != Status::Up {
                spans.push(Span { node, from: row, to: usize::MAX, status: new.status });
            }
        }
        if before.and_then(|world| world.system.partition) != after.system.partition {
            if let Some(open) = partitions.iter_mut().find(|partition| partition.1 == usize::MAX) {
                open.1 = row;
            }
            let text =
                after.system.partition.map(|partition| self.wording.partition_in(after, partition));
            partitions
                .extend(text.map(|it| (row, usize::MAX, self.wording.names.substituted(&it))));
        }
    }

    fn calls(&mut self, before: &World, action: &Transition, after: &World, row: usize) {
        let asked = match action.kind {
            TransitionKind::Call(call, _, op) => Some((call, self.text(op))),
            _ => None,
        };
        let count = before.system.clients.len();
        let clients = before.system.clients.iter().zip(&after.system.clients);
        for (client, (old, new)) in clients.enumerate() {
            let is_own = |call: &CallId| usize::from(call.process.0) % count == client;
            let made = asked.as_ref().filter(|(call, _)| is_own(call));
            // A final call follows one that its client has given up.
            let given_up = old.open.filter(|_| made.is_some());
            if let Some((call, _)) = given_up {
                self.end_call(call, row, "?".to_owned());
            }
            if let (Some((call, op)), Some(node)) = (made, action.node()) {
                self.call(client, *call, node, op.clone(), row);
            }
            let was_open = made.map(|(call, _)| *call).or(old.open.map(|(call, _)| call));
            let is_open = new.open.map(|(call, _)| call);
            if let (Some(call), true) = (was_open, was_open != is_open) {
                let result = match new.last.map(|(_, outcome)| outcome) {
                    Some(Outcome::Ok(ret)) => self.text(ret),
                    Some(Outcome::Failed) => "failed".to_owned(),
                    Some(Outcome::Unknown) | None => "?".to_owned(),
                };
                self.end_call(call, row, result);
            }
            // In eager worlds the next call is made in the step in which the last one ended.
            if let (Some((call, node)), true) = (new.open, is_open != was_open) {
                let asked = after.system.history.entries().find(|entry| entry.call == call);
                let op = asked.map_or(String::new(), |entry| self.text(entry.op));
                self.call(client, call, node, op, row);
            }
        }
    }

    fn end_call(&mut self, call: CallId, row: usize, result: String) {
        let name = call.to_string();
        let this = |call: &&mut Call| call.name == name && call.end.is_none();
        if let Some(ended) = self.drawn.calls.iter_mut().rfind(this) {
            ended.end = Some((row, result));
        }
    }

    fn call(&mut self, client: usize, call: CallId, node: NodeId, op: String, from: usize) {
        let name = call.to_string();
        self.drawn.calls.push(Call { client, name, node: node.index(), op, from, end: None });
    }
}

/// Removes a message from a list, and returns whether it was there.
fn take(messages: &mut Vec<Envelope>, message: Envelope) -> bool {
    let at = messages.iter().position(|other| *other == message);
    at.map(|at| messages.remove(at)).is_some()
}

/// Diagrams of longer runs don't show the point of no return.
const STEPS_MAX: usize = 120;

/// The diagram of a run, with its point of no return.
pub fn diagram_with_point(
    path: &[(World, Option<Transition>)],
    violation: Option<&Finding>,
    evaluator: &Evaluator,
    states_max: usize,
) -> (Diagram, Option<usize>) {
    let mut drawn = diagram_of(path, violation);
    let explained = violation.filter(|_| path.len() <= STEPS_MAX);
    let no_return = explained.and_then(|_| point_of_no_return::find(path, evaluator, states_max));
    drawn.no_return = no_return.and_then(|step| drawn.rows.iter().position(|row| row.step >= step));
    (drawn, no_return)
}
