//! A trace as the space-time diagram from which pages and pictures are made.
//!
//! Row 0 is the start, so the step with the index `i` has the row `i + 1`. A diagram's own column
//! of times has ticks, so it is left out, and each row's words end with its time in seconds.
//!
//! No step is grey: only a run of the program could show that the violation stays without it.
//! Shrinking makes such runs, and removes those steps from the trace.

use std::collections::{BTreeMap, BTreeSet};

use seedbed::protocol;
use seedbed::scenario::Status;
use seedbed::trace::diagram::{Call, Fate, Kind, Message, Row, Span};
use seedbed::trace::external::ExternalRun;
use seedbed::world::verify::Violation;
use seedbed_support::small::by_insertion;

use crate::harness::nemesis::Fault;
use crate::harness::settings::{Workload, name_of};
use crate::harness::text::{excerpt, quoted};
use crate::harness::time::{self, MILLISECOND};
use crate::harness::verdict::Outcome;
use crate::maelstrom::message::Address;
use crate::maelstrom::run::{Event, MessageId, Run, Step};
use crate::maelstrom::show::cards;
use crate::maelstrom::show::folding;
use crate::maelstrom::show::headline;
use crate::maelstrom::show::listing;
use crate::maelstrom::{Test, Trace, history};

/// The address of each lane of a diagram, in ascending order: all nodes, and the services in use.
struct Lanes(Vec<Address>);

impl Lanes {
    fn of(trace: &Trace) -> Lanes {
        let mut all: BTreeSet<_> = by_insertion((0..trace.plan.extra.nodes).map(Address::Node));
        all.extend(trace.run.steps.iter().flat_map(|step| &step.sent).map(|message| message.dest));
        Lanes(all.into_iter().filter(|address| !matches!(address, Address::Client(_))).collect())
    }

    fn find(&self, address: Option<Address>) -> Option<usize> {
        self.0.binary_search(&address?).ok()
    }
}

fn shown(text: impl AsRef<str>) -> String {
    excerpt(text.as_ref(), 1_000)
}

/// The diagram of a trace that `test` has recorded.
pub fn of(test: &Test, trace: &Trace) -> ExternalRun {
    let Trace { run, plan, .. } = trace;
    let lanes = Lanes::of(trace);
    let mut drawn = ExternalRun::default();
    drawn.title = name_of(&test.settings.workload);
    let logged = Vec::from_iter((0..run.steps.len()).map(|index| folding::own_lines(run, index)));
    drawn.about = about(&test.command, run, &logged);
    drawn.settings = test.settings.to_string();
    drawn.origin.clone_from(&trace.from);
    let name = |lane: &Address| {
        (matches!(lane, Address::Service(_)) || !run.names.is_empty()).then(|| run.names.of(*lane))
    };
    drawn.names = lanes.0.iter().map(name).collect();
    drawn.remarks.push(Vec::new());
    for (switches, lines) in listing::switches_of_steps(run, false).into_iter().zip(&logged) {
        drawn.remarks.push([switches, listing::stderr(lines)].concat());
    }
    drawn.fields.push(Vec::new());
    drawn.fields.extend(cards::fields(test, trace, &logged));
    let diagram = &mut drawn.diagram;
    diagram.clients = run.calls.iter().map(|call| call.client + 1).max().unwrap_or(0);
    diagram.nodes = lanes.0.len();
    diagram.rows.push(start());
    diagram.rows.extend((1..).zip(&run.steps).map(|(number, step)| row(run, &lanes, number, step)));
    diagram.messages = messages(run, &lanes);
    diagram.calls.extend(run.calls.iter().map(|call| Call {
        client: call.client,
        name: call.name(),
        node: plan.extra.client_nodes[call.client],
        op: shown(listing::request(call)),
        from: call.invoked + 1,
        end: call.end.map(|end| (end.step + 1, shown(listing::result(run, call)))),
    }));
    if let Some(violation) = trace.verdict.violation() {
        let reason = shown(violation.reasons.join(" "));
        diagram.broken = Some(shown(format!("{}: {reason}", violation.property)));
        diagram.contradicting.clone_from(&violation.calls);
        drawn.headline = headline::of(test.settings.workload, run, violation).map(str::to_owned);
        drawn.violation = Some(Violation::new(&violation.property, reason));
        let calls = violation.calls.iter().map(|call| listing::call(run, &run.calls[*call]));
        drawn.details = calls.map(shown).collect();
    }
    drawn.outcomes.extend(run.calls.iter().map(|call| call.end.map(|end| drawn_as(end.outcome))));
    if test.settings.workload == Workload::LinKv {
        drawn.orders = history::longest_orders(run);
    }
    add_faults(&mut drawn, trace);
    drawn
}

fn about(command: &[String], run: &Run, logged: &[Vec<&str>]) -> String {
    let about = format!("A run of {}.", quoted(command));
    let steps = run.steps.iter().zip(logged);
    match steps.map(|(step, shown)| step.stderr.lines().count() - shown.len()).sum() {
        0 => about,
        lines => format!("{about} Folded: {}, which replay --full lists.", listing::folded(lines)),
    }
}

fn start() -> Row {
    Row {
        step: 0,
        time: 0,
        words: "start".to_owned(),
        label: "start".to_owned(),
        torn: false,
        node: None,
        kind: Kind::Start,
        marks: Vec::new(),
        matters: true,
    }
}

fn row(run: &Run, lanes: &Lanes, number: usize, step: &Step) -> Row {
    let lane = lanes.find(step.at);
    let (kind, node) = match step.event {
        Event::Boot | Event::Topology | Event::FinalPhase | Event::Probing => {
            (Kind::Recovery, lane)
        }
        Event::Call { .. } => (Kind::Call, lane),
        Event::Deliver(_) => (Kind::Arrival, lane),
        Event::Timer | Event::Running | Event::Output | Event::LateRequest { .. } => {
            (Kind::Timer, lane)
        }
        Event::Timeout { .. } => (Kind::Fault, None),
        Event::Exit => (Kind::Fault, lane),
        Event::FaultBegins(fault) => (Kind::Fault, fault.node()),
        Event::FaultEnds(fault) => (Kind::Recovery, fault.node()),
    };
    let sentence = shown(listing::sentence(run, step));
    let words = format!("{sentence} ({})", time::shown(step.time));
    let label = if matches!(kind, Kind::Call | Kind::Arrival) { String::new() } else { sentence };
    Row { step: number, time: step.time / MILLISECOND, words, label, node, kind, ..start() }
}

fn messages(run: &Run, lanes: &Lanes) -> Vec<Message> {
    let mut arrivals: BTreeMap<MessageId, Vec<Fate>> = BTreeMap::new();
    for (row, step) in (1..).zip(&run.steps) {
        if let Event::Deliver(id) = step.event {
            arrivals.entry(id).or_default().push(Fate::Arrived(row));
        }
    }
    let mut messages = Vec::new();
    for (step, Step { at, sent, .. }) in run.steps.iter().enumerate() {
        for (index, message) in sent.iter().enumerate() {
            let Some((from, to)) = lanes.find(*at).zip(lanes.find(Some(message.dest))) else {
                continue;
            };
            let id = MessageId { step, index };
            let missing =
                if run.lost.contains(&id) { Fate::Lost(step + 1) } else { Fate::InFlight };
            for (copies, fate) in
                arrivals.remove(&id).unwrap_or(vec![missing]).into_iter().enumerate()
            {
                let text = shown(listing::body(&message.body));
                messages.push(Message { from, to, text, sent: step + 1, fate, copy: copies > 0 });
            }
        }
    }
    messages
}

fn drawn_as(outcome: Outcome) -> protocol::Outcome<()> {
    match outcome {
        Outcome::Ok => protocol::Outcome::Ok(()),
        Outcome::Failed => protocol::Outcome::Failed,
        Outcome::Unknown => protocol::Outcome::Unknown,
    }
}

fn add_faults(drawn: &mut ExternalRun, Trace { run, plan, .. }: &Trace) {
    for (from, step) in (1..).zip(&run.steps) {
        let Event::FaultBegins(fault) = step.event else { continue };
        let ends = |step: &Step| match step.event {
            Event::FaultEnds(ended) => ended == fault || ended.stops_same_node(fault),
            _ => false,
        };
        let length = run.steps[from..].iter().position(ends);
        let to = length.map_or(run.steps.len(), |length| from + length + 1);
        let mut add_span = |node, status| drawn.diagram.spans.push(Span { node, from, to, status });
        match fault {
            Fault::Pause { node } => add_span(node, Status::Paused),
            Fault::Crash { node } | Fault::PowerLoss { node } => add_span(node, Status::Down),
            Fault::Partition(partition) => {
                drawn.diagram.partitions.push((
                    from,
                    to,
                    listing::partition(partition, &run.names),
                ));
                let nodes = plan.extra.nodes;
                let links = (0..nodes).flat_map(|from| (0..nodes).map(move |to| [from, to]));
                drawn
                    .blocked
                    .push(links.filter(|[from, to]| fault.blocks(nodes, *from, *to)).collect());
            }
            Fault::Loss
            | Fault::Duplication
            | Fault::ClockOffset { .. }
            | Fault::DiskError { .. } => {}
        }
    }
}
